//! A new user's first minutes, in any language.

use std::collections::BTreeSet;

use distchat_tests::{
    Chat, Key, Machine, Screen, Terminal,
    binary::workspace,
    helpers::{
        command::run,
        screen::{
            SIZE, bar, enter, sit, stop, typed, wait_company, wait_gone, wait_room, wait_texts, wait_typed, write_down,
        },
        wait::{eventually, settle},
    },
    skip,
};

/// Waits for a message in the reader's current room, and returns its author's nick, which may arrive after it.
fn nick_of(reader: &Chat, text: &str) -> String {
    reader.wait_text(text);
    settle(&[reader]);
    let message = reader.history().into_iter().find(|message| message.text == text);
    message.expect("the message is in the history").nick
}

/// Returns the name that this row of the screen has in the list of rooms, behind the room's number.
fn room_label(row: &str) -> Option<&str> {
    let (sidebar, _) = row.split_once('│')?;
    sidebar.get(2..)
}

/// Whether the screen has four or more hex digits in a row, of which one is a number.
fn has_code(screen: &Screen) -> bool {
    let is_code = |word: &str| {
        let is_hex = word.len() >= 4 && word.chars().all(|digit| digit.is_ascii_hexdigit());
        is_hex && word.contains(|digit: char| digit.is_ascii_digit())
    };
    // The row above the first message has the year.
    let mut rows = screen.rows().into_iter().filter(|row| !row.contains('─'));
    rows.any(|row| row.split(|letter: char| !letter.is_alphanumeric()).any(is_code))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn readme_command_and_hello_reach_another_host() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let readme = std::fs::read_to_string(workspace().join("README.md")).unwrap();
    let command = readme.split("```sh\n").nth(1).unwrap().lines().next().unwrap();
    let options = command.strip_prefix("cargo run -- ").unwrap();
    let [ann, bob] = [(0, "annie"), (1, "bobby")].map(|(host, login)| {
        let launch = lan.host(host).chat(login).bare().env("USER", login).options(options.split(' '));
        let terminal = Terminal::start(launch, (120, 24));
        terminal.wait_text(&format!("you will appear as {login}; to change that, type /nick"));
        terminal
    });
    let first = bob.wait("both", |screen| bar(screen).contains("2 online") && screen.contains("● somebody"));
    assert!(!first.contains("annie") && !has_code(&first), "{first}");

    enter(&ann, "hello");
    let greeted = bob.wait("the greeting", |screen| screen.contains("annie │ hello") && screen.contains("● annie"));
    assert!(!has_code(&greeted), "{greeted}");
    let sent = ann.wait("her name", |screen| screen.contains("annie │ hello") && !screen.contains("will appear"));
    assert!(!sent.contains("bobby"), "{sent}");
}

#[test]
fn newcomer_joins_the_others_with_a_key_and_stays_nameless_until_writing() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let ann = sit(machine.chat("default").env("USER", "annie"), SIZE);
    assert!(bar(&ann.wait_text("you will appear as annie")).contains("F1 help"));
    ann.key(Key::Enter);
    ann.wait_text("F4 joins general: others are in general (1)");
    ann.key(Key::F(4));
    wait_room(&ann, "general");
    wait_company(&ann);
    for (line, answer) in [
        ("/msg me a note", "│ a note"),
        ("/join general", "general  "),
        ("/share /no/such/file", "/no/such/file"),
        ("/team invite nowhere bob", "nowhere"),
        ("/accept club~abcdefghijklmnopqrstuvwxyz234567", "invitation"),
        ("/msg typo hi", "nobody is known as typo"),
        ("/accept", "you have no invitation"),
        ("/join general", "general  "),
    ] {
        enter(&ann, line);
        ann.wait(answer, |screen| screen.contains(answer) && typed(screen).is_empty());
    }
    ann.wait_text("you will appear as annie");
    let members = bob.ask("/who", "members");
    assert!(!members.to_string().contains("annie"), "{members}");
    ann.send_bytes(b"/usr/bin is full :tada:\r/me sighs\r");
    assert_eq!(nick_of(&bob, "sighs"), "annie");
    let history = bob.history();
    assert_eq!(history[0].text, "/usr/bin is full 🎉");
    assert_eq!(history[0].nick, "annie");
}

