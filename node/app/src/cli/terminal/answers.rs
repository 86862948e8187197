//! Asks a [`Question`] in a shell, and reads yes or no.

use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::base::stdio::input::{self, LONGEST, StdinEvent};
use distchat_client::model::policy::Stdin;
use distchat_client::model::question::{Consent, Question};
use distchat_client::rpc::Problem;

/// How long a question with a time limit waits for the first key.
const FIRST_KEY_TIMEOUT: Duration = Duration::from_secs(10);

/// Where the answers to a command's questions come from.
pub(crate) struct Answers {
    source: Stdin,
    /// A redirected stdin, from the first question on. It reads ahead, so all questions share it.
    redirected: Option<input::Stdin>,
}

impl Answers {
    /// Whoever asks for JSON is taken for a script.
    pub(crate) fn new(prints_json: bool) -> Self {
        let source = if !std::io::stdin().is_terminal() {
            Stdin::Redirected
        } else if !prints_json && crate::job::is_typed() {
            Stdin::Person
        } else {
            Stdin::Terminal
        };
        Self { source, redirected: None }
    }

    pub(crate) fn source(&self) -> Stdin {
        self.source
    }

    pub(crate) fn is_person(&self) -> bool {
        self.source == Stdin::Person
    }

    /// Returns whether the command may go on. `say` shows a notice.
    pub(crate) async fn agrees(&mut self, question: &Question, mut say: impl FnMut(&str)) -> Result<bool, Problem> {
        if !question.text.is_empty() {
            say(&question.text);
        }
        // Without a prompt, the question cannot be answered in a shell, which counts as no.
        let Some(prompt) = &question.prompt else { return Ok(false) };
        let is_person = self.is_person();
        let is_terminal = self.source != Stdin::Redirected;
        Ok(match prompt.consent {
            Consent::RequiredInTime { fallback } if is_terminal => ask_in_time(&prompt.text, fallback, say).await,
            Consent::Required | Consent::RequiredInTime { .. } => {
                say(&format!("{} [y/N]", prompt.text));
                self.read().await?
            }
            // A question would take the next of several pasted commands, or a piped message, as its answer.
            Consent::Withheld { fallback } if is_person && !has_waiting_input() => {
                ask_in_time(&prompt.text, fallback, say).await
            }
            Consent::Withheld { .. } => false,
        })
    }

    async fn read(&mut self) -> Result<bool, Problem> {
        if self.source != Stdin::Redirected {
            return Ok(read_from_terminal().await);
        }
        let lines = match &mut self.redirected {
            Some(lines) => lines,
            None => self.redirected.insert(super::stdin(LONGEST)?),
        };
        let answer = lines.next().await;
        Ok(matches!(answer, Some(StdinEvent::Line(line)) if is_yes(&line)))
    }
}

/// What was typed while a question waited.
enum Keystrokes {
    Nothing,
    /// Keys without Enter. They are discarded.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only Unix sees single keys"))]
    Unfinished,
    /// A line, which can be read.
    Line,
}

/// Returns whether the user agrees in time. `fallback` tells the user what happens otherwise.
async fn ask_in_time(prompt: &str, fallback: &str, mut say: impl FnMut(&str)) -> bool {
    if terminal::is_in_background() {
        return false;
    }
    let seconds = FIRST_KEY_TIMEOUT.as_secs();
    if terminal::SEES_KEYS {
        say(&format!("{prompt} [y/N] (after {seconds} seconds without a key, {fallback})"));
    } else {
        say(&format!("{prompt} [y/N]"));
    }
    let typed =
        tokio::task::spawn_blocking(|| terminal::typed_within(FIRST_KEY_TIMEOUT)).await.unwrap_or(Keystrokes::Nothing);
    match typed {
        Keystrokes::Nothing => {
            say(&format!("no key was pressed for {seconds} seconds, so {fallback}"));
            return false;
        }
        Keystrokes::Unfinished => say(&format!("take your time, and type the answer again: {prompt} [y/N]")),
        Keystrokes::Line => {}
    }
    read_from_terminal().await
}

/// Reads one line from the terminal, and returns whether it says yes. It does not read ahead: a message may follow.
async fn read_from_terminal() -> bool {
    let line = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()?.ok()).await;
    line.ok().flatten().is_some_and(|line| is_yes(&line))
}

/// Whether a line has been entered already.
fn has_waiting_input() -> bool {
    #[cfg(unix)]
    return input::wait_for_stdin(Some(Duration::ZERO));
    #[cfg(not(unix))]
    false
}

fn is_yes(answer: &str) -> bool {
    matches!(&*answer.trim().to_lowercase(), "y" | "yes")
}

#[cfg(unix)]
mod terminal {
    use std::io::stdin;
    use std::time::Duration;

    use rustix::process::getpgrp;
    use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcgetpgrp, tcsetattr};

    use distchat_client::base::stdio::input::wait_for_stdin;

    use super::Keystrokes;

    /// Whether [`typed_within`] can watch the keyboard, which a time limit needs.
    pub(super) const SEES_KEYS: bool = true;

    /// The system would stop a background job that reads the terminal.
    pub(super) fn is_in_background() -> bool {
        tcgetpgrp(stdin()).is_ok_and(|foreground| foreground != getpgrp())
    }

    /// Waits up to `time` for a line, and returns what was typed. Blocks.
    pub(super) fn typed_within(time: Duration) -> Keystrokes {
        if wait_for_stdin(Some(time)) {
            return Keystrokes::Line;
        }
        let had_keys = discard_unfinished_line().unwrap_or(false);
        if had_keys { Keystrokes::Unfinished } else { Keystrokes::Nothing }
    }

    /// Discards the keys typed without Enter, and returns whether there were any. The terminal counts them only with line
    /// editing off. After that, Backspace could not erase a `y` any more, so they cannot be kept.
    fn discard_unfinished_line() -> rustix::io::Result<bool> {
        let editing = tcgetattr(stdin())?;
        let mut unedited = editing.clone();
        unedited.local_modes.remove(LocalModes::ICANON);
        tcsetattr(stdin(), OptionalActions::Now, &unedited)?;
        let waiting = rustix::io::ioctl_fionread(stdin());
        tcsetattr(stdin(), OptionalActions::Flush, &editing)?;
        Ok(waiting? > 0)
    }
}

/// On Windows, a question waits for its answer without a time limit. Only a required consent is asked for there, since
/// [`crate::job`] cannot tell a person from a script.
#[cfg(not(unix))]
mod terminal {
    pub(super) const SEES_KEYS: bool = false;

    pub(super) fn is_in_background() -> bool {
        false
    }

    pub(super) fn typed_within(_time: std::time::Duration) -> super::Keystrokes {
        super::Keystrokes::Line
    }
}
