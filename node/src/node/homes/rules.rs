//! Who enters a public room, and which network becomes its first home.
//!
//! A *home* is a network on which the room admits strangers. A peer is *beyond the router* if this node has dialled it
//! on another subnet. A room's stage goes from `Alone` over `Shared` to `Settled`, after which only the user adds
//! homes. The *guard* is the user's setting `--guard`.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use distchat_crdt::{AuthorId, Topic};

use super::{
    HomeNetworks,
    survey::{PeerLocation, Survey},
};
use crate::{
    account::homes::Stage,
    model::{
        error::RoomError,
        guest::GuestId,
        home::{HomeGuard, NetworkId},
    },
    net::{ArrivalRoute, PeerAtGate},
    room::Slot,
    util::sorted_map::SortedMap,
};

/// Peers that are found within this time came together with the first one.
const FIRST_PEERS_WINDOW: Duration = Duration::from_secs(10);

pub(super) enum GateDecision {
    Admit,
    /// The peer's author or network is not known yet.
    Wait,
    Hold(AuthorId),
}

/// The networks that may become a room's first homes, because it was shared there.
enum PossibleHomes {
    None,
    These(BTreeSet<NetworkId>),
    /// They cannot be identified yet.
    Unresolved,
}

/// What the rules depend on that holds only for this run.
#[derive(Debug, Default)]
pub(super) struct Rules {
    /// When a peer beyond the router became the first to enter a room. Those on the LAN may merely have been slower.
    first_beyond: SortedMap<Topic, Instant>,
}

impl Rules {
    /// Whether a room holds back strangers on all of these networks. One without a home may be about to get its first.
    pub(super) fn is_closed_on(&self, homes: &HomeNetworks, topic: Topic, networks: &BTreeSet<NetworkId>) -> bool {
        let is_settled = homes.room(&topic).stage == Stage::Settled && !self.awaits_lan(&topic);
        let is_away = !networks.is_empty() && !networks.iter().any(|network| homes.is_home(topic, network));
        homes.guard() == HomeGuard::On && is_settled && is_away
    }

    /// Whether the room's first peer has just come from beyond the router, so that peers on the LAN still count as
    /// first, too.
    fn awaits_lan(&self, topic: &Topic) -> bool {
        self.first_beyond.get(topic).is_some_and(|at| at.elapsed() < FIRST_PEERS_WINDOW)
    }

    /// Notes who has entered a room, and gives it its first home. Returns false if that has to wait.
    pub(super) fn try_note_arrival(&mut self, homes: &HomeNetworks, arrival: &ArrivalRoute, survey: &Survey) -> bool {
        match arrival {
            ArrivalRoute::Import(topic) => {
                let possible_homes = survey.networks().map_or(PossibleHomes::Unresolved, PossibleHomes::These);
                self.try_note_shared(homes, *topic, possible_homes, survey)
            }
            // Meeting an own device says nothing about the network: the user takes their devices anywhere.
            ArrivalRoute::Peer { author, .. } if *author == homes.account.me() => true,
            ArrivalRoute::Peer { topic, author, route, is_away } => {
                homes.edit_room(*topic, |entry| entry.add_author(*author));
                self.try_note_peer(homes, *topic, *author, survey.place(route), *is_away, survey)
            }
        }
    }

    /// `is_away`: the peer has said that this network is not a home of the room. Returns false if the call must be
    /// repeated.
    fn try_note_peer(
        &mut self,
        homes: &HomeNetworks,
        topic: Topic,
        author: AuthorId,
        place: PeerLocation,
        is_away: bool,
        survey: &Survey,
    ) -> bool {
        let possible_homes = match place {
            PeerLocation::ThisHost => return true,
            _ if homes.room(&topic).strangers.contains(&author) => PossibleHomes::None,
            PeerLocation::Unknown => PossibleHomes::None,
            PeerLocation::Unresolved => PossibleHomes::Unresolved,
            PeerLocation::On(network) if is_away => {
                homes.edit_room(topic, |entry| entry.add_away(network));
                PossibleHomes::None
            }
            PeerLocation::On(network) => PossibleHomes::These(BTreeSet::from([network])),
            // This network does not become a home: the user may have dialled their team from a cafe.
            PeerLocation::Beyond(_) => {
                if homes.room(&topic).stage == Stage::Alone {
                    self.first_beyond.insert(topic, Instant::now());
                    homes.edit_room(topic, |entry| entry.stage = Stage::Settled);
                }
                return true;
            }
        };
        self.try_note_shared(homes, topic, possible_homes, survey)
    }