#[test]
fn login_name_is_only_for_a_person_without_a_name() {
    let machine = Machine::loopback();
    let reader = machine.chat("reader").start();
    let nameless =
        |folder: &str| machine.chat("default").data_dir(machine.directory().join(folder)).env("USER", "annie");

    let renamed = sit(nameless("renamed"), SIZE);
    renamed.send_bytes(b"/nick Gus\rchosen\r");
    assert_eq!(nick_of(&reader, "chosen"), "Gus");

    let second = sit(machine.chat("bob").env("USER", "annie"), SIZE);
    enter(&second, "second profile");
    assert_eq!(nick_of(&reader, "second profile"), "bob");

    let in_lines = Terminal::start(nameless("lines").env("TERM", "dumb"), SIZE);
    in_lines.wait_text("you will appear as annie");
    enter(&in_lines, "line mode");
    assert_eq!(nick_of(&reader, "line mode"), "annie");

    let direct = sit(nameless("direct"), SIZE);
    direct.wait_text("in sync");
    enter(&direct, &format!("/msg {} for you", reader.author()));
    let conversation = format!("dm/{}", reader.wait_text("for you").author);
    // The nick is a message of its own, which may arrive after the text.
    eventually("the direct message is shown under the login name", || {
        let history = run(reader.launch(), &["history", &conversation]);
        history.iter().any(|message| message["text"] == "for you" && message["nick"] == "annie")
    });

    let script = nameless("script").start();
    script.say("piped");
    assert_eq!(reader.wait_text("piped").nick, script.author()[..8]);
}

#[test]
fn second_window_says_what_it_is_and_how_to_be_a_second_person() {
    const HINT: &str = "this is a second window of the same person";
    let machine = Machine::loopback();
    let launch = machine.chat("default").env("USER", "annie").room("general");
    let mut first = sit(launch.clone(), (120, 24));
    let second = sit(launch, (200, 24));
    second.wait("the hint", |screen| screen.contains(HINT) && screen.contains("`--name bob` starts a second person"));
    enter(&second, "hello");
    assert!(!first.wait_text("annie │ hello").contains(HINT));
    assert!(second.wait_text("annie │ hello").contains(HINT));

    stop(&mut first);
    wait_gone(&second, HINT);
    let bob = sit(machine.chat("bob").room("general"), SIZE);
    bob.wait_text("annie │ hello");
    wait_company(&second);
}

#[test]
#[ignore = "slow"]
fn second_window_does_not_advise_the_doctor() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let Some(elsewhere) = skip::lan_or_skip(1) else { return };
    let launch = lan.host(0).chat("ann");
    let _first = sit(launch.clone(), (120, 24));
    let second = sit(launch, (120, 24));
    // This chat has started later, so the second window would have said it by then.
    let later = Terminal::start(elsewhere.host(0).chat("bob"), (120, 24));
    later.wait_text("run `distchat doctor`");
    second.type_text("now");
    let screen = wait_typed(&second, "now");
    assert!(screen.contains("second window"), "{screen}");
    assert!(!screen.contains("doctor"), "{screen}");
}

#[test]
fn text_that_is_not_utf8_is_left_out_and_the_user_is_told() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").start();
    let ann = sit(machine.chat("ann"), SIZE);
    ann.send_bytes(b"caf\xe9\r");
    ann.wait_text("this terminal does not use UTF-8");
    ann.send_bytes(b"\x1b[200~d\xe9j\xe0 vu\x1b[201~eteria");
    wait_typed(&ann, "cafeteria");
    ann.send_bytes(b"\r");
    bob.wait_text("cafeteria");
}

