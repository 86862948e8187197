//! Carries out the account's intents that post messages. An *intent* is saved work that is not finished yet.

use std::sync::Arc;

use distchat_crdt::{RoomName, Timestamp, clock::FUTURE_LIMIT_MS, kind, private::Invitation, sync::SyncState};

use super::Resolver;
use crate::{
    account::{
        Account, AccountInput, cut,
        intents::{Intent, IntentKind},
        names::SecretName,
        observed::Observed,
    },
    model::error::Code,
    model::{
        error::RoomError,
        kinds::{self, CUT, HIDE, TITLE},
        post::{Post, PostToken, check_nick},
    },
    node::{
        account_file::AccountFile,
        observer::Observer,
        opening::{Closing, Opener},
        registry::OpenRooms,
        wiring::Wiring,
    },
    room::{HiddenLines, Room, RoomContext},
    util::time::now_ms,
};

/// How many hides are repeated in one commit.
const HIDES_PER_COMMIT: usize = 256;

pub(super) struct Poster {
    account: Arc<AccountFile>,
    observer: Arc<Observer>,
    rooms: OpenRooms,
    resolver: Arc<Resolver>,
    opener: Arc<Opener>,
    shared: Arc<RoomContext>,
}

impl Poster {
    pub(super) fn new(wiring: &Wiring, opener: &Arc<Opener>, resolver: &Arc<Resolver>) -> Self {
        Self {
            account: wiring.account.clone(),
            observer: wiring.observer.clone(),
            rooms: wiring.rooms.clone(),
            resolver: resolver.clone(),
            opener: opener.clone(),
            shared: wiring.shared.clone(),
        }
    }

    /// Carries out the intents that are due. One that fails is tried again later, unless [`Self::give_up_if_refused`]
    /// drops it. With a retired key, all count as done. The caller holds the upkeep's lock.
    pub(super) async fn post(&self, is_due: impl Fn(&Intent) -> bool) -> Result<(), RoomError> {
        let account = self.account.read();
        let mut due: Vec<&Intent> = Vec::new();
        for intent in &account.intents {
            let is_wanted = !matches!(intent.task, IntentKind::Erase { .. }) && is_due(intent);
            if is_wanted && !Box::pin(self.awaits_history(intent)).await? {
                due.push(intent);
            }
        }
        if due.is_empty() {
            return Ok(());
        }
        let observed = self.observer.all().await?;
        let mut batch = IntentBatch { poster: self, account: &account, observed: &observed, opened: Vec::new() };
        let mut done = Vec::new();
        let mut result = Ok(());
        for intent in due {
            let is_retired = self.shared.retirements.has(&self.account.me());
            let posted = if is_retired { Ok(()) } else { Box::pin(batch.post(intent)).await };
            match posted.or_else(|error| self.give_up_if_refused(&intent.task, error)) {
                Ok(()) => done.push(intent.token),
                Err(error) => result = result.and(Err(error)),
            }
        }
        for room in batch.opened {
            let closed = self.opener.close(&room, Closing::Temporary).await;
            result = result.and(closed);
        }
        let noted = self.account.note(AccountInput::Finished(done)).await;
        result.and(noted)
    }

    /// See [`Intent::is_entering`]. The room's first messages wake the upkeep.
    async fn awaits_history(&self, intent: &Intent) -> Result<bool, RoomError> {
        if !intent.is_entering() {
            return Ok(false);
        }
        let name = intent.room().expose();
        if !self.shared.store.has_history(name).await? {
            return Ok(true);
        }
        Ok(self.is_syncing(name))
    }

