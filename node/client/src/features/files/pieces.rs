//! Gets the verified content of a file from the node, piece by piece.
//!
//! Pieces are read from the node's copy on disk. If that fails, or the node has no disk, the node
//! passes them on itself. That takes several times as long, but makes the node repair a damaged copy.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use distchat_node::{CopyOnDisk, CopyReader, FileError, FileState, MAX_READ, SharedFile};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::{TransferProgress, blocking};
use crate::rpc::{Problem, Room};

/// How often the fetch is looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(40);
/// After how long without a holder the user is told. A node that has just started has not met its peers yet.
pub(super) const NO_HOLDER_TIMEOUT: Duration = Duration::from_secs(3);
/// How often a fetch without a holder checks whether the sender is still in the team.
const SENDER_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How many seconds before the expected end of a fetch saving begins. If the program is killed while it saves, a hidden
/// folder stays behind. So saving does not run during the whole fetch, which may take hours.
const HEAD_START_SECONDS: u64 = 10;
/// If saving has run for this long and the end of the fetch is not near, it stops, and begins anew after the fetch.
const LONGEST_HEAD_START: Duration = Duration::from_secs(6 * HEAD_START_SECONDS);
/// A smaller file is saved in no time, and only after its fetch.
const MIN_SIZE_TO_SAVE_EARLY: u64 = 32 << 20;
/// The length of all pieces but the last.
const PIECE_LENGTH: u64 = MAX_READ as u64;
/// How many pieces are read before the fetch is looked at again.
const PIECES_PER_ROUND: usize = 64;

/// An offset, and the bytes that stand there.
pub(super) type FilePiece = (u64, Vec<u8>);

fn is_last_piece(file: &SharedFile, offset: u64) -> bool {
    offset + PIECE_LENGTH >= file.size
}

/// In which order the receiver can take the pieces.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PieceOrder {
    Any,
    Ascending,
}

/// Why not all pieces were sent.
pub(super) enum SendFailure {
    /// The fetch waits, or has become slow.
    Stalled,
    Failed(Problem),
}

impl From<Problem> for SendFailure {
    fn from(problem: Problem) -> Self {
        Self::Failed(problem)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FetchStage {
    /// Nothing arrives at the moment.
    Stalled,
    GoesOn,
    /// The end is expected within [`HEAD_START_SECONDS`].
    EndsSoon,
    /// The node has the whole file.
    Held,
}

pub(super) struct Pieces<'a, P> {
    room: &'a Room,
    file: &'a SharedFile,
    /// Whether the node is asked for a spare copy.
    pub(super) is_spare: bool,
    /// Before this, the file is not reported to have no holder.
    patient_until: Instant,
    next_sender_check: Instant,
    progress: P,
    stage: FetchStage,
    copy: Option<Arc<CopyReader>>,
}

impl<'a, P: FnMut(TransferProgress) -> Result<(), Problem>> Pieces<'a, P> {
    pub(super) fn new(room: &'a Room, file: &'a SharedFile, patient_until: Instant, progress: P) -> Self {
        Self {
            room,
            file,
            is_spare: false,
            patient_until,
            next_sender_check: patient_until,
            progress,
            stage: FetchStage::Stalled,
            copy: None,
        }
    }

