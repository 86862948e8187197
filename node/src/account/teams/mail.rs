//! What a team leaves at its relay.
//!
//! The invariant: messages are deposited under a key that descends from all revocations known here, and the roster, which has the
//! keys, is sealed only for members.

use std::{cmp::Reverse, collections::BTreeSet};

use distchat_crdt::{
    AuthorId,
    relay::RelayAddress,
    team::{EntryId, MailboxKey, TeamId},
};
use serde::{Deserialize, Serialize};

use super::{Record, commands, greetings};
use crate::{
    account::{DAY_MS, Step, planted::Bug},
    model::{
        private::PrivateError,
        team::{TeamStanding, greeting::Greeting},
    },
};

/// How often the roster is deposited again, and for how long a former relay is tried.
const RENEWAL_MS: u64 = 7 * DAY_MS;
/// How many of the last removed are told with each deposit of the roster.
const TOLD: usize = 16;
/// How many members get a receipt, admins first.
const RECEIPT_READERS: usize = 32;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Mail {
    /// The address that this device uses. It is the roster's, unless an invitation or the user has given another since.
    pub(super) relay: Option<RelayAddress>,
    followed: Option<RelayAddress>,
    /// The relay that the user has left, and when. Members who are away look there.
    former: Option<(RelayAddress, u64)>,
    /// The id of the mailbox, and the position after which to fetch.
    cursor: (u64, u64),
    /// The heads of the roster there, and when it was deposited.
    deposited: (BTreeSet<EntryId>, u64),
    /// Whether the admins are yet to be told that this node has heard of a removal.
    pub(super) owes_receipt: bool,
}

impl Mail {
    pub(super) fn follow(&mut self, relay: &Option<RelayAddress>) {
        if self.followed != *relay {
            (self.relay, self.followed) = (relay.clone(), relay.clone());
        }
    }

    /// A node has one link to a relay's key, so it cannot tell a former host.
    pub(super) fn leave_for(&mut self, new: Option<&RelayAddress>, now_ms: u64) {
        self.former =
            self.relay.clone().filter(|old| Some(old.key()) != new.map(RelayAddress::key)).map(|old| (old, now_ms));
    }

    pub(crate) fn former(&self, now_ms: u64) -> Option<&RelayAddress> {
        self.former.as_ref().filter(|(_, at_ms)| now_ms < at_ms + RENEWAL_MS).map(|(relay, _)| relay)
    }

    pub(crate) fn position(&self, mailbox: u64) -> u64 {
        if self.cursor.0 == mailbox { self.cursor.1 } else { 0 }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum MailInput {
    /// A mailbox has had these parcels for the user, up to a position.
    Fetched { mailbox: u64, position: u64, parcels: Vec<(AuthorId, Greeting)> },
    /// The relay has the roster with these heads.
    Deposited(BTreeSet<EntryId>),
    /// It has a receipt that was made at these heads.
    Receipted(BTreeSet<EntryId>),
    /// The former relay has the roster.
    Parted,
    /// There are messages to deposit.
    NeedKey,
}

pub(super) fn handle(step: &mut Step<'_>, id: TeamId, input: MailInput) -> Result<(), PrivateError> {
    let now_ms = step.context.now_ms;
    let Record { mail, roster, .. } = commands::record(step, id);
    match input {
        MailInput::Fetched { mailbox, position, parcels } => {
            if std::mem::replace(&mut mail.cursor, (mailbox, position)).0 != mailbox {
                mail.deposited = Default::default();
            }
            for (from, Greeting { heads, entries, removal, unaware, time_ms, .. }) in parcels {
                greetings::take(step, id, from, Greeting { entries, removal, ..Greeting::default() });
                let record = commands::record(step, id);
                unaware.iter().for_each(|unaware| greetings::note_heard(record, from, unaware));
                if heads == *record.roster.heads() && record.team().members.contains_key(&from) {
                    record.mail.deposited = (heads, time_ms.unwrap_or(0).min(now_ms));
                }
            }
        }
        MailInput::Deposited(heads) => mail.deposited = (heads, now_ms),
        MailInput::Receipted(heads) => mail.owes_receipt &= heads != *roster.heads(),
        MailInput::Parted => mail.former = None,
        MailInput::NeedKey => commands::add_key(step, id)?,
    }
    Ok(())
}

/// The relay that the user needs now. Somebody who has left stays only to say so.
pub(crate) fn relay(record: &Record, me: AuthorId) -> Option<&RelayAddress> {
    record.mail.relay.as_ref().filter(|_| match record.standing(me) {
        TeamStanding::Member | TeamStanding::Joining | TeamStanding::Behind => true,
        TeamStanding::Left => record.notice.is_none() && !is_deposited(record),
        TeamStanding::Removed | TeamStanding::Refused(_) => false,
    })
}

pub(crate) fn is_deposited(record: &Record) -> bool {
    record.mail.deposited.0 == *record.roster.heads()
}

pub(crate) fn is_due(record: &Record, me: AuthorId, now_ms: u64) -> bool {
    matches!(record.standing(me), TeamStanding::Member | TeamStanding::Left)
        && (!is_deposited(record) || now_ms.abs_diff(record.mail.deposited.1) > RENEWAL_MS)
}

/// The key for the user's messages, if there is one and they may deposit any.
pub(crate) fn key(record: &Record, me: AuthorId) -> Option<MailboxKey> {
    let key = if Bug::KeepsKey.is_planted() { record.team().keys.first().copied() } else { record.team().current_key };
    key.filter(|_| record.standing(me) == TeamStanding::Member)
}

/// A greeting, and for whom it is sealed.
pub(crate) type Parcel = (Vec<AuthorId>, Greeting);

/// The whole roster for the members, and their removal for the removed. Only the last parcel has the heads.
pub(crate) fn parcels(record: &Record, me: AuthorId, now_ms: u64) -> Vec<Parcel> {
    let team = record.team();
    let mut removed =
        Vec::from_iter(team.former.keys().filter_map(|author| Some((*author, record.removal_of(*author, me)?))));
    removed.sort_by_key(|(_, entry)| Reverse(entry.time_ms()));
    let notices = removed
        .into_iter()
        .take(TOLD)
        .map(|(to, entry)| (vec![to], Greeting { removal: Some(entry.clone()), ..Greeting::default() }));
    let members = Vec::from_iter(team.members.keys().copied());
    let pages = greetings::pages(record.roster.entries())
        .map(|entries| (members.clone(), Greeting { entries, ..Greeting::default() }));
    let mut all = Vec::from_iter(notices.chain(pages));
    if let Some((_, last)) = all.last_mut() {
        (last.heads, last.time_ms) = (record.roster.heads().clone(), Some(now_ms));
    }
    all
}

pub(crate) fn receipt(record: &Record, me: AuthorId) -> Option<Parcel> {
    let team = (record.mail.owes_receipt && record.role(me).is_some()).then(|| record.team())?;
    let mut readers = Vec::from_iter(team.members.keys().copied());
    readers.sort_by_key(|author| Reverse(team.role(*author)));
    readers.truncate(RECEIPT_READERS);
    Some((readers, Greeting { unaware: Some((team.removals, record.unaware.clone())), ..Greeting::default() }))
}
