//! Notifications that need no window: on the [`desktop`], and by the user's own [`command`].
//!
//! Several programs may share a node. Each *claims* a notification there, and only the first delivers it. If the node
//! cannot answer, the program delivers it anyway.

mod command;
pub mod desktop;
mod event;
mod resume;
mod retry;
mod spool;
pub mod throttle;

use std::time::{Duration, Instant};

use distchat_node::Key;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use tokio::sync::{Mutex, Semaphore};

use self::desktop::{PLACEHOLDER_BODY, ShowError};
use self::event::NotifyEvent;
use self::resume::Search;
use self::retry::Retry;
use self::spool::Spool;
use self::throttle::{Throttle, Turn};
use crate::base::clock::now_millis;
use crate::base::system::System;
use crate::features::team::titles::Titles;
use crate::rpc::{Client, Events, Notification};

/// How long an open window has to show a message first.
const OPEN_WINDOW_DELAY: Duration = Duration::from_secs(1);
/// A message older than `OLD_MS` waits this long: another device may yet say that it was read there.
const OTHER_DEVICE_DELAY: Duration = Duration::from_secs(5);
const OLD_MS: u64 = 30_000;
/// How often a notification beyond its sender's limit asks for its turn.
const THROTTLE_INTERVAL: Duration = Duration::from_secs(1);
/// How many notifications may wait, and how many commands run at once.
const MAX_WAITING: usize = 256;
const MAX_RUNNING: usize = 4;
/// How many may wait for the desktop. The other places stay free for the command, which needs no desktop.
const MAX_WAITING_FOR_DESKTOP: usize = MAX_WAITING / 2;

#[derive(Clone, Debug)]
pub struct NotifyOptions {
    pub desktop: bool,
    /// Whether it is worth a warning if there is no desktop. A server has none.
    pub expects_desktop: bool,
    pub command: Option<String>,
    /// Whether the command gets the text.
    pub with_text: bool,
}

struct Notifier {
    node: Client,
    options: NotifyOptions,
    /// Limits how many notifications wait for the desktop.
    desktop_places: Semaphore,
    /// Notifications take turns, so that only one keeps trying a desktop that is not ready.
    desktop_turn: Semaphore,
    throttle: Mutex<Throttle>,
    spool: Spool,
    /// Limits how many commands run at once.
    command_places: Semaphore,
}

/// Notifies while a front end runs.
///
/// The front end must have subscribed to the node's events already: only the first subscriber gets the early warnings.
pub async fn beside<T>(node: Client, options: NotifyOptions, mut front_end: impl Future<Output = T> + Unpin) -> T {
    if !options.desktop && options.command.is_none() {
        return front_end.await;
    }
    if options.desktop
        && let Some(advice) = desktop::advice(System::CURRENT)
    {
        tracing::info!("{advice}");
    }
    let events = node.more_notices().await;
    let notifier = Notifier {
        spool: Spool::new(node.directory()),
        node,
        options,
        desktop_places: Semaphore::new(MAX_WAITING_FOR_DESKTOP),
        desktop_turn: Semaphore::new(1),
        throttle: Mutex::default(),
        command_places: Semaphore::new(MAX_RUNNING),
    };
    tokio::select! {
        result = &mut front_end => result,
        () = Box::pin(notifier.run(events)) => front_end.await,
    }
}

impl Notifier {
    async fn run(&self, events: Events) {
        tokio::join!(Box::pin(self.resume()), Box::pin(self.follow(events)));
    }

    /// Shows the notifications that were still waiting when an earlier run ended.
    async fn resume(&self) {
        if !self.options.desktop {
            return;
        }
        let mut search = Search::new(self.spool.keys().await);
        while let Some(events) = search.more(&self.node).await {
            join_all(events.into_iter().map(|event| self.resume_one(event))).await;
        }
        for key in search.into_missing() {
            tracing::debug!("a notification from before the start is left out: no open room has its message");
            self.spool.remove(key).await;
        }
    }

    async fn resume_one(&self, mut event: NotifyEvent) {
        let Some(_lock) = self.spool.take_over(event.key).await else { return };
        // The answer does not matter: a node that has outlived the earlier run still has that run's claim.
        let _ = self.node.claim_notification(event.key, None).await;
        if self.is_news_after_delay(&event).await {
            self.add_room_title(&mut event).await;
            self.show_or_warn(&event).await;
        }
        self.spool.remove(event.key).await;
    }

    async fn follow(&self, mut events: Events) {
        self.start().await;
        let mut waiting = FuturesUnordered::new();
        loop {
            let notification = tokio::select! {
                Some(()) = waiting.next() => continue,
                notification = events.next() => notification,
            };
            match notification {
                Some(Notification::Update(update)) => match NotifyEvent::of(update) {
                    Some(event) if waiting.len() < MAX_WAITING => waiting.push(self.notify(event)),
                    Some(_) => tracing::warn!("too many notifications wait, so one is left out: see the inbox"),
                    None => {}
                },
                Some(Notification::Back) => self.start().await,
                Some(Notification::Gone) => {}
                None => return,
            }
        }
    }

