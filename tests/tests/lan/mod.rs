//! Nodes on a virtual LAN: how they meet, and what they do when the network fails.

#[cfg(unix)]
mod doctor;

#[cfg(unix)]
mod addresses;

#[cfg(unix)]
mod network_changes;

mod chat;
#[cfg(unix)]
mod clocks;
mod discovery;
#[cfg(target_os = "linux")]
mod homes;
#[cfg(target_os = "linux")]
mod isolation;
mod itself;
mod minimal;
#[cfg(target_os = "linux")]
mod reflector;
mod slow_link;
#[cfg(target_os = "linux")]
mod vpn;
mod wrong_clocks;

#[cfg(unix)]
mod identity;

#[cfg(unix)]
mod routed;

#[cfg(unix)]
mod faults;

#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs the network namespaces of Linux": homes, isolation, reflector, vpn);
#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": addresses, clocks, doctor, faults, identity, network_changes, routed);
