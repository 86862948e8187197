use std::path::Path;

use serde_json::{Value, json};

use super::lessons::{LESSONS, SANDBOX};
use super::play::checker::Agreement::{self, Agreed, Diverged, InFlight, Partitioned};
use super::play::play;
use super::play::recording::{NodeState, Recording};
use super::script::{Design, NAMES, Script};
use super::world::random::Random;
use super::{explain, film};

fn run(design: &str, actions: &str) -> Recording {
    play(&Script::parse(&format!("sandbox {design} 1\n{}", actions.replace("; ", "\n"))).unwrap()).unwrap()
}

fn run_lesson(id: &str, design: Design) -> Recording {
    let lesson = LESSONS.iter().find(|lesson| lesson.id == id).unwrap();
    play(&lesson.script(design).unwrap()).unwrap()
}

fn packets_of(script: &str) -> Vec<Value> {
    let film = film::of(&Script::parse(script).unwrap()).unwrap();
    film["packets"].as_array().unwrap().clone()
}

/// Returns the posts that each node shows in the end.
fn transcripts(recording: &Recording) -> Vec<Vec<usize>> {
    let last_states = recording.nodes.iter().map(|changes| changes.last().unwrap());
    last_states.map(|(_, node)| node.transcript.posts.clone()).collect()
}

fn has_logged(recording: &Recording, text: &str) -> bool {
    recording.log.iter().any(|(_, line)| line.contains(text))
}

#[test]
fn code_paths_of_lessons_exist() {
    for path in LESSONS.iter().chain([&SANDBOX]).flat_map(|lesson| lesson.code) {
        assert!(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path).is_file(), "{path}");
    }
}

/// Nodes correct their clocks by each other, which could leave the hash and the counter with nothing to decide.
#[test]
fn lessons_on_order_need_the_hash_and_the_counter() {
    for (id, ticks) in [("concurrent-posts", 0), ("wrong-clocks", 1)] {
        let posts = run_lesson(id, Design::Crdt).posts;
        let [first, second] = [0, 1].map(|n| posts[n].message.as_ref().unwrap().time().0);
        assert_eq!(second, first + ticks, "{id}");
    }
}

#[test]
fn checker_tells_in_flight_from_diverged() {
    let check = |design, actions: &str, expected: &[Agreement]| {
        let seen: Vec<_> = run(design, actions).verdicts.iter().skip(1).map(|(_, verdict)| verdict.agreement).collect();
        assert_eq!(seen, expected, "{design}: {actions}");
    };
    let partition = "0 cut Eve; 0 post Ana a; 15000 heal Eve";
    check("original", "0 post Ana a", &[InFlight, Agreed]);
    check("original", partition, &[Diverged]);
    check("crdt", partition, &[InFlight, Partitioned, InFlight, Agreed]);
    check("crdt", "0 gossip off; 0 post Ana a", &[InFlight, Agreed]);
    let without = format!("0 anti-entropy off; {partition}; 200000 anti-entropy on");
    check("crdt", &without, &[InFlight, Partitioned, InFlight, Diverged, InFlight, Agreed]);
}

#[test]
fn original_links_are_reliable_and_ordered() {
    let recording = run("original", "0 post Ana a; 0 post Ana b; 10 drop Ana Ben 0; 11 post Ana c; 900 add");
    assert!(recording.flights[0].dropped.is_some());
    assert_eq!(transcripts(&recording), [[0, 1, 2]; 6]);
    assert!(run("original", "0 post Ana a; 1 power Ana off").verdicts.iter().all(|(_, verdict)| verdict.lost == 0));
}

#[test]
fn checker_finds_an_answer_before_its_question() {
    assert_eq!(run("original", "0 post Ana q; 10 drop Ana Eve 0; 101 post Ben a").verdict().misordered, 1);
}

#[test]
fn supervisor_gives_up_after_six_crashes() {
    let crashes: String = (0..6).map(|second| format!("{second}000 crash Ben\n")).collect();
    assert!(run("crdt", &crashes).nodes[1].iter().any(|(at, node)| *at == 5000 && node.state == NodeState::Failed));
}

#[test]
fn descent_costs_a_fraction_of_a_full_copy() {
    let lesson = LESSONS.iter().find(|lesson| lesson.has_history).unwrap();
    let film = film::of(&lesson.script(Design::Crdt).unwrap()).unwrap();
    let packets = film["packets"].as_array().unwrap();
    assert!(packets.iter().filter(|packet| packet["kind"] == "tree").count() >= 4);
    let bytes: u64 = packets.iter().map(|packet| packet["bytes"].as_u64().unwrap()).sum();
    assert!(bytes * 100 < film["full_copy"].as_u64().unwrap(), "{bytes}");
}

#[test]
fn random_actions_never_break_the_replicas() {
    let forms =
        "post A x,post A y,forge A B x,cut A,cut A B,heal A,drop A B 0,crash A,power A off,power A on,clock A -20";
    let forms: Vec<&str> = forms.split(',').collect();
    for seed in 0..20 {
        let mut random = Random::new(seed, 0);
        let mut at = 0;
        let mut actions = "0 add\n".to_owned();
        for _ in 0..40 {
            let a = random.below(7);
            let form = random.pick(&forms).unwrap().replace('B', "#").replace('A', NAMES[a]);
            at += random.between(0, 200);
            actions += &format!("{at} {}\n", form.replace('#', NAMES[(a + 1) % 7]));
        }
        actions.extend(NAMES.map(|name| format!("{at} heal {name}\n{at} power {name} on\n")));
        assert_eq!(run("crdt", &actions).verdict(), SANDBOX.expected(Design::Crdt), "{actions}");
        assert_ne!(run("original", &actions).verdict().agreement, InFlight, "{actions}");
    }
}

