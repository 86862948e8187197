//! A removal with a kill, a block, several rooms, and members who were offline.

use std::fs;

use distchat_tests::{
    Chat, Machine, PATIENCE,
    faults::{DiskError, Operations},
    helpers::{
        chats::talk,
        command::{assert_has, attempt, find_line, first_of_kind, has_text, latest_own_id, offline, run, run_plain},
        devices::{copy_profile, link},
        private::{invitation, members, remove_eve},
        wait::{ask_until, eventually, greet, wait_event},
    },
    is, skip,
};

use super::{following::nicks, shown};

#[test]
#[ignore = "slow"]
fn killed_removal_finishes_at_the_next_start() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let [mut ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    let old = invitation(ann.launch());
    let remove = ["remove", "p/team", "eve", "--yes"];
    ann.stop();
    // The first kill that leaves the alias changed comes before any post.
    let before = machine.chat("before");
    let killed = machine.chat("killed");
    copy_profile(ann.launch(), &before);
    let replace = |from, to: &distchat_tests::Launch| {
        fs::remove_dir_all(to.profile_dir()).ok();
        copy_profile(from, to);
    };
    for step in 1.. {
        disk.fail(Operations::Changes, DiskError::Kill, step, u64::MAX);
        assert_eq!(attempt(&disk.under(offline(&ann)), &remove).code, None);
        replace(ann.launch(), &killed);
        if invitation(&offline(&ann)) != old {
            break;
        }
        replace(&before, ann.launch());
    }
    replace(&killed, ann.launch());

    assert_has(&run_plain(ann.launch(), &remove, "", 8), "eve has already been removed from p/team");
    assert_eq!(wait_event(&bob, "invited")["replaces"], "p/team");
    ann.restart_as(|launch| launch.without_rooms().room("p/team"));
    assert_eq!(wait_event(&eve, "moved_on")["invited"], false);
    bob.ask("/accept", "joined");
    talk(&ann, &bob, "after the kill");
}

#[test]
#[ignore = "slow"]
fn what_a_follower_wrote_offline_shows_alike_and_what_the_removed_adds_does_not() {
    let machine = Machine::loopback();
    let [ann, mut bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    talk(&ann, &bob, "a typo");
    bob.stop();
    ann.ask("/remove eve yes", "moved");
    eve.say_and_wait("too late");
    run(&offline(&bob), &["edit", "p/team", "--id", &latest_own_id(&offline(&bob), "p/team"), "corrected"]);
    run(&offline(&bob), &["send", "p/team", "from the train"]);
    bob.restart();
    eventually("bob has it", || has_text(&shown(bob.launch()), "too late"));
    eventually("bob follows", || attempt(bob.launch(), &["accept", "p/team"]).code == Some(0));

    eventually("both show the same", || {
        shown(ann.launch()) == shown(bob.launch()) && has_text(&shown(ann.launch()), "from the train")
    });
    let texts = shown(ann.launch());
    assert!(has_text(&texts, "corrected") && !has_text(&texts, "too late"), "{texts:?}");
    assert_eq!(find_line(ann.launch(), "p/team", "from the train").unwrap()["exposed"], true);
    ann.send("/fingerprint");
    ann.wait_told("this fingerprint does not cover", PATIENCE);
}

#[test]
#[ignore = "slow"]
fn earlier_room_syncs_on_day_40() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    if !skip::clocks_or_skip() {
        return;
    }
    let [mut ann, mut bob, eve] = members(lan.host(0), ["ann", "bob", "eve"]);
    talk(&ann, &bob, "early");
    remove_eve(&ann, &bob);
    drop(eve);
    ann.stop();
    bob.stop();
    fs::remove_file(bob.launch().profile_dir().join("history.sqlite3")).unwrap();
    for chat in [&mut ann, &mut bob] {
        chat.restart_as(|launch| launch.clock("+40d"));
    }
    eventually("the lost history returns", || has_text(&shown(bob.launch()), "early?"));

    let laptop = lan.host(1).chat("laptop").clock("+40d");
    link(ann.launch(), &laptop);
    let early = find_line(&laptop, "p/team", "early?").unwrap();
    run(ann.launch(), &["delete", "p/team-old", "--id", early["id"].as_str().unwrap()]);
    eventually("the deletion arrives", || !has_text(&shown(bob.launch()), "early?"));
}

#[test]
#[ignore = "slow"]
fn each_warning_names_its_own_room_and_all_can_be_accepted() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    let secret =
        |chat: &Chat, room| run(chat.launch(), &["invite", room])[0]["invitation"].as_str().unwrap().to_owned();
    let rooms = ["p/team", "p/ops", "p/dev"];
    for room in &rooms[1..] {
        ann.ask(&format!("/private {room}"), "joined");
        for chat in [&bob, &eve] {
            chat.ask(&format!("/accept {}", secret(&ann, room)), "joined");
            talk(&ann, chat, &format!("{room} {}", chat.author()));
        }
    }
    for room in rooms {
        run(ann.launch(), &["remove", room, &eve.author(), "--yes"]);
        bob.wait_for(room, PATIENCE, |event| is(event, "invited") && event["replaces"] == room);
    }
    let warning = run_plain(bob.launch(), &["send", "p/ops", "hello"], "", 2);
    let command = warning.split('`').find(|part| part.starts_with("distchat accept")).unwrap();
    let arguments: Vec<&str> = command.split(' ').skip(1).collect();
    run(bob.launch(), &arguments);
    assert_eq!(rooms.map(|room| secret(&ann, room) == secret(&bob, room)), [false, true, false]);

    assert_has(&run_plain(ann.launch(), &["contacts"], "", 0), "not in the new p/team yet: bob");
    run(bob.launch(), &["accept", "--all"]);
    assert_eq!(rooms.map(|room| secret(&ann, room)), rooms.map(|room| secret(&bob, room)));
    eventually("nobody is awaited", || !run_plain(ann.launch(), &["contacts"], "", 0).contains("not in the new"));
}

