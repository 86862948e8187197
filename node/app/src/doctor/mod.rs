//! `distchat doctor`: finds out why nodes do not connect, and what to do about it.
//!
//! # How it works
//! First it observes, then it judges. [`observed`] holds the observations: interfaces and routes ([`interfaces`]), what
//! multicast does without a peer's help and who answers ([`listening`]), what peers report ([`meeting`]), and the
//! profile's files ([`files`]). [`judge`] consists of pure functions that turn these into [`Finding`]s: severity,
//! problem, cause, remedy, interface, direction. [`show`] puts them into words.
//!
//! # What can be found out, and how
//! *Alone.* If this machine's firewall drops outgoing packets, the system refuses to send them. If it drops incoming
//! ones, an echo is missing: the system loops every multicast packet back to its sender through the machine's own
//! firewall. Both distinguish "my firewall" from "nobody is there", which look the same to a program that only waits.
//!
//! *With a peer.* Any node helps, see [`distchat_node::probe`]. Both sides send multicasts, and both listen for the
//! other's and for their own. This shows for each direction whether it works, and if not, whether one of the firewalls
//! or something between the two is to blame. The peer also connects to this machine's port, and tells the time of its
//! clock, and data goes there and back for some seconds. Peers are found as a node finds them, or given by address with
//! `--connect`, because where discovery is broken there would be nobody to ask.
//!
//! *If no peer is found or given*, it listens for half a minute for mDNS queries. Their senders are there, but do not hear this
//! machine.
//!
//! # Terms
//! A *helper* is a peer that takes part in these tests. A *caller* is a host whose mDNS queries are heard. A *reflector* is
//! a router that passes mDNS on between networks. An interface is *mute* if the system refuses to send multicasts on it,
//! and *deaf* if the system refuses to listen on it. A *link* is here an IPv4 address of an interface with its subnet, and
//! a host in that subnet is *on link*. The *fallback* is discovery by broadcast or over IPv6. *Neighbours* are this user's
//! nodes on this machine.
//!
//! # What it leaves alone
//! A running node of the same profile is not disturbed. The doctor uses a temporary key of its own, answers nobody,
//! announces nothing, and only reads the history and other files. It dials addresses that the user gave. Of the
//! addresses found on the network, it dials only those that a node would: of the host that sent them, or private ones
//! that a reflector passes on.
//!
//! A profile with [`relays`] is the exception to all this: to test them, its node runs for a moment.

mod files;
mod finding;
mod headline;
mod interfaces;
mod judge;
mod listeners;
mod listening;
mod meeting;
mod observed;
mod relays;
mod show;

use std::{collections::BTreeSet, net::IpAddr};

use distchat_client::base::hints::Hints;
use distchat_client::base::system::System;
use distchat_client::features::homes::report;
use distchat_client::rpc::running_node;
use distchat_node::{
    Builder, Device, Multiaddr, PeerId, inspect,
    probe::{Link, Prober, links},
};
use tokio::task::spawn_blocking;

pub(crate) use finding::{Finding, worst};
pub(crate) use show::{json, text};

use observed::{Files, Interface, Observed, Relays, Routes};

/// What can be observed on this machine without sending anything.
struct Machine {
    links: Vec<Link>,
    addresses: BTreeSet<IpAddr>,
    interfaces: Vec<Interface>,
    routes: Routes,
    files: Result<Option<Files>, String>,
    neighbours: Result<Vec<(PeerId, Vec<Multiaddr>)>, String>,
    clones: Vec<Device>,
    can_test_relays: bool,
}

