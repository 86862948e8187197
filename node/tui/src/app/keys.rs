//! Handles keys, the mouse and pastes.

use crossterm::event::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use distchat_client::base::escape::{visible, visible_start};
use distchat_client::base::names::with_bot;
use distchat_client::model::command::Command;
use distchat_node::{Key, MAX_BODY, links};

use super::draw::{self, ClickTarget};
use super::popup::Popup;
use super::question::CANCEL;
use super::{App, Effect, status};
use crate::input::completion::{Completion, Vocabulary};
use crate::input::modifiers::Modifiers::{self, Alt, Ctrl, CtrlAlt, Plain};
use crate::lists::{ListContent, ListSource};
use crate::room::RoomView;
use crate::transcript::names::NICK_CHARS;
use crate::transcript::page;
use crate::{Direction, help};

/// The authors of this many of the newest messages are the first candidates when a name is completed.
const RECENT_MESSAGES: usize = 200;
/// How many rows the wheel moves.
const WHEEL_ROWS: isize = 3;
/// The user is told how long a paste of more lines than this is, since the input shows only its end.
const SHORT_PASTE_LINES: usize = 3;

fn visible_with_tabs(line: &str) -> String {
    let between_tabs: Vec<_> = line.split('\t').map(visible).collect();
    between_tabs.join("\t")
}

impl App {
    /// Handles a key.
    pub(crate) fn key(&mut self, key: KeyEvent) {
        if key.kind == KeyEventKind::Release {
            return;
        }
        let Some(key) = self.input.resolve_prefix(key) else { return };
        let went_to_question = self.question_key(key);
        if went_to_question {
            return;
        }
        let went_to_popup = self.popup_key(key);
        if !went_to_popup {
            self.chat_key(key);
        }
    }

    /// Handles a key that no question or popup has taken.
    fn chat_key(&mut self, key: KeyEvent) {
        let shift = key.modifiers.contains(KeyModifiers::SHIFT);
        // Any key but Tab and Shift-Tab ends a completion.
        let completing = self.input.completion.take();
        match (key.code, Modifiers::of(key)) {
            (KeyCode::Char('c'), Ctrl) if self.input.editor.is_empty() => self.effects.push(Effect::QuitNow),
            (KeyCode::Char('c'), Ctrl) => {
                self.input.editor.clear();
                self.notice("cleared; Ctrl-Z restores it, Ctrl-C again leaves");
            }
            (KeyCode::Char('d'), Ctrl) if self.input.editor.is_empty() => self.effects.push(Effect::Quit),
            (KeyCode::Char('l'), Ctrl) => self.effects.push(Effect::Redraw),
            // With text after the cursor, Ctrl-K deletes that text.
            (KeyCode::Char('k'), Ctrl) if self.input.editor.is_at_end() => {
                self.open_list(ListSource::Rooms, ListContent::Unfetched)
            }
            (KeyCode::Char('i'), Alt) => self.open_inbox(),
            (KeyCode::Char('t'), Alt) => self.open_selected_thread(),
            (KeyCode::Char('m'), Alt) => self.follow_or_mute_thread(),
            (KeyCode::Char('u'), Alt) => self.command(Command::Unread(None)),
            (KeyCode::Char('p'), Alt) => {
                self.open_person(self.room().and_then(RoomView::selected_line).map(|line| line.author))
            }
            (KeyCode::Enter, Plain) if self.input.editor.has_open_fence() => {
                self.input.editor.insert("\n");
                self.notice("in a block of code, Enter starts a new line; three backticks end the block");
            }
            (KeyCode::Enter, Plain) if !shift => self.enter(),
            (KeyCode::Enter, _) | (KeyCode::Char('j'), Ctrl) => self.input.editor.insert("\n"),
            (KeyCode::Tab, _) => self.complete(completing, Direction::Next),
            (KeyCode::BackTab, _) => self.complete(completing, Direction::Previous),
            (KeyCode::Esc, _) => self.escape(),
            (KeyCode::F(1), _) => self.help(),
            (KeyCode::F(2), _) => self.show_members = !self.show_members,
            (KeyCode::F(3), _) => {
                let lines = self.notices.all().map(|notice| notice.text.clone()).collect();
                self.popup = Some(Popup::text("notices", lines).at_end());
            }
            (KeyCode::F(4), _) => self.join_nearby(),
            (KeyCode::PageUp, _) => self.scroll(-self.screenful()),
            (KeyCode::PageDown, _) => self.scroll(self.screenful()),
            (KeyCode::Home, Ctrl | CtrlAlt) => self.move_reader(|room| room.active_transcript_mut().jump(Key::MIN)),
            (KeyCode::End, Ctrl | CtrlAlt) => self.move_reader(RoomView::go_to_newest),
            (KeyCode::Up, Ctrl | CtrlAlt) => self.select(Direction::Previous),
            (KeyCode::Down, Ctrl | CtrlAlt) => self.select(Direction::Next),
            (KeyCode::Up, Alt) | (KeyCode::Char('p'), Ctrl | CtrlAlt) => self.switch_by(-1),
            (KeyCode::Down, Alt) | (KeyCode::Char('n'), Ctrl | CtrlAlt) => self.switch_by(1),
            (KeyCode::Char(digit @ '1'..='9'), Alt) => self.switch_to(digit as usize - '1' as usize),
            (KeyCode::Char('a'), Alt) => self.go_to_news(),
            (KeyCode::Char('e'), Alt) => self.go_to_late(),
            (KeyCode::Char('l'), Alt) => self.show_for_copying(),
            (KeyCode::Char('o'), Alt) => self.show_links(self.room().and_then(|room| room.selected)),
            (KeyCode::Up, Plain) if self.input.editor.is_in_first_line() => self.input.recall_older(),
            (KeyCode::Down, Plain) if self.input.editor.is_in_last_line() => self.input.recall_newer(),
            _ => self.input.edit(key),
        }
    }

