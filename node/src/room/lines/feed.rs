//! Follows the commits of a room, and tells users and services what they mean.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{Key, Message, RoomName, kind};

use super::{Detail, late::LateLines, missed, reader::LineReader, team::RosterView, unlisted, view::View};
use crate::{
    model::{
        event::{Reaction, RoomTopic},
        kinds::{self, KindRole},
        limits::{EMOJI_BYTES, text_start},
        line::{Body, Change, Line, Page},
        post::{Record, Revision},
        team::added::is_update_hint,
        text::bot::BotName,
        update::Update,
    },
    room::{FileChange, Slot, slot::Unannounced},
    store::{StoreError, threads::Forest},
};

/// If one commit changes more lines, subscribers load the room again instead.
const MAX_CHANGED: usize = 200;

/// What must be known of the commits so far.
pub(in crate::room) struct Feed {
    pub(in crate::room) view: View,
    /// The greatest key that any edit, reaction, reply or the like refers to. Newer lines, and so nearly all that arrive,
    /// have none of these, and need no lookup.
    pub(in crate::room) newest_referred_key: Option<Key>,
    pub(in crate::room) late: LateLines,
    /// When the room has started or last got a peer, in milliseconds since 1970. What was written before is not live.
    pub(in crate::room) met_ms: u64,
}

/// The updates for the new messages of a commit.
#[derive(Default)]
struct NewMessages {
    lines: Vec<Line>,
    /// For messages that are no lines, each with the number of `lines` that come before it.
    others: Vec<(usize, Update)>,
}

/// What one commit means for users and services. All of it is gathered before any of it is sent.
#[derive(Default)]
struct CommitReport {
    new: NewMessages,
    first_missed: Option<Key>,
    revisions: Vec<Revision>,
    /// The older lines that have changed.
    changes: Vec<Change>,
    /// The first lines of the threads that have grown.
    roots: Vec<Line>,
    has_deletion: bool,
    /// Whether somebody who is not in the room's team wrote one of the messages.
    has_non_member: bool,
    retires_key: bool,
}

