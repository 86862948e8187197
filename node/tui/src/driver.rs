//! The loop that connects the chat, its terminal and the library.

use std::time::Duration;

use crossterm::event::Event;
use distchat_client::base::clock;
use distchat_client::base::memory::{Memory, MemoryWriter};
use distchat_client::base::room_kind::{RelayUse, RoomKind};
use distchat_client::base::system::signals::Signals;
use distchat_client::execute::outbox::{Finished, Outbox};
use distchat_client::execute::session;
use distchat_client::features::files::deposit::AwaitedDeposits;
use distchat_client::features::nearby;
use distchat_client::features::notify::desktop::{Desktop, Notify};
use distchat_client::features::private::via::mailbox;
use distchat_client::model::policy::Policy;
use distchat_client::model::view::View;
use distchat_client::rpc::{Client, Events, Notification};
use distchat_node::Key;
use futures::future::{BoxFuture, OptionFuture};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior};

use super::TuiOptions;
use super::app::done::EffectResult;
use super::app::{App, Effect, IoRequest, draw};
use super::effects;
use super::log::LogFile;
use super::parting;
use super::terminal::keyboard::{Keyboard, TerminalInput};
use super::terminal::screen::Screen;
use super::theme::{Theme, ThemeChoice};

/// How long events are handled before anything else gets its turn. If more come than the chat can handle, the library
/// reports them as missed, and the window is loaded again.
const BATCH_TIME: Duration = Duration::from_millis(3);
/// How long events accumulate before they are handled. While a long history arrives, there is always another event. If
/// the chat woke up for each, the scheduler would treat it like any other busy program, and it would have to wait for
/// the processor at each key.
const GATHER_TIME: Duration = Duration::from_millis(8);
/// The number of rooms up to which all are updated for each frame, and how often all are updated if there are more.
const FEW_ROOMS: usize = 256;
const ROOMS_INTERVAL: Duration = Duration::from_secs(1);
/// How long after a frame the next one is drawn, if the user has not pressed a key.
const FRAME_INTERVAL: Duration = Duration::from_millis(33);
/// How often the chat's memory is written to disk.
const REMEMBER_INTERVAL: Duration = Duration::from_secs(20);
/// How long keys wait while a private room is being entered. The keys are meant for that room, but Ctrl-C must
/// work if the node hangs.
const TYPE_AHEAD_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the terminal may take to accept the last frame, and the node the last reading positions.
const SAVE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the node may take to carry out what was typed, and then to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// The outbox returns a post's number with its result. The chat has no use for it.
const UNNUMBERED: u64 = 0;

const NOT_UTF8: &str = "this terminal does not use UTF-8, so what you typed or pasted was left out; set it to UTF-8";

#[derive(PartialEq, Eq)]
enum Flow {
    Continue,
    Quit,
}

/// Where the lines of the log come from, and where they go.
pub(super) struct Logs {
    pub(super) lines: Option<mpsc::Receiver<String>>,
    /// A profile in memory has no file, and the lines become notices.
    pub(super) file: Option<LogFile>,
}

/// The chat and everything around it.
pub(super) struct Chat {
    node: Client,
    events: Events,
    view: View,
    app: App,
    screen: Screen,
    keys: Keyboard,
    signals: Signals,
    logs: Logs,
    /// The drafts and the input history, as last written to disk. See [`crate::remembered`].
    saved_memory: Memory,
    memory_writer: MemoryWriter,
    options: TuiOptions,
    desktop: Desktop,
    outbox: Outbox,
    /// The effects that are under way.
    pending: FuturesUnordered<BoxFuture<'static, Option<EffectResult>>>,
    /// After the user has asked to quit, the wait until another node has their messages.
    lingering: Option<BoxFuture<'static, ()>>,
    /// While this is set, the screen shows only these lines, without the layout. Any key ends that.
    lines_to_copy: Option<Vec<String>>,
    /// When the chat's memory is written to disk again.
    remember_due: Instant,
    /// When the last key came while no private room was being entered. [`TYPE_AHEAD_TIMEOUT`] counts from here.
    last_key_at: Instant,
    /// When [`Self::look_for_others`] may ask the node again.
    nearby_due: Instant,
    /// For how long the node has had no peer.
    solitude: nearby::Solitude,
    /// When the next batch of events is handled. See [`GATHER_TIME`].
    events_due: Instant,
    /// `None` while the screen needs no new frame.
    frame_due: Option<Instant>,
    drawn_at: Instant,
    /// When all rooms were last updated.
    rooms_updated_at: Instant,
}

