//! Shows the progress of long work on stderr, if that is a terminal.

use std::fmt::Write;
use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::base::escape;
use distchat_client::features::files::report::pace;
use indicatif::{HumanCount, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

/// A progress bar that disappears when it is dropped. It is hidden if stderr is not a terminal.
#[derive(Debug)]
pub(super) struct ProgressDisplay(ProgressBar);

impl ProgressDisplay {
    /// Creates a bar for `total` messages. The number may turn out to be wrong.
    pub(super) fn new(what: &str, total: u64) -> Self {
        Self::styled(what, total, "{msg} {bar:30} {human_pos} of {human_len}, {rate}/s")
    }

    /// Creates a bar for a file, whose size may be unknown.
    pub(super) fn bytes(what: &str, total: Option<u64>) -> Self {
        let template =
            if total.is_some() { "{msg} {wide_bar} {percent:>3} % {pace:24}" } else { "{msg} {decimal_bytes}" };
        Self::styled(what, total.unwrap_or(u64::MAX), template)
    }

    /// Creates a line for work that cannot be measured.
    pub(super) fn busy(what: &str) -> Self {
        Self::styled(what, 0, "{msg} {spinner} {elapsed}")
    }

    fn styled(what: &str, total: u64, template: &str) -> Self {
        let bar = if std::io::stderr().is_terminal() {
            ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::stderr())
        } else {
            ProgressBar::hidden()
        };
        // The library's own rate would have four decimals.
        let rate = |state: &ProgressState, text: &mut dyn Write| {
            let _ = write!(text, "{}", HumanCount(state.per_sec() as u64));
        };
        let pace = |state: &ProgressState, text: &mut dyn Write| {
            let remaining = state.len().unwrap_or(0).saturating_sub(state.pos());
            let _ = text.write_str(&pace(remaining, state.per_sec() as u64));
        };
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style.with_key("rate", rate).with_key("pace", pace));
        }
        // This may be the name of a file, which somebody else may have chosen.
        bar.set_message(escape::visible(what).into_owned());
        bar.enable_steady_tick(REDRAW_INTERVAL);
        Self(bar)
    }

    /// Sets the bar's position. The first step does not count towards the rate: resumed work jumps to where it had stopped.
    pub(super) fn advance_to(&self, done: u64) {
        let is_first = self.0.position() == 0;
        self.0.set_position(done);
        if is_first {
            self.0.reset_eta();
        }
    }

    pub(super) fn set_label(&self, what: &str) {
        self.0.set_message(escape::visible(what).into_owned());
    }

    pub(super) fn set(&self, done: u64, total: u64) {
        self.0.set_length(total);
        self.0.set_position(done);
    }
}

impl Drop for ProgressDisplay {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_bar_escapes_file_names() {
        let progress = ProgressDisplay::new("a\u{1b}[2J\u{202e}b.bundle", 1);
        assert_eq!(progress.0.message(), "a␛[2J\\u{202e}b.bundle");
    }
}
