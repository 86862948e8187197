//! Missing days beside release 0.6, whose relay does not say how long it keeps mail, and whose members tell no gaps.

use distchat_tests::{
    Machine,
    helpers::{
        relay::remote,
        release::{is_release, other},
        team::GENERAL,
        wait::wait_line,
    },
};

use crate::relay::missing_days::{Calendar, MENTION, assert_gap, team_after_45_days, wait_no_gap};

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn upgraded_profile_has_a_gap_until_it_meets_a_released_member() {
    let server = other(Machine::loopback().chat("relay"));
    if !is_release(&server, "0.6.0") {
        return;
    }
    let Some(calendar) = Calendar::new() else { return };
    let (_relay, address) = calendar.local_relay(server);
    let ann = calendar.dated(other(remote("ann")));
    let bob = calendar.dated(remote("bob"));
    team_after_45_days(&calendar, &address, &ann, &other(bob.clone()));

    assert_gap(&bob, GENERAL);
    let _bobs_chat = bob.clone().start();
    let _anns_chat = ann.start();
    wait_no_gap(&bob, GENERAL);
    wait_line(&bob, GENERAL, MENTION);
}
