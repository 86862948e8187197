//! What must still be done because of a change of the account.
//!
//! The invariant: an intent can be carried out any number of times. Its posts have tokens, which the history remembers.

use distchat_crdt::{
    AuthorId, Topic, kind,
    private::{self, Moved},
    relay::Via,
};
use serde::{Deserialize, Serialize};

use super::{
    Account, cut, invitations, members, moves,
    names::{Mark, SecretName},
    observed::{Observed, People},
    planted::Bug,
    rooms::Entry,
    teams,
};
use crate::model::{
    post::PostToken,
    private::{Standing, Trust},
};

/// How many of those who are left out the text for older releases names.
const NAMED: usize = 20;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Intent {
    pub(crate) token: PostToken,
    pub(crate) task: Task,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Task {
    /// Post the user's name.
    Introduce(SecretName),
    /// Post the [cut] of a room in its successor.
    Cut {
        room: SecretName,
        successor: SecretName,
        at_ms: u64,
    },
    /// Post a move in the room that it leaves.
    Announce {
        room: SecretName,
        successor: Mark,
        left_out: Vec<AuthorId>,
    },
    Invite {
        room: SecretName,
        replaces: Option<Mark>,
        invited: Vec<AuthorId>,
        to: Vec<AuthorId>,
    },
    /// Repeat the topic of a room. Its text is not here, because the room may be one that forgets.
    Topic {
        room: SecretName,
        successor: SecretName,
    },
    /// Post an invitation in a conversation.
    InviteToTeam {
        room: SecretName,
        invitation: distchat_crdt::team::Invitation,
    },
    /// Say in a room that a team has taken it over.
    Farewell {
        room: SecretName,
        text: String,
    },
    /// Post the room's relay.
    Propose(SecretName),
    Erase {
        room: SecretName,
        author: Option<AuthorId>,
    },
}

/// A message that an intent posts.
pub(crate) struct Outgoing {
    pub(crate) room: SecretName,
    pub(crate) kind: u32,
    pub(crate) body: Vec<u8>,
    pub(crate) token: PostToken,
}

impl Intent {
    /// The room without which there is nothing to do.
    pub(crate) fn room(&self) -> &SecretName {
        match &self.task {
            Task::Introduce(room) | Task::Propose(room) => room,
            Task::InviteToTeam { room, .. } | Task::Farewell { room, .. } => room,
            Task::Cut { successor, .. } | Task::Topic { successor, .. } => successor,
            Task::Announce { room, .. } | Task::Invite { room, .. } | Task::Erase { room, .. } => room,
        }
    }

    pub(super) fn invitees(&self, of: Topic) -> &[AuthorId] {
        match &self.task {
            Task::Invite { room, to, .. } if room.topic == of => to,
            _ => &[],
        }
    }

    /// Returns the messages of an announcement, an invitation or a proposal. They follow from the account as it is now, so nobody
    /// gets a secret who was blocked or removed since the intent was made.
    pub(crate) fn posts(&self, account: &Account, seen: &Observed) -> Vec<Outgoing> {
        let (mut posts, entry) = (Vec::new(), account.rooms.get(self.room().topic));
        let mut post = |room: &SecretName, kind: u32, body| {
            // A token counts in one room, where an intent posts each kind once.
            let token = PostToken((u128::from_be_bytes(self.token.0) ^ u128::from(kind)).to_be_bytes());
            posts.push(Outgoing { room: room.clone(), kind, body, token });
        };
        let via = |entry: &Entry| Via::new(entry.name.expose(), entry.via.relay.clone()).body();
        match (&self.task, entry) {
            (Task::Announce { room, successor, left_out }, _) => {
                post(room, kind::MOVED, Moved { successor: *successor, left_out: left_out.clone() }.body());
                // Older releases show only this. They are in no room that forgets.
                if room.expose().lifetime().is_none() {
                    post(room, kind::TEXT, farewell(room, left_out, &seen.people).into_bytes());
                }
            }
            (Task::Invite { room, replaces, invited, to }, Some(entry)) => {
                let (replaces, invited) = (replaces.unwrap_or_default(), invited.clone());
                let invitation = private::Invitation { room: room.expose().clone(), replaces, invited };
                let reachable = to.iter().filter(|to| members::is_reachable(account, seen, **to));
                for conversation in reachable.filter_map(|to| account.rooms.with(*to)) {
                    // A message of its own, so that older releases still read the invitation.
                    if entry.via.relay.is_some() || !seen.vias(room, conversation.topic()).is_empty() {
                        post(&conversation.name, kind::VIA, via(entry));
                    }
                    post(&conversation.name, kind::INVITATION, invitation.body());
                    update_hint(room).into_iter().for_each(|text| post(&conversation.name, kind::TEXT, text.into()));
                }
            }
            (Task::InviteToTeam { room, invitation }, Some(entry)) if entry.standing() != Some(Standing::Blocked) => {
                post(room, kind::INVITATION, teams::invitations::body(invitation));
                let hint = format!(
                    "I invite you to the team {}. If you see no invitation, update the program.",
                    invitation.label
                );
                post(room, kind::TEXT, hint.into());
            }
            (Task::Propose(room), Some(entry)) if entry.via.relay.is_none() || !has_removed(account, seen, entry) => {
                post(room, kind::VIA, via(entry));
            }
            _ => {}
        }
        posts
    }
}

/// Whether somebody who was removed may read a room.
pub(super) fn has_removed(account: &Account, seen: &Observed, room: &Entry) -> bool {
    !room.is_current() || !moves::of(account, seen, &invitations::pending(account, seen), room).is_empty()
}

/// Takes back the unsent invitations to a room that has just got a successor. Who comes along is invited to that.
pub(super) fn withdraw_invitations(before: &Account, after: &mut Account) {
    let is_current =
        |account: &Account, room: &SecretName| account.rooms.get(room.topic).is_some_and(Entry::is_current);
    let is_outdated = |room: &SecretName| is_current(before, room) && !is_current(after, room);
    let is_kept = |intent: &&Intent| !matches!(&intent.task, Task::Invite { room, .. } if is_outdated(room));
    after.intents = after.intents.iter().filter(is_kept).cloned().collect();
}

fn farewell(room: &SecretName, left_out: &[AuthorId], people: &People) -> String {
    let name = |author: &AuthorId| match people.person(*author).nick {
        Some(nick) if nick != author.short() => format!("{nick} ({})", author.short()),
        _ => author.short(),
    };
    let mut names: Vec<String> = left_out.iter().take(NAMED).map(name).collect();
    names.extend((left_out.len() > NAMED).then(|| "others".to_owned()));
    match names.join(", ").as_str() {
        _ if room.expose().is_public() => {
            "I have moved on to a private room, with those whom I have invited.".to_owned()
        }
        "" => cut::MOVED_ON.to_owned(),
        names => format!("{}{names}, who can still read this one.", cut::MOVED_ON_WITHOUT),
    }
}

/// Older releases drop the invitation to a room that forgets without a word.
fn update_hint(room: &SecretName) -> Option<String> {
    let (label, lifetime) = (room.expose().label(), room.expose().lifetime()?);
    Some(format!(
        "I invite you to {label}, which keeps lines for {lifetime}. Without an invitation beside this, update the program."
    ))
}

pub(super) fn finish(account: &mut Account, tokens: &[PostToken]) {
    let is_done = |intent: &mut Intent| tokens.contains(&intent.token) || Bug::DropsIntents.is_planted();
    for intent in Vec::from_iter(account.intents.extract_if(.., is_done)) {
        if let Task::Erase { room, author: None } = intent.task {
            forget(account, room.topic);
        }
    }
}

/// The entry of a blocked or verified contact stays, because the decision outlasts the messages.
fn forget(account: &mut Account, room: Topic) {
    let contact = account.rooms.get(room).and_then(Entry::contact);
    if contact.is_some_and(|contact| contact.standing == Standing::Blocked || contact.trust != Trust::Unverified) {
        return account.rooms.set_joined(room, false);
    }
    match account.rooms.get(room).and_then(|entry| entry.team) {
        Some(team) => teams::rooms::forget(account, team, room),
        None => drop(account.rooms.remove(room)),
    }
    account.thinned.remove(&room);
    account.intents.retain(|intent| intent.room().topic != room);
}
