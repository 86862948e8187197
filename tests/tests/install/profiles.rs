//! A new computer on which the icon was clicked first, and an old one that is given away.

use std::fs;

use distchat_tests::{
    Key, Launch, Machine, Terminal,
    helpers::{devices::offer, wait::eventually},
};

use super::{desktop, fails, run};

/// Answers a command's only question at a terminal, and returns the screen once it has the text `last`. What follows
/// the first line is pasted.
#[track_caller]
fn answer(launch: &Launch, line: &str, answer: &str, last: &str) -> String {
    let (line, pasted) = line.split_once('\n').unwrap_or((line, ""));
    let mut terminal = Terminal::start_typed(launch.clone().plain().options(line.split(' ')), (500, 30));
    terminal.send_bytes(pasted.as_bytes());
    terminal.wait_text("[y/N]");
    terminal.type_text(answer);
    terminal.key(Key::Enter);
    let screen = terminal.wait_text(last).rows().concat();
    assert_eq!(terminal.wait_exit(), Some(if answer == "y" { 0 } else { 2 }), "{screen}");
    screen
}

#[test]
fn remove_names_what_stays_online() {
    let machine = Machine::loopback();
    let ann = desktop(&machine);
    run(&machine.chat("old"), "id");
    run(&ann, "service start --port 0");
    let chat = ann.clone().start();
    let _bot = machine.chat("bot").start();
    let removed = ann.clone().plain().options(["service", "uninstall"]).run(b"").stdout.concat();
    assert!(removed.contains("bot is still online") && removed.contains("old is not running"), "{removed}");
    eventually("the chat goes on", || run(&ann, "service status")["holder"]["process"] == chat.pid());
    let kill = format!("`kill {}`", chat.pid());
    let file = machine.directory().join("backup").display().to_string();
    run(&ann, &format!("backup {file}"));
    for (line, code) in [("service stop", 3), ("service remove", 3), (&format!("restore {file} --set-aside"), 2)] {
        fails(&ann, line, code, &kill);
    }
}

#[test]
#[ignore = "slow"]
fn new_identity_gives_way_to_a_backup_or_link_after_one_question() {
    let machine = Machine::loopback();
    let ann = desktop(&machine);
    let owner = machine.chat("owner");
    let author = |launch: &Launch| run(launch, "id")["author"].clone();
    let file = machine.directory().join("backup").display().to_string();
    let backup = format!("backup {file} --force");
    let restore = format!("restore {file}");
    run(&owner, "send lobby hello --linger 0");
    run(&owner, &backup);
    assert!(!owner.clone().options(backup.split(' ')).run(b"").stderr.concat().contains("identity"));

    assert!(answer(&ann, "open --port 0", "", "nothing was created").contains("--nick ann"));
    assert!(!ann.profile_dir().exists());
    fails(&ann, "open --port 0", 0, "separate identity");
    let empty = author(&ann);
    let saved = fs::read(&file).unwrap();

    fs::write(format!("{file}.cut"), &saved[..saved.len() / 2]).unwrap();
    fails(&ann, &format!("{restore}.cut --set-aside"), 9, "cut off");
    fails(&ann, &restore, 2, "--set-aside to stop DistributedChat");
    let screen = answer(&ann, &restore, "y", "open the chat with `distchat open --name ann ");
    assert!(!["fingerprint", "author", "--sync"].iter().any(|word| screen.contains(word)), "{screen}");
    assert_eq!(author(&ann), author(&owner));
    assert_eq!(author(&machine.chat("ann-before-restore")), empty);

    let other = machine.chat("other");
    run(&ann, "open --port 0");
    let (_offering, code) = offer(&other, &["--yes"]);
    fails(&ann, &format!("link {code}"), 3, "--set-aside to stop DistributedChat");
    answer(&ann, &format!("link -\n{code}\r"), "y", "--name ann-before-link");
    assert_eq!(author(&ann), author(&other));
    fails(&ann, &backup, 2, "another identity");
}

#[test]
fn profile_with_the_longest_name_opens_after_it_is_set_aside() {
    let machine = Machine::loopback();
    let long = machine.chat(&"a".repeat(64));
    let file = machine.directory().join("backup").display().to_string();
    run(&machine.chat("owner"), "send lobby hello --linger 0");
    run(&machine.chat("owner"), &format!("backup {file}"));
    let before = run(&long, "id")["author"].clone();
    let restored = long.options(["restore", &file, "--set-aside"]).run(b"");
    let kept = format!("{}-before-restore", "a".repeat(49));
    assert!(restored.code == Some(0) && restored.stderr.concat().contains(&format!("--name {kept}")), "{restored:?}");
    assert_eq!(run(&machine.chat(&kept), "id")["author"], before);
}
