//! Reading messages from a database's files without SQLite.
//!
//! A message proves itself. It begins with bytes that are rare elsewhere, and contains its room's id and a signature.
//! Since a room only grows, an old copy of a message is as good as the newest. So it does not matter whether a page is
//! in use, free, or part of a log that was checkpointed long ago, nor whether the pages that lead to it are intact.
//!
//! The invariant: every page is searched, and every message in it is taken if it matches the id in its row, or if its
//! signature is right. Either alone is enough: the id may have been changed, and the row may be gone. The rooms' rules
//! are applied later.
//!
//! A *cell* is a row's place in a page, and a *frame* is a copy of a page in the write-ahead log.
//!
//! Of the file format (sqlite.org/fileformat2.html) only cells and their overflow pages are needed, because messages of
//! more than a quarter of a page are not stored in one piece. If a cell cannot be read, messages in one piece are still
//! found.
//!
//! The log may have many copies of an overflow page. Which of them belongs to a row does not follow from their order,
//! because pages of transactions that were rolled back remain after the newest ones. So all copies are tried until
//! one gives a message that can be taken.

use std::{
    collections::{BTreeMap, HashMap},
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    ops::Range,
    path::Path,
};

use distchat_crdt::{Message, RoomId, RoomName, Verifier, Zip215};

use crate::store::schema::{OLD_PAGE, PAGE};

/// The sizes of a log's header, and of the header of each page in it.
pub(super) const LOG_HEADER: u64 = 32;
pub(super) const FRAME_HEADER: usize = 24;
/// The size of the database's header, at the start of its first page.
const FILE_HEADER: usize = 100;
/// Where the page size is in the header of a database, and its low two bytes in that of a log.
const FILE_PAGE_SIZE_AT: u64 = 16;
const LOG_PAGE_SIZE_AT: u64 = 10;
/// The first byte of a message in CBOR, and the two bytes before its author.
const FIRST_BYTE: u8 = 0x8a;
const AUTHOR_HEADER: [u8; 2] = [0x58, 0x20];
const AUTHOR_AT: usize = 36;
/// The maximum length of a message's row.
const MAX_ROW: usize = 32 << 10;
/// Columns of a message's row.
const ID_COLUMN: usize = 2;
const ARRIVED_COLUMN: usize = 7;
const BYTES_COLUMN: usize = 8;
const LATE_COLUMN: usize = 9;
/// Columns of a room's row.
const ROOM_NAME_COLUMN: usize = 1;
const ROOM_ID_COLUMN: usize = 2;

/// Something that was found in the files.
pub(super) enum Carved {
    Message {
        message: Box<Message>,
        /// When the message arrived, and whether it was late. `None` if its row cannot be read.
        row: Option<(i64, bool)>,
    },
    Room(RoomName),
    /// A row with a damaged message, or a part of the files that the disk did not return.
    Damaged,
}

/// Takes what is found. An error ends the search.
type Take<'a, E> = dyn FnMut(Carved) -> Result<(), E> + 'a;

/// Searches all pages of a database's file and of its log, except for those that the disk does not return.
///
/// # Errors
/// If more than half of the pages cannot be read, or the file cannot be opened.
pub(super) fn carve<E: From<io::Error>>(path: &Path, log: &Path, take: &mut Take<'_, E>) -> Result<(), E> {
    let mut pages = Pages::open(path, log)?;
    for nth in 0..pages.count {
        let page = pages.at(nth);
        scan(&mut pages, &page, nth + 1, take)?;
    }
    let frames = scan_log(&mut pages, 0, take)?;
    let count = pages.count + frames;
    let mut lost = pages.file.lost;
    lost.extend(pages.log.into_iter().flat_map(|log| log.file.lost));
    if lost.len() as u64 > count / 2
        && let Some((_, error)) = lost.pop_first()
    {
        // The disk is to blame, not the file.
        return Err(error.into());
    }
    for _ in 0..lost.len() {
        take(Carved::Damaged)?;
    }
    Ok(())
}

/// Searches only those pages of the log that come after the first `skipped` ones.
///
/// # Errors
/// If the file or the log cannot be opened.
pub(super) fn carve_log<E: From<io::Error>>(
    path: &Path,
    log: &Path,
    skipped: u64,
    take: &mut Take<'_, E>,
) -> Result<(), E> {
    scan_log(&mut Pages::open(path, log)?, skipped, take).map(drop)
}

/// A file on a disk that may not return all of it.
struct UnreliableFile {
    file: File,
    length: u64,
    /// The size of its pages. A log may belong to a file with another size.
    page: usize,
    /// The errors, by the offset of what could not be read.
    lost: BTreeMap<u64, io::Error>,
}

