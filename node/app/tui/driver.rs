//! The loop that connects the chat, its terminal and the library.

use std::time::Duration;

use futures::FutureExt;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior};

use super::Options;
use super::app::done::Done;
use super::app::draw;
use super::app::{App, Effect};
use super::effects;
use super::log::LogFile;
use super::terminal::keyboard::Keyboard;
use super::terminal::notify::{Desktop, Notify};
use super::terminal::screen::Screen;
use crate::client::memory::{Kept, Memory};
use crate::client::outbox::{Finished, Outbox};
use crate::client::rpc::{Client, Events, Notification};
use crate::client::session;
use crate::client::{clock, nearby};
use crate::process::signals::Signals;

/// How long events are handled before anything else gets its turn. If more come than the chat can handle, the library
/// reports them as missed, and the window is loaded again.
const BATCH: Duration = Duration::from_millis(3);
/// How long events accumulate before they are handled. While a long history arrives, there is always another event. If
/// the chat woke up for each, the scheduler would treat it like any other busy program, and it would have to wait for
/// the processor at each key.
const GATHER: Duration = Duration::from_millis(8);
/// The number of rooms up to which all are updated for each frame, and how often all are updated if there are more.
const FEW_ROOMS: usize = 256;
const LOOK: Duration = Duration::from_secs(1);
/// How long after a frame the next one is drawn, if the user has not pressed a key.
const FRAME: Duration = Duration::from_millis(33);
/// How often the chat's memory is written to disk.
const REMEMBER: Duration = Duration::from_secs(20);
/// How long keys wait while a private room is being entered. They are meant for it, but Ctrl-C must work if the node hangs.
const TYPE_AHEAD: Duration = Duration::from_secs(2);
/// How long the node may take to accept the last reading positions.
const SAVING: Duration = Duration::from_secs(1);
/// How long the node may take to carry out what was typed, and then to stop.
const STOPPING: Duration = Duration::from_secs(10);

/// The chat and everything around it.
pub(super) struct Chat {
    node: Client,
    events: Events,
    app: App,
    screen: Screen,
    keys: Keyboard,
    signals: Signals,
    logs: Option<mpsc::Receiver<String>>,
    /// Where the lines of the log go. A profile in memory has no file, and the lines become notices.
    log: Option<LogFile>,
    /// What was last written to disk.
    memory: Memory,
    kept: Kept,
    notify: Notify,
    desktop: Desktop,
    outbox: Outbox,
    doing: FuturesUnordered<BoxFuture<'static, Option<Done>>>,
    leaving: Option<BoxFuture<'static, ()>>,
    linger: Duration,
    /// The only thing that the screen shows until a key is pressed.
    bare: Option<Vec<String>>,
    /// When the chat's memory is written to disk again.
    remember_due: Instant,
    /// When the last key was handled that did not have to wait.
    typed: Instant,
    nearby_due: Instant,
    events_due: Instant,
    frame_due: Option<Instant>,
    drawn: Instant,
    /// When all rooms were last updated, and how many peers there were.
    looked: Instant,
    peers: usize,
}

/// Something that happened.
enum Step {
    Signal,
    Key(Option<std::io::Result<crossterm::event::Event>>),
    Event(Option<Notification>),
    Done(Option<Done>),
    Log(Option<String>),
    Tick,
    Frame,
    Leave,
}

impl Chat {
    /// Creates a chat that has not begun.
    pub(super) async fn new(
        node: Client,
        app: App,
        (screen, keys): (Screen, Keyboard),
        signals: Signals,
        memory: Memory,
        options: &Options,
    ) -> Self {
        let now = Instant::now();
        Self {
            events: node.events().await,
            outbox: Outbox::new(node.clone())
                .opening_rooms()
                .asking(true)
                .confirming_shares()
                .saving_to(options.session.download_dir.clone()),
            node,
            app,
            screen,
            keys,
            signals,
            logs: None,
            log: None,
            kept: Kept::new(memory.clone()),
            memory,
            notify: options.notify,
            desktop: Desktop::default(),
            doing: FuturesUnordered::new(),
            leaving: None,
            linger: options.session.linger,
            bare: None,
            remember_due: now + REMEMBER,
            typed: now,
            nearby_due: now,
            events_due: now,
            frame_due: Some(now),
            drawn: now,
            looked: now,
            peers: 0,
        }
    }

    /// Sets where the lines of the log come from, and where they go.
    pub(super) fn log(&mut self, lines: Option<mpsc::Receiver<String>>, file: Option<LogFile>) {
        (self.logs, self.log) = (lines, file);
    }

