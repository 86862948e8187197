//! The computers of a story, on a small internet: an office, a home for each person, and a server with the relay.

use std::{collections::BTreeMap, fs, path::PathBuf};

use distchat_tests::{
    Chat, Finished, Internet, Launch, Nat, Relay,
    helpers::devices,
    skip::{clocks_or_skip, internet_or_skip},
};
use serde_json::Value;

use super::{
    script::Script,
    step::{Computer, Person, Place},
};

/// A command that has ended.
pub(super) struct Outcome {
    pub(super) code: Option<i32>,
    pub(super) objects: Vec<Value>,
    pub(super) stderr: String,
}

impl Outcome {
    /// Whether the command has had its effect, be it only on this computer for now.
    pub(super) fn is_success(&self) -> bool {
        let is_only_here = self.code == Some(7) && self.stderr.contains("this is saved here");
        self.code == Some(0) || is_only_here
    }

    /// Line mode prints its errors as JSON, and commands print theirs on stderr.
    fn complaints(&self) -> String {
        let errors = self.objects.iter().filter(|object| object["event"] == "error");
        let mut complaints: Vec<String> = errors.map(Value::to_string).collect();
        complaints.push(self.stderr.clone());
        complaints.join("\n")
    }

    #[track_caller]
    pub(super) fn expect_success(self) -> Self {
        assert!(self.is_success(), "the last command exits with {:?}: {}", self.code, self.stderr);
        self
    }

    /// Returns a field of the first object that has it.
    #[track_caller]
    pub(super) fn field(&self, name: &str) -> &Value {
        let found = self.objects.iter().map(|object| &object[name]).find(|value| !value.is_null());
        found.unwrap_or_else(|| panic!("no {name} in {:?}: {}", self.objects, self.stderr))
    }

    #[track_caller]
    pub(super) fn text(&self, name: &str) -> String {
        self.field(name).as_str().unwrap().to_owned()
    }
}

impl From<Finished> for Outcome {
    fn from(finished: Finished) -> Self {
        let objects = finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
        Self { code: finished.code, objects, stderr: finished.stderr.join("\n") }
    }
}

pub(super) struct World {
    daemons: BTreeMap<Computer, Chat>,
    relay: Relay,
    net: Internet,
    /// The computers that are not in the office.
    at_home: Vec<Computer>,
    day: u32,
    /// The errors and warnings of the last command in the script.
    last_complaints: String,
    pub(super) script: Script,
}

impl World {
    /// Returns `None` if this machine cannot make one.
    pub(super) fn new() -> Option<Self> {
        let mut sites = vec![(Nat::Preserving, 2 * Person::ALL.len())];
        sites.extend(Person::ALL.map(|_| (Nat::Preserving, 0)));
        let net = internet_or_skip(&sites).filter(|_| clocks_or_skip())?;
        let relay = net.relay(&[]);
        let mut script = Script::default();
        script.define("relay", &relay.address);
        Some(Self {
            daemons: BTreeMap::new(),
            relay,
            net,
            at_home: Vec::new(),
            day: 0,
            last_complaints: String::new(),
            script,
        })
    }

    pub(super) fn relay_address(&self) -> String {
        self.relay.address.clone()
    }

    pub(super) fn launch(&self, computer: Computer) -> Launch {
        let launch = self.net.host(host(computer)).chat(&computer.to_string());
        if self.day > 0 { launch.clock(&format!("+{}d", self.day)) } else { launch }
    }

    /// Returns the path of a file of this computer, outside of its profile.
    pub(super) fn path(&mut self, computer: Computer, name: &str) -> String {
        let directory = self.net.host(host(computer)).directory();
        let path: PathBuf = directory.join(format!("{computer}-{name}"));
        self.script.define("PWD", directory.to_str().unwrap());
        path.to_str().unwrap().to_owned()
    }

    /// Runs a command that changes nothing, and so is left out of the script.
    pub(super) fn ask(&self, computer: Computer, words: &[&str], input: &str) -> Outcome {
        self.launch(computer).options(words).run(input.as_bytes()).into()
    }

    pub(super) fn run(&mut self, computer: Computer, words: &[&str]) -> Outcome {
        self.script.line(self.command_line(computer, words));
        self.run_patiently(computer, words, "")
    }

