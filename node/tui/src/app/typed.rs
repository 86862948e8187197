//! Handles the lines that are typed.

use distchat_client::command::Command;
use distchat_client::emoji;
use distchat_client::execute::target;
use distchat_client::execute::target::DefaultTarget;
use distchat_client::private::{PrivateAction, secret};
use distchat_client::question::readers::PublicJoin;
use distchat_client::question::{self, Question, switch, typed};
use distchat_client::report::COPIES_STAY;
use distchat_client::slash;
use distchat_client::team::TeamAction;
use distchat_node::{Key, Page, Post, RoomName};

use super::{App, Effect, IoRequest};
use crate::lists::{ListContent, ListSource};
use crate::room::RoomView;

const NO_ROOM: &str = "no room is open; /join ROOM opens one";
/// How many messages `/history` shows at most. The transcript has all.
const MAX_HISTORY: usize = 1_000;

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
        let text = question::as_meant(&self.input.editor.take(), &self.known_rooms());
        self.dismiss_notices();
        self.input.history.add(&text, self.rooms.current_name());
        let parsed = slash::read_typed(emoji::expand(&text)).command();
        let command = parsed.as_ref().ok().and_then(Option::as_ref);
        let room = self.rooms.current_name().cloned();

        let join_question = command.and_then(|command| self.check_join(&text, command));
        let tries_to_switch =
            join_question.is_some() || switch::is_attempt(&text, room.as_ref(), switch::LineOrigin::Screen);
        let question =
            typed::check(&text, command, room.as_ref()).or(join_question).or_else(|| self.check_room(&text, command?));
        // An attempt to enter another room counts as failed until it has succeeded.
        if tries_to_switch {
            self.room_switch.doubt_room();
        }

        if let Some(question) = question {
            return self.ask(room, question);
        }
        let command = match parsed {
            Ok(Some(command)) => command,
            Ok(None) => return,
            Err(complaint) => return self.error_notice(&secret::hide(&complaint.message)),
        };
        let invites_without_names = matches!(command, Command::Private(PrivateAction::Invite(None)));
        if invites_without_names && let Some(room) = room.filter(RoomName::is_private) {
            return self.open_list(ListSource::Invitees(room), ListContent::Unfetched);
        }
        self.command(command);
    }

    /// Returns a question if `/join plans` would open a public room, though the user may mean `p/plans` or `acme/plans`.
    fn check_join(&self, text: &str, command: &Command) -> Option<Question> {
        let mut rooms: Vec<RoomName> = self.rooms.names().cloned().collect();
        let public_join = PublicJoin::of(command, self.rooms.current_name(), &rooms);
        // A closed room is not listed, but exists.
        let team_room = public_join.as_ref().and_then(PublicJoin::team_room);
        rooms.extend(team_room.filter(|room| self.node.state.is_closed(room)).cloned());
        switch::check_join(text, command, &rooms).or_else(|| public_join.map(|join| join.question(text)))
    }

    /// Returns a question if the line may be meant for another room than the current one.
    fn check_room(&self, text: &str, command: &Command) -> Option<Question> {
        let room = self.rooms.current_name()?;
        if self.room_switch.is_room_in_doubt()
            && let Some(question) = switch::check(text, command, room)
        {
            return Some(question);
        }
        self.alerts.check(text, command, room)
    }

    /// Returns the rooms that are open, joined or suggested.
    fn known_rooms(&self) -> Vec<RoomName> {
        let suggested = self.room().into_iter().flat_map(|room| &room.nearby).map(|(name, _)| name);
        self.rooms.names().chain(&self.node.state.joined).chain(suggested).cloned().collect()
    }

    /// Folds or unfolds the selected message.
    pub(super) fn fold_or_unfold_selected(&mut self) {
        let Some(room) = self.room_mut() else { return };
        let Some(selected) = room.selected else { return };
        let expanded = &mut room.active_transcript_mut().expanded;
        let was_expanded = expanded.remove(&selected);
        if !was_expanded {
            expanded.insert(selected);
        }
    }

    /// Writes into the current room. If it is not clear which message the post is about, gives the line back.
    fn post(&mut self, mut post: Post) {
        let is_revision = post.is_revision();
        let is_about_a_line = post.target_mut().is_some();
        if is_about_a_line {
            match self.target(&post) {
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
        // `/edit` without a text puts the old text into the input.
        if let Post::Edit { to, text } = &post
            && text.is_empty()
        {
            return self.begin_edit(*to);
        }
        if is_revision {
            // The user is told at every deletion, but at an edit only if they do not know yet.
            let is_edit = matches!(post, Post::Edit { .. });
            if !is_edit || !self.knows_that_copies_stay {
                self.notice(COPIES_STAY);
            }
            self.knows_that_copies_stay = true;
        }

        let Some(room) = self.room_mut() else {
            return self.error_notice(NO_ROOM);
        };
        let name = room.name.clone();
        room.selected = None;
        // A hide goes as a command, whose result tells the admin who can still read the message.
        if matches!(post, Post::Hide { .. }) {
            self.effects.push(Effect::Command(Command::Post(post)));
            return;
        }
        if let (Some(thread), Post::Text { text }) = (&room.thread, &mut post) {
            post = Post::Reply { to: thread.key, text: std::mem::take(text) };
        }
        if room.thread.is_some() && matches!(post, Post::Reply { .. }) {
            room.active_transcript_mut().follow_newest();
        } else if post.is_line() {
            room.unread_divider = None;
            room.reading_pause = None;
            room.thread = None;
            self.move_reader(RoomView::go_to_newest);
        }
        self.save_as_joined(&name);
        self.effects.push(Effect::Post { room: name, post });
    }

    /// Puts a line's text into the input, to be changed there.
    fn begin_edit(&mut self, to: Key) {
        let Some(room) = self.room_mut() else { return };
        room.selected = Some(to);
        let text =
            room.active_transcript().entries().get(&to).map(|entry| entry.body.text().to_owned()).unwrap_or_default();
        self.input.editor.insert(&slash::line(&Post::Edit { to, text }));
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
        // If the room was in doubt, the user has been asked by now.
        if command.acts_here() {
            self.room_switch.confirm_room();
        }
        if matches!(command, Command::Post(_) | Command::Nick(_)) {
            self.hints.dismiss();
        }

        // An arm that does not return leaves the command to the outbox.
        match command {
            Command::Post(ref post) if self.leaves_target_to_outbox(post) => {}
            Command::Post(post) => return self.post(post),
            Command::File(action) => return self.file_command(action),
            Command::Inbox => return self.open_inbox(),
            Command::Thread(None) => return self.open_selected_thread(),
            Command::Unread(None) => return self.mark_as_unread(),
            Command::Help => return self.help(),
            Command::Search(words) => return self.request(IoRequest::Search(words)),
            // Only the node knows whether an alias or an invitation leads to a room, so the screen switches afterwards.
            Command::Join(ref name)
                if (name.is_alias() || secret::is_meant(name.as_str())) && !self.rooms.contains(name) =>
            {
                self.room_switch.begin();
            }
            Command::Join(ref name) => {
                self.room_switch.set_way_back(self.rooms.current_name().cloned());
                self.room_switch.confirm_room();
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
            // The next lines are meant for the successor.
            ref command if command.makes_successor() => {
                self.room_switch.doubt_room();
                self.room_switch.begin();
            }
            // These may lead to a private room, too.
            Command::Team(ref action) if matches!(**action, TeamAction::Room { .. }) => self.room_switch.begin(),
            Command::NewRoomHere
            | Command::Private(
                PrivateAction::Create(..)
                | PrivateAction::Accept(_)
                | PrivateAction::Message { .. }
                | PrivateAction::Rebind { .. },
            ) => self.room_switch.begin(),
            Command::Lines(Page::Newest(ref mut count)) => *count = MAX_HISTORY.min(*count),
            _ => {}
        }
        self.effects.push(Effect::Command(command));
    }

    /// Whether the outbox, and not the chat, finds out which line a post is about.
    fn leaves_target_to_outbox(&self, post: &Post) -> bool {
        let Some(room) = self.room() else { return false };
        if room.selected.is_some() {
            return false;
        }
        // `/delete` may mean a file that is still being shared, which only the outbox can cancel.
        if matches!(post, Post::Retraction { .. }) && self.may_be_sharing {
            return true;
        }
        // The outbox also finds a line that is not loaded. That is safe only if its result tells the user which line it chose.
        let result_names_the_line = !post.is_revision() && DefaultTarget::of(post).past_participle.is_some();
        let is_at_newest = room.thread.is_none() && room.transcript.is_up_to_date();
        result_names_the_line && is_at_newest
    }

    /// Returns the line that a post is about: the selected one, or else its [`DefaultTarget`]. Everybody sees the post, so the
    /// user must have seen which line it refers to.
    fn target(&mut self, post: &Post) -> Result<Key, String> {
        let room = self.room_mut().ok_or(NO_ROOM)?;
        let DefaultTarget { fits, wanted: what, .. } = DefaultTarget::of(post);
        let has_default = !matches!(post, Post::Hide { .. });
        let entries = room.active_transcript().entries();
        match room.selected {
            Some(selected) if post.is_revision() => {
                let line = entries.get(&selected).filter(|line| target::is_revisable(line));
                Ok(line.ok_or("you can change only your own messages, unless they are deleted")?.key)
            }
            Some(selected) if room.active_transcript().shows(selected) => Ok(selected),
            Some(selected) => {
                room.active_transcript_mut().jump(selected);
                Err("this is the selected message: Enter goes ahead, Esc deselects it".into())
            }
            None if has_default && room.active_transcript().is_up_to_date() => {
                let newest = entries.values().rfind(|line| fits(line));
                newest.map(|line| line.key).ok_or_else(|| format!("the newest messages have no {what}"))
            }
            None => Err("no message is selected: select one with Ctrl-Up".into()),
        }
    }
}
