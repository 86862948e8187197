//! What one page shows around the transcript. It is pushed when it changes.
//!
//! Most parts are [`Watched`] values. After `poll`, such a value is read again and pushed if it differs; after `invalidate`, it is
//! pushed in any case.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use distchat_client::model::view::{self, View, ViewChange, Watched};
use distchat_client::rpc::{Client, Events, Notification, Problem, operations};
use distchat_node::{Change, Line, RoomName, Unread, Update};
use futures::FutureExt;
use futures::future::OptionFuture;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::Web;
use super::access::User;
use super::alerts::{self, Alert};
use super::calls::Caller;
use super::hub::Push;
use super::sidebar::{self, About};
use super::teams;

/// How many updates are taken before anything else gets its turn.
const MAX_BATCH_UPDATES: usize = 1024;
/// How long updates gather after a batch.
const GATHER: Duration = Duration::from_millis(15);
/// The page shows a greater count as "99+".
const MAX_UNREAD: u64 = 99;

/// What a page's call asks of its screen.
pub(super) enum ScreenRequest {
    Show {
        call_number: u64,
        room: Option<RoomName>,
        is_visible: bool,
    },
    /// Push this room's unread count from now on.
    Count(RoomName),
}

operations! {
    impl Caller, without stubs;

    /// Says which room the page shows, and whether anybody can see it. Everything about that room is then pushed again.
    #[operation("show", Idempotent, page = Guests)]
    fn show(&self, room: Option<RoomName>, visible: bool) {
        self.tell_screen(ScreenRequest::Show { call_number: self.call_number, room, is_visible: visible }).await;
        Ok(())
    }
}

pub(super) struct Screen {
    web: Arc<Web>,
    user: User,
    room: Option<RoomName>,
    is_visible: bool,
    /// The number of the newest call of `show`.
    newest_show_call: u64,
    about: Option<Watched<About>>,
    /// The rooms that the page wants counted, until its first `show` makes `owner`.
    early_rooms: BTreeSet<RoomName>,
    /// Made at the owner's first `show`. It stays `None` for a guest.
    owner: Option<OwnerParts>,
}

struct OwnerParts {
    node: Client,
    events: Events,
    /// When the next batch of events is handled. See [`GATHER`].
    events_due: Instant,
    view: View,
    /// The counts that were pushed since the page last asked for each room's position.
    counts: BTreeMap<RoomName, Unread>,
    /// The alerts that only the page has.
    page_alerts: Watched<Vec<Alert>>,
    banners: Banners,
    /// The contact requests, invitations and contacts. These and the teams are read only to notice a change, upon which the
    /// page fetches them.
    waiting: Watched<Value>,
    teams: Watched<Value>,
}

/// The newest alerts from both sources. Each is `None` until it has been read.
#[derive(Default)]
struct Banners {
    of_view: Option<Vec<Alert>>,
    of_page: Option<Vec<Alert>>,
}

impl Banners {
    /// A push replaces all banners, so it waits for both sources.
    fn to_push(&self) -> Option<Push> {
        let of_view = self.of_view.as_deref()?;
        let of_page = self.of_page.as_deref()?;
        Some(Push::Alerts { alerts: [of_view, of_page].concat() })
    }
}

impl Screen {
    pub(super) fn new(web: Arc<Web>, user: User) -> Self {
        Self {
            web,
            user,
            room: None,
            is_visible: false,
            newest_show_call: 0,
            about: None,
            early_rooms: BTreeSet::new(),
            owner: None,
        }
    }

    pub(super) async fn handle(&mut self, request: ScreenRequest) {
        match request {
            // Calls run in tasks of their own, so an older one may arrive later.
            ScreenRequest::Show { call_number, .. } if call_number < self.newest_show_call => {}
            ScreenRequest::Show { call_number, room, is_visible } => {
                self.newest_show_call = call_number;
                self.show(room, is_visible).await;
            }
            ScreenRequest::Count(room) => match &mut self.owner {
                Some(owner) => owner.count(room),
                None => {
                    self.early_rooms.insert(room);
                }
            },
        }
    }

    async fn show(&mut self, room: Option<RoomName>, is_visible: bool) {
        self.about = room.clone().map(|room| {
            let source = (self.web.clone(), self.user.clone(), room);
            Watched::new(source, |(web, user, room)| async move { sidebar::about(&web, &user, &room).await.ok() })
        });
        if self.user.guest().is_none() && self.owner.is_none() {
            self.owner = Some(OwnerParts::new(&self.web, &self.user).await);
        }
        if let Some(owner) = &mut self.owner {
            owner.show(&self.web, &self.user, room.as_ref());
            for early_room in std::mem::take(&mut self.early_rooms) {
                owner.count(early_room);
            }
        }
        self.room = room;
        self.is_visible = is_visible;
    }

    /// Looks for the changes that no update announces: which member a peer is, a new name, an invitation that has expired.
    pub(super) fn poll(&mut self) {
        if !self.is_visible {
            return;
        }
        if let Some(about) = &mut self.about {
            about.poll();
        }
        if let Some(owner) = &mut self.owner {
            owner.poll();
        }
    }

