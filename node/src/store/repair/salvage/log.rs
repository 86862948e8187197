//! Telling whether a database's write-ahead log was changed.
//!
//! SQLite reads a log up to the first wrong checksum, because that is where a log ends if the process was killed or the
//! power failed while it was written. A changed byte has the same effect: everything committed after it is lost, and
//! SQLite does not report it.
//!
//! The two cases can be told apart. The invariant: a transaction is written only once the one before it is on disk, and
//! its checksums continue those of that one. So if a transaction continues a broken one, the broken one was complete
//! once, and the log was changed. Only for the last transaction this cannot be known. But if the power fails, whole pages
//! of it are usually missing, or several are torn. Damage is in one place.
//!
//! A transaction that was rolled back, because the disk was full or failed, leaves its pages past the end of the log.
//! The next transactions overwrite them from the beginning. Its remaining pages still belong to this log, but continue
//! checksums that were overwritten. So they do not show that anything was complete.
//!
//! The format is that of sqlite.org/fileformat2.html, "The Write-Ahead Log".

use std::{
    fs::File,
    io::{self, BufReader, Read},
    ops::Range,
    path::Path,
};

use super::carve::{FRAME_HEADER, LOG_HEADER, be32};
use crate::store::schema::{OLD_PAGE, PAGE};

/// The first word of a log with little-endian checksums. With big-endian ones, it is one more.
const MAGIC: u32 = 0x377f_0682;
const VERSION: u32 = 3_007_000;

// The fields of the log's header. The salts tell this log from earlier ones in the same file.
const VERSION_AT: usize = 4;
const PAGE_SIZE_AT: usize = 8;
const LOG_SALTS: Range<usize> = 16..24;
const LOG_CHECKSUM_AT: usize = 24;

// The fields of the header of a *frame*, which holds one page. The end mark is zero except in a transaction's last frame.
const PAGE_NUMBER: Range<usize> = 0..4;
const END_MARK: Range<usize> = 4..8;
const FRAME_SALTS: Range<usize> = 8..16;
const FRAME_CHECKSUM_AT: usize = 16;

/// The state of a log.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::store) enum LogState {
    /// All checksums are right, or the log ends in a transaction that never completely reached the disk.
    Sound,
    /// All pages of the last transaction are there, but a checksum is wrong. Either the power failed while they were
    /// written, and the transaction was never acknowledged, or the log was changed later.
    Doubtful {
        /// How many pages come before the transactions that SQLite drops.
        sound: u64,
        /// Whether only one place of the first of them is wrong, as if the log was changed later.
        in_one_place: bool,
    },
    /// The log was changed, and complete transactions cannot be read any more.
    Changed(String),
}

/// How many pages damage in one place affects at most. If it covers the end of a page and the header of the next one, the
/// checksum of a third one is wrong as well.
const MAX_PAGES_IN_ONE_PLACE: u64 = 3;

/// A frame counts as left over from an earlier log if its first salt is smaller than this log's by at most this.
const MAX_LOG_AGE: u32 = 1 << 20;

/// The first transaction with a wrong checksum, as far as it has been read.
struct BrokenTransaction {
    /// The first and the last of its pages that do not continue the checksum of the page before.
    first_wrong: u64,
    last_wrong: u64,
    lacks_page: bool,
    has_ended: bool,
}

