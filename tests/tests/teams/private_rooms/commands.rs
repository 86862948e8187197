//! Adding people, leaving, group messages, short names, and what is refused.

use distchat_tests::{
    Chat, Key, Launch, Machine, PATIENCE, Terminal,
    helpers::{
        command::{assert_has, attempt, objects, patient, run, run_plain, texts},
        disk::is_on_disk,
        team::{accept, create_room, invite, room_in},
        wait::{ask_until, settle, wait_line},
    },
};

use super::{
    assert_never_learned, assert_reachable, assert_withheld, full_name, post, team_on, wait_described, wait_members,
};

#[track_caller]
fn assert_refused(launch: &Launch, command: &[&str], why: &str) {
    assert_has(&run_plain(launch, command, "", 2), why);
}

fn leave(chat: &Chat, room: &str) {
    chat.send(&format!("/leave {room}"));
    wait_described(chat, room, |described| described["left"] == true);
}

/// Starts a command as a person does in a shell.
pub(super) fn type_command(launch: &Launch, command: &[&str]) -> Terminal {
    Terminal::start_typed(launch.clone().plain().options(command), (300, 40))
}

/// Types a command, and answers its question with no.
#[track_caller]
fn decline(launch: &Launch, command: &[&str], question: &str) {
    let mut terminal = type_command(launch, command);
    terminal.wait_text(question);
    terminal.type_text("n");
    terminal.key(Key::Enter);
    assert_eq!(terminal.wait_exit(), Some(2));
}

#[test]
#[ignore = "slow"]
fn adding_survives_a_kill_and_leaving_lasts_until_one_is_added_again() {
    let [mut ann, mut bob, cyd] = team_on(&Machine::loopback(), ["ann", "bob", "cyd"]);
    let room = create_room(ann.launch(), "acme/deal", &["cyd"]);
    post(ann.launch(), &room, "before he came");
    wait_members(&cyd, &room, &[&ann, &cyd]);
    bob.stop();
    ann.send(&format!("/join {room}"));
    ann.ask("/invite bob", "invitation_sent");
    ann.kill9();
    ann.restart();
    bob.restart();
    wait_line(bob.launch(), &room, "before he came");
    cyd.wait_for("the news", PATIENCE, |event| event["change"]["message"] == "ann added bob to the private room deal");
    wait_members(&bob, &room, &[&ann, &bob, &cyd]);

    // The first invitation is still in his history, and must not let him in again.
    leave(&bob, &room);
    bob.restart();
    post(ann.launch(), &room, "while he was out");
    assert_reachable(ann.launch(), &bob);
    assert_withheld(cyd.launch(), bob.launch(), "while he was out");
    wait_described(&bob, &room, |described| described["left"] == true);
    // Their conversation shows only the last message, and not the text for release 0.6.
    assert_eq!(texts(bob.launch(), "dm/ann").len(), 1);

    run(cyd.launch(), &["invite", &room, "bob"]);
    wait_described(&bob, &room, |described| described["left"] == false);
    wait_line(bob.launch(), &room, "while he was out");
}

#[test]
#[ignore = "slow"]
fn list_of_people_may_be_longer_than_the_name_of_a_room() {
    let names = ["ann", "alexandra", "bernadette", "christopher", "dominique", "evangelina", "ferdinand", "gwendolyn"];
    let chats = team_on(&Machine::loopback(), names);
    let [ann, .., last] = &chats;
    ask_until(ann, "/team members acme", "team_members", |list| {
        let members = list["members"].as_array().unwrap();
        names.iter().all(|name| members.iter().any(|member| member["nick"] == *name))
    });
    let list = format!("dm/{}", names[1..].join(","));
    let group = room_in(&run(ann.launch(), &["send", &list, "lunch for eight?"]));
    wait_line(last.launch(), &group, "lunch for eight?");

    // A second window reaches the node through its socket.
    let typed = format!("/msg {} at noon\n/join {list}\nin the garden\n", names[1..].join(","));
    let second_window = ann.launch().clone().run(typed.as_bytes());
    assert_eq!(second_window.code, Some(0), "{second_window:?}");
    assert_eq!(texts(ann.launch(), &list), ["lunch for eight?", "at noon", "in the garden"]);
    assert_eq!(run(ann.launch(), &["hook", "add", &list, "ci"])[0]["room"], group);
    assert_eq!(run(ann.launch(), &["hook", "remove", &list, "ci"])[0]["room"], group);
    let refusal = run_plain(ann.launch(), &["send", &format!("{list},nobody"), "hi"], "", 8);
    assert_has(&refusal, "none is called nobody");
}

