//! The thread view. It takes the place of the room's transcript, and what is typed there is a reply.

use distchat_client::base::room_kind::RoomKind;
use distchat_client::output::text::inbox::TRUNCATED;
use distchat_client::rpc::Problem;
use distchat_node::{Key, RoomName, Thread, ThreadLevel, ThreadStatus};

use super::typed::NOTHING_SELECTED;
use super::{App, IoRequest};
use crate::marks::Mark;
use crate::room::RoomView;
use crate::thread_view::ThreadView;
use crate::transcript::{Load, Loaded, is_in_thread};

/// Returns the lines of a thread that a load has asked for.
fn requested_lines(thread: Thread, load: Load) -> Loaded {
    let from_start = thread.earlier == 0 && !matches!(load, Load::After(..));
    let to_end = thread.later == 0 && !matches!(load, Load::Before(..));
    let root = if from_start { thread.root } else { None };
    // As in the room, lines of others that are dated in the future stay hidden.
    let due = root.into_iter().chain(thread.replies).filter(|line| line.own || !line.future);
    Loaded { lines: due.collect(), roots: Vec::new(), from_start, to_end }
}

impl App {
    /// Opens the thread of the selected line, or else the last one on the screen.
    pub(super) fn open_selected_thread(&mut self) {
        let root = self.room().and_then(|room| {
            let last = || room.active_transcript().on_screen().filter(|line| is_in_thread(line)).last();
            room.selected_line().or_else(last).map(|line| line.thread.unwrap_or(line.key))
        });
        match root {
            Some(key) => self.open_thread(key),
            None => self.error_notice(NOTHING_SELECTED),
        }
    }

    /// Whether a room's replies are read in their threads. Direct messages are read in one piece.
    pub(super) fn reads_by_thread(&self, room: &RoomName) -> bool {
        let is_direct = room.is_conversation() || self.node.teams.kind(room) == RoomKind::Group;
        !is_direct
    }

    /// Opens the thread of any of its lines: at the first unread reply, or else at the end.
    pub(super) fn open_thread(&mut self, key: Key) {
        let view = self.rooms.current_name().map(|room| self.thread_view(room, key));
        if let Some(room) = self.room_mut() {
            room.thread = view;
            room.selected = None;
        }
    }

    pub(super) fn thread_view(&self, room: &RoomName, key: Key) -> ThreadView {
        let has_marks = self.reads_by_thread(room);
        ThreadView::new(key, has_marks)
    }

    /// Returns to the room. What the user has typed is no longer a reply, so they are told.
    pub(super) fn leave_thread(&mut self) {
        self.move_reader(RoomView::close_thread);
        if !self.input.editor.is_empty() {
            self.notice("you have left the thread, so Enter now sends this to the room");
        }
    }

    pub(super) fn request_thread(&mut self) {
        let Some(room) = self.rooms.current_mut().filter(|room| room.is_open()) else { return };
        let Some(thread) = &mut room.thread else { return };
        let mut requests = Vec::new();
        let needs_status = thread.status_reload.begin();
        if needs_status {
            requests.push(IoRequest::ThreadStatus { room: room.name.clone(), key: thread.opened_with });
        }
        if !thread.awaits_status()
            && let Some((number, load)) = thread.transcript.begin_load()
        {
            requests.push(IoRequest::Thread { room: room.name.clone(), key: thread.key, number, load });
        }
        for request in requests {
            self.request(request);
        }
    }

    pub(super) fn thread_status_loaded(&mut self, name: &RoomName, key: Key, result: Result<ThreadStatus, Problem>) {
        let thread = self.rooms.named_mut(name).and_then(|room| room.thread.as_mut());
        let Some(thread) = thread.filter(|thread| thread.opened_with == key) else { return };
        match result {
            Ok(status) => thread.status_loaded(status),
            Err(problem) => {
                thread.status_failed();
                self.error_notice(&format!("cannot tell what is unread in this thread: {problem}"));
            }
        }
    }

    /// Tells the node how far the open thread has been on the screen.
    pub(super) fn report_thread_read(&mut self) {
        let Some(room) = self.room_mut() else { return };
        let Some(thread) = &mut room.thread else { return };
        let Some(up_to) = thread.read_shown() else { return };
        let mark = Mark::ThreadRead { room: room.name.clone(), root: thread.key, up_to };
        self.mark(mark);
    }

    /// Marks a thread as unread from one of its replies. The room stays read.
    pub(super) fn mark_reply_unread(&mut self, key: Key) {
        let Some(room) = self.room_mut() else { return };
        if let Some(thread) = &mut room.thread {
            thread.mark_unread_from(key);
        }
        let mark = Mark::ReplyUnread { room: room.name.clone(), key };
        self.notice("the thread is marked as unread");
        self.mark(mark);
    }

    /// Mutes the open thread if the user follows it, and else follows it.
    pub(super) fn follow_or_mute_thread(&mut self) {
        let Some(room) = self.room_mut() else { return };
        let Some(thread) = &mut room.thread else {
            return self.error_notice("no thread is open: Alt-T opens one");
        };
        let Some(status) = &mut thread.status else {
            return self.error_notice("this thread cannot be followed or muted");
        };
        status.following = !status.following;
        let (level, notice) = if status.following {
            (ThreadLevel::Followed, "you follow this thread: new replies go to your inbox")
        } else {
            (ThreadLevel::Muted, "this thread is muted: only mentions reach you")
        };
        let mark = Mark::Level { room: room.name.clone(), root: thread.key, level };
        self.notice(notice);
        self.mark(mark);
    }

    pub(super) fn thread_loaded(
        &mut self,
        name: &RoomName,
        key: Key,
        number: u64,
        load: Load,
        result: Result<Thread, Problem>,
    ) {
        let Some(room) = self.rooms.named_mut(name) else { return };
        let Some(view) = room.thread.as_mut().filter(|view| view.key == key) else { return };
        let thread = match result {
            Ok(thread) => thread,
            Err(problem) => {
                room.close_thread();
                return self.error_notice(&format!("the thread cannot be shown: {problem}"));
            }
        };
        // The view may have been opened with the key of a reply.
        view.key = thread.key;
        view.lacks_root = thread.root.as_ref().is_none_or(|root| root.muted);
        let warns_of_truncation = thread.truncated && !view.transcript.is_loaded();
        view.transcript.loaded(number, Some(requested_lines(thread, load)));
        if warns_of_truncation {
            self.notice(TRUNCATED);
        }
    }
}
