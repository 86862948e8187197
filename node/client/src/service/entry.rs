//! What each system is told to start at login, as text. No I/O.

use std::path::Path;

use super::failed;
use crate::exit::ADDRESS;
use crate::rpc::Problem;
use crate::system::System;

/// A file without these words is the user's own, and is never replaced or deleted.
pub(super) const MARK: &str = "Written by `distchat service install`";
/// Windows skips a longer command at login, without a word.
const LONGEST_RUN_VALUE: usize = 260;

pub(super) struct Entry {
    pub(super) name: String,
    pub(super) program: String,
    pub(super) arguments: Vec<String>,
}

/// Returns the name of a profile's entry. It must never change, since installed entries are found by it.
pub(super) fn name(profile: &str, data_dir: &Path) -> String {
    let fnv = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    format!("distchat-{profile}-{:08x}", data_dir.to_string_lossy().bytes().fold(0x811c_9dc5, fnv))
}

impl Entry {
    pub(super) fn text(&self, system: System) -> Result<String, Problem> {
        if let Some(word) = self.words().find(|word| word.contains(char::is_control)) {
            return Err(failed(format!("{word:?} has a control character, and cannot be used at login: rename it")));
        }
        match system {
            System::Linux => Ok(self.unit()),
            System::MacOs => Ok(self.agent()),
            System::Windows => Some(windows_line(&self.program, &self.arguments))
                .filter(|line| line.encode_utf16().count() < LONGEST_RUN_VALUE)
                .ok_or_else(|| {
                    failed("the paths are too long for Windows to start at login: move the program to a shorter one")
                }),
        }
    }

    fn words(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.program).chain(&self.arguments)
    }

    fn unit(&self) -> String {
        let escape = |word: &str| word.replace('\\', r"\\").replace('"', "\\\"").replace('%', "%%").replace('$', "$$");
        let words = Vec::from_iter(self.words().map(|word| format!("\"{}\"", escape(word)))).join(" ");
        // systemd refuses a program whose path has a quote or a backslash, but passes such arguments on.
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
RestartForceExitStatus={ADDRESS} 101
RestartSec=5
TimeoutStopSec=15

[Install]
WantedBy=default.target
"#
        )
    }

    fn agent(&self) -> String {
        let escape = |word: &str| word.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let words = Vec::from_iter(self.words().map(|word| format!("<string>{}</string>", escape(word)))).concat();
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
    let before_quote = |part: &str| format!("{part}{}", &part[part.trim_end_matches('\\').len()..]);
    arguments.iter().fold(format!("\"{program}\""), |line, word| {
        format!("{line} \"{}\"", Vec::from_iter(word.split('"').map(before_quote)).join("\\\""))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(argument: &str) -> Entry {
        Entry {
            name: name("ann", Path::new("a")), program: "/Zoë's R&D/chat".into(), arguments: vec![argument.into()]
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