    /// Gives line mode one line.
    pub(super) fn enter(&mut self, computer: Computer, room: &str, line: &str) -> Outcome {
        let words = ["--room", room];
        self.script.line(format!("echo {} | {}", self.script.quote(&[line]), self.command_line(computer, &words)));
        self.run_patiently(computer, &words, &format!("{line}\n"))
    }

    /// Gives the command time to reach the relay on a busy machine.
    fn run_patiently(&mut self, computer: Computer, words: &[&str], input: &str) -> Outcome {
        let seconds = if self.is_running(computer) { "2" } else { "5" };
        let outcome = self.ask(computer, &[&["--linger", seconds], words].concat(), input);
        self.last_complaints = outcome.complaints();
        outcome
    }

    /// Notes in the script why its last command has had no effect.
    pub(super) fn note_refusal(&mut self) {
        self.script.comment(&format!("refused: {}", self.last_complaints));
    }

    fn command_line(&self, computer: Computer, words: &[&str]) -> String {
        let place = if self.at_home.contains(&computer) { computer.owner.name() } else { "office" };
        format!("at {place} {computer} {}", self.script.quote(words))
    }

    pub(super) fn is_running(&self, computer: Computer) -> bool {
        self.daemons.contains_key(&computer)
    }

    /// Carries a computer that is off.
    pub(super) fn carry(&mut self, computer: Computer, place: Place) {
        let goes_home = place == Place::Home;
        if goes_home == self.at_home.contains(&computer) {
            return;
        }
        self.at_home.retain(|other| *other != computer);
        self.at_home.extend(goes_home.then_some(computer));
        let site = if goes_home { 1 + computer.owner as usize } else { 0 };
        self.net.go(host(computer), site);
    }

    pub(super) fn start(&mut self, computer: Computer) {
        self.script.line(format!("{} >/dev/null & sleep 5", self.command_line(computer, &["daemon"])));
        let daemon = self.launch(computer).options(["--linger", "15", "daemon"]).start();
        self.daemons.insert(computer, daemon);
    }

    pub(super) fn stop(&mut self, computer: Computer) {
        if let Some(mut daemon) = self.daemons.remove(&computer) {
            self.script.line(format!("signal TERM {computer}"));
            daemon.stop();
        }
    }

    pub(super) fn kill(&mut self, computer: Computer) {
        if let Some(mut daemon) = self.daemons.remove(&computer) {
            self.script.line(format!("signal KILL {computer}"));
            daemon.kill9();
        }
    }

    pub(super) fn stop_all(&mut self) {
        while let Some(&computer) = self.daemons.keys().next() {
            self.stop(computer);
        }
    }

    pub(super) fn pass_days(&mut self, days: u32) {
        self.stop_all();
        self.day += days;
        self.script.line(format!("stop_relay; days={}; start_relay", self.day));
        self.relay.restart_at(&format!("+{}d", self.day));
    }

    /// Links a person's laptop at their home.
    pub(super) fn link(&mut self, person: Person) {
        let [desktop, laptop] = [person.desktop(), person.laptop()];
        self.stop(desktop);
        self.carry(desktop, Place::Home);
        self.carry(laptop, Place::Home);
        self.script.line(format!("{} >link.json & sleep 2", self.command_line(desktop, &["link", "--yes"])));
        self.script.line(format!("{} \"$(field code <link.json)\"", self.command_line(laptop, &["link"])));
        devices::link(&self.launch(desktop), &self.launch(laptop));
    }

    /// Returns the script so far, with lines that end its processes.
    pub(super) fn whole_script(&self) -> Script {
        let mut script = self.script.clone();
        for computer in self.daemons.keys() {
            script.line(format!("signal TERM {computer}"));
        }
        script.line("stop_relay".to_owned());
        script
    }

    pub(super) fn lose_disk(&mut self, computer: Computer) {
        self.kill(computer);
        self.script.line(format!("rm -r data/{computer}"));
        fs::remove_dir_all(self.launch(computer).profile_dir()).unwrap();
    }
}

fn host(computer: Computer) -> usize {
    2 * computer.owner as usize + usize::from(computer.is_laptop)
}
