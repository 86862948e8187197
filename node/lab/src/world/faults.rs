//! What can go wrong, and how often it did. A fault that never had an effect has proven nothing.

use std::{collections::BTreeMap, fmt};

macro_rules! faults {
    ($($(#[$doc:meta])* $name:ident = $text:literal),+ $(,)?) => {
        /// Something that goes wrong in a run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Fault { $($(#[$doc])* $name),+ }

        impl Fault {
            /// All faults.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// Returns a few words for it.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => $text),+ }
            }
        }
    };
}

faults! {
    /// A packet vanished.
    Lost = "lost",
    /// A packet came twice.
    Duplicated = "duplicated",
    /// A packet took more than a second.
    Delayed = "delayed",
    /// A packet came before one that was sent earlier on the same way.
    Reordered = "reordered",
    /// A packet spent more than a second on links of limited bandwidth.
    SlowLink = "slow link",
    /// A packet met a cut in both directions.
    Partitioned = "partitioned",
    /// A packet met a cut in its direction only.
    OneWay = "cut one way",
    /// A process ended without warning.
    Crashed = "crashed",
    /// A crashed process had accepted messages that were not on disk yet, and they were lost.
    LostUnsynced = "lost unsynced",
    /// A room's task crashed and was started again.
    TaskCrashed = "task crashed",
    /// A room's task crashed too often and stayed down until somebody started it.
    GaveUp = "gave up",
    /// A disk was replaced by an older copy of itself, and messages were gone from it.
    Restored = "restored",
    /// An author wrote twice under one sequence number, by accident.
    Forked = "forked",
    /// An author erased a message.
    Erased = "erased",
    /// A clock was more than a minute off.
    ClockOff = "clock off",
    /// A clock ran too fast or too slow.
    ClockDrift = "clock drift",
    /// A clock was set while the node ran.
    ClockSet = "clock set",
    /// A node joined after the others had been talking.
    Joined = "joined",
    /// A node left for good.
    Left = "left",
    /// A node left the room while its program ran on.
    LeftRoom = "left the room",
    /// A commit took more than a second to be on disk.
    SlowDisk = "slow disk",
    /// A liar sent different messages with the same sequence number to different peers.
    Equivocated = "equivocated",
    /// A liar referred to messages that nobody wrote.
    ForgedRef = "forged reference",
    /// A liar vouched for a message of its own without a signature.
    VouchedUnsigned = "vouched for unsigned bytes",
    /// A liar vouched for such messages with one that was dated in the future.
    VouchedLater = "vouched from the future",
    /// A liar vouched for a message in another's name.
    VouchedForAnother = "vouched in another's name",
    /// A liar sent a bad signature.
    BadSignature = "bad signature",
    /// A liar dated a message into the past.
    Backdated = "backdated",
    /// A liar dated a message into the future.
    ForwardDated = "forward-dated",
    /// A liar lied in a hello or its answer: about roots, counts or its clock.
    LyingHello = "lying hello",
    /// A liar invented nodes of its tree.
    ForgedNodes = "forged nodes",
    /// A liar kept messages to itself.
    Withheld = "withheld",
    /// A liar answered something else, or nothing that can be read.
    Garbage = "garbage",
    /// A liar answered with messages that were not asked for.
    WrongRange = "wrong range",
    /// A liar answered with known messages, as if there were more to come.
    Treadmill = "kept busy",
    /// A liar answered as late as it could, each time with only one new message.
    Dripped = "dripped",
    /// A liar said that it was busy.
    Stalled = "stalled",
    /// A liar sent old messages again.
    Replayed = "replayed",
    /// A liar *ground* ids: it tried many messages, and sent those whose ids begin alike.
    GroundId = "ground ids",
    /// A liar did not answer at all.
    Silent = "silent",
    /// A liar claimed to hold messages that it may not have.
    FalseReceipt = "false receipt",
    /// A liar was dropped.
    LiarDropped = "liar dropped",
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// How often each fault had an effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hits(BTreeMap<Fault, u64>);

impl Hits {
    /// Counts one occurrence.
    pub fn hit(&mut self, fault: Fault) {
        *self.0.entry(fault).or_default() += 1;
    }

    /// Returns how often a fault had an effect.
    pub fn of(&self, fault: Fault) -> u64 {
        self.0.get(&fault).copied().unwrap_or(0)
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Self) {
        for (fault, hits) in &other.0 {
            *self.0.entry(*fault).or_default() += hits;
        }
    }

    /// Returns the faults that never had an effect.
    pub fn missed(&self) -> Vec<Fault> {
        Fault::ALL.iter().copied().filter(|fault| self.of(*fault) == 0).collect()
    }
}
