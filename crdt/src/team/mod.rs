//! Teams: rooms whose members are listed, so that a removal needs no new room.
//!
//! A [`Roster`] is a grow-only set of signed [entries](Entry), each of which names its parents. The [`Team`] is a function of that
//! set, and never looks at a clock. PROTOCOL.md specifies the bytes and the rules.

mod entry;
mod graph;
mod invitation;
mod mail;
mod rights;
mod roster;
mod state;

use data_encoding::BASE32_NOPAD;

pub use self::{
    entry::{Action, EarlierRoom, Entry, MAX_ENTRY, MAX_TIPS, Tip},
    invitation::{Claim, Invitation},
    mail::{MAX_PARCEL, MailboxKey, open_claim, open_parcel, seal_claim, seal_parcel},
    roster::{MAX_ENTRIES, Rejection, Roster},
    state::{Former, INVITATION_MS, Invite, Member, Role, Team, TeamRoom},
};
pub use crate::id::{EntryId, Epoch, TeamId};
use crate::{
    RoomName,
    id::{Tag, sha256},
    name::PRIVATE_PREFIX,
    private::{self, Lifetime, SECRET_LEN, UNLISTED_SUFFIX},
    sync::GossipKey,
    sync::Proof,
};

/// How many digits of base 32 a team's id has.
const ID_DIGITS: usize = 52;
/// The longest local name of a team, in characters: its label, and a number.
const MAX_PREFIX: usize = private::MAX_LABEL + 4;
/// How many bytes of an unlisted room's secret are random. The rest is the same in all.
pub const UNLISTED_RANDOM_LEN: usize = SECRET_LEN - UNLISTED_SUFFIX.len();

impl TeamId {
    pub(crate) fn digits(&self) -> String {
        BASE32_NOPAD.encode(&self.0).to_ascii_lowercase()
    }

    /// Returns the full name of a new room, or `None` if the label is too long or `dm`.
    pub fn room(self, label: &RoomName, lifetime: Option<Lifetime>, secret: &[u8; SECRET_LEN]) -> Option<RoomName> {
        let private = private::name_with(label, lifetime, secret)?;
        if private.label() == private::CONVERSATION {
            return None;
        }
        Some(private.in_team(self))
    }

    /// Like [`TeamId::room`], for a room that no roster is to name: see [`is_unlisted`].
    pub fn unlisted_room(
        self,
        label: &RoomName,
        lifetime: Option<Lifetime>,
        random: &[u8; UNLISTED_RANDOM_LEN],
    ) -> Option<RoomName> {
        let mut secret = [0; SECRET_LEN];
        secret[..UNLISTED_RANDOM_LEN].copy_from_slice(random);
        secret[UNLISTED_RANDOM_LEN..].copy_from_slice(UNLISTED_SUFFIX);
        self.room(label, lifetime, &secret)
    }

    /// What a relay calls the team.
    pub fn tag(&self) -> Tag {
        Tag(sha256(&[b"distchat/1/team-tag\0", &self.0]))
    }

    /// Returns the tag and the key of the mailbox through which one person's devices pass each other their direct messages,
    /// at the team's relay. `seed` is that person's secret key.
    pub fn device_mailbox(&self, seed: &[u8; 32]) -> (Tag, GossipKey) {
        let tag = Tag(sha256(&[b"distchat/1/device-tag\0", seed, &self.0]));
        let key = GossipKey::from_secret(&sha256(&[b"distchat/1/device-mailbox\0", seed, &self.0]));
        (tag, key)
    }

    /// Names the team in a frame from one peer to another, so that only those who know its id recognise it.
    pub fn proof(&self, from: &[u8], to: &[u8]) -> Proof {
        Proof(sha256(&[b"distchat/1/team-proof\0", &self.0, from, to]))
    }
}

/// Whether this is the full name of an *unlisted* room: a team's room that only some of its members have.
///
/// The name tells, because a roster that lacks a room may merely be out of date.
pub fn is_unlisted(name: &RoomName) -> bool {
    private::is_unlisted(name)
}

/// Whether a team can be called so.
pub fn is_label(text: &str) -> bool {
    let is_name = RoomName::parse(text).is_ok_and(|name| name.as_str() == text);
    is_name
        && is_prefix(text)
        && text.chars().count() <= private::MAX_LABEL
        && ![PRIVATE_PREFIX, private::CONVERSATION].contains(&text)
}

/// Whether a name can stand before the slash of an alias. The start of a path or of a URL cannot.
pub(crate) fn is_prefix(name: &str) -> bool {
    name.starts_with(char::is_alphanumeric)
        && name.chars().count() <= MAX_PREFIX
        && name.chars().all(|c| !c.is_ascii_punctuation() || "-_.".contains(c))
}

/// Splits the full name of a team's room at its slash.
pub(crate) fn split_name(name: &str) -> Option<(TeamId, &str)> {
    let (digits, rest) = name.split_once('/').filter(|(digits, _)| digits.len() == ID_DIGITS)?;
    let id = BASE32_NOPAD.decode(digits.to_ascii_uppercase().as_bytes()).ok()?;
    Some((TeamId(id.try_into().ok()?), rest))
}
