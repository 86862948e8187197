//! The events of the node, whichever process runs it, and notices that the node has gone or is back.

use distchat_node::{Change, Event, Node, Subscription, Update};
use tokio::sync::{broadcast, watch};

use super::client::Behind;

/// An update, or a notice about the node.
#[derive(Clone, Debug)]
pub(crate) enum Notification {
    Update(Update),
    /// The node of another process has ended.
    Gone,
    /// There is a node again. What happened in between can be read from the rooms.
    Back,
}

/// How to subscribe to a node in this process. One in another process sends everything.
pub(super) type Subscribe = fn(&Node) -> Subscription<Update>;

/// The node's events from the moment at which this was created.
#[derive(Debug)]
pub(crate) struct Events {
    behind: watch::Receiver<Behind>,
    subscribe: Subscribe,
    source: Source,
}

#[derive(Debug)]
enum Source {
    Here(Subscription<Update>),
    There(broadcast::Receiver<Notification>),
    /// The last source has ended. The next one comes with the next node.
    Ended,
    /// There is no node, and there will be none.
    Nowhere,
}

impl Events {
    pub(super) fn of(mut behind: watch::Receiver<Behind>, subscribe: Subscribe) -> Self {
        let source = Source::of(&mut behind, subscribe);
        Self { behind, subscribe, source }
    }

    /// Returns the next event, or `None` once there is no node any more. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<Notification> {
        Some(match self.receive().await? {
            // To a front end, the number of replies is one more part of a line.
            Notification::Update(Update::Thread { room, root }) => {
                Notification::Update(Update::Line { room, change: Change::Changed(root.into()) })
            }
            other => other,
        })
    }

    async fn receive(&mut self) -> Option<Notification> {
        loop {
            match &mut self.source {
                Source::Here(events) => return events.next().await.map(Notification::Update),
                Source::There(happens) => match happens.recv().await {
                    Ok(notification) => return Some(notification),
                    Err(broadcast::error::RecvError::Lagged(missed)) => {
                        return Some(Notification::Update(Event::Lagged { missed }.into()));
                    }
                    Err(broadcast::error::RecvError::Closed) => self.source = Source::Ended,
                },
                Source::Ended => {
                    if self.behind.changed().await.is_err() {
                        self.source = Source::Nowhere;
                        continue;
                    }
                    self.source = Source::of(&mut self.behind, self.subscribe);
                    if !matches!(self.source, Source::Nowhere) {
                        return Some(Notification::Back);
                    }
                }
                Source::Nowhere => return None,
            }
        }
    }
}

impl Source {
    fn of(behind: &mut watch::Receiver<Behind>, subscribe: Subscribe) -> Self {
        match &*behind.borrow_and_update() {
            Behind::Here(session) | Behind::Coming(session, _) => Self::Here(subscribe(&session.node)),
            Behind::There(remote) => Self::There(remote.happens.subscribe()),
            Behind::Nowhere(_) => Self::Nowhere,
        }
    }
}
