//! Signals that ask the program to end.

#[cfg(unix)]
pub(crate) use unix::Signals;
#[cfg(windows)]
pub(crate) use windows::Signals;

#[cfg(unix)]
mod unix {
    use tokio::signal::unix::{Signal, SignalKind, signal};

    /// The signals that end the program.
    pub(crate) struct Signals {
        interrupt: Signal,
        terminate: Signal,
        hangup: Option<Signal>,
        quit: Option<Signal>,
    }

    impl Signals {
        /// Replaces the system's default reaction. The loss of the terminal counts only for a chat in one: a program
        /// started with `nohup` is meant to survive it.
        pub(crate) fn listen(terminal: bool) -> std::io::Result<Self> {
            Ok(Self {
                interrupt: signal(SignalKind::interrupt())?,
                terminate: signal(SignalKind::terminate())?,
                hangup: if terminal { Some(signal(SignalKind::hangup())?) } else { None },
                // The default reaction would not restore the terminal.
                quit: if terminal { Some(signal(SignalKind::quit())?) } else { None },
            })
        }

        /// Waits for the next signal.
        pub(crate) async fn recv(&mut self) {
            async fn recv_if_set(signal: &mut Option<Signal>) -> Option<()> {
                match signal {
                    Some(signal) => signal.recv().await,
                    None => std::future::pending().await,
                }
            }
            tokio::select! {
                _ = self.interrupt.recv() => {}
                _ = self.terminate.recv() => {}
                _ = recv_if_set(&mut self.hangup) => {}
                _ = recv_if_set(&mut self.quit) => {}
            }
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
