//! Warnings about peers that speak another protocol version.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use distchat_crdt::sync::SYNC_PROTOCOL;
use libp2p::StreamProtocol;

/// How long the same program on the same computer is not reported again.
const WARNING_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// How many programs are remembered.
const MAX_PROGRAMS: usize = 64;
/// How many characters of a program's name are shown.
const MAX_SHOWN_CHARS: usize = 48;

/// The programs that users have been told of, and when.
#[derive(Debug, Default)]
pub(super) struct VersionWarnings(BTreeMap<String, Instant>);

impl VersionWarnings {
    /// Returns a warning about a peer that does not speak this protocol, if it is another version of this program that was
    /// not reported recently. Other programs are ignored.
    pub(super) fn warning(
        &mut self,
        now: Instant,
        place: &str,
        agent: &str,
        protocols: &[StreamProtocol],
    ) -> Option<String> {
        let sync_protocol = protocols.iter().map(AsRef::<str>::as_ref).find(|name| is_sync(name));
        let is_this_program = sync_protocol.is_some() || agent.starts_with("distchat/");
        if !is_this_program {
            return None;
        }
        let protocol = shortened(sync_protocol.unwrap_or("no known protocol"));
        let program = format!("the computer at {place} runs \"{}\" ({protocol})", shortened(agent));
        self.0.retain(|_, at| now.saturating_duration_since(*at) < WARNING_INTERVAL);
        if self.0.contains_key(&program) || self.0.len() >= MAX_PROGRAMS {
            return None;
        }
        self.0.insert(program.clone(), now);
        let is_newer = sync_protocol.and_then(version) > version(SYNC_PROTOCOL);
        let advice = if is_newer {
            "a newer release than this one: upgrade distchat here"
        } else {
            "an older release than this one: ask its user to upgrade distchat"
        };
        Some(format!("{program}, {advice}. Messages between the two wait until then"))
    }
}

/// Returns the number at the end of a protocol's name.
fn version(protocol: &str) -> Option<u32> {
    protocol.rsplit('/').next()?.parse().ok()
}

fn shortened(name: &str) -> String {
    name.chars().take(MAX_SHOWN_CHARS).collect()
}

/// Whether this is the sync protocol, in any version.
pub(super) fn is_sync(protocol: &str) -> bool {
    protocol.starts_with("/distchat/sync/")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn protocols(names: &[&'static str]) -> Vec<StreamProtocol> {
        names.iter().map(|name| StreamProtocol::new(name)).collect()
    }

    #[test]
    fn another_version_is_named_once_an_hour() {
        let mut foreign = VersionWarnings::default();
        let now = Instant::now();
        let newer = protocols(&["/ipfs/id/1.0.0", "/distchat/sync/4"]);
        let warning = foreign.warning(now, "10.0.0.7", "distchat/9.9.9", &newer).unwrap();
        assert!(
            warning.contains("10.0.0.7")
                && warning.contains("distchat/9.9.9")
                && warning.contains("upgrade distchat here"),
            "{warning}"
        );
        assert_eq!(foreign.warning(now, "10.0.0.7", "distchat/9.9.9", &newer), None);
        let older = foreign.warning(now, "10.0.0.8", "distchat/0.8.0", &protocols(&["/distchat/sync/2"])).unwrap();
        assert!(older.contains("10.0.0.8") && older.contains("ask its user to upgrade"), "{older}");
        assert!(foreign.warning(now + WARNING_INTERVAL, "10.0.0.7", "distchat/9.9.9", &newer).is_some());
    }

    #[test]
    fn other_programs_are_ignored_and_version_warnings_are_bounded() {
        let mut foreign = VersionWarnings::default();
        let now = Instant::now();
        assert_eq!(foreign.warning(now, "10.0.0.7", "kubo/0.30", &protocols(&["/ipfs/kad/1.0.0"])), None);
        let warned = (0..1000).filter(|n| foreign.warning(now, "x", &format!("distchat/{n}"), &[]).is_some()).count();
        assert_eq!(warned, MAX_PROGRAMS);
        let long =
            VersionWarnings::default().warning(now, "x", &format!("distchat/{}", "9".repeat(10_000)), &[]).unwrap();
        assert!(long.len() < 400);
    }
}
