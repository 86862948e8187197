//! Two copies of the program in different folders.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use distchat_tests::{Machine, binary};
use serde_json::Value;

use super::{assert_signs_in_once, calls_of, desktop, fails, run, script};

/// Stands in for systemd: `restart` runs the command of the unit that was enabled last.
const SYSTEMCTL: &str = r#"case $2 in
enable) echo "$3" >"$0.unit" ;;
restart)
    read -r unit <"$0.unit"
    words=$(/bin/sed -n "s/^ExecStart=[^']*'[^']*' //p" "$unit")
    /bin/sh -c "exec $words" >/dev/null 2>&1 &
    ;;
esac"#;

fn older_copy(machine: &Machine) -> PathBuf {
    let copy = machine.directory().join("old release/distchat");
    assert!(Command::new("install").arg("-D").arg(binary::distchat()).arg(&copy).status().unwrap().success());
    assert!(Command::new("touch").arg("--date=2001-01-01").arg(&copy).status().unwrap().success());
    copy
}

#[track_caller]
fn assert_runs(status: &Value, program: &Path) {
    let running = fs::read_link(format!("/proc/{}/exe", status["process"])).unwrap();
    assert_eq!(running, program.canonicalize().unwrap());
}

#[track_caller]
fn assert_runs_and_starts_at_login(status: &Value, program: &Path) {
    assert_runs(status, program);
    let unit = fs::read_to_string(status["entry"].as_str().unwrap()).unwrap();
    assert!(unit.contains(program.canonicalize().unwrap().to_str().unwrap()), "{unit}");
}

#[test]
#[ignore = "slow"]
fn newer_icon_takes_over_and_older_icon_does_not_downgrade() {
    let machine = Machine::loopback();
    let old_program = older_copy(&machine);
    let new = desktop(&machine);
    let old = new.clone().program(&old_program);
    script(&machine, "systemctl", SYSTEMCTL);
    let installed = run(&old, "service install --port 0 --notify off");

    script(&machine, "systemctl", r#"[ "$2" != restart ]"#);
    fails(&new, "open", 1, "the older program could not be replaced");
    assert_runs_and_starts_at_login(&run(&new, "service status"), &old_program);

    script(&machine, "systemctl", SYSTEMCTL);
    let upgraded = run(&new, "open");
    assert_runs_and_starts_at_login(&upgraded, binary::distchat());
    assert_eq!(upgraded["options"], installed["options"]);
    assert_signs_in_once(&calls_of(&machine, "xdg-open")[0]);

    assert_eq!(run(&old, "open"), upgraded);
    run(&old, "service stop");
    assert_runs_and_starts_at_login(&run(&old, "open"), binary::distchat());

    assert_runs_and_starts_at_login(&run(&old, "service install --port 0"), &old_program);
    run(&old, "service remove");
}

#[test]
#[ignore = "slow"]
fn login_entry_that_cannot_be_upgraded_is_reported_on_the_desktop() {
    let machine = Machine::loopback();
    let new = desktop(&machine);
    let old = new.clone().program(older_copy(&machine));
    script(&machine, "systemctl", SYSTEMCTL);
    let installed = run(&old, "service install --port 0");
    fs::write(installed["entry"].as_str().unwrap(), "the user's own unit").unwrap();

    let opened = new.clone().plain().options(["open"]).run(b"");
    assert_eq!(opened.code, Some(0), "{opened:?}");
    assert!(calls_of(&machine, "notify-send").concat().contains("could not be set to start at login"));
    assert_runs(&run(&new, "service status"), binary::distchat());
    run(&new, "service stop");
}
