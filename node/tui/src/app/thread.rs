//! The thread view. It takes the place of the room's transcript, and what is typed there is a reply.

use distchat_client::rpc::Problem;
use distchat_client::text::inbox::TRUNCATED;
use distchat_node::{Key, RoomName, Thread};

use super::{App, IoRequest};
use crate::room::ThreadView;
use crate::transcript::{Load, Loaded, Transcript};

/// Returns the lines of a thread that a load has asked for.
fn requested_lines(thread: Thread, load: Load) -> Loaded {
    let has_first_reply = thread.earlier == 0;
    let root = if has_first_reply { thread.root } else { None };
    let after = if let Load::After(edge, _) = load { Some(edge) } else { None };
    // As in the room, lines of others that are dated in the future stay hidden.
    let due = root.into_iter().chain(thread.replies).filter(|line| line.own || !line.future);
    Loaded {
        lines: due.filter(|line| after.is_none_or(|edge| line.key > edge)).collect(),
        from_start: has_first_reply && after.is_none(),
        to_end: !matches!(load, Load::Before(..)),
    }
}

impl App {
    /// Opens the thread of the selected line, or else the last one on the screen.
    pub(super) fn open_selected_thread(&mut self) {
        let root = self.room().and_then(|room| {
            let last =
                || room.active_transcript().on_screen().filter(|line| line.quote.is_some() || line.replies > 0).last();
            room.selected_line().or_else(last).map(|line| line.thread.unwrap_or(line.key))
        });
        match root {
            Some(key) => self.open_thread(key),
            None => self.error_notice("no message is selected: select one with Ctrl-Up"),
        }
    }

    pub(super) fn open_thread(&mut self, key: Key) {
        if let Some(room) = self.room_mut() {
            room.thread = Some(ThreadView { key, transcript: Transcript::new(), lacks_root: false });
            room.selected = None;
        }
    }

    pub(super) fn request_thread(&mut self) {
        if let Some(room) = self.room_mut().filter(|room| room.is_open())
            && let Some(thread) = &mut room.thread
            && let Some((number, load)) = thread.transcript.begin_load()
        {
            let request = IoRequest::Thread { room: room.name.clone(), key: thread.key, number, load };
            self.request(request);
        }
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