    /// Lets `to` change what the current room shows, and marks the room as read if the user is then at its newest message.
    pub(super) fn move_reader(&mut self, to: impl FnOnce(&mut RoomView)) {
        if let Some(room) = self.room_mut() {
            room.catch_up.release_view();
            to(room);
        }
        self.read_shown();
    }

    /// Dismisses the notices, and undoes one thing: the selection, the open thread, or the scrolling.
    fn escape(&mut self) {
        self.dismiss_notices();
        if let Some(name) = status::taken_name(self) {
            self.hints.kept_name = Some(name.to_owned());
        }
        // An edit that has changed something stays in the input, without a target.
        let is_unchanged_edit = self.text_to_edit() == Some(self.input.editor.text());
        if is_unchanged_edit {
            self.input.editor.take();
        }
        let Some(room) = self.room_mut() else { return };
        if room.selected.is_some() {
            room.selected = None;
        } else if room.thread.is_some() {
            self.leave_thread();
        } else {
            self.move_reader(RoomView::go_to_newest);
        }
    }

    /// Returns how many rows a page scrolls by: a little less than the screen has, so that some rows stay visible.
    pub(super) fn screenful(&self) -> isize {
        isize::try_from(self.mouse_map.height).unwrap_or(0).saturating_sub(2).max(1)
    }

    /// Scrolls the transcript.
    pub(crate) fn scroll(&mut self, step: isize) {
        let width = self.mouse_map.width;
        let height = self.mouse_map.height;
        draw::with_look(self, width, |transcript, look| page::scroll(transcript, look, step, height));
        if let Some(room) = self.room_mut() {
            room.catch_up.release_view();
        }
        self.read_shown();
    }

    /// Moves the selection by one message. Without a selection on the screen, it begins at an edge of the screen.
    fn select(&mut self, direction: Direction) {
        let width = self.mouse_map.width;
        let height = self.mouse_map.height;
        let selected = self.room().and_then(|room| room.selected);
        let next = draw::with_look(self, width, |transcript, look| {
            // Keys can come faster than frames, so the visible range is brought up to date first.
            page::lay_out(transcript, look, height);
            let next = transcript.neighbour(selected, direction)?;
            page::reveal(transcript, look, next, height);
            Some(next)
        });
        let selected = match next.flatten() {
            Some(next) => Some(next),
            // After the last message, none is selected.
            None if direction == Direction::Next => None,
            None => selected,
        };
        self.move_reader(|room| room.selected = selected);
    }

