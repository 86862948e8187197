//! Private rooms and conversations.
//!
//! A room's name is its key. So a private room is a room whose name cannot be guessed, `LABEL~SECRET`, and a
//! [`Conversation`] is a private room whose secret two authors compute.

mod conversation;
mod invitation;
mod successor;

use data_encoding::BASE32_NOPAD;

use crate::{RoomName, id::sha256};
pub use conversation::{Conversation, ENVELOPE_CONTENT, MAX_DIRECT_BODY, safety_code};
pub use invitation::{Invitation, MAX_INVITED};
pub use successor::{Moved, SUCCESSOR_RANDOM_LEN, moves_between, successor};

/// The longest label, in characters.
pub const MAX_LABEL: usize = 31;
/// The length of a secret, in bytes.
pub const SECRET_LEN: usize = 17;
/// The label of all conversations.
pub const CONVERSATION: &str = "dm";

/// Returns the name of a private room, or `None` if the label is longer than [`MAX_LABEL`] or an alias.
pub fn name(label: &RoomName, secret: &[u8; SECRET_LEN]) -> Option<RoomName> {
    let label = label.as_str();
    let digits = BASE32_NOPAD.encode(&[secret.as_slice(), &checksum(label, secret)].concat());
    RoomName::parse(&format!("{label}~{digits}")).ok()
}

/// Returns the label of a private room, or `None` if the name is not private.
pub fn label(name: &RoomName) -> Option<&str> {
    parts(name).map(|(label, _)| label)
}

/// Returns the label and the secret of a private room.
fn parts(name: &RoomName) -> Option<(&str, [u8; SECRET_LEN])> {
    let split = name.as_str().rsplit_once('~');
    let (label, digits) = split.filter(|(label, digits)| !label.is_empty() && digits.len() == 32)?;
    let bytes = BASE32_NOPAD.decode(digits.to_ascii_uppercase().as_bytes()).ok()?;
    let (secret, sum) = bytes.split_first_chunk()?;
    (sum == checksum(label, secret)).then_some((label, *secret))
}

/// Reads a private room's name as people pass it on: in any case, and with spaces or line breaks anywhere.
pub fn read_name(text: &str) -> Option<RoomName> {
    let name = RoomName::parse(&text.split_whitespace().collect::<String>()).ok()?;
    label(&name).is_some_and(|label| label != CONVERSATION).then_some(name)
}

fn checksum(label: &str, secret: &[u8; SECRET_LEN]) -> [u8; 3] {
    let [a, b, c, ..] = sha256(&[b"distchat/1/private\0", secret, label.as_bytes()]);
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
    fn formatting_hides_the_secret() {
        let name = private("team").unwrap();
        assert_eq!(format!("{name} {name:?}"), r#"p/team RoomName("p/team")"#);
        let public = format!("team~{}", "a".repeat(32));
        assert_eq!(RoomName::parse(&public).unwrap().to_string(), public);
    }

    #[test]
    fn alias_is_no_room_name() {
        assert!(RoomName::parse("p/team").is_err() && RoomName::parse_local("q/team").is_err());
        assert!(RoomName::parse_local("p/").is_err() && RoomName::parse_local("p/a/b").is_err());
        assert_eq!(RoomName::parse_local(" DM/Ann ").unwrap().as_str(), "dm/ann");
    }
}
