//! An invitation is not posted, printed or opened as a public room by mistake.

use std::fs;

use distchat_tests::{
    Key, Launch, Machine,
    helpers::{
        command::{run, texts},
        disk::is_remembered,
        files::user_file,
        private::private_room,
        screen::{WIDE, answer, cancel, enter, line_mode, sit, stop, wait_room},
    },
};

use crate::private::with_typo;

fn rooms(launch: &Launch) -> String {
    run(launch, &["rooms"])[0].to_string()
}

#[test]
#[ignore = "slow"]
fn chat_holds_an_invitation_back_and_offers_to_accept() {
    let machine = Machine::loopback();
    let invitation = private_room(&machine.chat("bob"), "team");
    let launch = machine.chat("ann");
    let typo = with_typo(&invitation);
    let image = user_file(&machine, "a.png", b"x");
    let mut ann = sit(launch.clone().room("general"), WIDE);
    enter(&ann, "hello");
    let share = format!("/share {} ", image.display());
    let commands = ["", "see ", "/me ", "/reply ", "/edit ", "/topic ", "/nick ", "/acept ", &share];
    let lines = commands.map(|command| format!("{command}{invitation}"));
    let mailed = [invitation.replace('~', "%7E"), typo.replace('~', "∼"), format!("\"{}\".", &invitation[5..])];
    for line in lines.iter().chain(&mailed).map(String::as_str).chain([&typo, &invitation[5..]]) {
        enter(&ann, line);
        cancel(&ann, "─ invitation ");
        ann.key(Key::Ctrl('u'));
        enter(&ann, "/join general");
    }
    enter(&ann, &format!("/join {typo}"));
    ann.wait_text("no room was opened");
    for line in [format!("/join \"{invitation}\"."), format!("{}\n{}", &invitation[..15], &invitation[15..])] {
        enter(&ann, "/join general");
        wait_room(&ann, "general");
        ann.paste(&line);
        ann.key(Key::Enter);
        answer(&ann, "accept it, and join p/team");
        wait_room(&ann, "p/team");
    }
    stop(&mut ann);
    assert_eq!(texts(&launch, "general"), ["hello"]);
    assert!(!rooms(&launch).contains('~'));
    assert!(!is_remembered(&launch, &invitation[15..30]));
}

#[test]
fn invitation_is_sent_on_request() {
    let machine = Machine::loopback();
    let invitation = private_room(&machine.chat("ann"), "team");
    let bob = machine.chat("bob").room("general").start();
    let ann = sit(machine.chat("ann").room("general"), WIDE);
    enter(&ann, &invitation);
    answer(&ann, "send it anyway, to general, which is open to this network");
    bob.wait_text(&invitation);
}

#[test]
fn line_mode_stops_a_person_and_a_script() {
    let machine = Machine::loopback();
    let invitation = private_room(&machine.chat("bob"), "team");
    let launch = machine.chat("ann");
    let ann = line_mode(launch.clone().room("general"));
    enter(&ann, &invitation);
    ann.wait_text("line 1 was not sent: This is the invitation to p/team");
    enter(&ann, &format!("/accept '{invitation}'."));
    ann.wait_text("you are in the private room p/team");
    assert!(texts(&launch, "general").is_empty());

    let finished = launch.clone().room("general").options(["--linger", "0"]).run(format!("{invitation}\n").as_bytes());
    assert_eq!(finished.code, Some(2), "{finished:?}");
    assert!(finished.stdout.concat().contains("has an invitation"), "{finished:?}");
    assert!(texts(&launch, "general").is_empty());
}

#[test]
fn mangled_invitation_opens_no_public_room() {
    let machine = Machine::loopback();
    let invitation = private_room(&machine.chat("bob"), "team");
    let ann = machine.chat("ann").options(["--linger", "0"]);
    let broken = format!("{} {}", &invitation[..15], &invitation[15..]);
    for mangled in [with_typo(&invitation), format!("{invitation}."), format!("'{invitation}'"), broken] {
        let runs = [
            (ann.clone().room(&mangled).run(b"secret\n"), 2),
            (ann.clone().room("general").run(format!("/join {mangled}\nsecret\n").as_bytes()), 1),
        ];
        for (finished, code) in runs {
            assert_eq!(finished.code, Some(code), "{finished:?}");
            assert!(!format!("{finished:?}").contains(&invitation[16..30]), "{finished:?}");
        }
    }
    assert!(!rooms(&ann).contains('~'));
    assert_eq!(ann.options(["search", "secret"]).run(b"").code, Some(8));
}

#[test]
fn config_prints_no_secret() {
    let machine = Machine::loopback();
    let invitation = private_room(&machine.chat("bob"), "team");
    fs::create_dir_all(machine.config_file().parent().unwrap()).unwrap();
    let typo = with_typo(&invitation);
    for (text, code, shown) in [
        (format!("room = ['general', '{invitation}', '{typo}']"), 0, "p/team"),
        (format!("log = '{invitation}'"), 0, "team~…"),
        (format!("nick = '{invitation}'"), 2, "team~…"),
        (format!("room = '{invitation} x'"), 2, "team~…"),
    ] {
        fs::write(machine.config_file(), &text).unwrap();
        for launch in [machine.chat("ann"), machine.chat("ann").plain()] {
            let finished = launch.bare().options(["config"]).run(b"");
            let output = finished.stdout.concat() + &finished.stderr.concat();
            assert!(output.contains(shown), "{output}");
            assert!(!output.contains(&invitation[5..20]), "{output}");
            assert_eq!(finished.code, Some(code), "{output}");
        }
    }
}
