//! The tests that drive the real program, and those that belong to no single crate. They are one binary, so that it is
//! linked only once.
//!
//! | folder | what it tests |
//! | --- | --- |
//! | `bots` | scripts and bots: cursors, ids, webhooks, and the guide's bots |
//! | `chat` | the full-screen chat on a pseudo-terminal |
//! | `cli` | the program without a terminal: commands, options, lines and JSON |
//! | `connecting` | nodes on a virtual LAN: how they meet, and what they do when the network fails |
//! | `devices` | one person with several devices: linking, clones, retiring a key |
//! | `erasure` | deleted and edited texts leave disks, relays and envelopes |
//! | `files` | sharing and fetching files |
//! | `hostile` | peers that break the rules |
//! | `inbox` | notifications, and what is unread |
//! | `install` | the icon, the program in the background, and starting at login |
//! | `lab` | the lab's check, server and page |
//! | `library` | what programs that embed the library can rely on |
//! | `messages` | edits, deletions, pins, and thinning out a room |
//! | `private` | private rooms and direct messages: invitations, removals, disappearing messages |
//! | `profile` | profiles and histories: state, backups, exports, kills, power cuts, damage |
//! | `project` | layering, and documents that name code |
//! | `relay` | running and using a relay: NATs, the mailbox, files, missing days |
//! | `release` | compatibility with the releases and with other builds |
//! | `snapshots` | what every command prints and returns: on a pipe, with `--json`, and at a terminal |
//! | `stories` | random stories of a team, against a model of who must have each text |
//! | `teams` | teams: joining, roles, removals, private rooms, titles, exports |
//! | `web` | the web page in Chromium, and its routes |
//!
//! No folder imports another. What several need is in [`distchat_tests::helpers`]. Tests that need a network create one
//! (see [`distchat_tests::Lan`]), and [`distchat_tests::skip`] handles those that this machine cannot run.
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
mod bots;
#[cfg(unix)]
mod chat;
mod cli;
mod connecting;
#[cfg(target_os = "linux")]
mod devices;
#[cfg(target_os = "linux")]
mod erasure;
mod files;
#[cfg(target_os = "linux")]
mod hostile;
#[cfg(target_os = "linux")]
mod inbox;
#[cfg(target_os = "linux")]
mod install;
#[cfg(target_os = "linux")]
mod lab;
mod library;
#[cfg(target_os = "linux")]
mod messages;
#[cfg(target_os = "linux")]
mod private;
mod profile;
mod project;
#[cfg(target_os = "linux")]
mod relay;
mod release;
#[cfg(target_os = "linux")]
mod snapshots;
#[cfg(target_os = "linux")]
mod stories;
#[cfg(target_os = "linux")]
mod teams;
#[cfg(target_os = "linux")]
mod web;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": chat);
#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs /proc or LD_PRELOAD of Linux": bots, devices, files, hostile, inbox, install, lab, messages, private, relay, snapshots, stories, teams, web);
