//! What a command reads from the person at the terminal.

pub(super) mod answers;
pub(super) mod paste;

use distchat_client::base::stdio::input::Stdin;
use distchat_client::rpc::Problem;

/// Starts reading stdin. The reading ends at the first line of more than `limit` bytes.
pub(super) fn stdin(limit: usize) -> Result<Stdin, Problem> {
    Stdin::start(limit).map_err(|error| Problem::unexpected(format!("stdin cannot be read: {error}")))
}