    /// Whether an intent is left that only a sync can hold up. The end of a sync wakes nobody, so the upkeep looks again.
    pub(super) async fn awaits_sync(&self) -> Result<bool, RoomError> {
        let account = self.account.read();
        for intent in &account.intents {
            if intent.is_entering() && self.shared.store.has_history(intent.room().expose()).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn is_syncing(&self, room: &RoomName) -> bool {
        let sync = self.rooms.get(room).map(|room| room.info().sync);
        matches!(sync, Some(SyncState::Comparing | SyncState::CatchingUp { .. }))
    }

    /// Gives up a task that its room refuses, with a warning. Returns the error if the task is to be tried again.
    fn give_up_if_refused(&self, task: &IntentKind, error: RoomError) -> Result<(), RoomError> {
        let is_refused = matches!(error, RoomError::Paused { .. } | RoomError::TooLong { .. });
        // A failing disk pauses rooms, too, but that passes.
        let disk_works = self.shared.store.disk_error().borrow().is_none();
        match warning_for(task) {
            Some((code, consequence)) if is_refused && disk_works => {
                self.shared.events.warn(code, format!("{consequence}: {error}"));
                Ok(())
            }
            _ => Err(error),
        }
    }
}

/// Returns the code and text of the warning for a task that is given up. `None` if it never is, like an invitation.
fn warning_for(task: &IntentKind) -> Option<(Code, &'static str)> {
    Some(match task {
        IntentKind::Introduce(_) => (Code::NameUnsent, "the members do not see that you have joined"),
        IntentKind::Cut { .. } => (Code::CutUnsent, "members may see different messages of the old room"),
        IntentKind::Announce { .. } => (Code::MoveUnmarked, "only its invitation tells the others of the new room"),
        IntentKind::Topic { .. } => (Code::TopicUnsent, "the new room lacks the topic of the old one"),
        IntentKind::Hides { .. } => (Code::HidesUnsent, "the new room shows messages that were hidden in the old one"),
        IntentKind::Title { .. } => (Code::TitleUnsent, "the new room lacks the title of the old one"),
        IntentKind::Propose(_) => (Code::ProposalUnsent, "the members are not told of the relay"),
        IntentKind::Farewell { .. } => {
            (Code::MoveUnmarked, "those outside of the team are not told where the room continues")
        }
        IntentKind::Invite { .. } | IntentKind::InviteToTeam { .. } | IntentKind::Erase { .. } => return None,
    })
}

/// The intents of one call, which all see the same account.
struct IntentBatch<'a> {
    poster: &'a Poster,
    account: &'a Account,
    observed: &'a Observed,
    /// The public rooms that were opened for a post, and are closed again afterwards.
    opened: Vec<RoomName>,
}

impl IntentBatch<'_> {
    async fn open(&mut self, room: &SecretName) -> Result<Room, RoomError> {
        let name = room.expose();
        if name.is_public() && !self.poster.rooms.is_open(name) {
            self.opened.push(name.clone());
        }
        self.poster.resolver.open_room(name).await
    }

    async fn post(&mut self, intent: &Intent) -> Result<(), RoomError> {
        let token = intent.token;
        match &intent.task {
            IntentKind::Introduce(room) => self.introduce(room, token).await,
            IntentKind::Cut { room, successor, at_ms } => {
                // This is the horizon at the time of the move, so a late attempt includes nothing that is dated after it.
                let until = Timestamp::end_of_millis(at_ms + FUTURE_LIMIT_MS);
                let bodies = self.cut(room, until).await?;
                let successor = self.open(successor).await?;
                successor.post_bodies(CUT, bodies, Some(token)).await.map(drop)
            }
            IntentKind::Topic { room, successor } => self.copy_topic(room, successor, token).await,
            IntentKind::Hides { room, successor } => Box::pin(self.copy_hides(room, successor)).await,
            IntentKind::Title { room, successor } => self.copy_title(room, successor, token).await,
            IntentKind::Farewell { room, text } => {
                let room = self.open(room).await?;
                let part = room.current_part().await?;
                part.post_body(kind::TEXT, text.clone().into(), Some(token)).await.map(drop)
            }
            _ => self.post_prepared(intent).await,
        }
    }

    async fn introduce(&mut self, room: &SecretName, token: PostToken) -> Result<(), RoomError> {
        let room = self.open(room).await?;
        room.await_commands().await?;
        let valid_nick = room.info().nick.filter(|nick| check_nick(nick).is_ok());
        let nick = valid_nick.unwrap_or_else(|| self.account.me.short());
        let (kind, body) = kinds::encode(&Post::Nick { nick })?;
        room.post_in_part(kind, vec![body], Some(token)).await.map(drop)
    }

