//! The popup in which the user chooses something: a message, a room, a person or an action.

use crossterm::event::{KeyCode, KeyEvent};
use distchat_client::model::command::Command;
use distchat_client::model::question::Question;
use distchat_client::rpc::Problem;
use distchat_node::{Change, Key, Line, RoomName};
use ratatui::style::Style;

use super::popup::Popup;
use super::{App, IoRequest};
use crate::input::modifiers::Modifiers;
use crate::lists::{ListContent, ListSource};
use crate::marks::Mark;
use crate::wrap::Piece;

#[derive(Debug)]
pub(crate) struct ListPopup {
    pub(super) source: ListSource,
    pub(super) content: ListContent,
    pub(super) filter: String,
    /// Already escaped. The title and the items are derived from the fields above, and from the chat's state.
    pub(super) title: String,
    pub(super) items: Vec<Item>,
    /// The index of the selected item.
    pub(super) at: usize,
}

/// An entry of a list, escaped. The head has a message's time, room and author. An item with a head is cut at the edge,
/// and others are wrapped.
#[derive(Debug)]
pub(super) struct Item {
    pub(super) head: Vec<Piece>,
    pub(super) text: Vec<Piece>,
    pub(super) choice: Choice,
}

impl Item {
    pub(super) fn plain(text: impl Into<String>, choice: Choice) -> Self {
        Self { head: Vec::new(), text: vec![(text.into(), Style::new())], choice }
    }
}

/// A message to go to.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Destination {
    pub(super) room: RoomName,
    pub(super) key: Key,
    pub(super) is_reply: bool,
    /// The part of its text that a search has found.
    pub(super) matched: Option<String>,
}

impl Destination {
    pub(super) fn of(room: &RoomName, line: &Line) -> Self {
        Self { room: room.clone(), key: line.key, is_reply: line.quote.is_some(), matched: None }
    }
}

/// What Enter does.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Choice {
    Jump(Destination),
    /// Goes to the reply that the inbox shows for the thread with this first line.
    ThreadCard(RoomName, Key),
    /// Marks the whole inbox as read.
    ReadAll,
    Switch(RoomName),
    Open(ListSource),
    Run(Command),
    Ask(Question),
    /// Makes the list longer.
    More,
}

impl App {
    pub(super) fn open_list(&mut self, source: ListSource, content: ListContent) {
        // Lines and files may have changed since the command read them. Invitees and rooms have yet to be fetched.
        self.list_reload.is_stale = matches!(
            source,
            ListSource::Lines(..) | ListSource::Files(_) | ListSource::Invitees(_) | ListSource::Rooms
        );
        if matches!(source, ListSource::Person(_) | ListSource::Rooms) {
            self.request(IoRequest::Contacts);
        }
        let is_newest_last = matches!(source, ListSource::Lines(..) | ListSource::Files(_));
        let mut list =
            ListPopup { source, content, filter: String::new(), title: String::new(), items: Vec::new(), at: 0 };
        (list.title, list.items) = self.items(&list);
        let popup = Popup::List(list.into());
        self.popup = Some(if is_newest_last { popup.at_end() } else { popup });
    }

    fn list_mut(&mut self) -> Option<&mut ListPopup> {
        if let Some(Popup::List(list)) = &mut self.popup { Some(list) } else { None }
    }

    /// Derives the open list from the present state. The selection stays on its item.
    pub(super) fn refresh_list(&mut self) {
        let Some(Popup::List(list)) = &self.popup else { return };
        let (title, items) = self.items(list);
        // After "show more", the selection stays in its row, which gets the first new item.
        let selected = list.items.get(list.at).map(|item| &item.choice).filter(|choice| **choice != Choice::More);
        let at = items.iter().position(|item| Some(&item.choice) == selected);
        let at = at.unwrap_or(list.at.min(items.len().saturating_sub(1)));
        if let Some(list) = self.list_mut() {
            list.title = title;
            list.items = items;
            list.at = at;
        }
    }

    /// Requests the content of the open list, if that is stale.
    pub(super) fn request_list(&mut self) {
        if let Some(Popup::List(list)) = &self.popup {
            let has_begun = self.list_reload.begin();
            if has_begun {
                self.request(IoRequest::List(list.source.clone()));
            }
        }
    }

