//! A released profile is whole after a kill at any step of its migration.

use std::{fs, os::unix::fs::PermissionsExt, path::Path};

use distchat_tests::{
    Machine,
    binary::workspace,
    faults::{DiskError, Operations},
    helpers::release::unpack,
    skip,
};

use super::files::{copy_privately, stable_output};

/// The other tests check what an undisturbed migration gives.
fn assert_survives_kills(released: &Path, commands: &[&[&str]]) {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let ann = machine.chat("ann").options(["--linger", "0"]);
    fs::set_permissions(machine.data_dir(), PermissionsExt::from_mode(0o700)).unwrap();
    let migrate = |kill_at| {
        copy_privately(released, &ann.profile_dir());
        disk.fail(Operations::Changes, DiskError::Kill, kill_at, u64::MAX);
        let is_killed = disk.under(ann.clone()).options(commands[0]).run(b"").code.is_none();
        // What a start writes after the migration's last steps is tested elsewhere.
        let has_old_state = state_of(released) == state_of(&ann.profile_dir());
        let is_midway = is_killed && (has_old_files(&ann.profile_dir()) || has_old_state);
        let mut answers = Vec::new();
        for command in commands {
            answers.push(stable_output(&ann, command));
        }
        fs::remove_dir_all(ann.profile_dir()).unwrap();
        (is_midway, answers)
    };
    let (_, whole) = migrate(u64::MAX);
    for step in 1.. {
        let (is_midway, answers) = migrate(step);
        assert_eq!(answers, whole, "killed at change {step}");
        if !is_midway {
            assert!(step > 5, "the kill does not work");
            return;
        }
    }
}

fn has_old_files(profile: &Path) -> bool {
    ["private.cbor", "devices.cbor"].iter().any(|name| profile.join(name).exists())
}

fn state_of(profile: &Path) -> Option<Vec<u8>> {
    fs::read(profile.join("state.cbor")).ok()
}

const HISTORY: &[&str] = &["history", "general"];

#[test]
#[ignore = "slow"]
fn release_0_4() {
    assert_survives_kills(&workspace().join("tests/data/release-0.4/profile"), &[HISTORY]);
}

#[test]
#[ignore = "slow"]
fn preview() {
    let commands = [HISTORY, &["contacts"], &["history", "p/team"]];
    let released = super::preview::profile();
    assert_survives_kills(&released.profile_dir(), &commands);
}

#[test]
#[ignore = "slow"]
fn release_0_5() {
    // The profile has the address of a relay, so it gets a network of its own.
    let Some(lan) = skip::loopback_or_skip() else { return };
    unpack("release-0.5", lan.host(0));
    let released = lan.host(0).data_dir().join("ann");
    let commands = [HISTORY, &["contacts"], &["devices"]];
    lan.on(0, || assert_survives_kills(&released, &commands));
}

#[test]
#[ignore = "slow"]
fn release_0_6() {
    // The profile has the port of a webhook, so it gets a network of its own.
    let Some(lan) = skip::loopback_or_skip() else { return };
    unpack("release-0.6", lan.host(0));
    let released = lan.host(0).data_dir().join("ann");
    let commands: [&[&str]; 3] = [&["history", "acme/general"], &["contacts"], &["team", "members", "acme"]];
    lan.on(0, || assert_survives_kills(&released, &commands));
}

#[test]
#[ignore = "slow"]
fn release_0_8() {
    // The profile has the address of a relay, so it gets a network of its own.
    let Some(lan) = skip::loopback_or_skip() else { return };
    unpack("release-0.8", lan.host(0));
    let released = lan.host(0).data_dir().join("ann");
    let commands: [&[&str]; 3] = [&["history", "p/board"], &["contacts"], &["team", "members", "acme"]];
    lan.on(0, || assert_survives_kills(&released, &commands));
}
