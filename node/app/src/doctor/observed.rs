//! What the doctor has observed. No I/O: the judges are pure functions of these types.

use std::{collections::BTreeMap, net::IpAddr, path::PathBuf};

use distchat_node::{
    FarPeer, Multiaddr, RoomRelay,
    inspect::History,
    probe::{Heard, Link, Met, Outcome, Refusal, Transfer, Unmet, Via, Who},
};

/// All observations.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    /// Whether the node would use mDNS.
    pub(crate) mdns: bool,
    /// Given addresses that cannot be dialled.
    pub(crate) undialable: Vec<String>,
    /// Given addresses whose names are unknown, with the resolver's words.
    pub(crate) unresolved: Vec<(String, String)>,
    /// The other machines to which this profile's running node is connected.
    pub(crate) connected: Vec<IpAddr>,
    pub(crate) interfaces: Vec<Interface>,
    pub(crate) routes: Routes,
    pub(crate) multicast_checks: Vec<MulticastCheck>,
    /// Hosts that look for libp2p nodes by mDNS, and the interface on which they were heard.
    pub(crate) callers: Vec<(IpAddr, String)>,
    /// Hosts of other subnets whose announcements arrive, each with its *reflector*: the router that passes mDNS on.
    pub(crate) reflected: BTreeMap<IpAddr, IpAddr>,
    pub(crate) peers: Vec<ObservedPeer>,
    /// `None` if the profile has no directory.
    pub(crate) files: Option<Files>,
    /// How many nodes of this user run on this machine, or why that is unknown.
    pub(crate) neighbours: Result<usize, String>,
    pub(crate) relays: Relays,
}

/// What the profile's node knows of its relays.
#[derive(Clone, Debug, Default)]
pub(crate) struct Relays {
    /// The successors that the user has not joined, as known after reading the relays' mailboxes.
    pub(super) moves: Vec<distchat_node::Move>,
    pub(crate) rooms: Vec<RoomRelay>,
    /// The peers that were met there, each with a name to show.
    pub(crate) far: Vec<(String, FarPeer)>,
}

/// What an interface is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InterfaceKind {
    /// A cable or Wi-Fi, as far as one can tell.
    Lan,
    Loopback,
    Vpn,
    Container,
    /// A network of virtual machines.
    Machines,
    /// An interface that leads nowhere.
    Dummy,
}

/// An interface of this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Interface {
    pub(crate) name: String,
    pub(crate) kind: InterfaceKind,
    /// Its IPv4 addresses.
    pub(crate) links: Vec<Link>,
    /// Whether it has an IPv6 address that others of its network can use.
    pub(crate) ip6: bool,
    /// Whether it is connected to a cable or a Wi-Fi network. Unknown on some systems.
    pub(crate) carrier: Option<bool>,
    /// Whether multicast is enabled on it. Unknown on some systems.
    pub(crate) multicast: Option<bool>,
}

/// The interfaces through which packets leave.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Routes {
    /// For packets to the internet.
    pub(crate) default: Option<String>,
    /// For packets to the mDNS group, from programs that do not choose an interface.
    pub(crate) multicast: Option<String>,
    /// Each LAN interface, and the interface through which packets to the hosts of its network leave.
    pub(crate) networks: Vec<(String, Option<String>)>,
    /// The routers of this machine's networks.
    pub(crate) gateways: Vec<IpAddr>,
}

/// What could be observed of multicast on an interface without a peer's help.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MulticastCheck {
    pub(crate) interface: String,
    /// Why it could not be listened on.
    pub(crate) deaf: Option<String>,
    /// Why nothing could be sent.
    pub(crate) mute: Option<String>,
    /// Whether sent packets came back through this machine's own firewall.
    pub(crate) echo: bool,
    /// Whether anything from another host was heard.
    pub(crate) others: bool,
}

/// Another node, or an address where one was expected.
#[derive(Clone, Debug)]
pub(crate) struct ObservedPeer {
    pub(crate) ip: IpAddr,
    /// The interface on which it was heard by mDNS over IPv4.
    pub(crate) found_on: Option<String>,
    /// Whether it was heard only by broadcast, or over IPv6.
    pub(crate) by_fallback: bool,
    /// The result of dialling each of its addresses.
    pub(crate) dials: Vec<(Multiaddr, Result<Met, Unmet>)>,
    /// The interface of this machine that leads to it.
    pub(crate) local_interface: Option<String>,
    /// Whether it is on the network of that interface.
    pub(crate) on_link: bool,
    /// Whether it has answered the system's request for its hardware address (ARP), which firewalls let pass. Unknown on
    /// some systems.
    pub(crate) answers_arp: Option<bool>,
    /// What it says about itself when asked to help with the tests, or why it does not help. `None` if it was not reached.
    pub(crate) help: Option<Result<Who, NoHelp>>,
    /// How far its clock is ahead, in milliseconds.
    pub(crate) clock_ahead_ms: Option<i64>,
    pub(crate) multicast_test: Option<MulticastTest>,
    pub(crate) dial_backs: Vec<DialBack>,
    pub(crate) transfer: Option<Transfer>,
}

