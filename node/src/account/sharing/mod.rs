//! The account as decisions for the user's other devices, and as the heritage of a new key.
//!
//! The invariant: following a decision makes no intent, so it posts and invites nothing.

mod aliases;
mod follow;

use distchat_crdt::{Topic, team::Role};
use serde::{Deserialize, Serialize};

use super::{
    Account, DAY_MS, Step,
    planted::Bug,
    rooms::{Entry, Membership, Partner},
};
use crate::model::{
    devices::{
        decision::{Decision, Field, Part, Value},
        ledger::{Agreed, Follower, Ledger, Values, Wanted},
    },
    private::{Standing, Trust},
};

const TRUSTS: [(u64, Trust); 2] = [(1, Trust::Verified), (2, Trust::Mismatch)];
/// A copy that has not met its original for this long has taken its place.
const BEHIND_MS: u64 = 30 * DAY_MS;

/// What a profile was when it was restored or copied. The original may have decided otherwise since.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Baseline {
    at_ms: u64,
    values: Values,
}

fn values(account: &Account) -> Values {
    let mut values = account.devices.values();
    values.extend(
        account
            .teams
            .iter()
            .filter(|it| it.has_roster())
            .map(|it| (Field::Team(it.id()), Value::Text(it.alias.clone()))),
    );
    let is_notes = |entry: &Entry| entry.partner.as_ref().is_some_and(|partner| partner.author == account.me);
    account
        .rooms
        .sorted()
        .into_iter()
        .filter(|entry| !is_notes(entry))
        .for_each(|entry| add_values(entry, &mut values));
    values
}

fn add_values(entry: &Entry, values: &mut Values) {
    let topic = entry.topic();
    // Each device gets these rooms from the roster.
    if entry.team.is_some() {
        return values.extend((!entry.is_joined()).then_some((Field::Closed(topic), Value::Set)));
    }
    match &entry.partner {
        None => values.push((Field::Room(topic), Value::Name(entry.name.secret()))),
        Some(Partner { author, standing, trust, called, former, is_by_team }) => {
            values
                .push((Field::Contact(*author), Value::Number((*standing != Standing::Request && !is_by_team).into())));
            values.extend((*standing == Standing::Blocked).then_some((Field::Blocked(*author), Value::Set)));
            let trust = TRUSTS.iter().find(|(_, known)| known == trust);
            values.extend(trust.map(|(number, _)| (Field::Trust(*author), Value::Number(*number))));
            values.extend(called.as_ref().map(|called| (Field::Called(*author), Value::Text(called.to_string()))));
            values.extend(former.iter().map(|former| (Field::Former(*author, *former), Value::Set)));
        }
    }
    if let Some((departure, successor)) = entry.departure().zip(entry.successor()) {
        values.push((Field::MovedAt(topic), Value::Number(departure.at_ms)));
        values.push((Field::Replaced(topic), Value::Name(successor.secret())));
    }
    values.extend(entry.continues.clone().map(|(room, at_ms)| (Field::Continues(topic, room), Value::Number(at_ms))));
    values.push((Field::Alias(topic), Value::Text(entry.alias.as_str().to_owned())));
    values.extend(entry.is_joined().then_some((Field::Member(topic), Value::Set)));
    values.extend(entry.via.relay.clone().map(|relay| (Field::Relay(topic), Value::Relay(relay))));
    values.extend(entry.via.answered.map(|key| (Field::Answered(topic), Value::Key(key))));
    values.extend(entry.declined.iter().map(|key| (Field::Declined(topic, *key), Value::Set)));
    values.extend(entry.dismissed.iter().map(|mark| (Field::Dismissed(topic, Topic(*mark)), Value::Set)));
}

/// Returns the account's values, and the decisions that the user has made here since it last agreed with the ledger.
pub(crate) fn news(account: &Account, ledger: &Ledger) -> (Values, Vec<Decision>) {
    let values = values(account);
    let mut news = account.agreed.news(&values, ledger);
    let is_automatic = |room: Topic| account.rooms.get(room).is_some_and(aliases::is_automatic);
    news.retain(|it| !matches!(it.field, Field::Alias(room) if is_automatic(room) && ledger.get(&it.field).is_some()));
    (values, news)
}

