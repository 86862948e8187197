//! The limit of open files. Guests' connections and the periods of rooms that forget need many.

/// How many files the process asks to have open. Systems start it with 256 or 1,024.
const WANTED_LIMIT: u64 = 4096;

/// Raises the limit as far as the system allows. Returns how many files may be open, up to [`WANTED_LIMIT`].
#[cfg(unix)]
pub fn raise_limit() -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    // `None` means unlimited.
    let current = current.unwrap_or(WANTED_LIMIT);
    let wanted = maximum.unwrap_or(WANTED_LIMIT).min(WANTED_LIMIT);
    if current >= wanted {
        return current.min(WANTED_LIMIT);
    }
    match setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum }) {
        Ok(()) => wanted,
        Err(_) => current,
    }
}

#[cfg(not(unix))]
pub fn raise_limit() -> u64 {
    WANTED_LIMIT
}
