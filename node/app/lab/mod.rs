//! The lab: real replicas in virtual time, for a learner to watch and to break.
//!
//! A [`script`] is a lesson, a design, a seed and a list of actions. [`play`] runs it from the start, in the simulator's [`world`]
//! or on a model of the original design. The page gets the whole run as a [`film`], so the server keeps no state.

mod explain;
pub(crate) mod film;
pub(crate) mod lessons;
pub(crate) mod play;
pub(crate) mod script;
#[cfg(test)]
mod tests;
#[allow(dead_code, unreachable_pub, reason = "the simulator uses and exports more of it")]
mod world;
