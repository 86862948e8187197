//! Merges messages that do not vouch for each other, with real signatures, in batches. For comparison, ed25519-zebra's
//! batch verifier checks the same messages in the same batches.
//!
//! `cargo bench -p distchat-bench --bench signatures`
//!
//! The target is a ratio of 0.9 or more. The fewer authors there are, the less the verifier has to do for each
//! signature. Batches beyond 256 would make it a tenth faster. They are not used, because one bad signature spoils its
//! batch.

#![allow(missing_docs, clippy::print_stdout, clippy::unwrap_used)]

use std::{hint::black_box, sync::Arc};

use distchat_bench::{
    history::{empty, unvouched},
    lines::{Line, lines},
    table::{duration_of, side_by_side},
};
use distchat_crdt::{Keypair, Message, Zip215};
use ed25519_zebra::{VerificationKeyBytes, batch};
use rand::{SeedableRng, rngs::StdRng};

const LINES: usize = 16_384;

fn main() {
    let lines = lines(LINES);
    for authors in [16, 1024] {
        let lines: Vec<Line> =
            lines.iter().enumerate().map(|(n, line)| Line { speaker: n % authors, ..line.clone() }).collect();
        measure(&lines, authors);
    }
}

fn measure(lines: &[Line], authors: usize) {
    let messages = unvouched(lines, |speaker| {
        Keypair::from_seed(std::array::from_fn(|at| (speaker >> (8 * (at % 2))) as u8 ^ at as u8))
    });
    for size in [64, 256] {
        let batches: Vec<&[Message]> = messages.chunks(size).collect();
        let pages: Vec<Vec<u8>> =
            batches.iter().map(|batch| batch.iter().flat_map(Message::bytes).copied().collect()).collect();
        let signed: Vec<Vec<(VerificationKeyBytes, ed25519_zebra::Signature, Vec<u8>)>> = batches
            .iter()
            .map(|batch| {
                batch
                    .iter()
                    .map(|message| (message.author().0.into(), message.signature().0.into(), message.signed_bytes()))
                    .collect()
            })
            .collect();
        let verifier = Arc::new(Zip215::new([9; 32]));
        let mut decoded = || {
            let batches: Vec<Vec<Message>> = batches.iter().map(|batch| batch.to_vec()).collect();
            duration_of(|| {
                let mut room = empty(verifier.clone());
                for batch in batches {
                    black_box(room.merge(batch));
                }
                assert_eq!(room.index().len(), LINES as u64);
            })
        };
        let mut bytes = || {
            duration_of(|| {
                let mut room = empty(verifier.clone());
                for page in &pages {
                    black_box(room.merge(Message::decode_all(page).unwrap()));
                }
                assert_eq!(room.index().len(), LINES as u64);
            })
        };
        let mut rng = StdRng::seed_from_u64(1);
        let mut alone = || {
            duration_of(|| {
                for batch in &signed {
                    let mut verifier = batch::Verifier::new();
                    for (key, signature, bytes) in batch {
                        verifier.queue((*key, *signature, bytes));
                    }
                    assert!(verifier.verify(&mut rng).is_ok());
                }
            })
        };
        side_by_side(
            &format!("{authors} authors, signatures in batches of {size}"),
            LINES,
            9,
            &mut [
                ("distchat, decode and merge", &mut bytes),
                ("distchat, merge", &mut decoded),
                ("ed25519-zebra alone", &mut alone),
            ],
        );
    }
}
