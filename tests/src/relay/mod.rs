//! Relays in front of a program, which can record and alter what passes.

pub(crate) mod tcp;
pub(crate) mod udp;
