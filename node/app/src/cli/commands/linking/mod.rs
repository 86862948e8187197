//! A new device's side of linking, for `distchat link` and for the page.

pub(super) mod copying;
pub(super) mod from_page;
mod staging;

use std::path::{Path, PathBuf};

use crate::cli::args::MAX_PROFILE_NAME;

/// Returns the first unused path among `PROFILE-SUFFIX`, `PROFILE-SUFFIX-2` and so on. Blocks.
pub(super) fn free_path(profile: &Path, suffix: &str) -> PathBuf {
    let name = profile.file_name().unwrap_or_default().to_string_lossy();
    let endings = std::iter::once(format!("-{suffix}")).chain((2..u32::MAX).map(|n| format!("-{suffix}-{n}")));
    // A long name is cut, so that `--name` accepts the result.
    let names = endings.map(|ending| {
        let kept_length = MAX_PROFILE_NAME - ending.len();
        format!("{name:.kept_length$}{ending}")
    });
    names.map(|name| profile.with_file_name(name)).find(|path| !path.exists()).unwrap_or_default()
}
