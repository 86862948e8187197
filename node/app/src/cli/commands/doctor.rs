//! `distchat doctor`: finds out why nodes do not connect, and what to do.

use std::io::Write;

use clap::Args;
use distchat_client::base::{address, escape};
use distchat_client::rpc::{Problem, exit};
use distchat_node::{Builder, Multiaddr};

use crate::doctor::{self, worst};

/// Find out why computers do not connect, and what to do.
///
/// Tests whether computers can find each other on each network, and tries a real transfer and your relays. Looks for
/// firewalls, VPNs, other versions, wrong clocks, and problems with your profile's files. A running chat is not
/// disturbed.
///
/// The tests need another computer that runs distchat. If none is found, run `distchat peers` there, and give the
/// address that it prints as ADDR.
///
/// Exits with 0 if all is well, 10 if there are warnings, and 11 if something keeps computers from connecting. With
/// --json, prints one object per finding.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Doctor {
    /// The address of a computer to test with, besides those that are found
    #[arg(value_name = "ADDR", value_parser = address::remote)]
    addresses: Vec<Multiaddr>,
}

impl Doctor {
    /// Examines the machine. `node` is started only to test relays.
    pub(in crate::cli) async fn run(&self, node: Builder, json: bool) -> Result<(), Problem> {
        let mut progress = |doing: &str| {
            // If this fails, nobody reads the progress.
            let _ = writeln!(std::io::stderr().lock(), "* {}", escape::visible(doing));
        };
        let findings = Box::pin(doctor::examine(node, &self.addresses, &mut progress)).await;
        let text = if json {
            findings.iter().map(|finding| doctor::json(finding) + "\n").collect()
        } else {
            doctor::text(&findings)
        };
        exit::print(&text)?;
        match worst(&findings).code() {
            None => Ok(()),
            Some(code) => Err(Problem::already_told(code)),
        }
    }
}
