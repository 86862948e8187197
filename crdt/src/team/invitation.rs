//! The invitation to a team, which is a signing key, and the claim that a newcomer makes with it.

use std::fmt;

use data_encoding::BASE32_NOPAD;
use serde::{Deserialize, Serialize};

use super::{TeamId, entry::is_signed, is_label};
use crate::{AuthorId, Keypair, RoomName, Signature, Signer, id::sha256, relay::RelayAddress};

const INFIX: &str = "~team~";

/// Lets one person join a team: `LABEL~team~DIGITS`, and after an `@` the address of the team's relay.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// What the team is called.
    pub label: String,
    /// Its id.
    pub team: TeamId,
    /// The signing key derives from this.
    pub secret: [u8; 15],
    /// Where members are found beyond the LAN.
    pub relay: Option<RelayAddress>,
}

impl Invitation {
    /// Whether a text is meant to be an invitation to a team, even if it has a typo.
    pub fn is_meant(text: &str) -> bool {
        without_whitespace(text).to_ascii_lowercase().contains(INFIX)
    }

    /// Reads an invitation as people pass it on: in any case, and with spaces or line breaks anywhere.
    pub fn read(text: &str) -> Option<Self> {
        let text = without_whitespace(text);
        let (name, relay) = match text.split_once('@') {
            Some((name, relay)) => (name, Some(relay.parse().ok()?)),
            None => (text.as_str(), None),
        };
        let name = name.to_ascii_lowercase();
        let (label, digits) = name.split_once(INFIX)?;
        let label = RoomName::parse(label).ok()?.as_str().to_owned();
        if !is_label(&label) {
            return None;
        }
        let bytes = BASE32_NOPAD.decode(digits.to_ascii_uppercase().as_bytes()).ok()?;
        let (team, rest) = bytes.split_first_chunk::<32>()?;
        let invitation = Self { label, team: TeamId(*team), secret: *rest.first_chunk()?, relay };
        let has_right_checksum = invitation.bytes() == bytes;
        has_right_checksum.then_some(invitation)
    }

    fn bytes(&self) -> Vec<u8> {
        let checksum = sha256(&[b"distchat/1/team-invitation\0", &self.team.0, &self.secret, self.label.as_bytes()]);
        [&self.team.0[..], &self.secret, &checksum[..3]].concat()
    }

    /// Returns the text, with its secrets.
    pub fn expose(&self) -> String {
        let relay = self.relay.as_ref().map(|relay| format!("@{}", relay.expose())).unwrap_or_default();
        let digits = BASE32_NOPAD.encode(&self.bytes()).to_ascii_lowercase();
        format!("{}{INFIX}{digits}{relay}", self.label)
    }

    fn keypair(&self) -> Keypair {
        Keypair::from_seed(sha256(&[b"distchat/1/invitation-key\0", &self.team.0, &self.secret]))
    }

    /// The public key, by which the roster knows it.
    pub fn key(&self) -> AuthorId {
        self.keypair().author()
    }

    /// Uses the invitation for an author.
    pub fn claim(&self, member: AuthorId, nick: String) -> Claim {
        let keypair = self.keypair();
        let signature = keypair.sign(&signed_bytes(self.team, member, &nick));
        Claim { invitation: keypair.author(), member, nick, signature }
    }
}

impl fmt::Debug for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Invitation({})", self.label)
    }
}

fn without_whitespace(text: &str) -> String {
    text.split_whitespace().collect()
}

/// Shows that an author has an invitation. It is of no use to anybody else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The invitation's key.
    pub invitation: AuthorId,
    /// Who wants to join.
    pub member: AuthorId,
    /// Their name.
    pub nick: String,
    pub(super) signature: Signature,
}

impl Claim {
    /// Whether the invitation's key has signed it for this team.
    pub fn is_authentic(&self, team: TeamId) -> bool {
        is_signed(self.invitation, &signed_bytes(team, self.member, &self.nick), &self.signature)
    }
}

fn signed_bytes(team: TeamId, member: AuthorId, nick: &str) -> Vec<u8> {
    [b"distchat/1/join\0".as_slice(), &team.0, &member.0, nick.as_bytes()].concat()
}
