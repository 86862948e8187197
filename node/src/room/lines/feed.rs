//! Follows the commits of a room, and tells users and services what they mean.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{Key, Message, RoomName, kind};

use super::{Detail, reader::Reader, view::View};
use crate::{
    model::{
        event::{Event, Reaction, RoomTopic},
        kinds::{self, Role},
        limits::{EMOJI_BYTES, text_start},
        line::{Body, Change, Line, Page},
        post::Record,
        text::bot::BotName,
        update::Update,
    },
    room::{FileChange, slot::Unannounced},
    store::StoreError,
};

/// If one commit changes more lines, subscribers load the room again instead.
const MAX_CHANGED: usize = 200;

/// What must be known of the commits so far.
pub(in crate::room) struct Feed {
    pub(in crate::room) view: View,
    /// The greatest key that any message is about. Newer lines, and so nearly all that arrive, need no lookup.
    pub(in crate::room) last_target: Option<Key>,
}

impl Feed {
    /// Reports the messages of a commit that is on disk, all or none. If one of them crashes the task, the next task finds
    /// the commit again, and nothing is reported twice.
    pub(in crate::room) async fn announce(
        &mut self,
        reader: &Reader<'_>,
        commit: &Unannounced,
    ) -> Result<(), StoreError> {
        let Reader { slot, shared, horizon, .. } = *reader;
        let is_shown =
            |message: &&Message| slot.access.admits(&message.author()) && !self.view.is_withheld(&message.key());
        let mut messages: Vec<&Message> = commit.commit.messages.iter().filter(is_shown).collect();
        if slot.access.lineage.lifetime.is_some() {
            // Only periods have lines, and the oldest one holds some that have expired.
            let expired = slot.access.expired_through();
            let is_content =
                |message: &Message| !matches!(Role::of(message.kind()), Role::Name | Role::Mail | Role::Retirement);
            let place = |message: &Message| match Role::of(message.kind()).is_line() {
                true => message.key(),
                false => kinds::target(message).unwrap_or(message.key()),
            };
            messages.retain(|message| !is_content(message) || place(message) > expired);
        }
        // In the order of acceptance, a voucher comes before what it vouches for. Users read the transcript's order.
        messages.sort_unstable_by_key(|message| message.key());
        let targets = |wanted: fn(Role) -> bool| -> BTreeSet<Key> {
            let chosen = messages.iter().filter(|message| wanted(Role::of(message.kind())));
            chosen.filter_map(|message| kinds::target(message)).collect()
        };
        let is_new = |key: &Key| messages.binary_search_by_key(key, |message| message.key()).is_ok();
        self.last_target = self.last_target.max(targets(Role::has_target).pop_last());
        let retires_key = self.view.vouched.take(slot, shared, &messages).await?;
        // The cut, and whoever follows, change which lines of earlier rooms are shown.
        let moves_cut = |it: &&Message| it.kind() == kinds::CUT || (it.kind() == kind::NICK && it.seq() == 0);
        let has_new_cut = !slot.access.lineage.earlier.is_empty() && messages.iter().any(moves_cut);
        // Bots act on what is reported, and front ends notify. What a non-member writes is only there to be read.
        let membership = super::team::Membership::of(slot, shared);
        let has_non_member = messages.iter().any(|message| !membership.has(message.author()));
        let changes_many =
            has_non_member || retires_key || has_new_cut || renames_lines(commit, self.view.newest_shown);

        // `None` stands for the next of the lines.
        let (mut lines, mut updates) = (Vec::new(), Vec::new());
        let is_read = shared.events.has_readers();
        for message in &messages {
            if has_non_member && !membership.has(message.author()) && message.kind() != kind::NICK {
                continue;
            }
            if !is_read && message.kind() == kind::TEXT && Some(message.key()) > self.last_target {
                // No service follows plain texts.
                self.view.passed(message.key(), horizon);
            } else if Role::of(message.kind()).is_line() {
                lines.push(self.view.arrived(message, commit, horizon));
                updates.push(None);
            } else {
                updates.extend(update_of(&slot.name, &mut self.view, message).map(Some));
            }
        }
        // A message may arrive before its target.
        let awaited: BTreeSet<Key> =
            lines.iter().map(|line| line.key).take_while(|key| Some(*key) <= self.last_target).collect();
        let revised = &targets(Role::is_revision) | &awaited;
        let mut revisions = reader.revise(&self.view, &mut lines, revised.clone()).await?;
        let has_deletion = revisions.iter().any(|it| it.deleted && (is_new(&it.key) || is_new(&it.to)));
        revisions.retain(|revision| (is_new(&revision.key) || is_new(&revision.to)) && membership.has(revision.author));

        let (mut changes, mut roots) = (Vec::new(), Vec::new());
        if shared.events.has_subscribers() {
            reader.complete(&self.view, &mut lines, &awaited).await?;
            let mut changed = targets(|role| role.has_target() && !role.is_line());
            changed.extend(reader.about(kind::REPLY, &revised).await?.into_values().flatten().map(|reply| reply.key));
            if !revised.is_empty()
                && slot.access.period.is_some()
                && let Some(span) = reader.span().await?
            {
                // As for quotes: see `Reader::complete`.
                changed.extend(Box::pin(span.replies(&revised)).await.unwrap_or_default());
            }
            changed.retain(|key| !is_new(key));
            changes = if changes_many { vec![Change::Reload] } else { self.changes(reader, changed).await? };
            // A long catch-up only says how its newest threads have grown.
            let grown = BTreeSet::from_iter(lines.iter().filter_map(|line| line.thread).filter(|root| !is_new(root)));
            roots = Box::pin(self.changes(reader, grown.into_iter().rev().take(MAX_CHANGED).collect())).await?;
        }

        // From here on nothing can panic.
        if has_deletion {
            shared.changed_files.mark(slot.id.topic(), FileChange::Any);
        } else if has_non_member || lines.iter().any(|line| matches!(line.body, Body::File(_))) {
            shared.changed_files.mark(slot.id.topic(), FileChange::Shared);
        }
        if slot.access.partner().is_some()
            || messages.iter().any(|message| matches!(Role::of(message.kind()), Role::Mail))
        {
            shared.mail.notify_one();
        }
        if slot.name.is_private() && messages.iter().any(|message| message.author() == shared.signer.author()) {
            shared.relay_work.notify_one();
        }
        let is_observed = |it: &&Message| {
            matches!(it.kind(), kind::INVITATION | kind::MOVED | kind::VIA | kind::NICK) || it.seq() == 0
        };
        if retires_key || (slot.name.is_alias() && slot.access.team().is_none() && messages.iter().any(is_observed)) {
            shared.observed.notify_one();
        }
        if slot.access.is_own_room() {
            shared.own_peers.decided.notify_one();
        }
        let id = slot.anchor().map_or(slot.id, |anchor| anchor.id);
        if has_deletion || (slot.access.is_replaced && !(lines.is_empty() && targets(Role::has_target).is_empty())) {
            for successor in shared.overlay().map(|overlay| overlay.successors(id.topic())).unwrap_or_default() {
                if has_deletion {
                    shared.changed_files.mark(successor.id.topic(), FileChange::Any);
                }
                shared.events.emit(Update::Line { room: successor.name.clone(), change: Change::Reload });
            }
        }
        let is_by_bot = |message: &Message| BotName::is_in(message.kind(), message.body());
        if messages.iter().any(|message| message.author() != shared.signer.author() || is_by_bot(message)) {
            shared.arrived.mark(id.topic(), ());
        }
        let posted = messages.iter().filter(|message| Role::of(message.kind()).is_line() && !is_by_bot(message));
        shared.presence.have_written(&id, posted.map(|message| message.author()));
        let of_line = |change| Update::Line { room: slot.name.clone(), change };
        let mut added = lines.into_iter().map(|line| of_line(Change::Added(line.into())));
        updates
            .into_iter()
            .filter_map(|update| update.or_else(|| added.next()))
            .chain(revisions.into_iter().map(|revision| Update::Revised { room: slot.name.clone(), revision }))
            .chain(changes.into_iter().map(of_line))
            .chain(roots.into_iter().filter_map(|change| match change {
                Change::Changed(root) => {
                    Some(Update::Thread { room: slot.name.clone(), root: Line::clone(&root).into() })
                }
                _ => None,
            }))
            .for_each(|update| shared.events.emit(update));
        Ok(())
    }

