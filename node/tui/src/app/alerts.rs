//! Shows the node's alerts: as a row below the transcript, and once as a question. Notifies a user who is not looking.
//!
//! A notification may wait twice. It is *deferred* while another device may still report its line as read, and *throttled* if
//! its author has just caused several.

use std::collections::VecDeque;
use std::sync::Arc;

use distchat_client::base::escape::{visible, visible_start};
use distchat_client::base::names::with_bot;
use distchat_client::features::notify::desktop::PLACEHOLDER_BODY;
use distchat_client::features::notify::throttle::{Source, Throttle, Turn};
use distchat_client::model::question::Question;
use distchat_client::model::question::alert::{self, Alert};
use distchat_node::{AuthorId, Key, Line, RoomName};

use super::{App, Effect, IoRequest};
use crate::transcript::names::with_digits;

/// A line that is this old when it arrives may have been read on another device, so its notification is deferred.
const OLD_MS: u64 = 5_000;
/// How long a deferred notification waits for the other device's reading position.
const DEFERRAL_MS: u64 = 5_000;
/// How many notifications can be deferred. The oldest is dropped first.
const MAX_DEFERRED: usize = 64;
/// How many notifications can wait for the throttle.
const MAX_THROTTLED: usize = 256;
/// How many characters of a message a notification shows.
pub(super) const NOTIFICATION_CHARS: usize = 200;

#[derive(Debug, Default)]
pub(crate) struct Alerts {
    present: Vec<Alert>,
    /// The new alerts about which the user was asked, by title and room.
    asked: Vec<(&'static str, Option<RoomName>)>,
    pub(super) throttle: Throttle,
    /// Whether the own room is open, through which linked devices exchange reading positions.
    pub(super) may_have_other_devices: bool,
    deferred: VecDeque<DeferredNotification>,
    throttled: Vec<ThrottledNotification>,
}

/// A notification that waits, because its author has just caused several.
#[derive(Debug)]
struct ThrottledNotification {
    key: Key,
    /// `None` for an invitation.
    line: Option<(RoomName, Arc<Line>)>,
}

/// A line of which the user is notified later, unless they have read it by then.
#[derive(Debug)]
struct DeferredNotification {
    due_ms: u64,
    room: RoomName,
    line: Arc<Line>,
}

impl Alerts {
    pub(super) fn before_posts_in(&self, room: &RoomName) -> Option<&Alert> {
        self.present.iter().find(|alert| alert.precedes_posts_in(room))
    }

    /// Returns the rows for a room.
    pub(super) fn rows(&self, room: Option<&RoomName>) -> Vec<String> {
        let here = self.present.iter().filter(|alert| alert.room.is_none() || alert.room.as_ref() == room);
        here.map(|alert| visible(&format!("{}: {}", alert.summary, alert.hint)).into_owned()).collect()
    }
}

/// Whether a question is about an alert that has gone.
fn is_obsolete(question: &Question, alerts: &[Alert]) -> bool {
    if question.title == alert::RELAY {
        // A proposed relay may replace another under the same title and room, so the whole question is compared.
        return alerts.iter().all(|alert| alert.question() != *question);
    }
    // Any other question stays until the user answers it.
    let ends_with_its_alert = [alert::HOME, alert::HELD, alert::LINK].contains(&question.title);
    ends_with_its_alert && !alerts.iter().any(|alert| alert.title == question.title && alert.room == question.room)
}

impl App {
    pub(super) fn notify_of_invitation(&mut self, author: AuthorId, key: Key, title: String, text: String) {
        let source = Source { author, is_bot: false, room: None };
        self.notify_in_turn(source, title, text, ThrottledNotification { key, line: None });
    }

    /// Notifies the user at once, or later if this author has just caused several notifications.
    fn notify_in_turn(&mut self, source: Source, title: String, text: String, notification: ThrottledNotification) {
        if self.alerts.throttled.len() >= MAX_THROTTLED {
            tracing::warn!("too many notifications wait, so one is left out: see the inbox");
            return;
        }
        let key = notification.key;
        self.alerts.throttle.enqueue(source, key, title);
        if let Turn::Show { title, .. } = self.alerts.throttle.poll(key, self.now) {
            self.effects.push(Effect::Notify { key, title, text });
        } else {
            self.effects.push(Effect::WillNotify(key));
            self.alerts.throttled.push(notification);
            // The new notification supersedes a waiting one from the same source, which this call drops.
            self.notify_of_throttled();
        }
    }

