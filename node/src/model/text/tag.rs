//! Names with a *tag*: the first digits of their author's key, which tell namesakes apart, as in `ana#7f3a`.

use std::ops::RangeInclusive;

use distchat_crdt::AuthorId;

use super::fold;

/// How many digits a tag has.
const DIGITS: RangeInclusive<usize> = 4..=64;
/// From how many digits on a tag is as good as the start of a key that is typed alone.
const MANY_DIGITS: usize = 8;

/// A name with a tag, as a chat shows it and a user types it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaggedName {
    /// [Comparable](comparable). A narrow screen may have cut its end off.
    name_start: String,
    digits: String,
}

impl TaggedName {
    /// Reads `ana#7f3a`, and the other forms in which chats show that: `≈ana#7f3a`, `an…#7f3a` and `ana·7f3a0c1e`.
    pub fn parse(typed: &str) -> Option<Self> {
        let (name, digits) = typed.rsplit_once(['#', '·'])?;
        let is_tag = DIGITS.contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        let name = name.trim_start_matches('≈').trim_end_matches(['…', '.']);
        if !is_tag || name.is_empty() {
            return None;
        }
        Some(Self { name_start: comparable(name), digits: digits.to_ascii_lowercase() })
    }

    pub(crate) fn has_few_digits(&self) -> bool {
        self.digits.len() < MANY_DIGITS
    }

    /// Whether this is the author, who has that nick.
    pub fn means(&self, author: AuthorId, nick: &str) -> bool {
        author.to_string().starts_with(&self.digits) && comparable(nick).starts_with(&self.name_start)
    }
}

/// Case does not matter, and `-` stands for a space.
fn comparable(name: &str) -> String {
    fold(name).replace(' ', "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shown_form_means_its_author_alone() {
        let author = AuthorId([0xbe; 32]);
        let means = |typed, author| TaggedName::parse(typed).is_some_and(|name| name.means(author, "Stu Dent"));
        for typed in ["Stu Dent#bebe", "stu-dent#BEBE", "≈Stu…·bebebebe", "stu...#bebe"] {
            assert!(means(typed, author), "{typed}");
            assert!(!means(typed, AuthorId([0xbf; 32])), "{typed}");
        }
        for typed in ["Stu Dent", "stu#beb", "other#bebe", "stu#bebex", "#bebe"] {
            assert!(!means(typed, author), "{typed}");
        }
    }
}
