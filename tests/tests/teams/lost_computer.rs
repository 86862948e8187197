//! A laptop is stolen. All work at home, and meet only through the relay.

use distchat_tests::{
    Browser, Key, Launch, Machine, Terminal,
    helpers::{
        command::{
            assert_has, assert_refused, attempt, author, find_line, first_of_kind, patient, run, run_plain, string_of,
        },
        devices::link,
        disk::is_on_disk,
        page::{DESKTOP, Server, assert_accessible},
        relay::{LocalRelay, remote},
        screen::{answer, enter, sit, stop, wait_posted},
        team::{GENERAL, create_remote_team, create_room, fetch},
        wait::eventually,
    },
    skip,
};

use super::{joining_by_mail::leave_request, members};

struct Team {
    _relay: LocalRelay,
    ann: Launch,
    /// Bob's desktop.
    bob: Launch,
    stolen: Launch,
    cyd: Launch,
    dan: Launch,
}

/// Everybody has exchanged a direct message with Bob.
fn team() -> Team {
    let relay = LocalRelay::start();
    let bobs_home = Machine::loopback();
    let bob = patient(&bobs_home.chat("bob").nick("bob"));
    let stolen = patient(&bobs_home.chat("laptop"));
    let [ann, cyd, dan] = ["ann", "cyd", "dan"].map(|name| patient(&remote(name)));
    create_remote_team(&relay.address, &ann, &[&bob, &cyd, &dan]);
    link(&bob, &stolen);
    for colleague in [&ann, &cyd, &dan] {
        run(colleague, &["send", "dm/bob", "before the theft"]);
    }
    fetch(&bob, GENERAL);
    Team { _relay: relay, ann, bob, stolen, cyd, dan }
}

/// Runs `retire` on Bob's desktop, and returns the words of the command that it names for an admin.
fn retire(bob: &Launch) -> Vec<String> {
    let said = run_plain(bob, &["retire", "--yes", "--since", "1h", "--linger", "3"], "", 0);
    let advice = said.split('`').find(|part| part.starts_with("distchat team replace"));
    advice.expect(&said).split(' ').skip(1).map(str::to_owned).collect()
}

fn follow_advice(admin: &Launch, advice: &[String]) {
    let mut command: Vec<&str> = advice.iter().map(String::as_str).collect();
    command.push("--yes");
    run(admin, &command);
}

#[track_caller]
fn assert_old_key_gets_nothing(team: &Team) {
    let new_key = author(&team.bob);
    // This is the first command on their computers since the new key has joined.
    for colleague in [&team.ann, &team.cyd] {
        let said = run_plain(colleague, &["send", "dm/bob", "for the thief"], "", 1);
        assert_has(&said, "has replaced their key");
        assert_has(&said, &new_key[..8]);
        assert!(!is_on_disk(colleague, "for the thief"));
    }
    run(&team.ann, &["send", GENERAL, "after the theft"]);
    attempt(&team.stolen, &["history", GENERAL, "--sync", "--linger", "2"]);
    assert!(!is_on_disk(&team.stolen, "after the theft"));
    assert!(fetch(&team.bob, GENERAL).contains(&"after the theft".to_owned()));
}

#[test]
#[ignore = "slow"]
fn one_command_each_and_one_question_for_each_contact() {
    let team = team();
    let Team { ann, bob, cyd, dan, .. } = &team;
    let deal = create_room(cyd, "acme/deal", &["bob"]);
    fetch(bob, &deal);

    follow_advice(ann, &retire(bob));
    run(cyd, &["send", &deal, "in private"]);
    assert_eq!(fetch(bob, &deal).last().unwrap(), "in private");
    assert_eq!(members(ann, |_| true), ["ann", "bob", "cyd", "dan"]);
    assert_old_key_gets_nothing(&team);

    let mut shell = Terminal::start_typed(cyd.clone().plain().options(["send", "dm/bob", "from a shell"]), (300, 40));
    shell.wait_text("has bob told you that it is theirs?");
    shell.type_text("y");
    shell.key(Key::Enter);
    assert_eq!(shell.wait_exit(), Some(0));
    run(cyd, &["send", "dm/bob", "without a question"]);
    assert_eq!(fetch(bob, "dm/cyd"), ["from a shell", "without a question"]);

    // Dan may lack older messages that only the others have, which is exit code 7.
    attempt(dan, &["history", GENERAL, "--sync"]);
    let mut chat = sit(dan.clone().room(GENERAL), (200, 30));
    enter(&chat, "/msg bob from a chat");
    answer(&chat, "use the new key");
    wait_posted(&chat, "from a chat");
    stop(&mut chat);
    assert_eq!(fetch(bob, "dm/dan"), ["from a chat"]);
}

