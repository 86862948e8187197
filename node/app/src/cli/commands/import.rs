//! `distchat import`: imports rooms from files.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};

use clap::Args;
use distchat_client::model::report::Report;
use distchat_client::rpc::{Bytes, IMPORT_PAGE, Problem, Room, listed_len};
use distchat_node::bundle::{Part, Reader, Tally, author_of};
use distchat_node::{Code, Imported, RoomName};
use tokio::sync::mpsc;

use super::Context;
use super::conversion::{Conversion, Sampled};
use super::progress::ProgressDisplay;

/// How many pages may wait to be imported.
const MAX_QUEUED_PAGES: usize = 4;
/// How many bytes without a message are read from a pipe or a device, which may have no end.
const MAX_JUNK_BYTES: u64 = 64 << 20;

/// Import rooms from files that `export` wrote.
///
/// The files may be incomplete, damaged, in any order, or imported before. All valid new messages are added, and the
/// output says how many were added or skipped.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Import {
    /// The files to import; `-` is stdin
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
}

/// Messages of one room.
struct ImportPage {
    room: RoomName,
    messages: Vec<Vec<u8>>,
}

/// How much of a file was intact.
struct Condition {
    tally: Tally,
    /// What may have caused its damage.
    conversion: Option<Conversion>,
}

/// What a file has added to each room.
type ImportRooms = BTreeMap<RoomName, Imported>;

impl Import {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let mut files: Vec<(Condition, ImportRooms)> = Vec::new();
        for path in &self.files {
            files.push(import_file(context, path).await?);
        }
        self.retry_unvouched(context, &mut files).await?;

        let mut is_intact = true;
        let mut refusals = Vec::new();
        for (path, (Condition { tally, conversion }, rooms)) in self.files.iter().zip(files) {
            let file = path.display().to_string();
            let cause = conversion.map(|conversion| conversion.explain(&file));
            if tally.intact == 0 && tally.messages == 0 {
                let not_a_room = || format!("{file} is not an exported room; `distchat export` writes one");
                refusals.push(cause.unwrap_or_else(not_a_room));
                continue;
            }
            let rejected_count = |imported: &Imported| imported.unvouched + imported.foreign + imported.malformed;
            is_intact &= tally.is_whole() && rooms.values().all(|imported| rejected_count(imported) == 0);
            context.say_if_read(&Report::Imported { file, tally, rooms: rooms.into_iter().collect() }).await?;
            if let Some(cause) = cause {
                context.notice(cause).await?;
            }
        }
        if !refusals.is_empty() {
            return Err(Problem::usage(refusals.join("; ")));
        }
        if is_intact { Ok(()) } else { Err(Problem::already_told(Code::Damaged)) }
    }

    /// A message without a valid signature is *unvouched* until a later message of its author contains its hash. That one may
    /// be in another file. So this imports the files again, for as long as that brings anything new.
    async fn retry_unvouched(
        &self,
        context: &mut Context,
        files: &mut [(Condition, ImportRooms)],
    ) -> Result<(), Problem> {
        let mut has_progressed = true;
        while has_progressed {
            has_progressed = false;
            for (path, (_, rooms)) in self.files.iter().zip(files.iter_mut()) {
                // Stdin cannot be read twice.
                let is_stdin = path.as_os_str() == "-";
                let is_complete = rooms.values().all(|imported| imported.unvouched == 0);
                if is_stdin || is_complete {
                    continue;
                }
                let (_, retried) = import_file(context, path).await?;
                for (room, more) in retried {
                    let imported = rooms.entry(room).or_default();
                    has_progressed |= more.new > 0;
                    // The first pass has counted the file's other messages. What is new now was unvouched then.
                    imported.new += more.new;
                    imported.unvouched = imported.unvouched.saturating_sub(more.new);
                }
            }
        }
        Ok(())
    }
}

/// Imports a file.
async fn import_file(context: &mut Context, path: &Path) -> Result<(Condition, ImportRooms), Problem> {
    let (pages, mut receiver) = mpsc::channel(MAX_QUEUED_PAGES);
    let owned_path = path.to_owned();
    let reader = tokio::task::spawn_blocking(move || read(&owned_path, &pages));
    let progress = ProgressDisplay::new(&path.display().to_string(), 0);
    let mut rooms = ImportRooms::new();
    let mut opened = BTreeMap::<RoomName, Room>::new();
    let mut done = 0;
    while let Some(ImportPage { room: name, messages }) = receiver.recv().await {
        let room = match opened.get(&name) {
            Some(room) => room.clone(),
            None => {
                // The other author of a conversation may be known only from its messages.
                let mut authors = BTreeSet::new();
                if name.is_secret() {
                    authors.extend(messages.iter().filter_map(|bytes| author_of(bytes)));
                }
                let authors: Vec<_> = authors.into_iter().collect();
                let alias = context.client.resolve_among(&name, authors).await?;
                let room = context.client.open_room(&alias).await?;
                opened.insert(name, room.clone());
                room
            }
        };
        done += messages.len() as u64;
        let imported = room.import(messages.into_iter().map(Bytes).collect()).await?;
        *rooms.entry(room.name().clone()).or_default() += imported;
        // The total is unknown until the file ends.
        progress.set(done, done);
    }
    match reader.await {
        Ok(Ok(condition)) => Ok((condition, rooms)),
        Ok(Err(error)) if error.kind() == ErrorKind::FileTooLarge => {
            Err(Problem::usage(format!("{} is not an exported room: {error}", path.display())))
        }
        Ok(Err(error)) => Err(Problem::unexpected(format!("{} cannot be read: {error}", path.display()))),
        Err(error) => Err(Problem::unexpected(format!("reading failed: {error}; this is a bug in distchat"))),
    }
}

