//! A clock that is a year off neither reorders answers nor blocks anybody. Nor does one that is set while people talk.

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE, Terminal,
    clock::Clock,
    converge::{converged, reported},
    helpers::chats::texts,
    is_room, skip,
};

const YEAR_AHEAD: &str = "+365d";
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn one_clock_of_four_a_year_ahead_does_no_harm() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = |name| machine.chat(name).room("general");
    let chats =
        [launch("ann").start(), launch("bob").start(), launch("cid").start(), launch("dee").clock(YEAR_AHEAD).start()];
    for chat in &chats {
        wait_clocks(chat, 3);
    }
    chats[3].wait_told("clock", PATIENCE);

    // Everybody answers what the previous one has said, once it is on the screen.
    let lines: Vec<_> = (0..12).map(|turn| format!("answer {turn}")).collect();
    converse(&chats.each_ref(), &lines);
    let history = converged(&chats.each_ref(), &reported(&chats), PATIENCE);
    assert_eq!(texts(&history), lines, "an answer stands after what it answers");
    assert!(history.iter().all(|message| !message.future), "nobody's message is put off");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn clocks_a_year_apart_keep_order_and_warn() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let chats = [machine.chat("ann").start(), machine.chat("bob").clock(YEAR_AHEAD).start()];
    for chat in &chats {
        wait_clocks(chat, 1);
    }
    let lines: Vec<_> = (0..8).map(|turn| format!("answer {turn}")).collect();
    converse(&chats.each_ref(), &lines);
    let history = converged(&chats.each_ref(), &reported(&chats), PATIENCE);
    assert_eq!(texts(&history), lines);
    // The two cannot know which of their clocks is right, so both are told.
    for chat in &chats {
        chat.wait_told("clock", PATIENCE);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn a_laptop_that_woke_in_another_year_chats_normally_once_its_clock_is_set() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    // The laptop is alone, so nobody can tell it the time.
    let mut laptop = machine.chat("laptop").clock(YEAR_AHEAD).start();
    let premature = laptop.say_and_wait("what year is it?");
    laptop.stop();

    let ann = machine.chat("ann").start();
    let bob = machine.chat("bob").start();
    ann.say_and_wait("before the laptop");
    bob.wait_text("before the laptop");
    laptop.restart_as(Launch::right_clock);
    laptop.wait_text("before the laptop");
    let chats = [&laptop, &ann, &bob];
    let lines: Vec<_> = (0..6).map(|turn| format!("answer {turn}")).collect();
    converse(&chats, &lines);

    let history = converged(&chats, &reported(chats), PATIENCE);
    let now: Vec<_> = history.iter().filter(|message| message.id != premature.id).collect();
    assert!(now.iter().all(|message| !message.future), "what is said now is of now");
    let said: Vec<_> = now.iter().map(|message| message.text.as_str()).collect();
    assert_eq!(said[0], "before the laptop");
    assert_eq!(said[1..], lines);
    // The premature line is kept everywhere, after all current ones.
    assert_eq!(history.last(), Some(&premature));
    assert!(history.last().is_some_and(|message| message.future));
    assert_eq!(ann.fingerprint(), laptop.fingerprint());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn host_that_boots_behind_continues_its_chain() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let send = |clock: &str, text: &str| {
        let sent = machine.chat("host").clock(clock).options(["send", "lobby", text, "--linger", "0"]).run(b"");
        assert_eq!(sent.code, Some(0), "{sent:?}");
    };
    send("+0", "before the boot");
    send("-40m", "alone");
    let ann = machine.chat("ann").start();
    send("-23h", "with a peer");
    let host = machine.chat("host").clock("-40m").start();
    assert!(!host.say_and_wait("in the chat").future);
    let history = converged(&[&ann, &host], &reported([&ann, &host]), PATIENCE);
    assert_eq!(texts(&history), ["before the boot", "alone", "with a peer", "in the chat"]);
    assert!(history.iter().all(|message| !message.future), "{history:?}");
    let members = ann.ask("/who", "members");
    assert!(members["members"].as_array().unwrap().iter().all(|member| member["forked"] == false), "{members}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn delete_does_not_guess_after_a_clock_was_days_off() {
    if !skip::clocks_or_skip() {
        return;
    }
    for (first, then) in [("+0", "-3d"), ("+400d", "+0")] {
        let machine = Machine::loopback();
        let run = |clock, command: &[&str]| {
            machine.chat("ann").clock(clock).options(["--linger", "0"]).options(command).run(b"")
        };
        run(first, &["send", "lobby", "keep"]);
        run(then, &["send", "lobby", "oops"]);
        let refused = run(then, &["delete", "lobby"]);
        assert!(refused.code != Some(0) && refused.stderr.concat().contains("give its id"), "{refused:?}");
    }
}

#[test]
#[ignore = "slow"]
fn running_chat_follows_the_time_zone() {
    let machine = Machine::loopback();
    let zone = machine.directory().join("localtime");
    let draft = machine.directory().join("next");
    // A TZif file of version 1 with one fixed offset.
    let travel = |minutes: i32| {
        let numbers = [0, 0, 0, 0, 1, 4, minutes * 60].map(i32::to_be_bytes).concat();
        std::fs::write(&draft, [&b"TZif"[..], &[0; 16], &numbers, b"\0\0ABC\0"].concat()).unwrap();
        std::fs::rename(&draft, &zone).unwrap();
    };
    travel(0);
    let terminal = Terminal::start(machine.chat("ann").env("TZ", &format!(":{}", zone.display())), (100, 30));
    terminal.wait_text("lobby");
    let bob = machine.chat("bob").start();
    let time = bob.say_and_wait("hello").time;
    let hour: i32 = time[11..13].parse().unwrap();
    let minute: i32 = time[14..16].parse().unwrap();
    for offset in [0, 345, -210] {
        travel(offset);
        let minutes = (hour * 60 + minute + offset).rem_euclid(24 * 60);
        terminal.wait_text(&format!("{:02}:{:02}", minutes / 60, minutes % 60));
    }
}

#[test]
#[ignore = "slow"]
fn a_clock_that_jumps_stops_nothing() {
    if !skip::clocks_or_skip() {
        return;
    }
    // Either one of the two clocks jumps, or both.
    for both in [false, true] {
        let machine = Machine::loopback();
        let clock = Clock::new(machine.directory());
        let ann = machine.chat("ann").set_by(&clock).start();
        let bob = machine.chat("bob");
        let bob = if both { bob.set_by(&clock) } else { bob };
        let mut bob = bob.start();
        ann.wait_peers(1);
        ann.say_and_wait("before any jump");
        bob.wait_text("before any jump");
        // An hour ahead and back, a year ahead, a year behind, an hour behind, and right again.
        for jump in ["+1h", "+0", "+365d", "-365d", "-1h", "+0"] {
            clock.set(jump);
            // Messages must pass in both directions, and timers must work: for a room that is started again, and for a
            // peer that is dialled again.
            for (from, to) in [(&ann, &bob), (&bob, &ann)] {
                let line = format!("{both} {jump} {}", from.launch().profile_dir().display());
                from.say_and_wait(&line);
                to.wait_text(&line);
            }
            if jump.ends_with('d') {
                let mark = ann.mark();
                ann.send("/crash");
                ann.wait_from(mark, "the room again", PATIENCE, |event| is_room(event, "lobby", "restarted"));
            }
            bob.kill9();
            ann.say_and_wait(&format!("{both} {jump} to nobody"));
            bob.restart();
            bob.wait_text(&format!("{both} {jump} to nobody"));
            // A receipt also needs timers: the peer is asked again and again until it has the message.
            let sent = machine.chat("ann").options(["send", "lobby", "--wait", "1", &format!("jump {jump}")]).run(b"");
            assert_eq!(sent.code, Some(0), "{jump}: {sent:?}");
        }
        let history = converged(&[&ann, &bob], &reported([&ann, &bob]), PATIENCE);
        assert_eq!(history.len(), 1 + 6 * 4);
    }
}

/// The chats take turns. Each speaks when it sees what the previous one has said.
fn converse(chats: &[&Chat], lines: &[String]) {
    for (turn, line) in lines.iter().enumerate() {
        let speaker = chats[turn % chats.len()];
        if let Some(before) = turn.checked_sub(1) {
            speaker.wait_text(&lines[before]);
        }
        let said = speaker.say_and_wait(line);
        assert!(!said.future, "{line:?} is put off by the one who said it: {}", speaker.report());
    }
}

/// Waits until the chat knows the clocks of `count` peers. Before that, it cannot know that its own is wrong.
fn wait_clocks(chat: &Chat, count: usize) {
    let deadline = std::time::Instant::now() + PATIENCE;
    loop {
        let answer = chat.ask("/peers", "peers");
        let offsets: Vec<_> = answer["peers"]
            .as_array()
            .expect("an array")
            .iter()
            .filter_map(|peer| peer["clock_offset_ms"].as_i64())
            .collect();
        if offsets.len() >= count {
            let far = offsets.iter().filter(|offset| offset.unsigned_abs() > 300 * DAY_MS).count();
            assert!(far == 1 || far == count, "one of us is a year off, and that is what is seen: {offsets:?}");
            return;
        }
        assert!(
            std::time::Instant::now() < deadline,
            "it knows {} clocks of {count}: {}",
            offsets.len(),
            chat.report()
        );
        chat.pause(chat.mark(), std::time::Duration::from_millis(100));
    }
}
