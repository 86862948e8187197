//! Which of the user's files are shared, and what they are told.

use std::{fs, io::Write, os::unix::fs::PermissionsExt, process::Command};

use distchat_tests::{
    Chat, Key, Launch, Machine, PATIENCE, Terminal,
    helpers::{
        chats::pair,
        command::{attempt, command, patient, run},
        files::{folder, path_text, share},
        screen::{enter, sit},
        shell::wrapped,
        wait::{eventually, wait_event},
    },
    skip,
};
use serde_json::Value;

use super::{LARGE, assert_exit, content, get, tree, wait_file};

/// Returns the name and caption of each file, the oldest first.
pub(super) fn shared(launch: &Launch) -> Vec<String> {
    let listed = run(launch, &["files", "general"]).remove(0);
    let row = |file: &Value| format!("{}:{}", file["name"].as_str().unwrap(), file["caption"].as_str().unwrap());
    listed["files"].as_array().unwrap().iter().map(row).collect()
}

/// Returns the files in the newest archive.
fn archived(launch: &Launch) -> Vec<String> {
    let to = tempfile::tempdir().unwrap();
    let saved = run(launch, &["get", "general", "-o", path_text(to.path())]).remove(0);
    let listed = Command::new("tar").args(["tf", saved["path"].as_str().unwrap()]).output().unwrap().stdout;
    let paths = String::from_utf8(listed).unwrap();
    let below_top_folder = paths.lines().filter_map(|path| path.split_once('/')).map(|(_top, path)| path.to_owned());
    below_top_folder.filter(|path| !path.is_empty()).collect()
}

/// Wide enough for a notice in one row.
const WIDE: (u16, u16) = (200, 30);

/// Selects the answer in this row below "cancel".
fn answer(terminal: &Terminal, row: usize, label: &str) {
    terminal.wait_text(label);
    for _ in 0..row {
        terminal.key(Key::Down);
    }
    terminal.key(Key::Enter);
}

const FILES: [&str; 6] = ["a.txt", "b.txt", ".hidden.txt", "notes", "My Pictures/c.JPG", "folder.txt/d"];

#[test]
#[ignore = "slow"]
fn line_mode_shares_several_files_and_keeps_captions() {
    let machine = Machine::loopback();
    let here = tree(&machine.chat("user"), "here", &FILES);
    let cases = [
        ("a.txt b.txt --", &["a.txt:", "b.txt:"][..], "2 files, 10 B: a.txt, b.txt"),
        ("a.txt notes", &[], "put -- after the last"),
        ("a.* b.*", &["a.txt:", "b.txt:"], "2 files"),
        ("a.txt --exlude x", &[], "--exlude is not understood"),
        ("'My Pictures' day one --exclude c.JPG", &[], "--exclude is not understood"),
        ("a.txt -- --exclude works", &["a.txt:--exclude works"], ""),
        ("a.txt --verbose output", &["a.txt:--verbose output"], ""),
        ("*.txt --exclude c.txt", &[], "matches nothing"),
        ("*.TXT", &[], "no file matches *.TXT"),
        ("*.txt", &["a.txt:", "b.txt:"], "2 files"),
        ("*.txt a.txt --exclude b.*", &["a.txt:"], "excluded: b.txt"),
        (".*.txt", &["_.hidden.txt:"], "1 file"),
        ("My Pictures/*.JPG day one", &["c.JPG:day one"], "1 file"),
        ("notes *.txt -- all of it", &["notes:all of it", "a.txt:", "b.txt:"], "3 files"),
        ("a.txt notes for Friday", &[], "put -- after the last"),
        ("notes *.txt", &[], "put -- after the last"),
        ("notes a.txt b.*", &[], "put -- after the last"),
        ("notes /proc/self/cwd/*.txt", &[], "put -- after the last"),
        ("notes *.txt --", &["notes:", "a.txt:", "b.txt:"], "3 files"),
        ("a.txt -- b.txt", &["a.txt:b.txt"], ""),
        ("a.txt -- see page 2", &["a.txt:-- see page 2"], ""),
        ("a.txt *note*", &["a.txt:*note*"], ""),
        ("a.txt 'My Pictures'", &["a.txt:'My Pictures'"], ""),
        ("*.png", &[], "no file matches *.png"),
        ("*.txt *.png", &[], "no file matches *.png"),
    ];
    for (at, (line, expected, told)) in cases.into_iter().enumerate() {
        let ann = machine.chat(&format!("ann{at}")).room("general").options(["--linger", "0"]);
        let mut chat = ann.command().current_dir(&here).spawn().unwrap();
        // A room that stays empty is not listed.
        writeln!(chat.stdin.take().unwrap(), "hello\n/share {line}").unwrap();
        let output = chat.wait_with_output().unwrap();
        assert!(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).contains(told), "{line}");
        assert_eq!(shared(&ann), expected, "{line}");
    }
}

