//! Paths that begin with `~`. No shell expands those in the configuration file, or in `--data-dir=~/chat`.

use distchat_node::Builder;

use super::args::Args;
pub(super) use distchat_client::features::files::paths::in_home as expand;

/// Expands the directories in the options. Blocks.
///
/// Release 0.4 made a folder named `~` instead. If the profile is there, it is used there, and a notice is returned.
pub(super) fn expand_all(args: &mut Args) -> Option<String> {
    args.run_dir = args.run_dir.take().map(|path| expand(&path).unwrap_or(path));
    args.download_dir = args.download_dir.take().map(|path| expand(&path).unwrap_or(path));
    // A data directory without `~` needs neither a change nor a notice.
    let expanded = expand(args.data_dir.as_deref()?)?;
    let mut as_written = Builder::default().profile(&args.name);
    as_written.data_dir.clone_from(&args.data_dir);
    let unexpanded = as_written.directory().ok().flatten();
    let Some(old) = unexpanded.filter(|profile| profile.is_dir()) else {
        args.data_dir = Some(expanded);
        return None;
    };
    let new = expand(&old).unwrap_or(expanded);
    let old = std::path::absolute(&old).unwrap_or(old);
    Some(format!(
        "the profile is in {}, a folder named `~`; move it to {} to use it from anywhere",
        old.display(),
        new.display()
    ))
}
