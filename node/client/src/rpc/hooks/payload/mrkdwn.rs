//! Converts the links, mentions, entities and emoji codes of mrkdwn, Slack's markup. Its styles are the same as this chat's.
//!
//! Mattermost's clients escape nothing, so whatever is not clearly one of these stays as it is.

use super::mentions::explicit;

pub(super) fn convert(text: &str) -> String {
    let mut converted = String::with_capacity(text.len());
    let mut rest = text;
    let mut is_code = false;
    while let Some(first) = rest.chars().next() {
        if first == '`' {
            is_code = !is_code;
        }
        let found = match first {
            '<' => bracketed(rest),
            ':' if !is_code && may_start_emoji(&converted) => emoji(rest),
            _ => None,
        };
        if let Some((replacement, after)) = found {
            converted.push_str(&replacement);
            rest = after;
        } else {
            converted.push(first);
            rest = rest.strip_prefix(first).unwrap_or_default();
        }
    }
    converted.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// Whether a colon after this text may begin an emoji code. Times, URLs and IPv6 addresses have colons, too.
fn may_start_emoji(before: &str) -> bool {
    !before.ends_with(|c: char| c.is_ascii_alphanumeric() || ":/=".contains(c))
}

/// Writes a link as `label (url)`, since this chat has no links that hide their target.
pub(super) fn link(label: &str, url: &str) -> String {
    match label.trim() {
        label if url.is_empty() || url == label || url.strip_prefix("mailto:") == Some(label) => label.to_owned(),
        "" => url.to_owned(),
        label => format!("{label} ({url})"),
    }
}

/// Reads `<target|label>` at the start of a text. Returns its replacement, and the rest.
fn bracketed(text: &str) -> Option<(String, &str)> {
    let text = text.strip_prefix('<')?;
    let end = text.find(['<', '>', '\n'])?;
    let (inner, rest) = text.split_at_checked(end)?;
    let rest = rest.strip_prefix('>')?;
    let (target, label) = inner.split_once('|').unwrap_or((inner, ""));
    // Without a label, spaces are kept, and rule the target out below: `a < #1 > b` is a comparison.
    let target = if label.is_empty() { target } else { target.trim() };
    let label = label.trim();
    let replacement = match target.split_at_checked(1)? {
        ("!", all @ ("channel" | "here" | "everyone" | "all")) => explicit(all),
        ("!", "group") => explicit("channel"),
        // Such as `<!date^1700000000^{date}|Nov 14>` or `<!subteam^S123|@ops>`.
        ("!", special) if special.contains('^') && !label.is_empty() => label.to_owned(),
        ("!", special) => format!("@{}", special.strip_prefix("subteam^")?),
        // Templates leave spaces in a URL's query.
        _ if is_url(target) && !label.is_empty() => link(label, &target.replace(' ', "%20")),
        _ if target.contains(char::is_whitespace) => return None,
        (sign @ ("@" | "#"), id) if !id.is_empty() => {
            let name = if label.is_empty() { id } else { label.trim_start_matches(sign) };
            if sign == "@" { explicit(name) } else { format!("#{name}") }
        }
        _ if is_url(target) => link(label, target),
        _ => return None,
    };
    Some((replacement, rest))
}

fn is_url(target: &str) -> bool {
    let first_word = target.split(' ').next().unwrap_or_default();
    first_word.contains("://") || first_word.starts_with("mailto:") || first_word.starts_with("tel:")
}

/// Like [`bracketed`], for `:name:`.
fn emoji(text: &str) -> Option<(String, &str)> {
    let (name, rest) = text.strip_prefix(':')?.split_once(':')?;
    let emoji = super::emoji::named(name)?;
    // A skin tone that follows, such as `:skin-tone-2:`, is dropped.
    let toneless = rest.strip_prefix(":skin-tone-").and_then(|tone| tone.get(1..)?.strip_prefix(':'));
    Some((emoji.as_str().to_owned(), toneless.unwrap_or(rest)))
}
