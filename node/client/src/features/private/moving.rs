//! Moving on from any room to a private one, with the people whom the user confirms.

use distchat_node::{Code, PrivateError, RoomName};

use super::roll::Roll;
use crate::base::room_kind::RoomKind;
use crate::features::catch_up::FirstPeerTimeout;
use crate::rpc::{Client, Problem};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moving {
    pub label: RoomName,
    /// Names or keys. `None` stands for all members.
    pub with: Option<Vec<String>>,
    pub without: Vec<String>,
    pub yes: bool,
}

impl Moving {
    /// Parses what follows `/move`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut words: Vec<&str> = text.split([' ', '\t', ',']).filter(|word| !word.is_empty()).collect();
        let yes = words.len() > 1 && words.last() == Some(&"yes");
        if yes {
            words.pop();
        }
        let names = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        let (label, with, without) = match &words[..] {
            [label] if !["with", "without"].contains(label) => (label, None, Vec::new()),
            [label, "with", who @ ..] if !who.is_empty() => (label, Some(names(who)), Vec::new()),
            [label, "without", who @ ..] if !who.is_empty() => (label, None, names(who)),
            _ => return Err("write /move LABEL, /move LABEL with WHO, or /move LABEL without WHO".to_owned()),
        };
        Ok(Self { label: RoomName::parse_local(label).map_err(|error| error.to_string())?, with, without, yes })
    }

    /// Checks that `room` can be moved, and that the new label is valid. Then lets the room catch up, so that its newest
    /// members are known. Returns a warning if it cannot.
    pub async fn catch_up(
        &self,
        node: &Client,
        room: &RoomName,
        timeout: FirstPeerTimeout,
    ) -> Result<Option<String>, Problem> {
        if matches!(RoomKind::of(room), RoomKind::Conversation | RoomKind::Notes) {
            return Err(Problem::new(
                Code::NotPrivate,
                "direct messages cannot be moved: `private LABEL` makes a new room",
            ));
        }
        if self.label.is_conversation() || self.label.is_secret() {
            return Err(PrivateError::Label.into());
        }
        node.open_room(room).await?;
        let is_paused = node.room_info(room).is_some_and(|info| info.state == distchat_node::RoomState::Paused);
        let are_members_named = self.with.is_some();
        // A paused room takes nothing in, so waiting would not help.
        Ok(if is_paused || are_members_named { None } else { super::catch_up(node, room, timeout).await })
    }

    /// Returns who is invited to the new room.
    pub async fn roll(&self, node: &Client, room: &RoomName) -> Result<Roll, Problem> {
        node.check_move(room.clone(), self.label.clone()).await?;
        match &self.with {
            Some(with) => Roll::with_only(node, room, with).await,
            None => Roll::without(node, room, &self.without).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stray_word_moves_nobody() {
        let parsed = Moving::parse("team without bot, eve yes").unwrap();
        assert_eq!((parsed.with, parsed.without, parsed.yes), (None, vec!["bot".into(), "eve".into()], true));
        assert!(!Moving::parse("yes").unwrap().yes);
        for text in ["team bot yes", "team with yes", "team without", "without bot", "without yes"] {
            assert!(Moving::parse(text).is_err(), "{text}");
        }
    }
}
