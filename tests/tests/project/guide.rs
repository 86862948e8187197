//! Three people follow the guide on a virtual LAN, and type its commands into terminals as they stand there.

use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf};

use distchat_tests::{
    Key, Launch, Machine, Screen, Terminal,
    binary::{self, workspace},
    helpers::wait::eventually,
    skip,
};

/// Returns a shell block of a page, counted from 0.
fn block(page: &str, index: usize) -> String {
    let text = fs::read_to_string(workspace().join("docs/guide").join(page)).unwrap();
    text.split("```sh\n").nth(index + 1).unwrap().split("```").next().unwrap().to_owned()
}

/// Returns all commands with which a page begins, so that a new one cannot stay untested.
fn commands<const N: usize>(page: &str) -> [String; N] {
    commands_of_block(page, 0)
}

fn commands_of_block<const N: usize>(page: &str, index: usize) -> [String; N] {
    let lines: Vec<String> = block(page, index).lines().map(str::to_owned).collect();
    lines.try_into().expect(page)
}

/// Waits for a word with this beginning, which a person would copy.
fn copy(terminal: &Terminal, start: &str, at_least: usize) -> String {
    let find = |screen: &Screen| {
        let (_, cursor_row) = screen.cursor();
        let finished = screen.rows()[..usize::from(cursor_row)].join(" ");
        finished.split(' ').find(|word| word.starts_with(start) && word.len() >= at_least).map(str::to_owned)
    };
    let screen = terminal.wait(start, |screen| find(screen).is_some());
    find(&screen).unwrap()
}

fn answer(terminal: Terminal, question: &str, text: &str) -> Terminal {
    terminal.wait_text(question);
    terminal.type_text(text);
    terminal.key(Key::Enter);
    terminal
}

fn succeeds(mut terminal: Terminal) -> Terminal {
    if terminal.wait_exit() != Some(0) {
        terminal.fail("the command has failed");
    }
    terminal
}

struct Computer {
    shell: Launch,
    folder: PathBuf,
}

impl Computer {
    /// Its browser saves the page that it is given as `opened`.
    fn new(machine: &Machine, user: &str) -> Self {
        let folder = machine.directory().to_owned();
        let script = format!("#!/bin/sh\ncurl -fsSL -o '{}/opened' \"$1\"", folder.display());
        fs::write(folder.join("xdg-open"), script).unwrap();
        fs::set_permissions(folder.join("xdg-open"), fs::Permissions::from_mode(0o755)).unwrap();
        let programs = binary::distchat().parent().unwrap().display();
        let path = format!("{}:{programs}:{}", folder.display(), std::env::var("PATH").unwrap());
        let shell = machine.chat(user).bare().plain().program("sh");
        Self { shell: shell.env("PATH", &path).env("USER", user).env("no_proxy", "*"), folder }
    }

    fn launch(&self, command: &str) -> Launch {
        self.shell.clone().options(["-ec", &format!("cd \"$0\"; {command}")]).options([&self.folder])
    }

    /// The terminal is so wide that no invitation is wrapped.
    fn start(&self, command: &str) -> Terminal {
        Terminal::start(self.launch(command), (400, 60))
    }

    fn run(&self, command: &str) -> Terminal {
        succeeds(self.start(command))
    }

    /// Runs a command as a job of its shell. That is how the program tells a person from a script.
    fn run_as_person(&self, command: &str) -> Terminal {
        self.run(&format!("set -m; {command}\nexit $?"))
    }

    fn has(&self, room: &str, text: &str) -> bool {
        self.launch(&format!("distchat tail {room}")).run(b"").stdout.iter().any(|line| line.contains(text))
    }

    fn gets(&self, room: &str, text: &str) {
        eventually(&format!("{text:?} in {room}"), || self.has(room, text));
    }

    fn opens_page(&self) {
        eventually("the browser has a page", || self.folder.join("opened").exists());
    }
}

impl Drop for Computer {
    /// What `distchat open` starts outlives its terminal.
    fn drop(&mut self) {
        self.launch("distchat service stop").run(b"");
    }
}

