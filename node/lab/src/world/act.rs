//! What happens to hosts: power, crashes, disks, clocks, cables, and people who type.
//!
//! A *correct* host follows the protocol, and a *liar* does not. At the *repair*, all faults of network and hosts end.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{Key, Message, Timestamp, kind, sync::Input};
use distchat_node::restart::{Decision, Intensity};

use super::{
    Call, REQUEST_TIME, SimEvent, SimFrame, World,
    faults::Fault,
    host::{ProcessId, room_id},
    liar::Mischief,
    observe::Note,
    plan::PlannedAction,
};

/// How long a process takes at most to notice that a connection is lost.
const MAX_DETECTION_DELAY: Duration = Duration::from_secs(10);
/// How long until a lost connection is tried again.
const REDIAL_DELAY: Duration = Duration::from_secs(2);
/// How long after a link is mended its hosts try to connect.
const RECONNECT_DELAY: Duration = Duration::from_millis(100);
/// How long a simulated user takes at most to restart a task on which the supervisor has given up.
const MAX_MANUAL_RESTART_DELAY: Duration = Duration::from_secs(20);
/// How many correct hosts stay in every run.
const MIN_HOSTS: usize = 2;

impl World {
    pub fn act(&mut self, action: PlannedAction) {
        match action {
            PlannedAction::Say(host, lines, length) => self.say(host, lines, length),
            PlannedAction::Erase(host) => self.erase(host),
            PlannedAction::Cut(from, to) => {
                self.network.cut(from, to);
                self.schedule_disconnect(from, to);
                self.schedule_disconnect(to, from);
            }
            PlannedAction::Mend(from, to) => {
                self.network.mend(from, to);
                self.after(RECONNECT_DELAY, SimEvent::TryConnect(from.min(to), from.max(to)));
            }
            PlannedAction::Crash(host, downtime) => self.cut_power_for(host, downtime),
            PlannedAction::CrashTask(host) => self.crash_task(host),
            PlannedAction::Copy(host) => {
                let copy = self.hosts[host].disk.durable.clone();
                self.hosts[host].copies.push(copy);
            }
            PlannedAction::Restore(host, downtime) => self.restore(host, downtime),
            PlannedAction::Join(host) => self.join(host),
            PlannedAction::Leave(host) => self.leave(host),
            PlannedAction::LeaveRoom(host, time) => {
                self.leave_room(host);
                self.after(time, SimEvent::TaskOn { me: self.hosts[host].process_id(), by_hand: true });
            }
            PlannedAction::SetClock(host, ahead_ms) => {
                if self.hosts[host].process.is_some() {
                    self.hits.hit(Fault::ClockSet);
                    self.hosts[host].clock_ms += ahead_ms;
                    self.trace.tell(self.now, || format!("h{host}'s clock is set by {ahead_ms} ms"));
                }
            }
            PlannedAction::SlowDisk(host, time) => {
                self.hosts[host].slow_until = self.now + time;
                self.trace.tell(self.now, || format!("h{host}'s disk is slow for {time:?}"));
            }
        }
    }

    fn join(&mut self, host: usize) {
        if self.hosts[host].has_joined || self.hosts[host].left {
            return;
        }
        self.hosts[host].has_joined = true;
        let has_history = self.correct().filter_map(|other| other.room()).any(|room| !room.index().is_empty());
        if has_history {
            self.hits.hit(Fault::Joined);
        }
        self.power_on(host);
    }

    fn erase(&mut self, host: usize) {
        let Some(room) = self.hosts[host].room() else { return };
        let stored = self.hosts[host].disk.durable.bodies.values().filter_map(|bytes| Message::decode(bytes).ok());
        let own = stored.filter(|message| message.author() == room.own_author());
        let bodies: Vec<Vec<u8>> = own.filter_map(|message| message.erasure_body()).collect();
        let Some(body) = self.random.pick(&bodies).cloned() else { return };
        self.hits.hit(Fault::Erased);
        self.trace.tell(self.now, || format!("h{host} erases a message"));
        let ticket = self.next_ticket();
        self.input(host, Input::Say { ticket, said: vec![(kind::ERASURE, body)] });
    }

