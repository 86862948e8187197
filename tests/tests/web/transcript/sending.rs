//! What the user enters goes where it was meant, or the page says why not.

use std::fs;

use distchat_tests::{
    Browser, Machine,
    helpers::{
        files::user_file,
        page::{DESKTOP, Server, assert_accessible},
    },
    skip,
};
use serde_json::json;

fn scene() -> Option<(Machine, Server, Browser)> {
    if !skip::browser_or_skip() {
        return None;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_room("general");
    Some((machine, server, ann))
}

#[test]
#[ignore = "slow"]
fn long_text_is_offered_as_a_file_and_a_waiting_one_can_be_cancelled() {
    let Some((_machine, _server, mut ann)) = scene() else { return };
    // The program refuses the first. The second is more than a call may have.
    for (lines, size) in [(2_000, "20 kB"), (14_000, "140 kB")] {
        ann.run_with("sending.pasted", json!(["a log 123\n".repeat(lines), ""]));
        ann.press("Enter");
        ann.wait_text_in("#dialog", "too long for a message");
        assert_accessible(&mut ann);
        ann.press("Enter");
        ann.wait_containing(".line .file", size);
        ann.wait_draft("");
    }

    let log = "a".repeat(140_000);
    ann.say(&log);
    ann.click("Cancel");
    ann.wait_draft(&log);
    ann.say("later");
    ann.wait_line("later");

    ann.run("common.interceptConnection");
    ann.reload();
    ann.wait_line("later");
    ann.run("common.cutConnection");
    ann.wait_visible("#offline");
    ann.say("wanted");
    ann.say("regretted");
    ann.click("Cancel sending");
    ann.wait_draft("regretted");
    ann.wait_text_in("#pending", "Sending to general");
    ann.act_on("later", "Edit");
    ann.say("much later");
    ann.click("Cancel sending");
    ann.wait_text_in("#context", "Editing");
    ann.wait_draft("much later");
    ann.press_in("#text", "Escape");
    ann.wait_draft("regretted");
    ann.run("common.restoreConnection");
    ann.wait_line("wanted");
    ann.say("last");
    ann.wait_line("last");
    ann.expect_count(".line:has-text('regretted')", 0);
}

#[test]
#[ignore = "slow"]
fn files_keep_their_sentence_and_their_thread_and_a_folder_is_named() {
    let Some((machine, _server, mut ann)) = scene() else { return };
    let picture = user_file(&machine, "plan.bin", b"pixels");
    ann.fill("#text", "here is\nthe plan");
    ann.run_with("sending.dropPath", json!(["#log", picture]));
    ann.fill_labelled("Caption", "");
    ann.press("Enter");
    ann.wait_visible(".line .file");
    ann.wait_hidden("#dialog");
    ann.wait_draft("here is\nthe plan");
    ann.run_with("sending.dropPath", json!(["#log", picture]));
    ann.wait_visible("#dialog .previews");
    ann.type_text(" at last");
    ann.press("Escape");
    ann.wait_draft("here is\nthe plan at last");
    ann.run_with("sending.dropPath", json!(["#log", picture]));
    ann.click("Share");
    ann.wait_containing(".line:has(.file)", "the plan at last");
    ann.wait_hidden("#dialog");
    ann.type_text("typed on");
    ann.wait_draft("typed on");

    ann.say("agenda");
    ann.act_on("agenda", "Reply");
    ann.fill("#thread-text", "as discussed");
    ann.run_with("sending.pasteScreenshot", json!(["#thread-text"]));
    ann.wait_text_in("#dialog-title", "this thread");
    ann.press("Enter");
    ann.wait_containing("#thread .line:has(.file)", "as discussed");
    ann.expect_with("common.inputValue", json!(["#thread-text"]), "");
    assert_accessible(&mut ann);

    let folder = machine.directory().join("holiday");
    fs::create_dir(&folder).unwrap();
    ann.run_with("sending.dropPath", json!(["#log", folder]));
    ann.wait_text("holiday is a folder");
    ann.wait_hidden("#dialog");
}
