//! The protocols whose requests are answered by other parts of the node than its rooms. The network task only carries them.

mod devices;
mod files;
mod gaps;
mod probes;
mod teams;

use futures::StreamExt;

pub(super) use self::probes::is_prober;
use self::{
    devices::{DeviceAnswer, DeviceRequests},
    files::{FileAnswer, FileRequests},
    gaps::{GapsAnswer, GapsRequests},
    probes::{ProbeAnswer, Probes},
    teams::{GreetingAnswer, TeamRequests},
};
use super::NetworkTask;

/// The open requests of these protocols.
#[derive(Default)]
pub(super) struct Services {
    probes: Probes,
    files: FileRequests,
    devices: DeviceRequests,
    teams: TeamRequests,
    gaps: GapsRequests,
}

/// An answer that is ready to be sent to the peer that has asked.
pub(super) enum ServiceAnswer {
    Probe(ProbeAnswer),
    File(FileAnswer),
    Device(DeviceAnswer),
    Greeting(GreetingAnswer),
    Gaps(GapsAnswer),
}

impl Services {
    /// Waits for the next answer. Returns `None` at once if no peer waits for one. Cancel safe.
    pub(super) async fn next_answer(&mut self) -> Option<ServiceAnswer> {
        tokio::select! {
            Some(answer) = self.probes.serving.next() => Some(ServiceAnswer::Probe(answer)),
            Some(answer) = self.files.serving.next() => Some(ServiceAnswer::File(answer)),
            Some(answer) = self.devices.serving.next() => Some(ServiceAnswer::Device(answer)),
            Some(answer) = self.teams.serving.next() => Some(ServiceAnswer::Greeting(answer)),
            Some(answer) = self.gaps.serving.next() => Some(ServiceAnswer::Gaps(answer)),
            else => None,
        }
    }
}

impl NetworkTask {
    pub(super) fn send_service_answer(&mut self, answer: ServiceAnswer) {
        match answer {
            ServiceAnswer::Probe(answer) => self.answer_probe(answer),
            ServiceAnswer::File(answer) => self.answer_file(answer),
            ServiceAnswer::Device(answer) => self.answer_device(answer),
            ServiceAnswer::Greeting(answer) => self.answer_greeting(answer),
            ServiceAnswer::Gaps(answer) => self.answer_gaps(answer),
        }
    }
}
