//! What must still be done because of a change of the account.
//!
//! The invariant: an intent can be carried out any number of times. Each of its posts has a token, and the history
//! takes only one message for each token.

use distchat_crdt::{
    AuthorId, Topic, kind,
    private::{self, Moved},
    relay::Via,
};
use serde::{Deserialize, Serialize};

use super::{
    Account, invitations, members, moves,
    names::{Mark, SecretName},
    observed::Observed,
    planted::Bug,
    rooms::RoomEntry,
    teams::{self, adding},
};
use crate::model::{
    kinds::ADDED,
    post::PostToken,
    private::{Standing, Trust},
    team::added,
};

/// Follows the move from a public room, where a node shows no move by itself.
const MOVED_TO_PRIVATE: &str = "I have moved on to a private room, with those whom I have invited.";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Intent {
    pub(crate) token: PostToken,
    pub(crate) task: IntentKind,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum IntentKind {
    /// Post the user's name.
    Introduce(SecretName),
    /// Post the [cut](super::cut) of a room in its successor.
    Cut { room: SecretName, successor: SecretName, at_ms: u64 },
    /// Post a move in the room that it leaves.
    Announce { room: SecretName, successor: Mark, left_out: Vec<AuthorId> },
    Invite {
        room: SecretName,
        /// The room that `room` succeeds.
        replaces: Option<Mark>,
        /// Whom the invitation lists as members. For an unlisted room, whom the *added* names: see also
        /// [`Intent::is_entering`].
        invited: Vec<AuthorId>,
        /// Who gets the invitation.
        to: Vec<AuthorId>,
    },
    /// Repeat the topic of a room. Its text is not here, because the room may be one that forgets.
    Topic { room: SecretName, successor: SecretName },
    /// Repeat the hides of a team's room in its successor, whose team does not know the old admins.
    Hides { room: SecretName, successor: SecretName },
    /// Repeat the title of a team's room in its successor.
    Title { room: SecretName, successor: SecretName },
    /// Post an invitation in a conversation.
    InviteToTeam { room: SecretName, invitation: distchat_crdt::team::Invitation },
    /// Say in a room that a team has taken it over.
    Farewell { room: SecretName, text: String },
    /// Propose the room's relay to its members.
    Propose(SecretName),
    /// Delete a room, or only the messages of `author` in it.
    Erase { room: SecretName, author: Option<AuthorId> },
}

/// A message that an intent posts.
pub(crate) struct IntentMessage {
    pub(crate) room: SecretName,
    pub(crate) kind: u32,
    pub(crate) body: Vec<u8>,
    pub(crate) token: PostToken,
}

impl Intent {
    /// The room without which there is nothing to do.
    pub(crate) fn room(&self) -> &SecretName {
        match &self.task {
            IntentKind::Introduce(room) | IntentKind::Propose(room) => room,
            IntentKind::InviteToTeam { room, .. } | IntentKind::Farewell { room, .. } => room,
            IntentKind::Cut { successor, .. }
            | IntentKind::Topic { successor, .. }
            | IntentKind::Hides { successor, .. }
            | IntentKind::Title { successor, .. } => successor,
            IntentKind::Announce { room, .. } | IntentKind::Invite { room, .. } | IntentKind::Erase { room, .. } => {
                room
            }
        }
    }

    /// Whether this is the *added* by which the user lists themselves in an unlisted room that they enter. It waits for the
    /// room's history, which may have messages from before a restore: a post without these would fork the user's log.
    pub(crate) fn is_entering(&self) -> bool {
        matches!(&self.task, IntentKind::Invite { room, invited, .. } if room.looks_unlisted && invited.is_empty())
    }

    pub(super) fn invitees(&self, of: Topic) -> &[AuthorId] {
        match &self.task {
            IntentKind::Invite { room, to, .. } if room.topic == of => to,
            _ => &[],
        }
    }

    /// Returns the messages of an announcement, an invitation or a proposal. They follow from the account as it is now, so nobody
    /// gets a secret who was blocked or removed since the intent was made.
    pub(crate) fn posts(&self, account: &Account, observed: &Observed) -> Vec<IntentMessage> {
        let entry = account.rooms.get(self.room().topic);
        let mut posts = Vec::new();
        let mut post = |room: &SecretName, kind: u32, body| {
            // Each post in a room needs its own token. An intent posts each kind at most once there, so the kind is
            // mixed in.
            let token = PostToken((u128::from_be_bytes(self.token.0) ^ u128::from(kind)).to_be_bytes());
            posts.push(IntentMessage { room: room.clone(), kind, body, token });
        };
        let via = |entry: &RoomEntry| Via::new(entry.name.expose(), entry.via.relay.clone()).body();
        match (&self.task, entry) {
            (IntentKind::Announce { room, successor, left_out }, _) => {
                post(room, kind::MOVED, Moved { successor: *successor, left_out: left_out.clone() }.body());
                if room.expose().is_public() {
                    post(room, kind::TEXT, MOVED_TO_PRIVATE.into());
                }
            }
            (IntentKind::Invite { room, invited, to, .. }, Some(entry)) if room.looks_unlisted => {
                let may_be_added = |author: &AuthorId| adding::may_be_added(account, observed, entry, *author);
                let mut named = if self.is_entering() { vec![account.me] } else { invited.clone() };
                let is_group = account.is_group(room.topic);
                // A shorter list would make a group message pass for a smaller one.
                if !is_group {
                    named.retain(|author| *author == account.me || may_be_added(author));
                }
                let adds_only_user = to.is_empty();
                let is_outdated = adds_only_user && !entry.is_joined();
                if !named.is_empty() && !is_outdated {
                    post(room, ADDED, added::body(&named));
                }
                // A group message is known by its members, also before its own messages have arrived.
                let mut members = if is_group { named } else { Vec::new() };
                members.truncate(private::MAX_INVITED);
                let invitation =
                    private::Invitation { room: room.expose().clone(), replaces: Mark::default(), invited: members };
                let invitees = to.iter().copied().filter(may_be_added);
                for conversation in invitees.filter_map(|to| account.rooms.conversation_with(to)) {
                    post(&conversation.name, kind::INVITATION, invitation.body());
                }
            }
            (IntentKind::Invite { room, replaces, invited, to }, Some(entry)) => {
                let invitation = private::Invitation {
                    room: room.expose().clone(),
                    replaces: replaces.unwrap_or_default(),
                    invited: invited.clone(),
                };
                let invitees = to.iter().filter(|to| members::may_be_invited(account, observed, **to));
                for conversation in invitees.filter_map(|to| account.rooms.conversation_with(*to)) {
                    // The relay goes in a message of its own. A room without a relay needs that message only to take
                    // back an earlier one.
                    let needs_via = entry.via.relay.is_some() || !observed.vias(room, conversation.topic()).is_empty();
                    if needs_via {
                        post(&conversation.name, kind::VIA, via(entry));
                    }
                    post(&conversation.name, kind::INVITATION, invitation.body());
                }
            }
            (IntentKind::InviteToTeam { room, invitation }, Some(entry))
                if entry.standing() != Some(Standing::Blocked) =>
            {
                post(room, kind::INVITATION, teams::invitations::body(invitation));
            }
            // A removed member must not learn a relay's address. A proposal to use no relay has none, so it is always posted.
            (IntentKind::Propose(room), Some(entry))
                if entry.via.relay.is_none() || !has_removed_reader(account, observed, entry) =>
            {
                post(room, kind::VIA, via(entry));
            }
            _ => {}
        }
        posts
    }
}

/// Whether somebody who was removed may read a room: it has a successor, belongs to a team, or a member has moved on.
pub(super) fn has_removed_reader(account: &Account, observed: &Observed, room: &RoomEntry) -> bool {
    if !room.is_current() {
        return true;
    }
    let pending = invitations::pending(account, observed);
    !moves::of(account, observed, &pending, room).is_empty()
}

/// Takes back the unsent invitations to a room that has just got a successor. Those who come along are invited
/// to the successor instead.
pub(super) fn withdraw_invitations(before: &Account, after: &mut Account) {
    let is_current =
        |account: &Account, room: &SecretName| account.rooms.get(room.topic).is_some_and(RoomEntry::is_current);
    let mut intents = std::mem::take(&mut after.intents);
    intents.retain(|intent| {
        let IntentKind::Invite { room, .. } = &intent.task else { return true };
        let has_got_successor = is_current(before, room) && !is_current(after, room);
        !has_got_successor
    });
    after.intents = intents;
}

pub(super) fn finish(account: &mut Account, tokens: &[PostToken]) {
    let is_done = |intent: &mut Intent| tokens.contains(&intent.token) || Bug::DropsIntents.is_planted();
    let finished: Vec<Intent> = account.intents.extract_if(.., is_done).collect();
    for intent in finished {
        if let IntentKind::Erase { room, author: None } = intent.task {
            forget(account, room.topic);
        }
    }
}

/// Forgets an erased room. A blocked or verified contact stays, because that decision outlasts the messages.
fn forget(account: &mut Account, room: Topic) {
    if account.outlasts_forgetting(room) {
        return;
    }
    let contact = account.rooms.get(room).and_then(RoomEntry::contact);
    if contact.is_some_and(|contact| contact.standing == Standing::Blocked || contact.trust != Trust::Unverified) {
        account.rooms.set_joined(room, false);
        return;
    }
    match account.rooms.get(room).and_then(|entry| entry.team) {
        Some(team) => teams::rooms::forget(account, team, room),
        None => {
            account.rooms.remove(room);
        }
    }
    account.thinned.remove(&room);
    account.intents.retain(|intent| intent.room().topic != room);
}
