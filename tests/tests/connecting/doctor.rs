//! `distchat doctor` names what prevents people from chatting: the cause, the interface and the direction.

use std::{
    collections::BTreeSet, fs, os::unix::fs::PermissionsExt, path::PathBuf, process::Command, sync::mpsc::SyncSender,
    thread,
};

use distchat_tests::{Chat, Lan, Launch, Machine, skip};
use futures::StreamExt;
use libp2p::{SwarmBuilder, identify, noise, swarm::SwarmEvent, tcp, yamux};
use serde_json::Value;
use tokio::sync::oneshot;

/// The exit code if all is well.
pub(super) const WELL: i32 = 0;
pub(super) const WARNINGS: i32 = 10;
pub(super) const APART: i32 = 11;
/// The packets by which nodes find each other.
const DISCOVERY: &str = "udp dport { 5353, 7651 }";

/// The result of a diagnosis.
#[derive(Debug)]
pub(super) struct Diagnosis {
    code: i32,
    findings: Vec<Value>,
}

impl Diagnosis {
    pub(super) fn of(launch: Launch) -> Self {
        let finished = launch.options(["doctor"]).run(b"");
        let findings: Vec<Value> = finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert!(!findings.is_empty(), "{finished:#?}");
        Self { code: finished.code.unwrap(), findings }
    }

    /// Returns the only finding with this code.
    #[track_caller]
    pub(super) fn expect_finding(&self, code: &str) -> &Value {
        let matching: Vec<_> = self.findings.iter().filter(|finding| finding["code"] == code).collect();
        assert_eq!(matching.len(), 1, "one {code} in {self:#?}");
        matching[0]
    }

    /// Checks that this problem was found, on this interface and in this direction, and that its cause contains these
    /// words.
    #[track_caller]
    pub(super) fn assert_explains(&self, code: &str, interface: &str, direction: &str, cause: &str) {
        let finding = self.expect_finding(code);
        assert_eq!(finding["interface"].as_str(), Some(interface), "{self:#?}");
        assert_eq!(finding["direction"].as_str(), Some(direction), "{self:#?}");
        assert!(finding["cause"].as_str().unwrap().contains(cause), "{cause:?} in {finding:#}");
        assert_ne!(finding["fix"], "");
    }

    /// Checks that exactly these problems were found, and the exit code.
    #[track_caller]
    pub(super) fn assert_problems(&self, exit: i32, codes: &[&str]) {
        let wrong: Vec<_> = self
            .findings
            .iter()
            .filter(|finding| finding["severity"] != "ok")
            .map(|finding| &finding["code"])
            .collect();
        assert_eq!(wrong, codes, "{self:#?}");
        assert_eq!(self.code, exit, "{self:#?}");
    }
}

/// Returns a LAN of two hosts. On host 1, a chat listens on the TCP and UDP ports 4001. Host 0 is for the doctor, which
/// gets the same options.
fn lan() -> Option<(Lan, Chat)> {
    let lan = skip::lan_or_skip(2)?;
    let chat = on_4001(lan.host(1).chat("bob")).start();
    Some((lan, chat))
}

fn on_4001(launch: Launch) -> Launch {
    launch.listen("/ip4/0.0.0.0/tcp/4001").listen("/ip4/0.0.0.0/udp/4001/quic-v1")
}

fn doctor(lan: &Lan) -> Launch {
    on_4001(lan.host(0).chat("ann"))
}

/// Returns the doctor with the other host's address, which users can give if discovery does not help.
fn doctor_with_address(lan: &Lan) -> Launch {
    let address = format!("/ip4/{}/tcp/4001", lan.address(1));
    doctor(lan).options(["--connect", &address])
}

