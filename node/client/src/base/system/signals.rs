//! Signals that ask the program to end.

#[cfg(unix)]
pub use unix::Signals;
#[cfg(windows)]
pub use windows::Signals;

#[cfg(unix)]
mod unix {
    use std::io::IsTerminal;
    use std::task::Poll;

    use tokio::signal::unix::{Signal, SignalKind, signal};

    /// The signals that end the program.
    pub struct Signals(Vec<Signal>);

    impl Signals {
        /// Replaces the system's default reaction. A program started with `nohup` survives the loss of its terminal,
        /// unless it is a chat in it.
        pub fn listen(is_terminal_chat: bool) -> std::io::Result<Self> {
            let mut signals = vec![signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?];
            // The default reaction would leave unfinished files behind, and would not restore the terminal.
            if is_terminal_chat || !ignores_hangup() {
                signals.push(signal(SignalKind::hangup())?);
            }
            if is_terminal_chat {
                signals.push(signal(SignalKind::quit())?);
            }
            Ok(Self(signals))
        }

        /// Waits for the next signal.
        pub async fn recv(&mut self) {
            std::future::poll_fn(|context| {
                for signal in &mut self.0 {
                    if signal.poll_recv(context).is_ready() {
                        return Poll::Ready(());
                    }
                }
                Poll::Pending
            })
            .await;
        }
    }

    /// Whether the program was started with SIGHUP ignored. Only Linux tells that to safe code. Elsewhere,
    /// this guesses: `nohup` redirects stderr, so that it is no terminal.
    fn ignores_hangup() -> bool {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mask = status.lines().find_map(|line| u128::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
        match mask {
            // SIGHUP is signal 1, and has the lowest bit.
            Some(mask) => mask & 1 == 1,
            None => !std::io::stderr().is_terminal(),
        }
    }
}

#[cfg(windows)]
mod windows {
    use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

    /// The console events that end the program.
    pub struct Signals {
        ctrl_c: CtrlC,
        ctrl_break: CtrlBreak,
        ctrl_close: CtrlClose,
    }

    impl Signals {
        /// Replaces the system's default reaction, which would not restore the console.
        pub fn listen(_is_terminal_chat: bool) -> std::io::Result<Self> {
            Ok(Self { ctrl_c: ctrl_c()?, ctrl_break: ctrl_break()?, ctrl_close: ctrl_close()? })
        }

        /// Waits for the next event.
        pub async fn recv(&mut self) {
            tokio::select! {
                _ = self.ctrl_c.recv() => {}
                _ = self.ctrl_break.recv() => {}
                _ = self.ctrl_close.recv() => {}
            }
        }
    }
}
