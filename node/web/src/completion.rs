//! What the page's input completes to: the commands and emoji of the other front ends.

use distchat_client::base::emoji::{GROUPS, of};
use distchat_client::execute::slash::{self, COMMANDS, Slash};
use distchat_client::rpc::{Problem, operations};
use distchat_node::RoomName;
use serde::Serialize;

use super::calls::Caller;
use super::submit::{check_for_guest, parse_command};

#[derive(Serialize)]
pub(super) struct CommandHelp {
    usage: &'static str,
    help: &'static str,
}

#[derive(Serialize)]
pub(super) struct EmojiGroup {
    title: &'static str,
    /// Each with its description and its short names.
    emoji: Vec<(&'static str, &'static str, Vec<&'static str>)>,
}

/// Whether the page would take the command. An example of it goes through the real checks, so no list has to repeat them.
fn is_offered(command: &Slash, is_guest: bool) -> bool {
    let without_argument = command.name().to_owned();
    // `1` passes as a number, a name or a text.
    let with_argument = format!("{without_argument} 1");
    let is_valid = |line: &String| slash::read(line.clone()).command().is_ok();
    let Some(example) = [without_argument, with_argument].into_iter().find(is_valid) else {
        // The command needs other arguments, which none of a guest's commands does.
        return !is_guest;
    };
    parse_command(example).is_ok_and(|command| !is_guest || check_for_guest(&command).is_ok())
}

operations! {
    impl Caller, without stubs;

    /// Returns the commands to suggest to this user. `room` is there only because each call of a guest must name their room.
    #[operation("commands", Read, page = Guests)]
    fn commands(&self, room: Option<RoomName>) -> Vec<CommandHelp> {
        let _ = room;
        let suggested = COMMANDS.iter().filter(|command| command.is_suggested());
        let offered = suggested.filter(|command| is_offered(command, self.user.guest().is_some()));
        Ok(offered.map(|command| CommandHelp { usage: command.usage, help: command.help }).collect())
    }

    /// Returns whether a text must be kept out of the browser's storage. `room` is unused, as in `commands`.
    #[operation("has-secret", Read, page = Guests)]
    fn has_secret(&self, room: Option<RoomName>, text: String) -> bool {
        let _ = room;
        Ok(distchat_client::execute::slash::has_secret(&text))
    }

    /// Returns all emoji that have a short name, in the order of an emoji keyboard. `room` is unused, as in `commands`.
    #[operation("emoji", Read, page = Guests)]
    fn emoji(&self, room: Option<RoomName>) -> Vec<EmojiGroup> {
        let _ = room;
        let group = |(title, group)| {
            let emoji = of(group).map(|emoji| (emoji.as_str(), emoji.name(), emoji.shortcodes().collect()));
            EmojiGroup { title, emoji: emoji.collect() }
        };
        Ok(Vec::from(GROUPS.map(group)))
    }
}
