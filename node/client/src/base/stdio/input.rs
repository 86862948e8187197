//! Reads lines from stdin, whatever their bytes and length.

use std::collections::VecDeque;
use std::io::{ErrorKind, Read};

use distchat_node::MAX_BODY;
use tokio::sync::mpsc;

use crate::base::encoding::{Decoder, Undecodable};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();
/// The longest line worth keeping: a byte order mark, the extra slash of a message that begins with a slash, the message,
/// and a carriage return.
pub const LONGEST: usize = BYTE_ORDER_MARK.len() + "/".len() + MAX_BODY + "\r".len();
/// A line of more bytes than this is assumed never to end, as when reading `/dev/zero`.
pub const ENDLESS: usize = 256 << 20;
/// How many bytes are read at once.
const CHUNK: usize = 16 * 1024;
/// How many batches of lines may wait for their receiver. Then the reading pauses.
const MAX_QUEUED_BATCHES: usize = 2;

/// Something from stdin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StdinEvent {
    /// A line, without its end.
    Line(String),
    /// A line too long to be a message; none of it was kept.
    TooLong(usize),
    /// A line has passed this many bytes. Nothing more is read.
    Endless(usize),
    /// A line whose bytes are no text; none of it was kept.
    Undecodable(Undecodable),
    /// Stdin cannot be read any further.
    Broken(String),
}

/// Splits a stream of bytes into lines. Keeps nothing of a line that is too long.
///
/// In a text with line feeds, a lone carriage return is content. It ends lines only if no line feed comes
/// within about the first [`LONGEST`] bytes.
#[derive(Debug, Default)]
pub struct Splitter {
    decoder: Decoder,
    line: Vec<u8>,
    /// Length of the line so far, of which `line` holds all or, if it is too long, nothing.
    length: usize,
    /// The byte that ends lines, once that is known.
    separator: Option<u8>,
    /// The text that has arrived while the separator is unknown.
    start: Vec<u8>,
}

impl Splitter {
    /// Takes more bytes, and appends the lines that they complete to `found`.
    pub fn feed(&mut self, bytes: &[u8], found: &mut Vec<StdinEvent>) {
        let is_last = false;
        let text = self.decoder.convert(bytes, is_last);
        self.split(&text, is_last, found);
    }

    fn split(&mut self, text: &[u8], is_last: bool, found: &mut Vec<StdinEvent>) {
        let Some(separator) = self.separator else {
            self.start.extend_from_slice(text);
            self.separator = choose_separator(&self.start, is_last);
            if self.separator.is_some() {
                let start = std::mem::take(&mut self.start);
                self.split(&start, is_last, found);
            }
            return;
        };
        // This is much faster than splitting, which matters for long lines.
        if !text.contains(&separator) {
            return self.extend(text);
        }
        for piece in text.split_inclusive(|byte| *byte == separator) {
            match piece.strip_suffix(&[separator]) {
                Some(end) => {
                    self.extend(end);
                    self.finish_line(found);
                }
                None => self.extend(piece),
            }
        }
    }

    fn extend(&mut self, piece: &[u8]) {
        self.length = self.length.saturating_add(piece.len());
        if self.length <= LONGEST {
            self.line.extend_from_slice(piece);
        } else {
            self.line.clear();
        }
    }

    /// Ends the current line.
    fn finish_line(&mut self, found: &mut Vec<StdinEvent>) {
        let length = std::mem::take(&mut self.length);
        let mut line = std::mem::take(&mut self.line);
        if length > LONGEST {
            found.push(StdinEvent::TooLong(length));
            return;
        }
        while line.ends_with(b"\r") {
            line.pop();
        }
        // Files that were concatenated have a byte order mark in the middle, too.
        if line.starts_with(BYTE_ORDER_MARK) {
            line.drain(..BYTE_ORDER_MARK.len());
        }
        match self.decoder.text(line) {
            Ok(line) => found.push(StdinEvent::Line(line)),
            Err(error) => found.push(StdinEvent::Undecodable(error)),
        }
    }

