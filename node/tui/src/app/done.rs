//! Handles the results of the chat's effects.

use distchat_client::base::clock::Clock;
use distchat_client::base::destination::Destination;
use distchat_client::base::escape::visible;
use distchat_client::base::hints::Hints;
use distchat_client::execute::{Outcome, slash};
use distchat_client::features::devices::report::{DeviceReport, how_to_link};
use distchat_client::features::files::report::FileReport;
use distchat_client::features::private::report::PrivateReport;
use distchat_client::features::search::Results;
use distchat_client::model::report::{OutputLine, Report};
use distchat_client::model::view::ViewChange;
use distchat_client::rpc::Problem;
use distchat_node::{Code, Contact, Key, Post, ProfileState, RoomName, Standing, Thread, ThreadStatus};

use super::items::indexing_note;
use super::popup::Popup;
use super::{App, Effect, IoRequest};
use crate::lists::{InboxContent, ListContent, ListSource};
use crate::notices::Severity;
use crate::room::Fetched;
use crate::transcript::{Load, Loaded};

/// The result of an effect.
#[derive(Debug)]
pub(crate) enum EffectResult {
    /// The result of [`IoRequest::Load`].
    Loaded { room: RoomName, number: u64, result: Result<Loaded, Problem> },
    /// A reading position has reached the node, or has failed to.
    PositionReported { room: RoomName, is_saved: bool },
    /// The view has new alerts or teams, or a new count of a room's unread lines.
    View(ViewChange),
    /// Something else that was asked about a room.
    Fetched(RoomName, Fetched),
    /// The profile's state.
    State(ProfileState),
    /// The people with whom the user has a conversation.
    Contacts(Vec<Contact>),
    /// A post has failed.
    NotPosted { room: RoomName, post: Post, why: String },
    /// A command, given in the room `from`, was carried out.
    Ran { from: Option<RoomName>, outcome: Outcome },
    /// The candidates for [`IoRequest::CompletePath`].
    Paths { before: String, from: usize, paths: Vec<String> },
    /// News of a file that is being shared or saved.
    Transfer(Vec<Report>),
    /// The typed lines that another program has erased.
    Erased(Vec<String>),
    /// The result of [`IoRequest::Open`].
    Opened(Outcome),
    /// There is a node again, and the rooms are open, except for these problems.
    Reconnected(Vec<String>),
    /// Something went wrong that the user should know about.
    Failed(String),
    /// A warning for each colleague whom a mention has not reached.
    MissedMentions(Vec<String>),
    /// The results of a search. `elsewhere` is a notice that the messages of the user's old key were not searched.
    Found { words: String, results: Results, elsewhere: Option<String> },
    /// The result of [`IoRequest::List`].
    Listed { source: ListSource, result: Result<ListContent, Problem> },
    /// The result of [`IoRequest::Thread`].
    Thread { room: RoomName, key: Key, number: u64, load: Load, result: Box<Result<Thread, Problem>> },
    /// The result of [`IoRequest::ThreadStatus`].
    ThreadStatus { room: RoomName, key: Key, result: Result<ThreadStatus, Problem> },
    /// The result of [`IoRequest::Inbox`].
    Inbox(Result<InboxContent, Problem>),
    /// The result of [`IoRequest::MarkInInbox`].
    MarkedInInbox(Result<(), Problem>),
}

