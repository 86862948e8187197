//! The loop of a chat in lines or in JSON: reads lines and shows events until it is time to leave.
//!
//! The loop never waits for a single thing only. While the reader of stdout is slow, it takes in neither lines nor
//! events; the library then drops the oldest events, and reports that.

mod finish;
mod receipts;

use std::borrow::Cow;
use std::collections::{BTreeSet, VecDeque};
use std::convert::Infallible;
use std::time::Duration;

use distchat_node::{Event, MAX_BODY, RoomName};
use futures::FutureExt;
use futures::future::BoxFuture;
use futures::stream::{FuturesOrdered, StreamExt};
use tokio::time::{Interval, MissedTickBehavior};

use crate::client::clock;
use crate::client::execute;
use crate::client::execute::{Context, Outcome};
use crate::client::printer::Printer;
use crate::client::report::Report;
use crate::client::rpc::{Client, Events, Problem, Told};
use crate::client::session::{self, Options};
use crate::client::slash;
use crate::client::slash::{Command, Typed};
use crate::process::exit::Failure;
use crate::process::input::{Input, Stdin};
use crate::process::output::Closed;
use crate::process::signals::Signals;

/// How many messages may be on their way to the disk. The library stores them in the order in which they were first
/// polled.
const IN_FLIGHT: usize = 256;
/// How many lines may wait for an earlier one.
const WAITING: usize = 256;
/// How many events are formatted before anything else gets its turn.
const BATCH: usize = 256;

/// A running chat.
pub(crate) struct Session {
    node: Client,
    events: Events,
    stdin: Stdin,
    printer: Printer,
    signals: Signals,
    /// The room that typed lines go to.
    current: Option<RoomName>,
    /// The nick chosen since the start.
    nick: Option<String>,
    options: Options,
    /// Whether to go on after the end of the input.
    stay: bool,
    /// How many lines were read, to say which one was wrong.
    lines: u64,
    waiting: VecDeque<(u64, Typed)>,
    in_flight: FuturesOrdered<BoxFuture<'static, (u64, Result<(), Problem>)>>,
    running: Option<BoxFuture<'static, Outcome>>,
    /// The input has ended, or the user wants to leave.
    ended: bool,
    /// Completes when it is time to leave.
    leaving: Option<BoxFuture<'static, ()>>,
    /// Rooms that have synced, and whose missing messages are still to be counted.
    synced: BTreeSet<RoomName>,
    missing: Option<BoxFuture<'static, Option<Report>>>,
    /// Requests receipts. Only for programs, which are told who has the messages written here.
    receipts: Option<BoxFuture<'static, Infallible>>,
    ticks: Interval,
}

/// Why the loop has ended.
enum Stop {
    /// Everything is done.
    Done,
    /// A signal has asked the program to end, so it hurries.
    Asked,
    /// Nothing can be written any more.
    Closed(Closed),
    /// It makes no sense to continue.
    Failed(String),
    /// The library has stopped by itself.
    NodeGone,
}

/// Something that happened.
enum Step {
    Signal,
    Sent(Result<(), Closed>),
    Event(Option<Told>),
    Stored(u64, Result<(), Problem>),
    Ran(Outcome),
    Input(Option<Input>),
    Missing(Option<Report>),
    Tick,
    TimeToGo,
}

/// Waits for the future, or for ever if there is none. Removes it when it is done.
async fn maybe<T>(future: &mut Option<BoxFuture<'static, T>>) -> T {
    match future {
        Some(running) => {
            let result = running.await;
            *future = None;
            result
        }
        None => std::future::pending().await,
    }
}

impl Session {
    /// Creates a chat that has not begun.
    pub(crate) async fn new(
        node: Client,
        stdin: Stdin,
        printer: Printer,
        signals: Signals,
        options: Options,
        stay: bool,
    ) -> Self {
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self {
            events: node.events().await,
            receipts: (!printer.is_text()).then(|| receipts::watch(node.clone()).boxed()),
            node,
            stdin,
            printer,
            signals,
            current: None,
            nick: None,
            options,
            stay,
            lines: 0,
            waiting: VecDeque::new(),
            in_flight: FuturesOrdered::new(),
            running: None,
            ended: false,
            leaving: None,
            synced: BTreeSet::new(),
            missing: None,
            ticks,
        }
    }

