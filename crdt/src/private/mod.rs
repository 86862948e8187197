//! Private rooms and conversations.
//!
//! Whoever knows a room's name can enter. So a private room is one whose name cannot be guessed, `LABEL~SECRET`, and a
//! [`Conversation`] is a private room whose secret two authors compute. A room that forgets is `LABEL~LIFETIME~SECRET`.
//! What stands before the last `~` is the name's *stem*.

mod conversation;
mod invitation;
mod period;
mod successor;

use data_encoding::BASE32_NOPAD;

use crate::{RoomName, id::sha256};
pub use conversation::{Conversation, ENVELOPE_CONTENT, MAX_DIRECT_BODY, safety_code};
pub use invitation::{Invitation, MAX_INVITED};
pub use period::{Lifetime, LifetimeError, Period};
pub use successor::{Moved, SUCCESSOR_RANDOM_LEN, may_follow, moves_between, successor, successor_as};

/// The longest label, in characters.
pub const MAX_LABEL: usize = 31;
/// The length of a secret, in bytes.
pub const SECRET_LEN: usize = 17;
/// How the secret of a team's unlisted room ends.
pub(crate) const UNLISTED_SUFFIX: &[u8] = b"unl";
/// How many digits of base 32 a secret and its checksum have.
const SECRET_DIGITS: usize = 32;
/// The label of all conversations.
pub const CONVERSATION: &str = "dm";

/// The domain tags of the checksum. They differ, so that a release without disappearing messages takes the invitation
/// to a room that forgets for a typo.
const PERMANENT_DOMAIN: &[u8] = b"distchat/1/private\0";
const FORGETTING_DOMAIN: &[u8] = b"distchat/1/forgets\0";

/// Returns the name of a private room, or `None` if the label is longer than [`MAX_LABEL`] or an alias.
pub fn name(label: &RoomName, secret: &[u8; SECRET_LEN]) -> Option<RoomName> {
    name_with(label, None, secret)
}

/// Like [`name`], for a room that may forget. The lifetime and a `~` count towards the label's length.
pub fn name_with(label: &RoomName, lifetime: Option<Lifetime>, secret: &[u8; SECRET_LEN]) -> Option<RoomName> {
    let (stem, domain) = match lifetime {
        Some(lifetime) => (format!("{}~{lifetime}", label.as_str()), FORGETTING_DOMAIN),
        None => (label.as_str().to_owned(), PERMANENT_DOMAIN),
    };
    let digits = BASE32_NOPAD.encode(&[secret.as_slice(), &checksum(domain, &stem, secret)].concat());
    RoomName::parse(&format!("{stem}~{digits}")).ok()
}

/// Returns the label of a private room, or `None` if the name is not private.
pub fn label(name: &RoomName) -> Option<&str> {
    PrivateName::of(name).map(|parts| parts.label)
}

/// Returns the lifetime of a room that forgets.
pub fn lifetime(name: &RoomName) -> Option<Lifetime> {
    PrivateName::of(name)?.lifetime
}

/// See [`crate::team::is_unlisted`].
pub(crate) fn is_unlisted(name: &RoomName) -> bool {
    name.team_id().is_some() && PrivateName::of(name).is_some_and(|parts| parts.secret.ends_with(UNLISTED_SUFFIX))
}

/// What the name of a private room consists of.
struct PrivateName<'a> {
    label: &'a str,
    lifetime: Option<Lifetime>,
    secret: [u8; SECRET_LEN],
}

impl<'a> PrivateName<'a> {
    fn of(name: &'a RoomName) -> Option<Self> {
        let (stem, digits) = name.without_team().rsplit_once('~')?;
        if stem.is_empty() || digits.len() != SECRET_DIGITS {
            return None;
        }
        let bytes = BASE32_NOPAD.decode(digits.to_ascii_uppercase().as_bytes()).ok()?;
        let (&secret, sum) = bytes.split_first_chunk::<SECRET_LEN>()?;
        if sum == checksum(PERMANENT_DOMAIN, stem, &secret) {
            return Some(Self { label: stem, lifetime: None, secret });
        }
        // What remains is a room that forgets, whose stem is `LABEL~LIFETIME`.
        let (label, written) = stem.rsplit_once('~')?;
        if label.is_empty() || label == CONVERSATION {
            return None;
        }
        let lifetime: Lifetime = written.parse().ok()?;
        let is_canonical = lifetime.to_string() == written;
        if !is_canonical || sum != checksum(FORGETTING_DOMAIN, stem, &secret) {
            return None;
        }
        Some(Self { label, lifetime: Some(lifetime), secret })
    }
}

