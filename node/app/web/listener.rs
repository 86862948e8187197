//! A TCP listener with a limit on its connections.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::Router;
use axum::extract::connect_info::Connected;
use axum::serve::IncomingStream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::client::rpc::Problem;

/// How many connections are open at most. Further ones wait. The node needs file descriptors, too.
const CONNECTIONS: usize = 512;

pub(super) struct Listener {
    pub(super) address: SocketAddr,
    tcp: TcpListener,
    places: Arc<Semaphore>,
}

impl Listener {
    /// Listens on the given address. Without one it takes the usual one, or else any port there.
    pub(super) async fn bind(given: Option<SocketAddr>, usual: SocketAddr) -> Result<Self, Problem> {
        let address = given.unwrap_or(usual);
        let bound = match TcpListener::bind(address).await {
            Err(_) if given.is_none() => TcpListener::bind((usual.ip(), 0)).await,
            bound => bound,
        };
        let listening = bound
            .and_then(|tcp| Ok(Self { address: tcp.local_addr()?, tcp, places: Semaphore::new(CONNECTIONS).into() }));
        listening.map_err(|error| Problem::new("listen", format!("cannot listen on {address}: {error}")))
    }

    pub(super) async fn serve(self, router: Router) -> Result<(), Problem> {
        let served = axum::serve(self, router.into_make_service_with_connect_info::<Local>()).await;
        served.map_err(|error| Problem::new("listen", format!("the page is no longer served: {error}")))
    }
}

impl axum::serve::Listener for Listener {
    type Io = Connection;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Connection, SocketAddr) {
        let place = self.places.clone().acquire_owned().await.ok();
        let (stream, address) = axum::serve::Listener::accept(&mut self.tcp).await;
        // A phone that leaves the network closes nothing.
        let keepalive = socket2::TcpKeepalive::new().with_time(std::time::Duration::from_secs(60));
        if let Err(error) = stream.set_nodelay(true).and(socket2::SockRef::from(&stream).set_tcp_keepalive(&keepalive))
        {
            tracing::debug!(%error, "a browser's connection keeps its default options");
        }
        (Connection { stream, _place: place }, address)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }
}

/// The address to which a browser has connected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Local(pub(super) SocketAddr);

impl Connected<IncomingStream<'_, Listener>> for Local {
    fn connect_info(incoming: IncomingStream<'_, Listener>) -> Self {
        Self(incoming.io().stream.local_addr().unwrap_or(([0; 4], 0).into()))
    }
}

pub(super) struct Connection {
    stream: TcpStream,
    _place: Option<OwnedSemaphorePermit>,
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Connection {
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