#[test]
fn rooms_of_a_team_with_a_long_name_are_told_apart() {
    const ROOMS: &str = "general design dev hr sales random finance legal ops customer-support-europe \
                         customer-support-asia customer-success";
    let launch = Machine::loopback().chat("ann");
    let rooms = ROOMS.split(' ').skip(1).map(|room| format!("/team room northwind-traders-international/{room}"));
    write_down(launch.clone(), ["/team create northwind-traders-international".to_owned()].into_iter().chain(rooms));
    let ann = Terminal::start(launch, SIZE);
    ann.wait("twelve different rooms", |screen| {
        let rows = screen.rows();
        let labels: BTreeSet<&str> =
            rows.iter().filter_map(|row| room_label(row)).filter(|label| label.contains('/')).collect();
        labels.len() == 12 && screen.contains("/general") && screen.contains("-asia")
    });
}

/// The emulator of these tests adds up the widths of code points, like tmux.
#[test]
fn no_letter_is_lost_where_the_terminal_counts_differently() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann"), (100, 24));
    let bob = machine.chat("bob").start();
    wait_company(&ann);
    for text in ["বাংলা ভাষা আমার", "a👍🏽b", "हिंदी किताब", "می\u{200c}روم"]
    {
        bob.say(text);
        ann.wait_text(text);
    }
    bob.say(&format!("{} end", "👍🏽".repeat(40)));
    assert_eq!(ann.wait_text(" end").rows().concat().matches("👍🏽").count(), 41);
}

#[test]
fn terminal_and_pipe_get_the_same_words_and_true_counts() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").plain();
    write_down(ann.clone(), ["one", "two", "three", "/topic whales"].map(str::to_owned));
    let piped = |words: &[&str], input: &[u8]| ann.clone().options(["--linger", "0"]).options(words).run(input);
    for (command, plain) in [
        ("usage", "ann [3 messages]"),
        ("rooms", "3 messages, nobody else online"),
        ("verify", "all messages are intact"),
    ] {
        let mut terminal = Terminal::start(ann.clone().options(["--linger", "0", command]), SIZE);
        terminal.wait_text(plain);
        assert_eq!(terminal.wait_exit(), Some(0));
        let finished = piped(&[command], b"");
        assert!(finished.stdout.concat().contains(plain), "{finished:?}");
    }
    let lines = piped(&[], b"/fingerprint\n").stdout.concat();
    assert!(lines.contains("lobby: 3 messages"), "{lines}");
    let file = ann.profile_dir().with_extension("bundle");
    let exported = piped(&["export", "lobby", "-o", file.to_str().unwrap()], b"");
    assert!(exported.stderr.concat().contains("3 messages written"), "{exported:?}");
    let chat = sit(ann, SIZE);
    enter(&chat, "/fingerprint");
    chat.wait_text("lobby: 3 messages");
}

