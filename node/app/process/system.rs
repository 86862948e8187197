//! The operating system as a value, so that what differs between systems can be tested on any of them.

/// An operating system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum System {
    /// Linux, and any other Unix but macOS.
    Linux,
    MacOs,
    Windows,
}

impl System {
    /// The system that this program was built for.
    pub(crate) const CURRENT: Self = if cfg!(windows) {
        Self::Windows
    } else if cfg!(target_os = "macos") {
        Self::MacOs
    } else {
        Self::Linux
    };
}