    fn say(&mut self, host: usize, lines: usize, length: usize) {
        if self.hosts[host].room().is_none() {
            return;
        }
        let ticket = self.next_ticket();
        let said = (0..lines)
            .map(|line| {
                let mut body = format!("h{host} says {ticket}.{line} ").into_bytes();
                body.resize(body.len().max(length), b'.');
                (kind::TEXT, body)
            })
            .collect();
        self.trace.tell(self.now, || format!("h{host} says {lines} things"));
        self.input(host, Input::Say { ticket, said });
        if self.random.chance(0.3) {
            self.watch_receipts(host);
        }
    }

    pub fn power_on(&mut self, host: usize) {
        let seed = self.random.bytes();
        self.hosts[host].start(self.now, seed);
        self.trace.tell(self.now, || format!("{} starts", self.hosts[host].name()));
        let edges: Vec<(usize, usize)> =
            self.plan.edges.iter().copied().filter(|(a, b)| *a == host || *b == host).collect();
        for (a, b) in edges {
            let soon = self.random.time_up_to(Duration::from_secs(1));
            self.after(soon, SimEvent::TryConnect(a, b));
        }
    }

    /// Cuts a running host's power for a while.
    fn cut_power_for(&mut self, host: usize, downtime: Duration) {
        if self.hosts[host].process.is_some() {
            self.cut_power(host);
            self.after(downtime, SimEvent::PowerOn(host));
        }
    }

    pub(crate) fn cut_power(&mut self, host: usize) {
        if self.hosts[host].process.is_none() {
            return;
        }
        self.hosts[host].process = None;
        self.hits.hit(Fault::Crashed);
        let own = distchat_crdt::Signer::author(&self.hosts[host].author);
        // Any number of the unfinished commits may have reached the disk.
        let kept = self.random.below(self.hosts[host].disk.backlog() + 1);
        let lost = self.hosts[host].disk.cut_power(self.now, own, kept);
        self.power_cuts[host] += 1;
        if !lost.is_empty() {
            self.hits.hit(Fault::LostUnsynced);
        }
        self.trace.tell(self.now, || format!("h{host} loses power, and {} commits that were not on disk", lost.len()));
        let process_id = self.hosts[host].process_id();
        for other in 0..self.hosts.len() {
            if self.hosts[other].is_connected_to(process_id) {
                self.schedule_disconnect(other, host);
            }
        }
        self.time_out_calls_to(host);
    }

    /// Hosts with an open request to this host learn some time later that no answer will come.
    fn time_out_calls_to(&mut self, host: usize) {
        let open_calls = self.calls.values().filter(|call| call.answerer.host == host);
        let timeouts: Vec<SimEvent> = open_calls.map(Call::timeout).collect();
        for timeout in timeouts {
            self.after(REQUEST_TIME, timeout);
        }
    }

    fn crash_task(&mut self, host: usize) {
        // Like the node's supervisor: it counts crashes, restarts after a pause, and gives up after too many.
        let start_instant = self.start_instant;
        let now = self.now;
        let process_id = self.hosts[host].process_id();
        let idle_at = self.hosts[host].disk.idle_at();
        let Some(process) = &mut self.hosts[host].process else { return };
        if process.replica.is_none() {
            return;
        }
        process.replica = None;
        process.tick_at = None;
        self.hits.hit(Fault::TaskCrashed);
        match process.intensity.crashed(start_instant + now) {
            Decision::Restart(pause) => {
                // Commits on their way to the disk get there first.
                let restart_at = (now + pause).max(idle_at);
                self.trace.tell(now, || format!("h{host}'s task crashes"));
                self.at(restart_at, SimEvent::TaskOn { me: process_id, by_hand: false });
            }
            Decision::GiveUp => {
                process.failed = true;
                process.mailbox.clear();
                self.hits.hit(Fault::GaveUp);
                self.trace.tell(now, || format!("h{host}'s task has crashed too often and stays down"));
                let wait = MAX_MANUAL_RESTART_DELAY.mul_f64(self.random.fraction());
                self.after(wait, SimEvent::TaskOn { me: process_id, by_hand: true });
            }
        }
        self.time_out_calls_to(host);
    }

