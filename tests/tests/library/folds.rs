//! Pages with folded threads, and pages of a thread.

use distchat_node::{Key, Line, Page, Post, Room, ThreadPage};

use super::start;

async fn say(room: &Room, text: &str) -> Key {
    room.post(&Post::text(text)).await.unwrap().key
}

async fn reply(room: &Room, to: Key) -> Key {
    room.post(&Post::Reply { to, text: "reply".into() }).await.unwrap().key
}

fn keys(lines: &[Line]) -> Vec<Key> {
    lines.iter().map(|line| line.key).collect()
}

/// Returns the keys of all rows, which must be the same in both directions.
async fn rows(room: &Room, page_size: usize) -> Vec<Key> {
    let mut page = room.folded_lines(Page::Newest(page_size)).await.unwrap();
    let mut backwards = keys(&page.lines);
    while page.more {
        page = room.folded_lines(Page::Before(backwards[0], page_size)).await.unwrap();
        backwards = [keys(&page.lines), backwards].concat();
    }

    let mut page = room.folded_lines(Page::After(Key::MIN, page_size)).await.unwrap();
    let mut forwards = keys(&page.lines);
    while page.more {
        page = room.folded_lines(Page::After(*forwards.last().unwrap(), page_size)).await.unwrap();
        forwards.extend(keys(&page.lines));
    }
    assert_eq!(forwards, backwards);
    forwards
}

#[tokio::test]
async fn only_threads_with_a_root_and_several_replies_fold_also_across_a_move() {
    let node = start("user").await;
    let old = node.create_private(&"old".parse().unwrap()).await.unwrap();
    let root = say(&old, "root").await;
    reply(&old, root).await;
    let branch = reply(&old, root).await;
    let other = say(&old, "other").await;
    let room = node.replace_private(old.name(), &[]).await.unwrap();
    reply(&room, root).await;
    let single = reply(&room, other).await;
    let newest = reply(&room, branch).await;
    let orphan = reply(&room, root.next()).await;
    let second_orphan = reply(&room, root.next()).await;

    for page_size in [1, 2, 100] {
        assert_eq!(rows(&room, page_size).await, [root, other, single, newest, orphan, second_orphan]);
    }
    let page = room.folded_lines(Page::Newest(4)).await.unwrap();
    let folded: Vec<bool> = page.lines.iter().map(|line| line.folded).collect();
    assert_eq!(folded, [false, true, false, false]);
    assert_eq!(keys(&page.roots), [root]);
    assert_eq!(page.roots[0].replies, 4);
    assert_eq!(room.lines(Page::Newest(100)).await.unwrap().len(), 9);
    node.shutdown().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn long_chain_is_one_row_and_is_read_around_any_reply() {
    let node = start("user").await;
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let before = say(&room, "before").await;
    let root = say(&room, "root").await;
    let mut replies = Vec::new();
    let mut newest = root;
    for _ in 0..1_050 {
        newest = reply(&room, newest).await;
        replies.push(newest);
    }

    assert_eq!(rows(&room, 2).await, [before, root, newest]);
    let page = room.folded_lines(Page::Newest(100)).await.unwrap();
    assert_eq!(keys(&page.lines), [before, root, newest]);
    assert_eq!(page.lines[2].thread, Some(root));
    assert_eq!(page.roots[0].replies, 1_050);

    for (page, range) in [
        (ThreadPage::Around(replies[20]), 15..25),
        (ThreadPage::Around(replies[1]), 0..10),
        (ThreadPage::Around(newest), 1_040..1_050),
        (ThreadPage::Around(root), 1_040..1_050),
        (ThreadPage::Before(replies[3]), 0..3),
        (ThreadPage::After(replies[1_045]), 1_046..1_050),
    ] {
        let thread = room.thread_page(newest, page, 10).await.unwrap();
        assert_eq!(thread.earlier, range.start, "{page:?}");
        assert_eq!(thread.later, replies.len() - range.end, "{page:?}");
        assert_eq!(keys(&thread.replies), &replies[range], "{page:?}");
    }
    node.shutdown().await;
}
