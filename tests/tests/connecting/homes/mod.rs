//! Home networks: a laptop that travels, and people who stay where they are.

mod routes;

use distchat_node::{Node, Update};
use distchat_tests::{
    Browser, Chat, Key, Lan, Launch, PATIENCE, Terminal,
    converge::{converged, reported},
    helpers::{
        chats::{talk, texts},
        command::run,
        devices::link,
        page::Server,
        private::create_private_team,
        screen::{SIZE, enter, sit, stop, wait_gone, wait_typed},
        wait::{ask_until, room_of, wait_event},
    },
    is, skip,
};

use super::routed::behind;

/// The routers of the two sites. Both networks have the same subnet and the same gateway address, as real ones often do.
const OFFICE: usize = 0;
const CAFE: usize = 1;
/// The hosts that begin in the office.
const LAPTOP: usize = 2;
const COLLEAGUE: usize = 3;
/// The host that begins in the cafe.
const STRANGER: usize = 4;

#[derive(Clone, Copy)]
enum Ip {
    V4,
    V6,
}

struct Sites {
    lan: Lan,
    ip: Ip,
}

impl Sites {
    fn new(ip: Ip) -> Option<Self> {
        let sites = Self { lan: skip::lan_or_skip(5)?, ip };
        for router in [OFFICE, CAFE] {
            sites.lan.plug(router, router);
            let address = match ip {
                Ip::V4 => "192.168.1.1/24",
                Ip::V6 => "fd00::1/64 nodad",
            };
            sites.lan.ip(router, &format!("addr add {address} dev eth0"));
        }
        sites.go(LAPTOP, OFFICE);
        sites.go(COLLEAGUE, OFFICE);
        sites.go(STRANGER, CAFE);
        Some(sites)
    }

    fn go(&self, host: usize, site: usize) {
        self.lan.plug(host, site);
        let commands = match self.ip {
            Ip::V4 => format!("addr add 192.168.1.{host}/24 dev eth0\nroute add default via 192.168.1.1"),
            Ip::V6 => format!("addr add fd00::{host}/64 dev eth0 nodad\nroute add default via fd00::1"),
        };
        self.lan.ip(host, &commands);
    }

    fn launch(&self, host: usize, name: &str) -> Launch {
        self.lan.host(host).chat(name).room("general")
    }

    /// Starts the laptop and its colleague, and lets them talk, which makes the office their home.
    fn office(&self) -> (Chat, Chat) {
        let ann = self.launch(LAPTOP, "ann").start();
        let bob = self.launch(COLLEAGUE, "bob").start();
        talk(&ann, &bob, "office secret");
        ask_until(&ann, "/here list", "homes", |list| list["homes"].as_array().unwrap().len() == 1);
        (ann, bob)
    }

    /// Returns the stopped laptop, which has come from the office to the cafe, and the stranger there.
    fn cafe(&self) -> (Chat, Chat) {
        let (mut ann, _bob) = self.office();
        ann.stop();
        self.go(LAPTOP, CAFE);
        (ann, self.stranger())
    }

    fn stranger(&self) -> Chat {
        let eve = self.launch(STRANGER, "eve").start();
        eve.say_and_wait("cafe chatter");
        eve
    }
}

fn wait_held(chat: &Chat, stranger: &Chat) {
    let author = stranger.author();
    chat.wait_for("a held stranger", PATIENCE, |event| is(event, "held") && event["author"] == author);
}

/// Checks that nothing passes between two connected chats. What each says in the room precedes its direct message.
#[track_caller]
fn assert_apart(one: &Chat, other: &Chat) {
    for (from, to) in [(one, other), (other, one)] {
        from.say_and_wait(&format!("live from {}", from.author()));
        from.send("/topic a topic");
        to.send(&format!("/unblock {}", from.author()));
        let text = format!("direct from {}", from.author());
        from.send(&format!("/msg {} {text}", to.author()));
        to.wait_text(&text);
    }
    for (chat, stranger) in [(one, other), (other, one)] {
        assert!(chat.history().iter().all(|message| message.author != stranger.author()), "{}", chat.report());
        let members = chat.ask("/who", "members");
        assert!(!members.to_string().contains(&stranger.author()), "{members}");
    }
    let theirs: Vec<_> = other.history().into_iter().map(|message| message.id).collect();
    assert!(one.history().iter().all(|message| !theirs.contains(&message.id)));
}

