//! Shows notifications on the desktop, with the program that each system has for that.

use std::io::ErrorKind;
use std::process::{Command, Stdio};
use std::sync::Arc;

use tokio::sync::Semaphore;

use crate::base::system::System;

/// How to call a user who is spoken to and does not look.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Notify {
    /// No notifications.
    Off,
    /// Ring the terminal's bell.
    Bell,
    /// Show a desktop notification.
    Desktop,
}

/// Names the sender for `notify-send`. It must differ from the name of the launcher's file, `distchat.desktop`: since version 46,
/// GNOME removes the notifications of an installed application when their sender exits, which `notify-send` does at once.
pub const APP_NAME_OPTION: &str = "--app-name=DistributedChat";

/// How many notifications may be on their way. One author is throttled to fewer, and so cannot take all places.
const MAX_PENDING: usize = 5;

/// Shows desktop notifications.
#[derive(Clone, Debug)]
pub struct Desktop {
    places: Arc<Semaphore>,
}

impl Default for Desktop {
    fn default() -> Self {
        Self { places: Arc::new(Semaphore::new(MAX_PENDING)) }
    }
}

impl Desktop {
    /// Shows a notification, unless [`MAX_PENDING`] others are on their way.
    ///
    /// # Errors
    /// If it cannot be shown. The text says what to do instead.
    pub async fn show(self, title: String, text: String) -> Result<(), String> {
        let Ok(_place) = self.places.try_acquire() else { return Ok(()) };
        let shown = show_once(&title, &text).await;
        shown.map_err(|failure| format!("{failure}; try --notify bell"))
    }
}

/// The desktop has not taken a notification.
#[derive(Debug, thiserror::Error)]
#[error("no notification could be shown ({cause})")]
pub(super) struct ShowError {
    pub(super) cause: String,
    /// Whether the system lacks the program that shows notifications, so that waiting does not help.
    pub(super) is_permanent: bool,
}

/// Hands a notification to the desktop. The desktop may still hide it: see [`advice`].
pub(super) async fn show_once(title: &str, text: &str) -> Result<(), ShowError> {
    let mut command = command(System::CURRENT, title, text);
    let program = command.get_program().display().to_string();
    let finished = tokio::task::spawn_blocking(move || command.status()).await;
    match finished.unwrap_or_else(|error| Err(error.into())) {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(ShowError { cause: format!("{program}: {status}"), is_permanent: false }),
        Err(error) => {
            // A folder in PATH that the user may not enter turns `NotFound` into `PermissionDenied`.
            let is_permanent = matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied);
            Err(ShowError { cause: format!("{program}: {error}"), is_permanent })
        }
    }
}

/// Returns what no error will tell the user: `osascript` succeeds even if macOS hides its notification.
pub(super) fn advice(system: System) -> Option<&'static str> {
    match system {
        System::MacOs => {
            Some("if no notifications appear, allow those of Script Editor in System Settings > Notifications")
        }
        System::Linux | System::Windows => None,
    }
}

/// Replaces the message's text on Linux and macOS. There it would be on a command line, which every local user can read.
pub const PLACEHOLDER_BODY: &str = "Open the chat to read it.";

const APPLESCRIPT: [&str; 3] =
    ["on run argv", "display notification (item 2 of argv) with title (item 1 of argv)", "end run"];

/// Shows a toast under PowerShell's application id: Windows shows none for an id that no installer has registered.
const POWERSHELL: &str = concat!(
    "$ErrorActionPreference = 'Stop'; ",
    "$toasts = [Windows.UI.Notifications.ToastNotificationManager, Windows.UI.Notifications, ContentType = WindowsRuntime]; ",
    "$xml = $toasts::GetTemplateContent('ToastText02'); ",
    "$lines = $xml.GetElementsByTagName('text'); ",
    "$lines.Item(0).InnerText = $env:TOAST_TITLE; ",
    "$lines.Item(1).InnerText = $env:TOAST_TEXT; ",
    r"$toasts::CreateToastNotifier('{1AC14E77-02E7-4E5D-B744-2EB1AE5198B7}\WindowsPowerShell\v1.0\powershell.exe')",
    ".Show([Windows.UI.Notifications.ToastNotification]::new($xml))",
);

/// Returns the command that shows a notification. Title and text come from the network, so they must never be read as
/// options or as script.
fn command(system: System, title: &str, text: &str) -> Command {
    let mut command = Command::new(match system {
        System::Linux => "notify-send",
        System::MacOs => "osascript",
        System::Windows => "powershell.exe",
    });
    match system {
        System::Linux => command.args([APP_NAME_OPTION, "--", title, PLACEHOLDER_BODY]),
        System::MacOs => {
            command.args(APPLESCRIPT.into_iter().flat_map(|line| ["-e", line])).args(["--", title, PLACEHOLDER_BODY])
        }
        // PowerShell appends further arguments to its script.
        System::Windows => command
            .args(["-NoProfile", "-NonInteractive", "-Command", POWERSHELL])
            .envs([("TOAST_TITLE", title), ("TOAST_TEXT", text)]),
    };
    #[cfg(windows)]
    {
        // On the chat's console, PowerShell would change its modes.
        const CREATE_NO_WINDOW: u32 = 0x0800_0000;
        std::os::windows::process::CommandExt::creation_flags(&mut command, CREATE_NO_WINDOW);
    }
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    const TITLE: &str = "-e beep in lobby";
    const TEXT: &str = r"'; $(x) <b> C:\new \074";

    fn operands(system: System) -> Vec<String> {
        let command = command(system, TITLE, TEXT);
        command.get_args().skip_while(|arg| *arg != "--").skip(1).map(|arg| arg.display().to_string()).collect()
    }

    #[test]
    fn command_line_has_the_title_as_an_operand_and_no_text() {
        assert_eq!([System::Linux, System::MacOs].map(operands), [[TITLE, PLACEHOLDER_BODY]; 2]);
    }

    #[test]
    fn notification_does_not_name_the_installed_launcher() {
        let notification = command(System::Linux, TITLE, TEXT);
        for argument in notification.get_args() {
            assert!(!argument.to_string_lossy().contains("distchat"), "{argument:?}");
        }
    }

    #[test]
    fn powershell_gets_foreign_text_only_in_its_environment() {
        let toast = command(System::Windows, TITLE, TEXT);
        assert!(toast.get_args().eq(command(System::Windows, "", "").get_args()));
        assert_eq!(toast.get_envs().filter_map(|(_, value)| value).collect::<Vec<_>>(), [TEXT, TITLE]);
    }
}
