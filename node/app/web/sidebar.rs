//! What the page shows around the transcript: the topic, the members, and how much is unread.

use distchat_node::{AuthorId, Key, RoomName, StateChange};
use serde::Serialize;

use super::calls::Caller;
use super::guests;
use super::lines::{HexKey, escaped};
use super::welcome::Hint;
use crate::client::rpc::{Problem, operations};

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
    online: bool,
    guest: bool,
}

#[derive(Serialize)]
pub(super) struct Position {
    read: Option<HexKey>,
    unread: u64,
    mentions: u64,
}

/// The other author of a conversation.
#[derive(Serialize)]
pub(super) struct Partner {
    room: RoomName,
    author: AuthorId,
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
            Member { author, nick: escaped(&member.nick), ambiguous: member.nick_shared, online, guest: member.is_guest() }
        };
        let members = room.members(MEMBERS).await?.into_iter().map(shown).collect();
        Ok(About { topic: room.topic().await?.map(|topic| escaped(&topic.text)), members, hint })
    }

    #[operation("partners", Read, page = Owner)]
    fn partners(&self) -> Vec<Partner> {
        let contacts = self.web.node.contacts().await?;
        Ok(contacts.into_iter().map(|contact| Partner { room: contact.room, author: contact.author }).collect())
    }

    /// Moves the reading position forwards to `up_to`, and counts the lines behind it.
    #[operation("position", Idempotent, page = Owner)]
    fn position(&self, room: RoomName, up_to: Option<Key>) -> Position {
        let node = &self.web.node;
        if let Some(up_to) = up_to {
            node.change_state(StateChange::Read { room: room.clone(), up_to }).await?;
        }
        let unread = node.unread(room.clone()).await?;
        let read = node.profile_state().await?.read(&room).map(HexKey);
        Ok(Position { read, unread: unread.lines, mentions: unread.mentions })
    }
}
