//! Handles what the user enters: a text to post, or a command.

mod target;

use distchat_client::base::emoji;
use distchat_client::execute::review::attempt::{self, LineOrigin};
use distchat_client::execute::review::{Entry, Facts, Verdict, as_meant, review};
use distchat_client::execute::slash;
use distchat_client::features::private::{PrivateAction, secret};
use distchat_client::features::team::TeamAction;
use distchat_client::model::command::Command;
use distchat_client::model::policy::Policy;
use distchat_client::model::report::copies_warning;
use distchat_node::{Body, Delivery, Key, Page, Post, RoomName};

use super::{App, Effect, IoRequest};
use crate::lists::{ListContent, ListSource};
use crate::room::RoomView;

pub(super) const NOTHING_SELECTED: &str = "no message is selected: select one with Ctrl-Up";
const NO_ROOM: &str = "no room is open; /join ROOM opens one";
/// How many messages `/history` shows at most. The transcript has all.
const MAX_HISTORY: usize = 1_000;

/// Returns what a post becomes in the thread that begins at `root`.
fn as_reply(post: Post, root: Key) -> Post {
    match post {
        Post::Text { text } => Post::Reply { to: root, text },
        Post::Action { text } => Post::Reply { to: root, text: slash::action_as_text(&text) },
        other => other,
    }
}

/// Returns the user's text if it is the room's newest, and nobody has received it.
fn unheard_text(room: &RoomView) -> Option<String> {
    let (_, newest) = room.transcript.entries().last_key_value()?;
    let is_unheard = newest.is_by_user() && matches!(newest.delivery, Some(Delivery::Stored { on: 0, .. }));
    let Body::Text(text) = &newest.body else { return None };
    is_unheard.then(|| slash::line(&Post::Text { text: text.clone() }))
}

impl App {
    /// Sends the typed message, or carries out the typed command.
    pub(super) fn enter(&mut self) {
        if self.input.editor.text().trim().is_empty() {
            return self.fold_or_unfold_selected();
        }
        if self.is_quitting {
            return self.error_notice("you are leaving, so this is not sent; Ctrl-C leaves at once");
        }
        if self.room_switch.is_pending() {
            return self.error_notice("the other room is not open yet, so this was not sent");
        }
        let text = as_meant(&self.input.editor.take(), &self.known_rooms());
        self.dismiss_notices();
        self.input.history.add(&text, self.rooms.current_name());
        let parsed = slash::read_typed(emoji::expand(&text)).command();
        let command = parsed.as_ref().ok().and_then(Option::as_ref);
        let was_questioned = self.ask_if_doubtful(&text, command);
        if was_questioned {
            return;
        }
        let command = match parsed {
            Ok(Some(command)) => command,
            Ok(None) => return,
            Err(complaint) => return self.error_notice(&secret::hide(&complaint.message)),
        };
        let invites_without_names = matches!(command, Command::Private(PrivateAction::Invite(None)));
        if invites_without_names
            && let Some(room) = self.rooms.current_name().cloned()
            && self.can_add_people(&room)
        {
            return self.open_list(ListSource::Invitees(room), ListContent::Unfetched);
        }
        self.command(command);
    }

    /// Asks about an entered text that may be a slip, and returns whether it has asked. `command` is `None` for an invalid text.
    fn ask_if_doubtful(&mut self, text: &str, command: Option<&Command>) -> bool {
        let room = self.rooms.current_name().cloned();
        let open_rooms: Vec<RoomName> = self.rooms.names().cloned().collect();
        let facts = Facts {
            open_rooms: &open_rooms,
            alert: room.as_ref().and_then(|room| self.alerts.before_posts_in(room)),
            expects_other_room: self.room_switch.is_room_in_doubt(),
            ..Facts::new(room.as_ref(), &self.node.teams)
        };
        let verdict = review(Entry::Line { line: text, command }, &facts, Policy::CHAT);

        // This comes after the review, because it concerns only the texts that follow.
        let is_doubtful_join = matches!((&verdict, command), (Verdict::Ask(_), Some(Command::Join(_))));
        if is_doubtful_join || attempt::is_attempt(text, room.as_ref(), LineOrigin::Screen) {
            self.room_switch.user_expects_other_room();
        }
        match verdict {
            Verdict::GoOn => false,
            Verdict::Ask(question) => {
                self.ask(room, *question);
                true
            }
            Verdict::Refuse(problem) => {
                self.error_notice(&problem.message);
                true
            }
        }
    }