fn assert_never_asked(chat: &Chat) {
    assert!(!chat.events().iter().any(|event| is(event, "held")), "{}", chat.report());
}

#[test]
#[ignore = "slow"]
fn travelling_laptop_merges_nothing_and_colleagues_still_talk() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, bob) = sites.office();
    let shared = ann.launch().clone().without_rooms().options(["share", "general", "--as", "plan.txt"]).run(b"plan");
    assert_eq!(shared.code, Some(0), "{shared:?}");
    let eve = sites.stranger();
    sites.go(LAPTOP, CAFE);
    wait_held(&ann, &eve);
    assert_apart(&ann, &eve);
    assert!(run(eve.launch(), &["files", "general"]).iter().all(|file| !file.to_string().contains("plan.txt")));

    let sent = ann.launch().clone().without_rooms().options(["send", "general", "from a script"]).run(b"");
    assert_eq!(sent.code, Some(0), "{sent:?}");
    assert!(sent.stderr.concat().contains("is waiting for your approval to join general"), "{sent:?}");

    sites.go(COLLEAGUE, CAFE);
    talk(&ann, &bob, "at the cafe");
    wait_held(&bob, &eve);
    assert_apart(&bob, &eve);
    assert_eq!(ann.ask("/here list", "homes")["homes"].as_array().unwrap().len(), 1, "a colleague makes no home");

    sites.go(LAPTOP, OFFICE);
    let newcomer = sites.launch(OFFICE, "newcomer").start();
    newcomer.wait_text("office secret?");
    talk(&ann, &newcomer, "back in the office");
    assert!(!texts(&newcomer.history()).contains(&"cafe chatter"));
    assert_never_asked(&newcomer);
    assert_eq!(ann.events().iter().filter(|event| is(event, "held")).count(), 1, "the question comes once");
}

#[test]
#[ignore = "slow"]
fn device_in_another_home_does_not_merge_its_flatmates_room() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, bob) = sites.office();
    // The router's host stands in for a computer in the flat.
    let flatmate = sites.stranger();
    let at_home = sites.launch(CAFE, "ann");
    ann.send("/leave general");
    ann.stop();
    sites.go(LAPTOP, CAFE);
    link(ann.launch(), &at_home);
    let at_home = at_home.start();
    wait_held(&at_home, &flatmate);
    ann.restart();
    assert!(texts(&converged(&[&at_home, &ann], &reported([&bob]), PATIENCE)).contains(&"office secret?"));
    assert_apart(&at_home, &flatmate);
    let list = at_home.ask("/here list", "homes");
    assert_eq!(list["homes"].as_array().unwrap().len(), 1, "{list}");
    assert_ne!(list["homes"], list["here"], "{list}");
    sites.go(LAPTOP, OFFICE);
    talk(&ann, &bob, "back in the office");
    assert!(!texts(&bob.history()).contains(&"cafe chatter"));
}

#[test]
#[ignore = "slow"]
fn ipv6_networks_are_told_apart() {
    let Some(sites) = Sites::new(Ip::V6) else { return };
    let (mut ann, eve) = sites.cafe();
    ann.restart();
    wait_held(&ann, &eve);
    assert_apart(&ann, &eve);
    sites.go(LAPTOP, OFFICE);
    sites.launch(OFFICE, "newcomer").start().wait_text("office secret?");
}

#[test]
#[ignore = "slow"]
fn room_that_is_joined_beside_a_connected_stranger_stays_closed() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, eve) = sites.cafe();
    ann.restart_as(|launch| launch.without_rooms().room("other"));
    ask_until(&ann, "/peers", "peers", |peers| !peers["peers"].as_array().unwrap().is_empty());
    // The stranger's subscription comes before this direct message.
    ann.send(&format!("/unblock {}", eve.author()));
    eve.send(&format!("/msg {} hello", ann.author()));
    ann.wait_text("hello");
    ann.send("/join general");
    wait_held(&ann, &eve);
    let received = |chat: &Chat| chat.ask("/counters", "counters")["gossip_received"].clone();
    assert_apart(&ann, &eve);
    assert_eq!((received(&ann), received(&eve)), (0.into(), 0.into()));
}