impl App {
    /// Handles the result of an effect.
    pub(crate) fn done(&mut self, done: EffectResult) {
        match done {
            EffectResult::Loaded { room, number, result } => self.transcript_loaded(&room, number, result),
            EffectResult::PositionReported { room: name, is_saved } => {
                let Some(room) = self.rooms.named_mut(&name) else { return };
                room.is_saving = false;
                // After a failure the node would count the same lines as unread, and the chat would try to save without end.
                if is_saved {
                    self.effects.push(Effect::Count(name));
                }
            }
            EffectResult::View(ViewChange::Counted(count)) => {
                // The chat's own count is more accurate than an outdated one.
                if !count.is_outdated
                    && let Some(room) = self.rooms.named_mut(&count.room)
                {
                    room.apply_count(count.unread);
                }
            }
            EffectResult::State(state) => {
                for room in self.rooms.iter_mut() {
                    room.apply_state(&state);
                }
                // What was typed in a room that forgets must stay off the disk, even if the new state no longer has the room.
                self.remembered.note_lifetimes(&self.node.state);
                self.node.state = state;
                self.inbox.reload.is_stale = true;
            }
            EffectResult::Fetched(room, fetched) => {
                let now = self.now;
                if let Some(room) = self.rooms.named_mut(&room) {
                    room.apply_fetched(fetched, self.node.is_offline, now);
                }
            }
            EffectResult::Contacts(contacts) => self.node.contacts = contacts,
            EffectResult::View(ViewChange::Alerts(alerts)) => self.set_alerts(alerts),
            EffectResult::View(ViewChange::Teams(teams)) => {
                self.text.set_teams(teams.clone());
                self.node.teams = teams;
            }
            EffectResult::NotPosted { room, post, why } => self.not_posted(&room, post, &why),
            EffectResult::Ran { from, outcome } => {
                // At the start, the first room is opened as a command. Its result sets off the opening of the others.
                self.open_next_room();
                self.apply_outcome(from, outcome);
                self.restore_greeting();
            }
            EffectResult::Paths { before, from, paths } => self.offer_completions(&before, from, paths),
            EffectResult::Transfer(reports) => self.apply_outcome(None, Outcome { reports, ..Outcome::default() }),
            EffectResult::Erased(lines) => self.erase(|line| lines.iter().any(|erased| erased == line)),
            EffectResult::Opened(outcome) => {
                self.open_next_room();
                self.apply_outcome(None, outcome);
            }
            EffectResult::Reconnected(problems) => {
                self.notice("reconnected");
                self.refresh_rooms();
                for problem in &problems {
                    self.error_notice(problem);
                }
            }
            EffectResult::MissedMentions(warnings) => self.error_notice(&warnings.join("; ")),
            EffectResult::Failed(problem) => self.error_notice(&problem),
            EffectResult::Found { words, results, elsewhere } => {
                if results.found.hits.is_empty() {
                    let text = format!("nothing was found for {words}{}", indexing_note(results.found.indexing));
                    self.notices.add(self.now, &text, Severity::Info);
                } else {
                    self.open_list(ListSource::Search { words, pages: 1 }, ListContent::Hits(results));
                }
                if let Some(hint) = elsewhere {
                    self.notice(&hint);
                }
            }
            EffectResult::Listed { source, result } => self.list_loaded(&source, result),
            EffectResult::Thread { room, key, number, load, result } => {
                self.thread_loaded(&room, key, number, load, *result)
            }
            EffectResult::ThreadStatus { room, key, result } => self.thread_status_loaded(&room, key, result),
            EffectResult::Inbox(result) => self.inbox.loaded(result),
            EffectResult::MarkedInInbox(result) => {
                self.mark_answered();
                if let Err(problem) = result {
                    self.error_notice(&problem.message);
                }
            }
        }
    }

    fn transcript_loaded(&mut self, name: &RoomName, number: u64, result: Result<Loaded, Problem>) {
        // A room that is not open any more is about to leave the screen, so that is not worth a notice.
        let problem = result.as_ref().err().filter(|problem| problem.code != Code::RoomNotOpen).cloned();
        let is_looking = self.focused && self.rooms.is_current(name);
        let now = self.now;
        if let Some(room) = self.rooms.named_mut(name) {
            room.loaded(number, result.ok(), now);
            if is_looking && room.transcript.is_following() {
                room.read_all();
            }
        }
        if let Some(problem) = problem {
            self.error_notice(&format!("the history cannot be shown: {problem}"));
        }
    }

