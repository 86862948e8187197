//! The tests that drive the real program, and those that belong to no single crate. They are one binary, so that it is
//! linked only once. The modules:
//!
//! | module | what it tests |
//! | --- | --- |
//! | `lan_itself` | the virtual LAN does what the other tests rely on |
//! | `lan_chat` | nodes meet on a LAN, on a computer without a network, and by address |
//! | `addresses` | addresses as people write them; ports and addresses that are remembered |
//! | `discovery` | nodes meet without multicast, without IPv4, and across subnets; a crowd stays quiet |
//! | `routed` | members behind routers and NATs: who is present, and who is left when a node goes |
//! | `slow_link` | catching up and chatting on a link of little bandwidth |
//! | `lan_faults` | cables pulled, power cut, the LAN split, while everybody writes: one history in the end |
//! | `network_changes` | cables out and in, new addresses and interfaces, a long sleep: connected again within seconds |
//! | `room_limit` | a room that has reached its size limit |
//! | `rooms` | rooms are independent; a crash loses nothing; a room that crashes too often stays failed |
//! | `clocks` | a clock that is a year off neither reorders answers nor blocks anybody, nor does one that jumps |
//! | `many_rooms` | thousands of rooms take little memory, and messages arrive in all of them |
//! | `identity` | one key on two computers, or a restored backup: both branches are kept, everywhere |
//! | `input` | bad input: lines, bytes, names |
//! | `commands` | the commands for scripts: what they print, their exit codes, completions, the manual's bot |
//! | `daemon` | one node for several programs, and what happens to them when it ends |
//! | `hostile` | what the tests of hostile peers have in common; each `hostile_*` module has one kind of them |
//! | `hostile_discovery` | mDNS full of forged hosts and peers, and a host that is falsely named as their address |
//! | `hostile_flood` | strangers that send and open as much as they can |
//! | `hostile_frames` | invalid frames, and streams on which bytes drip in |
//! | `hostile_streams` | Yamux streams that no library produces: windows that should grow, data after the end |
//! | `hostile_liars` | members who lie: endless trees, bad signatures, references to nothing, forks, forgeries |
//! | `hostile_clocks` | peers whose clocks stand in 1970 and 2100 |
//! | `hostile_text` | members who send what no honest program sends, and use others' names |
//! | `hostile_strangers` | browsers, other versions, names that are meant to do harm |
//! | `hostile_listeners` | strangers that connect only to listen |
//! | `hostile_members` | members who say more than anybody can read, and who repeat what others have said |
//! | `hostile_sybils` | one honest peer among a thousand identities of one attacker |
//! | `hostile_amplifier` | peers that request much and take none of it |
//! | `on_the_wire` | what an attacker on the cable between two chats can read and change |
//! | `configuring` | options from flags, the environment and a file, and which of them takes precedence |
//! | `doctor` | every obstacle between nodes is reported with its cause, interface and direction |
//! | `terminal` | what is on the screen of a terminal, what is not, and that the terminal is restored |
//! | `chat_screen` | what the tests of the full-screen chat have in common; each `chat_screen_*` module has one feature |
//! | `chat_screen_typing` | editing, several lines, pastes, completion |
//! | `chat_screen_memory` | typed lines, drafts, and new messages, after a restart |
//! | `chat_screen_sizes` | resized windows |
//! | `chat_screen_late` | a late message while the history is read |
//! | `chat_screen_long` | a long history read from its start |
//! | `chat_screen_hostile` | text that is meant to do harm, everywhere a peer can put text |
//! | `chat_screen_names` | names that are the same or look alike |
//! | `chat_screen_commands` | replies, reactions, topics, muting, searching, help |
//! | `chat_screen_rooms` | several rooms, new messages in them, the mouse |
//! | `chat_screen_status` | the status bar; wrong clocks, crashed rooms |
//! | `chat_screen_leaving` | the ways to leave, and where the log goes |
//! | `chat_screen_options` | colours, the mouse, notifications |
//! | `refusals` | what keeps the program from starting, its message, and its exit code |
//! | `damage` | a history whose bytes were changed, cut off or exchanged: what comes back, and what is kept |
//! | `profiles` | who may use a profile: two processes, other users, links, permissions |
//! | `paths` | no room's name becomes a file name |
//! | `kills` | programs killed at random moments |
//! | `security` | every claim in SECURITY.md names tests that exist |
//! | `failing_disk` | full disks, and disks that fail at any operation: what is reported, kept and served |
//! | `power_loss` | what is on the disk after a power cut at any moment |
//! | `leaving` | the end of input, signals, and what is safe when the program has ended |
//! | `library` | what programs that embed the library can rely on |
//! | `carry` | rooms carried in files, even in damaged ones |
//! | `verifying` | a history is verified after somebody has changed it |
//! | `receipts` | on whose disks a message is |
//! | `released` | files and a socket dialogue of release 0.4 work with this build |
//! | `other_build` | the released, the installed and the Windows program beside this build; `.ci/full` runs them |
//! | `released_api` | a caller written against release 0.4 compiles |
//! | `layering` | dependencies point one way |
//! | `documented` | the libraries' items have examples that run, and expose no foreign types by accident |
//!
//! `common` has helpers for several modules, and `random` has numbers for those that leave something to chance. Tests
//! that need a network create one (see [`distchat_tests::Lan`]). Where that is not possible, they say so and pass; with
//! `CI=true` they fail.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test reports by panicking")]
#![cfg_attr(not(target_os = "linux"), allow(dead_code, unused_imports, reason = "skipped tests use them"))]

