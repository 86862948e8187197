//! Which message `edit` and `delete` mean without an id. A person, their scripts and their webhooks share one key.

use distchat_tests::{
    Launch, Machine, PATIENCE,
    helpers::{
        command::{assert_has, run, run_plain, string_of, texts},
        shell,
        wait::wait_event,
    },
};

fn ann() -> Launch {
    Machine::loopback().chat("ann").options(["--linger", "0"])
}

/// Returns the start of the new message's id.
fn send(launch: &Launch, text: &str) -> String {
    let sent = run(launch, &["send", "general", text]);
    string_of(&sent[0]["id"])[..8].to_owned()
}

#[test]
fn script_needs_an_id_and_is_told_the_command() {
    let ann = ann();
    let of_script = send(&ann, "deploying");
    let of_person = send(&ann, "lunch?");

    let refusal = run_plain(&ann, &["delete", "general"], "", 2);
    assert_has(&refusal, &format!("`distchat delete general --id {of_person}`"));
    let refusal = run_plain(&ann, &["edit", "general", "all", "done"], "", 2);
    assert_has(&refusal, &format!("`distchat edit general --id {of_person} \"all done\"`"));
    assert_eq!(texts(&ann, "general"), ["deploying", "lunch?"]);

    run(&ann, &["edit", "general", "--id", &of_script, "all done"]);
    assert_eq!(texts(&ann, "general"), ["all done", "lunch?"]);
}

#[test]
fn script_on_a_terminal_needs_an_id() {
    let ann = ann();
    send(&ann, "lunch?");
    let script = r#"sh -c '"$@"; exit $?' sh "$@""#;
    shell::start_as_job(&ann, script, &["delete", "general"]).wait_text("code 2");
    assert_eq!(texts(&ann, "general"), ["lunch?"]);
}

#[test]
fn person_needs_an_id_only_for_a_bots_message() {
    let ann = ann();
    send(&ann, "lnuch?");
    shell::start_as_job(&ann, r#""$@""#, &["edit", "general", "lunch?"]).wait_text("code 0");

    let of_bot = send(&ann, "[bot] ci: a password");
    let screen = shell::start_as_job(&ann, r#""$@""#, &["delete", "general"]).wait_text("code 2");
    assert!(screen.contains(&format!("--id {of_bot}")), "{screen}");
    assert_eq!(texts(&ann, "general"), ["lunch?", "[bot] ci: a password"]);
}

#[test]
fn pipe_changes_only_what_it_has_posted() {
    let ann = ann();
    send(&ann, "keep this");
    let refused = ann.clone().room("general").run(b"/delete\n/edit done\n");
    assert_eq!(refused.code, Some(2), "{refused:?}");

    let mut script = ann.clone().room("general").start();
    script.say_and_wait("deploying");
    send(&ann, "lunch?");
    script.send("/edit deployed");
    wait_event(&script, "edited");
    assert_eq!(texts(&ann, "general"), ["keep this", "deployed", "lunch?"]);

    script.send("/delete\n/delete");
    script.close_input();
    assert_eq!(script.wait_exit(PATIENCE).code(), Some(8));
    assert_eq!(texts(&ann, "general"), ["keep this", "", "lunch?"]);
}
