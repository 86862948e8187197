//! Reads a text that is pasted or piped into stdin. It may be a whole mail.

use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::base::stdio::input::{LONGEST, Stdin, StdinEvent};
use distchat_client::rpc::Problem;

/// How many bytes are read.
const MAX_BYTES: usize = 1 << 20;
/// The lines of one paste follow each other within this time.
const MAX_LINE_GAP: Duration = Duration::from_millis(200);

/// What a text should contain.
pub(crate) struct Expected {
    /// Its name in prompts and errors, such as "invitation".
    pub(crate) what: &'static str,
    /// The end of the prompt.
    pub(crate) hint: &'static str,
    pub(crate) is_unfinished: fn(&str) -> bool,
    /// Whether a pipe is read to its end, even if the text is finished earlier.
    pub(crate) drains_pipe: bool,
}

/// Reads stdin until the text is finished. Returns `None` if there is nothing but spaces.
pub(crate) async fn read(
    Expected { what, hint, is_unfinished, drains_pipe }: Expected,
    mut prompt: impl AsyncFnMut(String) -> Result<(), Problem>,
) -> Result<Option<String>, Problem> {
    let mut stdin = super::stdin(LONGEST)?;
    let is_typed = std::io::stdin().is_terminal();
    if is_typed {
        prompt(format!("paste the {what}{hint}")).await?;
    }
    let mut text = String::new();
    let mut next = stdin.next().await;
    while let Some(input) = next {
        match input {
            StdinEvent::Line(line) if text.len() + line.len() < MAX_BYTES => text.extend([&*line, "\n"]),
            StdinEvent::Undecodable(error) => {
                if is_typed {
                    discard_rest_of_paste(&mut stdin).await;
                }
                return Err(Problem::usage(format!("the text cannot be read: {error}; give only the {what}")));
            }
            StdinEvent::Broken(message) => return Err(Problem::unexpected(message)),
            // The input is too long, which does no harm if the rest is not needed.
            StdinEvent::Line(_) | StdinEvent::TooLong(_) | StdinEvent::Endless(_) => {
                if drains_pipe || is_unfinished(&text) {
                    return Err(Problem::usage(format!("this is not a valid {what}: the text is too long")));
                }
                break;
            }
        }
        // Read on until a pause, even if the text is finished: the shell would run the rest of a paste.
        if let Ok(without_pause) = tokio::time::timeout(MAX_LINE_GAP, stdin.next()).await {
            next = without_pause;
            continue;
        }
        let needs_more = (drains_pipe && !is_typed) || is_unfinished(&text);
        if !needs_more {
            break;
        }
        if is_typed {
            prompt(format!("there is no whole {what} yet: paste the rest, and press Enter")).await?;
        }
        next = stdin.next().await;
        let gives_up = is_typed && matches!(&next, Some(StdinEvent::Line(line)) if line.is_empty());
        if gives_up {
            break;
        }
    }
    let text = text.trim();
    if text.is_empty() { Ok(None) } else { Ok(Some(text.to_owned())) }
}

/// Reads until a pause. Otherwise the shell would run the remaining lines.
async fn discard_rest_of_paste(stdin: &mut Stdin) {
    while let Ok(Some(_)) = tokio::time::timeout(MAX_LINE_GAP, stdin.next()).await {}
}
