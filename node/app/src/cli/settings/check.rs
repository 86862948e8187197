//! Checks the values in the file and in the environment, with the parsers of the options themselves.

use std::ffi::OsStr;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command};

use super::file::{ConfigEntry, Value};
use super::{CONFIG, ValueKind, args, flag, options};

/// Checks every line of the file, even those that a stronger source replaces.
pub(super) fn file(command: &Command, path: Option<&Path>, entries: &[ConfigEntry]) -> Result<(), String> {
    let path = path.map(|path| path.display().to_string()).unwrap_or_default();
    for ConfigEntry { key, line, value } in entries {
        let error_at = |line: usize, reason: String| format!("{path}, line {line}: {reason}");
        let arg = options(command).find(|(name, _)| name == key).map(|(_, arg)| arg);
        let arg = arg.ok_or_else(|| error_at(*line, unknown(command, key)))?;
        let kind = ValueKind::of(arg);
        match value {
            Value::List(_) if kind != ValueKind::List => {
                return Err(error_at(*line, format!("`{key}` takes one value, not a list")));
            }
            Value::List(items) if items.is_empty() && !arg.get_default_values().is_empty() => {
                return Err(error_at(*line, format!("`{key}` cannot be empty; remove this line to use the default")));
            }
            Value::List(items) => {
                for (item_line, item) in items {
                    single_value(command, key, kind, item).map_err(|reason| error_at(*item_line, reason))?;
                }
            }
            _ => single_value(command, key, kind, value).map_err(|reason| error_at(*line, reason))?,
        }
    }
    Ok(())
}

/// Checks a key's only value, or one item of its list.
fn single_value(command: &Command, key: &str, kind: ValueKind, item: &Value) -> Result<(), String> {
    match item {
        Value::Bool(truth) if kind != ValueKind::Bool => Err(format!("`{key}` cannot be {truth}")),
        Value::Other(what) => Err(format!("`{key}` cannot be {what}")),
        Value::List(_) => Err(format!("`{key}` cannot contain a list")),
        Value::Bool(truth) => value(command, key, OsStr::new(&truth.to_string()), key),
        Value::Text(text) => value(command, key, OsStr::new(text), key),
    }
}

/// Checks a value with the option's own parser. `shown` is what the option is called where the value stands.
pub(super) fn value(command: &Command, key: &str, value: &OsStr, shown: &str) -> Result<(), String> {
    match parse_alone(command, key, value) {
        Ok(_) => Ok(()),
        // Other required arguments may come from elsewhere. If they do not, a later check finds that.
        Err(error) if error.kind() == ErrorKind::MissingRequiredArgument => Ok(()),
        Err(mut error) => {
            // clap's text would name the flag. Put `shown` in its place, or in front if the text names no option.
            let replaced_name = error.insert(ContextKind::InvalidArg, ContextValue::String(shown.to_owned()));
            let names_option = replaced_name.is_some();
            let reason = args::in_one_line(&error);
            Err(if names_option { reason } else { format!("{shown}: {reason}") })
        }
    }
}

/// Parses a command line that has only `--key=value`.
fn parse_alone(command: &Command, key: &str, value: &OsStr) -> Result<ArgMatches, clap::Error> {
    let program = OsStr::new("");
    command.clone().try_get_matches_from([program, &flag(key, value)])
}

/// Returns the error for an unknown key, with the option that was probably meant.
fn unknown(command: &Command, key: &str) -> String {
    if key == CONFIG {
        return "`config` selects the configuration file, and cannot be set in it".to_owned();
    }
    // Let the parser look for a similar option, as if the key had been typed.
    let error = parse_alone(command, key, OsStr::new("")).err();
    let meant = error.as_ref().and_then(|error| match error.get(ContextKind::SuggestedArg)? {
        ContextValue::String(flag) => options(command).find(|(key, _)| flag.strip_prefix("--") == Some(key)),
        _ => None,
    });
    match meant {
        Some((meant, _)) => format!("there is no option `{key}`; did you mean `{meant}`?"),
        None => format!("there is no option `{key}` (see distchat --help)"),
    }
}
