//! `/share` sends only what the user means.

use std::{fs, io::Write, os::unix::fs::symlink, path::PathBuf, process::Command};

use distchat_tests::{
    Key, Launch, Machine,
    helpers::{
        command::{run, texts},
        disk::contains,
        files::{AVI, user_file},
        screen::{WIDE, answer, cancel, enter, sit, wait_typed},
    },
};

const POSITION: &str = "48,8.1N";

fn photo() -> Vec<u8> {
    let body = format!("http://ns.adobe.com/xap/1.0/\0<a exif:GPSLatitude='{POSITION}' tiff:Orientation='6'/>");
    let length = u16::try_from(body.len() + 2).unwrap().to_be_bytes();
    [b"\xff\xd8\xff\xe1", &length[..], body.as_bytes(), b"\xff\xda\x00\x02pixels\xff\xd9"].concat()
}

/// Returns the content of a shared file.
fn content(machine: &Machine, launch: &Launch, name: &str) -> Vec<u8> {
    let path = machine.directory().join(name);
    run(launch, &["get", "general", name, "-o", path.to_str().unwrap()]);
    fs::read(path).unwrap()
}

/// Makes a file that is being read until its writer is dropped.
fn pipe(machine: &Machine) -> (PathBuf, fs::File) {
    let path = machine.directory().join("slow");
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    let mut writer = fs::File::options().read(true).write(true).open(&path).unwrap();
    writer.write_all(b"the wrong file").unwrap();
    (path, writer)
}

#[test]
fn prefix_and_caption_share_no_folder() {
    let machine = Machine::loopback();
    let taxes = user_file(&machine, "Taxes/2025.pdf", b"income");
    let image = user_file(&machine, "a.png", b"x");
    let ann = machine.chat("ann").room("general").options(["--linger", "0"]);
    let input =
        format!("/share {} howto.pfd\n/share {} ~ 5 minutes ago\n", taxes.parent().unwrap().display(), image.display());
    let finished = ann.clone().run(input.as_bytes());
    assert_eq!(finished.code, Some(2), "{finished:?}");
    assert!(finished.stdout.concat().contains("put it in quotes"), "{finished:?}");
    assert_eq!(texts(&machine.chat("ann"), "general"), ["[file] a.png (1 B) ~ 5 minutes ago"]);

    let finished = ann.run(format!("/share '{}' for the office\n", taxes.parent().unwrap().display()).as_bytes());
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert!(finished.stderr.concat().contains("has 1 file, 6 B: 2025.pdf"), "{finished:?}");
}

#[test]
fn chat_confirms_a_folder_with_files_size_and_readers() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let folder = user_file(&machine, "Taxes/2025.pdf", b"income").parent().unwrap().to_owned();
    let ann = sit(machine.chat("ann").room("general"), WIDE);
    let line = format!("/share {}", folder.display());
    bob.say("hello");
    ann.wait_text("bob │ hello");
    enter(&ann, &format!("{line} howto.pfd"));
    ann.wait_text("nothing was shared");
    enter(&ann, &line);
    for text in ["has 1 file, 6 B: 2025.pdf", "general, which is open to this network", "so far: bob"] {
        ann.wait_text(text);
    }
    cancel(&ann, "Taxes");
    wait_typed(&ann, &line);
    assert_eq!(texts(&machine.chat("ann"), "general"), ["hello"]);
    ann.key(Key::Enter);
    answer(&ann, "  share  ");
    ann.wait_text("[file] Taxes.tar");
}

