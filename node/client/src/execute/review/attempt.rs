//! Attempts to enter a private room or a conversation that go wrong.
//!
//! If one fails, the user stays in their room, but may type on without looking, and a script always does. Those lines are meant for
//! other readers, so they are held back.

use distchat_node::RoomName;

use crate::base::room_kind::RoomKind;
use crate::execute::slash::{self, Slash};
use crate::features::private::secret;

/// Where lines come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineOrigin {
    Script,
    /// A person in line mode.
    Lines,
    /// A person in the full-screen chat, where `/msg WHO TEXT` enters the conversation.
    Screen,
}

/// Whether a line, perhaps with a typo, is meant to enter a private room or a conversation other than the current one.
pub fn is_attempt(line: &str, current: Option<&RoomName>, origin: LineOrigin) -> bool {
    let Some(rest) = line.strip_prefix('/').map(slash::spaced) else { return false };
    let mut words = rest.split_whitespace().map(str::to_lowercase);
    let name = format!("/{}", words.next().unwrap_or_default());
    let target = words.next().unwrap_or_default();
    let corrected =
        || ["/join", "/private", "/accept", "/msg", "/remove", "/team"].into_iter().find(|meant| is_typo(&name, meant));
    let is_elsewhere =
        |target: &str| current.is_none_or(|room| room.as_str() != target && !is_typo(target, room.as_str()));
    match Slash::named(&name).map(Slash::name).or_else(corrected) {
        Some("/private") => true,
        Some("/team") => target == "room" && words.any(|word| asks_for_private_room(&word)),
        // A bot may send `/accept` for everybody who writes, and expects failures. So for it, only an invitation counts.
        Some("/accept") => origin != LineOrigin::Script || secret::is_meant(line),
        // A confirmed removal enters the new room. Outside of a team, a script may rely on going on after a failure.
        Some("/remove") => {
            let is_guarded =
                origin != LineOrigin::Script || current.is_some_and(|room| RoomKind::of(room).is_unlisted());
            is_guarded && words.next_back().is_some_and(|last| last == "yes")
        }
        Some("/msg") => {
            // In `bo, cy, di`, the first word without a comma is the last name.
            let further_names = if target.ends_with(',') {
                1 + words.clone().take_while(|word| word.ends_with(',')).count()
            } else {
                0
            };
            let has_text = words.count() > further_names;
            let enters_conversation = origin == LineOrigin::Screen || !has_text;
            enters_conversation && is_elsewhere(&format!("dm/{target}"))
        }
        // No public room has a slash or a space in its name, so `/join p/x` and `/join p x` both mean a private one.
        Some("/join") if target.contains('/') => is_elsewhere(&target),
        Some("/join") if ["p", "dm"].contains(&&*target) => words.next().is_some(),
        Some("/join") => secret::find(line).is_some(),
        _ => false,
    }
}

/// Phones turn two hyphens into a dash.
fn asks_for_private_room(word: &str) -> bool {
    let option = word.trim_start_matches(['-', '–', '—']);
    let name = option.split('=').next().unwrap_or_default();
    name == "with" || name == "private" || is_typo(name, "private")
}

/// Whether two letters are swapped, or one is missing or extra. Names that differ otherwise are often those of siblings,
/// such as `team1` and `team2`.
fn is_typo(typed: &str, meant: &str) -> bool {
    let typed: Vec<char> = typed.chars().collect();
    let meant: Vec<char> = meant.chars().collect();
    let same = typed.iter().zip(&meant).take_while(|(one, other)| one == other).count();
    let typed = &typed[same..];
    let meant = &meant[same..];
    begins_with_swap(typed, meant) || begins_with_extra_letter(typed, meant) || begins_with_extra_letter(meant, typed)
}

/// Whether the two differ only in the order of their first two characters, and `typed` begins with a letter.
fn begins_with_swap(typed: &[char], meant: &[char]) -> bool {
    let [first, second, rest @ ..] = typed else { return false };
    first.is_alphabetic() && meant.strip_prefix(&[*second, *first]) == Some(rest)
}

fn begins_with_extra_letter(longer: &[char], shorter: &[char]) -> bool {
    longer.split_first().is_some_and(|(extra, rest)| extra.is_alphabetic() && rest == shorter)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_is_guarded_on_its_way_to_a_private_room_of_a_team() {
        let deal = RoomName::parse_local("acme/deal-3fa9c1").unwrap();
        for (line, expected) in [
            ("/team room acme/x --private", true),
            ("/team room acme/x --privat", true),
            ("/team room acme/x --with=bo", true),
            ("/team room acme/x", false),
            ("/msg bo, cy, di", true),
            ("/msg bo, cy hello", false),
            ("/remove cy yes", true),
        ] {
            assert_eq!(is_attempt(line, Some(&deal), LineOrigin::Script), expected, "{line}");
        }
    }

    #[test]
    fn attempts_are_recognized_with_typos() {
        let team = RoomName::parse_local("p/team").unwrap();
        for line in [
            "/join p/board",
            "/j p/team2",
            "/jion p/x",
            "/join p/my team",
            "/privat x",
            "/join /board",
            "/join p board",
            "/accept",
            "/mgs bob",
        ] {
            assert!(is_attempt(line, Some(&team), LineOrigin::Lines), "{line}");
        }
        for line in
            ["/join p/taem", "/join p/tem", "/join p/teamm", "/join a b", "/msg bob hi", "/nick p/x", "join p/x"]
        {
            assert!(!is_attempt(line, Some(&team), LineOrigin::Lines), "{line}");
        }
        assert!(is_attempt("/msg bob hi", Some(&team), LineOrigin::Screen));
        for line in ["/accept", "/accept bob", "/accepts", "/remove eve yes"] {
            assert!(is_attempt(line, None, LineOrigin::Lines) && !is_attempt(line, None, LineOrigin::Script), "{line}");
        }
    }
}
