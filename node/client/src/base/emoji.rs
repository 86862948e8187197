//! Short names of emoji, such as `:+1:`.

use emojis::{Emoji, Group};

/// The groups of a keyboard, with their titles.
pub const GROUPS: [(&str, Group); 9] = [
    ("Smileys", Group::SmileysAndEmotion),
    ("People", Group::PeopleAndBody),
    ("Nature", Group::AnimalsAndNature),
    ("Food", Group::FoodAndDrink),
    ("Places", Group::TravelAndPlaces),
    ("Activities", Group::Activities),
    ("Objects", Group::Objects),
    ("Symbols", Group::Symbols),
    ("Flags", Group::Flags),
];

/// Returns the emoji of a group that have a short name. The others are too new for most fonts.
pub fn of(group: Group) -> impl Iterator<Item = &'static Emoji> {
    group.emojis().filter(|emoji| emoji.shortcode().is_some())
}

/// Replaces each word that is a short name. A text with a backtick or several lines may be code, and stays as it is.
pub fn expand(text: &str) -> String {
    if text.contains(['`', '\n']) {
        return text.to_owned();
    }
    let mut expanded = String::with_capacity(text.len());
    for piece in text.split_inclusive(char::is_whitespace) {
        let word = piece.trim_end_matches(|c: char| c.is_whitespace() || ".,!?".contains(c));
        let name = word.strip_prefix(':').and_then(|name| name.strip_suffix(':'));
        expanded.push_str(name.and_then(emojis::get_by_shortcode).map_or(word, Emoji::as_str));
        expanded.push_str(piece.get(word.len()..).unwrap_or_default());
    }
    expanded
}

/// Returns the emoji whose names begin like this, those with the shortest names first.
pub fn starting_with(start: &str) -> Vec<&'static str> {
    let all = emojis::iter().flat_map(|emoji| emoji.shortcodes().map(|name| (name, emoji.as_str())));
    let mut found: Vec<_> = all.filter(|(name, _)| name.starts_with(start)).collect();
    found.sort_unstable_by_key(|(name, _)| (name.len(), *name));
    found.into_iter().map(|(_, emoji)| emoji).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_are_replaced() {
        assert_eq!(expand(":+1: done :tada:! :nothing:"), "👍 done 🎉! :nothing:");
        for text in ["fd00::a:b:1", "12:100:5", "`a :+1: b`", "a\n:100: b"] {
            assert_eq!(expand(text), text);
        }
    }
}
