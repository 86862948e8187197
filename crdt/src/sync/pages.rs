//! The pages that a session has fetched, and that wait to be merged.

use super::{
    replica::transfer::{Piece, as_piece},
    session::ANSWER_COST,
    want::Want,
};
use crate::{Key, Timestamp};

/// The messages of a page, still encoded.
#[derive(Debug)]
pub(super) struct FetchedPage {
    pub(super) messages: Vec<u8>,
    /// The ranges that the page has answered, newest first, without the parts that remain to be fetched.
    pub(super) answered: Vec<Want>,
    /// Whether the last of these ranges is only a part of the one that was asked for.
    pub(super) has_cuts: bool,
}

impl FetchedPage {
    pub(super) fn partly_answered(&self) -> Option<&Want> {
        self.answered.last().filter(|_| self.has_cuts)
    }

    /// The key below which the page's messages lie.
    fn end(&self) -> Key {
        self.answered.first().map_or(Key::last_of(Timestamp::MAX), Want::end)
    }

    /// The memory that the page takes, in bytes.
    fn cost(&self) -> usize {
        let of_ranges: usize = self.answered.iter().map(Want::size).sum();
        self.messages.len() + of_ranges + ANSWER_COST
    }
}

#[derive(Debug, Default)]
pub(super) struct WaitingPages {
    /// The newest page is the last.
    pages: Vec<FetchedPage>,
    /// The cost of these pages.
    bytes: usize,
    /// The credit for the new messages that the peer has delivered in this session, in bytes.
    earned: usize,
}

impl WaitingPages {
    pub(super) fn add(&mut self, page: FetchedPage) {
        self.bytes += page.cost();
        let place = self.pages.partition_point(|other| other.end() < page.end());
        self.pages.insert(place, page);
    }

    pub(super) fn take_newest(&mut self) -> Option<FetchedPage> {
        let page = self.pages.pop()?;
        self.bytes -= page.cost();
        Some(page)
    }

    pub(super) fn newest_end(&self) -> Option<Key> {
        self.pages.last().map(FetchedPage::end)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn earn(&mut self, bytes: usize) {
        self.earned = self.earned.saturating_add(bytes);
    }

    /// A peer is charged for a page when it is merged. Until then, it owes what its credit does not cover.
    pub(super) fn debt(&self) -> usize {
        self.bytes.saturating_sub(self.earned)
    }

    /// Where the newest range of each page begins.
    pub(super) fn starts(&self) -> impl Iterator<Item = Key> {
        self.pages.iter().filter_map(|page| page.answered.first()).map(Want::start)
    }

    /// Whether any peer could deliver all of these pages again.
    pub(super) fn are_all_pieces(&self, upper: Timestamp) -> bool {
        let mut answered = self.pages.iter().flat_map(|page| &page.answered);
        answered.all(|want| as_piece(&want.range, upper).is_some())
    }

    /// The pieces that must be fetched again if these pages are never merged.
    pub(super) fn pieces(&self, upper: Timestamp) -> impl Iterator<Item = Piece> {
        let answered = self.pages.iter().flat_map(|page| &page.answered);
        let pieces = answered.filter_map(move |want| as_piece(&want.range, upper));
        pieces.filter(|piece| piece.from < piece.below)
    }
}