#[test]
fn profile_is_never_shared() {
    let machine = Machine::loopback();
    // The commands use its node.
    let ann = machine.chat("ann").room("general").start();
    let own = ann.launch().profile_dir();
    let elsewhere = user_file(&machine, "backup/notes", b"x").with_file_name("data");
    run(&machine.chat("other").data_dir(&elsewhere), &["id"]);
    let [link, key_link] = ["link", "key-link"].map(|name| machine.directory().join(name));
    symlink(&own, &link).unwrap();
    symlink(own.join("key"), &key_link).unwrap();
    let backup = elsewhere.parent().unwrap().to_owned();
    for path in [machine.data_dir(), own.join("key"), own.join("history.sqlite3"), own, link, key_link, backup] {
        let path = path.to_str().unwrap();
        let refused = machine.chat("ann").options(["share", "general", path]).run(b"");
        assert_eq!(refused.code, Some(2), "{path}: {refused:?}");
        assert!(refused.stderr.concat().contains("is a profile"), "{path}: {refused:?}");
        assert_eq!(ann.ask(&format!("/share {path}"), "error")["code"], "in-profile", "{path}");
    }
    assert!(ann.history().is_empty());
}

#[test]
fn delete_cancels_a_share_in_line_mode() {
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").room("general").options(["--linger", "0"]).start();
    let (path, writer) = pipe(&machine);
    ann.say_and_wait("the line before");
    ann.send(&format!("/share {}\n/delete", path.display()));
    ann.wait_told("the share is cancelled", distchat_tests::PATIENCE);
    drop(writer);
    ann.close_input();
    assert!(ann.wait_exit(distchat_tests::PATIENCE).success());
    assert_eq!(texts(&machine.chat("ann"), "general"), ["the line before"]);
}

#[test]
fn delete_cancels_a_share_in_the_chat() {
    let machine = Machine::loopback();
    let mut ann = sit(machine.chat("ann").room("general").options(["--linger", "0"]), WIDE);
    let (path, writer) = pipe(&machine);
    enter(&ann, "the line before");
    enter(&ann, &format!("/share {}", path.display()));
    enter(&ann, "/delete");
    ann.wait_text("the share is cancelled");
    drop(writer);
    enter(&ann, "another line");
    enter(&ann, "/delete");
    ann.wait_text("(deleted)");
    enter(&ann, "/quit");
    assert_eq!(ann.wait_exit(), Some(0));
    assert_eq!(texts(&machine.chat("ann"), "general"), ["the line before", ""]);
}

#[test]
fn chat_removes_a_position_unless_it_is_asked_for() {
    let machine = Machine::loopback();
    let one = user_file(&machine, "trip/one.jpg", &photo());
    let ann = sit(machine.chat("ann").room("general"), WIDE);
    let two = user_file(&machine, "two.jpg", &photo());
    for (path, option, name, stays) in [
        (&*one, "", "one.jpg", false),
        (one.parent().unwrap(), "", "trip.tar", false),
        (&*two, "--keep-position", "two.jpg", true),
    ] {
        enter(&ann, &format!("/share {} {option}", path.display()));
        if path.is_dir() {
            answer(&ann, "  share  ");
        }
        ann.wait_text(&format!("[file] {name}"));
        let shared = content(&machine, &machine.chat("ann"), name);
        assert_eq!(contains(&shared, POSITION), stays, "{name}");
        assert!(contains(&shared, "Orientation='6'"), "{name}");
        assert!(contains(&shared, "pixels"), "{name}");
    }
    assert_eq!(fs::read(one).unwrap(), photo());

    enter(&ann, &format!("/share {}", user_file(&machine, "a.avi", AVI).display()));
    ann.wait_text("may have a GPS position");
    answer(&ann, "  share  ");
    ann.wait_text("[file] a.avi");
}

#[test]
fn line_mode_removes_a_position() {
    let machine = Machine::loopback();
    let path = user_file(&machine, "one.jpg", &photo());
    let ann = machine.chat("ann").options(["--linger", "0"]);
    let finished = ann.clone().room("general").run(format!("/share {}\n", path.display()).as_bytes());
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert!(finished.stderr.concat().contains("without the GPS position: one.jpg"), "{finished:?}");
    assert!(!contains(&content(&machine, &ann, "one.jpg"), POSITION));
}
