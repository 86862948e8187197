//! What depends on the operating system.

pub mod open_files;
pub mod owner_only;
pub mod signals;

/// An operating system as a value, so that what differs between systems can be tested on any of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum System {
    /// Linux, and any other Unix but macOS.
    Linux,
    MacOs,
    Windows,
}

impl System {
    /// The system that this program was built for.
    pub const CURRENT: Self = if cfg!(windows) {
        Self::Windows
    } else if cfg!(target_os = "macos") {
        Self::MacOs
    } else {
        Self::Linux
    };
}
