//! A laptop changes networks, and nobody restarts anything. The benchmark measures how long that takes.

use distchat_tests::{
    Nat::{Changing, Preserving, Symmetric},
    helpers::chats::talk,
    skip,
};

use super::{pair, wait_routes};

#[test]
#[ignore = "slow"]
fn laptop_is_back_on_each_network_by_the_best_route() {
    let sites = [(Preserving, 1), (Preserving, 1), (Symmetric, 0), (Changing, 0)];
    let Some(net) = skip::internet_or_skip(&sites) else { return };
    let mut relay = net.relay(&[]);
    let (laptop, bob) = pair(&net, &relay);
    wait_routes(&laptop, &bob, "direct");
    // The routes alternate, so that a dead connection cannot pass for the new one.
    for (site, route) in [(2, "relayed"), (3, "direct")] {
        net.go(0, site);
        talk(&bob, &laptop, &format!("at site {site}"));
        wait_routes(&laptop, &bob, route);
    }
    relay.process.kill9();
    talk(&laptop, &bob, "without the relay");
}
