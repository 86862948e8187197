//! What exists only for the clients and nodes of released versions. Only the two ends of the socket use this.
//!
//! Release 0.4 cannot decode an alias, so its clients are told nothing about private rooms and conversations. Later
//! clients ask for these with flags, which that release ignores.

mod candidates;
pub(super) mod capabilities;
pub(super) mod hides;
mod lines;
mod reactions;
pub(super) mod state;
pub(super) mod teams;
mod threads;
mod verbs;

use distchat_node::{Multiaddr, Node, PeerInfo, Query, RoomInfo, RoomName, StateChange, TeamEventKind, Update};
use futures::stream::{self, BoxStream, StreamExt};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) use self::lines::updates_of;
pub(super) use self::verbs::released_operation;
use super::operation::verb_of;
use super::problem::{INVALID_REQUEST, Problem};
use super::wire::{FromNode, LEVEL_0_4, LEVEL_0_6, NodeSummary, RpcRequest};

/// The state as every release can decode it. `rooms` and `peers` have only public rooms. `private` repeats both lists with
/// the private rooms added, and `teams` with the rooms of teams as well. Each is present only if it adds something.
#[derive(Serialize, Deserialize)]
pub(super) struct EncodedState {
    peer_id: String,
    rooms: Vec<RoomInfo>,
    peers: Vec<PeerInfo>,
    listen: Vec<Multiaddr>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    offline: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    private: Option<Lists>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    teams: Option<Lists>,
}

#[derive(Serialize, Deserialize)]
struct Lists {
    rooms: Vec<RoomInfo>,
    peers: Vec<PeerInfo>,
}

impl NodeSummary {
    /// Leaves rooms out. Returns the lists as they were, if they have changed.
    fn hide(&mut self, is_hidden: fn(&RoomName) -> bool) -> Option<Lists> {
        let Self { rooms, peers, .. } = self;
        let mut names = rooms.iter().map(|room| &room.name).chain(peers.iter().flat_map(|peer| &peer.rooms));
        let whole = names.any(is_hidden).then(|| Lists { rooms: rooms.clone(), peers: peers.clone() });
        rooms.retain(|room| !is_hidden(&room.name));
        for peer in peers {
            peer.rooms.retain(|room| !is_hidden(room));
        }
        whole
    }
}

impl From<NodeSummary> for EncodedState {
    fn from(mut state: NodeSummary) -> Self {
        let teams = state.hide(|room| room.team().is_some());
        let private = state.hide(RoomName::is_alias);
        let NodeSummary { peer_id, rooms, peers, listen, is_offline } = state;
        Self { peer_id, rooms, peers, listen, offline: is_offline, private, teams }
    }
}

impl From<EncodedState> for NodeSummary {
    fn from(EncodedState { peer_id, rooms, peers, listen, offline, private, teams }: EncodedState) -> Self {
        let Lists { rooms, peers } = teams.or(private).unwrap_or(Lists { rooms, peers });
        Self { peer_id, rooms, peers, listen, is_offline: offline }
    }
}

/// Which updates a client can decode, as its `watch` says.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Watcher {
    /// Without this, the client is of release 0.4, and knows only events.
    updates: bool,
    /// Without this, the client is of the 0.5 preview at most, and knows neither `held`, `moved` nor `state`.
    alerts: bool,
    /// Without this, the client gets messages in place of lines.
    lines: bool,
    /// With this and `lines`, the client is told who is typing.
    presence: bool,
    /// With this, the client is told of proposed relays.
    relays: bool,
    /// With this, the client is told of the inbox, threads and notifications, and of the changes of state that go with them.
    inbox: bool,
    /// Without this, the client is of release 0.6 at most, and learns only that a closed room is no longer joined.
    closed: bool,
    /// With this, the client is told when an address that somebody has given works.
    reached: bool,
    /// With this and `lines`, the client first gets what was written since the node's start.
    from_start: bool,
    /// With this, the client gets what is written while the node stops.
    pub(super) to_end: bool,
}

pub(super) type UpdateStream = BoxStream<'static, Update>;

