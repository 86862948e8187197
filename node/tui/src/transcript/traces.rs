//! How the lines of a room have come, as far as `/trace` has seen it.

use std::collections::BTreeMap;

use distchat_client::output::text::trace;
use distchat_node::{AuthorId, Key, Transfer};

use super::names::MemberNames;

/// How many lines keep their route. Those of the oldest lines are dropped first.
const MAX_ROUTES: usize = 2_000;

#[derive(Debug, Default)]
pub(crate) struct Routes(BTreeMap<Key, (Transfer, Option<AuthorId>)>);

impl Routes {
    pub(crate) fn add(&mut self, lines: &[Key], by: Transfer, from: Option<AuthorId>) {
        self.0.extend(lines.iter().map(|key| (*key, (by, from))));
        while self.0.len() > MAX_ROUTES {
            self.0.pop_first();
        }
    }

    /// Returns what follows a line's text.
    pub(super) fn mark(&self, line: Key, names: &MemberNames) -> Option<String> {
        let (by, from) = self.0.get(&line)?;
        let name = from.map(|author| names.of(author));
        Some(format!(" ({})", trace::route(*by, name.as_deref())))
    }
}
