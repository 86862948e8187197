//! The homes of public rooms as decisions for the user's other devices, and as the heritage of a new key.

use super::book::{Content, HomeBook};
use crate::model::{
    devices::{
        decision::{Field, Part, Value},
        ledger::{Agreed, Follower, Ledger, Values, Wanted},
    },
    home::NetworkId,
};

impl Follower for Content {
    const PART: Part = Part::Homes;

    fn values(&self) -> Values {
        let homes = self.rooms.iter().flat_map(|(topic, entry)| entry.homes.iter().map(move |home| (*topic, home)));
        let field = |topic, home: &NetworkId, subnet: &String| Field::Home(topic, home.gateway.clone(), subnet.clone());
        homes
            .flat_map(|(topic, home)| home.subnets.iter().map(move |it| (field(topic, home, it), Value::Set)))
            .collect()
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.agreed
    }

    fn follow(&mut self, wanted: &Wanted<'_>, _: &Ledger) {
        for (field, value) in wanted {
            let Field::Home(topic, gateway, subnet) = field else { continue };
            let entry = self.rooms.entry(*topic).or_default();
            let mut behind_gateway = entry.homes.iter_mut().filter(|home| home.gateway == *gateway);
            if value.is_none() {
                behind_gateway.for_each(|home| _ = home.subnets.remove(subnet));
                entry.homes.retain(|home| !home.subnets.is_empty());
                continue;
            }
            // The subnets behind one router are one home.
            let mut subnets =
                behind_gateway.find(|_| gateway.is_some()).map(|home| home.subnets.clone()).unwrap_or_default();
            subnets.insert(subnet.clone());
            entry.add_home(&NetworkId { gateway: gateway.clone(), subnets });
        }
    }
}

impl HomeBook {
    /// Takes over the book of the profile whose key this one's replaces.
    pub(in crate::node) fn inherit(&self, old: &Self) {
        let inherited = Content { agreed: Agreed::default(), ..old.read(Content::clone) };
        self.0.edit(|content| {
            *content = inherited;
            true
        });
    }
}