impl UnreliableFile {
    /// The page size is in the two bytes at `size_at`. The first page is at `first`, and `gap` bytes are between two pages.
    fn of(file: File, size_at: u64, first: u64, gap: usize) -> io::Result<Self> {
        let mut disk = Self { length: file.metadata()?.len(), file, page: PAGE, lost: BTreeMap::new() };
        let stated = be16(&disk.read(size_at, 2), 0).filter(|size| [PAGE, OLD_PAGE].contains(size));
        disk.page = stated.unwrap_or_else(|| {
            // The header is damaged. Count the page headers that are found in steps of each size. If the pages are small,
            // the small steps find twice as many. Otherwise both find about the same number.
            let [small, large] = [PAGE, OLD_PAGE].map(|size| {
                (first..disk.length)
                    .step_by(size + gap)
                    .filter(|at| begins_page(&disk.read(*at, LEAF_HEADER), size))
                    .count()
            });
            let finds_clearly_more = small > large + large / 8;
            if finds_clearly_more { PAGE } else { OLD_PAGE }
        });
        // Losses are counted when whole pages are read.
        disk.lost.clear();
        Ok(disk)
    }

    /// Reads `length` bytes. Whatever the disk does not return, or is past the end of the file, is zero.
    fn read(&mut self, offset: u64, length: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(length);
        let begun = self.file.seek(SeekFrom::Start(offset));
        let read = begun.and_then(|_| self.file.by_ref().take(length as u64).read_to_end(&mut bytes));
        if let Err(error) = read {
            tracing::warn!(offset, %error, "part of the history cannot be read");
            self.lost.insert(offset, error);
            bytes.clear();
        }
        bytes.resize(length, 0);
        bytes
    }
}

/// The pages of a database's file and of its log.
struct Pages {
    file: UnreliableFile,
    /// How many pages the file has.
    count: u64,
    log: Option<Log>,
    verifier: Zip215,
}

struct Log {
    file: UnreliableFile,
    frames: u64,
    /// The frames with the copies of each page.
    copies: HashMap<u32, Vec<u64>>,
}

impl Log {
    fn read(file: File) -> io::Result<Self> {
        let file = UnreliableFile::of(file, LOG_PAGE_SIZE_AT, LOG_HEADER + FRAME_HEADER as u64, FRAME_HEADER)?;
        let frames = file.length.saturating_sub(LOG_HEADER) / (FRAME_HEADER + file.page) as u64;
        let mut log = Self { file, frames, copies: HashMap::new() };
        for n in 0..frames {
            let (no, _) = log.frame(n);
            log.copies.entry(no).or_default().push(n);
        }
        Ok(log)
    }

    /// Returns the number and the content of the page in a frame.
    fn frame(&mut self, n: u64) -> (u32, Vec<u8>) {
        let length = FRAME_HEADER + self.file.page;
        let mut frame = self.file.read(LOG_HEADER + n * length as u64, length);
        let page = frame.split_off(FRAME_HEADER);
        (be32(&frame, 0).unwrap_or(0), page)
    }
}

impl Pages {
    /// The log may not exist.
    fn open(path: &Path, log: &Path) -> io::Result<Self> {
        let file = UnreliableFile::of(File::open(path)?, FILE_PAGE_SIZE_AT, 0, 0)?;
        let count = file.length.div_ceil(file.page as u64);
        let log = File::open(log).ok().map(Log::read).transpose()?;
        Ok(Self { file, count, log, verifier: Zip215::new(rand::random()) })
    }

    fn is_signed(&self, message: &Message) -> bool {
        self.verifier.verify(&message.author(), &message.signed_bytes(), &message.signature())
    }

    fn at(&mut self, nth: u64) -> Vec<u8> {
        self.file.read(nth * self.file.page as u64, self.file.page)
    }

    /// Returns the `nth` copy of a page. Those in the log come first, beginning with the newest, then the one in the
    /// file.
    fn copy(&mut self, no: u32, nth: usize) -> Option<Vec<u8>> {
        // SQLite numbers pages from 1.
        let index_in_file = u64::from(no.checked_sub(1)?);
        let mut copies_in_log = 0;
        if let Some(log) = &mut self.log {
            let frames = log.copies.get(&no).map_or(&[][..], Vec::as_slice);
            if let Some(frame) = frames.iter().rev().nth(nth).copied() {
                let (_, page) = log.frame(frame);
                return Some(page);
            }
            copies_in_log = frames.len();
        }
        let is_in_file = nth == copies_in_log && index_in_file < self.count;
        if is_in_file { Some(self.at(index_in_file)) } else { None }
    }
}

/// Searches the pages of the log after the first `skipped` ones. Returns how many pages the log has.
fn scan_log<E>(pages: &mut Pages, skipped: u64, take: &mut Take<'_, E>) -> Result<u64, E> {
    let frames = pages.log.as_ref().map_or(0, |log| log.frames);
    for frame in skipped..frames {
        let Some(log) = &mut pages.log else { break };
        let (no, page) = log.frame(frame);
        scan(pages, &page, u64::from(no), take)?;
    }
    Ok(frames)
}

