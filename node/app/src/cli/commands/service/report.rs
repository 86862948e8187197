//! The status of the background program, as text and as JSON.

use distchat_client::escape;
use distchat_client::service::{Holder, Profile, Status};

use crate::cli::args::Args;

/// What else is online or stored on this computer.
pub(super) struct Others {
    pub(super) holder: Option<Holder>,
    pub(super) profiles: Vec<Profile>,
}

pub(super) fn json(status: &Status, others: &Others) -> String {
    let mut object = serde_json::json!(status);
    object["event"] = "service".into();
    object["holder"] = serde_json::json!(others.holder);
    object["other_profiles"] = serde_json::json!(others.profiles);
    escape::json(object.to_string()) + "\n"
}

pub(super) fn text(status: &Status, others: &Others, args: &Args) -> String {
    let [open, stop, install] = ["open", "service stop", "service install"].map(|words| command(words, args));
    let holder = others.holder.map(|holder| format!("as {holder}; to end it, {}", holder.remedy()));
    let (running, also) = match (status.process, holder, &status.url) {
        (Some(process), holder, _) => (format!("in the background, as process {process}; {stop} ends it"), holder),
        (None, Some(holder), _) => (holder, None),
        (None, None, Some(_)) => ("as `distchat web`, until you end that".to_owned(), None),
        (None, None, None) => (format!("no; {open} starts it"), None),
    };
    let entry = status.entry.as_ref().filter(|_| status.starts_at_login);
    let rows = [
        ("running", Some(running)),
        ("also running", also),
        ("page", status.url.as_ref().map(|url| format!("{url} ({open} signs you in)"))),
        ("starts at login", Some(entry.map_or(format!("no; {install} turns that on"), |it| format!("yes, by {it}")))),
        ("options", Some(status.options.join(" ")).filter(|options| !options.is_empty())),
        ("problem", status.problem.clone()),
    ];
    let profiles = others.profiles.iter().map(|profile| ("other profile", Some(other_profile(profile, args))));
    let rows = rows.into_iter().chain(profiles);
    rows.filter_map(|(name, text)| Some(format!("{name}: {}\n", escape::visible(&text?)))).collect()
}

fn other_profile(Profile { name, directory, holder }: &Profile, args: &Args) -> String {
    let state = if holder.is_some() { "is still online" } else { "is not running" };
    format!("{name} {state}, and is stored in {directory}; see {}", command_for(name, "service status", args))
}

/// Returns a command to suggest. Without the options that chose the profile, it would act on another one.
pub(in crate::cli) fn command(words: &str, args: &Args) -> String {
    if is_named(args) { command_for(&args.name, words, args) } else { in_data_dir(words, args) }
}

/// Returns a command to suggest for any profile in the same data directory.
pub(in crate::cli) fn command_for(profile: &str, words: &str, args: &Args) -> String {
    in_data_dir(&format!("{words} --name {profile}"), args)
}

/// Whether a flag or a variable has chosen a profile that the icon does not open.
pub(in crate::cli) fn is_second_profile(args: &Args) -> bool {
    is_named(args) && args.name != distchat_node::Config::default().profile
}

fn is_named(args: &Args) -> bool {
    args.given.iter().any(|(key, _)| key == "name")
}

fn in_data_dir(words: &str, args: &Args) -> String {
    let chooses = |key: &str| key == "data-dir" || key == "config" && args.config.is_some();
    let options = args.given.iter().filter(|(key, _)| chooses(key)).map(|(key, value)| {
        let quote = if value.to_string_lossy().contains(' ') { "\"" } else { "" };
        format!(" --{key} {quote}{}{quote}", value.display())
    });
    format!("`distchat {words}{}`", String::from_iter(options))
}
