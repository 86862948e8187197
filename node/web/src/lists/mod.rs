//! What the page lists beside the transcript: the inbox, a thread, pins and files.

mod cards;

use distchat_client::rpc::{Operation, Problem, operations};
use distchat_node::{Code, Key, Page, RoomName, ThreadPage};
use serde::Serialize;

use super::calls::Caller;
use super::lines::{HexKey, LOAD_SIZE, Line, Lines};

pub(super) const CARDS: &[Operation<Caller>] = cards::OPERATIONS;

#[derive(Serialize)]
pub(super) struct InboxPage {
    items: Vec<InboxItem>,
    more: bool,
}

#[derive(Serialize)]
struct InboxItem {
    room: RoomName,
    line: Line,
    unread: bool,
}

/// A [`distchat_node::Thread`], escaped.
#[derive(Serialize)]
pub(super) struct Thread {
    key: HexKey,
    root: Option<Line>,
    replies: Vec<Line>,
    /// How many replies come before these.
    earlier: usize,
    /// How many replies come after these.
    later: usize,
    truncated: bool,
}

operations! {
    impl Caller, without stubs;

    /// The unread items come first.
    #[operation("inbox-items", Read, page = Owner)]
    fn inbox_items(&self, #[serde(default)] skip: usize) -> InboxPage {
        let shown = |distchat_node::InboxItem { room, line, unread, .. }| {
            InboxItem { room, line: Line::new(&line, self.user.audience()), unread }
        };
        let items: Vec<InboxItem> = self.web.node.inbox(LOAD_SIZE, skip).await?.into_iter().map(shown).collect();
        Ok(InboxPage { more: items.len() == LOAD_SIZE, items })
    }

    #[operation("inbox-seen", Idempotent, page = Owner)]
    fn mark_seen(&self, room: RoomName, keys: Vec<HexKey>) {
        self.web.node.mark_seen(room, keys.iter().map(|key| key.0).collect()).await
    }

    /// `key` is that of any line of the thread.
    #[operation("thread", Read, page = Guests)]
    fn thread(&self, room: RoomName, key: Key, before: Option<Key>, after: Option<Key>, around: Option<HexKey>) -> Thread {
        let page = match (before, after, around) {
            (None, None, None) => ThreadPage::Newest,
            (Some(before), None, None) => ThreadPage::Before(before),
            (None, Some(after), None) => ThreadPage::After(after),
            (None, None, Some(HexKey(reply))) => ThreadPage::Around(reply),
            _ => return Err(Problem::new(Code::InvalidRequest, "give only one of before, after and around")),
        };
        let distchat_node::Thread { key, root, replies, earlier, later, truncated, .. } =
            self.web.room(&room).thread_page(key, page, LOAD_SIZE).await?;
        // Like a reply, the root is left out if it is dated in the future.
        let root = self.lines_for_page(root.as_slice()).pop();
        let replies = self.lines_for_page(&replies);
        Ok(Thread { key: HexKey(key), root, replies, earlier, later, truncated })
    }

    #[operation("pins", Read, page = Guests)]
    fn pins(&self, room: RoomName) -> Vec<Line> {
        self.read_lines(&room, Page::Pinned).await
    }

    /// Returns the lines with a file, the newest first.
    #[operation("shared-files", Read, page = Guests)]
    fn shared_files(&self, room: RoomName, before: Option<Key>) -> Lines {
        let files = self.web.room(&room).file_page(before, LOAD_SIZE).await?;
        let keys = files.iter().map(|status| status.file.key).collect();
        let mut lines = self.read_lines(&room, Page::These(keys)).await?;
        lines.sort_by_key(|line| std::cmp::Reverse(line.excerpt.key.0));
        Ok(Lines { lines, more: files.len() == LOAD_SIZE })
    }
}
