//! Runs a test as the root of a user namespace. A process with threads cannot enter one, so the test binary starts again.

use std::{cell::Cell, env, process::Command, sync::OnceLock, thread};

use crate::binary;

const INSIDE: &str = "DISTCHAT_TEST_IN_USER_NAMESPACE";
/// How a line of stderr begins in which a test says what it lacks even there.
const NEEDS: &str = "this test needs: ";
/// `ip netns` keeps its names in /run. Debian has `nft` and `tc` outside of a user's path.
const SET_UP: &str =
    r#"mount -t tmpfs tmpfs /run && export PATH="$PATH:/usr/sbin:/sbin" && { ip link set lo up; exec "$@"; }"#;

pub(super) fn is_inside() -> bool {
    env::var_os(INSIDE).is_some()
}

pub(super) fn available() -> Result<(), String> {
    static AVAILABLE: OnceLock<Result<(), String>> = OnceLock::new();
    AVAILABLE.get_or_init(|| crate::lan::pipe(unshare().arg("true"), "")).clone()
}

/// Tells the test outside why this one is skipped.
pub(super) fn report(need: &str) {
    eprintln!("{NEEDS}{need}");
}

/// Runs the current test, unless that was done. Returns what it has reported, and panics if it fails.
pub(super) fn run_this_test() -> Vec<String> {
    thread_local!(static HAS_RUN: Cell<bool> = const { Cell::new(false) });
    if HAS_RUN.replace(true) {
        return Vec::new();
    }
    let thread = thread::current();
    let mut command = unshare();
    command.arg(env::current_exe().expect("the test has a path")).env(binary::OVERRIDE, binary::distchat());
    command.args([
        "--include-ignored",
        "--nocapture",
        "--exact",
        thread.name().expect("this is the test's own thread"),
    ]);
    let output = command.output().expect("unshare has run before");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    eprint!("{stderr}");
    assert!(output.status.success() && stdout.contains(" 1 passed;"), "in a user namespace: {stdout}");
    stderr.lines().filter_map(|line| line.strip_prefix(NEEDS)).map(str::to_owned).collect()
}

fn unshare() -> Command {
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net", "--mount", "sh", "-c", SET_UP, "sh"]).env(INSIDE, "true");
    command
}