impl Watcher {
    pub(super) fn watch(self, node: &Node) -> UpdateStream {
        if self.lines {
            return if self.from_start { node.subscribe_from_start() } else { node.subscribe() }.boxed();
        }
        stream::unfold(node.updates(), async |mut updates| Some((updates.next().await?, updates))).fuse().boxed()
    }

    /// Every client since release 0.7 asks for closed rooms.
    fn is_before_0_7(self) -> bool {
        !self.closed
    }

    /// Returns what the client needs before this update, if anything: a part of it that earlier releases sent alone.
    pub(super) fn partial(self, update: &Update) -> Option<FromNode> {
        if !self.is_before_0_7() {
            return None;
        }
        self.adapt(reactions::last_emoji_alone(update)?)
    }

    /// Returns an update in the form that the client knows, if there is one.
    pub(super) fn adapt(self, update: Update) -> Option<FromNode> {
        if !self.updates {
            let event = update.into_event().filter(|event| !event.room().is_some_and(RoomName::is_alias))?;
            return Some(FromNode::Event { event });
        }
        if matches!(update, Update::Presence { .. }) && !self.presence {
            return None;
        }
        if matches!(update, Update::Reached { .. }) && !self.reached {
            return None;
        }
        if matches!(update, Update::RelayProposed(_)) && !self.relays {
            return None;
        }
        let is_of_inbox = matches!(update, Update::Notification { .. } | Update::Inbox { .. } | Update::Thread { .. })
            || matches!(update, Update::Missed { .. } | Update::State(StateChange::Seen { .. }))
            || matches!(
                update,
                Update::State(StateChange::Notify { .. } | StateChange::Unread { .. } | StateChange::InboxRead { .. })
            );
        if is_of_inbox && !self.inbox {
            return None;
        }
        let is_alert_or_state =
            matches!(update, Update::Held(_) | Update::Moved(_) | Update::State(_) | Update::Record { .. });
        if is_alert_or_state && !self.alerts {
            return None;
        }
        let update = match update {
            Update::State(StateChange::Closed { room, closed: true }) if !self.closed => {
                Update::State(StateChange::Left { room, messages: 0 })
            }
            Update::State(StateChange::Closed { .. }) if !self.closed => return None,
            Update::State(
                StateChange::ThreadRead { .. } | StateChange::ThreadUnread { .. } | StateChange::ThreadLevel { .. },
            ) if self.is_before_0_7() => return None,
            Update::Gaps { .. } if self.is_before_0_7() => return None,
            // Release 0.6 cannot decode this event.
            Update::Team { event: Some(event), .. }
                if self.is_before_0_7() && matches!(event.kind, TeamEventKind::Added { .. }) =>
            {
                return None;
            }
            update => update,
        };
        Some(FromNode::Update { update })
    }
}

/// Adapts a request to a node of this [`super::wire::LEVEL`]. Returns `None` if it is to be sent unchanged.
pub(super) fn request_for(level: u32, request: &RpcRequest) -> Option<Value> {
    let changes = match (&*request.verb, level) {
        ("watch", _) => {
            json!({
                "updates": true, "alerts": true, "lines": true, "presence": true, "relays": true, "inbox": true,
                "to_end": true, "closed": true, "reached": true,
            })
        }
        ("stored-rooms" | "seen-rooms" | "verify-step", _) => json!({"private": true}),
        // In 0.4, each kind of post is a verb of its own, so the post's fields, with its `do`, move up into the request.
        ("post", LEVEL_0_4) => request.fields().get_mut("post")?.take(),
        ("find", LEVEL_0_4) => {
            let query = Query::deserialize(&request.fields()["query"]).ok()?;
            // The old verb has no filters. Sent unchanged, the request fails with `node-too-old` if the node lacks `find`.
            if query.has_filter() {
                return None;
            }
            json!({"do": "search", "words": query.words, "private": true})
        }
        _ => return None,
    };
    let mut fields = request.fields();
    fields.as_object_mut()?.extend(changes.as_object()?.clone());
    Some(fields)
}

