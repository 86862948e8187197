//! Several reactions of one author to one line.
//!
//! An author has one reaction body for each line. Several emoji share it, separated by spaces, so older releases show them, too.

use distchat_crdt::AuthorId;

use super::{
    error::RoomError,
    limits::MAX_REACTIONS,
    line::{Line, Reactions},
    post::Post,
};

impl Line {
    /// Returns the reactions as a chat shows them: an author who has given several emoji counts for each of them.
    pub fn split_reactions(&self) -> Vec<Reactions> {
        let mut groups: Vec<Reactions> = Vec::new();
        for whole in &self.reactions {
            for emoji in split(&whole.emoji) {
                match groups.iter_mut().find(|group| group.emoji == emoji) {
                    Some(group) => group.authors.extend_from_slice(&whole.authors),
                    None => groups.push(Reactions { emoji: emoji.to_owned(), authors: whole.authors.clone() }),
                }
            }
        }
        groups
    }

    /// Returns the post that takes this emoji back if the author has given it, and else adds it.
    pub fn toggle_reaction(&self, author: AuthorId, emoji: &str) -> Post {
        let current = split(self.reaction_of(author));
        let was_given = split(emoji).iter().all(|part| current.contains(part));
        Post::Emoji { to: self.key, emoji: emoji.to_owned(), given: !was_given }
    }

    /// Returns the body of an author's reaction, which is empty if there is none.
    pub(crate) fn reaction_of(&self, author: AuthorId) -> &str {
        let group = self.reactions.iter().find(|group| group.authors.contains(&author));
        group.map_or("", |group| group.emoji.as_str())
    }
}

/// Returns a body with the emoji added.
pub(crate) fn with(body: &str, emoji: &str) -> Result<String, RoomError> {
    let parts = distinct([split(body), split(emoji)].concat());
    if parts.len() > MAX_REACTIONS {
        return Err(RoomError::TooManyReactions);
    }
    let has_text = !parts.iter().copied().all(is_emoji);
    if has_text && parts.len() > 1 {
        return Err(RoomError::TextAmongReactions);
    }
    Ok(parts.join(" "))
}

/// Returns a body without the emoji. Front ends shorten a reaction in words, so any text takes that one back.
pub(crate) fn without(body: &str, emoji: &str) -> String {
    let taken_back = split(emoji);
    let takes_text_back = !taken_back.iter().copied().all(is_emoji);
    let mut parts = split(body);
    parts.retain(|part| if is_emoji(part) { !taken_back.contains(part) } else { !takes_text_back });
    parts.join(" ")
}

/// Returns the reactions in a body. Anything but a short list of emoji is one reaction.
fn split(body: &str) -> Vec<&str> {
    if body.is_empty() {
        return Vec::new();
    }
    let parts: Vec<&str> = body.split(' ').collect();
    let is_list = parts.len() <= MAX_REACTIONS && parts.iter().copied().all(is_emoji);
    if is_list { distinct(parts) } else { vec![body] }
}

fn distinct(parts: Vec<&str>) -> Vec<&str> {
    let mut kept = Vec::new();
    for part in parts {
        if !kept.contains(&part) {
            kept.push(part);
        }
    }
    kept
}

fn is_emoji(text: &str) -> bool {
    emojis::get(text).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_short_list_of_emoji_is_split() {
        assert_eq!(split("👍🏽 🇳🇴 🎉"), ["👍🏽", "🇳🇴", "🎉"]);
        assert_eq!(split("👍 👍"), ["👍"]);
        for whole in ["well done", "👍 yes", "1 2", "👍👍 🎉", "👍  🎉", "🍇 🍈 🍉 🍊 🍋 🍌 🍍"]
        {
            assert_eq!(split(whole), [whole]);
        }
    }

    #[test]
    fn reaction_in_words_stands_alone() {
        assert_eq!(with("", "well done").unwrap(), "well done");
        assert!(with("well done", "👍").is_err());
        assert!(with("👍", "well done").is_err());
        assert_eq!(without("well done", "👍"), "well done");
        assert_eq!(without("well done", "well…"), "");
    }
}
