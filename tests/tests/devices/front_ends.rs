//! Devices in the full-screen chat and on the page.

use std::time::Duration;

use distchat_tests::{
    Chat, Key, Machine, PATIENCE,
    helpers::{
        command::{author, command, run},
        devices::link,
        page::open_page,
        screen::{SIZE, enter, rings, sit, stop, wait_company, wait_gone, wait_room},
    },
    skip,
};

#[test]
#[ignore = "slow"]
fn what_is_read_on_one_device_is_read_on_the_other() {
    let machine = Machine::loopback();
    let desk = machine.chat("ann").room("general").room("rust");
    let laptop = machine.chat("laptop");
    let bob = machine.chat("bob").room("rust").start();
    let one = sit(desk.clone(), SIZE);
    one.key(Key::Alt('2'));
    wait_company(&one);
    bob.say("old news");
    one.wait_text("old news");
    one.key(Key::Alt('1'));
    wait_room(&one, "general");
    bob.say("news");
    one.wait_text("2 rust 1");

    link(&desk, &laptop);
    let mut two = sit(laptop, SIZE);
    assert!(!two.wait_text("2 rust 1").contains("dm/me"));
    two.key(Key::Alt('2'));
    wait_gone(&one, "2 rust 1");
    enter(&two, "/msg me buy milk");
    one.wait_text("dm/me");
    stop(&mut two);
}

#[test]
#[ignore = "slow"]
fn what_was_read_on_one_device_does_not_notify_on_the_other() {
    let machine = Machine::loopback();
    let rooms = |name| machine.chat(name).room("general").room("rust").room("go");
    let desk = rooms("ann");
    let laptop = rooms("laptop").options(["--notify", "bell"]);
    let [rust, go] = ["rust", "go"].map(|room| machine.chat(room).room(room).start());
    let one = sit(desk.clone(), SIZE);
    for (key, room, bot) in [('3', "go", &go), ('2', "rust", &rust)] {
        one.key(Key::Alt(key));
        bot.say(&format!("hello {room}"));
        one.wait_text(&format!("hello {room}"));
    }
    link(&desk, &laptop);
    rust.say("ann: you read this");
    one.wait_text("you read this");
    go.say("ann: you do not read this");
    one.wait_text("3 go");
    // A line that has just been written notifies on all devices.
    std::thread::sleep(Duration::from_secs(6));

    let mut two = sit(laptop, SIZE);
    two.wait_bell();
    two.key(Key::Alt('2'));
    two.wait_text("you read this");
    stop(&mut two);
    assert_eq!(rings(&two), 1);
}

#[test]
fn chat_shows_a_code_holds_it_back_and_asks() {
    const CODE_LENGTH: usize = 49;
    let machine = Machine::loopback();
    let desk = machine.chat("ann").room("general");
    let laptop = machine.chat("laptop");
    let chat = sit(desk.clone(), SIZE);
    enter(&chat, "/link");
    let screen = chat.wait_text("Any key returns").to_string();
    let start = screen.find("link-").expect(&screen);
    let code = screen[start..start + CODE_LENGTH].to_owned();
    chat.key(Key::Enter);
    wait_room(&chat, "general");
    enter(&chat, &code);
    chat.wait_text("This is the code that links a device");
    chat.key(Key::Enter);
    let mut asking = Chat::start(command(&laptop, &["link", &code]));
    chat.wait_text("link this device");
    chat.key(Key::Down);
    chat.key(Key::Down);
    chat.key(Key::Enter);
    assert!(asking.wait_exit(PATIENCE).success(), "{}", asking.report());
    assert_eq!(author(&laptop), author(&desk));
    assert!(run(&desk, &["history", "general"]).is_empty());
}

#[test]
#[ignore = "slow"]
fn page_links_a_device_and_lists_it() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let desk = machine.chat("ann").room("general");
    let laptop = machine.chat("laptop");
    let (_server, mut page) = open_page(&machine, desk.clone());
    page.click("Settings");
    page.click("Devices");
    page.click_containing("Link another device");
    let code = page.run("devices.linkCode");
    let mut asking = Chat::start(command(&laptop, &["link", code.as_str().unwrap()]));
    page.click_containing("Link this device");
    page.wait_containing("dialog li", "laptop on");
    assert!(asking.wait_exit(PATIENCE).success(), "{}", asking.report());
    assert_eq!(author(&laptop), author(&desk));
}