#[test]
#[ignore = "slow"]
fn admin_replaces_the_key_and_answers_the_question_on_the_page() {
    if !skip::browser_or_skip() {
        return;
    }
    let team = team();
    retire(&team.bob);
    let server = Server::start(team.ann.clone(), &["--port", "0"]);
    let mut page = Browser::open(&Machine::loopback(), &server.url, DESKTOP);
    page.click_on(".team-name button");
    page.click_text_in("#dialog", "Somebody has lost a computer");
    page.fill_labelled("Whose computer is lost", "bob");
    page.fill_labelled("The new key", &author(&team.bob));
    assert_accessible(&mut page);
    page.click("Replace the key");
    page.click_on("#dialog .answer");
    page.wait_text_in(".results", "with the new key");
    page.press("Escape");
    fetch(&team.bob, GENERAL);

    page.click_on("#rooms [data-id='dm/bob']");
    page.say("from the page");
    page.click_text_in("#dialog .answer", "use the new key");
    // The text waits in the input, and the earlier messages move to an entry of their own.
    page.expect_count("#rooms [data-id^='dm/bob']", 2);
    page.wait_draft("from the page");
    page.click("Send");
    page.wait_line("from the page");
    eventually("the new key gets it", || {
        attempt(&team.bob, &["history", "dm/ann", "--sync"]).stdout.concat().contains("from the page")
    });
    attempt(&team.stolen, &["history", GENERAL, "--sync", "--linger", "2"]);
    assert!(!is_on_disk(&team.stolen, "from the page"));
}

#[test]
#[ignore = "slow"]
fn old_room_still_warns_of_somebody_who_was_left_out_and_has_a_new_key() {
    let team = team();
    let deal = create_room(&team.ann, "acme/deal", &["bob"]);
    fetch(&team.bob, &deal);
    run(&team.ann, &["remove", &deal, "bob", "--yes"]);
    follow_advice(&team.ann, &retire(&team.bob));

    let said = run_plain(&team.ann, &["send", &deal, "by mistake"], "", 0);
    assert_has(&said, "removed bob");
    assert_has(&said, "can still read the old one");
}

#[test]
#[ignore = "slow"]
fn key_that_was_removed_first_is_known_to_be_retired() {
    let team = team();
    run(&team.stolen, &["send", GENERAL, "send me money"]);
    run(&team.ann, &["team", "remove", "acme", "bob", "--yes"]);
    attempt(&team.bob, &["history", GENERAL, "--sync", "--linger", "3"]);
    let advice = retire(&team.bob);
    assert_refused(&team.cyd, &["team", "replace", "acme", "bob", &author(&team.bob), "--yes"], "admin");
    assert_refused(&team.ann, &["team", "replace", "acme", "bob", &author(&team.bob)[..8], "--yes"], "64 digits");
    assert_refused(&team.ann, &["team", "replace", "acme", "bob", &author(&team.cyd), "--yes"], "no new key");
    follow_advice(&team.ann, &advice);
    run(&team.bob, &["send", GENERAL, "I am back"]);
    assert_old_key_gets_nothing(&team);
    assert_eq!(find_line(&team.ann, GENERAL, "send me money").unwrap()["retired"], true);
}

#[test]
#[ignore = "slow"]
fn admin_gets_an_invitation_to_pass_on_to_a_new_key() {
    let team = team();
    run(&team.ann, &["team", "remove", "acme", "bob", "--yes"]);
    retire(&team.bob);
    let unsent = attempt(&team.ann, &["team", "invite", "acme", &author(&team.bob), "--linger", "3"]);
    assert_eq!(unsent.code, Some(7), "{unsent:?}");
    let sent: Vec<_> = unsent.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
    let invitation = string_of(&first_of_kind(&sent, "team_invitation_sent")["invitation"]);

    leave_request(&team.bob, &invitation);
    fetch(&team.ann, GENERAL);
    run(&team.bob, &["send", GENERAL, "I am back"]);
    assert_old_key_gets_nothing(&team);
}

#[test]
#[ignore = "slow"]
fn request_of_an_owners_retired_key_is_not_accepted() {
    let relay = LocalRelay::start();
    let [ann, bob] = ["ann", "bob"].map(|name| patient(&remote(name)));
    create_remote_team(&relay.address, &ann, &[&bob]);
    run(&ann, &["send", "dm/bob", "before the theft"]);
    fetch(&bob, GENERAL);
    run(&ann, &["retire", "--yes"]);
    fetch(&bob, GENERAL);

    let advice = format!("rebind ann {}", &author(&ann)[..8]);
    assert_refused(&bob, &["accept", "ann"], &advice);
    run(&bob, &["history", "dm/ann"]);
    assert_refused(&bob, &["accept", "ann"], &advice);
}
