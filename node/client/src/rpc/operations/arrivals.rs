//! The operation that resumes at a cursor: see [`Arrivals`].

use std::time::Duration;

use distchat_node::{ArrivalPage, Arrivals, CursorError, RoomName};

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
            return Ok(empty_page_at_end(&arrivals).await?);
        };
        let cursor = cursor.parse()?;
        if wait_ms > 0
            && let Ok(page) = tokio::time::timeout(Duration::from_millis(wait_ms), arrivals.wait(&cursor, at_most)).await
        {
            return Ok(page?);
        }
        // The caller does not wait, or nothing has arrived in time.
        Ok(arrivals.read(&cursor, at_most).await?)
    }
}

/// Returns a page without lines, whose cursor is the room's end.
async fn empty_page_at_end(arrivals: &Arrivals) -> Result<ArrivalPage, CursorError> {
    let end = arrivals.end().await?;
    // `ArrivalPage` is non-exhaustive, so only a read can make one. The read also fails if the room has ended for good.
    let mut page = arrivals.read(&end, 1).await?;
    // A line may have arrived since `end`. It is left for the next request: the caller has saved no cursor yet, so it
    // could not get the line again after a crash.
    page.has_more |= !page.lines.is_empty();
    page.lines.clear();
    page.cursor = end;
    Ok(page)
}

impl From<CursorError> for Problem {
    fn from(error: CursorError) -> Self {
        Self::new(error.code(), error.to_string())
    }
}
