//! What the full-screen chat and the page say about files and the relay.

use std::{fs, path::PathBuf};

use distchat_tests::{
    Key, Launch, Machine, Terminal,
    helpers::{
        command::{run, run_plain},
        page::open_page,
        relay::{LocalRelay, remote},
        screen::{enter, stop},
        wait::eventually,
    },
    skip,
};
use rustix::process::{Pid, Signal, kill_process};

const WIDE: (u16, u16) = (200, 30);
const LIMIT: [&str; 2] = ["--max-file", "6M"];
/// The relay takes this size, and nobody fetches it unasked.
const FITS: usize = 5_500_000;
const TOO_LARGE: usize = 7_000_000;

fn new_file(launch: &Launch, name: &str, size: usize) -> PathBuf {
    let folder = launch.profile_dir().with_extension("out");
    fs::create_dir_all(&folder).unwrap();
    let path = folder.join(name);
    fs::write(&path, vec![b'x'; size]).unwrap();
    path
}

fn signal(relay: &LocalRelay, signal: Signal) {
    let pid = Pid::from_raw(relay.process.pid().try_into().unwrap()).unwrap();
    kill_process(pid, signal).unwrap();
}

#[test]
#[ignore = "slow"]
fn chat_says_where_a_file_is_and_finishes_its_deposit_before_quitting() {
    let relay = LocalRelay::with(&LIMIT);
    let ann = remote("ann");
    let bob = remote("bob");
    run(&bob, &["accept", &relay.team(&ann)]);
    let share = |name: &str, size: usize| format!("/share {}", new_file(&ann, name, size).display());

    let mut chat = Terminal::start(ann.clone().room("p/team"), WIDE);
    chat.wait_text("relay connected");
    signal(&relay, Signal::STOP);
    enter(&chat, &share("note.txt", 1000));
    chat.wait_text("stay online");
    chat.key(Key::Ctrl('c'));
    chat.wait_text("note.txt is not at the relay: others may have to wait");
    assert_eq!(chat.wait_exit(), Some(0));
    signal(&relay, Signal::CONT);

    let mut chat = Terminal::start(ann.clone().room("p/team"), WIDE);
    chat.wait_text("safe at the relay");
    enter(&chat, &share("dump.bin", TOO_LARGE));
    chat.wait_text("stay online until somebody has downloaded it");
    enter(&chat, &share("plan.bin", FITS));
    enter(&chat, "/quit");
    assert_eq!(chat.wait_exit(), Some(0));

    let downloads = bob.profile_dir().with_extension("in");
    let mut chat = Terminal::start(bob.room("p/team").options(["--download-dir", downloads.to_str().unwrap()]), WIDE);
    chat.wait_text("[file] plan.bin");
    enter(&chat, "/get plan.bin");
    eventually("it is saved", || downloads.join("plan.bin").exists());
    enter(&chat, "/get dump.bin");
    chat.wait_text("it arrives when ann, or somebody else who has it, is online");
    stop(&mut chat);
}

#[test]
#[ignore = "slow"]
fn page_gets_a_file_from_the_relay_and_advises_a_sender_while_it_matters() {
    if !skip::browser_or_skip() {
        return;
    }
    let relay = LocalRelay::with(&LIMIT);
    let home = Machine::loopback();
    let launch = home.chat("ann").nick("ann");
    let bob = remote("bob");
    run(&bob, &["accept", &relay.team(&launch)]);
    for (name, size, exit) in [("plan.bin", FITS, 0), ("dump.bin", TOO_LARGE, 7)] {
        run_plain(&bob, &["share", "p/team", new_file(&bob, name, size).to_str().unwrap()], "", exit);
    }

    let (_server, mut ann) = open_page(&home, launch.clone().room("p/team"));
    let line = |name: &str| format!("#log .line:has-text('{name}')");
    ann.click_text_in(&line("plan.bin"), "Get file");
    ann.wait_any(&format!("{} a[download]", line("plan.bin")));
    ann.click_text_in(&line("dump.bin"), "Get file");
    ann.wait_text_in(&line("dump.bin"), "It arrives when bob, or somebody else who has it, is online");

    ann.pick_files(&[&new_file(&launch, "disk.bin", TOO_LARGE + 1), &new_file(&launch, "note.txt", 1000)]);
    ann.click("Share");
    let advice = "stay online until somebody has downloaded it";
    ann.wait_text_in(&line("disk.bin"), advice);
    ann.wait_text_in(&line("note.txt"), "Safe at the relay: others get it while you are offline");
    // The relay has both messages, but promises only the file that it keeps.
    ann.wait_text_in(&line("note.txt"), "→");
    ann.expect_count(&format!("{} .receipt", line("disk.bin")), 0);

    let saved = bob.profile_dir().with_extension("saved");
    run(&bob, &["get", "p/team", "disk.bin", "-o", saved.to_str().unwrap()]);
    ann.wait_text_detached(advice);
}
