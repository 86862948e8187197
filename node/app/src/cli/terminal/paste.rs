//! Reads a text that is pasted or piped into stdin. It may be a whole mail.

use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::exit::Failure;
use distchat_client::stdio::input::{LONGEST, Stdin, StdinEvent};

/// How many bytes are read.
const MAX_BYTES: usize = 1 << 20;
/// The lines of one paste follow each other within this time.
const MAX_LINE_GAP: Duration = Duration::from_millis(200);

/// What a text should contain.
pub(crate) struct Expected {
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
    mut prompt: impl AsyncFnMut(String) -> Result<(), Failure>,
) -> Result<Option<String>, Failure> {
    let unreadable = |error| Failure::unexpected(format!("stdin cannot be read: {error}"));
    let mut stdin = Stdin::start(LONGEST).map_err(unreadable)?;
    let is_typed = std::io::stdin().is_terminal();
    if is_typed {
        prompt(format!("paste the {what}{hint}")).await?;
    }
    let mut text = String::new();
    let mut next = stdin.next().await;
    while let Some(input) = next {
        match input {
            StdinEvent::Line(line) if text.len() + line.len() < MAX_BYTES => text.extend([&*line, "\n"]),
            // Invalid UTF-8 was replaced. If it was inside the expected part, that part's checksum will show it.
            StdinEvent::Replaced => {}
            StdinEvent::Broken(message) => return Err(Failure::unexpected(message)),
            // In the remaining cases, the input is too long.
            _ if !drains_pipe && !is_unfinished(&text) => break,
            _ => return Err(Failure::usage(format!("this is not a valid {what}: the text is too long"))),
        }
        // Read on until a pause, even if the text is finished: the shell would run the rest of a paste.
        next = match tokio::time::timeout(MAX_LINE_GAP, stdin.next()).await {
            Ok(next) => next,
            Err(_) if !is_typed && (drains_pipe || is_unfinished(&text)) => stdin.next().await,
            Err(_) if is_unfinished(&text) => {
                prompt(format!("there is no whole {what} yet: paste the rest, and press Enter")).await?;
                // An empty line gives up.
                stdin.next().await.filter(|input| !matches!(input, StdinEvent::Line(line) if line.is_empty()))
            }
            Err(_) => None,
        };
    }
    let text = text.trim();
    if text.is_empty() { Ok(None) } else { Ok(Some(text.to_owned())) }
}
