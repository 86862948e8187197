//! Formats reports as lines or as JSON, and writes them to stdout and stderr.

use crate::base::clock::Clock;
use crate::base::destination::Destination;
use crate::base::hints::Hints;
use crate::base::stdio::diagnostics::Diagnostics;
use crate::base::stdio::output::SessionOutput;
use crate::features::team::rooms::TeamRooms;
use crate::model::policy::ResultReader;
use crate::model::report::{OutputLine, Report};
use crate::output::json;
use crate::output::text::TextView;

/// How reports are formatted.
pub enum OutputFormat {
    Json { all_events: bool },
    Text(Box<TextView>),
}

impl OutputFormat {
    /// Returns the format for people, in their time zone.
    pub fn text(is_chat: bool) -> Self {
        let mut view = TextView::new(Clock::local());
        view.destination = Destination::of_stdout();
        let hints = if is_chat { Hints::Slash } else { Hints::Shell };
        Self::Text(Box::new(view.with_hints(hints)))
    }
}

/// The program's output.
pub struct Printer {
    pub stdout: SessionOutput,
    format: OutputFormat,
    diagnostics: Diagnostics,
}

impl Printer {
    /// Writes data to `stdout`, and notices to `diagnostics`.
    pub fn to(stdout: SessionOutput, format: OutputFormat, diagnostics: Diagnostics) -> Self {
        Self { stdout, format, diagnostics }
    }

    /// See [`TextView::set_teams`].
    pub fn set_teams(&mut self, teams: TeamRooms) {
        if let OutputFormat::Text(view) = &mut self.format {
            view.set_teams(teams);
        }
    }

    /// Names private rooms as [`Printer::say`] does, in a text that is printed elsewhere.
    pub fn with_titles(&self, text: &str) -> String {
        match &self.format {
            OutputFormat::Text(view) => view.with_titles(text),
            OutputFormat::Json { .. } => text.to_owned(),
        }
    }

    /// Tells the user something.
    pub fn say(&mut self, report: &Report) {
        let lines = match &mut self.format {
            OutputFormat::Json { all_events: false } => json::render(report),
            OutputFormat::Json { all_events: true } => json::optional(report).unwrap_or_else(|| json::render(report)),
            OutputFormat::Text(view) => view.render(report),
        };
        self.push(lines);
    }

    fn push(&mut self, lines: Vec<OutputLine>) {
        let last_data = lines.iter().rposition(|line| matches!(line, OutputLine::Data(_)));
        for (position, line) in lines.into_iter().enumerate() {
            // Each stream has its own thread, so a heading or divider on stderr could appear beside the wrong data.
            let precedes_data = last_data.is_some_and(|last| position < last);
            let goes_with_data = precedes_data && self.stdout.is_also_stderr();
            match line {
                OutputLine::Data(text) => self.stdout.push(&text),
                OutputLine::Notice(text) if goes_with_data => self.stdout.push(&text),
                OutputLine::Notice(text) => self.diagnostics.say(&text),
            }
        }
    }

    /// Whether [`Printer::tick`] has to be called about once a second.
    pub fn needs_tick(&self) -> bool {
        matches!(&self.format, OutputFormat::Text(view) if view.needs_tick())
    }

    /// Shows what has become due.
    pub fn tick(&mut self, now_millis: u64) {
        if let OutputFormat::Text(view) = &mut self.format {
            let lines = view.tick(now_millis);
            self.push(lines);
        }
    }

    pub fn reader(&self) -> ResultReader {
        match &self.format {
            OutputFormat::Text(_) => ResultReader::People,
            OutputFormat::Json { .. } => ResultReader::Program,
        }
    }

    /// Whether a person reads the output, who is told more than a program.
    pub fn is_text(&self) -> bool {
        matches!(self.format, OutputFormat::Text(_))
    }
}
