//! Shows a failure to somebody who has no terminal. Everything here blocks.

use std::io::IsTerminal;
use std::process::{Command, Stdio};

use distchat_client::base::system::System;
use distchat_client::features::notify::desktop::APP_NAME_OPTION;

use super::{Service, ServiceAction, Verb};
use crate::cli::{args, mac_app};

const TITLE: &str = "DistributedChat";
/// 0 means no time limit, and 16 the icon for errors. The text comes in a variable, so that it cannot become code.
const MESSAGE_BOX: &str = "(New-Object -ComObject WScript.Shell).Popup($env:ALERT_TEXT, 0, 'DistributedChat', 16)";

/// Shows the text on the desktop, if the icon or the system has started this process.
pub(in crate::cli) fn if_unseen(text: &str) {
    // The command line alone decides, since the failure may be in the configuration file.
    let line = mac_app::command_line();
    let Ok(matches) = args::parse(&line) else { return };
    let Ok(args) = args::of(&matches) else { return };
    let has_terminal = std::io::stderr().is_terminal();
    let is_unseen = match args.verb {
        Some(Verb::Open(_)) if mac_app::is_started_by_icon() => true,
        // On Linux, the icon and its menu run these. The launcher for Windows shows stderr itself.
        Some(
            Verb::Open(_) | Verb::Service(Service { action: Some(ServiceAction::Start(_) | ServiceAction::Stop) }),
        ) => System::CURRENT == System::Linux && !has_terminal && !args.json,
        // On Windows, a console closes with this process, before anybody has read it. If there is no console, the launcher
        // has started the process, and shows stderr.
        Some(Verb::Service(Service { action: Some(ServiceAction::Login) })) if cfg!(windows) => has_terminal,
        Some(Verb::Service(Service { action: Some(ServiceAction::Login) })) => !has_terminal,
        Some(Verb::Service(Service { action: Some(ServiceAction::Run(_)) })) => true,
        _ => false,
    };
    if is_unseen {
        show(text);
    }
}

/// Tries one tool after the other. If there is none, the text is still on stderr.
pub(super) fn show(text: &str) {
    let line = format!("{TITLE}: {text}");
    // `notify-send` interprets tags and backslashes.
    let markup = text.replace('&', "&amp;").replace('<', "&lt;").replace('\\', r"\\");
    let script = "display alert (item 1 of argv) message (item 2 of argv)";
    let tools: &[(&str, &[&str])] = match System::CURRENT {
        System::Linux => &[
            ("notify-send", &[APP_NAME_OPTION, "--urgency=critical", "--", TITLE, &markup]),
            ("zenity", &["--error", "--no-markup", "--title", TITLE, "--text", &line]),
            ("kdialog", &["--title", TITLE, "--error", &line]),
            ("xmessage", &["-center", &line]),
        ],
        System::MacOs => &[("osascript", &["-e", "on run argv", "-e", script, "-e", "end run", "--", TITLE, text])],
        System::Windows => &[("powershell.exe", &["-NoProfile", "-NonInteractive", "-Command", MESSAGE_BOX])],
    };
    for (tool, arguments) in tools {
        let mut command = Command::new(tool);
        command.args(*arguments).env("ALERT_TEXT", text);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let status = command.status();
        if status.is_ok_and(|status| status.success()) {
            return;
        }
    }
}
