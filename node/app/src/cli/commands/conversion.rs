//! Tells what a mail program, a shell or an archiver has done to an exported room or a backup on its way.

use std::io::{self, Read};

/// How a bundle begins, which is the file that `distchat export` writes.
pub(super) const BUNDLE_MARK: &[u8] = b"\x89dchat\r\n";
/// The letters of that mark, which every conversion as text keeps.
const LETTERS: &[u8] = b"dchat";
const UTF_16_LETTERS: &[u8] = b"d\0c\0h\0a\0t";
/// The mark ends within so many bytes, even after a byte order mark and in UTF-16.
const MARK_AREA: usize = 24;
/// How many of a file's first bytes are examined.
const SAMPLE_LEN: usize = 64 << 10;

/// The first bytes of each format of archive, and its name.
const ARCHIVES: [(&[u8], &str); 7] = [
    (b"PK\x03\x04", "zip"),
    (b"\x1f\x8b", "gzip"),
    (b"7z\xbc\xaf", "7z"),
    (b"\xfd7zXZ", "xz"),
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"BZh", "bzip2"),
    (b"Rar!\x1a", "RAR"),
];

/// A change that makes a file unreadable, or parts of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Conversion {
    Packed { format: &'static str },
    LineEnds,
    Charset,
}

impl Conversion {
    /// Examines the start of a file that could not be read whole.
    pub(super) fn of(start: &[u8]) -> Option<Self> {
        if let Some((_, format)) = ARCHIVES.iter().find(|(magic, _)| start.starts_with(magic)) {
            return Some(Self::Packed { format });
        }
        if start.starts_with(BUNDLE_MARK) {
            return has_gained_carriage_returns(start).then_some(Self::LineEnds);
        }
        if start.starts_with(b"\x89dchat\n") || start.starts_with(b"\x89dchat\r") {
            return Some(Self::LineEnds);
        }
        let mark_area = start.get(..MARK_AREA).unwrap_or(start);
        let has_recoded_mark =
            has_recoded_letters(mark_area, LETTERS) || has_recoded_letters(mark_area, UTF_16_LETTERS);
        has_recoded_mark.then_some(Self::Charset)
    }

    /// Returns the cause and the remedy.
    pub(super) fn explain(self, file: &str) -> String {
        match self {
            Self::Packed { format } => format!("{file} is packed with {format}: unpack it first"),
            Self::LineEnds => format!(
                "{file} was copied as text, which has converted its line ends: copy the original again, as a binary file"
            ),
            Self::Charset => format!(
                "{file} was converted as text, as PowerShell's `>` does: write it with `distchat export -o FILE`, and copy \
                 it as a binary file"
            ),
        }
    }
}

/// A converter such as `unix2dos` changes each lone LF to CRLF. The marks have a CRLF already, so they stay intact.
fn has_gained_carriage_returns(bundle: &[u8]) -> bool {
    let line_feeds = count(bundle, b"\n");
    let has_only_crlf = count(bundle, b"\r\n") == line_feeds;
    has_only_crlf && line_feeds > count(bundle, BUNDLE_MARK)
}

/// Whether the mark's letters follow what a converter makes of its first byte: something beyond ASCII, or a question mark.
fn has_recoded_letters(area: &[u8], letters: &[u8]) -> bool {
    let Some(at) = area.windows(letters.len()).position(|window| window == letters) else { return false };
    let before = area.get(..at).unwrap_or_default();
    let is_question_mark = before == b"?";
    !before.is_ascii() || is_question_mark
}

fn count(bytes: &[u8], pattern: &[u8]) -> usize {
    bytes.windows(pattern.len()).filter(|window| *window == pattern).count()
}

/// A source that keeps its first bytes, for [`Conversion::of`]. A pipe cannot be read again.
pub(super) struct Sampled<R> {
    source: R,
    start: Vec<u8>,
}

impl<R> Sampled<R> {
    pub(super) fn new(source: R) -> Self {
        Self { source, start: Vec::new() }
    }

    pub(super) fn conversion(&self) -> Option<Conversion> {
        Conversion::of(&self.start)
    }
}

impl<R: Read> Read for Sampled<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.source.read(buffer)?;
        let wanted = read.min(SAMPLE_LEN - self.start.len());
        self.start.extend(buffer.iter().take(wanted));
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conversion_is_told_by_the_first_bytes() {
        let cases: [(&[u8], Option<Conversion>); 11] = [
            (b"PK\x03\x04\x14\0", Some(Conversion::Packed { format: "zip" })),
            (b"\x89dchat\n\x01", Some(Conversion::LineEnds)),
            (b"\x89dchat\r\r\n\x01", Some(Conversion::LineEnds)),
            (b"\x89dchat\r\n\x01\r\n\x02", Some(Conversion::LineEnds)),
            (b"\xff\xfe\xeb\0d\0c\0h\0a\0t\0", Some(Conversion::Charset)),
            (b"\xef\xbf\xbddchat\r\n", Some(Conversion::Charset)),
            (b"?dchat\r\n", Some(Conversion::Charset)),
            (b"\x89dchat\r\n\x01\r\n\x02\n", None),
            (b"\x89dchat\r\n\x01", None),
            (b"notes on dchat", None),
            (b"", None),
        ];
        for (start, expect) in cases {
            assert_eq!(Conversion::of(start), expect, "{start:?}");
        }
    }
}
