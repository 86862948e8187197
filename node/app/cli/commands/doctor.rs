//! `distchat doctor`: finds out why nodes do not connect, and what to do.

use std::io::Write;

use clap::Args;
use distchat_node::{Builder, Multiaddr};

use crate::client::address;
use crate::doctor::{self, worst};
use crate::process::exit::Failure;
use crate::process::{escape, output};

/// Find out why nodes do not connect, and what to do.
///
/// Tests multicast in both directions on each network interface, and a real transfer. Looks for firewalls, tunnels,
/// other versions, wrong clocks, and problems with the profile's files. Other nodes on the network help with this. If
/// none is found, pass the address of one, which `distchat peers` prints there, as ADDR or with --connect. A running
/// node is not disturbed. The relays of private rooms are tested through the profile's node, which is started if need be.
///
/// Exits with 0 if there are no problems, 10 if there are warnings, 11 if something keeps nodes from connecting. With
/// --json, prints one object per finding.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Doctor {
    /// Address of a node to test with, in addition to those that are found
    #[arg(value_name = "ADDR", value_parser = address::remote)]
    addresses: Vec<Multiaddr>,
}

impl Doctor {
    /// Examines the machine. `node` is started only to test relays.
    pub(in crate::cli) async fn run(&self, node: Builder, json: bool) -> Result<(), Failure> {
        let mut config = node.config().clone();
        config.connect.extend(self.addresses.iter().cloned());
        let mut progress = |doing: &str| {
            // If this fails, nobody reads the progress.
            let _ = writeln!(std::io::stderr().lock(), "* {}", escape::visible(doing));
        };
        let findings = Box::pin(doctor::examine(config, node, &mut progress)).await;
        let text = if json {
            findings.iter().map(|finding| doctor::json(finding) + "\n").collect()
        } else {
            doctor::text(&findings)
        };
        output::print(&text)?;
        match worst(&findings).exit_code() {
            0 => Ok(()),
            code => Err(Failure { message: String::new(), code }),
        }
    }
}
