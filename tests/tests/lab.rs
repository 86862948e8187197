//! `distchat lab`: its check, its server and its page.

use std::net::TcpListener;

use distchat_tests::{
    Browser, Chat, Machine, PATIENCE,
    helpers::page::{DESKTOP, PHONE, assert_accessible, request, request_with},
    is, skip,
};
use serde_json::{Value, json};

const CHECKER: &str = "lab.findings";
const SHOWN_RUN: &str = "lab.shownRun";
const NO_LOSS: &str = "Nothing acknowledged is lost";

fn start(machine: &Machine, options: &[&str]) -> (Chat, String) {
    let process = Chat::start(machine.chat("ann").options(["lab", "--no-open"]).options(options));
    let url = process.wait_for("its URL", PATIENCE, |event| is(event, "lab"))["url"].as_str().unwrap().to_owned();
    (process, url)
}

#[test]
fn check_runs_every_lesson_on_both_designs_and_repeats_itself() {
    let machine = Machine::loopback();
    let check = || machine.chat("ann").options(["lab", "--check"]).run(b"");
    let first = check();
    let second = check();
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
    let (_, front_page) = request(address, "GET /", &[]);
    assert!(front_page.contains("content-security-policy: default-src 'none'"));
    for header in ["Host: other.test", "Origin: http://other.test"] {
        let (status, _) = request(address, "GET /lessons", &[header]);
        assert_eq!(status, 403);
    }
    for (body, status, why) in
        [(&b"sandbox crdt 1"[..], 200, "agreed"), (b"\xff", 400, "UTF-8"), (&[b'x'; 8001], 400, "too long")]
    {
        let (found, response) = request_with(address, "POST /run", &[&format!("Content-Length: {}", body.len())], body);
        assert!(found == status && response.contains(why), "{response:?}");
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
    let (_process, url) = start(&machine, &["--port", "0"]);
    let (_other_process, other) = start(&machine, &["--port", "0"]);
    let mut browser = Browser::open(&machine, &url, DESKTOP);
    browser.select("Speed", "Fast");
    browser.wait_text_in("#play", "Replay");
    browser.expect(CHECKER, json!(["The replicas agree", NO_LOSS]));
    browser.click("Original design");
    browser.expect(CHECKER, json!(["Diverged: waiting will not help", NO_LOSS]));
    browser.wait_text_in("#play", "Replay");

    browser.click("Rewind");
    browser.click("Step");
    browser.click("Step");
    browser.click("Cast from Ben to Ana: “Pizza?”");
    browser.wait_text("Append “Pizza?”");
    browser.click("Drop this packet");
    browser.wait_text("TCP sends the packet again");
    browser.click("Eve");
    browser.fill("[placeholder=Message]", "<img src=x> & 100% #ü");
    browser.click("Post");
    browser.wait_text_in("article", "<img src=x> & 100% #ü");
    assert_accessible(&mut browser);

    let shown = browser.run(SHOWN_RUN);
    let link = browser.run("lab.share").as_str().unwrap().to_owned();
    browser.goto(&link.replace(&url, &other));
    browser.expect(SHOWN_RUN, shown.clone());
    for (fragment, why) in [
        ("%%%", "it is damaged or cut short"),
        ("run=sandbox+crdt+1%0A0+crash+Zoe&at=0", "action 1: there is no such node"),
        (&"x".repeat(30_000), "it is too long"),
    ] {
        browser.goto(&format!("{other}#{fragment}"));
        browser.expect_with("common.textOf", json!(["#problem"]), format!("This link cannot be opened: {why}."));
    }
    browser.click("Next lesson");
    browser.run_with("lab.openLink", json!([link]));
    browser.expect(SHOWN_RUN, shown.clone());

    browser.run("lab.doubleClickRemove");
    browser.expect_count("#events [aria-label^=Remove]", 3);
    browser.run("lab.goBack");
    browser.expect(SHOWN_RUN, shown.clone());

    browser.click("Next lesson");
    browser.wait_detached("#events >> text=100%");
    browser.run_with("lab.chooseLesson", json!(["concurrent-posts"]));
    browser.wait_text_in("#events", "100%");
    let link_in_a_mail = format!("({}).", link.replace('&', " &amp;"));
    browser.run_with("lab.openLink", json!([link_in_a_mail]));
    browser.expect(SHOWN_RUN, shown);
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
    browser.wait_any("article");
    browser.run_with("lab.tabAndPress", json!(["#lessons", "ArrowDown"]));
    browser.wait_containing("h2", "A partition heals");
    assert_eq!(browser.run("lab.playback"), json!(["Play", "0.000 s"]));

    for _ in 0..4 {
        browser.run_with("lab.tabAndPress", json!(["#step"]));
    }
    browser.run_with("lab.tabAndPress", json!(["#packets button"]));
    assert_accessible(&mut browser);
    browser.run_with("lab.tabAndPress", json!(["text=Drop this packet"]));
    browser.wait_text("from Ana to Ben is dropped");
    browser.run_with("lab.tabAndPress", json!(["#timeline", "End"]));
    browser.expect(CHECKER, json!(["The replicas agree", NO_LOSS]));
    browser.expect_count("article li", 10);

    browser.run_with("lab.tabAndPress", json!(["#rewind"]));
    browser.run_with("lab.tabAndPress", json!(["#switches >> text=Anti-entropy"]));
    browser.wait_text("Anti-entropy is switched off");
    browser.run_with("lab.tabAndPress", json!(["#timeline", "End"]));
    browser.expect(CHECKER, json!(["Diverged: waiting will not help", NO_LOSS]));
    assert_accessible(&mut browser);
}

#[test]
#[ignore = "slow"]
fn packets_show_their_message_and_a_drop_carries_over_to_the_other_design() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_process, url) = start(&machine, &["--port", "0"]);
    let mut browser = Browser::open(&machine, &url, DESKTOP);
    browser.wait_any("article");
    browser.goto(&format!("{url}#run=sandbox+crdt+1%0A100+post+Ben+Pizza%0A100+post+Cleo+Sushi&at=190"));
    browser.expect_count("#packets [title*=Pizza] [data-number='1']", 4);
    browser.expect("lab.playback", json!(["Play", "0.190 s"]));
    browser.expect_count("#packets [title*=Sushi] [data-number='2']", 4);

    // In the original design, this message has arrived by now.
    browser.press_in("[title^='Gossip from Ben to Dev']", "Enter");
    browser.click("Drop this packet");
    browser.expect("lab.drops", json!(["190 drop Ben Dev 0"]));
    browser.click("Original design");
    browser.wait_text("TCP sends the packet again");
    browser.expect("lab.drops", json!(["138 drop Ben Dev 0"]));
    browser.click("CRDT design");
    browser.expect("lab.drops", json!(["190 drop Ben Dev 0"]));

    // In the CRDT design, this message has not left yet.
    browser.goto(&format!("{url}#run=sandbox+original+1%0A100+post+Ben+Pizza%0A110+drop+Ben+Dev+0&at=110"));
    browser.wait_text("TCP sends the packet again");
    browser.click("CRDT design");
    browser.expect("lab.drops", json!(["189 drop Ben Dev 0"]));
}