#[test]
#[ignore = "slow"]
fn a_healthy_lan_has_nothing_to_complain_of() {
    let Some((lan, _bob)) = lan() else { return };
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WELL, &[]);
    assert_eq!(found.expect_finding("multicast-passes")["interface"], "eth0");
    assert_eq!(found.expect_finding("peer")["peer"], lan.address(1));
    found.expect_finding("clock");
    found.expect_finding("transfer");

    // A running node of the same profile is no obstacle, and keeps running.
    let ann = doctor(&lan).start();
    ann.wait_peers(1);
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WELL, &[]);
    found.expect_finding("profile-in-use");
    ann.say_and_wait("still here");
    let met: BTreeSet<_> =
        ann.events().iter().filter_map(|event| event["peer_id"].as_str().map(str::to_owned)).collect();
    assert!(met.len() <= 2, "besides itself and the other it met nobody: {met:?}");
}

#[test]
#[ignore = "slow"]
fn own_firewall_dropping_incoming_mdns_is_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(0, "in", DISCOVERY);
    let found = Diagnosis::of(doctor_with_address(&lan));
    found.assert_problems(APART, &["multicast-in-blocked"]);
    found.assert_explains(
        "multicast-in-blocked",
        "eth0",
        "in",
        "this machine's own firewall drops incoming UDP to port 5353",
    );
}

#[test]
#[ignore = "slow"]
fn own_firewall_dropping_outgoing_mdns_is_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(0, "out", DISCOVERY);
    let found = Diagnosis::of(doctor_with_address(&lan));
    found.assert_problems(APART, &["multicast-out-blocked"]);
    found.assert_explains(
        "multicast-out-blocked",
        "eth0",
        "out",
        "this machine's own firewall drops outgoing UDP to port 5353",
    );
}

#[test]
#[ignore = "slow"]
fn peer_firewall_dropping_incoming_mdns_is_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(1, "in", DISCOVERY);
    let found = Diagnosis::of(doctor_with_address(&lan));
    found.assert_problems(APART, &["multicast-peer-in-blocked"]);
    let cause = format!("the firewall of {} drops incoming UDP to port 5353 on eth0", lan.address(1));
    found.assert_explains("multicast-peer-in-blocked", "eth0", "out", &cause);

    // Without its address, the peer is known only by its mDNS queries. If it has just started, the doctor may also have
    // heard its announcement, and then knows more.
    let found = Diagnosis::of(doctor(&lan));
    let deaf = found.findings.iter().any(|finding| finding["code"] == "peer-deaf");
    let (code, cause) =
        if deaf { ("peer-deaf", "its queries arrive on eth0") } else { ("multicast-peer-in-blocked", &*cause) };
    found.assert_problems(APART, &[code]);
    found.assert_explains(code, "eth0", "out", cause);
    assert_eq!(found.expect_finding(code)["peer"], lan.address(1));
}

#[test]
#[ignore = "slow"]
fn peer_firewall_dropping_outgoing_mdns_is_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(1, "out", DISCOVERY);
    let found = Diagnosis::of(doctor_with_address(&lan));
    found.assert_problems(APART, &["multicast-peer-out-blocked"]);
    let cause = format!("the firewall of {} drops outgoing UDP to port 5353 on eth0", lan.address(1));
    found.assert_explains("multicast-peer-out-blocked", "eth0", "in", &cause);
}

#[test]
#[ignore = "slow"]
fn multicast_lost_between_clients_is_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    // Like an access point that forwards packets for a single host, but no multicasts.
    lan.firewall(1, "in", &format!("ip saddr {} ip daddr {{ 224.0.0.251, 10.77.0.255 }}", lan.address(0)));
    lan.firewall(1, "in", "meta nfproto ipv6");
    let found = Diagnosis::of(doctor_with_address(&lan));
    found.assert_problems(APART, &["multicast-lost"]);
    found.assert_explains("multicast-lost", "eth0", "out", "client isolation");
}

#[test]
#[ignore = "slow"]
fn blocked_mdns_is_only_a_warning_if_broadcasts_pass() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(0, "in", "udp dport 5353");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["multicast-in-blocked"]);
    found.assert_explains("multicast-in-blocked", "eth0", "in", "10.77.0.2 is found all the same");
}