#[test]
#[ignore = "slow"]
fn admitted_person_makes_no_home_and_forget_clears_all() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, eve) = sites.cafe();
    ann.restart();
    wait_held(&ann, &eve);
    assert_eq!(ann.ask("/admit nobody", "error")["code"], "unknown-person");
    ann.ask(&format!("/admit {}", &eve.author()[..8]), "admitted");
    eve.wait_text("office secret?");
    let before = ann.ask("/counters", "counters")["gossip_received"].clone();
    ask_until(&ann, "/counters", "counters", |counters| {
        talk(&ann, &eve, &format!("gossip {:?}", ann.mark()));
        counters["gossip_received"] != before
    });
    let list = ann.ask("/here list", "homes");
    assert_eq!(list["homes"].as_array().unwrap().len(), 1, "{list}");
    assert_ne!(list["homes"], list["here"], "{list}");

    drop(eve);
    ann.stop();
    run(ann.launch(), &["forget", "general", "--yes"]);
    ann.restart();
    assert_eq!(ann.ask("/here list", "homes")["homes"], serde_json::json!([]));
}

#[test]
#[ignore = "slow"]
fn admitted_newcomer_does_not_take_the_cafe_for_a_home() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, eve) = sites.cafe();
    drop(eve);
    ann.restart();
    sites.go(COLLEAGUE, CAFE);
    let lee = sites.launch(COLLEAGUE, "lee").plain().start();
    lee.wait_told("you need their approval", PATIENCE);
    let author = wait_event(&ann, "held")["author"].as_str().unwrap().to_owned();
    ann.ask(&format!("/admit {author}"), "admitted");
    lee.wait_for("the history", PATIENCE, |line| line.to_string().contains("office secret?"));

    let eve = sites.launch(STRANGER, "eve").start();
    lee.wait_told("is waiting for your approval to join general", PATIENCE);
    ask_until(&ann, "/here list", "homes", |list| list["held"].to_string().contains(&eve.author()));
    assert_apart(&ann, &eve);

    for host in [LAPTOP, COLLEAGUE] {
        sites.go(host, OFFICE);
    }
    ann.say_and_wait("at the office");
    lee.wait_for("the office", PATIENCE, |line| line.to_string().contains("at the office"));
    drop(ann);
    sites.launch(OFFICE, "newcomer").start().wait_text("at the office");
}

#[test]
#[ignore = "slow"]
fn replaced_router_needs_one_answer_of_one_member() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, bob) = sites.office();
    // Bob must know the old router, too, or the new one becomes his first home.
    ask_until(&bob, "/here list", "homes", |list| list["homes"].as_array().unwrap().len() == 1);
    sites.lan.ip(OFFICE, "link set eth0 address 02:00:00:00:00:99");
    for host in [LAPTOP, COLLEAGUE] {
        sites.go(host, OFFICE);
    }
    talk(&ann, &bob, "a new router");
    sites.go(STRANGER, OFFICE);
    let newcomer = sites.launch(STRANGER, "newcomer").start();
    wait_held(&ann, &newcomer);
    wait_held(&bob, &newcomer);

    let doctor = ann.launch().clone().without_rooms().options(["doctor"]).run(b"");
    let finding = doctor.stdout.iter().find(|line| line.contains(r#""code":"held""#));
    assert!(finding.is_some_and(|finding| finding.contains(r#""severity":"ok""#)), "{doctor:?}");

    assert_eq!(run(ann.launch(), &["here", "general"])[0]["event"], "home_added");
    newcomer.wait_text("office secret?");
    ask_until(&bob, "/here list", "homes", |list| list["held"].as_array().unwrap().is_empty());
    let dropped = run(ann.launch(), &["here", "general", "--drop", "1"]);
    let list = &run(ann.launch(), &["here", "general", "--list"])[0];
    assert_eq!(list["homes"], list["here"], "{list}");
    assert_ne!(dropped[0]["network"], list["here"][0], "{list}");
    drop(ann);
    talk(&bob, &newcomer, "without the one who answered");
}

#[test]
fn dock_and_wifi_are_one_network() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, _bob) = sites.office();
    // The dock has no default route of its own, and carries the subnet's traffic.
    sites.lan.add_cable(LAPTOP, OFFICE);
    sites.lan.ip(LAPTOP, "addr add 192.168.1.20/24 dev eth1\nroute prepend 192.168.1.0/24 dev eth1 src 192.168.1.20");
    sites.go(STRANGER, OFFICE);
    sites.lan.cut(COLLEAGUE);
    talk(&ann, &sites.launch(STRANGER, "newcomer").start(), "docked");
    assert_never_asked(&ann);
}

#[test]
#[ignore = "slow"]
fn container_and_second_profile_enter_anywhere() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, eve) = sites.cafe();
    drop(eve);
    sites.lan.wire(LAPTOP, COLLEAGUE);
    let bridge = "link add docker0 up type bridge\naddr flush dev eth1\nlink set eth1 master docker0";
    sites.lan.ip(LAPTOP, &format!("{bridge}\naddr add 10.78.0.3/24 dev docker0"));
    sites.lan.ip(COLLEAGUE, "link del eth0\nroute add default via 10.78.0.3");
    ann.restart();
    for (host, name) in [(COLLEAGUE, "container"), (LAPTOP, "second")] {
        sites.launch(host, name).start().wait_text("office secret?");
    }
    assert_never_asked(&ann);
    assert_eq!(ann.ask("/here list", "homes")["homes"].as_array().unwrap().len(), 1);
}

