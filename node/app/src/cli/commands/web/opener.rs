//! Opens a URL in the user's browser.

use std::io;
use std::process::{Command, Stdio};

/// Runs the system's opener. It may last as long as the browser, so a thread waits for it, which does not delay the program's end.
pub(in crate::cli::commands) async fn open(url: String) -> io::Result<()> {
    let program = match std::env::consts::OS {
        "macos" => "open",
        "windows" => "rundll32",
        _ => "xdg-open",
    };
    let mut command = Command::new(program);
    if cfg!(windows) {
        command.arg("url.dll,FileProtocolHandler");
    }
    command.arg(url);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    leave_process_group(&mut command);
    let (ended, status) = tokio::sync::oneshot::channel();
    std::thread::Builder::new().spawn(move || ended.send(command.status()))?;
    match status.await.map_err(io::Error::other)? {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(io::Error::other(format!("{program} has ended with {status}"))),
        Err(error) => Err(io::Error::other(format!("{program}: {error}"))),
    }
}

/// Ctrl-C goes to the whole group, and would end the browser with all its tabs.
#[cfg(unix)]
fn leave_process_group(command: &mut Command) {
    std::os::unix::process::CommandExt::process_group(command, 0);
}

#[cfg(windows)]
fn leave_process_group(command: &mut Command) {
    const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;
    std::os::windows::process::CommandExt::creation_flags(command, CREATE_NEW_PROCESS_GROUP);
}