    /// Waits until the node holds the file. For a large file with [`PieceOrder::Any`], waits only until it soon will.
    pub(super) async fn fetch(&mut self, order: PieceOrder) -> Result<(), Problem> {
        let saves_early = order == PieceOrder::Any && self.file.size >= MIN_SIZE_TO_SAVE_EARLY;
        self.begin_fetch().await?;
        loop {
            match self.follow_fetch().await? {
                FetchStage::Held => return Ok(()),
                FetchStage::EndsSoon if saves_early => return Ok(()),
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// Sends each piece once, after [`Self::fetch`]. The last one is sent only when the node holds all. Ends early if the
    /// receiver has failed, or has reached the end of an archive.
    pub(super) async fn send(&mut self, to: mpsc::Sender<FilePiece>) -> Result<(), SendFailure> {
        let sent = self.send_during_fetch(&to).await?;
        // Opening the copy takes one request to the node, so it gains nothing for a single piece.
        if self.copy.is_none() && self.file.size > PIECE_LENGTH {
            self.open_copy().await;
        }
        let mut done = sent.len() as u64 * PIECE_LENGTH;
        for offset in (0..self.file.size).step_by(MAX_READ) {
            if sent.contains(&offset) {
                continue;
            }
            let Ok(permit) = to.reserve().await else { break };
            if is_last_piece(self.file, offset) {
                // This fails if the file has been deleted in the room. The open copy would still be readable.
                self.state().await?;
            }
            let bytes = self.read(offset).await?;
            done += bytes.len() as u64;
            permit.send((offset, bytes));
            (self.progress)(TransferProgress::Saving(done))?;
        }
        Ok(())
    }

    /// Sends pieces as they arrive, until the node holds the file. Returns the offsets of those that were sent.
    async fn send_during_fetch(&mut self, to: &mpsc::Sender<FilePiece>) -> Result<BTreeSet<u64>, SendFailure> {
        let mut sent = BTreeSet::new();
        let until = Instant::now() + LONGEST_HEAD_START;
        while self.stage != FetchStage::Held && !to.is_closed() {
            let sent_count = self.send_arrived(to, &mut sent).await;
            let has_caught_up = sent_count < PIECES_PER_ROUND;
            if has_caught_up {
                sleep(POLL_INTERVAL).await;
            }
            match self.follow_fetch().await? {
                FetchStage::Stalled => return Err(SendFailure::Stalled),
                FetchStage::GoesOn if Instant::now() > until => return Err(SendFailure::Stalled),
                _ => {}
            }
        }
        Ok(sent)
    }

    async fn begin_fetch(&mut self) -> Result<(), Problem> {
        let key = self.file.key;
        if self.is_spare { self.room.fetch_spare(key).await } else { self.room.fetch_file(key).await }
    }

    async fn state(&mut self) -> Result<FileState, Problem> {
        let mut statuses = self.room.files_among(vec![self.file.key]).await?;
        let status = statuses.pop().ok_or(FileError::Unknown)?;
        Ok(status.state)
    }

    /// Asks how far the fetch has come, and reports that.
    async fn follow_fetch(&mut self) -> Result<FetchStage, Problem> {
        let state = self.state().await?;
        let left = |done| self.file.size.saturating_sub(done);
        self.stage = match state {
            FileState::Held => FetchStage::Held,
            FileState::Fetching { done, rate } if left(done) < rate.saturating_mul(HEAD_START_SECONDS) => {
                FetchStage::EndsSoon
            }
            FileState::Fetching { .. } => FetchStage::GoesOn,
            _ => FetchStage::Stalled,
        };
        match state {
            FileState::Held => {}
            FileState::Failed { code, message } => return Err(Problem { code, message }),
            // Another process may have taken over the profile, and not know of this fetch.
            FileState::Remote => self.begin_fetch().await?,
            FileState::Waiting { .. } if Instant::now() > self.patient_until => {
                self.check_sender().await?;
                (self.progress)(TransferProgress::NoHolder)?
            }
            FileState::Waiting { .. } => {}
            state => {
                self.patient_until = Instant::now() + NO_HOLDER_TIMEOUT;
                (self.progress)(TransferProgress::Fetching(state))?;
            }
        }
        Ok(self.stage)
    }

    /// In a team's room, reports [`TransferProgress::SenderGone`] if the file's sender is not among the team's members.
    async fn check_sender(&mut self) -> Result<(), Problem> {
        let room = self.room;
        let Some(team) = room.name().team() else { return Ok(()) };
        if Instant::now() < self.next_sender_check {
            return Ok(());
        }
        self.next_sender_check = Instant::now() + SENDER_CHECK_INTERVAL;
        let team = room.client().team(team.to_owned()).await?;
        let is_member = team.members.iter().any(|member| member.person.author == self.file.author);
        if is_member { Ok(()) } else { (self.progress)(TransferProgress::SenderGone) }
    }

    /// Sends pieces that have arrived in the copy. Adds their offsets to `sent`, and returns how many they are.
    async fn send_arrived(&mut self, to: &mpsc::Sender<FilePiece>, sent: &mut BTreeSet<u64>) -> usize {
        let held = self.open_copy().await.map(|copy| copy.held).unwrap_or_default();
        let whole_pieces = held.iter().flat_map(|range| range.start.div_ceil(PIECE_LENGTH)..range.end / PIECE_LENGTH);
        let is_due = |offset: &u64| !is_last_piece(self.file, *offset) && !sent.contains(offset);
        let due: Vec<u64> =
            whole_pieces.map(|number| number * PIECE_LENGTH).filter(is_due).take(PIECES_PER_ROUND).collect();
        let before = sent.len();
        for offset in due {
            let Ok(permit) = to.reserve().await else { break };
            let Some(bytes) = self.read_copy(offset).await else { break };
            permit.send((offset, bytes));
            sent.insert(offset);
        }
        sent.len() - before
    }

    /// Asks the node for its copy, and opens that unless it is open.
    async fn open_copy(&mut self) -> Option<CopyOnDisk> {
        let asked = self.room.file_on_disk(self.file.key).await;
        let copy = match asked {
            Ok(copy) => copy?,
            Err(problem) => {
                tracing::debug!(%problem, "the node does not name its copy");
                return None;
            }
        };
        if self.copy.is_none() {
            let path = copy.path.clone();
            let file = self.file.clone();
            let opened = blocking(move || Ok(CopyReader::open(&path, &file))).await.ok()?;
            match opened {
                Ok(reader) => self.copy = Some(Arc::new(reader)),
                Err(error) => {
                    tracing::debug!(%error, "the node's copy cannot be opened");
                    return None;
                }
            }
        }
        Some(copy)
    }

    /// After a failure the copy is closed, because the node may have begun another one.
    async fn read_copy(&mut self, offset: u64) -> Option<Vec<u8>> {
        let copy = self.copy.take()?;
        let reader = Arc::clone(&copy);
        let Ok(Ok(bytes)) = blocking(move || Ok(reader.read(offset))).await else { return None };
        self.copy = Some(copy);
        Some(bytes)
    }

    /// Reads a piece from the copy, or else through the node. A damaged or missing piece is fetched again.
    async fn read(&mut self, offset: u64) -> Result<Vec<u8>, Problem> {
        loop {
            if let Some(bytes) = self.read_copy(offset).await {
                return Ok(bytes);
            }
            match self.room.read_file(self.file.key, offset).await {
                Err(problem) if [FileError::Damaged.code(), FileError::NotHeld.code()].contains(&problem.code) => {
                    self.patient_until = Instant::now() + NO_HOLDER_TIMEOUT;
                    self.fetch(PieceOrder::Ascending).await?;
                    self.open_copy().await;
                }
                read => return Ok(read?.0),
            }
        }
    }
}
