//! Adds to lines their threads, their mentions, and whether they concern the user.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::Key;

use super::{
    reader::Reader,
    team::Membership,
    threads,
    view::{View, shown_nick},
};
use crate::{
    model::{
        inbox::{Recipient, names::Names},
        line::Line,
    },
    store::{StoreError, threads::Forest},
};

/// The lines must have their quotes, and only the `targets` among them can have replies. `view` is that of the reader's slot.
pub(super) async fn fold(
    reader: &Reader<'_>,
    view: Option<&View>,
    lines: &mut [Line],
    targets: &BTreeSet<Key>,
) -> Result<(), StoreError> {
    let Reader { slot, shared, horizon } = *reader;
    let linked = lines.iter().filter(|line| line.quote.is_some() || targets.contains(&line.key)).map(threads::link);
    let forest = Forest::new(linked, threads::COUNTED);
    let forest = threads::walk(slot, shared, horizon, forest).await?;
    let nick = view.map_or_else(|| slot.info().nick, |view| shared.own_nick(slot, view)).unwrap_or_default();
    let names = match lines.iter().any(|line| line.text().contains('@')) {
        true => names(reader, view, &nick).await?,
        false => Names::default(),
    };
    let (author, level) = (shared.signer.author(), shared.state.read().state.notify_level(&slot.name));
    let user = Recipient { author, nick: &nick, in_conversation: slot.name.is_conversation(), level };
    let written = forest.first_lines(author);
    for line in lines {
        line.mentions = names.mentions(line.text());
        match line.quote {
            Some(_) => line.thread = Some(forest.root(line.key)),
            None => line.replies = forest.replies(line.key).count() as u32,
        }
        user.judge(line, line.thread.and_then(|root| written.get(&root)).is_some_and(|own| *own < line.key));
    }
    Ok(())
}

/// Returns the names that the list of members shows. Each source overrides those before it.
async fn names(
    Reader { slot, shared, .. }: &Reader<'_>,
    view: Option<&View>,
    own_nick: &str,
) -> Result<Names, StoreError> {
    let (account, anchor) = (shared.account(), slot.anchor());
    let room = anchor.as_deref().unwrap_or(slot);
    let mut nicks = BTreeMap::from_iter(slot.access.partner().zip(slot.access.partner_nick.clone()));
    nicks.extend(account.teams.state(slot.access.team()).into_iter().flat_map(|team| team.nicks.clone()));
    let present = shared.network.present(room.handle()).into_iter().filter(|it| !it.nick.is_empty());
    nicks.extend(present.map(|it| (it.author, shown_nick(&it.nick, &it.author))));
    if anchor.is_some() || view.is_none() {
        let stored = room.store.nicks(room.number).await?;
        nicks.extend(stored.into_iter().map(|(author, _, nick)| (author, shown_nick(&nick, &author))));
    }
    nicks.extend(view.into_iter().flat_map(View::current_names));
    nicks.insert(shared.signer.author(), own_nick.to_owned());
    let membership = Membership::of(slot, shared);
    nicks.retain(|author, _| membership.has(*author) && !shared.retirements.has(author));
    Ok(Names::of(nicks.iter().map(|(author, nick)| (*author, &**nick))))
}