/// Examines everything that this node uses, and further `addresses`, and returns the findings. Reports each step to `progress`, as
/// one line. Takes about ten seconds, and half a minute longer if there is nobody to ask.
pub(crate) async fn examine(
    node: Builder,
    addresses: &[Multiaddr],
    progress: &mut (dyn FnMut(&str) + Send),
) -> Vec<Finding> {
    let mut config = node.clone();
    config.connect.extend_from_slice(addresses);
    progress("checking this computer's network and files");
    let config_copy = config.clone();
    let machine = match spawn_blocking(move || observe(&config_copy)).await {
        Ok(Ok(machine)) => machine,
        Ok(Err(error)) => return vec![unreadable_interfaces(&error.to_string())],
        Err(error) => return vec![unreadable_interfaces(&error.to_string())],
    };
    let links = machine.links;

    progress("listening for other computers");
    let GivenAddresses { dialable: given, undialable, unresolved } = resolve(&config.connect).await;
    let waits_long = config.connect.is_empty();
    let heard = listening::observe(&links, machine.addresses.clone(), waits_long, progress).await;
    let found = heard.found;
    if !found.is_empty() || !given.is_empty() {
        progress("testing connections with other computers");
    }
    let neighbours = machine.neighbours.as_deref().unwrap_or_default();
    let running_addresses: Vec<Multiaddr> = neighbours.iter().flat_map(|(_, addresses)| addresses.clone()).collect();
    let peers = meeting::observe(&links, found, &given, meeting::Ports::of(&config, &running_addresses)).await;
    // Both lists are empty if the profile's node is not running.
    let (connected, awaiting_approval) = running_node(&config).await.unwrap_or_default();
    let mut findings = Vec::new();
    let mut relays = Relays::default();
    if machine.can_test_relays {
        progress("testing relays");
        match relays::observe(node).await {
            Ok(observed) => relays = observed,
            Err(why) => findings.push(Finding::warning("unknown", "the relays cannot be tested").cause(why)),
        }
    }
    // A peer that was met through a relay proves nothing about this network.
    let connected = connected.iter().filter(|peer| relays.far.iter().all(|(_, far)| far.peer_id != peer.peer_id));
    let connected = connected.filter_map(|peer| host_of(&peer.address));

    let files = match machine.files {
        Ok(files) => files,
        Err(why) => {
            let title = "there is no directory for the profile: the program cannot start";
            findings.push(Finding::error("data-dir", title).cause(why).fix("give a directory with --data-dir"));
            None
        }
    };
    for ip in given.iter().filter_map(host_of) {
        if !ip.is_loopback() && machine.addresses.contains(&ip) {
            findings.push(own_address(ip));
        }
    }
    findings.extend(judge::judge(&Observed {
        mdns: config.mdns,
        undialable,
        unresolved,
        connected: connected.filter(|ip| !machine.addresses.contains(ip)).collect(),
        interfaces: machine.interfaces,
        routes: machine.routes,
        multicast_checks: heard.multicast_checks,
        callers: heard.callers.into_iter().collect(),
        reflected: heard.reflected,
        peers,
        files,
        neighbours: machine.neighbours.map(|neighbours| neighbours.len()),
        relays,
    }));
    findings.extend(machine.clones.iter().map(of_clone));
    for peer in &awaiting_approval {
        let cause = "rooms of one name on two networks would merge for good";
        let who = report::who(peer);
        let room = &peer.room;
        let title = format!("{who} is held back from {room}: a stranger, and not on a home network of the room");
        let remedy = report::remedy(peer, Hints::Shell);
        findings.push(Finding::ok("held", title).cause(cause).fix(remedy).with_peer(&peer.address));
    }
    findings.extend(judge::permissions::untested(System::CURRENT));
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    findings
}

/// The addresses that the user has given.
struct GivenAddresses {
    dialable: Vec<Multiaddr>,
    undialable: Vec<String>,
    /// Those with an unknown name, each with the resolver's error.
    unresolved: Vec<(String, String)>,
}

async fn resolve(addresses: &[Multiaddr]) -> GivenAddresses {
    let mut dialable = Vec::new();
    let mut undialable = Vec::new();
    let mut unresolved = Vec::new();
    for address in addresses {
        match Prober::resolve(address).await.map(|resolved| resolved.into_iter().next()) {
            Ok(Some(first)) if Prober::destination(&first).is_some() => dialable.push(first),
            Ok(_) => undialable.push(address.to_string()),
            Err(error) => unresolved.push((address.to_string(), error.to_string())),
        }
    }
    GivenAddresses { dialable, undialable, unresolved }
}

fn host_of(address: &Multiaddr) -> Option<IpAddr> {
    Prober::destination(address).map(|(ip, _)| ip)
}

fn own_address(ip: IpAddr) -> Finding {
    Finding::warning("address-own", format!("{ip} is this machine's own address"))
        .cause("a connection to it does not cross the network, so it tells nothing about other machines")
        .fix("give the address that `distchat peers` prints on the other machine")
}

fn of_clone(clone: &Device) -> Finding {
    let cause = "the profile was copied, with a disk image or from a backup, and both copies have run";
    Finding::warning("clone", clone.clone_warning()).cause(cause).fix(clone.clone_remedy())
}

/// Makes the observations that take only a moment. May block.
fn observe(config: &Builder) -> std::io::Result<Machine> {
    let (interfaces, routes) = interfaces::observe()?;
    let files = files::observe(config);
    Ok(Machine {
        links: links()?,
        addresses: if_addrs::get_if_addrs()?.iter().map(if_addrs::Interface::ip).collect(),
        interfaces,
        routes,
        can_test_relays: matches!(&files, Ok(Some(on_disk)) if relays::can_be_tested(on_disk)),
        files,
        neighbours: inspect::neighbours(config),
        // If the list of clones cannot be read, the node's next start reports that.
        clones: match config.directory() {
            Ok(Some(directory)) => inspect::clones(&directory).unwrap_or_default(),
            _ => Vec::new(),
        },
    })
}

fn unreadable_interfaces(why: &str) -> Finding {
    Finding::warning("unknown", "this machine's network interfaces cannot be read")
        .cause(why)
        .fix("check that this user may read the network settings")
}
