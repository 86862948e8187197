//! What users are told about the relays of their rooms, as text and as JSON. None of it has the secret part of an address.

use distchat_node::{Gap, RelayProposal, RelayState, RoomName, RoomRelay};
use serde_json::{Value, json};

use crate::base::hints::Hints;
use crate::features::private::report::person;

/// What a user must know before they agree to a relay.
const WHAT_A_RELAY_SEES: &str =
    "A relay sees members' IP addresses, and when and how much they send, but no text or name";

#[derive(Clone, Debug)]
pub enum RelayReport {
    State {
        room: RoomName,
        relay: Option<Box<RoomRelay>>,
        gaps: Vec<Gap>,
    },
    /// The user has chosen a relay, or none.
    Set(RoomName),
    Proposed(Box<RelayProposal>),
    Answered {
        proposal: Box<RelayProposal>,
        yes: bool,
    },
    /// The relay has what was sent.
    Deposited {
        room: RoomName,
        relay: String,
    },
    /// An invitation may not work.
    Doubt {
        room: RoomName,
        why: String,
    },
}

impl RelayReport {
    /// The result is not yet escaped.
    pub fn notice(&self, hints: Hints) -> String {
        let prefix = hints.prefix();
        match self {
            Self::State { room, relay: None, .. } => {
                format!("{room} has no relay; `{prefix}via {room} ADDRESS` gives it one")
            }
            Self::State { relay: Some(relay), gaps, .. } => match super::gaps::notice(gaps) {
                Some(missing) => format!("{}. Some {missing}", state(relay)),
                None => state(relay),
            },
            Self::Set(room) => format!(
                "the members of {room} are asked to make the same change; whoever cannot be reached needs the \
                 invitation again (`{prefix}invite`)"
            ),
            Self::Proposed(proposal) => {
                let what = proposed(proposal);
                let via = format!("{prefix}via {}", proposal.room);
                let choices = if proposal.is_declined {
                    format!("You have said no; `{via} yes` still agrees")
                } else {
                    format!("`{via} yes` agrees, `{via} no` changes nothing")
                };
                format!("{what}. {}. {choices}", consequence(proposal))
            }
            Self::Answered { proposal, yes: true } => format!("{}, and you have agreed", proposed(proposal)),
            Self::Answered { proposal, yes: false } => {
                format!("{0} stays as it is here; `{prefix}via {0} yes` still agrees", proposal.room)
            }
            Self::Deposited { room, relay } => format!("the relay {relay} has it, encrypted, and keeps it for {room}"),
            Self::Doubt { room, why } => format!("the invitation to {room} may not work across the internet: {why}"),
        }
    }

    /// Returns the name of the event, and its fields.
    pub fn json(&self) -> (&'static str, Value) {
        let fields = |RelayProposal { room, key, by, relay, current, is_new_token, .. }: &RelayProposal, declined| {
            json!({
                "room": room, "id": key.id, "by": by, "relay": relay, "current": current,
                "new_token": is_new_token, "declined": declined,
            })
        };
        match self {
            Self::State { room, relay: None, .. } => ("via", json!({"room": room, "relay": null})),
            Self::State { room, relay: Some(relay), gaps } => {
                let RoomRelay { relay, state, problem, is_deposited, peers, clock_offset_ms, .. } = &**relay;
                let mut object = json!({
                    "room": room, "relay": relay, "state": state, "problem": problem,
                    "deposited": is_deposited, "peers": peers, "clock_offset_ms": clock_offset_ms,
                });
                if !gaps.is_empty() {
                    object["gaps"] = gaps.iter().map(super::gaps::to_json).collect();
                }
                ("via", object)
            }
            Self::Set(room) => ("relay_set", json!({"room": room})),
            Self::Proposed(proposal) => ("relay_proposed", fields(proposal, proposal.is_declined)),
            Self::Answered { proposal, yes } => ("relay_answered", fields(proposal, !yes)),
            Self::Deposited { room, relay } => ("deposited", json!({"room": room, "relay": relay})),
            Self::Doubt { room, why } => ("relay_doubt", json!({"room": room, "message": why})),
        }
    }
}

pub fn state(room_relay: &RoomRelay) -> String {
    let RoomRelay { room, relay, state, problem, peers, .. } = room_relay;
    let how = match (state, problem) {
        (_, Some(problem)) => return format!("{room} has a problem with its relay: {problem}"),
        (RelayState::Connected, _) if *peers == 0 => "connected; nobody else is online".to_owned(),
        (RelayState::Connected, _) if *peers == 1 => "connected, and so is 1 other computer".to_owned(),
        (RelayState::Connected, _) => format!("connected, and so are {peers} other computers"),
        (RelayState::Connecting, _) => "still connecting".to_owned(),
        _ => "not connected".to_owned(),
    };
    let clock = room_relay.clock_warning().map(|warning| format!(". But {warning}")).unwrap_or_default();
    format!("{room} uses the relay {relay}: {how}{clock}")
}

/// Says who proposes what.
pub fn proposed(proposal: &RelayProposal) -> String {
    let by = person(&proposal.by);
    let room = &proposal.room;
    match (&proposal.relay, &proposal.current) {
        (None, _) => format!("{by} has stopped using a relay for {room}"),
        (Some(relay), _) if proposal.is_new_token => format!("{by} has a new address for {relay}, the relay of {room}"),
        (Some(relay), None) => format!("{by} proposes the relay {relay} for {room}"),
        // Host and port are the same, but the relay there has another key.
        (Some(relay), Some(old)) if relay == old => {
            format!("{by} proposes a different relay at {relay} for {room}")
        }
        (Some(relay), Some(old)) => format!("{by} proposes the relay {relay} for {room}, in place of {old}"),
    }
}

/// Says what it means to agree to a proposal.
pub(crate) fn consequence(proposal: &RelayProposal) -> &'static str {
    match proposal.relay {
        None => "Without one, you reach only the members on your own network",
        Some(_) if proposal.is_new_token => "The relay is the same, but only its newest address works",
        Some(_) => WHAT_A_RELAY_SEES,
    }
}
