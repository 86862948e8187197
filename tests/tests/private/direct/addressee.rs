//! A direct message goes to the person that its writer means.

use distchat_tests::{
    Key, Machine, Terminal,
    helpers::{
        command::texts,
        private::{has_contacts, namesakes},
        screen::{WIDE, answer, cancel, enter, sit, wait_room, wait_typed},
    },
};

#[test]
fn chat_asks_which_name_is_meant() {
    let machine = Machine::loopback();
    let [lab, two, node] = namesakes(&machine);
    let ann = sit(machine.chat("ann").room("general"), WIDE);
    enter(&ann, "/msg lab two hi");
    cancel(&ann, "may be meant for lab (");
    wait_typed(&ann, "/msg lab two hi");
    assert!(!has_contacts(&node));
    ann.key(Key::Enter);
    answer(&ann, "to lab two (");
    two.wait_text("hi");
    wait_room(&ann, "dm/lab-two");
    assert!(!has_contacts(&lab));

    enter(&ann, "/msg lab three hi");
    lab.wait_text("three hi");
    enter(&ann, "/join general");
    enter(&ann, " /msg lab behind a space");
    lab.wait_text("behind a space");
    assert_eq!(texts(node.launch(), "dm/lab"), ["three hi", "behind a space"]);
}

#[test]
#[ignore = "slow"]
fn line_mode_stops_a_person_and_a_script() {
    let machine = Machine::loopback();
    let [lab, _two, script] = namesakes(&machine);
    let ann = Terminal::start(machine.chat("ann").room("general").env("TERM", "dumb"), WIDE);
    enter(&ann, "/msg lab two hi");
    ann.wait_text("line 1 was not sent: This may be meant for lab (");
    assert!(!has_contacts(&script));
    assert_eq!(script.ask("/msg lab two hi", "error")["code"], "held-back");
    assert!(!has_contacts(&script));
    script.send(&format!("/msg {} two hi", lab.author()));
    lab.wait_text("two hi");
}
