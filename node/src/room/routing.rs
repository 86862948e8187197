//! Which part of a room gets a post.
//!
//! An edit, a reaction or a pin goes to the period of its line, and is erased with it. Nothing goes to an earlier room,
//! which removed members still read.

use std::{
    collections::HashMap,
    pin::pin,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use distchat_crdt::{
    Key, Message, Topic, kind,
    private::{Lifetime, Period},
};
use futures::FutureExt;
use tokio::{task::unconstrained, time::Instant};

use super::{PostOrigin, Room, RoomPart, Slot, periods::Series};
use crate::{
    model::{error::RoomError, kinds::KindRole, post::PostToken},
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How long a post waits for its period to be opened, after the clock has jumped.
const PERIOD_OPEN_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a post waits to hear whether the peers' clocks have jumped, too.
const PEER_CLOCKS_TIMEOUT: Duration = Duration::from_secs(3);
/// The clock has jumped if it has moved by more than this against monotonic time.
const CLOCK_SET_MS: u64 = 1000;

#[derive(Default)]
pub(super) struct Routing {
    /// Whether the anchor is known to have the user's name.
    is_named: bool,
    /// The tokens of all parts, read again in each new period. A token that was used since is missing here, but the
    /// task of the part that got its post recognises it.
    tokens: Option<TokenIndex>,
}

struct TokenIndex {
    /// The period in which the tokens were read. `None` if the room does not forget.
    read_in: Option<Period>,
    /// The part in which each token was used.
    parts: HashMap<PostToken, Topic>,
}

impl Room {
    pub(super) async fn route(
        &self,
        series: &Series,
        kind: u32,
        bodies: Vec<Vec<u8>>,
        token: Option<PostToken>,
    ) -> Result<Vec<Message>, RoomError> {
        // Without `unconstrained`, tokio's cooperative budget could put off a first poll, and so reorder posts.
        let mut routing = unconstrained(series.routing.lock()).await;
        if kind == kind::NICK && self.slot.access.is_anchor() && self.check_writable().is_err() {
            // A room in which the user must not write may have no period for the present time, so only the anchor
            // gets the name.
            return self.post_bodies(kind, bodies, token).await;
        }
        if let Some(token) = token
            && let Some(posted) = self.posted_elsewhere(token, bodies.len(), &mut routing).await?
        {
            return Ok(posted);
        }
        let role = KindRole::of(kind);
        let target = bodies.first().and_then(|body| body.first_chunk()).map(Key::from_bytes);
        let belongs_with_target = role.has_target() && !role.is_line();
        let part = match target {
            Some(target) if belongs_with_target => self.part_for(target, role).await?,
            _ => self.current_part().await?,
        };
        if self.slot.access.is_anchor() {
            self.name_in_anchor(kind, &bodies, &mut routing).await?;
        }
        // The first poll queues the post. That must happen under the lock, but waiting for the disk need not.
        let mut posting = pin!(part.submit(kind, bodies, token, PostOrigin::User));
        let posted = unconstrained(&mut posting).now_or_never();
        drop(routing);
        match posted {
            Some(posted) => posted,
            None => posting.await,
        }
    }

    /// Returns the part for something new.
    pub(crate) async fn current_part(&self) -> Result<Self, RoomError> {
        let Some(lifetime) = self.lifetime() else { return Ok(self.clone()) };
        let Some(series) = &self.slot.series else { return Ok(self.clone()) };
        self.check_usable()?;
        if self.is_clock_off(series, lifetime).await {
            let why = "this computer's clock differs too much from those of the others for disappearing messages: set the \
                 wrong one";
            return Err(self.slot.refusal_error(why.to_owned()));
        }
        let current = |periods: &SortedMap<Period, Arc<Slot>>| periods.get(&lifetime.period_at(now_ms())).cloned();
        if let Some(slot) = current(&series.periods.borrow()) {
            return Ok(self.part(slot));
        }
        self.shared.periods.due.notify_one();
        let mut periods = series.periods.subscribe();
        let opened =
            tokio::time::timeout(PERIOD_OPEN_TIMEOUT, periods.wait_for(|periods| current(periods).is_some())).await;
        let slot = match opened {
            Ok(Ok(periods)) => current(&periods),
            _ => None,
        };
        let Some(slot) = slot else {
            let why = "its history for the present time cannot be opened; check that the disk has space";
            return Err(self.slot.refusal_error(why.to_owned()));
        };
        Ok(self.part(slot))
    }

    /// Whether this node's clock differs from its peers' by more than a quarter of a period.
    async fn is_clock_off(&self, series: &Series, lifetime: Lifetime) -> bool {
        // A period that finds the clock right overrules the anchor: if it was just opened, its readings are newer.
        let is_off = || {
            judge_clock(&self.slot, lifetime) == ClockVerdict::Off
                && self.slot.periods().iter().all(|period| judge_clock(period, lifetime) != ClockVerdict::Right)
        };

        let now = self.shared.now();
        let boot_ms = now.wall_ms.wrapping_sub(u64::try_from(now.mono.as_millis()).unwrap_or(0));
        let previous_boot_ms = series.boot_ms.swap(boot_ms, Ordering::Relaxed);
        let was_clock_set = previous_boot_ms.abs_diff(boot_ms) > CLOCK_SET_MS;
        if was_clock_set {
            // Opens the period for the new time, and makes each task judge the clock again. Errors are ignored here: the post
            // itself will get them.
            self.shared.periods.due.notify_one();
            let _ = tokio::join!(self.await_commands(), self.ask_periods(async |period| period.await_commands().await));
            let until = Instant::now() + PEER_CLOCKS_TIMEOUT;
            while is_off() && Instant::now() < until {
                tokio::time::sleep(PEER_CLOCKS_TIMEOUT / 50).await;
            }
        }
        is_off()
    }

    /// Returns the part for an edit, a retraction, a reaction, a pin or a hide.
    async fn part_for(&self, target: Key, role: KindRole) -> Result<Self, RoomError> {
        let span = self.span().await?;
        let part = span.part_of(target).await?;
        match part {
            Some(RoomPart { earlier: Some(earlier), .. }) if role.is_revision() => {
                Err(RoomError::TargetInEarlierRoom { room: earlier.name.clone() })
            }
            // A hide goes to the successor itself, or to its anchor: in a period, it could expire before its line.
            Some(RoomPart { earlier: Some(_), .. }) if matches!(role, KindRole::Hide) => Ok(self.clone()),
            Some(RoomPart { earlier: None, period: Some(period), .. }) => {
                self.period_if_open(*period).ok_or_else(expired)
            }
            // No part shows the line. In a room that forgets, that counts as expired.
            None if self.slot.access.is_anchor() => Err(expired()),
            // This includes reactions and pins for the lines of earlier rooms.
            _ => self.current_part().await,
        }
    }

    /// Returns what was posted with a token in an earlier room, or in another period.
    async fn posted_elsewhere(
        &self,
        token: PostToken,
        count: usize,
        routing: &mut Routing,
    ) -> Result<Option<Vec<Message>>, RoomError> {
        let current = self.lifetime().map(|lifetime| lifetime.period_at(now_ms()));
        if routing.tokens.as_ref().is_none_or(|index| index.read_in != current) {
            let mut tokens = HashMap::new();
            for part in self.slot.parts(&self.shared).await? {
                let found = match part.store.tokens(part.number).await {
                    // The period has just expired, and was erased.
                    Err(_) if part.period.is_some() => continue,
                    found => found?,
                };
                tokens.extend(found.into_iter().map(|token| (token, part.topic)));
            }
            routing.tokens = Some(TokenIndex { read_in: current, parts: tokens });
        }

        let Some(topic) = routing.tokens.as_ref().and_then(|index| index.parts.get(&token)) else { return Ok(None) };
        let parts = self.slot.parts(&self.shared).await?;
        let Some(part) = parts.iter().find(|part| part.topic == *topic) else { return Ok(None) };
        let posted = part.store.posted_with(part.number, token, count).await?;
        if posted.is_empty() { Ok(None) } else { Ok(Some(posted)) }
    }

    fn period_if_open(&self, period: Period) -> Option<Self> {
        self.slot.periods().into_iter().find(|slot| slot.access.period == Some(period)).map(|slot| self.part(slot))
    }

    /// Posts the user's name in the anchor, so that they stay a member after their lines expire, and are invited to a successor.
    async fn name_in_anchor(&self, kind: u32, bodies: &[Vec<u8>], routing: &mut Routing) -> Result<(), RoomError> {
        let own = self.shared.signer.author();
        if kind == kind::NICK {
            self.post_bodies(kind, bodies.to_vec(), None).await?;
        } else if !routing.is_named && !self.slot.store.has_author(self.slot.number, own).await? {
            let nick = self.info().nick.unwrap_or_else(|| own.short());
            self.post_body(kind::NICK, nick.into_bytes(), None).await?;
        }
        routing.is_named = true;
        Ok(())
    }
}

#[derive(PartialEq, Eq)]
enum ClockVerdict {
    Right,
    Off,
    NoPeers,
}

/// Judges this node's clock by the peers in one slot.
fn judge_clock(slot: &Slot, lifetime: Lifetime) -> ClockVerdict {
    let status = slot.status.borrow();
    if status.peers.is_empty() {
        return ClockVerdict::NoPeers;
    }
    match status.clock_off_ms {
        Some(off_ms) if off_ms.unsigned_abs() > lifetime.period_ms() / 4 => ClockVerdict::Off,
        _ => ClockVerdict::Right,
    }
}

fn expired() -> RoomError {
    RoomError::TargetGone
}
