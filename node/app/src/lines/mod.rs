//! The loop of a chat in lines or in JSON: reads lines and shows events until it is time to leave.
//!
//! The loop never waits for a single thing only. While the reader of stdout is slow, it takes in neither lines nor
//! events; the library then drops the oldest events, and reports that.

mod finish;
mod requests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::command::Command;
use distchat_client::execute::Outcome;
use distchat_client::exit::Failure;
use distchat_client::outbox::{Finished, Outbox};
use distchat_client::policy::{Asking, Policy, WaitPolicy};
use distchat_client::printer::Printer;
use distchat_client::private::report::PrivateReport;
use distchat_client::question::{Question, switch, typed};
use distchat_client::report::Report;
use distchat_client::rpc::{Client, Events, Notification, Problem};
use distchat_client::session::{self, SessionOptions};
use distchat_client::slash;
use distchat_client::stdio::input::{Stdin, StdinEvent};
use distchat_client::stdio::output::OutputClosed;
use distchat_client::system::signals::Signals;
use distchat_client::{clock, nearby, profile};
use distchat_node::{AuthorId, Change, Contact, Event, MAX_BODY, Post, ProfileState, RoomName, Update};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::{Interval, MissedTickBehavior};
use tokio_util::task::AbortOnDropHandle;

use self::requests::LineRequests;

/// How many events are formatted before anything else gets its turn.
const EVENT_BATCH: usize = 256;
/// How often the rooms are asked for receipts. Each time, they request them from their peers for longer than this.
const RECEIPTS_INTERVAL: Duration = Duration::from_secs(5);

/// A running chat.
pub(crate) struct Session {
    node: Client,
    events: Events,
    stdin: Stdin,
    printer: Printer,
    signals: Signals,
    /// The room that typed lines go to.
    current: Option<RoomName>,
    /// Whether a person types the input. A person's doubtful line is refused, while a script only gets a warning.
    is_typed: bool,
    /// Whether the running command is meant to enter a private room.
    is_entering: bool,
    /// Whether entering has failed. The lines that follow were meant for that room, and must not go to the current one.
    has_failed_to_enter: bool,
    /// The rooms that others have moved on from, with what is said about a line for them.
    moved: BTreeMap<RoomName, String>,
    /// Whether updates pass [`Self::requests`].
    holds_requests: bool,
    requests: LineRequests,
    /// The profile's state, for its mutes and nick. `None` for a script, which gets all messages.
    state: Option<ProfileState>,
    options: SessionOptions,
    /// Whether to go on after the end of the input.
    stay: bool,
    /// How many lines were read, to say which one was wrong.
    lines: u64,
    outbox: Outbox,
    /// The exit code of the first message that could not be sent.
    unsent_exit_code: Option<u8>,
    /// The input has ended, or the user wants to leave.
    ended: bool,
    /// Completes when it is time to leave.
    leaving: Option<BoxFuture<'static, ()>>,
    /// Rooms that have synced, and whose missing messages are still to be counted.
    synced: BTreeSet<RoomName>,
    missing: Option<BoxFuture<'static, Option<Report>>>,
    /// Waits until the current room is empty while peers are in another.
    hint: Option<BoxFuture<'static, Option<Report>>>,
    /// Waits until a person has been without any peer for long.
    solitude: Option<BoxFuture<'static, Option<&'static str>>>,
    /// Requests receipts. Only for programs, which are told who has the messages written here.
    receipts: Option<BoxFuture<'static, Infallible>>,
    ticks: Interval,
}

/// Why the loop has ended.
enum StopReason {
    /// Everything is done.
    Done,
    /// A signal has asked the program to end, so it hurries.
    Asked,
    /// Nothing can be written any more.
    Closed(OutputClosed),
    /// It makes no sense to continue.
    Failed(String),
}

/// Waits for the future, or for ever if there is none. Removes it when it is done.
async fn await_if_some<T>(future: &mut Option<BoxFuture<'static, T>>) -> T {
    let Some(running) = future else { return std::future::pending().await };
    let result = running.await;
    *future = None;
    result
}

