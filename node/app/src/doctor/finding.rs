//! What the doctor says: findings, and the exit code that sums them up.

use std::fmt;

use distchat_node::Code;
use serde::Serialize;

/// How bad a finding is. The worst one determines the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Severity {
    /// It is as it should be, or does not matter.
    Ok,
    /// It works, though not as well as it could, or this could not be determined.
    Warning,
    /// An error: nodes cannot connect, or the program cannot start. `--json` calls it `apart`.
    #[serde(rename = "apart")]
    Error,
}

impl Severity {
    /// Returns the code with which `doctor` fails, if this is its worst finding.
    pub(crate) fn code(self) -> Option<Code> {
        match self {
            Self::Ok => None,
            Self::Warning => Some(Code::DoctorWarnings),
            Self::Error => Some(Code::DoctorErrors),
        }
    }
}

/// Which way packets go, as seen from this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Direction {
    /// From others to here.
    In,
    /// From here to others.
    Out,
}

impl fmt::Display for Direction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::In => "in",
            Self::Out => "out",
        })
    }
}

/// One thing that the doctor has found. Its texts may contain what other hosts sent, and are escaped when they are
/// shown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "event", rename = "finding")]
pub(crate) struct Finding {
    pub(crate) severity: Severity,
    /// A short name for programs.
    pub(crate) code: &'static str,
    /// The finding in one line.
    pub(crate) title: String,
    /// The cause. Empty where nothing is wrong.
    pub(crate) cause: String,
    /// What to do. Empty where there is nothing to do.
    pub(crate) fix: String,
    /// The interface of this machine that is concerned.
    pub(crate) interface: Option<String>,
    /// The direction that is concerned.
    pub(crate) direction: Option<Direction>,
    /// The address of the other node that is concerned.
    pub(crate) peer: Option<String>,
}

impl Finding {
    fn new(severity: Severity, code: &'static str, title: String) -> Self {
        Self {
            severity,
            code,
            title,
            cause: String::new(),
            fix: String::new(),
            interface: None,
            direction: None,
            peer: None,
        }
    }

    pub(super) fn ok(code: &'static str, title: impl Into<String>) -> Self {
        Self::new(Severity::Ok, code, title.into())
    }

    pub(super) fn warning(code: &'static str, title: impl Into<String>) -> Self {
        Self::new(Severity::Warning, code, title.into())
    }

    pub(super) fn error(code: &'static str, title: impl Into<String>) -> Self {
        Self::new(Severity::Error, code, title.into())
    }

    pub(super) fn cause(mut self, cause: impl Into<String>) -> Self {
        self.cause = cause.into();
        self
    }

    pub(super) fn fix(mut self, fix: impl Into<String>) -> Self {
        self.fix = fix.into();
        self
    }

    pub(super) fn on_interface(mut self, interface: &str) -> Self {
        self.interface = Some(interface.to_owned());
        self
    }

    pub(super) fn in_direction(mut self, direction: Direction) -> Self {
        self.direction = Some(direction);
        self
    }

    pub(super) fn with_peer(mut self, peer: impl fmt::Display) -> Self {
        self.peer = Some(peer.to_string());
        self
    }
}

/// Returns the worst severity.
pub(crate) fn worst(findings: &[Finding]) -> Severity {
    findings.iter().map(|finding| finding.severity).max().unwrap_or(Severity::Ok)
}
