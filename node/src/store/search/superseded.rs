//! Finds the messages whose text an edit or a retraction has replaced. No search returns them, so the index drops their
//! words: a password that was taken back must not stay in a second file.

use std::collections::BTreeSet;

use distchat_crdt::{Key, Timestamp, kind};

use crate::store::{StoreError, about::Scan, revisions, rows::RoomReader};

/// Returns those of the lines that are revised, and their edits that will never hold again.
pub(super) fn read(
    reader: &RoomReader<'_>,
    lines: &BTreeSet<Key>,
    horizon: Timestamp,
) -> Result<BTreeSet<Key>, StoreError> {
    let mut superseded = BTreeSet::new();
    for (line, current) in revisions::read(reader, lines, horizon)? {
        superseded.insert(line);
        // An edit that is dated in the future holds once its time has come, unless the line is retracted.
        let horizon = if current.deleted { Timestamp::MAX } else { horizon };
        let edits = Scan { kind: kind::EDIT, keys: line..=line, horizon, max_bytes: 0, max_rows: None };
        edits.run(reader, |edit| {
            if edit.key != current.key {
                superseded.insert(edit.key);
            }
            Ok(())
        })?;
    }
    Ok(superseded)
}
