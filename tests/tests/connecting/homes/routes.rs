//! A network is recognised by its router, whichever route leads over that.

use distchat_tests::{Chat, helpers::chats::talk};

use super::{CAFE, COLLEAGUE, Ip, LAPTOP, OFFICE, Sites, assert_apart, wait_held};

/// What a VPN leaves of the routes over the router.
const HOST_ROUTE: &str = "route add 203.0.113.7/32 via 192.168.1.1";
const MULTIPATH: &str = "route add default nexthop via 192.168.1.1 nexthop via 192.168.1.250";

impl Sites {
    /// Moves the laptop, and gives it these routes in place of the default one.
    fn go_with(&self, site: usize, routes: &str) {
        self.go(LAPTOP, site);
        let via = if matches!(self.ip, Ip::V4) { "192.168.1.1" } else { "fd00::1" };
        self.lan.ip(LAPTOP, &format!("route del default via {via}\n{routes}"));
    }
}

/// Makes the office a home with some routes, and checks that the cafe is none with others. Returns the stopped laptop.
fn travel(sites: &Sites, in_office: &str, in_cafe: &str) -> Chat {
    sites.go_with(OFFICE, in_office);
    let (mut ann, _) = sites.office();
    ann.stop();
    sites.go_with(CAFE, in_cafe);
    let eve = sites.stranger();
    ann.restart();
    wait_held(&ann, &eve);
    assert_apart(&ann, &eve);
    ann.stop();
    ann
}

fn assert_recognised(ip: Ip, routes: &str) {
    let Some(sites) = Sites::new(ip) else { return };
    let mut ann = travel(&sites, routes, routes);
    sites.go(LAPTOP, OFFICE);
    ann.restart();
    sites.launch(OFFICE, "newcomer").start().wait_text("office secret?");
}

#[test]
fn host_route_of_a_vpn_tells_the_cafe_from_the_office() {
    assert_recognised(Ip::V4, HOST_ROUTE);
}

#[test]
#[ignore = "slow"]
fn multipath_policy_and_ipv6_routes_do_so_too() {
    assert_recognised(Ip::V4, MULTIPATH);
    assert_recognised(Ip::V4, "route add 203.0.113.0/24 via 192.168.1.1 table 52");
    assert_recognised(Ip::V6, "route add 2001:db8::7/128 via fd00::1");
}

#[test]
#[ignore = "slow"]
fn home_stored_without_its_router_admits_no_stranger() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let mut ann = travel(&sites, "route add default dev eth0", HOST_ROUTE);
    sites.go_with(OFFICE, HOST_ROUTE);
    ann.restart();
    talk(&ann, &sites.launch(COLLEAGUE, "bob").start(), "members go on");
}

#[test]
#[ignore = "slow"]
fn subnet_proves_nothing_where_the_router_is_hidden() {
    // Nobody has this address, so the laptop never learns its router's hardware address.
    const HIDDEN_ROUTER: &str = "route add default via 192.168.1.250";
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let mut ann = travel(&sites, HIDDEN_ROUTER, HIDDEN_ROUTER);
    sites.go_with(OFFICE, HIDDEN_ROUTER);
    ann.restart();
    talk(&ann, &sites.launch(COLLEAGUE, "bob").start(), "members go on");
}
