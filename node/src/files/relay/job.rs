//! Gets one file to the relay, or finds out why that is impossible. A job has one route, and is cancelled when that changes.

use std::{future::pending, sync::Arc, time::Duration};

use distchat_crdt::{Topic, relay::Tag, team::TeamId};
use tokio::{sync::Semaphore, time::sleep};
use tokio_util::sync::CancellationToken;

use super::{
    MAX_AGE, age,
    reason::NotKept,
    route::{Route, Sealing, Terms},
    search::{Found, find},
    table::OwnFile,
};
use crate::{
    account::{
        AccountInput,
        teams::{
            TeamInput,
            mail::{self, MailInput},
        },
    },
    files::{
        FileService,
        transfer::{RelayFile, TransferError},
    },
    model::{
        error::RoomError,
        file::{FileDeposit, FileError},
    },
    net::relay::{peer_id, wire::Refusal},
};

/// The pause after a failure. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10 * 60);
/// How often the relay may evict a file during its deposit. Otherwise two senders could displace each other for ever.
const MAX_LOSSES: u32 = 3;
/// About how many files a [`Lane`] asks at a time.
const MAX_SEARCHES: usize = 8;
/// Up to this age, a file's sender may be waiting for it.
const FRESH: Duration = Duration::from_secs(10 * 60);

/// The lanes to one relay. A new file does not wait behind a month of old ones, as after an upgrade.
#[derive(Default)]
pub(super) struct Lanes {
    fresh: Lane,
    backlog: Lane,
}

/// Sends one file at a time, so that an interruption leaves whole files. Its semaphores are never closed.
struct Lane {
    searching: Semaphore,
    sending: Semaphore,
}

impl Default for Lane {
    fn default() -> Self {
        Self { searching: Semaphore::new(MAX_SEARCHES), sending: Semaphore::new(1) }
    }
}

pub(super) struct DepositJob {
    pub(super) service: Arc<FileService>,
    pub(super) room: Topic,
    pub(super) route: Arc<Route>,
    pub(super) terms: Terms,
    pub(super) file: OwnFile,
    pub(super) stop: CancellationToken,
}

impl DepositJob {
    pub(super) async fn run(self, lanes: Arc<Lanes>) {
        let lane = if age(self.file.line) < FRESH { &lanes.fresh } else { &lanes.backlog };
        tokio::select! {
            // After a removal, no further part may go out under the old seal.
            biased;
            () = self.stop.cancelled() => {}
            state = self.settle(lane) => self.report(state),
        }
    }

    async fn settle(&self, lane: &Lane) -> FileDeposit {
        let mut pause = FIRST_PAUSE;
        let mut losses = 0;
        loop {
            let error = match self.attempt(lane).await {
                Ok(state) => return state,
                Err(error) => error,
            };
            tracing::debug!(%error, "a file has not reached the relay");
            if error == TransferError::Incomplete {
                losses += 1;
            }
            if losses == MAX_LOSSES {
                return NotKept::NoSpace.into();
            }
            self.report(state_after(error));
            sleep(pause).await;
            pause = LONGEST_PAUSE.min(2 * pause);
        }
    }

    async fn attempt(&self, lane: &Lane) -> Result<FileDeposit, TransferError> {
        if let Some(reason) = self.obstacle() {
            return Ok(reason.into());
        }
        self.await_roster().await;
        // An empty file's line is all that anybody needs.
        if self.size() > 0 {
            match self.search(lane).await? {
                Found::Whole(_) => {}
                Found::Evicted if age(self.file.line) >= self.terms.keep => return Ok(NotKept::TooOld.into()),
                // Sending it again would evict a newer file.
                Found::Evicted => return Ok(NotKept::Evicted.into()),
                Found::Unfinished(done) => Box::pin(self.send(lane, done)).await?,
            }
        }
        Box::pin(self.await_line()).await.map_err(FileError::from)?;
        self.service.note_sent(self.file.copy).await;
        Ok(FileDeposit::Deposited)
    }

    /// Returns a reason for which the relay need not be asked.
    fn obstacle(&self) -> Option<NotKept> {
        if age(self.file.line) >= MAX_AGE || self.seconds_left() == Some(0) {
            return Some(NotKept::TooOld);
        }
        if self.file.earlier.is_some_and(|earlier| !self.has_same_relay(earlier)) {
            return Some(NotKept::EarlierRoom);
        }
        match self.terms.max_file {
            None if self.size() > 0 => Some(NotKept::NoFiles),
            Some(max) if self.size() > max => Some(NotKept::TooLarge { max, excess: self.size() - max }),
            _ => None,
        }
    }

    fn has_same_relay(&self, room: Topic) -> bool {
        let account = self.service.shared.account();
        let address = account.rooms.get(room).and_then(|entry| entry.via.relay.as_ref());
        address.and_then(peer_id) == Some(self.route.relay)
    }

    async fn search(&self, lane: &Lane) -> Result<Found, TransferError> {
        let _turn = lane.searching.acquire().await;
        Box::pin(find(&self.service, &self.route, self.file.line, self.size())).await
    }

