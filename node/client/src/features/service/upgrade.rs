//! Several copies of the program on one computer: the newest one that was opened runs, and starts at login.
//!
//! Only [`Service::install`] chooses an older copy. Whatever is not async here blocks.

use distchat_node::Builder;

use super::folder::{Launch, RunOutcome};
use super::version::Version;
use super::{Holder, ServedPage, Service, login, program, warn_unless_undone};
use crate::rpc::{Problem, running_version};

/// The result of [`start_newest`].
pub struct Started {
    pub page: ServedPage,
    /// What was done about another copy of the program.
    pub notice: Option<String>,
    /// What could not be done.
    pub warning: Option<String>,
}

/// Returns the page. If nothing serves it, starts the newest known program. That also replaces an older background program.
pub fn start_newest(service: &Service) -> Result<Started, Problem> {
    let _turn = service.folder.turn()?;
    let Some(newer) = newer_program(service) else { return take_over(service) };
    let notice = format!("the newer program {} is used instead of this one", newer.program);
    let own = Launch { options: service.own.options.clone(), ..newer };
    match take_over(&Service { own, ..service.clone() }) {
        Ok(started) => Ok(Started { notice: Some(notice), ..started }),
        Err(Problem { message, code }) => Err(Problem { message: format!("{message} ({notice})"), code }),
    }
}

/// Returns a warning if an older release keeps the profile online. Only the user may end a chat or daemon.
pub async fn older_holder(config: &Builder) -> Option<String> {
    let (version, process) = running_version(config).await?;
    holder_warning(&version, process)
}

fn holder_warning(version: &str, process: u32) -> Option<String> {
    if Version::parse(version) >= Version::own() {
        return None;
    }
    let holder = Holder { process: Some(process) };
    let remedy = holder.remedy();
    Some(format!("the older version {version} still runs as {holder}: {remedy}, and open DistributedChat again"))
}

/// Returns the program that starts at login or ran last, if it is newer than this one.
fn newer_program(service: &Service) -> Option<Launch> {
    // Damaged options are reported by the start.
    let installed = service.folder.installed().unwrap_or_default();
    let last_run = match service.folder.outcome() {
        Some(RunOutcome::Serving(launch)) => Some(launch),
        _ => None,
    };
    let known = installed.into_iter().chain(last_run);
    let others = known.filter(|launch| launch.program != service.own.program && !launch.is_missing());
    let newest = others.map(Launch::refreshed).max_by_key(Launch::recency);
    newest.filter(|launch| launch.is_newer_than(&service.own))
}

/// Puts the service's own program in the place of older ones. If it does not come up, they are put back.
fn take_over(service: &Service) -> Result<Started, Problem> {
    // If nothing runs, this starts the own program. Otherwise it waits for the running one, which may still be starting.
    let page = service.await_page(|| service.spawn(&service.own.options))?;
    let (replaced_entry, warning) = match update_entry(service) {
        Ok(replaced) => (replaced, None),
        Err(problem) => (None, Some(format!("this program could not be set to start at login: {problem}"))),
    };
    let Some(older) = service.folder.serving().filter(|running| service.own.is_newer_than(running)) else {
        return Ok(Started { page, notice: None, warning });
    };
    // The new program keeps the older one's options. If those are the installed ones, the system starts it.
    let has_installed_options = replaced_entry.as_ref().is_some_and(|installed| installed.options == older.options);
    let start =
        || if has_installed_options { service.start_entry(&service.own) } else { service.spawn(&older.options) };
    match restart(service, start) {
        Ok(page) => {
            let notice =
                format!("this program now runs instead of the older one that was started from {}", older.program);
            Ok(Started { page, notice: Some(notice), warning })
        }
        Err(Problem { message, code }) => {
            let state = match put_back(service, replaced_entry.as_ref(), older) {
                Ok(()) => "it runs again".to_owned(),
                Err(failure) => format!("it does not start again either, so you may be offline: {}", failure.message),
            };
            Err(Problem { message: format!("the older program could not be replaced: {message}; {state}"), code })
        }
    }
}

fn restart(service: &Service, start: impl Fn() -> Result<(), Problem>) -> Result<ServedPage, Problem> {
    service.end()?;
    service.await_page(start)
}

/// Restarts the older program. Its login entry is restored only if that works: the newer program may have upgraded the profile.
fn put_back(service: &Service, replaced_entry: Option<&Launch>, older: Launch) -> Result<(), Problem> {
    let previous = Service { own: older, ..service.clone() };
    restart(&previous, || previous.spawn(&previous.own.options))?;
    if let Some(launch) = replaced_entry {
        warn_unless_undone(service.write_registration(launch));
    }
    Ok(())
}

/// Points the login entry at the service's own program, if it names an older or missing one. Returns what was replaced.
fn update_entry(service: &Service) -> Result<Option<Launch>, Problem> {
    let is_superseded = |installed: &Launch| installed.is_missing() || service.own.is_newer_than(installed);
    let Some(old) = service.folder.installed()?.filter(is_superseded) else { return Ok(None) };
    let launch = Launch { options: old.options.clone(), ..service.own.clone() };
    let entry = service.entry(&launch);
    // What the user has switched off in the system stays off.
    if login::find(&entry)?.is_none() || login::check_enabled(&entry).is_err() {
        return Ok(None);
    }
    program::check_permanent(&launch.program)?;
    login::add(&entry)?;
    service.folder.install(&launch)?;
    Ok(Some(old))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn launch(mut stored: Value, modified: u64) -> Launch {
        stored["program"] = json!("distchat");
        stored["options"] = json!([]);
        stored["modified"] = json!({"secs_since_epoch": modified, "nanos_since_epoch": 0});
        serde_json::from_value(stored).unwrap()
    }

    #[test]
    fn version_decides_before_the_time_of_the_file() {
        let launches = [
            launch(json!({}), 9),
            launch(json!({"version": [0, 7, 0]}), 5),
            launch(json!({"version": [0, 7, 0]}), 6),
            launch(json!({"version": [0, 10, 0]}), 1),
        ];
        for (place, one) in launches.iter().enumerate() {
            for (other_place, other) in launches.iter().enumerate() {
                assert_eq!(one.is_newer_than(other), place > other_place, "{one:?} {other:?}");
            }
        }
    }

    #[test]
    fn only_an_older_holder_is_reported() {
        let warning = holder_warning("0.6.0", 4711).unwrap();
        assert!(warning.contains("0.6.0") && warning.contains("process 4711"), "{warning}");
        assert_eq!(holder_warning(env!("CARGO_PKG_VERSION"), 4711), None);
        assert_eq!(holder_warning("99.0.0", 4711), None);
    }
}
