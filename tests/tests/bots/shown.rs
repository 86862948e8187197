//! How a bot's message is shown, and what it is to the owner of the key that signs it.

use std::fs;

use distchat_node::{BotName, Concern, Key, Node, NotifyLevel, Page, Post, StateChange, Update};
use distchat_tests::{
    Browser, Machine, PATIENCE,
    helpers::{
        command::{latest_own_id, run},
        devices::link,
        page::Server,
        wait::eventually,
    },
    skip,
};
use serde_json::{Value, json};

#[tokio::test]
async fn own_bot_is_judged_like_another_author() {
    for name in ["", " ", "a:b", "a\nb", &"x".repeat(33)] {
        assert!(name.parse::<BotName>().is_err());
        assert!(serde_json::from_value::<BotName>(name.into()).is_err());
    }
    let node = Node::builder().memory(true).offline(true).start().await.unwrap();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let post = async |post| room.post(&post).await.unwrap().key;
    let line = async |key| room.lines(Page::These(vec![key])).await.unwrap().remove(0);
    post(Post::Nick { nick: "ann".into() }).await;
    node.change_state(StateChange::Read { room: room.name().clone(), up_to: Key::MIN }).unwrap();
    node.change_state(StateChange::Notify { room: room.name().clone(), level: NotifyLevel::All }).unwrap();
    let mut updates = node.subscribe();
    node.inbox().start_notifications();
    let mut last = Key::MIN;
    for (text, bot, shown, concern) in [
        ("[bot] a:b: @ann", None, "[bot] a:b: @ann", None),
        ("[bot] c`i: \n@all `x`", Some("c`i"), "@all `x`", Some(Concern::All)),
        ("[bot] ci: @ann: red", Some("ci"), "@ann: red", Some(Concern::Mention)),
        ("[bot] @ann @all: green", Some("@ann @all"), "green", None),
    ] {
        last = post(Post::text(text)).await;
        let posted = line(last).await;
        assert_eq!(posted.bot.as_ref().map(BotName::as_str), bot);
        assert_eq!(posted.text(), shown);
        assert_eq!(posted.concern, concern);
        assert!(posted.own);
        assert_eq!(&*posted.nick, "ann");
        assert_eq!(posted.body.text(), text);
        assert_eq!(posted.notifies, bot.is_some());
        if posted.notifies {
            loop {
                let update = tokio::time::timeout(PATIENCE, updates.next()).await.unwrap();
                if matches!(update, Some(Update::Notification { line, .. }) if line.key == last) {
                    break;
                }
            }
        }
    }
    let unread = node.unread(room.name()).await.unwrap();
    assert_eq!((unread.lines, unread.mentions, node.inbox().list(9).await.unwrap().len()), (3, 2, 2));

    // The owner is in a bot's thread only once they have written there.
    for (text, concern) in
        [("[bot] x: 1", None), ("[bot] x: 2", None), ("mine", None), ("[bot] x: 3", Some(Concern::Thread))]
    {
        let reply = post(Post::Reply { to: last, text: text.into() }).await;
        assert_eq!(line(reply).await.concern, concern, "{text}");
    }
    post(Post::Edit { to: last, text: "my words".into() }).await;
    assert!(line(last).await.is_by_user());
    node.shutdown().await;
}

#[test]
#[ignore = "slow"]
fn commands_name_bot_and_owner_and_another_device_notifies() {
    let machine = Machine::loopback();
    let desk = machine.chat("ann").room("general").start();
    let ann = desk.launch();
    let laptop = machine.chat("laptop");
    let events = machine.directory().join("events");
    desk.say_and_wait("typo");
    link(ann, &laptop);
    let notify = format!("cat >> {events:?}");
    let options = ["daemon", "--notify", "off", "--notify-text", "--notify-command", &notify];
    let _laptop = laptop.room("general").options(options).start();
    let text = "[bot] <bob>: \n@ann disk full";
    let sent = run(ann, &["send", "general", text]).remove(0);
    assert_eq!(json!([sent["bot"], sent["nick"], sent["own"], sent["text"]]), json!(["<bob>", "ann", true, text]));
    run(ann, &["send", "dm/me", "[bot] backup: failed"]);
    for told in [r#""bot":"<bob>""#, "[bot] backup via ann", r#""text":"failed""#] {
        eventually(told, || fs::read_to_string(&events).is_ok_and(|all| all.contains(told)));
    }
    for command in [["history", "general"], ["search", "disk"]] {
        let printed = ann.clone().without_rooms().plain().options(command).run(b"").stdout.concat();
        assert!(printed.contains(r"] [bot] \u{3c}bob\u{3e} via <ann"), "{printed}");
        assert!(printed.ends_with(">: @ann disk full"), "{printed}");
    }

    let column = |field| run(ann, &["history", "general"]).iter().map(|line| line[field].clone()).collect::<Value>();
    run(ann, &["delete", "general", "--id", sent["id"].as_str().unwrap()]);
    assert_eq!(column("deleted"), json!([null, true]));
    run(ann, &["delete", "general", "--id", &latest_own_id(ann, "general")]);
    // A bot's name is erased with the rest of the text.
    assert_eq!([column("deleted"), column("bot")], [json!([true, true]), json!([null, null])]);
}

#[test]
#[ignore = "slow"]
fn page_and_guest_show_the_bot_apart_from_its_owner() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::with_guests(launch.clone(), "general");
    let [mut ann, mut cem] = [&server.url, &server.guest_url].map(|url| Browser::open(&machine, url, (1280, 800)));

    cem.fill("#name", "Cem");
    cem.click("Join");
    cem.wait_any("#text");
    ann.say("typo");
    ann.wait_line("typo");
    ann.say("/join other");
    ann.wait_containing("#room-name", "other");
    run(&launch, &["send", "general", "[bot] <b>ci: \n**disk** full @ann"]);
    ann.wait_containing("#inbox-count", "1");
    ann.run("bots.enterUnreadRoom");
    ann.wait_containing("[data-rule^=New]", "disk");
    ann.press_in("#text", "ArrowUp");
    ann.wait_draft("typo");
    ann.press_in("#text", "Escape");
    ann.say("/reply on it");
    for page in [&mut ann, &mut cem] {
        page.run("bots.seeBotInTranscript");
        page.run("bots.seeBotInSearch");
        assert_eq!(page.violations(), json!([]));
    }
}