    /// Ends the input, perhaps within a line.
    pub fn end(&mut self, found: &mut Vec<StdinEvent>) {
        let is_last = true;
        let text = self.decoder.convert(&[], is_last);
        self.split(&text, is_last, found);
        if self.length > 0 {
            self.finish_line(found);
        }
    }
}

/// Chooses the byte that ends the lines of a text that begins so. `None` if more of the text is needed.
fn choose_separator(start: &[u8], is_last: bool) -> Option<u8> {
    let examined = start.get(..=LONGEST).unwrap_or(start);
    if examined.contains(&b'\n') {
        return Some(b'\n');
    }
    let may_get_line_feed = examined.len() <= LONGEST && !is_last;
    if may_get_line_feed {
        return None;
    }
    Some(if examined.contains(&b'\r') { b'\r' } else { b'\n' })
}

/// Reads the stream until it ends, a line passes the limit, or nobody wants more.
fn pump(mut stream: impl Read, limit: usize, lines: &mpsc::Sender<Vec<StdinEvent>>) {
    let mut splitter = Splitter::default();
    let mut found = Vec::new();
    let mut bytes = vec![0; CHUNK];
    loop {
        let has_ended = match stream.read(&mut bytes) {
            Ok(0) => {
                splitter.end(&mut found);
                true
            }
            Ok(read) => {
                splitter.feed(bytes.get(..read).unwrap_or_default(), &mut found);
                let is_endless = splitter.length > limit;
                if is_endless {
                    found.push(StdinEvent::Endless(limit));
                }
                is_endless
            }
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) => {
                found.push(StdinEvent::Broken(format!("stdin cannot be read: {error}")));
                true
            }
        };
        // Send all lines of a chunk at once: each send wakes the receiver.
        if !found.is_empty() {
            let sent = lines.blocking_send(std::mem::take(&mut found));
            if sent.is_err() {
                return;
            }
        }
        if has_ended {
            return;
        }
    }
}

/// Waits until stdin has input or has ended, and returns whether that was in time. Blocks.
#[cfg(unix)]
pub fn wait_for_stdin(time: Option<std::time::Duration>) -> bool {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};

    let stdin = std::io::stdin();
    let timeout = time.and_then(|time| Timespec::try_from(time).ok());
    let ready = rustix::io::retry_on_intr(|| poll(&mut [PollFd::new(&stdin, PollFlags::IN)], timeout.as_ref()));
    // Zero means that the time is up. An error counts as input, so that the following read reports it.
    ready != Ok(0)
}

/// Stdin, which ends once nobody receives its lines. A read that went on would take the answer to a later question.
struct WhileWanted<'a>(&'a mpsc::Sender<Vec<StdinEvent>>);

impl Read for WhileWanted<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> std::io::Result<usize> {
        #[cfg(unix)]
        wait_for_stdin(None);
        if self.0.is_closed() { Ok(0) } else { std::io::stdin().read(bytes) }
    }
}

/// Stdin, read by a thread of its own rather than one of the runtime's: a read that never returns must not keep the
/// program from ending.
pub struct Stdin {
    batches: mpsc::Receiver<Vec<StdinEvent>>,
    batch: VecDeque<StdinEvent>,
    ended: bool,
}

impl Stdin {
    /// Starts reading. A line of more than `limit` bytes ends the input with [`StdinEvent::Endless`].
    pub fn start(limit: usize) -> std::io::Result<Self> {
        let (sender, batches) = mpsc::channel(MAX_QUEUED_BATCHES);
        std::thread::Builder::new()
            .name("stdin".to_owned())
            .spawn(move || pump(WhileWanted(&sender), limit, &sender))?;
        Ok(Self { batches, batch: VecDeque::new(), ended: false })
    }