    fn notify_of_throttled(&mut self) {
        for notification in std::mem::take(&mut self.alerts.throttled) {
            match self.alerts.throttle.poll(notification.key, self.now) {
                Turn::Show { title, keys } => {
                    let is_any_news = keys.into_iter().any(|key| match &notification.line {
                        Some((room, newest)) => self.is_still_unread(room, key, newest),
                        None => !self.inbox.is_answered(key),
                    });
                    if is_any_news {
                        // The text is not shown, because the message may have been edited or deleted meanwhile.
                        let text = PLACEHOLDER_BODY.to_owned();
                        self.effects.push(Effect::Notify { key: notification.key, title, text });
                    }
                }
                Turn::Wait => self.alerts.throttled.push(notification),
                Turn::Superseded => {}
            }
        }
    }

    /// Notifies the user of a line that is for them.
    pub(super) fn notify_of(&mut self, room: &RoomName, line: Arc<Line>) {
        let may_be_read_elsewhere = self.alerts.may_have_other_devices && line.key.time.millis() + OLD_MS <= self.now;
        if !may_be_read_elsewhere {
            return self.notify_of_now(room, line);
        }
        self.effects.push(Effect::WillNotify(line.key));
        let deferred = &mut self.alerts.deferred;
        if deferred.len() >= MAX_DEFERRED {
            deferred.pop_front();
        }
        deferred.push_back(DeferredNotification { due_ms: self.now + DEFERRAL_MS, room: room.clone(), line });
    }

    /// Shows the deferred and the throttled notifications whose time has come.
    pub(super) fn show_due_notifications(&mut self) {
        let now = self.now;
        while let Some(due) = self.alerts.deferred.pop_front_if(|deferred| deferred.due_ms <= now) {
            if self.is_still_unread(&due.room, due.line.key, &due.line) {
                self.notify_of_now(&due.room, due.line);
            }
        }
        self.notify_of_throttled();
    }

    /// The inbox decides if it has the line. Otherwise the room's reading position does, and a closed room counts as unread.
    /// Of the lines that share a notification, only the `newest` is kept whole.
    fn is_still_unread(&mut self, name: &RoomName, key: Key, newest: &Line) -> bool {
        let is_unread_in_room = self.rooms.named_mut(name).is_some_and(|room| {
            let is_late_and_unread = newest.delay.is_some() && room.unread > 0;
            room.read.is_none_or(|read| read < key) || is_late_and_unread
        });
        let thread = newest.thread.filter(|_| key == newest.key);
        self.inbox.is_unread(key, thread).unwrap_or(is_unread_in_room || self.node.state.is_closed(name))
    }

    fn notify_of_now(&mut self, name: &RoomName, line: Arc<Line>) {
        let place = visible(self.node.teams.shown(name)).into_owned();
        let title = match self.rooms.named_mut(name) {
            Some(room) => format!("{} in {place}", room.names.called(&line)),
            // A room that was left stays off the list in spite of a mention.
            None if self.node.state.is_closed(name) => {
                format!("{} in {place}", with_bot(&line, with_digits(line.author, &line.nick)))
            }
            None => return,
        };
        let text = visible_start(&line.display_text(), NOTIFICATION_CHARS);
        let source = Source { author: line.author, is_bot: line.bot.is_some(), room: Some(name.clone()) };
        let key = line.key;
        self.notify_in_turn(source, title, text, ThrottledNotification { key, line: Some((name.clone(), line)) });
    }

    pub(super) fn set_alerts(&mut self, alerts: Vec<Alert>) {
        let before = std::mem::replace(&mut self.alerts.present, alerts.clone());
        self.questions.retain(|open| !is_obsolete(&open.question, &alerts));

        // A proposed relay is asked about at once, whichever room is on the screen.
        let (proposals, alerts): (Vec<_>, Vec<_>) = alerts.into_iter().partition(|alert| alert.title == alert::RELAY);
        for proposal in proposals.iter().filter(|proposal| !before.contains(proposal)) {
            // The answers name their room, which need not be listed.
            self.ask(None, proposal.question());
        }
        self.ask_about_new_alerts(&alerts);
    }

    /// Asks once about each new alert, when its room is on the screen. So a peer who is held back from several rooms does
    /// not cause several questions at once.
    fn ask_about_new_alerts(&mut self, alerts: &[Alert]) {
        // `asked` is built anew, so that an alert which has gone and comes back is asked about again.
        let asked_before = std::mem::take(&mut self.alerts.asked);
        for alert in alerts.iter().filter(|alert| alert.is_new) {
            let subject = (alert.title, alert.room.clone());
            let is_on_screen = alert.room.is_none() || alert.room.as_ref() == self.rooms.current_name();
            if asked_before.contains(&subject) {
                self.alerts.asked.push(subject);
            } else if is_on_screen {
                self.alerts.asked.push(subject);
                // A new alert with a room is about peers who wait for approval. The node notes that the user was asked.
                if let Some(room) = &alert.room {
                    self.request(IoRequest::KeepHeld(room.clone()));
                }
                self.ask(alert.room.clone(), alert.question());
            }
        }
    }
}
