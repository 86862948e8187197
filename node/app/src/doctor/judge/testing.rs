//! The observations of a healthy machine, for tests to change.

use std::path::PathBuf;

use distchat_node::{
    PeerId,
    inspect::History,
    probe::{Heard, Link, Met, Outcome, Via, Who},
};

use crate::doctor::{finding::Finding, observed::*};

pub(super) const PEER: &str = "10.77.0.2";

pub(super) fn interface(name: &str, kind: InterfaceKind, address: &str) -> Interface {
    let link = Link { name: name.into(), index: None, address: address.parse().unwrap(), prefix: 24 };
    Interface { name: name.into(), kind, links: vec![link], ip6: false, carrier: Some(true), multicast: Some(true) }
}

pub(super) fn met() -> Met {
    Met {
        peer: PeerId::random(),
        agent: "distchat/0.1.0".into(),
        family: "/distchat/1".into(),
        versions: vec!["1".into()],
        speaks: true,
        helps: true,
    }
}

pub(super) fn peer() -> ObservedPeer {
    let there = Heard { interface: "wlan0".into(), heard: vec!["wlan0".into()], deaf: None, mute: None, echo: true };
    ObservedPeer {
        ip: PEER.parse().unwrap(),
        found_on: Some("eth0".into()),
        by_fallback: false,
        transfer: None,
        dials: vec![
            (format!("/ip4/{PEER}/tcp/4001").parse().unwrap(), Ok(met())),
            (format!("/ip4/{PEER}/udp/4001/quic-v1").parse().unwrap(), Ok(met())),
        ],
        local_interface: Some("eth0".into()),
        on_link: true,
        answers_arp: Some(true),
        help: Some(Ok(Who { clock_ms: 0, interface: "wlan0".into(), mdns: true })),
        clock_ahead_ms: Some(20),
        multicast_test: Some(MulticastTest {
            here: "eth0".into(),
            send_error_here: None,
            echo_here: true,
            heard_here: vec!["eth0".into()],
            there,
        }),
        dial_backs: [Via::Tcp, Via::Udp]
            .map(|via| DialBack { via, port: 40000, outcome: Outcome::Done, came: Some(true) })
            .to_vec(),
    }
}

pub(super) fn healthy() -> Observed {
    let multicast = MulticastCheck { interface: "eth0".into(), deaf: None, mute: None, echo: true, others: true };
    Observed {
        mdns: true,
        relays: Default::default(),
        undialable: Vec::new(),
        unresolved: Vec::new(),
        connected: Vec::new(),
        interfaces: vec![
            interface("lo", InterfaceKind::Loopback, "127.0.0.1"),
            interface("eth0", InterfaceKind::Lan, "10.77.0.1"),
        ],
        routes: Routes {
            default: Some("eth0".into()),
            multicast: Some("eth0".into()),
            networks: vec![("eth0".into(), Some("eth0".into()))],
            gateways: Vec::new(),
        },
        multicast_checks: vec![multicast],
        callers: Vec::new(),
        reflected: std::collections::BTreeMap::new(),
        peers: vec![peer()],
        files: Some(Files {
            dir: PathBuf::from("/home/ann/.local/share/distchat/default"),
            exists: true,
            unwritable: None,
            free: Some(1 << 40),
            key: KeyFile::Good,
            history: History::Sound,
            aside: Vec::new(),
            lock: ProfileLock::Free,
        }),
        neighbours: Ok(0),
    }
}

/// Returns the only finding.
#[track_caller]
pub(super) fn only(mut findings: Vec<Finding>) -> Finding {
    assert_eq!(findings.len(), 1, "{findings:#?}");
    findings.remove(0)
}

/// Returns the only finding with that code.
#[track_caller]
pub(super) fn the(findings: Vec<Finding>, code: &str) -> Finding {
    let all = format!("{findings:#?}");
    let mut of: Vec<_> = findings.into_iter().filter(|finding| finding.code == code).collect();
    assert_eq!(of.len(), 1, "one {code} in {all}");
    of.remove(0)
}
