//! Handles the results of the chat's effects.

use std::sync::Arc;

use distchat_node::{Contact, Found, Indexing, Line, Member, Page, Post, ProfileState, RoomName, RoomTopic, Unread};

use super::popup::Popup;
use super::status::thousands;
use super::{App, Effect};
use crate::client::execute::Outcome;
use crate::client::files::report::FileReport;
use crate::client::private::report::Private;
use crate::client::question::alert::Alert;
use crate::client::report::{OutputLine, Report};
use crate::client::rpc::Problem;
use crate::client::slash;
use crate::process::escape::visible;
use crate::tui::transcript::Loaded;

/// The result of an effect.
#[derive(Debug)]
pub(crate) enum Done {
    Loaded {
        room: RoomName,
        number: u64,
        result: Result<Loaded, Problem>,
    },
    Counted {
        room: RoomName,
        unread: Option<Unread>,
    },
    State(ProfileState),
    Members {
        room: RoomName,
        members: Vec<Member>,
    },
    Contacts(Vec<Contact>),
    Alerts(Vec<Alert>),
    /// The rooms that peers are in, while the user is alone in this one.
    Nearby {
        room: RoomName,
        rooms: Vec<(RoomName, usize)>,
    },
    Unsettled {
        room: RoomName,
        lines: Vec<Line>,
    },
    TopicAndFuture {
        room: RoomName,
        topic: Option<RoomTopic>,
        future: Vec<Line>,
    },
    NotPosted {
        room: RoomName,
        post: Post,
        why: String,
    },
    /// A command, given in the room `from`, was carried out.
    Ran {
        from: Option<RoomName>,
        outcome: Outcome,
    },
    /// The candidates for [`Effect::CompletePath`].
    Paths {
        before: String,
        from: usize,
        paths: Vec<String>,
    },
    /// News of a file that is being shared or saved.
    Transfer(Vec<Report>),
    /// The typed lines that another program has erased.
    Erased(Vec<String>),
    /// The result of [`Effect::Open`].
    Opened(Outcome),
    /// There is a node again, and the rooms are open, except for these problems.
    Back(Vec<String>),
    /// Something went wrong that the user should know about.
    Failed(String),
    Found {
        words: String,
        result: Result<Found, String>,
    },
}

/// Returns a note that there may be more to find, since messages are still being indexed.
fn indexing(indexing: Indexing) -> String {
    format!(" (still being indexed: {} of {})", thousands(indexing.done), thousands(indexing.of))
}

impl App {
    /// Handles the result of an effect.
    pub(crate) fn done(&mut self, done: Done) {
        match done {
            Done::Loaded { room: name, number, result } => {
                // A room that is not open any more leaves the screen by itself.
                let problem = result.as_ref().err().filter(|problem| problem.code != "room-not-open").cloned();
                let (looking, now) = (self.focused && self.current.as_ref() == Some(&name), self.now());
                if let Some(room) = self.room_named(&name) {
                    room.loaded(number, result.ok(), now);
                    if looking && room.transcript.is_following() {
                        room.read_all();
                    }
                }
                if let Some(problem) = problem {
                    self.notice(&format!("the history cannot be shown: {problem}"), true);
                }
            }
            Done::Counted { room, unread } => {
                self.counting -= 1;
                if let Some((room, unread)) = self.room_named(&room).zip(unread) {
                    room.end_count(unread);
                }
            }
            Done::State(state) => {
                self.rooms.iter_mut().for_each(|room| room.follow(&state));
                self.state = state;
            }
            Done::Members { room, members } => {
                let now = self.now();
                if let Some(room) = self.room_named(&room) {
                    room.set_members(members, now);
                }
            }
            Done::Contacts(contacts) => self.contacts = contacts,
            Done::Alerts(alerts) => self.set_alerts(alerts),
            Done::Nearby { room, rooms } => {
                if let Some(room) = self.room_named(&room) {
                    room.nearby = rooms;
                }
            }
            Done::Unsettled { room, lines } => {
                if let Some(room) = self.room_named(&room) {
                    lines.into_iter().for_each(|line| room.transcript.settle(line));
                }
            }
            Done::TopicAndFuture { room, topic, future } => {
                if let Some(room) = self.room_named(&room) {
                    room.topic = [room.topic.take(), topic].into_iter().flatten().max_by_key(|topic| topic.key);
                    future.into_iter().for_each(|message| room.hold(Arc::new(message)));
                }
            }
            Done::NotPosted { room, post, why } => self.not_posted(&room, post, &why),
            Done::Ran { from, outcome } => {
                self.load_alerts();
                self.effects.extend(self.unopened.pop_front().map(Effect::Open));
                self.ran(from, outcome);
            }
            Done::Paths { before, from, paths } => self.completed(&before, from, paths),
            Done::Transfer(reports) => self.ran(None, Outcome { reports, ..Outcome::default() }),
            Done::Erased(lines) => self.erase(|line| lines.iter().any(|erased| erased == line)),
            Done::Opened(outcome) => {
                self.effects.extend(self.unopened.pop_front().map(Effect::Open));
                self.ran(None, outcome);
            }
            Done::Back(problems) => {
                self.node_back();
                problems.iter().for_each(|problem| self.notice(problem, true));
            }
            Done::Failed(problem) => self.notice(&problem, true),
            Done::Found { result: Err(problem), .. } => self.notice(&problem, true),
            Done::Found { words, result: Ok(found) } => {
                let so_far = found.indexing.map(indexing).unwrap_or_default();
                if found.hits.is_empty() {
                    return self.notice(&format!("nothing was found for {words}{so_far}"), false);
                }
                let hits = found.hits.into_iter().map(|hit| (hit.room, hit.message.into())).collect();
                self.popup = Some(Popup::Found { title: format!("found: {}{so_far}", visible(&words)), hits, at: 0 });
            }
        }
    }

