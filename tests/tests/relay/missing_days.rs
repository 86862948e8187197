//! Bob is away for longer than the relay keeps mail. Day 45 is today, so that a browser's clock fits.

use std::{fs, time::SystemTime};

use ciborium::Value as Cbor;
use distchat_tests::{
    Chat, Internet, Launch, Machine,
    Nat::Preserving,
    PATIENCE, Relay, Terminal,
    clock::Clock,
    helpers::{
        command::{assert_has, attempt, author, first_of_kind, run, run_plain},
        page::open_page,
        private::invitation_to,
        relay::remote,
        screen::{stop, wait_gone},
        team::{GENERAL, create_remote_team, create_room, create_team},
        wait::{eventually, greet, wait_event, wait_line},
    },
    skip,
};
use regex::Regex;
use rusqlite::Connection;

const TODAY: i32 = 45;
const MISSING: &str = "may be missing in";
const UNCONFIRMED: i32 = 7;
pub(super) const MENTION: &str = "@bob please sign";

/// The clock that all programs of a test share. It begins on day 0.
pub(super) struct Calendar {
    pub(super) clock: Clock,
    pub(super) _machine: Machine,
}

impl Calendar {
    pub(super) fn new() -> Option<Self> {
        if !skip::clocks_or_skip() {
            return None;
        }
        let machine = Machine::loopback();
        let calendar = Self { clock: Clock::new(machine.directory()), _machine: machine };
        calendar.turn_to(0);
        Some(calendar)
    }

    pub(super) fn turn_to(&self, day: i32) {
        self.clock.set(&format!("{:+}d", day - TODAY));
    }

    pub(super) fn dated(&self, launch: Launch) -> Launch {
        launch.set_by(&self.clock)
    }

    /// Starts a relay on loopback, and returns it with its address.
    pub(super) fn local_relay(&self, launch: Launch) -> (Chat, String) {
        let relay = Chat::start(self.dated(launch).options(["relay", "--public", "127.0.0.1"]));
        let address = wait_event(&relay, "relay")["address"].as_str().unwrap().to_owned();
        (relay, address)
    }

    pub(super) fn relay(&self, net: &Internet, options: &[&str]) -> Relay {
        let mut relay = net.relay(options);
        relay.process.kill9();
        relay.process = Chat::start(self.dated(relay.process.launch().clone()));
        wait_event(&relay.process, "relay");
        relay
    }
}

/// Runs `history --sync`, checks its exit code, and returns all that it says.
#[track_caller]
fn sync(launch: &Launch, room: &str, exit: i32) -> String {
    run_plain(launch, &["history", room, "--sync", "--linger", "0"], "", exit)
}

#[track_caller]
pub(super) fn assert_gap(launch: &Launch, room: &str) -> String {
    let said = sync(launch, room, UNCONFIRMED);
    let days = Regex::new(r"messages from \d+ \w+ to \d+ \w+ may be missing in").unwrap();
    assert_eq!(days.find_iter(&said).count(), 1, "{said}");
    said
}

/// The profile must be running, so that it can meet others.
#[track_caller]
pub(super) fn wait_no_gap(launch: &Launch, room: &str) {
    eventually(&format!("{room} has no gap"), || {
        let history = attempt(launch, &["history", room, "--sync", "--linger", "0"]);
        history.code == Some(0) && !history.stderr.concat().contains(MISSING)
    });
}

/// Stops the chats, once each has fetched a room's mail.
fn go_away(chats: &mut [Chat], room: &str) {
    for chat in chats {
        sync(chat.launch(), room, 0);
        chat.stop();
    }
}

/// Ann mentions Bob on day 2, and looks in often enough to miss nothing. Ends on day 45.
fn pass_weeks(calendar: &Calendar, ann: &Launch) {
    calendar.turn_to(2);
    run(ann, &["send", GENERAL, MENTION]);
    calendar.turn_to(25);
    sync(ann, GENERAL, 0);
    calendar.turn_to(TODAY);
}

/// Founds `acme`, and lets the weeks pass. A third member never returns, so only Ann's word can end Bob's gap.
pub(super) fn team_after_45_days(calendar: &Calendar, relay: &str, ann: &Launch, bob: &Launch) {
    let mut chats = [ann.clone(), bob.clone(), calendar.dated(remote("cyd"))].map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {relay}"));
    go_away(&mut chats, GENERAL);
    pass_weeks(calendar, ann);
}

