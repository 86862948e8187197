//! Shortens the names of rooms, so that they can still be told apart.

use distchat_client::base::escape::visible;
use distchat_client::base::room_kind::RoomKind;
use distchat_node::RoomName;

use super::App;
use crate::wrap::{columns, fit};

/// How many columns a team's name keeps if there are several teams, however long that of its room is.
const MIN_TEAM_WIDTH: usize = 4;
const SEPARATORS: [char; 4] = ['-', '_', '.', ' '];

/// Returns a listed room's title, or else its name, in at most `width` columns.
pub(super) fn of_room(app: &App, room: &RoomName, width: usize) -> String {
    let teams = &app.node.teams;
    let listed = app.rooms.names().map(|listed| teams.shown(listed));
    label(teams.shown(room), listed, width)
}

/// Returns what follows the name of a team's private room.
pub(super) fn lock(app: &App, room: &RoomName) -> &'static str {
    if app.node.teams.kind(room) == RoomKind::TeamPrivate { " 🔒" } else { "" }
}

/// Whether the part of a name before its slash is a team. The others mark a private room or a conversation.
fn is_team(prefix: &str) -> bool {
    !matches!(prefix, "p" | "dm")
}

/// Returns a room's name in at most `width` columns. A team's name gives way first. `listed` are the rooms beside it.
fn label<'a>(room: &str, listed: impl Iterator<Item = &'a str> + Clone, width: usize) -> String {
    let parts = |name: &'a str| name.split_once('/');
    let Some((prefix, room_part)) = room.split_once('/') else {
        return shorten(room, listed, width);
    };
    let prefixes = listed.clone().filter_map(parts).map(|(other, _)| other);
    let siblings = listed.filter_map(parts).filter(|(other, _)| *other == prefix).map(|(_, sibling)| sibling);
    let without_slash = width.saturating_sub(1);
    // The widest room decides, so that the team reads the same in all its rows.
    let widest = siblings.clone().map(columns).max().unwrap_or(0);
    let left_over = without_slash.saturating_sub(widest);
    let prefix_width = wanted_prefix_width(prefix, prefixes.clone(), left_over).min(without_slash);
    let short_prefix = shorten(prefix, prefixes, prefix_width);
    let short_room_part = shorten(room_part, siblings, without_slash.saturating_sub(columns(&short_prefix)));
    format!("{short_prefix}/{short_room_part}")
}

/// Returns the columns for the part before the slash, if its rooms leave `left_over` of them.
fn wanted_prefix_width<'a>(prefix: &str, mut listed: impl Iterator<Item = &'a str>, left_over: usize) -> usize {
    // A team that cannot be confused with another may shrink to `…`.
    let is_only_team = is_team(prefix) && listed.all(|other| other == prefix || !is_team(other));
    let hides_team = is_only_team && left_over < MIN_TEAM_WIDTH && columns(prefix) > MIN_TEAM_WIDTH;
    if hides_team { columns("…") } else { left_over.max(MIN_TEAM_WIDTH) }
}

/// Shortens a name so that it differs from the others:
///
/// | The others | What stays | Example |
/// | --- | --- | --- |
/// | begin differently | the start | `northwi…` |
/// | have the same start | the end | `…-berlin` |
/// | have the same start and end | the word that differs, and the end | `alpha…support-eu` |
fn shorten<'a>(name: &str, others: impl Iterator<Item = &'a str> + Clone, width: usize) -> String {
    let others = others.filter(|other| *other != name);
    let cut = fit(name, width);
    let kept_start = if cut == name { None } else { cut.strip_suffix('…') };
    let same_start = others.clone().filter(|other| kept_start.is_some_and(|start| other.starts_with(start)));
    // Cutting off the end will do, unless another name begins with what is kept.
    let Some(shared) = longest_shared_start(name, same_start) else { return visible(&cut).into_owned() };

    let longest_end = distinguishing_end(name, shared, width.saturating_sub(columns("…")));
    // If others have this end, too, the word in which they differ stays, and leaves less space for the end.
    let same_end = others.filter(|other| other.ends_with(longest_end));
    let word = longest_shared_start(name, same_end).map(|start| distinguishing_word(name, start, width / 2));
    let head = word.unwrap_or_else(|| "…".to_owned());
    let end = distinguishing_end(name, shared, width.saturating_sub(columns(&head)));
    visible(&fit(&format!("{head}{end}"), width)).into_owned()
}

/// Returns the word in which a name departs from the start `shared`, followed by `…`.
fn distinguishing_word(name: &str, shared: &str, width: usize) -> String {
    let rest = name.get(word_start(shared).unwrap_or(0)..).unwrap_or_default();
    let word = rest.split(SEPARATORS).next().unwrap_or_default();
    fit(&format!("{word}…"), width)
}

/// Returns where the last word of a text begins, unless it is the only one.
fn word_start(text: &str) -> Option<usize> {
    text.rfind(SEPARATORS).map(|at| at + 1)
}

/// Returns an end of the name that includes the first letter after `shared`, the start that it has in common with others.
/// This is the longest end that fits. If none does, it begins with that letter's word, or with the letter if the word is long.
fn distinguishing_end<'a>(name: &'a str, shared: &str, width: usize) -> &'a str {
    let end = |at: usize| name.get(at..).unwrap_or_default();
    let fitting = shared.char_indices().map(|(at, _)| at).find(|at| columns(end(*at)) <= width);
    // The word is short if its shared part leaves space for the differing letter and a `…`.
    let short_word = word_start(shared).filter(|at| shared.len() - at + 1 < width);
    end(fitting.or(short_word).unwrap_or(shared.len()))
}

fn longest_shared_start<'a, 'b>(name: &'a str, others: impl Iterator<Item = &'b str>) -> Option<&'a str> {
    others.map(|other| shared_start(name, other)).max_by_key(|shared| shared.len())
}

fn shared_start<'a>(name: &'a str, other: &str) -> &'a str {
    let same = name.chars().zip(other.chars()).take_while(|(one, other)| one == other);
    let length = same.map(|(character, _)| character.len_utf8()).sum();
    name.get(..length).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(names: &str, expect: &str) {
        let rooms: Vec<&str> = names.split(' ').collect();
        let labels: Vec<String> = rooms.iter().map(|room| label(room, rooms.iter().copied(), 16)).collect();
        assert_eq!(labels.join(" "), expect);
        for width in 0..20 {
            assert!(
                rooms.iter().all(|room| columns(&label(room, rooms.iter().copied(), width)) <= width.max(1)),
                "{width}"
            );
        }
    }

    #[test]
    fn names_that_fit_stay() {
        check("general acme/dev p/plans dm/bob", "general acme/dev p/plans dm/bob");
    }

    #[test]
    fn team_gives_way_to_its_rooms() {
        check("northwind-traders/general northwind-traders/hr", "northwi…/general northwi…/hr");
        check("engineering-berlin/general engineering-paris/general", "…-berlin/general …g-paris/general");
    }

    #[test]
    fn shared_start_is_cut_off() {
        check("project-apollo-planning project-apollo-planning-2", "…apollo-planning …ollo-planning-2");
        check(
            "northwind/customer-support-north-america northwind/customer-support-europe",
            "…/…north-america …/…upport-europe",
        );
        check(
            "team-alpha-customer-support-eu team-alpha-customer-support-us team-bravo-customer-support-eu \
             team-bravo-customer-support-us",
            "alpha…support-eu alpha…support-us bravo…support-eu bravo…support-us",
        );
        check("dm/christopher-alexander dm/christopher-alexis", "dm/…er-alexander dm/…opher-alexis");
    }
}
