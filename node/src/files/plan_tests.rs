use distchat_crdt::FileRoot;

use super::*;

const SIZE: u64 = 100 * BLOCK + 7;

/// Returns a plan whose peers have said that they hold these ranges.
fn plan<const N: usize>(now: Instant, held: [Range<u64>; N]) -> (FetchPlan, [PeerId; N]) {
    let seed = rand::random();
    eprintln!("seed {seed}");
    let mut plan = FetchPlan::new(ContentId { root: FileRoot([1; 32]), size: SIZE }, &ByteRanges::empty(), seed);
    let peers = held.each_ref().map(|_| PeerId::random());
    plan.set_peers(now, peers.iter().map(|peer| (*peer, false)).collect());
    assert_eq!(plan.begin_questions(now).len(), N);
    for (peer, held) in peers.iter().zip(held) {
        plan.note_answer(now, peer, &(0..0), PeerAnswer::Holds(held.into()));
    }
    (plan, peers)
}

/// Answers all requests, except those to `silent`. Returns them.
fn serve(plan: &mut FetchPlan, now: Instant, silent: Option<PeerId>) -> Vec<(PeerId, Range<u64>)> {
    let mut served = Vec::new();
    loop {
        let requests = plan.begin_requests(now, 0);
        if requests.is_empty() {
            break;
        }
        for (peer, range) in requests.iter().filter(|(peer, _)| Some(*peer) != silent) {
            plan.note_answer(now, peer, range, PeerAnswer::Stored(Duration::from_millis(1)));
            served.push((*peer, range.clone()));
        }
    }
    served
}

#[test]
fn partial_holders_together_give_each_byte_once() {
    let now = Instant::now();
    let (mut plan, _) = plan(now, [0..60 * BLOCK, 40 * BLOCK..SIZE]);
    let served = serve(&mut plan, now, None);
    assert!(plan.is_complete());
    assert_eq!(served.iter().map(|(_, range)| range.end - range.start).sum::<u64>(), SIZE);
    assert!(served.iter().all(|(_, range)| plan.content.is_aligned(range)));
}

#[test]
fn whole_holder_is_first_asked_for_what_others_lack() {
    let now = Instant::now();
    let (mut plan, [whole, partial]) = plan(now, [0..SIZE, 0..90 * BLOCK]);
    let served = serve(&mut plan, now, Some(partial));
    let rare = served.iter().take_while(|(peer, range)| *peer == whole && range.start >= 90 * BLOCK);
    assert_eq!(rare.map(|(_, range)| range.end - range.start).sum::<u64>(), SIZE - 90 * BLOCK);
}

#[test]
fn ranges_of_a_silent_holder_go_to_another() {
    let now = Instant::now();
    let (mut plan, [_, silent]) = plan(now, [0..SIZE, 0..SIZE]);
    serve(&mut plan, now, Some(silent));
    assert!(!plan.is_complete());
    serve(&mut plan, now + Duration::from_secs(6), Some(silent));
    assert!(plan.is_complete());
}

#[test]
fn faulty_holder_is_not_asked_again() {
    let now = Instant::now();
    let (mut plan, [honest, faulty]) = plan(now, [0..SIZE, 0..SIZE]);
    for (peer, range) in plan.begin_requests(now, 0) {
        let answer = if peer == faulty { PeerAnswer::Wrong(FileError::WrongBytes) } else { PeerAnswer::Stored(PAUSE) };
        plan.note_answer(now, &peer, &range, answer);
    }
    assert!(!plan.begin_questions(now + LONGEST_PAUSE).contains(&faulty));
    let served = serve(&mut plan, now, None);
    assert!(served.iter().all(|(peer, _)| *peer == honest));
    assert!(plan.is_complete());
}

#[test]
fn requests_that_fail_together_cost_one_pause() {
    let now = Instant::now();
    let (mut plan, [holder]) = plan(now, [0..SIZE; 1]);
    let requests = plan.begin_requests(now, 0);
    assert!(requests.len() > 1);
    for (peer, range) in &requests {
        plan.note_answer(now, peer, range, PeerAnswer::Nothing);
    }
    assert_eq!(plan.begin_questions(now + PAUSE), [holder]);
}