#[test]
#[ignore = "slow"]
fn given_address_admits_only_whoever_answered_first() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, eve) = sites.cafe();
    drop(eve);
    let mut server = sites.launch(STRANGER, "server").options(["--no-mdns"]).start();
    ann.restart_as(|launch| launch.options(["--connect", "192.168.1.4"]));
    server.wait_text("office secret?");
    assert_never_asked(&ann);

    server.stop();
    let eve = sites.launch(STRANGER, "eve").options(["--no-mdns"]).start();
    wait_held(&ann, &eve);
    assert_apart(&ann, &eve);
    ann.send("/connect 192.168.1.4");
    eve.wait_text("office secret?");
}

#[test]
#[ignore = "slow"]
fn private_room_does_not_merge_the_public_rooms_of_two_subnets() {
    let Some(lan) = skip::lan_or_skip(4) else { return };
    behind(&lan, 3, 2);
    for host in 0..2 {
        lan.ip(host, &format!("route add 10.78.0.0/24 via {}", lan.address(2)));
    }
    let ann = lan.host(0).chat("ann").room("general").start();
    let far = lan.host(3).chat("far").room("general").start();
    let bridge = lan.host(1).chat("bridge").room("other").options(["--connect", "10.78.0.4"]).start();
    create_private_team(&[&bridge, &ann, &far]);
    let deadline = std::time::Instant::now() + PATIENCE;
    while ![&ann, &far].iter().any(|chat| chat.events().iter().any(|event| is(event, "held"))) {
        assert!(std::time::Instant::now() < deadline, "{}{}", ann.report(), far.report());
        ann.pause(ann.mark(), std::time::Duration::from_millis(200));
    }
    for chat in [&ann, &far] {
        chat.send("/join general");
    }
    assert_apart(&ann, &far);
}

#[test]
#[ignore = "slow"]
fn import_makes_the_network_of_that_moment_a_home() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let bob = sites.launch(COLLEAGUE, "bob");
    run(&bob, &["send", "general", "office secret", "--linger", "0"]);
    let bundle = sites.lan.host(COLLEAGUE).directory().join("general.bundle");
    run(&bob, &["export", "general", "-o", bundle.to_str().unwrap()]);
    run(&sites.launch(LAPTOP, "ann"), &["import", bundle.to_str().unwrap(), "--linger", "0"]);
    sites.go(LAPTOP, CAFE);
    let ann = sites.launch(LAPTOP, "ann").start();
    let eve = sites.stranger();
    wait_held(&ann, &eve);
    sites.go(LAPTOP, OFFICE);
    sites.launch(OFFICE, "newcomer").start().wait_text("office secret");
}