#[test]
fn colleagues_who_type_the_commands_of_a_team_get_their_login_names() {
    let machine = Machine::loopback();
    let [ana, bo] = ["ana", "bo"].map(|login| {
        let launch = machine.chat("default").data_dir(machine.directory().join(login));
        launch.env("USER", login).options(["--linger", "0"])
    });
    let type_command = |launch: &distchat_tests::Launch, command: &[&str], notice: &str| {
        let mut terminal = Terminal::start_typed(launch.clone().options(command), (400, 24));
        terminal.wait_text(notice);
        assert_eq!(terminal.wait_exit(), Some(0));
    };
    type_command(&ana, &["team", "create", "acme"], "you appear as ana");
    let invitation = run(&ana, &["team", "invite", "acme"]).remove(0);
    let _online = ana.clone().start();
    type_command(&bo, &["accept", invitation["invitation"].as_str().unwrap()], "you appear as bo");
    let _online = bo.start();
    eventually("bo is a member by name", || {
        let members = serde_json::Value::from(run(&ana, &["team", "members", "acme"])).to_string();
        members.contains(r#""bo""#) && members.contains(r#""ana""#)
    });
}

#[test]
fn name_in_a_typed_command_of_a_team_holds_while_a_chat_is_open() {
    let ana = Machine::loopback().chat("default").env("USER", "login").start();
    let command = ana.launch().clone().options(["team", "create", "acme", "--nick", "Anna", "--linger", "0"]);
    let mut terminal = Terminal::start_typed(command, (400, 24));
    assert_eq!(terminal.wait_exit(), Some(0));
    eventually("the owner is called Anna", || {
        let members = serde_json::Value::from(run(ana.launch(), &["team", "members", "acme"]));
        members.to_string().contains(r#""Anna""#)
    });
    let command = ana.launch().clone().options(["team", "invite", "acme", "--nick", "Nan", "--linger", "0"]);
    Terminal::start_typed(command, (400, 24)).wait_text("you still appear as Anna");
}

#[test]
fn classmates_with_one_login_are_told_apart_and_can_be_addressed() {
    let machine = Machine::loopback();
    let students = ["a", "b", "c"].map(|profile| {
        let home = machine.directory().join(profile);
        sit(machine.chat("default").data_dir(home).env("USER", "student"), (110, 24))
    });
    for (number, student) in students.iter().enumerate() {
        enter(student, &format!("I am number {number}"));
    }
    for student in &students {
        wait_texts(student, &["number 0", "number 1", "number 2", "the name student is taken here", "/nick"]);
    }
    let [first, second, third] = &students;
    let screen =
        first.wait("three tags", |screen| screen.rows().iter().filter(|row| row.contains("● student#")).count() == 3);
    let (_, row) = screen.find("I am number 1").unwrap();
    let shown = screen.row(row).split_whitespace().find(|word| word.contains('#')).unwrap().to_owned();
    assert!(shown.starts_with("student#"), "{screen}");

    enter(first, &format!("@{shown} only you"));
    second.wait_text(&format!("┃ @{shown} only you"));
    third.wait_text(&format!("│ @{shown} only you"));
    enter(first, &format!("/msg {shown} in private"));
    second.wait_text("dm/student");
    enter(second, "/nick bea");
    wait_gone(second, "is taken here");
}

#[test]
fn chat_names_the_joined_rooms_that_are_not_open() {
    let machine = Machine::loopback();
    let mut ann = sit(machine.chat("ann").room("rust"), SIZE);
    stop(&mut ann);
    let ann = sit(machine.chat("ann").room("general"), SIZE);
    ann.wait_text("not open, so you miss their messages: rust; type /join rust");
    ann.key(Key::Ctrl('k'));
    ann.type_text("rust");
    ann.wait_text("rust (not open)");
    ann.key(Key::Enter);
    wait_room(&ann, "rust");
}

#[test]
fn connect_says_that_it_has_succeeded() {
    let bob = Machine::loopback().chat("bob").start();
    let address = bob.ready("listen")[0].as_str().unwrap().to_owned();
    let ann = sit(Machine::loopback().chat("ann"), SIZE);
    enter(&ann, &format!("/connect {address}"));
    ann.wait_text("connected to");
}

#[test]
fn commands_of_irc_do_or_name_what_is_meant() {
    let ann = sit(Machine::loopback().chat("ann").room("general"), SIZE);
    for (line, answer) in [("/whois bob", "/who lists"), ("/clear", "/leave closes"), ("/list", "0 messages")] {
        enter(&ann, line);
        ann.wait_text(answer);
    }
}

#[test]
fn piped_hello_shows_no_diagnostics_on_a_terminal() {
    let launch = Machine::loopback().chat("ann");
    let mut shell = launch.shell("/bin/sh");
    shell.args(["-c", "echo hello | distchat --linger 0"]);
    let mut terminal = Terminal::run(launch, shell, (200, 24));
    assert_eq!(terminal.wait_exit(), Some(0));
    let screen = terminal.screen();
    let rows: Vec<String> = screen.rows().into_iter().filter(|row| !row.is_empty()).collect();
    assert!(screen.contains("hello") && rows.len() <= 4, "{screen}");
    assert!(!screen.contains("/ip4/"), "{screen}");
}
