//! A profile that was copied.

use distchat_tests::{
    helpers::{
        chats::talk,
        command::{command, run},
        devices::{copy_profile, link, wait_clone},
        wait::ask_until,
    },
    is_message, skip,
};

#[test]
#[ignore = "slow"]
fn clone_is_reported_and_gets_no_notes_until_both_accept() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    // The clone of a profile with devices has the id of the original.
    for (name, has_devices) in [("ann", false), ("bob", true)] {
        let launches = [0, 1].map(|host| lan.host(host).chat(name).room("general"));
        run(&launches[0], &["id"]);
        if has_devices {
            link(&launches[0], &lan.host(2).chat(name));
        }
        copy_profile(&launches[0], &launches[1]);
        let [one, two] = launches.map(|launch| launch.start());
        let on_one = wait_clone(&one);
        wait_clone(&two);
        if !has_devices {
            let doctor = command(two.launch(), &["doctor"]).run(b"");
            assert!(doctor.code >= Some(10), "{doctor:?}");
            assert!(doctor.stdout.concat().contains("devices --accept"), "{doctor:?}");
        }
        one.send("/msg me a note");
        two.send("/msg me");
        two.send("/join general");
        run(one.launch(), &["devices", "--accept", &on_one]);
        talk(&one, &two, "public");
        assert!(!two.events().iter().any(|event| is_message(event, "a note")));
        // The first side has taken a new id if both had the same.
        let wanted = one.ask("/devices", "devices")["devices"][0]["id"].as_str().unwrap().to_owned();
        ask_until(&two, "/devices", "devices", |list| list.to_string().contains(&wanted));
        two.ask(&format!("/devices accept {wanted}"), "device_accepted");
        two.wait_text("a note");
        assert!(!two.ask("/devices", "devices").to_string().contains("clone"));
    }
}