    /// Restarts the room's task. `by_hand` says that the user does that, so the supervisor forgets the earlier crashes.
    pub(crate) fn restart_task(&mut self, me: ProcessId, by_hand: bool) {
        let idle_at = self.hosts[me.host].disk.idle_at();
        let down = self.hosts[me.host].is_task_down();
        if !self.runs(me) || !down || self.hosts[me.host].left {
            return;
        }
        // The new task loads the room from the disk, so the old one's commits must be there first.
        if idle_at > self.now {
            return self.at(idle_at + Duration::from_micros(1), SimEvent::TaskOn { me, by_hand });
        }
        let seed = self.random.bytes();
        let host = &mut self.hosts[me.host];
        host.start_task(self.now, seed);
        let Some(process) = &mut host.process else { return };
        if by_hand {
            process.intensity = Intensity::default();
        }
        let waiting = std::mem::take(&mut process.mailbox);
        let peers: Vec<_> = process.neighbours().map(ProcessId::peer).collect();
        self.trace.tell(self.now, || format!("h{}'s task runs again", me.host));
        self.note(|| Note::Restarted { host: me.host, by_hand });
        for peer in peers {
            self.input(me.host, Input::PeerUp(peer));
        }
        for input in waiting {
            self.input(me.host, input);
        }
    }

    /// A user restarts a task that has failed.
    pub fn restart_by_hand(&mut self, host: usize) {
        let process_id = self.hosts[host].process_id();
        if self.hosts[host].is_task_down() {
            self.after(Duration::ZERO, SimEvent::TaskOn { me: process_id, by_hand: true });
        }
    }

    /// Cuts a host's power, and replaces its disk by the latest copy.
    fn restore(&mut self, host: usize, downtime: Duration) {
        let Some(copy) = self.hosts[host].copies.pop() else { return };
        if !self.hosts[host].takes_part() {
            return;
        }
        self.cut_power(host);
        let gone: BTreeSet<Key> =
            self.hosts[host].disk.durable.bodies.keys().filter(|key| !copy.bodies.contains_key(key)).copied().collect();
        if !gone.is_empty() {
            self.hits.hit(Fault::Restored);
        }
        self.trace.tell(self.now, || format!("h{host}'s disk is replaced by a copy without {} messages", gone.len()));
        self.write_off(host, &gone);
        self.hosts[host].disk.durable = copy;
        self.hosts[host].restored = true;
        self.after(downtime, SimEvent::PowerOn(host));
    }

    fn leave(&mut self, host: usize) {
        let present = self.correct().filter(|host| host.has_joined).count();
        if !self.hosts[host].takes_part() || present <= MIN_HOSTS {
            return;
        }
        // Either the computer is switched off, or its program runs on without the room.
        if self.random.chance(0.5) {
            self.cut_power(host);
        } else {
            self.leave_room(host);
        }
        self.hits.hit(Fault::Left);
        let gone: BTreeSet<Key> = self.hosts[host].disk.durable.bodies.keys().copied().collect();
        self.hosts[host].left = true;
        self.write_off(host, &gone);
        self.trace.tell(self.now, || format!("h{host} leaves for good"));
    }

    /// Closes the room on a host. The program runs on and stays connected, and says that it does not know the room.
    fn leave_room(&mut self, host: usize) {
        let Some(process) = &mut self.hosts[host].process else { return };
        process.has_left_room = true;
        process.replica = None;
        process.tick_at = None;
        process.mailbox.clear();
        self.hits.hit(Fault::LeftRoom);
        self.trace.tell(self.now, || format!("h{host} leaves the room"));
        self.time_out_calls_to(host);
    }

    /// Notes that these messages are gone from a host's disk. Those that no other correct host has need not survive the run.
    fn write_off(&mut self, host: usize, gone: &BTreeSet<Key>) {
        for key in gone {
            let is_elsewhere = self.correct().any(|other| other.number != host && other.has_on_disk(key));
            if !is_elsewhere {
                self.ledger.acknowledged.remove(key);
            }
        }
    }

