//! The program as the executable of the macOS app. An icon there cannot pass arguments, so the file's name stands for `open`.

use std::ffi::OsString;
use std::path::Path;

/// The path of the executable in the app. Started by the link `distchat` beside it, the program behaves as usual.
const EXECUTABLE: &str = "Contents/MacOS/DistributedChat";

/// Returns this process's command line, which is `distchat open` for the app's icon.
pub(super) fn command_line() -> Vec<OsString> {
    if is_started_by_icon() { vec!["distchat".into(), "open".into()] } else { std::env::args_os().collect() }
}

pub(super) fn is_started_by_icon() -> bool {
    is_line_of_icon(std::env::args_os())
}

fn is_line_of_icon(mut line: impl Iterator<Item = OsString>) -> bool {
    let is_app = line.next().is_some_and(|program| Path::new(&program).ends_with(EXECUTABLE));
    // macOS may add a process serial number.
    is_app && line.all(|argument| argument.to_string_lossy().starts_with("-psn_"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_apps_executable_without_arguments_is_the_icon() {
        for (line, expect) in [
            ("/Applications/DistributedChat.app/Contents/MacOS/DistributedChat", true),
            ("/renamed.app/Contents/MacOS/DistributedChat -psn_0_4711", true),
            ("/renamed.app/Contents/MacOS/DistributedChat service login", false),
            ("/Applications/DistributedChat.app/Contents/MacOS/distchat", false),
            ("/usr/bin/DistributedChat", false),
            ("", false),
        ] {
            assert_eq!(is_line_of_icon(line.split_whitespace().map(OsString::from)), expect, "{line}");
        }
    }
}
