//! Host names on a [`Lan`].

use std::{
    fs,
    net::{Ipv4Addr, UdpSocket},
    thread,
};

use super::Lan;
use crate::PATIENCE;

impl Lan {
    /// Sets all that a host's resolver knows, as lines of a `hosts` file. Call it once before programs start there. They
    /// see later changes, too.
    pub fn names(&self, host: usize, lines: &str) {
        self.configure(host, &[("hosts", lines), ("nsswitch.conf", "hosts: files")]);
    }

    /// Gives a host two name servers that never answer, and a third for which every name has this address. The resolver
    /// takes more than 8 s to get that far.
    pub fn slow_names(&self, host: usize, address: Ipv4Addr) {
        let servers = "nameserver 127.0.0.51\nnameserver 127.0.0.52\nnameserver 127.0.0.53";
        self.configure(host, &[("resolv.conf", servers), ("nsswitch.conf", "hosts: dns")]);
        let bind = |last| UdpSocket::bind((Ipv4Addr::new(127, 0, 0, last), 53)).expect("the port is free");
        let sockets = self.on(host, || [51, 52, 53].map(bind));
        thread::spawn(move || {
            let good = &sockets[2];
            let mut query = [0; 512];
            good.set_read_timeout(Some(PATIENCE)).expect("a timeout can be set");
            while let Ok((length, from)) = good.recv_from(&mut query) {
                good.send_to(&answer(&query[..length], address), from).expect("loopback works");
            }
        });
    }

    fn configure(&self, host: usize, files: &[(&str, &str)]) {
        let directory = self.host(host).etc();
        fs::create_dir_all(&directory).expect("the scratch directory can be written");
        for (file, content) in files {
            fs::write(directory.join(file), format!("{content}\n")).expect("the scratch directory can be written");
        }
    }
}

/// Answers a DNS query for an A record with this address, and any other with no record.
fn answer(query: &[u8], address: Ipv4Addr) -> Vec<u8> {
    const RESPONSE_FLAGS: [u8; 2] = [0x81, 0x80];
    const TYPE_A_CLASS_IN: [u8; 4] = [0, 1, 0, 1];
    const ANSWER_COUNT_OFFSET: usize = 7;
    /// A pointer to the question's name, type A, class IN, a time to live of 0, and a length of 4.
    const RECORD_HEADER: [u8; 12] = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4];

    let mut answer = query.to_vec();
    answer[2..4].copy_from_slice(&RESPONSE_FLAGS);
    if query.ends_with(&TYPE_A_CLASS_IN) {
        answer[ANSWER_COUNT_OFFSET] = 1;
        answer.extend(RECORD_HEADER);
        answer.extend(address.octets());
    }
    answer
}
