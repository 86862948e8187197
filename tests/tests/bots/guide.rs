//! The bots of `docs/reference/bots.md`, as they stand there.

use std::{
    fs,
    process::{Child, Command},
};

use distchat_tests::{
    Chat, Machine,
    binary::workspace,
    helpers::{
        command::{offline, run, whole_history},
        private::create_private_team,
        team::{GENERAL, create_team},
        wait::{eventually, greet, wait_event},
    },
    is, skip,
};

/// Dropping it kills the bot.
struct Bot(Child);

impl Drop for Bot {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

fn answers_each_command_once(language: &str, interpreter: &str, file: &str, room: &str) {
    let machine = Machine::loopback();
    let [script, cursor] = [file, "cursor"].map(|name| machine.directory().join(name));
    let guide = fs::read_to_string(workspace().join("docs/reference/bots.md")).unwrap();
    let code = guide.split("```").find_map(|block| block.strip_prefix(&format!("{language}\n"))).unwrap();
    fs::write(&script, code).unwrap();

    let chats = ["ann", "bob", "eve", "bot"].map(|name| machine.chat(name).room(name).start());
    if room == GENERAL {
        create_team(&chats.each_ref(), "");
    } else {
        create_private_team(&chats.each_ref());
        greet(&chats.each_ref());
    }
    let [ann, mut bob, mut eve, mut daemon] = chats;
    daemon.restart_as(|launch| launch.options(["daemon"]));
    let profile = machine.chat("bot");
    let start = || {
        Bot(Command::new(interpreter).arg(&script).arg(profile.profile_dir()).arg(room).arg(&cursor).spawn().unwrap())
    };
    let roll = || ann.say_and_wait("!roll").id;
    let roll_offline = |chat: &mut Chat| {
        chat.stop();
        let said = run(&offline(chat), &["send", room, "!roll"]).into_iter().find(|event| is(event, "said"));
        said.unwrap()["id"].as_str().unwrap().to_owned()
    };
    let answered = || -> Vec<String> {
        let lines = whole_history(ann.launch(), room);
        lines.iter().filter_map(|line| line["reply_to"].as_str()).map(str::to_owned).collect()
    };
    let wait_answer = |what: &str, id: String| {
        eventually(&format!("{room}: an answer {what}"), || answered().contains(&id));
        id
    };

    let mut bot = start();
    eventually("the bot has a cursor", || cursor.exists());
    let first_cursor = fs::read(&cursor).unwrap();
    // A webhook posts in this form, and must get no answer.
    ann.say_and_wait("[bot] ci: !roll");
    let late = roll_offline(&mut bob);
    roll_offline(&mut eve);
    let mut commands = vec![wait_answer("at once", roll())];

    commands.extend([roll(), roll(), roll()]);
    drop(bot);
    commands.push(roll());
    bob.restart();
    bot = start();
    commands.extend([wait_answer("to a late line", late), roll(), roll()]);
    daemon.kill9();
    commands.push(roll());
    daemon.restart();
    commands.push(wait_answer("after the daemon's kill", roll()));

    let late = roll_offline(&mut bob);
    match room {
        GENERAL => ann.ask("/team remove acme eve --yes", "team_removed"),
        _ => ann.ask("/remove eve yes", "moved"),
    };
    commands.push(wait_answer("after the removal", roll()));
    // Eve delivers the command that she wrote offline. She has been removed, so the bot must not answer it.
    eve.restart();
    bob.restart();
    if room != GENERAL {
        wait_event(&bob, "invited");
        bob.ask("/accept p/team", "joined");
    }
    commands.push(wait_answer("to one who missed the removal", late));

    // The worst case of a kill: the bot has answered every command, but has never saved its cursor.
    drop(bot);
    fs::write(&cursor, first_cursor).unwrap();
    let _bot = start();
    commands.push(wait_answer("after all were repeated", roll()));
    eventually("as many answers as commands", || answered().len() >= commands.len());
    let mut answered = answered();
    answered.sort();
    commands.sort();
    assert_eq!(answered, commands, "{room}");
}

#[test]
#[ignore = "slow"]
fn python_bot_answers_each_command_once() {
    if skip::program_or_skip("python3", "python3") {
        for room in ["p/team", GENERAL] {
            answers_each_command_once("python", "python3", "bot.py", room);
        }
    }
}

#[test]
#[ignore = "slow"]
fn javascript_bot_answers_each_command_once() {
    if skip::program_or_skip("node", "nodejs") {
        for room in [GENERAL, "p/team"] {
            answers_each_command_once("js", "node", "bot.mjs", room);
        }
    }
}
