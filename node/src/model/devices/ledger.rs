//! Which decisions hold, and how a part of the profile comes to agree with them.
//!
//! Nothing records a user's action when it happens. Instead each part remembers what it was when it last agreed with the
//! [`Ledger`]. What differs from that is the user's doing, and is posted. Then the part follows the ledger, and remembers
//! the result, so that applying a decision never causes one.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::Key;
use serde::{Deserialize, Serialize};

use super::decision::{Decision, Field, Part, Value};

/// The fields of a part that have a value, in the order in which they are posted.
pub(crate) type Values = Vec<(Field, Value)>;
/// Fields with the values that they are to get, in the order of their decisions.
pub(crate) type Wanted<'a> = Vec<(&'a Field, Option<&'a Value>)>;

/// The decisions that no other one replaces.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    live: BTreeMap<Field, BTreeMap<Key, Option<Value>>>,
    /// Replaced decisions that come later in the order than what replaces them, because a clock was ahead.
    replaced: BTreeSet<Key>,
}

impl Ledger {
    /// Takes the next decision in the room's order.
    pub(crate) fn add(&mut self, key: Key, Decision { field, value, replaces }: Decision) {
        let live = self.live.entry(field).or_default();
        live.retain(|key, _| !replaces.contains(key));
        self.replaced.extend(replaces.into_iter().filter(|replaced| *replaced > key));
        if !self.replaced.remove(&key) {
            live.insert(key, value);
        }
    }

    fn winner(&self, field: &Field) -> Option<(&Key, &Option<Value>)> {
        self.live.get(field)?.iter().max_by_key(|(key, value)| (value.as_ref().filter(|_| field.is_ranked()), *key))
    }

    /// Returns the value that holds.
    pub(crate) fn get(&self, field: &Field) -> Option<&Value> {
        self.winner(field)?.1.as_ref()
    }

    /// Returns the place of the decision that holds.
    pub(crate) fn place(&self, field: &Field) -> Option<Key> {
        self.winner(field).map(|(key, _)| *key)
    }

    /// Whether anything was decided about a field, if only that it has no value.
    pub(crate) fn has(&self, field: &Field) -> bool {
        self.winner(field).is_some()
    }

    /// Returns the values that devices have given a field without knowing of each other, the oldest first.
    pub(crate) fn concurrent(&self, field: &Field) -> impl Iterator<Item = &Value> + use<'_> {
        self.live.get(field).into_iter().flat_map(|live| live.values().flatten())
    }

    fn keys(&self, field: &Field) -> Vec<Key> {
        self.live.get(field).into_iter().flat_map(|live| live.keys().copied()).collect()
    }
}

/// What a part was when it last agreed with the ledger. It is stored in the part's own file, so that the loss of that file
/// is not taken for the user's doing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Agreed(BTreeMap<Field, Base>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Base {
    value: Option<Value>,
    seen: Vec<Key>,
}

fn by_field(values: &Values) -> BTreeMap<&Field, &Value> {
    values.iter().map(|(field, value)| (field, value)).collect()
}

impl Agreed {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the ledger has a decision about this field that was not there the last time.
    pub(crate) fn has_missed(&self, field: &Field, ledger: &Ledger) -> bool {
        self.0.get(field).is_none_or(|base| base.seen != ledger.keys(field))
    }

    /// Takes these values as agreed before all decisions, so that they are no news.
    pub(crate) fn assume(&mut self, values: Values) {
        let changeable = values.into_iter().filter(|(field, _)| !field.only_grows());
        self.0.extend(changeable.map(|(field, value)| (field, Base { value: Some(value), seen: Vec::new() })));
    }

    pub(crate) fn news(&self, values: &Values, ledger: &Ledger) -> Vec<Decision> {
        let present = by_field(values);
        // Forgetting a room does not take back that it was replaced.
        let is_forgotten =
            |field: &Field| matches!(field, Field::Replaced(room) if !present.contains_key(&Field::Room(*room)));
        let gone = self.0.keys().filter(|field| !present.contains_key(field) && !is_forgotten(field));
        let gone = gone.map(|field| (field, None));
        let decide = |(field, value): (&Field, Option<&Value>)| {
            let (base, held) = (self.0.get(field), ledger.get(field));
            let (is_new, replaces) = if field.only_grows() {
                (value > held, ledger.keys(field))
            } else {
                let is_new = value != held && value != base.and_then(|base| base.value.as_ref());
                (is_new, base.map(|base| base.seen.clone()).unwrap_or_default())
            };
            is_new.then(|| Decision { field: field.clone(), value: value.cloned(), replaces })
        };
        gone.chain(values.iter().map(|(field, value)| (field, Some(value)))).filter_map(decide).collect()
    }
}

/// A part of the profile, while it is locked.
pub(crate) trait Follower {
    const PART: Part;

    fn values(&self) -> Values;

    fn agreed(&mut self) -> &mut Agreed;

    /// Gives fields their values, as far as that is possible. The rest is tried again in the next round.
    fn follow(&mut self, wanted: &Wanted<'_>, ledger: &Ledger);

    /// Returns the values, and the decisions that the user has made here since the part last agreed.
    fn news(&mut self, ledger: &Ledger) -> (Values, Vec<Decision>) {
        let values = self.values();
        let news = self.agreed().news(&values, ledger);
        (values, news)
    }

    /// Gives up the values of the fields that the ledger has, because they are those of an old copy.
    fn yield_to(&mut self, ledger: &Ledger) -> bool {
        let known = self.values().into_iter().filter(|(field, _)| ledger.has(field)).collect();
        self.agreed().assume(known);
        true
    }

    /// Follows the ledger, which has the [news](Self::news) of the values `posted`. Returns whether anything has changed.
    fn agree(&mut self, posted: &Values, ledger: &Ledger) -> bool {
        let before = self.values();
        let (posted, present) = (by_field(posted), by_field(&before));
        // What the user has changed meanwhile is news in the next round.
        let is_settled = |field: &&Field| {
            let (posted, present) = (posted.get(field), present.get(field));
            if field.only_grows() { posted <= present } else { posted == present }
        };
        let fields = || ledger.live.keys().filter(|field| field.part() == Self::PART);
        let differs = |(field, value): &(&Field, Option<&Value>)| {
            let present = present.get(field).copied();
            if field.only_grows() { *value > present } else { *value != present }
        };
        let mut wanted: Wanted<'_> =
            fields().filter(is_settled).map(|field| (field, ledger.get(field))).filter(differs).collect();
        wanted.sort_by_key(|(field, _)| ledger.winner(field).map(|(key, _)| *key));
        self.follow(&wanted, ledger);

        let after = self.values();
        let (now, mut agreed) = (by_field(&after), self.agreed().clone());
        for field in fields().chain(now.keys().copied()).filter(|field| !field.only_grows()) {
            let base = agreed.0.entry(field.clone()).or_default();
            let value = if is_settled(&field) { &now } else { &posted }.get(field).copied().cloned();
            if is_settled(&field) || value != base.value {
                *base = Base { value, seen: ledger.keys(field) };
            }
        }
        std::mem::replace(self.agreed(), agreed) != *self.agreed() || after != before
    }
}
