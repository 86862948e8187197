//! Restricts processes to certain cores, so that two nodes on one machine are as independent as on two machines.

use anyhow::Result;

/// Keeps each of two processes to a core of its own. When this is dropped, this process may use all cores again.
pub(crate) struct CorePinning {
    #[cfg(target_os = "linux")]
    cores: linux::Cores,
}

impl CorePinning {
    /// Keeps this process to one core. Returns `None` if there is no other core, or the system does not support this.
    #[cfg(target_os = "linux")]
    pub(crate) fn new() -> Result<Option<Self>> {
        let Some(cores) = linux::Cores::find()? else { return Ok(None) };
        linux::pin(std::process::id(), &cores.own)?;
        Ok(Some(Self { cores }))
    }

    #[cfg(not(target_os = "linux"))]
    pub(crate) fn new() -> Result<Option<Self>> {
        Ok(None)
    }

    /// Keeps the other process, with all its threads, to the other core.
    #[cfg_attr(not(target_os = "linux"), allow(unused_variables, clippy::unused_self))]
    pub(crate) fn pin_other(&self, process: u32) -> Result<()> {
        #[cfg(target_os = "linux")]
        linux::pin(process, &self.cores.other)?;
        Ok(())
    }
}

#[cfg(target_os = "linux")]
impl Drop for CorePinning {
    fn drop(&mut self) {
        // Allow all cores again that were allowed before.
        let _ = linux::pin(std::process::id(), &self.cores.all);
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::fs;

    use anyhow::{Context, Result};
    use rustix::{
        io::Errno,
        process::Pid,
        thread::{CpuSet, sched_getaffinity, sched_setaffinity},
    };

    pub(super) struct Cores {
        pub(super) all: CpuSet,
        pub(super) own: CpuSet,
        pub(super) other: CpuSet,
    }

    impl Cores {
        pub(super) fn find() -> Result<Option<Self>> {
            let all = sched_getaffinity(None)?;
            let mut each = (0..CpuSet::MAX_CPU).filter(|core| all.is_set(*core)).map(|core| {
                let mut only = CpuSet::new();
                only.set(core);
                only
            });
            let Some(own) = each.next() else { return Ok(None) };
            let Some(other) = each.next() else { return Ok(None) };
            Ok(Some(Self { all, own, other }))
        }
    }

    /// Keeps all threads that a process has to these cores. New threads inherit this from the thread that starts them.
    pub(super) fn pin(process: u32, cores: &CpuSet) -> Result<()> {
        for thread in fs::read_dir(format!("/proc/{process}/task"))? {
            let name = thread?.file_name();
            let number = name.to_str().and_then(|digits| digits.parse().ok());
            let id = number.and_then(Pid::from_raw).context("a thread has a number")?;
            match sched_setaffinity(Some(id), cores) {
                // The thread has ended meanwhile.
                Ok(()) | Err(Errno::SRCH) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}
