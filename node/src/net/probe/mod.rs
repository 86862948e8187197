//! Tests the network between two nodes: the protocol `/distchat/probe/1`, and both of its sides.
//!
//! # The question
//! Two machines on one LAN do not see each other. Either may have a firewall, and either may send its multicasts into a
//! tunnel. From one side alone, "nobody is there" and "nobody gets through" look the same, and it is unknown which direction
//! fails.
//!
//! # The idea
//! The two sides talk over an ordinary connection, and test multicast. The asking side is a [`Prober`], for example that of
//! the command `doctor`. It connects to any node that discovery still finds, or whose address the user gives, and asks for
//! three things:
//!
//! * **who**: what time is it there, on which interface do you see me, and do you use mDNS at all?
//! * **multicast**: both sides send a few mDNS packets with a nonce on the interface where they see each other, and listen
//!   on all their interfaces for two seconds. Each side also listens for its own packets, which the system loops back
//!   through its own firewall. This shows for each direction whether it works. If it does not, there are three cases: a
//!   failed `send` blames the sender's firewall, a missing echo the receiver's, and otherwise something between the two is
//!   at fault.
//! * **dial**: connect to this port of mine by TCP, or send a UDP packet to it.
//!
//! A second protocol, `/distchat/echo/1`, returns what it is sent. [`Prober::transfer`] tests with it that data gets through.
//!
//! The multicast packets are questions of RFC 6762 to 224.0.0.251, port 5353, for a name below `_distchat-probe._udp.local`.
//! They are sent from the interface's address and port 5353 (any port, if that is taken), with a time to live of 255.
//! Discovery uses the same kind of socket, so the network treats both alike. Nobody answers them.
//!
//! # What a helper cannot be made to do
//! The *helper* is the node that answers.
//!
//! * It keeps no socket open between requests, and no state except their count.
//! * It answers only on the connection, so only to peers that have shown that they own their address.
//! * For **multicast** it sends [`CALLS`] packets of 61 bytes to a link-local group. For **dial** it opens one TCP
//!   connection, or sends [`CALLS`] datagrams of 8 bytes, to the asker's address and never to a port below 1024. This is
//!   less than the request took, so there is nothing to amplify or reflect.
//! * It helps only peers that are on a network of one of its own interfaces: twelve times a minute for each address, and
//!   a few at once.
//! * It reveals its clock, the names of a few interfaces, and what the network would have shown anyway.
//!
//! ```
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use distchat_node::{Node, probe::{Answer, Prober, Request}};
//!
//! # let config = |profile: &str| Node::builder().profile(profile).memory(true).mdns(false).same_machine(false).listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()]);
//! let node = config("alice").start().await?;
//! let mut prober = Prober::new()?;
//! let met = prober.meet(&node.listeners()[0]).await?;
//! assert!(met.speaks && met.helps);
//! let Answer::Who(who) = prober.ask(Request::Who).await? else { return Err("another answer".into()) };
//! assert!(!who.mdns); // so it is no wonder that nobody finds it
//! # node.shutdown().await;
//! # Ok(())
//! # }
//! ```

mod browse;
mod codec;
pub(super) mod helper;
mod prober;
mod rate;
mod wire;

pub use super::discovery::multicast::{CALLS, Link, PERIOD, call, links, listen, nonce_of, packet, route};
pub use browse::browse;
pub(super) use codec::{ECHO_PROTOCOL, Echo, EchoCodec, ProbeCodec, protocol};
pub use distchat_crdt::sync::SYNC_PROTOCOL;
pub use prober::{AskError, Met, Prober, Transfer, Unmet};
pub(super) use rate::Rates;
pub use wire::{Answer, Heard, Outcome, PROBE_PROTOCOL, Refusal, Request, Via, Who};
