//! `distchat relay`.

use distchat_tests::{
    Chat, PATIENCE,
    helpers::{
        command::{assert_has, run, run_plain, string_of},
        page::request,
        relay::{LocalRelay, remote},
        wait::wait_event,
    },
};

// Exit codes.
const USAGE: i32 = 2;
const IN_USE: i32 = 3;
const NOT_FOUND: i32 = 8;

#[test]
#[ignore = "slow"]
fn relay_serves_metrics_and_logs_no_token() {
    let mut relay = LocalRelay::with(&["--metrics", "127.0.0.1:0", "--log", "debug"]);
    let ann = remote("ann");
    let owner = relay.machine.chat("relay");
    relay.team(&ann);
    run(&ann, &["send", "p/team", "hello"]);
    let url = string_of(&wait_event(&relay.process, "relay")["metrics"]);
    let (_, metrics) = request(url.split('/').nth(2).unwrap(), "GET /metrics", &[]);
    assert_has(&metrics, "# TYPE distchat_relay_stored_bytes gauge");
    assert_has(&metrics, "# TYPE distchat_relay_stored_file_bytes gauge");
    assert!(metrics.contains("distchat_relay_deposits_total "));
    assert!(!metrics.contains("relay_deposits_total 0"));
    assert_eq!(run_plain(&owner, &["relay", "--address"], "", 0), relay.address);
    run_plain(&owner, &["relay"], "", IN_USE);
    relay.process.wait_told("only this machine", PATIENCE);
    relay.process.sigterm();
    assert_eq!(relay.process.wait_exit(PATIENCE).code(), Some(0));
    assert!(!relay.process.stderr().concat().contains(relay.secret()));
    assert!(!owner.profile_dir().exists());

    let service = Chat::start(owner.options(["relay", "--quiet"]));
    assert!(wait_event(&service, "relay")["address"].is_null());
}

#[test]
fn wrong_options_start_no_relay() {
    let owner = remote("owner");
    run_plain(&owner, &["relay", "--address"], "", NOT_FOUND);
    run_plain(&owner, &["relay", "--new-token"], "", NOT_FOUND);
    assert_has(&run_plain(&owner, &["relay"], "", USAGE), "--public");
    for wrong in [
        "--max-tags=2000",
        "--max-connections=0",
        "--max-stored=much",
        "--max-stored=4",
        "--max-file=25",
        "--max-stored-files=4",
        "--keep=soon",
        "--memory",
    ] {
        run_plain(&owner, &["relay", "--public", "127.0.0.1", wrong], "", USAGE);
    }
}
