//! The test vectors of PROTOCOL.md. Each is computed by the crate, and also by an independent implementation where the
//! document states a rule in words. The document must contain exactly the result.
//!
//! A vector is a fenced block ` ```vector NAME ` with lines of the form `key = value`. Values are hex, decimal numbers or
//! words. A line that begins with two spaces continues the previous value, and one that begins with `#` is a comment.

#![allow(clippy::panic)]

mod bundles;
mod files;
mod frames;
mod index;
mod malformed;
mod messages;
mod private;
mod rules;
mod teams;

use std::collections::BTreeMap;

use distchat_crdt::{self as crdt, sync};

/// How many hex digits fit into a line.
const WIDTH: usize = 112;

/// A vector: its name, and the lines in the block.
pub struct Vector {
    name: String,
    lines: Vec<String>,
}

impl Vector {
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), lines: Vec::new() }
    }

    /// Adds a comment for human readers.
    pub fn note(mut self, text: &str) -> Self {
        self.lines.push(format!("# {text}"));
        self
    }

    pub fn word(mut self, key: &str, value: impl ToString) -> Self {
        self.lines.push(format!("{key} = {}", value.to_string()));
        self
    }

    pub fn hex(mut self, key: &str, bytes: &[u8]) -> Self {
        let digits = rules::hex(bytes);
        if (1..=WIDTH).contains(&digits.len()) {
            return self.word(key, digits);
        }
        self.lines.push(format!("{key} ="));
        let mut rest = digits.as_str();
        while !rest.is_empty() {
            let (line, after) = rest.split_at(WIDTH.min(rest.len()));
            self.lines.push(format!("  {line}"));
            rest = after;
        }
        self
    }
}

fn document() -> String {
    include_str!("../../../PROTOCOL.md").to_owned()
}

/// The vectors of the document, by name.
fn written(document: &str) -> BTreeMap<String, String> {
    let mut written = BTreeMap::new();
    let mut lines = document.lines();
    while let Some(line) = lines.next() {
        if let Some(name) = line.strip_prefix("```vector ") {
            let block: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            assert!(written.insert(name.to_owned(), block.join("\n")).is_none(), "`{name}` stands there twice");
        }
    }
    written
}

#[test]
fn every_vector_of_the_document_is_true_and_none_is_missing() {
    let mut written = written(&document());
    let mut wrong = String::new();
    let computed_vectors = [
        messages::all(),
        malformed::all(),
        index::all(),
        frames::all(),
        bundles::all(),
        private::all(),
        files::all(),
        teams::all(),
    ];
    for Vector { name, lines } in computed_vectors.into_iter().flatten() {
        let computed = lines.join("\n");
        if written.remove(&name).as_ref() != Some(&computed) {
            wrong += &format!("```vector {name}\n{computed}\n```\n");
        }
    }
    assert!(wrong.is_empty(), "PROTOCOL.md says otherwise, or nothing, where this was computed:\n\n{wrong}");
    let unknown: Vec<String> = written.into_keys().collect();
    assert!(unknown.is_empty(), "nothing computes these vectors of PROTOCOL.md: {unknown:?}");
}

/// The document states constants of the crate in table rows of the form "| `NAME` | number | ...".
#[test]
fn the_document_states_the_limits_as_they_are() {
    let limits: &[(&str, u64)] = &[
        ("MAX_BODY", crdt::MAX_BODY as u64),
        ("MAX_SEEN", crdt::MAX_SEEN as u64),
        ("MIN_MESSAGE", crdt::MIN_MESSAGE as u64),
        ("MAX_MESSAGE", crdt::MAX_MESSAGE as u64),
        ("SEQ_LIMIT", crdt::SEQ_LIMIT),
        ("TIME_MAX", crdt::Timestamp::MAX.0),
        ("VERSION", crdt::VERSION),
        ("MAX_FILE", crdt::file::MAX_FILE),
        ("BLOCK", crdt::file::BLOCK),
        ("MAX_RANGE", crdt::file::wire::MAX_RANGE),
        ("MAX_HELD", crdt::file::wire::MAX_HELD as u64),
        ("KIND_TEXT", crdt::kind::TEXT.into()),
        ("KIND_NICK", crdt::kind::NICK.into()),
        ("KEY_LEN", crdt::KEY_LEN as u64),
        ("MAX_ROOM_NAME", crdt::MAX_ROOM_NAME as u64),
        ("MAX_OWN_TIPS", crdt::MAX_OWN_TIPS as u64),
        ("MAX_SEEN_CLAIMS", crdt::MAX_SEEN_CLAIMS as u64),
        ("MAX_SEEN_CLAIMS_PER_AUTHOR", crdt::MAX_SEEN_CLAIMS_PER_AUTHOR as u64),
        ("FUTURE_LIMIT_MS", crdt::clock::FUTURE_LIMIT_MS),
        ("CLOCK_OFF_MS", crdt::clock::CLOCK_OFF_MS),
        ("MAX_FRAME", sync::MAX_FRAME as u64),
        ("MAX_PAGE", sync::MAX_PAGE as u64),
        ("MAX_TAIL", sync::MAX_TAIL as u64),
        ("MAX_GOSSIP", sync::MAX_GOSSIP as u64),
        ("SEAL_LEN", sync::SEAL_LEN as u64),
        ("MAX_HELLO_ROOMS", sync::MAX_HELLO_ROOMS as u64),
        ("MAX_NODE_ITEMS", sync::MAX_NODE_ITEMS as u64),
        ("MAX_SUMMARIES", sync::MAX_SUMMARIES as u64),
        ("MAX_FETCH_ITEMS", sync::MAX_FETCH_ITEMS as u64),
        ("MAX_HAVE_KEYS", sync::MAX_HAVE_KEYS as u64),
        ("MAX_CUTS", sync::MAX_CUTS as u64),
        ("MAX_SHORTS", sync::MAX_SHORTS as u64),
        ("SHORT_LEN", sync::SHORT_LEN as u64),
        ("MAX_LABEL", crdt::private::MAX_LABEL as u64),
        ("MAX_DIRECT_BODY", crdt::private::MAX_DIRECT_BODY as u64),
        ("MAX_INVITED", crdt::private::MAX_INVITED as u64),
        ("MAX_BUNDLE_CONTENT", crdt::bundle::MAX_BUNDLE_CONTENT as u64),
        ("MAX_ENTRY", crdt::team::MAX_ENTRY as u64),
        ("MAX_ENTRIES", crdt::team::MAX_ENTRIES as u64),
        ("MAX_TIPS", crdt::team::MAX_TIPS as u64),
        ("MAX_PARCEL", crdt::team::MAX_PARCEL as u64),
        ("INVITATION_MS", crdt::team::INVITATION_MS),
    ];
    let document = document();
    let rows: BTreeMap<&str, &str> = document.lines().filter_map(row).collect();
    for (name, value) in limits {
        let stated = rows.get(name).map(|cell| cell.replace(',', ""));
        assert_eq!(stated, Some(value.to_string()), "{name}");
    }
    assert!(document.contains(&format!("`{}`", sync::SYNC_PROTOCOL)));
}

/// Returns the first two cells of a table row, if the first one is a name in capitals.
fn row(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.strip_prefix("| `")?.split_once("` | ")?;
    let capitals = name.chars().all(|c| c.is_ascii_uppercase() || c == '_');
    if !capitals {
        return None;
    }
    let value = rest.split(" | ").next()?;
    Some((name, value))
}
