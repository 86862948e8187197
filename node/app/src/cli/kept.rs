//! The options that are handed to the background program, each as `--key=value`.
//!
//! Those in the configuration file are left out: the program reads that itself, at each start.

use std::path::{Path, PathBuf};

use distchat_client::features::service::unicode;

use super::args::Args;
use super::tilde;
use distchat_client::rpc::Problem;

/// These choose the profile, apply only once, or are about this command's output.
const NOT_KEPT: [&str; 6] = ["name", "data-dir", "memory", "room", "nick", "json"];
const PATH_OPTIONS: [&str; 3] = ["config", "run-dir", "download-dir"];

/// Adds the global options of `args` to `options`, for a program with another environment and working directory.
pub(super) fn for_login(args: &Args, mut options: Vec<String>) -> Result<Vec<String>, Problem> {
    for (key, value) in args.flags_and_variables.iter().filter(|(key, _)| !NOT_KEPT.contains(&key.as_str())) {
        let value = if PATH_OPTIONS.contains(&key.as_str()) { absolute(Path::new(value))? } else { value.into() };
        options.push(format!("--{key}={}", unicode(&value)?));
    }
    Ok(options)
}

/// Like [`for_login`], for a program that inherits the environment. `--config` is passed on only if the user has named
/// a file: the default file must not replace the one that `service install` has saved.
pub(super) fn for_now(args: &Args, options: Vec<String>) -> Result<Vec<String>, Problem> {
    let names_config_file =
        args.config.is_some() || std::env::var_os("DISTCHAT_CONFIG").is_some_and(|path| !path.is_empty());
    let mut options = for_login(args, options)?;
    if !names_config_file {
        options.retain(|option| key(option) != "--config");
    }
    Ok(options)
}

/// Combines the options that `service install` has saved with those given now. A given option replaces all its saved values.
pub(super) fn merge(mut installed: Vec<String>, given: Vec<String>) -> Vec<String> {
    installed.retain(|old| given.iter().all(|new| key(new) != key(old)));
    [installed, given].concat()
}

pub(super) fn key(option: &str) -> &str {
    match option.split_once('=') {
        Some((key, _)) => key,
        None => option,
    }
}

fn absolute(path: &Path) -> Result<PathBuf, Problem> {
    let absolute = std::path::absolute(tilde::expand(path).as_deref().unwrap_or(path));
    absolute.map_err(|error| Problem::usage(format!("{} cannot be used: {error}", path.display())))
}
