//! Reads and accepts a pasted invitation to a room or a team, with the relay's address after its `@`.
//!
//! The invariant: an invitation that shows any trace of a relay is accepted with that relay, or not at all. Without it, the
//! user would wait in an empty room.

use distchat_crdt::team::Invitation;
use distchat_node::{Code, RelayAddress, RoomName, Secret};

use crate::features::private::{mail, secret, team_digits};
use crate::rpc::{Client, Problem};

/// How many characters follow the last colon of a relay's address.
const RELAY_CODE_LEN: usize = 80;
/// How many characters after the room's secret are searched.
const SEARCHED_CHARS: usize = 2_000;
const TEAM_MARK: &str = "~team~";

/// Joins the room whose invitation is in this text.
pub(crate) async fn accept(node: &Client, text: Secret<String>) -> Result<RoomName, Problem> {
    if let Some(invitation) = to_team(text.expose())? {
        // This call only checks that the node is new enough. Its `accept` would call the invitation invalid instead.
        node.teams().await?;
        return node.accept(invitation.expose().into()).await;
    }
    // If no valid invitation is found, the node says what is wrong with the text.
    let Some(room) = secret::find(text.expose()).and_then(|found| found.room) else { return node.accept(text).await };
    let Some(relay) = relay(text.expose(), &room)? else { return node.accept(room.as_str().to_owned().into()).await };
    // This call only checks that the node is new enough. Its `accept` would call the invitation invalid instead.
    node.relays().await?;
    node.accept(format!("{}@{}", room.as_str(), relay.expose()).into()).await
}

/// Whether a text has an invitation that is neither cut off nor mistyped.
pub(crate) fn is_whole(text: &str) -> bool {
    let is_to_team = matches!(to_team(text), Ok(Some(_)));
    let room = secret::find(text).and_then(|found| found.room);
    let is_to_room = room.is_some_and(|room| relay(text, &room).is_ok());
    is_to_team || is_to_room
}

/// Returns the invitation to a team in a text. Fails if the text looks like one, but is cut off or mistyped.
pub fn to_team(text: &str) -> Result<Option<Invitation>, Problem> {
    let mut originals = mail::originals(text);
    for repaired in team_digits::repaired(text) {
        originals.extend(mail::originals(&repaired));
    }
    let found = originals.iter().find_map(|original| find_team_invitation(original));
    let is_to_private_room = secret::find(text).is_some_and(|found| found.room.is_some());
    // A short text with `~team~` in it may be the name of a public room.
    let is_meant = text.chars().count() > distchat_crdt::MAX_ROOM_NAME
        && originals.iter().any(|original| Invitation::is_meant(original));
    if found.is_none() && is_meant && !is_to_private_room {
        Err(distchat_node::TeamError::Invitation.into())
    } else {
        Ok(found)
    }
}

fn find_team_invitation(text: &str) -> Option<Invitation> {
    text.to_ascii_lowercase().match_indices(TEAM_MARK).find_map(|(at, _)| {
        let end = at + TEAM_MARK.len() + team_digits::TEAM_DIGITS;
        // Only the checksum tells where the label begins. With accents as characters of their own, it may be twice as long.
        let mut starts = text.get(..at)?.char_indices().rev().take(2 * secret::LABEL);
        let invitation = starts.find_map(|(start, _)| Invitation::read(text.get(start..end)?))?;
        let rest = text.get(end..)?;
        let relay = leading_relay(rest);
        let is_relay_damaged = relay.is_none() && has_trace_of_relay(rest);
        if is_relay_damaged { None } else { Some(Invitation { relay, ..invitation }) }
    })
}

/// Returns the relay that a text names in the invitation to `room`. A mail may have that several times, some of them cut off.
pub fn relay(text: &str, room: &RoomName) -> Result<Option<RelayAddress>, Problem> {
    let rests: Vec<String> =
        secret::texts_after(text, room).map(|rest| rest.chars().take(SEARCHED_CHARS).collect()).collect();
    let found = rests.iter().flat_map(|rest| mail::originals(rest)).find_map(|rest| leading_relay(&rest));
    if found.is_none() && rests.iter().any(|rest| has_trace_of_relay(rest)) {
        let why = "no room was joined: the relay's address, behind the invitation's `@`, is cut off or has a typo; copy \
                   all of the invitation again";
        return Err(Problem::new(Code::BadInvitation, why));
    }
    Ok(found)
}