    /// Opens the rooms, chats, and leaves.
    pub(super) async fn run(mut self, options: &Options) -> std::io::Result<()> {
        for warning in self.node.warnings() {
            self.app.notice(&warning, true);
        }
        self.app.done(effects::state(self.node.clone()).await);
        // The room on the screen is shown before the others are opened: there may be thousands.
        let first = self.app.begin(&options.session);
        self.outbox.begin(session::begin(self.node.clone(), first, options.session.nick.clone()).map(effects::listed));
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut result = Ok(());
        loop {
            let step = self.wait(&mut ticks).await;
            match self.see_to(step) {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        self.finish().await;
        result
    }

    async fn wait(&mut self, ticks: &mut tokio::time::Interval) -> Step {
        let frames = self.screen.frames();
        let due = self.frame_due;
        let frame = async {
            match due {
                Some(due) => {
                    // A frame that is already due must not wait for the timer: for that, a worker of the runtime has to
                    // look at the clock, and it may have a lot to do.
                    if due > Instant::now() {
                        tokio::time::sleep_until(due).await;
                    }
                    Screen::ready(&frames).await;
                }
                None => std::future::pending().await,
            }
        };
        let event = async {
            tokio::time::sleep_until(self.events_due).await;
            self.events.next().await
        };
        let log = async {
            match &mut self.logs {
                Some(logs) => logs.recv().await,
                None => std::future::pending().await,
            }
        };
        let leaving = async {
            match &mut self.leaving {
                Some(leaving) => leaving.await,
                None => std::future::pending().await,
            }
        };
        let takes_keys = !self.app.entering || self.typed.elapsed() >= TYPE_AHEAD;
        tokio::select! {
            biased;
            () = self.signals.recv() => Step::Signal,
            key = self.keys.next(), if takes_keys => Step::Key(key),
            () = frame => Step::Frame,
            Some(finished) = self.outbox.next() => Step::Done(done(finished)),
            Some(done) = self.doing.next(), if !self.doing.is_empty() => Step::Done(done),
            event = event => Step::Event(event),
            _ = ticks.tick() => Step::Tick,
            line = log => Step::Log(line),
            () = leaving => Step::Leave,
        }
    }

    /// Handles what happened. Returns whether to go on.
    fn see_to(&mut self, step: Step) -> std::io::Result<bool> {
        let mut urgent = false;
        match step {
            Step::Signal | Step::Leave | Step::Event(None) => return Ok(false),
            Step::Key(None) => return Ok(false),
            Step::Key(Some(event)) => {
                urgent = true;
                if !self.app.entering {
                    self.typed = Instant::now();
                }
                self.input(event?)?;
            }
            Step::Event(Some(event)) => {
                let begun = Instant::now();
                self.on_notification(event);
                loop {
                    // This is exempt from tokio's cooperative budget, which is used up long before. The next call
                    // returns the end again.
                    let next = tokio::task::unconstrained(self.events.next());
                    let Some(Some(event)) = next.now_or_never() else { break };
                    self.on_notification(event);
                    if begun.elapsed() >= BATCH {
                        break;
                    }
                }
                self.events_due = Instant::now() + GATHER;
            }
            Step::Done(done) => done.into_iter().for_each(|done| self.take(done)),
            Step::Log(Some(line)) => match &mut self.log {
                Some(log) => log.write(&line),
                None => self.app.notice(line.trim(), true),
            },
            Step::Log(None) => self.logs = None,
            Step::Tick => {
                self.app.sharing &= !self.outbox.is_empty();
                self.app.tick();
                self.remember_now_and_then();
                self.poll_nearby();
            }
            Step::Frame => {
                self.draw()?;
                self.app.want();
                return self.perform();
            }
        }
        self.app.want();
        if self.bare.is_none() {
            let due = if urgent { Instant::now() } else { self.drawn + FRAME };
            self.frame_due = Some(self.frame_due.map_or(due, |already| already.min(due)));
        }
        self.perform()
    }

    fn on_notification(&mut self, notification: Notification) {
        match notification {
            Notification::Update(update) => self.app.update(update),
            Notification::Gone => self.app.node_gone(),
            Notification::Back => {
                let rooms = self.app.rooms.iter().filter(|room| !room.is_leaving);
                let rooms = rooms.map(|room| room.name.clone()).collect();
                self.doing.push(effects::open_again(self.node.clone(), rooms).map(Some).boxed());
            }
        }
    }

    fn draw(&mut self) -> std::io::Result<()> {
        self.frame_due = None;
        self.drawn = Instant::now();
        if let Some(lines) = &self.bare {
            return self.screen.show_bare(lines);
        }
        self.refresh_status();
        self.screen.draw(|frame| draw::draw(frame, &mut self.app))
    }

    /// Updates the state of rooms and peers. If there are very many rooms, only the current one is updated for each
    /// frame.
    fn refresh_status(&mut self) {
        let now = clock::now_millis();
        if self.app.rooms.len() <= FEW_ROOMS || self.looked.elapsed() >= LOOK {
            self.looked = Instant::now();
            self.peers = self.node.peers().len();
            return self.app.set_status(self.node.rooms(), self.peers, now);
        }
        let current = self.app.current.as_ref().and_then(|name| self.node.room_info(name));
        self.app.set_status(current.into_iter().collect(), self.peers, now);
    }

    fn take(&mut self, done: Done) {
        if let Done::Ran { outcome, .. } = &done {
            // The room may have changed, and another chat of the profile may be started soon.
            self.remember_due = Instant::now();
            if !self.outbox.has_command() {
                self.app.last_command_done(outcome);
            }
        }
        if let Done::Erased(_) = &done {
            self.remember_due = Instant::now();
        }
        self.app.done(done);
    }

    fn input(&mut self, event: crossterm::event::Event) -> std::io::Result<()> {
        use crossterm::event::Event;
        if self.bare.is_some() && matches!(event, Event::Key(_) | Event::Resize(..)) {
            self.bare = None;
            return self.screen.resume();
        }
        match event {
            Event::Key(key) => self.app.key(key),
            Event::Mouse(mouse) => self.app.mouse(mouse),
            Event::Paste(text) => self.app.paste(&text),
            Event::FocusGained => self.app.focus(true),
            Event::FocusLost => self.app.focus(false),
            // The next frame finds out the terminal's size. Even if it is the same as before, the terminal may have
            // lost content in between.
            Event::Resize(..) => self.screen.redraw(),
        }
        Ok(())
    }

    /// Carries out the effects that the chat wants. Returns whether to go on.
    fn perform(&mut self) -> std::io::Result<bool> {
        for effect in std::mem::take(&mut self.app.effects) {
            let node = self.node.clone();
            match effect {
                Effect::Load { room, number, load, horizon } => {
                    self.doing.push(effects::load(node, room, number, load, horizon).map(Some).boxed());
                }
                Effect::Count { room, read } => self.doing.push(effects::count(node, room, read).map(Some).boxed()),
                Effect::LoadState => self.doing.push(effects::state(node).map(Some).boxed()),
                Effect::ChangeState(change) => self.doing.push(effects::change_state(node, change).boxed()),
                Effect::Open(room) => self.doing.push(effects::open(node, room).map(Some).boxed()),
                Effect::Members(room) => {
                    self.doing.extend(room.is_conversation().then(|| effects::contacts(node.clone()).boxed()));
                    self.doing.push(effects::members(node, room).boxed());
                }
                Effect::Unsettled { room, keys } => self.doing.push(effects::unsettled(node, room, keys).boxed()),
                Effect::CompletePath { before, from } => self.doing.push(effects::complete_path(before, from).boxed()),
                Effect::TopicAndFuture { room, horizon } => {
                    self.doing.push(effects::topic_and_future(node, room, horizon).boxed())
                }
                Effect::Post { room, post } if self.outbox.is_full() => {
                    let why = "earlier messages are still being written to disk; try again soon".to_owned();
                    self.app.done(Done::NotPosted { room, post, why });
                }
                Effect::Post { room, post } => self.outbox.post(0, room, post),
                Effect::Command(command) => self.outbox.command(self.app.current.clone(), command),
                Effect::Alerts => self.doing.push(effects::alerts(node, self.app.current.clone()).map(Some).boxed()),
                Effect::KeepHeld(room) => self.doing.push(effects::keep_held(node, room).boxed()),
                Effect::Search(words) => self.doing.push(effects::search(node, words).map(Some).boxed()),
                Effect::Notify { title, text } => match self.notify {
                    Notify::Off => {}
                    Notify::Bell => self.screen.ring()?,
                    Notify::Desktop => {
                        let shown = self.desktop.clone().show(title, text);
                        self.doing.push(shown.map(|shown| shown.err().map(Done::Failed)).boxed());
                    }
                },
                Effect::Erased => {
                    if let Some(directory) = node.directory().map(ToOwned::to_owned) {
                        let kept = self.kept.clone();
                        let erased = tokio::task::spawn_blocking(move || kept.erased(&directory));
                        self.doing.push(erased.map(|lines| lines.ok().map(Done::Erased)).boxed());
                    }
                }
                Effect::Redraw => self.screen.redraw(),
                Effect::Bare(lines) => {
                    self.bare = Some(lines);
                    self.frame_due = Some(Instant::now());
                }
                Effect::LeaveNow => return Ok(false),
                Effect::Leave if self.app.leaving => return Ok(false),
                Effect::Leave => {
                    self.app.leaving = true;
                    self.outbox.transfers.leave();
                    if !self.outbox.transfers.is_empty() {
                        self.app.notice("a file is still being shared or saved; Ctrl-C leaves at once", false);
                    }
                }
            }
        }
        if self.app.leaving && self.leaving.is_none() && self.outbox.is_empty() {
            self.leaving = Some(self.outbox.linger(self.linger));
        }
        Ok(true)
    }

    /// Carries out what was typed, stops the node, and restores the terminal.
    async fn finish(mut self) {
        self.app.notice("closing", false);
        // This fails only if the terminal is gone. It is restored all the same.
        let _ = self.draw();
        // If this takes too long, the node must still be stopped.
        let _ = tokio::time::timeout(STOPPING, self.complete()).await;
        let positions = self.app.unsaved_positions().into_iter().map(|change| self.node.change_state(change));
        // Positions are only a convenience, and the node may hang.
        let saving = tokio::time::timeout(SAVING, futures::future::join_all(positions));
        tokio::select! {
            () = saving.then(|_| self.node.shutdown()) => {}
            () = self.signals.recv() => {}
            () = tokio::time::sleep(STOPPING) => {}
        }
        if let Some(remembering) = self.remember() {
            remembering.await;
        }
        if let Some(log) = &mut self.log {
            while let Some(line) = self.logs.as_mut().and_then(|lines| lines.try_recv().ok()) {
                log.write(&line);
            }
            log.finish().await;
        }
        self.screen.close().await;
    }

    /// Carries out what was typed before the user left. Its room may not even be open yet. A message that cannot be sent
    /// goes back into the input, which is remembered for the next time.
    async fn complete(&mut self) {
        self.outbox.transfers.abandon();
        while !self.outbox.is_empty() {
            let done = tokio::select! {
                Some(finished) = self.outbox.next() => done(finished),
                Some(done) = self.doing.next() => done,
                () = self.signals.recv() => return,
            };
            done.into_iter().for_each(|done| self.take(done));
            self.outbox.transfers.abandon();
        }
    }

    fn poll_nearby(&mut self) {
        if self.nearby_due <= Instant::now()
            && let Some(room) =
                self.app.room().filter(|room| room.is_alone() && (self.peers > 0 || !room.nearby.is_empty()))
        {
            self.nearby_due = Instant::now() + nearby::INTERVAL;
            self.doing.push(effects::nearby(self.node.clone(), room.name.clone()).map(Some).boxed());
        }
    }

    fn remember_now_and_then(&mut self) {
        if self.remember_due <= Instant::now()
            && let Some(remembering) = self.remember()
        {
            self.doing.push(remembering);
        }
    }

    /// Writes the chat's memory to disk if it has changed.
    fn remember(&mut self) -> Option<BoxFuture<'static, Option<Done>>> {
        let directory = self.node.directory()?.to_owned();
        let memory = self.app.memory();
        if *memory == self.memory && !self.kept.is_behind() {
            return None;
        }
        self.remember_due = Instant::now() + REMEMBER;
        let memory = memory.clone();
        self.memory.clone_from(&memory);
        let kept = self.kept.clone();
        let written = tokio::task::spawn_blocking(move || kept.write(&memory, &directory));
        Some(written.map(|written| written.ok()?.err().map(Done::Failed)).boxed())
    }
}

/// Returns what the chat must know of a post or command. A stored post comes back as an event.
fn done(finished: Finished) -> Option<Done> {
    match finished {
        Finished::Post { room, post, result, .. } => {
            result.err().map(|why| Done::NotPosted { room, post, why: why.message })
        }
        Finished::Transfer(reports) => Some(Done::Transfer(reports)),
        Finished::Command { from, outcome } => Some(Done::Ran { from, outcome }),
    }
}
