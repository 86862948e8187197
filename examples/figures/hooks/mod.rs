//! A post through a webhook against one through the socket, in turns on one daemon.

use std::{
    io::{Read, Write},
    net::TcpStream,
    time::Instant,
};

use anyhow::{Context, Result, ensure};
use distchat_tests::Machine;
use serde_json::json;

use crate::{inbox::Socket, machine::percentile};

/// The posts are spread over this many hooks, so that none reaches its rate limit.
const HOOKS: usize = 10;
const ROUNDS: usize = 100;

/// How a post reaches the daemon.
enum Way {
    Socket,
    OpenConnection,
    NewConnection,
}

pub(crate) fn run() -> Result<()> {
    let daemon = Machine::loopback().chat("ann").room("general").options(["daemon"]).start();
    let mut socket = Socket::of(&daemon)?;
    let mut times = [const { Vec::new() }; 3];
    let payload = json!({"text": "build 1234 of main has passed in 5 minutes"});
    for number in 0..HOOKS {
        let hook = socket.ask("hook-add", json!({"name": format!("ci{number}")}))?;
        let url = hook["hook"]["url"].as_str().and_then(|url| url.strip_prefix("http://")?.split_once('/'));
        let (address, path) = url.context("no URL")?;
        let length = payload.to_string().len();
        let request = format!("POST /{path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {length}\r\n\r\n{payload}");
        let kept_open = TcpStream::connect(address)?;
        for _ in 0..ROUNDS {
            for (way, times) in [Way::Socket, Way::OpenConnection, Way::NewConnection].into_iter().zip(&mut times) {
                let start = Instant::now();
                match way {
                    Way::Socket => drop(socket.ask("say", payload.clone())?),
                    Way::OpenConnection => post(&kept_open, &request)?,
                    Way::NewConnection => post(&TcpStream::connect(address)?, &request)?,
                }
                times.push(start.elapsed());
            }
        }
    }
    let [socket, kept_open, new] = times.map(|mut times| percentile(&mut times, 50));
    println!("  the socket: a median of {socket:.2?} in {} posts", HOOKS * ROUNDS);
    for (connection, time) in [("an open", kept_open), ("a new", new)] {
        println!("  a hook, on {connection} connection: {time:.2?}, {:.2} times that", time.div_duration_f64(socket));
    }
    Ok(())
}

fn post(mut stream: &TcpStream, request: &str) -> Result<()> {
    stream.write_all(request.as_bytes())?;
    let mut response = [0; 512];
    let mut length = 0;
    while !response[..length].ends_with(b"\r\n\r\nok") {
        let read = stream.read(&mut response[length..])?;
        ensure!(read > 0, "the hook has answered {}", String::from_utf8_lossy(&response[..length]));
        length += read;
    }
    Ok(())
}
