//! Carries out the requests of the chat, with the library.

use std::collections::BTreeSet;

use distchat_client::execute::{Outcome, session};
use distchat_client::features::devices::old_key;
use distchat_client::features::files::paths;
use distchat_client::features::{hall, nearby, search};
use distchat_client::rpc::{Client, Problem};
use distchat_node::{Key, Page, RoomError, RoomName, Thread, ThreadPage};

use super::app::IoRequest;
use super::app::done::EffectResult;
use super::lists;
use super::room::Fetched;
use super::transcript::folds::may_fold;
use super::transcript::{Load, Loaded};

/// How many members of a room are fetched.
const MAX_MEMBERS: usize = 1_000;
/// How many messages dated in the future are fetched.
const MAX_FUTURE: usize = 200;

/// Returns the answer, if there is anything to tell. `current` is the room on the screen.
///
/// What only adds to the screen, such as members or completions, fails without a notice: the screen keeps what it has.
pub(super) async fn answer(node: Client, current: Option<RoomName>, request: IoRequest) -> Option<EffectResult> {
    let failed = |problem: Problem| EffectResult::Failed(problem.message);
    Some(match request {
        IoRequest::Load { room, number, load, horizon } => {
            EffectResult::Loaded { result: lines(&node, &room, load, horizon).await, room, number }
        }
        IoRequest::SavePosition { room, position } => {
            // A position is only a convenience, so a failure is not worth a notice.
            let result = node.change_state(position).await;
            if let Err(problem) = &result {
                tracing::debug!(%problem, "a reading position is not saved");
            }
            EffectResult::PositionReported { room, is_saved: result.is_ok() }
        }
        IoRequest::LoadState => node.profile_state().await.map_or_else(failed, EffectResult::State),
        IoRequest::ChangeState(change) => return node.change_state(change).await.err().map(failed),
        IoRequest::MarkUnread { position, mark } => {
            let moved = match position {
                Some(position) => node.change_state(position).await.map(drop),
                None => Ok(()),
            };
            let marked = node.change_state(mark).await;
            return moved.and(marked).err().map(failed);
        }
        IoRequest::Typing { room, typing } => {
            let as_guest = None;
            // The room may be closed. That is not worth a notice at every key.
            if let Err(problem) = node.set_typing(room, as_guest, typing).await {
                tracing::debug!(%problem, "others do not learn that the user is typing");
            }
            return None;
        }
        IoRequest::KeepHeld(room) => return node.keep_held(room).await.err().map(failed),
        IoRequest::Open(room) => {
            let is_person = true;
            let outcome = session::open(node, vec![room], None, is_person).await;
            EffectResult::Opened(without_switch_or_failure(outcome))
        }
        IoRequest::OpenAgain(rooms) => {
            let mut problems = Vec::new();
            for room in rooms {
                if let Err(problem) = node.open_room(&room).await {
                    problems.push(problem.message);
                }
            }
            EffectResult::Reconnected(problems)
        }
        IoRequest::Members(name) => {
            let members = node.room(&name)?.members(MAX_MEMBERS).await.ok()?;
            let may_miss_some = hall::may_miss_members(&node, &name).await;
            EffectResult::Fetched(name, Fetched::Members { members, may_miss_some })
        }
        IoRequest::Nearby(name) => {
            EffectResult::Fetched(name.clone(), Fetched::Nearby(nearby::rooms(&node, &name).await))
        }
        IoRequest::Relays(name) => {
            EffectResult::Fetched(name, Fetched::Relays(node.relays().await.unwrap_or_default()))
        }
        IoRequest::Unsettled { room, keys } => {
            let lines = node.room(&room)?.lines(Page::These(keys)).await.ok()?;
            EffectResult::Fetched(room, Fetched::Unsettled(lines))
        }
        IoRequest::TopicAndFuture { room: name, horizon } => {
            let room = node.room(&name)?;
            let future = room.lines(Page::After(horizon, MAX_FUTURE)).await.ok()?;
            EffectResult::Fetched(name, Fetched::TopicAndFuture(room.topic().await.ok()?, future))
        }
        IoRequest::CompletePath { before, from } => {
            let typed = before.get(from..)?.to_owned();
            let paths = tokio::task::spawn_blocking(move || paths::complete(&typed)).await.ok()?;
            EffectResult::Paths { before, from, paths }
        }
        IoRequest::Contacts => EffectResult::Contacts(node.contacts().await.ok()?),
        IoRequest::Search(words) => {
            let results = search::page(&node, current.as_ref(), &words, None).await;
            let elsewhere = old_key::messages_hint(&node).await;
            results.map_or_else(failed, |results| EffectResult::Found { words, results, elsewhere })
        }
        IoRequest::List(source) => {
            EffectResult::Listed { result: lists::fetch(&node, current.as_ref(), &source).await, source }
        }
        IoRequest::Thread { room, key, number, load } => {
            EffectResult::Thread { result: thread(&node, &room, key, load).await.into(), room, key, number, load }
        }
        IoRequest::ThreadStatus { room, key } => {
            let result = node.thread_status(room.clone(), key).await;
            EffectResult::ThreadStatus { room, key, result }
        }
        IoRequest::Inbox { wanted, mentions_only } => {
            EffectResult::Inbox(lists::fetch_inbox(&node, wanted, mentions_only).await)
        }
        IoRequest::MarkInInbox(mark) => EffectResult::MarkedInInbox(mark.store(&node).await),
        IoRequest::Seen { room, keys } => {
            if let Err(problem) = node.mark_seen(room, keys).await {
                tracing::debug!(%problem, "messages stay unread in the inbox");
            }
            return None;
        }
        IoRequest::Notified(key) => {
            if let Err(problem) = node.notified(key).await {
                tracing::debug!(%problem, "the user may be notified twice");
            }
            return None;
        }
    })
}

