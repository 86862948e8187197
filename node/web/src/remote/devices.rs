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
    /// Whether the last code still works.
    is_open: bool,
    /// The question about a device that has used it.
    asking: Option<String>,
}

#[derive(Serialize)]
struct DeviceRow {
    text: String,
    id: Option<String>,
    /// Of a clone: the warning, and for a page of release 0.6 the line that accepts it.
    clone: Option<(String, String)>,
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
        let shown = |device: &Device| {
            let warning = escaped(&format!("{}; {}.", device.clone_warning(), device.clone_remedy()));
            let clone = device.id.filter(|_| device.kind == DeviceKind::Clone);
            let clone = clone.map(|id| (warning, format!("/devices accept {id}")));
            let id = device.id.map(|id| id.to_string());
            DeviceRow { text: escaped(&row(device, &Clock::local())), id, clone }
        };
        let (rows, state) = (self.web.node.devices().await?.iter().map(shown).collect(), self.web.node.link_state().await?);
        let asking = if let Some(LinkState::Asking { name, host }) = &state { Some(escaped(&asking(name, host))) } else { None };
        Ok(Devices { rows, is_open: state == Some(LinkState::Open), asking })
    }

    #[operation("link-code", Once, page = Owner)]
    fn link_code(&self) -> LinkCode {
        let mut how = format!("{}.", how_to_link());
        how.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
        Ok(LinkCode { code: self.web.node.offer_link().await?.expose().clone(), how })
    }
}