    pub(super) fn go_to_late(&mut self) {
        let Some(room) = self.room_mut() else { return };
        room.close_thread();
        room.catch_up.release_view();
        match room.transcript.jump_to_late() {
            Some(key) => room.selected = Some(key),
            None => self.notice("there are no late messages that you have not seen"),
        }
    }

    /// Shows the selected message, or else those on the screen, without the layout, so that they can be copied.
    fn show_for_copying(&mut self) {
        let Some(room) = self.room() else { return };
        let Some(on_screen) = room.active_transcript().visible_range() else { return };
        let range = match room.selected {
            Some(selected) => selected..=selected,
            None => on_screen.first..=on_screen.last,
        };
        let mut lines = Vec::new();
        for (key, message) in room.active_transcript().entries().range(range) {
            let time = self.clock.time(key.time.millis());
            let name = with_bot(message, visible_start(&message.nick, NICK_CHARS));
            let rows: Vec<String> = message.display_text().lines().map(visible_with_tabs).collect();
            if let [only] = rows.as_slice() {
                lines.push(format!("{time} {name}: {only}"));
            } else {
                lines.push(format!("{time} {name}:"));
                lines.extend(rows);
            }
        }
        self.effects.push(Effect::ShowForCopying(lines));
    }

    /// Shows the links of a message, or of all on the screen, without the layout. The terminal then wraps them itself, and
    /// knows each as one link.
    fn show_links(&mut self, message: Option<Key>) {
        let Some(transcript) = self.room().map(RoomView::active_transcript) else { return };
        let range = match message {
            Some(key) => Some(key..=key),
            None => transcript.visible_range().map(|on_screen| on_screen.first..=on_screen.last),
        };
        let mut lines = Vec::new();
        for (_, entry) in range.into_iter().flat_map(|range| transcript.entries().range(range)) {
            let text = entry.body.text();
            lines.extend(links(text).into_iter().filter_map(|link| Some(visible(text.get(link)?).into_owned())));
        }
        if lines.is_empty() {
            return self.notice("there is no link here");
        }
        lines.extend([String::new(), "Open or copy a link with your terminal. Any key returns.".to_owned()]);
        self.effects.push(Effect::ShowForCopying(lines));
    }

    pub(super) fn help(&mut self) {
        self.popup = Some(Popup::text("help", help::lines()));
    }

    fn complete(&mut self, under_way: Option<Completion>, direction: Direction) {
        if under_way.is_none() {
            let was_file = self.complete_file();
            if was_file {
                return;
            }
        }
        self.input.completion =
            under_way.or_else(|| Completion::start(self.input.editor.before_cursor(), &self.vocabulary()));
        if let Some(completion) = &mut self.input.completion {
            let (replaced_bytes, candidate) = completion.step(direction);
            self.input.editor.replace_before(replaced_bytes, &candidate);
        }
    }

