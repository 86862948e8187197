//! Rooms: the handle [`Room`] for users, and in the submodules the task behind it.
//!
//! What users see as one room may have several *parts*, each a room of the CRDT. After a move, these are the *earlier*
//! rooms and their *successor*. A room that forgets keeps its lines in *periods*, which are erased one by one, and its
//! members in an *anchor*, which stays. All parts together are the room's *lineage*. Each open part has a [`Slot`].
//!
//! The *horizon* is the present time plus a margin for wrong clocks. A message with a later time is *future-dated*.

mod access;
mod changed;
mod clock;
mod devices;
mod export;
mod failure;
mod guest;
mod lineage;
mod lines;
mod log;
mod opening;
mod own_posts;
mod pausing;
mod periods;
mod posting;
pub(crate) mod presence;
mod quarantine;
mod retirements;
mod routing;
mod shared;
mod sleep;
mod slot;
mod task;

use std::{pin::pin, sync::Arc, time::Duration};

use distchat_crdt::{AuthorId, Key, RoomName};
use futures::future::{Either, select};
use tokio::sync::{mpsc, oneshot};

use crate::{
    model::{
        error::RoomError,
        event::{FingerprintInfo, Member, Receipt, RoomInfo, RoomState, Statistics},
    },
    net::Search,
    store::Store,
};
pub(crate) use access::Access;
pub(crate) use changed::{ChangedRooms, FileChange};
pub(crate) use devices::{OwnPeer, OwnPeers, Readiness};
pub use export::{ExportPage, MAX_CARRY_PAGE};
pub(crate) use failure::RoomFailure;
pub(crate) use lineage::{Lineage, RoomPart};
#[cfg(test)]
pub(crate) use lines::view::{CRASHES, CRASHES_OTHERS};
pub(crate) use lines::{Detail, Overlay};
pub(crate) use lines::{hidden::HiddenLines, span::Span, team::filter, view::shown};
pub use log::{Log, LogItem};
pub(crate) use opening::read_summary;
pub(crate) use own_posts::OwnPosts;
pub(crate) use pausing::refuse_commands_for;
pub use posting::MAX_BATCH;
pub(crate) use posting::PostOrigin;
pub(crate) use retirements::Retirements;
pub(crate) use shared::RoomContext;
pub(crate) use sleep::Wakes;
pub(crate) use slot::{GreetPartner, RoomCommand, Slot};
pub(crate) use task::run;

/// How often [`Room::on_disks`] asks for receipts again. After each request, the room keeps asking its peers
/// for longer than this, so it never stops in between.
const RECEIPT_POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often a command is tried if the room's task crashes before the command has any effect.
const MAX_ATTEMPTS: usize = 3;

/// A handle to a room that is open on this node. Cloning is cheap.
///
/// The handle stays valid when the room's task crashes and is restarted. Commands that the old task had not taken up
/// wait for the new one. Commands that were interrupted before they had any effect are tried again.
#[derive(Clone)]
pub struct Room {
    slot: Arc<Slot>,
    shared: Arc<RoomContext>,
    restart: mpsc::Sender<Arc<Slot>>,
    /// See [`Room::addressed_to`].
    addressee: Option<AuthorId>,
}

impl std::fmt::Debug for Room {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Room").field("name", &self.slot.name).finish_non_exhaustive()
    }
}

impl Room {
    pub(crate) fn new(slot: Arc<Slot>, shared: Arc<RoomContext>, restart: mpsc::Sender<Arc<Slot>>) -> Self {
        Self { slot, shared, restart, addressee: None }
    }

    /// The room's name; for a private room or a conversation, its alias.
    pub fn name(&self) -> &RoomName {
        &self.slot.name
    }

    /// The name from which the room's id derives, and which a bundle needs. That of a private room is its invitation:
    /// whoever has it can read the room for good.
    pub fn full_name(&self) -> &RoomName {
        self.slot.access.full_name.expose()
    }

    pub(crate) fn slot(&self) -> &Arc<Slot> {
        &self.slot
    }

    /// Makes a conversation contact the user's other devices, and the other author's peers.
    pub(crate) async fn greet(&self, when: GreetPartner) -> Result<(), RoomError> {
        self.call(|reply| RoomCommand::Greet { when, reply }).await
    }

    /// Returns the authors who have written here or are here now, at most `at_most`: first this node's author, then
    /// those who are here, then those who wrote most. A team's room has the team's members instead, and a
    /// private one those of them who are in it.
    ///
    /// # Errors
    /// As for [`Room::fingerprint`].
    pub async fn members(&self, at_most: usize) -> Result<Vec<Member>, RoomError> {
        let ask = |room: Self| async move { room.call(|reply| RoomCommand::Members { at_most, reply }).await };
        let of_slot = ask(self.clone()).await?;
        let mut all = if self.slot.access.is_anchor() {
            periods::members(of_slot, self.ask_periods(ask).await?, at_most)
        } else {
            of_slot
        };
        let membership = lines::team::RosterView::of_people(&self.slot, &self.shared).await?;
        membership.add_roster_members(&mut all, at_most);
        Ok(all)
    }

