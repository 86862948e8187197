//! Who is typing, and which guests are online: what pages tell the node, and what they are told.

use std::time::Duration;

use distchat_client::rpc::{Problem, operations};
use distchat_node::{AuthorId, RoomName, Typist};
use tokio::sync::OwnedSemaphorePermit;

use super::Web;
use super::access::{Audience, User};
use super::calls::Caller;
use super::guests::Guest;
use super::hub::Push;

/// How often the node is told again that a guest is online.
const RENEWAL: Duration = Duration::from_secs(10);
/// How many typists a page is told of. It names up to two, needs a third to say "several", and skips its own user.
const MAX_TYPISTS: usize = 4;

/// Runs `page` until it ends, or its user is signed out. A guest is listed as online meanwhile. `permit` is the one from
/// [`Guest::open_page`].
pub(super) async fn run_page(
    web: &Web,
    user: &User,
    permit: Option<OwnedSemaphorePermit>,
    page: impl Future<Output = ()>,
) {
    let page = user.dismissal().run_until_cancelled_owned(page);
    let Some(guest) = user.guest() else {
        page.await;
        return;
    };
    let renew = async {
        loop {
            report(web, guest).await;
            tokio::time::sleep(RENEWAL).await;
        }
    };
    tokio::select! {
        _ = page => {}
        () = renew => {}
    }
    // If this was the guest's last page, the report now says that they are offline.
    drop(permit);
    report(web, guest).await;
}

async fn report(web: &Web, guest: &Guest) {
    let reported = web.node.set_guest_online(guest.identity.room.clone(), guest.identity.id, guest.is_online());
    // The room may be closed. The guest can chat all the same.
    if let Err(problem) = reported.await {
        tracing::debug!(%problem, "other front ends do not learn whether a guest is online");
    }
}

/// Guests do not notice whom the host has muted, nor that the host has turned typing off.
pub(super) fn typing(room: &RoomName, typists: &[Typist], audience: Audience) -> Push {
    let shown = typists.iter().filter(|typist| !typist.hidden || audience == Audience::Guests);
    let authors: Vec<AuthorId> = shown.map(|typist| typist.author).take(MAX_TYPISTS).collect();
    Push::Typing { room: room.clone(), authors }
}

operations! {
    impl Caller, without stubs;

    #[operation("typing", Idempotent, page = Guests)]
    fn typing(&self, room: RoomName, typing: bool) {
        self.web.node.set_typing(room, self.user.guest_id(), typing).await
    }
}
