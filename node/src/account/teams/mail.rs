//! What a team leaves at its relay.
//!
//! The invariant: messages are deposited under a key that descends from all revocations known here, and the roster, which has the
//! keys, is sealed only for members.
//!
//! A *parcel* is a part of the roster in the relay's mailbox, sealed for each of its readers. A *receipt* here is a
//! parcel by which a member says that they have heard of a removal.

use std::{cmp::Reverse, collections::BTreeSet};

use distchat_crdt::{
    AuthorId,
    relay::RelayAddress,
    team::{Claim, EntryId, MailboxKey, TeamId},
};
use serde::{Deserialize, Serialize};

use super::{TeamRecord, claims, commands, greetings};
use crate::{
    account::{DAY_MS, Step, planted::Bug},
    model::{
        private::PrivateError,
        team::{TeamStanding, greeting::Greeting},
    },
};

/// How often the roster is deposited again, and for how long a former relay is tried.
const RENEWAL_MS: u64 = 7 * DAY_MS;
/// A leave is deposited again when a relay has usually deleted it, for about a year.
const LEAVE_RENEWAL_MS: u64 = 29 * DAY_MS;
const LEAVE_RENEWED_FOR_MS: u64 = 365 * DAY_MS;
/// Each deposit of the roster tells this many former members that they are out, the most recent first.
const MAX_REMOVAL_NOTICES: usize = 16;
/// How many members get a receipt, admins first.
const RECEIPT_READERS: usize = 32;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Mail {
    /// The address that this device uses. It is the roster's, unless an invitation or the user has given another since.
    pub(crate) relay: Option<RelayAddress>,
    /// The relay that the roster has last named. `relay` is overwritten only when the roster names another.
    followed: Option<RelayAddress>,
    /// The relay that the user has left, and when. Members who are away look there.
    former: Option<(RelayAddress, u64)>,
    /// The id of the mailbox, and the position after which to fetch.
    cursor: (u64, u64),
    /// The heads of the roster that the mailbox has, and when that roster was deposited.
    deposited: (BTreeSet<EntryId>, u64),
    /// Whether the admins are yet to be told that this node has heard of a removal.
    pub(super) owes_receipt: bool,
}

impl Mail {
    pub(super) fn follow(&mut self, relay: &Option<RelayAddress>) {
        if self.followed != *relay {
            self.relay = relay.clone();
            self.followed = relay.clone();
        }
    }

    pub(super) fn inherit(&mut self, old: &Self) {
        self.relay.clone_from(&old.relay);
        self.followed.clone_from(&old.followed);
    }

    /// Remembers the present relay as the former one. If the new one has the same key, none is remembered: a node has
    /// only one link for each key, so it could not reach both.
    pub(super) fn leave_for(&mut self, new: Option<&RelayAddress>, now_ms: u64) {
        let new_key = new.map(RelayAddress::key);
        self.former = match &self.relay {
            Some(old) if Some(old.key()) != new_key => Some((old.clone(), now_ms)),
            _ => None,
        };
    }

    pub(crate) fn former(&self, now_ms: u64) -> Option<&RelayAddress> {
        let (relay, left_ms) = self.former.as_ref()?;
        if now_ms < left_ms + RENEWAL_MS { Some(relay) } else { None }
    }

    /// The mailbox may lack the roster.
    pub(super) fn forget_deposit(&mut self) {
        self.deposited = Default::default();
    }

