//! Transfers between hosts that come and go.

use std::{fs, io::Read};

use distchat_tests::{
    Chat, Lan, Machine, PATIENCE,
    helpers::{
        chats::pair,
        command::{command, latest_own_id, run},
        files::{folder, getting},
        wait::{eventually, wait_event},
    },
    is, skip,
};

use super::{LARGE, assert_saved, copies, get, names, share, states, wait_file, wait_state};

#[test]
#[ignore = "slow"]
fn third_host_fetches_from_the_second_after_the_sender_has_left() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let launch = |host, name| lan.host(host).chat(name).room("general");
    let mut ann = launch(0, "ann").start();
    let bob = launch(1, "bob").start();
    share(ann.launch(), "general", "image.iso", LARGE);
    wait_file(&bob, "image.iso");
    get(bob.launch(), "general", "image.iso", LARGE);
    ann.stop();
    get(&launch(2, "cem").options(["--linger", "60"]), "general", "image.iso", LARGE);
}

#[test]
#[ignore = "slow"]
fn fetch_waits_for_a_holder_also_over_a_restart() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    for (name, size) in [("one", LARGE), ("two", LARGE + 1), ("three", LARGE + 2)] {
        share(ann.launch(), "general", name, size);
        wait_file(&bob, name);
    }
    ann.stop();
    bob.send("/get three");
    wait_state(&bob, "three", "waiting");
    bob.send("/cancel three");
    assert_eq!(wait_state(&bob, "three", "failed")["code"], "cancelled");
    assert_eq!(bob.ask("/get one", "no_holder")["name"], "one");
    bob.restart();
    let waiting = Chat::start(getting(bob.launch(), "general", "two"));
    wait_event(&waiting, "no_holder");

    ann.restart();
    assert_saved(&wait_event(&waiting, "saved"), LARGE + 1);
    wait_state(&bob, "one", "held");
    assert_eq!(states(bob.launch(), "general"), ["one held", "two held", "three remote"]);
}

#[test]
#[ignore = "slow"]
fn transfer_resumes_after_kills_and_a_cut_cable() {
    const SIZE: usize = 45_000_000;
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let _link = lan.slow_link(0, 40_000, 0);
    let start = |host, name| lan.host(host).chat(name).room("general").start();
    let mut ann = start(0, "ann");
    let mut bob = start(1, "bob");
    share(ann.launch(), "general", "image.iso", SIZE);
    wait_file(&bob, "image.iso");
    let before = lan.received(1);
    let wait_received = |lan: &Lan, bytes| eventually("the transfer goes on", || lan.received(1) > before + bytes);

    bob.send("/get");
    wait_received(&lan, 8_000_000);
    bob.kill9();
    bob.restart();
    wait_received(&lan, 14_000_000);
    ann.kill9();
    ann.restart();
    wait_received(&lan, 20_000_000);
    let mark = bob.mark();
    lan.cut(0);
    bob.wait_from(mark, "no holder", PATIENCE, |event| is(event, "transfer") && event["state"] == "waiting");
    lan.join(0);
    get(bob.launch(), "general", "image.iso", SIZE);
    // Headers and proofs take 6 %.
    let repeated = (lan.received(1) - before).saturating_sub(SIZE as u64 / 100 * 106);
    assert!(repeated < 3_000_000, "{repeated} bytes came twice");
}

#[test]
#[ignore = "slow"]
fn large_file_is_saved_during_its_fetch_unless_that_stalls() {
    const SIZE: usize = 45_000_000;
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let _link = lan.slow_link(0, 60_000, 0);
    let start = |host, name| lan.host(host).chat(name).room("general").start();
    let mut ann = start(0, "ann");
    let bob = start(1, "bob");
    let to = folder(bob.launch(), "in");
    for (name, size) in [("stalls.iso", SIZE), ("flows.iso", SIZE + 1)] {
        share(ann.launch(), "general", name, size);
        wait_file(&bob, name);
        let getting = Chat::start(getting(bob.launch(), "general", name));
        let grows = |part: &String| to.join(part).join("content").metadata().is_ok_and(|content| content.len() > 0);
        eventually("saving begins", || names(&to).iter().any(grows));
        assert!(!to.join(name).exists());
        if size == SIZE {
            ann.kill9();
            wait_event(&getting, "no_holder");
            assert_eq!(names(&to), [""; 0]);
            ann.restart();
        }
        assert_saved(&wait_event(&getting, "saved"), size);
    }
    assert_eq!(names(&to), ["flows.iso", "stalls.iso"]);
}

#[test]
fn saved_content_does_not_pass_through_the_node() {
    if !cfg!(target_os = "linux") {
        eprintln!("skipped: needs Linux");
        return;
    }
    let ann = Machine::loopback().chat("ann").room("general").start();
    share(ann.launch(), "general", "image.iso", LARGE);
    let read = || {
        let counts = fs::read_to_string(format!("/proc/{}/io", ann.pid())).unwrap();
        counts.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse::<usize>().unwrap()
    };
    let before = read();
    get(ann.launch(), "general", "image.iso", LARGE);
    assert!(read() - before < LARGE / 4, "{} bytes", read() - before);
}

#[test]
fn file_that_is_deleted_while_it_is_saved_fails() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    share(ann.launch(), "general", "image.iso", 2 * LARGE);
    let mut getting =
        command(ann.launch(), &["get", "general", "-o", "-", "image.iso"]).plain().command().spawn().unwrap();
    getting.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    run(ann.launch(), &["delete", "general", "--id", &latest_own_id(ann.launch(), "general")]);
    let output = getting.wait_with_output().unwrap();
    assert!(!output.status.success(), "{:?}", output.status);
    assert!(output.stdout.len() < 2 * LARGE - 1, "{:?}", output.status);
}

#[test]
#[ignore = "slow"]
fn partial_holder_serves_what_it_has() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["general"]);
    share(ann.launch(), "general", "image.iso", LARGE);
    wait_file(&bob, "image.iso");
    get(bob.launch(), "general", "image.iso", LARGE);
    // Each keeps one half, as if its fetch had been interrupted. The hash tree follows the content.
    let mut holders = [bob, machine.chat("cem").room("general").start()];
    wait_file(&holders[1], "image.iso");
    get(holders[1].launch(), "general", "image.iso", LARGE);
    ann.stop();
    for (holder, lost) in holders.iter_mut().zip([0..LARGE / 3, 2 * LARGE / 3..LARGE]) {
        holder.stop();
        let copy = copies(holder.launch()).remove(0);
        let mut bytes = fs::read(&copy).unwrap();
        bytes[lost].fill(0);
        fs::write(copy.with_extension("wanted"), bytes).unwrap();
        fs::remove_file(copy).unwrap();
    }
    for holder in &mut holders {
        holder.restart();
    }
    for holder in &holders {
        get(holder.launch(), "general", "image.iso", LARGE);
    }
}

#[test]
#[ignore = "slow"]
fn slow_link_delivers_a_file_and_keeps_its_peer() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let _link = lan.slow_link(0, 128, 0);
    let start = |host, name| lan.host(host).chat(name).room("general").start();
    let ann = start(0, "ann");
    let bob = start(1, "bob");
    share(ann.launch(), "general", "photo", 150_000);
    wait_state(&bob, "photo", "fetching");
    ann.say("meanwhile");
    bob.wait_text("meanwhile");
    get(bob.launch(), "general", "photo", 150_000);
    assert!(!bob.events().iter().any(|event| is(event, "peer") && event["state"] == "disconnected"));
}