/// Makes the rooms request receipts from their peers, until this is dropped. The receipts arrive as events.
async fn request_receipts(node: Client) -> Infallible {
    // From the main thread, each room's answer would wake two threads.
    let requesting = AbortOnDropHandle::<Infallible>::new(tokio::spawn(async move {
        loop {
            session::is_delivered(&node, node.rooms()).await;
            tokio::time::sleep(RECEIPTS_INTERVAL).await;
        }
    }));
    let Err(ended) = requesting.await;
    match ended.try_into_panic() {
        Ok(panic) => std::panic::resume_unwind(panic),
        // The runtime is shutting down.
        Err(_) => std::future::pending().await,
    }
}

/// Returns the room and the author of a line that an update shows.
fn author_of(update: &Update) -> Option<(&RoomName, AuthorId)> {
    match update {
        Update::Line { room, change: Change::Added(line) } => Some((room, line.author)),
        Update::Revised { room, revision } => Some((room, revision.author)),
        Update::Shared { room, file } => Some((room, file.author)),
        _ => None,
    }
}

/// Returns the room of an update that is of no interest once the user has closed that room.
fn room_of_chatter(update: &Update) -> Option<&RoomName> {
    match update {
        Update::Line { change: Change::Added(line), .. } if line.concern.is_some() => None,
        Update::Line { room, .. } | Update::Revised { room, .. } | Update::Shared { room, .. } => Some(room),
        Update::Event(event) => event.room(),
        _ => None,
    }
}

/// Says where the others are, unless somebody comes into this room first.
async fn hint(node: Client, room: RoomName) -> Option<Report> {
    loop {
        tokio::time::sleep(nearby::INTERVAL).await;
        if node.room_info(&room)?.peers > 0 {
            return None;
        }
        if let Some(text) = nearby::kept_out(&node, &room).await {
            return Some(Report::Notice(text));
        }
        if let Some(others) = nearby::describe(&nearby::rooms(&node, &room).await) {
            return Some(Report::Notice(format!("you are alone in {room}, and {others}: /join ROOM goes there")));
        }
    }
}

impl Session {
    /// Creates a chat that has not begun.
    pub(crate) async fn new(
        node: Client,
        stdin: Stdin,
        printer: Printer,
        signals: Signals,
        options: SessionOptions,
        stay: bool,
    ) -> Self {
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let is_typed = std::io::stdin().is_terminal();
        let asking = if is_typed { Asking::InLines } else { Asking::Never };
        let policy = Policy { asking, waiting: WaitPolicy::Briefly, reader: printer.reader() };
        let mut outbox = Outbox::new(node.clone(), policy);
        outbox.transfers.is_typed = is_typed;
        outbox.transfers.download_dir.clone_from(&options.download_dir);
        let requests = LineRequests::new(&node, &options.rooms).await;
        let is_person = is_typed && printer.is_text();
        Self {
            is_typed,
            is_entering: false,
            has_failed_to_enter: false,
            moved: BTreeMap::new(),
            holds_requests: !options.requests && !is_person,
            requests,
            state: None,
            events: node.events().await,
            receipts: if printer.is_text() { None } else { Some(request_receipts(node.clone()).boxed()) },
            outbox,
            node,
            stdin,
            printer,
            signals,
            current: None,
            options,
            stay,
            lines: 0,
            unsent_exit_code: None,
            hint: None,
            solitude: None,
            ended: false,
            leaving: None,
            synced: BTreeSet::new(),
            missing: None,
            ticks,
        }
    }

    /// Opens the rooms, chats, and leaves.
    pub(crate) async fn run(mut self) -> Result<(), Failure> {
        self.begin().await;
        let stop = loop {
            self.leave_if_done();
            if let Some(stop) = self.step().await {
                break stop;
            }
        };
        self.finish(stop).await
    }

