//! The links of a [`Lan`]: their speed and length, what the switch passes on, and what goes over them.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use super::{Lan, cable, ip, pipe};

/// A link of little bandwidth. Dropping it may cut its host off.
pub struct SlowLink {
    delay: Option<Child>,
}

impl Lan {
    /// Puts one host behind a link of this rate in each direction, with a queue of 100 ms as in a modem. A round trip
    /// above 0 needs the programs of Debian's package `vde2`.
    pub fn slow_link(&self, host: usize, kilobits: u64, round_trip_ms: u64) -> SlowLink {
        // The link is between two switches. A queue on the host itself would tell its TCP of each drop at once.
        let switch = self.bridge();
        let ends = match round_trip_ms {
            0 => "link add near type veth peer name far",
            _ => "tuntap add near mode tap\ntuntap add far mode tap",
        };
        let joins = "link set near master br1 txqueuelen 10000 up\nlink set far master br0 txqueuelen 10000 up";
        let bridge = format!("link add br1 up type bridge mcast_snooping 0\nlink set {} master br1", cable(host));
        ip(Some(&switch), &format!("{ends}\n{bridge}\n{joins}\n"));
        let queue = queue(kilobits);
        let queues = format!("qdisc add dev near {queue}\nqdisc add dev far {queue}\n");
        pipe(Command::new("tc").args(["-n", &switch, "-batch", "-"]), &queues)
            .unwrap_or_else(|error| panic!("{error}"));
        // Otherwise the kernel passes segments of 64 KiB as one packet.
        for host in 0..self.hosts.len() {
            self.ip(host, "link set eth0 gso_max_segs 1");
        }

        let mut link = SlowLink { delay: None };
        if round_trip_ms > 0 {
            let wire = format!("dpipe vde_plug tap://near = wirefilter -d {} = vde_plug tap://far", round_trip_ms / 2);
            let mut command = Command::new("ip");
            command.args(["netns", "exec", &switch]).args(wire.split(' ')).stdin(Stdio::null()).stderr(Stdio::null());
            link.delay = Some(command.spawn().expect("ip runs"));
        }
        self.settle();
        link
    }

    /// Limits a host's own cable to this rate in each direction. Unlike [`Lan::slow_link`], this works for many hosts.
    pub fn limit(&self, host: usize, kilobits: u64) {
        for (namespace, device) in [(self.bridge(), cable(host)), (self.name(host), "eth0".to_owned())] {
            let command = format!("qdisc add dev {device} {}\n", queue(kilobits));
            pipe(Command::new("tc").args(["-n", &namespace, "-batch", "-"]), &command)
                .unwrap_or_else(|error| panic!("{error}"));
        }
    }

    /// Unplugs a host, and plugs it into the switch of this site, without addresses. Sites are not connected.
    pub fn plug(&self, host: usize, site: usize) {
        self.cut(host);
        self.ip(host, "link set eth0 down\naddr flush dev eth0\nlink set eth0 up");
        self.connect(&cable(host), site);
    }

    /// Gives a host a second interface, `eth1`, on the switch of this site.
    pub fn add_cable(&self, host: usize, site: usize) {
        let cable = format!("{}b", cable(host));
        ip(
            None,
            &format!("link add {cable} netns {} type veth peer name eth1 netns {}\n", self.bridge(), self.name(host)),
        );
        self.ip(host, "link set eth1 up");
        self.connect(&cable, site);
    }

    fn connect(&self, cable: &str, site: usize) {
        let create = format!("link add site{site} up type bridge mcast_snooping 0\n");
        // This fails if the switch exists.
        let _ = pipe(Command::new("ip").args(["-n", &self.bridge(), "-batch", "-"]), &create);
        ip(Some(&self.bridge()), &format!("link set {cable} master site{site} up\n"));
    }

    /// Makes the switch drop multicasts, as some access points do. It passes broadcasts, and so ARP.
    pub fn drop_multicast(&self) {
        let ports =
            (0..self.hosts.len()).map(|host| format!("link set {} type bridge_slave mcast_flood off\n", cable(host)));
        ip(Some(&self.bridge()), &ports.collect::<String>());
    }

    /// Makes the switch pass nothing between these hosts, like an access point with client isolation.
    pub fn isolate(&self, hosts: &[usize], is_on: bool) {
        let state = if is_on { "on" } else { "off" };
        let ports = hosts.iter().map(|host| format!("link set {} type bridge_slave isolated {state}\n", cable(*host)));
        ip(Some(&self.bridge()), &ports.collect::<String>());
    }

    /// Lets a host route packets between its interfaces.
    pub fn forward(&self, host: usize) {
        self.on(host, || fs::write("/proc/sys/net/ipv4/ip_forward", "1")).expect("a namespace has its own setting");
    }

    /// Returns how many bytes a host has received from the switch, with all headers.
    pub fn received(&self, host: usize) -> u64 {
        let table = self.on(host, || fs::read_to_string("/proc/thread-self/net/dev")).expect("Linux has this table");
        let row = table.lines().find_map(|line| line.trim_start().strip_prefix("eth0:"));
        row.and_then(|row| row.split_whitespace().next()?.parse().ok()).expect("the host has a cable")
    }

    /// Begins to count the packets that a host sends and that match `packets`, an nftables expression.
    pub fn count(&self, host: usize, packets: &str) {
        let chain = "add table inet tally; add chain inet tally out { type filter hook output priority 1; }";
        self.nft(host, &format!("{chain}\nadd rule inet tally out oif eth0 {packets} counter\n"));
    }

    /// Returns how many packets have been counted on a host.
    pub fn counted(&self, host: usize) -> u64 {
        let list =
            Command::new("ip").args(["netns", "exec", &self.name(host), "nft", "list table inet tally"]).output();
        let list = String::from_utf8(list.expect("ip runs").stdout).expect("it prints text");
        let count = list.split("counter packets ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok());
        count.expect("the host counts packets")
    }
}

fn queue(kilobits: u64) -> String {
    format!("root tbf rate {kilobits}kbit burst {} latency 100ms", (kilobits * 2).max(4096))
}

impl Drop for SlowLink {
    fn drop(&mut self) {
        if let Some(dpipe) = &mut self.delay {
            // It leads a process group, in which the other programs are.
            let _ = Command::new("sh").args(["-c", &format!("kill -TERM -{}", dpipe.id())]).status();
            let _ = dpipe.wait();
        }
    }
}
