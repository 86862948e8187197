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
    attempts: usize,
    refused: Vec<Step>,
}

impl Playing {
    fn findings(&self) -> String {
        let findings: Vec<String> = self.verdict.findings.iter().map(ToString::to_string).collect();
        findings.join("\n")
    }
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
        let literal = panic.downcast_ref::<&str>().map(ToString::to_string);
        let text = literal.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_default();
        Verdict { findings: vec![Finding { kind: Kind::Failed, subject: (None, None), text }], ..Verdict::default() }
    });
    Some(Playing { verdict, script: player.world.whole_script(), attempts: player.attempts, refused: player.refused })
}

/// Leaves out ever smaller parts of a story, as long as it keeps its first finding.
fn shorten(mut steps: Vec<Step>, mut failure: Playing) -> Playing {
    let first = failure.verdict.findings[0].clone();
    let is_first = |finding: &Finding| finding.kind == first.kind && finding.subject == first.subject;
    let deadline = Instant::now() + Duration::from_secs(60 * setting("DISTCHAT_SHORTEN_MINUTES", 5));
    let mut length = steps.len() / 2;
    let mut end = steps.len();
    while length > 0 && Instant::now() < deadline {
        let start = end.saturating_sub(length);
        let shorter = [&steps[..start], &steps[end..]].concat();
        let is_alike = |playing: &Playing| playing.verdict.findings.iter().any(is_first);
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
    let Playing { verdict, script, attempts, refused } = &playing;
    let summary = format!("{} of {attempts} acts refused, excuses {:?}", refused.len(), verdict.excuses);
    // A program that refuses everything would have nothing to lose.
    if refused.len() > attempts / 3 {
        eprintln!("story {seed} fails: {summary}\n\n{script}\n");
        return false;
    }
    if verdict.findings.is_empty() {
        eprintln!("story {seed} passes in {} s: {summary}", start.elapsed().as_secs());
        return true;
    }
    eprintln!("story {seed} fails: {summary}\n{}\n", playing.findings());
    let shortest = shorten(steps, playing);
    eprintln!("story {seed}, shortened:\n{}\n\n{}\n", shortest.findings(), shortest.script);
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
