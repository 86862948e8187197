//! The line that sums up the skipped tests.
//!
//! The test runner has no hook for its end. So another process collects the skips, and prints when its input closes.

use std::{
    io::{self, Write},
    process::{Child, Command, Stdio},
    sync::LazyLock,
    thread,
};

/// Takes lines with a test, a tab, and what the test needs.
const AWK: &str = r#"
    !seen[$0]++ && !count[$2]++ { needs[++kinds] = $2 }
    END {
        for (at = 1; at <= kinds; at++) line = line (at > 1 ? "; " : "") count[needs[at]] " without " needs[at]
        print "skipped, though counted as passed: " line
    }"#;

/// Notes that the current test is skipped.
pub(super) fn add(need: &str) {
    static COLLECTOR: LazyLock<io::Result<Child>> = LazyLock::new(|| collector().stdout(io::stderr()).spawn());
    let line = format!("{}\t{need}\n", thread::current().name().unwrap_or("a test"));
    let input = COLLECTOR.as_ref().ok().and_then(|collector| collector.stdin.as_ref());
    let was_collected = match input {
        Some(mut input) => input.write_all(line.as_bytes()).is_ok(),
        None => false,
    };
    if !was_collected {
        // Not `eprintln!`: the test runner hides what a passing test prints that way.
        let _ = write!(io::stderr(), "skipped: {line}");
    }
}

fn collector() -> Command {
    let mut command = Command::new("awk");
    command.args(["-F", "\t", AWK]).stdin(Stdio::piped());
    command
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn skips_are_counted_once_in_one_line() {
        let awk = collector().stdout(Stdio::piped()).spawn().unwrap();
        awk.stdin.as_ref().unwrap().write_all(b"a\troot\nb\tzsh (apt install zsh)\na\troot\nc\troot\n").unwrap();
        let line = String::from_utf8(awk.wait_with_output().unwrap().stdout).unwrap();
        assert_eq!(line, "skipped, though counted as passed: 2 without root; 1 without zsh (apt install zsh)\n");
    }
}
