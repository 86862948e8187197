//! Carries out the account's intents.

use distchat_crdt::{AuthorId, RoomName, Timestamp, clock::FUTURE_LIMIT_MS, private::Invitation};

use super::observe;
use crate::{
    account::{
        Account, Input, cut,
        intents::{Intent, Task},
        names::SecretName,
        observed::Observed,
    },
    model::{
        error::RoomError,
        kinds::{self, CUT},
        line::Change,
        post::{Post, check_nick},
        state::StateChange,
        update::Update,
    },
    node::Node,
    room::{Overlay, Room},
    util::time::now_ms,
};

/// Carries out intents that post. One that fails stays, unless its room refuses. The caller holds the lock `work`.
pub(super) async fn post(node: &Node, is_due: impl Fn(&Intent) -> bool) -> Result<(), RoomError> {
    let account = node.0.account.read();
    let is_due = |intent: &&Intent| !matches!(intent.task, Task::Erase { .. }) && is_due(intent);
    let due = Vec::from_iter(account.intents.iter().filter(is_due));
    if due.is_empty() {
        return Ok(());
    }
    let mut poster = Poster { node, account: &account, seen: &*observe::all(node).await?, opened: Vec::new() };
    let (mut done, mut result) = (Vec::new(), Ok(()));
    for intent in due {
        let is_retired = node.0.shared.retirements.has(&node.author());
        let posted = if is_retired { Ok(()) } else { Box::pin(poster.post(intent)).await };
        match (posted, consequence(&intent.task).filter(|_| node.0.shared.store.disk().borrow().is_none())) {
            (Ok(()), _) => done.push(intent.token),
            (Err(error @ (RoomError::Paused { .. } | RoomError::TooLong { .. })), Some((code, consequence))) => {
                node.warn(code, format!("{consequence}: {error}"));
                done.push(intent.token);
            }
            (Err(error), _) => result = result.and(Err(error)),
        }
    }
    for room in poster.opened {
        result = result.and(node.close_room(&room).await);
    }
    result.and(node.0.account.note(Input::Finished(done)).await)
}

/// Returns the warning for a task that is given up because its room is full. An invitation never is.
fn consequence(task: &Task) -> Option<(&'static str, &'static str)> {
    Some(match task {
        Task::Introduce(_) => ("name-unsent", "the members do not see that you have joined"),
        Task::Cut { .. } => ("cut-unsent", "members may see different messages of the old room"),
        Task::Announce { .. } => ("move-unmarked", "only its invitation tells the others of the new room"),
        Task::Topic { .. } => ("topic-unsent", "the new room lacks the topic of the old one"),
        Task::Propose(_) => ("proposal-unsent", "the members are not told of the relay"),
        Task::Farewell { .. } => ("move-unmarked", "those outside of the team are not told where the room continues"),
        Task::Invite { .. } | Task::InviteToTeam { .. } | Task::Erase { .. } => return None,
    })
}

struct Poster<'a> {
    node: &'a Node,
    account: &'a Account,
    seen: &'a Observed,
    /// The public rooms that were opened for a post.
    opened: Vec<RoomName>,
}

impl Poster<'_> {
    async fn open(&mut self, room: &SecretName) -> Result<Room, RoomError> {
        let name = room.expose();
        if name.is_public() && self.node.room(name).is_none() {
            self.opened.push(name.clone());
            return self.node.open_carrier(name).await;
        }
        self.node.open_room(name).await
    }

    async fn post(&mut self, intent: &Intent) -> Result<(), RoomError> {
        match &intent.task {
            Task::Introduce(room) => {
                let room = self.open(room).await?;
                room.catch_up().await?;
                let nick = room.info().nick.filter(|nick| check_nick(nick).is_ok());
                let nick = nick.unwrap_or_else(|| self.account.me.short());
                let (kind, body) = kinds::encode(&Post::Nick { nick })?;
                room.post_in_part(kind, vec![body], Some(intent.token)).await.map(drop)
            }
            Task::Cut { room, successor, at_ms } => {
                let bodies = self.cut(room, Timestamp::end_of_millis(at_ms + FUTURE_LIMIT_MS)).await?;
                self.open(successor).await?.post_bodies(CUT, bodies, Some(intent.token)).await.map(drop)
            }
            // Opening a room that was forgotten meanwhile would bring it back.
            Task::Topic { room, .. } if self.node.0.shared.store.find_room(room.expose()).await?.is_none() => Ok(()),
            Task::Topic { room, successor } => {
                let (topic, successor) = (self.open(room).await?.topic().await?, self.open(successor).await?);
                let has_own = successor.topic().await?.is_some();
                let Some(text) = topic.as_ref().and_then(|it| it.current()).filter(|_| !has_own) else { return Ok(()) };
                let part = successor.current_part().await?;
                part.post_body(distchat_crdt::kind::TOPIC, text.into(), Some(intent.token)).await.map(drop)
            }
            Task::Farewell { room, text } => {
                let part = self.open(room).await?.current_part().await?;
                part.post_body(distchat_crdt::kind::TEXT, text.clone().into(), Some(intent.token)).await.map(drop)
            }
            _ => {
                let mut result = Ok(());
                // One conversation's failure does not hold up the others.
                for post in intent.posts(self.account, self.seen) {
                    let posting =
                        async { self.open(&post.room).await?.post_body(post.kind, post.body, Some(post.token)).await };
                    result = result.and(posting.await.map(drop));
                }
                result
            }
        }
    }

    /// Returns the messages of the cut of a room and its periods.
    async fn cut(&self, room: &SecretName, until: Timestamp) -> Result<Vec<Vec<u8>>, RoomError> {
        let (shared, name) = (&self.node.0.shared, room.expose());
        let Some(number) = shared.store.find_room(name).await? else { return Ok(Vec::new()) };
        let mut bodies = cut::bodies(&room.mark, &shared.store.tips(number, until).await?);
        for period in name.lifetime().into_iter().flat_map(|lifetime| lifetime.periods_at(now_ms())) {
            if let Some((store, number)) = shared.periods.get(name, period).await? {
                bodies.extend(cut::bodies(&Invitation::mark(&period.name(name)), &store.tips(number, until).await?));
            }
        }
        if bodies.len() > cut::MAX_MESSAGES {
            return Err(RoomError::Paused {
                room: self.account.rooms.alias(name),
                why: "it has too many authors".into(),
            });
        }
        Ok(bodies)
    }
}