#[test]
#[ignore = "slow"]
fn group_message_is_used_again_and_keeps_its_members() {
    let [ann, bob, cyd, dan] = team_on(&Machine::loopback(), ["ann", "bob", "cyd", "dan"]);
    let group = room_in(&run(ann.launch(), &["send", "@bob,@cyd", "lunch for three?"]));
    for member in [&bob, &cyd] {
        wait_members(member, &group, &[&ann, &bob, &cyd]);
    }
    assert_eq!(bob.ask("/team", "teams")["teams"][0]["titles"][&group], "ann, cyd");
    bob.send("/msg cyd,ann at noon");
    bob.send("/msg cyd, ann or earlier");
    // This list is longer than the name of a room can be.
    bob.send(&format!("/msg cyd,{} or later", ann.author()));
    post(cyd.launch(), "dm/ann,bob", "at one");
    for text in ["at noon", "or earlier", "or later", "at one"] {
        wait_line(ann.launch(), &group, text);
    }

    assert_refused(bob.launch(), &["invite", &group, "dan"], "stay the same");
    assert_refused(bob.launch(), &["remove", &group, "cyd", "--yes"], "stay the same");
    assert_refused(bob.launch(), &["send", "@ann,@bob", "only two"], "at least two others");
    for near_miss in ["bob,cyd", "@bob,"] {
        decline(ann.launch(), &["send", near_miss, "by mistake"], "send it anyway?");
    }
    let forgetting = attempt(ann.launch(), &["forget", "dm/bob,dan", "--yes"]);
    assert_has(&forgetting.stderr.concat(), "you have no group message");
    assert_eq!(texts(ann.launch(), "dm/bob,cyd"), texts(ann.launch(), &group));
    assert_eq!(texts(ann.launch(), "dm/bob, cyd"), texts(ann.launch(), &group));
    assert_has(&attempt(ann.launch(), &["send", "dm/bob,", "cyd", "hi"]).stderr.concat(), "without spaces");
    let larger = room_in(&run(ann.launch(), &["send", "@bob,@cyd,@dan", "lunch for four?"]));
    assert_ne!(larger, group);
    wait_line(dan.launch(), &larger, "lunch for four?");
    assert_never_learned(ann.launch(), dan.launch(), &group, "lunch for three?");

    ann.send("/msg bob cyd is late");
    wait_line(bob.launch(), "dm/ann", "cyd is late");
    assert_reachable(ann.launch(), &cyd);
    assert_withheld(bob.launch(), cyd.launch(), "is late");

    dan.send(&format!("/join {larger}"));
    dan.send("/nick Cyd Lopez");
    ann.send(&format!("/join {larger}"));
    ask_until(&ann, "/who", "members", |list| list.to_string().contains("Cyd Lopez"));
    // Names are looked up in what is on disk, and `/who` lists them a moment earlier.
    settle(&[&ann, &dan]);
    ann.send("/msg bob,cyd lopez the salary");
    ann.wait_for("the refusal", PATIENCE, |event| event["code"] == "ambiguous-person");
    assert!(!is_on_disk(ann.launch(), "the salary"));

    run(ann.launch(), &["team", "remove", "acme", "bob", "--yes"]);
    assert_eq!(texts(ann.launch(), "dm/bob,cyd"), texts(ann.launch(), &group));
    assert_has(&attempt(ann.launch(), &["send", "dm/bob,cyd", "hi"]).stderr.concat(), "no longer in the team");
    ask_until(&bob, "/team", "teams", |list| list["teams"][0]["role"].is_null());
    wait_line(bob.launch(), "dm/ann,cyd", "at noon");
}

