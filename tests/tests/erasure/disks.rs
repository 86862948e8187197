//! What is left in the profiles of those who had the text.

use distchat_node::{GuestId, Node, Page, Post};
use distchat_tests::{
    Chat, Machine,
    helpers::{
        command::{attempt, run, texts},
        disk::is_on_disk,
        files::share,
        wait::{eventually, settle, wait_event},
    },
};

use super::{SECRET, assert_erased, send, wait_erased};

fn pair(machine: &Machine) -> [Chat; 2] {
    let chats = ["ann", "bob"].map(|name| machine.chat(name).room("general").start());
    chats[0].wait_peers(1);
    chats
}

/// Makes the search index take in the text.
fn assert_found(chat: &Chat, word: &str) {
    eventually("the word is found", || attempt(chat.launch(), &["search", word]).code == Some(0));
}

#[test]
fn deleted_text_and_its_edits_leave_running_nodes() {
    let machine = Machine::loopback();
    let [mut ann, mut bob] = pair(&machine);
    let long_text = format!("{} {SECRET}", "padding ".repeat(1000));
    let id = send(ann.launch(), "general", &long_text);
    bob.wait_text(&long_text);
    bob.send("/react 👍");
    bob.send("/reply careful");
    ann.wait_text("careful");
    run(ann.launch(), &["edit", "general", "--id", &id, &format!("only {SECRET}")]);
    wait_event(&bob, "edited");
    for chat in [&ann, &bob] {
        assert_found(chat, SECRET);
    }

    let deleted = attempt(ann.launch(), &["delete", "general", "--id", &id]);
    assert!(!format!("{deleted:?}").contains(SECRET), "{deleted:?}");
    wait_erased(ann.launch());
    wait_erased(bob.launch());

    let newcomer = machine.chat("cyd").room("general").start();
    settle(&[&ann, &bob, &newcomer]);
    for chat in [&ann, &bob, &newcomer] {
        let history = run(chat.launch(), &["history", "general"]);
        assert_eq!(history[0]["deleted"], true, "{history:?}");
        assert!(history[0]["reactions"].as_array().is_none_or(Vec::is_empty), "{history:?}");
        assert_eq!(history[1]["reply_to"], id, "{history:?}");
        assert_found(chat, "careful");
    }
    assert!(!is_on_disk(newcomer.launch(), SECRET));
    for chat in [&mut ann, &mut bob] {
        chat.stop();
        assert_erased(chat.launch());
    }
}

#[test]
fn edit_erases_the_earlier_text_and_keeps_the_form() {
    let machine = Machine::loopback();
    let [ann, bob] = pair(&machine);
    ann.send(&format!("/me knows {SECRET}"));
    eventually("bob has the text", || is_on_disk(bob.launch(), SECRET));
    ann.send("/edit greets @bob");
    wait_erased(ann.launch());
    wait_erased(bob.launch());

    let newcomer = machine.chat("cyd").room("general").start();
    settle(&[&ann, &newcomer]);
    for chat in [&bob, &newcomer] {
        assert_eq!(texts(chat.launch(), "general"), ["greets @bob"]);
        assert_eq!(run(chat.launch(), &["history", "general"])[0]["form"], "action");
        assert_found(chat, "greets");
    }
    let history = rusqlite::Connection::open(bob.launch().profile_dir().join("history.sqlite3")).unwrap();
    let in_view: String = history.query_row("SELECT group_concat(text) FROM chat", [], |row| row.get(0)).unwrap();
    assert_eq!(in_view, "greets @bob");
}

#[test]
fn deleted_file_leaves_with_its_name_and_its_copies() {
    let machine = Machine::loopback();
    let [ann, bob] = pair(&machine);
    let content = "qzcontent of the file";
    share(ann.launch(), "general", &format!("{SECRET}.txt"), content.as_bytes());
    eventually("bob has a copy", || is_on_disk(bob.launch(), content));
    let id = run(ann.launch(), &["history", "general"])[0]["id"].as_str().unwrap().to_owned();
    let edited = attempt(ann.launch(), &["edit", "general", "--id", &id, "a caption"]);
    assert!(format!("{edited:?}").contains("until you delete the file"), "{edited:?}");
    assert_found(&bob, "caption");
    assert_found(&bob, SECRET);

    run(ann.launch(), &["delete", "general", "--id", &id]);
    for chat in [&ann, &bob] {
        wait_erased(chat.launch());
        eventually("the copy is gone", || !is_on_disk(chat.launch(), content));
    }
}

#[test]
fn kill_right_after_a_deletion_leaves_nothing_after_the_next_start() {
    let mut ann = Machine::loopback().chat("ann").room("general").start();
    ann.say_and_wait(SECRET);
    assert_found(&ann, SECRET);
    ann.send("/delete");
    wait_event(&ann, "deleted");
    ann.kill9();

    let again = ann.launch().clone().start();
    wait_erased(again.launch());
    assert_eq!(texts(again.launch(), "general"), [""]);
}

#[tokio::test]
async fn texts_of_a_guest_and_of_hasty_edits_leave_no_byte_among_many() {
    let ann = Machine::loopback().chat("ann");
    let data_dir = ann.profile_dir().parent().unwrap().to_owned();
    let node = Node::builder().profile("ann").data_dir(data_dir).offline(true).start().await.unwrap();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    // Texts of many lengths make SQLite move rows between pages.
    let text = |number: usize| {
        let word = if number.is_multiple_of(2) { SECRET } else { "harmless" };
        format!("{} {word}", "x".repeat(number * 37 % 1500))
    };
    let mut secrets = Vec::new();
    for first in (0..1000).step_by(100) {
        let texts: Vec<String> = (first..first + 100).map(text).collect();
        secrets.extend(room.post_texts(&texts, None).await.unwrap().into_iter().step_by(2).map(|posted| posted.key));
    }
    let guests = room.post_as(GuestId(1), &Post::text(SECRET), None).await.unwrap();
    room.post_as(GuestId(1), &Post::Retraction { to: guests }, None).await.unwrap();
    room.post_as(GuestId(1), &Post::text("oops"), None).await.unwrap();

    let edited = secrets.pop().unwrap();
    let mut posts: Vec<Post> = secrets.into_iter().map(|to| Post::Retraction { to }).collect();
    posts.extend([SECRET, "final"].map(|text| Post::Edit { to: edited, text: text.into() }));
    futures::future::try_join_all(posts.iter().map(|post| room.post(post))).await.unwrap();
    assert_eq!(room.lines(Page::These(vec![edited])).await.unwrap()[0].text(), "final");

    let profile = ann.clone();
    tokio::task::spawn_blocking(move || wait_erased(&profile)).await.unwrap();
    node.shutdown().await;
    assert_erased(&ann);
}
