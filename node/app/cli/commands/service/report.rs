//! The status of the background program, as text and as JSON.

use crate::cli::args::Args;
use crate::client::service::Status;
use crate::process::escape;

pub(super) fn json(status: &Status) -> String {
    let mut object = serde_json::json!(status);
    object["event"] = "service".into();
    escape::json(object.to_string()) + "\n"
}

pub(super) fn text(status: &Status, args: &Args) -> String {
    let [open, stop, install] = ["open", "service stop", "service install"].map(|words| command(words, args));
    let running = match (status.process, &status.url) {
        (Some(process), _) => format!("in the background, as process {process}; {stop} ends it"),
        (None, Some(_)) => "as `distchat web`, until you end that".to_owned(),
        (None, None) => format!("no; {open} starts it"),
    };
    let entry = status.entry.as_ref().filter(|_| status.starts_at_login);
    let rows = [
        ("running", Some(running)),
        ("page", status.url.as_ref().map(|url| format!("{url} ({open} signs you in)"))),
        ("starts at login", Some(entry.map_or(format!("no; {install} turns that on"), |it| format!("yes, by {it}")))),
        ("options", Some(status.options.join(" ")).filter(|options| !options.is_empty())),
        ("problem", status.problem.clone()),
    ];
    rows.iter().filter_map(|(name, text)| Some(format!("{name}: {}\n", escape::visible(text.as_ref()?)))).collect()
}

/// Returns a command to suggest. Without the options that chose the profile, it would act on another one.
pub(super) fn command(words: &str, args: &Args) -> String {
    let chooses = |key: &str| key == "name" || key == "data-dir" || key == "config" && args.config.is_some();
    let options = args.given.iter().filter(|(key, _)| chooses(key)).map(|(key, value)| {
        let quote = if value.to_string_lossy().contains(' ') { "\"" } else { "" };
        format!(" --{key} {quote}{}{quote}", value.display())
    });
    format!("`distchat {words}{}`", String::from_iter(options))
}
