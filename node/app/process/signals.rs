//! Signals that ask the program to end.

#[cfg(unix)]
pub(crate) use unix::Signals;
#[cfg(windows)]
pub(crate) use windows::Signals;

#[cfg(unix)]
mod unix {
    use std::task::Poll;

    use tokio::signal::unix::{Signal, SignalKind, signal};

    /// The signals that end the program.
    pub(crate) struct Signals(Vec<Signal>);

    impl Signals {
        /// Replaces the system's default reaction. The loss of the terminal counts only for a chat in one: a program
        /// started with `nohup` is meant to survive it.
        pub(crate) fn listen(terminal: bool) -> std::io::Result<Self> {
            let mut signals = vec![signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?];
            if terminal {
                // The default reaction would not restore the terminal.
                signals.extend([signal(SignalKind::hangup())?, signal(SignalKind::quit())?]);
            }
            Ok(Self(signals))
        }

        /// Waits for the next signal.
        pub(crate) async fn recv(&mut self) {
            std::future::poll_fn(|context| {
                let has_come = self.0.iter_mut().any(|signal| signal.poll_recv(context).is_ready());
                if has_come { Poll::Ready(()) } else { Poll::Pending }
            })
            .await;
        }
    }
}

#[cfg(windows)]
mod windows {
    use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

    /// The console events that end the program.
    pub(crate) struct Signals(CtrlC, CtrlBreak, CtrlClose);

    impl Signals {
        /// Replaces the system's default reaction, which would not restore the console.
        pub(crate) fn listen(_terminal: bool) -> std::io::Result<Self> {
            Ok(Self(ctrl_c()?, ctrl_break()?, ctrl_close()?))
        }

        /// Waits for the next event.
        pub(crate) async fn recv(&mut self) {
            tokio::select! {
                _ = self.0.recv() => {}
                _ = self.1.recv() => {}
                _ = self.2.recv() => {}
            }
        }
    }
}
