//! A room of the client's node, with the methods of [`distchat_node::Room`].

use std::collections::BTreeSet;
use std::path::Path;

use distchat_node::{
    AuthorId, ExportPage, FingerprintInfo, GuestId, Imported, Key, Member, Message, Post, Reaction, Receipt, RoomName,
    RoomTopic, Statistics,
};

use super::client::Client;
use super::problem::Problem;
use super::wire::{Answer, PAGE, Request, Which};
use crate::client::memory::erase::erase;

/// A room that was open when this handle was created.
#[derive(Clone, Debug)]
pub(crate) struct Room {
    client: Client,
    name: RoomName,
}

/// Takes the expected value out of an answer.
macro_rules! answered {
    ($answer:expr, $variant:ident) => {
        match $answer {
            Answer::$variant(value) => Ok(value),
            other => Err(super::room::mismatch(&other)),
        }
    };
}
pub(super) use answered;

pub(super) fn mismatch(answer: &Answer) -> Problem {
    Problem::new("attach", format!("the node's answer does not match the request: {answer:?}"))
}

impl Room {
    pub(crate) fn new(client: Client, name: RoomName) -> Self {
        Self { client, name }
    }

    pub(crate) fn name(&self) -> &RoomName {
        &self.name
    }

    pub(crate) fn own_author(&self) -> AuthorId {
        self.client.author()
    }

    pub(super) fn client(&self) -> &Client {
        &self.client
    }

    fn room(&self) -> RoomName {
        self.name.clone()
    }

    /// Returns the post as a line of the transcript, if it is one.
    pub(crate) async fn post(&self, post: Post) -> Result<Option<Message>, Problem> {
        if let Post::Edit { to, .. } | Post::Retraction { to } = &post
            && let Err(problem) = Box::pin(self.erase_typed(*to)).await
        {
            tracing::warn!(%problem, "the old text may stay in the chat's input history");
        }
        match self.client.ask(Request::Post { room: self.room(), post }).await.map_err(Problem::or_too_old)? {
            Answer::Done => Ok(None),
            answer => answered!(answer, Message).map(Some),
        }
    }

    /// Erases an own line from the chat's input history. Its text cannot be read any more once it is changed.
    async fn erase_typed(&self, key: Key) -> Result<(), String> {
        let Some(directory) = self.client.directory().map(Path::to_owned) else { return Ok(()) };
        // A room that cannot be read refuses the post, too, with its own error.
        let line = self.messages_before(key.next(), 1).await.unwrap_or_default().pop();
        let Some(line) = line.filter(|line| line.key == key && line.own) else { return Ok(()) };
        let files = self.files_among(vec![key]).await.unwrap_or_default();
        let texts: Vec<String> = files.into_iter().map(|status| status.file.caption).chain([line.text]).collect();
        tokio::task::spawn_blocking(move || erase(&directory, &texts)).await.map_err(|error| error.to_string())?
    }

    pub(crate) async fn post_as(&self, guest: GuestId, post: Post) -> Result<Key, Problem> {
        answered!(self.client.ask(Request::PostAs { guest, room: self.room(), post }).await?, Key)
    }

    pub(crate) async fn guest_author(&self, guest: GuestId) -> Result<AuthorId, Problem> {
        answered!(self.client.ask(Request::Guest { guest }).await.map_err(Problem::or_too_old)?, Author)
    }

    pub(crate) async fn statistics(&self) -> Result<Statistics, Problem> {
        answered!(
            self.client.ask(Request::Statistics { room: self.room() }).await.map_err(Problem::or_too_old)?,
            Statistics
        )
    }

    pub(crate) async fn messages(&self, newest: usize) -> Result<Vec<Message>, Problem> {
        let page = self.page(Which::Newest, newest).await?;
        if page.len() < PAGE || newest == page.len() {
            return Ok(page);
        }
        let Some(first) = page.first().map(|message| message.key) else { return Ok(page) };
        let mut messages = self.messages_before(first, newest - page.len()).await?;
        messages.extend(page);
        Ok(messages)
    }

