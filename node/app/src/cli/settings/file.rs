//! The configuration file: where it is, what it says, and in which line.

use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::path::{Path, PathBuf};

use distchat_client::base::encoding;
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

use super::{Env, backslashes};

/// The maximum size of the file. Nobody writes that much by hand: it was probably named by mistake.
const MOST_BYTES: u64 = 1 << 20;

/// Reads a file, but at most one byte beyond the limit: enough to see that it is too large. Blocks.
pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MOST_BYTES + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// The configuration file.
#[derive(Debug)]
pub(super) struct ConfigFile {
    /// `None` without a home directory.
    pub(super) path: Option<PathBuf>,
    pub(super) found: bool,
}

/// Reads the file that is named, or else the usual one if it exists.
pub(super) fn find(
    named: Option<PathBuf>,
    env: Env<'_>,
    read: impl Fn(&Path) -> io::Result<Vec<u8>>,
) -> Result<(ConfigFile, Vec<ConfigEntry>), String> {
    let must_be_there = named.is_some();
    let Some(path) = named.or_else(|| usual_place(env)) else {
        return Ok((ConfigFile { path: None, found: false }, Vec::new()));
    };
    match read(&path) {
        Ok(bytes) => {
            let entries = parse(&path, &bytes)?;
            Ok((ConfigFile { path: Some(path), found: true }, entries))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound && !must_be_there => {
            Ok((ConfigFile { path: Some(path), found: false }, Vec::new()))
        }
        Err(error) => Err(format!("the configuration file {} cannot be read: {error}", path.display())),
    }
}

/// Returns where the system expects a user's configuration, or `None` without a home directory.
fn usual_place(env: Env<'_>) -> Option<PathBuf> {
    let given = |name| env(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let home = || std::env::home_dir().filter(|path| path.is_absolute());
    let parent = if cfg!(windows) {
        given("APPDATA").or_else(|| Some(home()?.join("AppData").join("Roaming")))
    } else if cfg!(target_os = "macos") {
        Some(home()?.join("Library").join("Application Support"))
    } else {
        given("XDG_CONFIG_HOME").or_else(|| Some(home()?.join(".config")))
    };
    parent.map(|parent| parent.join("distchat").join("config.toml"))
}

/// The value of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Value {
    /// As it would be written after the option: a text unchanged, a number in decimal digits.
    Text(String),
    Bool(bool),
    /// The items, each with its line.
    List(Vec<(usize, Value)>),
    /// A type that no option takes, with its name.
    Other(&'static str),
}

impl Value {
    /// Returns the values as they would be written after the option.
    pub(super) fn texts(&self) -> Box<dyn Iterator<Item = String> + '_> {
        match self {
            Self::Text(text) => Box::new(std::iter::once(text.clone())),
            Self::Bool(value) => Box::new(std::iter::once(value.to_string())),
            Self::List(values) => Box::new(values.iter().flat_map(|(_, value)| value.texts())),
            Self::Other(_) => Box::new(std::iter::empty()),
        }
    }
}

/// A key and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ConfigEntry {
    pub(super) key: String,
    /// Lines are counted from 1.
    pub(super) line: usize,
    pub(super) value: Value,
}

/// Parses the file into entries, from top to bottom. If it is not TOML, the error says where, in one line.
fn parse(path: &Path, bytes: &[u8]) -> Result<Vec<ConfigEntry>, String> {
    let path = path.display();
    if bytes.len() as u64 > MOST_BYTES {
        return Err(format!("{path} is larger than {MOST_BYTES} bytes, too large for a configuration file"));
    }
    let text = encoding::decode(bytes, None)
        .map_err(|error| format!("{path}, line {}: {error}; save the file as UTF-8", error.line))?;
    let table = DeTable::parse(&text).map_err(|error| format!("{path}, {}", syntax_error(&text, &error)))?;
    let line = |span: Range<usize>| newlines(text.as_bytes().get(..span.start).unwrap_or_default()) + 1;
    let mut entries: Vec<ConfigEntry> = table
        .get_ref()
        .iter()
        .map(|(key, value)| ConfigEntry {
            key: key.get_ref().to_string(),
            line: line(key.span()),
            value: convert(value.get_ref(), &line),
        })
        .collect();
    // The table is sorted by name, but people fix a file from the top.
    entries.sort_by_key(|entry| entry.line);
    Ok(entries)
}

/// Says where the text stops being TOML, and why.
fn syntax_error(text: &str, error: &toml::de::Error) -> String {
    let at = error.span().map_or(text.len(), |span| span.start);
    let before = text.get(..at).unwrap_or(text);
    let lines_before = newlines(before.as_bytes());
    let line = lines_before + 1;
    let invalid_line = text.lines().nth(lines_before).unwrap_or_default();
    if let Some(reason) = lookalike(invalid_line) {
        return format!("line {line}, {reason}");
    }
    if backslashes::are_only_fault(invalid_line) {
        return format!("line {line}: {}", backslashes::ADVICE);
    }
    let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
    let message = error.message().lines().collect::<Vec<_>>().join(", ");
    format!("line {line}, column {column}: {message}")
}

/// Describes a character in an invalid line that a web page or a word processor may have put there.
fn lookalike(line: &str) -> Option<String> {
    let mut is_quoted = false;
    for (index, c) in line.chars().enumerate() {
        if c == '"' || c == '\'' {
            is_quoted = !is_quoted;
        }
        if is_quoted || c.is_ascii() {
            continue;
        }
        let what = match c {
            _ if c.is_whitespace() => "a no-break space or a similar one: type an ordinary space instead",
            '“' | '”' | '„' | '‘' | '’' => "a typographic quotation mark: type \" instead",
            _ if c.general_category() == GeneralCategory::Format => "an invisible character: delete it",
            _ => continue,
        };
        return Some(format!("column {}: U+{:04X} is {what}", index + 1, u32::from(c)));
    }
    None
}

fn convert(value: &DeValue<'_>, line: &dyn Fn(Range<usize>) -> usize) -> Value {
    match value {
        DeValue::String(text) => Value::Text(text.to_string()),
        DeValue::Integer(number) => {
            let decimal = i128::from_str_radix(number.as_str(), number.radix());
            Value::Text(decimal.map_or_else(|_| number.to_string(), |number| number.to_string()))
        }
        DeValue::Float(number) => Value::Text(number.as_str().to_owned()),
        DeValue::Boolean(value) => Value::Bool(*value),
        DeValue::Array(values) => {
            let item = |value: &Spanned<DeValue<'_>>| (line(value.span()), convert(value.get_ref(), line));
            Value::List(values.iter().map(item).collect())
        }
        DeValue::Datetime(_) => Value::Other("a date or time"),
        DeValue::Table(_) => Value::Other("a table"),
    }
}

/// Whether TOML reads the text as a number.
pub(super) fn is_number(text: &str) -> bool {
    let value = DeValue::parse(text);
    value.is_ok_and(|value| matches!(value.get_ref(), DeValue::Integer(_) | DeValue::Float(_)))
}

fn newlines(bytes: &[u8]) -> usize {
    bytes.iter().filter(|byte| **byte == b'\n').count()
}