    fn restore_greeting(&mut self) {
        if self.room_switch.is_pending() {
            return;
        }
        if let Some(greeting) = self.room_switch.greeting.take() {
            self.notice("your message is ready below: Enter sends it here");
            self.return_to_input(None, &greeting);
        }
    }

    fn open_next_room(&mut self) {
        if let Some(room) = self.rooms.take_next_to_open() {
            self.request(IoRequest::Open(room));
        }
    }

    /// Takes the result of the last command that was under way. This ends an attempt to enter a private room.
    pub(crate) fn last_command_done(&mut self, outcome: &Outcome) {
        let has_succeeded =
            !outcome.reports.iter().any(|report| matches!(report, Report::Error { .. } | Report::Question(_)));
        self.room_switch.commands_ended(has_succeeded);
    }

    /// Says that a post has failed. If its room's input is empty, puts the text back there, and selects its target.
    fn not_posted(&mut self, name: &RoomName, mut post: Post, why: &str) {
        let text = slash::line(&post);
        let is_current = self.rooms.is_current(name);
        if let Some(room) = self.rooms.named_mut(name) {
            if post.is_line() {
                room.targets.line_failed();
            }
            let is_input_empty = if is_current { self.input.editor.is_empty() } else { room.draft.is_empty() };
            if is_input_empty {
                // Newer messages may have come, and the text must not answer one of them.
                if let Some(target) = post.target_mut() {
                    room.selected = Some(*target);
                }
                if is_current {
                    self.input.editor.insert(&text);
                } else {
                    room.draft = text;
                }
            }
        }
        self.error_notice(&format!("that was not sent: {why}"));
    }

    /// Shows a report about a private room or a contact, if plain text does not suit it. Returns whether it is fully shown.
    fn show_private(&mut self, private: &PrivateReport) -> bool {
        self.rooms.mark_names_stale();
        let (mut lines, note) = private.text(Hints::Slash);
        let note = note.unwrap_or_default();
        lines.extend([String::new(), visible(&note).into_owned()]);
        match private {
            // On a screen of its own, the secret can be copied, and does not stay among the notices.
            PrivateReport::Invitation { .. } => {
                lines.push("Any key returns.".to_owned());
                self.effects.push(Effect::ShowForCopying(lines));
            }
            PrivateReport::Joined(_) => self.notice(&note),
            PrivateReport::Contact(contact) if contact.standing == Standing::Blocked => {
                let name = contact.room.label();
                let effect = "you get no direct messages or invitations from them";
                self.notice(&format!("{name} is blocked: {effect}; /unblock {name} undoes that"));
                // The result may be that of another command, such as `/verify`, so it is shown, too.
                return false;
            }
            PrivateReport::Code { .. } => self.popup = Some(Popup::text("verify", lines)),
            _ => return false,
        }
        true
    }

    /// Whether a report is about a move of the room on the screen, whose transcript already shows the move. The transcript does
    /// not show a rival, which is a second successor of the same earlier room.
    pub(super) fn is_shown_in_transcript(&self, report: &Report) -> bool {
        let Report::Private(PrivateReport::MovedOn(moved)) = report else { return false };
        self.rooms.is_current(&moved.room) && !moved.is_rival
    }

