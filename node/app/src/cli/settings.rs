//! Collects the options from all sources: flags, then the environment, then the file, then the defaults.
//!
//! Values from the environment and the file are inserted into the command line, as the flags that they stand for, and
//! the result is parsed. So there is one parser and one check of each value, and an option that is added to [`Args`]
//! can be given in every way without any code here. A stronger source replaces what a weaker one says, even for options
//! that may be repeated.
//!
//! The caller passes functions that read the environment and the disk. Tests pass their own, because the environment of
//! a process must not be changed while other threads use it.

mod backslashes;
mod check;
mod file;
mod show;
#[cfg(test)]
mod tests;

use std::any::TypeId;
use std::collections::HashMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command};
use distchat_node::RoomName;

use self::backslashes::GarbledPath;
use self::file::{ConfigEntry, ConfigFile};
use super::args::{self, Args, EarlyExit};
use super::tilde;

pub(crate) use self::file::read;

/// The option that cannot be in the file, because it names the file.
const CONFIG: &str = "config";

/// Reads an environment variable.
type Env<'a> = &'a dyn Fn(&str) -> Option<OsString>;

/// The options, and where each was found.
#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) args: Args,
    /// What is wrong with the file or the environment, without keeping the program from starting.
    pub(crate) warnings: Vec<String>,
    file: ConfigFile,
    options: Vec<Setting>,
}

/// An option in force.
#[derive(Debug)]
struct Setting {
    key: String,
    help: String,
    /// Empty if the option is not set.
    values: Vec<OsString>,
    kind: ValueKind,
    source: SettingSource,
}

/// How an option's values are written down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ValueKind {
    Bool,
    Number,
    Text,
    List,
}

/// Where an option was found.
#[derive(Clone, Debug, PartialEq, Eq)]
enum SettingSource {
    Flag,
    /// In this variable.
    Environment(String),
    /// In this line.
    File(usize),
    Default,
    Unset,
}

/// Collects the options. `line` is the command line, which begins with the program's name.
pub(crate) fn load(
    line: impl IntoIterator<Item = OsString>,
    env: Env<'_>,
    read: impl Fn(&Path) -> io::Result<Vec<u8>>,
) -> Result<Settings, EarlyExit> {
    let mut line: Vec<OsString> = line.into_iter().collect();
    // The first parse tells which options were typed. The second one, below, has all sources.
    let flags = args::parse(&line)?;
    args::check_room(&flags)?;
    let command = args::command();
    let (file, entries) = file::find(named_file(&flags, env), env, read).map_err(EarlyExit::Wrong)?;
    check::file(&command, file.path.as_deref(), &entries).map_err(EarlyExit::Wrong)?;

    let mut sources = HashMap::new();
    let mut added = Vec::new();
    let mut warnings = Vec::new();
    for (key, arg) in options(&command) {
        if flags.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine) {
            sources.insert(key, SettingSource::Flag);
            continue;
        }
        let mut given = from_env(&command, env, key, arg).map_err(EarlyExit::Wrong)?;
        if given.is_none() {
            given = from_file(&file, &entries, key, &mut warnings).map_err(EarlyExit::Wrong)?;
        }
        if let Some((source, values)) = given {
            sources.insert(key, source);
            added.extend(values.iter().map(|value| flag(key, value)));
        }
    }
    if let Some(SettingSource::Environment(variable)) = sources.get("room") {
        warnings.extend(split_group_warning(variable, env));
    }
    // Insert the added flags before everything that was typed: after a `--` they would not be taken for flags.
    let after_program = line.len().min(1);
    line.splice(after_program..after_program, added);
    let matches = args::parse(&line)?;
    let options: Vec<Setting> =
        options(&command).map(|(key, arg)| Setting::new(key, arg, &matches, sources.get(key))).collect();

    let mut flags_and_variables = given_for_this_run(&options);
    // A program that starts at login lacks the shell's variables, so it has to be told which file they have chosen.
    let is_chosen = flags.contains_id(CONFIG) || in_env(env, CONFIG).is_some() || env("XDG_CONFIG_HOME").is_some();
    if is_chosen
        && file.found
        && let Some(path) = &file.path
    {
        flags_and_variables.push((CONFIG.to_owned(), path.clone().into()));
    }

    let nick_is_for_this_run = matches!(sources.get("nick"), Some(SettingSource::Flag | SettingSource::Environment(_)));
    let rooms_are_given = sources.contains_key("room");
    let linger_is_given = sources.contains_key("linger");
    let notify_is_given = sources.contains_key("notify");
    let rooms_are_typed = sources.get("room") == Some(&SettingSource::Flag);
    Ok(Settings {
        args: Args {
            nick_is_for_this_run,
            linger_is_given,
            notify_is_given,
            rooms_are_given,
            rooms_are_typed,
            flags_and_variables,
            ..args::of(&matches)?
        },
        warnings,
        file,
        options,
    })
}

/// Warns of `dm/bo,cy` in the variable for rooms. It has always meant two rooms there, of which the second is public.
fn split_group_warning(variable: &str, env: Env<'_>) -> Option<String> {
    let value = env(variable)?.into_string().ok()?;
    let names: Vec<&str> = value.split(',').map(str::trim).collect();
    let looks_like_group =
        |pair: &&[&str]| matches!(pair, [first, next] if first.starts_with("dm/") && is_public(next));
    let [person, room] = names.windows(2).find(looks_like_group)? else { return None };
    Some(format!(
        "{variable} is split at commas, so it opens {person} and the public room {room}; for a group message, use --room"
    ))
}

