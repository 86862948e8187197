//! A TCP relay in front of a program. It can hold back, record and alter what passes.

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
};

/// A TCP relay with an address of its own. It forwards connections to a program, but lets only a limited number of
/// bytes come back until [`TcpProxy::open`] is called.
pub struct TcpProxy {
    address: SocketAddr,
    gate: Arc<Gate>,
    relay: Option<JoinHandle<()>>,
}

impl TcpProxy {
    /// Creates a relay to a program that listens at this loopback address. At first, `bytes` bytes may come from the
    /// program.
    pub fn new(to: SocketAddr, bytes: usize) -> Self {
        assert!(to.ip().is_loopback(), "{to} is outside this computer");
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
        let address = listener.local_addr().expect("it has an address");
        let state = GateState { left: bytes, ..GateState::default() };
        let gate = Arc::new(Gate { state: Mutex::new(state), changed: Condvar::new() });
        let relay = {
            let gate = Arc::clone(&gate);
            thread::spawn(move || relay(&listener, to, &gate))
        };
        Self { address, gate, relay: Some(relay) }
    }

    /// Returns the relay's own address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Lets everything through from now on.
    pub fn open(&self) {
        self.gate.update(|state| state.left = usize::MAX);
    }

    /// Lets this many more bytes go to the program, and loses the rest. A connection that has lost bytes stays broken.
    pub fn lose_input_after(&self, bytes: usize) {
        self.gate.update(|state| state.input_left = Some(bytes));
    }

    /// Whether the bytes of [`TcpProxy::lose_input_after`] are used up.
    pub fn loses_input(&self) -> bool {
        self.gate.state().input_left == Some(0)
    }

    /// Returns everything that has passed so far, to the program and from it.
    pub fn heard(&self) -> [Vec<u8>; 2] {
        let state = self.gate.state();
        [state.to_program.clone(), state.from_program.clone()]
    }

    /// Changes the last byte of what comes from the program next. The first bytes may be a length, which must stay
    /// correct.
    pub fn change_one(&self) {
        self.gate.update(|state| state.alter_next = true);
    }

    /// Returns how many connections have been made through the relay.
    pub fn calls(&self) -> usize {
        self.gate.state().ends.len() / 2
    }
}

impl Drop for TcpProxy {
    fn drop(&mut self) {
        self.gate.update(|state| state.closed = true);
        // The relay is waiting for a connection. This one lets it see that it must end.
        drop(TcpStream::connect(self.address));
        if let Some(relay) = self.relay.take() {
            // If the relay has panicked, the program has lost its connection, which the test has noticed.
            let _ = relay.join();
        }
    }
}

/// Decides what may come through.
struct Gate {
    state: Mutex<GateState>,
    changed: Condvar,
}

#[derive(Default)]
struct GateState {
    /// How many more bytes may come from the program.
    left: usize,
    /// How many more bytes may go to the program, if that is limited.
    input_left: Option<usize>,
    closed: bool,
    /// Whether to change what comes from the program next.
    alter_next: bool,
    to_program: Vec<u8>,
    from_program: Vec<u8>,
    /// Both sockets of each connection.
    ends: Vec<TcpStream>,
}

impl Gate {
    fn state(&self) -> MutexGuard<'_, GateState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn update(&self, update: impl FnOnce(&mut GateState)) {
        let mut state = self.state();
        update(&mut state);
        if state.closed {
            for end in state.ends.drain(..) {
                // It may be closed already.
                let _ = end.shutdown(Shutdown::Both);
            }
        }
        self.changed.notify_all();
    }

    /// Waits until these bytes may come from the program. Returns false if the relay is closed instead.
    fn pass(&self, bytes: &mut [u8]) -> bool {
        let mut state = self
            .changed
            .wait_while(self.state(), |state| state.left < bytes.len() && !state.closed)
            .unwrap_or_else(PoisonError::into_inner);
        if !state.closed && state.left != usize::MAX {
            state.left -= bytes.len();
        }
        let must_alter = std::mem::take(&mut state.alter_next);
        if must_alter && let Some(last) = bytes.last_mut() {
            *last ^= 1;
        }
        state.from_program.extend_from_slice(bytes);
        !state.closed
    }

    /// Records what goes to the program. Returns how many of these bytes do.
    fn note(&self, bytes: &[u8]) -> usize {
        let mut state = self.state();
        let mut passing = bytes.len();
        if let Some(left) = &mut state.input_left {
            passing = passing.min(*left);
            *left -= passing;
        }
        state.to_program.extend_from_slice(&bytes[..passing]);
        passing
    }
}

fn relay(listener: &TcpListener, to: SocketAddr, gate: &Arc<Gate>) {
    let mut copies = Vec::new();
    while let Ok((near, _)) = listener.accept() {
        if gate.state().closed {
            break;
        }
        // If the program is gone, this closes the caller's connection, which tells the caller.
        let Ok(far) = TcpStream::connect(to) else { continue };
        let ends = [&near, &far].map(|end| end.try_clone().expect("a handle"));
        gate.update(|state| state.ends.extend(ends));

        let from_caller = near.try_clone().expect("a handle");
        let to_program = far.try_clone().expect("a handle");
        let inbound_gate = Arc::clone(gate);
        copies.push(thread::spawn(move || copy(from_caller, to_program, |bytes| Some(inbound_gate.note(bytes)))));
        let outbound_gate = Arc::clone(gate);
        copies.push(thread::spawn(move || copy(far, near, |bytes| outbound_gate.pass(bytes).then_some(bytes.len()))));
    }
    for copy in copies {
        // A panic needs no report here, for the same reason as in `TcpProxy::drop`.
        let _ = copy.join();
    }
}

/// Copies bytes from one socket to the other until one of them is closed. `pass` says how many go on, and `None` ends it.
fn copy(mut from: TcpStream, mut to: TcpStream, pass: impl Fn(&mut [u8]) -> Option<usize>) {
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        let bytes = &mut buffer[..length];
        let Some(passing) = pass(bytes) else { break };
        if to.write_all(&bytes[..passing]).is_err() {
            break;
        }
    }
    // It may be closed already.
    let _ = to.shutdown(Shutdown::Write);
}
