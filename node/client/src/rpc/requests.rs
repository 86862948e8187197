//! The unanswered requests of one attached program.
//!
//! Each runs in a task of its own. A room serves requests in turn, so one that stalled because its program reads slowly
//! would hold up other programs. A request that changes something is completed even if its program
//! leaves. If a request panics, it gets an error as its answer, and no other request is affected.

use std::any::Any;
use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use distchat_node::{Code, RoomName};
use futures::FutureExt;
use serde::Deserialize;
use serde_json::Value;
use tokio::task::{Id, JoinSet};

use super::operation::{Call, Operation, OperationEffect, verb_of};
use super::operations::{ClientSession, TABLES};
use super::{Problem, unaccepted};

/// A request's number and its answer as JSON.
pub(super) type Answered = (u64, Result<String, Problem>);

/// How many characters of a panic message are passed on.
const MAX_PANIC_TEXT: usize = 300;

type RequestTasks = JoinSet<Result<String, Problem>>;

/// A valid request of a client.
#[derive(Debug)]
pub struct Parsed {
    operation: &'static Operation<ClientSession>,
    call: Box<dyn Call<ClientSession>>,
    room: Option<RoomName>,
}

pub fn parse(request: &Value) -> Result<Parsed, Problem> {
    let operation = Operation::find(TABLES, verb_of(request));
    let operation = operation.ok_or_else(|| Problem::unknown_verb(verb_of(request)))?;
    Ok(Parsed { operation, call: operation.call(request)?, room: RoomName::deserialize(&request["room"]).ok() })
}

/// The requests in progress. The caller limits their number.
#[derive(Debug)]
pub(super) struct RunningRequests {
    session: Arc<ClientSession>,
    /// Requests that change something.
    changing: RequestTasks,
    /// Requests that only read.
    reading: RequestTasks,
    running: HashMap<Id, RunningRequest>,
}

#[derive(Debug)]
struct RunningRequest {
    /// The number that the client has given the request.
    id: u64,
    verb: &'static str,
}

impl RunningRequests {
    pub(super) fn new(session: ClientSession) -> Self {
        Self { session: Arc::new(session), changing: JoinSet::new(), reading: JoinSet::new(), running: HashMap::new() }
    }

    pub(super) fn session(&self) -> &ClientSession {
        &self.session
    }

    pub(super) fn len(&self) -> usize {
        self.running.len()
    }

    /// Whether any request is worth waiting for at the end. `arrivals` is not: it only waits for new lines, and the
    /// client repeats it on the next node.
    pub(super) fn is_any_worth_awaiting(&self) -> bool {
        self.running.values().any(|request| request.verb != "arrivals")
    }

    /// Starts a request, after those taken up before it. Returns the answer if it is available immediately.
    pub(super) fn take_up(&mut self, id: u64, Parsed { operation, call, room }: Parsed) -> Option<Answered> {
        let tasks = if operation.effect == OperationEffect::Read { &mut self.reading } else { &mut self.changing };
        let session = Arc::clone(&self.session);
        let performing = async move {
            let result = call.perform(&session).await?;
            let result = unaccepted::mark_answer(&session.node, room.as_ref(), result);
            Ok(match operation.answer {
                Some(name) => format!(r#"{{"{name}":{result}}}"#),
                None => r#""done""#.to_owned(),
            })
        };
        // What the requests share stays usable when any task panics.
        let performing = AssertUnwindSafe(performing).catch_unwind();
        let mut performing =
            performing.map(|done| done.unwrap_or_else(|panic| Err(crashed(panic_message(&*panic))))).boxed();
        // The first poll decides the request's place in the order, so it happens here. It is exempt from tokio's
        // cooperative budget: with the budget used up, the poll could return before the room has seen the request, and
        // a later request would overtake it.
        if let Some(result) = tokio::task::unconstrained(&mut performing).now_or_never() {
            return Some((id, result));
        }
        let task = tasks.spawn(performing);
        self.running.insert(task.id(), RunningRequest { id, verb: operation.verb });
        None
    }

    /// Waits for the next answer, for ever if no request is in progress. Cancel safe.
    pub(super) async fn next(&mut self) -> Answered {
        loop {
            let ended = tokio::select! {
                Some(ended) = self.changing.join_next_with_id() => ended,
                Some(ended) = self.reading.join_next_with_id() => ended,
                else => std::future::pending().await,
            };
            let (task, result) = match ended {
                Ok((task, result)) => (task, result),
                Err(error) => (error.id(), Err(crashed(&error.to_string()))),
            };
            if let Some(RunningRequest { id, .. }) = self.running.remove(&task) {
                return (id, result);
            }
        }
    }

    /// Completes the requests that change something, aborts the others, and ends the program's visits. For when nobody
    /// waits for the answers any more.
    pub(super) async fn finish(mut self) {
        self.reading.abort_all();
        while let Some(ended) = self.changing.join_next().await {
            if let Err(error) = ended {
                log_crash(&error.to_string());
            }
        }
        self.session.close().await;
    }
}

fn log_crash(what: &str) {
    tracing::error!(what, "a client's request crashed");
}

/// Logs that a request panicked, and returns the error that answers it.
fn crashed(what: &str) -> Problem {
    log_crash(what);
    let what: String = what.chars().take(MAX_PANIC_TEXT).collect();
    Problem::new(Code::Crashed, format!("this request crashed ({what}), which is a bug: the log has details"))
}

/// Returns the message of a panic.
fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied().or(panic.downcast_ref::<String>().map(String::as_str));
    text.unwrap_or("no reason given")
}