/// Searches a page. SQLite numbers them from 1.
fn scan<E>(pages: &mut Pages, page: &[u8], page_no: u64, take: &mut Take<'_, E>) -> Result<(), E> {
    let header_at = if page_no == 1 { FILE_HEADER } else { 0 };
    // Such a page may have rows of the table `room`. The rows of `message` are in index pages.
    if page.get(header_at) == Some(&TABLE_LEAF) {
        for cell in cells(page, header_at) {
            if let Some(name) = page.get(cell..).and_then(room) {
                take(Carved::Room(name))?;
            }
        }
        return Ok(());
    }
    let mut from = 0;
    while let Some(at) = next_message(page, from) {
        if let Some(found) = in_cell(pages, page, header_at, at) {
            take(found)?;
        } else if let Ok((message, _)) = Message::decode_first(page.get(at..).unwrap_or_default())
            && pages.is_signed(&message)
        {
            take(Carved::Message { message: Box::new(message), row: None })?;
        }
        from = at + 1;
    }
    Ok(())
}

/// Finds where the next message may begin.
fn next_message(page: &[u8], from: usize) -> Option<usize> {
    let mut at = from;
    loop {
        at += page.get(at..)?.iter().position(|byte| *byte == FIRST_BYTE)?;
        let rest = page.get(at..)?;
        if Message::may_begin(rest) && rest.get(AUTHOR_AT..AUTHOR_AT + 2) == Some(&AUTHOR_HEADER) {
            return Some(at);
        }
        at += 1;
    }
}

/// The first byte of a page's header. SQLite stores a table without row ids, such as that of messages, as an index.
const INDEX_INTERIOR: u8 = 0x02;
const INDEX_LEAF: u8 = 0x0a;
const TABLE_LEAF: u8 = 0x0d;
/// Where a page's header has the number of its cells, and the offset at which they begin.
const CELL_COUNT_AT: usize = 3;
const CONTENT_START_AT: usize = 5;
/// The sizes of a page's header. It is followed by the offset of each cell.
const LEAF_HEADER: usize = 8;
const INTERIOR_HEADER: usize = 12;
const CELL_OFFSET_LEN: usize = 2;

/// Whether these bytes could be the header of a page with rows: its cells begin after their offsets, and within the page.
fn begins_page(bytes: &[u8], size: usize) -> bool {
    let count = be16(bytes, CELL_COUNT_AT).unwrap_or(0);
    let content = be16(bytes, CONTENT_START_AT).unwrap_or(0);
    matches!(bytes, [INDEX_INTERIOR | INDEX_LEAF | TABLE_LEAF, ..])
        && (LEAF_HEADER + CELL_OFFSET_LEN * count..=size).contains(&content)
}

/// Returns the offsets of a page's cells.
fn cells(page: &[u8], header_at: usize) -> impl Iterator<Item = usize> + '_ {
    let count = be16(page, header_at + CELL_COUNT_AT).unwrap_or(0);
    let pointers = header_at + if page.get(header_at) == Some(&INDEX_INTERIOR) { INTERIOR_HEADER } else { LEAF_HEADER };
    (0..count).filter_map(move |n| be16(page, pointers + CELL_OFFSET_LEN * n))
}

/// Reads the message that begins at `at` through the row that it is in. Returns `None` if that is not possible.
fn in_cell(pages: &mut Pages, page: &[u8], header_at: usize, at: usize) -> Option<Carved> {
    let child_pointer_len = match *page.get(header_at)? {
        INDEX_LEAF => 0,
        INDEX_INTERIOR => 4,
        _ => return None,
    };
    let cell = cells(page, header_at).filter(|cell| *cell <= at).max()?;
    let (length, begin) = varint(page, cell + child_pointer_len)?;
    let length = usize::try_from(length).ok()?;
    let local = bytes_in_cell(length, page.len());
    if length > MAX_ROW || at >= begin + local {
        return None;
    }
    in_row(pages, page.get(begin..begin + local)?, length, be32(page, begin + local).unwrap_or(0))
}

/// Reads the message in a row of this length. `row` is its first part, and the rest begins on the page `next`.
fn in_row(pages: &mut Pages, row: &[u8], length: usize, next: u32) -> Option<Carved> {
    if let Some(row) = row.get(..length) {
        return message(pages, row);
    }
    let mut found = None;
    let mut nth = 0;
    while !matches!(found, Some(Carved::Message { .. }))
        && let Some(page) = pages.copy(next, nth)
    {
        // An overflow page begins with the number of the next one.
        let (following, rest) = page.split_first_chunk::<4>()?;
        found = in_row(pages, &[row, rest].concat(), length, u32::from_be_bytes(*following)).or(found);
        nth += 1;
    }
    found
}

