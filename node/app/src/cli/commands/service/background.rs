//! `distchat service run` and `login`: this process becomes `distchat web`, with the options that `service install` has
//! saved. Everything here blocks.

use std::ffi::OsString;

use distchat_client::features::service::Service;

use super::{Addresses, ServiceAction, Verb, report};
use crate::cli::args::{Args, EarlyExit};
use crate::cli::{self, kept, settings, tilde};
use distchat_client::rpc::Problem;

/// Runs `service run` or `service login`. Returns `None` for any other command.
pub(in crate::cli) fn run(args: &Args) -> Option<Result<(), Problem>> {
    let Some(Verb::Service(command)) = &args.verb else { return None };
    let is_background = true;
    let service = || Service::new(&cli::builder(args), Vec::new(), is_background);
    match command.action.as_ref()? {
        ServiceAction::Run(addresses) => Some(service().and_then(|service| run_now(&service, args, addresses))),
        ServiceAction::Login => Some(service().and_then(|service| log_in(&service, args))),
        _ => None,
    }
}

fn run_now(service: &Service, args: &Args, addresses: &Addresses) -> Result<(), Problem> {
    service.run(|| {
        let options = kept::for_now(args, addresses.options()?)?;
        serve(service, options)
    })
}

fn log_in(service: &Service, args: &Args) -> Result<(), Problem> {
    let is_installed = service.installed_options()?.is_some();
    // If the profile was moved, or its disk is not mounted, a start would silently make a new person. That is right only
    // if the user has just asked for the start.
    let may_start = is_installed && (service.profile().exists() || service.is_awaited());
    if !may_start {
        let remedy = format!("bring it back, or run {}", report::command("service remove", args));
        return Err(Problem::unexpected(format!("the folder of the profile that starts at login is gone: {remedy}")));
    }
    // On Windows this process may have a console, which closes only when it ends. So it starts another process.
    if cfg!(windows) { service.start().map(drop) } else { service.run(|| serve(service, Vec::new())) }
}

fn serve(service: &Service, given: Vec<String>) -> Result<(), Problem> {
    let installed = service.installed_options()?;
    let options = kept::merge(installed.unwrap_or_default(), given);
    let line = service.arguments(&["distchat", "web", "--no-open", "--memory=false", "--json=false"], &options);
    let loaded = settings::load(line.into_iter().map(OsString::from), &|name| std::env::var_os(name), settings::read);
    let mut args = loaded.map_err(|(EarlyExit::Asked(why) | EarlyExit::Wrong(why))| Problem::usage(why))?.args;
    // The returned notice is ignored: it only concerns a data directory with `~`, and this one is absolute.
    tilde::expand_all(&mut args);
    if let Some(Verb::Web(web)) = &mut args.verb {
        web.is_background = true;
    }
    cli::execute(args)
}
