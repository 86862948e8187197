//! People, as reports name them.

use distchat_crdt::AuthorId;
use serde::{Deserialize, Serialize};

/// An author, and their name if this profile knows one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Person {
    /// The author.
    pub author: AuthorId,
    /// The name, which is raw.
    pub nick: Option<String>,
}
