//! Files in the full-screen chat.

use std::fs;

use distchat_tests::{
    Key, Machine,
    helpers::{
        files::{folder, path_text},
        screen::{SIZE, enter, sit, wait_typed},
        wait::eventually,
    },
};

use super::{LARGE, content, names, share};

#[test]
fn paths_are_completed_and_dropped_ones_are_shared_on_request() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let launch = machine.chat("ann").room("general");
    let out = folder(&launch, "out");
    fs::create_dir(out.join("My Pictures")).unwrap();
    fs::write(out.join("My Pictures/cat.png"), content(2000)).unwrap();
    let ann = sit(launch, (140, 24));
    let at = out.display();
    ann.type_text(&format!("/share {at}/my"));
    ann.key(Key::Tab);
    wait_typed(&ann, &format!("/share {at}/My Pictures/"));
    ann.key(Key::Tab);
    wait_typed(&ann, &format!("/share {at}/My Pictures/cat.png"));
    enter(&ann, " so cute");
    bob.wait_text("[file] cat.png (2.0 kB) so cute");
    ann.wait_text("shared from here");

    let dropped = format!("'{at}/My Pictures/cat.png'");
    ann.paste(&dropped);
    ann.wait_text("to share this file, press Tab and Enter");
    ann.key(Key::Tab);
    wait_typed(&ann, &format!("/share {dropped}"));
    ann.key(Key::Enter);
    bob.wait_text("[file] cat.png (2.0 kB)");
}

#[test]
fn line_shows_the_fetch_which_can_be_cancelled() {
    let machine = Machine::loopback();
    let mut bob = machine.chat("bob").room("general").start();
    let launch = machine.chat("ann").room("general");
    let saved = folder(&launch, "in");
    let ann = sit(launch.options(["--download-dir", path_text(&saved)]), SIZE);
    share(bob.launch(), "general", "image.iso", LARGE);
    ann.wait_text("[file] image.iso (6.0 MB)");
    ann.wait_text("downloads it");
    bob.stop();
    enter(&ann, "/get");
    ann.wait_text("waiting: nobody online has it");
    enter(&ann, "/cancel");
    ann.wait_text("downloads it");

    ann.type_text("/get im");
    ann.key(Key::Tab);
    wait_typed(&ann, "/get image.iso");
    ann.key(Key::Enter);
    bob.restart();
    ann.wait_text("saves it");
    eventually("it is saved", || names(&saved) == ["image.iso"]);
    assert!(fs::read(saved.join("image.iso")).unwrap() == content(LARGE));
}

#[test]
fn selected_file_is_saved_into_a_folder() {
    let launch = Machine::loopback().chat("ann").room("general");
    let to = folder(&launch, "in");
    let ann = sit(launch.clone(), SIZE);
    for name in ["older", "newest"] {
        share(&launch, "general", name, 1000);
        ann.wait_text(&format!("[file] {name}"));
    }
    // Ctrl-Up, twice.
    ann.send_bytes(b"\x1b[1;5A\x1b[1;5A");
    enter(&ann, &format!("/get {}", to.display()));
    eventually("it is saved", || names(&to) == ["older"]);
}
