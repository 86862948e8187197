//! Before release 0.7, a person had one reaction to a line. Such a node can only replace it, and such a client expects one
//! emoji.

use distchat_node::{Event, GuestId, Key, Page, Post, Reaction, Timestamp, Update};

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

/// For a reaction with several emoji, returns an update with the last one alone, to be sent before the whole list.
pub(super) fn last_emoji_alone(update: &Update) -> Option<Update> {
    let Update::Event(Event::Reacted { room, reaction }) = update else { return None };
    let emoji = reaction.last_of_several()?.to_owned();
    // Clients keep the reaction with the greatest key, and that must be the whole list.
    let just_before = Timestamp(reaction.key.time.0.saturating_sub(1));
    let key = Key { time: just_before, id: reaction.key.id };
    let reaction = Reaction { key, emoji, ..*reaction };
    Some(Event::Reacted { room: room.clone(), reaction }.into())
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
