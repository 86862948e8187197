//! What releases 0.6 and 0.7 gave the scripts of [`crate::release::scripts`]. The tests there show what this build gives.

use distchat_tests::{
    Launch, Machine,
    helpers::release::{is_release, other},
};

use crate::release::scripts::{ALERT, COMMIT, alerting, emoji_of, searching_history, watching_reactions};

fn released() -> Launch {
    other(Machine::loopback().chat("ann"))
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn release_0_6_serves_its_scripts() {
    if !is_release(&released(), "0.6.0") {
        return;
    }
    assert_eq!(alerting(released()), [ALERT, COMMIT]);
    let reactions = watching_reactions(released());
    assert_eq!(emoji_of(&reactions.printed), ["👀", "✅"]);
    assert_eq!(emoji_of(&reactions.on_socket), ["👀", "✅"]);
    assert_eq!(searching_history(released()), ["disk > 90%", "v1 -> v2"]);
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn release_0_7_breaks_the_scripts_of_0_6() {
    if !is_release(&released(), "0.7.0") {
        return;
    }
    assert_eq!(alerting(released()), [""; 0]);
    let reactions = watching_reactions(released());
    assert_eq!(emoji_of(&reactions.printed), ["👀", "👀 ✅"]);
    assert_eq!(emoji_of(&reactions.on_socket), ["👀", "👀 ✅"]);
    assert_eq!(searching_history(released()), [""; 0]);
}