impl Feed {
    /// Reports the messages of a commit that is on disk, all or none. If one of them crashes the task, the next task finds
    /// the commit again, and nothing is reported twice.
    pub(in crate::room) async fn announce(
        &mut self,
        reader: &LineReader<'_>,
        commit: &Unannounced,
    ) -> Result<(), StoreError> {
        let LineReader { slot, shared, .. } = *reader;
        let messages = self.shown_messages(slot, commit);
        let is_new = |key: &Key| messages.binary_search_by_key(key, |message| message.key()).is_ok();
        self.newest_referred_key = self.newest_referred_key.max(targets(&messages, KindRole::has_target).pop_last());
        let retires_key = self.view.vouched.take_in(slot, shared, &messages).await?;
        let membership = RosterView::of(slot, shared);
        let has_non_member = messages.iter().any(|message| !membership.has(message.author()));
        // Each of these may change what is shown anywhere in the room. They are rare, so subscribers just reload.
        let needs_reload = has_hide(&messages)
            || has_non_member
            || retires_key
            || moves_cut(slot, &messages)
            || renames_lines(commit, self.view.newest_shown);

        // A non-member's message can be read, but is not reported, so that no bot acts on it and nobody is notified.
        // Their names are reported, because their lines are shown under these.
        let is_reported = |message: &&Message| {
            let is_by_non_member = has_non_member && !membership.has(message.author());
            !is_by_non_member || message.kind() == kind::NICK
        };
        self.late.note(reader, commit);
        let new = self.take_in(reader, commit, messages.iter().copied().filter(is_reported));
        let mut report = CommitReport { new, has_non_member, retires_key, ..CommitReport::default() };

        // An edit or a reaction may have arrived before the line that it is about.
        let possible_targets: BTreeSet<Key> =
            report.new.lines.iter().map(|line| line.key).take_while(|key| self.may_be_target(*key)).collect();
        let revised = &targets(&messages, KindRole::is_revision) | &possible_targets;
        report.revisions = reader.revise(&self.view, &mut report.new.lines, revised.clone()).await?;
        report.revisions.retain(|revision| is_new(&revision.key) || is_new(&revision.to));
        // A former member's revision is not reported either, but its deletion must still remove a file's copy.
        report.has_deletion = report.revisions.iter().any(|revision| revision.deleted);
        report.revisions.retain(|revision| membership.has(revision.author));
        leave_to_later_commits(slot, &mut report.revisions);

        // Only those who follow lines need quotes, reactions, and the changes of older lines.
        if shared.events.has_subscribers() {
            let forest = reader.complete(&self.view, &mut report.new.lines, &possible_targets, Detail::Full).await?;
            report.first_missed = Box::pin(missed::first(reader, commit, &report.new.lines, self.met_ms)).await?;
            let mut changed = targets(&messages, |role| role.has_target() && !role.is_line());
            add_replies(reader, &revised, &mut changed).await?;
            // A file in a thread may arrive after its reply.
            changed.extend(report.new.lines.iter().filter_map(|line| line.attached_to));
            changed.retain(|key| !is_new(key));
            report.changes = if needs_reload { vec![Change::Reload] } else { self.changes(reader, changed).await? };

            // If very many threads have grown, as in a catch-up, only the newest ones are reported.
            let grown: BTreeSet<Key> =
                report.new.lines.iter().filter_map(|line| line.thread).filter(|root| !is_new(root)).collect();
            let newest_grown = grown.into_iter().rev().take(MAX_CHANGED).collect();
            report.roots = Box::pin(self.roots(reader, newest_grown, &forest)).await?;
        }

        let team_updates = Box::pin(unlisted::updates(slot, shared, &self.view, &messages)).await?;

        // Nothing below can fail or panic, so the commit is reported whole.
        report.wake_services(reader, &messages);
        report.tell_whole_room(reader, &messages);
        for update in team_updates {
            shared.events.emit(update);
        }
        report.emit(reader);
        announce_title(reader, &messages);
        Ok(())
    }

    /// Adds messages of a commit to the view, and returns what users are told of them.
    fn take_in<'a>(
        &mut self,
        reader: &LineReader<'_>,
        commit: &Unannounced,
        messages: impl Iterator<Item = &'a Message>,
    ) -> NewMessages {
        let LineReader { slot, shared, horizon } = *reader;
        let readers_exist = shared.events.has_readers();
        let mut new = NewMessages::default();
        for message in messages {
            if slot.access.partner().is_some() && is_update_hint(message) {
                continue;
            }
            let is_plain_text = message.kind() == kind::TEXT && !self.may_be_target(message.key());
            if is_plain_text && !readers_exist {
                // No front end is listening, and the node's services ignore plain texts. So the line is not built.
                self.view.note_shown(message.key(), horizon);
            } else if KindRole::of(message.kind()).is_line() {
                new.lines.push(self.view.show_new(message, commit, horizon));
            } else if let Some(update) = update_of(&slot.name, &mut self.view, message) {
                new.others.push((new.lines.len(), update));
            }
        }
        new
    }

    /// Whether a stored message may be about this one.
    fn may_be_target(&self, key: Key) -> bool {
        self.newest_referred_key.is_some_and(|last| key <= last)
    }

    /// Returns the messages of a commit that users may see, in the transcript's order.
    fn shown_messages<'a>(&self, slot: &Slot, commit: &'a Unannounced) -> Vec<&'a Message> {
        let is_shown =
            |message: &&Message| slot.access.admits(&message.author()) && !self.view.is_withheld(&message.key());
        let mut messages: Vec<&Message> = commit.commit.messages.iter().filter(is_shown).collect();
        if slot.access.lineage.lifetime.is_some() {
            // Only periods have lines, and the oldest one holds some that have expired.
            let expired = slot.access.expired_through();
            messages.retain(|message| !has_expired(message, expired));
        }
        // A commit lists its messages as they were accepted, which may be newest first.
        messages.sort_unstable_by_key(|message| message.key());
        messages
    }

    /// Reads the first lines of threads. Their replies are counted in `forest`, so that a commit walks a thread only once.
    async fn roots(
        &self,
        reader: &LineReader<'_>,
        keys: BTreeSet<Key>,
        forest: &Forest,
    ) -> Result<Vec<Line>, StoreError> {
        let mut roots = Vec::new();
        for change in self.read_changes(reader, keys, Detail::Uncounted).await? {
            let Change::Changed(root) = change else { continue };
            let replies = forest.replies(root.key).count() as u32;
            roots.push(Line { replies, ..Line::clone(&root) });
        }
        Ok(roots)
    }

    /// Reads lines that have changed. One that is no longer shown is reported as removed.
    pub(in crate::room) async fn changes(
        &self,
        reader: &LineReader<'_>,
        keys: BTreeSet<Key>,
    ) -> Result<Vec<Change>, StoreError> {
        self.read_changes(reader, keys, Detail::Full).await
    }

    async fn read_changes(
        &self,
        reader: &LineReader<'_>,
        mut keys: BTreeSet<Key>,
        detail: Detail,
    ) -> Result<Vec<Change>, StoreError> {
        match keys.len() {
            0 => return Ok(Vec::new()),
            1..=MAX_CHANGED => {}
            _ => return Ok(vec![Change::Reload]),
        }
        let page = Page::These(keys.iter().copied().collect());
        let mut lines = reader.page(&self.view, page.clone(), detail).await?;
        // The remaining lines may be in other parts of the room.
        if lines.len() < keys.len()
            && let Some(span) = reader.span().await?
        {
            // A period may be erased during this read, which must not fail the report.
            let Ok(all) = Box::pin(span.page(&page, detail, lines)).await else {
                return Ok(vec![Change::Reload]);
            };
            lines = all;
        }
        for line in &lines {
            keys.remove(&line.key);
        }
        let changed = lines.into_iter().map(|line| Change::Changed(line.into()));
        let removed = keys.into_iter().map(Change::Removed);
        Ok(changed.chain(removed).collect())
    }
}

