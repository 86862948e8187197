//! Other browsers than today's Chromium, and how all of them get the page's files.

use distchat_tests::{
    Browser, Machine,
    helpers::page::{DESKTOP, Server, request},
    skip,
};
use serde_json::json;

use super::{GIF, address_of, file, response_to, status_of};

/// A guest joins, reads, writes, reacts, sees an image, and goes on after the host's restart.
fn short_round(engine: &str) {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let mut server = Server::start(lan.host(0).chat("ann"), &["--guests", "general"]);
    let launch = lan.host(0).chat("bob").room("general");
    let chart = file(&launch, "chart.gif", GIF);
    let bob = launch.start();
    bob.say("*lunch* at https://example.org/menu.");
    let mut cem = Browser::open_in(engine, lan.host(1), &server.guest_url);

    cem.run("engines.joinAndReadLunch");
    let colour = cem.run("engines.sidebarColour");
    assert_eq!(colour, "rgb(244, 245, 248)");
    cem.run("engines.writeFromElsewhere");
    bob.wait_text("from elsewhere");
    cem.run("engines.reactToLunch");
    bob.send(&format!("/share {}", chart.display()));
    cem.run("engines.waitForImage");
    cem.run("engines.openImageAndGoBack");

    server.process.kill9();
    cem.run("engines.writeWhileDown");
    server.process.begin_again();
    bob.wait_text("while down");
    cem.run("engines.waitUntilReconnected");
}

#[test]
#[ignore = "needs Firefox: .ci/full browsers"]
fn short_round_in_firefox() {
    short_round("firefox");
}

#[test]
#[ignore = "needs WebKit: .ci/full browsers"]
fn short_round_in_webkit() {
    short_round("webkit");
}

/// `tests/web/oldest.js` checks all sources for what the oldest browsers lack. This runs the page without some of it.
#[test]
fn page_has_colours_and_reconnects_like_safari_15() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let mut server = Server::start(lan.host(0).chat("ann"), &[]);
    let mut ann = Browser::open(lan.host(0), "about:blank", DESKTOP);

    ann.run("browsers.imitateSafari15");
    ann.goto(&server.url);
    ann.say("before");
    ann.wait_line("before");
    for (scheme, colour) in [("dark", "rgb(31, 34, 42)"), ("light", "rgb(244, 245, 248)")] {
        ann.run_with("common.setColourScheme", json!([scheme]));
        ann.run_with("browsers.waitForSidebarColour", json!([colour]));
    }
    ann.expect_with("common.isVisible", json!(["#too-old"]), false);
    server.process.kill9();
    ann.wait_visible("#offline");
    ann.say("after");
    server.process.begin_again();
    ann.wait_line("after");
}

#[test]
fn control_that_is_first_used_without_a_connection_works() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let mut server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.wait_visible("#rename");
    server.process.kill9();
    ann.wait_visible("#offline");
    ann.click_on("#rename");
    ann.wait_visible("dialog input");
}

#[test]
fn assets_are_compressed_and_cached_under_their_version() {
    let server = Server::on_loopback(Machine::loopback().chat("ann"));
    let address = address_of(&server.url);
    let (_, index) = request(address, "GET /", &[]);
    assert!(index.contains("cache-control: no-store"), "{index}");
    assert!(!index.contains("{assets}"), "{index}");
    let named: Vec<&str> = index.split('"').filter(|part| part.starts_with("assets/")).collect();
    assert!(named.iter().any(|path| path.ends_with("/main.js")), "{index}");
    for path in named.iter().filter(|path| path.ends_with(".js") || path.ends_with(".css")) {
        let get = |codings: &str| request(address, &format!("GET /{path}"), &[&format!("Accept-Encoding: {codings}")]);
        let (status, compressed) = get("br, gzip;q=0.8");
        assert_eq!(status, 200, "{path}");
        assert!(compressed.contains("content-encoding: gzip"), "{path}");
        assert!(compressed.contains("immutable"), "{path}");
        for codings in ["identity", "gzip;q=0"] {
            let (_, plain) = get(codings);
            assert!(!plain.contains("content-encoding"), "{path} with {codings}");
        }
    }
    assert_eq!(status_of(address, "GET /assets/0/main.js", &[]), 404, "another version's file is not this one's");
    assert!(response_to(address, "GET /main.js", &[]).contains("cache-control: no-store"));
}
