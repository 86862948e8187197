//! Unread counts, alerts and teams' rooms, for the terminal chat and the page. The node's updates do not carry them, so they are read again
//! whenever they may have changed.
//!
//! A front end passes the node's updates to [`View::follow`], and gets what has changed from [`View::changed`].

mod counts;
pub mod inbox;
mod teams;
mod watched;

use distchat_node::{Change, RoomName, Update};

use self::counts::Counts;
pub use self::counts::UnreadCount;
pub use self::teams::TeamWatcher;
pub use self::watched::Watched;
use crate::features::team::rooms::TeamRooms;
use crate::model::question::alert::{self, Alert};
use crate::rpc::{Client, Notification};

/// The view of one window.
pub struct View {
    node: Client,
    /// The room on the screen. Some alerts are only about that.
    shown: Option<RoomName>,
    counts: Counts,
    alerts: Watched<Vec<Alert>>,
    teams: TeamWatcher,
    reports_teams: bool,
}

/// A part of the view that is new.
#[derive(Debug)]
pub enum ViewChange {
    Counted(UnreadCount),
    Alerts(Vec<Alert>),
    Teams(TeamRooms),
}

impl View {
    pub fn new(node: Client) -> Self {
        let teams = TeamWatcher::new(node.clone());
        Self {
            counts: Counts::new(node.clone()),
            teams,
            reports_teams: true,
            alerts: alerts_in(&node, None),
            shown: None,
            node,
        }
    }

    /// For a front end that reads the teams by itself. It gets no [`ViewChange::Teams`].
    pub fn without_teams(node: Client) -> Self {
        Self { reports_teams: false, ..Self::new(node) }
    }

    /// Says which room is on the screen.
    pub fn show(&mut self, room: Option<&RoomName>) {
        if self.shown.as_ref() != room {
            self.shown = room.cloned();
            self.alerts = alerts_in(&self.node, room);
        }
    }

    /// Counts the unread lines of a room now, and whenever they may have changed.
    ///
    /// In a room without a reading position, the first count makes everything so far read. So no room is counted unasked.
    pub fn count(&mut self, room: RoomName) {
        self.counts.add(room);
    }

    /// Schedules another report of the alerts. Call it after a command, which may have answered one.
    pub fn refresh(&mut self) {
        self.alerts.invalidate();
    }

    /// Call it every second or two while somebody looks. No update says that a held peer has gone, that a contact has replaced
    /// their key, or that another window has answered an alert.
    pub fn poll(&mut self) {
        self.alerts.poll();
    }

    /// Notes what an update may have changed.
    pub fn follow(&mut self, notification: &Notification) {
        self.teams.follow(notification);
        match notification {
            Notification::Back | Notification::Update(Update::Lagged { .. }) => {
                self.counts.invalidate_all();
                self.alerts.invalidate();
            }
            Notification::Update(update) => {
                if let Some(room) = counted_room(update) {
                    self.counts.invalidate(room);
                }
                if needs_decision(update) || matches!(update, Update::Gaps { .. }) {
                    self.alerts.invalidate();
                }
            }
            Notification::Gone => {}
        }
    }

    /// Waits until a part is new. Cancel safe.
    pub async fn changed(&mut self) -> ViewChange {
        tokio::select! {
            alerts = self.alerts.changed() => ViewChange::Alerts(alerts),
            teams = self.teams.changed(), if self.reports_teams => ViewChange::Teams(teams),
            count = self.counts.next() => ViewChange::Counted(count),
        }
    }
}

fn alerts_in(node: &Client, room: Option<&RoomName>) -> Watched<Vec<Alert>> {
    let source = (node.clone(), room.cloned());
    Watched::new(source, |(node, room)| async move { Some(alert::all(&node, room.as_ref()).await) })
}

/// Returns the room whose unread lines an update may have changed.
pub fn counted_room(update: &Update) -> Option<&RoomName> {
    match update {
        // A reaction or a receipt changes no count. A deletion does, and so does an edit that adds a mention.
        Update::Line { change: Change::Changed(line), .. } if !line.body.is_deleted() && !line.edited => None,
        Update::Line { room, .. } | Update::Replaced { room, .. } | Update::Room { room, .. } => Some(room),
        Update::State(change) => change.room(),
        _ => None,
    }
}

/// Whether an update brings or ends something that the user has to decide: an alert, an invitation or a request.
pub fn needs_decision(update: &Update) -> bool {
    matches!(
        update,
        Update::Held(_)
            | Update::Moved(_)
            | Update::RelayProposed(_)
            | Update::Replaced { .. }
            | Update::Invited(_)
            | Update::Request(_)
    )
}

#[cfg(test)]
mod tests {
    use distchat_node::{GuestId, Node, Post, StateChange};
    use distchat_samples::room_name;

    use super::*;
    use crate::rpc::{Events, FrontEnd};

    /// Runs the view until it has a current count that equals `lines`.
    async fn wait_for_count(view: &mut View, events: &mut Events, lines: u64) {
        loop {
            tokio::select! {
                Some(notification) = events.next() => view.follow(&notification),
                change = view.changed() => match change {
                    ViewChange::Counted(count) if !count.is_outdated && count.unread.lines == lines => return,
                    _ => {}
                },
            }
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn count_follows_new_lines_and_the_reading_position() {
        let config = Node::builder().memory(true).offline(true);
        let node = Client::start(config, FrontEnd::Chat).await.unwrap();
        let mut events = node.events().await;
        let room = node.open_room(&room_name("general")).await.unwrap();
        let mut view = View::new(node.clone());
        let scene = async {
            view.count(room.name().clone());
            wait_for_count(&mut view, &mut events, 0).await;

            let guest = GuestId(1);
            let first = room.post_as(guest, Post::text("one"), None).await.unwrap();
            room.post_as(guest, Post::text("two"), None).await.unwrap();
            wait_for_count(&mut view, &mut events, 2).await;

            node.change_state(StateChange::Read { room: room.name().clone(), up_to: first }).await.unwrap();
            wait_for_count(&mut view, &mut events, 1).await;
        };
        tokio::time::timeout(std::time::Duration::from_secs(60), scene).await.unwrap();
        node.shutdown().await;
    }
}
