//! A LAN on one computer: one network namespace for each host, all connected to one bridge.
//!
//! Nothing leaves the namespaces: the bridge is in a namespace of its own, and nothing connects it to the outside.

mod internet;
mod links;
mod names;
mod reflector;

use std::{
    fs,
    io::Write as _,
    net::UdpSocket,
    path::Path,
    process::{self, Command, Stdio},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

pub use internet::{Internet, Nat, Relay, Uplink};
pub use links::SlowLink;
pub use reflector::Reflector;

use crate::{Machine, PATIENCE, machine::scratch};

/// The prefix of the names of all our namespaces. The id of the process that created them follows.
const PREFIX: &str = "dct";
/// Where `ip netns` keeps the namespaces by name.
const NAMESPACES: &str = "/run/netns";
const NETWORK: &str = "10.77";
/// How many hosts share the third byte of their addresses. A LAN with no more than these is a /24.
const HOSTS_PER_BLOCK: usize = 250;
/// The network of the hosts that have a second cable.
const SECOND_NETWORK: &str = "10.78.0";
/// The port on which hosts test whether packets pass. Nothing else uses it.
const SETTLING_PORT: u16 = 7_007;
/// Creates the only nftables table of a host. Every rule in it is an injected fault.
const FAULTS: &str = "add table inet faults; add chain inet faults in { type filter hook input priority 0; }
                      add chain inet faults out { type filter hook output priority 0; }";

/// Hosts on one network, numbered from 0. Dropping the LAN removes it.
///
/// Each host is a separate computer, with its own addresses, home and run directory. So hosts can find each other only
/// by mDNS.
pub struct Lan {
    number: usize,
    hosts: Vec<Machine>,
    bridged: bool,
}

impl Lan {
    /// Creates a LAN of `hosts` hosts, which can all reach each other.
    ///
    /// # Panics
    /// If it cannot be created; [`crate::skip::lan_or_skip`] checks that first.
    pub fn new(hosts: usize) -> Self {
        assert!((1..=1000).contains(&hosts), "a LAN has 1 to 1,000 hosts");
        let prefix = if hosts <= HOSTS_PER_BLOCK { 24 } else { 16 };
        let lan = Self::empty(hosts, true);
        let bridge = lan.bridge();
        ip(None, &format!("netns add {bridge}\n"));
        // Without snooping, a bridge passes multicasts on to all hosts, as a simple switch does.
        let mut cables = "link add br0 type bridge mcast_snooping 0\nlink set br0 up\n".to_owned();
        for host in 0..hosts {
            let name = lan.name(host);
            let cable = cable(host);
            ip(
                None,
                &format!("netns add {name}\nlink add {cable} netns {bridge} type veth peer name eth0 netns {name}\n"),
            );
            // Multicasts need a route.
            let address = lan.address(host);
            ip(
                Some(&name),
                &format!(
                    "link set lo up\naddr add {address}/{prefix} dev eth0\nlink set eth0 up\nroute add default dev eth0\n"
                ),
            );
            cables += &format!("link set {cable} master br0 up\n");
        }
        ip(Some(&bridge), &cables);
        lan.settle();
        lan
    }

    /// Waits until packets pass. The kernel takes a second or so to notice that the links are up, and drops packets
    /// until then. Without this wait, every host's first mDNS query would be lost. On real computers, that time is over
    /// before anybody chats.
    fn settle(&self) {
        let socket = |host| {
            let address = (self.address(host), SETTLING_PORT);
            self.on(host, || UdpSocket::bind(address)).expect("a host can bind its own address")
        };
        let sockets: Vec<_> = (0..self.hosts.len()).map(socket).collect();
        let deadline = Instant::now() + PATIENCE;
        for (host, socket) in sockets.iter().enumerate() {
            let next = (host + 1) % sockets.len();
            sockets[next].set_read_timeout(Some(Duration::from_millis(50))).expect("a timeout can be set");
            loop {
                // Sending may fail at first. The loop waits until it works.
                let _ = socket.send_to(&[0], (self.address(next), SETTLING_PORT));
                if sockets[next].recv_from(&mut [0]).is_ok() {
                    break;
                }
                assert!(Instant::now() < deadline, "no packet passes from host {host} to host {next}");
            }
        }
    }

    /// Creates one host that has only its loopback interface, like a laptop without a network.
    pub fn single_loopback() -> Self {
        let lan = Self::empty(1, false);
        let name = lan.name(0);
        ip(None, &format!("netns add {name}\n"));
        ip(Some(&name), "link set lo up\n");
        lan
    }

    fn empty(hosts: usize, bridged: bool) -> Self {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        sweep();
        let scratch = scratch();
        let machine = |host| Machine::new(Arc::clone(&scratch), &format!("h{host}"), Some(name(number, host)));
        Self { number, hosts: (0..hosts).map(machine).collect(), bridged }
    }

    /// Returns the host with this number.
    pub fn host(&self, host: usize) -> &Machine {
        &self.hosts[host]
    }

    /// Returns the address of a host.
    pub fn address(&self, host: usize) -> String {
        format!("{NETWORK}.{}.{}", host / HOSTS_PER_BLOCK, host % HOSTS_PER_BLOCK + 1)
    }

    /// Pulls a host's cable, so that the host sees its interface go down.
    pub fn cut(&self, host: usize) {
        ip(Some(&self.bridge()), &format!("link set {} down\n", cable(host)));
    }

    /// Plugs a host's cable in again. Packets pass about a second later.
    pub fn join(&self, host: usize) {
        ip(Some(&self.bridge()), &format!("link set {} up\n", cable(host)));
    }

    /// Replaces a host's address with another one, as a restarted router does.
    pub fn move_to(&self, host: usize, address: &str) {
        let old = self.address(host);
        // The old address must go first: a second one on the same network would be removed together with it. And an
        // interface loses its routes with its last address, so the route must be set again.
        self.ip(
            host,
            &format!("addr del {old}/24 dev eth0\naddr add {address}/24 dev eth0\nroute replace default dev eth0"),
        );
    }

    /// Connects two hosts by a separate cable. Each gets a second interface, on a network that no other host is on.
    pub fn wire(&self, one: usize, other: usize) {
        let name = self.name(one);
        let far = self.name(other);
        ip(None, &format!("link add eth1 netns {name} type veth peer name eth1 netns {far}\n"));
        for host in [one, other] {
            self.ip(host, &format!("addr add {SECOND_NETWORK}.{}/24 dev eth1\nlink set eth1 up", host + 1));
        }
    }

    /// Makes a host lose `percent` percent of the packets that it receives, at random.
    pub fn loss(&self, host: usize, percent: u8) {
        assert!(percent <= 100, "more than all of it");
        // nft refuses a comparison that is always true.
        let chance = if percent < 100 { format!("numgen random mod 100 < {percent}") } else { String::new() };
        self.filter(host, &format!("add rule inet faults in iif eth0 {chance} drop"));
    }

    /// Drops all packets between the two groups. No interface shows the cut.
    pub fn split(&self, left: &[usize], right: &[usize]) {
        for (hosts, others) in [(left, right), (right, left)] {
            for &host in hosts {
                let others: Vec<_> = others.iter().map(|&other| self.address(other)).collect();
                self.filter(host, &format!("add rule inet faults in ip saddr {{ {} }} drop", others.join(", ")));
            }
        }
    }

    /// Makes a host's firewall drop packets that match `packets`, an nftables expression such as `udp dport 5353`.
    /// `chain` is `in` for received packets and `out` for sent ones.
    pub fn firewall(&self, host: usize, chain: &str, packets: &str) {
        self.filter(host, &format!("add rule inet faults {chain} {packets} drop"));
    }

    /// Like [`Lan::firewall`], but answers that nobody listens instead of staying silent.
    pub fn refusing_firewall(&self, host: usize, chain: &str, packets: &str) {
        self.filter(host, &format!("add rule inet faults {chain} {packets} reject with icmpx type port-unreachable"));
    }

    /// Runs `ip` commands on a host, one per line.
    pub fn ip(&self, host: usize, commands: &str) {
        ip(Some(&self.name(host)), &format!("{commands}\n"));
    }

    /// Undoes every [`Lan::split`], [`Lan::loss`] and [`Lan::firewall`].
    pub fn heal(&self) {
        for host in 0..self.hosts.len() {
            self.heal_host(host);
        }
    }

    /// Undoes these faults on one host. Faults on other hosts may still keep packets from it.
    pub fn heal_host(&self, host: usize) {
        // Create the table first, because deleting one that does not exist fails.
        self.nft(host, "add table inet faults\ndelete table inet faults\n");
    }

    /// Runs `work` on a host, as if a program on that host did it.
    pub fn on<T: Send>(&self, host: usize, work: impl FnOnce() -> T + Send) -> T {
        let namespace = fs::File::open(Path::new(NAMESPACES).join(self.name(host))).expect("the host exists");
        // A thread stays in the namespace that it enters, so use a new one.
        let enter_and_work = move || {
            enter(&namespace).expect("a namespace can be entered");
            work()
        };
        thread::scope(|scope| match scope.spawn(enter_and_work).join() {
            Ok(result) => result,
            Err(panic) => std::panic::resume_unwind(panic),
        })
    }

    fn filter(&self, host: usize, rule: &str) {
        self.nft(host, &format!("{FAULTS}\n{rule}\n"));
    }

    /// Runs nftables commands on a host.
    pub fn nft(&self, host: usize, rules: &str) {
        pipe(Command::new("ip").args(["netns", "exec", &self.name(host), "nft", "-f", "-"]), rules)
            .unwrap_or_else(|error| panic!("{error}"));
    }

    fn name(&self, host: usize) -> String {
        name(self.number, host)
    }

    fn bridge(&self) -> String {
        format!("{PREFIX}-{}-{}-sw", process::id(), self.number)
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        let bridge = self.bridged.then(|| self.bridge());
        for name in (0..self.hosts.len()).map(|host| self.name(host)).chain(bridge) {
            // If creating the LAN failed half-way, some namespaces do not exist.
            remove(&name);
        }
    }
}

/// Removes a namespace, if it exists.
fn remove(name: &str) {
    let _ = pipe(Command::new("ip").args(["netns", "del", name]), "");
}

/// Moves this thread into a network namespace.
#[cfg(target_os = "linux")]
fn enter(namespace: &fs::File) -> std::io::Result<()> {
    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
    Ok(move_into_link_name_space(std::os::fd::AsFd::as_fd(namespace), Some(LinkNameSpaceType::Network))?)
}

#[cfg(not(target_os = "linux"))]
fn enter(_: &fs::File) -> std::io::Result<()> {
    Err(std::io::ErrorKind::Unsupported.into())
}

/// Tries what a LAN needs. The error says what does not work.
pub(crate) fn probe() -> Result<(), String> {
    if !cfg!(target_os = "linux") {
        return Err("network namespaces need Linux".to_owned());
    }
    let name = format!("{PREFIX}-{}-probe", process::id());
    let tried = pipe(Command::new("ip").args(["netns", "add", &name]), "").and_then(|()| {
        let rules = format!("{FAULTS}\nadd rule inet faults in iif lo numgen random mod 100 < 1 drop\n");
        pipe(Command::new("ip").args(["netns", "exec", &name, "nft", "-f", "-"]), &rules)
    });
    let _ = pipe(Command::new("ip").args(["netns", "del", &name]), "");
    tried.map_err(|error| format!("network namespaces need root, ip and nft: {error}"))
}

fn name(lan: usize, host: usize) -> String {
    format!("{PREFIX}-{}-{lan}-h{host}", process::id())
}

/// Returns the name of the bridge's end of a host's cable.
fn cable(host: usize) -> String {
    format!("v{host}")
}

/// Removes the namespaces that killed test processes have left behind.
fn sweep() {
    for entry in fs::read_dir(NAMESPACES).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let maker =
            name.strip_prefix(PREFIX).and_then(|rest| rest.strip_prefix('-')).and_then(|rest| rest.split('-').next());
        if maker.is_some_and(|pid| pid.parse::<u32>().is_ok() && !Path::new("/proc").join(pid).exists()) {
            // Another test process may have removed it already.
            remove(&name);
        }
    }
}