    /// The position after which to fetch. A mailbox with another id is read from its start.
    pub(crate) fn position(&self, mailbox: u64) -> u64 {
        let (known_mailbox, position) = self.cursor;
        if known_mailbox == mailbox { position } else { 0 }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum MailInput {
    /// A mailbox has had these parcels and claims for the user, up to a position.
    Fetched { mailbox: u64, position: u64, parcels: Vec<(AuthorId, Greeting)> },
    /// The relay has the roster with these heads.
    Deposited(BTreeSet<EntryId>),
    /// The relay has a receipt that was made at these heads.
    Receipted(BTreeSet<EntryId>),
    /// The former relay has the roster.
    Parted,
    /// There are messages to deposit.
    NeedKey,
    /// The relay has this claim of the user.
    Claimed(Box<Claim>),
    /// The mailbox is fetched to its end, so the claims from there can be judged.
    Admit,
    /// The relay has the refusal of this claim.
    Refused(Box<Claim>),
}

pub(super) fn handle(step: &mut Step<'_>, id: TeamId, input: MailInput) -> Result<(), PrivateError> {
    let now_ms = step.context.now_ms;
    let TeamRecord { mail, roster, claim, claims, .. } = step.account.teams.get_or_add(id);
    match input {
        MailInput::Fetched { mailbox, position, parcels } => {
            let (known_mailbox, _) = mail.cursor;
            if known_mailbox != mailbox {
                mail.forget_deposit();
                claims.forget_deposit();
            }
            mail.cursor = (mailbox, position);
            for (from, parcel) in parcels {
                take_parcel(step, id, from, parcel);
            }
        }
        MailInput::Deposited(heads) => mail.deposited = (heads, now_ms),
        MailInput::Receipted(heads) => {
            let is_current = heads == *roster.heads();
            if is_current {
                mail.owes_receipt = false;
            }
        }
        MailInput::Parted => mail.former = None,
        MailInput::NeedKey => commands::add_key(step, id)?,
        MailInput::Claimed(deposited) => {
            // The user may have accepted another invitation meanwhile.
            let is_current = claim.as_ref() == Some(&*deposited);
            if is_current {
                claims.note_deposited(now_ms);
            }
        }
        MailInput::Admit => claims::admit(step, id),
        MailInput::Refused(refused) => claims.remove(&refused),
    }
    Ok(())
}

fn take_parcel(step: &mut Step<'_>, id: TeamId, from: AuthorId, parcel: Greeting) {
    let Greeting { heads, entries, removal, unaware, time_ms, claim, refusal, .. } = parcel;
    if let Some(claim) = claim {
        let me = step.account.me;
        let record = step.account.teams.get_or_add(id);
        match refusal {
            Some(why) => claims::receive_refusal(record, me, from, &claim, why),
            None => claims::receive(record, me, from, claim),
        }
        return;
    }
    // An old `unaware` must not pass for an admin's word that the user is a member.
    greetings::receive(step, id, from, Greeting { entries, removal, ..Greeting::default() });

    let record = step.account.teams.get_or_add(id);
    if let Some(unaware) = &unaware {
        greetings::note_heard(record, from, unaware);
    }
    // If a member has deposited the same roster, this node need not.
    if heads == *record.roster.heads() && record.team().members.contains_key(&from) {
        let deposited_ms = time_ms.unwrap_or(0).min(step.context.now_ms);
        record.mail.deposited = (heads, deposited_ms);
    }
}

/// The relay that the user needs now. Somebody who has left stays only to say so, and a new key waits there to be let in.
pub(crate) fn relay(record: &TeamRecord, me: AuthorId) -> Option<&RelayAddress> {
    let relay = record.mail.relay.as_ref()?;
    let is_needed = match record.standing(me) {
        TeamStanding::Member | TeamStanding::Joining | TeamStanding::Behind => true,
        TeamStanding::Left if record.is_inherited(me) => true,
        // With a `notice`, the leave is not in the roster here, so depositing that would tell nobody.
        TeamStanding::Left => record.notice.is_none() && !is_deposited(record),
        TeamStanding::Removed | TeamStanding::Refused(_) => false,
    };
    is_needed.then_some(relay)
}

/// The relay of a team that the user is out of. Only there can a device hear that they have returned on another one.
pub(crate) fn relay_of_former_team(record: &TeamRecord, me: AuthorId) -> Option<&RelayAddress> {
    let is_out = matches!(record.standing(me), TeamStanding::Left | TeamStanding::Removed);
    record.mail.relay.as_ref().filter(|_| is_out)
}

/// Whether the user's leave may have expired at the relay. If no member has fetched it, they all still write to the user.
pub(crate) fn is_leave_due_again(record: &TeamRecord, me: AuthorId, now_ms: u64) -> bool {
    let is_own_leave = record.standing(me) == TeamStanding::Left && record.notice.is_none() && record.has_resigned(me);
    let is_recent = record.removal_of(me, me).is_some_and(|leave| now_ms < leave.time_ms() + LEAVE_RENEWED_FOR_MS);
    let (_, deposited_ms) = record.mail.deposited;
    is_own_leave && is_recent && now_ms > deposited_ms + LEAVE_RENEWAL_MS
}

pub(crate) fn is_deposited(record: &TeamRecord) -> bool {
    let (heads, _) = &record.mail.deposited;
    heads == record.roster.heads()
}

/// Whether this node should deposit the roster now.
pub(crate) fn is_due(record: &TeamRecord, me: AuthorId, now_ms: u64) -> bool {
    let may_deposit = match record.standing(me) {
        TeamStanding::Member => true,
        TeamStanding::Left => !record.is_inherited(me),
        // The leave may have expired at the relay before any member has heard of it. They would ignore the claim.
        TeamStanding::Joining => record.has_resigned(me),
        TeamStanding::Behind | TeamStanding::Removed | TeamStanding::Refused(_) => false,
    };
    let (_, deposited_ms) = record.mail.deposited;
    let needs_renewal = now_ms.abs_diff(deposited_ms) > RENEWAL_MS;
    may_deposit && (!is_deposited(record) || needs_renewal)
}

/// The key for the user's messages, if there is one and they may deposit any.
pub(crate) fn key(record: &TeamRecord, me: AuthorId) -> Option<MailboxKey> {
    if record.standing(me) != TeamStanding::Member {
        return None;
    }
    if Bug::KeepsKey.is_planted() { record.team().keys.first().copied() } else { record.team().current_key }
}

/// A greeting, and for whom it is sealed.
pub(crate) type Parcel = (Vec<AuthorId>, Greeting);

/// Returns what to deposit: for each former member the entry by which they are out, and then the whole roster for the
/// members. Only the last parcel has the heads, so a deposit that breaks off does not pass for a complete one.
pub(crate) fn parcels(record: &TeamRecord, me: AuthorId, now_ms: u64) -> Vec<Parcel> {
    let team = record.team();
    let mut removed = Vec::new();
    for &author in team.former.keys() {
        if let Some(removal) = record.removal_of(author, me) {
            removed.push((author, removal));
        }
    }
    removed.sort_by_key(|(_, removal)| Reverse(removal.time_ms()));

    let mut all = Vec::new();
    for (author, removal) in removed.into_iter().take(MAX_REMOVAL_NOTICES) {
        all.push((vec![author], Greeting { removal: Some(removal.clone()), ..Greeting::default() }));
    }
    let members: Vec<AuthorId> = team.members.keys().copied().collect();
    for entries in greetings::pages(record.roster.entries()) {
        all.push((members.clone(), Greeting { entries, ..Greeting::default() }));
    }
    if let Some((_, last)) = all.last_mut() {
        last.heads = record.roster.heads().clone();
        last.time_ms = Some(now_ms);
    }
    all
}

pub(crate) fn receipt(record: &TeamRecord, me: AuthorId) -> Option<Parcel> {
    if !record.mail.owes_receipt || record.role(me).is_none() {
        return None;
    }
    let team = record.team();
    let mut readers: Vec<AuthorId> = team.members.keys().copied().collect();
    readers.sort_by_key(|author| Reverse(team.role(*author)));
    readers.truncate(RECEIPT_READERS);
    Some((readers, Greeting { unaware: Some((team.removals, record.unaware.clone())), ..Greeting::default() }))
}
