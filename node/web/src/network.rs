//! The node's state for the network view, and for Prometheus.

use axum::extract::State;
use distchat_client::counts;
use distchat_client::private::via;
use distchat_client::rpc::{Problem, operations};
use distchat_client::text::route;
use distchat_node::{Fingerprint, Multiaddr, Page, PeerInfo, RoomError, RoomName, RoomState, Statistics};
use serde::Serialize;
use serde_json::json;

use super::access::Site;
use super::calls::Caller;
use super::lines::escaped;
use super::metrics::Families;

const MEMBERS: usize = 1_000;

#[derive(Serialize)]
pub(super) struct Network {
    peers: Vec<Peer>,
    statistics: Statistics,
    messages: u64,
    fingerprint: Fingerprint,
    state: RoomState,
    /// How it stands with the room's relay, in words.
    relay: Option<String>,
}

#[derive(Serialize)]
struct Peer {
    id: String,
    nick: Option<String>,
    address: Multiaddr,
    state: PeerState,
    route: &'static str,
    /// The route in words, if the peer was met through a relay.
    far: Option<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum PeerState {
    Elsewhere,
    Equal,
    /// It has at least the newest message.
    Current,
    Unconfirmed,
}

operations! {
    impl Caller, without stubs;

    /// Counts what a reader calls messages. [`Network`] also counts reactions, edits and names.
    #[operation("message-count", Read, page = Owner)]
    fn message_count(&self, room: RoomName) -> Option<u64> {
        Ok(counts::in_room(&self.web.node, &room).await)
    }

    #[operation("network", Read, page = Owner)]
    fn network(&self, room: RoomName) -> Network {
        let (web, name, room) = (&self.web, &room, self.web.room(&room));
        let info = web.node.room_info(name).ok_or_else(|| RoomError::Left(name.clone()))?;
        // A room that has failed names nobody, and is still shown.
        let members = room.members(MEMBERS).await.unwrap_or_default();
        // A peer's turn to compare may be minutes away, but a receipt comes at once.
        let newest = room.lines(Page::Newest(1)).await.unwrap_or_default().iter().map(|line| line.key).collect();
        let receipts = room.receipts(newest).await.unwrap_or_default();
        let has_newest = |author| receipts.iter().flatten().any(|receipt| receipt.on.contains(&author));
        let far = web.node.far_peers().await.unwrap_or_default();
        let relay = via::mailbox::of(&web.node, name).await.first().map(|relay| escaped(&via::report::state(relay)));
        let peer = |peer: PeerInfo| {
            let member = members.iter().find(|member| Some(member.author) == peer.author);
            let state = match web.hub.synced_at(peer.peer_id, name) {
                _ if !peer.rooms.contains(name) => PeerState::Elsewhere,
                Some(fingerprint) if fingerprint == info.fingerprint => PeerState::Equal,
                _ if peer.author.is_some_and(has_newest) => PeerState::Current,
                _ => PeerState::Unconfirmed,
            };
            let nick = member.map(|member| escaped(&member.nick));
            let (route, far) = (route::name(&peer, &far), route::describe(&peer, &far));
            Peer { id: peer.peer_id.to_string(), nick, address: peer.address, state, route, far }
        };
        let (peers, statistics) = (web.node.peers().into_iter().map(peer).collect(), room.statistics().await?);
        Ok(Network { peers, statistics, messages: info.messages, fingerprint: info.fingerprint, state: info.state, relay })
    }
}

/// Private rooms and conversations are left out: whoever collects metrics need not know them.
pub(super) async fn metrics(
    State(Site { web, .. }): State<Site>,
    _owner: super::access::User,
) -> Result<String, Problem> {
    let mut families = Families::default();
    families.add_fields("", &web.node.counters().await?, &[]);
    families.add("peers", "gauge", vec![(String::new(), web.node.peers().len() as u64)]);
    let mut rooms = Vec::new();
    for info in web.node.rooms().into_iter().filter(|info| !info.name.is_alias()) {
        let (label, so_far) = (format!("{{room={}}}", json!(info.name)), web.room(&info.name).statistics().await?);
        rooms.push((
            label,
            [info.messages, info.peers as u64, so_far.by_gossip, so_far.by_anti_entropy, so_far.restarts],
        ));
    }
    let of_rooms = [
        ("room_messages", "gauge"),
        ("room_peers", "gauge"),
        ("room_by_gossip_total", "counter"),
        ("room_by_anti_entropy_total", "counter"),
        ("room_restarts_total", "counter"),
    ];
    for (at, (name, kind)) in of_rooms.into_iter().enumerate() {
        families.add(
            name,
            kind,
            rooms.iter().filter_map(|(label, values)| Some((label.clone(), *values.get(at)?))).collect(),
        );
    }
    Ok(families.text)
}
