//! The tools and settings with which each system's users carry out a remedy.

use distchat_client::base::system::System::{self, Linux, MacOs, Windows};

/// The remedies for this machine. Those for a peer name no tools, because its system is unknown.
pub(super) const HERE: Remedies = Remedies(System::CURRENT);

const MAC_FIREWALL: &str = "System Settings > Network > Firewall > Options: allow DistributedChat or distchat";
pub(super) const MAC_LOCAL_NETWORK: &str = "System Settings > Privacy & Security > Local Network: allow \
    DistributedChat, and for commands your terminal, unless that is Apple's Terminal";

pub(super) struct Remedies(System);

impl Remedies {
    pub(super) fn set_clock(&self) -> &'static str {
        match self.0 {
            Linux => "`timedatectl set-ntp true`, or in the system settings",
            MacOs => "System Settings > General > Date & Time",
            Windows => "Settings > Time & language > Date & time",
        }
    }

    pub(super) fn show_addresses(&self) -> &'static str {
        match self.0 {
            Linux => "`ip address`",
            MacOs => "`ifconfig`",
            Windows => "`ipconfig`",
        }
    }

    pub(super) fn show_routes(&self) -> &'static str {
        match self.0 {
            Linux => "`ip route`",
            MacOs => "`netstat -rn`",
            Windows => "`route print`",
        }
    }

    pub(super) fn show_mdns_users(&self) -> &'static str {
        match self.0 {
            Linux => "`ss -ulpn sport = :5353`",
            MacOs => "`sudo lsof -nP -iUDP:5353`",
            Windows => "`netstat -ano -p udp`",
        }
    }

    pub(super) fn route_multicast(&self, interface: &str) -> String {
        match self.0 {
            Linux => format!("`ip route add 224.0.0.0/4 dev {interface}`"),
            MacOs => format!("`sudo route add -net 224.0.0.0/4 -interface {interface}`"),
            Windows => format!("as administrator: `netsh interface ipv4 set interface \"{interface}\" metric=1`"),
        }
    }

    pub(super) fn allow_mdns_out(&self) -> String {
        match self.0 {
            Linux => "ufw: `ufw allow out 5353/udp`; nftables: accept `udp dport 5353` in the output chain".to_owned(),
            MacOs => MAC_LOCAL_NETWORK.to_owned(),
            Windows => windows_rule("dir=out protocol=udp remoteport=5353"),
        }
    }

    pub(super) fn allow_mdns_in(&self) -> String {
        let port = self.allow_port("udp", 5353);
        match self.0 {
            Linux => format!(
                "{port}; firewalld: `firewall-cmd --add-service=mdns`; nftables: accept `udp dport 5353` in the input chain"
            ),
            MacOs => format!("{port}; {MAC_LOCAL_NETWORK}"),
            Windows => port,
        }
    }

    pub(super) fn allow_port(&self, protocol: &str, port: u16) -> String {
        match self.0 {
            Linux => format!("ufw: `ufw allow {port}/{protocol}`"),
            MacOs => MAC_FIREWALL.to_owned(),
            Windows => windows_rule(&format!("dir=in protocol={protocol} localport={port}")),
        }
    }
}

fn windows_rule(packets: &str) -> String {
    format!("as administrator: `netsh advfirewall firewall add rule name=distchat action=allow {packets}`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_system_is_advised_only_its_own_tools() {
        let tools = [
            (Linux, &["ufw", "nftables", "firewall-cmd", "timedatectl", "`ip ", "`ss "][..]),
            (MacOs, &["System Settings", "lsof", "ifconfig"]),
            (Windows, &["netsh", "ipconfig", "route print"]),
        ];
        for (system, _) in tools {
            let on = Remedies(system);
            let advice = [on.set_clock(), on.show_addresses(), on.show_routes(), on.show_mdns_users()].concat()
                + &[on.route_multicast("lan"), on.allow_mdns_out(), on.allow_mdns_in(), on.allow_port("tcp", 1)]
                    .concat();
            for (owner, names) in tools {
                for name in names {
                    assert_eq!(advice.contains(name), owner == system, "{name} on {system:?}");
                }
            }
        }
    }
}