    async fn copy_topic(
        &mut self,
        room: &SecretName,
        successor: &SecretName,
        token: PostToken,
    ) -> Result<(), RoomError> {
        // Opening a room that was forgotten meanwhile would bring it back.
        let is_stored = self.poster.shared.store.find_room(room.expose()).await?.is_some();
        if !is_stored {
            return Ok(());
        }
        let room = self.open(room).await?;
        let topic = room.topic().await?;
        let successor = self.open(successor).await?;
        let has_own_topic = successor.topic().await?.is_some();
        if has_own_topic {
            return Ok(());
        }
        let Some(text) = topic.as_ref().and_then(|topic| topic.current()) else { return Ok(()) };
        let part = successor.current_part().await?;
        part.post_body(kind::TOPIC, text.into(), Some(token)).await.map(drop)
    }

    /// Needs no token: a second attempt skips the lines for which the successor has a hide.
    async fn copy_hides(&mut self, room: &SecretName, successor: &SecretName) -> Result<(), RoomError> {
        let lines = HiddenLines::missing_in_successor(room.expose(), successor.expose(), &self.poster.shared).await?;
        let successor = self.open(successor).await?;
        for batch in lines.chunks(HIDES_PER_COMMIT) {
            let mut bodies = Vec::new();
            for &to in batch {
                let (_, body) = kinds::encode(&Post::Hide { to, hidden: true })?;
                bodies.push(body);
            }
            successor.post_bodies(HIDE, bodies, None).await?;
        }
        Ok(())
    }

    async fn copy_title(
        &mut self,
        room: &SecretName,
        successor: &SecretName,
        token: PostToken,
    ) -> Result<(), RoomError> {
        let Some(title) = self.title_of(room).await? else { return Ok(()) };
        let has_own_title = self.title_of(successor).await?.is_some();
        if has_own_title {
            return Ok(());
        }
        let successor = self.open(successor).await?;
        successor.post_body(TITLE, title.into_bytes(), Some(token)).await.map(drop)
    }

    async fn title_of(&self, room: &SecretName) -> Result<Option<String>, RoomError> {
        let Some(team) = room.expose().team_id() else { return Ok(None) };
        let Some(record) = self.account.teams.get(team) else { return Ok(None) };
        let horizon = Timestamp::end_of_millis(now_ms() + FUTURE_LIMIT_MS);
        let mut titles = self.poster.shared.store.titles(record.roster.clone(), horizon).await?;
        Ok(titles.remove(&room.topic))
    }

    /// Posts the messages that the account makes for an intent. One conversation's failure does not hold up the others.
    async fn post_prepared(&mut self, intent: &Intent) -> Result<(), RoomError> {
        if intent.is_entering() && self.poster.shared.store.has_own_addition(intent.room().expose()).await? {
            return Ok(());
        }
        let mut result = Ok(());
        for post in intent.posts(self.account, self.observed) {
            let posted = match self.open(&post.room).await {
                Ok(room) => room.post_body(post.kind, post.body, Some(post.token)).await.map(drop),
                Err(error) => Err(error),
            };
            result = result.and(posted);
        }
        result
    }

    /// Returns the messages of the cut of a room and its periods.
    async fn cut(&self, room: &SecretName, until: Timestamp) -> Result<Vec<Vec<u8>>, RoomError> {
        let name = room.expose();
        let Some(number) = self.poster.shared.store.find_room(name).await? else { return Ok(Vec::new()) };
        let tips = self.poster.shared.store.tips(number, until).await?;
        let mut bodies = cut::bodies(&room.mark, &tips);
        if let Some(lifetime) = name.lifetime() {
            for period in lifetime.periods_at(now_ms()) {
                let Some((store, number)) = self.poster.shared.periods.get(name, period).await? else { continue };
                let mark = Invitation::mark(&period.name(name));
                let tips = store.tips(number, until).await?;
                bodies.extend(cut::bodies(&mark, &tips));
            }
        }
        if bodies.len() > cut::MAX_MESSAGES {
            let alias = self.account.rooms.alias(name);
            return Err(RoomError::Paused { room: alias, why: "it has too many authors".into() });
        }
        Ok(bodies)
    }
}