/// Whether a text has an invitation that names a relay, whole or not.
pub(crate) fn names_relay(text: &str) -> bool {
    let Some(room) = secret::find(text).and_then(|found| found.room) else { return false };
    matches!(relay(text, &room), Ok(Some(_)) | Err(_))
}

/// Reads `@ADDRESS` at the start of a text without spaces, where only its length tells the end.
fn leading_relay(text: &str) -> Option<RelayAddress> {
    let text = text.strip_prefix('@')?;
    text.match_indices(':').find_map(|(colon, _)| {
        let word = text.get(..=colon + RELAY_CODE_LEN)?;
        // The parser finds an address anywhere in a text, so this checks that it is all of `word`.
        word.parse().ok().filter(|address: &RelayAddress| address.expose().eq_ignore_ascii_case(word))
    })
}

/// Whether the text after an invitation has what may be a part of a relay's address.
fn has_trace_of_relay(rest: &str) -> bool {
    // After a space, the `@` begins a mention.
    let has_at = !rest.starts_with(" @") && mail::originals(rest).iter().any(|rest| rest.starts_with('@'));
    has_at || secret::has_relay_address(rest)
}

#[cfg(test)]
mod tests {
    use distchat_crdt::{relay::Token, team::TeamId};

    use super::*;

    #[test]
    fn invitation_to_a_team_survives_the_loss_of_its_tildes() {
        for label in ["acme", "team", "a-team", "équipe"] {
            let relay = RelayAddress::new("relay.example.org", 7652, [9; 32], Token([7; 15]));
            let sent = Invitation { label: label.into(), team: TeamId([0xd7; 32]), secret: [2; 15], relay };
            let whole = sent.expose();
            let (start, end) = whole.rsplit_once('~').unwrap().1.split_at(50);
            for mark in ["team", "~team", "team~", " team ", "-team-", "_TEAM_", "∼team∼", "~~team~~", "%20team%20"]
            {
                for gap in ["", "\n> ", "=\r\n"] {
                    let text = format!("Join our team: {label}{mark}{start}{gap}{end}.");
                    assert_eq!(to_team(&text), Ok(Some(sent.clone())), "{text}");
                    assert!(!secret::hide(&text).contains(&end[5..25]), "{text}");
                }
                let typo = format!("{label}{mark}{}{end}", &start[1..]);
                assert_eq!(to_team(&typo).unwrap_err().code, Code::BadInvitation, "{typo}");
                assert!(!secret::hide(&typo).contains(&end[5..25]), "{typo}");
            }
        }
    }

    #[test]
    fn text_about_a_team_is_no_invitation() {
        let prose = "the team meets at 3 in the large room and then goes for lunch with everybody who has joined us since last summer";
        let hash = format!("team {}", "d41d8cd98f00b204e9800998ecf8427e".repeat(4));
        for text in [prose, hash.as_str()] {
            assert_eq!(to_team(text), Ok(None));
            assert_eq!(secret::hide(text), text);
        }
    }

    #[test]
    fn invitation_to_a_team_is_found_in_a_mail_and_never_repeated() {
        let relay = RelayAddress::new("relay.example.org", 7652, [9; 32], Token([7; 15]));
        let sent = Invitation { label: "acme".into(), team: TeamId([1; 32]), secret: [2; 15], relay };
        let text = sent.expose();
        let quoted = format!("Hello,\n> {}\n> {}\n> {}.\nSee you", &text[..50], &text[50..120], &text[120..]);
        for mail in [quoted, format!("run `distchat accept {text}`"), text.to_uppercase()] {
            assert_eq!(to_team(&mail), Ok(Some(sent.clone())), "{mail}");
        }
        for cut in [&text[..80], &text[..100], &text[1..]] {
            assert_eq!(to_team(cut).unwrap_err().code, Code::BadInvitation);
            assert!(!secret::hide(cut).contains(&text[60..75]));
        }
    }
}
