//! A program's version, in the order of releases.

use std::process::Command;

use serde::{Deserialize, Serialize};

/// The default stands for an unknown version, and is older than any other.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Version(Vec<u32>);

impl Version {
    pub(super) fn own() -> Self {
        Self::parse(env!("CARGO_PKG_VERSION"))
    }

    /// Ignores a suffix such as `-rc.1`.
    pub(super) fn parse(text: &str) -> Self {
        Self(text.trim().split(['.', '-']).map_while(|number| number.parse().ok()).collect())
    }

    /// Asks a program for its version. Blocks.
    pub(super) fn of(program: &str) -> Self {
        let Ok(output) = Command::new(program).arg("--version").output() else { return Self::default() };
        let line = String::from_utf8_lossy(&output.stdout);
        line.strip_prefix("distchat ").map(Self::parse).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_ordered_by_their_numbers() {
        let versions = ["unknown", "0.6.0", "0.6.1\r\n", "0.9.0", "0.10.0-rc.1", "1.0.0"].map(Version::parse);
        assert!(versions.is_sorted_by(|older, newer| older < newer), "{versions:?}");
        assert_eq!(versions[0], Version::default());
    }
}
