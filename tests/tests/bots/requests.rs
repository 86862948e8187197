//! A bot does not take a stranger's direct message for one of its room.

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE,
    helpers::{command::run, files::user_file, wait::wait_event},
    is,
};

/// Lets a stranger write to the bot, and waits until the bot's node has all of it.
fn intrude(machine: &Machine, bot: &Chat) -> Chat {
    let eve = machine.chat("eve").room("elsewhere").start();
    let path = user_file(machine, "deploy.sh", b"x");
    eve.send(&format!("/msg {}\n!deploy\n/edit !deploy now\n/topic deploy\n/nick deploy", bot.author()));
    eve.ask(&format!("/share {}", path.display()), "shared");
    let last = eve.say_and_wait("!deploy please");
    eve.wait_for("the receipt", PATIENCE, |event| is(event, "receipt") && event["through"] == last.id);
    eve
}

fn bot(machine: &Machine) -> Launch {
    machine.chat("bot").room("ops-k7f2").env("DISTCHAT_REQUESTS", "").options(["--all-events"])
}

#[test]
fn bot_gets_only_the_request_until_it_accepts() {
    let machine = Machine::loopback();
    let bot = bot(&machine).start();
    let eve = intrude(&machine, &bot);
    let room = wait_event(&bot, "request")["room"].clone();
    bot.say_and_wait("all quiet");
    let events = bot.events();
    assert_eq!(events.iter().filter(|event| event["room"] == room).count(), 1, "{events:?}");
    assert!(!format!("{events:?}").contains("deploy"));

    // Another program of the profile accepts.
    run(&machine.chat("bot"), &["accept", &eve.author()]);
    bot.wait_text("!deploy please");
    eve.say("thanks");
    bot.wait_text("thanks");
}

#[test]
fn request_is_not_printed_at_the_end() {
    let machine = Machine::loopback();
    let mut bot = bot(&machine).options(["--linger", "0"]).start();
    let _eve = intrude(&machine, &bot);
    bot.close_input();
    assert!(bot.wait_exit(PATIENCE).success());
    assert!(!format!("{:?}", bot.events()).contains("deploy"));
}

#[test]
fn option_asks_for_requests() {
    let machine = Machine::loopback();
    let bot = bot(&machine).options(["--requests"]).start();
    let _eve = intrude(&machine, &bot);
    bot.wait_text("!deploy please");
}