    /// Returns the rooms that are open, joined or suggested.
    fn known_rooms(&self) -> Vec<RoomName> {
        let suggested = self.room().into_iter().flat_map(|room| &room.nearby).map(|(name, _)| name);
        self.rooms.names().chain(&self.node.state.joined).chain(suggested).cloned().collect()
    }

    /// Folds or unfolds the selected message. If it stands for a folded thread, opens that.
    pub(super) fn fold_or_unfold_selected(&mut self) {
        let Some(room) = self.room_mut() else { return };
        let Some(selected) = room.selected else { return };
        if room.selected_line().is_some_and(|line| room.active_transcript().root_of_row(line).is_some()) {
            return self.open_selected_thread();
        }
        let expanded = &mut room.active_transcript_mut().expanded;
        let was_expanded = expanded.remove(&selected);
        if !was_expanded {
            expanded.insert(selected);
        }
    }

    /// Writes into the current room. If the post's target is not clear, puts the typed text back into the input.
    fn post(&mut self, mut post: Post) {
        let needs_target = post.target_mut().is_some();
        if needs_target {
            match self.choose_target(&post) {
                Ok(key) => {
                    if let Some(target) = post.target_mut() {
                        *target = key;
                    }
                }
                Err(why) => {
                    self.input.editor.insert(&slash::line(&post));
                    return self.error_notice(&why);
                }
            }
        }
        if let Post::Reaction { to, emoji } = &post
            && !emoji.is_empty()
        {
            post = self.toggled_reaction(*to, emoji);
        }
        // `/edit` without a text puts the old text into the input.
        if let Post::Edit { to, text } = &post
            && text.is_empty()
        {
            return self.begin_edit(*to);
        }
        if let Post::Edit { to, .. } | Post::Retraction { to } = post {
            self.warn_of_copies(to, matches!(post, Post::Edit { .. }));
        }

        let Some(room) = self.room_mut() else {
            return self.error_notice(NO_ROOM);
        };
        let name = room.name.clone();
        room.selected = None;
        // `/team hide` goes as a command, because only a command has a report: it says who can still read the message.
        if matches!(post, Post::Hide { .. }) {
            self.effects.push(Effect::Command(Command::Post(post)));
            return;
        }
        if let Some(thread) = &room.thread {
            post = as_reply(post, thread.key);
        }
        if post.is_line() {
            room.targets.line_sent();
        }
        if let Some(thread) = &mut room.thread
            && matches!(post, Post::Reply { .. })
        {
            thread.user_replies();
        } else if post.is_line() {
            room.user_writes();
            self.move_reader(RoomView::go_to_newest);
        }
        self.save_as_joined(&name);
        self.effects.push(Effect::Post { room: name, post });
    }

    /// Returns the post that adds a reaction to the user's others, or takes it back if they have given it.
    fn toggled_reaction(&self, to: Key, emoji: &str) -> Post {
        match self.room().and_then(|room| room.line(to)) {
            Some(line) => line.toggle_reaction(self.own, emoji),
            None => Post::Emoji { to, emoji: emoji.to_owned(), given: true },
        }
    }

    /// The user is told at every deletion, but at an edit only if they do not know yet, or it is of a caption.
    fn warn_of_copies(&mut self, line: Key, is_edit: bool) {
        let is_file = self.room().and_then(|room| room.line(line)).is_some_and(|line| line.body.file().is_some());
        let is_caption = is_edit && is_file;
        if !is_edit || is_caption || !self.knows_that_copies_stay {
            self.notice(copies_warning(line, is_caption));
        }
        self.knows_that_copies_stay = true;
    }

