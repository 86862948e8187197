use super::super::testing::*;
use super::*;
use crate::doctor::finding::{Severity, worst};

fn dialled(unmet: [Unmet; 2]) -> Observed {
    let mut observed = healthy();
    for ((_, met), unmet) in observed.peers[0].dials.iter_mut().zip(unmet) {
        *met = Err(unmet);
    }
    observed.peers[0].dial_backs.clear();
    observed
}

#[test]
fn a_healthy_peer_is_named() {
    let findings = judge(&healthy());
    assert_eq!(worst(&findings), Severity::Ok, "{findings:#?}");
    let found = the(findings.clone(), "peer");
    assert_eq!((found.interface.as_deref(), found.peer.as_deref()), (Some("eth0"), Some(PEER)));
    assert_eq!(findings.iter().filter(|found| found.code == "port-open").count(), 2);
}

#[test]
fn peer_of_another_version_is_reported() {
    let mut observed = healthy();
    for (_, met) in &mut observed.peers[0].dials {
        let met = met.as_mut().unwrap();
        met.speaks = false;
        met.versions = vec!["9".into()];
        met.agent = "distchat/9.0.0".into();
    }
    observed.peers[0].dial_backs.clear();
    let found = only(judge(&observed));
    assert_eq!((found.code, found.severity), ("other-version", Severity::Error));
    assert!(found.cause.contains("distchat/9.0.0") && found.cause.contains("version 9;"), "{}", found.cause);
    let own = format!("speaks version {}", own_version());
    assert!(found.cause.ends_with(&own), "{}", found.cause);
}

#[test]
fn other_program_is_reported_only_for_a_given_address() {
    let mut observed = healthy();
    for (_, met) in &mut observed.peers[0].dials {
        let met = met.as_mut().unwrap();
        met.speaks = false;
        met.family = "ipfs/0.1.0".into();
        met.versions.clear();
    }
    observed.peers[0].dial_backs.clear();
    assert_eq!(only(judge(&observed)).code, "nobody-found");
    observed.peers[0].found_on = None;
    the(judge(&observed), "other-program");
}

#[test]
fn unreachable_peers_are_diagnosed() {
    let check = |unmet: [Unmet; 2], words: &str| {
        let found = only(judge(&dialled(unmet)));
        assert_eq!((found.code, found.severity), ("peer-unreachable", Severity::Error));
        assert_eq!((found.interface.as_deref(), found.direction), (Some("eth0"), Some(Direction::Out)));
        assert!(found.cause.contains(words), "{}", found.cause);
    };
    check([Unmet::Silence, Unmet::Silence], "packets to TCP port 4001, UDP port 4001 (QUIC) get no answer");
    check([Unmet::Silence, Unmet::Refused], "nothing listens");
    check([Unmet::Silence, Unmet::NoWay("No route to host".into())], "No route to host");
    let mut observed = dialled([Unmet::Silence, Unmet::Silence]);
    observed.peers[0].found_on = None;
    for (answers_arp, words) in [(Some(true), "is up"), (Some(false), "not even answer ARP"), (None, "or a firewall")] {
        observed.peers[0].answers_arp = answers_arp;
        let cause = only(judge(&observed)).cause;
        assert!(cause.contains(words) && cause.contains("client isolation"), "{cause}");
    }
    observed.peers[0].on_link = false;
    assert!(only(judge(&observed)).cause.contains("or there is no such machine"));
    let mut other = dialled([Unmet::Other(distchat_node::PeerId::random()), Unmet::Silence]);
    assert_eq!(only(judge(&other)).code, "peer-other");
    assert_eq!(only(judge(&other)).fix, "run `distchat doctor` again");
    other.peers[0].found_on = None;
    assert!(only(judge(&other)).fix.contains("/p2p/"));
    assert_eq!(only(judge(&dialled([Unmet::Mute, Unmet::Silence]))).code, "peer-mute");
}

