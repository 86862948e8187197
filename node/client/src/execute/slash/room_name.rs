//! Finds a room's name in what people type in other chats: `design-team` for `Design Team`, and `general` for `#general`.

use distchat_node::RoomName;

use crate::base::units;
use crate::execute::slash::{self, Slash};
use crate::features::private::secret;
use crate::model::command::Command;

/// Reads a room on the command line. A group message may be written as it is shown: `dm/Bo, Cy Lopez`.
pub fn parse(text: &str) -> Result<RoomName, String> {
    let is_group = text.starts_with("dm/") && text.contains(',');
    let name = if is_group { text.trim().replace(", ", ",").replace(' ', "-") } else { text.to_owned() };
    match RoomName::parse_typed(&name) {
        Ok(room) => Ok(room),
        Err(_) if is_group && name.ends_with(',') => {
            Err("the list of people ends in a comma: write it without spaces".to_owned())
        }
        Err(error) => Err(error.to_string()),
    }
}

/// Returns the name that is probably meant, unless the text is that name already. It keeps `p/` or `TEAM/`.
pub fn suggest(text: &str) -> Option<String> {
    let text = text.trim().to_lowercase();
    // Neither a secret nor a private room that lacks its slash may become the name of a public one.
    let lacks_slash = !text.contains('/') && matches!(text.split_whitespace().next(), Some("p" | "dm"));
    if lacks_slash || text.contains('~') || secret::is_meant(&text) || slash::has_secret(&text) {
        return None;
    }
    let hyphenated = |part: &str| {
        let words = part.trim().trim_matches(['"', '“', '”']).trim_start_matches('#').split_whitespace();
        words.filter(|word| *word != "-").collect::<Vec<_>>().join("-")
    };
    let parts: Vec<String> = text.split('/').map(hyphenated).collect();
    let name = RoomName::parse_local(&parts.join("/")).ok()?;
    let is_unchanged = RoomName::parse_local(&text).is_ok_and(|typed| typed == name);
    if is_unchanged { None } else { Some(name.as_str().to_owned()) }
}

/// Returns the suggestion for a command that names a room or a new team, and the line with that name.
pub(crate) fn corrected(line: &str) -> Option<(String, String)> {
    if !line.starts_with('/') {
        return None;
    }
    let words: Vec<&str> = line.split_whitespace().collect();
    let slash = Slash::named(words.first()?)?;
    // How many words come before the name, and which words end it.
    let (start, keywords): (usize, &[&str]) = match (slash.name(), *words.get(1)?) {
        ("/team", "create" | "room" | "archive") => (2, &[]),
        ("/private", _) => (1, NameField::Private.keywords()),
        ("/move", _) => (1, NameField::Move.keywords()),
        _ if slash.takes_room() => (1, &[]),
        _ => return None,
    };
    let (command, rest) = words.split_at(start);
    let (name, argument) = corrected_argument(rest, keywords)?;
    Some((name, format!("{} {argument}", command.join(" "))))
}

/// Returns the suggestion for the name before the first option or keyword, and all the words with that name.
fn corrected_argument(words: &[&str], keywords: &[&str]) -> Option<(String, String)> {
    let is_option = |word: &&str| (*word != "-" && word.starts_with(['-', '–', '—'])) || keywords.contains(word);
    let (typed, options) = words.split_at(words.iter().position(is_option).unwrap_or(words.len()));
    let name = suggest(&typed.join(" "))?;
    let argument = [&[&*name], options].concat().join(" ");
    Some((name, argument))
}

/// A field of a form that takes a room's name. As after its slash command, options may follow: "team without bob".
#[derive(Clone, Copy)]
pub enum NameField {
    Join,
    Private,
    Move,
}

impl NameField {
    /// Returns the command for what a person has written. "Design Team" stands for `design-team`.
    pub fn read(self, text: &str) -> Result<Command, String> {
        let text = text.trim();
        if text.is_empty() {
            return Err("the room needs a name".to_owned());
        }
        let as_written = self.parse(text);
        if as_written.is_ok() && !text.contains('#') {
            return as_written;
        }
        let words: Vec<&str> = text.split_whitespace().collect();
        let Some((name, argument)) = corrected_argument(&words, self.keywords()) else { return as_written };
        match self.parse(&argument) {
            Ok(meant) if !has_stray_option(&words) => Ok(meant),
            _ => as_written.map_err(|why| format!("{why}; try {name}")),
        }
    }

