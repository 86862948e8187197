//! Shares the account with the user's other devices, as decisions, and hands it over to a new key.
//!
//! The invariant: following a decision makes no intent, so it posts and invites nothing.
//!
//! A *decision* is a message that sets one field, such as whether a contact is blocked. The *ledger* holds the values
//! that result from the decisions of all devices.
//!
//! A *copy* is a profile that was restored from a backup or copied by hand, and its *original* the profile it came
//! from.

mod aliases;
mod follow;

use distchat_crdt::{AuthorId, Topic};
use serde::{Deserialize, Serialize};

use super::{
    Account, DAY_MS, Keys, Step,
    planted::Bug,
    rooms::{Membership, Partner, RoomEntry},
    teams::{adding, has_admin_rights},
};
use crate::model::error::Code;
use crate::model::{
    devices::{
        decision::{Decision, Field, ProfilePart, Value},
        ledger::{Agreed, FieldChanges, Follower, Ledger, Values},
    },
    private::{Standing, Trust},
};

/// The value of [`Field::Contact`] while the user has not answered a request.
const UNANSWERED: u64 = 0;
/// The value of [`Field::Contact`] after the answer. Whether the contact is blocked is a field of its own.
const ACCEPTED: u64 = 1;
/// The values of [`Field::Trust`].
const TRUSTS: [(u64, Trust); 2] = [(1, Trust::Verified), (2, Trust::Mismatch)];
/// A copy that has not met its original for this long has taken its place.
const BASELINE_LIFETIME_MS: u64 = 30 * DAY_MS;

/// What a profile was when it was restored or copied. The original may have decided otherwise since.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Baseline {
    at_ms: u64,
    values: Values,
}

fn values(account: &Account) -> Values {
    let mut values = account.devices.values();
    for record in account.teams.iter().filter(|record| record.has_roster()) {
        values.push((Field::Team(record.id()), Value::Text(record.alias.clone())));
    }
    for entry in account.rooms.sorted() {
        if account.is_unlisted(entry.topic()) && !Bug::WithholdsRoom.is_planted() {
            add_unlisted_values(entry, &mut values);
        }
        let is_notes = entry.partner.as_ref().is_some_and(|partner| partner.author == account.me);
        if !is_notes {
            add_values(entry, &mut values);
        }
    }
    values
}

/// Both fields only grow, so release 0.6, which drops them, cannot take them back.
fn add_unlisted_values(entry: &RoomEntry, values: &mut Values) {
    let topic = entry.topic();
    values.push((Field::Room(topic), Value::Name(entry.name.secret())));
    values.extend(entry.dismissed.iter().map(|id| (Field::Dismissed(topic, Topic(*id)), Value::Set)));
}

fn add_values(entry: &RoomEntry, values: &mut Values) {
    let topic = entry.topic();
    // Each device gets a team's listed rooms from the roster, so it only needs to learn that one was left.
    if entry.team.is_some() {
        if !entry.is_joined() {
            values.push((Field::Left(topic), Value::Set));
        }
        return;
    }
    match &entry.partner {
        None => values.push((Field::Room(topic), Value::Name(entry.name.secret()))),
        Some(partner) => add_partner_values(partner, values),
    }
    if let Some(departure) = entry.departure()
        && let Some(successor) = &departure.successor
    {
        values.push((Field::MovedAt(topic), Value::Number(departure.at_ms)));
        values.push((Field::Replaced(topic), Value::Name(successor.secret())));
    }
    if let Some((public, at_ms)) = &entry.continues {
        values.push((Field::Continues(topic, public.clone()), Value::Number(*at_ms)));
    }
    values.push((Field::Alias(topic), Value::Text(entry.alias.as_str().to_owned())));
    if entry.is_joined() {
        values.push((Field::Member(topic), Value::Set));
    }
    if let Some(relay) = &entry.via.relay {
        values.push((Field::Relay(topic), Value::Relay(relay.clone())));
    }
    if let Some(key) = entry.via.answered {
        values.push((Field::Answered(topic), Value::Key(key)));
    }
    values.extend(entry.declined.iter().map(|key| (Field::Declined(topic, *key), Value::Set)));
    // A decision carries the hash of a dismissed successor as a `Topic`, which has the same size.
    values.extend(entry.dismissed.iter().map(|mark| (Field::Dismissed(topic, Topic(*mark)), Value::Set)));
}

fn add_partner_values(partner: &Partner, values: &mut Values) {
    let author = partner.author;
    // Being accepted because of a common team is no answer of the user.
    let is_unanswered = partner.standing == Standing::Request || partner.is_by_team;
    let answer = if is_unanswered { UNANSWERED } else { ACCEPTED };
    values.push((Field::Contact(author), Value::Number(answer)));
    if partner.standing == Standing::Blocked {
        values.push((Field::Blocked(author), Value::Set));
    }
    if let Some((number, _)) = TRUSTS.iter().find(|(_, trust)| *trust == partner.trust) {
        values.push((Field::Trust(author), Value::Number(*number)));
    }
    if let Some(called) = &partner.called {
        values.push((Field::Called(author), Value::Text(called.to_string())));
    }
    values.extend(partner.former.iter().map(|former| (Field::Former(author, *former), Value::Set)));
}

/// Returns the account's values, and the decisions that the user has made here since it last agreed with the ledger.
pub(crate) fn news(account: &Account, ledger: &Ledger) -> (Values, Vec<Decision>) {
    let values = values(account);
    let mut news = account.agreed.news(&values, ledger);
    let is_automatic = |room: Topic| account.rooms.get(room).is_some_and(aliases::is_automatic);
    // An alias that the node has chosen must not replace one that the ledger has.
    news.retain(|decision| match decision.field {
        Field::Alias(room) if is_automatic(room) => ledger.get(&decision.field).is_none(),
        _ => true,
    });
    (values, news)
}