/// Reads the message in a whole row.
fn message(pages: &Pages, row: &[u8]) -> Option<Carved> {
    let columns = columns(row)?;
    let bytes = columns.get(BYTES_COLUMN)?.bytes(row)?;
    if !Message::may_begin(bytes) {
        return None;
    }
    let id = columns.get(ID_COLUMN)?.bytes(row);
    let is_whole = |message: &Message| id == Some(&message.id().0) || pages.is_signed(message);
    let Some(message) = Message::decode(bytes).ok().filter(is_whole) else { return Some(Carved::Damaged) };
    let arrived = columns.get(ARRIVED_COLUMN).and_then(|column| column.integer(row));
    let late = columns.get(LATE_COLUMN).and_then(|column| column.integer(row)) == Some(1);
    Some(Carved::Message { message: Box::new(message), row: arrived.map(|arrived| (arrived, late)) })
}

/// Reads the name in a room's row. Returns `None` if the row's id is not that of the name.
fn room(cell: &[u8]) -> Option<RoomName> {
    let (length, at) = varint(cell, 0)?;
    let (_row_id, at) = varint(cell, at)?;
    let length = usize::try_from(length).ok()?;
    let end = at.checked_add(length)?;
    let row = cell.get(at..end)?;
    let columns = columns(row)?;
    let text = std::str::from_utf8(columns.get(ROOM_NAME_COLUMN)?.bytes(row)?).ok()?;
    let name = RoomName::parse(text).ok().filter(|name| name.as_str() == text)?;
    let id = columns.get(ROOM_ID_COLUMN)?.bytes(row)?;
    (id == RoomId::of(&name).0).then_some(name)
}

/// Returns how many bytes of a row of this length are in its cell. The rest is in overflow pages.
fn bytes_in_cell(length: usize, page: usize) -> usize {
    // The formulas are those of SQLite's file format for the pages of an index.
    let most = (page - 12) * 64 / 255 - 23;
    let least = (page - 12) * 32 / 255 - 23;
    if length <= most {
        return length;
    }
    let rest = least + (length - least) % (page - 4);
    if rest <= most { rest } else { least }
}

/// A column of a row in SQLite's record format.
struct Column {
    serial_type: u64,
    /// Where the value is in the row.
    range: Range<usize>,
}

impl Column {
    fn bytes<'a>(&self, row: &'a [u8]) -> Option<&'a [u8]> {
        row.get(self.range.clone())
    }

    fn integer(&self, row: &[u8]) -> Option<i64> {
        integer(self.serial_type, self.bytes(row)?)
    }
}

/// Returns the types of a row's columns, and where their values are.
fn columns(row: &[u8]) -> Option<Vec<Column>> {
    let (header, mut at) = varint(row, 0)?;
    let header = usize::try_from(header).ok().filter(|header| *header <= row.len())?;
    let mut columns = Vec::new();
    let mut value = header;
    while at < header {
        let (serial_type, next) = varint(row, at)?;
        at = next;
        // SQLite's serial types: 0 is null, 1 to 6 are integers, 7 is a float, 8 and 9 are the constants 0 and 1,
        // 10 and 11 are reserved, and the rest are blobs and texts.
        let length = match serial_type {
            0 | 8 | 9 => 0,
            1..=4 => serial_type,
            5 => 6,
            6 | 7 => 8,
            10 | 11 => return None,
            _ => (serial_type - 12) / 2,
        };
        let length = usize::try_from(length).ok()?;
        let end = value.checked_add(length)?;
        columns.push(Column { serial_type, range: value..end });
        value = end;
    }
    Some(columns)
}

fn integer(serial_type: u64, bytes: &[u8]) -> Option<i64> {
    match serial_type {
        8 => Some(0),
        9 => Some(1),
        1..=6 => {
            let sign = if bytes.first()? & 0x80 == 0 { 0 } else { -1 };
            Some(bytes.iter().fold(sign, |value, byte| value << 8 | i64::from(*byte)))
        }
        _ => None,
    }
}

/// Reads SQLite's variable-length integer at `at`. Also returns where it ends.
fn varint(bytes: &[u8], at: usize) -> Option<(u64, usize)> {
    let mut value = 0;
    for n in 0..8 {
        let byte = *bytes.get(at + n)?;
        value = value << 7 | u64::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            return Some((value, at + n + 1));
        }
    }
    Some((value << 8 | u64::from(*bytes.get(at + 8)?), at + 9))
}

fn be16(bytes: &[u8], at: usize) -> Option<usize> {
    Some(usize::from(u16::from_be_bytes(*bytes.get(at..)?.first_chunk()?)))
}

pub(super) fn be32(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(at..)?.first_chunk()?))
}
