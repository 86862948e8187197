//! Reads the text with an invitation or a relay's address from stdin. It may be a whole mail.

use std::io::IsTerminal;
use std::time::Duration;

use distchat_node::{PrivateError, RelayAddress};

use crate::cli::commands::context::{Context, stdin};
use crate::client::private::{secret, via};
use crate::process::exit::Failure;
use crate::process::input::{Input, LONGEST};

/// How many bytes are read.
const MOST: usize = 1 << 20;
/// The lines of one paste follow each other within this time.
const PASTE: Duration = Duration::from_millis(200);

/// Returns `None` if there is nothing but spaces.
pub(super) async fn invitation(context: &mut Context) -> Result<Option<String>, Failure> {
    read(context, "invitation", ", or press Enter to accept one that was sent to you", is_unfinished).await
}

/// Parses an argument. `-` stands for stdin, which keeps the token out of the shell's history.
pub(super) async fn address(context: &mut Context, argument: &str) -> Result<Box<RelayAddress>, Failure> {
    let text = match argument {
        "-" => read(context, "address", " of the relay", |text| via::address(text).is_err()).await?.unwrap_or_default(),
        _ => argument.to_owned(),
    };
    via::address(&text).map_err(Failure::usage)
}

/// Reads stdin to its end; on a terminal, until `what` is whole.
async fn read(
    context: &mut Context,
    what: &str,
    hint: &str,
    is_unfinished: fn(&str) -> bool,
) -> Result<Option<String>, Failure> {
    let is_typed = std::io::stdin().is_terminal();
    if is_typed {
        context.notice(format!("paste the {what}{hint}")).await?;
    }
    let (mut stdin, mut text) = (stdin(LONGEST)?, String::new());
    let mut next = stdin.next().await;
    while let Some(input) = next {
        match input {
            Input::Line(line) if text.len() + line.len() < MOST => text.extend([&*line, "\n"]),
            // The checksum decides whether that matters.
            Input::Replaced => {}
            Input::Broken(message) => return Err(Failure::unexpected(message)),
            _ => return Err(Failure::usage(PrivateError::Invitation.to_string())),
        }
        // The rest of a paste must not be left to the shell.
        next = match tokio::time::timeout(PASTE, stdin.next()).await {
            Ok(next) => next,
            Err(_) if !is_typed => stdin.next().await,
            Err(_) if is_unfinished(&text) => {
                context.notice(format!("there is no whole {what} yet: paste the rest, and press Enter")).await?;
                stdin.next().await.filter(|input| !matches!(input, Input::Line(line) if line.is_empty()))
            }
            Err(_) => None,
        };
    }
    Ok(Some(text.trim().to_owned()).filter(|text| !text.is_empty()))
}

/// A terminal keeps the last line of a paste until Enter is pressed.
fn is_unfinished(text: &str) -> bool {
    let is_name = !secret::is_meant(text) && text.split_whitespace().count() <= 1;
    !is_name
        && secret::find(text)
            .and_then(|found| found.room)
            .is_none_or(|room| via::invitation::relay(text, &room).is_err())
}
