//! What each list shows.

use std::cmp::Reverse;

use distchat_client::base::escape::{visible, visible_start};
use distchat_client::base::names::with_bot;
use distchat_client::features::files::pattern::fold;
use distchat_client::features::files::report::FileReport;
use distchat_client::features::search;
use distchat_client::model::command::Command;
use distchat_node::{Indexing, Key, Line, Page, RoomName, Standing};
use ratatui::style::Style;

use super::App;
use super::list::{Choice, Destination, Item, ListPopup};
use super::status::{self, thousands};
use crate::lists::{ListContent, ListSource};
use crate::transcript::names::with_digits;
use crate::transcript::styled::highlighted;

/// How many characters of a message are listed, and how many of them may come before the first match.
const EXCERPT_CHARS: usize = 300;
const CHARS_BEFORE_MATCH: usize = 20;

/// Returns a note that there may be more to find, since messages are still being indexed.
pub(super) fn indexing_note(indexing: Option<Indexing>) -> String {
    let Some(progress) = indexing else { return String::new() };
    format!(" (still being indexed: {} of {})", thousands(progress.done), thousands(progress.of))
}

/// Whether a name has all words that were typed.
pub(super) fn matches_filter(name: &str, filter: &str) -> bool {
    filter.split_whitespace().all(|word| fold(name).contains(&fold(word.trim_start_matches(['#', '@']))))
}

/// Returns the part of a text that begins shortly before the first match of `words`, escaped.
fn excerpt(text: &str, words: &str) -> String {
    if let Some(first_match) = search::matches(words, text).first()
        && let Some(before) = text.get(..first_match.start)
        && let Some((start, _)) = before.char_indices().nth_back(CHARS_BEFORE_MATCH)
        && start > 0
        && let Some(rest) = text.get(start..)
    {
        return format!("…{}", visible_start(rest, EXCERPT_CHARS));
    }
    visible_start(text, EXCERPT_CHARS)
}

impl App {
    /// Returns the title and the items.
    pub(super) fn items(&self, ListPopup { source, content, filter, .. }: &ListPopup) -> (String, Vec<Item>) {
        let (title, mut items) = match (source, content) {
            (ListSource::Search { words, .. }, ListContent::Hits(results)) => {
                let hits = results.found.hits.iter().map(|hit| self.hit_item(&hit.room, &hit.message, words));
                let more = results.more.then(|| Item::plain("show older results", Choice::More));
                (format!("found: {words}{}", indexing_note(results.found.indexing)), hits.chain(more).collect())
            }
            (ListSource::Lines(room, page), ListContent::Lines(lines)) => self.line_items(room, page, lines),
            (ListSource::Files(room), ListContent::Files(report)) => {
                (format!("files of {}", self.node.teams.shown(room)), self.file_items(report))
            }
            (ListSource::Invitees(room), _) if self.node.teams.kind(room).is_unlisted() => {
                let shown = self.node.teams.shown(room);
                (format!("add to {shown}"), super::people::colleagues(shown, content, filter))
            }
            (ListSource::Invitees(room), _) => (
                format!("invite to {}", room.team().unwrap_or(room.as_str())),
                super::people::invitees(room, content, filter),
            ),
            (ListSource::Inbox, _) => (self.inbox.title().to_owned(), self.inbox_items()),
            (ListSource::Rooms, _) => ("go to a room".to_owned(), self.room_items(content, filter)),
            (ListSource::People, _) => ("people".to_owned(), self.people_items(filter)),
            (ListSource::Person(author), _) => (self.person_name(*author), self.person_items(*author)),
            // This cannot happen: these lists are always opened with their own kind of content.
            (ListSource::Search { .. } | ListSource::Lines(..) | ListSource::Files(_), _) => Default::default(),
        };
        items.retain(|item| !matches!(&item.choice, Choice::Jump(to) if self.has_expired(&to.room, to.key)));
        let title_suffix = if !source.has_filter() {
            String::new()
        } else if filter.is_empty() {
            ": type to narrow".to_owned()
        } else {
            format!(": {filter}")
        };
        (visible_start(&(title + &title_suffix), EXCERPT_CHARS), items)
    }

    pub(super) fn has_expired(&self, room: &RoomName, key: Key) -> bool {
        self.node.state.lifetime(room).is_some_and(|lifetime| key.time.millis() + lifetime.millis() <= self.now)
    }

    pub(super) fn line_item(&self, room: &RoomName, line: &Line) -> Item {
        let no_words = "";
        self.hit_item(room, line, no_words)
    }