    fn parse(self, text: &str) -> Result<Command, String> {
        match self {
            Self::Join => slash::join(text),
            Self::Private => slash::create_private(text),
            Self::Move => slash::move_on(text),
        }
    }

    /// The words that end the name.
    fn keywords(self) -> &'static [&'static str] {
        match self {
            Self::Join => &[],
            Self::Private => &["keep", "via"],
            Self::Move => &["with", "without", "yes"],
        }
    }
}

/// Returns a person's line with the name that they mean, if that is another. `known` are the rooms that they can see.
pub fn meant(line: &str, known: &[RoomName]) -> Option<String> {
    let argument: Vec<&str> = line.split_whitespace().skip(1).collect();
    if line.contains('\n') || has_stray_option(&argument) {
        return None;
    }
    let (_, corrected) = corrected(line)?;
    let is_meant_as_typed = match slash::read(line.to_owned()).command() {
        // `#general` is a valid name, which may be in use.
        Ok(Some(Command::Join(room) | Command::Leave(Some(room)))) if known.contains(&room) => true,
        // Any other valid line is corrected only for a `#`. Its spaces may separate options, and not words of a name.
        Ok(_) => !line.contains('#'),
        Err(_) => false,
    };
    let is_valid = slash::read(corrected.clone()).command().is_ok();
    (is_valid && !is_meant_as_typed).then_some(corrected)
}

/// Whether a part of the name may be an option that lacks its keyword: `/private plans 7d`, or `/move team bot yes`.
/// What such a line does cannot be undone, so it is not corrected. It fails, and the error suggests the name.
fn has_stray_option(words: &[&str]) -> bool {
    let is_confirmed = words.iter().any(|word| ["yes", "-y", "--yes"].contains(&&*word.to_lowercase()));
    let mut options = words.iter().map(|word| word.trim_start_matches(['-', '–', '—']));
    let has_keep = options.any(|option| option == "keep" || option.starts_with("keep="));
    // A time can begin only after the first word of the name.
    let has_lifetime = (1..words.len()).any(|at| units::lifetime(&words[at..].join(" ")).is_ok());
    is_confirmed || (has_lifetime && !has_keep)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_corrected_only_if_its_meaning_is_clear() {
        let known = [RoomName::parse("#irc").unwrap()];
        for (typed, expect) in [
            ("/join Design Team", Some("/join design-team")),
            ("/join #general", Some("/join general")),
            ("/private Our Plans --keep 7 days", Some("/private our-plans --keep 7 days")),
            ("/join #irc", None),
            ("/join general\nsee you at five", None),
            ("/private plans 7d", None),
            ("/private bookkeeping 7d", None),
            ("/team room acme/plans 7 days", None),
            ("/move team bot yes", None),
            ("/move team except bot yes", None),
        ] {
            assert_eq!(meant(typed, &known).as_deref(), expect, "{typed}");
        }
    }

    #[test]
    fn names_are_corrected_and_options_stay() {
        for (typed, expect) in [
            ("/join Design Team", Some("/join design-team")),
            ("/j #general", Some("/j general")),
            ("/join #p/Design - Team", Some("/join p/design-team")),
            ("/private \"Our Plans\" --keep 7 days", Some("/private our-plans --keep 7 days")),
            ("/team create Acme Inc -y", Some("/team create acme-inc -y")),
            ("/team room acme/#Design Team", Some("/team room acme/design-team")),
            ("/move New Room without bob", Some("/move new-room without bob")),
            ("/private --keep 7d plans", None),
            ("/join General", None),
            ("/join p team", None),
            ("/join team~abc def", None),
            ("/join #", None),
            ("/me Design Team", None),
        ] {
            assert_eq!(corrected(typed).map(|(_, line)| line).as_deref(), expect, "{typed}");
        }
    }
}
