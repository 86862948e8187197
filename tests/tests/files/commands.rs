//! What users do with files when nothing goes wrong.

use std::{fs, path::PathBuf, process::Command};

use distchat_tests::{
    Chat, Machine, PATIENCE, Terminal,
    helpers::{
        chats::pair,
        command::{command, run},
        files::{folder, getting, path_text},
        private::create_private_team,
        wait::{eventually, greet, wait_event},
    },
    is,
};

use super::{LARGE, assert_exit, content, copies, get, names, share, states, wait_file, wait_state};

#[test]
#[ignore = "slow"]
fn small_files_come_unasked_and_large_ones_on_request() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let keeper = machine.chat("keeper").room("general").options(["daemon", "--keep-files"]).start();
    for (name, size) in [("large", LARGE), ("empty", 0), ("small", 40_000)] {
        share(ann.launch(), "general", name, size);
    }
    wait_state(&bob, "small", "held");
    wait_file(&bob, "empty");
    wait_file(&bob, "large");
    assert_eq!(states(bob.launch(), "general"), ["large remote", "empty held", "small held"]);
    let keeper = machine.chat(keeper.ready("name").as_str().unwrap());
    eventually("the daemon keeps all", || states(&keeper, "general") == ["large held", "empty held", "small held"]);
    for (name, size) in [("large", LARGE), ("empty", 0), ("SMALL", 40_000)] {
        get(bob.launch(), "general", name, size);
    }
    assert_exit(&getting(bob.launch(), "general", "none").run(b""), 8, "no file none");
}

#[test]
fn commands_work_without_a_running_node() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    let bob = machine.chat("bob");
    let alone =
        command(&ann, &["share", "general", "--as", "log.txt", "--wait", "1", "--timeout", "0.2"]).run(b"a\xff\r\n");
    assert_exit(&alone, 7, "0 of 1 other members have log.txt");
    let path = folder(&ann, "out").join("image.iso");
    fs::write(&path, content(LARGE)).unwrap();
    let mut sharing = Chat::start(command(&ann, &["share", "general", path_text(&path), "--wait", "1"]));
    wait_event(&sharing, "shared");
    let printed =
        command(&bob, &["get", "general", "log.txt", "-o", "-", "--linger", "60"]).command().output().unwrap();
    assert_eq!(printed.stdout, b"a\xff\r\n", "{printed:?}");
    // Bob's node stays, so that Ann can see that it holds the file.
    let bob = bob.room("general").start();
    get(bob.launch(), "general", "image.iso", LARGE);
    assert_eq!(wait_event(&sharing, "holders")["holders"][0], bob.author());
    assert!(sharing.wait_exit(PATIENCE).success());
}

#[test]
fn folder_goes_as_one_archive_without_what_its_links_lead_to() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let out = folder(&ann, "out");
    let saved = folder(&ann, "in");
    let deep = format!("写真/{}/a.txt", "d".repeat(150));
    fs::create_dir_all(out.join(&deep).parent().unwrap()).unwrap();
    fs::write(out.join(&deep), "inside").unwrap();
    fs::write(out.join("secret"), "outside").unwrap();
    std::os::unix::fs::symlink("../secret", out.join("写真/link")).unwrap();
    assert_eq!(run(&ann, &["share", "general", path_text(&out.join("写真/"))])[0]["name"], "写真.tar");
    run(&ann, &["get", "general", "-o", path_text(&saved)]);
    assert!(Command::new("tar").args(["xf", "写真.tar"]).current_dir(&saved).status().unwrap().success());
    assert_eq!(fs::read_to_string(saved.join(deep)).unwrap(), "inside");
    assert!(saved.join("写真/link").is_symlink());
    assert!(!saved.join("写真/link").exists());
}

#[test]
fn script_fails_beside_other_content_under_the_name() {
    let chat = Machine::loopback().chat("ann").room("general").start();
    let ann = chat.launch();
    let saved = folder(ann, "in");
    share(ann, "general", "r.csv", 1000);
    // The same content is no reason to fail.
    get(ann, "general", "r.csv", 1000);
    get(ann, "general", "r.csv", 1000);

    share(ann, "general", "r.csv", 1001);
    share(ann, "general", "s.csv", 1002);
    assert_exit(&getting(ann, "general", "r.csv").run(b""), 2, "r.csv is not saved");
    assert_exit(&getting(ann, "general", "r.csv").options(["s.csv"]).run(b""), 2, "1 of 2 files");
    assert_eq!(chat.ask(&format!("/get r.csv {}", saved.display()), "error")["code"], "file-exists");
    assert_eq!(names(&saved), ["r.csv", "s.csv"]);
    assert!(fs::read(saved.join("r.csv")).unwrap() == content(1000));
}