    /// Shows the first notices, and starts to open the rooms.
    async fn begin(&mut self) {
        self.printer.say(&Report::Ready {
            author: self.node.author(),
            peer_id: self.node.peer_id(),
            name: self.node.profile().to_owned(),
            listen: self.node.listeners(),
        });
        let is_person = self.is_typed && self.printer.is_text();
        let second_window = if is_person { self.options.second_window.take() } else { None };
        let is_second_window = second_window.is_some();
        if let Some(text) = second_window.or(self.options.attached.take()) {
            self.printer.say(&Report::Notice(text));
        }
        for warning in self.node.warnings() {
            self.printer.say(&Report::Error { code: "profile".into(), message: warning });
        }
        if is_person && !is_second_window {
            self.solitude = Some(nearby::Solitude::begin().wait(self.node.clone()).boxed());
        }
        if is_person {
            match self.node.profile_state().await {
                Ok(state) => self.state = Some(state),
                Err(problem) => self.printer.say(&problem.into()),
            }
        }
        // A script's own node has the nick for this run only.
        let sets_nick = is_person || self.node.attached_to().is_some();
        let nick = if sets_nick { self.options.nick.take() } else { None };
        self.outbox.begin(session::begin(self.node.clone(), self.options.rooms.clone(), nick, is_person));
    }

    /// Whether to read more input. After a command, it may be meant for another room.
    fn takes_input(&self) -> bool {
        !self.outbox.is_full() && !self.outbox.has_command() && !self.printer.stdout.is_pending()
    }

    fn take_line(&mut self, line: String) {
        let read = slash::read(line.clone()).command();
        let room = self.current.clone();
        let command = read.as_ref().ok().and_then(Option::as_ref);
        let input = if self.is_typed { switch::LineOrigin::Lines } else { switch::LineOrigin::Script };
        let is_attempt = switch::is_attempt(&line, room.as_ref(), input);
        if self.is_typed
            && let Some(question) = typed::check(&line, command, room.as_ref())
        {
            self.has_failed_to_enter |= is_attempt;
            return self.hold_back(&question);
        }

        if let Some(command) = command
            && let Some(room) = &room
        {
            if self.has_failed_to_enter && command.acts_here() {
                let reason = format!("it is meant for a room that did not open; `/join {room}` continues in this one");
                return self.report_unsent(self.lines, "room-not-open".into(), &reason);
            }
            if command.is_for_readers()
                && let Some(warning) = self.moved.get(room).cloned()
            {
                if self.is_typed {
                    return self.report_unsent(self.lines, "held-back".into(), &warning);
                }
                self.moved.remove(room);
                self.printer.say(&Report::Notice(warning));
            }
            if let Some(text) = typed::warning(&line, command, room) {
                self.printer.say(&Report::Notice(text));
            }
        }

        match (read, room) {
            (Ok(None), _) => {}
            (Err(complaint), _) => {
                self.has_failed_to_enter |= is_attempt;
                self.printer.say(&complaint.into());
            }
            (Ok(Some(Command::Post(Post::Text { text }))), room) => match room {
                _ if text.len() > MAX_BODY => self.report_too_long(text.len()),
                Some(room) if self.node.room(&room).is_some() => self.outbox.post(self.lines, room, Post::text(text)),
                _ => self.drop_message(Problem::no_room()),
            },
            (Ok(Some(command)), room) => {
                self.is_entering = is_attempt;
                self.outbox.command(room, command);
            }
        }
    }

    /// Refuses a line that would need a confirmation. The next line cannot be the answer: it may have been typed already.
    fn hold_back(&mut self, question: &Question) {
        self.report_unsent(self.lines, "held-back".into(), &question.text.replace('\n', " "));
    }

    /// Reports a message that was not sent, now and in the exit code.
    fn drop_message(&mut self, problem: Problem) {
        self.unsent_exit_code.get_or_insert(Failure::from(problem.clone()).code);
        self.printer.say(&problem.into());
    }

    fn report_too_long(&mut self, length: usize) {
        let reason = format!("it has {length} bytes, and the limit is {MAX_BODY}: send it in parts");
        self.report_unsent(self.lines, "too-long".into(), &reason);
    }

    fn report_unsent(&mut self, number: u64, code: Cow<'static, str>, reason: &str) {
        self.drop_message(Problem { code, message: format!("line {number} was not sent: {reason}") });
    }

    /// Starts to leave once there is nothing more to do.
    fn leave_if_done(&mut self) {
        if !self.ended || self.stay {
            return;
        }
        self.outbox.transfers.leave();
        if self.outbox.is_empty() && self.leaving.is_none() {
            self.leaving = Some(self.outbox.linger(self.options.linger));
        }
    }

