//! The links of a [`Lan`]: their speed and length, what the switch passes on, and what goes over them.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use super::{Lan, cable, ip, pipe};

/// The programs that delay a host's packets. Dropping this cuts the host off.
pub struct Delay(Child);

impl Lan {
    /// Limits both directions of a host's cable, with a queue of 100 ms as in a modem.
    pub fn limit(&self, host: usize, kilobits: u64) {
        let burst = (kilobits * 2).max(4096);
        let queue = format!("root tbf rate {kilobits}kbit burst {burst} latency 100ms");
        for (namespace, device) in [(self.name(host), "eth0".to_owned()), (self.bridge(), cable(host))] {
            let mut tc = Command::new("tc");
            pipe(tc.args(["-n", &namespace, "-batch", "-"]), &format!("qdisc replace dev {device} {queue}\n"))
                .unwrap_or_else(|error| panic!("{error}"));
        }
        // Otherwise the kernel passes segments of 64 KiB as one packet.
        (0..self.hosts.len()).for_each(|host| self.ip(host, "link set eth0 gso_max_segs 1"));
    }

    /// Adds this many milliseconds to each round trip of one host. Needs the programs of Debian's package `vde2`.
    pub fn delay(&self, host: usize, round_trip_ms: u64) -> Delay {
        let switch = self.bridge();
        let taps = "tuntap add near mode tap\ntuntap add far mode tap\nlink add br1 type bridge mcast_snooping 0\n";
        let joins = "link set near master br1 txqueuelen 10000 up\nlink set far master br0 txqueuelen 10000 up\n";
        ip(Some(&switch), &format!("{taps}{joins}link set {} master br1\nlink set br1 up\n", cable(host)));
        let wire = format!("dpipe vde_plug tap://near = wirefilter -d {} = vde_plug tap://far", round_trip_ms / 2);
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &switch]).args(wire.split(' ')).stdin(Stdio::null()).stderr(Stdio::null());
        let delay = Delay(command.spawn().expect("ip runs"));
        self.settle();
        delay
    }

    /// Makes the switch drop multicasts, as some access points do. It passes broadcasts, and so ARP.
    pub fn drop_multicast(&self) {
        let ports =
            (0..self.hosts.len()).map(|host| format!("link set {} type bridge_slave mcast_flood off\n", cable(host)));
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

impl Drop for Delay {
    fn drop(&mut self) {
        // `dpipe` leads a process group, in which the other programs are.
        let _ = Command::new("sh").args(["-c", &format!("kill -TERM -{}", self.0.id())]).status();
        let _ = self.0.wait();
    }
}