#[test]
#[ignore = "slow"]
fn upgraded_profile_holds_strangers_unless_told_otherwise() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, mut bob) = sites.office();
    for chat in [&mut ann, &mut bob] {
        chat.stop();
        // The first releases wrote no such file.
        std::fs::remove_file(chat.launch().profile_dir().join("homes.cbor")).unwrap();
        chat.restart();
    }
    talk(&ann, &bob, "upgraded");
    ask_until(&ann, "/here list", "homes", |list| list["guard"] == "on" && list["homes"] == list["here"]);
    ann.stop();
    bob.stop();

    // The messages show that the room has been shared.
    std::fs::remove_file(bob.launch().profile_dir().join("homes.cbor")).unwrap();
    sites.go(COLLEAGUE, CAFE);
    let eve = sites.stranger();
    bob.restart();
    wait_held(&bob, &eve);
    assert_apart(&bob, &eve);
    bob.stop();
    bob.restart_as(|launch| launch.options(["--any-network", "--home-networks"]));
    eve.wait_text("office secret?");
}

#[test]
#[ignore = "slow"]
fn no_mdns_holds_a_stranger_who_dials_in() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let laptop = format!("192.168.1.{LAPTOP}");
    let mut ann = sites.launch(LAPTOP, "ann").options(["--no-mdns"]).start();
    // A second profile on the same computer does not use up the room's first peer.
    let second = sites.launch(LAPTOP, "second").options(["--no-mdns"]).start();
    talk(&ann, &second, "on one computer");
    drop(second);
    let bob = sites.launch(COLLEAGUE, "bob").options(["--no-mdns", "--connect", &laptop]).start();
    talk(&ann, &bob, "office secret");
    ask_until(&ann, "/here list", "homes", |list| list["homes"] == list["here"]);
    ann.stop();

    sites.go(LAPTOP, CAFE);
    ann.restart();
    let eve = sites.launch(STRANGER, "eve").options(["--connect", &laptop]).start();
    wait_held(&ann, &eve);
    assert_apart(&ann, &eve);
}

#[test]
#[ignore = "slow"]
fn library_holds_strangers_by_default() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, eve) = sites.cafe();
    let profile = ann.launch().profile_dir();
    let run_dir = sites.lan.host(LAPTOP).directory().join("library-run");
    let program = async || {
        let builder = Node::builder().data_dir(profile.parent().unwrap()).profile("ann").run_dir(&run_dir);
        let node = builder.start().await.unwrap();
        let _room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        let mut updates = node.subscribe();
        while !matches!(updates.next().await, Some(Update::Held(_))) {}
        node.shutdown().await;
    };
    sites.lan.on(LAPTOP, || {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        runtime.block_on(async { tokio::time::timeout(PATIENCE, program()).await.expect("the stranger is held") });
    });
    assert_eq!(texts(&eve.history()), ["cafe chatter"]);
}

#[test]
#[ignore = "slow"]
fn public_daemon_admits_everybody_who_dials_it() {
    let Some(lan) = skip::lan_or_skip(4) else { return };
    behind(&lan, 3, 2);
    let _daemon = lan.host(3).chat("server").room("garden").options(["daemon", "--no-mdns"]).start();
    let visit = |host: usize, name: &str| {
        lan.ip(host, &format!("route add 10.78.0.0/24 via {}", lan.address(2)));
        lan.host(host).chat(name).room("garden").options(["--no-mdns", "--connect", "10.78.0.4"]).start()
    };
    let ann = visit(0, "ann");
    let bob = visit(1, "bob");
    talk(&ann, &bob, "through the daemon");
}

#[test]
#[ignore = "slow"]
fn room_that_was_shared_without_the_guard_holds_strangers() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let bob = sites.launch(COLLEAGUE, "bob").start();
    bob.say_and_wait("office secret");
    let mut unguarded = sites.launch(LAPTOP, "ann").options(["--any-network"]).start();
    unguarded.wait_text("office secret");
    sites.go(LAPTOP, CAFE);
    let mut second = sites.launch(LAPTOP, "second").start();
    second.wait_text("office secret");
    for chat in [&mut unguarded, &mut second] {
        chat.stop();
    }
    let eve = sites.stranger();
    for name in ["ann", "second"] {
        wait_held(&sites.launch(LAPTOP, name).start(), &eve);
    }
}

