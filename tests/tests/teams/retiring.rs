//! People lose their computers, and replace their keys from a backup. Ann owns `acme`.

use std::fs;

use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::{assert_has, author, first_of_kind, run, run_plain, texts},
        files::{get, share},
        team::{GENERAL, create_team, invite},
        wait::{ask_until, eventually},
    },
};
use serde_json::{Value, json};

/// The exit code while a team waits.
const WAITING: i32 = 7;

fn backup_path(launch: &Launch) -> String {
    launch.profile_dir().with_extension("backup").display().to_string()
}

fn lose_and_restore(launch: &Launch) {
    fs::remove_dir_all(launch.profile_dir()).unwrap();
    run(launch, &["restore", &backup_path(launch)]);
}

fn join(newcomer: &Chat, admin: &Chat) {
    newcomer.ask(&format!("/accept {}", invite(admin)), "joined");
}

/// Repeats `retire` as a person who does not vouch for Bob, the only member online.
#[cfg(unix)]
fn doubt_lone_witness(launch: &Launch) {
    let command = launch.clone().without_rooms().plain().options(["retire"]);
    let mut terminal = distchat_tests::Terminal::start_typed(command, (300, 40));
    let screen = terminal.wait_text("[y/N]");
    assert!(screen.contains("in acme, only bob"), "{screen}");
    terminal.type_text("n");
    terminal.key(distchat_tests::Key::Enter);
    assert_eq!(terminal.wait_exit(), Some(WAITING));
}

/// Waits until a profile lists exactly this owner and these other members.
#[track_caller]
fn wait_roster(launch: &Launch, owner: &str, others: &[String]) {
    eventually(&format!("{owner} owns a team with {others:?}"), || {
        let list = first_of_kind(&run(launch, &["team", "members", "acme"]), "team_members");
        let members = list["members"].as_array().unwrap();
        let has =
            |key: &str, role: &str| members.iter().any(|member| member["author"] == key && member["role"] == role);
        members.len() == others.len() + 1 && has(owner, "owner") && others.iter().all(|key| has(key, "member"))
    });
}

#[test]
#[ignore = "slow"]
fn stale_backup_undoes_nothing_and_old_direct_messages_are_found() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut eve, mut dan] = ["ann", "bob", "eve", "dan"].map(|name| machine.chat(name).start());
    let staying = [bob.author(), dan.author()];
    create_team(&[&ann, &bob, &eve], "");
    run(ann.launch(), &["send", "dm/bob", "the door code"]);
    run(ann.launch(), &["private", "plans"]);
    run(ann.launch(), &["backup", &backup_path(ann.launch())]);
    ann.ask("/team remove acme eve --yes", "team_removed");
    join(&dan, &ann);
    wait_roster(bob.launch(), &ann.author(), &staying);
    for chat in [&mut ann, &mut bob, &mut eve, &mut dan] {
        chat.stop();
    }

    lose_and_restore(ann.launch());
    let said = run_plain(ann.launch(), &["retire", "--yes"], "", WAITING);
    assert_has(&said, "still in acme");
    assert_has(&said, "the new p/plans");
    let new = author(ann.launch());
    assert!(!said.contains("team replace"), "{said}");
    assert_has(&said, "`distchat --name ann-retired --data-dir ");
    assert_has(&said, "stay only with your contacts");
    let said = run_plain(ann.launch(), &["team"], "", 0);
    assert_has(&said, "`distchat retire --name ann --data-dir ");
    assert_has(&said, "acme: your new key is not in it yet");
    let said = run_plain(ann.launch(), &["history", GENERAL], "", 0);
    assert!(!said.contains("team remove"), "{said}");

    let copy = machine.chat("copy");
    assert_has(&run_plain(ann.launch(), &["backup", &backup_path(&copy)], "", 0), "keep your earlier backup");
    run(&copy, &["restore", &backup_path(&copy)]);
    assert!(copy.profile_dir().join("key").exists());
    assert!(!copy.profile_dir().join("retiring.json").exists());

    bob.restart();
    dan.restart();
    let said = run_plain(ann.launch(), &["retire"], "", 0);
    assert_has(&said, "your new key owns acme");
    assert_has(&said, "done: your old key has left acme");
    assert!(!said.contains("run this again"), "{said}");
    assert!(!ann.launch().profile_dir().join("retiring.json").exists());
    ann.restart();
    for chat in [&ann, &bob, &dan] {
        wait_roster(chat.launch(), &new, &staying);
    }
    ann.stop();

    assert_has(&run_plain(ann.launch(), &["search", "door"], "", 8), "--name ann-retired --data-dir ");
    let retired = machine.chat("ann-retired");
    assert_has(&run_plain(&retired, &["search", "door"], "", 0), "the door code");
    assert_eq!(texts(&retired, "dm/bob")[0], "the door code");
    bob.stop();
    assert_has(&run_plain(&retired, &["history", "dm/bob", "--sync"], "", 7), "this profile's key was replaced");
}

