//! What each system is told to start at login, as text. No I/O.

use std::path::Path;

use super::failed;
use crate::base::system::System;
use crate::rpc::Problem;
use crate::rpc::exit::Exit;

/// A file without these words is the user's own, and is never replaced or deleted.
pub(super) const MARK: &str = "Written by `distchat service install`";
/// Windows skips a longer command at login, without a word.
const LONGEST_RUN_VALUE: usize = 260;

/// What makes the system start the program at login: a unit of systemd, an agent of launchd, or a value in the registry.
pub(super) struct LoginEntry {
    pub(super) name: String,
    pub(super) program: String,
    pub(super) arguments: Vec<String>,
}

/// Returns the name of a profile's entry. It must never change, since installed entries are found by it.
pub(super) fn name(profile: &str, data_dir: &Path) -> String {
    const FNV_OFFSET_BASIS: u32 = 0x811c_9dc5;
    const FNV_PRIME: u32 = 0x0100_0193;
    let mut hash = FNV_OFFSET_BASIS;
    for byte in data_dir.to_string_lossy().bytes() {
        hash = (hash ^ u32::from(byte)).wrapping_mul(FNV_PRIME);
    }
    format!("distchat-{profile}-{hash:08x}")
}

impl LoginEntry {
    pub(super) fn text(&self, system: System) -> Result<String, Problem> {
        if let Some(word) = self.words().find(|word| word.contains(char::is_control)) {
            return Err(failed(format!("{word:?} has a control character, and cannot be used at login: rename it")));
        }
        match system {
            System::Linux => Ok(self.unit()),
            System::MacOs => Ok(self.agent()),
            System::Windows => {
                let line = windows_line(&self.program, &self.arguments);
                if line.encode_utf16().count() >= LONGEST_RUN_VALUE {
                    let why = "the paths are too long for Windows to start at login: move the program to a shorter one";
                    return Err(failed(why));
                }
                Ok(line)
            }
        }
    }

    fn words(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.program).chain(&self.arguments)
    }

    fn unit(&self) -> String {
        let escape = |word: &str| word.replace('\\', r"\\").replace('"', "\\\"").replace('%', "%%").replace('$', "$$");
        let words = self.words().map(|word| format!("\"{}\"", escape(word))).collect::<Vec<_>>().join(" ");
        // systemd refuses a quote or a backslash in the program's path, but not in an argument. So the path goes to a shell.
        let address_exit = Exit::Address as u8;
        format!(
            r#"# {MARK}, which replaces this file. `systemctl --user edit` keeps your changes.

[Unit]
Description=DistributedChat and its page
Documentation=man:distchat-service(1)
StartLimitIntervalSec=120
StartLimitBurst=5

[Service]
ExecStart=/bin/sh -c 'exec "$$0" "$$@"' {words}
SyslogIdentifier=distchat
Restart=on-abnormal
# An address that is not there yet, or a panic.
RestartForceExitStatus={address_exit} 101
RestartSec=5
TimeoutStopSec=15

[Install]
WantedBy=default.target
"#
        )
    }

    fn agent(&self) -> String {
        let escape = |word: &str| word.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let words = self.words().map(|word| format!("<string>{}</string>", escape(word))).collect::<Vec<_>>().concat();
        format!(
            r#"<?xml version="1.0" encoding="UTF-8"?>
<!-- {MARK}, which replaces this file. -->
<plist version="1.0">
<dict>
  <key>Label</key><string>{}</string>
  <key>ProgramArguments</key><array>{words}</array>
  <key>AssociatedBundleIdentifiers</key><string>example.distchat.launcher</string>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>Crashed</key><true/></dict>
  <key>ProcessType</key><string>Interactive</string>
</dict>
</plist>
"#,
            self.name
        )
    }
}

/// Returns a command line of Windows. There, backslashes are special only before a quote.
pub(super) fn windows_line(program: &str, arguments: &[String]) -> String {
    let double_trailing_backslashes = |part: &str| format!("{part}{}", &part[part.trim_end_matches('\\').len()..]);
    let mut line = format!("\"{program}\"");
    for argument in arguments {
        let parts: Vec<_> = argument.split('"').map(double_trailing_backslashes).collect();
        line += &format!(" \"{}\"", parts.join("\\\""));
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(argument: &str) -> LoginEntry {
        LoginEntry {
            name: name("ann", Path::new("a")),
            program: "/Zoë's R&D/chat".into(),
            arguments: vec![argument.into()],
        }
    }

    #[test]
    fn paths_stay_text_on_every_system() {
        let entry = entry(r#"%h $HOME "<a>" b\c\"d\"#);
        for (system, expect) in [
            (System::Linux, r#" "/Zoë's R&D/chat" "%%h $$HOME \"<a>\" b\\c\\\"d\\""#),
            (System::MacOs, r#"<string>/Zoë's R&amp;D/chat</string><string>%h $HOME "&lt;a&gt;" b\c\"d\</string>"#),
            (System::MacOs, "<key>Label</key><string>distchat-ann-e40c292c</string>"),
            (System::Windows, r#""/Zoë's R&D/chat" "%h $HOME \"<a>\" b\c\\\"d\\""#),
        ] {
            let text = entry.text(system).unwrap();
            assert!(text.contains(expect) && text.contains(MARK) == (system != System::Windows), "{text}");
        }
    }

    #[test]
    fn entry_that_would_not_start_is_refused() {
        let systems = [System::Linux, System::MacOs, System::Windows];
        assert_eq!(systems.map(|system| entry("a\nb").text(system).is_ok()), [false; 3]);
        assert_eq!(systems.map(|system| entry(&"x".repeat(250)).text(system).is_ok()), [true, true, false]);
    }
}
