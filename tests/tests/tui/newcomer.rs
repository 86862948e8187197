//! A new user's first minutes, in any language.

use distchat_tests::{Key, Machine};

use super::{SIZE, bar, enter, sit, wait_company, wait_room};

#[test]
fn newcomer_takes_the_login_name_and_joins_the_others_with_a_key() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let ann = sit(machine.chat("default").env("USER", "annie"), SIZE);
    assert!(bar(&ann.wait_text("Enter makes that annie")).contains("F1 help"));
    ann.key(Key::Enter);
    ann.wait_text("F4 joins general: others are in general (1)");
    ann.key(Key::F(4));
    wait_room(&ann, "general");
    enter(&ann, "/usr/bin is full :tada:");
    assert_eq!(bob.wait_text("/usr/bin is full 🎉").nick, "annie");
}

/// The emulator of these tests adds up the widths of code points, like tmux.
#[test]
fn no_letter_is_lost_where_the_terminal_counts_differently() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann"), (100, 24));
    let bob = machine.chat("bob").start();
    wait_company(&ann);
    for text in ["বাংলা ভাষা আমার", "a👍🏽b", "हिंदी किताब", "می\u{200c}روم"]
    {
        bob.say(text);
        ann.wait_text(text);
    }
    bob.say(&format!("{} end", "👍🏽".repeat(40)));
    assert_eq!(ann.wait_text(" end").rows().concat().matches("👍🏽").count(), 41);
}