/// Runs `ip` commands, in a namespace or in the test's own.
fn ip(namespace: Option<&str>, commands: &str) {
    // The first `ip netns` on a computer sets up the directory. Two at the same time would disturb each other.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _guard = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let mut command = Command::new("ip");
    if let Some(namespace) = namespace {
        command.args(["-n", namespace]);
    }
    pipe(command.args(["-batch", "-"]), commands).unwrap_or_else(|error| panic!("{error}\n{commands}"));
}

/// Runs a command with this input. If it fails, the error contains what it wrote to standard error.
pub(crate) fn pipe(command: &mut Command, input: &str) -> Result<(), String> {
    let mut run = || {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        if let Some(mut stdin) = child.stdin.take() {
            stdin.write_all(input.as_bytes())?;
        }
        child.wait_with_output()
    };
    let output = run();
    let output = output.map_err(|error| format!("{command:?}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr).trim()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::skip;

    #[test]
    #[ignore = "needs network namespaces"]
    fn a_lan_leaves_nothing_behind() {
        let Some(lan) = skip::lan_or_skip(2) else {
            return;
        };
        let places: Vec<_> =
            [lan.name(0), lan.name(1), lan.bridge()].iter().map(|name| Path::new(NAMESPACES).join(name)).collect();
        let directory = lan.host(0).directory().to_owned();
        let there = || places.iter().chain([&directory]).filter(|place| place.exists()).count();
        assert_eq!(there(), 4);
        drop(lan);
        assert_eq!(there(), 0);
    }

    #[test]
    #[ignore = "needs network namespaces"]
    fn leftovers_of_a_killed_process_are_removed() {
        let Some(_lan) = skip::lan_or_skip(1) else {
            return;
        };
        let mut short = Command::new("true").spawn().unwrap();
        let gone = short.id();
        short.wait().unwrap();
        let left = format!("{PREFIX}-{gone}-0-h0");
        ip(None, &format!("netns add {left}\n"));
        sweep();
        assert!(!Path::new(NAMESPACES).join(left).exists());
    }
}