#[test]
fn malformed_scripts_are_refused() {
    let check = |text: &str, why| assert!(Script::parse(text).err().is_some_and(|error| error.contains(why)), "{text}");
    check("", "begins with");
    check("nothing crdt 1", "no such lesson");
    check("sandbox raft 1", "no such design");
    check("sandbox crdt -1", "a seed");
    for (actions, why) in [
        ("0 post Zoe hi", "no such node"),
        ("0 post Ana", "printable"),
        ("0 cut Ana Ana", "does not know"),
        ("0 clock Ana -9223372036854775808", "a day at most"),
        ("3600001 add", "within 60 minutes"),
        ("2 add\n1 add", "order"),
        (&"0 add\n".repeat(4), "at most 8 nodes"),
        (&"0 crash Ana\n".repeat(101), "too long"),
        (&"x".repeat(8000), "too long"),
    ] {
        check(&format!("sandbox crdt 1\n{actions}"), why);
    }
}

#[test]
fn checker_counts_a_lost_history_and_no_list_that_is_under_way() {
    let blackout: String = NAMES[..5].iter().map(|name| format!("\n0 power {name} off")).collect();
    let lost =
        |design| play(&Script::parse(&format!("one-missing {design} 1{blackout}")).unwrap()).unwrap().verdict().lost;
    assert_eq!(["original", "crdt"].map(lost), [10_000, 0]);
    let answered = run("original", "100 cut Ana; 200 post Ana x; 1000 heal Ana; 1100 crash Ben; 1201 crash Ana");
    assert!(answered.verdicts.iter().all(|(_, verdict)| verdict.lost == 0));
}

#[test]
fn every_stamp_comes_with_its_reason() {
    for (actions, reason) in [
        ("100 post Ana a", "the stamp is 57 ms behind"),
        ("0 cut Ana; 30000 post Ana a", "takes the sender's time"),
        ("0 clock Dev -60; 100 post Dev a", "a peer's clock won"),
        ("100 post Ana a; 100 post Ana b", "adds 1 to the counter"),
        ("100 forge Eve Ana a", "A forger can choose"),
    ] {
        let recording = run("crdt", actions);
        let facts = explain::post(recording.posts.last().unwrap()).join(" ");
        assert!(facts.contains(reason), "{actions}: {facts}");
    }
}

#[test]
fn packets_name_the_posts_that_they_carry() {
    for head in ["sandbox original 1", "sandbox crdt 1", "sandbox crdt 1\n0 gossip off"] {
        let packets = packets_of(&format!("{head}\n100 post Ben Pizza?\n100 post Cleo Sushi?"));
        for (post, text) in ["Pizza?", "Sushi?"].into_iter().enumerate() {
            let carries = |packet: &Value| packet["posts"].as_array().unwrap().contains(&json!(post));
            assert!(packets.iter().any(carries), "{head}");
            for packet in &packets {
                assert_eq!(carries(packet), packet["says"].as_str().unwrap().contains(text), "{packet}");
            }
        }
    }
}

#[test]
fn dropped_packet_names_its_action() {
    for design in ["crdt", "original"] {
        let mut packets = packets_of(&format!("sandbox {design} 1\n100 post Ben a\n145 drop Ben Dev 0"));
        packets.retain(|packet| !packet["dropped_by"].is_null());
        assert_eq!(packets.len(), 1, "{design}");
        assert_eq!(packets[0]["dropped_by"], 1);
        assert_eq!(packets[0]["to"], "Dev");
    }
}

#[test]
fn log_says_that_the_lab_restarts_a_failed_task() {
    let crashes: String = (0..6).map(|second| format!("{second}000 crash Ben\n")).collect();
    assert!(has_logged(&run("crdt", &crashes), "the lab restarts Ben's task"));
}

#[test]
fn lessons_use_the_terms_of_the_field() {
    let texts = film::lessons().to_string();
    for term in ["conflict-free replicated data type", "grow-only set", "hybrid logical clock", "Merkle tree"] {
        assert!(texts.contains(term), "{term}");
    }
    assert!(!texts.contains("This design"));
}

#[test]
fn events_that_lessons_tell_of_happen() {
    let check =
        |id: &str, design: Design, event: &str| assert!(has_logged(&run_lesson(id, design), event), "{id}: {event}");
    check("partition", Design::Crdt, "synced with Eve");
    check("stale-primary", Design::Original, "Eve starts, and asks for Ana's list");
    check("power-cut", Design::Crdt, "The supervisor restarts Ben's task");
    check("power-cut", Design::Crdt, "Cleo's disk was in the middle of a write");
    check("power-cut", Design::Original, "Ben starts, and asks for Ana's list");
    check("one-missing", Design::Crdt, "Eve has synced with Ana: got 1");
    check("one-missing", Design::Original, "Eve starts, and asks for Ana's list");
    check("forgery", Design::Crdt, "refuses the forged message");

    assert_eq!(transcripts(&run_lesson("stale-primary", Design::Original)), [[0]; 5], "Ben's message is lost");
    assert_eq!(run_lesson("power-cut", Design::Crdt).posts[1].acknowledged, None, "Cleo is never told");
}

#[test]
fn message_from_the_future_is_kept_and_not_followed() {
    let actions = "0 cut Eve; 0 clock Eve 600; 30000 post Eve early; 31000 heal Eve; 60000 post Ana late";
    assert_eq!(transcripts(&run("crdt", actions)), [[1, 0]; 5]);
}
