//! A user gives random commands with typos, and types on without looking. An outsider guesses every public room's name.

use std::fs;

use distchat_tests::{
    Key, Launch, Machine, Terminal,
    helpers::{
        chats::pair,
        command::{run, texts},
        private::create_private_team,
        random::Random,
        screen::{SIZE, enter, stop, wait_room},
        wait::greet,
    },
};

use super::secret;

const SESSIONS: usize = 45;

struct User {
    launch: Launch,
    random: Random,
    invitation: String,
    /// The marked texts that are meant for some, and for all.
    private: Vec<String>,
    public: Vec<String>,
    /// The output of the commands.
    printed: String,
}

impl User {
    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.random.below(choices.len())]
    }

    /// Half of the time, drops, doubles or swaps a character.
    fn typo(&mut self, word: &str) -> String {
        let mut typed: Vec<char> = word.chars().collect();
        let at = self.random.below(typed.len() - 1);
        match self.random.below(6) {
            0 => {
                typed.remove(at);
            }
            1 => typed.insert(at, typed[at]),
            2 => typed.swap(at, at + 1),
            _ => {}
        }
        typed.into_iter().collect()
    }

    fn invitation(&mut self) -> String {
        let digits = secret(&self.invitation).to_owned();
        format!("{}~{}{}", self.typo("team"), self.typo(&digits), self.pick(&["", "", "."]))
    }

    fn private_text(&mut self) -> String {
        let text = format!("private{}x", self.private.len());
        self.private.push(text.clone());
        text
    }

    fn public_text(&mut self) -> String {
        let text = format!("public{}x", self.public.len());
        self.public.push(text.clone());
        text
    }

    /// Returns a line that is meant to enter a private room or a conversation, and one that is meant for its readers.
    fn private_lines(&mut self) -> [String; 2] {
        let (command, argument) = match self.random.below(7) {
            0 => {
                let room = self.typo("p/team");
                // Without its slash, the name is that of a public room, which a script opens with a warning.
                let room = if room.contains('/') { room } else { "p team".to_owned() };
                ("join", room)
            }
            1 => ("join", format!("p/{}", self.typo("team"))),
            2 => ("join", format!("dm/{}", self.typo("bob"))),
            3 => ("msg", self.typo("bob")),
            4 => ("private", self.pick(&["board", "my board"]).to_owned()),
            _ => (self.pick(&["accept", "join"]), self.invitation()),
        };
        let post = self.pick(&["", "", "/me ", "/topic "]);
        let joins_private_room = command == "join" && argument.starts_with("p/");
        let is_spaced = if joins_private_room { self.random.below(4) > 0 } else { true };
        let command = if is_spaced { format!("{} ", self.typo(command)) } else { command.to_owned() };
        [format!("/{command}{argument}"), format!("{post}{}", self.private_text())]
    }

    fn line_mode(&mut self) {
        let mut lines = Vec::new();
        for _ in 0..8 {
            lines.extend(match self.random.below(4) {
                0 => ["/join general".to_owned(), self.public_text()],
                1 => [format!("/{} {} {}", self.typo("msg"), self.typo("bob"), self.private_text()), "/who".to_owned()],
                _ => self.private_lines(),
            });
        }
        eprintln!("line mode: {lines:?}");
        let launch = self.launch.clone().room("general");
        let launch = if self.random.below(2) == 0 { launch.plain() } else { launch };
        launch.run((lines.join("\n") + "\n").as_bytes());
    }

    fn full_screen(&mut self) {
        let lines = match self.random.below(3) {
            0 => vec![format!("{}{}", self.pick(&["", "accept ", "/me "]), self.invitation())],
            _ => self.private_lines().into(),
        };
        eprintln!("full screen: {lines:?}");
        let mut chat = Terminal::start(self.launch.clone().room("general"), SIZE);
        wait_room(&chat, "general");
        for line in &lines {
            enter(&chat, line);
        }
        // Keys are taken in order, so the help or a question comes after the lines.
        chat.key(Key::F(1));
        chat.wait("a popup", |screen| screen.contains("─ help ─") || screen.contains("cancel"));
        stop(&mut chat);
        // The next chat would begin with the draft, if this one has saved any.
        fs::remove_file(self.launch.profile_dir().join("chat.cbor")).ok();
    }

    fn command(&mut self) {
        let room = match self.pick(&["p/team", "dm/bob", "team", "bob", "~"]) {
            "~" => self.invitation(),
            room if room.contains('/') => self.typo(room),
            room => room.to_owned(),
        };
        let text = self.private_text();
        let command = match self.random.below(5) {
            0 => vec!["share".into(), room, "--as".into(), "notes".into(), "--caption".into(), text],
            1 => vec![self.typo("block"), self.invitation()],
            _ => vec!["send".into(), room, text],
        };
        eprintln!("command: {command:?}");
        let finished = self.launch.clone().options(command).run(b"");
        self.printed += &format!("{finished:?}");
        // A script keeps its effect, and is told.
        if finished.stderr.concat().contains("is a public room") {
            self.private.last_mut().unwrap().push_str(" (warned)");
        }
    }
}

/// A typo leaves one end of the secret intact.
#[track_caller]
fn assert_has_no_secret(text: &str, invitation: &str) {
    let secret = secret(invitation);
    assert!(!text.contains(&secret[..12]), "the secret is in {text}");
    assert!(!text.contains(&secret[20..]), "the secret is in {text}");
}

#[test]
#[ignore = "slow"]
fn random_commands_with_typos_give_an_outsider_nothing_private() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    let invitation = create_private_team(&[&ann, &bob]);
    let launch = machine.chat("ann").options(["--linger", "0"]);
    run(&launch, &["send", "dm/bob", "hello"]);
    let mut user = User {
        launch,
        random: Random::seeded(),
        invitation,
        private: Vec::new(),
        public: Vec::new(),
        printed: String::new(),
    };
    for _ in 0..SESSIONS {
        match user.random.below(3) {
            0 => user.line_mode(),
            1 => user.full_screen(),
            _ => user.command(),
        }
    }
    let last_text = user.public_text();
    run(&user.launch, &["send", "general", &last_text]);

    let eve = machine.chat("eve").room("general").start();
    let mut read = String::new();
    let rooms = run(&user.launch, &["rooms"]).remove(0);
    let rooms = rooms["rooms"].as_array().unwrap().iter().filter_map(|room| room["room"].as_str());
    for room in rooms.filter(|room| !room.contains('/')) {
        for chat in [&ann, &eve] {
            chat.send(&format!("/join {room}"));
            chat.fingerprint();
        }
        run(eve.launch(), &["tail", room, "--sync"]);
        // Unlike the history, an export has topics, too.
        let bundle = machine.directory().join("bundle");
        run(eve.launch(), &["export", room, "-o", bundle.to_str().unwrap()]);
        read += &String::from_utf8_lossy(&fs::read(bundle).unwrap());
    }
    let leaked: Vec<_> = user.private.iter().filter(|text| read.contains(*text)).collect();
    assert!(leaked.is_empty(), "the outsider has read {leaked:?}");
    assert_has_no_secret(&read, &user.invitation);
    assert_has_no_secret(&user.printed, &user.invitation);
    let public = texts(eve.launch(), "general");
    assert!(user.public.iter().all(|text| public.contains(text)), "{public:?} lacks some of {:?}", user.public);
}
