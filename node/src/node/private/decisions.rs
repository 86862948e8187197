//! The directory as decisions for the user's other devices, and as the heritage of a new key.
//!
//! The invariant: an alias never comes to mean another room, except the successor of the one that it meant.

use std::collections::BTreeMap;

use distchat_crdt::{AuthorId, RoomId, RoomName, Signer, Topic, private::CONVERSATION};

use super::directory::{Entries, Entry, Partner};
use crate::{
    model::{
        devices::{
            decision::{Decision, Field, Part, Value},
            ledger::{Agreed, Follower, Ledger, Values, Wanted},
        },
        error::RoomError,
        private::{Standing, Trust},
        update::Update,
    },
    node::{Node, author_key::AuthorKey},
    util::time::now_ms,
};

fn topic(full_name: &RoomName) -> Topic {
    RoomId::of(full_name).topic()
}

impl Entry {
    fn topic(&self) -> Topic {
        topic(self.full_name.expose())
    }

    fn standing(&self) -> Option<Standing> {
        self.partner.as_ref().map(|partner| partner.standing)
    }

    fn values(&self, alias: &RoomName) -> Values {
        let (topic, mut values) = (self.topic(), Vec::new());
        match &self.partner {
            None => values.push((Field::Room(topic), Value::Name(self.full_name.clone()))),
            Some(Partner { author, standing, trust, .. }) => {
                values.push((Field::Contact(*author), Value::Number((*standing != Standing::Request).into())));
                values.extend((*standing == Standing::Blocked).then_some((Field::Blocked(*author), Value::Set)));
                let trust = TRUSTS.iter().find(|(_, known)| known == trust);
                values.extend(trust.map(|(number, _)| (Field::Trust(*author), Value::Number(*number))));
            }
        }
        let moved_ms = self.replaced_ms.filter(|_| self.successor.is_some());
        values.extend(moved_ms.map(|moved_ms| (Field::MovedAt(topic), Value::Number(moved_ms))));
        values.extend(self.successor.clone().map(|successor| (Field::Replaced(topic), Value::Name(successor))));
        values.extend(
            self.continues.clone().map(|(room, moved_ms)| (Field::Continues(topic, room), Value::Number(moved_ms))),
        );
        values.push((Field::Alias(topic), Value::Text(alias.to_string())));
        values.extend(self.joined.then_some((Field::Member(topic), Value::Set)));
        values.extend(self.via.relay.clone().map(|relay| (Field::Relay(topic), Value::Relay(relay))));
        values.extend(self.via.answered.map(|key| (Field::Answered(topic), Value::Key(key))));
        values.extend(self.declined.iter().map(|key| (Field::Declined(topic, *key), Value::Set)));
        values.extend(self.dismissed.iter().map(|mark| (Field::Dismissed(topic, Topic(*mark)), Value::Set)));
        values
    }
}

const TRUSTS: [(u64, Trust); 2] = [(1, Trust::Verified), (2, Trust::Mismatch)];

/// The entries, while they follow the ledger.
struct Following<'a> {
    entries: &'a mut Entries,
    key: &'a AuthorKey,
    warnings: Vec<String>,
}

impl Follower for Following<'_> {
    const PART: Part = Part::Directory;

    fn values(&self) -> Values {
        let own = self.key.own_room();
        let others = self.entries.rooms.iter().filter(|(_, entry)| Some(entry.full_name.expose()) != own.as_ref());
        others.flat_map(|(alias, entry)| entry.values(alias)).collect()
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.entries.agreed
    }

    fn follow(&mut self, wanted: &Wanted<'_>, ledger: &Ledger) {
        // Successors of the rooms here come first, so that they take over the aliases.
        while self.replace(wanted, ledger) {}
        wanted.iter().for_each(|(field, value)| _ = self.add(field, *value, ledger));
        while self.replace(wanted, ledger) {}
        let aliases = self.entries.by_topic();
        for (field, value) in wanted {
            self.edit(field, *value, &aliases);
            if let (Field::Alias(topic), Some(Value::Text(there))) = (field, value)
                && let Some(here) = aliases.get(topic).filter(|here| here.as_str() != there)
                && self.entries.rooms.keys().any(|alias| alias.as_str() == there)
                && self.entries.agreed.has_missed(field, ledger)
            {
                self.warnings
                    .push(format!("what another device of yours calls {there} is {here} here; {there} is another one"));
            }
        }
    }
}