    pub(crate) async fn messages_before(&self, mut before: Key, newest: usize) -> Result<Vec<Message>, Problem> {
        let (mut pages, mut left) = (Vec::new(), newest);
        while left > 0 {
            let page = self.page(Which::Before(before), left).await?;
            let (count, first) = (page.len(), page.first().map(|message| message.key));
            left -= count.min(left);
            pages.push(page);
            match first {
                Some(first) if count == PAGE => before = first,
                _ => break,
            }
        }
        Ok(pages.into_iter().rev().flatten().collect())
    }

    pub(crate) async fn messages_after(&self, mut after: Key, oldest: usize) -> Result<Vec<Message>, Problem> {
        let (mut messages, mut left) = (Vec::new(), oldest);
        while left > 0 {
            let page = self.page(Which::After(after), left).await?;
            let (count, last) = (page.len(), page.last().map(|message| message.key));
            left -= count.min(left);
            messages.extend(page);
            match last {
                Some(last) if count == PAGE => after = last,
                _ => break,
            }
        }
        Ok(messages)
    }

    /// Gets at most [`PAGE`] messages.
    async fn page(&self, which: Which, count: usize) -> Result<Vec<Message>, Problem> {
        answered!(self.client.ask(Request::Messages { room: self.room(), which, count }).await?, Messages)
    }

    pub(crate) async fn reactions(&self, to: &[Key]) -> Result<Vec<Reaction>, Problem> {
        answered!(self.client.ask(Request::Reactions { room: self.room(), to: to.to_vec() }).await?, Reactions)
    }

    /// Returns which of these lines were edited. A node of release 0.4 knows of none.
    pub(crate) async fn edited(&self, lines: &[Message]) -> Result<BTreeSet<Key>, Problem> {
        let mut edited = BTreeSet::new();
        for page in lines.chunks(PAGE) {
            let of = page.iter().map(|line| line.key).collect();
            let revisions = match self.client.ask(Request::Revisions { room: self.room(), of }).await {
                Err(problem) if problem.code == "question" => break,
                answer => answered!(answer?, Revisions)?,
            };
            edited.extend(revisions.iter().filter(|revision| !revision.text.is_empty()).map(|revision| revision.to));
        }
        Ok(edited)
    }

    pub(crate) async fn topic(&self) -> Result<Option<RoomTopic>, Problem> {
        answered!(self.client.ask(Request::Topic { room: self.room() }).await?, Topic)
    }

    pub(crate) async fn members(&self, at_most: usize) -> Result<Vec<Member>, Problem> {
        answered!(self.client.ask(Request::Members { room: self.room(), at_most }).await?, Members)
    }

    pub(crate) async fn fingerprint(&self) -> Result<FingerprintInfo, Problem> {
        answered!(self.client.ask(Request::Fingerprint { room: self.room() }).await?, Fingerprint)
    }

    pub(crate) async fn delivered(&self) -> Result<bool, Problem> {
        answered!(self.client.ask(Request::Delivered { room: self.room() }).await?, Delivered)
    }

    pub(crate) async fn receipts(&self, of: &[Key]) -> Result<Vec<Option<Receipt>>, Problem> {
        answered!(self.client.ask(Request::Receipts { room: self.room(), of: of.to_vec() }).await?, Receipts)
    }

    pub(crate) async fn on_disks(&self, key: Key, others: usize) -> Result<Receipt, Problem> {
        answered!(self.client.ask(Request::OnDisks { room: self.room(), key, others }).await?, Receipt)
    }

    /// Returns a page of the room's messages in their encoding between nodes, newest first, and the key before which
    /// the next page begins.
    pub(crate) async fn export(&self, before: Option<Key>) -> Result<ExportPage, Problem> {
        match self.client.ask(Request::Export { room: self.room(), before }).await? {
            Answer::Exported { messages, next } => Ok(ExportPage { messages, next }),
            other => Err(mismatch(&other)),
        }
    }

    /// Imports messages as if a peer had sent them. Takes at most [`super::IMPORT_PAGE`] bytes of JSON.
    pub(crate) async fn import(&self, messages: Vec<Vec<u8>>) -> Result<Imported, Problem> {
        answered!(self.client.ask(Request::Import { room: self.room(), messages }).await?, Imported)
    }

    pub(crate) async fn crash(&self) -> Result<(), Problem> {
        self.client.ask(Request::Crash { room: self.room() }).await.map(drop)
    }

    pub(crate) async fn restart(&self) -> Result<(), Problem> {
        self.client.ask(Request::Restart { room: self.room() }).await.map(drop)
    }
}
