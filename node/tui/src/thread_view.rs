//! The chat's state of a thread that is shown in place of its room.

use std::collections::BTreeSet;

use distchat_node::{Change, Key, ThreadStatus};

use super::lists::Reload;
use super::transcript::Transcript;

#[derive(Debug)]
pub(super) struct ThreadView {
    /// The line by which the thread was opened.
    pub(super) opened_with: Key,
    /// The key of the thread's first line, once it is loaded.
    pub(super) key: Key,
    pub(super) transcript: Transcript,
    /// Whether that line is missing or muted.
    pub(super) lacks_root: bool,
    /// Whether the node keeps the thread's reading position and level. It does not for direct messages, or if it is older.
    pub(super) has_marks: bool,
    pub(super) status: Option<ThreadStatus>,
    pub(super) status_reload: Reload,
    has_status_failed: bool,
    /// The reply below the unread divider.
    first_unread: Option<Key>,
    /// The newest reply that was reported as read.
    read: Option<Key>,
    /// While this is set, looking at the thread does not read it.
    is_marked_unread: bool,
    /// The replies that were read here, but may still be unread in `status`.
    shown: BTreeSet<Key>,
}

impl ThreadView {
    /// `key` is any line of the thread.
    pub(super) fn new(key: Key, has_marks: bool) -> Self {
        let mut view = Self {
            opened_with: key,
            key,
            transcript: Transcript::new(),
            lacks_root: false,
            has_marks,
            status: None,
            status_reload: Reload::default(),
            has_status_failed: false,
            first_unread: None,
            read: None,
            is_marked_unread: false,
            shown: BTreeSet::new(),
        };
        view.mark_status_stale();
        view
    }

    pub(super) fn note_change(&mut self, change: &Change) {
        let may_affect_thread = match change {
            Change::Added(line) | Change::Changed(line) => line.key == self.key || line.thread == Some(self.key),
            _ => true,
        };
        // Before the first load, `key` may be that of a reply.
        if may_affect_thread || !self.transcript.is_loaded() {
            self.transcript.mark_stale();
        }
        // Whoever writes in a thread follows it.
        if matches!(change, Change::Added(line) if line.is_by_user()) {
            self.mark_status_stale();
        }
    }

    pub(super) fn mark_status_stale(&mut self) {
        self.status_reload.is_stale = self.has_marks;
    }

    /// The first load waits for the status, which says where to open the thread.
    pub(super) fn awaits_status(&self) -> bool {
        self.has_marks && self.status.is_none() && !self.has_status_failed
    }

    /// The first status moves the reader to the first unread reply, unless they have asked for a certain one.
    pub(super) fn status_loaded(&mut self, status: ThreadStatus) {
        if self.awaits_status() {
            self.first_unread = status.first_unread;
            if let Some(key) = status.first_unread
                && self.transcript.is_following()
            {
                self.transcript.jump(key);
            }
        }
        // Opening a thread reads an earlier mark. A later one holds, from whichever window or device it comes.
        let has_mark_changed = self.status.is_some_and(|before| before.marked != status.marked);
        if has_mark_changed && let Some(key) = status.marked {
            self.mark_unread_from(key);
        }
        self.status = Some(status);
        self.status_reload.end();
    }

    /// The thread is shown all the same, and keeps the status that it had.
    pub(super) fn status_failed(&mut self) {
        self.has_status_failed = true;
        self.status_reload.end();
    }

    /// Returns the message after which the unread divider stands.
    pub(super) fn unread_divider(&self) -> Option<Key> {
        let first_unread = self.first_unread?;
        let (before, _) = self.transcript.entries().range(..first_unread).next_back()?;
        Some(*before)
    }

    /// Moves the reading position to the newest reply on the screen. Returns the position if it has moved.
    pub(super) fn read_shown(&mut self) -> Option<Key> {
        if !self.has_marks || self.is_marked_unread {
            return None;
        }
        let replies = self.transcript.readable().filter(|line| line.key != self.key && !line.future);
        let shown: Vec<Key> = replies.map(|line| line.key).collect();
        let newest = shown.last().copied();
        if newest <= self.read || self.has_skipped(*shown.first()?) {
            return None;
        }
        let first_unread = self.status.and_then(|status| status.first_unread);
        self.shown.retain(|key| first_unread.is_some_and(|unread| *key >= unread));
        self.shown.extend(shown);
        self.read = newest;
        newest
    }

    /// Whether an unread reply above the screen was never shown. One that the user has marked was seen before.
    fn has_skipped(&self, first_shown: Key) -> bool {
        let Some(status) = self.status else { return true };
        let Some(unread) = status.first_unread.filter(|unread| *unread < first_shown) else { return false };
        // The status may be older than the last screens.
        let continues_last_screen = self.shown.contains(&first_shown);
        let is_outdated = self.shown.contains(&unread) && continues_last_screen;
        !is_outdated && Some(unread) != status.marked
    }

    pub(super) fn is_marked_unread(&self) -> bool {
        self.is_marked_unread
    }

    pub(super) fn mark_unread_from(&mut self, key: Key) {
        self.is_marked_unread = true;
        self.first_unread = Some(key);
        self.read = None;
    }

    /// Goes to where the user's reply will appear.
    pub(super) fn user_replies(&mut self) {
        self.is_marked_unread = false;
        self.first_unread = None;
        self.transcript.follow_newest();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marked_at(reply: Key) -> ThreadStatus {
        let mut status = ThreadStatus::default();
        status.marked = Some(reply);
        status
    }

    #[test]
    fn mark_from_another_window_holds_until_the_user_replies() {
        let reply = Key::MIN.next();
        let mut view = ThreadView::new(Key::MIN, true);
        view.status_loaded(marked_at(reply));
        assert!(!view.is_marked_unread(), "opening reads an earlier mark");
        view.status_loaded(ThreadStatus::default());
        view.status_loaded(marked_at(reply));
        assert!(view.is_marked_unread());
        view.user_replies();
        view.status_loaded(marked_at(reply));
        assert!(!view.is_marked_unread());
    }

    #[test]
    fn failed_status_stays_unknown_and_does_not_hold_up_the_thread() {
        let mut view = ThreadView::new(Key::MIN, true);
        view.status_failed();
        assert!(!view.awaits_status());
        assert_eq!(view.status, None);
    }
}
