//! Lets other programs use the node that this program runs.

use std::sync::Arc;
use std::time::Duration;

use distchat_node::Node;
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::sync::CancellationToken;

use super::connection::{self, HostRole, RpcHost};
use super::operations::Shared;
use super::socket::{Socket, Stream};
use super::wire::{FrontEnd, Full, VERSION};
use crate::base::start_options::StartOptions;

/// How many programs may be attached at once. Each takes one *place*.
const MAX_ATTACHED: usize = 64;
/// How many more connections are accepted to wait for a place. Further ones stay in the operating system's backlog.
const MAX_WAITING: usize = 64;
/// How long a program waits for a place before it is told that all are taken. Shorter than its own timeout for the
/// first line.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(5);
/// How long attached programs may take, at shutdown, to read their last answers, and their requests to complete. A
/// program knows that a request without an answer by then may not have been carried out.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause after an error in accepting, for example when no file descriptors are left.
const ACCEPT_ERROR_PAUSE: Duration = Duration::from_millis(100);

/// The socket of a running node, and the task that serves it.
#[derive(Debug)]
pub(super) struct RpcServer {
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl RpcServer {
    /// Listens in the directory of the node's profile. Returns `None` for a profile in memory, which has no directory.
    pub(super) fn start(
        node: &Node,
        shared: &Arc<Shared>,
        front_end: FrontEnd,
        role: HostRole,
        options: Option<StartOptions>,
    ) -> std::io::Result<Option<Self>> {
        let Some(directory) = node.directory() else { return Ok(None) };
        let socket = Socket::listen(directory)?;
        let host = RpcHost::new(node.clone(), Arc::clone(shared), front_end, role, options);
        Ok(Some(Self { stop: host.stop.clone(), task: tokio::spawn(serve(socket, host)) }))
    }

    /// Accepts nothing more, answers the requests already taken up, and shuts the node down.
    pub(super) async fn stop(self) {
        self.stop.cancel();
        if self.task.await.is_err() {
            tracing::error!("the socket's task crashed");
        }
    }
}

/// Serves the socket and the webhooks. They start together, so whichever process runs the node also serves its webhooks.
async fn serve(socket: Socket, host: RpcHost) {
    let node = host.node.clone();
    let shared = Arc::clone(&host.shared);
    let stop = host.stop.clone();
    tokio::join!(
        host.node_users.track_future(shared.hooks.serve(&node, &stop)),
        accept(socket, host, ADMISSION_TIMEOUT)
    );
}

async fn accept(socket: Socket, host: RpcHost, admission_timeout: Duration) {
    let host = Arc::new(host);
    let places = Arc::new(Semaphore::new(MAX_ATTACHED));
    let mut attached = JoinSet::new();
    loop {
        tokio::select! {
            () = host.stop.cancelled() => break,
            accepted = socket.accept(), if attached.len() < MAX_ATTACHED + MAX_WAITING => match accepted {
                Ok(stream) => {
                    attached.spawn(receive(stream, Arc::clone(&host), Arc::clone(&places), admission_timeout));
                }
                Err(error) => {
                    tracing::warn!(%error, "the node's socket cannot accept a connection");
                    tokio::time::sleep(ACCEPT_ERROR_PAUSE).await;
                }
            },
            Some(ended) = attached.join_next() => log_crash(ended),
        }
    }
    // First close the socket: no program may connect while the attached ones finish.
    drop(socket);
    host.node_users.close();
    let is_answered = tokio::time::timeout(SHUTDOWN_TIMEOUT, host.node_users.wait()).await.is_ok();
    // Programs that watch stay connected, since messages arrive until the node has stopped.
    host.node.shutdown().await;
    let all_closed = async {
        while let Some(ended) = attached.join_next().await {
            log_crash(ended);
        }
    };
    if tokio::time::timeout(SHUTDOWN_TIMEOUT, all_closed).await.is_err() || !is_answered {
        tracing::warn!("a client does not read its answers, or its request takes too long: not waiting for it");
    }
}

/// Serves an attached program once there is a place for it.
async fn receive(stream: Stream, host: Arc<RpcHost>, places: Arc<Semaphore>, admission_timeout: Duration) {
    let place = tokio::select! {
        // The closed connection tells the program that the node is gone.
        () = host.stop.cancelled() => return,
        place = tokio::time::timeout(admission_timeout, places.acquire()) => place,
    };
    match place {
        Ok(_place) => connection::attend(stream, host).await,
        Err(_) => turn_away(stream).await,
    }
}

/// Tells a program that all places are taken.
async fn turn_away(mut stream: Stream) {
    let full = Full { distchat: VERSION, pid: std::process::id(), full: MAX_ATTACHED };
    let told = match serde_json::to_string(&full) {
        Ok(line) => stream.write_all((line + "\n").as_bytes()).await,
        Err(error) => Err(error.into()),
    };
    if let Err(error) = told {
        tracing::debug!(%error, "somebody for whom there is no place is gone");
    }
}

fn log_crash(ended: Result<(), tokio::task::JoinError>) {
    if let Err(error) = ended {
        tracing::error!(%error, "a client's task crashed");
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::rpc::remote;

    #[tokio::test]
    async fn excess_client_is_refused_until_a_place_is_free() {
        let directory = tempfile::tempdir().unwrap();
        let node = Node::builder().memory(true).offline(true).start().await.unwrap();
        let host = RpcHost::new(node.clone(), Arc::default(), FrontEnd::Daemon, HostRole::Permanent, None);
        let stop = host.stop.clone();
        let socket = Socket::listen(directory.path()).unwrap();
        let serving = tokio::spawn(accept(socket, host, Duration::from_millis(50)));

        let mut others = Vec::new();
        for _ in 0..MAX_ATTACHED {
            others.push(remote::attach(directory.path().to_owned()).await.unwrap().unwrap());
        }
        let problem = remote::attach(directory.path().to_owned()).await.unwrap_err();
        assert!(problem.message.contains("64 programs use it already"), "{problem}");
        others.pop();
        assert!(remote::attach(directory.path().to_owned()).await.unwrap().is_some());

        drop(others);
        stop.cancel();
        serving.await.unwrap();
        node.shutdown().await;
    }
}
