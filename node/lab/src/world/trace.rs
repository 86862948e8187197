//! The story of a run, line by line, for people.

use std::time::Duration;

/// Writes down what happens, if somebody wants to read it.
pub struct Trace(Option<TraceReader>);

type TraceReader = Box<dyn FnMut(&str)>;

impl Trace {
    /// Creates a trace that nobody reads.
    pub fn silent() -> Self {
        Self(None)
    }

    /// Creates a trace that passes each line to `tell`.
    pub fn to(tell: impl FnMut(&str) + 'static) -> Self {
        Self(Some(Box::new(tell)))
    }

    /// Adds a line. `what` is only called if somebody reads the trace.
    pub fn tell(&mut self, now: Duration, what: impl FnOnce() -> String) {
        if let Some(tell) = &mut self.0 {
            tell(&format!("{:9.3}  {}", now.as_secs_f64(), what()));
        }
    }
}
