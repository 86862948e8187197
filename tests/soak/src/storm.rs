//! Plays the faults of a plan on the LAN, and mends them again.

use std::{
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use anyhow::{Context, Result};
use distchat_tests::Lan;
use serde::Serialize;
use tokio::{runtime::Builder, sync::oneshot};

use crate::{
    host::Host,
    intruder::Act,
    ledger::Ledger,
    plan::{Fault, FaultKind, PlannedFault},
};

/// How long after a fault a host does not count as well, in seconds. In that time it notices, dials, and catches up.
const RECOVERY: f64 = 15.;
/// How often to check whether something is due.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A fault that was played, for the record.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PlayedFault {
    pub(crate) fault: &'static str,
    pub(crate) host: usize,
    /// When it began, in seconds since the beginning.
    pub(crate) began: f64,
    /// When it was mended.
    pub(crate) ended: f64,
    /// Everything that was drawn for it.
    pub(crate) detail: String,
    #[serde(skip)]
    pub(crate) kind: FaultKind,
}

/// The thread of a hostile client, and the sender that ends the client when it is dropped.
struct Intruder {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

#[derive(Default)]
struct FaultRegistry {
    /// The faults under way, and when each began.
    active: Vec<(f64, PlannedFault)>,
    /// Until when each host does not count as well.
    disturbed: Vec<f64>,
    intruders: BTreeMap<usize, Intruder>,
    played: Vec<PlayedFault>,
    /// What could not be played or mended, and why.
    troubles: Vec<String>,
}

/// The LAN, its hosts, and their faults.
pub(crate) struct Storm {
    lan: Arc<Lan>,
    pub(crate) hosts: Vec<Host>,
    rooms: Arc<[String]>,
    ledger: Arc<Ledger>,
    registry: Mutex<FaultRegistry>,
}

impl Storm {
    /// Creates a storm on a LAN that has one more host than `hosts`. The hostile clients come from there.
    pub(crate) fn new(lan: Lan, hosts: Vec<Host>, rooms: Arc<[String]>, ledger: Arc<Ledger>) -> Self {
        let registry = FaultRegistry { disturbed: vec![0.; hosts.len()], ..FaultRegistry::default() };
        Self { lan: Arc::new(lan), hosts, rooms, ledger, registry: Mutex::new(registry) }
    }

    fn registry(&self) -> MutexGuard<'_, FaultRegistry> {
        // The lists are consistent even if a thread has panicked.
        self.registry.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Plays the faults at their times, from now on, until all are mended. If it is told to stop, it mends what is
    /// broken and returns.
    pub(crate) fn play_faults(&self, faults: &[PlannedFault], stop: &AtomicBool) {
        let began = self.ledger.now();
        let mut next = 0;
        loop {
            let stopping = stop.load(Ordering::Relaxed);
            let time = self.ledger.now() - began;
            let over: Vec<PlannedFault> = {
                let active = &self.registry().active;
                let over = active.iter().filter(|(_, fault)| stopping || fault.until <= time);
                over.map(|(_, fault)| fault.clone()).collect()
            };
            for fault in &over {
                self.end(fault);
            }
            match faults.get(next) {
                Some(fault) if !stopping && fault.at <= time => {
                    next += 1;
                    self.begin(fault);
                }
                Some(_) if !stopping => thread::sleep(POLL_INTERVAL),
                _ if self.registry().active.is_empty() => return,
                _ => thread::sleep(POLL_INTERVAL),
            }
        }
    }

    fn begin(&self, fault: &PlannedFault) {
        self.registry().active.push((self.ledger.now(), fault.clone()));
        if let Err(error) = guarded(|| self.apply(fault)) {
            self.trouble(format!("{} on host {} could not begin: {error:#}", fault.kind.name(), fault.host));
        }
    }

    fn end(&self, fault: &PlannedFault) {
        let began = {
            let mut registry = self.registry();
            let Some(at) = registry.active.iter().position(|(_, active)| active == fault) else { return };
            let (began, _) = registry.active.remove(at);
            began
        };
        if let Err(error) = guarded(|| self.mend(fault)) {
            self.trouble(format!("{} on host {} could not be mended: {error:#}", fault.kind.name(), fault.host));
        }
        let ended = self.ledger.now();
        let mut registry = self.registry();
        let concerned = if fault.kind == FaultKind::Split { 0..self.hosts.len() } else { fault.host..fault.host + 1 };
        for host in concerned {
            registry.disturbed[host] = ended + RECOVERY;
        }
        let detail = format!("{:?}", fault.fault);
        registry.played.push(PlayedFault {
            fault: fault.kind.name(),
            host: fault.host,
            began,
            ended,
            detail,
            kind: fault.kind,
        });
    }