impl Following<'_> {
    /// Returns whether a room has got a successor.
    fn replace(&mut self, wanted: &Wanted<'_>, ledger: &Ledger) -> bool {
        let aliases = self.entries.by_topic();
        let next = wanted.iter().find_map(|wanted| {
            let (Field::Replaced(old), Some(Value::Name(successor))) = wanted else { return None };
            let (alias, entry) = self.entries.rooms.get_key_value(aliases.get(old)?)?;
            let is_due = entry.partner.is_none() && entry.replaced_ms.is_none() && is_private(successor.expose());
            is_due.then(|| (alias.clone(), entry.clone(), successor.clone()))
        });
        let Some((alias, old, successor)) = next else { return false };
        let moved_ms = match ledger.get(&Field::MovedAt(old.topic())) {
            Some(Value::Number(moved_ms)) => *moved_ms,
            _ => now_ms(),
        };
        let old = Entry { replaced_ms: Some(moved_ms), followed_ms: Some(now_ms()), ..old };
        let old = Entry { successor: Some(successor.clone()), ..old };
        let mut known = aliases.get(&topic(successor.expose()));
        // The user has come back to a rival that they had abandoned.
        let is_back = |alias: &mut &RoomName| {
            let entry = self.entries.rooms.get(*alias);
            entry.is_some_and(|it| it.successor.is_some() && ledger.get(&Field::Replaced(it.topic())).is_none())
        };
        if let Some(abandoned) = known.take_if(is_back) {
            self.entries.rooms.remove(abandoned);
        }
        if known.is_some() {
            self.entries.rooms.insert(alias, old);
        } else {
            self.entries
                .rooms
                .insert(alias.clone(), Entry { joined: false, ..Entry::joined(successor.expose().clone()) });
            self.entries.add(&format!("{alias}-old"), old);
        }
        true
    }

    /// Adds a room or a contact, unless it is here, or the user has forgotten it.
    fn add(&mut self, field: &Field, value: Option<&Value>, ledger: &Ledger) -> Option<RoomName> {
        let (full_name, partner, usual) = match (field, value?) {
            (Field::Room(_), Value::Name(name)) if is_private(name.expose()) => {
                (name.expose().clone(), None, name.expose().to_string())
            }
            (Field::Contact(author), _) => {
                let partner = Partner::new(*author, Standing::Request);
                (self.key.conversation(*author)?.name().clone(), Some(partner), format!("dm/{}", author.short()))
            }
            _ => return None,
        };
        let topic = topic(&full_name);
        let wanted = match ledger.get(&Field::Alias(topic)) {
            _ if self.entries.alias_of(&full_name).is_some() => return None,
            Some(Value::Text(alias)) => RoomName::parse_local(alias).ok(),
            _ => ledger.get(&Field::Member(topic)).map(|_| None)?,
        };
        let fits = |alias: &RoomName| if partner.is_some() { alias.is_conversation() } else { alias.is_private() };
        let wanted = wanted.filter(fits).map_or(usual, |alias| alias.to_string());
        Some(self.entries.add(&wanted, Entry { joined: false, partner, ..Entry::joined(full_name) }))
    }

    fn edit(&mut self, field: &Field, value: Option<&Value>, aliases: &BTreeMap<Topic, RoomName>) -> Option<()> {
        let rooms = &mut self.entries.rooms;
        match field {
            Field::Member(topic) => rooms.get_mut(aliases.get(topic)?)?.joined = value.is_some(),
            // Both devices have moved on by themselves. The later time holds.
            Field::MovedAt(topic) => {
                let Value::Number(moved_ms) = value? else { return None };
                *rooms.get_mut(aliases.get(topic)?)?.replaced_ms.as_mut()? = *moved_ms;
            }
            Field::Continues(topic, room) => {
                let (Value::Number(moved_ms), true) = (value?, room.is_public()) else { return None };
                let entry = rooms.get_mut(aliases.get(topic)?)?;
                (entry.continues, entry.followed_ms) = (Some((room.clone(), *moved_ms)), Some(now_ms()));
            }
            Field::Relay(topic) => {
                let entry = rooms.get_mut(aliases.get(topic)?).filter(|entry| entry.partner.is_none())?;
                entry.via.relay = if let Some(Value::Relay(relay)) = value { Some(relay.clone()) } else { None };
            }
            Field::Answered(topic) => {
                let entry = rooms.get_mut(aliases.get(topic)?)?;
                entry.via.answered = if let Some(Value::Key(key)) = value { Some(*key) } else { None };
            }
            Field::Declined(topic, key) => rooms.get_mut(aliases.get(topic)?)?.declined.push(*key),
            Field::Dismissed(topic, mark) => rooms.get_mut(aliases.get(topic)?)?.dismissed.push(mark.0),
            Field::Contact(author) | Field::Blocked(author) | Field::Trust(author) => {
                let mut partners = rooms.values_mut().filter_map(|entry| entry.partner.as_mut());
                let partner = partners.find(|partner| partner.author == *author && *author != self.key.author())?;
                let trust = TRUSTS.iter().find(|(number, _)| value == Some(&Value::Number(*number)));
                match (field, value, partner.standing) {
                    (Field::Trust(_), ..) => partner.trust = trust.map_or(Trust::Unverified, |(_, trust)| *trust),
                    (Field::Blocked(_), Some(_), _) => partner.standing = Standing::Blocked,
                    (Field::Blocked(_), None, _) | (_, Some(Value::Number(1)), Standing::Request) => {
                        partner.standing = Standing::Accepted;
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        Some(())
    }
}

fn is_private(name: &RoomName) -> bool {
    name.is_secret() && name.label() != CONVERSATION
}

impl Entries {
    fn by_topic(&self) -> BTreeMap<Topic, RoomName> {
        self.rooms.iter().map(|(alias, entry)| (entry.topic(), alias.clone())).collect()
    }
}

impl Node {
    /// Returns the aliases of the private rooms and conversations.
    pub(in crate::node) fn aliases(&self) -> BTreeMap<Topic, RoomName> {
        self.0.private.directory.read().by_topic()
    }

    pub(in crate::node) fn directory_news(&self, ledger: &Ledger) -> (Values, Vec<Decision>) {
        let entries = &mut Entries::clone(&self.0.private.directory.read());
        Following { entries, key: &self.0.private.key, warnings: Vec::new() }.news(ledger)
    }

    /// Follows the ledger, and opens and closes rooms as the user's own commands would have.
    pub(in crate::node) async fn follow_in_directory(&self, posted: Values, ledger: &Ledger) -> Result<(), RoomError> {
        let private = &self.0.private;
        // Nobody must open a room by an alias that is changing.
        let _turn = self.0.opening.lock().await;
        let follow = |entries: &mut Entries| {
            let before = entries.rooms.clone();
            let mut following = Following { entries, key: &private.key, warnings: Vec::new() };
            following.agree(&posted, ledger);
            (before, following.warnings)
        };
        let (before, warnings) = private.directory.change(follow).await?;
        warnings.into_iter().for_each(|warning| self.warn("alias-differs", warning));
        let after = private.directory.read();
        // The directory has changed, so no later round would come back to the rooms behind one that fails.
        let report = |alias: &RoomName, followed: Result<(), RoomError>| match followed {
            Ok(()) | Err(RoomError::Closed) => {}
            Err(error) => self.warn("decision-failed", format!("{alias} does not follow your other device: {error}")),
        };
        for (alias, old) in before.iter().filter(|(alias, old)| after.rooms.get(alias) != Some(old)) {
            report(alias, self.follow_in_room(alias, old, &after).await);
        }
        for (alias, entry) in after.rooms.iter().filter(|(alias, entry)| before.get(alias) != Some(entry)) {
            let old = before.get(alias).filter(|old| old.full_name == entry.full_name);
            if old.is_none() && entry.standing() == Some(Standing::Request) {
                private
                    .directory
                    .contact_in(alias)
                    .into_iter()
                    .for_each(|it| self.0.shared.events.emit(Update::Request(it)));
            }
            let is_wanted = |entry: &Entry| entry.is_joined() && entry.standing() != Some(Standing::Blocked);
            if is_wanted(entry) && !old.is_some_and(is_wanted) {
                report(alias, self.clone().open(alias.clone()).await.map(drop));
            }
            self.0.shared.mail.notify_one();
        }
        Ok(())
    }

    /// Lets a room that may be open follow its entry, which was `old`. Must be called in turn.
    async fn follow_in_room(&self, alias: &RoomName, old: &Entry, after: &Entries) -> Result<(), RoomError> {
        let new = after.rooms.get(alias).filter(|new| new.full_name == old.full_name);
        if let (None, Some(moved)) = (new, after.alias_of(old.full_name.expose()))
            && old.replaced_ms.is_none()
        {
            return self.clone().hand_on_alias(alias.clone(), moved.clone()).await;
        }
        let Some(room) = self.room(alias) else { return Ok(()) };
        let is_over = |new: &Entry| {
            new.standing() == Some(Standing::Blocked) || (new.partner.is_some() && old.joined && !new.joined)
        };
        if let Some(new) = new.filter(|new| !is_over(new) && new.replaced_ms.is_some() == old.replaced_ms.is_some()) {
            if let Some(standing) = new.standing().filter(|_| new.standing() != old.standing()) {
                room.slot().access.set_standing(standing);
                self.0.files.watch(room.slot());
                room.greet(false).await?;
            }
            return Ok(());
        }
        self.0.rooms().remove(alias);
        self.0.leave(room.slot()).await;
        if after.rooms.get(alias).is_some_and(|new| new.partner.is_none()) {
            self.clone().open(alias.clone()).await?;
        }
        Ok(())
    }

    /// Takes over the private rooms and contacts of the profile whose key this one's replaces. Returns the current rooms.
    pub(in crate::node) async fn inherit_directory(&self, old: &Node) -> Result<Vec<RoomName>, RoomError> {
        let (theirs, key) = (old.0.private.directory.read(), &self.0.private.key);
        let is_heir = |author: AuthorId, standing| author != old.author() && standing != Standing::Request;
        let inherited = theirs.rooms.iter().filter_map(|(alias, entry)| {
            let Some(partner) = entry.partner.clone() else { return Some((alias, entry.clone())) };
            let name = key.conversation(partner.author).filter(|_| is_heir(partner.author, partner.standing))?;
            Some((alias, Entry { joined: false, partner: Some(partner), ..Entry::joined(name.name().clone()) }))
        });
        let inherit = |entries: &mut Entries| {
            inherited.for_each(|(alias, entry)| _ = entries.rooms.entry(alias.clone()).or_insert(entry));
            entries.thinned.extend(&theirs.thinned);
            entries.current().filter(|(_, entry)| entry.joined).map(|(alias, _)| alias.clone()).collect()
        };
        self.0.private.directory.change(inherit).await
    }
}
