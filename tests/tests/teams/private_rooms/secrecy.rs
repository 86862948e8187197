//! Two invariants: a colleague who was never added learns neither secret nor text, and nothing that a member writes after
//! hearing of a removal from the team reaches the removed.

use std::fs;

use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::{assert_has, attempt, latest_own_id, run, run_plain, texts},
        devices::link,
        disk::is_on_disk,
        relay::{LocalRelay, remote},
        team::{GENERAL, create_room, create_team, invite, room_in},
        wait::{ask_until, wait_event, wait_line},
    },
    skip,
};

use super::{
    assert_never_learned, assert_reachable, assert_withheld, commands, post, secret_of, team_on, wait_members,
};

/// Returns a text that is posted in this room alone.
fn text_for(room: &str, when: &str) -> String {
    format!("{when}, in {room}.")
}

/// A private room of each sort. Ann, Bob, Eve and the bot are in all of them.
struct Rooms {
    plain: String,
    forgetting: String,
    group: String,
}

impl Rooms {
    /// Each room begins with the text "at first".
    fn create(ann: &Launch) -> Self {
        let rooms = Self {
            plain: create_room(ann, "acme/deal", &[]),
            forgetting: room_in(&run(ann, &["team", "room", "acme/brief", "--private", "--keep", "1d"])),
            group: room_in(&run(ann, &["send", "@bob,@eve,@bot", "hello, you three"])),
        };
        rooms.post(ann, "at first");
        for room in [&rooms.plain, &rooms.forgetting] {
            run(ann, &["invite", room, "bob", "eve", "bot"]);
        }
        rooms
    }

    fn all(&self) -> [&str; 3] {
        [&self.plain, &self.forgetting, &self.group]
    }

    #[track_caller]
    fn post(&self, writer: &Launch, when: &str) {
        for room in self.all() {
            post(writer, room, &text_for(room, when));
        }
    }

    #[track_caller]
    fn wait(&self, reader: &Launch, when: &str) {
        for room in self.all() {
            wait_line(reader, room, &text_for(room, when));
        }
    }

    #[track_caller]
    fn assert_never_learned(&self, member: &Launch, outsider: &Launch) {
        for room in self.all() {
            assert_never_learned(member, outsider, room, &text_for(room, "at first"));
        }
    }

    /// Fetches all that the mailbox gives to a profile. The command may fail, since nobody serves the removed.
    fn fetch_all(&self, reader: &Launch) {
        for room in self.all() {
            attempt(reader, &["history", room, "--sync", "--linger", "0"]);
        }
    }

    /// Checks that the removed has the rooms' secrets, but not these texts.
    #[track_caller]
    fn assert_withheld(&self, member: &Launch, removed: &Launch, when: &str) {
        for room in self.all() {
            assert!(is_on_disk(removed, &secret_of(member, room)));
            assert_withheld(member, removed, &text_for(room, when));
        }
    }
}

fn backup_path(launch: &Launch) -> String {
    launch.profile_dir().with_extension("backup").display().to_string()
}

fn lose_and_restore(launch: &Launch) {
    fs::remove_dir_all(launch.profile_dir()).unwrap();
    run(launch, &["restore", &backup_path(launch)]);
}

/// Starts a bot that follows a room, and waits until its node runs.
fn follow(bot: &Launch, room: &str) -> Chat {
    let tail = Chat::start(bot.clone().options(["tail", "-f", room]));
    wait_event(&tail, "message");
    tail
}

/// Runs a stopped chat for as long as `steps` take.
fn while_online(chat: &mut Chat, steps: impl FnOnce(&Chat)) {
    chat.restart();
    steps(chat);
    chat.stop();
}

fn wait_team_size(chat: &Chat, size: usize) {
    ask_until(chat, "/team members acme", "team_members", |list| list["members"].as_array().unwrap().len() == size);
}

fn wait_standing(chat: &Chat, standing: &str) {
    ask_until(chat, "/team", "teams", |list| list["teams"][0]["standing"] == standing);
}

