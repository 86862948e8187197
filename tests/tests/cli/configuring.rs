//! Options from flags, from the environment and from a file: which of them takes precedence, and what `distchat config`
//! prints.

use std::fs;

use distchat_tests::{Chat, Finished, Launch, Machine, helpers::command};
use serde_json::Value;

const USAGE: i32 = 2;

#[test]
fn stronger_settings_layer_chooses_the_rooms() {
    let machine = Machine::loopback();
    write_config_file(&machine, "room = [\"filed\", \"second\"]\nnick = \"Zoë\"\n");
    let chat = machine.chat("ann").start();
    assert_eq!(rooms(&chat), ["filed", "second"]);
    assert_eq!(chat.say_and_wait("hello").nick, "Zoë");
    drop(chat);
    let chat = machine.chat("ann").env("DISTCHAT_ROOM", "exported, third").start();
    assert_eq!(rooms(&chat), ["exported", "third"]);
    drop(chat);
    let chat = machine.chat("ann").env("DISTCHAT_ROOM", "exported").room("typed").start();
    assert_eq!(rooms(&chat), ["typed"]);
}

#[test]
fn config_output_round_trips_as_a_config_file() {
    let machine = Machine::loopback();
    write_config_file(&machine, "# mine\nroom = \"general\"\nlinger = 0.5\nstay = true\nnick = '''\"\\'''\n");
    let asked = |launch: Launch| launch.env("DISTCHAT_NAME", "exported").bare();
    let printed = asked(machine.chat("ann").plain()).options(["config", "--memory"]).refused();
    assert_eq!((printed.code, printed.stderr.len()), (Some(0), 0), "{printed:?}");
    let first = values(&asked(machine.chat("ann")).options(["config", "--memory"]).refused());
    for line in [
        "room = [\"general\"]  # file, line 2",
        "name = \"exported\"  # environment: DISTCHAT_NAME",
        "memory = true  # flag",
        "nick = \"\\\"\\\\\"  # file, line 5",
        "# data-dir is not set",
    ] {
        assert!(printed.stdout.iter().any(|printed_line| printed_line == line), "{line}: {printed:#?}");
    }
    let path = machine.directory().join("printed.toml");
    fs::write(&path, printed.stdout.join("\n")).unwrap();
    let second = values(&machine.chat("ann").bare().options(["--config", path.to_str().unwrap(), "config"]).refused());
    assert_eq!(first, second);
}

#[test]
fn backslashes_between_double_quotes_are_named_with_the_remedy() {
    let machine = Machine::loopback();
    let config = || machine.chat("ann").bare().plain().env("DISTCHAT_DOWNLOAD_DIR", "").options(["config"]).run(b"");
    let has_advice = |finished: &Finished| {
        let said = finished.stderr.concat();
        ["line 1", "backslash", "single quotes"].iter().all(|words| said.contains(words))
    };
    for line in [r#"data-dir = "D:\temp\new""#, r#"download-dir = "C:\Users\ana""#, r#"run-dir = "D:\""#] {
        write_config_file(&machine, line);
        let refused = config();
        assert!(refused.code == Some(USAGE) && has_advice(&refused), "{line}: {refused:?}");
    }

    // Release 0.7 started with this line, so scripts that save no file must keep working.
    write_config_file(&machine, r#"download-dir = "D:\temp\new""#);
    let warned = config();
    assert!(warned.code == Some(0) && has_advice(&warned), "{warned:?}");
    assert!(warned.stdout.iter().any(|line| line == "# download-dir is not set"), "{warned:?}");

    write_config_file(&machine, r"download-dir = 'D:\temp\new'");
    let mended = config();
    assert!(mended.code == Some(0) && mended.stderr.is_empty(), "{mended:?}");
}

#[cfg(unix)]
#[test]
fn profile_in_a_folder_with_a_tab_is_still_used() {
    let machine = Machine::loopback();
    let folder = machine.directory().join("a\temp");
    let id = command::run(&machine.chat("ann").data_dir(&folder), &["id"]).remove(0);
    write_config_file(&machine, &format!(r#"data-dir = "{}/a\temp""#, machine.directory().display()));
    let finished = machine.chat("ann").bare().options(["--name", "ann", "id"]).run(b"");
    assert_eq!(command::objects(&finished)[0]["author"], id["author"]);
    assert!(finished.stderr.concat().contains("backslash"), "{finished:?}");
}

#[test]
fn config_file_error_is_one_line() {
    let machine = Machine::loopback();
    let file = machine.config_file();
    for (text, line, words) in [
        ("room = \"a\"\nlinger = \"soon\"\n", 2, ["'soon'", "linger", "seconds"]),
        ("\nrom = \"a\"\n", 2, ["`rom`", "`room`", "did you mean"]),
        ("room = [\"a\"", 1, ["column 12", "unclosed", "`]`"]),
        ("\"\\u001b[31m\" = 1\n", 1, ["there is no option", "␛[31m", "--help"]),
    ] {
        write_config_file(&machine, text);
        for launch in [machine.chat("ann"), machine.chat("ann").options(["config"])] {
            let finished = launch.refused();
            assert_eq!((finished.code, finished.stderr.len()), (Some(USAGE), 1), "{text:?}: {finished:?}");
            let place = format!("distchat: {}, line {line}", file.display());
            assert!(finished.stderr[0].starts_with(&place), "{text:?}: {finished:?}");
            assert!(words.iter().all(|word| finished.stderr[0].contains(word)), "{words:?}: {finished:?}");
        }
    }
    // Help is available even if the file has a mistake.
    assert_eq!(machine.chat("ann").plain().options(["--help"]).refused().code, Some(0));
}

#[test]
fn a_file_that_is_named_has_to_be_there() {
    let machine = Machine::loopback();
    let finished = machine.chat("ann").options(["--config", "/nowhere/at.all"]).refused();
    assert_eq!((finished.code, finished.stderr.len()), (Some(USAGE), 1), "{finished:?}");
    let finished = machine.chat("ann").env("DISTCHAT_CONFIG", "/nowhere/at.all").refused();
    assert_eq!(finished.code, Some(USAGE), "{finished:?}");
    assert!(finished.stderr[0].contains("/nowhere/at.all"), "{finished:?}");
}

fn write_config_file(machine: &Machine, text: &str) {
    let file = machine.config_file();
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

/// Returns the names of the open rooms.
fn rooms(chat: &Chat) -> Vec<String> {
    let answer = chat.ask("/rooms", "rooms");
    let mut rooms: Vec<String> =
        answer["rooms"].as_array().unwrap().iter().map(|room| room["room"].as_str().unwrap().to_owned()).collect();
    rooms.sort();
    rooms
}

/// Returns the options and their values, from the JSON that `distchat config` prints.
fn values(finished: &Finished) -> Vec<(Value, Value)> {
    assert_eq!((finished.code, finished.stdout.len()), (Some(0), 1), "{finished:?}");
    let object: Value = serde_json::from_str(&finished.stdout[0]).unwrap();
    let options = object["options"].as_array().unwrap().clone();
    options.into_iter().map(|option| (option["option"].clone(), option["value"].clone())).collect()
}
