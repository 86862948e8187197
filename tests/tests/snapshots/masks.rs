//! Replaces what differs from run to run. The times of the released profiles stay, and their people have names.

use std::path::Path;

use regex::Regex;

/// Each pattern with what takes its place, in the order in which they are applied.
const MASKS: &[(&str, &str)] = &[
    // The people of the released profiles.
    (r"\becfd36e0[0-9a-f]*\b", "<ann's key>"),
    (r"\bcf60adb0[0-9a-f]*\b", "<bob's key>"),
    (r"\bb6f8cd1a[0-9a-f]*\b", "<eve's key>"),
    // Secrets.
    (r"\b([a-z-]+)~[a-z0-9~-]{20,}", "$1~<secret>"),
    (r"\blink(-[a-z0-9]+){9}\b", "<link code>"),
    (r"(/hooks/|token=|:7652:)[A-Za-z0-9_-]+", "$1<token>"),
    (r"\b12D3KooW\w+", "<peer id>"),
    // Times from the day of the scene on.
    (r"\b2025-12-(0[2-9])([ T])\d\d:\d\d[\d:.]*", "2025-12-$1$2<time>"),
    (r"(\[|message of )\d\d:\d\d", "$1<time>"),
    (r"\b176(46[7-9]|4[7-9]\d|5\d\d)\d{7}\b", "<milliseconds>"),
    (r"\b\d{17,19}\b", "<timestamp>"),
    // Hashes and new keys.
    (r"\b[0-9a-f]{4}( [0-9a-f]{4}){3,}\b", "<fingerprint>"),
    (r"\b[0-9a-f]{16,}\b", "<hex>"),
    (r"\b[0-9a-f]{8}\b", "<8 hex>"),
    (r"\b(acme/[a-z-]+)-[0-9a-f]{6}\b", "$1-<6 hex>"),
    // The size of a backup follows the database's.
    (r"\d+ kB, with", "<size>, with"),
    (r#""bytes":\d{6}"#, r#""bytes":<size>"#),
    // This process and this computer.
    (r#"(process |"process":|"pid":|kill )\d+"#, "$1<pid>"),
    (r"(/tcp/|/udp/|127\.0\.0\.1:)[3-6]\d{4}\b", "$1<port>"),
];

pub(super) struct Masks {
    replacements: Vec<(Regex, &'static str)>,
}

impl Masks {
    /// `folder` is the one that has the scene's files.
    pub(super) fn new(folder: &Path) -> Self {
        let folder = regex::escape(folder.to_str().unwrap());
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
        let device = format!(r"\bon {}\b", regex::escape(host.trim()));
        let own = [(&*folder, "<folder>"), (&*device, "on <host>")];
        let masks = own.iter().chain(MASKS).map(|(pattern, mask)| (Regex::new(pattern).unwrap(), *mask));
        Self { replacements: masks.collect() }
    }

    pub(super) fn apply(&self, line: &str) -> String {
        let mut line = line.to_owned();
        for (pattern, mask) in &self.replacements {
            line = pattern.replace_all(&line, *mask).into_owned();
        }
        line
    }
}
