//! A relay on loopback, with a view of its metrics and its disk.

use std::{
    fs,
    net::{SocketAddr, UdpSocket},
    path::PathBuf,
};

use distchat_crdt::relay::RelayAddress;
use distchat_tests::{
    Chat, Launch, TcpProxy,
    helpers::{disk::files_below, page::request, wait::wait_event},
};
use regex::bytes::Regex;

pub(crate) struct FileRelay {
    process: Chat,
}

/// A second way to a relay, which a test can interrupt.
pub(super) struct Detour {
    pub(super) proxy: TcpProxy,
    pub(super) address: String,
    /// Nodes try the port by UDP, too, and must meet no other program there.
    _udp: UdpSocket,
}

impl FileRelay {
    /// The same `server` gives the same relay again, with its address and all that it has stored.
    pub(crate) fn start(server: &Launch, options: &[&str]) -> Self {
        let command = ["relay", "--public", "127.0.0.1", "--metrics", "127.0.0.1:0"];
        let process = Chat::start(server.clone().options(command).options(options));
        wait_event(&process, "relay");
        Self { process }
    }

    pub(crate) fn kill(&mut self) {
        self.process.kill9();
    }

    pub(super) fn restart(&mut self) {
        self.process.begin_again();
        wait_event(&self.process, "relay");
    }

    pub(crate) fn address(&self) -> String {
        wait_event(&self.process, "relay")["address"].as_str().unwrap().to_owned()
    }

    pub(super) fn detour(&self) -> Detour {
        let direct = RelayAddress::find(&self.address()).unwrap();
        let place: SocketAddr = direct.place().parse().unwrap();
        loop {
            let proxy = TcpProxy::new(place, usize::MAX);
            let Ok(udp) = UdpSocket::bind(proxy.address()) else { continue };
            let address = RelayAddress::new(direct.host(), proxy.address().port(), direct.key(), direct.token());
            return Detour { proxy, address: address.unwrap().expose(), _udp: udp };
        }
    }

    #[track_caller]
    pub(super) fn metric(&self, name: &str) -> usize {
        let started = wait_event(&self.process, "relay");
        let url = started["metrics"].as_str().unwrap();
        let (_, page) = request(url.split('/').nth(2).unwrap(), "GET /metrics", &[]);
        let prefix = format!("distchat_relay_{name} ");
        let Some(value) = page.lines().find_map(|line| line.strip_prefix(&prefix)) else {
            panic!("no {name} in {page}")
        };
        value.parse().unwrap()
    }

    fn directory(&self) -> PathBuf {
        self.process.launch().profile_dir().with_file_name(".relay")
    }

    /// Deletes a database of a relay that does not run.
    pub(super) fn delete(&self, database: &str) {
        let mut paths = files_below(&self.directory());
        paths.retain(|path| path.file_stem().is_some_and(|stem| stem == database));
        assert!(!paths.is_empty(), "there is no {database}");
        for path in paths {
            fs::remove_file(path).unwrap();
        }
    }

    /// Whether a word is in any file of a relay that does not run.
    pub(super) fn has_on_disk(&self, word: &str) -> bool {
        let pattern = Regex::new(word).unwrap();
        files_below(&self.directory()).iter().any(|path| pattern.is_match(&fs::read(path).unwrap()))
    }

    /// Returns the parts of all files.
    pub(super) fn sealed_parts(&self) -> Vec<Vec<u8>> {
        let database = rusqlite::Connection::open(self.directory().join("files.db")).unwrap();
        let mut query = database.prepare("SELECT sealed FROM part").unwrap();
        let rows = query.query_map([], |row| row.get::<_, Vec<u8>>(0)).unwrap();
        rows.map(Result::unwrap).collect()
    }
}
