//! Values and codes as people type and paste them.

use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        command::{author, run},
        wait::wait_event,
    },
};

#[test]
fn options_and_slash_commands_take_typed_units() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0 s", "--file-quota", "1.5G"]);
    run(&ann, &["private", "day", "--keep", "24 hrs"]);
    ann.clone().run(b"/private month --keep 1 Month\n");
    for (room, lifetime) in [("p/day", "1d"), ("p/month", "30d")] {
        let invitation = run(&ann, &["invite", room])[0]["invitation"].as_str().unwrap().parse().unwrap();
        assert_eq!(distchat_crdt::RoomName::lifetime(&invitation), lifetime.parse().ok());
    }
    run(&ann, &["send", "general", "hello", "--yes"]);
    assert_eq!(run(&ann, &["history", "general", "--since", "7 Days"])[0]["text"], "hello");
    for words in [["--since", "3/4/2026"], ["--until", "1M"], ["--room-limit", "1,500M"]] {
        let refused = ann.clone().options(["history", "general"]).options(words).refused();
        assert!(refused.code == Some(2) && refused.stderr[0].contains("ambiguous: write"), "{refused:?}");
    }
    let limits = ["--max-stored", "4 GB", "--max-bandwidth", "125 MB/s", "--keep", "30 Days"];
    let relay = Machine::loopback().chat("relay").options(["relay", "--public", "127.0.0.1"]).options(limits);
    wait_event(&Chat::start(relay), "relay");
}

#[test]
fn accept_reads_stdin_for_a_dash() {
    let [ann, bob] = ["ann", "bob"].map(|name| Machine::loopback().chat(name).options(["--linger", "0"]));
    run(&ann, &["private", "team"]);
    let invitation = run(&ann, &["invite", "p/team"]).remove(0);
    let accept = |input: &str| bob.clone().options(["accept", "-"]).run(input.as_bytes());
    assert!(accept("\n").stderr[0].contains("no invitation on stdin"));
    assert_eq!(accept(&format!("Hello,\r\njoin {}.\r\n", invitation["invitation"])).code, Some(0));
    assert_eq!(run(&bob, &["invite", "p/team"]), [invitation]);
}

#[test]
fn link_takes_a_wrapped_code_in_a_sentence_from_an_open_pipe() {
    let machine = Machine::loopback();
    let [old, new] = ["old", "new"].map(|name| machine.chat(name).options(["--linger", "0"]));
    let offering = Chat::start(old.clone().options(["link", "--yes"]));
    let code = wait_event(&offering, "link_code")["code"].as_str().unwrap().to_owned();
    let mut linking = Chat::start(new.clone().options(["link", "-"]));
    linking.send(&format!("Hello,\r\n> the code is {}\r\n> {}, and the link expires soon.", &code[..27], &code[27..]));
    assert!(linking.wait_exit(PATIENCE).success(), "{}", linking.report());
    assert_eq!(author(&new), author(&old));
}

#[test]
#[ignore = "slow"]
fn endless_stdin_is_refused() {
    let ann = Machine::loopback().chat("ann");
    for line in ["yes '' | distchat link -", "yes link- | distchat link -", "yes words | distchat accept -"] {
        let output = ann.shell("timeout").args(["60", "sh", "-c", line]).output().unwrap();
        assert!(
            output.status.code() == Some(2) && String::from_utf8_lossy(&output.stderr).contains("too long"),
            "{output:?}"
        );
    }
}
