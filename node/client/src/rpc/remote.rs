//! The client's end of the connection to a node that another program runs.
//!
//! Callers hold a [`Remote`], and one task runs the [`Attached`] behind it. If the node ends, that task goes on with the
//! next one: see [`Takeover`].

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::path::PathBuf;
use std::time::Duration;

use distchat_node::{Code, Multiaddr, RoomName, RoomState, Update};
use futures::{SinkExt, StreamExt};
use serde_json::json;
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::time::Instant;
use tokio_util::codec::{Framed, LinesCodec};

use super::events::Notification;
use super::operation::OperationEffect;
use super::problem::Problem;
use super::socket::{self, Stream};
use super::wire::{
    AnyHello, FromNode, FrontEnd, Hello, MAX_ANSWER, MAX_REQUEST, NodeSummary, RawAnswer, RpcRequest, VERSION,
};
use crate::base::start_options::StartOptions;

/// How many requests may wait to be sent. Callers with further ones wait.
const MAX_QUEUED_REQUESTS: usize = 256;
/// How many events a reader may be behind before it misses some and is told so.
const EVENT_BUFFER: usize = 4096;
/// The same for a program that starts the node, and so sees all of its catching up.
const OWN_EVENT_BUFFER: usize = 32 * 1024;
/// How long the node may take to send its first line.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for a service to come back: it is restarted within seconds. Other programs are not restarted.
const RESTART_GRACE: Duration = Duration::from_secs(5);
/// The pause between two attempts to reach the node.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);

/// A request, and where its result goes.
#[derive(Debug)]
pub(super) struct PendingRequest {
    pub(super) request: RpcRequest,
    pub(super) reply: oneshot::Sender<Result<String, Problem>>,
}

/// A handle to a connection that is restored when it is lost.
#[derive(Clone, Debug)]
pub(super) struct Remote {
    /// The greeting of the first node.
    pub(super) hello: std::sync::Arc<Hello>,
    requests: mpsc::Sender<PendingRequest>,
    /// Keeps the requests in order: see [`Self::submit`].
    turn: std::sync::Arc<tokio::sync::Mutex<()>>,
    pub(super) state: watch::Receiver<NodeSummary>,
    pub(super) notifications: broadcast::Sender<Notification>,
    /// Whether this client has asked for traces.
    pub(super) is_tracing: watch::Receiver<bool>,
}

impl Remote {
    /// Queues a request, in the order in which callers are first polled. If the connection has ended, its reply is dropped.
    pub(super) async fn submit(&self, pending: PendingRequest) {
        // The channel alone would let a new caller overtake one that has waited and is about to be woken.
        let _turn = self.turn.lock().await;
        let _ = self.requests.send(pending).await;
    }
}

type RemoteLines = Framed<Stream, LinesCodec>;

/// Connects to the node that uses `directory`. Returns `None` if there is none.
pub(super) async fn attach(directory: PathBuf) -> Result<Option<(Remote, Attached)>, Problem> {
    let is_own = false;
    Ok(greet(&directory).await?.map(|greeted| greeted.attach(is_own)))
}

/// A connection on which the node has sent its first line.
pub(super) struct Greeted {
    directory: PathBuf,
    lines: RemoteLines,
    pub(super) hello: Hello,
    /// Whether this program was there before the node, and so wants its events from the start.
    pub(super) from_start: bool,
}

impl Greeted {
    /// `is_own` says whether this program has started the node.
    pub(super) fn attach(self, is_own: bool) -> (Remote, Attached) {
        let Self { directory, lines, hello, from_start } = self;
        let is_tracing = watch::Sender::new(false);
        let (requests, request_receiver) = mpsc::channel(MAX_QUEUED_REQUESTS);
        let (state, state_receiver) = watch::channel(hello.state.clone());
        let notifications = broadcast::Sender::new(if is_own { OWN_EVENT_BUFFER } else { EVENT_BUFFER });
        let remote = Remote {
            hello: std::sync::Arc::new(hello),
            requests,
            turn: Default::default(),
            state: state_receiver,
            notifications: notifications.clone(),
            is_tracing: is_tracing.subscribe(),
        };
        let attached = Attached {
            directory,
            front_end: remote.hello.front_end,
            from_start: from_start || is_own,
            addresses: Vec::new(),
            own_options: None,
            node_options: remote.hello.options.clone(),
            requests: request_receiver,
            state,
            notifications,
            unanswered: BTreeMap::new(),
            opened: Vec::new(),
            watching: false,
            is_tracing,
            has_asked_offline: false,
            next_id: 0,
            unwritten: VecDeque::new(),
            lines: Some(lines),
            gone: false,
            takeover: None,
        };
        (remote, attached)
    }
}

