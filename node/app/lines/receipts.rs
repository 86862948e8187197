//! Finds out which other nodes have the messages written here on disk.

use std::convert::Infallible;
use std::time::Duration;

use crate::client::rpc::Client;

/// How often the rooms are asked again. Each time, they request receipts from their peers for longer than this.
const RENEWED: Duration = Duration::from_secs(5);

/// Has the rooms request receipts from their peers, for as long as this is polled. The receipts arrive as events.
pub(super) async fn watch(node: Client) -> Infallible {
    loop {
        for info in node.rooms() {
            if let Some(room) = node.room(&info.name) {
                // A room that has failed reports that itself.
                let _ = room.delivered().await;
            }
        }
        tokio::time::sleep(RENEWED).await;
    }
}
