//! The node's end of the connection to one attached program.
//!
//! To *take up* a request is to start it. Requests are taken up in the order of their arrival, and may finish in any order.

mod ids;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use distchat_node::{Code, HomeGuard, Node, Subscription, Update};
use futures::{FutureExt, SinkExt, StreamExt};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{Instant, MissedTickBehavior};
use tokio_util::codec::{Framed, LinesCodec, LinesCodecError};
use tokio_util::sync::CancellationToken;
use tokio_util::task::{TaskTracker, task_tracker::TaskTrackerToken};

use super::operation::{encode, verb_of};
use super::operations::ClientSession;
use super::operations::Shared;
use super::problem::Problem;
use super::requests::{self, Answered, RunningRequests};
use super::socket::Stream;
use super::unaccepted;
use super::wire::{FromNode, FrontEnd, GIVE_WAY, Hello, LEVEL, MAX_ANSWER, MAX_REQUEST, NodeSummary, VERSION};
use crate::base::start_options::StartOptions;

/// How many unanswered requests a program may have.
const MAX_IN_FLIGHT: usize = 256;
/// How often to check whether the state has changed, for programs that watch it.
const STATE_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The minimum time between two state updates in which only times have changed. It grows by the same amount for every
/// [`ROOMS_PER_INTERVAL`] rooms, because each update lists them all.
const TIME_UPDATE_INTERVAL: Duration = Duration::from_secs(1);
const ROOMS_PER_INTERVAL: usize = 256;
/// How long, at shutdown, requests in progress may take. Some wait for other nodes' disks.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);
/// How many events are written before anything else gets its turn.
const BATCH: usize = 256;
/// A longer answer is written before the next one is encoded.
const MAX_BATCHED_ANSWER_BYTES: usize = 4096;
/// How many bytes of a batch go into one write.
const WRITE_BUFFER: usize = 64 * 1024;

/// For how long a program keeps the node that it has started: see [`super::holder`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum HostRole {
    /// Until the program ends.
    Permanent,
    /// Only until a daemon asks for the node. The daemon keeps the restrictions among the program's `own` options.
    StandIn { own: Option<StartOptions> },
}

/// The node, and what kind of program runs it.
#[derive(Debug)]
pub(super) struct RpcHost {
    pub(super) node: Node,
    pub(super) shared: Arc<Shared>,
    pub(super) front_end: FrontEnd,
    pub(super) stop: CancellationToken,
    /// The connections and webhooks that still need the node for their requests.
    pub(super) node_users: TaskTracker,
    role: HostRole,
    options: Option<StartOptions>,
    gives_way: AtomicBool,
}

impl RpcHost {
    pub(super) fn new(
        node: Node,
        shared: Arc<Shared>,
        front_end: FrontEnd,
        role: HostRole,
        options: Option<StartOptions>,
    ) -> Self {
        Self {
            node,
            shared,
            front_end,
            stop: CancellationToken::new(),
            node_users: TaskTracker::new(),
            role,
            options,
            gives_way: AtomicBool::new(false),
        }
    }

    /// Stops the node for a daemon.
    fn give_way(&self) -> Result<(), Problem> {
        if self.role == HostRole::Permanent {
            return Err(Problem::new(Code::InUse, "the program that has started this node keeps it until it ends"));
        }
        self.gives_way.store(true, Ordering::Relaxed);
        self.stop.cancel();
        Ok(())
    }

    fn hello(&self) -> Hello {
        let any_network = self.node.home_guard() == HomeGuard::Off;
        let stand_in = match &self.role {
            HostRole::Permanent => None,
            HostRole::StandIn { own } => own.clone(),
        };
        Hello {
            distchat: VERSION,
            level: LEVEL,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            front_end: self.front_end,
            page: self.front_end == FrontEnd::Page,
            pid: std::process::id(),
            author: self.node.author(),
            profile: self.node.profile().to_owned(),
            directory: self.node.directory().map(ToOwned::to_owned),
            warnings: self.node.warnings().to_vec(),
            state: state(&self.node),
            options: self.options.clone().map(|options| StartOptions { any_network, ..options }),
            stand_in,
        }
    }
}

