//! A history's file that somebody has changed, or that a disk has damaged.

use std::{sync::LazyLock, time::Duration};

use distchat_node::{Node, Page, Post, inspect};
use tokio::runtime::Runtime;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime starts")
});

/// A node must start with it and show what can be shown, or say why not.
pub(super) fn run(bytes: &[u8]) {
    let home = tempfile::tempdir().expect("there is room for a file");
    let profile = home.path().join("default");
    std::fs::create_dir(&profile).expect("there is room for a directory");
    let file = profile.join("history.sqlite3");
    std::fs::write(&file, bytes).expect("there is room for a file");
    let looked = inspect::history(&file, Duration::from_secs(1));
    RUNTIME.block_on(async {
        let config = Node::builder().data_dir(home.path()).offline(true);
        let started = config.start().await;
        let Ok(node) = started else { return };
        if let Ok(rooms) = node.stored_rooms().await {
            for stored in rooms.into_iter().take(3) {
                let Ok(room) = node.open_room(&stored.name).await else { continue };
                let _ = room.lines(Page::Newest(50)).await;
                let _ = room.fingerprint().await;
                // What is acknowledged must be shown, or the node must say that nothing can be.
                if let Ok(said) = room.post(&Post::text("still here")).await
                    && let Ok(newest) = room.lines(Page::Newest(usize::from(u8::MAX))).await
                    && newest.len() < usize::from(u8::MAX)
                {
                    assert!(newest.iter().any(|message| message.key == said.key), "{looked:?}: it was acknowledged");
                }
            }
        }
        node.shutdown().await;
    });
}
