//! Which files `get` finds, and where it saves them.

use std::{fs, io::Write, os::unix::fs::FileExt, process::Command};

use distchat_tests::{
    Chat, Machine, PATIENCE, Terminal,
    helpers::{
        chats::pair,
        command::{command, run},
        files::{folder, getting, path_text},
        shell::wrapped,
        wait::{eventually, wait_event},
    },
    skip,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::{LARGE, assert_exit, assert_saved, content, copies, get, names, share, tree, wait_file};

fn saved_names(saved: &[Value]) -> Vec<&str> {
    saved.iter().map(|saved| saved["name"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "needs root"]
fn volume_without_hard_links_takes_files_and_folders() {
    let Some(stick) = skip::exfat_or_skip() else { return };
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let to = path_text(stick.path());
    share(ann, "general", "a.txt", 1000);
    for path in [to, to, &format!("{to}/b.txt")] {
        assert_saved(&run(ann, &["get", "general", "-o", path])[0], 1000);
    }
    // The volume takes these for one name.
    let proj = tree(ann, "proj", &["README", "readme"]);
    std::os::unix::fs::symlink("README", proj.join("link")).unwrap();
    run(ann, &["share", "general", path_text(&proj)]);
    assert_exit(&command(ann, &["get", "general", "proj", "--extract", "-o", to]).run(b""), 0, "proj/link");
    assert_eq!(names(stick.path()), ["a.txt", "b.txt", "proj"]);
    assert_eq!(names(&stick.path().join("proj")), ["README", "readme (1)"]);
}

#[test]
#[ignore = "slow"]
fn names_are_found_as_people_type_them() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let shared =
        ["Re\u{301}sume\u{301}.pdf", "Übung.txt", "proj.tar", "doc.tar", "doc", ".bashrc", "a[1].txt", "a1.txt"];
    for (at, name) in shared.iter().enumerate() {
        share(ann, "general", name, 1000 + at);
    }
    for (typed, at) in [
        ("Résumé.pdf", 0),
        ("RÉSUMÉ.PDF", 0),
        ("resume.pdf", 0),
        ("U\u{308}bung.txt", 1),
        ("proj", 2),
        ("Proj/", 2),
        ("doc", 4),
        (".bashrc", 5),
        ("a[1].txt", 6),
    ] {
        get(ann, "general", typed, 1000 + at);
    }
    assert_exit(&getting(ann, "general", "pro").run(b""), 8, "no file pro, but it has proj.tar");
}

#[test]
fn special_spaces_dashes_and_apostrophes_are_typed_as_plain_ones() {
    let chat = Machine::loopback().chat("ann").room("general").start();
    let ann = chat.launch();
    let shared = ["9.41\u{202f}AM.png", "a b", "a\u{a0}b", "会議\u{3000}資料", "Bob\u{2019}s \u{2013} pl\u{200b}an"];
    for (at, name) in shared.iter().enumerate() {
        share(ann, "general", name, 1000 + at);
    }
    for (typed, at) in
        [("9.41 AM.png", 0), ("* am.png", 0), ("a b", 1), ("a\u{a0}b", 2), ("会議 資料", 3), ("Bob's - plan", 4)]
    {
        get(ann, "general", typed, 1000 + at);
    }
    assert_saved(&chat.ask("/get 9.41 AM.png", "saved"), 1000);
    let again = chat.ask(&format!("/share {}/9.41 AM.png again", folder(ann, "in").display()), "shared");
    assert_eq!([&again["name"], &again["caption"]], [shared[0], "again"]);
}

#[test]
#[ignore = "slow"]
fn get_takes_names_patterns_and_all_and_goes_on_where_it_was() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let to = folder(ann, "in").join("new");
    for (name, size) in [("a.jpg", 1000), ("B.JPG", 1001), ("c.txt", 1002), ("a.jpg", 1003)] {
        share(ann, "general", name, size);
    }
    let get = |words: &[&str]| command(ann, &[&["get", "general", "-o", path_text(&to)], words].concat());
    assert_exit(&get(&["c.txt", "typo"]).run(b""), 8, "no file typo");
    assert_exit(&get(&["*.png"]).run(b""), 8, "no file *.png");
    assert_exit(&command(ann, &["get", "general", "--all", "-o", "-"]).run(b""), 2, "stdout takes one file");
    assert!(!to.exists());

    assert_eq!(saved_names(&run(&get(&["c.txt", "b.jpg", "c.*"]), &[])), ["B.JPG", "c.txt"]);
    assert_eq!(saved_names(&run(&get(&["*.jpg"]), &[])), ["B.JPG", "a.jpg", "a.jpg"]);
    let saved_again = run(&get(&["--all"]), &[]);
    assert_eq!(saved_again.len(), 4);
    assert!(saved_again.iter().all(|saved| saved["existed"] == true));
    assert_eq!(names(&to), ["B.JPG", "a (1).jpg", "a.jpg", "c.txt"]);
    assert!(fs::read(to.join("a.jpg")).unwrap() == content(1003));
}

#[test]
#[ignore = "slow"]
fn file_that_fails_or_has_no_holder_does_not_hold_up_the_others() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["general"]);
    let cem = machine.chat("cem").room("general").options(["--file-quota", "20M"]).start();
    for (from, name, size) in [(&ann, "a", LARGE), (&bob, "b", 25_000_000), (&bob, "c", LARGE + 1)] {
        share(from.launch(), "general", name, size);
        wait_file(&cem, name);
    }
    ann.stop();
    let to = folder(cem.launch(), "in");
    let mut getting = Chat::start(command(cem.launch(), &["get", "general", "--all", "-o", path_text(&to)]));
    assert_eq!(wait_event(&getting, "no_holder")["name"], "a");
    assert_eq!(names(&to), ["c"]);
    ann.restart();
    assert_eq!(getting.wait_exit(PATIENCE).code(), Some(1));
    assert_eq!(wait_event(&getting, "error")["code"], "file-quota");
    assert_eq!(names(&to), ["a", "c"]);
}

