//! What is done to messages, in every front end: edits, deletions, pins, and thinning out a room.

mod edits;
mod erasing;
mod pins;
mod thinning;
