//! What is done to messages, in every front end: edits, deletions, names, pins, and thinning out a room.

mod edits;
mod erasing;
mod names;
mod pins;
mod thinning;
