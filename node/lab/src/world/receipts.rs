//! Asks where messages are, and checks that receipts are true.

use distchat_crdt::{AuthorId, Key, Signer, sync::Input};

use super::{World, faults::Fault};

impl World {
    /// Lets a host's user ask who has the messages that were said there, and up to three random ones from its disk.
    pub(crate) fn watch_receipts(&mut self, host: usize) {
        let here: Vec<Key> = self.hosts[host].disk.durable.bodies.keys().copied().collect();
        let wanted = self.random.below(4);
        let mut of = Vec::new();
        for _ in 0..wanted {
            if let Some(key) = self.random.pick(&here) {
                of.push(*key);
            }
        }
        self.input(host, Input::WatchReceipts { of });
    }

    /// Checks that a replica is right when it believes that everything said there has arrived: it must be on another
    /// disk.
    pub(crate) fn check_delivered(&mut self, host: usize) {
        let are_reliable = self.receipts_are_reliable();
        let Some(process) = &mut self.hosts[host].process else { return };
        let Some(replica) = &process.replica else { return };
        let before = std::mem::replace(&mut process.delivered, replica.delivered());
        let is_newly_delivered = process.delivered && !before;
        if !is_newly_delivered || !are_reliable {
            return;
        }
        let said = process.said.clone();
        let arrived =
            self.hosts.iter().any(|other| other.number != host && said.iter().all(|key| other.has_on_disk(key)));
        self.demand(arrived, || format!("h{host} has a receipt for what is on no other disk"));
    }

    /// Checks a receipt from an author: everything said up to `through` must be on the disk of one of this author's
    /// nodes.
    pub(crate) fn check_receipt(&mut self, host: usize, author: AuthorId, through: Key) {
        if !self.receipts_are_reliable() {
            return;
        }
        let Some(process) = &self.hosts[host].process else { return };
        // "Up to" means the order in which the messages were said. Their keys may have another order, if the clock was
        // corrected in between.
        let Some(last) = process.said.iter().position(|key| *key == through) else { return };
        let said: Vec<Key> = process.said.iter().take(last + 1).copied().collect();
        let held = self.is_held_elsewhere(host, author, &said);
        self.demand(held, || format!("h{host} has a receipt of {} for what is not on their disk", author.short()));
        let known = self.knows_holder(host, author, &said);
        self.demand(known, || format!("h{host} does not know of the receipt that {} gave", author.short()));
    }

    /// Checks the same for messages that were asked about by key.
    pub(crate) fn check_holds(&mut self, host: usize, author: AuthorId, keys: &[Key]) {
        if !self.receipts_are_reliable() {
            return;
        }
        let held = self.is_held_elsewhere(host, author, keys);
        self.demand(held, || format!("h{host} was told that {} has what is not on their disk", author.short()));
        let known = self.knows_holder(host, author, keys);
        self.demand(known, || format!("h{host} does not know what {} said to have", author.short()));
    }

    /// Returns whether a host's replica lists this author as a holder of all these messages.
    fn knows_holder(&self, host: usize, author: AuthorId, keys: &[Key]) -> bool {
        let Some(replica) = self.hosts[host].replica() else { return false };
        keys.iter().all(|key| {
            let Some(mut holders) = replica.holders(*key) else { return false };
            holders.any(|holder| holder == author)
        })
    }

    /// Returns whether nobody lies about what they have, and no disk was lost.
    fn receipts_are_reliable(&self) -> bool {
        self.nobody_lies() && !self.is_a_disk_gone()
    }

    fn nobody_lies(&self) -> bool {
        self.plan.correct() == self.hosts.len()
    }

    fn is_a_disk_gone(&self) -> bool {
        self.hits.of(Fault::Restored) > 0 || self.hits.of(Fault::Left) > 0
    }

    /// Returns whether another host of this author has all these messages on disk.
    fn is_held_elsewhere(&self, host: usize, author: AuthorId, keys: &[Key]) -> bool {
        self.hosts.iter().any(|other| {
            other.number != host && other.author.author() == author && keys.iter().all(|key| other.has_on_disk(key))
        })
    }
}