#[test]
fn chat_gets_several_files_into_a_folder() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let launch = ann.launch();
    let to = folder(ann.launch(), "in");
    share(launch, "general", "my notes.txt", 1000);
    share(launch, "general", "b.jpg", 1001);
    run(launch, &["share", "general", path_text(&tree(launch, "proj", &["a"]))]);
    let cases = [
        ("my notes.txt", &["my notes.txt"][..]),
        ("'my notes.txt' *.jpg", &["b.jpg", "my notes.txt"]),
        ("--all", &["b.jpg", "my notes.txt", "proj.tar"]),
        ("proj --extract", &["proj"]),
    ];
    for (at, (words, expected)) in cases.into_iter().enumerate() {
        let to = to.join(format!("new folder {at}/proj"));
        ann.send(&format!("/get {words} {}", to.display()));
        eventually(words, || to.exists() && names(&to) == expected);
    }
    assert_eq!(ann.ask("/get b.jpg typo.jpg", "error")["code"], "no-such-file");
    assert_eq!(ann.ask(&format!("/get {}/typo", to.display()), "error")["code"], "no-such-file");
    ann.send(&format!("/get {}", to.display()));
    eventually("the newest is saved", || to.join("proj.tar").is_file());
    ann.send(&format!("/get b.jpg {}/new.jpg", to.display()));
    eventually("it has the new name", || to.join("new.jpg").is_file());
}

#[test]
fn chat_saves_into_the_desktops_folder_for_downloads() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").options(["--linger", "0"]);
    let home = folder(&ann, "home");
    share(&ann, "general", "a", 1000);
    let assert_goes_to = |variable: &str, expected: &str| {
        let mut chat = ann.command();
        chat.env_remove("DISTCHAT_DOWNLOAD_DIR").env_remove("XDG_CONFIG_HOME");
        let mut chat = chat.env("HOME", &home).env("XDG_DOWNLOAD_DIR", variable).spawn().unwrap();
        chat.stdin.take().unwrap().write_all(b"/get a\n").unwrap();
        let output = chat.wait_with_output().unwrap();
        assert!(fs::remove_file(home.join(expected).join("a")).is_ok(), "{expected}: {output:?}");
    };
    for name in [".config", "Downloads", "Mes \"téléchargements\""] {
        fs::create_dir(home.join(name)).unwrap();
    }
    assert_goes_to("", "Downloads");
    for (value, expected) in [
        ("$HOME/", "Downloads"),
        ("/gone", "Downloads"),
        (r#"$HOME/Mes \"téléchargements\""#, "Mes \"téléchargements\""),
    ] {
        let lines = format!("# XDG_DOWNLOAD_DIR=\"/\"\nXDG_DOWNLOAD_DIR=\"{value}\"\nXDG_MUSIC_DIR=\"$HOME/Music\"\n");
        fs::write(home.join(".config/user-dirs.dirs"), lines).unwrap();
        assert_goes_to("", expected);
    }
    assert_goes_to(path_text(&home.join("given")), "given");
}

fn hang_up(chat: &Chat) {
    let pid = Pid::from_raw(chat.pid().try_into().unwrap()).unwrap();
    kill_process(pid, Signal::HUP).unwrap();
}