#[test]
fn existing_files_are_never_replaced() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let id = share(&ann, "general", "a.tar.gz", 1000)["id"].clone();
    let saved = folder(&ann, "in");
    fs::write(saved.join("a.tar.gz"), "mine").unwrap();
    std::os::unix::fs::symlink("target", saved.join("a (1).tar.gz")).unwrap();
    let by_id = command(&ann, &["get", "general", &id.as_str().unwrap()[..8], "-o", path_text(&saved)]);
    assert_eq!(Terminal::start_typed(by_id, (200, 20)).wait_exit(), Some(0));
    assert!(fs::read(saved.join("a (2).tar.gz")).unwrap() == content(1000));
    assert_exit(&command(&ann, &["get", "general", "-o", path_text(&saved.join("a.tar.gz"))]).run(b""), 2, "exists");
    assert_eq!(names(&saved), ["a (1).tar.gz", "a (2).tar.gz", "a.tar.gz"]);
    assert_eq!(fs::read_to_string(saved.join("a.tar.gz")).unwrap(), "mine");
    assert_exit(&command(&ann, &["share", "general", path_text(&saved.join("a.tar.gz")), "typo"]).run(b""), 2, "typo");
    assert_exit(&command(&ann, &["share", "general", "/dev/zero"]).run(b""), 2, "device");
    assert_eq!(states(&ann, "general"), ["a.tar.gz held"]);
}

#[test]
fn search_finds_names_and_captions_until_the_file_is_deleted() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let path = folder(ann.launch(), "out").join("会議の資料 v2.pdf");
    fs::write(&path, content(50_000)).unwrap();
    ann.ask(&format!("/share {} for Friday", path.display()), "shared");
    bob.wait_text("[file] 会議の資料 v2.pdf (50 kB) for Friday");
    assert_eq!(wait_state(&bob, "会議の資料 v2.pdf", "held")["media_type"], "application/pdf");
    let hits = |words: &str| bob.ask(&format!("/search {words}"), "found")["messages"].as_array().unwrap().len();
    eventually("both are found", || hits("資料") == 1 && hits("friday") == 1);

    ann.send("/delete");
    eventually("all copies are removed", || copies(ann.launch()).is_empty() && copies(bob.launch()).is_empty());
    assert_eq!(hits("資料"), 0);
    assert_eq!(states(bob.launch(), "general"), [""; 0]);
    ann.ask(&format!("/share {}", path.display()), "shared");
    eventually("it can be shared again", || states(bob.launch(), "general") == ["会議の資料 v2.pdf held"]);
    run(bob.launch(), &["forget", "general", "--yes"]);
    assert_eq!(copies(bob.launch()), Vec::<PathBuf>::new());
}

#[test]
fn private_rooms_and_accepted_conversations_carry_files() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    create_private_team(&[&ann, &bob]);
    share(ann.launch(), "p/team", "plan", 70_000);
    assert_eq!(wait_state(&bob, "plan", "held")["room"], "p/team");

    share(ann.launch(), "dm/bob", "photo", 90_000);
    assert_eq!(wait_file(&bob, "photo")["room"], "dm/ann");
    assert_exit(&getting(bob.launch(), "dm/ann", "photo").run(b""), 2, "accept their request first");
    assert_eq!(states(bob.launch(), "dm/ann"), ["photo remote"]);
    bob.ask("/accept ann", "contact");
    wait_state(&bob, "photo", "held");
    get(bob.launch(), "dm/ann", "photo", 90_000);
}

#[test]
fn chat_in_memory_shares_at_its_end_and_keeps_nothing() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let ann = machine.chat("ann").room("general").options(["--memory", "--linger", "60"]);
    let path = folder(&ann, "out").join("last.png");
    fs::write(&path, content(300_000)).unwrap();
    let finished = ann.clone().run(format!("/share {}\n", path.display()).as_bytes());
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert!(!ann.profile_dir().exists(), "{finished:?}");
    wait_file(&bob, "last.png");
    get(bob.launch(), "general", "last.png", 300_000);
    assert_eq!(bob.events().iter().filter(|event| is(event, "file")).count(), 1);
}