/// Waits until a device has heard that its key is retired. The roster or a message may tell it first.
fn wait_retired(device: &Chat) {
    ask_until(device, "/team", "teams", |list| {
        let is_warned = device.events().iter().any(|event| event["code"] == "key-retired");
        is_warned || list["teams"][0]["role"].is_null()
    });
}

#[test]
#[ignore = "slow"]
fn restored_creator_gets_rooms_back_and_a_new_key_gets_a_new_group() {
    let machine = Machine::loopback();
    let [ann, mut bob, mut cy] = team_on(&machine, ["ann", "bob", "cy"]);
    // So Bob's first key never enters the group.
    run(bob.launch(), &["block", &cy.author()]);
    run(cy.launch(), &["backup", &backup_path(cy.launch())]);
    let room = create_room(cy.launch(), "acme/deal", &["ann"]);
    let wait_texts = |reader: &Chat, group: &str| {
        wait_line(reader.launch(), &room, "in the room");
        wait_line(reader.launch(), group, "in the group");
    };
    post(cy.launch(), &room, "in the room");
    run(cy.launch(), &["send", "dm/ann,bob", "in the group", "--linger=0"]);
    wait_texts(&ann, "dm/bob,cy");
    cy.stop();
    lose_and_restore(cy.launch());
    cy.restart();
    wait_texts(&cy, "dm/ann,bob");

    bob.stop();
    run(bob.launch(), &["retire", "--yes"]);
    wait_team_size(&ann, 2);
    bob.restart();
    bob.ask(&format!("/accept {}", invite(&ann)), "joined");
    ask_until(&ann, "/team", "teams", |list| list.to_string().contains("bob (former), cy"));
    let send = || run_plain(ann.launch(), &["send", "dm/bob,cy", "hello", "--linger=0"], "", 0);
    assert_has(&send(), "was with another key named bob");
    assert!(!send().contains("another key"));
}

#[test]
#[ignore = "slow"]
fn member_gets_rooms_back_after_both_ends_of_the_invitation_restore() {
    let machine = Machine::loopback();
    let [ann, mut bob, mut cy] = team_on(&machine, ["ann", "bob", "cy"]);
    for chat in [&bob, &cy] {
        run(chat.launch(), &["backup", &backup_path(chat.launch())]);
    }
    let room = create_room(bob.launch(), "acme/deal", &["ann", "cy"]);
    let group = room_in(&run(bob.launch(), &["send", "dm/ann,cy", "hello"]));
    wait_line(cy.launch(), &group, "hello");
    post(cy.launch(), &group, "before");
    post(bob.launch(), &room, "before");
    let wait_texts = |reader: &Chat| {
        wait_line(reader.launch(), &group, "hello");
        wait_line(reader.launch(), &group, "before");
        wait_line(reader.launch(), &room, "before");
    };
    wait_texts(&ann);

    for chat in [&mut bob, &mut cy] {
        chat.stop();
        lose_and_restore(chat.launch());
    }
    bob.restart();
    wait_texts(&bob);
    // This leaves the conversation that has to carry the new invitation.
    run(bob.launch(), &["block", "cy"]);
    run(bob.launch(), &["unblock", "cy"]);
    cy.restart();
    ask_until(&bob, "/team members acme", "team_members", |list| {
        list["members"].as_array().unwrap().iter().all(|member| member["online"] == true)
    });
    let _terminal = commands::type_command(bob.launch(), &["send", &group, "after"]);
    wait_line(cy.launch(), &group, "after");
    run(bob.launch(), &["invite", &room, "cy"]);
    wait_texts(&cy);
}