    /// Notes that a room was shared with another host. Returns false if the call must be repeated once the networks can
    /// be identified.
    fn try_note_shared(
        &mut self,
        homes: &HomeNetworks,
        topic: Topic,
        possible_homes: PossibleHomes,
        survey: &Survey,
    ) -> bool {
        let may_get_home = homes.room(&topic).stage != Stage::Settled || self.awaits_lan(&topic);
        // One of several devices cannot know whether the room has a home on another.
        let takes_first_home = may_get_home && !homes.account.has_devices();
        homes.edit_room(topic, |entry| entry.stage = entry.stage.max(Stage::Shared));
        if let PossibleHomes::These(networks) = &possible_homes {
            for network in networks {
                let becomes_home = takes_first_home && !homes.is_away(topic, network);
                // Adding a known home again records its new subnets.
                if becomes_home || homes.is_home(topic, network) {
                    homes.make_home(topic, network, survey);
                    self.first_beyond.remove(&topic);
                }
            }
        }
        let must_repeat = takes_first_home && matches!(possible_homes, PossibleHomes::Unresolved);
        !must_repeat
    }

    pub(super) async fn judge(
        &self,
        homes: &HomeNetworks,
        slot: &Slot,
        candidate: &PeerAtGate,
        place: &PeerLocation,
    ) -> Result<GateDecision, RoomError> {
        let topic = slot.id.topic();
        let entry = homes.room(&topic);
        let is_home = matches!(place, PeerLocation::On(network) if homes.is_home(topic, network));
        if homes.guard() == HomeGuard::Off || *place == PeerLocation::ThisHost || is_home {
            return Ok(GateDecision::Admit);
        }
        let is_alone = is_alone_in(homes, slot).await?;
        let came_with_first = self.awaits_lan(&topic) && !homes.account.has_devices();
        if matches!(place, PeerLocation::On(_)) && (is_alone || came_with_first) {
            return Ok(GateDecision::Admit);
        }
        let Some(author) = candidate.author else { return Ok(GateDecision::Wait) };
        // A room that was never shared also admits those who are known from other rooms, even from beyond the router.
        let is_known_from_other_room =
            || homes.rooms.read().rooms.values().any(|other| other.authors.contains(&author));
        let is_named_by_member = || homes.network.gate().is_some_and(|gate| gate.is_endorsed(topic, author));
        let is_known = author == homes.account.me()
            || entry.authors.contains(&author)
            || (is_alone && is_known_from_other_room())
            || is_named_by_member()
            || homes.store.has_author(slot.number, author).await?;
        if is_known {
            Ok(GateDecision::Admit)
        } else if *place == PeerLocation::Unresolved {
            Ok(GateDecision::Wait)
        } else {
            Ok(GateDecision::Hold(author))
        }
    }
}

/// Whether a room was never shared with another host. With several devices this is false, because one cannot know what
/// the others have shared.
async fn is_alone_in(homes: &HomeNetworks, slot: &Slot) -> Result<bool, RoomError> {
    let entry = homes.room(&slot.id.topic());
    if entry.stage != Stage::Alone || homes.account.has_devices() {
        return Ok(false);
    }
    // The stage misses what was shared while the guard was off, or through another profile on this host. The messages
    // show it.
    let me = homes.account.me();
    let is_from_elsewhere =
        move |author, nick: &[u8]| author != me && !entry.authors.contains(&author) && !GuestId::is_nick(nick);
    let was_shared = homes.store.any_author(slot.number, is_from_elsewhere).await?;
    Ok(!was_shared)
}
