//! Findings in words for people, and as JSON for programs.

use distchat_client::base::escape;

use super::finding::{Finding, Severity, worst};
use super::headline;

/// The maximum width of the text.
const WIDTH: usize = 96;

/// Returns the finding as one JSON object, without a newline.
pub(crate) fn json(finding: &Finding) -> String {
    // This cannot fail: there are only strings and names.
    serde_json::to_string(finding).map(escape::json).unwrap_or_default()
}

/// Returns the findings as text for people, with a summary at the end.
pub(crate) fn text(findings: &[Finding]) -> String {
    let mut text = String::new();
    for finding in findings {
        let mark = match finding.severity {
            Severity::Ok => "ok     ",
            Severity::Warning => "WARNING",
            Severity::Error => "ERROR  ",
        };
        if let Some(sentence) = headline::instead_of(finding) {
            push_paragraph(&mut text, &format!("{mark}  "), sentence);
            continue;
        }
        let title = title(finding);
        let headline = headline::of(finding);
        push_paragraph(&mut text, &format!("{mark}  "), headline.unwrap_or(&title));
        if headline.is_some() {
            push_paragraph(&mut text, "         saw: ", &title);
        }
        if !finding.cause.is_empty() {
            push_paragraph(&mut text, "         why: ", &finding.cause);
        }
        if !finding.fix.is_empty() {
            push_paragraph(&mut text, "         do:  ", &finding.fix);
        }
    }
    let summary = match worst(findings) {
        Severity::Ok => "No problems found.",
        Severity::Warning => "No errors found, but see the warnings.",
        Severity::Error => "Follow \"do\" under each error, or send this report to whoever looks after your network.",
    };
    text.push('\n');
    text.push_str(summary);
    text.push('\n');
    text
}

/// Returns the title, with the interface and direction in front if the finding has them.
fn title(finding: &Finding) -> String {
    let way = finding.direction.map(|direction| direction.to_string());
    let about: Vec<String> = finding.interface.iter().cloned().chain(way).collect();
    if about.is_empty() { finding.title.clone() } else { format!("[{}] {}", about.join(" "), finding.title) }
}

/// Appends a text after a label, broken into lines of equal indent.
fn push_paragraph(to: &mut String, label: &str, text: &str) {
    let text = escape::visible(text);
    let indent = " ".repeat(label.len());
    let mut line = label.to_owned();
    let mut has_word = false;
    for word in text.split(' ') {
        if has_word && line.len() + 1 + word.len() > WIDTH {
            to.push_str(line.trim_end());
            to.push('\n');
            line.clone_from(&indent);
            has_word = false;
        }
        if has_word {
            line.push(' ');
        }
        line.push_str(word);
        has_word = true;
    }
    to.push_str(line.trim_end());
    to.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::finding::Direction;

    #[test]
    fn being_alone_with_a_relay_needs_no_remedy() {
        let found = [Finding::ok("nobody-found", "no nodes were found").fix("check the firewall")];
        let plain = text(&found);
        assert!(plain.contains("relay") && !plain.contains("nodes") && !plain.contains("firewall"), "{plain}");
    }

    fn finding() -> Finding {
        let long = "word ".repeat(40);
        Finding::error("multicast-in-blocked", "incoming mDNS is blocked")
            .cause(long.trim_end())
            .fix("allow \u{1b}[31mit")
            .on_interface("eth0")
            .in_direction(Direction::In)
            .with_peer("10.0.0.1")
    }

    #[test]
    fn text_report_is_complete_and_escaped() {
        let plain = text(&[finding()]);
        assert!(plain.contains("finding others automatically\n         saw: [eth0 in] incoming mDNS"), "{plain}");
        let text = text(&[finding(), Finding::ok("peer", "bob is there")]);
        assert!(text.starts_with("ERROR    ") && text.contains("mDNS is blocked\n         why: word word"), "{text}");
        assert!(text.contains("\nok       bob is there\n"), "{text}");
        assert!(text.ends_with("whoever looks after your network.\n"), "{text}");
        assert!(!text.contains('\u{1b}'), "{text:?}");
        assert!(text.lines().all(|line| line.len() <= WIDTH && line == line.trim_end()), "{text}");
    }

    #[test]
    fn json_report_is_one_object() {
        let value: serde_json::Value = serde_json::from_str(&json(&finding())).unwrap();
        for (field, expect) in [
            ("event", "finding"),
            ("severity", "apart"),
            ("code", "multicast-in-blocked"),
            ("interface", "eth0"),
            ("direction", "in"),
            ("peer", "10.0.0.1"),
        ] {
            assert_eq!(value[field], expect);
        }
        let plain: serde_json::Value = serde_json::from_str(&json(&Finding::ok("peer", "x"))).unwrap();
        assert!(plain["interface"].is_null() && plain["direction"].is_null() && plain["cause"] == "");
    }
}