/// Why a peer did not help.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NoHelp {
    /// It does not speak the probe protocol.
    NotOffered,
    /// It refused.
    Refused(Refusal),
    /// The connection did not last.
    Lost(String),
}

/// A test of multicast between this machine and a peer, in both directions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MulticastTest {
    /// The interface of this machine that leads to the peer, used for sending.
    pub(crate) here: String,
    pub(crate) send_error_here: Option<String>,
    /// Whether this machine's own packet came back through its firewall.
    pub(crate) echo_here: bool,
    /// The interfaces of this machine on which the peer was heard.
    pub(crate) heard_here: Vec<String>,
    /// What the peer reports of its side.
    pub(crate) there: Heard,
}

/// A test of whether a peer can reach a port of this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DialBack {
    pub(crate) via: Via,
    pub(crate) port: u16,
    /// What the peer reports.
    pub(crate) outcome: Outcome,
    /// Whether anything arrived. `None` if another process uses the port.
    pub(crate) came: Option<bool>,
}

/// The profile's files.
#[derive(Clone, Debug)]
pub(crate) struct Files {
    pub(crate) dir: PathBuf,
    /// Whether the directory is there.
    pub(crate) exists: bool,
    /// Why the directory, or the one in which it would be created, cannot be written.
    pub(crate) unwritable: Option<String>,
    /// How much space is free, in bytes.
    pub(crate) free: Option<u64>,
    pub(crate) key: KeyFile,
    pub(crate) history: History,
    /// Histories that were moved aside because they could not be used.
    pub(crate) aside: Vec<PathBuf>,
    pub(crate) lock: ProfileLock,
}

/// Whether a process uses the profile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProfileLock {
    Free,
    Held { pid: Option<u32> },
}

/// The author's key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum KeyFile {
    Absent,
    Good,
    /// Other users of this machine can read it. Holds its mode.
    Exposed(u32),
    /// It cannot be read, or is not a key.
    Bad(String),
}

impl Observed {
    pub(crate) fn interface(&self, name: &str) -> Option<&Interface> {
        self.interfaces.iter().find(|interface| interface.name == name)
    }

    pub(crate) fn multicast(&self, name: &str) -> Option<&MulticastCheck> {
        self.multicast_checks.iter().find(|multicast| multicast.interface == name)
    }

    /// Returns the VPN interface that leads to a peer.
    pub(crate) fn vpn_to(&self, peer: &ObservedPeer) -> Option<&Interface> {
        self.interface(peer.local_interface.as_ref()?).filter(|interface| interface.kind == InterfaceKind::Vpn)
    }

    /// Returns the LAN interfaces with an IPv4 address.
    pub(crate) fn lans(&self) -> impl Iterator<Item = &Interface> {
        self.interfaces.iter().filter(|interface| interface.kind == InterfaceKind::Lan && !interface.links.is_empty())
    }
}

impl Interface {
    /// Whether it is known to have neither a cable nor a Wi-Fi connection.
    pub(crate) fn is_unplugged(&self) -> bool {
        self.carrier == Some(false)
    }

    /// Whether multicast is known to be disabled on it.
    pub(crate) fn has_multicast_off(&self) -> bool {
        self.multicast == Some(false)
    }
}

impl MulticastTest {
    /// Whether the peer has heard this machine, on the interface that leads here.
    pub(crate) fn gets_out(&self) -> bool {
        self.there.heard.contains(&self.there.interface)
    }

    /// Whether this machine has heard the peer, on the interface that leads there.
    pub(crate) fn gets_in(&self) -> bool {
        self.heard_here.contains(&self.here)
    }
}

impl InterfaceKind {
    /// Returns a description, with an article.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::Lan => "a network interface",
            Self::Loopback => "the loopback interface",
            Self::Vpn => "a VPN interface",
            Self::Container => "a container network",
            Self::Machines => "a network for virtual machines",
            Self::Dummy => "a dummy interface",
        }
    }
}

impl ObservedPeer {
    /// Whether it was discovered in any way.
    pub(crate) fn is_found(&self) -> bool {
        self.found_on.is_some() || self.by_fallback
    }

    /// Returns the first successful connection.
    pub(crate) fn met(&self) -> Option<&Met> {
        self.dials.iter().find_map(|(_, met)| met.as_ref().ok())
    }
}
