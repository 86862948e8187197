//! The operation that resumes at a cursor: see [`distchat_node::Arrivals`].

use std::time::Duration;

use distchat_node::{ArrivalPage, CursorError, RoomName};

use super::ClientSession;
use crate::rpc::wire::PAGE;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    /// Returns at most [`PAGE`] lines after a cursor, and waits up to `wait_ms` for something to arrive.
    ///
    /// Without a cursor, it answers at once with no lines and the cursor of the room's end, for the caller to save.
    #[operation("arrivals", Read)]
    fn arrivals(
        &self,
        room: RoomName,
        cursor: Option<String>,
        at_most: Option<usize>,
        #[serde(default)] wait_ms: u64,
        #[serde(default)] history: bool,
    ) -> ArrivalPage {
        let arrivals = self.node.arrivals(&room).with_history(history);
        let at_most = at_most.unwrap_or(PAGE);
        let Some(cursor) = cursor.filter(|cursor| !cursor.trim().is_empty()) else {
            let end = arrivals.end().await?;
            let mut page = arrivals.read(&end, 1).await?;
            // A line that has just arrived is left for the next request. The caller has no cursor yet, so it could not
            // get the line again after a crash.
            page.has_more |= !page.lines.is_empty();
            page.lines = Vec::new();
            page.cursor = end;
            return Ok(page);
        };
        let cursor = cursor.parse()?;
        if wait_ms > 0
            && let Ok(page) = tokio::time::timeout(Duration::from_millis(wait_ms), arrivals.wait(&cursor, at_most)).await
        {
            return Ok(page?);
        }
        Ok(arrivals.read(&cursor, at_most).await?)
    }
}

impl From<CursorError> for Problem {
    fn from(error: CursorError) -> Self {
        Self::new(error.code(), error.to_string())
    }
}