impl Follower for Step<'_> {
    const PART: ProfilePart = ProfilePart::Account;

    fn values(&self) -> Values {
        values(&self.account)
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.account.agreed
    }

    fn follow(&mut self, wanted: &FieldChanges<'_>, ledger: &Ledger) {
        follow::all(self, wanted, ledger);
    }
}

pub(super) fn agree(step: &mut Step<'_>, posted: &Values, ledger: &Ledger) {
    step.agree(posted, ledger);
}

/// Records a copy's baseline. A profile with other devices needs none: it knows what it has agreed on.
pub(super) fn note_copy(step: &mut Step<'_>) {
    let account = &mut step.account;
    if !account.devices.has_others() && !Bug::RevivesBackup.is_planted() {
        account.baseline = Some(Baseline { at_ms: step.context.now_ms, values: values(account) });
    }
}

/// Whether this is a copy on its first day, whose original may have removed somebody from a private room or a team. Its
/// posts then wait until it has heard from the members.
pub(crate) fn is_fresh_copy(account: &Account, now_ms: u64) -> bool {
    let is_first_day = account.baseline.as_ref().is_some_and(|baseline| now_ms < baseline.at_ms + DAY_MS);
    if !is_first_day {
        return false;
    }
    let is_admin = account.teams.iter().any(|record| has_admin_rights(record.role(account.me)));
    is_admin || account.rooms.current().any(RoomEntry::is_joined)
}

/// Ends a copy's wait for an original that has not turned up.
pub(super) fn expire_baseline(step: &mut Step<'_>) {
    let Some(baseline) = &step.account.baseline else { return };
    let is_expired = step.context.now_ms > baseline.at_ms + BASELINE_LIFETIME_MS;
    if is_expired && !step.account.devices.has_others() {
        step.account.baseline = None;
        step.account.devices.note_lost_original();
    }
}

/// Lets the original's decisions overrule the values with which a copy began. What the user has decided on the copy
/// since is posted as usual.
pub(super) fn yield_to(step: &mut Step<'_>, ledger: &Ledger) {
    let Some(Baseline { values: mut inherited, .. }) = step.account.baseline.take() else { return };
    inherited.retain(|(field, _)| is_settled_by(ledger, field));
    let present = values(&step.account);
    for pair @ (field, _) in &inherited {
        let is_unchanged_here = present.contains(pair);
        let is_undone_by_original = ledger.get(field).is_none();
        if !is_unchanged_here || !is_undone_by_original {
            continue;
        }
        if let Field::Blocked(author) = field
            && let Some(entry) = step.account.rooms.conversation_with(*author)
        {
            let message =
                "was blocked in this copy of your profile, but not on your other device, whose decision holds";
            step.warn(Code::BlockOverruled, format!("{} {message}: `block` blocks again", entry.alias));
        }
        follow::edit(step, field, None);
    }
    // Values that count as agreed are not posted as news, so the next round replaces them with those of the ledger.
    inherited.retain(|(field, _)| ledger.has(field));
    step.account.agreed.assume(inherited);
}

/// Whether the ledger tells what the original has decided about a field.
///
/// An original without other devices posts nothing when it undoes a decision. So if the ledger has the contact or the
/// room, a missing value means that the decision was undone.
fn is_settled_by(ledger: &Ledger, field: &Field) -> bool {
    match field {
        Field::Blocked(author) | Field::Trust(author) | Field::Called(author) => {
            ledger.get(&Field::Contact(*author)) == Some(&Value::Number(ACCEPTED))
        }
        Field::Relay(room) | Field::Answered(room) | Field::Member(room) => ledger.has(&Field::Alias(*room)),
        Field::Left(room) => ledger.has(field) || ledger.has(&Field::Room(*room)),
        _ => ledger.has(field),
    }
}

/// Takes over the rooms, contacts and teams of the key that the user has retired.
pub(super) fn inherit(step: &mut Step<'_>, old: &Account) {
    let account = &mut step.account;
    let mut unlisted = Vec::new();
    let lapsed = old.lapsed_rooms();
    for old_entry in old.rooms.iter().filter(|entry| !lapsed.contains(&entry.topic())) {
        let Some(entry) = inherited_entry(old_entry, old.me, step.context.keys) else { continue };
        if account.rooms.get(entry.topic()).is_none() && account.rooms.find(&entry.alias).is_none() {
            if entry.is_joined() && old.is_unlisted(entry.topic()) {
                unlisted.push(entry.name.clone());
            }
            account.rooms.insert(entry);
        }
    }
    for room in old.rooms.left_public() {
        account.rooms.set_joined(room, false);
    }
    account.thinned.extend(&old.thinned);
    account.teams.inherit(&old.teams, old.me, account.me);

    // The new key adds itself. That reaches the members, and counts, once it is in the team.
    let me = account.me;
    for room in unlisted {
        adding::intend_adding(step, room, vec![me], Vec::new());
    }
}

/// A private room stays as it is. A contact gets a new conversation, because its name depends on both keys.
fn inherited_entry(entry: &RoomEntry, old_key: AuthorId, keys: Option<&dyn Keys>) -> Option<RoomEntry> {
    let Some(partner) = entry.partner.clone() else { return Some(entry.clone()) };
    if partner.author == old_key || partner.standing == Standing::Request {
        return None;
    }
    let name = keys?.conversation_with(partner.author)?;
    Some(RoomEntry { alias: entry.alias.clone(), ..RoomEntry::new(name, Membership::Left, Some(partner)) })
}
