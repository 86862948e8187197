//! The listeners: their ports and connections, letting guests in, and the opener.

use std::{
    fs,
    io::{Read, Write},
    net::{TcpListener, TcpStream},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};

use distchat_tests::{
    Browser, Key, Machine, PATIENCE, Terminal, binary,
    helpers::{
        command::run,
        page::{DESKTOP, Server, assert_accessible, parts},
        wait::eventually,
    },
    skip,
};
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, setrlimit};
use serde_json::json;

use super::{address_of, cookie, join, script};

/// An empty, masked frame.
const PONG: [u8; 6] = [0x8a, 0x80, 0, 0, 0, 0];

/// Lets guests into another room, from the open dialog. Returns their new URL.
#[track_caller]
fn switch_guest_room(host: &mut Browser, room: &str) -> String {
    host.click("End guest access");
    host.select("Public room", room);
    host.click("Let guests in");
    host.text_of("dialog pre")
}

/// Returns the head of the response, and the connection, which stays open.
fn keep_open(address: &str, target: &str, headers: &str) -> (String, TcpStream) {
    let mut stream = TcpStream::connect(address).unwrap();
    let mut head = Vec::new();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.write_all(format!("{target} HTTP/1.1\r\nHost: {address}\r\n{headers}\r\n").as_bytes()).unwrap();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte).unwrap();
        head.extend(byte);
    }
    (String::from_utf8(head).unwrap(), stream)
}

/// Connects as a browser does: six connections that it leaves idle, and the WebSocket.
fn arrive(url: &str, number: usize) -> Vec<TcpStream> {
    let (address, code) = parts(url);
    let mut streams = Vec::new();
    for _ in 0..5 {
        let (_, idle) = keep_open(address, "GET /icon.svg", "");
        streams.push(idle);
    }
    let (head, joined) = keep_open(address, &format!("POST /join?code={code}&name=guest{number}"), "");
    let upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==";
    let (head, socket) = keep_open(address, "GET /socket", &format!("{}\r\n{upgrade}\r\n", cookie((204, head))));
    assert!(head.starts_with("HTTP/1.1 101"), "{head}");
    streams.extend([joined, socket]);
    streams
}

