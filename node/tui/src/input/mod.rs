//! The input line: editing, completion, and what was typed before.

pub(super) mod completion;
pub(super) mod editor;
pub(super) mod history;
