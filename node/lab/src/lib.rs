//! The lab: real replicas in virtual time, for a learner to watch and to break.
//!
//! A [`script`] is a lesson, a design, a seed and a list of actions. [`play`] runs it from the start, in the simulator's [`world`]
//! or on a model of the *original design*: an Elixir chat in which each node only appends to a list in memory.
//! The page gets the whole run as a [`film`], so the server keeps no state.
#![allow(missing_docs, reason = "only the program uses this crate, and a comment must say more than a name")]

mod explain;
pub mod film;
pub mod lessons;
pub mod play;
pub mod script;
#[cfg(test)]
mod tests;
pub mod world;