fn is_public(name: &str) -> bool {
    RoomName::parse_local(name).is_ok_and(|room| room.is_public())
}

/// Returns the configuration file that a flag or a variable names.
fn named_file(flags: &ArgMatches, env: Env<'_>) -> Option<PathBuf> {
    let path = match flags.get_one::<PathBuf>(CONFIG) {
        Some(path) => path.clone(),
        None => {
            let (_, value) = in_env(env, CONFIG)?;
            PathBuf::from(value)
        }
    };
    match tilde::expand(&path) {
        // A folder that is really named `~` comes first.
        Some(expanded) if !path.exists() => Some(expanded),
        _ => Some(path),
    }
}

/// Returns the options from flags and the environment, with one pair for each value.
fn given_for_this_run(options: &[Setting]) -> Vec<(String, OsString)> {
    let mut given = Vec::new();
    for option in options {
        if matches!(option.source, SettingSource::Flag | SettingSource::Environment(_)) {
            given.extend(option.values.iter().map(|value| (option.key.clone(), value.clone())));
        }
    }
    given
}

/// Returns the options that can be given in every way, with their names.
fn options(command: &Command) -> impl Iterator<Item = (&str, &Arg)> {
    let named = command.get_arguments().filter_map(|arg| Some((arg.get_long()?, arg)));
    named.filter(|(key, arg)| *key != CONFIG && matches!(arg.get_action(), ArgAction::Set | ArgAction::Append))
}

impl Setting {
    /// `source` is `None` for an option that was not given in any way.
    fn new(key: &str, arg: &Arg, matches: &ArgMatches, source: Option<&SettingSource>) -> Self {
        let id = arg.get_id().as_str();
        let written: Vec<OsString> = matches.get_raw(id).into_iter().flatten().map(OsStr::to_owned).collect();
        let source = match source {
            Some(source) => source.clone(),
            None if written.is_empty() => SettingSource::Unset,
            None => SettingSource::Default,
        };
        let kind = ValueKind::of(arg);
        let values = match matches.try_get_one::<bool>(id) {
            // Normalize the value: there are many ways to write it, and a bare flag has no text at all.
            Ok(Some(value)) if kind == ValueKind::Bool => vec![OsString::from(value.to_string())],
            _ => written,
        };
        let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
        Self { key: key.to_owned(), help, values, kind, source }
    }
}

impl ValueKind {
    fn of(arg: &Arg) -> Self {
        let default = arg.get_default_values().first().and_then(|value| value.to_str());
        if matches!(arg.get_action(), ArgAction::Append) {
            Self::List
        } else if arg.get_value_parser().type_id() == TypeId::of::<bool>() {
            Self::Bool
        } else if default.is_some_and(file::is_number) {
            Self::Number
        } else {
            Self::Text
        }
    }
}

fn flag(key: &str, value: &OsStr) -> OsString {
    let mut flag = OsString::from(format!("--{key}="));
    flag.push(value);
    flag
}

fn variable(key: &str) -> String {
    format!("DISTCHAT_{}", key.to_uppercase().replace('-', "_"))
}

/// Returns the variable of an option, and its value. An empty one counts as unset.
fn in_env(env: Env<'_>, key: &str) -> Option<(String, OsString)> {
    let variable = variable(key);
    let value = env(&variable).filter(|value| !value.is_empty())?;
    Some((variable, value))
}

/// Returns the values that the file gives an option. An empty list counts as unset. A [`GarbledPath`] adds a warning,
/// or fails.
fn from_file(
    file: &ConfigFile,
    entries: &[ConfigEntry],
    key: &str,
    warnings: &mut Vec<String>,
) -> Result<Option<(SettingSource, Vec<OsString>)>, String> {
    let Some(entry) = entries.iter().find(|entry| entry.key == key) else { return Ok(None) };
    match file.path.as_deref().and_then(|path| GarbledPath::of(path, entry)) {
        Some(GarbledPath::Refuse(reason)) => return Err(reason),
        Some(GarbledPath::Ignore(warning)) => {
            warnings.push(warning);
            return Ok(None);
        }
        Some(GarbledPath::Use(warning)) => warnings.push(warning),
        None => {}
    }
    let values: Vec<OsString> = entry.value.texts().map(OsString::from).collect();
    Ok(if values.is_empty() { None } else { Some((SettingSource::File(entry.line), values)) })
}

/// Returns the checked values that the environment gives an option.
fn from_env(
    command: &Command,
    env: Env<'_>,
    key: &str,
    arg: &Arg,
) -> Result<Option<(SettingSource, Vec<OsString>)>, String> {
    let Some((variable, value)) = in_env(env, key) else { return Ok(None) };
    let values = match value.to_str() {
        Some(text) if ValueKind::of(arg) == ValueKind::List => {
            // A room with a comma in its name has to be given as a flag or in the file.
            let words = text.split(|c: char| c == ',' || c.is_whitespace());
            words.filter(|word| !word.is_empty()).map(OsString::from).collect()
        }
        // A value that is not Unicode is left to the option's parser, since it may be a valid path.
        _ => vec![value],
    };
    for value in &values {
        check::value(command, key, value, &variable).map_err(|reason| format!("environment: {reason}"))?;
    }
    // Nothing but commas counts as unset.
    if values.is_empty() {
        return Ok(None);
    }
    Ok(Some((SettingSource::Environment(variable), values)))
}