/// Returns the node's current state.
fn state(node: &Node) -> NodeSummary {
    NodeSummary {
        peer_id: node.peer_id().to_string(),
        rooms: node.rooms(),
        peers: node.peers(),
        listen: node.listeners(),
        is_offline: node.is_offline(),
    }
}

/// The parameters of `watch` that concern the connection.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
struct WatchOptions {
    /// The client gets all events, and not only those of its rooms.
    all: bool,
    /// The client first gets what was written since the node's start.
    from_start: bool,
    /// The client gets what is written while the node stops.
    to_end: bool,
}

struct RpcConnection<'a> {
    host: &'a RpcHost,
    lines: Framed<Stream, LinesCodec>,
    running: RunningRequests,
    /// Counts this connection among [`RpcHost::node_users`]. At shutdown, the node keeps running for it.
    node_in_use: Option<TaskTrackerToken>,
    /// Lines to write, in order: one batch at most.
    out: VecDeque<String>,
    events: Option<Subscription<Update>>,
    watch_options: WatchOptions,
    sent_state: NodeSummary,
    state_sent_at: Instant,
    /// The number of the last request that was taken up.
    last_request: Option<u64>,
}

/// Serves a program until it disconnects or the node stops, and then completes its requests that change something.
pub(super) async fn attend(stream: Stream, host: Arc<RpcHost>) {
    let mut lines = Framed::new(stream, LinesCodec::new_with_max_length(MAX_REQUEST));
    lines.set_backpressure_boundary(WRITE_BUFFER);
    let mut connection = RpcConnection {
        host: &host,
        lines,
        running: RunningRequests::new(ClientSession::new(host.node.clone(), Arc::clone(&host.shared))),
        node_in_use: Some(host.node_users.token()),
        out: VecDeque::new(),
        events: None,
        watch_options: WatchOptions::default(),
        sent_state: NodeSummary::default(),
        state_sent_at: Instant::now(),
        last_request: None,
    };
    // A disconnect is no error: the program may leave at any time.
    if let Err(error) = connection.run().await {
        tracing::debug!(%error, "somebody who was attached is gone");
    }
    let RpcConnection { running, lines, node_in_use: _node_in_use, .. } = connection;
    // The remaining requests need no socket. They do need the node, so `_node_in_use` lives until they are complete.
    drop(lines);
    running.finish().await;
}