impl Chat {
    /// Creates a chat that has not begun.
    pub(super) async fn new(
        node: Client,
        app: App,
        screen: Screen,
        keys: Keyboard,
        signals: Signals,
        logs: Logs,
        options: TuiOptions,
    ) -> Self {
        let now = Instant::now();
        let mut outbox = Outbox::new(node.clone(), Policy::CHAT);
        outbox.opens_rooms = true;
        outbox.transfers.download_dir.clone_from(&options.session.download_dir);
        Self {
            events: node.events().await,
            view: View::new(node.clone()),
            memory_writer: MemoryWriter::new(app.remembered.memory().clone()),
            saved_memory: app.remembered.memory().clone(),
            outbox,
            node,
            app,
            screen,
            keys,
            signals,
            logs,
            options,
            desktop: Desktop::default(),
            pending: FuturesUnordered::new(),
            lingering: None,
            lines_to_copy: None,
            remember_due: now + REMEMBER_INTERVAL,
            last_key_at: now,
            nearby_due: now,
            solitude: nearby::Solitude::begin(),
            events_due: now,
            frame_due: Some(now),
            drawn_at: now,
            rooms_updated_at: now,
        }
    }

    /// Opens the rooms, chats, and leaves.
    pub(super) async fn run(mut self) -> std::io::Result<()> {
        for warning in self.node.warnings() {
            self.app.error_notice(&warning);
        }
        if let Some(state) = self.answer(IoRequest::LoadState).await {
            self.app.done(state);
        }
        if let Some(notice) = self.options.session.resume_new_room(&self.node, &self.app.node.state).await {
            self.app.notice(&notice);
        }
        let private_start = self.options.session.private_start(&self.node).await.unwrap_or_else(|problem| {
            self.app.error_notice(&problem.message);
            Some(session::PrivateStart::default())
        });
        if let Some(notice) = private_start.as_ref().and_then(|start| start.notice.as_ref()) {
            self.app.notice(notice);
        }
        // The room on the screen is shown before the others are opened: there may be thousands.
        let first = self.app.begin(&self.options.session, private_start.as_ref()).into_iter().collect();
        let nick = self.options.session.nick.clone();
        let is_person = true;
        let opening = session::begin(self.node.clone(), first, nick, is_person);
        self.outbox.begin(opening.map(effects::without_switch_or_failure));
        let result = self.chat().await;
        self.finish().await;
        result
    }

    async fn chat(&mut self) -> std::io::Result<()> {
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        if self.options.theme == ThemeChoice::Auto {
            self.screen.ask_for_background()?;
        }
        loop {
            let flow = self.step(&mut ticks).await?;
            if flow == Flow::Quit {
                return Ok(());
            }
        }
    }

    /// Waits until something happens, and handles it.
    async fn step(&mut self, ticks: &mut tokio::time::Interval) -> std::io::Result<Flow> {
        let frame = self.frame_due.map(async |due| {
            // A frame that is already due must not wait for the timer: for that, a worker of the runtime has to look at
            // the clock, and it may have a lot to do.
            if due > Instant::now() {
                tokio::time::sleep_until(due).await;
            }
            self.screen.ready().await;
        });
        let event = async {
            tokio::time::sleep_until(self.events_due).await;
            self.events.next().await
        };
        let log = self.logs.lines.as_mut().map(mpsc::Receiver::recv);
        let takes_keys = !self.app.room_switch.is_pending() || self.last_key_at.elapsed() >= TYPE_AHEAD_TIMEOUT;
        // Whatever happens is drawn with the next regular frame, unless its arm sets another time.
        let mut next_frame = Some(self.drawn_at + FRAME_INTERVAL);
        tokio::select! {
            biased;
            () = self.signals.recv() => return Ok(Flow::Quit),
            key = self.keys.next(), if takes_keys => {
                let Some(key) = key else { return Ok(Flow::Quit) };
                self.input(key?).await?;
                next_frame = Some(Instant::now());
            }
            Some(()) = OptionFuture::from(frame) => {
                self.draw()?;
                // `FRAME_INTERVAL` counts from the end of drawing, so that slow frames leave time for events.
                self.drawn_at = Instant::now();
                next_frame = None;
            }
            Some(finished) = self.outbox.next() => self.handle_result(effect_result(finished)),
            Some(done) = self.pending.next(), if !self.pending.is_empty() => self.handle_result(done),
            event = event => match event {
                Some(first) => self.handle_events(first),
                None => return Ok(Flow::Quit),
            },
            change = self.view.changed() => self.app.done(EffectResult::View(change)),
            _ = ticks.tick() => self.tick(),
            Some(Some(line)) = OptionFuture::from(log) => match &mut self.logs.file {
                Some(log) => log.write(&line),
                None => self.app.error_notice(line.trim()),
            },
            Some(()) = OptionFuture::from(self.lingering.as_mut()) => return Ok(Flow::Quit),
        }
        self.app.request_what_is_due();
        self.view.show(self.app.rooms.current_name());
        if self.lines_to_copy.is_none() {
            self.frame_due = self.frame_due.into_iter().chain(next_frame).min();
        }
        self.perform()
    }

