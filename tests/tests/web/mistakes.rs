//! The same slips on the web page.

use distchat_tests::{
    Browser, Chat, Machine,
    helpers::{
        command::texts,
        private::{has_contacts, namesakes, private_room},
        wait::wait_event,
    },
    skip,
};

fn open(machine: &Machine) -> (Chat, Browser) {
    let server = Chat::start(machine.chat("ann").room("general").options(["web", "--no-open", "--port", "0"]));
    let mut page = Browser::open(machine, wait_event(&server, "web")["url"].as_str().unwrap(), (1280, 800));

    page.wait_text_in("#room-name", "general");
    (server, page)
}

#[test]
#[ignore = "slow"]
fn invitation_is_held_back_and_failed_join_keeps_room() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let invitation = private_room(&machine.chat("bob"), "team");
    let (_server, mut ann) = open(&machine);
    for line in [
        format!("see {}", invitation.replace('~', "%7E")),
        format!("see {invitation}"),
        format!("/topic {invitation}"),
        format!("/join {invitation}."),
    ] {
        ann.say(&line);
        ann.wait_text("This is the invitation to p/team");
        ann.type_text("typing on\n");
        ann.click("Cancel");
        ann.wait_draft(&line);
        assert!(!ann.run("common.stored").to_string().contains(&invitation[5..]));
    }
    ann.say(&invitation);
    ann.wait_visible("dialog[open]");
    assert_eq!(ann.violations(), serde_json::json!([]));
    ann.click("accept it, and join p/team");
    ann.wait_entered("p/team", "team");
    ann.say("/join p/taem");
    ann.wait_draft("/join p/taem");
    ann.say("for the team");
    ann.wait_line("for the team");
    ann.say(&invitation);
    ann.run("slips.sendAnyway");
    ann.wait_line("team~");
    assert!(texts(&machine.chat("ann"), "general").is_empty());
    assert_eq!(texts(&machine.chat("ann"), "p/team"), ["for the team", &invitation]);
}

#[test]
#[ignore = "slow"]
fn addressee_is_asked_for_and_deleted_text_is_not_stored() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [lab, two, _node] = namesakes(&machine);
    let (_server, mut ann) = open(&machine);
    ann.say("/msg lab two hi");
    ann.click_containing("to lab two (");
    two.wait_text("hi");
    assert!(!has_contacts(&lab));
    ann.say("hunter2");
    ann.wait_line("hunter2");
    ann.say("/delete");
    ann.wait_line("was deleted");
    assert!(!ann.run("common.stored").to_string().contains("hunter2"));
}

#[test]
#[ignore = "slow"]
fn draft_of_several_lines_goes_to_nobody_unasked() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [lab, _two, node] = namesakes(&machine);
    let (_server, mut ann) = open(&machine);
    for (draft, question) in [
        ("/msg lab lunch?\n/msg bob a secret", "Send them one at a time"),
        ("/me waves\n/msg bob a secret", "would be posted in the room"),
        ("/msg lab lunch?\nfor the room", "and none to this room"),
    ] {
        ann.fill("#text", draft);
        ann.press_in("#text", "Enter");
        ann.wait_text_in("dialog[open]", question);
        ann.click("Cancel");
        ann.wait_draft(draft);
    }
    assert!(!has_contacts(&node));
    assert!(!texts(node.launch(), "general").concat().contains("secret"));
    ann.press_in("#text", "Enter");
    ann.click("send them all to dm/lab");
    lab.wait_text("lunch?\nfor the room");
}