/// Deletes a room, or one author's messages in it. Returns how many rooms or messages that were.
pub(in crate::node) async fn erase(node: &Node, room: &RoomName, author: Option<AuthorId>) -> Result<u64, RoomError> {
    let (own, room) = (node.clone(), room.clone());
    let erasing = node.0.in_turn(Box::pin(async move {
        let account = &own.0.account;
        let room = account.read().rooms.full_name(&room);
        let (intend, mut freed) = (Input::Erase(room.clone(), author), 0);
        if account.note(intend.clone()).await.is_err() {
            // Forgetting is how users free a full disk. Thinning must be on disk first, or the messages would come back.
            if author.is_none() {
                freed = delete(&own, &room.into(), None).await?;
            }
            account.note(intend).await?;
        }
        Ok(freed.max(finish_erasing(&own).await?))
    }));
    erasing.await.unwrap_or(Err(RoomError::Closed))
}

/// Carries out the intents that erase. One that fails is given up: later, the room may be in use again. Must be called in turn.
pub(in crate::node) async fn finish_erasing(node: &Node) -> Result<u64, RoomError> {
    let mut result = Ok(0);
    for Intent { token, task } in &node.0.account.read().intents {
        if let Task::Erase { room, author } = task {
            result = delete(node, room, *author).await;
            let end = if result.is_ok() { Input::Finished(vec![*token]) } else { Input::Abandoned(*token) };
            let unsaved = |error| match error {
                RoomError::Store(why) => RoomError::Store(format!(
                    "{why}; the deletion is repeated at the next start, so do not use the room until then"
                )),
                other => other,
            };
            node.0.account.note(end).await.map_err(unsaved)?;
        }
    }
    result
}

async fn delete(node: &Node, room: &SecretName, author: Option<AuthorId>) -> Result<u64, RoomError> {
    let (inner, account, name) = (&node.0, node.0.account.read(), room.expose());
    let (alias, mut holders) = (account.rooms.alias(name), account.rooms.later(room.topic));
    let (open, store) = (inner.rooms().remove(&alias), &inner.shared.store);
    if let Some(slot) = &open {
        inner.leave_unreported(slot).await;
    }
    holders.extend(author.map(|_| name.clone()));
    let failed = |error: crate::model::file::FileError| RoomError::Store(error.to_string());
    let removed = inner.files.remove_shared(name, author, &holders).await.map_err(failed);
    let mut changed = Vec::from_iter(inner.successors(room.topic).iter().map(|slot| slot.name.clone()));
    let deleted = if let Some(author) = author {
        let thinning = async {
            let Some(number) = removed.and(Ok(store.find_room(name).await?))? else { return Ok(0) };
            Ok(store.thin(number, author, inner.author).await?)
        };
        let deleted = thinning.await;
        if open.is_some() {
            node.clone().open(alias.clone()).await?;
        }
        changed.push(alias);
        deleted
    } else {
        open.inspect(|slot| node.hub().emit(slot.event()));
        drop(inner.rooms().recall(&alias));
        removed.and(inner.files.forget(room.topic).await.map_err(failed))?;
        inner.erase_periods(name).await?;
        let had = store.forget(name.clone()).await?;
        inner.homes.rooms.edit(|homes| homes.rooms.remove(&room.topic).is_some());
        inner.change_state(StateChange::Forgotten(account.rooms.shown(name))).map(|()| had.into())
    };
    changed.into_iter().for_each(|room| node.hub().emit(Update::Line { room, change: Change::Reload }));
    deleted
}
