//! Which decisions hold, and how a part of the profile comes to agree with them.
//!
//! A *decision* is a message that tells the user's other devices the new value of one setting, a *field*. A *part* is one
//! of the profile's files that hold such fields.
//!
//! Nothing records a user's action when it happens. Instead each part remembers what it was when it last agreed with the
//! [`Ledger`]. What differs from that is the user's doing, and is posted as *news*. Then the part follows the ledger,
//! and remembers the result, so that applying a decision never causes one. These steps together are a *round*.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::Key;
use serde::{Deserialize, Serialize};

use super::decision::{Decision, Field, ProfilePart, Value};

/// The fields of a part that have a value, in the order in which they are posted.
pub(crate) type Values = Vec<(Field, Value)>;
/// Fields with the values that they are to get, in the order of their decisions.
pub(crate) type FieldChanges<'a> = Vec<(&'a Field, Option<&'a Value>)>;

/// The decisions that no other one replaces.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    /// For each field, the decisions by the keys of their messages. A value of `None` clears the field.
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
        let is_replaced_already = self.replaced.remove(&key);
        if !is_replaced_already {
            live.insert(key, value);
        }
    }

    /// Chooses among the concurrent decisions about a field.
    fn winner(&self, field: &Field) -> Option<(&Key, &Option<Value>)> {
        let decisions = self.live.get(field)?;
        if field.is_ranked() {
            decisions.iter().max_by_key(|&(key, value)| (value, key))
        } else {
            decisions.last_key_value()
        }
    }

    /// Returns the value that holds.
    pub(crate) fn get(&self, field: &Field) -> Option<&Value> {
        let (_, value) = self.winner(field)?;
        value.as_ref()
    }

    /// Returns the key of the decision that holds, which is its place in the own room.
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

    fn fields_of(&self, part: ProfilePart) -> impl Iterator<Item = &Field> {
        self.live.keys().filter(move |field| field.part() == part)
    }

    fn keys(&self, field: &Field) -> Vec<Key> {
        self.live.get(field).into_iter().flat_map(|live| live.keys().copied()).collect()
    }
}

/// What a part was when it last agreed with the ledger. It is stored in the part's own file, so that the loss of that file
/// is not taken for the user's doing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Agreed(BTreeMap<Field, AgreedField>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct AgreedField {
    value: Option<Value>,
    /// The decisions about the field that had been applied.
    #[serde(rename = "seen")]
    applied: Vec<Key>,
}

fn by_field(values: &Values) -> BTreeMap<&Field, &Value> {
    values.iter().map(|(field, value)| (field, value)).collect()
}

impl Agreed {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the decisions about this field have changed since the part last agreed. True if it has never agreed on it.
    pub(crate) fn has_missed(&self, field: &Field, ledger: &Ledger) -> bool {
        self.0.get(field).is_none_or(|remembered| remembered.applied != ledger.keys(field))
    }

    /// Takes these values as agreed before all decisions, so that they are no news.
    pub(crate) fn assume(&mut self, values: Values) {
        // Fields that only grow need no entry: they are compared with the ledger alone.
        let changeable = values.into_iter().filter(|(field, _)| !field.only_grows());
        self.0
            .extend(changeable.map(|(field, value)| (field, AgreedField { value: Some(value), applied: Vec::new() })));
    }

    /// Returns a decision for each field that the user has removed or changed since the part last agreed.
    pub(crate) fn news(&self, values: &Values, ledger: &Ledger) -> Vec<Decision> {
        let present = by_field(values);
        // When the user forgets a room, its `Replaced` field vanishes with it. That is no decision to undo the move.
        let is_forgotten =
            |field: &Field| matches!(field, Field::Replaced(room) if !present.contains_key(&Field::Room(*room)));
        let gone = self.0.keys().filter(|field| !present.contains_key(field) && !is_forgotten(field));

        let mut news = Vec::new();
        for field in gone {
            news.extend(self.decision(field, None, ledger));
        }
        for (field, value) in values {
            news.extend(self.decision(field, Some(value), ledger));
        }
        news
    }