    /// Waits until a part has changed. Cancel safe.
    pub(super) async fn next_push(&mut self) -> Push {
        let about = OptionFuture::from(self.about.as_mut().map(Watched::changed));
        let owner = OptionFuture::from(self.owner.as_mut().map(OwnerParts::next_push));
        tokio::select! {
            Some(about) = about => Push::About { room: self.room.clone(), about },
            Some(push) = owner => push,
            else => std::future::pending().await,
        }
    }
}

impl OwnerParts {
    async fn new(web: &Arc<Web>, user: &User) -> Self {
        Self {
            node: web.node.clone(),
            events: web.node.events().await,
            events_due: Instant::now(),
            view: View::without_teams(web.node.clone()),
            counts: BTreeMap::new(),
            page_alerts: page_alerts(web, user, None),
            banners: Banners::default(),
            waiting: Watched::new(web.clone(), |web| async move {
                let waiting = alerts::waiting(&web.node).await.ok()?;
                let partners = sidebar::partners(&web.node).await.ok()?;
                Some(json!([waiting, partners]))
            }),
            teams: Watched::new((web.clone(), user.clone()), |(web, user)| async move {
                Some(json!(teams::list(&web.node, &user).await.ok()?))
            }),
        }
    }

    fn show(&mut self, web: &Arc<Web>, user: &User, room: Option<&RoomName>) {
        self.view.show(room);
        self.view.refresh();
        self.page_alerts = page_alerts(web, user, room);
        self.waiting.invalidate();
    }

    fn poll(&mut self) {
        self.view.poll();
        self.page_alerts.poll();
        self.waiting.poll();
        self.teams.poll();
    }

    async fn next_push(&mut self) -> Push {
        loop {
            let event = async {
                tokio::time::sleep_until(self.events_due).await;
                self.events.next().await
            };
            tokio::select! {
                change = self.view.changed() => match change {
                    // An outdated count is shown, too. The page does not count by itself, and in a busy room every count is outdated.
                    ViewChange::Counted(count) => return self.counted(count.room, count.unread),
                    ViewChange::Teams(_) => continue,
                    ViewChange::Alerts(alerts) => {
                        self.banners.of_view = Some(alerts.into_iter().map(Alert::from).collect());
                    }
                },
                alerts = self.page_alerts.changed() => self.banners.of_page = Some(alerts),
                _ = self.waiting.changed() => return Push::Inbox,
                _ = self.teams.changed() => return Push::Teams { news_parts: None },
                Some(first) = event => {
                    self.follow_all(&first);
                    continue;
                }
            }
            // Only the two arms for alerts get here.
            if let Some(push) = self.banners.to_push() {
                return push;
            }
        }
    }

    fn count(&mut self, room: RoomName) {
        self.counts.remove(&room);
        self.view.count(room);
    }

    fn counted(&mut self, room: RoomName, unread: Unread) -> Push {
        self.counts.insert(room.clone(), unread);
        Push::Counted { room, unread: unread.lines, mentions: unread.mentions }
    }

    fn follow_all(&mut self, first: &Notification) {
        self.follow(first);
        for _ in 1..MAX_BATCH_UPDATES {
            let Some(next) = self.events.next().now_or_never().flatten() else { break };
            self.follow(&next);
        }
        self.events_due = Instant::now() + GATHER;
    }

    fn follow(&mut self, notification: &Notification) {
        if let Notification::Update(Update::Line { room, change: Change::Added(line) }) = notification
            && !self.changes_badge(room, line)
        {
            return;
        }
        self.view.follow(notification);
        // At these updates the hub has the page fetch its teams or requests, so the copies here are read again, too.
        // Otherwise a change that is undone before the next poll would look like none, and the page would keep showing it.
        match notification {
            Notification::Update(Update::Team { .. }) => self.teams.invalidate(),
            Notification::Update(update) if view::needs_decision(update) => self.waiting.invalidate(),
            _ => {}
        }
    }

    /// Whether a new line can change the number beside the room's name. Counting is slow, so it is skipped at "99+".
    fn changes_badge(&self, room: &RoomName, line: &Line) -> bool {
        let Some(count) = self.counts.get(room) else { return true };
        if count.lines <= MAX_UNREAD {
            return true;
        }
        let own_nick = self.node.room_info(room).and_then(|info| info.nick).unwrap_or_default();
        // A silenced room's badge shows the number of mentions, which may still be below the limit.
        count.mentions <= MAX_UNREAD && line.is_for(room, &own_nick)
    }
}

fn page_alerts(web: &Arc<Web>, user: &User, room: Option<&RoomName>) -> Watched<Vec<Alert>> {
    let source = (web.clone(), user.clone(), room.cloned());
    Watched::new(source, |(web, user, room)| async move { Some(alerts::of_page(&web, &user, room.as_ref()).await) })
}
