//! An invitation keeps its relay on the way, and the relay's token stays secret.

use distchat_tests::helpers::{
    command::{assert_has, run_plain},
    relay::{LocalRelay, remote},
};

#[test]
#[ignore = "slow"]
fn mailed_invitation_keeps_its_relay() {
    let relay = LocalRelay::start();
    let whole = relay.team(&remote("ann"));
    let (start, end) = whole.split_at(72);
    let (mailbox, _) = whole.split_once(':').unwrap();
    for mail in [
        format!("Subject: {start}…\n\n> join \"{start}\r\n> {end}\" please"),
        format!("{start}=\r\n{end}\nAnn"),
        whole.replace('@', "\n@").to_uppercase(),
        whole.replace('~', "%7E").replace('@', "%40").replace(':', "%3A"),
        whole.replacen(':', &format!("<mailto:{mailbox}>:"), 1),
    ] {
        assert_has(&run_plain(&remote("bob"), &["accept"], &mail, 0), ": connected");
    }
    assert_eq!(remote("bob").start().ask(&format!("/join {whole}"), "via")["relay"], relay.place());
}

#[test]
#[ignore = "slow"]
fn damaged_invitation_joins_nothing_and_is_not_repeated() {
    let relay = LocalRelay::start();
    let bob = remote("bob");
    let whole = relay.team(&remote("ann"));
    let at = whole.find('@').unwrap();
    let cut = &whole[..whole.len() - 1];
    for damaged in [&whole[..=at], &whole[..at + 10], cut, &whole.replace('@', " at ")] {
        assert_has(&run_plain(&bob, &["accept"], damaged, 2), "cut off or has a typo");
        assert_has(&run_plain(&bob, &["--linger=0"], &format!("/join {damaged}\nfor the team\n"), 1), "cut off");
    }
    run_plain(&bob, &["--room", &whole[..at + 10]], "", 2);
    for (command, why) in [
        (&["--room", &whole][..], "distchat accept"),
        (&["accept", &relay.address], "only a relay's address"),
        (&["private", "team", "--via", &cut[at + 1..]], "typo"),
        (&["private", "team", &relay.address], "unexpected"),
        (&["via", &relay.address], "<ROOM>"),
        (&["--connect", &relay.address], "--connect"),
    ] {
        let said = run_plain(&bob, command, "", 2);
        assert!(said.contains(why) && !said.contains(relay.secret()), "{said}");
    }
    assert!(!run_plain(&bob, &["rooms", "--linger=0"], "", 0).contains("team"));
    assert_has(&run_plain(&bob, &["send", "general", &relay.address, "--linger=0"], "", 2), "has a relay's address");
}
