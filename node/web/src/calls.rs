//! The calls of a page. Each names an operation of the page, or one of the node that is declared as open to the page.

use std::sync::Arc;

use distchat_client::rpc::{self, Operation, PageAccess, Problem, verb_of};
use distchat_node::{Code, RoomName};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::mpsc;

use super::access::{User, forbidden};
use super::lines::HexKey;
use super::{Web, alerts, completion, guests, lines, network, presence, remote, screen, sidebar, submit, welcome};

pub(super) const TABLES: &[&[Operation<Caller>]] = &[
    lines::OPERATIONS,
    submit::OPERATIONS,
    sidebar::OPERATIONS,
    alerts::OPERATIONS,
    network::OPERATIONS,
    welcome::OPERATIONS,
    guests::OPERATIONS,
    remote::HOSTING,
    remote::PHONES,
    remote::DEVICES,
    guests::MODERATION,
    guests::SEARCH,
    presence::OPERATIONS,
    screen::OPERATIONS,
    completion::OPERATIONS,
    super::teams::OPERATIONS,
    super::teams::EXPORT,
    super::lists::OPERATIONS,
    super::lists::CARDS,
    super::desktop::OPERATIONS,
    super::desktop::BACKUP,
    super::desktop::LINKING,
];

/// The fields in which the page sends a [`HexKey`].
const KEY_FIELDS: [&str; 5] = ["key", "to", "before", "after", "up_to"];

/// The logged-in page that has made a call. Each call gets its own.
pub(super) struct Caller {
    pub(super) web: Arc<Web>,
    pub(super) user: User,
    /// The number of this call. A page's calls are numbered in the order in which it has made them.
    pub(super) call_number: u64,
    pub(super) screen: mpsc::Sender<screen::ScreenRequest>,
}

impl Caller {
    /// Returns the result as JSON.
    pub(super) async fn perform(&self, mut request: Value) -> Result<String, Problem> {
        if let Some(guest) = self.user.guest() {
            guest.charge_call()?;
        }
        decode_keys(&mut request);
        if let Some(operation) = Operation::find(TABLES, verb_of(&request)) {
            self.authorize(operation.page, &request)?;
            return operation.call(&request)?.perform(self).await;
        }
        let operation = Operation::find(rpc::TABLES, verb_of(&request));
        let operation = operation.ok_or_else(|| Problem::unknown_verb(verb_of(&request)))?;
        self.authorize(operation.page, &request)?;
        // The node may run in another process, so it gets the request as JSON. Decoding it here only checks the arguments.
        operation.call(&request)?;
        self.web.node.forward(operation.effect, &request).await
    }

    pub(super) async fn tell_screen(&self, request: screen::ScreenRequest) {
        // This fails only if the page has gone.
        let _ = self.screen.send(request).await;
    }

    fn authorize(&self, access: PageAccess, request: &Value) -> Result<(), Problem> {
        let room = request.get("room").and_then(|room| RoomName::deserialize(room).ok());
        match (access, self.user.guest()) {
            (PageAccess::Nobody, _) => Err(Problem::new(Code::Forbidden, "the page cannot do that")),
            (_, None) => Ok(()),
            (PageAccess::Guests, Some(guest)) if room.as_ref() == Some(&guest.identity.room) => Ok(()),
            (_, Some(_)) => Err(forbidden()),
        }
    }
}

/// Rewrites each [`HexKey`] in the [`KEY_FIELDS`], also of nested objects, as the JSON of a `Key`, which operations expect.
fn decode_keys(request: &mut Value) {
    let Some(fields) = request.as_object_mut() else { return };
    for (name, value) in fields {
        match HexKey::deserialize(&*value) {
            Ok(HexKey(key)) if KEY_FIELDS.contains(&name.as_str()) => *value = serde_json::json!(key),
            _ => decode_keys(value),
        }
    }
}
