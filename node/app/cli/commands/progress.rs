//! Shows the progress of long work on stderr, if that is a terminal.

use std::fmt::Write;
use std::io::IsTerminal;
use std::time::Duration;

use indicatif::{HumanCount, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::process::escape;

/// A progress bar that disappears when it is dropped. It is hidden if stderr is not a terminal.
#[derive(Debug)]
pub(super) struct Progress(ProgressBar);

impl Progress {
    /// Creates a bar for `of` messages. The number may turn out to be wrong.
    pub(super) fn new(what: &str, of: u64) -> Self {
        let bar = if std::io::stderr().is_terminal() {
            ProgressBar::with_draw_target(Some(of), ProgressDrawTarget::stderr())
        } else {
            ProgressBar::hidden()
        };
        // By itself, the rate has four decimals.
        let rate = |state: &ProgressState, text: &mut dyn Write| {
            let _ = write!(text, "{}", HumanCount(state.per_sec() as u64));
        };
        if let Ok(style) = ProgressStyle::with_template("{msg} {bar:30} {human_pos} of {human_len} messages, {rate}/s")
        {
            bar.set_style(style.with_key("rate", rate));
        }
        // This may be the name of a file, which somebody else may have chosen.
        bar.set_message(escape::visible(what).into_owned());
        bar.enable_steady_tick(Duration::from_millis(200));
        Self(bar)
    }

    pub(super) fn set(&self, done: u64, of: u64) {
        self.0.set_length(of);
        self.0.set_position(done);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_does_nothing_to_the_terminal() {
        let progress = Progress::new("a\u{1b}[2J\u{202e}b.bundle", 1);
        assert_eq!(progress.0.message(), "a␛[2J\\u{202e}b.bundle");
    }
}
