//! Files that only their owner can read.

use std::fs::OpenOptions;

/// Returns the options to create such a file. On Windows, the profile's directory protects it.
pub(crate) fn file() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.create(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}