#[test]
#[ignore = "slow"]
fn blockage_is_only_a_warning_while_the_chats_are_connected() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(0, "in", DISCOVERY);
    let ann = doctor_with_address(&lan).start();
    ann.wait_peers(1);
    let found = Diagnosis::of(doctor_with_address(&lan));
    found.assert_problems(WARNINGS, &["multicast-in-blocked"]);
    found.assert_explains("multicast-in-blocked", "eth0", "in", "connected with 10.77.0.2 all the same");
}

#[test]
#[ignore = "slow"]
fn another_subnet_on_the_link_is_no_firewall() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    lan.move_to(1, "10.77.2.1");
    let _bob = on_4001(lan.host(1).chat("bob")).start();
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WELL, &[]);
    assert_eq!(found.expect_finding("transfer")["peer"], "10.77.2.1");
}

#[test]
#[ignore = "slow"]
fn connections_that_make_no_progress_are_reported() {
    let Some((lan, _bob)) = lan() else { return };
    // Like a tunnel that loses long packets.
    lan.firewall(1, "in", "meta length > 1300");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(APART, &["transfer-stalled"]);
}

#[test]
#[ignore = "slow"]
fn connections_that_keep_dropping_are_reported() {
    let Some((lan, _bob)) = lan() else { return };
    // Like a filter that resets each connection after a while.
    let chain = "add table inet filter; add chain inet filter in { type filter hook input priority 0; }";
    lan.nft(1, &format!("{chain}; add rule inet filter in tcp dport 4001 ct bytes > 100000 reject with tcp reset\n"));
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(APART, &["transfer-dropped"]);
}

#[test]
#[ignore = "slow"]
fn own_firewalled_port_is_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(0, "in", "tcp dport 4001");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["tcp-in-blocked"]);
    found.assert_explains("tcp-in-blocked", "eth0", "in", "on this machine or on the way, blocks port 4001");

    // The same with the port of a running node.
    let ann = doctor(&lan).start();
    ann.wait_peers(1);
    let found = Diagnosis::of(lan.host(0).chat("second"));
    found.assert_explains("tcp-in-blocked", "eth0", "in", "on this machine or on the way, blocks port 4001");
}

#[test]
#[ignore = "slow"]
fn firewalled_peer_ports_are_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(1, "in", "tcp dport 4001");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["peer-port-closed"]);
    found.assert_explains("peer-port-closed", "eth0", "out", "there or on the way, drops packets to that port");

    lan.firewall(1, "in", "udp dport 4001");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(APART, &["peer-unreachable"]);
    found.assert_explains("peer-unreachable", "eth0", "out", "get no answer: a firewall drops them");
}

#[test]
#[ignore = "slow"]
fn peer_ports_without_listener_are_diagnosed() {
    let Some((lan, _bob)) = lan() else { return };
    lan.refusing_firewall(1, "in", "tcp dport 4001");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["peer-port-closed"]);
    found.assert_explains("peer-port-closed", "eth0", "out", "nothing listens");

    lan.refusing_firewall(1, "in", "udp dport 4001");
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(APART, &["peer-unreachable"]);
    found.assert_explains("peer-unreachable", "eth0", "out", "nothing listens on");
}

#[test]
#[ignore = "slow"]
fn a_second_interface_swallows_multicasts() {
    let Some((lan, _bob)) = lan() else { return };
    lan.ip(
        0,
        "link add dummy0 type veth peer name dummy1\nlink set dummy1 up\naddr add 10.99.0.1/24 dev dummy0\nlink set dummy0 up\nroute replace default dev dummy0\n\
         route add 224.0.0.0/4 dev dummy0",
    );
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["multicast-elsewhere"]);
    found.assert_explains("multicast-elsewhere", "dummy0", "out", "which swallows them");
    // It is only a warning: this program still finds its peer.
    doctor(&lan).start().wait_peers(1);
}

#[test]
#[ignore = "slow"]
fn a_second_interface_swallows_the_network() {
    let Some((lan, _bob)) = lan() else { return };
    let network = "10.77.0.0/24";
    lan.ip(
        0,
        &format!(
            "link add tun0 type veth peer name tun1\nlink set tun1 up\naddr add 10.99.0.1/24 dev tun0\nlink set tun0 up\nroute del {network} dev eth0\n\
             route add {network} dev tun0 src 10.99.0.1"
        ),
    );
    let found = Diagnosis::of(doctor(&lan));
    assert_eq!(found.code, APART);
    found.assert_explains("lan-elsewhere", "tun0", "out", "tun0, a VPN interface, has a route for the same network");
}

