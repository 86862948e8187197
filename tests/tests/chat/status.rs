//! The status bar, and problems that the user must notice.

use std::net::{Ipv4Addr, SocketAddr};

use distchat_tests::{
    Key, Machine, Screen, TcpProxy,
    helpers::screen::{SIZE, bar, enter, sit, transcript, wait_company, wait_texts, write_down},
    skip,
};

/// Returns how many of some 6,000 messages have arrived, if the status bar shows that the room is catching up.
fn caught_up(screen: &Screen) -> Option<usize> {
    let bar = bar(screen);
    let (_, progress) = bar.split_once("2 online · catching up ")?;
    let (held, total) = progress.split_once(" of ").expect("how many there are");
    assert!(total.starts_with("6,00"), "{bar}");
    Some(held.replace(',', "").parse().expect("a number"))
}

/// Whether the row with this text ends in this mark of delivery.
fn has_mark(screen: &Screen, text: &str, mark: &str) -> bool {
    transcript(screen).iter().any(|row| row.contains(text) && row.trim_end().ends_with(mark))
}

#[test]
fn status_bar_shows_peers_and_sync_state() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
    ann.wait("nobody", |screen| bar(screen).starts_with(" alone"));
    let mut bob = machine.chat("bob").start();
    wait_company(&ann);
    bob.say("hello");
    ann.wait_text("hello");
    bob.stop();
    ann.wait("nobody", |screen| bar(screen).starts_with(" alone"));
}

#[test]
#[ignore = "slow"]
fn status_bar_shows_sync_progress() {
    const LINES: usize = 6_000;
    let launch = Machine::loopback().chat("bob");
    write_down(launch.clone(), (1..=LINES).map(|number| format!("line {number}.")));
    let bob = launch.start();
    let address = bob.ready("listen")[0].as_str().expect("it listens somewhere").to_owned();
    let port = address.split('/').nth(4).and_then(|port| port.parse().ok()).expect("a TCP port");
    // A message takes some 250 bytes, so about half of them come through.
    let proxy = TcpProxy::new(SocketAddr::from((Ipv4Addr::LOCALHOST, port)), 250 * LINES / 2);
    let ann = sit(Machine::loopback().chat("ann").options(["--memory"]), SIZE);
    enter(&ann, &format!("/connect /ip4/127.0.0.1/tcp/{}", proxy.address().port()));
    let screen = ann.wait("the progress", |screen| caught_up(screen).is_some_and(|held| held > 0));
    let held = caught_up(&screen).unwrap();
    assert!(held < LINES, "{held}");
    proxy.open();
    ann.wait("all", |screen| bar(screen).contains("2 online · in sync"));
    ann.key(Key::Escape);
    ann.wait_text("│ line 6000.");
}

#[test]
fn own_lines_show_their_receipts() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
    enter(&ann, "is anybody there?");
    ann.wait("that nobody has it", |screen| has_mark(screen, "│ is anybody there?", " ○"));
    let bob = machine.chat("bob").options(["--memory"]).start();
    bob.wait_text("is anybody there?");
    ann.wait("that everybody has it", |screen| has_mark(screen, "│ is anybody there?", " ✓"));
}

#[test]
#[ignore = "slow"]
fn receipts_are_recovered_after_a_restart() {
    let machine = Machine::loopback();
    let said = machine.chat("ann").options(["send", "lobby", "the day before"]).run(b"");
    assert_eq!(said.code, Some(0), "{said:?}");
    let bob = machine.chat("bob").options(["--memory"]).start();
    let ann = sit(machine.chat("ann"), SIZE);
    bob.wait_text("the day before");
    ann.wait("that everybody has it", |screen| has_mark(screen, "│ the day before", " ✓"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn wrong_clock_is_reported() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let _bob = machine.chat("bob").options(["--memory"]).start();
    let ann = sit(machine.chat("ann").clock("+365d").options(["--memory"]), SIZE);
    ann.wait("the warning, and the word in the bar", |screen| {
        screen.contains("this computer's clock is about") && bar(screen).contains("clock 365 days ahead")
    });
}

#[test]
fn crashed_room_returns_with_all_messages() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
    let bob = machine.chat("bob").options(["--memory"]).start();
    wait_company(&ann);
    enter(&ann, "before");
    bob.wait_text("before");
    enter(&ann, "/crash");
    wait_texts(&ann, &["lobby crashed and was restarted; nothing was lost", "│ before"]);
    enter(&ann, "after");
    bob.wait_text("after");
    ann.wait("both", |screen| screen.contains("│ before") && screen.contains("│ after"));
    for crash in 2..=5 {
        enter(&ann, "/crash");
        enter(&ann, &format!("after number {crash}"));
        bob.wait_text(&format!("after number {crash}"));
    }
    enter(&ann, "/crash");
    ann.wait_text("has failed");
    ann.wait("the word in the bar", |screen| bar(screen).contains("this room has failed: /restart"));
    enter(&ann, "/restart");
    enter(&ann, "and again");
    bob.wait_text("and again");
}

#[test]
fn startup_warnings_are_on_the_screen() {
    for command in [&["daemon"][..], &["web", "--no-open", "--port", "0"]] {
        let machine = Machine::loopback();
        let host = distchat_tests::Chat::start(machine.chat("ann").options(command));
        host.wait_for("its first event", distchat_tests::PATIENCE, |_| true);
        let ann = sit(machine.chat("ann"), SIZE);
        let screen = ann.wait_text(&format!("using the running distchat (process {})", host.pid()));
        assert!(!screen.contains("second window"), "{screen}");
    }
}
