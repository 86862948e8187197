//! What a sender is told about a file and its relay, in every front end.

use distchat_node::{Delivery, FileDeposit, FileState, FileStatus, Line};

use crate::base::enumeration::join_first;
use crate::features::files::report::percent;

/// How many files are named in a row.
const MAX_NAMED_FILES: usize = 10;

/// Whether others would have to wait for a file if the user went offline now. It is false where no relay is used.
pub fn needs_sender(status: &FileStatus) -> bool {
    match status.relay {
        None | Some(FileDeposit::Deposited) => false,
        Some(FileDeposit::Depositing { .. }) => true,
        Some(_) => status.is_only_here,
    }
}

/// Says where a file is, in words that can follow "it is". They give advice only while it matters, and are not escaped.
pub fn phrase(status: &FileStatus) -> Option<String> {
    let phrase = match status.relay.as_ref()? {
        FileDeposit::Deposited if status.is_only_here => {
            "safe at the relay: others get it while you are offline".to_owned()
        }
        FileDeposit::Deposited => "safe at the relay".to_owned(),
        FileDeposit::Depositing { done } => {
            format!("on its way to the relay ({} %): stay online", percent(*done, status.file.size))
        }
        FileDeposit::Waiting if status.is_only_here => "not at the relay yet: stay online".to_owned(),
        FileDeposit::Waiting => "waiting for the relay".to_owned(),
        FileDeposit::NotKept { message, .. } if status.is_only_here => {
            format!("not at the relay, since {message}: stay online until somebody has downloaded it")
        }
        FileDeposit::NotKept { message, .. } => format!(
            "not at the relay, since {message}: others get it only while you, or somebody else who has it, are online"
        ),
        _ => return None,
    };
    Some(phrase)
}

/// Like [`phrase`], for under a file in a transcript. It stays there for good, so it leaves out what no longer matters.
pub fn note(status: &FileStatus) -> Option<String> {
    match status.relay.as_ref()? {
        FileDeposit::NotKept { .. } if !status.is_only_here => None,
        FileDeposit::NotKept { code, .. } if code == "expired" => Some("available while you are online".to_owned()),
        _ => phrase(status),
    }
}

/// Like [`phrase`], with the file's name.
pub fn sentence(status: &FileStatus) -> Option<String> {
    let phrase = phrase(status)?;
    Some(format!("{} is {phrase}", status.file.name))
}

/// Lists the first few names of these files. It is not escaped.
pub fn names(files: &[FileStatus]) -> String {
    let names = files.iter().map(|status| status.file.name.clone()).collect();
    join_first(names, MAX_NAMED_FILES)
}

/// Like [`sentence`], for a list that ends with the newest file. Files in the same state are named together, the newest first.
pub fn summary(files: &[FileStatus]) -> Option<String> {
    let mut groups: Vec<(String, Vec<FileStatus>)> = Vec::new();
    for status in files.iter().rev() {
        let Some(phrase) = phrase(status) else { continue };
        match groups.iter_mut().find(|(known, _)| *known == phrase) {
            Some((_, group)) => group.push(status.clone()),
            None => groups.push((phrase, vec![status.clone()])),
        }
    }
    let mut sentences = Vec::new();
    for (phrase, group) in groups {
        let prefix = if group.len() > 1 { "each of " } else { "" };
        sentences.push(format!("{prefix}{} is {phrase}", names(&group)));
    }
    if sentences.is_empty() { None } else { Some(sentences.join("; ")) }
}

/// Says what becomes of a file that [needs its sender](needs_sender) when the node ends. It is not escaped.
pub fn parting_warning(status: &FileStatus) -> String {
    format!("{} is not at the relay: others may have to wait for it until you are online again", status.file.name)
}

/// Returns the delivery that a line's mark shows. "Will be delivered" holds for a file only once its content is kept, too.
pub fn shown_delivery(line: &Line) -> Option<Delivery> {
    let Some(status) = line.body.file() else { return line.delivery };
    let has_content = status.state == FileState::Held && status.file.size > 0;
    let is_content_behind = has_content && !super::is_safe(status);
    if line.delivery == Some(Delivery::Carried) && is_content_behind {
        return Some(Delivery::Unknown);
    }
    line.delivery
}
