//! Joining a team by mail. Ann owns `acme`, and only one profile runs at a time.

use distchat_tests::{
    Launch,
    Nat::Symmetric,
    helpers::{
        command::{assert_has, first_of_kind, patient, run, run_plain},
        disk::is_on_disk,
        relay::{LocalRelay, remote},
        team::{GENERAL, create_room, fetch},
        wait::{ask_until, eventually, wait_line},
    },
    skip,
};

// Exit codes.
const REFUSED: i32 = 2;
const WAITING: i32 = 7;

#[track_caller]
pub(super) fn invite(admin: &Launch) -> String {
    let printed = first_of_kind(&run(admin, &["team", "invite", "acme"]), "team_invitation");
    printed["invitation"].as_str().unwrap().to_owned()
}

/// Accepts in a chat, and kills that as soon as the relay has the request.
pub(super) fn leave_request(newcomer: &Launch, invitation: &str) {
    let mut chat = newcomer.clone().start();
    chat.send(&format!("/accept {invitation}"));
    eventually("the relay has the request", || {
        let list = first_of_kind(&run(newcomer, &["team"]), "teams");
        list["teams"][0]["join_progress"] == "at_relay"
    });
    chat.kill9();
}

#[test]
fn newcomer_joins_while_the_admin_is_away() {
    let relay = LocalRelay::start();
    let [ann, bob] = ["ann", "bob"].map(|name| patient(&remote(name)));
    run(&ann, &["team", "create", "acme", "--via", &relay.address]);
    leave_request(&bob, &invite(&ann));
    run(&ann, &["send", GENERAL, "welcome"]);
    assert_eq!(fetch(&bob, GENERAL), ["welcome"]);
}

#[test]
#[ignore = "slow"]
fn newcomer_gets_all_kinds_of_rooms_by_commands_alone() {
    let relay = LocalRelay::start();
    let [ann, bob] = ["ann", "bob"].map(|name| patient(&remote(name)));
    run(&ann, &["team", "create", "acme", "--via", &relay.address]);
    run(&ann, &["send", GENERAL, "under the first key"]);
    // A cancellation changes the mailbox's key.
    run(&ann, &["team", "cancel", "acme", &invite(&ann)]);
    run(&ann, &["team", "room", "acme/brief", "--keep", "1d"]);
    run(&ann, &["send", "acme/brief", "for a day"]);
    let deal = create_room(&ann, "acme/deal", &[]);
    run(&ann, &["send", &deal, "in private"]);

    leave_request(&bob, &invite(&ann));
    run(&ann, &["send", GENERAL, "under the second key"]);
    assert_eq!(fetch(&bob, GENERAL), ["under the first key", "under the second key"]);
    assert_eq!(fetch(&bob, "acme/brief"), ["for a day"]);
    run(&bob, &["send", GENERAL, "thanks"]);
    assert_eq!(fetch(&ann, GENERAL).last().unwrap(), "thanks");

    assert!(!is_on_disk(&bob, "in private"));
    run(&ann, &["invite", &deal, "bob"]);
    assert_eq!(fetch(&bob, &deal), ["in private"]);
}

#[test]
#[ignore = "slow"]
fn joining_survives_kills_and_a_wiped_relay_and_the_removed_can_return() {
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1); 2]) else { return };
    let mut relay = net.relay(&[]);
    let ann = patient(&net.host(0).chat("ann").nick("ann"));
    let bob = patient(&net.host(1).chat("bob").nick("bob"));
    run(&ann, &["team", "create", "acme", "--via", &relay.address]);
    run(&ann, &["send", GENERAL, "welcome"]);
    let invitation = invite(&ann);
    leave_request(&bob, &invitation);

    relay.process.kill9();
    let mut mailbox_files = relay.files();
    mailbox_files.retain(|file| file.file_name().unwrap().to_string_lossy().starts_with("mailbox"));
    assert!(!mailbox_files.is_empty());
    for file in mailbox_files {
        std::fs::remove_file(file).unwrap();
    }
    relay.restart();
    // After this, only a new deposit counts as being at the relay. On a busy machine, the command may end before that.
    run_plain(&bob, &["accept"], &invitation, WAITING);
    leave_request(&bob, &invitation);
    relay.restart();

    let mut member = ann.clone().start();
    ask_until(&member, "/team members acme", "team_members", |list| list["members"].as_array().unwrap().len() == 2);
    member.kill9();
    fetch(&ann, GENERAL);
    relay.restart();
    let mut newcomer = bob.clone().start();
    wait_line(&bob, GENERAL, "welcome");
    newcomer.kill9();

    run(&ann, &["team", "remove", "acme", "bob", "--yes"]);
    run(&ann, &["send", GENERAL, "swordfish"]);
    leave_request(&bob, &invite(&ann));
    assert!(!is_on_disk(&bob, "swordfish"));
    run(&ann, &["team"]);
    run(&bob, &["send", GENERAL, "back"]);
    assert_eq!(fetch(&bob, GENERAL), ["welcome", "swordfish", "back"]);
}

#[test]
#[ignore = "slow"]
fn refusals_come_by_mail_and_a_week_of_silence_is_reported() {
    if !skip::clocks_or_skip() {
        return;
    }
    let relay = LocalRelay::start();
    let ann = patient(&remote("ann"));
    let [bob, dan, eve] = ["bob", "dan", "eve"].map(remote);
    let history = ["history", GENERAL, "--sync"];
    run(&ann, &["team", "create", "acme", "--via", &relay.address]);
    run(&ann, &["send", GENERAL, "swordfish"]);
    let shared = invite(&ann);
    let cancelled = invite(&ann);
    let expiring = invite(&ann);

    leave_request(&bob, &shared);
    leave_request(&dan, &shared);
    leave_request(&eve, &cancelled);
    assert_has(&run_plain(&eve, &history, "", WAITING), "you need not stay online");
    // An admin who comes to cancel lets nobody in, and keeps the other requests for later.
    let open = first_of_kind(&run(&ann, &["team", "invitations", "acme"]), "team_invitations");
    assert_eq!(open["invitations"].as_array().unwrap().len(), 3);
    run(&ann, &["team", "cancel", "acme", &cancelled]);
    fetch(&ann, GENERAL);
    // Accepting again fetches the answer, too.
    run_plain(&patient(&bob), &["accept"], &shared, 0);
    assert!(is_on_disk(&bob, "swordfish"));
    let listed = run_plain(&patient(&dan), &["team"], "", 0);
    assert_eq!(listed.matches("already used").count(), 1, "{listed}");
    assert_has(&run_plain(&patient(&dan), &history, "", REFUSED), "already used");
    assert_has(&run_plain(&eve, &["accept"], &cancelled, REFUSED), "was cancelled");

    leave_request(&eve, &expiring);
    let eve = eve.clock("+8d");
    assert_has(&run_plain(&eve, &history, "", WAITING), "no answer for a week: ask an admin for a new invitation");
    run(&ann.clock("+8d"), &["team"]);
    assert_has(&run_plain(&patient(&eve), &history, "", REFUSED), "has expired");
    for refused in [&dan, &eve] {
        assert!(!is_on_disk(refused, "swordfish"));
    }
}
