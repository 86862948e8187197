//! Which files a relay takes, and that they leave space and time for messages.

use distchat_tests::Machine;
use distchat_tests::helpers::{
    command::{assert_has, run, run_plain},
    relay::remote,
    team::GENERAL,
    wait::eventually,
};

use super::{MB, PLAINTEXT, STAY_ONLINE, Sample, offline_team, relay::FileRelay, server};

const LIMIT: usize = 25 * MB;

#[test]
#[ignore = "slow"]
fn files_up_to_the_limit_wait_sealed_at_the_relay() {
    let mut relay = FileRelay::start(&server(), &[]);
    let [ann, bob] = offline_team(&relay.address(), ["ann", "bob"].map(remote));

    let too_large = Sample::new("dump", LIMIT + 1);
    let said = too_large.share_in_vain(&ann, GENERAL);
    assert_has(&said, "keeps only files of up to");
    assert_has(&said, STAY_ONLINE);
    let said = Sample::new("letter", 2 * MB).share_in_vain(&ann, "dm/bob");
    assert_has(&said, "no files of direct messages");
    assert_has(&said, STAY_ONLINE);
    assert_eq!(relay.metric("stored_files"), 0);
    assert!(relay.metric("received_bytes_total") < MB);

    let small = Sample::new("zqslides", 2 * MB);
    let largest = Sample::new("film", LIMIT);
    let said = small.share(&ann, GENERAL);
    assert_has(&said, "zqslides is safe at the relay");
    assert_has(&said, "stay online for ");
    assert!(!said.contains("you can go offline"), "{said}");
    largest.deposit(&ann, GENERAL);
    assert_eq!(relay.metric("file_deposits_total"), 2);

    relay.kill();
    let listed = run_plain(&ann, &["files", GENERAL], "", 0);
    assert_has(&listed, "each of film, zqslides is waiting for the relay; dump is not at the relay yet: stay online");
    assert!(relay.has_on_disk("SQLite"));
    assert!(!relay.has_on_disk(PLAINTEXT));
    assert!(!relay.has_on_disk(small.name));
    relay.restart();
    assert_eq!(relay.metric("stored_files"), 2);
    assert_eq!(relay.metric("stored_file_bytes") / MB, 27);
    small.fetch(&bob, GENERAL);
    largest.fetch(&bob, GENERAL);
}

#[test]
#[ignore = "slow"]
fn full_relay_evicts_the_oldest_files_and_keeps_all_messages() {
    let relay = FileRelay::start(&server(), &["--max-stored", "4300000"]);
    let [ann, bob] = offline_team(&relay.address(), ["ann", "bob"].map(remote));
    run(&ann, &["send", GENERAL, "before the files"]);
    let [first, second, third] = ["first", "second", "third"].map(|name| Sample::new(name, 2 * MB));
    let paths = [&first, &second, &third].map(|file| file.write(&ann));
    let said = run_plain(&ann, &["share", GENERAL, &paths[0], &paths[1], &paths[2]], "", 7);
    assert_has(&said, "is not at the relay, since the relay has deleted it to make space: stay online");
    assert_eq!(said.matches("is safe at the relay").count(), 2, "{said}");
    assert_eq!(relay.metric("evicted_files_total"), 1);
    let newest = Sample::new("newest", 2 * MB);
    newest.deposit(&ann, GENERAL);

    // These need more space than the files have left.
    let texts: Vec<String> = (0..200).map(|number| format!("{number:02000}")).collect();
    let mut chat = ann.clone().room(GENERAL).start();
    for text in &texts {
        chat.say(text);
    }
    chat.say_and_wait("that is all");
    for file in [&first, &second, &third] {
        file.wait_relay(&ann, "code", "evicted");
    }
    chat.stop();
    run(&ann, &["send", GENERAL, "after the files"]);
    assert_eq!(relay.metric("refused_deposits_total"), 0);
    assert_eq!(relay.metric("file_deposits_total"), 4, "an evicted file is not sent again");

    let history = run(&bob, &["history", GENERAL, "--sync", "-n", "1000"]);
    for text in texts.iter().map(String::as_str).chain(["before the files", "after the files"]) {
        assert!(history.iter().any(|line| line["text"] == text), "{text} is missing");
    }
    newest.fetch(&bob, GENERAL);
}

#[test]
#[ignore = "slow"]
fn message_overtakes_a_file_on_a_slow_link() {
    // At this rate, the file needs longer than the test waits for anything.
    let relay = FileRelay::start(&server(), &["--max-bandwidth", "200000"]);
    let [ann, bob] = offline_team(&relay.address(), ["ann", "bob"].map(remote));
    let mut chat = Sample::new("film", LIMIT).begin_deposit(&ann, 1);

    // It is long, so that nothing else can account for its bytes at the relay.
    let text = "x".repeat(4000);
    let stored = relay.metric("stored_bytes");
    chat.say_and_wait(&text);
    eventually("the relay has the message", || relay.metric("stored_bytes") >= stored + text.len());
    chat.kill9();
    assert_eq!(relay.metric("file_deposits_total"), 0);
    let history = run(&bob, &["history", GENERAL, "--sync"]);
    assert!(history.iter().any(|line| line["text"] == text));

    // A script does not wait for the files of an earlier run, nor for its own beyond a given --linger.
    run_plain(&ann, &["--room", GENERAL], "only text\n", 0);
    let path = Sample::new("clip", LIMIT).write(&ann);
    let said = run_plain(&ann, &["--room", GENERAL, "--linger", "0"], &format!("/share {path}\n"), 0);
    assert_has(&said, "clip is not at the relay: others may have to wait");
    let said = run_plain(&ann, &["share", GENERAL, &path, "--linger", "0"], "", 0);
    assert_has(&said, "clip goes to the relay while");
}

#[test]
fn sender_is_told_if_the_relay_refuses_the_message_of_a_file() {
    let server = server();
    let mut relay = FileRelay::start(&server, &[]);
    let [ann, _bob] = offline_team(&relay.address(), ["ann", "bob"].map(remote));
    for letter in ["a", "b", "c"] {
        run(&ann, &["send", GENERAL, &letter.repeat(4000)]);
    }
    relay.kill();
    let _full = FileRelay::start(&server, &["--max-stored-per-room", "10000"]);
    let said = Sample::new("note", 1000).share_in_vain(&ann, GENERAL);
    assert_has(&said, "note is not at the relay, since the relay refuses it");
    // The next start meets the same full mailbox, so only an attempt can be promised.
    let said = run_plain(&ann, &["send", GENERAL, "refused", "--linger=0"], "", 0);
    assert_has(&said, "the relay does not have it yet; distchat tries again when you next start it");
}

#[test]
fn advice_to_stay_online_names_the_first_file_of_a_new_conversation() {
    let relay = FileRelay::start(&server(), &[]);
    // With `--nick`, a command would learn of the new conversation while it checks that name.
    let ann = Machine::loopback().chat("ann");
    offline_team(&relay.address(), [ann.clone().nick("ann"), remote("bob"), remote("cy")]);
    let said = Sample::new("letter", 1000).share_in_vain(&ann, "dm/bob");
    assert!(said.lines().any(|line| line == "* stay online for letter"), "{said}");

    let _running = ann.clone().start();
    let said = Sample::new("parcel", 1000).share(&ann, "dm/cy");
    assert!(said.lines().any(|line| line == "* stay online for letter, parcel"), "{said}");
}