impl CommitReport {
    /// Wakes each service that may have work because of these messages.
    fn wake_services(&self, reader: &LineReader<'_>, messages: &[&Message]) {
        let LineReader { slot, shared, .. } = *reader;
        // `new.lines` lacks a non-member's file.
        let may_have_unlisted_file = self.has_non_member;
        if self.has_deletion || has_hide(messages) {
            shared.changed_files.mark(slot.id.topic(), FileChange::Any);
        } else if may_have_unlisted_file || self.new.lines.iter().any(|line| matches!(line.body, Body::File(_))) {
            shared.changed_files.mark(slot.id.topic(), FileChange::Shared);
        }
        if slot.access.partner().is_some()
            || messages.iter().any(|message| matches!(KindRole::of(message.kind()), KindRole::Mail | KindRole::Erasure))
        {
            shared.mail.notify_one();
        }
        if slot.access.partner().is_some() && !slot.access.is_own_room() {
            shared.conversation_commits.send_modify(|count| *count += 1);
        }
        if slot.name.is_private() && messages.iter().any(|message| message.author() == shared.signer.author()) {
            shared.relay_work.notify_one();
        }

        let may_change_plan = |message: &&Message| {
            let is_by_new_author = message.seq() == 0;
            matches!(message.kind(), kind::INVITATION | kind::MOVED | kind::VIA | kind::NICK) || is_by_new_author
        };
        let is_private_without_team = slot.name.is_alias() && slot.access.team().is_none();
        let topic = slot.access.lineage.topic;
        let is_entering =
            shared.account().intents.iter().any(|intent| intent.is_entering() && intent.room().topic == topic);
        if self.retires_key || is_entering || (is_private_without_team && messages.iter().any(may_change_plan)) {
            shared.observed.notify_one();
        }
        if slot.access.is_own_room() {
            shared.own_peers.decided.notify_one();
        }
    }

