//! Pages from a node before 0.7, which folds nothing, and reads a thread only backwards.

use distchat_node::{FoldedPage, Key, Page, Thread, ThreadPage};

use crate::rpc::wire::PAGE;
use crate::rpc::{Problem, Room};

impl Room {
    pub(in crate::rpc) async fn unfolded_page(&self, page: Page) -> Result<FoldedPage, Problem> {
        let mut unfolded = FoldedPage::default();
        unfolded.lines = self.lines(page.clone()).await?;
        if let Page::Newest(count) | Page::Before(_, count) | Page::After(_, count) = page {
            unfolded.more = unfolded.lines.len() == count;
        }
        Ok(unfolded)
    }

    /// Reads a thread from its end until the page lies within what was read.
    pub(in crate::rpc) async fn released_thread_page(
        &self,
        of: Key,
        page: ThreadPage,
        at_most: usize,
    ) -> Result<Thread, Problem> {
        let mut thread = self.thread(of, None, PAGE).await?;
        loop {
            let keys: Vec<Key> = thread.replies.iter().map(|reply| reply.key).collect();
            let range = page.range(&keys, at_most);
            let lacks_middle =
                matches!(page, ThreadPage::Around(reply) if reply != thread.key && !keys.contains(&reply));
            let may_begin_earlier = range.start == 0 || lacks_middle;
            if may_begin_earlier && thread.earlier > 0 {
                let mut longer = self.thread(of, keys.first().copied(), PAGE).await?;
                if !longer.replies.is_empty() {
                    longer.replies.append(&mut thread.replies);
                    thread = longer;
                    continue;
                }
            }
            thread.earlier += range.start;
            thread.later = keys.len() - range.end;
            thread.replies = thread.replies.drain(range).collect();
            return Ok(thread);
        }
    }
}