    /// Waits until something happens, and handles it. Returns why to stop, if it is time.
    async fn step(&mut self) -> Option<StopReason> {
        let ticking = self.printer.needs_tick() || !self.synced.is_empty() || self.requests.is_holding();
        let pending = self.printer.stdout.is_pending();
        let takes_input = self.takes_input();
        // A hint is about peers. If another process runs the node, its peers can change without an event.
        let may_hint = self.hint.is_some() && (self.node.attached_to().is_some() || !self.node.peers().is_empty());
        tokio::select! {
            () = self.signals.recv() => return Some(StopReason::Asked),
            sent = self.printer.stdout.send(), if pending => return sent.err().map(StopReason::Closed),
            event = self.events.next(), if !pending && !self.requests.is_full() => match event {
                Some(first) => self.handle_events(first),
                None => return Some(StopReason::Failed("distchat has stopped unexpectedly".to_owned())),
            },
            contacts = await_if_some(&mut self.requests.contacts) => self.release(&contacts),
            Some(finished) = self.outbox.next() => return self.handle_finished(finished),
            input = self.stdin.next(), if takes_input => self.handle_inputs(input),
            report = await_if_some(&mut self.missing) => self.say_if_any(report),
            report = await_if_some(&mut self.hint), if may_hint => self.say_if_any(report),
            text = await_if_some(&mut self.solitude) => self.say_if_any(text.map(|text| Report::Notice(text.into()))),
            never = await_if_some(&mut self.receipts) => match never {},
            _ = self.ticks.tick(), if ticking && !pending => {
                self.requests.ask(&self.node);
                self.printer.tick(clock::now_millis());
                self.count_missing();
            }
            () = await_if_some(&mut self.leaving) => return Some(StopReason::Done),
        }
        None
    }

    fn say_if_any(&mut self, report: Option<Report>) {
        if let Some(report) = report {
            self.printer.say(&report);
        }
    }

    fn handle_events(&mut self, first: Notification) {
        self.say_event(first);
        for _ in 1..EVENT_BATCH {
            // If the events end here, the next step notices.
            let Some(Some(event)) = self.events.next().now_or_never() else { break };
            self.say_event(event);
        }
    }

    fn say_event(&mut self, notification: Notification) {
        match notification {
            Notification::Update(update) => self.admit(update),
            Notification::Gone => self.printer.say(&Report::Gone),
            Notification::Back => self.printer.say(&Report::Back),
        }
    }

    /// Shows an update, unless it is held back.
    fn admit(&mut self, update: Update) {
        let admitted = if self.holds_requests { self.requests.admit(&self.node, update) } else { Some(update) };
        if let Some(update) = admitted {
            self.say_update(update);
        }
    }

    fn release(&mut self, contacts: &[Contact]) {
        for update in self.requests.release(contacts) {
            self.say_update(update);
        }
    }

    fn say_update(&mut self, update: Update) {
        if let Some(state) = &mut self.state {
            if let Update::State(change) = &update {
                state.apply(change);
            }
            let is_muted = author_of(&update).is_some_and(|(room, author)| state.is_muted(room, author));
            let other_room = room_of_chatter(&update).filter(|room| Some(*room) != self.current.as_ref());
            let is_closed = other_room.is_some_and(|room| state.is_closed(room));
            if is_muted || is_closed {
                return;
            }
        }
        if let Update::Event(Event::Synced { room, .. }) = &update
            && self.printer.is_text()
        {
            self.synced.insert(room.clone());
        }
        if let Some(report) = Report::of(update) {
            self.say(&report);
        }
    }

    /// Shows a report, and notes which rooms others have moved on from.
    fn say(&mut self, report: &Report) {
        match report {
            Report::Private(private @ PrivateReport::MovedOn(moved)) => {
                let (_, warning) = private.text("/");
                if let Some(warning) = warning {
                    self.moved.insert(moved.room.clone(), warning);
                }
            }
            Report::Private(PrivateReport::Replaced { room, .. } | PrivateReport::Dismissed(room)) => {
                self.moved.remove(room);
            }
            _ => {}
        }
        self.printer.say(report);
    }

