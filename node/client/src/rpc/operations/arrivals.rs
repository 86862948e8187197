//! The operation that resumes at a cursor: see [`distchat_node::Arrivals`].

use std::time::Duration;

use distchat_node::{ArrivalPage, CursorError, RoomName};

use super::ClientSession;
use crate::rpc::wire::PAGE;
use crate::rpc::{Problem, operations};

operations! {
    impl ClientSession, with stubs;

    /// Returns at most [`PAGE`] lines after a cursor, and waits up to `wait_ms` for it to move. Without one, it begins at the end
    /// and answers at once, so that the caller has a cursor to save.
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
            // What has arrived meanwhile is left for the next request: a caller that crashed over it could not resume.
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