    /// Tells the room's successors, the inbox, and the list of typists. These know a period only by its anchor's id.
    fn tell_whole_room(&self, reader: &LineReader<'_>, messages: &[&Message]) {
        let LineReader { slot, shared, .. } = *reader;
        let id = match slot.anchor() {
            Some(anchor) => anchor.id,
            None => slot.id,
        };
        let changes_lines = || !self.new.lines.is_empty() || !targets(messages, KindRole::has_target).is_empty();
        // A successor shows this room's lines, and may have copies of its files.
        if self.has_deletion || (slot.access.is_replaced && changes_lines()) {
            for successor in shared.overlay().map(|overlay| overlay.successors(id.topic())).unwrap_or_default() {
                if self.has_deletion {
                    shared.changed_files.mark(successor.id.topic(), FileChange::Any);
                }
                shared.events.emit(Update::Line { room: successor.name.clone(), change: Change::Reload });
            }
        }

        let is_by_bot = |message: &Message| BotName::is_in(message.kind(), message.body());
        // The user's own bots post under the user's key, but their lines are news like anybody else's.
        if messages.iter().any(|message| message.author() != shared.signer.author() || is_by_bot(message)) {
            shared.arrived.mark(id.topic(), ());
        }
        let posted = messages.iter().filter(|message| KindRole::of(message.kind()).is_line() && !is_by_bot(message));
        shared.presence.have_written(&id, posted.map(|message| message.author()));
    }

    /// Sends the updates to subscribers, those for new messages in the transcript's order.
    fn emit(self, reader: &LineReader<'_>) {
        let events = &reader.shared.events;
        let room = &reader.slot.name;
        if let Some(first) = self.first_missed {
            events.emit(Update::Missed { room: room.clone(), first });
        }
        let mut others = self.new.others.into_iter().peekable();
        for (position, line) in self.new.lines.into_iter().enumerate() {
            while let Some((_, update)) = others.next_if(|(lines_before, _)| *lines_before == position) {
                events.emit(update);
            }
            events.emit(Update::Line { room: room.clone(), change: Change::Added(line.into()) });
        }
        for (_, update) in others {
            events.emit(update);
        }
        for revision in self.revisions {
            events.emit(Update::Revised { room: room.clone(), revision });
        }
        for change in self.changes {
            events.emit(Update::Line { room: room.clone(), change });
        }
        for root in self.roots {
            events.emit(Update::Thread { room: room.clone(), root: root.into() });
        }
    }
}

/// A revision is reported once: with itself or with its line, whichever comes later. The store may hold both already.
fn leave_to_later_commits(slot: &Slot, revisions: &mut Vec<Revision>) {
    if revisions.is_empty() {
        return;
    }
    let later_commits = slot.later_unannounced();
    let later_messages = later_commits.iter().flat_map(|later| &later.commit.messages);
    let involved: BTreeSet<Key> = revisions.iter().flat_map(|revision| [revision.key, revision.to]).collect();
    let still_to_come: BTreeSet<Key> = later_messages.map(Message::key).filter(|key| involved.contains(key)).collect();
    revisions.retain(|revision| !still_to_come.contains(&revision.key) && !still_to_come.contains(&revision.to));
}

/// Makes front ends read the room's team again if one of the messages is a title.
fn announce_title(reader: &LineReader<'_>, messages: &[&Message]) {
    if let Some(team) = reader.slot.name.team()
        && messages.iter().any(|message| message.kind() == kinds::TITLE)
    {
        reader.shared.events.emit(Update::Team { team: team.to_owned(), event: None });
    }
}

/// Returns the keys that the messages with a wanted role are about.
fn targets(messages: &[&Message], wanted: fn(KindRole) -> bool) -> BTreeSet<Key> {
    let chosen = messages.iter().filter(|message| wanted(KindRole::of(message.kind())));
    chosen.filter_map(|message| kinds::target(message)).collect()
}

/// Whether one of the messages is a *hide*, by which an admin hides a line or shows it again.
fn has_hide(messages: &[&Message]) -> bool {
    messages.iter().any(|message| message.kind() == kinds::HIDE)
}

