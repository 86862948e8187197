//! The kinds of routers, as nftables rules.

/// Drops what nobody inside has asked for. If the router took such a packet itself, it would remember its ports as in
/// use, and give the host that punches a moment later another one.
const FIREWALL: &str = "add table ip router
    add chain ip router in { type filter hook input priority 0; }
    add chain ip router through { type filter hook forward priority 0; }
    add chain ip router out { type nat hook postrouting priority 100; }
    add rule ip router in iif eth0 drop
    add rule ip router through iif eth0 ct state new drop";

/// What a site's router does. Every NAT lets in only packets from the address and port that a host has sent to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nat {
    /// Nothing: the hosts have public addresses, and no firewall.
    Public,
    /// It keeps a host's port, unless another host uses that.
    Preserving,
    /// It gives a host's port another number, the same for all destinations.
    Changing,
    /// It draws a new port for each destination.
    Symmetric,
}

impl Nat {
    /// Returns the rules of a router with this public address, for hosts with these addresses.
    pub(super) fn rules(self, outside: &str, hosts: impl Iterator<Item = String>) -> String {
        // Each host has another mask, so that equal ports of two hosts do not collide.
        let change = |(host, number): (String, u16)| {
            let mask = 0x4000 + (number << 8);
            ["tcp", "udp"]
                .map(|kind| format!("ip saddr {host} meta l4proto {kind} snat to {outside} : {kind} sport ^ {mask}"))
        };
        let rules = match self {
            Self::Public => return String::new(),
            Self::Preserving => vec!["masquerade".to_owned()],
            Self::Changing => hosts.zip(0..).flat_map(change).collect(),
            Self::Symmetric => vec!["masquerade fully-random".to_owned()],
        };
        let mut script = format!("{FIREWALL}\n");
        for rule in rules {
            script += &format!("add rule ip router out oif eth0 {rule}\n");
        }
        script
    }
}
