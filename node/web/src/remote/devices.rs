//! The owner's devices, and linking another one.

use std::time::Duration;

use distchat_client::base::clock::Clock;
use distchat_client::features::devices::giving;
use distchat_client::features::devices::report::{asking, how_to_link, row};
use distchat_client::rpc::{Client, Problem, operations};
use distchat_node::{Code, Device, DeviceKind, LinkState, RoomName};
use serde::Serialize;

use crate::calls::Caller;
use crate::lines::escaped;

/// How long a new device may take to come back with the key.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Serialize)]
pub(crate) struct Devices {
    rows: Vec<DeviceRow>,
    /// Whether the last link code still works.
    is_open: bool,
    /// The question about a device that has used that code, and waits for the owner's approval.
    asking: Option<String>,
}

#[derive(Serialize)]
struct DeviceRow {
    text: String,
    id: Option<String>,
    /// The warning, if the device runs a copy of the profile.
    clone: Option<String>,
}

impl DeviceRow {
    fn new(device: &Device) -> Self {
        let is_clone = device.id.is_some() && device.kind == DeviceKind::Clone;
        let clone = is_clone.then(|| escaped(&format!("{}; {}.", device.clone_warning(), device.clone_remedy())));
        let id = device.id.map(|id| id.to_string());
        // Only a copy needs its digits, since it may have the name of the original.
        let mut shown = device.clone();
        if clone.is_none() {
            shown.id = None;
        }
        Self { text: escaped(&row(&shown, &Clock::local())), id, clone }
    }
}

#[derive(Serialize)]
pub(crate) struct LinkCode {
    code: String,
    how: String,
}

/// Links the device that asks, and has these rooms open while it copies them.
async fn link_and_serve(node: &Client, closed_rooms: &[RoomName]) -> Result<(), Problem> {
    for room in closed_rooms {
        node.visit_room(room).await?;
    }
    let Some(id) = giving::give_key(node, CONFIRMATION_TIMEOUT).await? else {
        return Err(Problem::new(Code::Unconfirmed, "the new computer has not answered: open DistributedChat there"));
    };
    giving::serve(node, id).await
}

operations! {
    impl Caller, without stubs;

    #[operation("device-list", Read, page = Owner)]
    fn device_list(&self) -> Devices {
        let rows = self.web.node.devices().await?.iter().map(DeviceRow::new).collect();
        let state = self.web.node.link_state().await?;
        let asking = match &state {
            Some(LinkState::Asking { name, host }) => Some(escaped(&asking(name, host))),
            _ => None,
        };
        Ok(Devices { rows, is_open: state == Some(LinkState::Open), asking })
    }

    /// Allows the device that asks, and returns once it has stopped copying. The result says whether the public rooms that
    /// the user has left were too many to copy.
    #[operation("link-allow", Once, page = Owner)]
    fn link_allow(&self) -> bool {
        let node = &self.web.node;
        let to_copy = giving::rooms_to_copy(node).await?;
        let mut closed_rooms = to_copy.rooms;
        closed_rooms.retain(|room| node.room_info(room).is_none());
        let served = self.web.hosting.ended.run_until_cancelled(Box::pin(link_and_serve(node, &closed_rooms))).await;
        let Some(result) = served else { return Err(Problem::new(Code::Closed, "DistributedChat has stopped")) };
        for room in closed_rooms {
            node.end_visit(room).await?;
        }
        result.map(|()| to_copy.omits_left)
    }

    #[operation("link-code", Once, page = Owner)]
    fn link_code(&self) -> LinkCode {
        let mut how = format!("{}.", how_to_link());
        if let Some(first_letter) = how.get_mut(..1) {
            first_letter.make_ascii_uppercase();
        }
        Ok(LinkCode { code: self.web.node.offer_link().await?.expose().clone(), how })
    }
}
