//! How a bot's message is shown, and what it is to the owner of the key that signs it.

use std::fs;

use distchat_node::{BotName, Concern, Key, Node, NotifyLevel, Page, Post, StateChange, Update};
use distchat_tests::{Browser, Machine, PATIENCE, skip};
use serde_json::{Value, json};

use crate::{devices::link, files::eventually, private::run, web::Server};

#[tokio::test]
async fn own_bot_is_judged_like_another_author() {
    for name in ["", " ", "a:b", "a\nb", &"x".repeat(33)] {
        assert!(name.parse::<BotName>().is_err() && serde_json::from_value::<BotName>(name.into()).is_err());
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
        let it = line(last).await;
        assert_eq!((it.bot.as_ref().map(BotName::as_str), it.text(), it.concern), (bot, shown, concern));
        assert_eq!((it.own, &*it.nick, it.body.text(), it.notifies), (true, "ann", text, bot.is_some()));
        let is_it = |update| matches!(update, Some(Update::Notification { line, .. }) if line.key == last);
        while it.notifies && !is_it(tokio::time::timeout(PATIENCE, updates.next()).await.unwrap()) {}
    }
    let unread = node.unread(room.name()).await.unwrap();
    assert_eq!((unread.lines, unread.mentions, node.inbox().list(9).await.unwrap().len()), (3, 2, 2));

    // The owner is in a bot's thread only once they have written there.
    for (text, concern) in
        [("[bot] x: 1", None), ("[bot] x: 2", None), ("mine", None), ("[bot] x: 3", Some(Concern::Thread))]
    {
        assert_eq!(line(post(Post::Reply { to: last, text: text.into() }).await).await.concern, concern, "{text}");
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
    let (ann, laptop, events) = (desk.launch(), machine.chat("laptop"), machine.directory().join("events"));
    desk.say_and_wait("typo");
    link(ann, &laptop);
    let notify = format!("cat >> {events:?}");
    let _laptop = laptop.room("general").options(["daemon", "--notify", "off", "--notify-command", &notify]).start();
    let text = "[bot] <bob>: \n@ann disk full";
    let sent = run(ann, &["send", "general", text]).remove(0);
    assert_eq!(json!([sent["bot"], sent["nick"], sent["own"], sent["text"]]), json!(["<bob>", "ann", true, text]));
    run(ann, &["send", "dm/me", "[bot] backup: failed"]);
    for told in [r#""bot":"<bob>""#, "[bot] backup via ann"] {
        eventually(told, || fs::read_to_string(&events).is_ok_and(|all| all.contains(told)));
    }
    for command in [["history", "general"], ["search", "disk"]] {
        let printed = ann.clone().without_rooms().plain().options(command).run(b"").stdout.concat();
        assert!(
            printed.contains(r"] [bot] \u{3c}bob\u{3e} via <ann") && printed.ends_with("> @ann disk full"),
            "{printed}"
        );
    }

    let column = |field| Value::from_iter(run(ann, &["history", "general"]).iter().map(|it| it[field].clone()));
    run(ann, &["delete", "general", "--id", sent["id"].as_str().unwrap()]);
    assert_eq!(column("deleted"), json!([null, true]));
    run(ann, &["delete", "general"]);
    assert_eq!([column("deleted"), column("bot")], [json!([true, true]), json!([null, "<bob>"])]);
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
    cem.run("await page.fill('#name', 'Cem'); await click('Join'); await page.waitForSelector('#text')");
    ann.run(
        "await say('typo'); await line('typo').waitFor();
        await say('/join other'); await page.locator('#room-name', {hasText: 'other'}).waitFor()",
    );
    run(&launch, &["send", "general", "[bot] <b>ci: \n**disk** full @ann"]);
    ann.run(
        "await page.locator('#inbox-count', {hasText: '1'}).waitFor();
        await page.locator('#rooms li .entry', {hasText: '1 unread'}).click();
        await page.locator('[data-rule^=New]', {hasText: 'disk'}).waitFor();
        await page.press('#text', 'ArrowUp'); await page.waitForFunction(() => document.querySelector('#text').value === 'typo');
        await page.press('#text', 'Escape'); await say('/reply on it')",
    );
    for page in [&mut ann, &mut cem] {
        page.run(
            "const see = (where, hasText) => page.locator(where, {hasText}).waitFor();
            await see('.line:not(.continues) .head', '<b>ci bot via ann'); await see('.text', /^disk full @ann$/);
            await see('.line:not(.continues) .quote', '[bot] <b>ci via ann: **disk** full');
            await say('/search full'); await see('.hit .head', '<b>ci bot via ann'); await see('.hit mark', /^full$/)",
        );
        assert_eq!(page.run("return violations()"), json!([]));
    }
}
