//! The status of the background program, as text and as JSON.

use distchat_client::base::escape;
use distchat_client::features::service::{Holder, Profile, Service, Status};

use crate::cli::args::Args;

/// What else is online or stored on this computer.
pub(super) struct Others {
    /// The process that runs this profile's node, unless that is the background program.
    pub(super) holder: Option<Holder>,
    pub(super) profiles: Vec<Profile>,
}

impl Others {
    /// Looks for other processes and profiles. Blocks.
    pub(super) fn of(service: &Service) -> Self {
        Self { holder: service.other_holder(), profiles: service.other_profiles() }
    }
}

pub(super) fn json(status: &Status, others: &Others) -> String {
    let mut object = serde_json::json!(status);
    object["event"] = "service".into();
    object["holder"] = serde_json::json!(others.holder);
    object["other_profiles"] = serde_json::json!(others.profiles);
    escape::json(object.to_string()) + "\n"
}

pub(super) fn text(status: &Status, others: &Others, args: &Args) -> String {
    let mut text = String::new();
    let mut add_row = |name: &str, value: &str| {
        text += &format!("{name}: {}\n", escape::visible(value));
    };

    let open = command("open", args);
    let holder = others.holder.map(|holder| format!("as {holder}; to end it, {}", holder.remedy()));
    if let Some(process) = status.process {
        let stop = command("service stop", args);
        add_row("running", &format!("in the background, as process {process}; {stop} ends it"));
        if let Some(holder) = &holder {
            add_row("also running", holder);
        }
    } else if let Some(holder) = &holder {
        add_row("running", holder);
    } else if status.url.is_some() {
        add_row("running", "as `distchat web`, until you end that");
    } else {
        add_row("running", &format!("no; {open} starts it"));
    }

    if let Some(url) = &status.url {
        add_row("page", &format!("{url} ({open} signs you in)"));
    }
    let starts_at_login = match &status.entry {
        Some(entry) if status.starts_at_login => format!("yes, by {entry}"),
        _ => format!("no; {} turns that on", command("service install", args)),
    };
    add_row("starts at login", &starts_at_login);

    let options = status.options.join(" ");
    if !options.is_empty() {
        add_row("options", &options);
    }
    if let Some(problem) = &status.problem {
        add_row("problem", problem);
    }
    for profile in &others.profiles {
        add_row("other profile", &other_profile(profile, args));
    }
    text
}

fn other_profile(Profile { name, directory, holder }: &Profile, args: &Args) -> String {
    let state = if holder.is_some() { "is still online" } else { "is not running" };
    format!("{name} {state}, and is stored in {directory}; see {}", command_for(name, "service status", args))
}

/// Returns a command to suggest. Without the options that chose the profile, it would act on another one.
pub(in crate::cli) fn command(words: &str, args: &Args) -> String {
    if names_profile(args) { command_for(&args.name, words, args) } else { in_data_dir(words, args) }
}

/// Returns a command to suggest for any profile in the same data directory.
pub(in crate::cli) fn command_for(profile: &str, words: &str, args: &Args) -> String {
    in_data_dir(&format!("{words} --name {profile}"), args)
}

/// Whether a flag or a variable has chosen a profile that the icon does not open.
pub(in crate::cli) fn is_second_profile(args: &Args) -> bool {
    names_profile(args) && args.name != distchat_node::Node::builder().profile
}

fn names_profile(args: &Args) -> bool {
    args.flags_and_variables.iter().any(|(key, _)| key == "name")
}

/// Returns the command with the options by which the user has chosen the data directory.
fn in_data_dir(words: &str, args: &Args) -> String {
    // A configuration file may set `data-dir`. It is repeated only if `--config` has named it.
    let chooses_data_dir = |key: &str| key == "data-dir" || (key == "config" && args.config.is_some());
    let options = args.flags_and_variables.iter().filter(|(key, _)| chooses_data_dir(key)).map(|(key, value)| {
        let quote = if value.to_string_lossy().contains(' ') { "\"" } else { "" };
        format!(" --{key} {quote}{}{quote}", value.display())
    });
    format!("`distchat {words}{}`", options.collect::<String>())
}
