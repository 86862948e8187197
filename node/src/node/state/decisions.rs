//! The state as decisions for the user's other devices, and as the heritage of a new key.

use std::collections::BTreeMap;

use distchat_crdt::{RoomName, Topic};

use crate::{
    model::{
        devices::{
            decision::{Decision, Field, Part, RoomKey, Value},
            ledger::{Agreed, Follower, Ledger, Values, Wanted},
        },
        state::{StateChange, StoredState},
        update::EventHub,
    },
    node::Node,
};

/// The state, while it follows the ledger.
struct Following<'a> {
    stored: &'a mut StoredState,
    aliases: BTreeMap<Topic, RoomName>,
    events: &'a EventHub,
}

impl Following<'_> {
    fn name(&self, room: &RoomKey) -> Option<RoomName> {
        match room {
            RoomKey::Public(name) => Some(name).filter(|name| name.is_public()),
            RoomKey::Private(topic) => self.aliases.get(topic),
        }
        .cloned()
    }

    fn change(&self, field: &Field, value: Option<&Value>) -> Option<StateChange> {
        Some(match (field, value) {
            (Field::Nick, Some(Value::Text(nick))) => StateChange::Nick(nick.clone()),
            (Field::TypingOff, off) => StateChange::Typing(off.is_none()),
            (Field::Joined(room), Some(_)) => StateChange::Joined(self.name(room)?),
            (Field::Joined(room), None) => StateChange::Left { room: self.name(room)?, messages: 0 },
            (Field::Read(room), Some(Value::Key(key))) => StateChange::Read { room: self.name(room)?, up_to: *key },
            (Field::Muted(room, author), muted) => {
                StateChange::Muted { room: self.name(room)?, author: *author, muted: muted.is_some() }
            }
            (Field::LeftAt(room), Some(Value::Number(messages))) => {
                let room = self.name(room).filter(|room| !self.stored.state.joined.contains(room))?;
                StateChange::Left { room, messages: *messages }
            }
            _ => return None,
        })
    }
}

impl Follower for Following<'_> {
    const PART: Part = Part::State;

    fn values(&self) -> Values {
        let topics: BTreeMap<&RoomName, Topic> = self.aliases.iter().map(|(topic, alias)| (alias, *topic)).collect();
        let key = |room: &RoomName| match topics.get(room) {
            Some(topic) => Some(RoomKey::Private(*topic)),
            None => room.is_public().then(|| RoomKey::Public(room.clone())),
        };
        let state = &self.stored.state;
        let mut values = Vec::from_iter(state.nick.clone().map(|nick| (Field::Nick, Value::Text(nick))));
        values.extend(state.typing_off.then_some((Field::TypingOff, Value::Set)));
        values.extend(state.joined.iter().filter_map(key).map(|room| (Field::Joined(room), Value::Set)));
        for (room, marks) in state.rooms.iter().filter_map(|(room, marks)| Some((key(room)?, marks))) {
            values.extend(marks.muted.iter().map(|author| (Field::Muted(room.clone(), *author), Value::Set)));
            values.extend(marks.read.map(|read| (Field::Read(room.clone()), Value::Key(read))));
            values.extend((marks.left_at > 0).then_some((Field::LeftAt(room), Value::Number(marks.left_at))));
        }
        values
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.stored.agreed
    }

    fn follow(&mut self, wanted: &Wanted<'_>, _: &Ledger) {
        for (field, value) in wanted {
            let applied =
                self.change(field, *value).map(|change| super::apply_and_report(self.stored, change, self.events));
            if let Some(Err(error)) = applied {
                tracing::warn!(%error, "a decision of another device does not hold here");
            }
        }
    }
}

impl Node {
    pub(in crate::node) fn state_news(&self, ledger: &Ledger) -> (Values, Vec<Decision>) {
        let stored = &mut self.0.shared.state.read().clone();
        Following { stored, aliases: self.aliases(), events: self.hub() }.news(ledger)
    }

    pub(in crate::node) fn follow_in_state(&self, posted: &Values, ledger: &Ledger) {
        let (aliases, events) = (self.aliases(), self.hub());
        self.0.shared.state.edit(|stored| Following { stored, aliases, events }.agree(posted, ledger));
    }

    /// Takes over the state of the profile whose key this one's replaces, except that of conversations. `nick` is for a user
    /// who has chosen none for all rooms.
    pub(in crate::node) fn inherit_state(&self, old: &Node, nick: Option<String>) {
        let mut state = old.state();
        state.nick = state.nick.or(nick);
        state.joined.retain(|room| !room.is_conversation());
        state.rooms.retain(|room, _| !room.is_conversation());
        self.0.shared.state.edit(|stored| std::mem::replace(&mut stored.state, state) != stored.state);
    }
}