#[test]
fn owner_is_kept_out_and_former_members_messages_stay_ordinary() {
    let [ann, bob, eve] = team_on(&Machine::loopback(), ["ann", "bob", "eve"]);
    let room = create_room(eve.launch(), "acme/deal", &["bob"]);
    post(eve.launch(), &room, "her first offer");
    run(eve.launch(), &["edit", &room, "--id", &latest_own_id(eve.launch(), &room), "her best offer"]);
    wait_line(bob.launch(), &room, "her best offer");

    ann.ask("/team remove acme eve --yes", "team_removed");
    wait_team_size(&bob, 2);
    post(bob.launch(), &room, "swordfish");
    wait_standing(&eve, "removed");
    assert_reachable(bob.launch(), &eve);
    assert_withheld(bob.launch(), eve.launch(), "swordfish");
    assert_reachable(bob.launch(), &ann);
    assert_never_learned(bob.launch(), ann.launch(), &room, "her best offer");

    run(bob.launch(), &["invite", &room, "ann"]);
    for member in [&bob, &ann] {
        let line = wait_line(member.launch(), &room, "her best offer");
        assert!(line["after_removal"].is_null(), "{line}");
        wait_members(member, &room, &[&ann, &bob]);
    }
}

#[test]
#[ignore = "slow"]
fn both_hold_on_a_lan_with_a_bot_a_device_backups_and_a_new_key() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let people = [(0, "ann"), (1, "bob"), (0, "bot"), (1, "dan"), (1, "eve")];
    let chats = people.map(|(host, name)| lan.host(host).chat(name).start());
    create_team(&chats.each_ref(), "");
    let [mut ann, mut bob, mut bot, dan, mut eve] = chats;
    bot.stop();
    let mut tail = follow(bot.launch(), GENERAL);

    let rooms = Rooms::create(ann.launch());
    for member in [&bob, &bot, &eve] {
        rooms.wait(member.launch(), "at first");
    }
    // A device that is linked later gets the rooms, too.
    let laptop = lan.host(0).chat("laptop");
    link(bob.launch(), &laptop);
    let mut laptop = laptop.start();
    rooms.wait(laptop.launch(), "at first");
    laptop.stop();
    for chat in [&bot, &eve] {
        run(chat.launch(), &["backup", &backup_path(chat.launch())]);
    }

    ann.ask("/team remove acme eve --yes", "team_removed");
    rooms.post(ann.launch(), "without eve");
    rooms.wait(bob.launch(), "without eve");
    wait_standing(&eve, "removed");
    assert_reachable(ann.launch(), &eve);
    rooms.assert_withheld(bot.launch(), eve.launch(), "without eve");

    // Neither the backups nor the laptop know of the removal, and Ann is not there to tell them.
    for chat in [&mut ann, &mut tail, &mut eve] {
        chat.stop();
    }
    lose_and_restore(bot.launch());
    lose_and_restore(eve.launch());
    eve.restart();
    laptop.restart();
    let _tail = follow(bot.launch(), &rooms.plain);
    wait_standing(&eve, "removed");
    for member in [&laptop, &bot] {
        rooms.wait(member.launch(), "without eve");
        assert_reachable(member.launch(), &eve);
        rooms.assert_withheld(member.launch(), eve.launch(), "without eve");
    }

    // Bob loses the laptop.
    laptop.stop();
    bob.stop();
    ann.restart();
    run(bob.launch(), &["retire", "--yes"]);
    wait_team_size(&ann, 3);
    bob.restart();
    bob.ask(&format!("/accept {}", invite(&ann)), "joined");
    for room in rooms.all() {
        wait_members(&ann, room, &[&ann, &bob, &bot]);
    }
    laptop.restart();
    rooms.post(bob.launch(), "with a new key");
    rooms.wait(ann.launch(), "with a new key");
    wait_retired(&laptop);
    rooms.assert_withheld(ann.launch(), laptop.launch(), "with a new key");

    assert_reachable(ann.launch(), &dan);
    rooms.assert_never_learned(ann.launch(), dan.launch());
}