#[test]
#[ignore = "slow"]
fn missing_days_are_shown_until_a_member_brings_them() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 1); 3]) else { return };
    let Some(calendar) = Calendar::new() else { return };
    let mut relay = calendar.relay(&net, &[]);
    let [ann, bob, cyd] =
        [(0, "ann"), (1, "bob"), (2, "cyd")].map(|(at, name)| calendar.dated(net.host(at).chat(name)));
    let mut chats = [ann.clone(), bob.clone(), cyd.clone()].map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {}", relay.address));
    let deal = create_room(&ann, "acme/deal", &["bob"]);
    let solo = create_room(&bob, "acme/solo", &[]);
    run(&ann, &["team", "room", "acme/brief", "--keep", "7d"]);
    for room in [deal.as_str(), "acme/brief"] {
        run(&ann, &["send", room, "at first"]);
        wait_line(&bob, room, "at first");
        sync(&bob, room, 0);
    }
    go_away(&mut chats, GENERAL);

    calendar.turn_to(2);
    let late = create_room(&ann, "acme/late", &["bob"]);
    for room in [deal.as_str(), late.as_str(), "acme/brief", "dm/bob", "dm/cyd"] {
        run(&ann, &["send", room, "on day 2"]);
    }
    // Ann is killed, and must still be able to end the gap later.
    let mut sender = ann.clone().start();
    run(&ann, &["send", GENERAL, "before the kill"]);
    sender.kill9();
    pass_weeks(&calendar, &ann);

    // Bob is killed as soon as he is told.
    let mut lines = bob.clone().room(GENERAL).plain().start();
    assert_has(&lines.wait_told(MISSING, PATIENCE), "direct messages and invitations");
    lines.kill9();
    relay.restart();
    let said = assert_gap(&bob, GENERAL);
    assert!(said.contains("hello from") && !said.contains(MENTION), "{said}");

    let bobs_chat = bob.clone().start();
    assert_gap(&bob, "dm/ann");
    assert_gap(&bob, &deal);
    sync(&bob, &solo, 0);
    sync(&bob, "acme/brief", 0);
    assert_has(&run_plain(&bob, &["history", GENERAL], "", 0), MISSING);
    assert_has(&run_plain(&bob, &["get", GENERAL, "plan.pdf", "--linger", "0"], "", 8), MISSING);
    bobs_chat.ask("/inbox", "inbox");
    bobs_chat.wait_told(MISSING, PATIENCE);
    let searched = attempt(&bob, &["search", "please"]);
    assert!(searched.stderr.concat().contains(MISSING) && !searched.stdout.concat().contains(MISSING), "{searched:?}");
    let bundle = bob.profile_dir().with_file_name("bundle");
    assert_has(&run_plain(&bob, &["export", GENERAL, "-o", bundle.to_str().unwrap()], "", UNCONFIRMED), MISSING);

    // Cyd was away just as long, and has no conversation with Ann yet. Meeting her settles only her own messages.
    let _cyds_chat = cyd.clone().start();
    assert_gap(&cyd, "dm/ann");
    wait_no_gap(&bob, "dm/cyd");
    assert_gap(&bob, GENERAL);

    let _anns_chat = ann.start();
    wait_no_gap(&bob, GENERAL);
    let complete = sync(&bob, GENERAL, 0);
    assert_has(&complete, MENTION);
    assert_has(&complete, "before the kill");
    for (reader, room) in [(&bob, "dm/ann"), (&cyd, "dm/ann"), (&bob, deal.as_str()), (&bob, late.as_str())] {
        wait_line(reader, room, "on day 2");
        wait_no_gap(reader, room);
    }
}