/// Reads a private room's name as people pass it on: in any case, and with spaces or line breaks anywhere. Returns `None` for
/// the name of a conversation or of a team's room, which is no invitation.
pub fn read_name(text: &str) -> Option<RoomName> {
    let name = RoomName::parse(&text.split_whitespace().collect::<String>()).ok()?;
    if label(&name)? == CONVERSATION || name.team_id().is_some() {
        return None;
    }
    Some(name)
}

fn checksum(domain: &[u8], stem: &str, secret: &[u8; SECRET_LEN]) -> [u8; 3] {
    let [a, b, c, ..] = sha256(&[domain, secret, stem.as_bytes()]);
    [a, b, c]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn private(label: &str) -> Option<RoomName> {
        name(&label.parse().unwrap(), &[7; SECRET_LEN])
    }

    #[test]
    fn name_survives_case_spaces_and_line_breaks() {
        for label in ["team", "a~b", "équipe", "東京", "κας", &"x".repeat(MAX_LABEL)] {
            let name = private(label).unwrap();
            let typed: String = name.as_str().to_uppercase().chars().flat_map(|c| [c, ' ', '\r', '\n']).collect();
            assert_eq!((read_name(&typed).as_ref(), super::label(&name)), (Some(&name), Some(label)));
        }
        assert_eq!(private(&"x".repeat(MAX_LABEL + 1)), None);
    }

    #[test]
    fn every_single_typo_is_refused() {
        let name = private("team").unwrap().as_str().to_owned();
        for at in 0..name.len() {
            for typo in ('a'..='z').chain('0'..='9').map(String::from).chain([String::new()]) {
                let typed = format!("{}{typo}{}", &name[..at], &name[at + 1..]);
                assert_eq!(read_name(&typed).is_some(), typed == name, "{typed}");
            }
        }
    }

    #[test]
    fn lifetime_is_part_of_the_name() {
        let week = "7d".parse().ok();
        let name = name_with(&"team".parse().unwrap(), week, &[7; SECRET_LEN]).unwrap();
        assert_eq!((name.to_string(), lifetime(&name)), ("p/team".to_owned(), week));
        assert_eq!(read_name(&name.as_str().replace("~7d~", "~9d~")), None);
        assert_eq!(lifetime(&private("team~7d").unwrap()), None);
        assert_eq!(lifetime(&successor(&name, &[1; SUCCESSOR_RANDOM_LEN]).unwrap()), week);
    }

    #[test]
    fn only_an_unlisted_room_of_a_team_has_an_invitation() {
        let team = crate::team::TeamId([1; 32]);
        let label = "deal".parse().unwrap();
        let invitation_to = |room| Invitation { room, replaces: [0; 32], invited: Vec::new() };

        let unlisted = invitation_to(team.unlisted_room(&label, "7d".parse().ok(), &[7; 14]).unwrap());
        assert_eq!(Invitation::read(&unlisted.body()), None);
        assert_eq!(Invitation::read_unlisted(&unlisted.body()), Some(unlisted));

        let listed = invitation_to(team.room(&label, None, &[7; SECRET_LEN]).unwrap());
        assert_eq!(Invitation::read_unlisted(&listed.body()), None);
    }

    #[test]
    fn formatting_hides_the_secret() {
        let name = private("team").unwrap();
        assert_eq!(format!("{name} {name:?}"), r#"p/team RoomName("p/team")"#);
        let public = format!("team~{}", "a".repeat(32));
        assert_eq!(RoomName::parse(&public).unwrap().to_string(), public);
    }

    #[test]
    fn alias_is_no_room_name() {
        assert!(RoomName::parse("p/team").is_err() && RoomName::parse_local("~/team").is_err());
        assert!(RoomName::parse_local("p/").is_err() && RoomName::parse_local("p/a/b").is_err());
        assert_eq!(RoomName::parse_local(" DM/Ann ").unwrap().as_str(), "dm/ann");
    }
}
