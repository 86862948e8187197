//! The task that deposits the user's files, and what the rest of the node tells it and asks it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use distchat_crdt::{Key, Timestamp, Topic, team::TeamId};
use futures::{StreamExt, stream::FuturesUnordered};
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

use super::{
    MAX_AGE, is_too_old,
    job::{DepositJob, Lanes},
    reason::NotKept,
    route::{Route, address_of, relayed_room},
    table::{OwnFile, RoomDeposits},
};
use crate::{
    account::Account,
    files::{FileInPart, FileService, lock},
    model::{
        error::RoomError,
        file::{FileDeposit, FileError, FileState, SharedFile},
    },
    room::{FileChange, HiddenLines, Slot},
    store::Selection,
    util::time::now_ms,
};

/// A relay tells nobody of an eviction. So it is asked again when a line is read, if its last answer is this old.
const LINE_TRUST: Duration = Duration::from_secs(60);
/// The same for a list of files. It is about a round trip, so a new answer would be no fresher.
const LIST_TRUST: Duration = Duration::from_millis(50);
/// How long a list of files waits for the relay's answers.
const LIST_WAIT: Duration = Duration::from_secs(1);

/// For each team whose roster is fetched to the end: the id of the mailbox, and the version of the team's tag at that time.
pub(crate) type FetchedRosters = BTreeMap<TeamId, (u64, Option<u64>)>;

#[derive(Default)]
pub(in crate::files) struct Deposits {
    /// The open rooms that have a relay, and files for it.
    rooms: Mutex<BTreeMap<Topic, RoomDeposits>>,
    /// Wakes the task.
    due: Notify,
    /// Changes after each round of mail.
    rounds: watch::Sender<FetchedRosters>,
    /// Changes when a job reports.
    reports: watch::Sender<()>,
}

impl Deposits {
    pub(super) fn rounds(&self) -> watch::Receiver<FetchedRosters> {
        self.rounds.subscribe()
    }

    /// Asks the relay whether it still has the user's files among these lines.
    pub(in crate::files) async fn confirm(&self, room: Topic, lines: &[Key]) {
        let mut reports = self.reports.subscribe();
        for line in lines {
            self.recheck(room, *line, LIST_TRUST);
        }
        let answered = async {
            while self.awaits_answer(room, lines) {
                let Ok(()) = reports.changed().await else { break };
            }
        };
        // Without an answer, the last one holds.
        let _ = timeout(LIST_WAIT, answered).await;
    }

    fn awaits_answer(&self, room: Topic, lines: &[Key]) -> bool {
        lock(&self.rooms).get(&room).is_some_and(|deposits| deposits.awaits_answer(lines))
    }

    fn recheck(&self, room: Topic, line: Key, trust: Duration) {
        let mut rooms = lock(&self.rooms);
        let Some(deposits) = rooms.get_mut(&room) else { return };
        let is_due = deposits.recheck(Instant::now(), line, trust);
        if is_due {
            self.due.notify_one();
        }
    }

    fn state(&self, room: Topic, line: Key) -> FileDeposit {
        let rooms = lock(&self.rooms);
        let deposits = rooms.get(&room);
        if is_too_old(line, deposits.map_or(MAX_AGE, RoomDeposits::keep)) {
            return NotKept::TooOld.into();
        }
        // A new line is shown before its file is listed here.
        deposits.and_then(|deposits| deposits.state(line)).unwrap_or(FileDeposit::Waiting)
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
    let lanes = Lanes::default();
    let mut running = FuturesUnordered::new();
    loop {
        let before = std::mem::replace(&mut relayed, relayed_rooms(&service.shared.account()));
        for room in relayed.difference(&before) {
            service.shared.changed_files.mark(*room, FileChange::Shared);
        }
        for job in follow_routes(&service, &relayed) {
            running.push(job.run(&lanes));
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
    pub(crate) fn note_round(&self, rosters: FetchedRosters) {
        self.deposits.rounds.send_replace(rosters);
    }

    /// Returns whether the relay has one of the user's files. If that was last confirmed long ago, the relay is asked again.
    pub(crate) fn check_deposit(&self, slot: &Slot, file: &SharedFile) -> Option<FileDeposit> {
        let is_own = file.author == self.shared.signer.author();
        if !is_own || self.state(slot, file) != FileState::Held {
            return None;
        }
        let account = self.shared.account();
        if slot.access.partner().is_some() {
            let uses_relays = !relayed_rooms(&account).is_empty();
            let matters = uses_relays && file.size > 0 && !slot.access.is_own_room();
            return matters.then(|| NotKept::Conversation.into());
        }
        let room = slot.access.lineage.topic;
        address_of(&account, room)?;
        self.deposits.recheck(room, file.key, LINE_TRUST);
        Some(self.deposits.state(room, file.key))
    }

    pub(super) fn report_deposit(&self, job: &DepositJob, state: FileDeposit) {
        let mut rooms = lock(&self.deposits.rooms);
        // A newer job may have the file by now.
        if job.stop.is_cancelled() {
            return;
        }
        let Some(deposits) = rooms.get_mut(&job.room) else { return };
        let is_news = deposits.report(Instant::now(), job.file.line, state);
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