#[test]
fn chat_lists_several_files_for_confirmation() {
    let launch = Machine::loopback().chat("ann").room("general");
    let here = tree(&launch, "here", &FILES);
    let ann = sit(wrapped(&launch, &format!("env -C '{}'", here.display())), WIDE);
    enter(&ann, "/share notes *.txt for Friday");
    ann.wait_text("3 files, 15 B: notes, a.txt, b.txt");
    ann.wait_text("the caption: for Friday");
    assert_eq!(shared(&launch), [""; 0]);
    answer(&ann, 1, "Esc cancels");
    ann.wait_text("[file] b.txt");
    assert_eq!(shared(&launch), ["notes:for Friday", "a.txt:", "b.txt:"]);
}

#[test]
fn line_mode_stops_a_person_whose_caption_may_be_a_file() {
    let launch = Machine::loopback().chat("ann").room("general");
    let here = tree(&launch, "here", &FILES);
    let ann = Terminal::start(wrapped(&launch, &format!("env -C '{}'", here.display())).env("TERM", "dumb"), WIDE);
    enter(&ann, "/share a.txt notes");
    ann.wait_text("this may be a file or a caption: notes");
    enter(&ann, "/share a.txt b.txt --");
    ann.wait_text("shared b.txt");
    assert_eq!(shared(&launch), ["a.txt:", "b.txt:"]);
}

#[test]
fn command_gives_the_caption_to_each_file() {
    let ann = Machine::loopback().chat("ann").room("general").options(["--linger", "0"]);
    let here = tree(&ann, "here", &FILES);
    run(
        &ann,
        &["share", "general", path_text(&here.join("a.txt")), path_text(&here.join("b.txt")), "--caption", "both"],
    );
    assert_eq!(shared(&ann), ["a.txt:both", "b.txt:both"]);
}

#[test]
fn command_leaves_patterns_to_the_shell() {
    let ann = Machine::loopback().chat("ann").room("general").options(["--linger", "0"]);
    let here = tree(&ann, "here", &["PRIVATE.LOG", "a.log"]);
    assert_exit(&command(&ann, &["share", "general", path_text(&here.join("*.log"))]).run(b""), 2, "cannot be read");
}

#[test]
#[ignore = "slow"]
fn exclusions_take_names_and_paths_and_must_match() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let proj = tree(ann.launch(), "[x]/proj", &["a", "sub/b", "tax [2024].pdf"]);
    let launch = wrapped(ann.launch(), &format!("env -C '{}'", proj.display()));
    let share = |words: &[&str]| command(&launch, &[&["share", "general"], words].concat()).run(b"");
    for typo in ["secrte", "a,sub", "*.{pdf,env}", "/b"] {
        assert_exit(&share(&[".", "--exclude", "a", "--exclude", typo]), 2, &format!("{typo} matches nothing"));
    }
    assert_exit(&share(&["--as", "x", "--exclude", "a"]), 2, "matches nothing");
    assert_eq!(shared(&launch), [""; 0]);
    let no_tax = &["a", "sub", "sub/b"][..];
    let no_sub = &["a", "tax [2024].pdf"][..];
    for (path, excluded, expected) in [
        (".", "tax [2024].pdf", no_tax),
        (".", path_text(&proj.join("tax [2024].pdf")), no_tax),
        ("../proj/", path_text(&proj.join("*.pdf")), no_tax),
        (".", "/sub", no_sub),
        (path_text(&proj), "../proj/sub/", no_sub),
    ] {
        assert_exit(&share(&[path, "--exclude", excluded]), 0, "excluded: ");
        assert_eq!(archived(&launch), expected, "{excluded}");
    }
    assert_exit(&share(&["a", "sub/", "--exclude", "sub"]), 0, "excluded: sub");
    assert_eq!(shared(&launch).last().unwrap(), "a:");
}

const PROJECT: [&str; 5] = [".env", ".git/config", "a.log", "src/a.log", "src/main.rs"];

#[test]
fn hidden_files_stay_out_unless_asked_for_and_patterns_exclude() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let launch = ann.launch();
    let proj = tree(ann.launch(), "proj", &PROJECT);
    let share = |words: &[&str]| command(launch, &[&["share", "general", path_text(&proj)], words].concat()).run(b"");
    assert_exit(&share(&[]), 0, "hidden files are left out: .env, .git; --hidden shares them");
    assert_eq!(archived(launch), ["a.log", "src", "src/a.log", "src/main.rs"]);
    ann.ask(&format!("/share {}", proj.display()), "shared");
    assert_eq!(archived(launch).len(), 4);
    ann.ask(&format!("/share {} --hidden", proj.display()), "shared");
    assert_eq!(archived(launch).len(), 7);
    run(launch, &["share", "general", path_text(&proj.join(".env")), path_text(&proj.join(".git"))]);
    assert_eq!(archived(launch), ["config"]);
    assert!(shared(launch).contains(&"_.env:".to_owned()));

    let excluding = share(&["--hidden", "--exclude", ".git/", "--exclude", "*.log"]);
    assert_exit(&excluding, 0, "excluded: .git, a.log, src/a.log");
    assert_eq!(archived(launch), [".env", "src", "src/main.rs"]);
    assert_exit(&share(&["--exclude", "[a"]), 2, "matches nothing");
    ann.ask(&format!("/share {} --exclude .* --exclude=src/*.log", proj.display()), "shared");
    assert_eq!(archived(launch), ["a.log", "src", "src/main.rs"]);

    let settings = tree(launch, "settings", &[".env"]);
    assert_exit(&attempt(launch, &["share", "general", path_text(&settings)]), 2, "no file is left to share");
}

