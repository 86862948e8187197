//! Other browsers than today's Chromium, and how all of them get the page's files.

use distchat_tests::{Machine, skip};

use super::*;

/// A guest joins, reads, writes, reacts, sees an image, and goes on after the host's restart.
fn short_round(engine: &str) {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let mut server = Server::start(lan.host(0).chat("ann"), &["--guests", "general"]);
    let launch = lan.host(0).chat("bob").room("general");
    let (chart, bob) = (file(&launch, "chart.gif", GIF), launch.start());
    bob.say("*lunch* at https://example.org/menu.");
    let mut cem = Browser::open_in(engine, lan.host(1), &server.guest_url);
    cem.run("await click('#name'); await type('Cem\\n'); await sees('.line strong', 'lunch'); await sees('.line a', '/menu')");
    let colour = cem.run("return evaluate('getComputedStyle(sidebar).backgroundColor')");
    assert_eq!(colour, "rgb(244, 245, 248)");
    cem.run("await click('#text'); await type('from elsewhere\\n'); await sees('.line', 'from elsewhere')");
    bob.wait_text("from elsewhere");
    cem.run("await hover('.line', 'lunch'); await click('.toolbar button', '👍'); await sees('.reactions', '👍')");
    bob.send(&format!("/share {}", chart.display()));
    cem.run("await until(`document.querySelector('.line img')?.naturalWidth === 1`)");
    cem.run("await click('.line img'); await sees('dialog img'); await evaluate('history.back()'); await until('!dialog.open')");

    server.process.kill9();
    cem.run("await sees('#offline'); await click('#text'); await type('while down\\n')");
    server.process.begin_again();
    bob.wait_text("while down");
    cem.run("await sees('.line', 'while down'); await until('offline.hidden')");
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
    let Some(lan) = skip::lan_or_skip(1).filter(|_| skip::browser_or_skip()) else { return };
    let mut server = Server::start(lan.host(0).chat("ann"), &[]);
    let mut ann = Browser::open(lan.host(0), "about:blank", DESKTOP);
    ann.run(&format!(
        "await page.addInitScript(() => {{
            for (const [owner, name] of [[AbortSignal, 'timeout'], [AbortSignal, 'any'], [Promise, 'withResolvers'], [Object, 'groupBy'],
                [Array.prototype, 'toSorted'], [HTMLFormElement.prototype, 'requestSubmit'], [window, 'requestIdleCallback']]) delete owner[name];
        }});
        await page.route('**/style.css', async (route) => {{
            const sheet = await (await route.fetch()).text();
            await route.fulfill({{contentType: 'text/css', body: sheet.replace(/light-dark\\(|color-mix\\(|:dir\\(/g, 'unknown-$&')}});
        }});
        await page.goto({}); await say('before'); await line('before').waitFor()",
        js(&server.url)
    ));
    for (scheme, colour) in [("dark", "rgb(31, 34, 42)"), ("light", "rgb(244, 245, 248)")] {
        ann.run(&format!(
            "await page.emulateMedia({{colorScheme: '{scheme}'}});
            await page.waitForFunction(() => getComputedStyle(sidebar).backgroundColor === '{colour}')"
        ));
    }
    ann.expect("return page.isVisible('#too-old')", false);
    server.process.kill9();
    ann.run("await page.locator('#offline').waitFor(); await say('after')");
    server.process.begin_again();
    ann.run("await line('after').waitFor()");
}

#[test]
fn control_that_is_first_used_without_a_connection_works() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let mut server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run(
        "await page.waitForFunction(() =>
            lazy.content.split(' ').every((name) => performance.getEntriesByType('resource').some((it) => it.name.endsWith(name))))",
    );
    server.process.kill9();
    ann.run("await page.locator('#offline').waitFor(); await page.click('#rename'); await page.locator('dialog input').waitFor()");
}

#[test]
fn assets_are_compressed_and_cached_under_their_version() {
    let server = Server::on_loopback(Machine::loopback().chat("ann"));
    let address = parts(&server.url).0;
    let (_, index) = request(address, "GET /", &[]);
    assert!(index.contains("cache-control: no-store") && !index.contains("{assets}"), "{index}");
    let named: Vec<&str> = index.split('"').filter(|part| part.starts_with("assets/")).collect();
    assert!(named.iter().any(|path| path.ends_with("/transcript/line.js")), "imports are preloaded: {index}");
    for path in named.iter().filter(|path| path.ends_with(".js") || path.ends_with(".css")) {
        let get = |codings: &str| request(address, &format!("GET /{path}"), &[&format!("Accept-Encoding: {codings}")]);
        let (status, compressed) = get("br, gzip;q=0.8");
        assert!(
            status == 200 && compressed.contains("content-encoding: gzip") && compressed.contains("immutable"),
            "{path}"
        );
        for codings in ["identity", "gzip;q=0"] {
            assert!(!get(codings).1.contains("content-encoding"), "{path} with {codings}");
        }
    }
    assert_eq!(request(address, "GET /assets/0/main.js", &[]).0, 404, "another version's file is not this one's");
    assert!(request(address, "GET /main.js", &[]).1.contains("cache-control: no-store"));
}
