//! What the other members see of a removal, and how they follow it.

use distchat_tests::{
    Browser, Chat, Key, Launch, Machine, PATIENCE,
    helpers::{
        chats::pair,
        command::{assert_refused, attempt, author, offline, patient, run, texts},
        page::Server,
        private::{invitation, invitation_to, members, private_room},
        screen::{SIZE, enter, line_mode, sit, wait_gone, wait_typed},
        wait::{ask_until, eventually, greet, room_of, wait_event},
    },
    is, is_message, skip,
};
use serde_json::{Value, json};

pub(super) fn nicks(persons: &Value) -> Vec<&str> {
    let mut nicks: Vec<&str> =
        persons.as_array().unwrap().iter().map(|person| person["nick"].as_str().unwrap()).collect();
    nicks.sort_unstable();
    nicks
}

/// Checks that the removed member has all of the old room, and that this text is not in it.
#[track_caller]
fn assert_unread(removed: &Chat, writer: &Chat, text: &str) {
    let old = run(writer.launch(), &["history", "p/team-old", "--sync"]).len();
    ask_until(removed, "/history", "history", |history| history["messages"].as_array().unwrap().len() >= old);
    assert!(!removed.events().iter().any(|event| is_message(event, text)), "{}", removed.report());
}

#[test]
#[ignore = "slow"]
fn printed_invitation_takes_over_the_alias_without_a_network() {
    let machine = Machine::loopback();
    let [ann, mut bob, mut dan, eve, _fay] = members(&machine, ["ann", "bob", "dan", "eve", "fay"]);
    for chat in [&mut bob, &mut dan] {
        chat.stop();
    }
    ann.ask("/remove eve yes", "moved");
    let skipped = invitation(ann.launch());
    ann.ask("/remove fay yes", "moved");
    let newest = invitation(ann.launch());

    let accept = |text: &str| offline(&bob).options(["accept"]).run(text.as_bytes()).stdout.concat();
    assert!(accept(&newest).contains(r#""room":"p/team""#));
    assert!(accept(&skipped).contains("p/team-old"), "an older room takes over nothing");
    assert_eq!(offline(&dan).room(&newest).run(b"by the option\n").code, Some(0));
    for (chat, text) in [(&mut bob, "from bob"), (&mut dan, "from dan")] {
        run(&offline(chat), &["send", "p/team", text]);
        chat.restart();
        assert_eq!(room_of(&ann, text), "p/team");
        assert_unread(&eve, chat, text);
    }
    assert_eq!(room_of(&ann, "by the option"), "p/team");
}

#[test]
#[ignore = "slow"]
fn sent_invitation_takes_over_the_alias_and_the_invited_move_along() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    let dan = machine.chat("dan").start();
    let fay = author(&machine.chat("fay"));
    ann.ask(&format!("/invite {}", dan.author()), "invitation_sent");
    ann.ask(&format!("/invite {fay}"), "invitation_sent");
    let moved = ann.ask(&format!("/remove eve bob {fay} yes"), "moved");
    assert_eq!(
        moved["members"].as_array().unwrap().iter().map(|member| &member["author"]).collect::<Vec<_>>(),
        [&dan.author()]
    );

    assert_eq!(wait_event(&bob, "moved_on")["invited"], false);
    ann.ask("/invite bob", "invitation_sent");
    assert_eq!(wait_event(&bob, "invited")["replaces"], "p/team");
    assert_eq!(bob.ask("/accept", "joined")["room"], "p/team");
    bob.say("let in after all");
    assert_eq!(room_of(&ann, "let in after all"), "p/team");
    assert_unread(&eve, &bob, "let in after all");
}

#[test]
#[ignore = "slow"]
fn script_is_told_of_a_move_until_it_is_dismissed() {
    let machine = Machine::loopback();
    let [ann, mut bob, _eve] = members(&machine, ["ann", "bob", "eve"]);
    ann.ask("/remove eve yes", "moved");
    assert_eq!(nicks(&wait_event(&bob, "moved_on")["left_out"]), ["eve"]);
    assert_eq!(bob.ask("a script goes on", "error")["code"], "wrong-reader");
    assert!(!texts(bob.launch(), "p/team").concat().contains("moved on"), "a move is no line");

    bob.stop();
    let send = || offline(&bob).options(["send", "p/team", "hello"]).run(b"");
    let refused = send();
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.stderr.concat().contains("removed eve"), "{refused:?}");
    run(&offline(&bob), &["dismiss", "p/team"]);
    let sent = send();
    assert_eq!(sent.code, Some(0), "{sent:?}");
    assert!(!sent.stderr.concat().contains("eve"));
}

