//! The account: which rooms the user is in, whom they know, which devices they have, and what is left to do about it.
//!
//! This is a pure core, without a runtime, a store, a clock or a random source. [`Account::handle`] takes an
//! [`AccountInput`], and returns a refusal or the next account. What must follow from a change is an [intent](intents)
//! inside that account. So one write commits both, and a kill leaves nothing half done. What the history says comes in
//! as [`Observed`].
//!
//! Three queries decide, and the drivers in `node/` obey: [`members::candidates`] says who is invited to a successor, the
//! [`plan`] says which rooms, periods and relay tags are open, and [`plan::AccessPlan::admits`] says whether a peer may enter.
//! For the rooms of a team, [`teams::TeamRecord::policy`] says that.

pub(crate) mod contacts;
pub(crate) mod cut;
pub(crate) mod devices;
pub(crate) mod effects;
pub(crate) mod homes;
pub(crate) mod intents;
pub(crate) mod invitations;
pub(crate) mod marks;
pub(crate) mod members;
pub(crate) mod moves;
pub(crate) mod names;
pub(crate) mod objections;
pub(crate) mod observed;
pub(crate) mod plan;
mod planted;
pub(crate) mod relays;
pub(crate) mod rooms;
pub(crate) mod sharing;
#[cfg(test)]
mod simulator;
pub(crate) mod successors;
pub(crate) mod teams;

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{
    AuthorId, Key, RoomId, RoomName, Signer, Topic,
    relay::RelayAddress,
    team::{self, TeamId},
};
use serde::{Deserialize, Serialize};

use self::{
    contacts::ContactInput,
    devices::{DeviceInput, Devices},
    effects::Effect,
    intents::{Intent, IntentKind},
    names::{Label, SecretName},
    observed::Observed,
    relays::RelayInput,
    rooms::{RoomEntry, Rooms},
    sharing::Baseline,
    teams::{Founding, TeamInput, Teams, adding},
};
use crate::model::error::Code;
use crate::model::{
    devices::ledger::{Agreed, Ledger, Values},
    post::PostToken,
    private::PrivateError,
};

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Account {
    pub(crate) me: AuthorId,
    pub(crate) rooms: Rooms,
    #[serde(default)]
    pub(crate) teams: Teams,
    pub(crate) devices: Devices,
    /// The rooms, also public ones, in which an author's messages were deleted.
    pub(crate) thinned: BTreeSet<Topic>,
    pub(crate) intents: Vec<Intent>,
    /// The values on which this device has last agreed with the user's other devices.
    pub(crate) agreed: Agreed,
    /// Set while this is a *copy*, a restored or copied profile, that has not got the decisions of its original yet.
    baseline: Option<Baseline>,
}

/// What the user's secret key derives.
pub(crate) trait Keys {
    /// The full name of the conversation with another author, if their key is valid.
    fn conversation_with(&self, other: AuthorId) -> Option<SecretName>;

    /// The full name of the own room.
    fn notes(&self) -> Option<SecretName>;
}

/// What a transition needs of the world.
pub(crate) struct Context<'a> {
    pub(crate) now_ms: u64,
    pub(crate) entropy: &'a mut dyn FnMut() -> u8,
    /// `None` on a node without conversations.
    pub(crate) keys: Option<&'a dyn Keys>,
    /// Signs the entries of rosters.
    pub(crate) signer: Option<&'a dyn Signer>,
}

