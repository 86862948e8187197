use std::time::Duration;

use super::{PeriodId, pool::MAX_OPEN};
use crate::{Node, Page, Post};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn more_periods_than_places_keep_their_lines_and_a_deleted_one_starts_over() {
    let dir = tempfile::tempdir().unwrap();
    let start = async || Node::builder().data_dir(dir.path()).offline(true).start().await.unwrap();
    let (node, mut rooms) = (start().await, Vec::new());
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
    let folders = || std::fs::read_dir(&periods).unwrap().map(|it| it.unwrap().path());
    let is_closed = |folder: &std::path::Path| !folder.join("period.sqlite3-wal").exists();
    std::fs::remove_dir_all(folders().find(|it| is_closed(it)).unwrap()).unwrap();
    for room in &rooms {
        let post = Post::text("three");
        let posting = async {
            while room.post(&post).await.is_err() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), posting).await.unwrap();
    }
    node.shutdown().await;

    let (node, mut counts) = (start().await, Vec::new());
    for room in &rooms {
        let room = node.room(room.name()).unwrap();
        assert_eq!(room.fingerprint().await.unwrap().missing, 0);
        counts.push(room.lines(Page::Newest(9)).await.unwrap().len());
    }
    counts.retain(|count| *count != 3);
    assert!(matches!(counts[..], [1] | []), "only one that was opened just then is rescued: {counts:?}");
    node.shutdown().await;
}