#[test]
#[ignore = "slow"]
fn public_daemon_that_is_dialled_from_a_cafe_makes_no_home() {
    let Some(lan) = skip::lan_or_skip(4) else { return };
    behind(&lan, 3, 2);
    lan.ip(0, &format!("route add 10.78.0.0/24 via {}", lan.address(2)));
    let server = lan.host(3).chat("server").room("general").start();
    server.say_and_wait("team secret");
    let mut ann = lan.host(0).chat("ann").room("general").options(["--connect", "10.78.0.4"]).start();
    ann.wait_text("team secret");
    ann.stop();
    ann.restart();
    talk(&ann, &server, "again");
    wait_held(&ann, &lan.host(1).chat("eve").room("general").start());
}

#[test]
#[ignore = "slow"]
fn person_who_is_admitted_in_advance_still_gives_a_room_its_home() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let ann = sites.launch(LAPTOP, "ann").start();
    let bob = run(&sites.launch(COLLEAGUE, "bob"), &["id"])[0]["author"].as_str().unwrap().to_owned();
    ann.ask(&format!("/admit {bob}"), "admitted");
    drop(ann);
    let (ann, _) = sites.office();
    assert_never_asked(&ann);
}

#[test]
#[ignore = "slow"]
fn chat_asks_once_and_keeps_a_mark() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, eve) = sites.cafe();
    let mut screen = Terminal::start(ann.launch().clone(), SIZE);
    screen.wait_text("Somebody new is in a room called general");
    screen.key(Key::Enter);
    wait_gone(&screen, "Somebody new");
    screen.wait_text("1 person is waiting for your approval to join general: /here");
    stop(&mut screen);

    let screen = sit(ann.launch().clone(), SIZE);
    screen.wait_text("1 person is waiting for your approval to join general");
    assert!(!texts(&eve.history()).contains(&"office secret?"));
    enter(&screen, "/here");
    screen.wait_text("trust everybody on this network in general");
    for _ in ["new room", "let in", "trust everybody"] {
        screen.key(Key::Down);
    }
    screen.key(Key::Enter);
    eve.wait_text("office secret?");
    wait_gone(&screen, "your approval");
}

/// Answers the question about a stranger with its first answer, and waits for the new room.
fn chat_in_a_new_room(terminal: &Terminal) {
    let question = terminal.wait_text("Down and Up choose");
    assert!(question.contains("Somebody new is in a room called general"), "{question}");
    terminal.key(Key::Down);
    terminal.key(Key::Enter);
    wait_new_room(terminal);
}

fn wait_new_room(terminal: &Terminal) {
    terminal.wait("the new room", |screen| screen.row(0).starts_with(" general-"));
}

/// Checks that the two hear each other, and that the classmate has nothing from the laptop's home.
fn assert_chat_without_history(ann: &Terminal, classmate: &Terminal, profile: &Launch) {
    enter(ann, "hello");
    classmate.wait_text("│ hello");
    enter(classmate, "hi there");
    ann.wait_text("│ hi there");
    let general = run(profile, &["history", "general"]);
    assert!(general.iter().all(|message| message["text"] != "office secret?"), "{general:?}");
}

#[test]
#[ignore = "slow"]
fn one_safe_answer_lets_a_laptop_chat_with_a_newcomer() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, eve) = sites.cafe();
    drop(eve);
    let profile = sites.launch(STRANGER, "classmate");
    let classmate = sit(profile.clone(), SIZE);
    let ann = Terminal::start(ann.launch().clone(), SIZE);
    chat_in_a_new_room(&ann);
    classmate.wait_text("F4 joins general-");
    classmate.key(Key::F(4));
    wait_new_room(&classmate);
    assert_chat_without_history(&ann, &classmate, &profile);
}

#[test]
#[ignore = "slow"]
fn two_laptops_that_give_the_safe_answer_meet_in_one_room() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, mut bob) = sites.office();
    // The classmate's room has its home in the cafe, and the two meet on a third network.
    let mut classmate = sites.stranger();
    talk(&classmate, &sites.launch(CAFE, "flatmate").start(), "at home");
    ask_until(&classmate, "/here list", "homes", |list| list["homes"].as_array().unwrap().len() == 1);
    for chat in [&mut ann, &mut bob, &mut classmate] {
        chat.stop();
    }
    sites.lan.ip(OFFICE, "link set eth0 address 02:00:00:00:00:99");
    for host in [LAPTOP, STRANGER] {
        sites.go(host, OFFICE);
    }

    let terminals = [&ann, &classmate].map(|chat| Terminal::start(chat.launch().clone(), SIZE));
    for terminal in &terminals {
        chat_in_a_new_room(terminal);
    }
    assert_chat_without_history(&terminals[0], &terminals[1], classmate.launch());
}

