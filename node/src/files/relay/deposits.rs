//! The task that deposits the user's files, and what the rest of the node tells it and asks it.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::Duration,
};

use distchat_crdt::{Key, Timestamp, Topic, relay::Tag, team::TeamId};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

use super::{
    MAX_AGE, age,
    job::{DepositJob, Lanes},
    reason::NotKept,
    route::{Route, address_of, relayed_room},
    table::{OwnFile, RoomDeposits},
};
use crate::{
    account::Account,
    files::{FileInPart, FileService, copy::CopyId, lock},
    model::{
        error::RoomError,
        file::{FileDeposit, FileError, FileState, SharedFile},
        private::relay::RelayState,
    },
    net::relay::wire::Refusal,
    room::{FileChange, HiddenLines, Slot},
    store::Selection,
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How long a confirmation waits for the relay.
const CONFIRM_WAIT: Duration = Duration::from_secs(2);

/// For each team whose roster is fetched to the end: the id of the mailbox, and the version of the team's tag at that time.
pub(crate) type FetchedRosters = SortedMap<TeamId, (u64, Option<u64>)>;

/// What a round of mail came to.
#[derive(Default)]
pub(crate) struct MailRound {
    pub(crate) rosters: FetchedRosters,
    /// The rooms and teams whose mail the relay refuses.
    pub(crate) refusals: SortedMap<Tag, Refusal>,
}

#[derive(Default)]
pub(in crate::files) struct Deposits {
    /// The open rooms that have a relay, and files for it.
    rooms: Mutex<SortedMap<Topic, RoomDeposits>>,
    /// Wakes the task.
    due: Notify,
    /// Changes after each round of mail.
    rounds: watch::Sender<MailRound>,
    /// Changes when a job reports.
    reports: watch::Sender<()>,
}

impl Deposits {
    pub(super) fn rounds(&self) -> watch::Receiver<MailRound> {
        self.rounds.subscribe()
    }

    fn have_reported(&self, room: Topic, lines: &[Key]) -> bool {
        lock(&self.rooms).get(&room).is_some_and(|deposits| deposits.have_reported(lines))
    }

    fn recheck(&self, room: Topic, lines: &[Key]) {
        let mut rooms = lock(&self.rooms);
        let Some(deposits) = rooms.get_mut(&room) else { return };
        deposits.recheck(lines);
        self.due.notify_one();
    }

    fn state(&self, room: Topic, line: Key) -> FileDeposit {
        let rooms = lock(&self.rooms);
        // A new line is shown before its file is listed here.
        rooms.get(&room).and_then(|deposits| deposits.state(line, age(line))).unwrap_or(FileDeposit::Waiting)
    }

    fn set_files(&self, room: Topic, files: Vec<OwnFile>) {
        let mut rooms = lock(&self.rooms);
        if files.is_empty() {
            rooms.remove(&room);
        } else {
            rooms.entry(room).or_default().set_files(files);
            self.due.notify_one();
        }
    }

    fn reset(&self) {
        for deposits in lock(&self.rooms).values_mut() {
            deposits.reset();
        }
    }
}

pub(in crate::files) async fn run(service: Arc<FileService>) {
    let Some(links) = service.shared.network.links() else { return };
    let mut link_changes = links.changes();
    let mut account_changes = service.shared.account.clone();
    let mut plan_changes = service.shared.plan.subscribe();
    service.deposits.reset();
    let mut relayed = BTreeSet::new();
    let mut lanes_by_relay: SortedMap<PeerId, Arc<Lanes>> = SortedMap::new();
    let mut running = FuturesUnordered::new();
    loop {
        let before = std::mem::replace(&mut relayed, relayed_rooms(&service.shared.account()));
        for room in relayed.difference(&before) {
            service.shared.changed_files.mark(*room, FileChange::Shared);
        }
        lanes_by_relay.retain(|_, lanes| Arc::strong_count(lanes) > 1);
        for job in follow_routes(&service, &relayed) {
            let lanes = lanes_by_relay.entry(job.route.relay).or_default().clone();
            running.push(job.run(lanes));
        }
        let working = async {
            while running.next().await.is_some() {}
            std::future::pending::<()>().await;
        };
        tokio::select! {
            // The jobs come last, so that none goes on with a route from before a removal.
            biased;
            Ok(()) = account_changes.changed() => {}
            Ok(()) = plan_changes.changed() => {}
            Ok(()) = link_changes.changed() => {}
            () = service.deposits.due.notified() => {}
            () = working => {}
        }
    }
}

fn relayed_rooms(account: &Account) -> BTreeSet<Topic> {
    let mut relayed = BTreeSet::new();
    for entry in account.rooms.iter() {
        if address_of(account, entry.topic()).is_some() {
            relayed.insert(entry.topic());
        }
    }
    relayed
}

/// Cancels the jobs whose route has changed, and returns those that are due.
fn follow_routes(service: &Arc<FileService>, relayed: &BTreeSet<Topic>) -> Vec<DepositJob> {
    let mut jobs = Vec::new();
    let mut rooms = lock(&service.deposits.rooms);
    for (room, mut deposits) in std::mem::take(&mut *rooms) {
        let is_in_use = relayed.contains(&room) && service.slot(&room).is_some();
        if !is_in_use {
            service.tell_of_lines(room, &deposits.lines());
            continue;
        }
        match Route::of(&service.shared, room) {
            Some(route) => {
                let changed = deposits.set_route(&route);
                service.tell_of_lines(room, &changed);
                jobs.extend(begin_jobs(service, room, route, &mut deposits));
            }
            // The account has changed again, so another call follows.
            None => deposits.reset(),
        }
        rooms.insert(room, deposits);
    }
    jobs
}

fn begin_jobs(service: &Arc<FileService>, room: Topic, route: Route, deposits: &mut RoomDeposits) -> Vec<DepositJob> {
    let Some(terms) = route.terms else { return Vec::new() };
    let route = Arc::new(route);
    let mut jobs = Vec::new();
    for (file, stop) in deposits.begin_due_jobs() {
        jobs.push(DepositJob { service: service.clone(), room, route: route.clone(), terms, file, stop });
    }
    jobs
}

/// Reads again which files are to be deposited, after a change in one part of a room.
pub(in crate::files) async fn list_files(service: &FileService, part: Topic) -> Result<(), FileError> {
    let Some(part) = service.slot(&part) else { return Ok(()) };
    let Some(room) = relayed_room(&service.shared, &part) else { return Ok(()) };
    let Some(slot) = service.slot(&room) else { return Ok(()) };

    let since = Timestamp::from_millis(now_ms().saturating_sub(MAX_AGE.as_secs() * 1000));
    let recent = service.stored_in_parts(&slot, Selection::OwnSince(since)).await?;
    let keys: BTreeSet<Key> = recent.iter().map(|found| found.stored.file.key).collect();
    let hidden = HiddenLines::in_slot(&slot, &service.shared, &keys).await.map_err(RoomError::from)?;
    let mut files = Vec::new();
    for found in &recent {
        let file = &found.stored.file;
        let is_shown = !found.stored.is_deleted && !hidden.contains(file.key);
        if is_shown && service.state(&slot, file) == FileState::Held {
            files.push(own_file(service, &slot, found));
        }
    }
    service.deposits.set_files(room, files);
    Ok(())
}

fn own_file(service: &FileService, slot: &Slot, found: &FileInPart) -> OwnFile {
    let lineage = &slot.access.lineage;
    let earlier = lineage.earlier.iter().find(|earlier| found.earlier.as_ref() == Some(&earlier.name));
    let lifetime = match earlier {
        Some(earlier) => earlier.full_name.expose().lifetime(),
        None => lineage.lifetime,
    };
    OwnFile {
        line: found.stored.file.key,
        copy: service.copy_id(slot, found.stored.file.content()),
        part: found.part,
        earlier: earlier.map(|earlier| earlier.full_name.topic),
        lifetime,
    }
}

impl FileService {
    /// Tells the deposits that a round of mail has ended, which may have moved lines and rosters.
    pub(crate) fn note_round(&self, round: MailRound) {
        self.deposits.rounds.send_replace(round);
    }

    /// Asks the relay again about these files of the user, and waits for its answers.
    pub(in crate::files) async fn confirm_deposits(&self, room: Topic, lines: &[Key]) {
        let Some(links) = self.shared.network.links() else { return };
        let Some(address) = address_of(&self.shared.account(), room).cloned() else { return };
        let mut link_changes = links.changes();
        let mut reports = self.deposits.reports.subscribe();
        self.deposits.recheck(room, lines);
        let may_answer = || matches!(links.status(&address).state, RelayState::Connecting | RelayState::Connected);
        let answered = async {
            while may_answer() && !self.deposits.have_reported(room, lines) {
                tokio::select! {
                    Ok(()) = reports.changed() => {}
                    Ok(()) = link_changes.changed() => {}
                    else => break,
                }
            }
        };
        // Without an answer, the last one holds.
        let _ = timeout(CONFIRM_WAIT, answered).await;
    }

    /// Gives a new copy the unsent mark, if its sender gets advice on it.
    pub(in crate::files) async fn note_unsent(self: &Arc<Self>, slot: &Slot, id: CopyId) {
        let Some(copy) = self.catalog.get(&id) else { return };
        if !copy.has_unserved() || !self.relay_matters(slot) {
            return;
        }
        if let Err(error) = self.blocking(move |_| copy.add_unsent_mark()).await {
            tracing::warn!(%error, "a file cannot be marked as unsent");
        }
    }

    /// Removes the unsent mark of a copy that a peer or the relay has.
    pub(in crate::files) async fn note_sent(self: &Arc<Self>, id: CopyId) {
        let Some(copy) = self.catalog.get(&id) else { return };
        if let Err(error) = self.blocking(move |_| copy.remove_unsent_mark().map_err(FileError::from)).await {
            tracing::debug!(%error, "a file may stay marked as unsent");
        }
    }

    /// Whether the user may expect a relay to keep the files of this room.
    fn relay_matters(&self, slot: &Slot) -> bool {
        let account = self.shared.account();
        if slot.access.partner().is_some() {
            return !slot.access.is_own_room() && !relayed_rooms(&account).is_empty();
        }
        address_of(&account, slot.access.lineage.topic).is_some()
    }

    /// Returns what the relay has last said about one of the user's files.
    pub(in crate::files) fn deposit_state(&self, slot: &Slot, file: &SharedFile) -> Option<FileDeposit> {
        let is_own = file.author == self.shared.signer.author();
        if !is_own || self.state(slot, file) != FileState::Held || !self.relay_matters(slot) {
            return None;
        }
        if slot.access.partner().is_some() {
            let has_content = file.size > 0;
            return has_content.then(|| NotKept::Conversation.into());
        }
        if age(file.key) >= MAX_AGE {
            return Some(NotKept::TooOld.into());
        }
        Some(self.deposits.state(slot.access.lineage.topic, file.key))
    }

    pub(super) fn report_deposit(&self, job: &DepositJob, state: FileDeposit) {
        let mut rooms = lock(&self.deposits.rooms);
        // A newer job may have the file by now.
        if job.stop.is_cancelled() {
            return;
        }
        let Some(deposits) = rooms.get_mut(&job.room) else { return };
        let may_end_sending = state == FileDeposit::Deposited && deposits.is_depositing();
        let is_news = deposits.report(job.file.line, age(job.file.line), state);
        if may_end_sending && !rooms.values().any(RoomDeposits::is_depositing) {
            // What was sent may have evicted other files, and a relay tells nobody of that.
            for deposits in rooms.values_mut() {
                let lines = deposits.lines();
                deposits.recheck(&lines);
            }
            self.deposits.due.notify_one();
        }
        self.deposits.reports.send_replace(());
        if is_news {
            self.tell_of_lines(job.room, &[job.file.line]);
        }
    }

    fn tell_of_lines(&self, room: Topic, lines: &[Key]) {
        if self.shared.events.has_subscribers()
            && let Some(slot) = self.slot(&room)
        {
            for line in lines {
                slot.line_changed(*line);
            }
        }
    }
}