    /// Opens the rooms, chats, and leaves.
    pub(crate) async fn run(mut self) -> Result<(), Failure> {
        self.printer.say(&Report::Ready {
            author: self.node.author(),
            peer_id: self.node.peer_id(),
            name: self.node.profile().to_owned(),
            listen: self.node.listeners(),
        });
        if let Some(text) = self.options.attached.take() {
            self.printer.say(&Report::Notice(text));
        }
        for warning in self.node.warnings() {
            self.printer.say(&Report::Error { code: "profile".into(), message: warning });
        }
        self.running =
            Some(Box::pin(session::open(self.node.clone(), self.options.rooms.clone(), self.options.nick.clone())));
        let stop = loop {
            self.take_lines();
            self.leave_if_done();
            let step = self.wait().await;
            if let Some(stop) = self.see_to(step) {
                break stop;
            }
        };
        self.finish(stop).await
    }

    /// Processes waiting lines. A command has to wait until all messages before it are on disk.
    fn take_lines(&mut self) {
        while self.running.is_none() && !self.printer.stdout.is_pending() {
            match self.waiting.pop_front() {
                Some((number, Typed::Text(text))) if self.in_flight.len() < IN_FLIGHT => self.broadcast(number, text),
                Some((_, Typed::Nothing)) => {}
                Some((_, Typed::Wrong(complaint))) => self.printer.say(&complaint.into()),
                Some((_, Typed::Command(command))) if self.in_flight.is_empty() => self.execute(command),
                Some(later) => return self.waiting.push_front(later),
                None => return,
            }
        }
    }

    fn broadcast(&mut self, number: u64, text: String) {
        if text.len() > MAX_BODY {
            return self.printer.say(&self.too_long(number, text.len()).into());
        }
        let Some(room) = self.current.as_ref().and_then(|name| self.node.room(name)) else {
            return self.printer.say(&execute::no_room().into());
        };
        let storing = async move { (number, room.broadcast(&text).await.map(drop)) };
        // This is exempt from tokio's cooperative budget: with the budget used up, the first poll could return before
        // the room has seen the message, and the next line would overtake it.
        self.in_flight.push_back(Box::pin(tokio::task::unconstrained(storing)));
    }

    fn too_long(&self, number: u64, length: usize) -> Problem {
        let reason = format!("it has {length} bytes, and the limit is {MAX_BODY}: send it in parts");
        self.not_sent(number, "too-long".into(), &reason)
    }

    fn not_sent(&self, number: u64, code: Cow<'static, str>, reason: &str) -> Problem {
        Problem { code, message: format!("line {number} was not sent: {reason}") }
    }

    fn execute(&mut self, command: Command) {
        let context = Context { node: self.node.clone(), current: self.current.clone(), nick: self.nick.clone() };
        self.running = Some(Box::pin(execute::execute(context, command)));
    }

    /// Starts to leave once there is nothing more to do.
    fn leave_if_done(&mut self) {
        let idle = self.waiting.is_empty() && self.in_flight.is_empty() && self.running.is_none();
        if self.ended && idle && self.leaving.is_none() && !self.stay {
            let delivered = session::delivered(self.node.clone());
            let linger = self.options.linger;
            self.leaving = Some(Box::pin(async move {
                // Either way, the messages are on disk, and are sent when this profile runs again.
                let _ = tokio::time::timeout(linger, delivered).await;
            }));
        }
    }

    async fn wait(&mut self) -> Step {
        let ticking = self.printer.needs_tick() || !self.synced.is_empty();
        let pending = self.printer.stdout.is_pending();
        tokio::select! {
            () = self.signals.recv() => Step::Signal,
            sent = self.printer.stdout.send(), if pending => Step::Sent(sent),
            event = self.events.next(), if !pending => Step::Event(event),
            Some((number, result)) = self.in_flight.next(), if !self.in_flight.is_empty() => Step::Stored(number, result),
            outcome = maybe(&mut self.running) => Step::Ran(outcome),
            input = self.stdin.next(), if self.waiting.len() < WAITING => Step::Input(input),
            report = maybe(&mut self.missing) => Step::Missing(report),
            never = maybe(&mut self.receipts) => match never {},
            _ = self.ticks.tick(), if ticking && !pending => Step::Tick,
            () = maybe(&mut self.leaving) => Step::TimeToGo,
        }
    }