#[test]
#[ignore = "slow"]
fn hangup_while_saving_leaves_nothing() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let proj = tree(ann.launch(), "proj", &["a"]);
    let to = folder(ann.launch(), "in");
    fs::write(proj.join("large"), content(LARGE)).unwrap();
    run(ann.launch(), &["share", "general", path_text(&proj)]);
    let launch = wrapped(ann.launch(), "env --default-signal=HUP");
    let get = command(&launch, &["get", "general", "-o", path_text(&to)]);
    let copy = fs::File::options().write(true).open(&copies(ann.launch())[0]).unwrap();
    // Saving stops at a damaged block, and waits for a holder.
    copy.write_all_at(b"rot", 3_000_000).unwrap();
    let mut getting = Chat::start(get.options(["--extract"]));
    wait_event(&getting, "no_holder");
    assert_eq!(names(&to).len(), 1);
    hang_up(&getting);
    assert_eq!(getting.wait_exit(PATIENCE).code(), Some(1));
    assert_eq!(names(&to), [""; 0]);

    share(ann.launch(), "general", "image.iso", LARGE);
    let copy = copies(ann.launch()).into_iter().find(|copy| path_text(copy).contains(&format!("-{LARGE}."))).unwrap();
    fs::File::options().write(true).open(copy).unwrap().write_all_at(b"rot", 3_000_000).unwrap();
    let mut chat = launch.start();
    chat.send(&format!("/get image.iso {}", to.display()));
    wait_event(&chat, "no_holder");
    assert_eq!(names(&to).len(), 1);
    hang_up(&chat);
    assert_eq!(chat.wait_exit(PATIENCE).code(), Some(0));
    assert_eq!(names(&to), [""; 0]);
}

#[test]
fn program_under_nohup_survives_a_hangup() {
    let ann = wrapped(&Machine::loopback().chat("ann").room("general"), "nohup").start();
    hang_up(&ann);
    ann.say_and_wait("still here");
    let status = fs::read_to_string(format!("/proc/{}/status", ann.pid())).unwrap();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap();
    let ignored = u64::from_str_radix(ignored.trim(), 16).unwrap();
    let hangup_bit = 1;
    assert_eq!(ignored & hangup_bit, hangup_bit);
}

#[test]
fn folder_is_unpacked_beside_what_exists() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let to = folder(ann, "in");
    let deep = format!("{}/写真.txt", "d".repeat(150));
    let proj = tree(ann, "proj", &[".env", "run.sh", &deep]);
    fs::create_dir(proj.join("empty")).unwrap();
    assert!(Command::new("chmod").arg("4700").arg(proj.join("run.sh")).status().unwrap().success());
    for (link, target) in [("inside", "run.sh"), ("up", ".."), ("absolute", path_text(&to)), ("around", "empty/../..")]
    {
        std::os::unix::fs::symlink(target, proj.join(link)).unwrap();
    }
    run(ann, &["share", "general", path_text(&proj), "--hidden"]);
    fs::create_dir(to.join("proj")).unwrap();
    let extracting = command(ann, &["get", "general", "proj", "--extract", "-o", path_text(&to)]);
    assert_exit(&extracting.clone().run(b""), 2, "its name is taken");
    let mut person = Terminal::start_typed(extracting, (400, 20));
    person.wait_text("left out of proj.tar: proj/absolute, proj/around, proj/up");
    assert_eq!(person.wait_exit(), Some(0));
    let new = to.join("proj (1)");
    assert_eq!(names(&to), ["proj", "proj (1)"]);
    assert_eq!(names(&to.join("proj")), [""; 0]);
    assert_eq!(names(&new), [".env", &deep[..150], "empty", "inside", "run.sh"]);
    assert_eq!([&*deep, "inside"].map(|name| fs::read_to_string(new.join(name)).unwrap()), [&*deep, "run.sh"]);
    let mode = std::os::unix::fs::MetadataExt::mode(&new.join("run.sh").metadata().unwrap());
    assert_eq!(mode & 0o7777, 0o600);
}

#[test]
#[ignore = "slow"]
fn archives_of_other_programs_stay_inside_the_target() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let to = folder(ann, "in").join("target");
    let from = tree(ann, "from", &["a", "b", "sub/c", ".ssh/config"]);
    fs::hard_link(from.join("a"), from.join("same")).unwrap();
    let extract = |name: &str, bytes: &[u8]| {
        assert_eq!(command(ann, &["share", "general", "--as", name]).run(bytes).code, Some(0));
        command(ann, &["get", "general", name, "--extract", "-o", path_text(&to)]).run(b"")
    };
    let tar = |words: &[&str]| Command::new("tar").arg("cP").args(words).current_dir(&from).output().unwrap().stdout;
    assert_exit(&extract("up.tar", &tar(&["a", "--transform", "s,^b,../b,", "b"])), 2, "../b leads out");
    assert_exit(&extract("absolute.tar", &tar(&[path_text(&from.join("a"))])), 2, "leads out");
    assert_exit(&extract("cut.tar", &tar(&["sub/c"])[..514]), 2, "cut off");
    assert_exit(&extract("text.tar", &content(2000)), 2, "no tar archive");
    assert_eq!(names(&to), [""; 0]);
    assert_eq!(names(to.parent().unwrap()), ["target"]);

    assert_eq!(extract("loose.tar", &tar(&["./a", "same", "sub/c"])).code, Some(0));
    assert_eq!(extract("keys.tar", &tar(&[".ssh"])).code, Some(0));
    assert_exit(&extract("a.zip", b"PK"), 0, "saved as it is");
    assert_eq!(names(&to), ["_.ssh", "a.zip", "loose"]);
    assert_eq!(names(&to.join("loose")), ["a", "same", "sub"]);
}