    /// Reads lines that have changed.
    pub(in crate::room) async fn changes(
        &self,
        reader: &Reader<'_>,
        mut keys: BTreeSet<Key>,
    ) -> Result<Vec<Change>, StoreError> {
        match keys.len() {
            0 => return Ok(Vec::new()),
            1..=MAX_CHANGED => {}
            _ => return Ok(vec![Change::Reload]),
        }
        let page = Page::These(keys.iter().copied().collect());
        let mut lines = reader.page(&self.view, page.clone(), Detail::Full).await?;
        if lines.len() < keys.len()
            && let Some(span) = reader.span().await?
        {
            let Ok(all) = Box::pin(span.page(&page, Detail::Full, lines)).await else {
                return Ok(vec![Change::Reload]);
            };
            lines = all;
        }
        lines.iter().for_each(|line| _ = keys.remove(&line.key));
        Ok(lines
            .into_iter()
            .map(|line| Change::Changed(line.into()))
            .chain(keys.into_iter().map(Change::Removed))
            .collect())
    }
}

/// Whether a commit has a name that arrives after messages that were posted under it.
fn renames_lines(Unannounced { commit, .. }: &Unannounced, newest_shown: Key) -> bool {
    let is_old_name =
        |message: &&Message| message.key() < newest_shown && matches!(Role::of(message.kind()), Role::Name);
    let first: BTreeMap<_, _> =
        commit.messages.iter().filter(is_old_name).map(|name| (name.author(), name.seq())).collect();
    commit.authors.iter().any(|(author, log)| {
        first.get(author).is_some_and(|named| {
            let new = commit.messages.iter().filter(|message| message.author() == *author && message.seq() > *named);
            let held: u64 = log.ranges().map(|(from, to)| to.saturating_sub(from.saturating_sub(1).max(*named))).sum();
            held > new.count() as u64
        })
    })
}

/// Takes in a message that is no line. Returns what users are told of it, if anything.
pub(in crate::room) fn update_of(room: &RoomName, view: &mut View, message: &Message) -> Option<Update> {
    let (room, key, author, body) = (room.clone(), message.key(), message.author(), message.body());
    Some(match Role::of(message.kind()) {
        Role::Name => Event::Named { room, author, from: key, nick: view.renamed(author, key, body) }.into(),
        Role::Topic => {
            Event::Topic { room, topic: RoomTopic { key, author, text: str::from_utf8(body).ok()?.into() } }.into()
        }
        Role::Record(kind) => Update::Record { room, record: Record { key, author, kind, body: body.to_vec() } },
        _ if message.kind() == kind::REACTION => {
            let (to, emoji) = body.split_first_chunk()?;
            let (to, emoji) = (Key::from_bytes(to), text_start(emoji, EMOJI_BYTES)?.to_owned());
            Event::Reacted { room, reaction: Reaction { key, author, to, emoji } }.into()
        }
        _ => return None,
    })
}
