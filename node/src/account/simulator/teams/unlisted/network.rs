//! How posts get from one profile to another: in a meeting, or through the team's mailbox.

use std::rc::Rc;

use distchat_crdt::{AuthorId, team::MailboxKey};

use super::super::{MAX_ROUNDS, device::TeamMailbox};
use super::profile::{SimPost, SimProfile};
use crate::account::{
    AccountInput,
    devices::DeviceInput,
    plan::AccessPlan,
    simulator::Stop,
    teams::{
        TeamInput,
        mail::{self, MailInput},
    },
};

/// Connects two profiles. If their exchange of rosters breaks off, they still send what the gate lets through.
pub(super) fn meet(
    one: &mut SimProfile,
    other: &mut SimProfile,
    breaks_after_turns: Option<usize>,
) -> Result<(), Stop> {
    if one.me() == other.me() {
        recognise(one, other)?;
        recognise(other, one)?;
        // Accepting a copy may have given `other` a new id.
        recognise(one, other)?;
    }
    one.device.greet(&mut other.device, breaks_after_turns)?;
    if breaks_after_turns.is_none() {
        other.device.greet(&mut one.device, None)?;
    }
    for _ in 0..MAX_ROUNDS {
        let before = one.post_count() + other.post_count();
        send(one, other)?;
        send(other, one)?;
        if before == one.post_count() + other.post_count() {
            return Ok(());
        }
    }
    Err(Stop::Violation("a meeting does not end".to_owned()))
}

/// Lets a profile meet a peer with the same key. If that is a clone, the user accepts it.
fn recognise(profile: &mut SimProfile, peer: &SimProfile) -> Result<(), Stop> {
    let identity = peer.account().devices.identity().unwrap();
    let id = identity.id;
    if !profile.account().devices.is_device(id) {
        profile.device.commit(AccountInput::Device(DeviceInput::Met(identity)))?;
        profile.device.commit(AccountInput::Device(DeviceInput::Accept(id)))?;
    }
    Ok(())
}

fn send(from: &mut SimProfile, to: &mut SimProfile) -> Result<(), Stop> {
    from.upkeep()?;
    if from.account().rooms.conversation_with(to.me()).is_some() {
        to.admit_conversation(from.me())?;
    }
    let is_admitted = match (from.device.record(), to.device.record()) {
        (Some(own), Some(theirs)) => own.policy(from.me()).admits(to.me(), theirs.epoch()),
        _ => false,
    };
    for entry in from.account().rooms.iter() {
        // Conversations have no gate, so they reach a removed person, too.
        let passes_gate = entry.team.is_none() || is_admitted;
        if passes_gate && entry.is_joined() && to.is_in(entry.topic()) {
            for post in from.posts(entry.topic()) {
                to.store(post);
            }
        }
    }
    if from.me() == to.me() && to.account().awaits_original() && !from.account().awaits_original() {
        let ledger = to.ledger();
        to.device.commit(AccountInput::CaughtUp(ledger))?;
    }
    to.upkeep()
}

struct Item {
    key: MailboxKey,
    /// Set for an envelope, which only this author can open.
    addressee: Option<AuthorId>,
    post: Rc<SimPost>,
}

#[derive(Default)]
pub(super) struct SimRelay {
    rosters: TeamMailbox,
    items: Vec<Item>,
}

impl SimRelay {
    pub(super) fn exchange(&mut self, profile: &mut SimProfile) -> Result<(), Stop> {
        self.rosters.exchange(&mut profile.device)?;
        self.fetch(profile)?;
        profile.device.take(TeamInput::Mail(MailInput::NeedKey))?;
        self.deposit(profile);
        // The roster may have got a key or a retirement.
        self.rosters.exchange(&mut profile.device)
    }

    /// Gives a profile all that it can open, even if its user is out of the team.
    fn fetch(&self, profile: &mut SimProfile) -> Result<(), Stop> {
        let Some(record) = profile.device.record() else { return Ok(()) };
        let readable: Vec<&Item> = self.items.iter().filter(|item| record.team().keys.contains(&item.key)).collect();
        for item in &readable {
            if item.addressee == Some(profile.me()) {
                profile.admit_conversation(item.post.message.author())?;
                profile.store(&item.post);
            }
        }
        // This enters the rooms to which the envelopes invite.
        profile.upkeep()?;
        for item in &readable {
            if item.addressee.is_none() && profile.is_in(item.post.room.topic) {
                profile.store(&item.post);
            }
        }
        profile.upkeep()
    }

    fn deposit(&mut self, profile: &mut SimProfile) {
        let Some(record) = profile.device.record() else { return };
        let Some(key) = mail::key(record, profile.me()) else { return };
        let account = &profile.device.account;
        let plan = AccessPlan::of(account, &profile.observed, profile.device.now_ms);
        for post in std::mem::take(&mut profile.outbox) {
            let entry = account.rooms.get(post.room.topic).unwrap();
            let addressee = entry.partner.as_ref().map(|partner| partner.author);
            let has_way = match addressee {
                Some(to) => !plan.carriers(account, &profile.observed.people, to).relayed.is_empty(),
                None => entry.is_joined() && plan.relay(account, entry).is_some(),
            };
            if has_way {
                self.items.push(Item { key, addressee, post });
            } else {
                profile.outbox.push(post);
            }
        }
    }
}