/// Connects and reads the node's first line. Returns `None` if there is no node.
pub(super) async fn greet(directory: &std::path::Path) -> Result<Option<Greeted>, Problem> {
    let failed = |why: String| {
        let message = format!("cannot connect to the distchat that uses {}: {why}", directory.display());
        Problem::new(Code::Attach, message)
    };
    let Some(stream) = socket::connect(directory).await.map_err(|error| failed(error.to_string()))? else {
        return Ok(None);
    };
    let mut lines = Framed::new(stream, LinesCodec::new_with_max_length(MAX_ANSWER));
    let line = match tokio::time::timeout(HELLO_TIMEOUT, lines.next()).await {
        Ok(Some(Ok(line))) => line,
        // The node is about to end.
        Ok(None | Some(Err(_))) => return Ok(None),
        Err(_) => {
            let why = "it does not answer; check whether it is suspended or hangs, or is used by too many programs";
            return Err(failed(why.to_owned()));
        }
    };
    let any: AnyHello = serde_json::from_str(&line).map_err(|error| failed(error.to_string()))?;
    if any.distchat != VERSION {
        let pid = any.pid;
        let version = any.distchat;
        let why = format!(
            "process {pid} speaks version {version} of the socket's protocol, and this program version {VERSION}; stop \
             that process, or use the same version of the program"
        );
        return Err(failed(why));
    }
    if let Some(full) = any.full {
        let pid = any.pid;
        let why =
            format!("{full} programs use it already, which is the limit of process {pid}; close one or try again");
        return Err(failed(why));
    }
    let hello: Hello = serde_json::from_str(&line).map_err(|error| failed(error.to_string()))?;
    Ok(Some(Greeted { directory: directory.to_owned(), lines, hello, from_start: false }))
}

/// The connection as its task sees it.
#[derive(Debug)]
pub(super) struct Attached {
    pub(super) directory: PathBuf,
    /// What kind of program runs the node. Only a daemon is given time to come back.
    front_end: FrontEnd,
    /// See [`Greeted::from_start`].
    from_start: bool,
    /// What this program was told to connect to. Each later node does so, too.
    pub(super) addresses: Vec<Multiaddr>,
    /// This program's options. Each later node must have the restrictions among them.
    pub(super) own_options: Option<StartOptions>,
    /// The options of the latest node that was online.
    pub(super) node_options: Option<StartOptions>,
    requests: mpsc::Receiver<PendingRequest>,
    state: watch::Sender<NodeSummary>,
    notifications: broadcast::Sender<Notification>,
    unanswered: BTreeMap<u64, PendingRequest>,
    /// The requests that have opened this program's rooms, unless somebody has left these since. They are repeated on
    /// the next node.
    opened: Vec<RpcRequest>,
    /// Whether this program has asked for the node's events.
    watching: bool,
    is_tracing: watch::Sender<bool>,
    /// Whether this program has taken the node offline. Another one may have brought it back since.
    has_asked_offline: bool,
    next_id: u64,
    /// Requests to be written, in order, with their numbers.
    unwritten: VecDeque<(u64, String)>,
    /// A new connection, until [`Self::run`] takes it. Without one, `run` reconnects.
    lines: Option<RemoteLines>,
    /// Whether [`Notification::Gone`] was sent, and [`Notification::Back`] not yet.
    gone: bool,
    takeover: Option<Takeover>,
}

/// A new node that has not yet opened the rooms of the previous one. Until it has, requests are held back, because it
/// would refuse those for rooms that are not open yet, and readers see the previous node's state.
#[derive(Debug)]
struct Takeover {
    /// The numbers of the unanswered requests that open those rooms.
    asked: BTreeSet<u64>,
    /// The requests that the previous node did not answer, in order.
    held: Vec<PendingRequest>,
    /// The new node's latest state.
    state: NodeSummary,
}

impl Attached {
    /// Goes on with another node, and begins to restore the previous node's rooms on it.
    pub(super) fn resume(&mut self, Greeted { lines, hello, .. }: Greeted) {
        // If it is the same node, and only the connection was lost, its first events have come already.
        let is_other_node = hello.state.peer_id != self.state.borrow().peer_id;
        self.from_start = self.watching && is_other_node;
        self.front_end = hello.front_end;
        if hello.options.is_some() {
            self.node_options = hello.options;
        }
        self.lines = Some(lines);
        self.begin_takeover(hello.state);
    }

