//! A room of the client's node, with the methods of [`distchat_node::Room`]. The macro `operations!` generates most of
//! them. This file has those that take more than one plain request.

use std::path::Path;

use distchat_node::{AuthorId, FileStatus, Key, Line, Page, Post, PostToken, RoomName};

use super::client::Client;
use super::problem::Problem;
use super::wire::PAGE;
use crate::base::memory::erase::erase;

/// A room that was open when this handle was created.
#[derive(Clone, Debug)]
pub struct Room {
    client: Client,
    name: RoomName,
    /// Whether [`Self::lines`] leaves out those of earlier rooms.
    since_move: bool,
}

impl Room {
    pub fn new(client: Client, name: RoomName) -> Self {
        Self { client, name, since_move: false }
    }

    /// Says whether lines of earlier rooms are read. A team's room always has them.
    ///
    /// A script gets them only if it asks, because it would see them twice if it also reads the earlier rooms.
    pub fn with_earlier(self, is_wanted: bool) -> Self {
        Self { since_move: !is_wanted && self.name().team().is_none(), ..self }
    }

    pub fn name(&self) -> &RoomName {
        &self.name
    }

    pub(crate) fn own_author(&self) -> AuthorId {
        self.client.author()
    }

    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Returns the post as a line of the transcript, if it is one.
    pub async fn post(&self, post: Post) -> Result<Option<Line>, Problem> {
        self.post_once(post, None).await
    }

    /// Like [`Self::post`], with the token of a caller who may try again.
    pub(crate) async fn post_once(&self, post: Post, token: Option<PostToken>) -> Result<Option<Line>, Problem> {
        if let Post::Edit { to, .. } | Post::Retraction { to } = &post
            && let Err(problem) = Box::pin(self.erase_typed(*to)).await
        {
            tracing::warn!(%problem, "the old text may stay in the chat's input history");
        }
        if matches!(post, Post::Retraction { .. } | Post::Hide { .. }) {
            Box::pin(self.post_for_other_half(post.clone())).await?;
        }
        let posted = self.store_post(post, token.or_else(|| self.token())).await?;
        Ok(posted.map(Line::from))
    }

    /// A file in a thread is two lines that users see as one. If a post is about one of them, this makes it for the other.
    async fn post_for_other_half(&self, mut post: Post) -> Result<(), Problem> {
        let Some(target) = post.target_mut() else { return Ok(()) };
        // A room that cannot be read refuses the post, too, with its own error.
        let Some(line) = self.lines(Page::These(vec![*target])).await.unwrap_or_default().pop() else { return Ok(()) };
        let file = line.attachment.filter(|file| !file.is_retracted()).map(|file| file.key);
        let Some(other_half) = file.or(line.attached_to) else { return Ok(()) };
        *target = other_half;
        self.store_post(post, self.token()).await.map(drop)
    }

    /// Posts all of the texts or none.
    pub(crate) async fn post_texts(&self, texts: Vec<String>) -> Result<Vec<Line>, Problem> {
        let posted = self.store_texts(texts, self.token()).await?;
        Ok(posted.into_iter().map(Line::from).collect())
    }

    /// Returns a token that makes a post repeatable, if the node is in another process and so may end before it answers.
    fn token(&self) -> Option<PostToken> {
        self.client.local_session().is_none().then(PostToken::random)
    }

    /// Erases an own line from the chat's input history. Call it before the edit or retraction, which hides the old text.
    async fn erase_typed(&self, key: Key) -> Result<(), String> {
        let Some(directory) = self.client.directory().map(Path::to_owned) else { return Ok(()) };
        // A room that cannot be read refuses the post, too, with its own error.
        let lines = self.lines(Page::These(vec![key])).await.unwrap_or_default();
        let Some(line) = lines.into_iter().find(|line| line.own) else { return Ok(()) };
        let mut texts = vec![line.body.text().to_owned()];
        // The caption of a file in a thread is in its reply.
        if let Some(reply) = line.attached_to {
            let replies = self.lines(Page::These(vec![reply])).await.unwrap_or_default();
            texts.extend(replies.iter().map(|reply| reply.body.text().to_owned()));
        }
        erase(directory, texts).await
    }

    /// Reads any number of lines.
    pub async fn lines(&self, page: Page) -> Result<Vec<Line>, Problem> {
        let mut next = Some(page);
        let mut pages = Vec::new();
        while let Some(page) = next {
            let lines = self.line_page(page.clone(), self.since_move).await?;
            next = remaining_page(page, &lines);
            pages.push(lines);
        }
        // Reading backwards brings the newest page first.
        pages.sort_by_key(|lines| lines.first().map(|line| line.key));
        Ok(pages.into_iter().flatten().collect())
    }

    /// Returns at most `newest` files, the newest first.
    pub async fn files(&self, newest: usize) -> Result<Vec<FileStatus>, Problem> {
        let mut files = Vec::<FileStatus>::new();
        loop {
            let before = files.last().map(|last| last.file.key);
            let count = newest - files.len();
            let page = self.file_page(before, count).await?;
            let is_last = page.len() < PAGE || page.len() >= count;
            files.extend(page);
            if is_last {
                return Ok(files);
            }
        }
    }
}

/// Returns what is left to read of a page, after the node has answered with these lines.
fn remaining_page(page: Page, lines: &[Line]) -> Option<Page> {
    // An answer that is not full is the last one.
    if lines.len() < PAGE {
        return None;
    }
    let first = lines.first()?;
    let last = lines.last()?;
    match page {
        Page::Newest(count) | Page::Before(_, count) if count > PAGE => Some(Page::Before(first.key, count - PAGE)),
        Page::After(_, count) if count > PAGE => Some(Page::After(last.key, count - PAGE)),
        _ => None,
    }
}
