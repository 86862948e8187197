//! The chat of `examples/minimal/`.

use distchat_tests::{Chat, Lan, Mark, PATIENCE, binary, skip};

fn address(lan: &Lan, host: usize) -> String {
    format!("/ip4/{}/udp/4000/quic-v1", lan.address(host))
}

/// Starts the example on a host. It connects to the host before it, so the nodes form a chain.
fn start(lan: &Lan, host: usize, nick: &str) -> Chat {
    let mut launch = lan.host(host).chat(nick).program(binary::example("minimal")).bare().plain();
    launch = launch.options(["--no-mdns", "--room", "general", "--nick", nick, "--listen", &address(lan, host)]);
    if host > 0 {
        launch = launch.options(["--peer", &address(lan, host - 1)]);
    }
    launch.start()
}

fn wait_line(chat: &Chat, since: Mark, wanted: &str) {
    chat.wait_from(since, wanted, PATIENCE, |line| line == wanted);
}

/// Returns the messages that `/history` lists, which must be `count`.
fn history(chat: &Chat, count: usize) -> Vec<String> {
    let before = chat.mark();
    chat.send("/history");
    wait_line(chat, before, &format!("* messages in the history: {count}"));
    let output = chat.events_from(before);
    let lines = output.iter().filter_map(|line| line.as_str());
    lines.filter(|line| line.starts_with("[clock")).map(str::to_owned).collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn three_nodes_chat_survive_a_crash_and_catch_up() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let ann = start(&lan, 0, "ann");
    let bob = start(&lan, 1, "bob");
    let mut cat = start(&lan, 2, "cat");

    ann.send("lunch?");
    wait_line(&cat, Mark::START, "<ann> lunch?");
    cat.send("yes");
    wait_line(&ann, Mark::START, "<cat> yes");
    wait_line(&bob, Mark::START, "<ann> lunch?");
    wait_line(&bob, Mark::START, "<cat> yes");

    let before_crash = bob.mark();
    bob.send("/crash");
    wait_line(&bob, before_crash, "<ann> lunch?");
    wait_line(&bob, before_crash, "<cat> yes");

    cat.kill9();
    wait_line(&bob, before_crash, "* a peer has left");
    ann.send("at noon");
    wait_line(&bob, before_crash, "<ann> at noon");
    let before_return = cat.mark();
    cat.restart();
    for line in ["<ann> lunch?", "<cat> yes", "<ann> at noon"] {
        wait_line(&cat, before_return, line);
    }

    let expected = ["[clock 0] <ann> lunch?", "[clock 1] <cat> yes", "[clock 2] <ann> at noon"];
    for chat in [&ann, &bob, &cat] {
        assert_eq!(history(chat, expected.len()), expected);
    }
}
