//! What each list shows.

use std::cmp::Reverse;

use distchat_client::command::Command;
use distchat_client::escape::{visible, visible_start};
use distchat_client::files::pattern::fold;
use distchat_client::files::report::FileReport;
use distchat_client::search;
use distchat_client::text::with_bot;
use distchat_node::{Indexing, Key, Line, Page, RoomName, Standing};
use ratatui::style::Style;

use super::App;
use super::list::{Choice, Item, List};
use super::status::{self, thousands};
use crate::lists::{Content, Source};
use crate::transcript::names::named;
use crate::transcript::styled::highlighted;

/// How many characters of a message are listed, and how many of them may come before the first match.
const EXCERPT: usize = 300;
const BEFORE_MATCH: usize = 20;

/// Returns a note that there may be more to find, since messages are still being indexed.
pub(super) fn indexing(indexing: Option<Indexing>) -> String {
    indexing
        .map(|it| format!(" (still being indexed: {} of {})", thousands(it.done), thousands(it.of)))
        .unwrap_or_default()
}

/// Whether a name has all words that were typed.
pub(super) fn fits(name: &str, filter: &str) -> bool {
    filter.split_whitespace().all(|word| fold(name).contains(&fold(word.trim_start_matches(['#', '@']))))
}

impl App {
    /// Returns the title and the items.
    pub(super) fn items(&self, List { source, content, filter, .. }: &List) -> (String, Vec<Item>) {
        let (title, mut items) = match (source, content) {
            (Source::Search { words, .. }, Content::Hits(results)) => {
                let hits =
                    results.found.hits.iter().map(|hit| self.line_item(&hit.room, &hit.message.clone().into(), words));
                let more = results.more.then(|| Item::plain("show older results", Choice::More));
                (format!("found: {words}{}", indexing(results.found.indexing)), hits.chain(more).collect())
            }
            (Source::Lines(room, page), Content::Lines(lines)) => self.line_items(room, page, lines),
            (Source::Files(room), Content::Files(report)) => (format!("files of {room}"), self.file_items(report)),
            (Source::Invitees(room), _) => (
                format!("invite to {}", room.team().unwrap_or(room.as_str())),
                super::people::invitees(room, content, filter),
            ),
            (Source::Inbox, _) => ("inbox: Enter opens, Tab marks read or unread".to_owned(), self.inbox_items()),
            (Source::Rooms, _) => ("go to a room".to_owned(), self.room_items(filter)),
            (Source::People, _) => ("people".to_owned(), self.people_items(filter)),
            (Source::Person(author), _) => (self.person(*author), self.person_items(*author)),
            (Source::Search { .. } | Source::Lines(..) | Source::Files(_), _) => Default::default(),
        };
        items.retain(|item| !matches!(&item.choice, Choice::Jump(room, key) if self.has_expired(room, *key)));
        let typed = match filter.as_str() {
            _ if !source.has_filter() => String::new(),
            "" => ": type to narrow".to_owned(),
            filter => format!(": {filter}"),
        };
        (visible_start(&(title + &typed), EXCERPT), items)
    }

    pub(super) fn has_expired(&self, room: &RoomName, key: Key) -> bool {
        self.state.lifetime(room).is_some_and(|lifetime| key.time.millis() + lifetime.millis() <= self.now)
    }

    /// Returns the item of a message, in which the words of a search are marked.
    pub(super) fn line_item(&self, room: &RoomName, line: &Line, words: &str) -> Item {
        let millis = line.key.time.millis();
        let place = format!("{} {} {} ", self.clock.date(millis), self.clock.time(millis), visible(room.as_str()));
        let head = vec![
            (place, self.theme.dim),
            (with_bot(line, named(line.author, &line.nick)), self.theme.nick(line.author)),
        ];
        let whole = line.display_text().replace(['\n', '\t'], " ");
        let before = search::matches(words, &whole).first().and_then(|first| whole.get(..first.start));
        let text = match before.and_then(|before| whole.get(before.char_indices().nth_back(BEFORE_MATCH)?.0..)) {
            Some(rest) if rest.len() < whole.len() => format!("…{}", visible_start(rest, EXCERPT)),
            _ => visible_start(&whole, EXCERPT),
        };
        let text = highlighted(&text, search::matches(words, &text), Style::new(), &self.theme);
        Item { head, text, choice: Choice::Jump(room.clone(), line.key) }
    }

    fn line_items(&self, room: &RoomName, page: &Page, lines: &[Line]) -> (String, Vec<Item>) {
        let shown = lines.iter().filter(|line| !line.muted && (line.own || !line.future));
        if let Page::Newest(_) = page {
            let items = Vec::from_iter(
                shown.map(|line| Item::plain(self.text.dated(line), Choice::Jump(room.clone(), line.key))),
            );
            return (format!("{room}: the newest {}", items.len()), items);
        }
        (format!("{room}: Enter goes to the message"), shown.map(|line| self.line_item(room, line, "")).collect())
    }

    fn file_items(&self, report: &FileReport) -> Vec<Item> {
        let FileReport::List { room, files, .. } = report else { return Vec::new() };
        let rows = report.text(&self.clock).0.into_iter().zip(files);
        rows.map(|(row, status)| Item::plain(row, Choice::Jump(room.clone(), status.file.key))).collect()
    }

    /// The best match comes first, then what is unread, and last the conversations that are closed.
    fn room_items(&self, filter: &str) -> Vec<Item> {
        let typed = fold(filter.trim_start_matches(['#', '@']));
        let mut rooms = Vec::from_iter(self.rooms.iter().filter(|room| fits(room.name.as_str(), filter)));
        rooms.sort_by_cached_key(|room| {
            let (label, is_other) = (fold(room.name.label()), Some(&room.name) != self.current.as_ref());
            let is_exact = label == typed || fold(room.name.as_str()) == typed;
            Reverse((is_exact, label.starts_with(&typed), is_other, room.mentions > 0, room.has_news()))
        });
        let open = rooms.into_iter().map(|room| {
            Item::plain(
                format!("{}{}", visible(room.name.as_str()), status::marks(room)),
                Choice::Switch(room.name.clone()),
            )
        });
        let contacts =
            self.contacts.iter().filter(|it| it.standing == Standing::Accepted && fits(it.room.as_str(), filter));
        let closed = contacts.filter(|it| self.rooms.iter().all(|room| room.name != it.room));
        open.chain(closed.map(|it| Item::plain(visible(it.room.as_str()), Choice::Run(Command::Join(it.room.clone())))))
            .collect()
    }
}