#[test]
fn closed_port_of_a_peer_is_diagnosed() {
    let mut observed = healthy();
    let (_, first_dial) = &mut observed.peers[0].dials[0];
    *first_dial = Err(Unmet::Silence);
    let found = the(judge(&observed), "peer-port-closed");
    assert_eq!((found.severity, found.direction), (Severity::Warning, Some(Direction::Out)));
    assert!(found.title.contains("TCP port 4001"), "{}", found.title);
}

#[test]
fn own_closed_port_is_diagnosed() {
    for (n, code, words) in [(0, "tcp-in-blocked", "TCP connections"), (1, "udp-in-blocked", "UDP packets")] {
        let mut observed = healthy();
        let back = &mut observed.peers[0].dial_backs[n];
        back.outcome = Outcome::Silence;
        back.came = Some(false);
        let found = the(judge(&observed), code);
        assert_eq!((found.severity, found.direction), (Severity::Warning, Some(Direction::In)));
        assert_eq!(found.interface.as_deref(), Some("eth0"));
        assert!(found.title.contains(words) && found.title.contains("40000"), "{}", found.title);
        assert!(found.cause.contains("a firewall, on this machine or on the way"), "{}", found.cause);
        // If another peer gets in, this machine's firewall is not the only suspect.
        observed.peers.push(peer());
        assert!(the(judge(&observed), code).cause.contains("those from others arrive"));
    }
}

#[test]
fn a_port_that_a_node_has_is_open_if_the_peer_says_so() {
    let mut observed = healthy();
    observed.peers[0].dial_backs[0].came = None;
    assert_eq!(worst(&judge(&observed)), Severity::Ok);
}

#[test]
fn peer_that_refuses_probes_is_reported() {
    for (why, severity) in [
        (NoHelp::NotOffered, Severity::Ok),
        (NoHelp::Refused(Refusal::Often), Severity::Warning),
        (NoHelp::Refused(Refusal::Foreign), Severity::Warning),
        (NoHelp::Lost("gone".into()), Severity::Warning),
    ] {
        let mut observed = healthy();
        observed.peers[0].help = Some(Err(why));
        observed.peers[0].multicast_test = None;
        assert_eq!(the(judge(&observed), "peer-no-help").severity, severity);
    }
    let mut observed = healthy();
    observed.peers[0].help = Some(Err(NoHelp::Refused(Refusal::Foreign)));
    observed.peers[0].on_link = false;
    assert_eq!(the(judge(&observed), "peer-no-help").severity, Severity::Ok, "it was heard, so it is on this link");
    observed.peers[0].found_on = None;
    the(judge(&observed), "other-network");
}

#[test]
fn undiscovered_peer_is_reported_with_its_cause() {
    let mut observed = healthy();
    observed.peers[0].found_on = None;
    assert!(the(judge(&observed), "peer-not-found").cause.contains("in time"));
    if let Some(Ok(who)) = &mut observed.peers[0].help {
        who.mdns = false;
    }
    assert!(the(judge(&observed), "peer-not-found").cause.contains("--no-mdns"));
}

#[test]
fn no_peers_found_is_reported() {
    let mut observed = healthy();
    observed.peers.clear();
    let found = only(judge(&observed));
    assert_eq!((found.code, found.severity), ("nobody-found", Severity::Warning));
    assert!(found.fix.contains("--connect"));
    observed.callers = vec![(PEER.parse().unwrap(), "eth0".into())];
    let found = only(judge(&observed));
    assert_eq!((found.code, found.severity), ("peer-deaf", Severity::Error));
    assert_eq!((found.interface.as_deref(), found.peer.as_deref()), (Some("eth0"), Some(PEER)));
}

#[test]
fn invalid_address_is_reported() {
    let mut observed = healthy();
    observed.undialable = vec!["/dns4/example.org/tcp/1".into()];
    the(judge(&observed), "address-unusable");
}
