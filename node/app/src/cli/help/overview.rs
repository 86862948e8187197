//! `distchat -h`: all commands on one page, grouped by task.

use super::{layout::section, page::HelpPage};

/// The commands for one task.
struct Group {
    task: &'static str,
    /// These get a line each.
    everyday: &'static [&'static str],
    /// These are only named.
    others: &'static [&'static str],
}

const GROUPS: &[Group] = &[
    Group {
        task: "Chat",
        everyday: &["open", "send", "history", "search", "share", "get"],
        others: &["web", "rooms", "files", "edit", "delete", "pin", "unpin", "pins"],
    },
    Group {
        task: "Teams and private rooms",
        everyday: &["team", "accept", "private", "relay"],
        others: &["invite", "decline", "remove", "move", "dismiss", "via"],
    },
    Group { task: "People", everyday: &["peers", "contacts"], others: &["id", "verify", "block", "unblock", "rebind"] },
    Group {
        task: "Your computers and your data",
        everyday: &["service", "link", "backup"],
        others: &["restore", "devices", "retire", "export", "import", "usage", "forget"],
    },
    Group { task: "Bots and scripts", everyday: &["hook", "tail"], others: &["daemon", "config", "completions"] },
    Group {
        task: "Troubleshooting and help",
        everyday: &["doctor"],
        others: &["here", "addresses", "lab", "man", "help"],
    },
];

const USAGE: &str = "\
Usage: distchat open                        chat in your browser
       distchat --room general --nick Ana   chat in this terminal
       distchat [OPTIONS] COMMAND";

const MORE: &str = "\
`distchat COMMAND -h` shows a command's examples and options.
`distchat --help` describes all commands, options and exit codes.";

/// Returns the names of all commands, in the order in which the help lists them.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    GROUPS.iter().flat_map(|group| group.everyday.iter().chain(group.others)).copied()
}

pub(super) fn text(program: &HelpPage) -> String {
    let group = |group: &Group| {
        let everyday = group.everyday.iter().filter_map(|name| program.command(name));
        let lines: String = everyday.map(|command| format!("  {:10}{}\n", command.name, command.summary)).collect();
        section(group.task, &format!("{lines}  More commands: {}\n", group.others.join(", ")))
    };
    let groups: String = GROUPS.iter().map(group).collect();
    format!("{}\n\n{USAGE}\n{groups}\n{MORE}\n", program.summary)
}
