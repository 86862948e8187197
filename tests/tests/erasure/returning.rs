//! Old copies of a text do not bring it back.

use std::fs;

use distchat_tests::{
    Launch, Machine,
    helpers::{
        command::{run, texts},
        disk::{contains, is_on_disk},
        wait::settle,
    },
};

use super::{SECRET, assert_erased, send, wait_erased};

fn alone(machine: &Machine, name: &str) -> Launch {
    machine.chat(name).options(["--linger", "0"])
}

fn path(machine: &Machine, name: &str) -> String {
    machine.directory().join(name).to_str().unwrap().to_owned()
}

#[test]
fn bundles_and_backups_neither_take_nor_return_the_text() {
    let machine = Machine::loopback();
    let ann = alone(&machine, "ann");
    let id = send(&ann, "general", SECRET);
    let [old_bundle, old_backup, bundle, backup] =
        ["old.dchat", "old.tar", "new.dchat", "new.tar"].map(|name| path(&machine, name));
    run(&ann, &["export", "general", "-o", &old_bundle]);
    run(&ann, &["backup", &old_backup]);
    run(&ann, &["delete", "general", "--id", &id]);
    assert_erased(&ann);

    run(&ann, &["import", &old_bundle]);
    assert_erased(&ann);
    run(&ann, &["export", "general", "-o", &bundle]);
    run(&ann, &["backup", &backup]);
    for file in [&bundle, &backup] {
        assert!(!contains(&fs::read(file).unwrap(), SECRET), "{file}");
    }

    let restored = alone(&Machine::loopback(), "ann");
    run(&restored, &["restore", &old_backup]);
    assert!(is_on_disk(&restored, SECRET));
    run(&restored, &["import", &bundle]);
    assert_erased(&restored);
    assert_eq!(texts(&restored, "general"), [""]);
}

#[test]
fn member_who_returns_with_the_original_loses_it() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let mut bob = machine.chat("bob").room("general").start();
    ann.wait_peers(1);
    let id = send(ann.launch(), "general", SECRET);
    bob.wait_text(SECRET);
    bob.stop();
    run(ann.launch(), &["delete", "general", "--id", &id, "--linger", "0"]);

    let bob = bob.launch().clone().start();
    settle(&[&ann, &bob]);
    wait_erased(bob.launch());
    wait_erased(ann.launch());
}

#[test]
fn repair_restores_a_damaged_stand_in_or_erasure_from_the_other() {
    const ERASURE: u32 = distchat_crdt::kind::ERASURE;
    for damaged_kind in [0, ERASURE] {
        let ann = alone(&Machine::loopback(), "ann");
        let id = send(&ann, "general", SECRET);
        run(&ann, &["delete", "general", "--id", &id]);
        let count = |launch: &Launch| run(launch, &["rooms"])[0]["rooms"][0]["messages"].clone();
        let before = count(&ann);

        let history = rusqlite::Connection::open(ann.profile_dir().join("history.sqlite3")).unwrap();
        history.execute("UPDATE message SET bytes = zeroblob(length(bytes)) WHERE kind = ?", [damaged_kind]).unwrap();
        drop(history);
        send(&ann, "general", "after the damage");
        assert_eq!(texts(&ann, "general"), ["", "after the damage"]);
        assert_eq!(count(&ann), before.as_u64().unwrap() + 1);
        assert_erased(&ann);
    }
}

#[test]
fn salvage_of_a_history_with_an_old_copy_erases_that() {
    let ann = alone(&Machine::loopback(), "ann");
    let id = send(&ann, "general", SECRET);
    let file = ann.profile_dir().join("history.sqlite3");
    let old_pages = fs::read(&file).unwrap();
    run(&ann, &["delete", "general", "--id", &id]);

    let mut damaged = [fs::read(&file).unwrap(), old_pages].concat();
    damaged[..16].fill(0);
    fs::write(&file, damaged).unwrap();
    run(&ann, &["rooms"]);
    assert_eq!(texts(&ann, "general"), [""]);
    assert!(!contains(&fs::read(&file).unwrap(), SECRET));
    run(&ann, &["verify"]);
}
