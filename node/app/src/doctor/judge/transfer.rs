//! Whether data gets through a connection, and whether the connection lasts.

use distchat_node::probe::Transfer;

use crate::doctor::{
    finding::Finding,
    observed::{Observed, ObservedPeer},
};

pub(super) fn judge(observed: &Observed) -> impl Iterator<Item = Finding> {
    observed.peers.iter().filter_map(|peer| {
        let transfer = peer.transfer?;
        let mut finding = of_transfer(peer, transfer).with_peer(peer.ip);
        finding.interface = peer.local_interface.clone();
        Some(finding)
    })
}

fn of_transfer(peer: &ObservedPeer, transfer: Transfer) -> Finding {
    let ip = peer.ip;
    let kib = transfer.bytes / 1024;
    let seconds = transfer.took.as_secs_f64();
    if transfer.stalled {
        let hint = if kib == 0 { "if only long packets are lost, lower the interface's MTU; otherwise " } else { "" };
        Finding::error("transfer-stalled", format!("connections with {ip} make no progress"))
            .cause(format!("a connection was opened, but data stopped coming back after {kib} KiB"))
            .fix(format!("{hint}try without any VPN or filter between the two machines, or over a cable"))
    } else if transfer.dropped {
        Finding::error("transfer-dropped", format!("connections with {ip} do not last"))
            .cause(format!(
                "a connection ended after {seconds:.1} s and {kib} KiB, though this machine did not close it"
            ))
            .fix("run doctor on that machine, too; try without any VPN or filter between the two")
    } else {
        Finding::ok("transfer", format!("{kib} KiB went to {ip} and back in {seconds:.0} s, without interruption"))
    }
}