    fn tick(&mut self) {
        if self.outbox.is_empty() {
            self.app.may_be_sharing = false;
        }
        self.app.tick();
        self.view.poll();
        if self.remember_due <= Instant::now()
            && let Some(writing) = self.write_memory()
        {
            self.pending.push(writing);
        }
        self.look_for_others();
    }

    /// While the user is alone in the current room, finds out where the peers are and whether the relays work.
    fn look_for_others(&mut self) {
        // This comes before any return, because `Solitude` must also see the times at which the node has peers.
        let is_alone_for_long = self.solitude.is_long(&self.node);
        let has_peers = self.app.node.peers > 0;
        let Some(room) = self.app.room_mut() else { return };
        let lacks_relay = room.relays.as_ref().is_some_and(|relays| !relays.iter().any(mailbox::is_connected));
        room.suggests_doctor = is_alone_for_long && lacks_relay;
        if self.nearby_due > Instant::now() || !room.is_alone() {
            return;
        }

        let mut requests = Vec::new();
        // Without peers, the answer is empty, and clears the rooms that were suggested before.
        if has_peers || !room.nearby.is_empty() {
            requests.push(IoRequest::Nearby(room.name.clone()));
        }
        // In a public room, the chat stops asking once it knows that the node has no relays.
        let can_get_relay = matches!(RoomKind::of(&room.name).relay(), RelayUse::Own | RelayUse::Team);
        let may_have_relay = can_get_relay || room.relays.as_ref().is_none_or(|relays| !relays.is_empty());
        if may_have_relay {
            requests.push(IoRequest::Relays(room.name.clone()));
        }
        for request in requests {
            self.nearby_due = Instant::now() + nearby::INTERVAL;
            self.app.request(request);
        }
    }

    fn handle_events(&mut self, first: Notification) {
        let begun = Instant::now();
        self.refresh_node_facts();
        self.handle_event(first);
        // Tokio's cooperative budget would end the batch much too early. If the events end here, the next step notices.
        while let Some(Some(event)) = tokio::task::unconstrained(self.events.next()).now_or_never() {
            self.handle_event(event);
            if begun.elapsed() >= BATCH_TIME {
                break;
            }
        }
        self.events_due = Instant::now() + GATHER_TIME;
    }

    fn refresh_node_facts(&mut self) {
        self.app.node.is_offline = self.node.is_offline();
        self.app.node.is_tracing = self.node.is_tracing();
    }

    fn handle_event(&mut self, notification: Notification) {
        self.view.follow(&notification);
        match notification {
            Notification::Update(update) => self.app.update(update),
            Notification::Gone => {
                self.app.hints.second_window = None;
                self.app.error_notice("the other distchat on this computer has stopped; reconnecting")
            }
            Notification::Back => {
                let rooms = self.app.rooms.iter().filter(|room| !room.is_leaving);
                self.app.request(IoRequest::OpenAgain(rooms.map(|room| room.name.clone()).collect()));
            }
        }
    }

