use std::collections::BTreeMap;

use super::*;

/// The file that is read if no other is named.
fn usual() -> String {
    if cfg!(windows) {
        r"C:\c\distchat\config.toml".to_owned()
    } else if cfg!(target_os = "macos") {
        let home = std::env::home_dir().unwrap();
        home.join("Library/Application Support/distchat/config.toml").display().to_string()
    } else {
        "/c/distchat/config.toml".to_owned()
    }
}

/// Loads options from a command line, from variables (`NAME=VALUE`, separated by spaces), and from the usual file if
/// there is one.
fn loaded(line: &str, variables: &str, file: Option<&str>) -> Result<Settings, String> {
    loaded_from(line, variables.split_whitespace(), |path| match file {
        Some(text) if path == Path::new(&usual()) => Ok(text.as_bytes().to_vec()),
        _ => Err(io::ErrorKind::NotFound.into()),
    })
}

fn loaded_from<'a>(
    line: &str,
    variables: impl IntoIterator<Item = &'a str>,
    read: impl Fn(&Path) -> io::Result<Vec<u8>>,
) -> Result<Settings, String> {
    let variables = variables.into_iter().filter_map(|variable| variable.split_once('='));
    let homes = [("XDG_CONFIG_HOME", "/c"), ("APPDATA", r"C:\c")];
    let variables: BTreeMap<&str, &str> = homes.into_iter().chain(variables).collect();
    let line = std::iter::once("distchat").chain(line.split_whitespace()).map(OsString::from);
    load(line, &|name| variables.get(name).map(OsString::from), read).map_err(|refusal| match refusal {
        EarlyExit::Wrong(reason) => reason,
        EarlyExit::Asked(text) => panic!("an answer: {text}"),
    })
}

/// An option as `distchat config` shows it.
#[track_caller]
fn shown(settings: &Settings, key: &str) -> String {
    let option = settings.options.iter().find(|option| option.key == key).unwrap();
    option.toml()
}