/// Lists as ignored the tests and modules that are not compiled on this system.
#[cfg(not(target_os = "linux"))]
macro_rules! skipped {
    ($reason:literal: $($name:ident),+) => {$(
        #[test]
        #[ignore = $reason]
        fn $name() {}
    )+};
}

mod carry;
mod common;
mod configuring;
mod discovery;
mod documented;
mod hostile_clocks;
mod input;
mod lan_chat;
mod lan_itself;
mod layering;
mod library;
mod library_api;
mod random;
mod receipts;
mod released_api;
mod room_limit;
mod rooms;
mod security;
mod slow_link;
mod verifying;

#[cfg(unix)]
mod addresses;
#[cfg(unix)]
mod chat_screen;
#[cfg(unix)]
mod chat_screen_commands;
#[cfg(unix)]
mod chat_screen_hostile;
#[cfg(unix)]
mod chat_screen_late;
#[cfg(unix)]
mod chat_screen_leaving;
#[cfg(unix)]
mod chat_screen_long;
#[cfg(unix)]
mod chat_screen_memory;
#[cfg(unix)]
mod chat_screen_names;
#[cfg(unix)]
mod chat_screen_options;
#[cfg(unix)]
mod chat_screen_rooms;
#[cfg(unix)]
mod chat_screen_sizes;
#[cfg(unix)]
mod chat_screen_status;
#[cfg(unix)]
mod chat_screen_typing;
#[cfg(unix)]
mod clocks;
#[cfg(unix)]
mod commands;
#[cfg(unix)]
mod daemon;
#[cfg(unix)]
mod damage;
#[cfg(unix)]
mod doctor;
#[cfg(unix)]
mod identity;
#[cfg(unix)]
mod kills;
#[cfg(unix)]
mod lan_faults;
#[cfg(unix)]
mod leaving;
#[cfg(unix)]
mod network_changes;
#[cfg(unix)]
mod other_build;
#[cfg(unix)]
mod paths;
#[cfg(unix)]
mod profiles;
#[cfg(unix)]
mod refusals;
#[cfg(unix)]
mod released;
#[cfg(unix)]
mod routed;
#[cfg(unix)]
mod terminal;
#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix":
    addresses, chat_screen_commands, chat_screen_hostile, chat_screen_late, chat_screen_leaving, chat_screen_long,
    chat_screen_memory, chat_screen_names, chat_screen_options, chat_screen_rooms, chat_screen_sizes,
    chat_screen_status, chat_screen_typing, clocks, commands, daemon, damage, doctor, identity, kills, lan_faults,
    leaving, network_changes, other_build,
    paths, profiles, refusals, released, routed, terminal
);

#[cfg(target_os = "linux")]
mod failing_disk;
#[cfg(target_os = "linux")]
mod hostile;
#[cfg(target_os = "linux")]
mod hostile_amplifier;
#[cfg(target_os = "linux")]
mod hostile_discovery;
#[cfg(target_os = "linux")]
mod hostile_flood;
#[cfg(target_os = "linux")]
mod hostile_frames;
#[cfg(target_os = "linux")]
mod hostile_liars;
#[cfg(target_os = "linux")]
mod hostile_listeners;
#[cfg(target_os = "linux")]
mod hostile_members;
#[cfg(target_os = "linux")]
mod hostile_strangers;
#[cfg(target_os = "linux")]
mod hostile_streams;
#[cfg(target_os = "linux")]
mod hostile_sybils;
#[cfg(target_os = "linux")]
mod hostile_text;
#[cfg(target_os = "linux")]
mod many_rooms;
#[cfg(target_os = "linux")]
mod on_the_wire;
#[cfg(target_os = "linux")]
mod power_loss;
#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs /proc or LD_PRELOAD of Linux":
    failing_disk, hostile_amplifier, hostile_discovery, hostile_flood, hostile_frames, hostile_liars,
    hostile_listeners, hostile_members, hostile_strangers, hostile_streams, hostile_sybils, hostile_text,
    many_rooms, on_the_wire, power_loss
);
