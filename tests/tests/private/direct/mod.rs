//! Direct messages: each arrives exactly once, and goes to the key that its writer means.

mod addressee;
mod line_mode;
mod reinstall;
mod requests;

use std::{collections::BTreeSet, fs, thread, time::Duration};

use distchat_node::MAX_DIRECT_BODY;
use distchat_tests::{
    Chat, Lan, Machine, PATIENCE,
    helpers::{
        chats::pair,
        command::{assert_has, author, run, run_plain, texts},
        random::Random,
        wait::{ask_until, greet, room_of, settle, wait_event},
    },
    is, is_message, skip,
};

fn three_acquaintances(lan: &Lan) -> [Chat; 3] {
    let chats =
        [(0, "ann"), (1, "bob"), (2, "cem")].map(|(host, name)| lan.host(host).chat(name).room("general").start());
    greet(&chats.each_ref());
    chats
}

fn times_shown(chat: &Chat, text: &str) -> usize {
    chat.all_events().iter().filter(|event| is_message(event, text)).count()
}

#[test]
#[ignore = "slow"]
fn direct_message_arrives_once_without_a_common_room_at_any_length() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let ann = lan.host(0).chat("ann");
    let bob = lan.host(1).chat("bob").room("elsewhere").start();
    let to_bob = format!("dm/{}", bob.author());
    let longest = "x".repeat(MAX_DIRECT_BODY);
    for text in ["psst", &longest] {
        run(&ann, &["send", &to_bob, "--wait", "1", text]);
    }
    let refused = ann.clone().options(["send", &to_bob, &format!("{longest}x")]).run(b"");
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.stderr.concat().contains("15785"), "{refused:?}");
    let conversation = format!("dm/{}", &author(&ann)[..8]);
    assert_eq!(wait_event(&bob, "request")["room"], conversation);
    assert_eq!(room_of(&bob, &longest), conversation);

    let ann = ann.start();
    // Any stranger can call themselves ann in a request.
    assert_eq!(bob.ask("/msg ann yes?", "error")["code"], "unknown-person");
    bob.send(&format!("/msg {} yes?", ann.author()));
    ann.wait_text("yes?");
    ask_until(&bob, "/contacts", "contacts", |answer| answer["contacts"][0]["standing"] == "accepted");
    assert_eq!(texts(bob.launch(), &conversation), ["psst", &longest, "yes?"]);
    assert_eq!(times_shown(&bob, "psst"), 1);
    assert_eq!(times_shown(&bob, &longest), 1);
}

#[test]
#[ignore = "slow"]
fn third_node_carries_the_envelope_when_the_two_never_meet() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [mut ann, mut bob, cem] = three_acquaintances(&lan);
    bob.stop();
    let longest = "y".repeat(MAX_DIRECT_BODY);
    ann.send(&format!("/msg bob {longest}"));
    assert_eq!(wait_event(&ann, "carried")["room"], "dm/bob");
    ann.stop();
    // A command that runs its own node opens the common room for the envelope.
    let sent = run(&lan.host(0).chat("ann"), &["send", "dm/bob", "--linger", "6", "from a script"]);
    assert_eq!(sent.last().unwrap()["event"], "carried", "{sent:?}");

    bob.restart();
    assert_eq!([room_of(&bob, &longest), room_of(&bob, "from a script")], ["dm/ann"; 2]);
    bob.restart();
    ann.restart();
    ann.send("/msg bob in person");
    bob.wait_text("in person");
    assert_eq!(texts(bob.launch(), "dm/ann"), [&longest, "from a script", "in person"]);
    assert_eq!(times_shown(&bob, &longest), 1);
    assert_eq!(times_shown(&bob, "from a script"), 1);
    assert_eq!(cem.history().len(), 3);
    assert_eq!(times_shown(&cem, "from a script"), 0);
}

#[test]
fn direct_message_without_envelopes_waits_for_the_addressee() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    let before = ann.fingerprint();
    bob.stop();
    ann.stop();
    let said =
        run_plain(&machine.chat("ann"), &["send", "dm/bob", "--no-envelopes", "--linger", "0.5", "later"], "", 7);
    assert_has(&said, "it has not reached bob yet");
    ann.restart_as(|launch| launch.options(["--no-envelopes"]));
    bob.restart();
    assert_eq!(room_of(&bob, "later"), "dm/ann".to_owned());
    assert_eq!(ann.fingerprint(), before);
}

