//! The operations on one room. Most correspond to a method of [`distchat_node::Room`].

use distchat_node::{
    Code, FingerprintInfo, FoldedPage, GuestId, Imported, Key, Line, Member, Page, Post, PostToken, Receipt, Record,
    RoomName, RoomTopic, Statistics, Thread, ThreadPage,
};

use super::ClientSession;
use crate::base::base64::Bytes;
use crate::rpc::wire::{EXPORT_PAGE, Exported, PAGE, WireLine};
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    /// With `visit`, the client only reads the room, which is then left after the last visit.
    #[operation("open", Idempotent)]
    fn attend_room(&self, room: RoomName, #[serde(default)] visit: bool) {
        // The node opens private rooms by itself. A visit must not close such a room, so it is noted without a visitor,
        // which keeps it open.
        let is_opened_by_node = room.is_alias() && self.node.room(&room).is_some() && !self.visits.knows(&room);
        let visitor = if visit && !is_opened_by_node { Some(self.visitor) } else { None };
        self.visits.open(&room, visitor);
        // The room's first events come before it is open.
        let is_newly_watched = self.watched.add(room.clone());
        // Unlike `open_room`, `join` also has a private room opened at later starts.
        let opened = match visit {
            false => self.node.join(&room).await.map_err(Problem::from),
            true => self.node.open_room(&room).await.map_err(Problem::from),
        };
        if opened.is_err() && self.node.room(&room).is_none() {
            self.visits.forget(&room);
        }
        if opened.is_err() && is_newly_watched {
            self.watched.remove(&room);
        }
        // Events have the room's alias, which may differ from the name that was given.
        self.watched.add(opened?.name().clone());
        Ok(())
    }

    #[operation("end-visit", Idempotent)]
    fn end_visit(&self, room: RoomName) {
        self.visits.end(self.visitor, Some(&room), &self.node).await;
        Ok(())
    }

    #[operation("leave", Once)]
    fn leave_room(&self, room: RoomName) {
        self.visits.forget(&room);
        Ok(self.node.leave_room(&room).await?)
    }

    #[operation("forget-room", Once)]
    fn forget_room(&self, room: RoomName) {
        self.follow_hooks().await;
        self.visits.forget(&room);
        let unknown = Problem::new(Code::NoSuchRoom, format!("this profile has no room {room}"));
        let was_known = self.node.forget_room(&room).await?;
        if was_known { Ok(()) } else { Err(unknown) }
    }

    /// Returns the post as a line of the transcript, if it is one. With a token, it can be repeated.
    #[operation("post", Once, answer = "message")]
    fn store_post(&self, room: RoomName, post: Post, token: Option<PostToken>) -> Option<WireLine> {
        let room = self.kept_room(room)?;
        let posted = match token {
            Some(token) => room.post_once(&post, token).await?,
            None => room.post(&post).await?,
        };
        Ok(posted.line.map(WireLine::from))
    }

    #[operation("say", Once, answer = "message")]
    fn say(&self, room: RoomName, text: String, token: Option<PostToken>) -> Option<WireLine> {
        self.store_post(room, Post::Text { text }, token).await
    }

    /// Posts all of the texts or none.
    #[operation("post-texts", Once, answer = "messages")]
    fn store_texts(&self, room: RoomName, texts: Vec<String>, token: Option<PostToken>) -> Vec<WireLine> {
        let posted = self.kept_room(room)?.post_texts(&texts, token).await?;
        Ok(posted.into_iter().filter_map(|posted| posted.line).map(WireLine::from).collect())
    }

    #[operation("post-as", Once, answer = "key")]
    fn post_as(&self, room: RoomName, guest: GuestId, post: Post, token: Option<PostToken>) -> Key {
        Ok(self.kept_room(room)?.post_as(guest, &post, token).await?)
    }

    /// Returns at most [`PAGE`] lines. With `since_move`, those of earlier rooms are left out.
    #[operation("lines", Read)]
    fn line_page(&self, room: RoomName, page: Page, #[serde(default)] since_move: bool) -> Vec<Line> {
        let page = limited(page)?;
        let room = self.room(room)?;
        Ok(if since_move { room.lines_since_move(page).await? } else { room.lines(page).await? })
    }

    /// Returns at most [`PAGE`] lines, and of a folded thread only its newest reply. It says whether more follow.
    #[operation("folded-lines", Read)]
    fn folded_lines(&self, room: RoomName, page: Page) -> FoldedPage {
        let page = limited(page)?;
        Ok(self.room(room)?.folded_lines(page).await?)
    }

    /// Returns at most [`PAGE`] replies.
    #[operation("thread-page", Read, answer = "thread")]
    fn thread_page(&self, room: RoomName, key: Key, page: ThreadPage, at_most: usize) -> Thread {
        Ok(self.room(room)?.thread_page(key, page, at_most.min(PAGE)).await?)
    }

    /// Returns at most [`PAGE`] records, the oldest first.
    #[operation("records", Read)]
    fn record_page(&self, room: RoomName, kind: u16, after: Option<Key>) -> Vec<Record> {
        Ok(self.room(room)?.records(kind, after.unwrap_or(Key::MIN), PAGE).await?)
    }

    #[operation("topic", Read)]
    fn topic(&self, room: RoomName) -> Option<RoomTopic> {
        Ok(self.room(room)?.topic().await?)
    }

    #[operation("members", Read)]
    fn members(&self, room: RoomName, at_most: usize) -> Vec<Member> {
        Ok(self.room(room)?.members(at_most).await?)
    }

    #[operation("statistics", Read)]
    fn statistics(&self, room: RoomName) -> Statistics {
        Ok(self.room(room)?.statistics())
    }

    #[operation("fingerprint", Read)]
    fn fingerprint(&self, room: RoomName) -> FingerprintInfo {
        Ok(self.room(room)?.fingerprint().await?)
    }

    #[operation("has-holes", Read)]
    fn has_holes(&self, room: RoomName, from_ms: u64, until_ms: u64) -> bool {
        Ok(self.room(room)?.has_holes(from_ms, until_ms).await?)
    }

    #[operation("delivered", Read)]
    fn delivered(&self, room: RoomName) -> bool {
        Ok(self.room(room)?.delivered().await?)
    }

    #[operation("receipts", Read)]
    fn receipts(&self, room: RoomName, of: Vec<Key>) -> Vec<Option<Receipt>> {
        Ok(self.room(room)?.receipts(&of).await?)
    }

    /// Returns once `others` other authors have the message on disk.
    #[operation("on-disks", Read, answer = "receipt")]
    fn on_disks(&self, room: RoomName, key: Key, others: usize) -> Receipt {
        Ok(self.room(room)?.on_disks(key, others).await?)
    }

    /// Returns at most [`EXPORT_PAGE`] bytes of messages, the newest first.
    #[operation("export", Read, answer = "exported")]
    fn export(&self, room: RoomName, before: Option<Key>) -> Exported {
        let page = self.room(room)?.export(before, EXPORT_PAGE).await?;
        Ok(Exported { messages: page.messages.into_iter().map(Bytes).collect(), next: page.next })
    }

    /// Imports messages as if a peer had sent them. Takes at most [`crate::rpc::IMPORT_PAGE`] bytes of JSON.
    #[operation("import", Idempotent, answer = "imported")]
    fn import(&self, room: RoomName, messages: Vec<Bytes>) -> Imported {
        Ok(self.kept_room(room)?.import(messages.into_iter().map(|bytes| bytes.0).collect()).await?)
    }

    #[operation("crash", Once, page = Owner)]
    fn crash(&self, room: RoomName) {
        Ok(self.room(room)?.crash().await?)
    }

    #[operation("restart", Once, page = Owner)]
    fn restart(&self, room: RoomName) {
        Ok(self.room(room)?.restart().await?)
    }
}

/// Limits a page to what one answer holds.
fn limited(page: Page) -> Result<Page, Problem> {
    match page {
        Page::Newest(count) => Ok(Page::Newest(count.min(PAGE))),
        Page::Before(key, count) => Ok(Page::Before(key, count.min(PAGE))),
        Page::After(key, count) => Ok(Page::After(key, count.min(PAGE))),
        Page::These(keys) if keys.len() > PAGE => {
            Err(Problem::new(Code::TooLong, format!("at most {PAGE} lines are read at once: do it in parts")))
        }
        page => Ok(page),
    }
}
