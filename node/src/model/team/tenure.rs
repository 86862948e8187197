//! Which messages of a former member count as written by a member.

use distchat_crdt::{
    AuthorId, Timestamp, Topic,
    team::{Action, Entry, Team},
};

/// How the end of a membership applies to one room or period.
#[derive(Clone, Copy)]
pub(crate) enum Tenure {
    /// Up to the tips that the exclusion has for the room or period with this topic.
    UpToTips(Topic),
    /// Up to the date of the exclusion. It has no tips for an unlisted room, which its author may not know.
    UpToExclusion,
}

impl Tenure {
    /// Whether the author is a member, or still was one when they wrote this message.
    pub(crate) fn covers(self, team: &Team, author: AuthorId, time: Timestamp, seq: u64) -> bool {
        if let Self::UpToTips(part) = self {
            return team.vouches_for(part, author, time, seq);
        }
        let Some(former) = team.former.get(&author) else { return team.members.contains_key(&author) };
        former.revocations.iter().any(|exclusion| time.millis() <= date_ms(exclusion))
    }
}

fn date_ms(exclusion: &Entry) -> u64 {
    match exclusion.action() {
        // The entry is a copy, which may have been made much later.
        Action::Retire(retirement, _) => retirement.time().millis().min(exclusion.time_ms()),
        _ => exclusion.time_ms(),
    }
}
