//! `distchat config`: shows the options in force and where they come from, as a configuration file or as JSON.

use std::ffi::OsString;
use std::fmt::Write;

use distchat_client::base::escape;
use distchat_client::features::private::secret;
use serde::Serialize;
use serde_json::Value;

use super::{Setting, SettingSource, Settings, ValueKind};

impl Settings {
    /// Returns what `distchat config` prints. Only the flag `--json` selects JSON. If `json = true` in the file did, too, its
    /// user would no longer get the form that can be saved as a file.
    pub(crate) fn show(&self) -> String {
        let has_json_flag =
            self.options.iter().any(|option| option.key == "json" && option.source == SettingSource::Flag);
        // The flag may be `--json=false`.
        if has_json_flag && self.args.json { self.json() } else { self.toml() }
    }

    /// Returns a file that puts the same options in force if it is given with `--config`.
    fn toml(&self) -> String {
        let mut text = match &self.file.path {
            Some(path) => format!("# {}", escape::visible(&path.display().to_string())),
            None => "# There is no home directory for a configuration file".to_owned(),
        };
        let is_missing = self.file.path.is_some() && !self.file.found;
        text.push_str(if is_missing { " (does not exist)\n" } else { "\n" });
        for option in &self.options {
            // Writing to a string cannot fail.
            let _ = writeln!(text, "\n# {}\n{}", option.help, option.toml());
        }
        text
    }

    fn json(&self) -> String {
        let object = Shown {
            file: self.file.path.as_ref().map(|path| path.display().to_string()),
            found: self.file.found,
            options: self.options.iter().map(Setting::json).collect(),
        };
        // This cannot fail: everything in the object can be serialized.
        let text = serde_json::to_string(&object).map(escape::json).unwrap_or_default();
        text + "\n"
    }
}

impl Setting {
    pub(super) fn toml(&self) -> String {
        let key = &self.key;
        let source = match &self.source {
            SettingSource::Flag => "flag".to_owned(),
            SettingSource::Environment(variable) => format!("environment: {variable}"),
            SettingSource::File(line) => format!("file, line {line}"),
            SettingSource::Default => "default".to_owned(),
            SettingSource::Unset => return format!("# {key} is not set"),
        };
        let source = if self.has_secret() { format!("{source}; an invitation is left out") } else { source };
        let value = |value: &OsString| {
            let text = self.without_secret(value);
            match self.kind {
                ValueKind::Bool => text,
                ValueKind::Number if super::file::is_number(&text) => text,
                _ => escape::toml(&text),
            }
        };
        let values: Vec<String> = self.values.iter().map(value).collect();
        let values = if self.kind == ValueKind::List { format!("[{}]", values.join(", ")) } else { values.concat() };
        if self.source == SettingSource::Default {
            // It is commented out, because a later version may have a better default.
            format!("# {key} = {values}  # {source}")
        } else if self.is_unicode() {
            format!("{key} = {values}  # {source}")
        } else {
            format!("# {key} = {values} is not Unicode and cannot be in a file  # {source}")
        }
    }

    fn json(&self) -> ShownOption<'_> {
        let value = |value: &OsString| {
            let text = self.without_secret(value);
            let plain = match self.kind {
                ValueKind::Bool | ValueKind::Number => serde_json::from_str(&text).ok(),
                ValueKind::Text | ValueKind::List => None,
            };
            plain.unwrap_or_else(|| Value::from(text))
        };
        let source = match &self.source {
            SettingSource::Flag => Some("flag"),
            SettingSource::Environment(_) => Some("environment"),
            SettingSource::File(_) => Some("file"),
            SettingSource::Default => Some("default"),
            SettingSource::Unset => None,
        };
        let variable = match &self.source {
            SettingSource::Environment(variable) => Some(variable.as_str()),
            _ => None,
        };
        let line = match self.source {
            SettingSource::File(line) => Some(line),
            _ => None,
        };
        ShownOption {
            option: &self.key,
            value: match self.kind {
                ValueKind::List => self.values.iter().map(value).collect(),
                _ => self.values.first().map_or(Value::Null, value),
            },
            source,
            variable,
            line,
            lossy: !self.is_unicode(),
            hidden: self.has_secret(),
        }
    }

    /// Returns a value without its secret. An invitation in `room` becomes an alias such as `p/team`, so that the printed
    /// file cannot open a public room by mistake.
    fn without_secret(&self, value: &OsString) -> String {
        let text = value.to_string_lossy();
        match secret::find(&text) {
            Some(found) if self.key == "room" => match found.room {
                Some(room) => room.to_string(),
                None => "p/unknown".to_owned(),
            },
            _ => secret::hide(&text),
        }
    }

    fn has_secret(&self) -> bool {
        self.values.iter().any(|value| secret::find(&value.to_string_lossy()).is_some())
    }

    fn is_unicode(&self) -> bool {
        self.values.iter().all(|value| value.to_str().is_some())
    }
}

#[derive(Serialize)]
struct Shown<'a> {
    file: Option<String>,
    found: bool,
    options: Vec<ShownOption<'a>>,
}

#[derive(Serialize)]
struct ShownOption<'a> {
    option: &'a str,
    /// Null, or an empty array, if the option is not set.
    value: Value,
    source: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    variable: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<usize>,
    /// The value is a path that is not Unicode, and is shown as faithfully as possible.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    lossy: bool,
    /// An invitation is left out of the value.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    hidden: bool,
}
