//! Notices that no event brings: the chat has to wait or ask for them. JSON has none of them.

use std::collections::BTreeSet;

use distchat_client::features::nearby;
use distchat_client::features::private::via::gaps;
use distchat_client::model::report::Report;
use distchat_client::model::view::Watched;
use distchat_client::rpc::Client;
use distchat_node::RoomName;
use futures::FutureExt;
use futures::future::BoxFuture;

use super::await_if_some;

#[derive(Default)]
pub(super) struct LateNotices {
    /// Rooms that have synced, and whose missing messages are still to be counted.
    synced: BTreeSet<RoomName>,
    /// Counts the missing messages of one room.
    missing: Option<BoxFuture<'static, Option<Report>>>,
    /// Waits until the current room is empty while peers are in another.
    hint: Option<BoxFuture<'static, Option<Report>>>,
    /// Waits until a person has been without any peer for long.
    solitude: Option<BoxFuture<'static, Option<&'static str>>>,
    /// Says which days the current room may lack, if any.
    gaps: Option<Watched<Option<String>>>,
}

impl LateNotices {
    pub(super) fn watch_for_solitude(&mut self, node: &Client) {
        self.solitude = Some(nearby::Solitude::begin().wait(node.clone()).boxed());
    }

    /// Watches whether the user stays alone in a new current room, and which days it may lack.
    pub(super) fn watch_room(&mut self, node: &Client, current: Option<RoomName>) {
        self.gaps = current.clone().map(|room| Watched::new((node.clone(), room), read_gaps));
        self.hint = current.map(|room| hint(node.clone(), room).boxed());
    }

    pub(super) fn gaps_have_changed(&mut self) {
        if let Some(gaps) = &mut self.gaps {
            gaps.poll();
        }
    }

    pub(super) fn room_has_synced(&mut self, room: RoomName) {
        self.synced.insert(room);
    }

    pub(super) fn needs_tick(&self) -> bool {
        !self.synced.is_empty()
    }

    /// Starts to count what one synced room still lacks, if no count is running. Call it at each tick.
    pub(super) fn count_missing(&mut self, node: &Client) {
        if self.missing.is_some() {
            return;
        }
        let Some(name) = self.synced.pop_first() else { return };
        if let Some(room) = node.room(&name) {
            self.missing = Some(Box::pin(async move {
                let info = room.fingerprint().await.ok()?;
                Some(Report::Missing { room: name, missing: info.missing })
            }));
        }
    }

    /// Waits until a count or a watch ends, and returns its notice if it has one. Cancel safe.
    pub(super) async fn next(&mut self, node: &Client) -> Option<Report> {
        // The hint's timer is not polled while there are no peers, which saves wake-ups: a new peer's event leads here again.
        // But if another process runs the node, its peers can change without an event.
        let may_hint = self.hint.is_some() && (node.attached_to().is_some() || !node.peers().is_empty());
        tokio::select! {
            report = await_if_some(&mut self.missing) => report,
            report = await_if_some(&mut self.hint), if may_hint => report,
            text = changed_gaps(self.gaps.as_mut()) => text.map(Report::Notice),
            text = await_if_some(&mut self.solitude) => text.map(|text| Report::Notice(text.into())),
        }
    }
}

async fn read_gaps((node, room): (Client, RoomName)) -> Option<Option<String>> {
    let open = gaps::of(&node, &room).await.ok()?;
    Some(gaps::notice(&open))
}

async fn changed_gaps(watched: Option<&mut Watched<Option<String>>>) -> Option<String> {
    match watched {
        Some(watched) => watched.changed().await,
        None => std::future::pending().await,
    }
}

/// Says where the others are, unless somebody comes into this room first.
async fn hint(node: Client, room: RoomName) -> Option<Report> {
    loop {
        tokio::time::sleep(nearby::INTERVAL).await;
        if node.room_info(&room)?.peers > 0 {
            return None;
        }
        if let Some(text) = nearby::kept_out(&node, &room).await {
            return Some(Report::Notice(text));
        }
        if let Some(others) = nearby::describe(&nearby::rooms(&node, &room).await) {
            return Some(Report::Notice(format!("you are alone in {room}, and {others}: /join ROOM goes there")));
        }
    }
}
