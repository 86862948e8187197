use std::time::Duration;

use super::{PeriodId, pool::MAX_OPEN};
use crate::{Node, Page, Post};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn more_periods_than_places_keep_their_lines_and_wait_for_a_moved_folder() {
    let dir = tempfile::tempdir().unwrap();
    let start = async || Node::builder().data_dir(dir.path()).offline(true).start().await.unwrap();
    let node = start().await;
    let mut rooms = Vec::new();
    for number in 0..MAX_OPEN + 2 {
        rooms.push(
            node.create_forgetting(&format!("r{number}").parse().unwrap(), "30d".parse().unwrap()).await.unwrap(),
        );
    }
    for text in ["one", "two"] {
        let post = Post::text(text);
        futures::future::try_join_all(rooms.iter().map(|room| room.post(&post))).await.unwrap();
        while node.search(text, 0).await.unwrap().indexing.is_some() {}
        assert_eq!(node.search(text, 100).await.unwrap().hits.len(), rooms.len());
    }
    let periods = node.directory().unwrap().join(super::PERIODS);
    assert_eq!(PeriodId::all(node.directory().unwrap()).unwrap().len(), rooms.len(), "empty periods have no folder");
    let away = periods.with_extension("away");
    // Windows moves no folder with open files.
    if cfg!(unix) {
        std::fs::rename(&periods, &away).unwrap();
        for room in [&rooms[0], &rooms[MAX_OPEN]] {
            room.post(&Post::text("refused")).await.unwrap_err();
        }
        std::fs::rename(&away, &periods).unwrap();
    }
    for room in &rooms {
        let post = Post::text("three");
        let mut refusal = None;
        let posting = async {
            while let Err(error) = room.post(&post).await {
                refusal = Some(error);
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        let posted = tokio::time::timeout(Duration::from_secs(60), posting).await;
        assert!(posted.is_ok(), "{} does not resume; its last refusal: {refusal:?}", room.name());
    }
    node.shutdown().await;

    let node = start().await;
    let mut counts = Vec::new();
    for room in &rooms {
        let room = node.room(room.name()).unwrap();
        assert_eq!(room.fingerprint().await.unwrap().missing, 0);
        counts.push(room.lines(Page::Newest(9)).await.unwrap().len());
    }
    assert_eq!(counts, [3; MAX_OPEN + 2]);
    node.shutdown().await;
}
