//! Nodes on a virtual LAN: how they meet, and what they do when the network fails.

#[cfg(unix)]
mod addresses;
mod chat;
#[cfg(unix)]
mod clocks;
mod discovery;
#[cfg(unix)]
mod doctor;
#[cfg(unix)]
mod faults;
#[cfg(target_os = "linux")]
mod firewall;
mod hall;
#[cfg(target_os = "linux")]
mod homes;
#[cfg(unix)]
mod identity;
#[cfg(target_os = "linux")]
mod isolation;
mod itself;
mod minimal;
#[cfg(unix)]
mod network_changes;
#[cfg(target_os = "linux")]
mod reflector;
#[cfg(unix)]
mod routed;
mod slow_link;
#[cfg(target_os = "linux")]
mod start_options;
#[cfg(target_os = "linux")]
mod vpn;
mod wrong_clocks;

#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs the network namespaces of Linux": firewall, homes, isolation, reflector, start_options, vpn);

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": addresses, clocks, doctor, faults, identity, network_changes, routed);