impl RpcConnection<'_> {
    async fn run(&mut self) -> Result<(), LinesCodecError> {
        let hello = serde_json::to_string(&self.host.hello()).map_err(std::io::Error::from)?;
        self.lines.send(hello).await?;
        let mut state_checks = tokio::time::interval(STATE_CHECK_INTERVAL);
        state_checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            self.write().await?;
            // Events come last, because they may arrive faster than the program reads. They are not held up by the
            // rest: each answer takes a batch of them along.
            tokio::select! {
                biased;
                () = self.host.stop.cancelled() => return self.say_goodbye().await,
                answered = self.running.next() => self.answer_all(answered),
                line = self.lines.next(), if self.running.len() < MAX_IN_FLIGHT => match line {
                    Some(line) => self.take_up_all(line).await?,
                    None => return Ok(()),
                },
                _ = state_checks.tick(), if self.events.is_some() => self.send_state(),
                event = next(&mut self.events) => match event {
                    Some(event) => self.send_events(event),
                    // The node has stopped. The program learns that from `say_goodbye`.
                    None => self.events = None,
                },
            }
        }
    }

    /// Writes all waiting lines. While the program does not read, this takes no new requests and no events; the library
    /// then reports how many events were missed.
    async fn write(&mut self) -> Result<(), LinesCodecError> {
        while let Some(line) = self.out.pop_front() {
            self.lines.feed(line).await?;
        }
        SinkExt::<String>::flush(&mut self.lines).await
    }

    fn send(&mut self, outgoing: &FromNode) {
        let mark = |line| match outgoing {
            FromNode::Event { .. } => unaccepted::mark_update(&self.host.node, line),
            _ => line,
        };
        let encoded = encode(outgoing).map(mark);
        match encoded.and_then(|line| limited(line, MAX_ANSWER)) {
            Ok(line) => self.out.push_back(line),
            Err(problem) => tracing::error!(%problem, "a line for a client is left out"),
        }
    }

    /// Sends this answer and the others that are ready, so that one write serves many.
    fn answer_all(&mut self, first: Answered) {
        self.answer(first);
        while self.out.len() < BATCH
            && self.out.back().is_none_or(|line| line.len() < MAX_BATCHED_ANSWER_BYTES)
            && let Some(next) = tokio::task::unconstrained(self.running.next()).now_or_never()
        {
            self.answer(next);
        }
    }

    fn answer(&mut self, (id, result): Answered) {
        // Events that have already happened go before the answer, at most a batch of them, and so does the resulting
        // state.
        let ready = self.events.as_mut().and_then(|events| events.next().now_or_never());
        if let Some(event) = ready.flatten() {
            self.send_events(event);
        }
        self.send_state();
        let line = result.and_then(|answer| limited(format!(r#"{{"id":{id},"answer":{answer}}}"#), MAX_ANSWER));
        match line {
            Ok(line) => self.out.push_back(line),
            Err(problem) => self.send(&FromNode::Problem { id, problem }),
        }
    }

    /// Sends this event and the others that are ready, at most a batch.
    fn send_events(&mut self, first: Update) {
        let mut events = vec![first];
        while events.len() < BATCH {
            let next = self.events.as_mut().and_then(|events| tokio::task::unconstrained(events.next()).now_or_never());
            let Some(event) = next.flatten() else { break };
            events.push(event);
        }
        // The state goes before the events: when a program hears that a room was left, the state must no longer list
        // it. All these events have already happened, so one update covers them.
        if events.iter().any(|event| matches!(event, Update::Room { .. })) {
            self.send_state();
        }
        for update in events {
            if self.is_wanted(&update) {
                self.send(&FromNode::Event { event: update.into() });
            }
        }
    }

    fn is_wanted(&self, update: &Update) -> bool {
        let session = self.running.session();
        // Another client may be the one that traces.
        if matches!(update, Update::Trace { .. }) && !session.is_tracing() {
            return false;
        }
        self.watch_options.all || session.watched.include(update)
    }

    /// Sends a changed state to a program that watches. If only times have changed, [`TIME_UPDATE_INTERVAL`] applies.
    fn send_state(&mut self) {
        if self.events.is_none() {
            return;
        }
        let state = state(&self.host.node);
        let pause =
            TIME_UPDATE_INTERVAL * u32::try_from(1 + state.rooms.len() / ROOMS_PER_INTERVAL).unwrap_or(u32::MAX);
        if state == self.sent_state {
            return;
        }
        let is_pause_over = self.state_sent_at.elapsed() >= pause;
        if is_pause_over || state.without_times() != self.sent_state.without_times() {
            self.state_sent_at = Instant::now();
            self.sent_state = state.clone();
            self.send(&FromNode::State { state });
        }
    }

    /// Takes up this request and the others that have arrived, so that their messages share a commit.
    async fn take_up_all(&mut self, first: Result<String, LinesCodecError>) -> Result<(), LinesCodecError> {
        let mut line = first;
        loop {
            match line {
                Ok(line) => self.take_up(&line).await,
                Err(error) => return self.refuse_line(error).await,
            }
            let has_room = self.out.is_empty() && self.running.len() < MAX_IN_FLIGHT;
            if !has_room || self.host.stop.is_cancelled() {
                return Ok(());
            }
            let Some(next) = self.lines.next().now_or_never().flatten() else { return Ok(()) };
            line = next;
        }
    }

    /// Tells the program why its connection ends: a line is too long, or is not UTF-8.
    async fn refuse_line(&mut self, error: LinesCodecError) -> Result<(), LinesCodecError> {
        let problem = match &error {
            LinesCodecError::MaxLineLengthExceeded => {
                Problem::new(Code::TooLong, format!("a request may have {MAX_REQUEST} bytes at most: do it in parts"))
            }
            LinesCodecError::Io(cause) => Problem::invalid_request(cause),
        };
        self.send(&FromNode::Problem { id: 0, problem });
        self.write().await?;
        Err(error)
    }

    async fn take_up(&mut self, line: &str) {
        #[derive(Deserialize)]
        struct Numbered {
            id: u64,
        }
        let numbered = |request: Value| Ok((Numbered::deserialize(&request)?.id, request));
        let (id, mut request) = match serde_json::from_str(line).and_then(numbered) {
            Ok(numbered) => numbered,
            // A request whose number cannot be read is answered as number 0.
            Err(error) => return self.send(&FromNode::Problem { id: 0, problem: Problem::invalid_request(error) }),
        };
        if verb_of(&request) == GIVE_WAY {
            return self.answer((id, self.host.give_way().and_then(|()| encode(&"done"))));
        }
        // Later requests wait for this lookup, so that posts keep their order.
        let resolving = ids::resolve(&self.host.node, &mut request);
        let Some(resolved) = self.host.stop.run_until_cancelled(resolving).await else { return };
        let parsed = match resolved.and_then(|()| requests::parse(&request)) {
            Ok(parsed) => parsed,
            Err(problem) => return self.send(&FromNode::Problem { id, problem }),
        };
        self.last_request = Some(id);
        if verb_of(&request) == "watch"
            && let Err(problem) = self.watch(&request)
        {
            return self.send(&FromNode::Problem { id, problem });
        }
        if let Some(answered) = self.running.take_up(id, parsed) {
            self.answer(answered);
        }
    }

    /// Begins to send events. A later `watch` can only ask for more.
    fn watch(&mut self, request: &Value) -> Result<(), Problem> {
        if request["updates"] == true {
            // Such a program may ignore the answer, and would then miss every message.
            let message = "the running distchat was upgraded, and sends no updates of the earlier form: restart this \
                           program, or adapt it as the changelog says";
            let warning = Update::Warning { code: Code::OtherVersion, message: message.to_owned() };
            self.send(&FromNode::Event { event: warning.into() });
            return Err(Problem::invalid_request(message));
        }
        let options = WatchOptions::deserialize(request).map_err(Problem::invalid_request)?;
        self.watch_options.all |= options.all;
        self.watch_options.to_end |= options.to_end;
        if self.events.is_none() {
            let node = &self.host.node;
            self.events = Some(if options.from_start { node.subscribe_from_start() } else { node.subscribe() });
        }
        Ok(())
    }

    /// Answers the requests in progress, except those that take long, and says good-bye.
    async fn say_goodbye(&mut self) -> Result<(), LinesCodecError> {
        let until = Instant::now() + SHUTDOWN_TIMEOUT;
        while self.running.is_any_worth_awaiting()
            && let Ok(answered) = tokio::time::timeout_at(until, self.running.next()).await
        {
            self.answer(answered);
            self.write().await?;
        }
        if self.watch_options.to_end
            && let Some(mut events) = self.events.take()
        {
            // This lets the server stop the node, which ends the events.
            self.node_in_use = None;
            while let Some(update) = events.next().await {
                // Rooms and connections close with the node. The client is not told, or it would take the rooms for left.
                if !matches!(update, Update::Room { .. } | Update::Peer { .. }) {
                    self.send_events(update);
                    self.write().await?;
                }
            }
        }
        self.send(&FromNode::Bye { bye: self.last_request, daemon: self.host.gives_way.load(Ordering::Relaxed) });
        self.write().await
    }
}

/// Refuses a line of more than `max` bytes. Such a line would make the client disconnect and ask again.
fn limited(line: String, max: usize) -> Result<String, Problem> {
    if line.len() <= max {
        return Ok(line);
    }
    let message = format!("the answer has {} bytes, and the limit is {max}: ask for less", line.len());
    Err(Problem::new(Code::AnswerTooLong, message))
}

async fn next(events: &mut Option<Subscription<Update>>) -> Option<Update> {
    match events {
        Some(events) => events.next().await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests;

#[cfg(not(unix))]
#[test]
#[ignore = "skipped: needs socket pairs"]
fn tests() {}