#[derive(Clone, Debug)]
pub(crate) enum AccountInput {
    Create(Label, Option<distchat_crdt::private::Lifetime>, Option<RelayAddress>),
    /// Gives a private room an alias, unless it has one.
    Adopt(SecretName, Arc<Observed>),
    /// Joins a private room by a printed invitation, or by one that `from` has sent.
    Accept {
        room: SecretName,
        from: Option<AuthorId>,
        relay: Option<relays::Offer>,
        observed: Arc<Observed>,
    },
    Decline(Key, Arc<Observed>),
    Invite {
        room: Topic,
        to: AuthorId,
        observed: Arc<Observed>,
    },
    Move {
        room: RoomName,
        label: Label,
        members: Vec<AuthorId>,
        observed: Arc<Observed>,
    },
    /// Dismisses the moves and objections of a current room or a conversation, or stops waiting for the invitees of an earlier one.
    Dismiss(Topic, Arc<Observed>),
    Join(Topic),
    Leave(Topic, Arc<Observed>),
    /// Deletes a room by its full name, or only one author's messages in it.
    Erase(RoomName, Option<AuthorId>),
    Contact(ContactInput),
    Relay(Topic, RelayInput),
    Device(DeviceInput),
    /// Creates a team.
    Found(Founding),
    /// Asks to join a team under this nick.
    JoinTeam(team::Invitation, String),
    Team(TeamId, TeamInput),
    /// Messages have arrived, or time has passed.
    Review(Arc<Observed>),
    /// These people, who stay behind in an earlier room, have the move.
    Told(Topic, Vec<AuthorId>),
    /// The relay of an earlier room has the move.
    Deposited(Topic),
    /// The intents with these tokens are done.
    Finished(Vec<PostToken>),
    /// An intent has failed, and its user was told so.
    Abandoned(PostToken),
    /// The profile was restored or copied.
    Copied,
    /// A copy has got the decisions of the original.
    CaughtUp(Arc<Ledger>),
    /// The account had these values when its [news](sharing::news) was posted. It now takes over the other devices'
    /// decisions from the ledger.
    Agree(Values, Arc<Ledger>),
    /// Takes over from the account whose key this one's replaces.
    Inherit(Arc<Account>),
}

#[derive(Debug)]
pub(crate) struct AccountChange {
    pub(crate) account: Account,
    /// The room that the input has added or entered.
    pub(crate) room: Option<Topic>,
    /// What the driver does once the account is saved. A restart has the same result, so these are not saved.
    pub(crate) effects: Vec<Effect>,
}

/// A transition under way. It is dropped if the input is refused.
struct Step<'a> {
    account: Account,
    context: Context<'a>,
    /// The room that the input has added or entered.
    room: Option<Topic>,
    warnings: Vec<Effect>,
}

impl Account {
    pub(crate) fn new(me: AuthorId) -> Self {
        Self {
            me,
            rooms: Rooms::default(),
            teams: Teams::default(),
            devices: Devices::default(),
            thinned: BTreeSet::new(),
            intents: Vec::new(),
            agreed: Agreed::default(),
            baseline: None,
        }
    }

    /// Drops the devices and intents if the account is that of another key, as after an interrupted link or a lost key.
    pub(crate) fn for_key(self, me: AuthorId) -> Self {
        if self.me == me {
            self
        } else {
            Self { rooms: self.rooms, teams: self.teams, thinned: self.thinned, ..Self::new(me) }
        }
    }

    pub(crate) fn handle(&self, input: AccountInput, context: Context<'_>) -> Result<AccountChange, PrivateError> {
        // After these inputs, effects open the rooms. After any other, the caller does, to return the room or the error.
        let opens_rooms = matches!(
            input,
            AccountInput::Join(_)
                | AccountInput::Agree(..)
                | AccountInput::CaughtUp(_)
                | AccountInput::Review(_)
                | AccountInput::Found(_)
                | AccountInput::Team(..)
        );
        let mut step = Step { account: self.clone(), context, room: None, warnings: Vec::new() };
        step.apply(input)?;
        intents::withdraw_invitations(self, &mut step.account);
        let mut effects = effects::between(self, &step.account, opens_rooms, step.context.now_ms);
        effects.append(&mut step.warnings);
        Ok(AccountChange { account: step.account, room: step.room, effects })
    }

    /// Whether this is a copy that must get the original's decisions before it posts its own.
    pub(crate) fn awaits_original(&self) -> bool {
        self.baseline.is_some()
    }
}