    pub(super) fn list_loaded(&mut self, source: &ListSource, result: Result<ListContent, Problem>) {
        self.list_reload.end();
        match (self.list_mut().filter(|list| list.source == *source), result) {
            (Some(list), Ok(content)) => list.content = content,
            (Some(_), Err(problem)) => {
                self.popup = None;
                self.error_notice(&problem.message);
            }
            (None, _) => {}
        }
    }

    /// Marks the open list for reloading if a change of a room's lines may alter it.
    pub(super) fn note_change_for_list(&mut self, room: &RoomName, change: &Change) {
        let Some(Popup::List(list)) = &self.popup else { return };
        let is_listed =
            |line: &Line| list.items.iter().any(|item| matches!(&item.choice, Choice::Jump(to) if to.key == line.key));
        self.list_reload.is_stale |= match (&list.source, change) {
            (ListSource::Lines(listed_room, _) | ListSource::Files(listed_room), _) => listed_room == room,
            (_, Change::Added(_)) => false,
            (_, Change::Changed(line)) => is_listed(line),
            _ => true,
        };
    }

    pub(super) fn files_changed(&mut self, room: &RoomName) {
        self.list_reload.is_stale |=
            matches!(&self.popup, Some(Popup::List(list)) if list.source == ListSource::Files(room.clone()));
    }

    /// Handles the keys that only some lists have. Returns whether it was one.
    pub(super) fn list_key(&mut self, key: KeyEvent) -> bool {
        let Some(list) = self.list_mut() else { return false };
        let is_text = matches!(Modifiers::of(key), Modifiers::Plain | Modifiers::CtrlAlt);
        match key.code {
            KeyCode::Char('@') if list.source == ListSource::Inbox => {
                self.inbox.toggle_filter();
                self.refresh_list();
                true
            }
            KeyCode::Char(c) if is_text => self.edit_filter(|filter| filter.push(c)),
            KeyCode::Backspace => self.edit_filter(|filter| {
                filter.pop();
            }),
            KeyCode::Tab if list.source == ListSource::Inbox => {
                if let Some(choice) = list.items.get(list.at).map(|item| item.choice.clone()) {
                    self.toggle_in_inbox(&choice);
                }
                true
            }
            _ => false,
        }
    }

    /// Changes the filter of the open list. Returns false if no list with a filter is open.
    pub(super) fn edit_filter(&mut self, edit: impl FnOnce(&mut String)) -> bool {
        let Some(list) = self.list_mut().filter(|list| list.source.has_filter()) else { return false };
        edit(&mut list.filter);
        // Without the old items, the selection goes to the first match.
        list.items = Vec::new();
        list.at = 0;
        self.refresh_list();
        true
    }

    /// Carries out the item with this index.
    pub(super) fn choose(&mut self, at: usize) {
        let Some(Popup::List(mut list)) = self.popup.take() else { return };
        // A second click before the next frame must not choose something in the next popup.
        self.mouse_map.targets.clear();
        match list.items.get(at).map(|item| item.choice.clone()) {
            Some(Choice::Jump(to)) => {
                self.jump(&to);
                let choice = Choice::Jump(to);
                if self.inbox.card(&choice).is_some_and(|card| card.unread > 0) {
                    self.toggle_in_inbox(&choice);
                }
            }
            // The card stays unread until its replies have been on the screen.
            Some(choice @ Choice::ThreadCard(..)) => {
                if let Some(card) = self.inbox.card(&choice) {
                    let to = Destination::of(&card.room, card.shown_line());
                    self.jump(&to);
                }
            }
            Some(Choice::ReadAll) => self.mark(Mark::AllRead),
            Some(Choice::Switch(room)) => self.switch(&room),
            Some(Choice::Open(source)) => self.open_list(source, ListContent::Unfetched),
            Some(Choice::Run(command)) => self.command(command),
            Some(Choice::Ask(question)) => self.ask(self.rooms.current_name().cloned(), question),
            Some(Choice::More) => {
                match &mut list.source {
                    ListSource::Search { pages, .. } => {
                        *pages += 1;
                        self.list_reload.is_stale = true;
                    }
                    // The inbox is the only other list with this choice.
                    _ => self.inbox.list_more(),
                }
                self.popup = Some(Popup::List(list));
            }
            // Nothing matches the filter. If the list closed, the user might type on in the belief that the room has changed.
            None if list.source.has_filter() => self.popup = Some(Popup::List(list)),
            None => {}
        }
    }
}
