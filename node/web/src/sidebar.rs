//! What the page shows around the transcript: the topic, the members, and how much is unread.

use distchat_client::base::markup::{self, SpanStyle};
use distchat_client::execute::profile;
use distchat_client::features::hall;
use distchat_client::model::reading;
use distchat_client::rpc::{Client, Problem, operations};
use distchat_node::{AuthorId, Key, NotifyLevel, RoomName, Standing, StateChange, Trust};
use serde::Serialize;

use super::access::User;
use super::calls::Caller;
use super::lines::{HexKey, escaped};
use super::welcome::Hint;
use super::{Web, guests, screen};

const MAX_MEMBERS: usize = 500;

#[derive(Clone, PartialEq, Serialize)]
pub(super) struct About {
    topic: Option<String>,
    /// The links in the topic, in their order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    topic_links: Vec<String>,
    members: Vec<Member>,
    /// Whether more members may be online than the list shows.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    may_miss_members: bool,
    hint: Option<Hint>,
}

#[derive(Clone, PartialEq, Serialize)]
struct Member {
    author: AuthorId,
    nick: String,
    ambiguous: bool,
    /// Whether they have neither a name nor a message, so that the digits of their key would say nothing.
    unknown: bool,
    online: bool,
    guest: bool,
    muted: bool,
}

#[derive(Serialize)]
pub(super) struct Position {
    read: Option<HexKey>,
    unread: u64,
    mentions: u64,
    /// Whether the room opens at its end, although it has unread lines.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_history: bool,
    /// The line from which on the user has marked the room as unread.
    #[serde(skip_serializing_if = "Option::is_none")]
    marked: Option<HexKey>,
}

/// The other author of a conversation.
#[derive(Serialize)]
pub(super) struct Partner {
    room: RoomName,
    author: AuthorId,
    blocked: bool,
    verified: bool,
}

operations! {
    impl Caller, without stubs;

    #[operation("about", Read, page = Guests)]
    fn about(&self, room: RoomName) -> About {
        about(&self.web, &self.user, &room).await
    }

    #[operation("partners", Read, page = Owner)]
    fn partners(&self) -> Vec<Partner> {
        partners(&self.web.node).await
    }

    /// Returns the names that these people have now. This reads the history, so it is no part of `partners`, which is polled.
    #[operation("names-of", Read, page = Owner)]
    fn names_of(&self, authors: Vec<AuthorId>) -> Vec<(AuthorId, String)> {
        names_of(&self.web.node, authors).await
    }

    /// Returns the private rooms and conversations to which the user can return. A team lists its own rooms.
    #[operation("left-rooms", Read, page = Owner)]
    fn left_rooms(&self) -> Vec<RoomName> {
        left_rooms(&self.web.node).await
    }

    /// Moves the reading position forwards to `up_to`, and counts the lines after it. Later counts are pushed.
    #[operation("position", Idempotent, page = Owner)]
    fn position(&self, room: RoomName, up_to: Option<Key>) -> Position {
        let node = &self.web.node;
        if let Some(up_to) = up_to {
            node.change_state(StateChange::Read { room: room.clone(), up_to }).await?;
        }
        let unread = node.folded_unread(room.clone()).await?;
        let state = node.profile_state().await?;
        self.tell_screen(screen::ScreenRequest::Count(room.clone())).await;
        let read = state.read(&room);
        let is_history = read.is_some_and(|read| !reading::opens_at_unread(&room, read, unread.lines));
        let marked = state.unread_from(&room).map(HexKey);
        Ok(Position { read: read.map(HexKey), unread: unread.lines, mentions: unread.mentions, is_history, marked })
    }

    #[operation("mark-unread", Idempotent, page = Owner)]
    fn mark_unread(&self, room: RoomName, key: Key) {
        self.web.node.change_state(StateChange::Unread { room, from: Some(key) }).await.map(drop)
    }

    #[operation("set-notify", Idempotent, page = Owner)]
    fn set_notify(&self, room: RoomName, level: NotifyLevel) {
        self.web.node.change_state(StateChange::Notify { room, level }).await.map(drop)
    }
}

pub(super) async fn about(web: &Web, user: &User, name: &RoomName) -> Result<About, Problem> {
    let is_owner = user.guest().is_none();
    let hint = if is_owner { Hint::of(&web.node, name, &web.solitude).await } else { None };
    let room = web.room(name);
    let present_guests = guests::present(web);
    let shown = |member: distchat_node::Member| Member {
        author: member.author,
        nick: escaped(&member.nick),
        ambiguous: member.nick_shared,
        unknown: profile::is_unknown(&member),
        online: member.online || present_guests.contains(&member.author),
        guest: member.is_guest(),
        muted: is_owner && web.hub.profile_state().is_muted(name, member.author),
    };
    let members = room.members(MAX_MEMBERS).await?.into_iter().map(shown).collect();
    let topic = room.topic().await?.map(|topic| escaped(&topic.text));
    let topic_links = topic.as_deref().map(links_in).unwrap_or_default();
    let may_miss_members = hall::may_miss_members(&web.node, name).await;
    Ok(About { topic, topic_links, members, may_miss_members, hint })
}

fn links_in(text: &str) -> Vec<String> {
    let blocks = markup::parse(text).unwrap_or_default();
    let spans = blocks.into_iter().flat_map(|block| block.spans);
    spans.filter(|span| span.styles.contains(&SpanStyle::Link)).map(|span| span.text).collect()
}

async fn names_of(node: &Client, authors: Vec<AuthorId>) -> Result<Vec<(AuthorId, String)>, Problem> {
    let mut names = Vec::new();
    for known in node.acquaintances(authors).await? {
        if let Some(nick) = &known.person.nick {
            names.push((known.person.author, escaped(nick)));
        }
    }
    Ok(names)
}

async fn left_rooms(node: &Client) -> Result<Vec<RoomName>, Problem> {
    let mut rooms = node.aliases().await?;
    rooms.retain(|room| room.team().is_none() && !room.is_conversation());
    for contact in node.contacts().await? {
        if contact.standing == Standing::Accepted {
            rooms.push(contact.room);
        }
    }
    rooms.retain(|room| node.room_info(room).is_none());
    Ok(rooms)
}

pub(super) async fn partners(node: &Client) -> Result<Vec<Partner>, Problem> {
    let partner = |contact: distchat_node::Contact| Partner {
        room: contact.room,
        author: contact.author,
        blocked: contact.standing == Standing::Blocked,
        verified: contact.trust == Trust::Verified,
    };
    Ok(node.contacts().await?.into_iter().map(partner).collect())
}
