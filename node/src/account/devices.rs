//! The user's devices, and the clones of their profile.
//!
//! A *copy* is a profile that was restored or copied by hand, and its *original* the profile it came from. They have the
//! same device id, and each takes the other for a clone.

use distchat_crdt::DeviceId;
use serde::{Deserialize, Serialize};

use super::{DAY_MS, Step};
use crate::model::devices::{
    Device, DeviceKind, Identity,
    decision::{Field, Value},
    ledger::Values,
};
use crate::util::sorted_map::SortedMap;

const MAX_DEVICES: usize = 256;
const MAX_CLONES: usize = 16;
const MAX_NAME: usize = 64;
/// For how long a clone is reported after it was last seen.
const CLONE_REPORTED_MS: u64 = 7 * DAY_MS;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Devices {
    id: Option<DeviceId>,
    /// A random id that linked devices share, so that they recognise each other.
    group: Option<DeviceId>,
    /// This profile's former id. The profile took a new one when the user accepted a clone with the same id.
    was: Option<DeviceId>,
    /// Whether this profile has got its key from another device.
    is_linked: bool,
    /// Whether this profile is a copy whose original has never turned up.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_lost_original: bool,
    /// The default nick of the first device, for a user who has chosen none.
    nick: Option<String>,
    others: SortedMap<DeviceId, OtherDevice>,
    clones: SortedMap<DeviceId, OtherDevice>,
    /// What this device calls itself. It is set at each start.
    #[serde(skip)]
    pub(crate) name: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct OtherDevice {
    name: String,
    seen_ms: Option<u64>,
    /// When the user took it off the list. It still has the key, so it is listed again if it comes back.
    unlisted_ms: Option<u64>,
}

impl OtherDevice {
    fn describe(&self, id: DeviceId, kind: DeviceKind) -> Device {
        Device { id: Some(id), name: self.name.clone(), kind, online: false, seen_ms: self.seen_ms }
    }

    fn is_listed(&self) -> bool {
        let Some(unlisted_ms) = self.unlisted_ms else { return true };
        self.seen_ms.is_some_and(|seen_ms| seen_ms > unlisted_ms)
    }

    fn is_recent(&self, now_ms: u64) -> bool {
        self.seen_ms.is_some_and(|seen_ms| now_ms.saturating_sub(seen_ms) < CLONE_REPORTED_MS)
    }
}

#[derive(Clone, Debug)]
pub(crate) enum DeviceInput {
    /// This profile needs an [identity](Devices::identity).
    Identify,
    /// This profile needs an identity and a group, to link another device.
    Grant,
    /// A peer with the user's key is here.
    Met(Identity),
    /// These devices were connected until now.
    Saw(Vec<DeviceId>),
    /// The user accepts a clone as a device.
    Accept(DeviceId),
    Unlist(DeviceId),
}

pub(super) fn handle(step: &mut Step<'_>, input: DeviceInput) {
    let new_id = DeviceId(step.random());
    let new_group = DeviceId(step.random());
    let now_ms = step.context.now_ms;
    let devices = &mut step.account.devices;
    match input {
        DeviceInput::Identify => {
            devices.id.get_or_insert(new_id);
        }
        DeviceInput::Grant => {
            devices.id.get_or_insert(new_id);
            devices.group.get_or_insert(new_group);
            // If this profile is a copy, it stops waiting for its original. Otherwise it would post no decisions for
            // the new device.
            let was_waiting = step.account.baseline.take().is_some();
            if was_waiting {
                devices.note_lost_original();
            }
        }
        DeviceInput::Met(identity) => devices.meet(&identity, now_ms),
        DeviceInput::Saw(ids) => {
            for (id, other) in &mut devices.others {
                if ids.contains(id) {
                    other.seen_ms = Some(now_ms);
                }
            }
        }
        DeviceInput::Accept(clone) => devices.accept(clone, new_id),
        DeviceInput::Unlist(id) => {
            let was_clone = devices.clones.remove(&id).is_some();
            if !was_clone && let Some(other) = devices.others.get_mut(&id) {
                // The clock may have been set back, and a device that was seen after its unlisting counts as listed.
                let seen_ms = other.seen_ms.unwrap_or(now_ms);
                other.unlisted_ms = Some(now_ms.max(seen_ms));
            }
        }
    }
}

pub(crate) fn short_name(name: &str) -> String {
    name.trim().chars().take(MAX_NAME).collect()
}

impl Devices {
    /// The devices of a profile that has just got its key from another one.
    pub(crate) fn linked(id: DeviceId, from: &Identity, nick: Option<String>, now_ms: u64) -> Self {
        let mut devices = Self { id: Some(id), group: from.group, is_linked: true, nick, ..Self::default() };
        devices.meet(from, now_ms);
        devices
    }

    pub(crate) fn has_others(&self) -> bool {
        self.others.values().any(OtherDevice::is_listed)
    }

    /// Whether another profile is known to have had the key, even if it is no longer listed.
    pub(super) fn was_key_elsewhere(&self) -> bool {
        self.has_lost_original || !self.others.is_empty() || !self.clones.is_empty()
    }

    pub(super) fn note_lost_original(&mut self) {
        self.has_lost_original = true;
    }

    /// Whether a listed device has not been seen since a time.
    pub(super) fn has_absent_since(&self, ms: u64) -> bool {
        self.others.values().any(|other| other.is_listed() && other.seen_ms.is_none_or(|seen_ms| seen_ms < ms))
    }

    pub(crate) fn is_device(&self, id: DeviceId) -> bool {
        self.id != Some(id) && self.others.contains_key(&id)
    }

    pub(crate) fn identity(&self) -> Option<Identity> {
        Some(Identity { id: self.id?, group: self.group, name: self.name.clone(), was: self.was })
    }

    /// Returns the name of a user who has chosen none. On a linked device, the profile's name is not that of the person.
    pub(crate) fn default_nick(&self, of_profile: Option<String>) -> Option<String> {
        if self.is_linked { self.nick.clone() } else { of_profile }
    }

    pub(crate) fn list(&self, now_ms: u64) -> Vec<Device> {
        let this = Device { id: self.id, name: self.name.clone(), kind: DeviceKind::This, online: true, seen_ms: None };
        let mut all = vec![this];
        for (id, other) in &self.others {
            if other.is_listed() {
                all.push(other.describe(*id, DeviceKind::Linked));
            }
        }
        for (id, clone) in &self.clones {
            if clone.is_recent(now_ms) {
                all.push(clone.describe(*id, DeviceKind::Clone));
            }
        }
        all
    }

    /// Lists a peer that has the user's key, either as a device or as a clone.
    fn meet(&mut self, Identity { id, group, name, was }: &Identity, now_ms: u64) {
        let is_related = match was {
            // A copy that has accepted this profile. It has the same group, but must be accepted here, too.
            Some(_) if *was == self.id => false,
            // Both have given up the same id, so the user has accepted a clone on both sides.
            Some(_) if *was == self.was => true,
            _ => group.is_some() && *group == self.group,
        };
        let can_be_added = is_related && self.id != Some(*id) && self.others.len() < MAX_DEVICES;
        let is_device = self.is_device(*id) || can_be_added;
        // Drop the peer's old entries, under its present and its former id, and all outdated ones.
        self.clones.retain(|clone, known| clone != id && Some(clone) != was.as_ref() && known.is_recent(now_ms));
        if !is_device && self.clones.len() >= MAX_CLONES {
            self.clones.pop_first();
        }

        let list = if is_device { &mut self.others } else { &mut self.clones };
        let other = list.entry(*id).or_default();
        other.name = short_name(name);
        // A device that comes back is listed again, even if it was unlisted by a clock that is ahead.
        other.seen_ms = match other.unlisted_ms {
            Some(unlisted_ms) => Some(now_ms.max(unlisted_ms + 1)),
            None => Some(now_ms),
        };
    }

    /// Makes a device of a clone. If the clone has this profile's id, this profile takes `new_id`.
    fn accept(&mut self, id: DeviceId, new_id: DeviceId) {
        let Some(clone) = self.clones.remove(&id) else { return };
        if self.id == Some(id) {
            self.was = self.id.replace(new_id);
        }
        self.others.insert(id, clone);
    }

    pub(super) fn values(&self) -> Values {
        let mut values = Vec::new();
        if let Some(id) = self.id {
            values.push((Field::Device(id), Value::Text(self.name.clone())));
        }
        for (id, other) in &self.others {
            values.push((Field::Device(*id), Value::Text(other.name.clone())));
            values.extend(other.unlisted_ms.map(|ms| (Field::DeviceUnlisted(*id), Value::Number(ms))));
        }
        values
    }

    /// Applies a decision about the devices.
    pub(super) fn follow(&mut self, field: &Field, value: Option<&Value>) {
        match (field, value) {
            // Decisions without an own id mean that the account was lost. This device finds its id again by its name.
            (Field::Device(id), Some(Value::Text(name))) if self.id.is_none() && *name == self.name => {
                self.id = Some(*id)
            }
            (Field::Device(id), Some(Value::Text(name))) if self.id != Some(*id) && self.others.len() < MAX_DEVICES => {
                self.others
                    .entry(*id)
                    .or_insert_with(|| OtherDevice { name: short_name(name), ..OtherDevice::default() });
                self.clones.remove(id);
            }
            (Field::DeviceUnlisted(id), Some(Value::Number(ms))) => {
                // `meet` adds one to this time.
                let unlisted_ms = (*ms).min(u64::MAX - 1);
                if let Some(other) = self.others.get_mut(id) {
                    other.unlisted_ms = Some(unlisted_ms);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_with_one_id_accept_each_other_while_apart() {
        let meets = |one: &mut Devices, other: &Devices| {
            one.meet(&other.identity().unwrap(), 0);
            one.is_device(other.id.unwrap())
        };
        let id = DeviceId([1; 16]);
        let mut one = Devices { id: Some(id), ..Devices::default() };
        let mut two = one.clone();
        assert!(!meets(&mut one, &two) && !meets(&mut two, &one));
        one.accept(id, DeviceId([2; 16]));
        assert!(!meets(&mut two.clone(), &one), "one side has not accepted yet");
        two.accept(id, DeviceId([3; 16]));
        assert!(meets(&mut one, &two) && meets(&mut two, &one));
    }
}