/// The commands of `install.md` need a package, so `.ci/install` runs them.
#[test]
#[ignore = "slow"]
fn first_commands_of_each_page_work() {
    if !skip::program_or_skip("curl", "curl") {
        return;
    }
    let Some(lan) = skip::lan_or_skip(5) else { return };
    let users = [(0, "ana"), (1, "bo"), (2, "ana"), (3, "admin"), (4, "cy")];
    let [ana, bo, laptop, server, cy] = users.map(|(host, user)| {
        lan.names(host, &format!("{} relay.example.org", lan.address(3)));
        Computer::new(lan.host(host), user)
    });

    let [open, chat] = commands("chat.md");
    ana.run(&open);
    ana.opens_page();
    let _chats = [(&ana, "ana"), (&bo, "bo"), (&cy, "cy")]
        .map(|(computer, name)| answer(computer.start(&chat), &format!("you will appear as {name}"), "hi"));
    ana.gets("general", "<bo> hi");
    ana.gets("general", "<cy> hi");
    bo.gets("general", "<ana> hi");

    let [create, room, invite, accept, send] = commands("teams.md");
    ana.run(&create);
    ana.run(&room);
    for (newcomer, name) in [(&bo, "bo"), (&cy, "cy")] {
        let accepting = newcomer.start(&accept);
        let invitation = copy(&ana.run(&invite), "acme~", 40);
        succeeds(answer(accepting, "invitation", &invitation));
        newcomer.run(&send);
        ana.gets("acme/dev", &format!("<{name}> hello"));
    }

    let [relay, via] = commands("relay.md");
    let relay = server.start(&relay);
    ana.run(&via.replace("ADDRESS", &copy(&relay, "relay.example.org:", 40)));
    eventually("Bo has the relay", || bo.run("distchat team via acme").screen().contains("relay.example.org"));

    let [peers, doctor] = commands("connecting.md");
    ana.run(&peers).wait_text(&lan.address(1));
    let doctor = ana.start(&doctor);

    let [hook, curl] = commands("bots.md");
    ana.run(&curl.replace("URL", &copy(&ana.run(&hook), "http://", 40)));
    bo.gets("acme/general", "the build is green");
    let _bot = ana.start(&block("bots.md", 1));
    // The bot answers only what is written after its start.
    eventually("the bot answers", || {
        bo.run("distchat send acme/general '!date'");
        bo.has("acme/general", "<bot>")
    });

    ana.run(&block("bots.md", 2));
    ana.run(&block("bots.md", 3));
    bo.gets("acme/general", "the backup is done");

    for command in commands::<5>("private.md") {
        ana.run_as_person(&command);
    }
    bo.gets("dm/ana", "lunch at noon?");
    cy.gets("@ana,@bo", "coffee at three?");
    bo.gets("acme/deal", "our offer");
    let [private, invite, accept] = commands_of_block("private.md", 1);
    ana.run(&private);
    ana.run(&invite);
    eventually("Bo is invited", || bo.run("distchat contacts").screen().contains("party"));
    bo.run(&accept).wait_text("p/party");

    let [share, get] = commands("files.md");
    fs::write(ana.folder.join("plan.pdf"), "the plan").unwrap();
    ana.run(&share);
    bo.gets("acme/general", "plan.pdf");
    bo.run(&get);
    assert_eq!(fs::read(bo.folder.join("plan.pdf")).unwrap(), b"the plan");
    succeeds(doctor);

    let [show, link] = commands("devices.md");
    let old = ana.start(&show);
    let new = laptop.start(&link.replace("CODE", &copy(&old, "link-", 40)));
    succeeds(answer(old, "[y/N]", "y"));
    succeeds(new);
    assert!(laptop.has("acme/dev", "<bo> hello"));

    let [remove, members] = commands("leaving.md");
    succeeds(answer(ana.start(&remove), "[y/N]", "y"));
    ana.run(&members).wait_text("owner");
    eventually("Bo cannot write", || bo.start(&send).wait_exit() != Some(0));
    bo.start(&send).wait_text("you were removed");

    let [backup, restore] = commands("profile.md");
    ana.run(&backup);
    fs::rename(ana.folder.join("chat.backup"), server.folder.join("chat.backup")).unwrap();
    server.run(&restore);
    assert!(server.has("dm/bo", "lunch at noon?"));

    let [lab] = commands("lab.md");
    let _lab = bo.start(&lab);
    bo.opens_page();
}

#[test]
#[ignore = "slow"]
fn member_that_is_always_on_passes_on_large_files() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let users = [(0, "ana"), (1, "admin"), (2, "bo")];
    let [ana, archive, bo] = users.map(|(host, user)| Computer::new(lan.host(host), user));
    let [accept, install, _linger] = commands_of_block("relay.md", 2);
    ana.run("distchat service start; distchat team create acme");
    for (newcomer, accept) in [(&archive, accept.as_str()), (&bo, "distchat accept")] {
        let invitation = copy(&ana.run("distchat team invite acme"), "acme~", 40);
        succeeds(answer(newcomer.start(accept), "invitation", &invitation));
    }
    // There is no systemd here. `start` runs the same program with the same options.
    archive.run(&install.replace("service install", "service start"));

    // The room is new to the archive, and the file too large for other members to fetch unasked.
    let film = vec![7_u8; 6_000_000];
    fs::write(ana.folder.join("film"), &film).unwrap();
    ana.run("distchat team room acme/dev");
    ana.run("distchat share acme/dev film --wait 1");
    ana.run("distchat service stop");

    bo.run("distchat service start");
    eventually("Bo has the room", || bo.run("distchat team").screen().contains("acme/dev"));
    bo.gets("acme/dev", "film");
    bo.run("distchat get acme/dev film");
    assert!(fs::read(bo.folder.join("film")).unwrap() == film, "the file has changed on its way");
}
