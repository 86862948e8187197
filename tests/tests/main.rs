//! The tests that drive the real program, and those that belong to no single crate. They are one binary, so that it is
//! linked only once.
//!
//! | folder | what it tests |
//! | --- | --- |
//! | `account` | removals, devices, relays and backups in combination |
//! | `apart` | people who are never online together: files at the relay, joining by mail, missing days |
//! | `bots` | cursors, ids, the daemon's restart, the guide's bots, and how a bot's message is shown |
//! | `cli` | the program without a terminal: commands, options, lines and JSON |
//! | `devices` | one person with several devices: linking, clones, retiring a key |
//! | `disk` | profiles and histories: permissions, kills, power cuts, damage |
//! | `files` | sharing and fetching files |
//! | `hooks` | webhooks, also with the programs that post to them |
//! | `hostile` | peers that break the rules |
//! | `inbox` | notifications without a window, and the inbox with devices, removals and disappearing messages |
//! | `lan` | nodes on a virtual LAN: how they meet, and what they do when the network fails |
//! | `library` | what programs that embed the library can rely on |
//! | `pins` | pinned lines in every front end |
//! | `private` | private rooms, direct messages and edits |
//! | `project` | layering, and documents that name code |
//! | `relay` | private rooms across a virtual internet: NATs, the mailbox, what the relay learns |
//! | `release` | compatibility with the releases and with other builds |
//! | `service` | the icon, the program in the background, and starting at login |
//! | `slips` | mistakes of an honest user, which must not reach other people |
//! | `snapshots` | what every command prints and returns: on a pipe, with `--json`, and at a terminal |
//! | `state` | the name, rooms, reading positions and mutes that all front ends share |
//! | `team` | teams: joining, roles, and that a removal holds |
//! | `tenure` | a team through the years: former members, replaced keys, titles, hidden lines, exports |
//! | `tui` | the full-screen chat on a pseudo-terminal |
//! | `unlisted` | a team's private rooms and group messages |
//! | `via` | the relay's command, and choosing a relay in every front end |
//! | `web` | the web page in Chromium, and its routes |
//! | `years` | successors with their history, thinning out, rooms that forget |
//!
//! `common` has helpers for several folders, and `random` has numbers for tests that leave something to chance. Tests
//! that need a network create one (see [`distchat_tests::Lan`]). [`distchat_tests::skip`] handles those that this
//! machine cannot run, and `budget` the limits of memory and time.
//!
//! `cargo test` runs the quick tests, among them at least one of each feature. Mark a test that takes more than a few
//! seconds `#[ignore = "slow"]`: `cargo test -- --ignored` runs those. One that takes minutes also needs the feature `full`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test reports by panicking")]
#![cfg_attr(
    not(all(target_os = "linux", feature = "full")),
    allow(dead_code, unused_imports, reason = "skipped tests use them")
)]

/// Lists as ignored the tests and modules that are not compiled on this system.
#[cfg(not(target_os = "linux"))]
macro_rules! skipped {
    ($reason:literal: $($name:ident),+) => {$(
        #[test]
        #[ignore = $reason]
        fn $name() {}
    )+};
}

#[cfg(target_os = "linux")]
mod account;
#[cfg(target_os = "linux")]
mod apart;
#[cfg(target_os = "linux")]
mod bots;
mod budget;
mod cli;
mod common;
#[cfg(target_os = "linux")]
mod devices;
mod disk;
#[cfg(target_os = "linux")]
mod files;
#[cfg(target_os = "linux")]
mod hooks;
#[cfg(target_os = "linux")]
mod hostile;
#[cfg(target_os = "linux")]
mod inbox;
mod lan;
mod library;
#[cfg(target_os = "linux")]
mod pins;
#[cfg(target_os = "linux")]
mod private;
mod project;
mod random;
#[cfg(target_os = "linux")]
mod relay;
mod release;
#[cfg(target_os = "linux")]
mod service;
#[cfg(target_os = "linux")]
mod slips;
#[cfg(target_os = "linux")]
mod snapshots;
#[cfg(target_os = "linux")]
mod state;
#[cfg(target_os = "linux")]
mod team;
#[cfg(target_os = "linux")]
mod tenure;
#[cfg(unix)]
mod tui;
#[cfg(target_os = "linux")]
mod unlisted;
#[cfg(target_os = "linux")]
mod via;
#[cfg(target_os = "linux")]
mod web;
#[cfg(target_os = "linux")]
mod years;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": tui);
#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs /proc or LD_PRELOAD of Linux": account, apart, bots, devices, files, hooks, hostile, inbox, pins, private, relay, service, slips, snapshots, state, team, tenure, unlisted, via, web, years);