    fn answer(&self, request: IoRequest) -> BoxFuture<'static, Option<EffectResult>> {
        effects::answer(self.node.clone(), self.app.rooms.current_name().cloned(), request).boxed()
    }

    fn draw(&mut self) -> std::io::Result<()> {
        self.frame_due = None;
        if let Some(lines) = &self.lines_to_copy {
            return self.screen.show_for_copying(lines);
        }
        self.refresh_status();
        self.screen.show_count(self.app.waiting_count())?;
        self.screen.draw(|frame| draw::draw(frame, &mut self.app))
    }

    /// Updates the state of rooms and peers. If there are very many rooms, only the current one is updated for each
    /// frame.
    fn refresh_status(&mut self) {
        self.refresh_node_facts();
        let now = clock::now_millis();
        if self.app.rooms.len() <= FEW_ROOMS || self.rooms_updated_at.elapsed() >= ROOMS_INTERVAL {
            self.rooms_updated_at = Instant::now();
            return self.app.set_status(self.node.rooms(), self.node.peers().len(), now);
        }
        let current = self.app.rooms.current_name().and_then(|name| self.node.room_info(name));
        self.app.update_rooms(current.into_iter().collect(), now);
    }

    fn handle_result(&mut self, done: Option<EffectResult>) {
        let Some(done) = done else { return };
        if let EffectResult::Ran { .. } | EffectResult::Erased(_) = done {
            // The current room or the input history may have changed. The next tick saves them, for a chat that starts soon.
            self.remember_due = Instant::now();
        }
        if let EffectResult::Ran { outcome, .. } = &done {
            self.view.refresh();
            if !self.outbox.has_command() {
                self.app.last_command_done(outcome);
            }
        }
        self.app.done(done);
    }

    async fn input(&mut self, input: TerminalInput) -> std::io::Result<()> {
        match input {
            TerminalInput::Event(event) => return self.terminal_event(event),
            TerminalInput::Resized => return self.resized(),
            TerminalInput::Stop => self.screen.stop_process().await?,
            TerminalInput::Continued => {
                self.screen.take_again().await?;
                return self.resized();
            }
            TerminalInput::Background(choice) if self.options.theme == ThemeChoice::Auto => {
                self.app.theme = Theme::new(choice)
            }
            TerminalInput::Background(_) => {}
            TerminalInput::NotUtf8 => self.app.error_notice(NOT_UTF8),
        }
        Ok(())
    }

    fn terminal_event(&mut self, event: Event) -> std::io::Result<()> {
        if !self.app.room_switch.is_pending() {
            self.last_key_at = Instant::now();
        }
        if self.lines_to_copy.is_some() && matches!(event, Event::Key(_)) {
            self.lines_to_copy = None;
            return self.screen.resume();
        }
        match event {
            Event::Key(key) => self.app.watch_typing(|app| app.key(key)),
            Event::Mouse(mouse) => self.app.mouse(mouse),
            Event::Paste(text) => self.app.watch_typing(|app| app.paste(&text)),
            Event::FocusGained => self.app.gain_focus(),
            Event::FocusLost => self.app.lose_focus(),
            Event::Resize(..) => return self.resized(),
        }
        Ok(())
    }

    /// The next frame finds out the terminal's size. Even if it is the same as before, the terminal may have lost content in
    /// between.
    fn resized(&mut self) -> std::io::Result<()> {
        self.screen.redraw();
        let was_copying = self.lines_to_copy.take().is_some();
        if was_copying { self.screen.resume() } else { Ok(()) }
    }

    /// Carries out the effects that the chat wants.
    fn perform(&mut self) -> std::io::Result<Flow> {
        for effect in std::mem::take(&mut self.app.effects) {
            match effect {
                Effect::Request(request) => self.pending.push(self.answer(request)),
                Effect::Count(room) => self.view.count(room),
                Effect::Post { room, post } if self.outbox.is_full() => {
                    let why = "earlier messages are still being written to disk; try again soon".to_owned();
                    self.app.done(EffectResult::NotPosted { room, post, why });
                }
                Effect::Post { room, post } => self.outbox.post(UNNUMBERED, room, post),
                Effect::Command(command) => self.outbox.command(self.app.rooms.current_name().cloned(), command),
                Effect::WillNotify(key) => {
                    // If this chat only rings a bell, another program should still notify on the desktop.
                    if matches!(self.options.notify, Notify::Desktop) {
                        self.pending.push(self.answer(IoRequest::Notified(key)));
                    }
                }
                Effect::Notify { key, title, text } => self.notify(key, title, text)?,
                Effect::FindErased => self.look_for_erased_lines(),
                Effect::Redraw => self.screen.redraw(),
                Effect::ShowForCopying(lines) => {
                    self.lines_to_copy = Some(lines);
                    self.frame_due = Some(Instant::now());
                }
                Effect::QuitNow => return Ok(Flow::Quit),
                // A user who asks a second time does not want to wait.
                Effect::Quit if self.app.is_quitting => return Ok(Flow::Quit),
                Effect::Quit => {
                    self.app.is_quitting = true;
                    self.outbox.transfers.leave();
                    if !self.outbox.transfers.is_empty() {
                        self.app.notice("a file is still being shared or saved; Ctrl-C leaves at once");
                    }
                }
            }
        }
        if self.app.is_quitting && self.lingering.is_none() && self.outbox.is_empty() {
            let awaited =
                if self.options.session.linger_is_given { AwaitedDeposits::None } else { AwaitedDeposits::All };
            self.lingering = Some(self.outbox.linger(self.options.session.linger, awaited));
            self.pending.push(parting::explain_wait(self.node.clone()).boxed());
        }
        Ok(Flow::Continue)
    }

    fn notify(&mut self, key: Key, title: String, text: String) -> std::io::Result<()> {
        match self.options.notify {
            Notify::Off => {}
            Notify::Bell => self.screen.ring()?,
            Notify::Desktop => {
                // The node is told at once: the desktop may be slow, and a daemon would then notify, too.
                self.pending.push(self.answer(IoRequest::Notified(key)));
                let shown = self.desktop.clone().show(title, text);
                self.pending.push(shown.map(|shown| shown.err().map(EffectResult::Failed)).boxed());
            }
        }
        Ok(())
    }

    fn look_for_erased_lines(&mut self) {
        let Some(directory) = self.node.directory().map(ToOwned::to_owned) else { return };
        let writer = self.memory_writer.clone();
        let erased = tokio::task::spawn_blocking(move || writer.erased(&directory));
        self.pending.push(erased.map(|lines| lines.ok().map(EffectResult::Erased)).boxed());
    }

    /// Carries out what was typed, stops the node, and restores the terminal.
    async fn finish(mut self) {
        self.app.notice("closing");
        let _ = tokio::time::timeout(SAVE_TIMEOUT, self.screen.ready()).await;
        // This fails only if the terminal is gone. It is restored all the same.
        let _ = self.draw();
        // If this takes too long, the node must still be stopped.
        let _ = tokio::time::timeout(STOP_TIMEOUT, self.drain_outbox()).await;
        let warnings = parting::warnings(&self.node).await;
        let positions = self.app.unsaved_positions().into_iter().map(|change| self.node.change_state(change));
        // Positions are only a convenience, and the node may hang.
        let saving = tokio::time::timeout(SAVE_TIMEOUT, futures::future::join_all(positions));
        tokio::select! {
            () = saving.then(|_| self.node.shutdown()) => {}
            () = self.signals.recv() => {}
            () = tokio::time::sleep(STOP_TIMEOUT) => {}
        }
        if let Some(writing) = self.write_memory() {
            writing.await;
        }
        if let Some(log) = &mut self.logs.file {
            while let Some(line) = self.logs.lines.as_mut().and_then(|lines| lines.try_recv().ok()) {
                log.write(&line);
            }
            log.finish().await;
        }
        self.screen.close().await;
        parting::warn(warnings).await;
    }

    /// Carries out what was typed before the user left. Its room may not even be open yet. A message that cannot be sent
    /// goes back into the input, which is remembered for the next time.
    async fn drain_outbox(&mut self) {
        self.outbox.transfers.abandon();
        while !self.outbox.is_empty() {
            tokio::select! {
                Some(finished) = self.outbox.next() => self.handle_result(effect_result(finished)),
                Some(done) = self.pending.next() => self.handle_result(done),
                () = self.signals.recv() => return,
            }
            // A queued command may have begun another transfer.
            self.outbox.transfers.abandon();
        }
    }

    /// Writes the chat's memory to disk if it has changed.
    fn write_memory(&mut self) -> Option<BoxFuture<'static, Option<EffectResult>>> {
        let directory = self.node.directory()?.to_owned();
        let memory = self.app.updated_memory();
        let last_write_failed = self.memory_writer.is_behind();
        if *memory == self.saved_memory && !last_write_failed {
            return None;
        }
        self.remember_due = Instant::now() + REMEMBER_INTERVAL;
        let memory = memory.clone();
        self.saved_memory.clone_from(&memory);
        let writer = self.memory_writer.clone();
        let written = tokio::task::spawn_blocking(move || writer.write(&memory, &directory));
        Some(written.map(|written| written.ok()?.err().map(EffectResult::Failed)).boxed())
    }
}

/// Returns what the chat must know of a post or command. A stored post comes back as an event.
fn effect_result(finished: Finished) -> Option<EffectResult> {
    match finished {
        Finished::Post { room, post, result, .. } => {
            result.err().map(|why| EffectResult::NotPosted { room, post, why: why.message })
        }
        Finished::Mentions(notices) if notices.is_empty() => None,
        Finished::Mentions(notices) => Some(EffectResult::MissedMentions(notices)),
        Finished::Transfer(reports) => Some(EffectResult::Transfer(reports)),
        Finished::Command { from, outcome } => Some(EffectResult::Ran { from, outcome: *outcome }),
    }
}
