//! Profiles and histories: who may use them, and what survives kills, power cuts and damage.

#[cfg(unix)]
mod backup;
#[cfg(unix)]
mod damage;
mod export;
#[cfg(target_os = "linux")]
mod failing_disk;
#[cfg(unix)]
mod kills;
#[cfg(unix)]
mod paths;
#[cfg(target_os = "linux")]
mod power_loss;
#[cfg(unix)]
mod profiles;
#[cfg(unix)]
mod replaced;
mod room_limit;
#[cfg(target_os = "linux")]
mod state;
mod verifying;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": backup, damage, kills, paths, profiles, replaced);

#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs /proc or LD_PRELOAD of Linux": failing_disk, power_loss, state);