#[test]
#[ignore = "slow"]
fn first_command_after_a_break_reaches_a_member_who_has_returned_meanwhile() {
    let [ann, bob, mut cyd] = team_on(&Machine::loopback(), ["ann", "bob", "cyd"]);
    let earlier = room_in(&run(cyd.launch(), &["send", "dm/ann,bob", "lunch?"]));
    wait_line(bob.launch(), &earlier, "lunch?");
    cyd.stop();
    run(ann.launch(), &["team", "remove", "acme", "bob", "--yes"]);
    ask_until(&bob, "/team", "teams", |list| list["teams"][0]["role"].is_null());
    accept(&bob, &invite(&ann));
    post(bob.launch(), "acme/general", "I am back");
    wait_line(ann.launch(), "acme/general", "I am back");

    let group = room_in(&run(&patient(cyd.launch()), &["send", "dm/ann,bob", "coffee?"]));
    assert_ne!(group, earlier);
    cyd.restart();
    wait_line(bob.launch(), &group, "coffee?");
}

#[test]
#[ignore = "slow"]
fn groups_begun_apart_name_each_other() {
    let [mut ann, mut bob, mut cyd] = team_on(&Machine::loopback(), ["ann", "bob", "cyd"]);
    let begin = |writer: &Chat, names: &str| room_in(&run(writer.launch(), &["send", names, "lunch?", "--linger=0"]));
    bob.stop();
    cyd.stop();
    let first = begin(&ann, "dm/bob,cyd");
    ann.stop();
    cyd.restart();
    let second = begin(&cyd, "dm/ann,bob");
    ann.restart();
    wait_members(&ann, &second, &[&ann, &bob, &cyd]);

    let history = |room: &str| run_plain(ann.launch(), &["history", room], "", 0);
    assert_has(&history("dm/bob,cyd"), &format!("`distchat history {second}`"));
    assert_has(&history(&second), &format!("`distchat history {first}`"));
}

#[test]
#[ignore = "slow"]
fn new_room_without_a_member_begins_empty_and_the_old_one_stays() {
    let [ann, bob, cyd] = team_on(&Machine::loopback(), ["ann", "bob", "cyd"]);
    let old = room_in(&run(ann.launch(), &["team", "room", "acme/deal", "--private", "--keep", "30d"]));
    run(ann.launch(), &["invite", &old, "bob", "cyd"]);
    post(ann.launch(), &old, "for all three");

    let removal = attempt(ann.launch(), &["remove", &old, "cyd", "--yes"]);
    assert_has(&removal.stderr.concat(), "cyd can still read");
    let new = room_in(&objects(&removal));
    assert_ne!(new, old);
    post(ann.launch(), &new, "for the two of us");
    wait_line(bob.launch(), &new, "for the two of us");
    assert_eq!(texts(bob.launch(), &new), ["for the two of us"]);
    wait_members(&bob, &new, &[&ann, &bob]);
    wait_line(bob.launch(), "acme/deal-without-cyd", "for the two of us");
    let name = full_name(ann.launch(), &new);
    assert_eq!(name.label(), "deal");
    assert_eq!(name.lifetime(), Some("30d".parse().unwrap()));
    assert_refused(ann.launch(), &["history", "acme/deal"], "`acme/deal-without-cyd` (ann, bob)");
    assert_refused(ann.launch(), &["history", "acme/deal-with-bob"], "`acme/deal-with-cyd` (ann, bob, cyd)");
    assert_eq!(texts(ann.launch(), "acme/deal-with-cyd")[0], "for all three");

    post(ann.launch(), &old, "still for three");
    wait_line(cyd.launch(), &old, "still for three");
    assert_never_learned(ann.launch(), cyd.launch(), &new, "for the two of us");

    // Their conversation has only carried the invitation.
    run(ann.launch(), &["team", "remove", "acme", "cyd", "--yes"]);
    assert_eq!(ann.ask("/inbox", "inbox")["requests"], 0);
}