    fn apply(&self, fault: &PlannedFault) -> Result<()> {
        let host = &self.hosts[fault.host];
        match &fault.fault {
            Fault::Kill => host.kill(),
            Fault::Clock { offset } => {
                host.kill();
                host.start(Some(offset))?;
            }
            Fault::Stop => host.pause(true)?,
            Fault::Cut => self.lan.cut(fault.host),
            Fault::Deaf | Fault::Mute | Fault::Loss { .. } => self.update_firewall(fault.host),
            Fault::Split { .. } => {
                for host in 0..self.hosts.len() {
                    self.update_firewall(host);
                }
            }
            Fault::Intruder { act } => self.start_intruder(fault, *act)?,
        }
        Ok(())
    }

    fn start_intruder(&self, fault: &PlannedFault, act: Act) -> Result<()> {
        // A host that is just starting cannot be reached yet. Then the client visits another one.
        let from = (fault.host..self.hosts.len()).chain(0..fault.host);
        let mut addresses = from.filter_map(|host| self.hosts[host].status().address);
        let node = addresses.next().context("no host can be reached")?;
        let (stop, stopped) = oneshot::channel();
        let lan = self.lan.clone();
        let spare_host = self.hosts.len();
        let room = self.rooms[0].clone();
        let work = move || {
            lan.on(spare_host, || {
                // A single thread, because only this one is in the host's network namespace.
                let Ok(runtime) = Builder::new_current_thread().enable_all().build() else { return };
                runtime.block_on(async {
                    tokio::select! {
                        () = act.play(node, &room) => {}
                        _ = stopped => {}
                    }
                });
            });
        };
        let thread = thread::Builder::new().name("intruder".to_owned()).spawn(work)?;
        self.registry().intruders.insert(fault.host, Intruder { stop, thread });
        Ok(())
    }

    fn mend(&self, fault: &PlannedFault) -> Result<()> {
        let host = &self.hosts[fault.host];
        match &fault.fault {
            Fault::Kill | Fault::Clock { .. } => {
                host.kill();
                host.start(None)?;
            }
            Fault::Stop => host.pause(false)?,
            Fault::Cut => self.lan.join(fault.host),
            Fault::Deaf | Fault::Mute | Fault::Loss { .. } => self.update_firewall(fault.host),
            Fault::Split { .. } => {
                for host in 0..self.hosts.len() {
                    self.update_firewall(host);
                }
            }
            Fault::Intruder { .. } => {
                let intruder = self.registry().intruders.remove(&fault.host);
                if let Some(Intruder { stop, thread }) = intruder {
                    drop(stop);
                    thread.join().map_err(|_| anyhow::anyhow!("the hostile client panicked"))?;
                }
            }
        }
        Ok(())
    }

    /// Sets a host's filters to what the current faults demand.
    fn update_firewall(&self, host: usize) {
        let active: Vec<PlannedFault> = self.registry().active.iter().map(|(_, fault)| fault.clone()).collect();
        self.lan.heal_host(host);
        for planned in active {
            match planned.fault {
                Fault::Deaf if planned.host == host => self.lan.firewall(host, "in", "iif eth0"),
                Fault::Mute if planned.host == host => self.lan.firewall(host, "out", "oif eth0"),
                Fault::Loss { percent } if planned.host == host => self.lan.loss(host, percent),
                Fault::Split { left } => {
                    let side = left.contains(&host);
                    let others = (0..self.hosts.len()).filter(|other| left.contains(other) != side);
                    let others: Vec<_> = others.map(|other| self.lan.address(other)).collect();
                    self.lan.firewall(host, "in", &format!("ip saddr {{ {} }}", others.join(", ")));
                }
                _ => {}
            }
        }
    }

    pub(crate) fn trouble(&self, what: String) {
        eprintln!("soak: {what}");
        self.registry().troubles.push(format!("{:.0} s: {what}", self.ledger.now()));
    }

    /// Returns for each host whether no fault concerns it, and none has for a while.
    pub(crate) fn well(&self) -> Vec<bool> {
        let now = self.ledger.now();
        let registry = self.registry();
        let split = registry.active.iter().any(|(_, fault)| fault.kind == FaultKind::Split);
        let active = |host| split || registry.active.iter().any(|(_, fault)| fault.host == host);
        (0..self.hosts.len()).map(|host| !active(host) && registry.disturbed[host] <= now).collect()
    }

    /// Returns whether a host's process is stopped.
    pub(crate) fn is_paused(&self, host: usize) -> bool {
        self.registry().active.iter().any(|(_, fault)| fault.host == host && fault.kind == FaultKind::Stop)
    }

    /// Returns the faults that were played so far, and everything that could not be done.
    pub(crate) fn record(&self) -> (Vec<PlayedFault>, Vec<String>) {
        let registry = self.registry();
        (registry.played.clone(), registry.troubles.clone())
    }
}

/// Turns panics into errors, because the harness of the tests panics if it cannot do something.
pub(crate) fn guarded<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let why = if let Some(text) = panic.downcast_ref::<String>() {
            text.clone()
        } else if let Some(text) = panic.downcast_ref::<&str>() {
            (*text).to_owned()
        } else {
            "a panic".to_owned()
        };
        Err(anyhow::anyhow!(why))
    })
}