impl Step<'_> {
    fn apply(&mut self, input: AccountInput) -> Result<(), PrivateError> {
        match input {
            AccountInput::Create(label, lifetime, relay) => successors::create(self, &label, lifetime, relay)?,
            AccountInput::Adopt(room, observed) => successors::adopt(self, &room, &observed),
            AccountInput::Accept { room, observed, .. } if room.looks_unlisted => {
                adding::enter(self, &room)?;
                adding::spend_invitations(self, room.topic, &observed);
            }
            AccountInput::Accept { room, from, relay, observed } => {
                if let Some(from) = from {
                    contacts::allow(self, from, &observed.people)?;
                }
                successors::enter(self, &room, &observed);
                if let Some(offer) = relay {
                    relays::accept(self, &room, offer, &observed);
                }
            }
            AccountInput::Decline(key, observed) => invitations::decline(self, key, &observed)?,
            AccountInput::Invite { room, to, observed } if self.account.is_unlisted(room) => {
                adding::add(self, room, to, &observed)?
            }
            AccountInput::Invite { room, to, observed } => successors::invite(self, room, to, &observed)?,
            AccountInput::Move { room, label, members, observed } => {
                successors::move_on(self, &room, &label, &members, &observed)?
            }
            AccountInput::Dismiss(room, observed) => moves::dismiss(self, room, &observed),
            AccountInput::Join(room) => self.join(room)?,
            AccountInput::Leave(room, observed) => {
                self.account.rooms.set_joined(room, false);
                self.edit(room, |entry| invitations::note_before_leaving(entry, &observed));
                adding::spend_invitations(self, room, &observed);
            }
            AccountInput::Erase(room, author) => {
                let is_thinning = author.is_some();
                if is_thinning {
                    self.account.thinned.insert(RoomId::of(&room).topic());
                }
                self.intend(IntentKind::Erase { room: room.into(), author });
            }
            AccountInput::Contact(input) => contacts::handle(self, input)?,
            AccountInput::Relay(room, input) => relays::handle(self, room, input)?,
            AccountInput::Device(input) => devices::handle(self, input),
            AccountInput::Found(founding) => teams::commands::found(self, founding)?,
            AccountInput::JoinTeam(invitation, nick) => teams::invitations::accept(self, &invitation, nick)?,
            AccountInput::Team(team, input) => teams::handle(self, team, input)?,
            AccountInput::Review(observed) => {
                teams::rooms::follow(self);
                adding::accept_all(self, &observed)?;
                successors::follow_own_moves(self, &observed);
                invitations::note_left_rooms(&mut self.account.rooms, &observed);
                sharing::expire_baseline(self);
            }
            AccountInput::Told(room, authors) => self.edit(room, |entry| entry.note_told(authors)),
            AccountInput::Deposited(room) => self.edit(room, RoomEntry::note_deposited),
            AccountInput::Finished(tokens) => intents::finish(&mut self.account, &tokens),
            AccountInput::Abandoned(token) => self.account.intents.retain(|intent| intent.token != token),
            AccountInput::Copied => sharing::note_copy(self),
            AccountInput::CaughtUp(ledger) => sharing::yield_to(self, &ledger),
            AccountInput::Agree(posted, ledger) => sharing::agree(self, &posted, &ledger),
            AccountInput::Inherit(old) => sharing::inherit(self, &old),
        }
        Ok(())
    }

    fn join(&mut self, room: Topic) -> Result<(), PrivateError> {
        let name = self.account.rooms.get(room).map(|entry| entry.name.clone());
        match name {
            Some(name) if self.account.is_unlisted(room) => adding::enter(self, &name)?,
            _ => self.account.rooms.set_joined(room, true),
        }
        Ok(())
    }

    fn edit(&mut self, room: Topic, edit: impl FnOnce(&mut RoomEntry)) {
        if let Some(entry) = self.account.rooms.get_mut(room) {
            edit(entry);
        }
    }

    /// Joins or leaves the room that this step has added or entered.
    fn set_room_joined(&mut self, is_joined: bool) {
        if let Some(room) = self.room {
            self.account.rooms.set_joined(room, is_joined);
        }
    }

    fn random<const N: usize>(&mut self) -> [u8; N] {
        std::array::from_fn(|_| (self.context.entropy)())
    }

    fn intend(&mut self, task: IntentKind) {
        let token = PostToken(self.random());
        self.account.intents.push(Intent { token, task });
    }

    fn warn(&mut self, code: Code, message: String) {
        self.warnings.push(Effect::Warning(code, message));
    }
}
