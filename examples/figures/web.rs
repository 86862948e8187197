//! The web page in Chromium, and many guests at once.

use std::{
    collections::BTreeMap,
    fs,
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    path::Path,
    thread::{self, sleep},
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_tests::{Browser, Chat, Machine, PATIENCE, gauge, is, skip};
use serde_json::{Value, json};
use tungstenite::{WebSocket, client::IntoClientRequest};

use crate::{inbox::Socket, machine::percentile};

const THREAD_REPLIES: usize = 2_000;
const GUESTS: u32 = 100;
/// How many messages each guest sends, and how far apart: 50 a second in all.
const POSTS_PER_GUEST: u32 = 10;
const POST_INTERVAL: Duration = Duration::from_secs(2);

/// Opens the page on copies of a short and a long history, and uses it on the long one.
pub(crate) fn page(short: &Path, long: &Path, scratch: &Path) -> Result<()> {
    ensure!(skip::browser_or_skip(), "there is no browser");
    for (name, history) in [("short", short), ("long", long)] {
        let machine = Machine::loopback();
        let profile = scratch.join(name).join("node0");
        fs::create_dir_all(&profile)?;
        for file in ["key", "history.sqlite3"] {
            fs::copy(history.join("node0").join(file), profile.join(file))?;
        }
        let launch = machine.chat("node0").data_dir(scratch.join(name)).room("general");
        let server = Chat::start(launch.clone().options(["web", "--no-open", "--port", "0"]));
        let url = server.wait_for("its URL", PATIENCE, |event| is(event, "web"))["url"].clone();
        // The search index is built first. Otherwise that would take one of the cores.
        let terminal = launch.clone().start();
        while !terminal.ask("/search x", "found")["indexing"].is_null() {
            sleep(Duration::from_secs(1));
        }
        drop(terminal);
        let mut browser = Browser::open(&machine, url.as_str().context("no URL")?, (1280, 800));
        println!("  the page on the wire: {} bytes", browser.run("figures.bytesOnTheWire"));
        println!("  first screen of the {name} room: {}", browser.run("figures.timeFirstScreen"));
        if history == long {
            println!("  idle: {}", browser.run("figures.timeTyping"));
            println!("  scrolling through 50,000: {}", browser.run("figures.timeScrolling"));
            browser.reload();
            browser.wait_any(".line");
            println!("  1,000 messages/s arrive: {}", flood(&launch.start(), || browser.run("figures.timeTyping")));
        }
    }
    long_threads()
}

/// Opens a room that ends with one long thread. In a chained thread, each reply answers the one before.
fn long_threads() -> Result<()> {
    for (shape, is_chained) in [("flat", false), ("chained", true)] {
        let machine = Machine::loopback();
        let server = Chat::start(machine.chat("host").room("general").options(["web", "--no-open", "--port", "0"]));
        let url = server.wait_for("its URL", PATIENCE, |event| is(event, "web"))["url"].clone();
        let mut socket = Socket::of(&server)?;
        let texts = vec!["before the thread"; 200];
        socket.ask("post-texts", json!({"texts": texts}))?;
        let mut parent = socket.ask("say", json!({"text": "root"}))?["message"]["key"].take();
        for _ in 0..THREAD_REPLIES {
            let mut answer = socket.ask("reply", json!({"to": parent, "text": "a reply"}))?;
            if is_chained {
                parent = answer["message"]["key"].take();
            }
        }
        let mut browser = Browser::open(&machine, url.as_str().context("no URL")?, (1280, 800));
        let time = browser.run_with("figures.timeOpeningFoldedRoom", json!([THREAD_REPLIES]));
        println!("  opening a room that ends with a {shape} thread of {THREAD_REPLIES}: {time} ms");
    }
    Ok(())
}

/// Posts a message each millisecond until `meanwhile` returns.
fn flood(writer: &Chat, meanwhile: impl FnOnce() -> Value + Send) -> Value {
    let start = Instant::now();
    thread::scope(|scope| {
        let result = scope.spawn(meanwhile);
        for number in (0..).take_while(|_| !result.is_finished()) {
            sleep((start + Duration::from_millis(number)).saturating_duration_since(Instant::now()));
            writer.say(&format!("message number {number} of a busy room"));
        }
        result.join().unwrap_or_default()
    })
}

/// Times each message of each guest until every guest has it.
pub(crate) fn guests(scratch: &Path) -> Result<()> {
    let options = ["web", "--no-open", "--port", "0", "--guests", "general", "--guest-listen", "127.0.0.1:0"];
    let server = Chat::start(Machine::loopback().chat("host").data_dir(scratch).options(options));
    let event = server.wait_for("its URL", PATIENCE, |event| is(event, "web"));
    let url = event["guest_url"].as_str().and_then(|url| url.strip_prefix("http://")?.split_once("/?"));
    let (address, code) = url.context("no URL")?;
    let idle = gauge::rss(server.pid());
    let joined = (0..GUESTS).map(|number| join(address, code, number)).collect::<Result<Vec<_>>>()?;
    let (sockets, _idle_connections): (Vec<_>, Vec<_>) = joined.into_iter().unzip();
    let start = Instant::now() + Duration::from_secs(1);
    let mut talking = Vec::new();
    for (number, socket) in (0..).zip(sockets) {
        talking.push(thread::spawn(move || talk(socket, number, start)));
    }
    let mut delays = Vec::new();
    for guest in talking {
        delays.extend(guest.join().ok().context("a guest has panicked")??);
    }
    let p50 = percentile(&mut delays, 50);
    let p99 = percentile(&mut delays, 99);
    let grown = gauge::peak(server.pid()) - idle;
    println!("  {} deliveries: {p50:.0?}, p99 {p99:.0?}; {} MB more memory", delays.len(), grown / 1_000_000);
    Ok(())
}

/// Returns the head of the response, and the connection, which stays open.
fn keep_open(address: &str, target: &str) -> Result<(String, TcpStream)> {
    let mut http = BufReader::new(TcpStream::connect(address)?);
    let mut head = String::new();
    http.get_mut().write_all(format!("{target} HTTP/1.1\r\nHost: {address}\r\n\r\n").as_bytes())?;
    // An empty line ends the head.
    while http.read_line(&mut head)? > "\r\n".len() {}
    Ok((head, http.into_inner()))
}

/// Connects as a browser does, which leaves six connections idle beside its WebSocket.
fn join(address: &str, code: &str, number: u32) -> Result<(WebSocket<TcpStream>, Vec<TcpStream>)> {
    let mut idle = Vec::new();
    for _ in 0..5 {
        let (_, connection) = keep_open(address, "GET /icon.svg")?;
        idle.push(connection);
    }
    let (response, http) = keep_open(address, &format!("POST /join?{code}&name=guest{number}"))?;
    idle.push(http);
    let cookie = response.split("set-cookie: ").nth(1).and_then(|rest| rest.split(';').next()).context("no cookie")?;
    let mut request = format!("ws://{address}/socket").into_client_request()?;
    request.headers_mut().insert("cookie", cookie.parse()?);
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let (socket, _) = tungstenite::client(request, stream)?;
    Ok((socket, idle))
}

/// Posts as one guest, and returns how late each message of all guests arrived. For that, each text is the time at which it
/// was due, in microseconds since `start`.
fn talk(mut socket: WebSocket<TcpStream>, number: u32, start: Instant) -> Result<Vec<Duration>> {
    let mut due = (0..POSTS_PER_GUEST).map(|round| POST_INTERVAL * round + POST_INTERVAL * number / GUESTS).peekable();
    let mut delays = BTreeMap::new();
    while delays.len() < (GUESTS * POSTS_PER_GUEST) as usize {
        ensure!(start.elapsed() < PATIENCE, "only {} messages have arrived", delays.len());
        if let Some(at) = due.next_if(|at| start + *at <= Instant::now()) {
            let draft = json!({"kind": "text", "text": at.as_micros().to_string()});
            socket.send(json!({"id": 1, "do": "post", "room": "general", "draft": draft}).to_string().into())?;
        }
        let wait = due.peek().map_or(PATIENCE, |at| (start + *at).saturating_duration_since(Instant::now()));
        socket.get_ref().set_read_timeout(Some(wait.max(Duration::from_micros(100))))?;
        let push: Value = match socket.read() {
            Err(tungstenite::Error::Io(error)) if error.kind() == std::io::ErrorKind::WouldBlock => continue,
            read => serde_json::from_slice(&read?.into_data())?,
        };
        let added = push["added"].as_array().into_iter().flatten();
        for micros in added.filter_map(|line| line["text"].as_str()?.parse().ok()) {
            delays.insert(micros, start.elapsed().saturating_sub(Duration::from_micros(micros)));
        }
    }
    Ok(delays.into_values().collect())
}