#[test]
fn group_in_the_environment_and_garbled_command_get_a_warning() {
    for (variables, file, expect) in [
        ("DISTCHAT_ROOM=dm/bo,cy", "", Some("opens dm/bo and the public room cy")),
        ("DISTCHAT_ROOM=general,dm/bo,p/plans", "", None),
        ("", r#"notify-command = "C:\tools\notify.bat""#, Some("single quotes")),
        ("", r#"notify-command = "date\ncat""#, None),
    ] {
        let warnings = loaded("", variables, Some(file)).unwrap().warnings;
        assert_eq!(warnings.len(), usize::from(expect.is_some()), "{warnings:?}");
        assert!(warnings.concat().contains(expect.unwrap_or_default()), "{warnings:?}");
    }
}

#[test]
fn strongest_settings_layer_wins() {
    for (line, variables, file, expect) in [
        ("", "", "", "# linger = 3  # default"),
        ("", "", "\n\nlinger = 4", "linger = 4  # file, line 3"),
        ("", "DISTCHAT_LINGER=5", "linger = 4", "linger = 5  # environment: DISTCHAT_LINGER"),
        ("--linger 6", "DISTCHAT_LINGER=5", "linger = 4", "linger = 6  # flag"),
        ("", "DISTCHAT_LINGER=", "linger = 4", "linger = 4  # file, line 1"),
        ("", "", "linger = 0.5", "linger = 0.5  # file, line 1"),
        ("", "", "linger = '.5'", "linger = \".5\"  # file, line 1"),
        ("", "", "linger = 0x10", "linger = 16  # file, line 1"),
        ("", "", "linger = 1_000", "linger = 1000  # file, line 1"),
        ("", "", "", "# room = [\"lobby\"]  # default"),
        ("", "", "room = 'a'", "room = [\"a\"]  # file, line 1"),
        ("", "", "room = [\n'a',\n'b']", "room = [\"a\", \"b\"]  # file, line 1"),
        ("", "DISTCHAT_ROOM=c,,d,", "room = 'a'", "room = [\"c\", \"d\"]  # environment: DISTCHAT_ROOM"),
        ("", "DISTCHAT_ROOM=,", "room = 'a'", "room = [\"a\"]  # file, line 1"),
        ("--room e --room f", "DISTCHAT_ROOM=c,d", "room = 'a'", "room = [\"e\", \"f\"]  # flag"),
        ("", "", "", "# no-mdns = false  # default"),
        ("", "", "no-mdns = true", "no-mdns = true  # file, line 1"),
        ("", "", "no-mdns = false", "no-mdns = false  # file, line 1"),
        ("", "DISTCHAT_NO_MDNS=0", "no-mdns = true", "no-mdns = false  # environment: DISTCHAT_NO_MDNS"),
        ("--no-mdns", "DISTCHAT_NO_MDNS=no", "", "no-mdns = true  # flag"),
        ("--no-mdns=false", "DISTCHAT_NO_MDNS=1", "no-mdns = true", "no-mdns = false  # flag"),
        ("", "", "", "# nick is not set"),
        ("", "", "nick = '-n'", "nick = \"-n\"  # file, line 1"),
        ("", "", "\u{feff}nick = 'a'\r\n", "nick = \"a\"  # file, line 1"),
        ("", "", "nick = 42", "nick = \"42\"  # file, line 1"),
        ("", "DISTCHAT_NICK=--x=y", "", "nick = \"--x=y\"  # environment: DISTCHAT_NICK"),
        ("", "", "", "# connect is not set"),
        ("", "", "connect = []", "# connect is not set"),
        ("", "DISTCHAT_DATA_DIR=/d", "data-dir = '/f'", "data-dir = \"/d\"  # environment: DISTCHAT_DATA_DIR"),
        ("", "DISTCHAT_RUN_DIR=/d", "run-dir = '/f'", "run-dir = \"/d\"  # environment: DISTCHAT_RUN_DIR"),
        ("", "", "run-dir = '/f'", "run-dir = \"/f\"  # file, line 1"),
        ("config --nick b", "", "nick = 'a'", "nick = \"b\"  # flag"),
        ("send general -- --nick b", "", "nick = 'a'", "nick = \"a\"  # file, line 1"),
    ] {
        let settings = loaded(line, variables, Some(file)).unwrap_or_else(|why| panic!("{file:?}: {why}"));
        let key = expect.trim_start_matches("# ").split(' ').next().unwrap();
        assert_eq!(shown(&settings, key), expect, "{line:?} {variables:?} {file:?}");
    }
}

#[test]
fn shown_settings_are_the_effective_ones() {
    let file = "room = ['General', 'rust', 'general']\nlinger = 0.5\nmemory = true\njson = true";
    let args = loaded("--json=false", "DISTCHAT_CONNECT=/ip4/10.0.0.1/tcp/1", Some(file)).unwrap().args;
    assert_eq!(args.rooms.iter().map(ToString::to_string).collect::<Vec<_>>(), ["general", "rust"]);
    assert_eq!((args.linger.as_millis(), args.connect.len()), (500, 1));
    assert!(args.memory && !args.json && args.nick.is_none());
}

#[test]
fn a_command_takes_its_room_as_an_argument() {
    for (line, expect) in [
        ("send --room general dinner is ready", "the room comes first, without --room: distchat send general ..."),
        ("--room general tail rust", "distchat tail general ..."),
        ("history --room general", "<ROOM>, which is given without --room"),
    ] {
        let reason = loaded(line, "", None).unwrap_err();
        assert!(reason.contains(expect), "{line}: {reason:?}");
    }
    // In the environment and in the file, the option is meant for the chat.
    for line in ["send general dinner is ready", "search again"] {
        for (variables, file) in [("DISTCHAT_ROOM=a", ""), ("", "room = 'a'")] {
            assert!(!loaded(line, variables, Some(file)).unwrap().args.rooms_are_typed);
        }
    }
    for line in ["--room general", "daemon --room general", "config --room general"] {
        assert!(loaded(line, "", None).unwrap().args.rooms_are_given, "{line}");
    }
    assert!(!loaded("", "", None).unwrap().args.rooms_are_given);
}

#[test]
fn a_list_in_the_environment_may_have_spaces() {
    let none = |_: &Path| Err(io::ErrorKind::NotFound.into());
    let settings = loaded_from("", ["DISTCHAT_ROOM= a b,\tc\n"], none).unwrap();
    assert_eq!(shown(&settings, "room"), "room = [\"a\", \"b\", \"c\"]  # environment: DISTCHAT_ROOM");
    // An option with a single value takes the whole text.
    let settings = loaded_from("", ["DISTCHAT_NICK=a, b"], none).unwrap();
    assert_eq!(shown(&settings, "nick"), "nick = \"a, b\"  # environment: DISTCHAT_NICK");
}

#[test]
fn named_config_file_is_used() {
    let usual = usual();
    let read = |path: &Path| match path.to_str() {
        Some(path) if ["a", "b", &usual].contains(&path) => Ok(format!("nick = '{path}'").into_bytes()),
        _ => Err(io::ErrorKind::NotFound.into()),
    };
    for (line, variable, expect) in [
        ("", "DISTCHAT_CONFIG=", usual.as_str()),
        ("", "DISTCHAT_CONFIG=b", "b"),
        ("--config a", "DISTCHAT_CONFIG=b", "a"),
        ("config --config a", "DISTCHAT_CONFIG=none", "a"),
    ] {
        let settings = loaded_from(line, [variable], read).unwrap();
        assert_eq!(settings.args.nick.as_deref(), Some(expect), "{line} {variable}");
    }
    for (line, variable) in [("--config none", "DISTCHAT_CONFIG=b"), ("", "DISTCHAT_CONFIG=none")] {
        let reason = loaded_from(line, [variable], read).unwrap_err();
        assert!(reason.starts_with("the configuration file none cannot be read: "), "{reason}");
    }
    let denied = |_: &Path| Err(io::Error::from(io::ErrorKind::PermissionDenied));
    let reason = loaded_from("", [], denied).unwrap_err();
    assert_eq!(reason, format!("the configuration file {usual} cannot be read: permission denied"));
}

#[test]
fn config_file_errors_are_exact() {
    let long = format!("nick = '{}'", "x".repeat(1 << 20));
    for (file, expect) in [
        ("\nrom = 'a'", ", line 2: there is no option `rom`; did you mean `room`?"),
        ("data_dir = 'a'", ", line 1: there is no option `data_dir`; did you mean `data-dir`?"),
        ("colour = 'a'", ", line 1: there is no option `colour` (see distchat --help)"),
        ("help = true", ", line 1: there is no option `help` (see distchat --help)"),
        ("'' = 1", ", line 1: there is no option `` (see distchat --help)"),
        ("config = 'a'", ", line 1: `config` selects the configuration file, and cannot be set in it"),
        ("[chat]\nroom = 'a'", ", line 1: there is no option `chat` (see distchat --help)"),
        (
            "room = 'a'\nlinger = 'soon'\nzzz = 1",
            ", line 2: invalid value 'soon' for 'linger': give a number of seconds from 0 to 86400, or a duration such as 5m (see distchat --help)",
        ),
        (
            "linger = -1",
            ", line 1: invalid value '-1' for 'linger': give a number of seconds from 0 to 86400, or a duration such as 5m (see distchat --help)",
        ),
        ("room = [\n 'a',\n 'b c',\n]", ", line 3: invalid value 'b c' for 'room': "),
        ("room = [['a']]", ", line 1: `room` cannot contain a list"),
        ("room = []", ", line 1: `room` cannot be empty; remove this line to use the default"),
        ("room.a = 'b'", ", line 1: `room` cannot be a table"),
        ("nick = ['a']", ", line 1: `nick` takes one value, not a list"),
        ("nick = true", ", line 1: `nick` cannot be true"),
        ("nick = 2020-01-01", ", line 1: `nick` cannot be a date or time"),
        (
            "no-mdns = 'maybe'",
            ", line 1: invalid value 'maybe' for 'no-mdns': value was not a boolean (see distchat --help)",
        ),
        ("connect = '10.0.0:1'", " or /ip4/192.168.1.20/tcp/4001 (see distchat --help)"),
        ("data-dir = ''", ", line 1: a value is required for 'data-dir' but none was supplied (see distchat --help)"),
        ("nick = 'a'\nnick = 'b'", ", line 2, column 1: duplicate key"),
        ("nick = 'a'\nroom = [ä", ", line 2, column 10: unclosed array, expected `]`"),
        ("nick = 'a", ", line 1, column 10: "),
        (&long, " is larger than 1048576 bytes, too large for a configuration file"),
    ] {
        let reason = loaded("", "", Some(file)).unwrap_err();
        let start = file.get(..40).unwrap_or(file);
        assert!(reason.contains(expect), "{start:?}: {reason:?} lacks {expect:?}");
        assert!(reason.starts_with(&usual()) && !reason.contains('\n'), "{start:?}: {reason:?}");
    }
    let reason = loaded_from("", [], |_| Ok(b"nick = 'a'\n\xff".to_vec())).unwrap_err();
    assert_eq!(reason, format!("{}, line 2: it is not valid UTF-8; save the file as UTF-8", usual()));
    // Lines that a flag replaces are checked, too, so a file is either valid or not.
    assert!(loaded("--linger 1", "", Some("linger = 'soon'")).is_err());
}

#[test]
fn file_in_utf16_is_read() {
    let file: Vec<u8> = "\u{feff}\r\nnick = 'Zoë'\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let settings = loaded_from("", [], |_| Ok(file.clone())).unwrap();
    assert_eq!(shown(&settings, "nick"), "nick = \"Zoë\"  # file, line 2");
}

#[test]
fn environment_error_names_the_variable() {
    for (variable, expect) in [
        (
            "DISTCHAT_LINGER=soon",
            "environment: invalid value 'soon' for 'DISTCHAT_LINGER': give a number of seconds from 0 to 86400, or a duration such as 5m (see \
             distchat --help)",
        ),
        ("DISTCHAT_JSON=maybe", "environment: invalid value 'maybe' for 'DISTCHAT_JSON': value was not a boolean"),
        ("DISTCHAT_ROOM=a,b/c/d", "environment: invalid value 'b/c/d' for 'DISTCHAT_ROOM': "),
        ("DISTCHAT_NAME=..", "environment: invalid value '..' for 'DISTCHAT_NAME': "),
    ] {
        let reason = loaded("", variable, None).unwrap_err();
        assert!(reason.contains(expect) && !reason.contains('\n'), "{variable}: {reason:?}");
    }
    // An invalid variable does no harm if a flag replaces it.
    loaded("--linger 1", "DISTCHAT_LINGER=soon", None).unwrap();
}

#[cfg(unix)]
#[test]
fn a_directory_need_not_be_unicode() {
    use std::os::unix::ffi::OsStrExt;
    let odd = OsStr::from_bytes(b"/d\xff");
    let with = |name: &'static str| {
        let none = |_: &Path| Err(io::ErrorKind::NotFound.into());
        load([OsString::from("distchat")], &move |asked| (asked == name).then(|| odd.to_owned()), none)
    };
    let settings = with("DISTCHAT_DATA_DIR").unwrap();
    assert_eq!(settings.args.data_dir.as_deref(), Some(Path::new(odd)));
    let expect = "# data-dir = \"/d\u{fffd}\" is not Unicode and cannot be in a file  # environment: DISTCHAT_DATA_DIR";
    assert_eq!(shown(&settings, "data-dir"), expect);
    let Err(EarlyExit::Wrong(reason)) = with("DISTCHAT_ROOM") else { panic!("a room is Unicode") };
    assert!(reason.starts_with("environment: DISTCHAT_ROOM: invalid UTF-8"), "{reason}");
}

#[cfg(not(unix))]
#[test]
#[ignore = "skipped: needs Unix"]
fn a_directory_need_not_be_unicode() {}

#[test]
fn shown_settings_round_trip_as_a_config_file() {
    let file = "log = 'debug'\nroom = ['a', 'ü']\njson = true\nnick = '\"\\\u{202e}\u{2028}.'";
    let first = loaded("config --name n --no-mdns", "DISTCHAT_LINGER=7 DISTCHAT_RUN_DIR=/r", Some(file)).unwrap();
    let text = first.show();
    assert!(text.starts_with(&format!("# {}\n\n# Room to open; ", usual())), "{text}");
    assert!(
        text.contains(
            "\n# The name shown beside your messages, up to 32 characters\nnick = \"\\\"\\\\\\U0000202e\\U00002028.\"  # file, line 4\n"
        ),
        "{text}"
    );
    let second = loaded("config", "", Some(&text)).unwrap();
    for (a, b) in first.options.iter().zip(&second.options) {
        assert_eq!((&a.key, &a.values), (&b.key, &b.values));
        let expect = if matches!(a.source, SettingSource::Unset | SettingSource::Default) { 0 } else { 1 };
        assert_eq!(text.lines().filter(|line| line.starts_with(&format!("{} = ", a.key))).count(), expect, "{text}");
    }
    assert!(loaded("config", "", None).unwrap().show().starts_with(&format!("# {} (does not exist)\n\n", usual())));
}

#[test]
fn effective_settings_print_as_json() {
    let settings = loaded("--json config --room a", "DISTCHAT_NICK=7", Some("linger = 4\nmemory = true")).unwrap();
    let text = settings.show();
    assert_eq!(text.lines().count(), 1);
    let object: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!((&object["file"], &object["found"]), (&usual().into(), &true.into()));
    let option = |key: &str| object["options"].as_array().unwrap().iter().find(|o| o["option"] == key).unwrap().clone();
    for (key, expect) in [
        ("room", r#"{"option":"room","value":["a"],"source":"flag"}"#),
        ("nick", r#"{"option":"nick","value":"7","source":"environment","variable":"DISTCHAT_NICK"}"#),
        ("linger", r#"{"option":"linger","value":4,"source":"file","line":1}"#),
        ("memory", r#"{"option":"memory","value":true,"source":"file","line":2}"#),
        ("name", r#"{"option":"name","value":"default","source":"default"}"#),
        ("data-dir", r#"{"option":"data-dir","value":null,"source":null}"#),
        ("connect", r#"{"option":"connect","value":[],"source":null}"#),
    ] {
        assert_eq!(option(key), serde_json::from_str::<serde_json::Value>(expect).unwrap(), "{key}");
    }
}

#[test]
fn every_option_works_in_every_layer() {
    let command = args::command();
    let named = command.get_arguments().filter(|arg| arg.get_id() != "verb");
    for arg in named {
        let key = arg.get_long().unwrap();
        assert!(key == CONFIG || options(&command).any(|(name, _)| name == key), "--{key} counts, or does something");
        assert!(!arg.is_required_set(), "--{key} may stand in the file, so a line without it is complete");
        assert!(arg.get_help().is_some(), "--{key}");
    }
}
