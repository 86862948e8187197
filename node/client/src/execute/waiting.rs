//! What a command waits for. A node that was started for it knows nobody yet, and ends before others have its messages.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::features::catch_up::FirstPeerTimeout;
use crate::features::handover::{self, Keeper};
use crate::features::private::via::mailbox;
use crate::features::undelivered::{self, Written};
use crate::model::policy::WaitPolicy;
use crate::rpc::{Client, Problem};

/// How often a condition is checked that no event announces.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a chat waits for another member's node. The chat may have just started.
const FIND_MEMBERS: Duration = Duration::from_secs(3);
/// How long a shell waits for a member in a hall, unless `--linger` is given. A member may not answer a
/// query there. It dials after three seconds, and after up to three more if it has many peers.
const FIND_MEMBERS_IN_HALL: Duration = Duration::from_secs(8);
/// How long a chat waits for a relay, or for the members to take a change. The node warns of a later failure.
const ANSWER_IN_CHAT: Duration = Duration::from_millis(1500);
/// How long connected members get to answer, even if `--linger` is shorter. The node disconnects a silent one sooner.
pub(super) const ANSWER_OF_MEMBERS: Duration = Duration::from_secs(3);
/// How long a shell fetches messages before a departure. Whoever is being removed could go on sending for ever.
const LAST_MESSAGES: Duration = Duration::from_secs(15);
/// How long a chat waits for files that the user wants before a removal.
const FILES_IN_CHAT: Duration = Duration::from_secs(20);
/// How long a command that reads waits for a first answer, unless `--linger` is shorter.
const ANSWER_BEFORE_READING: Duration = Duration::from_secs(1);
/// How long after the first peer the others are expected. They answer at about the same time.
const FURTHER_PEERS: Duration = Duration::from_secs(1);

impl WaitPolicy {
    /// Returns how long to wait for others, if the node was started for this command and ends with it.
    pub(super) fn for_own_node(self, node: &Client) -> Option<Duration> {
        match self {
            Self::ToTheEnd { linger, .. } if !node.is_attached() => Some(linger),
            _ => None,
        }
    }

    /// Whether the node was started for this command, and ends with it.
    pub(super) fn ends_node(self, node: &Client) -> bool {
        self.for_own_node(node).is_some()
    }

    /// Returns how long to wait for the first member of a room.
    pub(super) fn for_members(self) -> Duration {
        match self {
            Self::Briefly => FIND_MEMBERS,
            Self::ToTheEnd { linger, .. } => linger,
        }
    }

    /// Like [`Self::for_members`], but a node that was started for this command may wait longer in a hall.
    pub fn for_first_peer(self, node: &Client) -> FirstPeerTimeout {
        let usual = self.for_members();
        let has_default_linger = matches!(self, Self::ToTheEnd { linger_is_given: false, .. });
        let in_hall = if has_default_linger && self.ends_node(node) { FIND_MEMBERS_IN_HALL } else { usual };
        FirstPeerTimeout { usual, in_hall }
    }

    /// Returns how long a command that reads waits for a first answer. `None` if it reads what is here.
    pub(super) fn before_reading(self) -> Option<Duration> {
        match self {
            Self::ToTheEnd { linger, .. } if !linger.is_zero() => Some(linger.min(ANSWER_BEFORE_READING)),
            _ => None,
        }
    }

    /// Returns how long to try a new relay. The node gives up by itself after some seconds.
    pub(super) fn for_relay(self) -> Duration {
        match self {
            Self::Briefly => ANSWER_IN_CHAT,
            Self::ToTheEnd { .. } => Duration::MAX,
        }
    }

    /// Returns how long to wait for the messages of a member who is about to go.
    pub(super) fn for_last_messages(self) -> Duration {
        match self {
            Self::Briefly => ANSWER_IN_CHAT,
            Self::ToTheEnd { .. } => LAST_MESSAGES,
        }
    }

    /// Returns how long to wait for the files of a member who is about to go. A shell waits for as long as bytes arrive.
    pub(super) fn for_files(self) -> Duration {
        match self {
            Self::Briefly => FILES_IN_CHAT,
            Self::ToTheEnd { .. } => Duration::MAX,
        }
    }

    /// Returns how long to wait until a team has heard of a change.
    pub(super) fn for_team(self) -> Duration {
        match self {
            Self::Briefly => ANSWER_IN_CHAT,
            Self::ToTheEnd { linger, .. } => linger.max(ANSWER_OF_MEMBERS),
        }
    }

    /// Gives a node that was started for this command time to find others.
    pub(super) async fn find_peers(self, node: &Client) {
        let Some(linger) = self.for_own_node(node) else { return };
        let finding = async {
            while node.peers().is_empty() {
                sleep(POLL_INTERVAL).await;
            }
            sleep(FURTHER_PEERS).await;
        };
        // It is no error if nobody is there.
        let _ = timeout(linger, finding).await;
    }

    /// Gives a node that was started for this command time to fetch what its relays have kept.
    pub(super) async fn fetch_mail(self, node: &Client) {
        if let Some(linger) = self.for_own_node(node) {
            mailbox::exchange_within(node, linger).await;
        }
    }

    /// Gives a member or a relay time to fetch what was sent, if the node ends with this command.
    pub async fn linger(self, node: &Client) {
        self.linger_for(node, Keeper::MemberOrRelay).await;
    }

    /// Fails if the node ends with this command, and has the only copy of what was written. `--linger 0` accepts that.
    pub async fn check_handover(self, node: &Client, written: Written<'_>) -> Result<(), Problem> {
        match self.for_own_node(node) {
            Some(linger) if !linger.is_zero() => undelivered::check(node, linger, written).await,
            _ => Ok(()),
        }
    }

    pub async fn linger_for(self, node: &Client, keeper: Keeper) {
        if let Some(linger) = self.for_own_node(node) {
            handover::linger(node.clone(), linger, keeper).await;
        }
    }
}
