//! The trace of what a program did to its data directory, in order.

use std::path::{Path, PathBuf};

/// A change to the data directory, or output of the program. Paths are relative to the data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// The program wrote this to its standard output.
    Printed(Vec<u8>),
    /// The program opened a file or a directory, which has this number from now on.
    Open {
        /// The number.
        file: u64,
        /// The path.
        path: PathBuf,
        /// Whether the file was created.
        created: bool,
        /// Whether the file's old content was removed.
        emptied: bool,
    },
    /// The program wrote into a file.
    Write {
        /// The file's number.
        file: u64,
        /// The position in the file.
        at: u64,
        /// The bytes.
        bytes: Vec<u8>,
    },
    /// The program cut a file to a length, or extended it with zeros.
    Truncate {
        /// The file's number.
        file: u64,
        /// The new length.
        length: u64,
    },
    /// The program synced a file's content or a directory's entries, so that they outlast a power cut.
    Sync {
        /// The file's number.
        file: u64,
    },
    /// The program renamed a file.
    Rename {
        /// The old path.
        from: PathBuf,
        /// The new path.
        to: PathBuf,
    },
    /// The program removed a file.
    Unlink(PathBuf),
    /// The program created a directory.
    Mkdir(PathBuf),
}

/// Reads the trace that `shim.c` has written.
pub(super) fn read(mut bytes: &[u8], data: &Path) -> Vec<Step> {
    let mut steps = Vec::new();
    while !bytes.is_empty() {
        let mut number = || {
            let (head, rest) = bytes.split_first_chunk().expect("a header is whole");
            bytes = rest;
            u64::from_ne_bytes(*head)
        };
        let what = number();
        let file = number();
        // A position for a write, a length for a truncation, and flags for an opening.
        let at = number();
        let length = number();
        let (body, rest) = bytes.split_at(usize::try_from(length).expect("a length"));
        bytes = rest;
        let path = |bytes: &[u8]| {
            let path = Path::new(std::str::from_utf8(bytes).expect("scratch paths are text"));
            path.strip_prefix(data).expect("it is below the data directory").to_owned()
        };
        steps.push(match what {
            0 => Step::Printed(body.to_vec()),
            1 => Step::Open { file, path: path(body), created: at & 1 != 0, emptied: at & 2 != 0 },
            2 => Step::Write { file, at, bytes: body.to_vec() },
            3 => Step::Truncate { file, length: at },
            4 => Step::Sync { file },
            5 => {
                let middle = body.iter().position(|byte| *byte == 0).expect("there are two names");
                Step::Rename { from: path(&body[..middle]), to: path(&body[middle + 1..]) }
            }
            6 => Step::Unlink(path(body)),
            7 => Step::Mkdir(path(body)),
            what => panic!("nothing in a trace is called {what}"),
        });
    }
    steps
}