    /// Takes the result of the last command that was under way. If a private room was being entered, it is that one's.
    pub(crate) fn last_command_done(&mut self, outcome: &Outcome) {
        if std::mem::take(&mut self.entering) {
            self.astray &=
                outcome.reports.iter().any(|report| matches!(report, Report::Error { .. } | Report::Question(_)));
        }
    }

    /// Gives the user back a text that could not be sent, and selects what it answers, unless another text is being
    /// typed.
    fn not_posted(&mut self, name: &RoomName, mut post: Post, why: &str) {
        let (text, to) = (slash::line(&post), post.target_mut().copied());
        let is_current = self.current.as_ref() == Some(name);
        let Self { rooms, editor, .. } = self;
        if let Some(room) = rooms.iter_mut().find(|room| room.name == *name) {
            let is_free = if is_current { editor.is_empty() } else { room.draft.is_empty() };
            if is_free {
                // Newer messages may have come, and the text must not answer one of them.
                room.selected = to.or(room.selected);
                if is_current { editor.insert(&text) } else { room.draft = text }
            }
        }
        self.notice(&format!("that was not sent: {why}"), true);
    }

    /// Shows lines that the user has asked for in a popup: the newest to read, and others to go to.
    fn show_lines(&mut self, room: &RoomName, page: &Page, lines: &[Line]) {
        let (shown, name) =
            (lines.iter().filter(|line| !line.muted && (line.own || !line.future)), visible(room.as_str()));
        let mut popup = if let Page::Newest(_) = page {
            let rows: Vec<String> = shown.map(|line| self.text.dated(line)).collect();
            Popup::text(&format!("{name}: the newest {}", rows.len()), rows)
        } else {
            let hits = shown.map(|line| (room.clone(), line.clone())).collect();
            Popup::Found { title: format!("{name}: Enter goes to the message"), hits, at: 0 }
        };
        popup.scroll(isize::MAX);
        self.popup = Some(popup);
    }

    /// Shows a result that needs a form of its own. Returns false for others.
    fn show_private(&mut self, private: &Private) -> bool {
        self.rooms.iter_mut().for_each(|room| room.names_stale = true);
        let (mut lines, note) = private.text("/");
        let note = note.unwrap_or_default();
        lines.extend([String::new(), visible(&note).into_owned()]);
        match private {
            // It can be copied there, and does not stay among the notices.
            Private::Invitation { .. } => {
                lines.push("Any key returns.".to_owned());
                self.effects.push(Effect::Bare(lines));
            }
            Private::Joined(_) => self.notice(&note, false),
            Private::Code { .. } => self.popup = Some(Popup::text("verify", lines)),
            Private::Remaining { .. } => {
                lines.push("To go ahead, repeat the command with `yes` behind it.".to_owned());
                self.popup = Some(Popup::text("remove", lines));
            }
            _ => return false,
        }
        true
    }

    /// Whether a report is about a move of the room on the screen, which has a row for that.
    pub(super) fn is_marked(&self, report: &Report) -> bool {
        matches!(report, Report::Private(Private::MovedOn(moved)) if self.current.as_ref() == Some(&moved.room) && !moved.is_rival)
    }

    fn ran(&mut self, from: Option<RoomName>, mut outcome: Outcome) {
        if let Some(conversation) = outcome.written_to.take() {
            (outcome.entered, outcome.current) = (Some(conversation.clone()), Some(conversation));
        }
        let mut data = Vec::new();
        for report in &outcome.reports {
            if matches!(report, Report::Switched(_)) || self.is_marked(report) {
                // This is visible.
                continue;
            }
            if let Report::Question(question) = report {
                self.ask(question.room.clone().or(from.clone()), (**question).clone());
                continue;
            }
            if let Report::Lines { room, page, lines } = report
                && !lines.is_empty()
            {
                self.show_lines(room, page, lines);
                continue;
            }
            if let Report::Private(private) = report
                && self.show_private(private)
            {
                continue;
            }
            if let Report::File(file) = report
                && let FileReport::List { room, .. } = &**file
                && let (rows, None) = file.text(&self.clock)
            {
                let mut popup = Popup::text(&format!("files of {}", visible(room.as_str())), rows);
                popup.scroll(isize::MAX);
                self.popup = Some(popup);
                continue;
            }
            let error = matches!(report, Report::Error { .. });
            for line in self.text.render(report) {
                match line {
                    OutputLine::Data(text) => data.push(text),
                    OutputLine::Notice(text) => self.notice(text.trim_start_matches("* "), error),
                }
            }
        }
        match data.len() {
            0 => {}
            1 => self.notice(&data.concat(), false),
            _ => self.popup = Some(Popup::text("", data)),
        }
        if let Some(closed) = &outcome.closed {
            let has_failed = outcome.reports.iter().any(|report| matches!(report, Report::Error { .. }));
            if has_failed
                && self.current.as_ref() == Some(closed)
                && let Some(back) = self.came_from.take()
                && self.room_named(&back).is_some()
            {
                self.switch(&back);
                self.astray = true;
            }
            self.close(closed);
        }
        // There was no event if another program has opened the room.
        if let Some(entered) = outcome.entered.filter(|entered| self.room_named(entered).is_none()) {
            self.open(entered);
        }
        // If the user has gone to another room in the meantime, they stay there.
        if let Some(current) = &outcome.current
            && self.current == from
        {
            self.switch(current);
        }
        if let Some(problem) = outcome.failure {
            self.notice(&problem, true);
        }
        if outcome.quit {
            self.effects.push(Effect::Leave);
        }
    }
}