    /// Answers all requests, because there will be no other node.
    pub(super) fn fail(mut self, problem: &Problem) {
        let waiting = std::iter::from_fn(|| self.requests.try_recv().ok());
        // A caller may have given up.
        for pending in self.unanswered.into_values().chain(waiting) {
            let _ = pending.reply.send(Err(problem.clone()));
        }
    }

    /// Sends requests and receives answers. Returns `None` once nobody can send requests any more, and itself if the node has
    /// gone and none has come back in its place.
    pub(super) async fn run(mut self) -> Option<Self> {
        loop {
            let Some(lines) = self.lines.take() else {
                let Some(greeted) = self.reconnect().await else { return Some(self) };
                self.resume(greeted);
                continue;
            };
            let bye = match self.attend(lines).await {
                Ended::Unwanted => return None,
                Ended::Lost(bye) => bye,
            };
            if !self.gone {
                self.gone = true;
                // Here and below, an error only means that nobody listens.
                let _ = self.notifications.send(Notification::Gone);
            }
            self.fail_uncertain_requests(bye);
            // Requests that were held back for the lost node go to the next one.
            for pending in self.takeover.take().into_iter().flat_map(|takeover| takeover.held) {
                self.unanswered.insert(self.next_id, pending);
                self.next_id += 1;
            }
        }
    }

    /// Waits for the node to come back. A node that this program cannot use does not count.
    async fn reconnect(&self) -> Option<Greeted> {
        let grace = if self.front_end == FrontEnd::Daemon { RESTART_GRACE } else { Duration::ZERO };
        let until = Instant::now() + grace;
        loop {
            tokio::time::sleep(RECONNECT_PAUSE).await;
            let greeted = greet(&self.directory).await.ok().flatten();
            if greeted.is_some() || Instant::now() >= until {
                return greeted.filter(|greeted| self.can_use(&greeted.hello));
            }
        }
    }

    /// Whether a node is of this release, and has this program's restrictions.
    fn can_use(&self, hello: &Hello) -> bool {
        let has_restrictions = self.own_options.as_ref().is_none_or(|wanted| hello.check(wanted, &[]).is_ok());
        hello.check_level().is_ok() && has_restrictions
    }

    /// Asks the new node to send its events and open the previous node's rooms.
    fn begin_takeover(&mut self, state: NodeSummary) {
        // This loses nothing: unwritten requests are also in `unanswered`.
        self.unwritten.clear();
        let held = std::mem::take(&mut self.unanswered).into_values().collect();
        // `Watch` comes first. Then the state that lists a room arrives before the answer that the room is open.
        let mut requests = Vec::new();
        if self.watching {
            requests.push(RpcRequest::new(OperationEffect::Idempotent, &json!({"do": "watch"})));
        }
        if self.has_asked_offline && self.state.borrow().is_offline {
            requests.push(RpcRequest::new(OperationEffect::Idempotent, &json!({"do": "set-offline", "offline": true})));
        }
        if *self.is_tracing.borrow() {
            requests.push(RpcRequest::new(OperationEffect::Idempotent, &json!({"do": "set-tracing", "tracing": true})));
        }
        requests.extend_from_slice(&self.opened);
        for address in &self.addresses {
            requests.push(RpcRequest::new(OperationEffect::Idempotent, &json!({"do": "connect", "address": address})));
        }

        let mut asked = BTreeSet::new();
        for request in &requests {
            match self.enqueue(request) {
                Ok(id) => {
                    asked.insert(id);
                }
                Err(problem) => tracing::warn!(%problem, "the new node could not take over from the previous one"),
            }
        }
        self.takeover = Some(Takeover { asked, held, state });
        self.finish_takeover_if_ready();
    }

    /// Once the new node has opened the rooms, publishes its state and sends it the requests that were held back.
    fn finish_takeover_if_ready(&mut self) {
        let Some(Takeover { held, state, .. }) = self.takeover.take_if(|takeover| takeover.asked.is_empty()) else {
            return;
        };
        self.state.send_replace(state);
        for pending in held {
            self.ask(pending);
        }
        if self.gone {
            self.gone = false;
            let _ = self.notifications.send(Notification::Back);
        }
    }

