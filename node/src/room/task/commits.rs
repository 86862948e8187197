//! The commits of a room's task on their way to the disk, and the callers that wait for them.
//!
//! The invariant: no answer that depends on a commit is given before that commit is on disk.

use std::collections::VecDeque;

use tokio::sync::watch;

use crate::{room::slot::Reply, store::StoreError};

/// How far the store has come.
#[derive(Clone, Debug, Default)]
pub(super) struct Written {
    pub(super) through: u64,
    pub(super) failed: Option<StoreError>,
}

type Answer = Box<dyn FnOnce() + Send + Sync>;

#[derive(Default)]
pub(super) struct Commits {
    /// The number of the last commit handed to the store.
    last: u64,
    written: watch::Sender<Written>,
    /// Answers that are given once the commit with this number is on disk.
    deferred: VecDeque<(u64, Answer)>,
}

impl Commits {
    pub(super) fn last(&self) -> u64 {
        self.last
    }

    pub(super) fn written(&self) -> Written {
        self.written.borrow().clone()
    }

    pub(super) fn watch(&self) -> watch::Receiver<Written> {
        self.written.subscribe()
    }

    /// Notes that a commit is handed to the store. Returns what the store must call with the result.
    pub(super) fn submit(&mut self, number: u64) -> impl FnOnce(&Result<(), StoreError>) + use<> {
        self.last = number;
        let written = self.written.clone();
        move |result| {
            written.send_modify(|written| match result {
                Ok(()) => written.through = number,
                Err(error) => written.failed = Some(error.clone()),
            });
        }
    }

    /// Answers a caller once [`Self::release`] reaches the last commit so far.
    pub(super) fn defer<T: Send + Sync + 'static>(&mut self, reply: Reply<T>, answer: T) {
        // The caller may have stopped waiting.
        self.deferred.push_back((self.last, Box::new(move || drop(reply.send(Ok(answer))))));
    }

    /// Gives the answers that waited for commits up to this one.
    pub(super) fn release(&mut self, through: u64) {
        while let Some((_, answer)) = self.deferred.pop_front_if(|(commit, _)| *commit <= through) {
            answer();
        }
    }

    pub(super) fn nobody_waits(&self) -> bool {
        self.deferred.is_empty()
    }
}