    /// Returns the decision that announces a field's value, unless the other devices need not be told.
    fn decision(&self, field: &Field, value: Option<&Value>, ledger: &Ledger) -> Option<Decision> {
        let decided = ledger.get(field);
        let replaces = if field.only_grows() {
            // `None` is less than any value, so such a field is never cleared.
            if value <= decided {
                return None;
            }
            ledger.keys(field)
        } else {
            let remembered = self.0.get(field);
            let agreed = remembered.and_then(|remembered| remembered.value.as_ref());
            if value == decided || value == agreed {
                return None;
            }
            // Replace only the decisions that this device had applied. Newer ones stay, as concurrent decisions.
            remembered.map(|remembered| remembered.applied.clone()).unwrap_or_default()
        };
        Some(Decision { field: field.clone(), value: value.cloned(), replaces })
    }
}

/// A part of the profile, while it is locked.
pub(crate) trait Follower {
    const PART: ProfilePart;

    fn values(&self) -> Values;

    fn agreed(&mut self) -> &mut Agreed;

    /// Gives fields their values, as far as that is possible. The rest is tried again in the next round.
    fn follow(&mut self, wanted: &FieldChanges<'_>, ledger: &Ledger);

    /// Returns the values, and the decisions that the user has made here since the part last agreed.
    fn news(&mut self, ledger: &Ledger) -> (Values, Vec<Decision>) {
        let values = self.values();
        let news = self.agreed().news(&values, ledger);
        (values, news)
    }

    /// Lets the ledger win in all fields that it has, because this part is an old copy: its values no longer count as news.
    /// Always returns true, which makes the caller save the part.
    fn yield_to(&mut self, ledger: &Ledger) -> bool {
        let known = self.values().into_iter().filter(|(field, _)| ledger.has(field)).collect();
        self.agreed().assume(known);
        true
    }

    /// Follows the ledger, and returns whether anything has changed. `posted` are the values that [`Self::news`] has
    /// returned, whose decisions are in the ledger by now.
    fn agree(&mut self, posted: &Values, ledger: &Ledger) -> bool {
        let before = self.values();
        let edits = EditsSincePost { posted: by_field(posted), present: by_field(&before) };
        self.follow(&outdated_fields(Self::PART, &edits, ledger), ledger);

        // Remember the result, so that the next round does not take it for the user's doing.
        let after = self.values();
        let followed = by_field(&after);
        let mut agreed = self.agreed().clone();
        for field in ledger.fields_of(Self::PART).chain(followed.keys().copied()) {
            // A field that only grows is compared with the ledger alone.
            if field.only_grows() {
                continue;
            }
            let remembered = agreed.0.entry(field.clone()).or_default();
            if edits.contains(field) {
                // The field has not followed the ledger, and the user's edit must remain news. So only a newly posted value
                // is remembered.
                let value = edits.posted.get(field).copied().cloned();
                if value != remembered.value {
                    *remembered = AgreedField { value, applied: ledger.keys(field) };
                }
            } else {
                let value = followed.get(field).copied().cloned();
                *remembered = AgreedField { value, applied: ledger.keys(field) };
            }
        }
        let has_changed = agreed != *self.agreed() || after != before;
        *self.agreed() = agreed;
        has_changed
    }
}

/// The fields that the user has changed while the news was being posted. The ledger must not overwrite them.
struct EditsSincePost<'a> {
    posted: BTreeMap<&'a Field, &'a Value>,
    present: BTreeMap<&'a Field, &'a Value>,
}

impl EditsSincePost<'_> {
    fn contains(&self, field: &Field) -> bool {
        let posted = self.posted.get(field);
        let present = self.present.get(field);
        // Growth needs no protection, because the ledger never lowers such a field. `None` is less than any value.
        if field.only_grows() { present < posted } else { present != posted }
    }
}

/// Returns the fields of a part for which the ledger has a newer value.
fn outdated_fields<'a>(part: ProfilePart, edits: &EditsSincePost<'_>, ledger: &'a Ledger) -> FieldChanges<'a> {
    let mut changes: FieldChanges<'a> = Vec::new();
    for field in ledger.fields_of(part) {
        let decided = ledger.get(field);
        let present = edits.present.get(field).copied();
        let is_outdated = if field.only_grows() { decided > present } else { decided != present };
        if is_outdated && !edits.contains(field) {
            changes.push((field, decided));
        }
    }
    changes.sort_by_key(|(field, _)| ledger.place(field));
    changes
}