    fn vocabulary(&self) -> Vocabulary<'_> {
        let rooms = self.rooms.names().filter_map(|room| self.node.teams.typed(room)).collect();
        let Some(room) = self.room() else { return Vocabulary { rooms, nicks: Vec::new() } };
        // People who wrote last are the most likely to be addressed.
        let recent = room.active_transcript().entries().values().rev().take(RECENT_MESSAGES);
        let speakers = recent.filter(|line| !line.own && line.bot.is_none()).map(|line| (line.author, &line.nick));
        let members = room.names.members().iter().filter(|member| !member.own);
        let mut nicks = Vec::new();
        for (author, nick) in speakers.chain(members.map(|member| (member.author, &member.nick))) {
            let typed = room.names.typed(author, nick);
            // Names that would have to be escaped are not put into a message.
            if !nicks.contains(&typed) && visible(nick) == *nick {
                nicks.push(typed);
            }
        }
        Vocabulary { rooms, nicks }
    }

    /// Handles a key while a popup is open. Returns whether the popup took it.
    fn popup_key(&mut self, key: KeyEvent) -> bool {
        if self.list_key(key) {
            return true;
        }
        let page = self.screenful();
        let Some(popup) = &mut self.popup else { return false };
        match (popup, key.code) {
            (_, KeyCode::Esc) => self.popup = None,
            (_, KeyCode::Char('c')) if key.modifiers.contains(KeyModifiers::CONTROL) => self.popup = None,
            (Popup::List(list), KeyCode::Enter) => {
                let at = list.at;
                self.choose(at);
            }
            (popup, KeyCode::Up) => popup.scroll(-1),
            (popup, KeyCode::Down) => popup.scroll(1),
            (popup, KeyCode::PageUp) => popup.scroll(-page),
            (popup, KeyCode::PageDown) => popup.scroll(page),
            (popup, KeyCode::Home) => popup.scroll(isize::MIN),
            (popup, KeyCode::End) => popup.scroll(isize::MAX),
            (_, KeyCode::Enter | KeyCode::F(_)) => self.popup = None,
            // Any other key closes the popup, and goes to the chat.
            _ => {
                self.popup = None;
                return false;
            }
        }
        true
    }

    /// Handles a pasted text.
    pub(crate) fn paste(&mut self, text: &str) {
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let text = text.strip_suffix('\n').unwrap_or(&text);
        self.input.completion = None;
        for asked in &mut self.questions {
            // Like typing, a paste must not leave an answer selected for the next Enter.
            asked.at = CANCEL;
        }
        if text.len() > MAX_BODY {
            let why = format!("nothing was pasted: it has {} bytes, and a message at most {MAX_BODY}", text.len());
            return self.error_notice(&format!("{why}; /share sends a file"));
        }
        let lines = text.lines().count();
        if lines > SHORT_PASTE_LINES {
            // So long a paste is meant for the input, and not for a list's filter.
            self.popup = None;
            self.notice(&format!("{lines} lines are pasted; Enter sends them as one message, Ctrl-Z undoes"));
        }
        let went_to_filter = self.edit_filter(|filter| filter.push_str(text));
        if !went_to_filter {
            self.input.editor.insert(text);
            self.offer_to_share();
        }
    }

    /// Handles a mouse event.
    pub(crate) fn mouse(&mut self, event: MouseEvent) {
        match (event.kind, &mut self.popup) {
            (MouseEventKind::ScrollUp, Some(popup)) => popup.scroll(-WHEEL_ROWS),
            (MouseEventKind::ScrollDown, Some(popup)) => popup.scroll(WHEEL_ROWS),
            (MouseEventKind::ScrollUp, None) => self.scroll(-WHEEL_ROWS),
            (MouseEventKind::ScrollDown, None) => self.scroll(WHEEL_ROWS),
            (MouseEventKind::Down(MouseButton::Left), _) => self.click(self.mouse_map.at(event.column, event.row)),
            _ => {}
        }
    }

    fn click(&mut self, target: Option<ClickTarget>) {
        if !self.questions.is_empty() {
            if let Some(ClickTarget::Answer(at)) = target {
                // A second click before the next frame must not answer the next question.
                self.mouse_map.targets.clear();
                self.answer(at);
            }
            return;
        }
        if let Some(ClickTarget::ListItem(at)) = target {
            return self.choose(at);
        }
        if self.popup.is_some() {
            self.popup = None;
            return;
        }

        let selected = self.room().and_then(|room| room.selected);
        match target {
            Some(ClickTarget::Room(name)) => self.switch(&name),
            Some(ClickTarget::LateMessages) => self.go_to_late(),
            Some(ClickTarget::Newest) => self.move_reader(RoomView::go_to_newest),
            Some(ClickTarget::Message(key)) if selected == Some(key) => self.fold_or_unfold_selected(),
            Some(ClickTarget::Message(key)) => {
                if let Some(room) = self.room_mut() {
                    room.selected = Some(key);
                }
            }
            Some(ClickTarget::Link(key)) => self.show_links(Some(key)),
            Some(ClickTarget::Member(author)) => self.open_person(Some(author)),
            Some(ClickTarget::Inbox) => self.open_inbox(),
            Some(ClickTarget::Thread(key)) => self.open_thread(key),
            Some(ClickTarget::CloseThread) => self.leave_thread(),
            Some(ClickTarget::Answer(_) | ClickTarget::ListItem(_)) | None => {}
        }
    }
}