#[test]
#[ignore = "slow"]
fn backup_from_before_an_own_removal_refuses_the_old_room_and_then_follows() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    let backup = machine.directory().join("ann.backup").display().to_string();
    run(&machine.chat("ann"), &["backup", &backup]);
    ann.ask("/remove eve yes", "moved");
    wait_event(&bob, "invited");
    wait_event(&eve, "moved_on");
    let successor = invitation(ann.launch());
    for chat in [&mut ann, &mut bob] {
        chat.stop();
    }
    std::fs::remove_dir_all(ann.launch().profile_dir()).unwrap();
    run(&machine.chat("ann"), &["restore", &backup]);
    run(&machine.chat("ann"), &["tail", "p/team", "--sync"]);
    let told = offline(&ann).options(["send", "p/team", "hello"]).run(b"");
    assert_ne!(told.code, Some(0), "{told:?}");
    assert!(told.stderr.concat().contains("removed eve"), "{told:?}");

    for chat in [&mut bob, &mut ann] {
        chat.restart();
    }
    ann.send("/msg bob");
    eventually("the own invitation comes back", || invitation(ann.launch()) == successor);
}

#[test]
#[ignore = "slow"]
fn chat_marks_the_old_room_and_asks_before_writing() {
    let machine = Machine::loopback();
    let [ann, mut bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    ann.ask("/remove eve yes", "moved");
    wait_event(&bob, "invited");
    bob.stop();
    let screen = sit(machine.chat("bob").room("p/team"), SIZE);
    screen.wait_text("ann removed eve and made a new room: /accept or /dismiss");
    enter(&screen, "about eve");
    assert!(!screen.wait_text("and do not ask again").contains("go ahead"));
    screen.key(Key::Down);
    screen.key(Key::Enter);
    wait_gone(&screen, "/accept or /dismiss");
    wait_typed(&screen, "about eve");
    screen.key(Key::Enter);
    assert_eq!(room_of(&ann, "about eve"), "p/team");
    assert_unread(&eve, &bob, "about eve");
}

#[test]
#[ignore = "slow"]
fn page_marks_the_old_room_and_asks_before_writing() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    let server = Server::start(machine.chat("bob"), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 800));

    page.run("removal.enterTeamRoom");
    ann.ask("/remove eve yes", "moved");
    page.wait_text_in("#alerts", "ann removed eve and made a new room");
    page.wait_text_in("#inbox", "removed eve");
    page.say("about eve");
    page.click_containing("join the new room of ann");
    page.wait_draft("about eve");
    page.press_in("#text", "Enter");
    assert_eq!(room_of(&ann, "about eve"), "p/team");
    assert_unread(&eve, &bob, "about eve");
}

#[test]
#[ignore = "slow"]
fn line_behind_a_removal_is_not_for_the_removed() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [ann, dan, eve] = members(&machine, ["ann", "dan", "eve"]);
    let screen = sit(machine.chat("ann").room("p/team"), SIZE);
    screen.send_bytes(b"/remove eva yes\rabout eve\r");
    screen.wait_text("you are still in p/team");

    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 800));

    page.run("removal.enterTeamRoom");
    page.say("/remove dan yes");
    page.say("about dan");
    wait_event(&ann, "replaced");
    assert_unread(&dan, &ann, "about dan");
    assert_unread(&eve, &ann, "about eve");
}

#[test]
fn unrelated_room_with_the_same_label_is_pointed_out() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    let bob = machine.chat("bob").options(["--linger", "0"]);
    for launch in [&ann, &bob] {
        run(launch, &["private", "team"]);
    }
    let accepted = bob.options(["accept"]).run(invitation(&ann).as_bytes());
    assert!(accepted.stderr.concat().contains("p/team-2 is not p/team"), "{accepted:?}");
}