    /// Shows a report as a popup, a question or a screen of its own. Returns false if the report is to be shown as plain text.
    fn show_specially(&mut self, report: &Report, from: Option<&RoomName>) -> bool {
        if self.is_shown_in_transcript(report) {
            return true;
        }
        match report {
            // The screen itself shows that the room has changed.
            Report::Switched(_) => {}
            Report::Question(question) => self.ask(question.room.as_ref().or(from).cloned(), (**question).clone()),
            Report::Lines { room, page, lines } if !lines.is_empty() => {
                self.open_list(ListSource::Lines(room.clone(), page.clone()), ListContent::Lines(lines.clone()));
            }
            Report::Thread { room, thread } if self.rooms.is_current(room) => self.open_thread(thread.key),
            Report::Private(private) => return self.show_private(private),
            // On a screen of its own, the secret can be copied, and does not stay among the notices.
            Report::Device(DeviceReport::Code(code)) => {
                let rows = [code.expose(), "", &how_to_link(), "Any key returns to the chat, which then asks you."];
                self.effects.push(Effect::ShowForCopying(rows.map(str::to_owned).into()));
            }
            Report::Team(report) => {
                let Some(invitation) = report.invitation() else { return false };
                let (_, notice) = report.text(Hints::Slash, &Clock::local(), Destination::Screen);
                let notice = notice.unwrap_or_default();
                let rows = [invitation, "", &notice, "Any key returns to the chat."];
                self.effects.push(Effect::ShowForCopying(rows.map(str::to_owned).into()));
            }
            Report::File(file) => match &**file {
                FileReport::List { room, files, .. } if !files.is_empty() => {
                    self.open_list(ListSource::Files(room.clone()), ListContent::Files(file.clone()));
                }
                _ => return false,
            },
            _ => return false,
        }
        true
    }

    /// Shows what came of a command that was given in the room `from`, and follows it into or out of a room.
    fn apply_outcome(&mut self, from: Option<RoomName>, mut outcome: Outcome) {
        // After `/msg`, the chat goes to the conversation.
        if let Some(conversation) = outcome.written_to.take() {
            outcome.entered = Some(conversation.clone());
            outcome.current = Some(conversation);
        }
        self.show_reports(&outcome.reports, from.as_ref());

        if let Some(closed) = &outcome.closed {
            let has_failed = outcome.reports.iter().any(|report| matches!(report, Report::Error { .. }));
            if has_failed && self.rooms.is_current(closed) {
                self.return_from_failed_join();
            }
            self.unlist_room(closed);
        }
        // If the command has given its conversation another alias, `from` is the old alias, and has just left the list.
        let has_new_alias = outcome.entered.is_some() && from.as_ref().is_some_and(|from| !self.rooms.contains(from));
        // An event usually lists the room, but none comes if another program has opened the room before.
        if let Some(entered) = outcome.entered.filter(|entered| !self.rooms.contains(entered)) {
            self.list_room(entered);
        }
        // If the user has gone to another room in the meantime, they stay there.
        if let Some(current) = &outcome.current
            && (self.rooms.current_name() == from.as_ref() || has_new_alias)
        {
            self.switch(current);
        }
        if let Some(problem) = outcome.failure {
            self.error_notice(&problem);
        }
        if outcome.quit {
            self.effects.push(Effect::Quit);
        }
    }

    /// Shows the reports of a command that was given in the room `from`. Data of several lines gets a popup.
    fn show_reports(&mut self, reports: &[Report], from: Option<&RoomName>) {
        let mut data = Vec::new();
        for report in reports {
            let was_shown = self.show_specially(report, from);
            if was_shown {
                continue;
            }
            let is_error = matches!(report, Report::Error { .. });
            for line in self.text.render(report) {
                match line {
                    OutputLine::Data(text) => data.push(text),
                    OutputLine::Notice(text) if is_error => self.error_notice(text.trim_start_matches("* ")),
                    OutputLine::Notice(text) => self.notice(text.trim_start_matches("* ")),
                }
            }
        }
        match data.len() {
            0 => {}
            1 => self.notices.add(self.now, &data.concat(), Severity::Info),
            _ => self.popup = Some(Popup::text("", data)),
        }
    }

    /// Goes back to the room in which `/join` was typed. The user may not notice, so the chat asks before their next post.
    fn return_from_failed_join(&mut self) {
        let Some(previous) = self.room_switch.take_way_back() else { return };
        if self.rooms.contains(&previous) {
            self.switch(&previous);
            self.room_switch.user_expects_other_room();
        }
    }
}