/// Returns the JSON fields that are appended to each request for a node of this level.
///
/// `teams` and `hides` say that this client knows these. `exact` says that it keeps a key's 64-bit time exact, unlike
/// JavaScript, so the node need not check its keys.
pub(super) fn flags_for(level: u32) -> &'static str {
    if level >= LEVEL_0_6 { r#","teams":true,"hides":true,"exact":true"# } else { "" }
}

/// Turns "invalid request" into `node-too-old`. This client sends only valid requests, so the node must lack the operation.
pub(super) fn or_too_old(problem: Problem) -> Problem {
    if problem.code == INVALID_REQUEST { node_too_old() } else { problem }
}

fn node_too_old() -> Problem {
    Problem::new("node-too-old", "the distchat that is running is an older release, which cannot do this: restart it")
}

#[cfg(test)]
mod tests {
    use distchat_node::{Key, Post};

    use super::*;
    use crate::rpc::requests;

    #[test]
    fn released_clients_get_no_proposal() {
        let by = json!({"author": distchat_samples::author(1), "nick": null});
        let proposal =
            json!({"room": "p/team", "key": Key::MIN, "by": by, "is_new_token": false, "is_declined": false});
        let update = Update::deserialize(json!({"relay_proposed": proposal})).unwrap();
        let released = Watcher { updates: true, alerts: true, lines: true, presence: true, ..Watcher::default() };
        assert!(released.adapt(update.clone()).is_none() && Watcher::default().adapt(update.clone()).is_none());
        assert!(Watcher { relays: true, ..released }.adapt(update).is_some());
    }

    #[test]
    fn released_clients_get_a_closed_room_as_left() {
        let room = RoomName::parse_local("acme/dev").unwrap();
        let mark = |closed| StateChange::Closed { room: room.clone(), closed };
        let told = |watcher: Watcher, closed| match watcher.adapt(Update::State(mark(closed))) {
            Some(FromNode::Update { update: Update::State(change) }) => Some(change),
            _ => None,
        };
        let released = Watcher { updates: true, alerts: true, inbox: true, ..Watcher::default() };
        assert_eq!(told(released, true), Some(StateChange::Left { room: room.clone(), messages: 0 }));
        assert_eq!(told(released, false), None);
        assert_eq!(told(Watcher { closed: true, ..released }, true), Some(mark(true)));
    }

    #[test]
    fn released_clients_get_no_marks_of_threads() {
        let room = RoomName::parse_local("dev").unwrap();
        let update = Update::State(StateChange::ThreadRead { room, root: Key::MIN, up_to: Key::MIN });
        let released = Watcher { updates: true, alerts: true, inbox: true, ..Watcher::default() };
        assert!(released.adapt(update.clone()).is_none());
        assert!(Watcher { closed: true, ..released }.adapt(update).is_some());
    }

    #[test]
    fn posts_keep_the_released_verbs() {
        let to = Key::MIN;
        for (fields, post) in [
            (json!({"do": "say", "text": "a"}), Post::text("a")),
            (json!({"do": "act", "text": "a"}), Post::Action { text: "a".into() }),
            (json!({"do": "reply", "to": to, "text": "a"}), Post::Reply { to, text: "a".into() }),
            (json!({"do": "react", "to": to, "emoji": "a"}), Post::Reaction { to, emoji: "a".into() }),
            (json!({"do": "set-topic", "text": "a"}), Post::Topic { text: "a".into() }),
            (json!({"do": "set-nick", "nick": "a"}), Post::Nick { nick: "a".into() }),
            (json!({"do": "edit", "to": to, "text": "a"}), Post::Edit { to, text: "a".into() }),
            (json!({"do": "delete", "to": to}), Post::Retraction { to }),
        ] {
            let request = RpcRequest::new(
                super::super::OperationEffect::Once,
                &json!({"do": "post", "room": "general", "post": post}),
            );
            let request = request_for(0, &request).unwrap();
            assert!(fields.as_object().unwrap().iter().all(|(name, value)| request[name] == *value), "{request}");
            assert_eq!(released_operation(&request).unwrap().effect, crate::rpc::OperationEffect::Once);
            assert!(format!("{:?}", requests::parse(&request).unwrap()).contains(&format!("{post:?}")));
        }
    }
}
