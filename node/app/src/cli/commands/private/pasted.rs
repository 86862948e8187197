//! Reads the text with an invitation or a relay's address from stdin. It may be a whole mail.

use distchat_client::features::private::{secret, via};
use distchat_node::RelayAddress;

use crate::cli::commands::context::Context;
use crate::cli::terminal::paste::{self, Expected};
use distchat_client::rpc::Problem;

/// Returns what the arguments of `accept` mean, or `None` for the invitation that was sent to the user.
pub(super) async fn invitation(context: &mut Context, words: &[String]) -> Result<Option<String>, Problem> {
    match words {
        [] => read(context, "invitation", ", or press Enter to accept one that was sent to you", is_unfinished).await,
        [dash] if dash == "-" => {
            let text = read(context, "invitation", "", is_unfinished).await?;
            text.map(Some).ok_or_else(|| Problem::usage("there is no invitation on stdin".to_owned()))
        }
        words => Ok(Some(words.join(" "))),
    }
}

/// Reads a relay's address from stdin, which keeps the token out of the shell's history.
pub(in crate::cli::commands) async fn address(context: &mut Context) -> Result<Box<RelayAddress>, Problem> {
    let text = read(context, "address", " of the relay", |text| via::address(text).is_err()).await?.unwrap_or_default();
    via::address(&text).map_err(Problem::usage)
}

async fn read(
    context: &mut Context,
    what: &'static str,
    hint: &'static str,
    is_unfinished: fn(&str) -> bool,
) -> Result<Option<String>, Problem> {
    // A relay's address may follow an invitation that looks finished.
    paste::read(Expected { what, hint, is_unfinished, drains_pipe: true }, async |text| context.notice(text).await)
        .await
}

/// Whether more of an invitation may follow. That is common: a terminal holds back the last line of a paste until Enter.
fn is_unfinished(text: &str) -> bool {
    // A single word names the person whose invitation is accepted.
    let is_name = !secret::is_meant(text) && text.split_whitespace().count() <= 1;
    if is_name || matches!(via::invitation::to_team(text), Ok(Some(_))) {
        return false;
    }
    let Some(room) = secret::find(text).and_then(|found| found.room) else { return true };
    // The room is there, but the address of its relay may be cut off.
    via::invitation::relay(text, &room).is_err()
}
