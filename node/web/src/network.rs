//! The node's state for the network view, and for Prometheus.

use axum::extract::State;
use distchat_client::features::private::via;
use distchat_client::model::counts;
use distchat_client::output::text::route;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{Fingerprint, Multiaddr, Page, PeerInfo, RoomError, RoomName, RoomState, Statistics};
use serde::Serialize;
use serde_json::json;

use super::access::Site;
use super::calls::Caller;
use super::lines::escaped;
use super::metrics::Families;

const MAX_MEMBERS: usize = 1_000;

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
    /// It is not in this room.
    Elsewhere,
    /// It was last found equal at the present fingerprint.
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
        let web = &self.web;
        let name = &room;
        let room = web.room(name);
        let info = web.node.room_info(name).ok_or_else(|| RoomError::Left(name.clone()))?;
        // A room that has failed cannot tell its members or lines, and is shown without them.
        let members = room.members(MAX_MEMBERS).await.unwrap_or_default();
        // The next sync with a peer may be minutes away. Its receipt for the newest line shows sooner that it keeps up.
        let newest = room.lines(Page::Newest(1)).await.unwrap_or_default().iter().map(|line| line.key).collect();
        let receipts = room.receipts(newest).await.unwrap_or_default();
        let has_newest = |author| receipts.iter().flatten().any(|receipt| receipt.on.contains(&author));
        let far_peers = web.node.far_peers().await.unwrap_or_default();
        let relays = via::mailbox::of(&web.node, name).await;
        let relay = relays.first().map(|relay| escaped(&via::report::state(relay)));

        let describe_peer = |peer: PeerInfo| {
            let member = members.iter().find(|member| Some(member.author) == peer.author);
            let state = if !peer.rooms.contains(name) {
                PeerState::Elsewhere
            } else if web.hub.synced_at(peer.peer_id, name) == Some(info.fingerprint) {
                PeerState::Equal
            } else if peer.author.is_some_and(has_newest) {
                PeerState::Current
            } else {
                PeerState::Unconfirmed
            };
            let nick = member.map(|member| escaped(&member.nick));
            let route = route::name(&peer, &far_peers);
            let far = route::describe(&peer, &far_peers);
            Peer { id: peer.peer_id.to_string(), nick, address: peer.address, state, route, far }
        };
        let peers = web.node.peers().into_iter().map(describe_peer).collect();
        let statistics = room.statistics().await?;
        Ok(Network { peers, statistics, messages: info.messages, fingerprint: info.fingerprint, state: info.state, relay })
    }
}

/// Serves `/metrics`. Taking `_owner` makes it require a login. Private rooms and conversations are left out: whoever
/// collects metrics need not know them.
pub(super) async fn metrics(
    State(Site { web, .. }): State<Site>,
    _owner: super::access::User,
) -> Result<String, Problem> {
    let mut families = Families::default();
    families.add_fields("", &web.node.counters().await?, &[]);
    families.add("peers", "gauge", vec![(String::new(), web.node.peers().len() as u64)]);
    let mut rooms = Vec::new();
    for info in web.node.rooms().into_iter().filter(|info| !info.name.is_alias()) {
        let labels = format!("{{room={}}}", json!(info.name));
        let statistics = web.room(&info.name).statistics().await?;
        rooms.push(RoomMetrics { labels, messages: info.messages, peers: info.peers as u64, statistics });
    }

    families.add("room_messages", "gauge", samples(&rooms, |room| room.messages));
    families.add("room_peers", "gauge", samples(&rooms, |room| room.peers));
    families.add("room_by_gossip_total", "counter", samples(&rooms, |room| room.statistics.by_gossip));
    families.add("room_by_anti_entropy_total", "counter", samples(&rooms, |room| room.statistics.by_anti_entropy));
    families.add("room_restarts_total", "counter", samples(&rooms, |room| room.statistics.restarts));
    Ok(families.text)
}

struct RoomMetrics {
    labels: String,
    messages: u64,
    peers: u64,
    statistics: Statistics,
}

fn samples(rooms: &[RoomMetrics], value: impl Fn(&RoomMetrics) -> u64) -> Vec<(String, u64)> {
    rooms.iter().map(|room| (room.labels.clone(), value(room))).collect()
}
