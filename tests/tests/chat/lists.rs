//! Lists and menus: people, invitations, pins, files and search results.

use distchat_tests::{
    Key, Machine,
    helpers::screen::{SIZE, click, enter, sit, wait_gone, wait_room, wait_typed, write_down},
};

#[test]
#[ignore = "slow"]
fn people_are_invited_muted_removed_and_blocked_from_menus() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| sit(machine.chat(name).options(["--memory"]), SIZE));
    let menu = |item: &str| {
        ann.key(Key::Alt('p'));
        click(&ann, "● bob");
        click(&ann, item);
    };
    enter(&bob, "hello");
    ann.wait_text("hello");
    menu("mute in this room");
    wait_gone(&ann, "hello");
    menu("unmute");
    ann.wait_text("hello");
    menu("verify");
    ann.wait_text("─ verify ─");

    for (typed, name, room) in
        [("/private Our Plans", "our-plans", "p/our-plans"), ("/team create Acme Inc", "acme-inc", "acme-inc/general")]
    {
        enter(&ann, typed);
        wait_room(&ann, room);
        enter(&ann, "/invite");
        ann.wait_text("│ bob#");
        enter(&ann, "bo");
        click(&ann, "invite bob#");
        bob.key(Key::Alt('i'));
        bob.wait("the invitation", |screen| {
            screen.rows().iter().any(|row| row.contains("│ ● ann") && row.contains(name))
        });
        click(&bob, "● ann");
        click(&bob, "   accept ");
        wait_room(&bob, room);
        enter(&bob, "I am in");
        ann.wait_text("I am in");
        if name == "acme-inc" {
            menu("remove from");
            click(&ann, "  remove bob");
            ann.wait_text("removed bob");
            continue;
        }
        // A typed answer neither removes him nor reaches him.
        enter(&ann, "/remove bob");
        ann.wait_text("Remove bob from p/our-plans?");
        enter(&ann, "yes");
        ann.wait_text("cancelled: nothing was done");
        wait_typed(&ann, "yes");
        ann.key(Key::Ctrl('u'));
        menu("remove from");
        click(&ann, "  Remove bob  ");
        ann.wait_text("moved here from");
    }

    enter(&ann, "/join #lobby");
    wait_room(&ann, "lobby");
    menu(" block  ");
    ann.wait_text("bob is blocked");
    menu("unblock");
}

#[test]
#[ignore = "slow"]
fn open_lists_follow_the_room_and_search_reaches_all_hits() {
    let machine = Machine::loopback();
    write_down(machine.chat("ann"), (1..=230).map(|number| format!("needle {number}.")));
    let ann = sit(machine.chat("ann"), SIZE);
    let bob = machine.chat("bob").start();
    bob.wait_text("needle 230.");
    let error = bob.ask("/join Design Team", "error");
    assert!(error["code"] == "usage", "{error}");
    assert!(error.to_string().contains("try design-team"), "{error}");

    let path = machine.directory().join("rota.txt");
    std::fs::write(&path, "Monday").unwrap();
    for (command, title) in
        [("/files", "files of lobby"), ("/pins", "goes to the message"), ("/history 3", "the newest 3")]
    {
        bob.ask(&format!("/share {}", path.display()), "shared");
        bob.send("/pin");
        ann.wait("the file", |screen| screen.contains("rota.txt") && screen.contains("(pinned)"));
        enter(&ann, command);
        ann.wait_text(title);
        bob.send("/delete");
        assert!(wait_gone(&ann, "rota.txt").contains(title));
        ann.key(Key::Escape);
        wait_gone(&ann, title);
    }

    enter(&ann, "/search needle in:#lobby from:me");
    ann.wait_text("found: needle");
    ann.key(Key::End);
    click(&ann, "show older results");
    ann.wait_text("needle 30.");
    ann.key(Key::End);
    let screen = ann.wait_text("needle 1.");
    let (column, row) = screen.find("needle 1.").unwrap();
    assert!(screen.cell(column, row).bold());
    assert!(!screen.cell(column + 7, row).bold());
}
