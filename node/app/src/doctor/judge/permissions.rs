//! The permissions of macOS. A command cannot test them, so they are always named, and do not change the exit code.

use distchat_client::base::system::System;

use super::remedies::MAC_LOCAL_NETWORK;
use crate::doctor::finding::Finding;

pub(in crate::doctor) fn untested(system: System) -> Vec<Finding> {
    if system != System::MacOs {
        return Vec::new();
    }
    let network = Finding::ok("local-network-permission", "not tested: whether the app may use the local network")
        .cause("these tests run with your terminal's permission, so they can pass while macOS blocks the app")
        .fix(format!("if the app finds nobody, open {MAC_LOCAL_NETWORK}"));
    let notifications = Finding::ok("notification-permission", "not tested: whether notifications are allowed")
        .cause("macOS shows them under the name Script Editor, and reports no error if it hides them")
        .fix(
            "if none appear, open System Settings > Notifications: allow Script Editor, and your browser for the page",
        );
    vec![network, notifications]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::finding::worst;

    #[test]
    fn only_macos_is_advised_on_permissions() {
        let findings = untested(System::MacOs);
        assert!(findings[0].fix.contains("Local Network: allow DistributedChat"));
        assert!(findings[1].fix.contains("Notifications: allow Script Editor"));
        assert_eq!(worst(&findings).code(), None);
        assert!(untested(System::Linux).is_empty());
        assert!(untested(System::Windows).is_empty());
    }
}
