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

/// All TCP connections. Admission limits their number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Teardown(Arc<Mutex<Vec<End>>>);

#[derive(Debug)]
struct End {
    local: IpAddr,
    remote: SocketAddr,
    lifeline: Weak<CancellationToken>,
}

/// Makes a stream fail when its connection is cut.
#[derive(Debug)]
pub(super) struct Lifeline {
    _token: Arc<CancellationToken>,
    cut: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl Teardown {
    /// Registers a stream between these two addresses.
    pub(super) fn note(&self, local: IpAddr, remote: SocketAddr) -> Lifeline {
        let token = Arc::new(CancellationToken::new());
        let cut = Box::pin((*token).clone().cancelled_owned());
        // Nothing panics while the lock is held, and the list would be intact in any case.
        let mut ends = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        ends.retain(|end| end.lifeline.strong_count() > 0);
        ends.push(End { local, remote, lifeline: Arc::downgrade(&token) });
        Lifeline { _token: token, cut }
    }

    /// Returns this machine's end of the newest connection to a remote address.
    pub(crate) fn local_end(&self, remote: SocketAddr) -> Option<IpAddr> {
        let ends = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A multiaddr has no scope id.
        ends.iter()
            .rfind(|end| (end.remote.ip(), end.remote.port()) == (remote.ip(), remote.port()))
            .map(|end| end.local)
    }

    /// Cuts all connections from a local address that this machine no longer has.
    pub(crate) fn cut_from(&self, local: IpAddr) {
        self.cut(|end| end.local == local);
    }

    /// Cuts the connections to a remote address that its peer has left.
    pub(crate) fn cut_to(&self, remote: SocketAddr) {
        self.cut(|end| end.remote == remote);
    }

    fn cut(&self, which: impl Fn(&End) -> bool) {
        let ends = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let cut = ends.iter().filter(|end| which(end)).filter_map(|end| end.lifeline.upgrade());
        cut.for_each(|token| token.cancel());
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
        let ends = Teardown::default();
        let ip = |n| IpAddr::from([10, 0, 0, n]);
        let mut lifelines: Vec<_> =
            [(1, 2, 1), (1, 3, 1), (9, 2, 2)].map(|(l, r, port)| ends.note(ip(l), (ip(r), port).into())).into();
        let mut cut = || -> Vec<bool> {
            lifelines.iter_mut().map(|line| poll_fn(|cx| line.poll_cut(cx)).now_or_never().is_some()).collect()
        };
        ends.cut_to((ip(2), 7).into());
        assert_eq!(cut(), [false, false, false]);
        ends.cut_to((ip(2), 2).into());
        assert_eq!(cut(), [false, false, true]);
        ends.cut_from(ip(1));
        assert_eq!(cut(), [true, true, true]);
        drop(lifelines);
        let _last = ends.note(ip(1), (ip(2), 1).into());
        assert_eq!(ends.0.lock().unwrap().len(), 1);
    }
}
