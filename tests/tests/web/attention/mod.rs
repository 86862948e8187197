//! Finding what concerns the user, getting around, and managing people.

mod inbox;
mod notifications;
mod people;
mod threads;

use distchat_tests::{Browser, Chat, Machine, helpers::page::Server};

const LAPTOP: (u32, u32) = (1366, 650);
/// Bob's name. It must stay text wherever it is shown.
const HOSTILE: &str = "<img src=x onerror=alert(1)>";

/// Ann Lee's page and Bob are in `general`. The page's notifications are collected.
fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let server = Server::on_loopback(machine.chat("ann").nick("Ann Lee"));
    let bob = machine.chat("bob").nick(HOSTILE).room("general").start();
    let mut ann = Browser::open(machine, &server.url, LAPTOP);

    ann.wait_containing("#people", "onerror");
    ann.say("hello");
    ann.run("common.collectNotifications");
    bob.wait_text("hello");
    (server, bob, ann)
}
