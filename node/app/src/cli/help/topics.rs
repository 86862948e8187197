//! What `distchat --help` says below the options.

use super::layout::{list, row};

/// The default path of the configuration file.
const DEFAULT_CONFIG_PATH: &str = if cfg!(windows) {
    r"%APPDATA%\distchat\config.toml"
} else if cfg!(target_os = "macos") {
    "~/Library/Application Support/distchat/config.toml"
} else {
    "$XDG_CONFIG_HOME/distchat/config.toml (~/.config/distchat/config.toml)"
};

const TOPICS: &str = r#"
Several chats and commands at once:
  They share the connections and the history of their profile. The first one to
  start serves the others, through the file `socket` in the profile's folder.

Input:
  Each line is a message to the current room. A line that starts with / is a
  command (/help lists them); //word sends the text /word. In a terminal you get
  a full-screen chat (F1 lists its keys); otherwise messages go to stdout and
  notices to stderr.

Where options come from, strongest first:
  flags        --nick ana --room general --room rust
               Add =false to turn a switch off: --no-mdns=false
  environment  DISTCHAT_NICK=ana DISTCHAT_ROOM=general,rust
               DISTCHAT_ and the option's name, as in DISTCHAT_NO_MDNS=true.
               Separate several values with commas or spaces. Empty variables
               are ignored.
  file         nick = "ana"
               room = ["general", "rust"]
               TOML, with the options' names as keys.
  The file is the one given with --config, or else
  {file}
  `distchat config` prints the current options, and where each comes from.
  If NO_COLOR is set and not empty, there are no colours.
"#;

pub(super) const EXIT_CODES: &[(&str, &str)] = &[
    (
        "0",
        "Success, or a closed output pipe. For the chat, `tail`, `web`, `lab`, `daemon` and `relay`, also Ctrl-C, \
         SIGTERM or SIGHUP",
    ),
    (
        "1",
        "Any other error, such as a message to an archived room; an interrupted command; other users could have \
         changed the profile's folder",
    ),
    (
        "2",
        "An invalid option or argument, also in the environment or the configuration file; a message that is empty or \
         too long, or could reach the wrong reader; a link code that is wrong, used or refused; a key that was replaced; a team refuses an invitation \
         or a change; `devices --forget`: that computer is connected",
    ),
    (
        "3",
        "Another program is using the profile, and cannot share it, or has other options; `web`, `relay`: one is \
         already running; \
         `tail --cursor`: another program is using that file",
    ),
    ("4", "The profile's key cannot be read or written"),
    ("5", "The profile is from a newer version, or its history cannot be opened (a damaged one is replaced)"),
    ("6", "Cannot listen on an address, or connect to it"),
    (
        "7",
        "Known to be incomplete. A command that writes: it is saved here and must not be repeated, but no other \
         computer has it yet, or fewer than `--wait` asks for; a command that reads, `link`: messages may still be \
         missing; `get`: the time is up, or nobody online has a former member's file; `accept`, `team`, `retire`: \
         waiting for a member to come online",
    ),
    (
        "8",
        "No such room, team, message, person, file, profile, linked computer, relay, proposed relay or remembered address, or no \
         message with these words",
    ),
    ("9", "`import`, `verify`, `share`, `get`, `backup`, `restore`: something is damaged or was changed"),
    ("10", "`doctor`: there are warnings"),
    ("11", "`doctor`: something keeps computers from connecting"),
];

/// Returns the text, with the path of the file on this system.
pub(super) fn text() -> String {
    let codes: Vec<_> = EXIT_CODES.iter().map(row).collect();
    TOPICS.replace("{file}", DEFAULT_CONFIG_PATH) + &list("Exit codes", &codes)
}