impl Follower for Step<'_> {
    const PART: Part = Part::Account;

    fn values(&self) -> Values {
        values(&self.account)
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.account.agreed
    }

    fn follow(&mut self, wanted: &Wanted<'_>, ledger: &Ledger) {
        follow::all(self, wanted, ledger);
    }
}

pub(super) fn agree(step: &mut Step<'_>, posted: &Values, ledger: &Ledger) {
    step.agree(posted, ledger);
}

/// A profile that has had other devices needs no baseline: it knows what it has agreed on.
pub(super) fn note_copy(step: &mut Step<'_>) {
    let account = &mut step.account;
    if !account.devices.has_others() && !Bug::RevivesBackup.is_planted() {
        account.baseline = Some(Baseline { at_ms: step.context.now_ms, values: values(account) });
    }
}

/// On its first day, a copy asks the members of its private rooms whether the original has moved on.
pub(crate) fn is_fresh_copy(account: &Account, now_ms: u64) -> bool {
    account.baseline.as_ref().is_some_and(|it| now_ms < it.at_ms + DAY_MS)
        && (account.rooms.current().any(Entry::is_joined)
            || account.teams.iter().any(|it| it.role(account.me) >= Some(Role::Admin)))
}

pub(super) fn expire_baseline(Step { account, context, .. }: &mut Step<'_>) {
    account.baseline.take_if(|baseline| context.now_ms > baseline.at_ms + BEHIND_MS && !account.devices.has_others());
}

/// Lets the ledger overrule what a copy has inherited. What the user has decided on the copy is posted as usual.
pub(super) fn yield_to(step: &mut Step<'_>, ledger: &Ledger) {
    let Some(Baseline { values: mut inherited, .. }) = step.account.baseline.take() else { return };
    // An original without other devices has posted no undoing. If it has the contact or the room, a missing value is one.
    inherited.retain(|(field, _)| match field {
        Field::Blocked(author) | Field::Trust(author) | Field::Called(author) => {
            ledger.get(&Field::Contact(*author)) == Some(&Value::Number(1))
        }
        Field::Relay(room) | Field::Answered(room) | Field::Member(room) => ledger.has(&Field::Alias(*room)),
        _ => ledger.has(field),
    });
    let present = values(&step.account);
    for (field, _) in inherited.iter().filter(|it| present.contains(it) && ledger.get(&it.0).is_none()) {
        if let Field::Blocked(author) = field
            && let Some(entry) = step.account.rooms.with(*author)
        {
            let message =
                "was blocked in this copy of your profile, but not on your other device, whose decision holds";
            step.warn("block-overruled", format!("{} {message}: `block` blocks again", entry.alias));
        }
        follow::edit(step, field, None);
    }
    inherited.retain(|(field, _)| ledger.has(field));
    step.account.agreed.assume(inherited);
}

pub(super) fn inherit(Step { account, context, .. }: &mut Step<'_>, old: &Account) {
    let inherited = old.rooms.iter().filter_map(|entry| {
        let Some(partner) = entry.partner.clone() else { return Some(entry.clone()) };
        let is_known = partner.author != old.me && partner.standing != Standing::Request;
        let name = context.keys.filter(|_| is_known)?.conversation_with(partner.author)?;
        Some(Entry { alias: entry.alias.clone(), ..Entry::new(name, Membership::Left, Some(partner)) })
    });
    for entry in inherited {
        if account.rooms.get(entry.topic()).is_none() && account.rooms.find(&entry.alias).is_none() {
            account.rooms.insert(entry);
        }
    }
    old.rooms.left_public().for_each(|room| account.rooms.set_joined(room, false));
    account.thinned.extend(&old.thinned);
    account.teams.inherit(&old.teams, account.me);
}
