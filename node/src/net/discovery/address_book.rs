//! The address book: the node's own port and the addresses that have worked, kept in the profile from one run to the next.

use std::{collections::BTreeSet, path::Path, time::Duration};

use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};

use crate::util::sorted_map::SortedMap;
use crate::util::{saved::Saved, time::now_ms};

const FILE: &str = "addresses.cbor";
/// How many addresses are remembered. Beyond that, the one that worked longest ago is forgotten.
const MAX_ADDRESSES: usize = 32;
/// Addresses of members are added only while there are fewer than this, so that they never displace the user's.
const MAX_LEARNED: usize = 16;
/// How long an address is remembered after it last worked.
const LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);
/// How often the file is written for an address that keeps working.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3600);

/// An address at which a node was reached, and which is dialled again in later runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Remembered {
    /// The address, without a peer id.
    pub address: Multiaddr,
    /// When it last worked, to the hour, in milliseconds since 1970.
    pub worked_ms: u64,
    /// When it is forgotten unless it works again, in milliseconds since 1970.
    pub expires_ms: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SavedAddresses {
    port: Option<u16>,
    /// When each address last worked, in milliseconds since 1970.
    addresses: SortedMap<Multiaddr, u64>,
    /// The addresses that members have in a VPN. They count as working while the member is connected in any way.
    vpn: BTreeSet<Multiaddr>,
}

/// A handle to the address book.
#[derive(Clone, Debug, Default)]
pub(crate) struct AddressBook {
    /// An edit returns whether it has changed anything, so that the file must be written.
    pub(crate) saved: Saved<SavedAddresses>,
}

impl AddressBook {
    /// Reads the book of a profile. Returns a warning if it is lost. Blocks.
    pub(crate) fn load(directory: Option<&Path>) -> (Self, Option<String>) {
        let (saved, warning) = Saved::load(directory, FILE, "addresses have to be given again");
        let book = Self { saved };
        book.expire(now_ms());
        (book, warning)
    }

    pub(crate) fn port(&self) -> Option<u16> {
        self.saved.read().port
    }

    pub(crate) fn set_port(&self, port: u16) {
        self.saved.edit(|content| {
            let previous = content.port.replace(port);
            previous != Some(port)
        });
    }

    pub(crate) fn addresses(&self) -> Vec<Remembered> {
        let remembered = |(address, worked_ms): (&Multiaddr, &u64)| Remembered {
            address: address.clone(),
            worked_ms: *worked_ms,
            expires_ms: expiry(*worked_ms),
        };
        self.saved.read().addresses.iter().map(remembered).collect()
    }

    /// Whether there is a place for an address that the user did not give.
    pub(crate) fn can_learn(&self) -> bool {
        self.saved.read().addresses.len() < MAX_LEARNED
    }

    /// Enters a member's address in a VPN. Returns false if there is no place for it.
    pub(crate) fn learn_vpn(&self, now_ms: u64, address: &Multiaddr) -> bool {
        let is_known = self.saved.read().addresses.contains_key(address);
        if !is_known && !self.can_learn() {
            return false;
        }
        self.worked(now_ms, address);
        self.saved.edit(|SavedAddresses { addresses, vpn, .. }| {
            // Addresses that have expired or were displaced leave this set only here.
            vpn.retain(|address| addresses.contains_key(address));
            vpn.insert(address.clone())
        });
        true
    }

    pub(crate) fn is_vpn(&self, address: &Multiaddr) -> bool {
        self.saved.read().vpn.contains(address)
    }

    /// Notes that a node was reached at this address, and adds the address if it is new.
    pub(crate) fn worked(&self, now_ms: u64, address: &Multiaddr) {
        self.saved.edit(|SavedAddresses { addresses, .. }| {
            let is_recent = |worked_ms: &u64| now_ms.abs_diff(*worked_ms) < REFRESH_INTERVAL.as_millis() as u64;
            if addresses.get(address).is_some_and(is_recent) {
                return false;
            }
            if addresses.len() >= MAX_ADDRESSES && !addresses.contains_key(address) {
                let oldest = addresses.iter().min_by_key(|(_, at)| **at).map(|(address, _)| address.clone());
                if let Some(oldest) = oldest {
                    addresses.remove(&oldest);
                }
            }
            addresses.insert(address.clone(), now_ms);
            true
        });
    }

    /// Returns whether the address was in the book.
    pub(crate) fn forget(&self, address: &Multiaddr) -> bool {
        self.saved.edit(|content| {
            content.vpn.remove(address);
            content.addresses.remove(address).is_some()
        })
    }

    /// Removes and returns the addresses that have not worked for too long.
    pub(crate) fn expire(&self, now_ms: u64) -> Vec<Multiaddr> {
        let mut expired = Vec::new();
        self.saved.edit(|content| {
            expired.extend(content.addresses.extract_if(|_, at| expiry(*at) <= now_ms).map(|(address, _)| address));
            !expired.is_empty()
        });
        expired
    }
}

fn expiry(worked_ms: u64) -> u64 {
    worked_ms.saturating_add(LIFETIME.as_millis() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_book_forgets_the_address_that_worked_longest_ago() {
        let book = AddressBook::default();
        let address = |n: u64| format!("/ip4/10.0.0.{n}/tcp/1").parse().unwrap();
        for n in 0..=MAX_ADDRESSES as u64 {
            book.worked(n, &address(n));
        }
        assert_eq!(book.addresses().len(), MAX_ADDRESSES);
        assert!(!book.forget(&address(0)));
        assert!(!book.can_learn());
        assert_eq!(book.expire(expiry(1)), [address(1)]);
    }
}