#[test]
#[ignore = "needs root"]
fn skipping_unreadable_files_is_offered() {
    if !skip::root_or_skip() || !skip::program_or_skip("setpriv", "util-linux") {
        return;
    }
    let launch = Machine::loopback().chat("ann").room("general").options(["--linger", "0"]);
    let launch = wrapped(&launch, "setpriv --bounding-set=-dac_override,-dac_read_search");
    let proj = tree(&launch, "proj", &PROJECT);
    for name in ["a.log", "src"] {
        fs::set_permissions(proj.join(name), fs::Permissions::from_mode(0o000)).unwrap();
    }
    let share = command(&launch, &["share", "general", path_text(&proj)]);
    assert_exit(&share.clone().run(b""), 2, "src (permission denied); --skip-unreadable shares the rest");
    assert_exit(&share.options(["--skip-unreadable", "--hidden"]).run(b""), 0, "left out, since it cannot be read");
    assert_eq!(archived(&launch), [".env", ".git", ".git/config"]);

    fs::write(proj.join("new"), "").unwrap();
    let ann = sit(launch.clone(), WIDE);
    enter(&ann, &format!("/share {} ", proj.display()));
    ann.wait_text("a.log (permission denied)");
    answer(&ann, 1, "share the rest");
    eventually("it is shared", || shared(&launch).len() == 2);
    assert_eq!(archived(&launch), ["new"]);
}

#[test]
#[ignore = "slow"]
fn waiting_says_that_somebody_must_fetch() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let path = folder(ann.launch(), "out").join("image.iso");
    fs::write(&path, content(LARGE)).unwrap();
    let sharing = Chat::start(command(ann.launch(), &["share", "general", path_text(&path), "--wait", "1"]));
    sharing.wait_told(
        "image.iso (6.0 MB) is too large to be downloaded automatically: somebody must download it",
        PATIENCE,
    );
    wait_file(&bob, "image.iso");
    get(bob.launch(), "general", "image.iso", LARGE);
    wait_event(&sharing, "holders");
}

#[test]
#[ignore = "slow"]
fn edited_caption_keeps_the_name_in_history_and_search() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let path = tree(ann.launch(), "out", &["budget.pdf"]).join("budget.pdf");
    ann.ask(&format!("/share {} draft", path.display()), "shared");
    let found = |words: &str| -> Vec<Value> {
        let found = bob.ask(&format!("/search {words}"), "found");
        found["messages"].as_array().unwrap().iter().map(|message| message["text"].clone()).collect()
    };
    eventually("it is found", || found("budget draft").len() == 1);
    for (old, new) in [("draft", "second"), ("second", "final")] {
        ann.send(&format!("/edit {new}"));
        let line = format!("[file] budget.pdf (10 B) {new}");
        eventually("the new caption is found", || found(&format!("budget {new}")) == [&*line]);
        assert_eq!(found("budget").len(), 1);
        assert_eq!(found(old).len(), 0);
        assert_eq!(run(bob.launch(), &["history", "general"])[0]["text"], line);
    }
    ann.send("/delete");
    eventually("it is gone", || found("budget").is_empty());
}

#[test]
fn get_warns_if_a_newer_file_may_exist() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    share(&ann, "general", "plan.txt", b"first draft");
    let saved_in = folder(&ann, "in");
    let finished = attempt(&ann, &["get", "general", "-o", path_text(&saved_in)]);
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert!(finished.stderr.concat().contains("general could not catch up"), "{finished:?}");
    assert_eq!(fs::read(saved_in.join("plan.txt")).unwrap(), b"first draft");
}

#[test]
fn get_catches_up_in_a_room_that_the_running_node_has_closed() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    share(&ann.clone().options(["--linger", "0"]), "general", "plan.txt", b"first draft");
    let bob = machine.chat("bob").room("general").start();
    run(&ann, &["send", "general", "here is the plan", "--wait", "1"]);
    share(bob.launch(), "general", "plan.txt", b"second draft");

    let _node = ann.clone().room("other").start();
    let saved_in = folder(&ann, "in");
    run(&patient(&ann), &["get", "general", "-o", path_text(&saved_in)]);
    assert_eq!(fs::read(saved_in.join("plan.txt")).unwrap(), b"second draft");
}