#[test]
#[ignore = "slow"]
fn lab_fits_a_zoomed_screen_and_follows_space_and_arrows() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_process, url) = start(&machine, &["--port", "0"]);
    let mut browser = Browser::open(&machine, &url, DESKTOP);
    browser.wait_any("article");
    browser.expect_with("lab.offScreen", json!(["#transport > *", 512, 384]), json!([]));
    let whole_run = "#transport > *, #nodes button, #checker, article";
    for (width, height) in [(1280, 500), (960, 470), (640, 330)] {
        browser.expect_with("lab.offScreen", json!([whole_run, width, height]), json!([]));
    }

    // The click leaves the focus on the button, which Space must not press again.
    browser.click("Rewind");
    browser.press("ArrowRight");
    browser.expect("lab.playback", json!(["Play", "0.100 s"]));
    browser.press("ArrowLeft");
    browser.expect("lab.playback", json!(["Play", "0.000 s"]));
    browser.press("Space");
    browser.expect_with("common.textOf", json!(["#play"]), "Pause");
    browser.press("Space");
    browser.expect_with("common.textOf", json!(["#play"]), "Play");

    browser.click("Eve");
    browser.click_on("[placeholder=Message]");
    browser.type_text("a b");
    browser.expect_with("common.inputValue", json!(["[placeholder=Message]"]), "a b");
    assert_accessible(&mut browser);
}