#[test]
#[ignore = "slow"]
fn wiped_relay_and_short_keep_leave_gaps_also_for_a_backup_and_a_newcomer() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 1); 2]) else { return };
    let Some(calendar) = Calendar::new() else { return };
    let mut relay = calendar.relay(&net, &["--keep", "7d"]);
    let ann = calendar.dated(net.host(0).chat("ann"));
    let [bob, restored, dan] = ["bob", "restored", "dan"].map(|name| calendar.dated(net.host(1).chat(name)));
    let mut chats = [ann.clone(), bob.clone()].map(Launch::start);
    let invitation = relay.team(&chats.each_ref());
    greet(&chats.each_ref());
    go_away(&mut chats, "p/team");
    let backup = bob.profile_dir().with_file_name("backup.tar");
    run(&bob, &["backup", backup.to_str().unwrap()]);

    calendar.turn_to(1);
    run(&ann, &["send", "p/team", "before the wipe"]);
    calendar.turn_to(3);
    relay.process.kill9();
    for file in relay.files() {
        if file.to_str().unwrap().contains("mailbox.db") {
            fs::remove_file(file).unwrap();
        }
    }
    relay.restart();
    // Members deposit again. Whether that is all, they know only when they meet.
    assert_has(&sync(&bob, "p/team", UNCONFIRMED), MISSING);
    sync(&ann, "p/team", UNCONFIRMED);
    assert_has(&sync(&bob, "p/team", UNCONFIRMED), "before the wipe");
    let mut chats = [ann.clone(), bob.clone()].map(Launch::start);
    wait_no_gap(&bob, "p/team");
    go_away(&mut chats, "p/team");

    calendar.turn_to(4);
    run(&ann, &["send", "p/team", "expired"]);
    calendar.turn_to(9);
    run(&ann, &["send", "p/team", "still there"]);
    calendar.turn_to(13);
    assert_has(&assert_gap(&bob, "p/team"), "still there");
    // Only a selection that reaches into those days fails.
    let cursor = bob.profile_dir().with_file_name("cursor");
    for (command, option, value, exit) in [
        ("history", "--since", "1h", 0),
        ("history", "--since", "9d", UNCONFIRMED),
        ("history", "--until", "11d", 0),
        ("tail", "-n", "1", 0),
        ("tail", "--cursor", cursor.to_str().unwrap(), UNCONFIRMED),
        ("tail", "--cursor", cursor.to_str().unwrap(), 0),
    ] {
        let said = run_plain(&bob, &[command, "p/team", option, value, "--sync", "--linger", "0"], "", exit);
        assert_has(&said, MISSING);
    }
    let via = first_of_kind(&run(&bob, &["via", "p/team"]), "via");
    let ends = ["until", "from"].map(|end| via["gaps"][0][end].as_str().unwrap());
    let calculator = Connection::open_in_memory().unwrap();
    let days: f64 = calculator.query_row("SELECT julianday(?) - julianday(?)", ends, |row| row.get(0)).unwrap();
    assert!((3.0..3.1).contains(&days), "not day 3 to day 6: {via}");

    run(&restored, &["restore", backup.to_str().unwrap()]);
    assert_gap(&restored, "p/team");
    run(&dan, &["accept", &invitation]);
    assert_has(&sync(&dan, "p/team", UNCONFIRMED), "messages up to");
}

#[test]
#[ignore = "slow"]
fn new_key_is_told_of_the_days_that_its_computer_has_missed() {
    let Some(calendar) = Calendar::new() else { return };
    let (_relay, address) = calendar.local_relay(Machine::loopback().chat("relay"));
    let [ann, bob] = ["ann", "bob"].map(|name| calendar.dated(remote(name)));
    team_after_45_days(&calendar, &address, &ann, &bob);

    run(&bob, &["retire", "--yes", "--linger", "1"]);
    run(&ann, &["team", "replace", "acme", "bob", &author(&bob), "--yes", "--linger", "1"]);
    eventually("the new key is a member", || {
        first_of_kind(&run(&bob, &["team"]), "teams")["teams"][0]["standing"] == "member"
    });
    assert_has(&sync(&bob, GENERAL, 7), MISSING);
}

#[test]
#[ignore = "slow"]
fn leave_that_nobody_has_fetched_is_deposited_again() {
    let Some(calendar) = Calendar::new() else { return };
    let (_relay, address) = calendar.local_relay(Machine::loopback().chat("relay"));
    let [ann, bob] = ["ann", "bob"].map(|name| calendar.dated(remote(name)));
    create_remote_team(&address, &ann, &[&bob]);
    run(&bob, &["team", "leave", "acme", "--yes"]);

    calendar.turn_to(TODAY);
    eventually("Ann hears that Bob has left", || {
        // The two are never online together.
        attempt(&bob, &["history", GENERAL, "--sync", "--linger", "2"]);
        let listed = first_of_kind(&run(&ann, &["team", "members", "acme"]), "team_members");
        listed["members"].as_array().unwrap().len() == 1
    });
}

