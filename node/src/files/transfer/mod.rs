//! Moves one file to or from a relay, in numbered *parts*, of which a [`window`] is under way at a time.
//!
//! A part is a range as a holder would send it, with the hashes that prove it, and then sealed. So each part is verified before it
//! is stored, and a fetch can go on from a peer where the relay left off, or the other way round.
//!
//! A transfer keeps no record of its own: the relay knows how far a deposit has come, and the copy how far a fetch has. So it may
//! be dropped at any time, and the next one resumes.

mod window;

use std::{
    ops::Range,
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::{file::BLOCK, relay::FileSecret};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use thiserror::Error;

pub(super) use self::window::RelayWindows;
use self::window::{Direction, Turn};
use super::{FileService, blob::Blob, copy::FileCopy, ranges};
use crate::{
    model::{error::RoomError, file::FileError},
    net::relay::{
        MAX_FILE_REQUESTS,
        wire::{FileRequest, PART_LEN, Part, Refusal, Request, Response, part_count},
    },
};

const PART_BYTES: u64 = PART_LEN as u64;
const _: () = assert!(PART_BYTES.is_multiple_of(BLOCK));
/// How many parts a transfer has in memory: those under way, and those that wait for the disk.
const MAX_OPEN_PARTS: usize = MAX_FILE_REQUESTS + 8;
/// The pause before a busy relay is asked again, and how often that is done for one request.
const BUSY_PAUSE: Duration = Duration::from_millis(250);
const MAX_BUSY_RETRIES: usize = 20;

/// Why a transfer has stopped. What it has moved so far is kept.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum TransferError {
    /// The link is down, or the response does not fit the request.
    #[error("it does not answer")]
    Silent,
    #[error(transparent)]
    Refused(Refusal),
    /// The relay lacks a part that a fetch needs, or has lost one during a deposit.
    #[error("it does not have the whole file")]
    Incomplete,
    #[error("it has deleted the file to make space")]
    Evicted,
    /// The copy cannot be read or written. [`FileError::WrongBytes`] says that the relay has sent a wrong part.
    #[error(transparent)]
    File(#[from] FileError),
}

/// How much of a file a relay has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AtRelay {
    /// How many bytes are there, from the file's start up to the first gap.
    pub(super) done: u64,
    /// Whether all of it is on the relay's disk.
    pub(super) is_whole: bool,
}

/// One file at one relay.
pub(super) struct RelayFile {
    service: Arc<FileService>,
    relay: PeerId,
    secret: FileSecret,
    size: u64,
}

impl RelayFile {
    pub(super) fn new(service: &Arc<FileService>, relay: PeerId, secret: FileSecret, size: u64) -> Self {
        Self { service: service.clone(), relay, secret, size }
    }

    /// Asks how much the relay has. That takes one round trip.
    pub(super) async fn status(&self) -> Result<AtRelay, TransferError> {
        let response = self.ask(FileRequest::Status).await?;
        if response == Response::Evicted {
            return Err(TransferError::Evicted);
        }
        self.read_status(&response)
    }

    /// Sends what follows the first `done` bytes. Returns once the whole file is on the relay's disk.
    ///
    /// `keep` is in seconds from now. `progress` is told after each part how many bytes the relay has.
    pub(super) async fn deposit(
        &self,
        copy: &Arc<FileCopy>,
        mut done: u64,
        keep: Option<u32>,
        mut progress: impl FnMut(u64),
    ) -> Result<(), TransferError> {
        let begun = Instant::now();
        let mut is_whole = false;
        progress(done);

        let count = part_count(self.size);
        // Only the answer to a part tells when the file is whole, so at least one is sent.
        let first = (done / PART_BYTES).min(count - 1);
        let send = |number: u64, turn: Turn| {
            let passed = u32::try_from(begun.elapsed().as_secs()).unwrap_or(u32::MAX);
            let keep = keep.map(|seconds| seconds.saturating_sub(passed));
            self.deposit_part(copy, number, keep, turn)
        };
        // Answers may overtake each other.
        let note_answer = |answer: AtRelay| {
            done = done.max(answer.done);
            is_whole |= answer.is_whole;
            progress(done);
        };
        self.pipeline(Direction::Up, (first..count).collect(), send, note_answer).await?;
        if is_whole { Ok(()) } else { Err(TransferError::Incomplete) }
    }

    /// Fetches what a copy lacks. The caller has scanned and allocated the copy, and finishes it afterwards.
    ///
    /// `progress` is told after each part how many bytes the copy has.
    pub(super) async fn fetch(&self, copy: &Arc<FileCopy>, mut progress: impl FnMut(u64)) -> Result<(), TransferError> {
        let missing = missing_parts(self.size, &copy.held());
        let receive = |number: u64, turn: Turn| self.fetch_part(copy, number, turn);
        let note_stored = |()| progress(ranges::bytes(&copy.held()));
        self.pipeline(Direction::Down, missing, receive, note_stored).await
    }

