//! Removes the text of a message that was deleted or edited from the input history and the drafts, and the
//! draft of a room that is forgotten.

use std::path::PathBuf;

use super::Memory;
use crate::base::emoji;

/// Whether typing this line writes this text: by itself, or after a command.
pub fn has_written(line: &str, text: &str) -> bool {
    typed_parts(line, text).into_iter().any(|part| ends_in(line, part))
}

/// Returns what the line may have had of the text. In a thread, `/me` and `/share` post more than was typed.
fn typed_parts<'a>(line: &str, text: &'a str) -> Vec<&'a str> {
    let mut parts = vec![text];
    let command = line.split_whitespace().next().map(str::to_ascii_lowercase);
    match command.as_deref() {
        Some("/me") => parts.extend(text.strip_prefix('_').and_then(|action| action.strip_suffix('_'))),
        // The file's name comes before the caption, and may have a colon, too.
        Some("/share" | "/upload") => {
            parts.extend(text.match_indices(": ").filter_map(|(at, colon)| text.get(at + colon.len()..)))
        }
        _ => {}
    }
    parts
}

fn ends_in(line: &str, text: &str) -> bool {
    let text = text.trim();
    // What stands before the text is a command such as `/me `, or the first slash of `//`.
    let is_command = |start: &str| start.starts_with('/') && start.ends_with(|c: char| c == '/' || c.is_whitespace());
    let fits = |line: &str| line.trim().strip_suffix(text).is_some_and(|start| start.is_empty() || is_command(start));
    let may_have_emoji_name = line.contains(':');
    !text.is_empty() && (fits(line) || (may_have_emoji_name && fits(&emoji::expand(line))))
}

/// Removes texts from the memory in `directory`.
pub async fn erase(directory: PathBuf, texts: Vec<String>) -> Result<(), String> {
    let is_erased = move |line: &str| texts.iter().any(|text| has_written(line, text));
    let erase = move |memory: &mut Memory| {
        memory.typed.retain(|line| !is_erased(line));
        for room in memory.rooms.values_mut() {
            if is_erased(&room.draft) {
                room.draft.clear();
            }
        }
    };
    edit(directory, erase).await
}

/// Removes a room from the memory in `directory`.
pub(crate) async fn forget_room(directory: PathBuf, room: String) -> Result<(), String> {
    edit(directory, move |memory| drop(memory.rooms.remove(&room))).await
}

async fn edit(directory: PathBuf, edit: impl FnOnce(&mut Memory) + Send + 'static) -> Result<(), String> {
    let editing = tokio::task::spawn_blocking(move || {
        // An unreadable file is left alone: the next chat replaces it.
        let before = Memory::read(&directory).unwrap_or_default();
        let mut after = before.clone();
        edit(&mut after);
        if after == before { Ok(()) } else { after.write(&before, &directory) }
    });
    editing.await.map_err(|error| error.to_string())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_recognized_behind_commands() {
        for line in ["/x 👍", "//x 👍", "/x :+1: ", "/reply /x 👍", "/msg bob /x 👍", "/share a.png /x 👍"] {
            assert!(has_written(line, "/x 👍"), "{line}");
        }
        for line in ["not ok", "ok then", "/me took", ""] {
            assert!(!has_written(line, "ok") && !has_written(line, ""), "{line}");
        }
    }

    #[test]
    fn action_and_caption_in_a_thread_are_recognised() {
        assert!(has_written("/me knows hunter2", &crate::execute::slash::action_as_text("knows hunter2")));
        assert!(has_written("/share a.txt key: hunter2", "shared a.txt: key: hunter2"));
        assert!(!has_written("hunter2", "shared a.txt: hunter2"));
    }
}