#[test]
#[ignore = "slow"]
fn both_hold_through_a_mailbox_with_a_bot_a_device_backups_and_a_new_key() {
    if !skip::clocks_or_skip() {
        return;
    }
    let relay = LocalRelay::start();
    let bobs_home = Machine::loopback();
    let launches = [remote("ann"), bobs_home.chat("bob"), remote("bot"), remote("dan"), remote("eve")];
    let mut chats = launches.map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {}", relay.address));
    link(chats[1].launch(), &bobs_home.chat("laptop"));
    let mut laptop = bobs_home.chat("laptop").start();
    wait_standing(&laptop, "member");
    laptop.stop();
    for chat in &mut chats {
        chat.stop();
    }
    let [mut ann, mut bob, bot, mut dan, mut eve] = chats;

    // From here on, only one profile runs at a time.
    let rooms = Rooms::create(ann.launch());
    // One command gets both the invitation and the room's messages.
    let fetched = run(bob.launch(), &["history", "acme/deal", "--sync", "--linger", "30"]);
    assert!(fetched.iter().any(|line| line["text"] == text_for(&rooms.plain, "at first")), "{fetched:?}");
    for member in [&mut bob, &mut laptop, &mut eve] {
        while_online(member, |member| rooms.wait(member.launch(), "at first"));
    }
    let mut tail = follow(bot.launch(), GENERAL);
    rooms.wait(bot.launch(), "at first");
    tail.stop();
    post(eve.launch(), &rooms.plain, "her last words");
    for chat in [&bot, &eve] {
        run(chat.launch(), &["backup", &backup_path(chat.launch())]);
    }

    run(ann.launch(), &["team", "remove", "acme", "eve", "--yes"]);
    rooms.post(ann.launch(), "without eve");
    lose_and_restore(bot.launch());
    let mut tail = follow(bot.launch(), &rooms.plain);
    rooms.wait(bot.launch(), "without eve");
    let last_words = wait_line(bot.launch(), &rooms.plain, "her last words");
    assert!(last_words["after_removal"].is_null(), "{last_words}");
    // As in a listed room, `tail` passes on only what present members have written.
    tail.wait_text(&text_for(&rooms.plain, "without eve"));
    tail.stop();
    // The laptop hears of the removal only from the mailbox, just before it deposits.
    rooms.post(laptop.launch(), "from the laptop");
    while_online(&mut ann, |ann| rooms.wait(ann.launch(), "from the laptop"));
    lose_and_restore(eve.launch());
    while_online(&mut eve, |eve| {
        wait_standing(eve, "removed");
        rooms.fetch_all(eve.launch());
    });
    for when in ["without eve", "from the laptop"] {
        rooms.assert_withheld(ann.launch(), eve.launch(), when);
    }

    // Bob loses the laptop.
    run(bob.launch(), &["retire", "--yes"]);
    while_online(&mut ann, |ann| {
        wait_team_size(ann, 3);
        while_online(&mut bob, |bob| {
            bob.ask(&format!("/accept {}", invite(ann)), "joined");
            wait_members(ann, &rooms.plain, &[ann, bob, &bot]);
        });
    });
    rooms.post(ann.launch(), "for the new key");
    post(ann.launch(), GENERAL, "for everybody");
    while_online(&mut bob, |bob| rooms.wait(bob.launch(), "for the new key"));
    while_online(&mut laptop, |laptop| {
        wait_retired(laptop);
        rooms.fetch_all(laptop.launch());
    });
    rooms.assert_withheld(bob.launch(), laptop.launch(), "for the new key");

    while_online(&mut dan, |dan| {
        wait_line(dan.launch(), GENERAL, "for everybody");
    });
    rooms.assert_never_learned(ann.launch(), dan.launch());

    drop(relay);
    let later = bot.launch().clone().clock("+2d");
    assert!(texts(&later, &rooms.forgetting).is_empty());
    assert_withheld(ann.launch(), bot.launch(), &text_for(&rooms.forgetting, "without eve"));
    assert!(texts(&later, &rooms.plain).contains(&text_for(&rooms.plain, "without eve")));
}
