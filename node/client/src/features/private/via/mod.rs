//! `via`: choosing the relay of a private room, and answering another member's choice.

pub mod gaps;
pub mod invitation;
pub mod mailbox;
pub mod report;
mod source;

use std::time::Duration;

use distchat_node::{Code, RelayAddress, RelayProposal, RoomName};

use self::report::RelayReport;
pub use self::source::RelaySource;
use super::report::PrivateReport;
use crate::rpc::{Client, OrLog, Problem};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Via {
    Show,
    /// Use this relay, or none.
    Set(Option<RelaySource>),
    /// With `id`, the answer holds only for the proposal whose id begins so: another may have come meanwhile.
    Answer {
        yes: bool,
        id: Option<String>,
    },
}

impl Via {
    /// Parses what follows the room. The error does not repeat the text, which may be a relay's secret address.
    pub fn parse(text: &str) -> Result<Self, String> {
        let lower = text.to_ascii_lowercase();
        match &lower.split_whitespace().collect::<Vec<_>>()[..] {
            [] => Ok(Self::Show),
            ["off"] => Ok(Self::Set(None)),
            [word @ ("yes" | "no"), id @ ..] if id.len() <= 1 && id.iter().all(|id| super::is_key(id)) => {
                Ok(Self::Answer { yes: *word == "yes", id: id.first().map(|id| (*id).to_owned()) })
            }
            _ if !text.contains(':') => {
                let complaint = "give the address that `distchat relay` prints, or yes, no or off";
                RelaySource::team(text, complaint.to_owned()).map(|source| Self::Set(Some(source)))
            }
            _ => RelaySource::parse(text).map(|source| Self::Set(Some(source))),
        }
    }

    pub(crate) async fn run(self, node: &Client, room: RoomName) -> Result<Vec<PrivateReport>, Problem> {
        node.visit_room(&room).await?;
        let proposal = node.relay_proposals().await?.into_iter().find(|proposal| proposal.room == room);
        let reports = match self {
            Self::Show => {
                let mut reports = vec![state(node, room).await];
                if let Some(proposal) = proposal {
                    reports.push(RelayReport::Proposed(proposal.into()));
                }
                reports
            }
            Self::Set(source) => {
                let relay = resolve(node, source.as_ref()).await?;
                node.open_room(&room).await?.set_relay(relay).await?;
                vec![RelayReport::Set(room)]
            }
            Self::Answer { yes, id } => {
                let none = || Problem::new(Code::NoProposal, format!("nobody has proposed a relay for {room}"));
                let proposal = proposal.ok_or_else(none)?;
                if id.is_some_and(|id| !proposal.key.id.to_string().starts_with(&id)) {
                    let why = format!("{room} has another proposal by now: `via {room}` shows it");
                    return Err(Problem::new(Code::NoProposal, why));
                }
                node.answer_relay(room, proposal.key, yes).await?;
                vec![RelayReport::Answered { proposal: proposal.into(), yes }]
            }
        };
        Ok(reports.into_iter().map(PrivateReport::Relay).collect())
    }
}

pub fn address(text: &str) -> Result<Box<RelayAddress>, String> {
    text.parse::<RelayAddress>().map(Box::new).map_err(|error| error.to_string())
}

/// Returns the address of the relay that the user has named for a private room, if they have.
pub(crate) async fn resolve(node: &Client, source: Option<&RelaySource>) -> Result<Option<RelayAddress>, Problem> {
    let Some(source) = source else { return Ok(None) };
    Box::pin(source.resolve(node, Code::Usage)).await.map(Some)
}

async fn state(node: &Client, room: RoomName) -> RelayReport {
    let relay = mailbox::of(node, &room).await.pop().map(Box::new);
    let gaps = gaps::of(node, &room).await.unwrap_or_default();
    RelayReport::State { room, relay, gaps }
}

/// If these reports say that a room has got a relay, tries to reach it for at most `patience`, and reports its state.
pub async fn probe_new_relay(node: &Client, reports: &[PrivateReport], patience: Duration) -> Option<PrivateReport> {
    let (room, report) = reports.iter().find_map(|report| match report {
        PrivateReport::Joined(room) | PrivateReport::Relay(RelayReport::Set(room)) => Some((room, report)),
        PrivateReport::Relay(RelayReport::Answered { proposal, yes: true }) => Some((&proposal.room, report)),
        _ => None,
    })?;
    // That a room has no relay is worth a report only if the user has just chosen so.
    if matches!(report, PrivateReport::Joined(_)) && mailbox::of(node, room).await.is_empty() {
        return None;
    }
    if matches!(report, PrivateReport::Relay(RelayReport::Set(_))) {
        // This exchanges mail with all relays: the members look for the proposal at the room's former relay.
        mailbox::exchange_within(node, patience).await;
    } else {
        // After a timeout, the relay's state below tells how far the exchange came.
        let _ = tokio::time::timeout(patience, mailbox::exchange(node, room)).await;
    }
    Some(PrivateReport::Relay(state(node, room.clone()).await))
}

/// Returns the proposals that wait for an answer.
pub(crate) async fn open_proposals(node: &Client) -> Vec<RelayProposal> {
    node.relay_proposals().await.or_log().into_iter().filter(|proposal| !proposal.is_declined).collect()
}

/// Returns why an invitation to this room may not lead to its members.
pub(super) async fn doubts(node: &Client, room: &RoomName) -> Option<PrivateReport> {
    let why = if open_proposals(node).await.iter().any(|proposal| proposal.room == *room) {
        format!("a member has changed the room's relay; answer that (`via {room}`), and invite again")
    } else {
        // Without a relay, or with one that works, there is no doubt.
        let relay = mailbox::of(node, room).await.pop()?;
        relay.problem?
    };
    Some(PrivateReport::Relay(RelayReport::Doubt { room: room.clone(), why }))
}
