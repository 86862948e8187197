//! The baselines: plain TCP between the hosts and the server.

use std::{
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use distchat_tests::Internet;

/// Returns the host's end and the server's end of a new connection.
pub(super) fn connect(net: &Internet, host: usize) -> Result<(TcpStream, TcpStream)> {
    let listener = net.lan().on(net.server(), || TcpListener::bind((net.server_address(), 0)))?;
    let address = listener.local_addr()?;
    let at_host = net.lan().on(host, || TcpStream::connect(address))?;
    let at_server = listener.accept()?.0;
    at_host.set_nodelay(true)?;
    at_server.set_nodelay(true)?;
    Ok((at_host, at_server))
}

/// Returns the ends of a stream from the first host to the second, which the server passes on until it is closed.
pub(super) fn circuit(net: &Internet) -> Result<(TcpStream, TcpStream)> {
    let (from, mut inward) = connect(net, 0)?;
    let (to, mut outward) = connect(net, 1)?;
    thread::spawn(move || io::copy(&mut inward, &mut outward));
    Ok((from, to))
}

/// Returns how long so many bytes take from one end to the other.
pub(super) fn copy(mut from: &TcpStream, to: &TcpStream, bytes: u64) -> Result<Duration> {
    let content = vec![7; bytes.try_into()?];
    thread::scope(|scope| {
        let start = Instant::now();
        scope.spawn(|| from.write_all(&content));
        ensure!(io::copy(&mut to.take(bytes), &mut io::sink())? == bytes, "the stream has ended early");
        Ok(start.elapsed())
    })
}