#[test]
#[ignore = "slow"]
fn remove_catches_up_first_or_says_that_it_could_not() {
    let machine = Machine::loopback();
    let [mut ann, _eve] = members(&machine, ["ann", "eve"]);
    let printed = invitation(ann.launch());
    ann.stop();
    let bob = machine.chat("bob").start();
    bob.ask(&format!("/accept {printed}"), "joined");

    let alone = offline(&ann).options(["remove", "p/team", "eve"]).run(b"n\n");
    assert!(alone.stderr.concat().contains("p/team could not catch up"), "{alone:?}");
    let moved = run(ann.launch(), &["remove", "p/team", "eve", "--yes", "--linger", "30"]);
    assert_eq!(nicks(&moved[0]["members"]), ["bob"]);
    assert_eq!(wait_event(&bob, "invited")["replaces"], "p/team");
}

/// The same profile, where it looks for others in vain.
fn unheard(chat: &Chat) -> Launch {
    let run_dir = chat.launch().profile_dir().with_extension("alone");
    chat.launch().clone().options(["--linger", "0.1", "--run-dir"]).options([run_dir])
}

#[test]
#[ignore = "slow"]
fn remove_and_move_say_if_the_invitations_have_not_left_the_computer() {
    const WAITS: &str = "it has not reached bob";
    let machine = Machine::loopback();
    let [mut ann, bob, _cem, _eve] = members(&machine, ["ann", "bob", "cem", "eve"]);
    ann.stop();
    let delivered = attempt(&patient(ann.launch()), &["remove", "p/team", "eve", "--yes"]);
    assert_eq!(delivered.code, Some(0), "{delivered:?}");
    assert!(!delivered.stderr.concat().contains("has not reached"), "{delivered:?}");
    wait_event(&bob, "invited");

    for command in [["remove", "p/team", "cem", "--yes"], ["move", "p/team", "team", "--yes"]] {
        let waiting = attempt(&unheard(&ann), &command);
        assert_eq!(waiting.code, Some(7), "{waiting:?}");
        assert!(waiting.stderr.concat().contains(WAITS), "{waiting:?}");
    }
}

#[test]
#[ignore = "slow"]
fn accept_names_the_removed_person_in_a_competing_room() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    ann.ask("/remove eve yes", "moved");
    eve.ask("/remove ann yes", "moved");
    wait_invitations(&bob, 2);

    let listed = attempt(bob.launch(), &["contacts"]);
    assert!(listed.stderr.iter().any(|line| line.contains("ann") && line.contains("removed eve")), "{listed:?}");

    let followed = attempt(bob.launch(), &["accept", "ann"]);
    let said = followed.stderr.concat();
    assert!(said.contains("still waiting: eve"), "{followed:?}");
    assert!(said.contains("who was removed from p/team"), "{followed:?}");
    assert!(!said.contains("can read the new p/team"), "{followed:?}");

    let switched = attempt(bob.launch(), &["accept", "eve"]);
    assert_warns_of_eve(&switched.stderr);
}

/// Ann removes Eve, and Bob follows. Then Eve invites him to a rival without Ann.
fn with_rival_of_the_removed(machine: &Machine) -> [Chat; 3] {
    let [ann, bob, eve] = members(machine, ["ann", "bob", "eve"]);
    make_rival(&ann, &bob, &eve);
    [ann, bob, eve]
}

fn make_rival(ann: &Chat, bob: &Chat, eve: &Chat) {
    ann.ask("/remove eve yes", "moved");
    wait_event(bob, "invited");
    bob.ask("/accept", "joined");
    eve.ask("/remove ann yes", "moved");
    bob.wait_for("eve's invitation", PATIENCE, |event| is(event, "invited") && event["from"]["nick"] == "eve");
}

#[test]
#[ignore = "slow"]
fn dismissed_room_of_the_removed_is_neither_offered_nor_accepted_unseen() {
    let machine = Machine::loopback();
    let [_ann, bob, _eve] = with_rival_of_the_removed(&machine);
    bob.ask("/dismiss", "dismissed");

    let created = attempt(bob.launch(), &["private", "chess"]);
    assert_eq!(created.code, Some(0), "{created:?}");
    assert!(!created.stderr.concat().contains("still waiting"), "{created:?}");
    assert_refused(bob.launch(), &["accept", "--all"], "no invitation can be accepted unseen");

    let switched = attempt(bob.launch(), &["accept", "p/team"]);
    assert_warns_of_eve(&switched.stderr);
}