#[test]
#[ignore = "slow"]
fn gap_outlasts_a_late_move() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 1); 3]) else { return };
    let Some(calendar) = Calendar::new() else { return };
    let relay = calendar.relay(&net, &[]);
    let [ann, bob, eve] =
        [(0, "ann"), (1, "bob"), (2, "eve")].map(|(at, name)| calendar.dated(net.host(at).chat(name)));
    let mut chats = [ann.clone(), bob.clone(), eve].map(Launch::start);
    relay.team(&chats.each_ref());
    greet(&chats.each_ref());
    go_away(&mut chats, "p/team");

    calendar.turn_to(2);
    run(&ann, &["send", "p/team", MENTION]);
    calendar.turn_to(25);
    sync(&ann, "p/team", 0);
    calendar.turn_to(40);
    run(&ann, &["remove", "p/team", "eve", "--yes"]);
    calendar.turn_to(TODAY);
    assert_gap(&bob, "p/team");
    run(&bob, &["accept", "p/team"]);
    assert_gap(&bob, "p/team");

    let _chats = [ann, bob.clone()].map(Launch::start);
    wait_no_gap(&bob, "p/team");
    assert_has(&sync(&bob, "p/team", 0), MENTION);
}

fn field<'a>(map: &'a Cbor, name: &str) -> Option<&'a Cbor> {
    let (_, value) = map.as_map()?.iter().find(|(key, _)| key.as_text() == Some(name))?;
    Some(value)
}

/// Whether a profile has saved that all its rooms have their mail up to this day.
fn has_saved_checkpoint(launch: &Launch, day: i32) -> bool {
    let now_ms = i128::try_from(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let day_before_ms = now_ms + i128::from(day - 1 - TODAY) * 24 * 60 * 60 * 1000;
    let bytes = fs::read(launch.profile_dir().join("state.cbor")).unwrap();
    let state: Cbor = ciborium::from_reader(bytes.as_slice()).unwrap();
    let Some(rooms) = field(&state, "coverage").and_then(Cbor::as_map) else { return false };
    rooms.iter().all(|(_, coverage)| {
        let at_ms = field(coverage, "last").and_then(|last| field(last, "at_ms")).and_then(Cbor::as_integer);
        at_ms.is_some_and(|at_ms| i128::from(at_ms) > day_before_ms)
    })
}

#[test]
fn quiet_room_has_a_gap_only_after_the_computer_has_slept() {
    let Some(calendar) = Calendar::new() else { return };
    let (_relay, address) = calendar.local_relay(Machine::loopback().chat("relay"));
    let [ann, bob, cyd] = ["ann", "bob", "cyd"].map(|name| calendar.dated(remote(name)));
    for (creator, label) in [(&ann, "quiet"), (&cyd, "busy")] {
        let room = format!("p/{label}");
        run(creator, &["private", label, "--via", &address]);
        run(creator, &["send", &room, "hello"]);
        run(&bob, &["accept", &invitation_to(creator, &room)]);
    }
    let mut chat = bob.clone().start();
    sync(&bob, "p/quiet", 0);
    // Mail for another room makes the relay answer at once. On an idle link, each answer takes 40 s.
    let run_until = |day| {
        calendar.turn_to(day);
        eventually("Bob hears from the relay", || {
            run(&cyd, &["send", "p/busy", "tick"]);
            has_saved_checkpoint(&bob, day)
        });
    };

    run_until(25);
    chat.kill9();
    calendar.turn_to(TODAY);
    chat.restart();
    sync(&bob, "p/quiet", 0);

    // For a program, a sleep is a leap of the calendar.
    run_until(2 * TODAY);
    assert_gap(&bob, "p/quiet");
}

#[test]
#[ignore = "slow"]
fn page_and_terminal_show_missing_days_until_they_come() {
    let Some(calendar) = Calendar::new() else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let (_relay, address) = calendar.local_relay(Machine::loopback().chat("relay"));
    let home = Machine::loopback();
    let ann = calendar.dated(remote("ann"));
    let bob = calendar.dated(home.chat("bob").nick("bob"));
    team_after_45_days(&calendar, &address, &ann, &bob);

    let summary = "may be missing, direct ones too";
    let bob = bob.right_clock().room(GENERAL);
    let (_server, mut browser) = open_page(&home, bob.clone());
    browser.wait_text_in("#alerts", summary);
    let mut terminal = Terminal::start(bob, (200, 30));
    terminal.wait_text(summary);

    let _anns_chat = ann.start();
    browser.wait_line("please sign");
    browser.wait_text_detached(summary);
    terminal.wait_text("please sign");
    wait_gone(&terminal, summary);
    stop(&mut terminal);
}
