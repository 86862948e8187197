//! Which process runs a profile's node.
//!
//! The profile's lock decides. A program that runs the node only because nobody else does is a *stand-in*, and gives way to a
//! daemon. It uses its own node through the socket, so it handles giving way like any other change of node.
//!
//! Whoever takes a node over keeps its [restrictions](crate::base::start_options).

use std::sync::Arc;
use std::time::Duration;

use distchat_node::{Builder, Code, HeldPeer, Node, PeerInfo, StartError};
use serde_json::json;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::connection::HostRole;
use super::operation::OperationEffect;
use super::problem::Problem;
use super::remote::{self, Attached, PendingRequest};
use super::server::RpcServer;
use super::wire::{FrontEnd, GIVE_WAY, Hello, RpcRequest};
use crate::base::start_options::StartOptions;

/// How long to wait for a node that holds the profile but has no socket, because it is starting or stopping.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a daemon waits for a command to end, or for a stand-in to stop its node.
const DAEMON_START_TIMEOUT: Duration = Duration::from_secs(15);
/// The pause between two attempts to get a node.
const RETRY_PAUSE: Duration = Duration::from_millis(25);
/// How long a node may take to answer a single request.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Why no node can be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The node could not be started.
    #[error("{}", .0.for_command_line())]
    Start(#[from] StartError),
    /// A node is running but cannot be used.
    #[error(transparent)]
    Attach(#[from] Problem),
}

/// The node that was found or started.
pub(super) enum FoundNode {
    Here(Node),
    There(Box<remote::Greeted>),
}

/// Connects to the profile's node if it is running, otherwise starts it with `config`. Fails if a running node lacks the
/// program's `own` restrictions.
pub(super) async fn attach_or_start(own: &Builder, config: &Builder) -> Result<FoundNode, OpenError> {
    let until = Instant::now() + SOCKET_TIMEOUT;
    let mut has_waited = false;
    loop {
        // Only a private directory is searched for a socket. Elsewhere, another user could plant one that leads to a
        // different profile's node, where this user would post under the wrong name. The start below corrects or
        // refuses such a directory.
        if let Some(directory) = config.private_directory().await?
            && let Some(mut greeted) = remote::greet(&directory).await?
        {
            greeted.hello.check_level()?;
            if let Some(wanted) = StartOptions::if_online(own) {
                greeted.hello.check(&wanted, &[])?;
            }
            // A program that has waited for the node to start also gets the events since that start.
            greeted.from_start = has_waited;
            return Ok(FoundNode::There(greeted.into()));
        }
        match config.clone().backlog(true).start().await {
            Ok(node) => return Ok(FoundNode::Here(node)),
            // Another process has just begun to start the node, or has not quite stopped it.
            Err(error) if error.code() == Code::InUse && Instant::now() < until => {
                tokio::time::sleep(RETRY_PAUSE).await
            }
            Err(error) => return Err(error.into()),
        }
        has_waited = true;
    }
}

/// Starts the node in this process. If a stand-in runs it, asks that to give way. If a command does, waits for its end.
/// Also returns the settings that the node was started with.
pub(super) async fn start(mut config: Builder) -> Result<(Node, Builder), OpenError> {
    let until = Instant::now() + DAEMON_START_TIMEOUT;
    loop {
        let in_use = match config.clone().backlog(true).start().await {
            Err(error) if error.code() == Code::InUse && Instant::now() < until => error,
            started => return Ok((started?, config)),
        };
        // Only a node whose options are known may be asked.
        let Some(hello) = running_hello(&config).await else {
            tokio::time::sleep(RETRY_PAUSE).await;
            continue;
        };
        if let Some(stand_in) = &hello.stand_in {
            config = stand_in.restrict(config);
            let conflicts = stand_in.conflicts(&StartOptions::of(&config), &[], &[]);
            if !conflicts.is_empty() {
                return Err(hello.conflict(&conflicts).into());
            }
        }
        if let Some((hello, answer)) = ask_once(&config, GIVE_WAY).await {
            let has_refused = matches!(answer, Some(Err(_)));
            let ends_soon = hello.front_end == FrontEnd::Command;
            if has_refused && !ends_soon {
                hello.check_level()?;
                return Err(in_use.into());
            }
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Returns the peers of the profile's node, and those that it holds back, if it is running and answers.
pub async fn running_node(config: &Builder) -> Option<(Vec<PeerInfo>, Vec<HeldPeer>)> {
    let (hello, answer) = ask_once(config, "held-peers").await?;
    let held = answer.and_then(Result::ok).and_then(|json| serde_json::from_str(&json).ok());
    Some((hello.state.peers.clone(), held.unwrap_or_default()))
}

/// Like [`Client::check_options`](super::Client::check_options), for a program that uses no node itself.
pub async fn check_running_node(config: &Builder, wanted: &StartOptions, given: &[&str]) -> Result<(), Problem> {
    match running_hello(config).await {
        Some(hello) => hello.check(wanted, given),
        None => Ok(()),
    }
}

/// Returns the version and the process id of the profile's node, if it is running and answers.
pub(crate) async fn running_version(config: &Builder) -> Option<(String, u32)> {
    let hello = running_hello(config).await?;
    Some((hello.version, hello.pid))
}

/// Returns the first line of the profile's node, if it is running and answers.
async fn running_hello(config: &Builder) -> Option<Hello> {
    let Ok(Some(directory)) = config.private_directory().await else { return None };
    let Ok(Some(greeted)) = remote::greet(&directory).await else { return None };
    Some(greeted.hello)
}

/// Returns the first line of the profile's node, if one runs, and its answer to a request, if it gives one.
async fn ask_once(config: &Builder, verb: &str) -> Option<(Arc<Hello>, Option<Result<String, Problem>>)> {
    let Ok(Some(directory)) = config.private_directory().await else { return None };
    let Ok(Some((remote, attached))) = remote::attach(directory).await else { return None };
    let (reply, mut answer) = oneshot::channel();
    remote
        .submit(PendingRequest { request: RpcRequest::new(OperationEffect::Idempotent, &json!({"do": verb})), reply })
        .await;
    // `attached.run()` drives the connection. It may end right after the answer, as when the node gives way.
    let answer = tokio::select! {
        answer = &mut answer => answer.ok(),
        _ = tokio::time::timeout(ANSWER_TIMEOUT, Box::pin(attached.run())) => answer.try_recv().ok(),
    };
    Some((remote.hello, answer))
}

/// Keeps a client attached to one node after the other, until nobody can send requests. `keep_server` gets the server of each node
/// that this process starts.
pub(super) async fn keep(
    mut attached: Attached,
    config: Builder,
    front_end: FrontEnd,
    keep_server: impl Fn(RpcServer),
) -> Result<(), Problem> {
    while let Some(detached) = attached.run().await {
        attached = detached;
        let restricted = match &attached.node_options {
            Some(previous) => previous.restrict(config.clone()),
            None => config.clone(),
        };
        match next_node(&config, &restricted, front_end, &keep_server).await {
            Ok(greeted) => attached.resume(*greeted),
            Err(error) => {
                let problem = Problem::new(Code::Closed, format!("distchat has stopped: {error}"));
                attached.fail(&problem);
                return Err(problem);
            }
        }
    }
    Ok(())
}

/// Connects to the profile's next node. If no other process starts one, this one does, as a stand-in.
async fn next_node(
    own: &Builder,
    config: &Builder,
    front_end: FrontEnd,
    keep_server: &impl Fn(RpcServer),
) -> Result<Box<remote::Greeted>, OpenError> {
    loop {
        let node = match attach_or_start(own, config).await? {
            FoundNode::There(greeted) => return Ok(greeted),
            FoundNode::Here(node) => node,
        };
        for warning in node.warnings() {
            tracing::warn!("{warning}");
        }
        let role = HostRole::StandIn { own: StartOptions::if_online(own) };
        match RpcServer::start(&node, &Arc::default(), front_end, role, StartOptions::if_online(config)) {
            // The next round attaches to this node through its socket.
            Ok(Some(server)) => keep_server(server),
            // Only a profile in memory gets no socket, and no client is ever attached to one.
            Ok(None) => {}
            Err(error) => {
                node.shutdown().await;
                return Err(
                    Problem::new(Code::Attach, format!("no socket can be made for the next one: {error}")).into()
                );
            }
        }
    }
}
