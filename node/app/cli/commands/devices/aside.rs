//! Moves a used profile out of the way of `distchat link`.

use std::fs;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use tokio::task::block_in_place;

use crate::cli::commands::{context, export::sync_name};
use crate::process::diagnostics::Diagnostics;
use crate::process::exit::Failure;
use crate::process::input::LONGEST;

/// Returns the first unused name for a profile with this behind it. Blocks.
pub(super) fn free_path(profile: &Path, suffix: &str) -> PathBuf {
    let name = format!("{}-{suffix}", profile.file_name().unwrap_or_default().to_string_lossy());
    let names = std::iter::once(name.clone()).chain((2..u32::MAX).map(|n| format!("{name}-{n}")));
    names.map(|name| profile.with_file_name(name)).find(|path| !path.exists()).unwrap_or_default()
}

/// Asks a person. A script has the option instead.
pub(super) async fn is_wanted(profile: &str, diagnostics: &Diagnostics) -> Result<bool, Failure> {
    if !std::io::stdin().is_terminal() {
        return Ok(false);
    }
    diagnostics.say(&format!(
        "* the profile `{profile}` has been used. Keep it under another name, and link in its place? [y/N]"
    ));
    Ok(context::is_yes(context::stdin(LONGEST)?.next().await))
}

/// A profile under another name. When this is dropped, it gets its own back, unless a device has taken its place.
pub(super) struct Aside {
    place: PathBuf,
    kept: PathBuf,
    pub(super) has_failed: bool,
}

impl Aside {
    pub(super) fn new(place: PathBuf, diagnostics: &Diagnostics) -> Result<Self, Failure> {
        let kept = block_in_place(|| free_path(&place, "before-link"));
        let renamed = block_in_place(|| fs::rename(&place, &kept).and_then(|()| sync_name(&kept)));
        renamed.map_err(|error| Failure::unexpected(format!("{} cannot be set aside: {error}", place.display())))?;
        let name = kept.file_name().unwrap_or_default().to_string_lossy();
        diagnostics
            .say(&format!("* once this device is linked, `distchat --name {name}` opens the profile that was here"));
        for room in block_in_place(|| distchat_node::inspect::forgetting(&kept)).unwrap_or_default() {
            let remedy = format!("`distchat --name {name} forget {room}` erases them");
            diagnostics.say(&format!("* the disappearing messages of {room} stay there until it runs: {remedy}"));
        }
        Ok(Self { place, kept, has_failed: false })
    }
}

impl Drop for Aside {
    fn drop(&mut self) {
        let undo = || {
            // After an interruption, only this tells whether the key has come.
            if !self.has_failed && self.place.join("account.cbor").exists() {
                return Ok(());
            }
            if self.place.exists() {
                fs::remove_dir_all(&self.place)?;
            }
            fs::rename(&self.kept, &self.place)
        };
        if let Err(error) = block_in_place(undo) {
            tracing::warn!(%error, "the profile stays in {}", self.kept.display());
        }
    }
}
