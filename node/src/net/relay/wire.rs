//! The frames between a node and a relay. PROTOCOL.md specifies their bytes.
//!
//! The *token* is here the secret in a relay's address. A *position* is an item's place in the relay's mailbox.
//!
//! A file travels as numbered *parts*. The network task sends its requests only to a relay whose welcome has `max_file`.

use distchat_crdt::{
    relay::{Lock, Tag, Token, WithdrawalKey},
    sync::{Blob, List, MAX_GOSSIP, SEAL_LEN},
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub(crate) const PROTOCOL: &str = "/distchat/relay/2";
/// How many tags a node can name, and of how many peers it is told.
pub(crate) const MAX_TAGS: usize = 1024;
pub(crate) const MAX_PEERS: usize = 256;
/// How many items a page has at most, and how many bytes in all.
pub(crate) const PAGE_ITEMS: usize = 1024;
pub(crate) const PAGE_BYTES: usize = 256 * 1024;
/// A full page, with a few bytes of CBOR around each item.
pub(crate) const MAX_FRAME: usize = PAGE_BYTES + 8 * PAGE_ITEMS;
/// An item or a part, with the CBOR around it. A stranger can make a relay hold this much for each open request.
pub(crate) const MAX_REQUEST: usize = 66 * 1024;
/// How many bytes of a file are in each part but the last, before sealing.
pub(crate) const PART_LEN: usize = 64 * 1024;
/// How much longer a sealed part is at most. It has a proof, of 28 pairs of hashes for the largest file.
pub(crate) const MAX_PART_EXTRA: usize = 28 * 64 + SEAL_LEN;

/// Sealed messages of one room.
pub(crate) type Item = Blob<{ MAX_GOSSIP + SEAL_LEN }>;
/// A sealed part of a file.
pub(crate) type Part = Blob<{ PART_LEN + MAX_PART_EXTRA }>;

/// How many parts a file of `size` bytes has. An empty file has one.
pub(crate) fn part_count(size: u64) -> u64 {
    size.div_ceil(PART_LEN as u64).max(1)
}

/// How many bytes of the file are in a part, before sealing. Returns `None` if the file has no such part.
pub(crate) fn part_len(size: u64, number: u64) -> Option<usize> {
    if number >= part_count(size) {
        return None;
    }
    let rest = size - number * PART_LEN as u64;
    Some(rest.min(PART_LEN as u64) as usize)
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Comes first, and again when the tags change. `port` is where the node listens by QUIC.
    Hello {
        token: Token,
        tags: List<Tag, MAX_TAGS>,
        port: Option<u16>,
    },
    /// Is answered when there is news.
    Wait,
    /// `keep` is in seconds. Without it, the relay keeps the item as long as it keeps any. Without a `lock`, nobody can
    /// withdraw it.
    Deposit {
        tag: Tag,
        keep: Option<u32>,
        lock: Option<Lock>,
        item: Item,
    },
    /// Deletes the tag's items with this key's lock, up to and including a position.
    Withdraw {
        tag: Tag,
        key: WithdrawalKey,
        through: u64,
    },
    Fetch {
        tag: Tag,
        after: u64,
    },
    /// A relay knows a file by its tag together with its `size`, which is in bytes before sealing.
    File {
        tag: Tag,
        size: u64,
        request: FileRequest,
    },
}

/// Parts are numbered from 0. Requests may come in any order, and may be repeated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FileRequest {
    /// Is answered by [`Response::Stored`]. If the relay lacks the file and would not take it, this is refused like a deposit.
    Status,
    /// Is answered by [`Response::Stored`]. `part` has [`part_len`] bytes, and up to [`MAX_PART_EXTRA`] more. A part that is there
    /// already stays. `keep` is as for an item, and counts from the first part that arrives.
    Deposit { number: u64, keep: Option<u32>, part: Part },
    /// Is answered by [`Response::Part`], also while the file is not whole.
    Fetch { number: u64 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Response {
    /// `mailbox` is a random id. Positions mean something only in one mailbox.
    Welcome {
        mailbox: u64,
        /// For how many seconds the relay keeps an item or a file at most.
        keep: u32,
        /// The size of the largest file that the relay takes. Without it, the relay takes none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        max_file: Option<u64>,
    },
    News(News),
    /// The item is on disk.
    Deposited,
    /// The items are gone from the disk.
    Withdrawn,
    /// `last` is the position after which to fetch next.
    Page {
        items: List<Item, PAGE_ITEMS>,
        last: u64,
        more: bool,
    },
    /// The relay has the file's first `parts` parts, and lacks the next one. The number falls if the file is evicted, or the
    /// relay loses power. If the file is `whole`, all of it is on disk.
    Stored {
        parts: u64,
        whole: bool,
    },
    /// Answers [`FileRequest::Status`] for a file that was whole, and has expired or was deleted to make space.
    Evicted,
    /// `None` if the relay lacks the part.
    Part(Option<Part>),
    Refused(Refusal),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct News {
    /// The multiaddrs from which the node's two connections come, by TCP and by QUIC.
    pub(crate) observed: List<Blob<64>, 2>,
    /// Whether the node's router keeps its UDP port. `None` if no UDP has come.
    pub(crate) keeps_port: Option<bool>,
    /// All nodes with a tag in common, if they have changed.
    pub(crate) peers: Option<List<Listed, MAX_PEERS>>,
    /// The tags with new items.
    pub(crate) mail: List<Tag, MAX_TAGS>,
    /// The relay's clock, in milliseconds since 1970.
    pub(crate) time: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Listed {
    pub(crate) peer: Blob<64>,
    /// Whether this peer's hello came before that of the node that is told. The later one dials.
    pub(crate) earlier: bool,
    /// As in [`News`], for this peer's router.
    pub(crate) keeps_port: Option<bool>,
    /// Whether the relay sees both nodes at one IP address, so that they are behind the same router.
    pub(crate) same_address: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Error, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Refusal {
    #[error("its address was replaced; get the new one from a member, and give it to `via` or `team via`")]
    Token,
    #[error("it serves as many computers as its --max-connections allows")]
    Connections,
    #[error("it carries as many connections as its --max-circuits allows")]
    Circuits,
    #[error("this computer has more rooms there than its --max-tags allows")]
    Tags,
    #[error("its mailbox holds as much as its --max-stored allows")]
    Stored,
    #[error("its mailbox holds as much of this room as its --max-stored-per-room allows")]
    StoredPerTag,
    #[error("its disk is full, fails, or is too slow")]
    Disk,
    /// This and the following ones answer only [`Request::File`].
    #[error("the file is larger than its --max-file or --max-stored-files allows")]
    FileSize,
    #[error("a part of the file has a wrong number or length")]
    Part,
    /// The request may succeed a little later.
    #[error("it is busy with other files")]
    Busy,
}