/// Checks a log. A log that does not exist is sound.
///
/// # Errors
/// If the log exists and cannot be read.
pub(in crate::store) fn state(log: &Path) -> io::Result<LogState> {
    let file = match File::open(log) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(LogState::Sound),
        file => file?,
    };
    let length = file.metadata()?.len().saturating_sub(LOG_HEADER);
    if length < (FRAME_HEADER + PAGE) as u64 {
        return Ok(LogState::Sound);
    }
    let mut file = BufReader::with_capacity(FRAME_HEADER + OLD_PAGE, file);
    let mut header = [0; LOG_HEADER as usize];
    file.read_exact(&mut header)?;
    let page = [PAGE, OLD_PAGE].into_iter().find(|page| be32(&header, PAGE_SIZE_AT) == Some(*page as u32));
    let header_changed = || Ok(LogState::Changed("the header of its log was changed".to_owned()));
    let Some(page) = page else { return header_changed() };
    let Some((sums, begin)) = Checksums::of(&header) else { return header_changed() };

    let changed = |number: u64| Ok(LogState::Changed(format!("page {number} of its log was changed")));
    // The checksum up to the previous page: as stored there, and as computed. They differ if that page was changed.
    let mut previous_stored = begin;
    let mut previous_computed = begin;
    let mut broken: Option<BrokenTransaction> = None;
    // Whether the previous page has ended the broken transaction, or a later one.
    let mut follows_end = false;
    // The last page before the broken transaction.
    let mut sound = 0;

    let mut frame = vec![0; FRAME_HEADER + page];
    for number in 1..=length / frame.len() as u64 {
        file.read_exact(&mut frame)?;
        let stored = sum_at(&frame, FRAME_CHECKSUM_AT);
        let computed = sums.after(previous_stored, &frame);
        let was_previous_changed = previous_stored != previous_computed;
        let continues = stored == computed || (was_previous_changed && stored == sums.after(previous_computed, &frame));
        let sum_before = previous_stored;
        previous_stored = stored;
        previous_computed = computed;

        // A page with other salts than the log's header is left over from an earlier log, which this one is overwriting.
        let is_of_this_log = frame[FRAME_SALTS] == header[LOG_SALTS];
        let is_end = is_of_this_log && frame[END_MARK] != [0; 4];
        if broken.is_none() {
            if continues && is_of_this_log {
                if is_end {
                    sound = number;
                }
                continue;
            }
            // The checksum does not cover the salts. A page that really is of an earlier log would not continue it.
            let has_changed_salts = continues && !is_of_this_log;
            let has_lost_end_mark = is_of_this_log && !is_end && sums.was_end(sum_before, &frame);
            if has_changed_salts || has_lost_end_mark {
                return changed(number);
            }
        }

        let transaction = broken.get_or_insert(BrokenTransaction {
            first_wrong: number,
            last_wrong: number,
            lacks_page: false,
            has_ended: false,
        });
        // A later transaction builds on the broken one, which therefore was complete once.
        if follows_end && continues {
            return changed(transaction.first_wrong);
        }
        if !transaction.has_ended {
            if !continues {
                transaction.last_wrong = number;
            }
            transaction.lacks_page |= !is_of_this_log && is_older(&frame, &header);
            transaction.has_ended = is_end;
        }
        follows_end = is_end;
    }
    Ok(match broken {
        Some(BrokenTransaction { first_wrong, last_wrong, lacks_page: false, has_ended: true }) => {
            LogState::Doubtful { sound, in_one_place: last_wrong - first_wrong < MAX_PAGES_IN_ONE_PLACE }
        }
        _ => LogState::Sound,
    })
}

/// Whether a frame still has what was there before this log: zeros, or a page of an earlier log. The first salt grows by
/// one with each log, so that of an earlier log is a little smaller. Any other value means that the header was changed.
fn is_older(frame: &[u8], header: &[u8]) -> bool {
    let age = be32(header, LOG_SALTS.start).unwrap_or(0).wrapping_sub(be32(frame, FRAME_SALTS.start).unwrap_or(0));
    frame[..FRAME_HEADER] == [0; FRAME_HEADER] || (1..=MAX_LOG_AGE).contains(&age)
}

/// Computes the checksums of a log. Each covers everything before it.
struct Checksums {
    word: fn([u8; 4]) -> u32,
}

impl Checksums {
    /// Also returns the checksum of the log's header. Returns `None` if this is not the header of one of our logs.
    fn of(header: &[u8]) -> Option<(Self, [u32; 2])> {
        let is_big_endian = be32(header, 0)?.checked_sub(MAGIC)?;
        let word = match is_big_endian {
            0 => u32::from_le_bytes,
            1 => u32::from_be_bytes,
            _ => return None,
        };
        let sums = Self { word };
        let sum = sums.add([0; 2], header.get(..LOG_CHECKSUM_AT)?);
        let is_ours = be32(header, VERSION_AT)? == VERSION;
        (is_ours && sum == sum_at(header, LOG_CHECKSUM_AT)).then_some((sums, sum))
    }

    /// Returns the checksum up to and including a page, given the one before it.
    fn after(&self, before: [u32; 2], frame: &[u8]) -> [u32; 2] {
        self.add(self.add(before, &frame[..END_MARK.end]), &frame[FRAME_HEADER..])
    }

    /// Whether the frame's checksum would be right if one bit of its end mark were set. The mark is the number of pages in
    /// the database. If that is a power of two, one lost bit makes it zero, and the log looks as if it was cut off.
    fn was_end(&self, before: [u32; 2], frame: &[u8]) -> bool {
        (0..32).any(|bit| {
            let head = [&frame[PAGE_NUMBER], &(1_u32 << bit).to_be_bytes()].concat();
            self.add(self.add(before, &head), &frame[FRAME_HEADER..]) == sum_at(frame, FRAME_CHECKSUM_AT)
        })
    }

    fn add(&self, [mut first, mut second]: [u32; 2], bytes: &[u8]) -> [u32; 2] {
        for [a, b, c, d, e, f, g, h] in bytes.as_chunks::<8>().0 {
            first = first.wrapping_add((self.word)([*a, *b, *c, *d])).wrapping_add(second);
            second = second.wrapping_add((self.word)([*e, *f, *g, *h])).wrapping_add(first);
        }
        [first, second]
    }
}

/// Reads the checksum that is stored at `at`.
fn sum_at(bytes: &[u8], at: usize) -> [u32; 2] {
    [at, at + 4].map(|at| be32(bytes, at).unwrap_or(0))
}