/// Adds to `changed` the replies that quote one of the `revised` lines.
async fn add_replies(
    reader: &LineReader<'_>,
    revised: &BTreeSet<Key>,
    changed: &mut BTreeSet<Key>,
) -> Result<(), StoreError> {
    let replies = reader.about(kind::REPLY, revised).await?;
    changed.extend(replies.into_values().flatten().map(|reply| reply.key));
    if !revised.is_empty()
        && reader.slot.access.period.is_some()
        && let Some(span) = reader.span().await?
    {
        // Another period may be erased during this read, which must not fail the report.
        changed.extend(Box::pin(span.replies(revised)).await.unwrap_or_default());
    }
    Ok(())
}

/// A message about a line expires with that line. Names, titles, additions, mail and retirements do not expire.
fn has_expired(message: &Message, expired_through: Key) -> bool {
    let role = KindRole::of(message.kind());
    if matches!(role, KindRole::Name | KindRole::Title | KindRole::Added | KindRole::Mail | KindRole::Retirement) {
        return false;
    }
    // A hide may be stored in the anchor and be about an earlier room's line, to which `expired_through` does not apply.
    if matches!(role, KindRole::Hide) {
        return false;
    }
    let place = if role.is_line() { message.key() } else { kinds::target(message).unwrap_or(message.key()) };
    place <= expired_through
}

/// Whether messages change which lines of earlier rooms are shown. A cut does, and so does a member's arrival here.
fn moves_cut(slot: &Slot, messages: &[&Message]) -> bool {
    let is_first_name = |message: &Message| message.kind() == kind::NICK && message.seq() == 0;
    let has_earlier_rooms = !slot.access.lineage.earlier.is_empty();
    has_earlier_rooms && messages.iter().any(|message| message.kind() == kinds::CUT || is_first_name(message))
}

/// Whether a commit has a name that arrives after messages that were posted under it. Their lines show a wrong name.
fn renames_lines(Unannounced { commit, .. }: &Unannounced, newest_shown: Key) -> bool {
    let is_old_name =
        |message: &&Message| message.key() < newest_shown && matches!(KindRole::of(message.kind()), KindRole::Name);
    let seq_of_name: BTreeMap<_, _> =
        commit.messages.iter().filter(is_old_name).map(|name| (name.author(), name.seq())).collect();
    for (author, log) in &commit.authors {
        let Some(name_seq) = seq_of_name.get(author) else { continue };
        // Of the author's messages after the name, those that are not in this commit have been shown already.
        let new = commit.messages.iter().filter(|message| message.author() == *author && message.seq() > *name_seq);
        // How many sequence numbers of an inclusive range are greater than that of the name.
        let count_after_name = |(first, last): (u64, u64)| {
            let last_uncounted = first.saturating_sub(1).max(*name_seq);
            last.saturating_sub(last_uncounted)
        };
        let held_after_name: u64 = log.ranges().map(count_after_name).sum();
        if held_after_name > new.count() as u64 {
            return true;
        }
    }
    false
}

/// Takes in a message that is no line. Returns what users are told of it, if anything.
pub(in crate::room) fn update_of(room: &RoomName, view: &mut View, message: &Message) -> Option<Update> {
    let room = room.clone();
    let key = message.key();
    let author = message.author();
    let body = message.body();
    Some(match KindRole::of(message.kind()) {
        KindRole::Name => {
            let nick = view.rename(author, key, body);
            Update::Named { room, author, from: key, nick }
        }
        KindRole::Topic => {
            let text = str::from_utf8(body).ok()?;
            Update::Topic { room, topic: RoomTopic { key, author, text: text.into() } }
        }
        KindRole::Record(kind) => Update::Record { room, record: Record { key, author, kind, body: body.to_vec() } },
        _ if message.kind() == kind::REACTION => {
            let (to, emoji) = body.split_first_chunk()?;
            let to = Key::from_bytes(to);
            let emoji = text_start(emoji, EMOJI_BYTES)?.to_owned();
            Update::Reacted { room, reaction: Reaction { key, author, to, emoji } }
        }
        _ => return None,
    })
}
