//! Fetches the direct messages that a backup lacks. `retire` does that first, since nobody sends them to a retired key.

use distchat_client::catch_up;
use distchat_client::exit::Failure;
use distchat_client::rpc::{Client, FrontEnd};
use distchat_node::{DeviceError, RoomName, Standing, Timestamp};
use futures::future::join_all;

use crate::cli::commands::Context;

/// What a restored profile holds before it goes online.
pub(super) struct Restored {
    conversations: Vec<RoomName>,
    last_written: Timestamp,
}

impl Restored {
    pub(super) const WARNING: &str = "this profile was restored or copied, so newer direct messages are first fetched \
        from whoever is online. Those that have not arrived by then stay only with the people you exchanged them with";

    /// Returns `None` for any other profile. The profile's node must be shut down.
    pub(super) async fn read(context: &mut Context) -> Result<Option<Self>, Failure> {
        let node = crate::cli::builder(&context.args).offline(true).start().await.map_err(DeviceError::from)?;
        if !node.is_restored() {
            node.shutdown().await;
            return Ok(None);
        }
        let mut conversations = Vec::new();
        for contact in node.contacts() {
            if contact.standing == Standing::Accepted && contact.author != node.author() {
                conversations.push(contact.room);
            }
        }
        let last_written = node.last_written().await.map_err(DeviceError::from);
        node.shutdown().await;
        Ok(Some(Self { conversations, last_written: last_written? }))
    }

    /// Returns up to when the user's messages count as genuine: those that arrive now may be a thief's.
    pub(super) async fn catch_up(self, context: &mut Context) -> Result<Timestamp, Failure> {
        if self.conversations.is_empty() {
            return Ok(Timestamp::MAX);
        }
        let online = Client::open(crate::cli::builder(&context.args), FrontEnd::Command).await?;
        let mut failures = Vec::new();
        let mut waits = Vec::new();
        for room in &self.conversations {
            match online.visit_room(room).await {
                Ok(_) => waits.push(catch_up::wait(&online, room, context.args.linger)),
                Err(problem) => failures.push(format!("{room} could not catch up: {problem}")),
            }
        }
        let results = join_all(waits).await;
        online.shutdown().await;
        failures.extend(results.into_iter().filter_map(Result::err));
        for failure in failures {
            context.notice(failure).await?;
        }

        let after = Box::pin(Self::read(context)).await?;
        let is_unchanged = after.is_some_and(|after| after.last_written == self.last_written);
        Ok(if is_unchanged { Timestamp::MAX } else { self.last_written })
    }
}