#[test]
#[ignore = "slow"]
fn second_invitation_to_the_room_of_the_removed_is_treated_like_the_first() {
    // After two moves, the name of eve's room passes for that of a successor of bob's.
    for moves_of_eve in 1..=2 {
        let machine = Machine::loopback();
        let [ann, bob, cyd, eve] = members(&machine, ["ann", "bob", "cyd", "eve"]);
        ann.ask("/remove eve yes", "moved");
        wait_event(&bob, "invited");
        bob.ask("/accept", "joined");
        eve.ask("/remove ann yes", "moved");
        if moves_of_eve == 2 {
            run(eve.launch(), &["move", "p/team", "team", "--yes"]);
        }
        wait_invitations(&bob, moves_of_eve);
        run(cyd.launch(), &["accept", &invitation(eve.launch())]);
        run(cyd.launch(), &["invite", "p/team", &author(bob.launch())]);
        wait_invitations(&bob, moves_of_eve + 1);

        assert_refused(bob.launch(), &["accept", "--all"], "no invitation can be accepted unseen");
        let switched = attempt(bob.launch(), &["accept", "cyd"]);
        assert_warns_of_eve(&switched.stderr);
    }
}

#[test]
#[ignore = "slow"]
fn invitation_of_the_removed_marks_a_rival_also_if_it_is_not_the_first() {
    let machine = Machine::loopback();
    let [ann, bob, cyd, eve] = members(&machine, ["ann", "bob", "cyd", "eve"]);
    ann.ask("/remove eve yes", "moved");
    wait_event(&bob, "invited");
    bob.ask("/accept", "joined");
    eve.ask("/remove ann yes", "moved");
    wait_invitations(&bob, 1);
    // So eve does not invite bob to her second room at once.
    eve.ask("/remove bob yes", "moved");
    run(cyd.launch(), &["accept", &invitation(eve.launch())]);
    run(cyd.launch(), &["invite", "p/team", &author(bob.launch())]);
    wait_invitations(&bob, 2);
    run(eve.launch(), &["invite", "p/team", &author(bob.launch())]);
    wait_invitations(&bob, 3);

    assert_refused(bob.launch(), &["accept", "--all"], "no invitation can be accepted unseen");
    run(bob.launch(), &["block", &author(eve.launch())]);
    assert_refused(bob.launch(), &["accept", "--all"], "no invitation can be accepted unseen");
    let switched = attempt(bob.launch(), &["accept", "cyd"]);
    assert_warns_of_eve(&switched.stderr);
}

#[test]
#[ignore = "slow"]
fn accept_all_does_not_choose_between_mutual_removals_by_a_third_members_invitation() {
    for moves_of_eve in 1..=2 {
        let machine = Machine::loopback();
        let [ann, bob, cyd, eve] = members(&machine, ["ann", "bob", "cyd", "eve"]);
        ann.ask("/remove eve yes", "moved");
        eve.ask("/remove ann yes", "moved");
        wait_invitations(&bob, 2);
        if moves_of_eve == 2 {
            eve.ask("/remove bob yes", "moved");
        }
        run(cyd.launch(), &["accept", &invitation(eve.launch())]);
        run(cyd.launch(), &["invite", "p/team", &author(bob.launch())]);
        wait_invitations(&bob, 3);

        assert_refused(bob.launch(), &["accept", "--all"], "no invitation can be accepted unseen");
    }
}

#[test]
#[ignore = "slow"]
fn accept_follows_dismissed_removals_into_the_newest_room() {
    for which in ["p/team", "--all"] {
        let machine = Machine::loopback();
        let [ann, bob, _dan, _eve] = members(&machine, ["ann", "bob", "dan", "eve"]);
        ann.ask("/remove eve yes", "moved");
        ann.ask("/remove dan yes", "moved");
        wait_invitations(&bob, 2);
        bob.ask("/dismiss", "dismissed");

        run(bob.launch(), &["accept", which]);
        assert_eq!(invitation(bob.launch()), invitation(ann.launch()), "accept {which}");
    }
}

