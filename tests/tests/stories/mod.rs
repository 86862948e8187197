//! Random stories of a team, played with the real program and a real relay. See `docs/internals/testing.md`.

mod agreement;
mod check;
mod draw;
mod excuses;
mod model;
mod player;
mod script;
mod step;
mod view;
mod world;

use std::{
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{binary::workspace, helpers::random};

use self::{
    check::{Finding, Kind, Verdict},
    player::Player,
    script::Script,
    step::Step,
    world::World,
};

struct Playing {
    verdict: Verdict,
    script: Script,
    refusals: usize,
}

/// Returns `None` if this machine cannot play stories.
fn play(steps: &[Step]) -> Option<Playing> {
    let mut player = Player::new(World::new()?);
    let played = catch_unwind(AssertUnwindSafe(|| {
        player.found_team();
        for step in steps {
            player.play(step);
        }
        check::check(&mut player)
    }));
    let verdict = played.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned().unwrap_or_default();
        Verdict { findings: vec![Finding { kind: Kind::Failed, text }], ..Verdict::default() }
    });
    Some(Playing { verdict, script: player.world.script.clone(), refusals: player.refusals })
}

/// Leaves out ever smaller parts of a story, as long as it has a finding of the same kind.
fn shorten(mut steps: Vec<Step>, mut failure: Playing) -> Playing {
    let kind = failure.verdict.findings[0].kind;
    let deadline = Instant::now() + Duration::from_secs(60 * setting("DISTCHAT_SHORTEN_MINUTES", 5));
    let mut length = steps.len() / 2;
    let mut end = steps.len();
    while length > 0 && Instant::now() < deadline {
        let start = end.saturating_sub(length);
        let shorter = [&steps[..start], &steps[end..]].concat();
        let is_alike = |playing: &Playing| playing.verdict.findings.iter().any(|finding| finding.kind == kind);
        if let Some(playing) = play(&shorter).filter(is_alike) {
            steps = shorter;
            failure = playing;
        }
        end = start;
        if end == 0 {
            length /= 2;
            end = steps.len();
        }
    }
    failure
}

/// Plays the story of a seed, and returns whether it has passed.
fn passes(seed: u64) -> bool {
    let start = Instant::now();
    let steps = draw::story(seed);
    let Some(playing) = play(&steps) else { return true };
    let Playing { verdict, refusals, .. } = &playing;
    let summary = format!("{} steps, {refusals} refused, excuses {:?}", steps.len(), verdict.excuses);
    if verdict.findings.is_empty() {
        eprintln!("story {seed} passes in {} s: {summary}", start.elapsed().as_secs());
        // A program that refuses everything would have nothing to lose.
        return *refusals < steps.len() / 4;
    }
    let shortest = shorten(steps, playing);
    let findings: Vec<String> = shortest.verdict.findings.iter().map(ToString::to_string).collect();
    eprintln!("story {seed} fails: {summary}\n{}\n\n{}\n", findings.join("\n"), shortest.script);
    false
}

fn setting(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |value| value.parse().expect("a number"))
}

/// Plays stories side by side, since they mostly wait. The first has the seed of `DISTCHAT_SEED`.
fn play_many(side_by_side: u64, time: Duration) {
    let next_seed = AtomicU64::new(random::seed());
    let deadline = Instant::now() + time;
    let play_until_deadline = || {
        let mut failed = Vec::new();
        loop {
            let seed = next_seed.fetch_add(1, Ordering::Relaxed);
            if !passes(seed) {
                failed.push(seed);
            }
            if Instant::now() > deadline {
                return failed;
            }
        }
    };
    let failed: Vec<u64> = thread::scope(|scope| {
        let players: Vec<_> = (0..side_by_side).map(|_| scope.spawn(play_until_deadline)).collect();
        players.into_iter().flat_map(|player| player.join().unwrap()).collect()
    });
    assert!(failed.is_empty(), "these seeds fail: {failed:?}; `stories::one_story` plays that of DISTCHAT_SEED");
}

#[test]
#[ignore = "slow"]
#[cfg(feature = "full")]
fn one_story() {
    play_many(1, Duration::ZERO);
}

#[test]
#[ignore = "slow"]
#[cfg(feature = "full")]
fn many_stories() {
    let minutes = setting("DISTCHAT_STORY_MINUTES", 0);
    play_many(setting("DISTCHAT_SIDE_BY_SIDE", 4), Duration::from_secs(60 * minutes));
}

#[test]
fn each_excuse_is_a_limit_that_a_document_states() {
    for excuse in excuses::EXCUSES {
        let document = fs::read_to_string(workspace().join(excuse.document)).unwrap();
        let words: Vec<&str> = document.split_whitespace().collect();
        assert!(words.join(" ").contains(excuse.quote), "{} does not say {:?}", excuse.document, excuse.quote);
    }
}
