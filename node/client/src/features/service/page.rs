//! The page that another process serves for a profile. Everything here blocks.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde::Deserialize;

use super::{POLL, PROCESS_TIMEOUT, failed, folder};
use crate::base::http::credential::Credential;
use crate::rpc::Problem;

const LONGEST_RESPONSE: u64 = 8192;

/// What is needed of `web.json`. All releases that have a page write it.
#[derive(Deserialize)]
struct WebFile {
    token: Credential,
    ports: [Option<u16>; 2],
}

pub struct ServedPage {
    profile: PathBuf,
    address: SocketAddr,
    token: Credential,
}

impl ServedPage {
    pub(super) fn find(profile: &Path) -> Option<Self> {
        // Without the lock, the port may be anybody's by now.
        if !folder::is_held(&profile.join("web.lock")) {
            return None;
        }
        let json = std::fs::read(profile.join("web.json")).ok()?;
        let WebFile { token, ports: [owner_port, _guest_port] } = serde_json::from_slice(&json).ok()?;
        Some(Self { profile: profile.to_owned(), address: (Ipv4Addr::LOCALHOST, owner_port?).into(), token })
    }

    /// Returns the URL for a browser that is signed in.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Returns a URL that signs in once, since other users can read a browser's command line.
    pub fn ticket_url(&mut self) -> Result<String, Problem> {
        let began = Instant::now();
        loop {
            let error = match self.ask_for_ticket() {
                Ok(ticket) => return Ok(format!("{}?token={ticket}", self.url())),
                Err(error) => error,
            };
            // A server that has just begun has not saved its port yet, so read `web.json` again.
            std::thread::sleep(POLL);
            let remedy = "end `distchat web` or run `distchat service stop`, and try again";
            let silent = failed(format!("the page at {} does not answer ({error}): {remedy}", self.url()));
            match Self::find(&self.profile) {
                Some(page) if began.elapsed() < PROCESS_TIMEOUT => *self = page,
                _ => return Err(silent),
            }
        }
    }

    fn ask_for_ticket(&self) -> io::Result<String> {
        let host = self.address;
        let token = self.token.expose();
        let mut response = String::new();
        let mut stream = TcpStream::connect_timeout(&host, PROCESS_TIMEOUT)?;
        stream.set_read_timeout(Some(PROCESS_TIMEOUT))?;
        write!(stream, "POST /ticket HTTP/1.0\r\nHost: {host}\r\nAuthorization: Bearer {token}\r\n\r\n")?;
        stream.take(LONGEST_RESPONSE).read_to_string(&mut response)?;
        let status = response.split(' ').nth(1);
        let body = response.split_once("\r\n\r\n").map(|(_, body)| body);
        match (status, body) {
            (Some("200"), Some(ticket)) => Ok(ticket.to_owned()),
            _ => Err(io::Error::other(response.lines().next().unwrap_or("no response"))),
        }
    }
}
