//! The rows of `/help`.

use crate::base::wording::Wording;
use crate::execute::slash::Slash;

/// The rows of `/help` that read differently in a pipe.
const RELEASED_HELP: &[(&str, &str)] = &[
    ("/delete", "take back the selected message, or your latest"),
    ("/cancel", "stop fetching a file, or all transfers here"),
    ("/remove", "list who moves on without WHO; add `yes` to do it"),
    ("/move", "go on in a private room; add with or without WHO"),
    ("/dismiss", "stay in this private room, though others have moved on"),
    ("/here", "make this network a home of the room; list or drop"),
    ("/admit", "let a held stranger into this room, on any network"),
    ("/contacts", "list conversations, requests and invitations"),
    ("/rebind", "move a name to the new key of somebody who reinstalled"),
    ("/unblock", "take them again"),
    ("/link", "show a code that makes another device yours; answer it"),
    ("/peers", "list the connected peers"),
    ("/forget", "forget an address, and stop dialling it"),
    ("/fingerprint", "show the room's fingerprint, to compare histories"),
    ("/typing", "whether you tell and see who is typing"),
    ("/crash", "crash a room's task, to see it restart"),
];

pub(super) fn of(slash: &Slash, wording: Wording) -> &'static str {
    let released = RELEASED_HELP.iter().find(|(name, _)| *name == slash.name());
    released.map_or(slash.help, |(_, help)| wording.pick(slash.help, help))
}
