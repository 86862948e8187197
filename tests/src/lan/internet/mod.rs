//! A small internet: sites behind routers, and a server that all of them reach.
//!
//! The switch of a [`Lan`] is the backbone, and each site has a switch of its own, so no discovery passes between sites.
//! The public addresses are those reserved for documentation, and exist only inside the namespaces.

mod nat;
mod punch;
mod relay;

pub use nat::Nat;
pub use relay::Relay;

use super::{Lan, SlowLink};
use crate::Machine;

const BACKBONE: &str = "198.51.100";
const ADDRESSES_PER_SITE: usize = 16;
/// The network of the sites without a NAT.
const PUBLIC: &str = "203.0.113";
/// All sites behind a NAT have the same subnet and gateway, as real ones often do.
const PRIVATE: &str = "192.168.1";
/// How many sites, and how many hosts, the addresses suffice for.
const MOST: usize = 12;

/// Whose link to the backbone is slow.
#[derive(Clone, Copy, Debug)]
pub enum Uplink {
    /// That of the server.
    Server,
    /// That of this site.
    Site(usize),
}

/// Sites and their hosts, both numbered from 0 in the order given. Dropping it removes them.
pub struct Internet {
    _link: Option<SlowLink>,
    /// The hosts, then the routers, then the server.
    lan: Lan,
    sites: Vec<Nat>,
    hosts: usize,
}

impl Internet {
    /// Creates sites, each with this kind of router and so many hosts.
    ///
    /// # Panics
    /// If they cannot be created; [`crate::skip::internet_or_skip`] checks that first.
    pub fn new(sites: &[(Nat, usize)]) -> Self {
        Self::unwired(sites).wire(sites)
    }

    /// Like [`Internet::new`], with one [`Lan::slow_link`].
    pub fn with_slow_link(sites: &[(Nat, usize)], uplink: Uplink, kilobits: u64, round_trip_ms: u64) -> Self {
        let net = Self::unwired(sites);
        let behind = match uplink {
            Uplink::Server => net.server(),
            Uplink::Site(site) => net.router(site),
        };
        Self { _link: Some(net.lan.slow_link(behind, kilobits, round_trip_ms)), ..net }.wire(sites)
    }

    fn unwired(sites: &[(Nat, usize)]) -> Self {
        let hosts = sites.iter().map(|&(_, hosts)| hosts).sum();
        assert!(hosts <= MOST && sites.len() <= MOST, "there are addresses for {MOST} sites and hosts");
        let lan = Lan::new(hosts + sites.len() + 1);
        Self { _link: None, lan, sites: sites.iter().map(|&(nat, _)| nat).collect(), hosts }
    }

    fn wire(self, sites: &[(Nat, usize)]) -> Self {
        for machine in self.hosts..=self.server() {
            self.join_backbone(machine);
        }
        let mut hosts = 0..self.hosts;
        for (site, &(nat, count)) in sites.iter().enumerate() {
            let router = self.router(site);
            self.lan.add_cable(router, site);
            self.lan.ip(router, &format!("addr add {}/{} dev eth1", self.gateway(site), self.prefix(site)));
            self.lan.forward(router);
            self.lan.nft(router, &nat.rules(&outside(router), (0..self.hosts).map(|host| self.inside(host, site))));
            for host in hosts.by_ref().take(count) {
                self.go(host, site);
            }
        }
        for host in 0..self.hosts {
            self.wait_online(host);
        }
        self
    }

    fn join_backbone(&self, machine: usize) {
        // Packets for unknown addresses vanish without an answer, as on the internet.
        let mut commands = format!("addr flush dev eth0\naddr add {}/24 dev eth0\n", outside(machine));
        commands += "route replace blackhole default";
        for (site, nat) in self.sites.iter().enumerate() {
            if *nat == Nat::Public && self.router(site) != machine {
                commands += &format!(
                    "\nroute add {PUBLIC}.{}/28 via {}",
                    ADDRESSES_PER_SITE * site,
                    outside(self.router(site))
                );
            }
        }
        self.lan.ip(machine, &commands);
    }

    /// Returns the host with this number.
    pub fn host(&self, host: usize) -> &Machine {
        self.lan.host(host)
    }

    /// Returns the LAN that all machines are part of. A host has the same number there.
    pub fn lan(&self) -> &Lan {
        &self.lan
    }

    /// Returns the server's number on [`Internet::lan`].
    pub fn server(&self) -> usize {
        self.hosts + self.sites.len()
    }

    /// Returns the server's public address.
    pub fn server_address(&self) -> String {
        outside(self.server())
    }

    /// Carries a host to a site, where it gets another address.
    pub fn go(&self, host: usize, site: usize) {
        self.lan.plug(host, site);
        let address = self.inside(host, site);
        let prefix = self.prefix(site);
        let gateway = self.gateway(site);
        self.lan.ip(host, &format!("addr add {address}/{prefix} dev eth0\nroute add default via {gateway}"));
    }

    /// Makes a site's router drop the packets that match an nftables expression, until [`Lan::heal`].
    pub fn block(&self, site: usize, packets: &str) {
        let chain = "add chain inet faults through { type filter hook forward priority 0; }";
        self.lan.filter(self.router(site), &format!("{chain}\nadd rule inet faults through {packets} drop"));
    }

    fn router(&self, site: usize) -> usize {
        self.hosts + site
    }

    fn inside(&self, host: usize, site: usize) -> String {
        let network = if self.sites[site] == Nat::Public { PUBLIC } else { PRIVATE };
        format!("{network}.{}", ADDRESSES_PER_SITE * site + 2 + host)
    }

    fn gateway(&self, site: usize) -> String {
        if self.sites[site] == Nat::Public {
            format!("{PUBLIC}.{}", ADDRESSES_PER_SITE * site + 1)
        } else {
            format!("{PRIVATE}.1")
        }
    }

    fn prefix(&self, site: usize) -> u8 {
        if self.sites[site] == Nat::Public { 28 } else { 24 }
    }
}

/// Returns the public address of a router or of the server.
fn outside(machine: usize) -> String {
    format!("{BACKBONE}.{}", machine + 1)
}
