//! The events of the node, whichever process runs it, and notices that the node has gone or is back.

use distchat_node::{Change, Node, Subscription, Update};
use tokio::sync::broadcast;

use super::client::NodeLocation;

/// An update, or a notice about the node.
#[derive(Clone, Debug)]
pub enum Notification {
    Update(Update),
    /// The node behind the socket has ended.
    Gone,
    /// There is a node again. It repeats what was written since its start.
    Back,
}

/// How to subscribe to a node in this process. A node in another process offers no choice, and sends everything.
pub(super) type Subscribe = fn(&Node) -> Subscription<Update>;

/// The node's events from the moment at which this was created.
#[derive(Debug)]
pub struct Events(EventSource);

#[derive(Debug)]
enum EventSource {
    Here(Subscription<Update>),
    There(broadcast::Receiver<Notification>),
    /// There is no node, and there will be none.
    Nowhere,
}

impl Events {
    pub(super) fn of(location: &NodeLocation, subscribe: Subscribe) -> Self {
        Self(match location {
            NodeLocation::Here(session) => EventSource::Here(subscribe(&session.node)),
            NodeLocation::There(remote) => EventSource::There(remote.notifications.subscribe()),
            NodeLocation::Nowhere(_) => EventSource::Nowhere,
        })
    }

    /// Returns the next event, or `None` once there is no node any more. Cancel safe.
    pub async fn next(&mut self) -> Option<Notification> {
        Some(match self.receive().await? {
            // A front end shows the number of replies on a thread's first line, so it needs only that line's change.
            Notification::Update(Update::Thread { room, root }) => {
                Notification::Update(Update::Line { room, change: Change::Changed(root.into()) })
            }
            other => other,
        })
    }

    async fn receive(&mut self) -> Option<Notification> {
        match &mut self.0 {
            EventSource::Here(events) => events.next().await.map(Notification::Update),
            EventSource::There(notifications) => match notifications.recv().await {
                Ok(notification) => Some(notification),
                Err(broadcast::error::RecvError::Lagged(missed)) => {
                    Some(Notification::Update(Update::Lagged { missed }))
                }
                Err(broadcast::error::RecvError::Closed) => None,
            },
            EventSource::Nowhere => None,
        }
    }
}
