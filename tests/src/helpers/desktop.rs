//! A stand-in for the notifications of a desktop.

use std::{env, process::Command};

use crate::Machine;

/// Stands for `notify-send`. It fails until the file `ready` exists. Its first call lasts until the file `go` does.
const LATE_DESKTOP: &str = r#"#!/bin/sh
cd "${0%/*}"
if [ -e ready ]; then echo "$3" >> shown; exit 0; fi
echo "$3" >> refused
while [ ! -e go ] && kill -0 $PPID; do sleep 0.05; done
exit 1
"#;

/// Returns a `PATH` that has the stand-in.
pub fn install_late_desktop(machine: &Machine) -> String {
    // A shell writes the stand-in: a file that a child of another test has open for writing cannot be executed.
    let mut write = Command::new("sh");
    write.args(["-c", "printf %s \"$0\" > notify-send && chmod +x notify-send", LATE_DESKTOP]);
    assert!(write.current_dir(machine.directory()).status().unwrap().success());
    format!("{}:{}", machine.directory().display(), env::var("PATH").unwrap())
}
