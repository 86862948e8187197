//! What the page shows around the transcript: the topic, the members, and how much is unread.

use distchat_client::rpc::{Problem, operations};
use distchat_node::{AuthorId, Key, NotifyLevel, RoomName, Standing, StateChange, Trust};
use serde::Serialize;

use super::calls::Caller;
use super::guests;
use super::lines::{HexKey, escaped};
use super::welcome::Hint;

const MEMBERS: usize = 500;

#[derive(Serialize)]
pub(super) struct About {
    topic: Option<String>,
    members: Vec<Member>,
    hint: Option<Hint>,
}

#[derive(Serialize)]
struct Member {
    author: AuthorId,
    nick: String,
    ambiguous: bool,
    /// Whether they have neither a name nor a message, so that their digits would say nothing.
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
        let hint = match self.user.guest() {
            None => Hint::of(&self.web.node, &room, &self.web.solitude).await,
            Some(_) => None,
        };
        let (room, present) = (self.web.room(&room), guests::present(&self.web));
        let shown = |member: distchat_node::Member| {
            let (author, online) = (member.author, member.online || present.contains(&member.author));
            let muted = self.user.guest().is_none() && self.web.hub.settings().is_muted(room.name(), author);
            let (nick, guest) = (escaped(&member.nick), member.is_guest());
            let unknown = distchat_client::profile::is_unknown(&member);
            Member { author, nick, ambiguous: member.nick_shared, unknown, online, guest, muted }
        };
        let members = room.members(MEMBERS).await?.into_iter().map(shown).collect();
        Ok(About { topic: room.topic().await?.map(|topic| escaped(&topic.text)), members, hint })
    }

    #[operation("partners", Read, page = Owner)]
    fn partners(&self) -> Vec<Partner> {
        let contacts = self.web.node.contacts().await?;
        let partner = |distchat_node::Contact { room, author, standing, trust, .. }| {
            Partner { room, author, blocked: standing == Standing::Blocked, verified: trust == Trust::Verified }
        };
        Ok(contacts.into_iter().map(partner).collect())
    }

    /// Moves the reading position forwards to `up_to`, and counts the lines behind it.
    #[operation("position", Idempotent, page = Owner)]
    fn position(&self, room: RoomName, up_to: Option<Key>) -> Position {
        let node = &self.web.node;
        if let Some(up_to) = up_to {
            node.change_state(StateChange::Read { room: room.clone(), up_to }).await?;
        }
        let unread = node.unread(room.clone()).await?;
        let state = node.profile_state().await?;
        let (read, marked) = (state.read(&room).map(HexKey), state.unread_from(&room).map(HexKey));
        Ok(Position { read, unread: unread.lines, mentions: unread.mentions, marked })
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
