//! Takes the network offline and back, while the node runs.
//!
//! The supervisor follows the [`Switch`]: it ends the network task, and starts one that neither listens nor dials. So rooms
//! come and go as ever, and the way back is the same as after a crash. Discovery runs only [while online](while_online).

use std::pin::pin;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Online,
    Offline,
}

/// The users' end of the switch.
#[derive(Clone, Debug)]
pub(super) struct Switch {
    wanted: watch::Sender<Mode>,
    actual: watch::Receiver<Mode>,
}

/// The supervisor's end of the switch.
pub(super) struct SwitchFollower {
    pub(super) wanted: watch::Receiver<Mode>,
    pub(super) actual: watch::Sender<Mode>,
}

/// Returns both ends of a switch that is set to online.
pub(super) fn switch() -> (Switch, SwitchFollower) {
    let (wanted_sender, wanted) = watch::channel(Mode::Online);
    let (actual_sender, actual) = watch::channel(Mode::Online);
    (Switch { wanted: wanted_sender, actual }, SwitchFollower { wanted, actual: actual_sender })
}

impl Switch {
    /// This is true during both changes, too.
    pub(super) fn is_offline(&self) -> bool {
        *self.wanted.borrow() == Mode::Offline || *self.actual.borrow() == Mode::Offline
    }

    /// Waits until the network is in this mode, or in the one that somebody has asked for since.
    pub(super) async fn set(&self, mode: Mode) {
        self.wanted.send_replace(mode);
        let mut actual = self.actual.clone();
        let mut wanted = self.wanted.subscribe();
        // These fail if the network has ended for good, and then there is nothing to wait for.
        tokio::select! {
            _ = actual.wait_for(|actual| *actual == mode) => {}
            _ = wanted.wait_for(|wanted| *wanted != mode) => {}
        }
    }
}

/// Runs a kind of discovery anew whenever the network goes online, and cancels its token when the network goes offline.
/// Returns at shutdown, or when the discovery ends by itself.
pub(super) async fn while_online<Running: Future<Output = ()>>(
    mut mode: watch::Receiver<Mode>,
    shutdown: CancellationToken,
    discover: impl Fn(CancellationToken) -> Running,
) {
    loop {
        let is_online = shutdown.run_until_cancelled(reaches(&mut mode, Mode::Online)).await;
        if is_online != Some(true) {
            return;
        }
        let stop = shutdown.child_token();
        let mut running = pin!(discover(stop.clone()));
        tokio::select! {
            () = &mut running => return,
            _ = reaches(&mut mode, Mode::Offline) => stop.cancel(),
        }
        running.await;
    }
}

/// Waits for a mode. Returns false if the network has ended for good.
async fn reaches(mode: &mut watch::Receiver<Mode>, awaited: Mode) -> bool {
    mode.wait_for(|mode| *mode == awaited).await.is_ok()
}
