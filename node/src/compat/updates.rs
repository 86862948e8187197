//! A node's updates, with messages in place of lines.

use std::sync::Arc;

use crate::{
    model::{
        event::{Event, Message},
        line::Change,
        update::{Subscription, Update},
    },
    node::Node,
};

/// # Released shorthands
///
/// New programs use [`Node::subscribe`].
impl Node {
    /// Like [`Node::subscribe`], but a new line comes as [`Event::Message`], and there is no [`Update::Line`].
    pub fn updates(&self) -> Updates {
        Updates { updates: self.hub().listen(), pending_shared: None }
    }

    /// Like [`Node::updates`], but only those that are events.
    pub fn events(&self) -> Events {
        Events(self.updates())
    }
}

/// A node's updates from the moment [`Node::updates`] was called.
#[derive(Debug)]
pub struct Updates {
    updates: Subscription<Update>,
    /// A file's line gives two updates. The second one, [`Update::Shared`], waits here for the next call.
    pending_shared: Option<Update>,
}

impl Updates {
    /// Returns the next update, or `None` once the node has shut down, however often it is called. Cancel safe.
    pub async fn next(&mut self) -> Option<Update> {
        if let Some(shared) = self.pending_shared.take() {
            return Some(shared);
        }
        loop {
            match self.updates.next().await? {
                Update::Line { room, change: Change::Added(line) } => {
                    let shared = |file| Update::Shared { room: room.clone(), file: Box::new(file) };
                    self.pending_shared = line.body.file().map(|status| shared(status.file.clone()));
                    let message = Arc::new(Message::from(&*line));
                    return Some(Update::Event(Event::Message { room, message }));
                }
                Update::Line { .. } | Update::Presence { .. } | Update::Thread { .. } => {}
                update => return Some(update),
            }
        }
    }
}

/// A node's events from the moment [`Node::events`] was called.
#[derive(Debug)]
pub struct Events(Updates);

impl Events {
    /// Returns the next event, or `None` once the node has shut down, however often it is called.
    pub async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.0.next().await?.into_event() {
                return Some(event);
            }
        }
    }
}
