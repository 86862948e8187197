//! Which message a script means if it names none, when some of its profile's messages are a bot's.

use distchat_tests::{
    Machine,
    helpers::command::{run, texts},
};

#[test]
fn script_changes_its_own_latest_message_or_none() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["send", "general", "keep this"]);
    let started = run(&ann, &["send", "general", "[bot] ci: started"]).remove(0);
    let id = &started["id"].as_str().unwrap()[..8];

    for command in [&["delete", "general"][..], &["edit", "general", "done"], &["edit", "general", "[bot] cd: done"]] {
        let refused = ann.clone().options(command).run(b"");
        assert!(refused.code != Some(0) && refused.stderr.concat().contains(&format!("--id {id}")), "{refused:?}");
    }
    let piped = ann.clone().room("general").run(b"/delete\n/edit done\n");
    assert_eq!(piped.stdout.iter().filter(|event| event.contains("nothing-to-change")).count(), 2, "{piped:?}");
    assert_eq!(texts(&ann, "general"), ["keep this", "[bot] ci: started"]);

    run(&ann, &["edit", "general", "[bot] ci: done"]);
    assert_eq!(texts(&ann, "general"), ["keep this", "[bot] ci: done"]);
}