#[test]
#[ignore = "slow"]
fn all_guests_get_in_together_with_few_file_descriptors() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).unwrap();
    let launch = Machine::loopback().chat("ann");
    let limited = format!("ulimit -Sn 256; ulimit -Hn 1024; exec '{}' \"$@\"", binary::distchat().display());
    let server = Server::on_loopback(launch.clone().program(script(&launch, "limited", &limited)));
    let url = &server.guest_url;
    let waiting = &AtomicUsize::new(200);
    let attend = move |number| {
        let streams = std::panic::catch_unwind(|| arrive(url, number));
        waiting.fetch_sub(1, Ordering::Relaxed);
        let streams = streams.unwrap();
        // A browser answers pings, so it stays however long the others take.
        while waiting.load(Ordering::Relaxed) > 0 {
            streams.last().unwrap().write_all(&PONG).unwrap();
            thread::sleep(std::time::Duration::from_secs(1));
        }
        streams
    };
    let mut guests: Vec<_> = thread::scope(|scope| {
        let arriving: Vec<_> = (0..200).map(|number| scope.spawn(move || attend(number))).collect();
        arriving.into_iter().map(|guest| guest.join().unwrap()).collect()
    });
    run(&launch, &["send", "general", "welcome, all"]);
    for socket in guests.iter_mut().filter_map(|streams| streams.last_mut()) {
        let mut received = String::new();
        let mut part = [0; 1 << 16];
        while !received.contains("welcome, all") && !received.contains(r#""push":"reload""#) {
            let length = socket.read(&mut part).unwrap();
            assert_ne!(length, 0, "a WebSocket had to give way");
            received += &String::from_utf8_lossy(&part[..length]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn silent_and_idle_connections_are_closed() {
    let server = Server::on_loopback(Machine::loopback().chat("ann"));
    let address = address_of(&server.guest_url);
    let silent = TcpStream::connect(address).unwrap();
    let mut halting = TcpStream::connect(address).unwrap();
    halting.write_all(b"GET / HT").unwrap();
    let (_, idle) = keep_open(address, "GET /session", "");
    for mut stream in [silent, halting, idle] {
        stream.set_read_timeout(Some(2 * PATIENCE)).unwrap();
        stream.read_to_end(&mut Vec::new()).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn taken_port_is_replaced_for_one_run_and_a_given_one_is_kept() {
    let Some(lan) = skip::loopback_or_skip() else { return };
    let launch = lan.host(0).chat("ann");
    let ports = |options: &[&str], told: &[&str]| {
        let mut server = Server::start(launch.clone(), &[options, &["--guests", "general"]].concat());
        for words in told {
            server.process.wait_told(words, PATIENCE);
        }
        server.process.stop();
        [&server.url, &server.guest_url].map(|url| address_of(url).rsplit(':').next().unwrap().parse::<u16>().unwrap())
    };
    let take = |ports: [u16; 2]| lan.on(0, || ports.map(|port| TcpListener::bind(("127.0.0.1", port)).unwrap()));
    let taken = take([7660, 7661]);
    let others = ports(&[], &["port 7660 cannot be used", "port 7661 cannot be used"]);
    assert_eq!(ports(&[], &[]), others, "open pages go on");
    let proxied =
        launch.clone().plain().options(["web", "--no-open", "--public-url", "https://chat.example.org"]).refused();
    assert!(proxied.stderr.concat().contains("cannot listen on 127.0.0.1:7660"), "{proxied:?}");
    drop(taken);
    assert_eq!(ports(&[], &["is on port 7661, not on"]), [7660, 7661]);

    ports(&["--port", "50000", "--guest-listen", "127.0.0.1:8001"], &[]);
    let taken = take([50000, 8001]);
    ports(&[], &["port 50000 cannot be used"]);
    drop(taken);
    assert_eq!(ports(&[], &[]), [50000, 8001]);

    // The 0.5 preview wrote only the ports that it used.
    for (used, expected) in [([8000, 44421], [8000, 7661]), ([40773, 8001], [7660, 8001])] {
        let saved = json!({"token": "t", "code": "c", "ports": used, "guests": []});
        fs::write(launch.profile_dir().join("web.json"), saved.to_string()).unwrap();
        assert_eq!(ports(&[], &[]), expected);
    }
}

#[test]
fn ctrl_c_spares_the_browser_and_a_failing_opener_is_reported() {
    let launch = Machine::loopback().chat("ann").plain().options(["web", "--port", "0"]);
    // Like a browser that the opener starts in the foreground. It answers each signal that it survives.
    let body = "trap ': > \"$0.alive\"; exit' USR1; echo $$ > \"$0.tmp\"; /bin/mv \"$0.tmp\" \"$0.pid\"
        i=0; while [ $((i += 1)) -lt 1200 ]; do /bin/sleep 0.1; done";
    let opener = script(&launch, "xdg-open", body);
    let launch = launch.env("PATH", opener.parent().unwrap().to_str().unwrap());
    let mut terminal = Terminal::start(launch.clone(), (120, 30));
    eventually("the browser is opened", || opener.with_extension("pid").exists());
    terminal.key(Key::Ctrl('c'));
    assert_eq!(terminal.wait_exit(), Some(0));
    let browser = fs::read_to_string(opener.with_extension("pid")).unwrap().trim().parse().unwrap();
    kill_process(Pid::from_raw(browser).unwrap(), Signal::USR1).unwrap();
    eventually("the browser lives", || opener.with_extension("alive").exists());

    script(&launch, "xdg-open", "exit 3");
    Terminal::start(launch.clone(), (120, 30))
        .wait_text("no browser could be opened (xdg-open has ended with exit status: 3)");
    fs::remove_file(opener).unwrap();
    Terminal::start(launch, (120, 30)).wait_text("no browser could be opened (xdg-open: ");
}

#[test]
#[ignore = "slow"]
fn host_lets_guests_in_from_the_page_until_it_ends_that_or_restarts() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let is_open = || lan.on(1, || TcpStream::connect((lan.address(0), 7661)).is_ok());
    let mut server = Server::start(lan.host(0).chat("ann"), &["--room", "<b>hall"]);
    let mut ann = Browser::open(lan.host(0), &server.url, DESKTOP);

    ann.say("/join general");
    ann.wait_text_in("#room-name", "general");
    ann.say("said before");
    ann.wait_line("said before");
    ann.say("/private team");
    ann.wait_entered("p/team", "team");
    ann.click("Settings");
    ann.click("Guests");
    ann.select("Public room", "<b>hall");
    ann.wait_text("Guests can read all of <b>hall: every earlier message");
    ann.wait_text("stays off after a restart");
    let offered = ann.run_with("common.textsOf", json!(["dialog option"]));
    assert_eq!(offered, json!(["<b>hall", "general"]));
    assert_accessible(&mut ann);
    assert!(!is_open());
    ann.select("Public room", "general");
    ann.click("Let guests in");
    let url = ann.text_of("dialog pre");
    let mut cem = Browser::open_on_phone(lan.host(1), &url);
    join(&mut cem, "Cem");
    cem.wait_line("said before");

    ann.click("End guest access");
    ann.wait_text("One earlier guest is back in");
    cem.wait_visible("#offline .guest-only");
    cem.wait_hidden("#offline .owner");
    assert!(!is_open());
    ann.click("Let guests in");
    ann.run("guests.waitForGuestOnline");
    cem.wait_hidden("#offline");

    // Cem joins another room in between, and stays the same guest of the first.
    let url = switch_guest_room(&mut ann, "<b>hall");
    cem.goto(&url);
    join(&mut cem, "Cem");
    cem.goto("about:blank");
    let url = switch_guest_room(&mut ann, "general");
    cem.goto(&url);
    cem.wait_line("said before");

    let terminal = lan.host(0).chat("ann").room("general").start();
    terminal.send("/leave");
    ann.wait_text("Guest access is off");
    drop(terminal);
    assert!(!is_open(), "leaving the room ends the guests' access");
    ann.click("Let guests in");
    ann.wait_visible("dialog .qr");

    server.process.kill9();
    server.process.begin_again();
    ann.wait_text("Guest access is off");
    assert!(!is_open());
}

#[test]
#[ignore = "slow"]
fn host_deletes_all_messages_of_a_guest_after_a_question() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::start(machine.chat("ann"), &["--port", "0", "--guest-listen", "127.0.0.1:0"]);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.click("Settings");
    ann.click("Guests");
    ann.click("Let guests in");
    ann.run("serving.advertiseAsGuestInNewTab");
    ann.wait_line("buy this");
    ann.click("Delete messages");
    ann.wait_text("All messages of <i>Cem");
    assert_accessible(&mut ann);

    ann.click("Cancel");
    ann.click("Delete messages");
    ann.wait_line("buy this");
    ann.click("Delete");
    ann.run("serving.waitUntilAdvertIsGone");
}

#[test]
#[ignore = "slow"]
fn page_ignores_foreign_cookies_and_reloads_once_for_other_assets() {
    let Some(lan) = skip::loopback_or_skip() else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let mut server = Server::start(lan.host(0).chat("ann"), &[]);
    let mut ann = Browser::open(lan.host(0), &server.url, DESKTOP);

    ann.wait_any("#text");
    ann.run("serving.setForeignCookie");
    ann.reload();
    ann.say("first");
    ann.wait_line("first");
    ann.run("serving.markPageAsOld");
    let mut restart = |ann: &mut Browser| {
        server.process.kill9();
        ann.wait_visible("#offline");
        server.process.begin_again();
        ann.wait_hidden("#offline");
    };

    ann.run("serving.announceOtherAssets");
    ann.press_in("#text", "ArrowUp");
    ann.fill("#text", "edited");
    restart(&mut ann);
    // An edit is not stored, so the page waits for it.
    ann.press_in("#text", "Enter");
    ann.fill("#text", "half a thought");
    ann.run("serving.waitForReload");
    ann.wait_line("edited");
    ann.run("serving.markPageAsOld");
    let draft = ann.run_with("common.inputValue", json!(["#text"]));
    assert_eq!(draft, "half a thought");
    ann.run("serving.installClock");
    restart(&mut ann);
    assert_eq!(ann.run("serving.isPageOldAfterThreeSeconds"), true);
}
