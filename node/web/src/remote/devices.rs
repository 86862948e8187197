//! The owner's devices, and linking another one.

use distchat_client::clock::Clock;
use distchat_client::devices::report::{asking, how_to_link, row};
use distchat_client::rpc::{Problem, operations};
use distchat_node::{Device, DeviceKind, LinkState};
use serde::Serialize;

use crate::calls::Caller;
use crate::lines::escaped;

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
    /// Set if the device runs a copy of the profile. It holds the warning, and the command with which a page of release
    /// 0.6 accepts the copy.
    clone: Option<(String, String)>,
}

impl DeviceRow {
    fn new(device: &Device) -> Self {
        let clone = match device.id {
            Some(id) if device.kind == DeviceKind::Clone => {
                let warning = escaped(&format!("{}; {}.", device.clone_warning(), device.clone_remedy()));
                Some((warning, format!("/devices accept {id}")))
            }
            _ => None,
        };
        let id = device.id.map(|id| id.to_string());
        Self { text: escaped(&row(device, &Clock::local())), id, clone }
    }
}

#[derive(Serialize)]
pub(crate) struct LinkCode {
    code: String,
    how: String,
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

    #[operation("link-code", Once, page = Owner)]
    fn link_code(&self) -> LinkCode {
        let mut how = format!("{}.", how_to_link());
        if let Some(first_letter) = how.get_mut(..1) {
            first_letter.make_ascii_uppercase();
        }
        Ok(LinkCode { code: self.web.node.offer_link().await?.expose().clone(), how })
    }
}
