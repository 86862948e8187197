//! The lab's outcomes come from the CRDT, so a bug in it changes them.
#![allow(clippy::unwrap_used, reason = "a test reports by panicking")]

use distchat_crdt::plant::Bug;
use distchat_lab::{
    lessons::LESSONS,
    play::{checker::Agreement, play},
    script::Design,
};

#[test]
fn planted_bugs_change_the_results_of_lessons() {
    let verdict_with = |bug, id| {
        let lesson = LESSONS.iter().find(|lesson| lesson.id == id).unwrap();
        let verdict = || play(&lesson.script(Design::Crdt).unwrap()).unwrap().verdict();
        Bug::plant(None);
        assert_eq!(verdict(), lesson.expected(Design::Crdt));
        Bug::plant(Some(bug));
        verdict()
    };
    assert_eq!(verdict_with(Bug::OrderIgnoresId, "concurrent-posts").agreement, Agreement::Diverged);
    assert!(verdict_with(Bug::AcknowledgesUnsynced, "power-cut").violations > 0);
}
