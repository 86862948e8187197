//! Says why a team cannot have a name. The node's error only lists the rules.

use distchat_crdt::{private::MAX_LABEL, team::is_label};
use distchat_node::{Code, RoomName};

use crate::rpc::Problem;

pub(super) fn check(name: &str) -> Result<(), Problem> {
    let is_valid = |name: &str| RoomName::parse(name).is_ok_and(|name| is_label(name.as_str()));
    if is_valid(name) {
        return Ok(());
    }
    // A character is tried between two letters, because some are not allowed at the start.
    let is_stray = |c: char| !c.is_alphanumeric() && !is_valid(&format!("a{c}a"));
    let cause = match name.chars().find(|c| is_stray(*c)) {
        Some(' ') => "cannot have spaces".to_owned(),
        Some(c) => format!("cannot contain {c:?}"),
        None if !name.starts_with(char::is_alphanumeric) => "must begin with a letter or a digit".to_owned(),
        None if name.chars().count() > MAX_LABEL => format!("has at most {MAX_LABEL} characters"),
        None => format!("cannot be {name}, which is reserved"),
    };
    let parts: Vec<&str> = name.split(is_stray).filter(|part| !["", "-"].contains(part)).collect();
    let offer = parts.join("-").to_lowercase();
    let advice = if is_valid(&offer) { format!("try {offer}") } else { "choose another".to_owned() };
    Err(Problem::new(Code::BadLabel, format!("a team's name {cause}: {advice}")))
}

#[cfg(test)]
mod tests {
    #[test]
    fn refusal_names_the_cause() {
        assert!(super::check("Équipe-2").is_ok());
        for (name, cause) in [
            ("Acme Ltd", "spaces: try acme-ltd"),
            ("R&D", "'&': try r-d"),
            ("_x", "begin"),
            ("dm", "reserved"),
            (&"x".repeat(32), "at most 31"),
        ] {
            assert!(super::check(name).unwrap_err().message.contains(cause), "{name}");
        }
    }
}