/// Loads a part of a room's transcript, up to `horizon`, from which on messages count as dated in the future.
async fn lines(node: &Client, name: &RoomName, load: Load, horizon: Key) -> Result<Loaded, Problem> {
    let room = node.room(name).ok_or_else(|| RoomError::Left(name.clone()))?;
    let before = async |key: Key, count: usize| {
        let lines = room.lines(Page::Before(key, count)).await?;
        Ok::<_, Problem>(Loaded { from_start: lines.len() < count, lines, ..Loaded::default() })
    };
    let after = async |key: Key, count: usize| {
        let mut lines = room.lines(Page::After(key, count)).await?;
        lines.retain(|line| line.key < horizon);
        Ok::<_, Problem>(Loaded { to_end: lines.len() < count, lines, ..Loaded::default() })
    };
    let mut loaded = match load {
        Load::Newest(count) => Loaded { to_end: true, ..before(horizon, count).await? },
        Load::Before(key, count) => before(key, count).await?,
        Load::After(key, count) => after(key, count).await?,
        Load::Around(key, count) => {
            let mut above = before(key.next(), count).await?;
            let below = after(key, count).await?;
            above.lines.extend(below.lines);
            Loaded { to_end: below.to_end, ..above }
        }
    };
    let roots: BTreeSet<Key> =
        loaded.lines.iter().filter(|line| may_fold(line)).filter_map(|line| line.thread).collect();
    if !roots.is_empty() {
        loaded.roots = room.lines(Page::These(roots.into_iter().collect())).await?;
    }
    Ok(loaded)
}

/// Loads a part of the thread of the line `key`.
async fn thread(node: &Client, name: &RoomName, key: Key, load: Load) -> Result<Thread, Problem> {
    let room = node.room(name).ok_or_else(|| RoomError::Left(name.clone()))?;
    match load {
        Load::Newest(count) => room.thread_page(key, ThreadPage::Newest, count).await,
        Load::Before(edge, count) => room.thread_page(key, ThreadPage::Before(edge), count).await,
        Load::After(edge, count) => room.thread_page(key, ThreadPage::After(edge), count).await,
        Load::Around(place, count) => {
            let around = room.thread_page(key, ThreadPage::Around(place), count).await?;
            // For a place that is no reply, the node gives the newest replies.
            let lacks_start = place <= around.key && around.earlier > 0;
            if lacks_start { room.thread_page(key, ThreadPage::After(Key::MIN), count).await } else { Ok(around) }
        }
    }
}

/// Adapts the outcome of opening a room at the start. The chat has chosen its current room already, and the reports name
/// each room that cannot be opened.
pub(super) fn without_switch_or_failure(outcome: Outcome) -> Outcome {
    Outcome { current: None, failure: None, ..outcome }
}
