//! The harness that drives the real `distchat` binary, as a person or a script would: lines in, events out.
//!
//! Nothing here looks inside a node. Tests read the program's standard output (`--json`), its standard error, its exit
//! code and its files, which are the contracts that users rely on.
//!
//! * [`binary`] finds the program under test, and builds it if necessary;
//! * [`Machine`] is a place to run it: a directory of its own and, optionally, a network namespace;
//! * [`Launch`] is a command line, [`Chat`] is the running program;
//! * [`Terminal`] is the program on a terminal of its own, with keys to press and a [`Screen`] to read;
//! * [`escapes`] and [`tame`] check every byte that a program writes to its terminal;
//! * [`picture`] draws a screen as SVG;
//! * [`Lan`] is a network of machines whose cables can be pulled, [`TcpProxy`] a connection that can be held up half-way;
//! * [`Internet`] has sites behind [`Nat`] routers, and a server for a [`Relay`];
//! * [`SmallDisk`] is a disk that can be filled, [`faults`] has one that fails, and computes what a power cut leaves of
//!   it;
//! * [`helpers`] has the steps that many tests share, such as creating a team;
//! * [`converge`] waits until several chats show the same history;
//! * [`transcript`] has lines that people really typed;
//! * [`skip`] decides what happens if this machine cannot run a test.
//!
//! ```no_run
//! use distchat_tests::{Machine, PATIENCE};
//!
//! let machine = Machine::loopback();
//! let mut ann = machine.chat("ann").room("general").start();
//! let mut bob = machine.chat("bob").room("general").start();
//! let said = ann.say_and_wait("hello");
//! bob.wait_for("ann's hello", PATIENCE, |event| event["id"] == said.id.as_str());
//! ```
//!
//! Outside a namespace, a node uses only the loopback interface. [`Launch`] takes care of that, not the test.
#![warn(missing_docs)]
#![cfg_attr(not(unix), allow(dead_code, reason = "only Unix has the terminals that use it"))]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a harness reports by panicking")]

pub mod binary;
mod browser;
pub mod clock;
pub mod converge;
mod disk;
pub mod escapes;
mod event;
#[cfg(unix)]
pub mod faults;
pub mod gauge;
pub mod helpers;
pub mod keys;
mod lan;
mod launch;
mod log;
mod machine;
pub mod picture;
mod process;
mod relay;
mod screen;
pub mod skip;
mod slow_motion;
pub mod tame;
#[cfg(unix)]
mod terminal;
pub mod transcript;

pub use browser::Browser;
pub use disk::SmallDisk;
pub use event::{Fingerprint, Message, is, is_message, is_room};
pub use keys::{Key, Modifier, Mouse};
pub use lan::{Internet, Lan, Nat, Reflector, Relay, SlowLink, Uplink};
pub use launch::{Finished, Launch};
pub use log::Mark;
pub use machine::Machine;
pub use process::Chat;
pub use relay::tcp::TcpProxy;
pub use relay::udp::UdpProxy;
pub use screen::Screen;
#[cfg(unix)]
pub use terminal::{Signal, Terminal};
/// The colour of a [`Screen`]'s cell.
pub use vt100::Color;

/// How long a test waits for something that should happen at once. This is an upper bound for a busy machine, not an
/// expectation.
pub const PATIENCE: std::time::Duration = std::time::Duration::from_secs(60);
