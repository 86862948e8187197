//! Ends TCP connections that lead nowhere any more, when this node knows that before the operating system does.
//!
//! If a connection's local address has gone, or its remote host has moved, the system keeps the connection until its
//! timeouts expire. Closing it gracefully takes as long, because unsent data waits as well. So its stream is made to fail
//! instead.

use std::{
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::{Arc, Mutex, PoisonError, Weak},
    task::{Context, Poll},
};

use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

/// All TCP connections. The limits on connections bound their number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Teardown(Arc<Mutex<Vec<TcpConnection>>>);

#[derive(Debug)]
struct TcpConnection {
    local: IpAddr,
    remote: SocketAddr,
    lifeline: Weak<CancellationToken>,
}

impl TcpConnection {
    /// Compares only the IP address and the port. The socket of a link-local IPv6 connection also names its interface (the
    /// scope id), but callers take `remote` from a multiaddr, which does not.
    fn leads_to(&self, remote: SocketAddr) -> bool {
        self.remote.ip() == remote.ip() && self.remote.port() == remote.port()
    }
}

/// Makes a stream fail when its connection is cut.
#[derive(Debug)]
pub(super) struct Lifeline {
    /// Keeps the connection in the list for as long as its stream exists.
    _token: Arc<CancellationToken>,
    cut: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl Teardown {
    /// Registers a stream between these two addresses.
    pub(super) fn register(&self, local: IpAddr, remote: SocketAddr) -> Lifeline {
        let token = Arc::new(CancellationToken::new());
        let cut = Box::pin((*token).clone().cancelled_owned());
        // Nothing panics while the lock is held, and the list would be intact in any case.
        let mut connections = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        connections.retain(|connection| connection.lifeline.strong_count() > 0);
        connections.push(TcpConnection { local, remote, lifeline: Arc::downgrade(&token) });
        Lifeline { _token: token, cut }
    }

    /// Returns this machine's end of the newest connection to a remote address.
    pub(crate) fn local_end(&self, remote: SocketAddr) -> Option<IpAddr> {
        let connections = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let newest = connections.iter().rfind(|connection| connection.leads_to(remote))?;
        Some(newest.local)
    }

    /// Cuts all connections from a local address that this machine no longer has.
    pub(crate) fn cut_from(&self, local: IpAddr) {
        self.cut(|connection| connection.local == local);
    }

    /// Cuts the connections to a remote address that its peer has left.
    pub(crate) fn cut_to(&self, remote: SocketAddr) {
        self.cut(|connection| connection.leads_to(remote));
    }

    fn cut(&self, should_cut: impl Fn(&TcpConnection) -> bool) {
        let connections = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for connection in connections.iter() {
            if should_cut(connection)
                && let Some(token) = connection.lifeline.upgrade()
            {
                token.cancel();
            }
        }
    }
}

impl Lifeline {
    /// Ready once the stream must fail.
    pub(super) fn poll_cut(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.cut.as_mut().poll(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, future::poll_fn};

    use super::*;

    #[tokio::test]
    async fn only_dead_connections_are_torn_down() {
        let connections = Teardown::default();
        let ip = |n| IpAddr::from([10, 0, 0, n]);
        let mut lifelines: Vec<_> = [(1, 2, 1), (1, 3, 1), (9, 2, 2)]
            .map(|(local, remote, port)| connections.register(ip(local), (ip(remote), port).into()))
            .into();
        let mut cut = || -> Vec<bool> {
            lifelines.iter_mut().map(|line| poll_fn(|cx| line.poll_cut(cx)).now_or_never().is_some()).collect()
        };
        connections.cut_to((ip(2), 7).into());
        assert_eq!(cut(), [false, false, false]);
        connections.cut_to((ip(2), 2).into());
        assert_eq!(cut(), [false, false, true]);
        connections.cut_from(ip(1));
        assert_eq!(cut(), [true, true, true]);
        drop(lifelines);
        let _last = connections.register(ip(1), (ip(2), 1).into());
        assert_eq!(connections.0.lock().unwrap().len(), 1);
    }

    #[tokio::test]
    async fn link_local_connection_is_cut_without_its_scope_id() {
        let connections = Teardown::default();
        let mut lifeline = connections.register("fe80::1".parse().unwrap(), "[fe80::2%3]:7650".parse().unwrap());
        connections.cut_to("[fe80::2]:7650".parse().unwrap());
        assert!(poll_fn(|cx| lifeline.poll_cut(cx)).now_or_never().is_some());
    }
}