    /// Returns the item of a message, in which the words of a search are marked.
    fn hit_item(&self, room: &RoomName, line: &Line, words: &str) -> Item {
        let millis = line.key.time.millis();
        let place = format!(
            "{} {} {} ",
            self.clock.date(millis),
            self.clock.time(millis),
            visible(self.node.teams.shown(room))
        );
        let head = vec![
            (place, self.theme.dim),
            (with_bot(line, with_digits(line.author, &line.nick)), self.theme.nick(line.author)),
        ];
        let whole = line.display_text().replace(['\n', '\t'], " ");
        let text = excerpt(&whole, words);
        let text = highlighted(&text, search::matches(words, &text), Style::new(), &self.theme);
        let first_match = search::matches(words, &whole).into_iter().next();
        let matched = first_match.and_then(|range| whole.get(range)).map(str::to_owned);
        Item { head, text, choice: Choice::Jump(Destination { matched, ..Destination::of(room, line) }) }
    }

    fn line_items(&self, room: &RoomName, page: &Page, lines: &[Line]) -> (String, Vec<Item>) {
        let shown = lines.iter().filter(|line| !line.muted && (line.own || !line.future));
        let place = self.node.teams.shown(room);
        // `/history` shows whole messages, and other lists only the start of each.
        if let Page::Newest(_) = page {
            let items: Vec<_> = shown
                .map(|line| Item::plain(self.text.dated(line), Choice::Jump(Destination::of(room, line))))
                .collect();
            return (format!("{place}: the newest {}", items.len()), items);
        }
        (format!("{place}: Enter goes to the message"), shown.map(|line| self.line_item(room, line)).collect())
    }

    fn file_items(&self, report: &FileReport) -> Vec<Item> {
        let FileReport::List { room, files, .. } = report else { return Vec::new() };
        let (rows, _) = report.text(&self.clock);
        let rows = rows.into_iter().zip(files);
        let destination = |key| Destination { room: room.clone(), key, is_reply: false, matched: None };
        rows.map(|(row, status)| Item::plain(row, Choice::Jump(destination(status.file.key)))).collect()
    }

    /// The best match comes first, then what is unread, and last the teams' rooms and conversations that are not listed.
    fn room_items(&self, content: &ListContent, filter: &str) -> Vec<Item> {
        let teams = &self.node.teams;
        let typed = fold(filter.trim_start_matches(['#', '@']));
        let mut rooms: Vec<_> =
            self.rooms.iter().filter(|room| matches_filter(&teams.with_name(&room.name), filter)).collect();
        rooms.sort_by_cached_key(|room| {
            let shown = teams.shown(&room.name);
            let title_or_label = fold(shown.split_once('/').map_or(shown, |(_, after_slash)| after_slash));
            // A room with a title is still found by its name, with or without the part before the slash.
            let is_name = fold(room.name.label()) == typed || fold(room.name.as_str()) == typed;
            let is_exact = title_or_label == typed || is_name;
            let is_other = !self.rooms.is_current(&room.name);
            Reverse((is_exact, title_or_label.starts_with(&typed), is_other, room.mentions > 0, room.has_news()))
        });

        let mut items = Vec::new();
        for room in rooms {
            let lock = super::room_labels::lock(self, &room.name);
            let text = format!("{}{lock}{}", visible(&teams.with_name(&room.name)), status::marks(room));
            items.push(Item::plain(text, Choice::Switch(room.name.clone())));
        }
        if let ListContent::TeamRooms(team_rooms) = content {
            for (name, is_run_by_node) in team_rooms {
                let is_listed = self.rooms.contains(name);
                if !is_listed && matches_filter(&teams.with_name(name), filter) {
                    let label = if *is_run_by_node { "closed" } else { "left, no mentions arrive" };
                    let text = format!("{} ({label})", visible(&teams.with_name(name)));
                    items.push(Item::plain(text, Choice::Run(Command::Join(name.clone()))));
                }
            }
        }
        for name in self.hints.closed_rooms.iter().filter(|name| matches_filter(name.as_str(), filter)) {
            let text = format!("{} (not open)", visible(name.as_str()));
            items.push(Item::plain(text, Choice::Run(Command::Join(name.clone()))));
        }
        for contact in &self.node.contacts {
            let is_match = contact.standing == Standing::Accepted && matches_filter(contact.room.as_str(), filter);
            if is_match && !self.rooms.contains(&contact.room) {
                let join = Command::Join(contact.room.clone());
                items.push(Item::plain(visible(contact.room.as_str()), Choice::Run(join)));
            }
        }
        items
    }
}
