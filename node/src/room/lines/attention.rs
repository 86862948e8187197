//! Adds to lines their threads, their mentions, and whether they concern the user.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::Key;

use super::{
    Detail,
    folds::folded_replies,
    reader::LineReader,
    team::RosterView,
    threads,
    view::{View, shown_nick},
};
use crate::{
    model::{
        inbox::{Recipient, names::Names, thread_marks::ThreadLevel},
        line::Line,
        private::Standing,
        team::is_direct,
        text::address::{addressed, first_name},
    },
    store::{StoreError, threads::Forest},
};

/// The lines must have their quotes already. `targets` has the keys of the lines that may have replies.
///
/// `view` has the names in the reader's slot. Without it, they are read from the store. Returns the threads that were walked.
pub(super) async fn fold(
    reader: &LineReader<'_>,
    view: Option<&View>,
    lines: &mut [Line],
    targets: &BTreeSet<Key>,
    detail: Detail,
) -> Result<Forest, StoreError> {
    let LineReader { slot, shared, horizon } = *reader;
    let is_counted = |line: &Line| detail == Detail::Full && targets.contains(&line.key);
    let linked = lines.iter().filter(|line| line.quote.is_some() || is_counted(line)).map(threads::edge);
    let forest = Forest::new(linked, threads::MAX_COUNTED);
    let forest = threads::walk(slot, shared, horizon, forest).await?;

    let nick = match view {
        Some(view) => shared.own_nick(slot, view),
        None => slot.info().nick,
    };
    let nick = nick.unwrap_or_default();
    // The room's names are read only if a line needs them.
    let used_first_name =
        first_name(&nick).filter(|name| lines.iter().any(|line| !addressed(line.text(), name).is_empty()));
    let may_have_mentions = used_first_name.is_some() || lines.iter().any(|line| line.text().contains('@'));
    let names = if may_have_mentions { names(reader, view, &nick).await? } else { Names::default() };

    let author = shared.signer.author();
    let level = shared.state.read().state.notify_level(&slot.name);
    // A bare first name counts only if it stands for the user among the room's names.
    let first_name = used_first_name.filter(|name| names.reaches(name, author));
    let user = Recipient { author, nick: &nick, first_name, is_direct: is_direct(&slot.name), level };
    let account = shared.account();
    let is_group = account.is_group(slot.access.lineage.topic);
    let first_own_lines = forest.first_lines(author);
    for line in lines {
        line.mentions = names.mentions(line.text());
        match line.quote {
            Some(_) => line.thread = Some(forest.root(line.key)),
            None => line.replies = forest.replies(line.key).count() as u32,
        }
        let folded = line.thread.and_then(|root| folded_replies(&slot.name, &forest, root));
        line.folded = folded.is_some_and(|replies| replies.contains(&line.key));
        let first_own_in_thread = line.thread.and_then(|root| first_own_lines.get(&root));
        let follows_own_line = first_own_in_thread.is_some_and(|own| *own < line.key);
        let stored = shared.state.read();
        let thread_level = match line.thread {
            Some(root) => stored.state.thread_level(&slot.name, root),
            None => ThreadLevel::Normal,
        };
        let first_mention = line.thread.and_then(|root| stored.first_mention(&slot.name, root));
        let follows_mention = first_mention.is_some_and(|mention| mention < line.key);
        line.among_read = stored.encounters.get(&slot.name).is_some_and(|noted| noted.is_among_read(line));
        drop(stored);
        // Sets whether the line concerns the user.
        user.judge(line, follows_own_line || follows_mention || thread_level == ThreadLevel::Followed);
        thread_level.silence(line);
        // A group message cannot be left, so it must not be a way around a block.
        if is_group && account.rooms.standing_of(line.author) == Some(Standing::Blocked) {
            line.concern = None;
            line.notifies = false;
        }
    }
    Ok(forest)
}

/// Returns the names that the list of members shows. Each source overrides those before it.
async fn names(
    LineReader { slot, shared, .. }: &LineReader<'_>,
    view: Option<&View>,
    own_nick: &str,
) -> Result<Names, StoreError> {
    let account = shared.account();
    let anchor = slot.anchor();
    let room = anchor.as_deref().unwrap_or(slot);

    let mut nicks = BTreeMap::new();
    if let Some(partner) = slot.access.partner()
        && let Some(nick) = &slot.access.partner_nick
    {
        nicks.insert(partner, nick.clone());
    }
    if let Some(team) = account.teams.state(slot.access.team()) {
        nicks.extend(team.nicks.clone());
    }
    for member in shared.network.present(room.handle()) {
        if !member.nick.is_empty() {
            nicks.insert(member.author, shown_nick(&member.nick, &member.author));
        }
    }
    // The view of a period lacks the members who have not written in it.
    let view_has_all_names = view.is_some() && anchor.is_none();
    if !view_has_all_names {
        let stored = room.store.nicks(room.number).await?;
        nicks.extend(stored.into_iter().map(|nick| (nick.author, shown_nick(&nick.body, &nick.author))));
    }
    if let Some(view) = view {
        nicks.extend(view.current_names());
    }
    nicks.insert(shared.signer.author(), own_nick.to_owned());

    let membership = RosterView::of_people(slot, shared).await?;
    nicks.retain(|author, _| membership.has(*author) && !shared.retirements.has(author));
    Ok(Names::of(nicks.iter().map(|(author, nick)| (*author, &**nick))))
}
