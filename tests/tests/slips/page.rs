//! The same slips on the web page.

use distchat_tests::{Browser, Chat, skip};

use super::{
    addressee::{has_contacts, namesakes},
    *,
};
use crate::private::wait_event;

const STORED: &str = "return page.evaluate(() => JSON.stringify([{...localStorage}, {...sessionStorage}]))";

fn open(machine: &Machine) -> (Chat, Browser) {
    let server = Chat::start(machine.chat("ann").room("general").options(["web", "--no-open", "--port", "0"]));
    let mut page = Browser::open(machine, wait_event(&server, "web")["url"].as_str().unwrap(), (1280, 800));
    page.run("await page.locator('#room-name').getByText('general').waitFor()");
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
        ann.run(&format!(
            "await say('{line}'); await page.getByText('This is the invitation to p/team').waitFor();
            await page.keyboard.type('typing on\\n'); await click('Cancel');
            await page.waitForFunction(() => text.value === '{line}')"
        ));
        assert!(!ann.run(STORED).to_string().contains(&invitation[5..]));
    }
    assert_eq!(
        ann.run(&format!(
            "await say('{invitation}'); await page.locator('dialog[open]').waitFor(); return violations()"
        )),
        serde_json::json!([])
    );
    ann.run(
        "await click('accept it, and join p/team'); await page.locator('#room-name').getByText('p/team').waitFor()",
    );
    ann.run(
        "await say('/join p/taem'); await page.waitForFunction(() => text.value === '/join p/taem');
        await say('for the team'); await line('for the team').waitFor()",
    );
    ann.run(&format!(
        "await say('{invitation}'); await page.getByText('send it anyway, to p/team').click(); await line('team~').waitFor()"
    ));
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
    ann.run("await say('/msg lab two hi'); await page.getByRole('button', {name: 'to lab two ('}).click()");
    two.wait_text("hi");
    assert!(!has_contacts(&lab));
    ann.run("await say('hunter2'); await line('hunter2').waitFor(); await say('/delete'); await line('was deleted').waitFor()");
    assert!(!ann.run(STORED).to_string().contains("hunter2"));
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
        (r"/msg lab lunch?\n/msg bob a secret", "Send them one at a time"),
        (r"/me waves\n/msg bob a secret", "would be posted in the room"),
        (r"/msg lab lunch?\nfor the room", "and none to this room"),
    ] {
        ann.run(&format!(
            "await page.fill('#text', '{draft}'); await page.press('#text', 'Enter');
            await page.locator('dialog[open]').getByText('{question}').waitFor(); await click('Cancel');
            await page.waitForFunction(() => text.value === '{draft}')"
        ));
    }
    assert!(!has_contacts(&node) && !texts(node.launch(), "general").concat().contains("secret"));
    ann.run("await page.press('#text', 'Enter'); await click('send them all to dm/lab')");
    lab.wait_text("lunch?\nfor the room");
}