fn wait_invitations(chat: &Chat, count: usize) {
    ask_until(chat, "/contacts", "contacts", |answer| answer["invitations"].as_array().unwrap().len() == count);
}

#[track_caller]
fn assert_warns_of_eve(stderr: &[String]) {
    let warning = stderr.iter().find(|line| line.contains("can read the new p/team"));
    assert!(warning.is_some_and(|line| line.contains("eve")), "{stderr:?}");
}

#[test]
#[ignore = "slow"]
fn carried_message_does_not_hide_that_a_later_invitation_waits() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, _eve] = members(&machine, ["ann", "bob", "eve"]);
    bob.stop();
    ann.stop();
    let sent = run(&ann.launch().clone().options(["--linger", "6"]), &["send", "dm/bob", "earlier"]);
    assert!(sent.iter().any(|event| is(event, "carried")), "{sent:?}");

    let removed = attempt(&unheard(&ann), &["remove", "p/team", "eve", "--yes"]);
    assert!(removed.stderr.concat().contains("it has not reached bob yet"), "{removed:?}");
}

#[test]
#[ignore = "slow"]
fn rival_removals_are_told_and_end_in_one_room() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, cem, mut dan, mut eve] = members(&machine, ["ann", "bob", "cem", "dan", "eve"]);
    for chat in [&mut ann, &mut bob, &mut dan, &mut eve] {
        chat.stop();
    }
    run(&offline(&ann), &["remove", "p/team", "eve", "--yes"]);
    run(&offline(&bob), &["remove", "p/team", "dan", "--yes"]);
    bob.restart();
    wait_event(&cem, "invited");
    cem.ask("/accept bob", "joined");
    ann.restart();

    let told = |chat: &Chat| {
        wait_event(chat, "invited");
        let told = wait_event(chat, "moved_on");
        json!([told["rival"], told["earlier"], nicks(&told["left_out"]), nicks(&told["kept"])])
    };
    assert_eq!(told(&ann), json!([true, false, ["dan"], ["eve"]]));
    assert_eq!(told(&bob), json!([true, true, ["eve"], ["dan"]]));
    assert_eq!(bob.ask("/accept ann", "joined")["room"], "p/team");
    cem.wait_for("ann's invitation", PATIENCE, |event| is(event, "invited") && event["from"]["nick"] == "ann");
    assert_eq!(cem.ask("/accept ann", "joined")["room"], "p/team");
    for (chat, text) in [(&bob, "bob is here"), (&cem, "cem is here")] {
        chat.say(text);
        assert_eq!(room_of(&ann, text), "p/team");
    }
    for chat in [&ann, &bob, &cem] {
        let sent = chat.launch().clone().without_rooms().options(["send", "p/team", "together"]).run(b"");
        assert!(!sent.stderr.concat().contains("dismiss"), "{sent:?}");
    }
    assert_eq!(ann.ask("/contacts", "contacts")["invitations"], json!([]));
}

#[test]
#[ignore = "slow"]
fn room_of_the_removed_is_not_entered_by_habit_and_can_be_left_again() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = with_rival_of_the_removed(&machine);
    for habit in ["/accept", "/accept p/team", "/accept team"] {
        let screen = sit(machine.chat("bob").room("p/team"), SIZE);
        screen.wait_text("eve made another new room without ann, with eve: /dismiss");
        enter(&screen, habit);
        screen.wait_text("who was removed from p/team");
        screen.wait_text("join the new room of eve");
        assert_eq!(invitation(bob.launch()), invitation(ann.launch()), "after {habit}");
    }

    for is_printed in [true, false] {
        bob.ask(&format!("/accept {}", invitation(eve.launch())), "joined");
        let mark = bob.mark();
        if is_printed {
            assert_eq!(bob.ask(&format!("/accept {}", invitation(ann.launch())), "joined")["room"], "p/team");
        } else {
            ann.ask("/invite bob", "invitation_sent");
            bob.wait_from(mark, "the invitation back", PATIENCE, |event| is(event, "invited"));
            assert_eq!(bob.ask("/accept ann", "joined")["room"], "p/team");
        }
        bob.say(&format!("back {is_printed}"));
        assert_eq!(room_of(&ann, &format!("back {is_printed}")), "p/team");
    }
    let sent = ann.launch().clone().without_rooms().options(["send", "p/team", "together"]).run(b"");
    assert!(!sent.stderr.concat().contains("bob"), "{sent:?}");
}

