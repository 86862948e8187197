//! What only pages of earlier releases need. One may still be open, or have left posts in the browser.
//!
//! The calls are those of the 0.5 preview.

use distchat_client::execute::ExecutionContext;
use distchat_client::execute::slash::{self, ParsedLine};
use distchat_client::model::command::Command;
use distchat_client::model::policy::Policy;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{Delivery, Key, Page, Post, RoomName};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::calls::Caller;
use super::lines::{HexKey, LOAD_SIZE, Line};
use super::submit::{Button, Output, parse_command};

/// How many lines are searched for a post that may have been stored already.
const LOOK_BACK: usize = 5_000;

/// Held during a post: a second attempt must not look for the first while that is still on its way to the disk.
static POSTING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// A post, as that page sends it.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(super) enum Draft {
    Text { text: String, to: Option<Key> },
    Action { text: String },
    React { text: String, to: Key },
    Edit { text: String, to: Key },
    Delete { to: Key },
}

operations! {
    impl Caller, without stubs;

    /// `again` is given if the first attempt may have been stored: the newest key that the page knew then.
    #[operation("post", Once, page = Guests)]
    fn post_draft(&self, room: RoomName, draft: Draft, again: Option<HexKey>) -> Option<HexKey> {
        let post = slash::with_emoji(match draft {
            Draft::Text { text, to: None } => Post::Text { text },
            Draft::Text { text, to: Some(to) } => Post::Reply { to, text },
            Draft::Action { text } => Post::Action { text },
            Draft::React { text, to } => Post::Reaction { to, emoji: text },
            Draft::Edit { text, to } => Post::Edit { to, text },
            Draft::Delete { to } => Post::Retraction { to },
        });
        let _turn = POSTING.lock().await;
        if let Some(HexKey(since)) = again
            && let Post::Text { text } | Post::Reply { text, .. } | Post::Action { text } = &post
        {
            let lines = self.web.room(&room).lines(Page::After(since, LOOK_BACK)).await?;
            let author = self.user.author(&self.web);
            if let Some(stored) = lines.iter().find(|line| line.author == author && line.body.text() == text) {
                return Ok(Some(HexKey(stored.key)));
            }
        }
        if let Some(guest) = self.user.guest() {
            guest.charge_post()?;
            let key = self.web.room(&room).post_as(guest.identity.id, post, None).await?;
            return Ok(Some(HexKey(key)));
        }
        let context = self.context_without_questions(Some(room));
        let output = self.run(context, Command::Post(post), None).await?;
        Ok(output.posted)
    }

    #[operation("command", Once, page = Owner)]
    fn command(&self, room: Option<RoomName>, line: String) -> Output {
        if matches!(slash::read_typed(line.clone()), ParsedLine::Text(_) | ParsedLine::Nothing) {
            return Err(Problem::new("usage", "the page has no such command"));
        }
        let output = self.run(self.context_without_questions(room), parse_command(line)?, None).await?;
        Ok(output.with_advice_as_notice())
    }

    #[operation("cancel", Idempotent, page = Owner)]
    fn cancel(&self, room: RoomName, key: Key) {
        self.web.node.cancel_fetch(room, key).await
    }

    #[operation("receipts", Read, page = Owner)]
    fn receipts(&self, room: RoomName, keys: Vec<HexKey>) -> Vec<Value> {
        let receipt = |line: Line| match line.delivery? {
            Delivery::Stored { on, of } => Some(json!({"key": line.excerpt.key, "on": on, "of": of, "carried": false})),
            Delivery::Carried => Some(json!({"key": line.excerpt.key, "on": 0, "of": 0, "carried": true})),
            _ => None,
        };
        Ok(self.refresh(room, keys).await?.into_iter().filter_map(receipt).collect())
    }

    #[operation("unread", Read, page = Owner)]
    fn unread(&self, room: RoomName, after: Option<Key>) -> Vec<Line> {
        let lines = self.web.room(&room).lines(Page::After(after.unwrap_or(Key::MIN), LOAD_SIZE)).await?;
        let unread = lines.iter().filter(|line| !line.own && !line.future);
        Ok(unread.map(|line| Line::new(line, self.user.audience())).collect())
    }
}

impl Caller {
    fn context_without_questions(&self, room: Option<RoomName>) -> ExecutionContext {
        let mut context = self.context(room);
        let is_typed = false;
        context.policy = Policy::lines(is_typed, context.policy.reader);
        context
    }
}

/// Returns the line that a page of release 0.6 submits for an answer to an alert.
pub(super) fn line_of_answer(button: &Button) -> Option<String> {
    let yes_or_no = |yes: bool| if yes { "yes" } else { "no" };
    Some(match button {
        Button::NewRoomHere => "/here new".to_owned(),
        Button::GoOnline => "/online".to_owned(),
        Button::TrustEverybodyHere => "/here yes".to_owned(),
        Button::Admit { author } => format!("/admit {author}"),
        Button::AnswerLink { allow } => format!("/link {}", yes_or_no(*allow)),
        Button::AcceptCopy { device } => format!("/devices accept {device}"),
        Button::Accept { invitation: Some(id) } => format!("/accept {}", id.expose()),
        Button::Dismiss => "/dismiss".to_owned(),
        Button::AnswerRelay { room, proposal, yes } => format!("/via {room} {} {proposal}", yes_or_no(*yes)),
        Button::Rebind { contact, author } => format!("/rebind {contact} {author}"),
        Button::Remove { author } => format!("/remove {author}"),
        Button::RemoveFromTeam { team, author } => format!("/team remove {team} {author}"),
        _ => return None,
    })
}