    /// Puts a message's text into the input, to be changed there.
    fn begin_edit(&mut self, to: Key) {
        let Some(room) = self.room_mut() else { return };
        room.selected = Some(to);
        let text = self.text_to_edit().unwrap_or_default();
        self.input.editor.insert(&text);
    }

    /// Returns the command that would give the selected message the text that it has.
    pub(super) fn text_to_edit(&self) -> Option<String> {
        let room = self.room()?;
        let to = room.selected?;
        let text = room.line(to).map(|line| line.body.text().to_owned()).unwrap_or_default();
        Some(slash::line(&Post::Edit { to, text }))
    }

    /// Keeps what the user was about to say, or has said to nobody, for the new room.
    fn take_greeting_along(&mut self) {
        let typed = self.input.editor.take();
        let greeting = if typed.is_empty() { self.room().and_then(unheard_text) } else { Some(typed) };
        self.room_switch.greeting = greeting;
    }

    /// Joins the first of the rooms that are suggested to a user who is alone.
    pub(super) fn join_nearby(&mut self) {
        let nearby = self.room().filter(|room| room.is_alone()).and_then(|room| room.nearby.first());
        if let Some((name, _)) = nearby.cloned() {
            self.command(Command::Join(name));
        }
    }

    /// Carries out a command, or prepares the chat for it and passes it to the outbox.
    pub(super) fn command(&mut self, mut command: Command) {
        // If the room was in doubt, the review has stopped such a command, and the user has chosen to go ahead.
        if command.acts_here() {
            self.room_switch.user_knows_room();
        }
        if matches!(command, Command::Post(_) | Command::Nick(_)) {
            self.hints.dismiss();
        }
        if command == Command::NewRoomHere {
            self.take_greeting_along();
        }

        // An arm that does not return leaves the command to the outbox.
        match command {
            Command::Post(post) => match self.as_command(&post) {
                Some(for_outbox) => command = for_outbox,
                None => return self.post(post),
            },
            Command::File(action) => return self.file_command(action),
            Command::Inbox => return self.open_inbox(),
            Command::Thread(None) => return self.open_selected_thread(),
            Command::Unread(None) => return self.mark_as_unread(),
            Command::Help => return self.help(),
            Command::Search(words) => return self.request(IoRequest::Search(words)),
            ref command if self.may_lead_to_private_room(command) => {
                // What is typed next is meant for the successor, and not for those who are left out of it.
                if command.makes_successor() {
                    self.room_switch.user_expects_other_room();
                }
                self.room_switch.command_started();
            }
            Command::Join(ref name) => {
                self.room_switch.join_shown_early(self.rooms.current_name().cloned());
                // What is typed from now on is meant for that room.
                self.switch(name);
                if let Some(room) = self.room_mut() {
                    room.is_leaving = false;
                }
            }
            Command::Leave(ref named) => {
                if let Some(name) = named.clone().or_else(|| self.rooms.current_name().cloned()) {
                    self.rooms.cancel_opening(&name);
                    if let Some(room) = self.rooms.named_mut(&name) {
                        room.is_leaving = true;
                    }
                }
            }
            Command::Lines(Page::Newest(ref mut count)) => *count = MAX_HISTORY.min(*count),
            _ => {}
        }
        self.effects.push(Effect::Command(command));
    }

    /// Only the node knows to which room such a command leads, if any. So the screen switches once it has ended.
    fn may_lead_to_private_room(&self, command: &Command) -> bool {
        match command {
            Command::Join(name) => {
                let is_alias_or_invitation = name.is_alias() || secret::is_meant(name.as_str());
                is_alias_or_invitation && !self.rooms.contains(name)
            }
            Command::Team(action) if matches!(**action, TeamAction::Room { .. }) => true,
            Command::NewRoomHere
            | Command::OpenGroup(_)
            | Command::MessageGroup { .. }
            | Command::Private(
                PrivateAction::Create(..)
                | PrivateAction::Accept(_)
                | PrivateAction::Message { .. }
                | PrivateAction::Rebind { .. },
            ) => true,
            _ => command.makes_successor(),
        }
    }
}