#[test]
#[ignore = "slow"]
fn blocked_member_stays_behind_and_is_named() {
    for command in [&["remove", "p/team", "eve", "--yes"][..], &["move", "p/team", "team", "--without", "eve", "--yes"]]
    {
        let machine = Machine::loopback();
        let [ann, _bob, _dan, _eve] = members(&machine, ["ann", "bob", "dan", "eve"]);
        ann.ask("/block dan", "contact");
        let printed = run(ann.launch(), command);
        assert_eq!(nicks(&first_of_kind(&printed, "moved")["members"]), ["bob"]);
        let excluded = &first_of_kind(&printed, "excluded")["members"];
        assert!(nicks(excluded) == ["dan"] && excluded[0]["reason"] == "blocked", "{excluded}");
    }
}

#[test]
#[ignore = "slow"]
fn commands_say_what_they_leave_out_and_what_else_they_affect() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [ann, _bob, _eve] = members(lan.host(0), ["ann", "bob", "eve"]);
    ann.ask("/remove eve yes", "moved");
    ann.ask("/private ops --keep 1d", "joined");
    greet(&[&ann]);
    link(ann.launch(), &lan.host(1).chat("laptop"));
    let [backup, export] = ["backup", "export"].map(|name| lan.host(0).directory().join(name).display().to_string());
    for (command, code, notice) in [
        (&["backup", &backup][..], 0, "files of p/ops are left out"),
        (&["export", "p/team", "-o", &export], 0, "this export lacks the messages from before"),
        (&["invite", "p/team"], 0, "a newcomer does not get the messages from before"),
        (&["forget", "p/team"], 2, "which are in p/team-old"),
        (&["forget", "p/team"], 2, "your other devices leave p/team, too"),
        (&["forget", "p/team-old"], 2, "p/team then no longer shows"),
        (&["forget", "p/team-old"], 2, "the invitation for bob"),
    ] {
        assert_has(&run_plain(ann.launch(), command, "n\n", code), notice);
    }
}

fn wait_invitations(chat: &Chat, count: usize) {
    ask_until(chat, "/contacts", "contacts", |list| list["invitations"].as_array().unwrap().len() == count);
}

#[test]
#[ignore = "slow"]
fn accepting_all_does_not_follow_the_removed() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    remove_eve(&ann, &bob);
    for label in ["one", "two"] {
        run(eve.launch(), &["move", "p/team", label, "--yes"]);
    }
    wait_invitations(&bob, 2);
    run_plain(bob.launch(), &["accept", "--all"], "", 8);
    assert_eq!(invitation(bob.launch()), invitation(ann.launch()));
}

#[test]
#[ignore = "slow"]
fn member_who_has_missed_two_removals_gets_the_room_between() {
    let machine = Machine::loopback();
    let [ann, bob, dan, _eve, _fay] = members(&machine, ["ann", "bob", "dan", "eve", "fay"]);
    ann.ask("/remove eve yes", "moved");
    ann.say_and_wait("in between");
    ann.ask("/remove fay yes", "moved");
    let newest = invitation(ann.launch());
    for (chat, which) in [(&bob, "p/team"), (&dan, &newest)] {
        wait_invitations(chat, 2);
        run(chat.launch(), &["accept", which]);
        assert_eq!(invitation(chat.launch()), newest);
        eventually("both show the same", || shown(chat.launch()) == shown(ann.launch()));
    }
}

#[test]
#[ignore = "slow"]
fn follower_tells_a_member_whom_the_mover_did_not_know() {
    let machine = Machine::loopback();
    let [mut ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    drop(eve);
    ann.stop();
    let mut dan = machine.chat("dan").room(&invitation(bob.launch())).start();
    talk(&dan, &bob, "new here");
    dan.stop();
    run(&offline(&ann), &["remove", "p/team", "eve", "--yes"]);
    ann.restart();
    wait_invitations(&bob, 1);
    let history = rusqlite::Connection::open(bob.launch().profile_dir().join("history.sqlite3")).unwrap();
    let has_move = || history.prepare("SELECT 1 FROM message WHERE kind = 11").unwrap().exists([]).unwrap();
    eventually("bob has the move", has_move);
    bob.ask("/accept", "joined");
    ann.stop();
    dan.restart();
    assert_eq!(nicks(&wait_event(&dan, "moved_on")["left_out"]), ["eve"]);
}
