//! Random numbers, which repeat with the same seed.

use std::time::{SystemTime, UNIX_EPOCH};

/// Takes a seed from `DISTCHAT_SEED`, or else from the clock. The output of a failed test contains the seed.
pub fn seed() -> u64 {
    let seed = match std::env::var("DISTCHAT_SEED") {
        Ok(seed) => seed.parse().expect("DISTCHAT_SEED is a number"),
        Err(_) => {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as u64;
            now ^ (u64::from(std::process::id()) << 32)
        }
    };
    eprintln!("DISTCHAT_SEED={seed}");
    seed
}

/// SplitMix64.
pub struct Random(u64);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Begins with the test's [`seed`].
    pub fn seeded() -> Self {
        Self(seed())
    }

    /// Returns a number below `end`.
    pub fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ z >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ z >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ z >> 31) % end as u64) as usize
    }

    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for at in (1..items.len()).rev() {
            items.swap(at, self.below(at + 1));
        }
    }
}
