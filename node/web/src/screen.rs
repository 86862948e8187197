//! What one page shows around the transcript. It is pushed when it changes.

use std::sync::Arc;
use std::time::Duration;

use distchat_client::rpc::{Events, Notification, Problem, operations};
use distchat_client::view::{self, View, ViewChange, Watched};
use distchat_node::{RoomName, Update};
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
const UPDATES: usize = 1024;
/// How long updates gather after a batch.
const GATHER: Duration = Duration::from_millis(15);

/// What a page's call asks of its screen.
pub(super) enum Request {
    Show { room: Option<RoomName>, is_visible: bool },
    Count(RoomName),
}

operations! {
    impl Caller, without stubs;

    /// Says which room the page shows, and whether anybody can see it. Everything about that room is then pushed again.
    #[operation("show", Idempotent, page = Guests)]
    fn show(&self, room: Option<RoomName>, visible: bool) {
        self.tell_screen(Request::Show { room, is_visible: visible }).await;
        Ok(())
    }
}

pub(super) struct Screen {
    web: Arc<Web>,
    user: User,
    room: Option<RoomName>,
    is_visible: bool,
    about: Option<Watched<About>>,
    /// A guest has none of these. Nor has a page of release 0.6, which asks for everything and never calls `show`.
    owner: Option<OwnerParts>,
}

struct OwnerParts {
    events: Events,
    events_due: Instant,
    view: View,
    /// The view's alerts.
    alerts: Vec<Alert>,
    /// The alerts that only the page has.
    own_alerts: Watched<Vec<Alert>>,
    /// The requests, invitations and contacts. The page fetches these and the teams when it is told of a change.
    waiting: Watched<Value>,
    teams: Watched<Value>,
}

impl Screen {
    pub(super) fn new(web: Arc<Web>, user: User) -> Self {
        Self { web, user, room: None, is_visible: false, about: None, owner: None }
    }

    pub(super) async fn take(&mut self, request: Request) {
        match request {
            Request::Show { room, is_visible } => self.show(room, is_visible).await,
            Request::Count(room) => {
                if let Some(owner) = &mut self.owner {
                    owner.view.count(room);
                }
            }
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
        }
        self.room = room;
        self.is_visible = is_visible;
    }

    /// Looks for the changes that no update announces: a member behind a peer, a new name, an invitation that has expired.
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
    pub(super) async fn changed(&mut self) -> Push {
        let about = OptionFuture::from(self.about.as_mut().map(Watched::changed));
        let owner = OptionFuture::from(self.owner.as_mut().map(OwnerParts::changed));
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
            events: web.node.events().await,
            events_due: Instant::now(),
            view: View::new(web.node.clone()),
            alerts: Vec::new(),
            own_alerts: own_alerts(web, user, None),
            waiting: Watched::new(web.clone(), |web| async move {
                let waiting = alerts::waiting(&web.node).await.ok()?;
                let partners = sidebar::partners(&web.node).await.ok()?;
                Some(json!([waiting, partners]))
            }),
            teams: Watched::new(web.clone(), |web| async move { Some(json!(teams::list(&web.node).await.ok()?)) }),
        }
    }

    fn show(&mut self, web: &Arc<Web>, user: &User, room: Option<&RoomName>) {
        self.view.show(room);
        self.view.refresh();
        self.own_alerts = own_alerts(web, user, room);
        self.waiting.invalidate();
    }

    fn poll(&mut self) {
        self.view.poll();
        self.own_alerts.poll();
        self.waiting.poll();
        self.teams.poll();
    }

    async fn changed(&mut self) -> Push {
        loop {
            let event = async {
                tokio::time::sleep_until(self.events_due).await;
                self.events.next().await
            };
            tokio::select! {
                change = self.view.changed() => match change {
                    ViewChange::Counted(count) => {
                        return Push::Counted { room: count.room, unread: count.unread.lines, mentions: count.unread.mentions };
                    }
                    ViewChange::Alerts(alerts) => {
                        self.alerts = alerts.into_iter().map(Alert::from).collect();
                        return self.all_alerts();
                    }
                },
                _ = self.own_alerts.changed() => return self.all_alerts(),
                _ = self.waiting.changed() => return Push::Inbox,
                _ = self.teams.changed() => return Push::Teams { news: None },
                Some(first) = event => self.follow_all(&first),
            }
        }
    }

    fn all_alerts(&self) -> Push {
        let own_alerts = self.own_alerts.last().into_iter().flatten();
        Push::Alerts { alerts: self.alerts.iter().chain(own_alerts).cloned().collect() }
    }

    fn follow_all(&mut self, first: &Notification) {
        self.follow(first);
        for _ in 1..UPDATES {
            let Some(Some(next)) = self.events.next().now_or_never() else { break };
            self.follow(&next);
        }
        self.events_due = Instant::now() + GATHER;
    }

    /// The page fetches a list after such an update. It must be told again if the list then returns to what it was.
    fn follow(&mut self, notification: &Notification) {
        self.view.follow(notification);
        match notification {
            Notification::Update(Update::Team { .. }) => self.teams.invalidate(),
            Notification::Update(update) if view::needs_decision(update) => self.waiting.invalidate(),
            _ => {}
        }
    }
}

fn own_alerts(web: &Arc<Web>, user: &User, room: Option<&RoomName>) -> Watched<Vec<Alert>> {
    let source = (web.clone(), user.clone(), room.cloned());
    Watched::new(source, |(web, user, room)| async move { Some(alerts::of_page(&web, &user, room.as_ref()).await) })
}