/// Returns the answers of the open question, in their order.
fn answers(terminal: &Terminal) -> Vec<String> {
    let rows = terminal.wait_text("Down and Up choose").rows();
    let after_cancel = rows.iter().skip_while(|row| !row.contains("› cancel")).skip(1);
    let labels = after_cancel.map(|row| row.trim_matches([' ', '│']).to_owned());
    labels.take_while(|label| !label.is_empty()).collect()
}

#[test]
#[ignore = "slow"]
fn hotspot_has_one_dialog_keeps_the_hello_and_is_remembered() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, eve) = sites.cafe();
    drop(eve);
    let laptop = ann.launch().clone();
    let mut ann = sit(laptop.clone(), SIZE);
    ann.type_text("hello");
    let profile = sites.launch(STRANGER, "classmate");
    let mut classmate = sit(profile.clone(), SIZE);
    let unasked = answers(&ann);
    assert!(unasked[0].contains("in a new room") && unasked.len() >= 3, "{unasked:?}");

    ann.key(Key::Escape);
    ann.key(Key::Ctrl('u'));
    wait_typed(&ann, "");
    enter(&ann, "/here");
    assert_eq!(answers(&ann), unasked);
    enter(&ann, "hello");
    ann.wait_text("your message is kept");
    chat_in_a_new_room(&ann);
    wait_typed(&ann, "hello");
    ann.key(Key::Enter);
    classmate.wait_text("F4 joins general-");
    classmate.key(Key::F(4));
    classmate.wait_text("│ hello");

    stop(&mut ann);
    stop(&mut classmate);
    let [ann, classmate] = [laptop, profile].map(|launch| sit(launch, SIZE));
    wait_new_room(&ann);
    enter(&classmate, "back again");
    ann.wait_text("│ back again");
}

#[test]
#[ignore = "slow"]
fn hello_that_nobody_has_received_is_offered_in_the_new_room() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (ann, eve) = sites.cafe();
    drop(eve);
    let ann = sit(ann.launch().clone(), SIZE);
    enter(&ann, "anybody here?");
    ann.wait("the receipt", |screen| {
        screen.rows().iter().any(|row| row.contains("anybody here?") && row.ends_with('○'))
    });
    let _classmate = sites.launch(STRANGER, "classmate").start();
    chat_in_a_new_room(&ann);
    wait_typed(&ann, "anybody here?");
}

#[test]
#[ignore = "slow"]
fn each_network_has_its_own_new_room() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    let (mut ann, _bob) = sites.office();
    let new_room = |ann: &Chat, text: &str| {
        ann.send("/join general\n/here new");
        ann.say_and_wait(text);
        room_of(ann, text)
    };
    let at_the_office = new_room(&ann, "first");
    assert_eq!(new_room(&ann, "again"), at_the_office);
    ann.stop();
    sites.go(LAPTOP, CAFE);
    ann.restart();
    let eve = sites.stranger();
    let at_the_cafe = new_room(&ann, "elsewhere");
    assert_ne!(at_the_cafe, at_the_office);
    assert_eq!(new_room(&eve, "me too"), at_the_cafe);
    ann.wait_text("me too");
}

#[test]
#[ignore = "slow"]
fn page_offers_to_admit_a_held_stranger() {
    let Some(sites) = Sites::new(Ip::V4) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let (ann, eve) = sites.cafe();
    let server = Server::start(ann.launch().clone().without_rooms(), &["--port", "0"]);
    let mut page = Browser::open(sites.lan.host(LAPTOP), &server.url, (1280, 800));

    page.wait_text("1 person is waiting for your approval to join general");
    page.click("Review");
    page.wait_text("This cannot be undone");
    assert_eq!(page.violations(), serde_json::json!([]));
    page.click_containing("let in");
    page.wait_line("cafe chatter");
    eve.wait_text("office secret?");
    page.wait_detached("#alerts .banner");
}