#[test]
#[ignore = "slow"]
fn accept_by_label_asks_about_the_rival_of_a_numbered_alias() {
    let machine = Machine::loopback();
    private_room(&machine.chat("bob"), "team");
    let [ann, eve] = members(&machine, ["ann", "eve"]);
    let bob = machine.chat("bob").room("bob").start();
    let joined = bob.ask(&format!("/accept {}", invitation(ann.launch())), "joined");
    assert_eq!(joined["room"], "p/team-2");
    greet(&[&ann, &bob, &eve]);
    make_rival(&ann, &bob, &eve);

    let screen = sit(machine.chat("bob").room("general"), SIZE);
    enter(&screen, "/accept team");
    screen.wait_text("who was removed from p/team-2");
}

#[test]
#[ignore = "slow"]
fn line_behind_a_refused_accept_is_not_posted_in_the_current_room() {
    let machine = Machine::loopback();
    let [_ann, bob, _eve] = with_rival_of_the_removed(&machine);
    let chat = line_mode(machine.chat("bob").room("general"));
    enter(&chat, "/accept");
    enter(&chat, "for the team only");
    chat.wait_text("line 2 was not sent");
    assert_eq!(texts(bob.launch(), "general"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn bare_accept_in_a_moved_room_does_not_ask_about_another_rooms_rival() {
    let machine = Machine::loopback();
    let [ann, bob, _eve] = with_rival_of_the_removed(&machine);
    run(bob.launch(), &["accept", &private_room(ann.launch(), "plans")]);
    run(ann.launch(), &["invite", "p/plans", &author(bob.launch())]);
    run(ann.launch(), &["move", "p/plans", "plans", "--yes"]);
    wait_invitations(&bob, 2);

    let screen = sit(machine.chat("bob").room("p/plans"), SIZE);
    screen.wait_text("/accept or /dismiss");
    enter(&screen, "/accept");
    wait_invitations(&bob, 1);
    assert_eq!(invitation_to(bob.launch(), "p/plans"), invitation_to(ann.launch(), "p/plans"));
    assert_eq!(invitation(bob.launch()), invitation(ann.launch()));
}

#[test]
#[ignore = "slow"]
fn page_shares_no_key_and_no_file_behind_an_unseen_move() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [ann, bob, _eve] = members(&machine, ["ann", "bob", "eve"]);
    let server = Server::start(machine.chat("bob"), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 800));

    page.run("removal.enterTeamRoom");
    for file in ["key", "account.cbor"] {
        let path = bob.launch().profile_dir().join(file);
        page.pick_files(&[&path]);
        page.click("Share");
        page.run("removal.waitForRefusalOfProfileFile");
        page.click("Cancel");
    }
    page.run("removal.pickPlan");
    ann.ask("/remove eve yes", "moved");
    wait_event(&bob, "moved_on");
    page.click("Share");
    page.wait_text_in("dialog", "removed eve");
    assert!(!texts(bob.launch(), "p/team").iter().any(|text| text.starts_with("[file]")));
}

#[test]
#[ignore = "slow"]
fn envelope_opens_no_room_that_was_left() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    bob.stop();
    ann.send("/leave general");
    ann.wait_for("the room to be left", PATIENCE, |event| is(event, "room") && event["state"] == "left");
    ann.stop();
    let stored = || {
        let rooms = run(&offline(&ann), &["rooms"]);
        rooms[0]["rooms"].as_array().unwrap().iter().find(|room| room["room"] == "general").unwrap()["messages"].clone()
    };
    let send = || attempt(&machine.chat("ann").options(["--linger", "1"]), &["send", "dm/bob", "hello"]);
    let before = stored();
    // Reading a room does not join it.
    texts(&offline(&ann), "general");
    assert_eq!(send().code, Some(7));
    assert_eq!(stored(), before);

    assert_eq!(offline(&ann).room("general").options(["--no-envelopes"]).run(b"").code, Some(0));
    send();
    assert_ne!(stored(), before, "a room that was only closed carries envelopes");
}
