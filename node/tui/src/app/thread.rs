//! The thread view. It takes the place of the room's transcript, and what is typed there is a reply.

use distchat_client::rpc::Problem;
use distchat_client::text::inbox::TRUNCATED;
use distchat_node::{Key, RoomName, Thread};

use super::{App, Request};
use crate::room::ThreadView;
use crate::transcript::{Load, Loaded, Transcript};

impl App {
    /// Opens the thread of the selected line, or else the last one on the screen.
    pub(super) fn open_selected_thread(&mut self) {
        let root = self.room().and_then(|room| {
            let last = || room.shown().on_screen().filter(|line| line.quote.is_some() || line.replies > 0).last();
            room.selected_line().or_else(last).map(|line| line.thread.unwrap_or(line.key))
        });
        match root {
            Some(key) => self.open_thread(key),
            None => self.notice("no message is selected: select one with Ctrl-Up", true),
        }
    }

    pub(super) fn open_thread(&mut self, key: Key) {
        if let Some(room) = self.room_mut() {
            (room.thread, room.selected) =
                (Some(ThreadView { key, transcript: Transcript::new(), lacks_root: false }), None);
        }
    }

    pub(super) fn want_thread(&mut self) {
        if let Some(room) = self.room_mut().filter(|room| room.is_open())
            && let Some(thread) = &mut room.thread
            && let Some((number, load)) = thread.transcript.wanted()
        {
            let request = Request::Thread { room: room.name.clone(), key: thread.key, number, load };
            self.request(request);
        }
    }

    pub(super) fn thread_loaded(
        &mut self,
        name: &RoomName,
        key: Key,
        (number, load): (u64, Load),
        result: Result<Thread, Problem>,
    ) {
        let Some(room) = self.room_named(name) else { return };
        let Some(view) = room.thread.as_mut().filter(|view| view.key == key) else { return };
        let thread = match result {
            Ok(thread) => thread,
            Err(problem) => {
                room.close_thread();
                return self.notice(&format!("the thread cannot be shown: {problem}"), true);
            }
        };
        let (from_start, is_first) = (thread.earlier == 0, !view.transcript.is_loaded());
        (view.key, view.lacks_root) = (thread.key, thread.root.as_ref().is_none_or(|root| root.muted));
        let lines = thread.root.filter(|_| from_start).into_iter().chain(thread.replies);
        let edge = if let Load::After(edge, _) = load { Some(edge) } else { None };
        let lines = lines.filter(|line| (line.own || !line.future) && Some(line.key) > edge).collect();
        let (from_start, to_end) = (from_start && edge.is_none(), !matches!(load, Load::Before(..)));
        view.transcript.loaded(number, Some(Loaded { lines, from_start, to_end }));
        if thread.truncated && is_first {
            self.notice(TRUNCATED, false);
        }
    }
}