    /// Moves these parts, each when the window has room. After a failure, only those under way are finished.
    async fn pipeline<T, F: Future<Output = Result<T, TransferError>>>(
        &self,
        direction: Direction,
        numbers: Vec<u64>,
        move_part: impl Fn(u64, Turn) -> F,
        mut on_moved: impl FnMut(T),
    ) -> Result<(), TransferError> {
        let round_trip = self.round_trip().ok_or(TransferError::Silent)?;
        let window = self.service.relay_windows.get(self.relay, direction, round_trip);
        let mut open = FuturesUnordered::<F>::new();
        let mut begun = 0;
        let mut outcome: Result<(), TransferError> = Ok(());
        loop {
            let may_begin = outcome.is_ok() && begun < numbers.len() && open.len() < MAX_OPEN_PARTS;
            tokio::select! {
                biased;
                turn = window.turn(), if may_begin => {
                    let turn = turn.ok_or(FileError::Room(RoomError::Closed))?;
                    open.push(move_part(numbers[begun], turn));
                    begun += 1;
                }
                Some(result) = open.next() => match result {
                    Ok(moved) => on_moved(moved),
                    Err(error) => outcome = outcome.and(Err(error)),
                },
                else => return outcome,
            }
        }
    }

    async fn deposit_part(
        &self,
        copy: &Arc<FileCopy>,
        number: u64,
        keep: Option<u32>,
        turn: Turn,
    ) -> Result<AtRelay, TransferError> {
        let range = part_range(self.size, number);
        let encoded = self.service.read(copy.clone(), range.clone(), Blob::encode).await?;
        let secret = self.secret;
        let part = self.service.blocking(move |_| seal(&secret, &encoded)).await?;

        let sent = Instant::now();
        let response = self.ask(FileRequest::Deposit { number, keep, part }).await?;
        turn.finish(range.end - range.start, sent.elapsed());
        self.read_status(&response)
    }

    async fn fetch_part(&self, copy: &Arc<FileCopy>, number: u64, turn: Turn) -> Result<(), TransferError> {
        let sent = Instant::now();
        let response = self.ask(FileRequest::Fetch { number }).await?;
        let Response::Part(part) = response else { return Err(TransferError::Silent) };
        let part = part.ok_or(TransferError::Incomplete)?;
        let range = part_range(self.size, number);
        turn.finish(range.end - range.start, sent.elapsed());

        let secret = self.secret;
        let copy = copy.clone();
        self.service.blocking(move |_| store(&copy, &range, &secret, &part)).await?;
        Ok(())
    }

    async fn ask(&self, request: FileRequest) -> Result<Response, TransferError> {
        let request = Request::File { tag: self.secret.tag(), size: self.size, request };
        for _ in 0..MAX_BUSY_RETRIES {
            let response = self.service.shared.network.ask_relay(self.relay, request.clone()).await;
            match response {
                Some(Response::Refused(Refusal::Busy)) => tokio::time::sleep(BUSY_PAUSE).await,
                Some(Response::Refused(refusal)) => return Err(TransferError::Refused(refusal)),
                Some(response) => return Ok(response),
                None => return Err(TransferError::Silent),
            }
        }
        Err(TransferError::Refused(Refusal::Busy))
    }

    fn read_status(&self, response: &Response) -> Result<AtRelay, TransferError> {
        let Response::Stored { parts, whole } = *response else { return Err(TransferError::Silent) };
        let done = parts.saturating_mul(PART_BYTES).min(self.size);
        Ok(AtRelay { done, is_whole: whole })
    }

    /// Returns `None` unless the relay serves this node.
    fn round_trip(&self) -> Option<Duration> {
        let links = self.service.shared.network.links()?.changes();
        links.borrow().get(&self.relay)?.round_trip
    }
}

fn part_range(size: u64, number: u64) -> Range<u64> {
    let start = number * PART_BYTES;
    start..size.min(start + PART_BYTES)
}

fn missing_parts(size: u64, held: &ranges::ByteRanges) -> Vec<u64> {
    (0..part_count(size)).filter(|number| !ranges::covers(held, &part_range(size, *number))).collect()
}

fn seal(secret: &FileSecret, encoded: &[u8]) -> Result<Part, FileError> {
    let part = secret.seal(encoded).and_then(Part::new);
    part.ok_or_else(|| FileError::Io("a part of the file is too long for a relay".to_owned()))
}

/// Opens a part, verifies it against the file's hash, and stores it. Blocks.
fn store(copy: &FileCopy, range: &Range<u64>, secret: &FileSecret, sealed: &[u8]) -> Result<(), FileError> {
    let encoded = secret.open(sealed).ok_or(FileError::WrongBytes)?;
    copy.store(range, &encoded)
}

#[cfg(test)]
mod tests;