    /// Asks the node to report notifications. It holds them back until a program does so.
    async fn start(&self) {
        if let Err(problem) = self.node.start_notifications().await
            && self.options.command.is_some()
        {
            tracing::warn!("--notify-command gets no messages: {problem}");
        }
    }

    async fn notify(&self, mut event: NotifyEvent) {
        if self.is_news_after_delay(&event).await {
            self.add_room_title(&mut event).await;
            tokio::join!(self.on_desktop(&event), self.by_command(&event));
        }
    }

    async fn add_room_title(&self, event: &mut NotifyEvent) {
        if event.room.team().is_some()
            && let Some(titles) = Titles::read(&self.node).await
        {
            event.show_room_title(&titles);
        }
    }

    /// Gives an open window, or another device, time to say that the user has read the message.
    async fn is_news_after_delay(&self, event: &NotifyEvent) -> bool {
        let is_old = event.time + OLD_MS < now_millis();
        let delay = if is_old { OTHER_DEVICE_DELAY } else { OPEN_WINDOW_DELAY };
        tokio::time::sleep(delay).await;
        !self.is_obsolete(event, event.key).await
    }

    /// Whether a message from the event's source has been read, deleted or silenced meanwhile, or an invitation answered.
    /// False if the node cannot tell.
    async fn is_obsolete(&self, event: &NotifyEvent, key: Key) -> bool {
        if !event.is_line {
            let pending = self.node.invitations().await;
            return pending.is_ok_and(|pending| !pending.iter().any(|invitation| invitation.key == key));
        }
        let Some(open) = self.node.room(&event.room) else { return false };
        // `is_unread` must come first. In a room that has just opened, it waits until the names are loaded, without which
        // `line.notifies` would miss a mention.
        if open.is_unread(key).await == Ok(false) {
            return true;
        }
        let lines = open.lines(distchat_node::Page::These(vec![key])).await;
        lines.is_ok_and(|lines| !lines.iter().any(|line| line.notifies))
    }

    async fn is_any_news(&self, event: &NotifyEvent, keys: &[Key]) -> bool {
        for key in keys {
            if !self.is_obsolete(event, *key).await {
                return true;
            }
        }
        false
    }

    async fn on_desktop(&self, event: &NotifyEvent) {
        if !self.options.desktop {
            return;
        }
        let is_first = self.node.claim_notification(event.key, None).await.unwrap_or(true);
        if is_first {
            let _lock = self.spool.add(event.key).await;
            self.show_or_warn(event).await;
            self.spool.remove(event.key).await;
        }
    }

    async fn show_or_warn(&self, event: &NotifyEvent) {
        let Ok(_place) = self.desktop_places.try_acquire() else {
            tracing::warn!("too many notifications wait for the desktop, so one is left out: see the inbox");
            return;
        };
        let Err(failure) = Box::pin(self.show_in_turn(event)).await else { return };
        let has_no_desktop_by_design = failure.is_permanent && !self.options.expects_desktop;
        if !has_no_desktop_by_design {
            tracing::warn!("{failure}; giving up on it: see the inbox");
        }
    }

    /// Shows a notification once its sender may notify, unless a later one stands for it by then.
    async fn show_in_turn(&self, event: &NotifyEvent) -> Result<(), ShowError> {
        let excerpt = event.excerpt();
        let mut text = excerpt.as_str();
        self.throttle.lock().await.enqueue(event.source(), event.key, event.title.clone());
        loop {
            let turn = self.throttle.lock().await.poll(event.key, now_millis());
            match turn {
                Turn::Show { title, keys } => return self.show_when_ready(event, &keys, &title, text).await,
                Turn::Wait => tokio::time::sleep(THROTTLE_INTERVAL).await,
                Turn::Superseded => return Ok(()),
            }
            // The message may have been edited or deleted meanwhile.
            text = PLACEHOLDER_BODY;
        }
    }

    /// Tries until the desktop takes the notification, or all of `keys` are obsolete. Returns the last failure if it gives up.
    async fn show_when_ready(
        &self,
        event: &NotifyEvent,
        keys: &[Key],
        title: &str,
        mut text: &str,
    ) -> Result<(), ShowError> {
        let retry = Retry::new(Instant::now());
        let _turn = self.desktop_turn.acquire().await;
        while self.is_any_news(event, keys).await {
            let Err(failure) = desktop::show_once(title, text).await else { break };
            let Some(pause) = retry.pause_after(&failure, Instant::now()) else { return Err(failure) };
            tracing::debug!("{failure}; trying again");
            tokio::time::sleep(pause).await;
            text = PLACEHOLDER_BODY;
        }
        Ok(())
    }

    async fn by_command(&self, event: &NotifyEvent) {
        let Some(line) = &self.options.command else { return };
        let is_first = self.node.claim_notification(event.key, Some(line.clone())).await.unwrap_or(true);
        if is_first {
            let _place = self.command_places.acquire().await;
            if let Err(why) = command::run(line.clone(), event.json(self.options.with_text)).await {
                tracing::warn!("a notification was not delivered: --notify-command {why}");
            }
        }
    }
}
