//! A guest's search. The invariant: its result depends on the guest's room alone.

use distchat_client::features::search;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{Key, RoomName};

use crate::calls::Caller;
use crate::lines::{Found, Hit};

operations! {
    impl Caller, without stubs;

    /// Returns the newest hits.
    #[operation("search-room", Read, page = Guests)]
    fn search_room(&self, room: RoomName, words: String) -> Vec<Hit> {
        Ok(self.search_room_page(room, words, None).await?.hits)
    }

    /// Returns the hits before a key. `indexing` is always false, because it would reveal activity in the host's other rooms.
    #[operation("search-room-page", Read, page = Guests)]
    fn search_room_page(&self, room: RoomName, words: String, before: Option<Key>) -> Found {
        let results = search::page_within(&self.web.room(&room), self.user.author(&self.web), &words, before).await?;
        let mut found = Found::new(&words, results);
        found.indexing = false;
        Ok(found)
    }
}