#[test]
#[ignore = "slow"]
fn empty_lan_is_reported() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["nobody-found"]);
    let fix = found.expect_finding("nobody-found")["fix"].as_str().unwrap();
    assert!(fix.contains("run `distchat doctor` there, too") && fix.contains("--connect"), "{fix}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn missing_network_is_reported() {
    let Some(lan) = skip::loopback_or_skip() else { return };
    let found = Diagnosis::of(lan.host(0).chat("ann"));
    assert_eq!(found.code, APART);
    assert!(found.expect_finding("no-network")["cause"].as_str().unwrap().contains("only the loopback interface"));
}

#[test]
#[ignore = "slow"]
fn wrong_clock_is_reported() {
    if !skip::clocks_or_skip() {
        return;
    }
    let Some((lan, _bob)) = lan() else { return };
    let found = Diagnosis::of(doctor(&lan).clock("+365d"));
    found.assert_problems(WARNINGS, &["clock"]);
    let clock = found.expect_finding("clock");
    let title = format!("this machine's clock is 365 days ahead of that of {}", lan.address(1));
    assert_eq!(clock["title"].as_str(), Some(title.as_str()));
    assert_eq!(clock["peer"].as_str(), Some(lan.address(1).as_str()));
}

#[test]
#[ignore = "slow"]
fn profile_files_are_checked() {
    let Some((lan, _bob)) = lan() else { return };
    let mut ann = doctor(&lan).start();
    ann.stop();
    let profile = doctor(&lan).profile_dir();
    fs::set_permissions(profile.join("key"), fs::Permissions::from_mode(0o644)).unwrap();
    let found = Diagnosis::of(doctor(&lan));
    found.assert_problems(WARNINGS, &["key-readable"]);
    assert_eq!(found.expect_finding("key-readable")["cause"], "its mode is 644");
    found.expect_finding("history");
    let mode = fs::metadata(profile.join("key")).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode, 0o644, "it looks and does not touch");

    fs::write(
        profile.join("history.sqlite3"),
        "no database, but as long as the head of one would be, about a hundred bytes or so",
    )
    .unwrap();
    let _ = fs::remove_file(profile.join("history.sqlite3-wal"));
    let found = Diagnosis::of(doctor(&lan));
    assert_eq!(found.code, WARNINGS);
    assert!(
        found.expect_finding("history-damaged")["cause"].as_str().unwrap().contains("moves it aside"),
        "{found:#?}"
    );
}

#[test]
#[ignore = "slow"]
fn absent_or_blocked_directory_is_reported() {
    let Some((lan, _bob)) = lan() else { return };
    let host: &Machine = lan.host(0);
    let found = Diagnosis::of(doctor(&lan).data_dir(host.directory().join("nowhere/yet")));
    found.assert_problems(WELL, &[]);
    found.expect_finding("data-dir-absent");
    assert!(!host.directory().join("nowhere").exists(), "it looks and does not make");

    fs::write(host.directory().join("file"), "").unwrap();
    let found = Diagnosis::of(doctor(&lan).data_dir(host.directory().join("file")));
    found.assert_problems(APART, &["data-dir"]);
    assert_eq!(found.expect_finding("data-dir")["cause"], "it is not a directory");
}

#[test]
#[ignore = "slow"]
fn full_disk_is_reported() {
    let Some((lan, _bob)) = lan() else { return };
    let disk = Disk::mounted(lan.host(0).directory().join("disk"), "1m");
    let found = Diagnosis::of(doctor(&lan).data_dir(&disk.0));
    found.assert_problems(APART, &["disk-full"]);
    assert!(found.expect_finding("disk-full")["title"].as_str().unwrap().contains("1 MiB are free"), "{found:#?}");
}

/// A small disk in memory.
struct Disk(PathBuf);