/// Reads a file, in pages of one room each. Blocks.
fn read(path: &Path, pages: &mpsc::Sender<ImportPage>) -> std::io::Result<Condition> {
    let file: Box<dyn Read> =
        if path.as_os_str() == "-" { Box::new(std::io::stdin()) } else { Box::new(File::open(path)?) };
    let max_junk_bytes = if path.is_file() { u64::MAX } else { MAX_JUNK_BYTES };
    let mut sampled = Sampled::new(file);
    let tally = read_pages(BufReader::new(&mut sampled), max_junk_bytes, pages)?;
    let conversion = if tally.is_whole() { None } else { sampled.conversion() };
    Ok(Condition { tally, conversion })
}

/// A source that fails once `left` bytes are read. [`read_pages`] resets `left` whenever it has recognised a piece of an
/// exported room.
struct Limited<'a, R> {
    source: R,
    left: &'a Cell<u64>,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let read = self.source.read(buffer)?;
        let why = || {
            std::io::Error::new(ErrorKind::FileTooLarge, format!("{} MiB of it hold no message", MAX_JUNK_BYTES >> 20))
        };
        let left = self.left.get().checked_sub(read as u64).ok_or_else(why)?;
        self.left.set(left);
        Ok(read)
    }
}

fn read_pages(source: impl Read, max_junk_bytes: u64, pages: &mpsc::Sender<ImportPage>) -> std::io::Result<Tally> {
    let left = Cell::new(max_junk_bytes);
    let mut reader = Reader::new(Limited { source, left: &left });
    let mut pager = Pager { pages, room: None, messages: Vec::new(), size: 0 };
    loop {
        let part = match reader.next_part() {
            Ok(Some(part)) => part,
            Ok(None) => break,
            Err(error) => {
                // What was read before a failure is imported.
                pager.flush()?;
                return Err(error);
            }
        };
        left.set(max_junk_bytes);
        let Part::Messages { room, messages } = part else { continue };
        for message in messages {
            pager.push(&room, message)?;
        }
    }
    pager.flush()?;
    Ok(*reader.tally())
}

/// Collects messages, and sends them as a page when the room changes or the page is full. Blocks.
struct Pager<'a> {
    pages: &'a mpsc::Sender<ImportPage>,
    room: Option<RoomName>,
    messages: Vec<Vec<u8>>,
    size: usize,
}

impl Pager<'_> {
    fn push(&mut self, room: &RoomName, message: Vec<u8>) -> std::io::Result<()> {
        let length = listed_len(&message);
        if self.room.as_ref() != Some(room) || self.size + length > IMPORT_PAGE {
            self.flush()?;
            self.room = Some(room.clone());
        }
        self.size += length;
        self.messages.push(message);
        Ok(())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        let messages = std::mem::take(&mut self.messages);
        self.size = 0;
        match &self.room {
            Some(room) if !messages.is_empty() => {
                let sent = self.pages.blocking_send(ImportPage { room: room.clone(), messages });
                sent.map_err(|_| std::io::Error::other("nobody takes it in"))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use distchat_node::bundle::Writer;

    use super::*;
    use distchat_samples::room_name;

    #[test]
    fn import_pages_of_tiny_messages_keep_the_size_limit() {
        for length in [1, 200, 16 << 10] {
            let count = (1 << 20) / length;
            let mut bundle = Writer::new(Vec::new(), room_name("crafted"));
            let message = vec![7; length];
            for _ in 0..count {
                bundle.push(&message).unwrap();
            }
            let bundle = bundle.finish().unwrap();

            let (pages, mut receiver) = mpsc::channel(MAX_QUEUED_PAGES);
            let reader = std::thread::spawn(move || read_pages(&*bundle, MAX_JUNK_BYTES, &pages).unwrap());
            let mut read = 0;
            let mut lengths = Vec::new();
            while let Some(ImportPage { messages, .. }) = receiver.blocking_recv() {
                read += messages.len();
                let texts: Vec<String> = messages.iter().map(|message| data_encoding::BASE64.encode(message)).collect();
                lengths.push(serde_json::to_string(&texts).unwrap().len());
            }
            assert_eq!((read, reader.join().unwrap().messages), (count, count as u64));
            lengths.pop();
            assert!(
                lengths.iter().all(|length| (IMPORT_PAGE - (32 << 10)..=IMPORT_PAGE + 1).contains(length)),
                "{lengths:?}"
            );
        }
    }
}