    fn see_to(&mut self, step: Step) -> Option<Stop> {
        match step {
            Step::Signal => return Some(Stop::Asked),
            Step::Sent(Ok(())) | Step::Missing(None) => {}
            Step::Sent(Err(closed)) => return Some(Stop::Closed(closed)),
            Step::Event(None) => return Some(Stop::NodeGone),
            Step::Event(Some(event)) => self.see_to_events(event),
            Step::Stored(number, result) => self.see_to_stored(number, result),
            Step::Ran(outcome) => return self.see_to_outcome(outcome),
            Step::Input(input) => self.see_to_inputs(input),
            Step::Missing(Some(report)) => self.printer.say(&report),
            Step::Tick => {
                self.printer.tick(clock::now_millis());
                self.look_for_missing();
            }
            Step::TimeToGo => return Some(Stop::Done),
        }
        None
    }

    fn see_to_events(&mut self, first: Told) {
        self.say_event(first);
        for _ in 1..BATCH {
            match self.events.next().now_or_never() {
                Some(Some(event)) => self.say_event(event),
                // The next call returns the end again.
                Some(None) | None => break,
            }
        }
    }

    fn say_event(&mut self, told: Told) {
        let event = match told {
            Told::Event(event) => event,
            Told::Gone => return self.printer.say(&Report::Gone),
            Told::Back => return self.printer.say(&Report::Back),
        };
        if let Event::Synced { room, .. } = &event
            && self.printer.is_text()
        {
            self.synced.insert(room.clone());
        }
        self.printer.say(&Report::Event(event));
    }

    fn see_to_stored(&mut self, number: u64, result: Result<(), Problem>) {
        let mut next = Some((number, result));
        while let Some((number, result)) = next {
            if let Err(error) = result {
                self.printer.say(&self.not_sent(number, error.code, &error.message).into());
            }
            next = self.in_flight.next().now_or_never().flatten();
        }
    }

    /// Counts what is still missing after a sync, for people only: one room at a time, and at most once a second.
    fn look_for_missing(&mut self) {
        if self.missing.is_none()
            && let Some(name) = self.synced.pop_first()
            && let Some(room) = self.node.room(&name)
        {
            self.missing = Some(Box::pin(async move {
                let info = room.fingerprint().await.ok()?;
                Some(Report::Missing { room: name, missing: info.missing })
            }));
        }
    }

    fn see_to_outcome(&mut self, outcome: Outcome) -> Option<Stop> {
        // Show the events that led to the outcome first.
        if let Some(Some(event)) = self.events.next().now_or_never() {
            self.see_to_events(event);
        }
        for report in &outcome.reports {
            self.printer.say(report);
        }
        self.current = outcome.current;
        self.nick = outcome.nick.or(self.nick.take());
        if outcome.quit {
            self.stay = false;
            self.waiting.clear();
            self.ended = true;
        }
        outcome.failure.map(Stop::Failed)
    }

    fn see_to_inputs(&mut self, first: Option<Input>) {
        let mut next = Some(first);
        while let Some(input) = next {
            match input {
                Some(input) => self.see_to_input(input),
                None => self.ended = true,
            }
            let more = self.waiting.len() < WAITING;
            next = if more { self.stdin.next().now_or_never() } else { None };
        }
    }

    fn see_to_input(&mut self, input: Input) {
        match input {
            // After a request to leave, input is ignored.
            Input::Line(_) | Input::TooLong(_) if self.ended => {}
            Input::Line(line) => {
                self.lines += 1;
                self.waiting.push_back((self.lines, slash::read(line)));
            }
            Input::TooLong(length) => {
                self.lines += 1;
                self.waiting.push_back((self.lines, Typed::Wrong(self.too_long(self.lines, length))));
            }
            Input::Replaced => {
                let message = "the input is not valid UTF-8: invalid bytes were replaced by \u{fffd}".to_owned();
                self.printer.say(&Report::Error { code: "not-utf8".into(), message });
            }
            Input::Broken(message) => {
                self.printer.say(&Report::Error { code: "input".into(), message });
                self.ended = true;
            }
        }
    }
}