    /// Sends what follows the first `done` bytes. Without a seal, waits to be cancelled for a route that has one.
    async fn send(&self, lane: &Lane, done: u64) -> Result<(), TransferError> {
        self.report(FileDeposit::Depositing { done });
        if let Sealing::NeedsKey(team) = self.route.sealing {
            self.add_key(team).await.map_err(FileError::from)?;
        }
        let Sealing::Ready(seal) = self.route.sealing else { return pending().await };

        let _turn = lane.sending.acquire().await;
        let copy = self.service.catalog.get(&self.file.copy).ok_or(FileError::NotHeld)?;
        let remote = RelayFile::new(&self.service, self.route.relay, seal.secret(self.file.line), self.size());
        let progress = |done: u64| self.report(FileDeposit::Depositing { done });
        remote.deposit(&copy, done, self.seconds_left(), progress).await
    }

    async fn add_key(&self, team: TeamId) -> Result<(), RoomError> {
        let node = self.service.shared.overlay().ok_or(RoomError::Closed)?;
        node.note(AccountInput::Team(team, TeamInput::Mail(MailInput::NeedKey))).await
    }

    /// Waits until the roster is fetched. The relay may have a removal, after which the present key must not be used.
    async fn await_roster(&self) {
        let Some(team) = self.route.team else { return };
        let Some(links) = self.service.shared.network.links() else { return };
        let mut rounds = self.service.deposits.rounds();
        loop {
            let version = links.status(&self.route.address).mail.get(&team.tag()).copied();
            let fetched = rounds.borrow_and_update().rosters.get(&team).copied();
            if fetched == Some((self.terms.mailbox, version)) {
                return;
            }
            self.report_refused_mail();
            // This cannot fail, because the service holds the sender.
            let _ = rounds.changed().await;
        }
    }

    /// Waits until the relay has what readers need to find and open the file.
    async fn await_line(&self) -> Result<(), RoomError> {
        let mut rounds = self.service.deposits.rounds();
        loop {
            // The line comes first, because its deposit may add a key to the roster.
            let has_line = self.is_line_deposited().await?;
            if has_line && self.is_roster_deposited() {
                return Ok(());
            }
            self.report_refused_mail();
            rounds.changed().await.map_err(|_| RoomError::Closed)?;
        }
    }

    /// Tells the user if the relay refuses the line or the roster. Later rounds try again, so the job goes on.
    fn report_refused_mail(&self) {
        let room_tag = self.service.slot(&self.file.part).map(|part| Tag::of(&part.id));
        let team_tag = self.route.team.map(|team| team.tag());
        let rounds = self.service.deposits.rounds();
        let refusal = room_tag.into_iter().chain(team_tag).find_map(|tag| rounds.borrow().refusals.get(&tag).copied());
        if let Some(refusal) = refusal {
            self.report(state_after(TransferError::Refused(refusal)));
        }
    }

    async fn is_line_deposited(&self) -> Result<bool, RoomError> {
        if self.file.earlier.is_some_and(|earlier| self.has_ended_mail(earlier)) {
            return Ok(true);
        }
        let Some(part) = self.service.slot(&self.file.part) else { return Ok(false) };
        // Until the room has begun with this mailbox, its outbox speaks of the one before.
        let cursor = part.store.cursor(part.number, self.terms.mailbox).await?;
        if cursor.is_none() {
            return Ok(false);
        }
        let answers = part.store.are_deposited(part.number, vec![self.file.line]).await?;
        Ok(answers.contains(&true))
    }

    /// An earlier room gives up its mailbox once it awaits nobody there.
    fn has_ended_mail(&self, earlier: Topic) -> bool {
        let account = self.service.shared.account();
        let plan = self.service.shared.plan();
        let Some(entry) = account.rooms.get(earlier) else { return true };
        !entry.is_joined() || plan.relay(&account, entry).is_none()
    }

    fn is_roster_deposited(&self) -> bool {
        let Some(team) = self.route.team else { return true };
        self.service.shared.account().teams.get(team).is_some_and(mail::is_deposited)
    }

    /// Returns the time until the line disappears, if it does.
    fn seconds_left(&self) -> Option<u32> {
        let lifetime = Duration::from_millis(self.file.lifetime?.millis());
        let left = lifetime.saturating_sub(age(self.file.line));
        Some(u32::try_from(left.as_secs()).unwrap_or(u32::MAX))
    }

    fn size(&self) -> u64 {
        self.file.copy.content.size
    }

    fn report(&self, state: FileDeposit) {
        self.service.report_deposit(self, state);
    }
}

/// What the user is told while a failed deposit waits for its next attempt.
fn state_after(error: TransferError) -> FileDeposit {
    match error {
        // Neither is about the file. The link reports a replaced token.
        TransferError::Refused(Refusal::Busy | Refusal::Token) => FileDeposit::Waiting,
        TransferError::Refused(refusal) => NotKept::Refused(refusal).into(),
        TransferError::File(error @ (FileError::Io(_) | FileError::Damaged)) => NotKept::Unreadable(error).into(),
        _ => FileDeposit::Waiting,
    }
}