impl Disk {
    fn mounted(at: PathBuf, size: &str) -> Self {
        fs::create_dir(&at).unwrap();
        let options = format!("size={size}");
        let status = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(&at).status().unwrap();
        assert!(status.success());
        Self(at)
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // A process that still uses the disk may keep it busy. It is then unmounted when that process ends.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

#[test]
#[ignore = "slow"]
fn peer_of_another_version_is_reported() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let (stop, stopped) = oneshot::channel();
    let (listening, ready) = std::sync::mpsc::sync_channel(1);
    let found = thread::scope(|scope| {
        scope.spawn(|| lan.on(1, || of_another_version(&listening, stopped)));
        ready.recv().unwrap();
        let found = Diagnosis::of(doctor_with_address(&lan));
        stop.send(()).unwrap();
        found
    });
    found.assert_problems(APART, &["other-version"]);
    let finding = found.expect_finding("other-version");
    assert_eq!(finding["interface"].as_str(), Some("eth0"));
    assert_eq!(finding["peer"].as_str(), Some(lan.address(1).as_str()));
    let cause = finding["cause"].as_str().unwrap();
    assert!(cause.contains("distchat/9.9.9") && cause.contains("/distchat/2"), "{cause}");
}

/// Runs a node that claims to be another version, at port 4001.
fn of_another_version(listening: &SyncSender<()>, stopped: oneshot::Receiver<()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let mut swarm = SwarmBuilder::with_new_identity()
            .with_tokio()
            .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)
            .unwrap()
            .with_behaviour(|key| {
                let config = identify::Config::new("/distchat/2".to_owned(), key.public());
                identify::Behaviour::new(config.with_agent_version("distchat/9.9.9".to_owned()))
            })
            .unwrap()
            .build();
        swarm.listen_on("/ip4/0.0.0.0/tcp/4001".parse().unwrap()).unwrap();
        let serve = async {
            loop {
                if let SwarmEvent::NewListenAddr { .. } = swarm.select_next_some().await {
                    // One signal is enough.
                    let _ = listening.try_send(());
                }
            }
        };
        tokio::select! {
            () = serve => {}
            _ = stopped => {}
        }
    });
}

#[test]
#[ignore = "slow"]
fn text_report_explains_findings() {
    let Some((lan, _bob)) = lan() else { return };
    lan.firewall(0, "in", DISCOVERY);
    let finished = doctor_with_address(&lan).plain().options(["doctor"]).run(b"");
    assert_eq!(finished.code, Some(APART));
    let text = finished.stdout.join("\n");
    assert!(text.starts_with("ERROR    something on this computer may keep it from finding others"), "{text}");
    assert!(text.contains("\n         saw: [eth0 in] incoming mDNS is blocked on eth0\n         why: "), "{text}");
    assert!(text.contains("\n         do:  allow incoming UDP port 5353 on eth0"), "{text}");
    assert!(finished.stderr.iter().any(|line| line == "* listening for other computers"), "{finished:#?}");
}

/// SQLite deletes the log of an empty database, even for a process that only reads. The doctor must not cause that.
#[test]
#[ignore = "slow"]
fn remains_of_a_deleted_history_are_left_untouched() {
    let Some(lan) = skip::loopback_or_skip() else { return };
    let mut ann = lan.host(0).chat("ann").room("general").start();
    let [history, log] = ["history.sqlite3", "history.sqlite3-wal"].map(|name| ann.launch().profile_dir().join(name));
    for is_empty in [true, false] {
        ann.say_and_wait("nobody heard this");
        let said = ann.history().len();
        ann.kill9();
        let left = fs::read(&log).unwrap();
        fs::remove_file(&history).unwrap();
        if is_empty {
            fs::write(&history, "").unwrap();
        }
        Diagnosis::of(ann.launch().clone()).expect_finding("history-damaged");
        assert!(fs::read(&log).is_ok_and(|now| now == left), "the log is as it was");
        ann.restart();
        ann.wait_told("was damaged", distchat_tests::PATIENCE);
        assert_eq!(ann.history().len(), said);
    }
}
