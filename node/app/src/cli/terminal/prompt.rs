//! Reads the answer to a question at a terminal.
//!
//! A script can look exactly like a person: it may run in a terminal, as a job of its own. So a question that scripts do
//! not expect is a [`Prompt`], which gives up unless somebody presses a key.

use std::time::Duration;

/// How long a prompt waits for the first key.
const PATIENCE: Duration = Duration::from_secs(10);

/// A question for yes or no that the command can do without.
#[derive(Clone, Copy)]
pub(crate) struct Prompt<'a> {
    pub(crate) question: &'a str,
    /// What happens without an answer, such as "nothing is changed".
    pub(crate) fallback: &'a str,
}

impl Prompt<'_> {
    /// Returns whether the user agrees, or `None` if nobody answers. `say` shows a notice.
    pub(crate) async fn ask<E>(self, mut say: impl AsyncFnMut(String) -> Result<(), E>) -> Result<Option<bool>, E> {
        let Self { question, fallback } = self;
        if terminal::is_in_background() {
            return Ok(None);
        }
        let seconds = PATIENCE.as_secs();
        let limit = format!(" (after {seconds} seconds without a key, {fallback})");
        let limit = if terminal::SEES_KEYS { &limit } else { "" };
        say(format!("{question} [y/N]{limit}")).await?;
        let has_key = tokio::task::spawn_blocking(|| terminal::has_key_within(PATIENCE)).await.unwrap_or(false);
        if !has_key {
            say(format!("no key was pressed for {seconds} seconds, so {fallback}")).await?;
            return Ok(None);
        }
        Ok(Some(read_answer().await))
    }
}

/// Reads one line from the terminal, and returns whether it says yes. It does not read ahead: a message may follow.
pub(crate) async fn read_answer() -> bool {
    let line = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()?.ok()).await;
    line.ok().flatten().is_some_and(|line| is_yes(&line))
}

/// Whether a line has been entered already.
pub(crate) fn has_waiting_input() -> bool {
    #[cfg(unix)]
    return distchat_client::stdio::input::wait_for_stdin(Some(Duration::ZERO));
    #[cfg(not(unix))]
    false
}

pub(crate) fn is_yes(answer: &str) -> bool {
    matches!(&*answer.trim().to_lowercase(), "y" | "yes")
}

#[cfg(unix)]
mod terminal {
    use std::io::stdin;
    use std::time::Duration;

    use rustix::process::getpgrp;
    use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcgetpgrp, tcsetattr};

    use distchat_client::stdio::input::wait_for_stdin;

    pub(super) const SEES_KEYS: bool = true;

    /// The system would stop a background job that reads the terminal.
    pub(super) fn is_in_background() -> bool {
        tcgetpgrp(stdin()).is_ok_and(|foreground| foreground != getpgrp())
    }

    /// Blocks.
    pub(super) fn has_key_within(time: Duration) -> bool {
        wait_for_stdin(Some(time)) || has_unfinished_line().unwrap_or(false)
    }

    /// The terminal keeps a line to itself until Enter, unless its line editing is off.
    fn has_unfinished_line() -> rustix::io::Result<bool> {
        let editing = tcgetattr(stdin())?;
        let mut unedited = editing.clone();
        unedited.local_modes.remove(LocalModes::ICANON);
        tcsetattr(stdin(), OptionalActions::Now, &unedited)?;
        let waiting = rustix::io::ioctl_fionread(stdin());
        tcsetattr(stdin(), OptionalActions::Now, &editing)?;
        Ok(waiting? > 0)
    }
}

/// On Windows, a prompt waits for its answer. Only the commands of teams have one there: see [`super::job`].
#[cfg(not(unix))]
mod terminal {
    pub(super) const SEES_KEYS: bool = false;

    pub(super) fn is_in_background() -> bool {
        false
    }

    pub(super) fn has_key_within(_time: std::time::Duration) -> bool {
        true
    }
}
