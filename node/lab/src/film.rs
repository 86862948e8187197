//! The JSON that the page plays. Its types are in `web/page/lab/types.d.ts`.

use serde_json::{Value, json};

use super::explain;
use super::lessons::{LESSONS, Lesson, SANDBOX, SEED};
use super::play::checker::{Agreement, Verdict};
use super::play::recording::{Changes, Conditions, Flight, Node, Post, State};
use super::play::{history, play};
use super::script::{Design, NAMES, Script};

pub fn lessons() -> Value {
    let lesson = |it: &Lesson| {
        json!({
            "id": it.id, "title": it.title, "story": it.story, "crdt": it.crdt.text, "original": it.original.text,
            "exercise": it.exercise, "code": it.code, "seed": SEED, "actions": it.actions,
        })
    };
    LESSONS.iter().chain([&SANDBOX]).map(lesson).collect()
}

/// Runs a script. This blocks.
pub fn of(script: &Script) -> Result<Value, String> {
    let recording = play(script)?;
    let packet = |it: &Flight| {
        let (kind, says) = explain::packet(&it.cargo, &recording.posts);
        json!({
            "from": NAMES[it.from], "to": NAMES[it.to], "sent": it.sent, "arrives": it.arrives,
            "ends": it.dropped.unwrap_or(it.arrives), "kind": kind, "says": says,
            "bytes": explain::bytes(&it.cargo, &recording.posts),
            "branch": script.lesson.has_history.then(|| explain::branch(&it.cargo)),
        })
    };
    let full_copy = script.lesson.has_history.then(|| match script.design {
        Design::Crdt => history::disk(0).bodies.values().map(Vec::len).sum(),
        Design::Original => history::LENGTH * history::text(0).len(),
    });
    let nodes = recording.nodes.iter().zip(NAMES).map(|(it, name)| changes(it, |it| node(name, it)));
    Ok(Value::from_iter([
        ("end", json!(recording.now)),
        ("actions", changes(&script.actions, |action| action.describe().into())),
        ("logged_before", json!(recording.logged_before)),
        ("log", json!(recording.log)),
        ("posts", recording.posts.iter().map(post).collect()),
        ("packets", recording.flights.iter().map(packet).collect()),
        ("nodes", nodes.collect()),
        ("conditions", changes(&recording.past_conditions, conditions)),
        ("verdicts", changes(&recording.verdicts, verdict)),
        ("full_copy", json!(full_copy)),
    ]))
}

fn changes<T>(changes: &Changes<T>, value: impl Fn(&T) -> Value) -> Value {
    changes.iter().map(|(at, it)| Value::from([(*at).into(), value(it)])).collect()
}

fn post(it: &Post) -> Value {
    json!({
        "author": NAMES[it.author], "text": it.text, "forged": it.forger.is_some(),
        "acknowledged": it.acknowledged, "facts": explain::post(it),
    })
}

fn node(name: &str, it: &Node) -> Value {
    let state = match it.state {
        State::Running => "running",
        State::Writing => "writing",
        State::Copying => "copying",
        State::Crashed => "crashed",
        State::Failed => "failed",
        State::Off => "off",
    };
    json!({
        "name": name, "state": state, "fingerprint": it.fingerprint,
        "earlier": it.transcript.earlier, "posts": it.transcript.posts,
    })
}

fn conditions(it: &Conditions) -> Value {
    let cuts: Vec<String> = it.cuts.iter().map(|(a, b)| format!("{} {}", NAMES[*a], NAMES[*b])).collect();
    json!({ "cuts": cuts, "clocks": it.clocks, "gossip": it.gossip, "anti-entropy": it.anti_entropy })
}

fn verdict(it: &Verdict) -> Value {
    let agreement = match it.agreement {
        Agreement::Agreed => "agreed",
        Agreement::InFlight => "in-flight",
        Agreement::Partitioned => "partitioned",
        Agreement::Diverged => "diverged",
        Agreement::NobodyRuns => "nobody-runs",
    };
    json!({
        "agreement": agreement, "lost": it.lost, "forged": it.forged,
        "misordered": it.misordered, "violations": it.violations,
    })
}