    /// Lets a liar do something of its own accord, and plans the next time.
    pub(crate) fn mischief(&mut self, host: usize) {
        if self.repaired {
            // Mischief ends here, since the replicas cannot become equal as long as anybody writes. Lying answers go on.
            return;
        }
        let now = Timestamp::from_millis(self.hosts[host].clock(self.now).wall_ms);
        let victim = self.hosts[self.random.below(self.plan.correct())].author;
        let Some(liar) = &mut self.hosts[host].liar else { return };
        let lies = liar.mischief(room_id(), now, victim, &mut self.hits);
        let me = self.hosts[host].process_id();
        let neighbours: Vec<ProcessId> = match &self.hosts[host].process {
            Some(process) => process.neighbours().collect(),
            None => Vec::new(),
        };
        for mischief in lies {
            self.trace.tell(self.now, || format!("liar{host} is up to mischief"));
            let (one, two) = match mischief {
                Mischief::All(frame) => (frame.clone(), frame),
                Mischief::Halves(one, two) => (one, two),
            };
            self.ledger.bytes += one.len() + two.len();
            let frames = [Arc::new(SimFrame::new(one)), Arc::new(SimFrame::new(two))];
            // The neighbours get the two frames in turn.
            for (to, frame) in neighbours.iter().zip(frames.iter().cycle()) {
                if !frame.bytes.is_empty() {
                    self.send_frame(me, *to, frame);
                }
            }
        }
        let wait = Duration::from_millis(self.random.between(500, 5000));
        self.after(wait, SimEvent::Mischief(host));
    }

    /// Plans when `host` notices that its connection to `other` is gone. Each end notices it in its own time.
    fn schedule_disconnect(&mut self, host: usize, other: usize) {
        let me = self.hosts[host].process_id();
        let other = self.hosts[other].process_id();
        let wait = MAX_DETECTION_DELAY.mul_f64(self.random.fraction());
        self.after(wait, SimEvent::Connected { me, other, up: false });
    }

    /// Connects two hosts if that is possible.
    pub(crate) fn try_connect(&mut self, a: usize, b: usize) {
        let here = self.hosts[a].process_id();
        let there = self.hosts[b].process_id();
        if !self.can_connect(here, there) {
            return;
        }
        for (me, other) in [(here, there), (there, here)] {
            let known = self.hosts[me.host].connection_to(other.host);
            if known == Some(other) {
                continue;
            }
            // The other host has restarted, and this one has not noticed yet.
            if let Some(former) = known {
                self.close_connection(me, former);
            }
            let soon = Duration::from_millis(self.random.between(1, 30));
            self.after(soon, SimEvent::Connected { me, other, up: true });
        }
    }

    fn can_connect(&self, a: ProcessId, b: ProcessId) -> bool {
        let both_run = self.runs(a) && self.runs(b);
        both_run && self.network.is_linked(a.host, b.host) && !self.is_dropped(a.host, b.host)
    }

    /// Whether either host has dropped the other for breaking the protocol.
    fn is_dropped(&self, a: usize, b: usize) -> bool {
        let drops =
            |a: usize, b: usize| self.hosts[a].process.as_ref().is_some_and(|process| process.dropped.contains(&b));
        drops(a, b) || drops(b, a)
    }

    pub fn on_connection_change(&mut self, me: ProcessId, other: ProcessId, up: bool) {
        if !self.runs(me) {
            return;
        }
        if up {
            self.open_connection(me, other);
        } else {
            self.close_connection(me, other);
        }
    }

    fn open_connection(&mut self, me: ProcessId, other: ProcessId) {
        if !self.can_connect(me, other) {
            // The other side may already believe that it is connected.
            self.schedule_disconnect(other.host, me.host);
            return;
        }
        if self.hosts[me.host].connection_to(other.host).is_some() {
            return;
        }
        let Some(process) = &mut self.hosts[me.host].process else { return };
        process.connected.insert(other.host, other.incarnation);
        *self.meetings.entry((me.host, other.host)).or_default() += 1;
        self.input(me.host, Input::PeerUp(other.peer()));
    }

    fn close_connection(&mut self, me: ProcessId, other: ProcessId) {
        // A connection survives a cut that is mended before either end notices it.
        let has_survived = self.can_connect(me, other) && self.hosts[other.host].is_connected_to(me);
        if has_survived || !self.hosts[me.host].is_connected_to(other) {
            return;
        }
        let Some(process) = &mut self.hosts[me.host].process else { return };
        process.connected.remove(&other.host);
        self.input(me.host, Input::PeerDown(other.peer()));
        self.schedule_disconnect(other.host, me.host);
        self.after(REDIAL_DELAY, SimEvent::TryConnect(me.host.min(other.host), me.host.max(other.host)));
    }
}
