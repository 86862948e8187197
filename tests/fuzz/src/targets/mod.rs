//! The fuzz targets.

mod address;
mod bundle;
mod file;
mod frame;
mod hook;
mod line;
mod markup;
mod mdns;
mod members;
mod message;
mod presence;
mod relay;
mod replica;
mod roster;
mod screen;
mod socket;
mod store;
mod team;

pub use team::rewritten_greeting;

/// Takes bytes, and panics if the code under test does something wrong with them.
pub type Target = fn(&[u8]);

/// All targets, by the names of their files in `corpus/`.
const TARGETS: [(&str, Target); 18] = [
    ("address", address::run),
    ("bundle", bundle::run),
    ("file", file::run),
    ("frame", frame::run),
    ("hook", hook::run),
    ("line", line::run),
    ("markup", markup::run),
    ("mdns", mdns::run),
    ("members", members::run),
    ("message", message::run),
    ("presence", presence::run),
    ("relay", relay::run),
    ("replica", replica::run),
    ("roster", roster::run),
    ("screen", screen::run),
    ("socket", socket::run),
    ("store", store::run),
    ("team", team::run),
];

/// Returns the target with this name.
#[must_use]
pub fn target(name: &str) -> Option<Target> {
    TARGETS.iter().find(|(other, _)| *other == name).map(|(_, target)| *target)
}
