//! Reactions through a node before 0.7, which can only replace all that a person has given a line.

use distchat_node::{GuestId, Page, Post};

use crate::rpc::{Problem, Room};

impl Room {
    /// Returns a post of the user, or of a guest, in a form that the node knows. Fails if a reaction would be lost.
    pub(crate) async fn supported_post(&self, post: Post, guest: Option<GuestId>) -> Result<Post, Problem> {
        let Post::Emoji { to, emoji, given } = &post else { return Ok(post) };
        if self.client().capabilities().several_reactions {
            return Ok(post);
        }
        let author = match guest {
            Some(guest) => Box::pin(self.client().guest_author(guest)).await?,
            None => self.own_author(),
        };
        let lines = Box::pin(self.lines(Page::These(vec![*to]))).await?;
        let mut groups = lines.first().map(|line| line.split_reactions()).unwrap_or_default();
        groups.retain(|group| group.authors.contains(&author));
        let current: Vec<&str> = groups.iter().map(|group| group.emoji.as_str()).collect();
        let body = replacement(&current, emoji, *given)?;
        Ok(Post::Reaction { to: *to, emoji: body })
    }
}

/// Returns the body that replaces a person's `current` reactions.
fn replacement(current: &[&str], emoji: &str, is_given: bool) -> Result<String, Problem> {
    match current {
        [] | [_] if !is_given => Ok(String::new()),
        [] => Ok(emoji.to_owned()),
        [only] if *only == emoji => Ok(emoji.to_owned()),
        _ => {
            let why =
                "the distchat that is running is an older release, which would drop your other reaction: restart it";
            Err(Problem::new("node-too-old", why))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_node_drops_no_other_reaction() {
        assert_eq!(replacement(&[], "👍", true).unwrap(), "👍");
        assert_eq!(replacement(&["👍"], "👍", true).unwrap(), "👍");
        assert_eq!(replacement(&["👍"], "👍", false).unwrap(), "");
        assert_eq!(replacement(&["👍"], "🎉", true).unwrap_err().code, "node-too-old");
        assert_eq!(replacement(&["👍", "🎉"], "🎉", false).unwrap_err().code, "node-too-old");
    }
}