    fn handle_finished(&mut self, mut finished: Finished) -> Option<StopReason> {
        loop {
            match finished {
                Finished::Command { outcome, .. } => return self.handle_outcome(outcome),
                Finished::Transfer(reports) => {
                    for report in reports {
                        match report {
                            Report::Error { code, message } => self.drop_message(Problem { code, message }),
                            report => self.printer.say(&report),
                        }
                    }
                }
                Finished::Post { result: Ok(_), .. } => {}
                Finished::Post { number, result: Err(error), .. } => {
                    self.report_unsent(number, error.code, &error.message);
                }
            }
            let Some(Some(next)) = self.outbox.next().now_or_never() else { return None };
            finished = next;
        }
    }

    /// Counts what is still missing after a sync, for people only: one room at a time, and at most once a second.
    fn count_missing(&mut self) {
        if self.missing.is_some() {
            return;
        }
        let Some(name) = self.synced.pop_first() else { return };
        if let Some(room) = self.node.room(&name) {
            self.missing = Some(Box::pin(async move {
                let info = room.fingerprint().await.ok()?;
                Some(Report::Missing { room: name, missing: info.missing })
            }));
        }
    }

    fn handle_outcome(&mut self, outcome: Outcome) -> Option<StopReason> {
        for room in outcome.entered.iter().chain(&outcome.written_to) {
            self.requests.want(room);
        }
        self.release(&[]);
        self.requests.ask(&self.node);
        // Show the events that led to the outcome first.
        if let Some(Some(event)) = self.events.next().now_or_never() {
            self.handle_events(event);
        }
        let was_entering = std::mem::take(&mut self.is_entering);
        for report in &outcome.reports {
            match report {
                Report::Question(question) => self.hold_back(question),
                report => self.say(report),
            }
            self.has_failed_to_enter |= was_entering && matches!(report, Report::Error { .. });
        }
        if outcome.entered.is_some() {
            self.has_failed_to_enter = false;
        }
        if let Some(problem) = outcome.unsent {
            self.unsent_exit_code.get_or_insert(Failure::from(problem).code);
        }

        let has_switched = self.current != outcome.current;
        if has_switched && self.printer.is_text() {
            self.hint = outcome.current.clone().map(|room| hint(self.node.clone(), room).boxed());
        }
        if has_switched && let Some(room) = &outcome.current {
            self.announce_name(room);
        }
        self.current = outcome.current;
        if outcome.quit {
            self.stay = false;
            self.ended = true;
        }
        outcome.failure.map(StopReason::Failed)
    }

    /// Tells a person who has no name in a room how they will appear.
    fn announce_name(&mut self, room: &RoomName) {
        let has_no_name = self.state.as_ref().is_some_and(|state| state.nick.is_none());
        if has_no_name && profile::may_lack_name(&self.node, room) {
            let notice = profile::name_notice(profile::login_name().as_deref(), self.node.author());
            self.printer.say(&Report::Notice(notice));
        }
    }

    fn handle_inputs(&mut self, first: Option<StdinEvent>) {
        self.handle_input(first);
        while self.takes_input() && !self.ended {
            let Some(next) = self.stdin.next().now_or_never() else { break };
            self.handle_input(next);
        }
    }

    fn handle_input(&mut self, input: Option<StdinEvent>) {
        match input {
            None => self.ended = true,
            // After a request to leave, input is ignored.
            Some(StdinEvent::Line(_) | StdinEvent::TooLong(_)) if self.ended => {}
            Some(StdinEvent::Line(line)) => {
                self.lines += 1;
                self.take_line(line);
            }
            Some(StdinEvent::TooLong(length)) => {
                self.lines += 1;
                self.report_too_long(length);
            }
            Some(StdinEvent::Endless(limit)) => {
                let reason = format!("it has more than {limit} bytes, so the rest of the input is not read");
                self.report_unsent(self.lines + 1, "too-long".into(), &reason);
                self.ended = true;
            }
            Some(StdinEvent::Replaced) => {
                let message = "the input is not valid UTF-8: invalid bytes were replaced by \u{fffd}".to_owned();
                self.printer.say(&Report::Error { code: "not-utf8".into(), message });
            }
            Some(StdinEvent::Broken(message)) => {
                self.printer.say(&Report::Error { code: "input".into(), message });
                self.ended = true;
            }
        }
    }
}
