//! A guest's search. The invariant: its result depends on the guest's room alone.

use distchat_node::RoomName;

use crate::client::rpc::{Problem, operations};
use crate::client::search;
use crate::web::calls::Caller;
use crate::web::lines::Hit;

operations! {
    impl Caller, without stubs;

    /// Does not say whether the index is complete, because that tells of the other rooms.
    #[operation("search-room", Read, page = Guests)]
    fn search_room(&self, room: RoomName, words: String) -> Vec<Hit> {
        let hits = search::within(&self.web.room(&room), &words).await?;
        Ok(hits.into_iter().map(|hit| Hit::new(&hit.room, &hit.message.into())).collect())
    }
}