    /// Queues a request to be written, and keeps it until it is answered.
    fn ask(&mut self, pending: PendingRequest) {
        match self.enqueue(&pending.request) {
            Ok(id) => {
                self.unanswered.insert(id, pending);
            }
            // The caller may have given up.
            Err(problem) => {
                let _ = pending.reply.send(Err(problem));
            }
        }
    }

    /// Gives a request its number and queues it to be written. Refuses one that is too long: the node would disconnect
    /// because of it, and it would be sent again, for ever.
    fn enqueue(&mut self, request: &RpcRequest) -> Result<u64, Problem> {
        let id = self.next_id;
        // The request stays text, so further fields are put before its closing brace.
        let fields = request.json.trim_suffix('}');
        let watch_options = match (&*request.verb, self.from_start) {
            ("watch", true) => r#","all":true,"to_end":true,"from_start":true"#,
            ("watch", false) => r#","all":true,"to_end":true"#,
            _ => "",
        };
        // `exact` says that this client does not round a key's time, so the node need not check it.
        let line = format!(r#"{fields}{watch_options},"exact":true,"id":{id}}}"#);
        if line.len() > MAX_REQUEST {
            let length = line.len();
            let message = format!("the request has {length} bytes, and the limit is {MAX_REQUEST}: do it in parts");
            return Err(Problem::new(Code::TooLong, message));
        }
        self.next_id += 1;
        self.unwritten.push_back((id, line));
        Ok(id)
    }

    /// Writes and reads at the same time. If this side only read after writing, both sides could wait for ever for the
    /// other to read.
    async fn attend(&mut self, lines: RemoteLines) -> Ended {
        let (mut sink, mut stream) = lines.split::<String>();
        let mut bye = None;
        let mut unflushed = false;
        let mut writable = true;
        loop {
            let takes_requests = self.takeover.is_none() && self.unwritten.len() < MAX_QUEUED_REQUESTS;
            let has_unwritten = !self.unwritten.is_empty();
            tokio::select! {
                pending = self.requests.recv(), if takes_requests => {
                    let Some(pending) = pending else { return Ended::Unwanted };
                    self.remember_for_next_node(&pending.request);
                    self.ask(pending);
                }
                line = stream.next() => {
                    let Some(Ok(line)) = line else { return Ended::Lost(bye) };
                    self.receive_line(&line, &mut bye);
                }
                // Writes one line as soon as the sink takes it, and flushes once no line is left.
                ready = poll_fn(|cx| match has_unwritten {
                    true => sink.poll_ready_unpin(cx),
                    false => sink.poll_flush_unpin(cx),
                }), if writable && (has_unwritten || unflushed) => {
                    let line = if ready.is_ok() { self.unwritten.pop_front() } else { None };
                    unflushed = line.is_some();
                    let written = match line {
                        Some((_, line)) => sink.start_send_unpin(line),
                        None => ready,
                    };
                    // An error means that the node has closed the connection. Its last answers and its good-bye may
                    // still wait to be read, so only the end of the stream ends this.
                    writable = written.is_ok();
                }
            }
        }
    }

    /// Handles a line from the node. A good-bye is stored in `bye`.
    fn receive_line(&mut self, line: &str, bye: &mut Option<Goodbye>) {
        // An answer with a result is `{"NAME": RESULT}`, and the result is passed on as text. All else goes to `receive`.
        if let Ok(RawAnswer { id, answer }) = serde_json::from_str(line) {
            let result = answer.values().next().map_or(NO_RESULT, |result| result.get());
            self.receive_answer(id, Ok(result.into()));
            return;
        }
        match serde_json::from_str(line) {
            Ok(FromNode::Bye { bye: last, daemon }) => {
                *bye = Some(Goodbye { last_request: last });
                // The node gives way to a daemon, so `reconnect` must wait for that.
                if daemon {
                    self.front_end = FrontEnd::Daemon;
                }
            }
            Ok(decoded) => self.receive(decoded),
            Err(error) => tracing::warn!(%error, "a line from the node cannot be decoded"),
        }
    }

    /// Notes what the next node must do first.
    fn remember_for_next_node(&mut self, request: &RpcRequest) {
        match &*request.verb {
            "open" if !self.opened.contains(request) => self.opened.push(request.clone()),
            "watch" => self.watching = true,
            _ => {}
        }
    }

    /// Notes that a room was left. The next node need not open it.
    fn note_room_left(&mut self, room: &RoomName) {
        self.opened.retain(|open| open.room().as_ref() != Some(room));
    }

    /// Whether a room is open, as far as the node has said.
    fn is_open(&self, room: &RoomName) -> bool {
        let lists = |state: &NodeSummary| state.rooms.iter().any(|open| open.name == *room);
        match &self.takeover {
            Some(takeover) => lists(&takeover.state),
            None => lists(&self.state.borrow()),
        }
    }

    fn receive(&mut self, decoded: FromNode) {
        match decoded {
            FromNode::Answer { id, .. } => self.receive_answer(id, Ok(NO_RESULT.into())),
            FromNode::Problem { id, problem } => self.receive_answer(id, Err(problem)),
            FromNode::Event { event } => {
                let update = Update::from(event);
                // Any program may have left the room, and then the next node must not open it. A node that shuts down
                // sends no such event. The event may be late, so it is ignored if the state lists the room again.
                if let Update::Room { room, state: RoomState::Left, .. } = &update
                    && !self.is_open(room)
                {
                    self.note_room_left(room);
                }
                let _ = self.notifications.send(Notification::Update(update));
            }
            FromNode::State { state } => match &mut self.takeover {
                Some(takeover) => takeover.state = state,
                None => {
                    self.state.send_replace(state);
                }
            },
            // `receive_line` has handled it.
            FromNode::Bye { .. } => {}
        }
    }

    fn receive_answer(&mut self, id: u64, result: Result<String, Problem>) {
        if let Some(takeover) = &mut self.takeover
            && takeover.asked.remove(&id)
        {
            if let Err(problem) = result {
                tracing::warn!(%problem, "the new node could not take over from the previous one");
            }
            return self.finish_takeover_if_ready();
        }
        if let Some(pending) = self.unanswered.remove(&id) {
            match (&*pending.request.verb, &result) {
                // The room is forgotten only now: earlier requests may have to be repeated on another node, which needs
                // the room open.
                ("leave", Ok(_)) => {
                    if let Some(room) = pending.request.room() {
                        self.note_room_left(&room);
                    }
                }
                ("set-offline", Ok(_)) => self.has_asked_offline = pending.request.fields()["offline"] == true,
                ("set-tracing", Ok(_)) => {
                    self.is_tracing.send_replace(pending.request.fields()["tracing"] == true);
                }
                // An `open` is noted again, because the room may have been left while the request waited.
                (_, Ok(_)) => self.remember_for_next_node(&pending.request),
                _ => {}
            }
            // The caller may have given up.
            let _ = pending.reply.send(result);
        }
    }

    /// Fails the unanswered requests that the lost node may have carried out, and that must not be done twice.
    ///
    /// The others are kept for the next node:
    /// - those that were never written
    /// - those after the last one that the node took up, as its `bye` says
    /// - those that can be repeated, which includes a post with a token
    fn fail_uncertain_requests(&mut self, bye: Option<Goodbye>) {
        let first_unwritten = self.unwritten.front().map(|(id, _)| *id);
        let was_written = |id: u64| first_unwritten.is_none_or(|first| id < first);
        let may_be_taken_up = |id: u64| match bye {
            None => true,
            Some(Goodbye { last_request }) => last_request.is_some_and(|last| id <= last),
        };
        let is_repeatable =
            |request: &RpcRequest| request.effect != OperationEffect::Once || request.fields()["token"].is_string();
        let uncertain = self
            .unanswered
            .extract_if(.., |&id, pending| was_written(id) && may_be_taken_up(id) && !is_repeatable(&pending.request));
        // A caller may have given up.
        for (_, pending) in uncertain {
            let _ = pending.reply.send(Err(node_gone()));
        }
    }
}

fn node_gone() -> Problem {
    Problem::new(
        Code::NodeGone,
        "distchat stopped before it confirmed this: check whether it was done, and repeat it if not",
    )
}

/// The result of an operation that is answered with `"done"`.
const NO_RESULT: &str = "null";

/// Why [`Attached::attend`] returned.
enum Ended {
    /// Nobody can send requests any more.
    Unwanted,
    /// The connection is lost. Holds the node's good-bye, if it sent one.
    Lost(Option<Goodbye>),
}

/// What a node says when it shuts down.
#[derive(Clone, Copy, Debug)]
struct Goodbye {
    /// The number of the last request that the node took up, if it took up any.
    last_request: Option<u64>,
}

#[cfg(test)]
#[cfg(unix)]
mod tests;

#[cfg(not(unix))]
#[test]
#[ignore = "skipped: needs Unix"]
fn tests() {}
