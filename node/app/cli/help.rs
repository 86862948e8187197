//! What `--help` says below the options.

/// The default path of the configuration file.
const USUAL: &str = if cfg!(windows) {
    r"%APPDATA%\distchat\config.toml"
} else if cfg!(target_os = "macos") {
    "~/Library/Application Support/distchat/config.toml"
} else {
    "$XDG_CONFIG_HOME/distchat/config.toml (~/.config/distchat/config.toml)"
};

const MORE: &str = "\
Examples:
  distchat --room general                  chat with everybody on this network
  distchat --room general --name second    a second profile on the same machine
  distchat --room lobby --room rust        two rooms; what you type goes to the first
  echo hello | distchat --room general     send one line and leave
  distchat --json --stay < /dev/null       print what happens, for a program to read
  distchat --connect 192.168.1.20          also chat with a node on another network
  distchat config                          print the options in force, as a file to start from
  uptime | distchat send general --wait 2  send it, and wait until two others have it on disk
  distchat tail general -f --json          print new messages, for a program to read
  distchat hook add general ci             print a URL for tools that post to Slack
  distchat send dm/ana hello               write to one person
  distchat share general photo.jpg         share a file; `get general photo.jpg` saves it
  distchat team create acme                make a team; `team invite acme` lets a colleague in
  distchat private team                    make p/team, which only invited people can read
  distchat private ops --keep 7d           make one that forgets its lines after a week
  distchat relay --public example.org      run a relay, and print its address
  distchat private team --via ADDRESS      make a room that works across the internet
  distchat web --guests general            chat in the browser; guests scan a QR code
  distchat link                            show a code that makes another computer you, too
  distchat backup chat.backup              save the whole profile; `restore` brings it back
  distchat daemon --room general           run a node for chats and commands to use

One node per profile:
  A chat or command uses the node of its profile if one is running, whether in a service,
  a chat or another command. Otherwise it runs one itself, which others can then use.
  They connect through the file `socket` in the profile's directory.

Input:
  Each line is a message to the current room. A line that starts with / is a command
  (/help lists them); //word sends the text /word. In a terminal you get a
  full-screen chat (F1 lists its keys); otherwise messages go to stdout and notices
  to stderr.

Where options come from, in order of precedence:
  flags         --nick ana --room general --room rust
  environment   DISTCHAT_NICK=ana DISTCHAT_ROOM=general,rust DISTCHAT_NO_MDNS=true
                DISTCHAT_ and the option's name. Options that may be repeated take a list
                separated by commas or spaces. Empty variables are ignored.
  file          nick = \"ana\"
                room = [\"general\", \"rust\"]
                TOML, with the options' names as keys. The file is the one given with
                --config, or else
                {file}
  distchat config prints the options in force, and where each of them comes from.
  If NO_COLOR is set and not empty, there are no colours.

Exit codes:
  0  success, also after Ctrl-C, SIGTERM or a closed pipe
  1  unexpected error, or a command was interrupted, or others could have tampered with
     the profile's directory
  2  invalid option or argument, also in the environment or in the configuration file
  3  the profile is in use by another process, whose node cannot be used;
     `tail --cursor`: another process uses that file
  4  the profile's key cannot be read or written
  5  the history is from a newer version or cannot be opened (a damaged one is replaced)
  6  cannot listen on an address, or connect to it
  7  `--wait`: the message or file is stored here, but not yet by as many others as requested;
     `--sync`: the room could not catch up; `get --timeout`: the time is up;
     `accept`: no member of the team is online
  8  nothing was found: no such room, person, file or profile, or no message with these words
  9  `import`, `verify`, `share`, `get`, `backup`, `restore`: something is damaged
     or was changed
 10  `doctor`: there are warnings
 11  `doctor`: something keeps nodes from connecting";

/// Returns the text, with the path of the file on this system.
pub(super) fn more() -> String {
    MORE.replace("{file}", USUAL)
}
