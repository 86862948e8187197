//! What is known about the deposits of one room, and which of them need a job. It does no I/O.

use std::{collections::BTreeMap, mem::discriminant, time::Duration};

use distchat_crdt::{Key, Topic, private::Lifetime};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{
    MAX_AGE,
    reason::NotKept,
    route::{Route, Terms},
};
use crate::{files::copy::CopyId, model::file::FileDeposit};

/// A recent file of the user, whose content is here.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct OwnFile {
    pub(super) line: Key,
    pub(super) copy: CopyId,
    /// The part of the room that has the line.
    pub(super) part: Topic,
    /// The earlier room in which it was shared, if any.
    pub(super) earlier: Option<Topic>,
    /// After how long the line disappears.
    pub(super) lifetime: Option<Lifetime>,
}

struct Deposit {
    file: OwnFile,
    state: FileDeposit,
    /// The line's age at the present job's last report.
    reported_at: Option<Duration>,
    /// Dropping it cancels the job. It stays when the job has ended, so `None` means that a job is due.
    job: Option<DropGuard>,
}

impl Deposit {
    fn new(file: OwnFile) -> Self {
        Self { file, state: FileDeposit::Waiting, reported_at: None, job: None }
    }

    fn restart(&mut self) {
        self.job = None;
        self.reported_at = None;
    }
}

#[derive(Default)]
pub(super) struct RoomDeposits {
    deposits: BTreeMap<Key, Deposit>,
    /// The route that the jobs use.
    route: Option<Route>,
    /// The terms of the last welcome, to whose mailbox the states refer.
    last_terms: Option<Terms>,
}

impl RoomDeposits {
    pub(super) fn lines(&self) -> Vec<Key> {
        self.deposits.keys().copied().collect()
    }

    /// `age` is that of the line. A relay counts `keep` from the deposit, so a file does not expire there any sooner than here.
    pub(super) fn state(&self, line: Key, age: Duration) -> Option<FileDeposit> {
        let deposit = self.deposits.get(&line)?;
        let keep = self.last_terms.map_or(MAX_AGE, |terms| terms.keep);
        let has_expired_since = deposit.reported_at.is_some_and(|at| at < keep) && age >= keep;
        if has_expired_since && deposit.state == FileDeposit::Deposited {
            return Some(NotKept::TooOld.into());
        }
        Some(deposit.state.clone())
    }

    pub(super) fn is_depositing(&self) -> bool {
        self.deposits.values().any(|deposit| matches!(deposit.state, FileDeposit::Depositing { .. }))
    }

    /// Adds the new files, and forgets those that are not among `files`.
    pub(super) fn set_files(&mut self, files: Vec<OwnFile>) {
        let mut before = std::mem::take(&mut self.deposits);
        for file in files {
            let known = before.remove(&file.line).filter(|deposit| deposit.file == file);
            self.deposits.insert(file.line, known.unwrap_or_else(|| Deposit::new(file)));
        }
    }

    /// If the route has changed, ends all jobs. Returns the lines whose states no longer hold.
    pub(super) fn set_route(&mut self, route: &Route) -> Vec<Key> {
        if self.route.as_ref() == Some(route) {
            return Vec::new();
        }
        let is_other_relay = self.route.as_ref().is_some_and(|before| before.relay != route.relay);
        let is_wiped = self.last_terms.zip(route.terms).is_some_and(|(before, now)| before.mailbox != now.mailbox);
        if is_other_relay || route.terms.is_some() {
            self.last_terms = route.terms;
        }
        self.route = Some(route.clone());

        let mut changed = Vec::new();
        for (line, deposit) in &mut self.deposits {
            deposit.restart();
            let is_interrupted = matches!(deposit.state, FileDeposit::Depositing { .. });
            let is_outdated = is_other_relay || is_wiped || is_interrupted;
            if is_outdated && deposit.state != FileDeposit::Waiting {
                deposit.state = FileDeposit::Waiting;
                changed.push(*line);
            }
        }
        changed
    }

    /// Cancels all jobs, and makes new ones due.
    pub(super) fn reset(&mut self) {
        for deposit in self.deposits.values_mut() {
            deposit.restart();
        }
    }

    /// Returns the files that need a job, each with what cancels it. The oldest comes first, so that the relay evicts it first.
    pub(super) fn begin_due_jobs(&mut self) -> Vec<(OwnFile, CancellationToken)> {
        let mut due = Vec::new();
        for deposit in self.deposits.values_mut().filter(|deposit| deposit.job.is_none()) {
            let stop = CancellationToken::new();
            deposit.job = Some(stop.clone().drop_guard());
            due.push((deposit.file, stop));
        }
        due
    }

    /// Sets a file's state. Returns whether it is of another kind than before.
    pub(super) fn report(&mut self, line: Key, age: Duration, state: FileDeposit) -> bool {
        let Some(deposit) = self.deposits.get_mut(&line) else { return false };
        deposit.reported_at = Some(age);
        // Without an answer, the last one holds.
        if state == FileDeposit::Waiting && deposit.state == FileDeposit::Deposited {
            return false;
        }
        let is_other_kind = discriminant(&deposit.state) != discriminant(&state);
        deposit.state = state;
        is_other_kind
    }

    /// Makes a job due for each deposited file among these, unless the relay is being asked already.
    pub(super) fn recheck(&mut self, lines: &[Key]) {
        for line in lines {
            let Some(deposit) = self.deposits.get_mut(line) else { continue };
            if deposit.reported_at.is_some() && deposit.state == FileDeposit::Deposited {
                deposit.restart();
            }
        }
    }

    pub(super) fn have_reported(&self, lines: &[Key]) -> bool {
        lines.iter().all(|line| self.deposits.get(line).is_some_and(|deposit| deposit.reported_at.is_some()))
    }
}