    /// Returns the 32-byte fingerprint of the room's messages on disk, and how many these are.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub async fn fingerprint(&self) -> Result<FingerprintInfo, RoomError> {
        let ask = |room: Self| async move { room.call(|reply| RoomCommand::Fingerprint { reply }).await };
        let of_slot = ask(self.clone()).await?;
        if !self.slot.access.is_anchor() {
            return Ok(of_slot);
        }
        let of_periods = self.ask_periods(ask).await?;
        Ok(periods::fingerprint(of_slot, &of_periods))
    }

    /// Whether a message is missing here that others refer to, and whose time is in this range of milliseconds since 1970.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub async fn has_holes(&self, from_ms: u64, until_ms: u64) -> Result<bool, RoomError> {
        let ask =
            |room: Self| async move { room.call(|reply| RoomCommand::HasHoles { from_ms, until_ms, reply }).await };
        let of_slot = ask(self.clone()).await?;
        let of_periods = self.ask_periods(ask).await?;
        Ok(of_slot || of_periods.contains(&true))
    }

    /// Whether another author has confirmed that they have on disk every message written here since the node started. For
    /// notes to oneself another device counts, if there is one.
    ///
    /// This call makes the node ask its peers for receipts during the next seconds.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub async fn delivered(&self) -> Result<bool, RoomError> {
        let ask = |room: Self| async move {
            // A sleeping room need not be woken if the answer is known.
            if room.check_usable().is_ok() && room.slot.sleep_state().is_asleep_and_delivered() {
                return Ok(true);
            }
            room.call(|reply| RoomCommand::Delivered { reply }).await
        };
        let of_slot = ask(self.clone()).await?;
        let of_periods = self.ask_periods(ask).await?;
        Ok(of_slot && of_periods.iter().all(|is_delivered| *is_delivered))
    }

    /// Returns which other authors have confirmed that they have a message on disk.
    ///
    /// This call makes the node ask its peers for receipts during the next seconds. For messages written here since the
    /// node started, [`crate::Update::Receipt`] reports the answers.
    ///
    /// # Errors
    /// If the room has no such message, has failed or was left.
    pub async fn receipt(&self, key: Key) -> Result<Receipt, RoomError> {
        self.receipts(&[key]).await?.pop().flatten().ok_or(RoomError::NoReceipt)
    }

    /// Returns the receipts of several messages, in the order given, and `None` for those that are not here.
    ///
    /// Peers are asked about all messages written here since the node started. They are asked about others only if
    /// these are among the first [`crate::MAX_LOOKED_UP`] that the room holds.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub async fn receipts(&self, of: &[Key]) -> Result<Vec<Option<Receipt>>, RoomError> {
        let ask = |room: Self| async move { room.call(|reply| RoomCommand::Receipts { of: of.to_vec(), reply }).await };
        let mut receipts = ask(self.clone()).await?;
        for period in self.ask_periods(ask).await? {
            for (receipt, found) in receipts.iter_mut().zip(period) {
                if receipt.is_none() {
                    *receipt = found;
                }
            }
        }
        Ok(receipts)
    }

    /// Waits until a message is on the disks of at least `others` other authors, however long that takes. Peers may
    /// come and go meanwhile.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Node, Post};
    ///
    /// # let config = |profile: &str| Node::builder().profile(profile).memory(true).mdns(false).same_machine(false).listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()]);
    /// let [alice, bob] = [config("alice").start().await?, config("bob").start().await?];
    /// let room = alice.open_room(&"general".parse()?).await?;
    /// bob.open_room(room.name()).await?;
    /// alice.connect(bob.listeners().remove(0)).await?;
    ///
    /// let message = room.post(&Post::text("keep this")).await?;
    /// let receipt = room.on_disks(message.key, 1).await?;
    /// assert_eq!(receipt.on, [bob.author()]); // from here on the own disk may burn
    /// # alice.shutdown().await;
    /// # bob.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As for [`Room::receipt`].
    pub async fn on_disks(&self, key: Key, others: usize) -> Result<Receipt, RoomError> {
        let mut receipts = self.slot.receipts.subscribe();
        loop {
            let receipt = self.receipt(key).await?;
            if receipt.on.len() >= others {
                return Ok(receipt);
            }
            if receipt.of < others {
                let search = Search::MoreMembers(self.slot.access.lineage.topic);
                self.shared.network.interests().search(search, 2 * RECEIPT_POLL_INTERVAL);
            }
            // If no receipt arrives for a while, peers must be asked again, including those that have connected since.
            let _ = tokio::time::timeout(RECEIPT_POLL_INTERVAL, receipts.changed()).await;
        }
    }

    /// Makes the room's task panic, to see that nothing is lost.
    ///
    /// Returns before the task panics. Several calls at once may cause only one crash. The sixth crash within a minute
    /// is one too many: see [`crate::util::restart`].
    ///
    /// # Errors
    /// If the room has failed already or was left.
    pub async fn crash(&self) -> Result<(), RoomError> {
        self.check_usable()?;
        self.slot.give(RoomCommand::Crash).await
    }

    /// Restarts a failed room, and returns once that is done. Does nothing if the room runs.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # use distchat_node::{Node, Post};
    /// use distchat_node::RoomError;
    ///
    /// # let node = Node::builder().memory(true).offline(true).start().await?;
    /// # let room = node.open_room(&"general".parse()?).await?;
    /// while room.post(&Post::text("hello")).await.is_ok() {
    ///     room.crash().await?; // more than five times in a minute
    /// }
    /// assert_eq!(room.post(&Post::text("hello")).await, Err(RoomError::Failed(room.name().clone())));
    /// room.restart().await?;
    /// room.post(&Post::text("here again")).await?;
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the room was left or the node has shut down.
    pub async fn restart(&self) -> Result<(), RoomError> {
        self.ask_periods(|room| async move { room.restart_slot().await }).await?;
        self.restart_slot().await
    }

    async fn restart_slot(&self) -> Result<(), RoomError> {
        let mut state = self.slot.state.subscribe();
        match self.check_usable() {
            Ok(()) => Ok(()),
            Err(RoomError::Failed(_)) => {
                self.restart.send(self.slot.clone()).await.map_err(|_| RoomError::Closed)?;
                // Otherwise the next command might still be refused. Any new state will do: the room may have failed
                // again already.
                state.changed().await.map_err(|_| RoomError::Closed)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns a summary of the room.
    ///
    /// It may lack the effect of the last call, which [`Room::fingerprint`] waits for. While a long history is loading,
    /// it counts no messages.
    pub fn info(&self) -> RoomInfo {
        self.slot.info()
    }

    /// Returns how messages have arrived since the room was opened, and how often it was restarted.
    pub fn statistics(&self) -> Statistics {
        *self.slot.statistics.borrow()
    }

    /// Erases the own messages that the store lists as due. Returns once that is on disk.
    pub(crate) async fn sign_erasures(&self) -> Result<(), RoomError> {
        self.call(|reply| RoomCommand::SignErasures { reply }).await
    }

    /// Waits until the room's task has handled all commands given before.
    pub(crate) async fn await_commands(&self) -> Result<(), RoomError> {
        self.call(|reply| RoomCommand::AwaitCommands { reply }).await
    }

    /// The store, for reads that need no task, and so do not wake a sleeping room.
    pub(crate) fn store(&self) -> Result<&Store, RoomError> {
        self.check_usable().map(|()| &self.slot.store)
    }

    fn check_usable(&self) -> Result<(), RoomError> {
        match *self.slot.state.borrow() {
            RoomState::Open | RoomState::Restarted | RoomState::Paused => Ok(()),
            RoomState::Failed => Err(RoomError::Failed(self.slot.name.clone())),
            RoomState::Left => Err(RoomError::Left(self.slot.name.clone())),
        }
    }

    /// Gives the task a command, and waits for the answer. If the answer is dropped instead, the task has crashed
    /// before the command had any effect, so the command is given again.
    async fn call<T>(
        &self,
        command: impl Fn(oneshot::Sender<Result<T, RoomError>>) -> RoomCommand,
    ) -> Result<T, RoomError> {
        for _ in 0..MAX_ATTEMPTS {
            self.check_usable()?;
            let (reply, answer) = oneshot::channel();
            let answered = async {
                self.slot.give(command(reply)).await?;
                Ok::<_, RoomError>(answer.await.ok())
            };
            let mut state = self.slot.state.subscribe();
            let unusable = state.wait_for(|state| matches!(state, RoomState::Failed | RoomState::Left));
            // A command gets its place in the mailbox when it is first polled. `select` always polls it at once.
            // `tokio::select!` would not if the caller's cooperative budget is used up, and so could reorder commands.
            if let Either::Left((sent, _)) = select(pin!(answered), pin!(unusable)).await
                && let Some(answer) = sent?
            {
                return answer;
            }
        }
        self.check_usable()?;
        Err(RoomError::Crashed(self.slot.name.clone()))
    }
}