#[test]
#[ignore = "slow"]
fn backup_from_before_the_first_message_hands_the_team_over() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    run(&launch, &["team", "create", "acme"]);
    run(&launch, &["backup", &backup_path(&launch)]);
    let mut ann = launch.clone().start();
    let mut bob = machine.chat("bob").start();
    join(&bob, &ann);
    ann.stop();
    bob.stop();

    // The backup knows of no member but Ann.
    lose_and_restore(&launch);
    run_plain(&launch, &["retire", "--yes"], "", WAITING);
    bob.restart();
    #[cfg(unix)]
    doubt_lone_witness(&launch);

    // This is the file as an interrupted run of 0.6 leaves it.
    let path = launch.profile_dir().join("retiring.json");
    let file: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    let released = json!({"old": file["old"], "new": file["new"], "old_profile": "ann-retired", "rooms": []});
    fs::write(path, released.to_string()).unwrap();

    let new = author(&launch);
    assert_has(&run_plain(&launch, &["retire", "--yes"], "", 0), "in acme, only bob");
    ann.restart();
    wait_roster(bob.launch(), &new, &[bob.author()]);
    run(&launch, &["send", GENERAL, "with a new key"]);
    bob.wait_text("with a new key");
}

#[test]
#[ignore = "slow"]
fn member_goes_on_with_warnings_and_admin_waits() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut dan, mut eve] = ["ann", "bob", "dan", "eve"].map(|name| machine.chat(name).start());
    let old_admin = bob.author();
    create_team(&[&ann, &bob, &dan, &eve], "");
    ann.ask("/team admin acme bob", "team_changed");
    ask_until(&bob, "/team", "teams", |list| list["teams"][0]["role"] == "admin");
    run(bob.launch(), &["send", GENERAL, "hello"]);
    run(dan.launch(), &["private", "plans"]);
    run(dan.launch(), &["send", "p/plans", "hello"]);
    run(dan.launch(), &["invite", "p/plans", &eve.author()]);
    // Too large to be fetched unasked.
    let content = vec![7; 8_000_000];
    share(dan.launch(), GENERAL, "large.bin", &content);
    ann.ask("/team remove acme eve --yes", "team_removed");
    ask_until(&dan, "/team members acme", "team_members", |list| list["members"].as_array().unwrap().len() == 3);
    for chat in [&mut ann, &mut bob, &mut dan, &mut eve] {
        chat.stop();
    }
    for launch in [bob.launch(), dan.launch()] {
        run(launch, &["backup", &backup_path(launch)]);
        lose_and_restore(launch);
    }

    let said = run_plain(dan.launch(), &["retire", "--yes"], "", 0);
    assert_has(&said, "because they have left your team");
    assert_has(&said, "large.bin (8.0 MB) in acme/general");
    assert!(get(&machine.chat("dan-retired"), GENERAL, "large.bin") == content);

    let said = run_plain(bob.launch(), &["retire", "--yes"], "", WAITING);
    assert_has(&said, "you are an admin of acme");
    assert_has(&said, "team replace acme bob");
    let path = bob.launch().profile_dir().join("retiring.json");
    let waiting_file = fs::read(&path).unwrap();
    let is_reminded = |launch: &Launch| run_plain(launch, &["team"], "", 0).contains("may still be in acme");
    assert!(is_reminded(bob.launch()));

    // Ann shuts the key out as soon as she hears of it, with no other member to ask.
    ann.restart();
    let mut retired = machine.chat("bob-retired").start();
    ask_until(&ann, "/team members acme", "team_members", |list| {
        list["members"].as_array().unwrap().iter().all(|member| member["author"] != old_admin)
    });
    retired.stop();
    bob.restart();
    join(&bob, &ann);
    assert!(!is_reminded(bob.launch()));
    assert!(!path.exists());

    // The next loss gets a third key, even if no reminder has deleted the file.
    bob.stop();
    let second = author(bob.launch());
    fs::write(&path, waiting_file).unwrap();
    run_plain(bob.launch(), &["retire", "--yes"], "", 0);
    assert_ne!(author(bob.launch()), second);
}

#[test]
#[ignore = "slow"]
fn force_hands_over_a_team_without_other_members() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    run(&ann, &["team", "create", "acme"]);
    run(&ann, &["backup", &backup_path(&ann)]);
    lose_and_restore(&ann);
    assert_has(&run_plain(&ann, &["retire", "--yes", "--force"], "", 0), "will be undone");
    wait_roster(&ann, &author(&ann), &[]);
    let members = run_plain(&ann, &["team", "members", "acme"], "", 0);
    assert!(!members.contains("ann-retired"), "{members}");
}