#[test]
#[ignore = "slow"]
fn direct_message_arrives_once_although_either_side_is_killed() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [mut ann, mut bob, _cem] = three_acquaintances(&lan);
    let mut random = Random::seeded();
    for round in 0..10 {
        for number in 0..5 {
            ann.send(&format!("/msg bob {round}.{number}"));
            bob.send(&format!("/msg ann {round},{number}"));
        }
        // Some kills come early, and some after the time at which an envelope is due.
        let longest = if round % 4 == 3 { 3000 } else { 200 };
        let (first, second) = if random.below(2) == 0 { (&mut ann, &mut bob) } else { (&mut bob, &mut ann) };
        thread::sleep(Duration::from_millis(random.below(200) as u64));
        first.kill9();
        second.send(&format!("/msg {} {round} alone", first.author()));
        thread::sleep(Duration::from_millis(random.below(longest) as u64));
        if random.below(2) == 0 {
            second.restart();
        }
        first.restart();
    }
    for (chat, other) in [(&ann, "dm/bob"), (&bob, "dm/ann")] {
        chat.send(&format!("/join {other}"));
        chat.say_and_wait(&format!("done, {other}"));
    }
    let acknowledged = [&ann, &bob].into_iter().flat_map(Chat::reported).map(|message| message.text);
    let acknowledged: BTreeSet<String> = acknowledged.filter(|text| !text.starts_with("hello")).collect();
    settle(&[&ann, &bob]);
    let held: Vec<String> = bob.history().into_iter().map(|message| message.text).collect();
    assert!(acknowledged.len() > 10, "{acknowledged:?} {held:?}");
    assert!(acknowledged.iter().all(|text| held.contains(text)), "{acknowledged:?} {held:?}");
    assert_eq!(held.iter().collect::<BTreeSet<_>>().len(), held.len(), "{held:?}");
    assert!(held.iter().all(|text| times_shown(&ann, text) <= 1 && times_shown(&bob, text) <= 1));
}

#[test]
#[ignore = "slow"]
fn blocked_key_is_refused_in_person_and_in_envelopes() {
    let (ann, bob) = pair(&Machine::loopback(), &["general"]);
    greet(&[&ann, &bob]);
    assert_eq!(bob.ask("/block ann", "contact")["standing"], "blocked");
    ann.send("/msg bob let me in");
    // Bob himself holds the envelope.
    wait_event(&ann, "carried");
    assert_eq!(bob.launch().clone().without_rooms().options(["send", "dm/ann", "no"]).run(b"").code, Some(2));
    assert_eq!(times_shown(&bob, "let me in"), 0);
    bob.ask("/unblock ann", "contact");
    assert_eq!(room_of(&bob, "let me in"), "dm/ann");
}

#[test]
fn known_nick_with_a_new_key_is_somebody_else() {
    let machine = Machine::loopback();
    let (ann, mut bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    let codes = [ann.ask("/verify bob", "code"), bob.ask("/verify ann", "code")];
    assert_eq!(codes[0]["code"], codes[1]["code"]);
    assert_eq!(codes[0]["code"].as_str().unwrap().len(), 71);
    assert_eq!(run(ann.launch(), &["verify", "bob", "yes"])[0]["trust"], "verified");
    let old = bob.author();
    bob.stop();
    fs::remove_dir_all(bob.launch().profile_dir()).unwrap();
    bob.restart();
    greet(&[&ann, &bob]);

    bob.send("/msg ann it is me");
    let request = wait_event(&ann, "request");
    assert_eq!(room_of(&ann, "it is me"), format!("dm/bob-{}", &bob.author()[..8]));
    assert_eq!(request["namesakes"][0], old);
    assert_eq!(request["trust"], "unverified");
    let doubt = ann.ask("/msg bob is it?", "doubt");
    assert_eq!(doubt["author"], old);
    assert_eq!(doubt["trust"], "verified");
    assert_eq!(doubt["namesakes"][0], bob.author());

    // For somebody who has bound neither key, the nick is ambiguous.
    let cem = machine.chat("cem").room("general").start();
    // Names are looked up in what is on disk. `/who` lists them a moment earlier, so it is nothing to wait for.
    settle(&[&ann, &cem]);
    cem.send("/msg bob which?");
    cem.wait_for("the refusal", PATIENCE, |event| is(event, "error") && event["code"] == "ambiguous-person");
}

#[test]
#[ignore = "slow"]
fn busy_writer_on_a_slow_link_needs_no_envelope() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [ann, bob] = [(0, "ann"), (1, "bob")].map(|(host, name)| lan.host(host).chat(name).room("general").start());
    greet(&[&ann, &bob]);
    let before = bob.fingerprint();
    ann.send("/msg bob");
    ann.say("here it comes");
    bob.wait_text("here it comes");
    let _link = lan.slow_link(0, 128, 0);
    let long = (0..3).map(|number| format!("{number:.<MAX_DIRECT_BODY$}"));
    let lines: Vec<String> = long.chain((0..100).map(|number| format!("line {number}"))).collect();
    for line in &lines {
        ann.say(line);
    }
    for line in &lines {
        bob.wait_text(line);
    }
    assert_eq!(texts(bob.launch(), "dm/ann")[1..].to_vec(), lines);
    assert_eq!(bob.fingerprint(), before);
}
