//! An HTTP listener with a limit on its connections. Each connection holds a *place*: a permit of a semaphore.
//!
//! A browser keeps six idle connections for minutes, beside its WebSocket. So idle connections end after a while, and at once when another
//! connection waits for a place. The browser opens a new one when it needs it.

use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::ConnectInfo;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// How many connections the system keeps waiting.
const BACKLOG: u32 = 2048;
/// After how long without a whole request a connection ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a connection keeps its place in any case, after it was opened or used. Its next request may be on the way.
const GRACE: Duration = Duration::from_secs(1);
/// How long the requests that are under way may take at the end.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

pub struct Listener {
    pub address: SocketAddr,
    tcp: TcpListener,
}

impl Listener {
    pub fn bind(address: SocketAddr) -> io::Result<Self> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        // Without this option on Unix, the closed connections of the last run would block the port for a while. On Windows,
        // the option would share the port with another program.
        socket.set_reuseaddr(cfg!(unix))?;
        socket.bind(address)?;
        let tcp = socket.listen(BACKLOG)?;
        Ok(Self { address: tcp.local_addr()?, tcp })
    }

    /// Serves for ever. Dropping this ends all connections but the WebSockets.
    pub async fn serve(self, router: Router, max_connections: usize) {
        self.serve_until(router, max_connections, CancellationToken::new()).await;
    }

    /// Serves `max_connections` connections at a time. After `stop`, frees the port and answers the requests that are under way.
    pub(crate) async fn serve_until(self, router: Router, max_connections: usize, stop: CancellationToken) {
        let mut connections = JoinSet::new();
        stop.run_until_cancelled(self.accept(router, max_connections, &mut connections, &stop)).await;
        let all_closed = async { while connections.join_next().await.is_some() {} };
        if tokio::time::timeout(SHUTDOWN_TIMEOUT, all_closed).await.is_err() {
            tracing::debug!("an unfinished HTTP request gets no answer");
        }
    }

    async fn accept(
        mut self,
        router: Router,
        max_connections: usize,
        connections: &mut JoinSet<()>,
        stop: &CancellationToken,
    ) {
        let places = Arc::new(Semaphore::new(max_connections));
        let place_wanted = Arc::new(Notify::new());
        loop {
            let (stream, _) = axum::serve::Listener::accept(&mut self.tcp).await;
            let place = loop {
                if let Ok(place) = places.clone().try_acquire_owned() {
                    break place;
                }
                place_wanted.notify_waiters();
                // Wait for a free place, which the next round takes. The wait is short, because a connection that was used
                // within `GRACE` ignores the notification, and needs another one.
                drop(tokio::time::timeout(GRACE / 4, places.acquire()).await);
            };
            connections.spawn(answer(
                HttpConnection::new(stream, place),
                router.clone(),
                place_wanted.clone(),
                stop.clone(),
            ));
            while let Some(ended) = connections.try_join_next() {
                if let Err(error) = ended {
                    tracing::error!(%error, "an HTTP request has crashed");
                }
            }
        }
    }
}

/// Answers the requests of a connection, until it ends or becomes a WebSocket.
async fn answer(connection: HttpConnection, router: Router, place_wanted: Arc<Notify>, stop: CancellationToken) {
    let Ok(local) = connection.stream.local_addr() else { return };
    let routes = TowerToHyperService::new(router);
    let last_request = Mutex::new(Instant::now());
    let lock_last_request = || last_request.lock().unwrap_or_else(PoisonError::into_inner);
    let service = service_fn(|mut request: hyper::Request<hyper::body::Incoming>| {
        *lock_last_request() = Instant::now();
        request.extensions_mut().insert(ConnectInfo(Local(local)));
        routes.call(request)
    });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    let mut served = pin!(http.serve_connection(TokioIo::new(connection), service).with_upgrades());
    let ended = loop {
        tokio::select! {
            biased;
            ended = &mut served => break ended,
            () = stop.cancelled() => {}
            () = place_wanted.notified() => if lock_last_request().elapsed() < GRACE {
                continue;
            }
        }
        // A running upload or download is finished first.
        served.as_mut().graceful_shutdown();
        break served.await;
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "an HTTP connection has ended");
    }
}

/// The address to which a browser has connected.
#[derive(Clone, Copy, Debug)]
pub struct Local(pub SocketAddr);

/// A stream that owns its semaphore permit, so that it still counts after an upgrade to a WebSocket.
struct HttpConnection {
    stream: TcpStream,
    _place: OwnedSemaphorePermit,
}

impl HttpConnection {
    fn new(stream: TcpStream, place: OwnedSemaphorePermit) -> Self {
        // A phone that leaves the network closes nothing. Keepalive notices that, and frees its place.
        let keepalive = socket2::TcpKeepalive::new().with_time(Duration::from_secs(60));
        let nodelay_set = stream.set_nodelay(true);
        let keepalive_set = socket2::SockRef::from(&stream).set_tcp_keepalive(&keepalive);
        if let Err(error) = nodelay_set.and(keepalive_set) {
            tracing::debug!(%error, "an HTTP connection keeps its default options");
        }
        Self { stream, _place: place }
    }
}

impl AsyncRead for HttpConnection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for HttpConnection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
