//! The log program of the library's manual, as `.ci/library` has built it.

use std::{
    io::{BufRead, BufReader},
    process::{Child, Command, Stdio},
    sync::mpsc::{Receiver, sync_channel},
    thread,
};

use distchat_tests::{Lan, PATIENCE};

struct Notes {
    process: Child,
    lists: Receiver<Vec<String>>,
}

impl Notes {
    fn start(lan: &Lan, host: usize, notes: &[&str]) -> Self {
        let program = std::env::var_os("DISTCHAT_NOTES_BIN").expect("`.ci/library` names the program");
        let folder = lan.host(host).directory();
        let mut command = Command::new(program);
        command.args(notes).current_dir(folder).stdout(Stdio::piped());
        command.env("HOME", folder.join("home")).env("XDG_RUNTIME_DIR", folder.join("run"));
        let mut process = lan.on(host, move || command.spawn().unwrap());
        let output = BufReader::new(process.stdout.take().unwrap());
        let (sender, lists) = sync_channel(64);
        thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                sender.send(serde_json::from_str(&line).unwrap()).ok();
            }
        });
        Self { process, lists }
    }

    fn wait_for(&self, expected: &[&str]) {
        while self.lists.recv_timeout(3 * PATIENCE).expect("the list changes") != expected {}
    }
}

impl Drop for Notes {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
    }
}

#[test]
#[ignore = "needs the program that `.ci/library` builds"]
fn two_copies_converge_through_a_partition_and_a_restart() {
    let lan = Lan::new(2);
    let ann = Notes::start(&lan, 0, &["milk"]);
    let bob = Notes::start(&lan, 1, &[]);
    bob.wait_for(&["milk"]);

    lan.split(&[0], &[1]);
    drop((ann, bob));
    let ann = Notes::start(&lan, 0, &["bread"]);
    ann.wait_for(&["milk", "bread"]);
    let bob = Notes::start(&lan, 1, &["apples"]);
    bob.wait_for(&["milk", "apples"]);

    lan.heal();
    for copy in [&ann, &bob] {
        copy.wait_for(&["milk", "bread", "apples"]);
    }
}