    /// Waits for the next input. Returns `None` once, at the end, and after that waits for ever. Cancel safe.
    pub async fn next(&mut self) -> Option<StdinEvent> {
        if self.ended {
            return std::future::pending().await;
        }
        if self.batch.is_empty() {
            match self.batches.recv().await {
                Some(batch) => self.batch = batch.into(),
                None => self.ended = true,
            }
        }
        self.batch.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> StdinEvent {
        StdinEvent::Line(text.to_owned())
    }

    /// Returns the event for a line that consists of these bytes, which are no text.
    fn refused(bytes: &[u8]) -> StdinEvent {
        StdinEvent::Undecodable(crate::base::encoding::decode(bytes, None).unwrap_err())
    }

    /// Checks what the bytes give, whatever the size of the pieces in which they arrive.
    #[track_caller]
    fn check(bytes: &[u8], expect: &[StdinEvent]) {
        for size in [1, 2, 3, 7, 4096, usize::MAX] {
            let mut splitter = Splitter::default();
            let mut found = Vec::new();
            for piece in bytes.chunks(size) {
                splitter.feed(piece, &mut found);
                assert!(splitter.line.len() <= LONGEST);
            }
            splitter.end(&mut found);
            assert_eq!(found, expect, "in pieces of {size}");
        }
    }

    #[test]
    fn lines_are_cut() {
        check(b"", &[]);
        check(b"one\ntwo\n", &[line("one"), line("two")]);
        check(b"one\r\ntwo\r\r\n\nno end", &[line("one"), line("two"), line(""), line("no end")]);
        check("zwölf\nБ\n".as_bytes(), &[line("zwölf"), line("Б")]);
    }

    #[test]
    fn encodings_and_line_ends_give_the_same_text() {
        let expect = ["ab 🙂", "", "東京 ਊ", "c"].map(line);
        for end in ["\n", "\r\n", "\r"] {
            let text = format!("ab 🙂{end}{end}東京 ਊ{end}c{end}");
            check(text.as_bytes(), &expect);
            let marked = format!("\u{feff}{text}");
            check(marked.as_bytes(), &expect);
            check(&marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>(), &expect);
            check(&marked.encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<_>>(), &expect);
        }
        check(b"a\rb\nc\n", &[line("a\rb"), line("c")]);
        check("\u{feff}a\n\u{feff}b\n".as_bytes(), &[line("a"), line("b")]);
    }

    #[test]
    fn endless_line_ends_the_reading() {
        let (sender, mut lines) = mpsc::channel(1);
        pump(std::io::repeat(0), LONGEST, &sender);
        assert_eq!(lines.try_recv().unwrap(), [StdinEvent::Endless(LONGEST)]);
    }

    #[test]
    fn only_the_line_that_does_not_decode_is_refused() {
        let not_utf8 = refused(b"\x80");
        check(b"one\nGr\xfc\xdfe\nGr\xc3\xbc\xc3\x9fe\n", &[line("one"), not_utf8.clone(), line("Grüße")]);
        check(b"5 \xe2\x82\ntwo\ndone \xf0\x9f\x8e", &[not_utf8.clone(), line("two"), not_utf8]);
        let not_utf16 = refused(b"\xff\xfe\0\xd8");
        check(b"\xff\xfea\0\0\xd8\n\0b\0\n\0c", &[not_utf16.clone(), line("b"), not_utf16]);
    }

    #[test]
    fn a_line_that_is_too_long_is_counted_and_not_kept() {
        let long = vec![b'x'; 5 * LONGEST];
        let most = vec![b'y'; LONGEST];
        let all = [&long[..], b"\n", &most, b"\nshort\n", &long].concat();
        let most = line(std::str::from_utf8(&most).unwrap());
        check(&all, &[StdinEvent::TooLong(long.len()), most, line("short"), StdinEvent::TooLong(long.len())]);
    }

    #[test]
    fn reading_stops_when_nobody_listens() {
        let (sender, lines) = mpsc::channel(1);
        drop(lines);
        pump(std::io::repeat(b'\n'), ENDLESS, &sender);
    }
}
