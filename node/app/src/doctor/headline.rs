//! What a technical finding means for somebody who only wants to chat.

use super::finding::{Finding, Severity};

/// Returns a sentence to put above the finding, unless its title is plain enough.
pub(super) fn of(finding: &Finding) -> Option<&'static str> {
    if finding.code == "held" {
        return Some("somebody is waiting for your approval");
    }
    if finding.severity == Severity::Ok {
        return None;
    }
    Some(match finding.code {
        "nobody-found" => "no other computer with distchat was found",
        "mdns-off" => "finding other computers automatically is switched off",
        "multicast-deaf" | "multicast-off" | "multicast-in-blocked" | "multicast-out-blocked" => {
            "something on this computer may keep it from finding others automatically"
        }
        "multicast-peer-deaf" | "multicast-peer-in-blocked" | "multicast-peer-out-blocked" => {
            "something on another computer may keep it from finding this one automatically"
        }
        "multicast-lost" | "peer-deaf" | "peer-not-found" | "reflector-silent" | "reflected-public" => {
            "this computer and another one may not find each other automatically"
        }
        "multicast-crossed" => "a computer seems to be on this network twice, such as by cable and Wi-Fi",
        "multicast-elsewhere" | "default-elsewhere" => "a VPN or a similar program may be in the way",
        "lan-elsewhere" | "lan-unreachable" => "this computer cannot reach its own network",
        "tcp-in-blocked" | "udp-in-blocked" => "others may not be able to connect to this computer",
        "address-unusable" | "name-unknown" => "an address that you gave does not work",
        "peer-other" => "distchat seems to have restarted on another computer",
        "other-version" => "another computer has a version of distchat that does not work with this one",
        "run-dir" => "your profiles on this computer need a network to find each other",
        "key-absent" => "your key is missing, so others would see you as a new person",
        _ => return None,
    })
}

/// Returns a sentence to show in place of a finding that a relay makes harmless. The finding's own cause and remedy would
/// read as a warning.
pub(super) fn instead_of(finding: &Finding) -> Option<&'static str> {
    let is_alone = matches!(finding.code, "nobody-found" | "no-network");
    // These two findings are `Ok` only if a relay is connected.
    if is_alone && finding.severity == Severity::Ok {
        Some("nobody else was found nearby, as is usual at home; rooms with a relay work from here")
    } else {
        None
    }
}
