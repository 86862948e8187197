//! The JSON that the page plays. Its types are in `web/page/lab/types.d.ts`.

use serde_json::{Value, json};

use super::explain;
use super::lessons::{LESSONS, Lesson, SANDBOX, SEED};
use super::play::checker::{Agreement, CheckerVerdict};
use super::play::recording::{Changes, Conditions, Node, NodeState, Post, Recording};
use super::play::{history, play};
use super::script::{Design, NAMES, Script};

pub fn lessons() -> Value {
    let describe = |lesson: &Lesson| {
        json!({
            "id": lesson.id,
            "title": lesson.title,
            "story": lesson.story,
            "crdt": lesson.crdt.text,
            "original": lesson.original.text,
            "exercise": lesson.exercise,
            "code": lesson.code,
            "seed": SEED,
            "actions": lesson.actions,
        })
    };
    LESSONS.iter().chain([&SANDBOX]).map(describe).collect()
}

/// Runs a script. This blocks.
pub fn of(script: &Script) -> Result<Value, String> {
    let recording = play(script)?;
    let full_copy_bytes = script.lesson.has_history.then(|| match script.design {
        Design::Crdt => history::complete_disk().bodies.values().map(Vec::len).sum(),
        Design::Original => history::LENGTH * history::text_length(),
    });
    let nodes = recording.nodes.iter().zip(NAMES).map(|(states, name)| changes(states, |state| node(name, state)));
    let packets = (0..recording.flights.len()).map(|index| packet(index, &recording, script.lesson));
    Ok(Value::from_iter([
        ("end", json!(recording.now)),
        ("actions", changes(&script.actions, |action| action.describe().into())),
        ("logged_before", json!(recording.logged_before)),
        ("log", json!(recording.log)),
        ("posts", recording.posts.iter().map(post).collect()),
        ("packets", packets.collect()),
        ("nodes", nodes.collect()),
        ("conditions", changes(&recording.past_conditions, conditions)),
        ("verdicts", changes(&recording.verdicts, verdict)),
        ("full_copy", json!(full_copy_bytes)),
    ]))
}

fn packet(index: usize, recording: &Recording, lesson: &Lesson) -> Value {
    let flight = &recording.flights[index];
    let (kind, says) = explain::packet(&flight.payload, &recording.posts);
    let branch = if lesson.has_history { explain::branch(&flight.payload) } else { None };
    json!({
        "from": NAMES[flight.from],
        "to": NAMES[flight.to],
        "sent": flight.sent,
        "arrives": flight.arrives,
        "ends": flight.dropped.unwrap_or(flight.arrives),
        "kind": kind,
        "says": says,
        "bytes": explain::bytes(&flight.payload, &recording.posts),
        "branch": branch,
        "posts": explain::carried_posts(&flight.payload, &recording.posts),
        "dropped_by": recording.dropped_by.get(&index),
    })
}

fn changes<T>(changes: &Changes<T>, value: impl Fn(&T) -> Value) -> Value {
    changes.iter().map(|(at, state)| Value::from([(*at).into(), value(state)])).collect()
}

fn post(post: &Post) -> Value {
    json!({
        "author": NAMES[post.author],
        "text": post.text,
        "forged": post.forger.is_some(),
        "acknowledged": post.acknowledged,
        "facts": explain::post(post),
    })
}

fn node(name: &str, node: &Node) -> Value {
    let state = match node.state {
        NodeState::Running => "running",
        NodeState::Writing => "writing",
        NodeState::Copying => "copying",
        NodeState::Crashed => "crashed",
        NodeState::Failed => "failed",
        NodeState::Off => "off",
    };
    json!({
        "name": name,
        "state": state,
        "fingerprint": node.fingerprint,
        "earlier": node.transcript.earlier,
        "posts": node.transcript.posts,
    })
}

fn conditions(conditions: &Conditions) -> Value {
    let cuts: Vec<String> = conditions.cuts.iter().map(|(a, b)| format!("{} {}", NAMES[*a], NAMES[*b])).collect();
    json!({
        "cuts": cuts,
        "clocks": conditions.clocks,
        "gossip": conditions.gossip,
        "anti-entropy": conditions.anti_entropy,
    })
}

fn verdict(verdict: &CheckerVerdict) -> Value {
    let agreement = match verdict.agreement {
        Agreement::Agreed => "agreed",
        Agreement::InFlight => "in-flight",
        Agreement::Partitioned => "partitioned",
        Agreement::Diverged => "diverged",
        Agreement::NobodyRuns => "nobody-runs",
    };
    json!({
        "agreement": agreement,
        "lost": verdict.lost,
        "forged": verdict.forged,
        "misordered": verdict.misordered,
        "violations": verdict.violations,
    })
}
