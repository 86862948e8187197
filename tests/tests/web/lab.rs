//! `distchat lab`: its check, its server and its page.

use std::net::TcpListener;

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;

const CHECKER: &str = "return page.locator('#checker b').allTextContents()";
const NO_LOSS: &str = "Nothing acknowledged is lost";

fn start(machine: &Machine, options: &[&str]) -> (Chat, String) {
    let process = Chat::start(machine.chat("ann").options(["lab", "--no-open"]).options(options));
    let url = process.wait_for("its URL", PATIENCE, |event| is(event, "lab"))["url"].as_str().unwrap().to_owned();
    (process, url)
}

#[test]
fn check_runs_every_lesson_on_both_designs_and_repeats_itself() {
    let machine = Machine::loopback();
    let [first, second] = [(); 2].map(|()| machine.chat("ann").options(["lab", "--check"]).run(b""));
    assert_eq!((first.code, first.stdout.len()), (Some(0), 14), "{:?}", first.stderr);
    assert_eq!(first.stdout, second.stdout);
    let runs = first.stdout.iter().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let diverged: Value =
        runs.filter(|run| run["converged"] != true).map(|run| json!([run["lesson"], run["design"]])).collect();
    assert_eq!(diverged, json!([["concurrent-posts", "original"], ["partition", "original"]]));
}

#[test]
fn server_replaces_a_taken_port_refuses_bad_requests_and_stores_nothing() {
    // If this fails, the port is taken already.
    let _taken = TcpListener::bind("127.0.0.1:7662");
    let machine = Machine::loopback();
    let (mut process, url) = start(&machine, &[]);
    let address = url.split('/').nth(2).unwrap();
    let port = address.strip_prefix("127.0.0.1:").unwrap();
    assert_ne!(port, "7662");
    assert_eq!(machine.chat("ann").options(["lab", "--no-open", "--port", port]).refused().code, Some(6));
    assert!(request(address, "GET /", &[]).1.contains("content-security-policy: default-src 'none'"));
    for header in ["Host: other.test", "Origin: http://other.test"] {
        assert_eq!(request(address, "GET /lessons", &[header]).0, 403);
    }
    for (body, status, why) in
        [(&b"sandbox crdt 1"[..], 200, "agreed"), (b"\xff", 400, "UTF-8"), (&[b'x'; 8001], 400, "too long")]
    {
        let response = request_with(address, "POST /run", &[&format!("Content-Length: {}", body.len())], body);
        assert!(response.0 == status && response.1.contains(why), "{response:?}");
    }
    process.sigterm();
    assert_eq!(process.wait_exit(PATIENCE).code(), Some(0));
    assert!(!process.launch().profile_dir().exists());
}

#[test]
#[ignore = "slow"]
fn lesson_is_played_by_mouse_and_shared_with_another_lab() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [(_first, url), (_second, other)] = [(); 2].map(|()| start(&machine, &["--port", "0"]));
    let mut browser = Browser::open(&machine, &url, DESKTOP);
    let ends = "await page.locator('#play').getByText('Replay').waitFor()";
    browser.run(&format!("await page.selectOption('#speed', 'Fast'); {ends}"));
    browser.expect(CHECKER, json!(["The replicas agree", NO_LOSS]));
    browser.run("await click('Original design')");
    browser.expect(CHECKER, json!(["Diverged: waiting will not help", NO_LOSS]));
    browser.run(&format!(
        "{ends}; await click('Rewind'); await click('Step'); await click('Step'); await click('Cast from Ben to Ana');
        await page.getByText('Append “Pizza?”').waitFor(); await click('Drop this packet');
        await page.getByText('TCP sends the packet again').waitFor(); await click('Eve');
        await page.getByPlaceholder('Message').fill('<img src=x> & 100% #ü'); await click('Post');
        await page.locator('article').getByText('<img src=x> & 100% #ü').waitFor()"
    ));
    assert_accessible(&mut browser);

    let screen = "return page.locator('#transcripts, #events, #time').allTextContents()";
    let shown = browser.run(screen);
    let link = browser.run("await click('Share or open'); return page.inputValue('#link')");
    browser.run(&format!("await page.goto({})", js(&link.as_str().unwrap().replace(&url, &other))));
    browser.expect(screen, shown.clone());
    for (fragment, why) in [
        ("%%%", "it is damaged or cut short"),
        ("run=sandbox+crdt+1%0A0+crash+Zoe&at=0", "action 1: there is no such node"),
        (&"x".repeat(30_000), "it is too long"),
    ] {
        browser.run(&format!("await page.goto('{other}#{fragment}')"));
        browser.expect("return page.innerText('#problem')", format!("This link cannot be opened: {why}."));
    }
    browser.run(&format!("await click('Next lesson'); await click('Share or open'); await page.fill('#link', {link}); await click('Open')"));
    browser.expect(screen, shown.clone());

    let (actions, own) =
        ("return page.locator('#events [aria-label^=Remove]').count()", "page.locator('#events').getByText('100%')");
    browser.run("await page.locator('#events [aria-label^=Remove]').first().dblclick({ delay: 150 })");
    browser.expect(actions, 3);
    browser.run("await page.goBack()");
    browser.expect(screen, shown.clone());
    browser.run(&format!("await click('Next lesson'); await {own}.waitFor({{ state: 'detached' }})"));
    browser.run(&format!("await page.selectOption('#lessons', 'concurrent-posts'); await {own}.waitFor()"));
    browser.run(&format!("await click('Share or open'); await page.fill('#link', '(' + {link}.replace('&', ' &amp;') + ').'); await click('Open')"));
    browser.expect(screen, shown);
}

#[test]
#[ignore = "slow"]
fn lesson_is_played_by_keyboard_with_reduced_motion() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_process, url) = start(&machine, &["--port", "0"]);
    let mut browser =
        Browser::open_with(&machine, &url, PHONE, &json!({"reducedMotion": "reduce", "colorScheme": "dark"}));
    browser.run(
        "page.use = async (selector, key = 'Enter') => {
            const where = (it) => it.compareDocumentPosition(document.activeElement);
            for (let tabs = 0, at; (at = await page.locator(selector).first().evaluate(where)); tabs++) {
                if (tabs > 80) throw new Error(`Tab does not reach ${selector}`);
                await page.keyboard.press(at & 2 ? 'Tab' : 'Shift+Tab');
            }
            await page.keyboard.press(key);
        };
        await page.waitForSelector('article'); await page.use('#lessons', 'ArrowDown');
        await page.getByRole('heading', { name: 'A partition heals' }).waitFor()",
    );
    assert_eq!(browser.run("return page.locator('#play, #time').allTextContents()"), json!(["Play", "0.000 s"]));
    browser.run("for (let n = 0; n < 4; n++) await page.use('#step'); await page.use('#packets button')");
    assert_accessible(&mut browser);
    browser.run(
        "await page.use('text=Drop this packet'); await page.getByText('from Ana to Ben is dropped').waitFor();
        await page.use('#timeline', 'End')",
    );
    browser.expect(CHECKER, json!(["The replicas agree", NO_LOSS]));
    browser.expect("return page.locator('article li').count()", 10);
    browser.run(
        "await page.use('#rewind'); await page.use('#switches >> text=Anti-entropy');
        await page.getByText('Anti-entropy is switched off').waitFor(); await page.use('#timeline', 'End')",
    );
    browser.expect(CHECKER, json!(["Diverged: waiting will not help", NO_LOSS]));
    assert_accessible(&mut browser);
}
