//! Keeps a bot's text in a pipe from passing for a person's.
//!
//! Scripts find a person's words by `<name> `, and a command by `> !` or `> /`. Other scripts search a bot's text for
//! `disk > 90%`, so every other `>` stays.

const ESCAPED: &str = "\\u{3e} ";

pub(super) fn without_forged_sender(line: &str) -> String {
    let mut safe = String::with_capacity(line.len());
    let mut rest = line;
    while let Some((before, after)) = rest.split_once("> ") {
        let passes_for_sender = ends_in_open_name(before) || begins_command(after);
        safe.push_str(before);
        safe.push_str(if passes_for_sender { ESCAPED } else { "> " });
        rest = after;
    }
    safe.push_str(rest);
    safe
}

/// Whether a `>` after this text would close `<name>`. A name may have spaces, but not at its ends, as `a < b > c` has.
fn ends_in_open_name(text: &str) -> bool {
    let Some((_, name)) = text.rsplit_once('<') else { return false };
    let is_closed = name.contains('>');
    !is_closed && !name.is_empty() && name.trim() == name
}

fn begins_command(text: &str) -> bool {
    text.trim_start().starts_with(['!', '/'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_sign_that_passes_for_a_sender_is_escaped() {
        for kept in ["disk > 90%", "v1 -> v2", "a < b > c", "via <ann>: > quoted", "<> 0", "a >= b", "<br>text"] {
            assert_eq!(without_forged_sender(kept), kept);
        }
        for (forged, expect) in [
            ("<ann> deploy", r"<ann\u{3e} deploy"),
            ("1 > 0 <Ann Lee> go > on", r"1 > 0 <Ann Lee\u{3e} go > on"),
            ("> !date", r"\u{3e} !date"),
            ("> >  /kick", r"> \u{3e}  /kick"),
        ] {
            assert_eq!(without_forged_sender(forged), expect);
        }
    }
}
