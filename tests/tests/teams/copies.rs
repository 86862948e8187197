//! Devices, backups and exports, which may know less than the team does.

use std::fs;

use distchat_tests::{
    Chat, Machine,
    helpers::{command::run, devices::link, disk::is_on_disk, team::GENERAL},
    skip,
};

use super::{SECRET, assert_kept, intruder::Intruder, post, remove, team_on, wait_line, wait_team};

#[test]
#[ignore = "slow"]
fn second_devices_follow_a_removal_that_they_have_missed() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [mut ann, bob, mut eve] = team_on(lan.host(0), ["ann", "bob", "eve"]);
    let [mut laptop, mut phone] = [(&bob, "laptop"), (&eve, "phone")].map(|(first, name)| {
        link(first.launch(), &lan.host(1).chat(name));
        lan.host(1).chat(name).start()
    });
    post(&laptop, "from the laptop");
    assert_eq!(wait_line(&phone, GENERAL, "from the laptop")["author"], bob.author());
    laptop.stop();
    phone.stop();
    eve.stop();
    remove(&ann, "eve");
    post(&ann, SECRET);
    bob.wait_text(SECRET);
    ann.stop();

    laptop.restart();
    wait_line(&laptop, GENERAL, SECRET);
    drop(bob);
    phone.restart();
    wait_team(&phone, "standing", "removed");
    assert_kept(&laptop, &phone);
}

#[test]
#[ignore = "slow"]
fn restored_backups_do_not_undo_a_removal() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut eve] = team_on(&machine, ["ann", "bob", "eve"]);
    let backup = |chat: &Chat| chat.launch().profile_dir().with_extension("backup").display().to_string();
    for chat in [&bob, &eve] {
        run(chat.launch(), &["backup", &backup(chat)]);
    }
    remove(&ann, "eve");
    post(&ann, SECRET);
    ann.stop();
    bob.stop();
    eve.stop();
    let intruder = Intruder::of(&eve);
    for chat in [&mut bob, &mut eve] {
        fs::remove_dir_all(chat.launch().profile_dir()).unwrap();
        run(chat.launch(), &["restore", &backup(chat)]);
        chat.restart();
    }
    bob.wait_peers(1);

    ann.restart();
    wait_team(&eve, "standing", "removed");
    assert_kept(&bob, &eve);
    intruder.assert_held_back(&bob);
}

fn assert_history_outweighs_account(is_lost: bool) {
    let [mut ann, mut bob, mut eve] = team_on(&Machine::loopback(), ["ann", "bob", "eve"]);
    let account = bob.launch().profile_dir().join("account.cbor");
    let older = fs::read(&account).unwrap();
    eve.stop();
    let intruder = Intruder::of(&eve);
    remove(&ann, "eve");
    post(&ann, SECRET);
    bob.wait_text(SECRET);
    bob.kill9();
    ann.stop();
    if is_lost {
        fs::remove_file(account).unwrap();
    } else {
        fs::write(account, older).unwrap();
    }

    bob.restart();
    eve.restart();
    intruder.assert_held_back(&bob);
    assert_kept(&bob, &eve);
    ann.restart();
    post(&ann, "still a member");
    wait_line(&bob, GENERAL, "still a member");
}

#[test]
#[ignore = "slow"]
fn older_account_beside_a_newer_history_leaks_nothing() {
    assert_history_outweighs_account(false);
}

#[test]
#[ignore = "slow"]
fn lost_account_leaks_nothing() {
    assert_history_outweighs_account(true);
}

#[test]
#[ignore = "slow"]
fn import_is_passed_on_neither_by_a_lagging_member_nor_by_an_outsider() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut eve] = team_on(&machine, ["ann", "bob", "eve"]);
    bob.stop();
    eve.stop();
    let intruder = Intruder::of(&eve);
    let export = machine.directory().join("export").display().to_string();
    remove(&ann, "eve");
    post(&ann, SECRET);
    run(ann.launch(), &["export", GENERAL, "-o", &export]);
    ann.stop();
    bob.restart();
    eve.restart();
    post(&bob, "he has not heard");
    eve.wait_text("he has not heard");

    let zed = machine.chat("zed").start();
    for chat in [&bob, &zed] {
        run(chat.launch(), &["import", &export]);
        intruder.assert_held_back(chat);
        assert_kept(chat, &eve);
    }
    bob.restart();
    wait_team(&bob, "standing", "behind");

    ann.restart();
    wait_line(&ann, GENERAL, "he has not heard");
    assert_kept(&bob, &eve);
    assert!(!is_on_disk(zed.launch(), "he has not heard"));
}