#[test]
#[ignore = "slow"]
fn neither_a_refused_command_nor_a_short_name_gives_the_room_away() {
    let [ann, bob, dan] = team_on(&Machine::loopback(), ["ann", "bob", "dan"]);
    let ann = ann.launch();
    let room = create_room(ann, "acme/deal", &[]);
    run(ann, &["invite", "acme/deal", "bob"]);
    assert_refused(ann, &["send", "acme/deal", "from a script"], &room);
    assert_eq!(type_command(ann, &["send", "acme/deal", "from a person"]).wait_exit(), Some(0));
    wait_line(bob.launch(), "acme/deal", "from a person");
    type_command(ann, &["team"]).wait_text("acme/deal (private: ann, bob)");
    type_command(ann, &["search", "person"]).wait_text("acme/deal [");

    assert_refused(ann, &["invite", &room], "names of the colleagues");
    assert_refused(ann, &["move", &room, "other", "--yes"], "cannot be moved");
    assert_refused(ann, &["via", &room, "off"], "team via");
    assert_refused(ann, &["team", "archive", &room], "cannot be archived");
    assert_refused(ann, &["team", "room", "acme/all", "--from", &room, "--yes"], "its history stays there");
    assert_refused(ann, &["team", "create", "other", "--from", &room, "--yes"], "its history stays there");
    assert_refused(ann, &["team", "room", "acme/deal", "--private"], "already have");
    assert_refused(ann, &["team", "room", "acme/dm-group", "--private"], "reserved");
    assert_has(&run_plain(ann, &["invite", &room, "dan", "nobody"], "", 8), "nobody was added");

    // Dan cannot know that the name is in use.
    assert_eq!(dan.ask("/team room acme/deal", "joined")["room"], "acme/deal");
    dan.say("an open deal");
    wait_line(ann, "acme/deal", "an open deal");
    let unanswered = ["acme/deal", "deal"].map(|name| type_command(ann, &["send", name, "by mistake"]));
    for mut terminal in unanswered {
        terminal.wait_text("so nothing is sent");
        assert_eq!(terminal.wait_exit(), Some(2));
    }
    assert!(!is_on_disk(ann, "by mistake"));
    decline(ann, &["team", "rename", "acme/deal", "A secret title"], "rename the open room?");
    assert!(!is_on_disk(ann, "A secret title"));
    assert_has(&run_plain(ann, &["send", "acme/deal", "by mistake"], "", 2), "the whole team can read");
    run(ann, &["send", "acme/deal", "on purpose", "--yes"]);
    wait_line(dan.launch(), "acme/deal", "on purpose");

    assert_eq!(texts(ann, "acme/deal"), ["an open deal", "on purpose"]);
    assert_eq!(texts(ann, &room), ["from a person"]);
    assert_never_learned(ann, dan.launch(), &room, "from a person");
}

#[test]
#[ignore = "slow"]
fn room_beyond_the_limit_is_refused_and_an_invitation_waits_for_a_place() {
    let [ann, bob] = team_on(&Machine::loopback(), ["ann", "bob"]);
    let first = create_room(bob.launch(), "acme/first", &[]);
    for number in 2..=200 {
        bob.ask(&format!("/team room acme/own{number} --private"), "joined");
    }
    assert_refused(bob.launch(), &["team", "room", "acme/more", "--private"], "200 private rooms");

    let room = create_room(ann.launch(), "acme/deal", &["bob"]);
    post(ann.launch(), &room, "worth the wait");
    ask_until(&bob, "/contacts", "contacts", |list| {
        list["invitations"][0]["obstacle"].as_str().is_some_and(|why| why.contains("200 private rooms"))
    });
    assert_withheld(ann.launch(), bob.launch(), "worth the wait");

    leave(&bob, &first);
    wait_line(bob.launch(), &room, "worth the wait");
}

#[test]
#[ignore = "slow"]
fn leaving_with_the_only_copy_names_the_way_to_deliver_it() {
    let [mut ann, mut bob] = team_on(&Machine::loopback(), ["ann", "bob"]);
    bob.stop();
    let room = create_room(ann.launch(), "acme/deal", &[]);
    post(ann.launch(), &room, "over to you");
    ann.send(&format!("/join {room}"));
    ann.ask("/invite bob", "invitation_sent");
    // The node forgets its receipts here.
    ann.restart();
    run(ann.launch(), &["send", &room, "still there?"]);
    let printed = run_plain(ann.launch(), &[], &format!("/leave {room}\n"), 0);
    assert_has(&printed, "may lack your last messages");
    assert_has(&printed, &format!("/join {room}"));

    ann.send(&format!("/join {room}"));
    bob.restart();
    wait_line(bob.launch(), &room, "over to you");
}
