//! Lets guests in, and ends that, while the program runs.
//!
//! The invariant: the guests' listener exists only while a room is open to them. Which room is open is never stored, so a start opens only
//! what its command line names.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use distchat_client::rpc::{Problem, operations};
use distchat_node::{Code, RoomName};
use serde::Serialize;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::ports;
use crate::access::{self, Audience};
use crate::calls::Caller;
use crate::guests::{Guests, code};
use crate::public_url::PublicUrl;
use crate::{Web, WebOptions, lock, routes};

/// If the listener takes fewer connections than this, a full room of guests does not fit.
const ENOUGH_CONNECTIONS: usize = 256;

pub(crate) struct Hosting {
    pub url: Option<PublicUrl>,
    address: Option<SocketAddr>,
    /// The room that the command line has opened to guests.
    at_start: Option<RoomName>,
    current: Mutex<Option<HostedRoom>>,
    /// The listener's task. Locked while guests are let in or out.
    listener: tokio::sync::Mutex<Option<JoinHandle<Option<()>>>>,
    /// Cancelled when the server ends.
    pub ended: CancellationToken,
}

struct HostedRoom {
    guests: Arc<Guests>,
    /// What the host should know about how the guests were let in.
    notices: Vec<String>,
}

impl Hosting {
    pub(crate) fn new(options: &WebOptions) -> Self {
        Self {
            url: options.guest_public_url.clone(),
            address: options.guest_listen,
            at_start: options.guests.clone(),
            current: Mutex::default(),
            listener: Default::default(),
            ended: CancellationToken::new(),
        }
    }

    pub(crate) fn guests(&self) -> Option<Arc<Guests>> {
        lock(&self.current).as_ref().map(|hosted| hosted.guests.clone())
    }

    pub(crate) fn notices(&self) -> Vec<String> {
        lock(&self.current).as_ref().map(|hosted| hosted.notices.clone()).unwrap_or_default()
    }

    pub(crate) async fn begin(&self, web: &Arc<Web>, room: RoomName) -> Result<(), Problem> {
        let mut task = self.listener.lock().await;
        if let Some(guests) = self.guests() {
            if guests.room == room {
                return Ok(());
            }
            let why = format!("guests are in {} already: choose “End guest access” first", guests.room);
            return Err(Problem::new(Code::Usage, why));
        }
        // The code is selected first, because that reads the last run's port, which `bind` overwrites.
        let has_older_code = web.saved.change(|saved| code::select(saved, &room)).await?;
        let has_proxy = self.url.is_some();
        let (listener, port_notice) = ports::bind(&web.saved, Audience::Guests, self.address, has_proxy).await?;

        let mut notices: Vec<String> = port_notice.into_iter().collect();
        if has_older_code {
            let hint = "if it was shown for another room, make a new one under Settings › Guests";
            notices.push(format!("the guests' code is from a version that did not note its room: {hint}"));
        }
        let max_connections = access::max_guest_connections();
        if max_connections < ENOUGH_CONNECTIONS {
            notices.push(format!(
                "fewer than {max_connections} guests can be connected at once: raise `ulimit -n` for more"
            ));
        }

        // The QR code for the owner's phone may still be in the terminal, where a guest could scan it in place of theirs.
        web.phones.void_code();
        let guests = Guests::new(room, listener.address, self.url.clone(), &web.saved);
        *lock(&self.current) = Some(HostedRoom { guests: Arc::new(guests), notices });
        let serving = listener.serve(routes::router(web.clone(), Audience::Guests), max_connections);
        *task = Some(tokio::spawn(self.ended.clone().run_until_cancelled_owned(serving)));
        Ok(())
    }

    /// Closes the port and the guests' pages. The code and the guests stay in the profile.
    pub(crate) async fn end(&self) {
        let mut task = self.listener.lock().await;
        if let Some(task) = task.take() {
            task.abort();
            if let Err(error) = task.await
                && error.is_panic()
            {
                tracing::error!(%error, "the guests' listener has crashed");
            }
        }
        let Some(hosted) = lock(&self.current).take() else { return };
        for guest in hosted.guests.all() {
            guest.removed.cancel();
        }
    }
}

#[derive(Serialize)]
pub(crate) struct HostingStatus {
    /// Where guests are let in.
    room: Option<RoomName>,
    /// Where the command line lets them in, and so will after a restart.
    at_start: Option<RoomName>,
    choices: Vec<HostingChoice>,
    is_encrypted: bool,
    notices: Vec<String>,
}

#[derive(Serialize)]
struct HostingChoice {
    room: RoomName,
    /// How many guests of earlier times would be back in.
    guests: usize,
}

operations! {
    impl Caller, without stubs;

    #[operation("hosting", Read, page = Owner)]
    fn hosting(&self) -> HostingStatus {
        let Web { hosting, node, saved, .. } = &*self.web;
        let choice = |room: RoomName| {
            let guests = saved.read(|saved| saved.guests.iter().filter(|guest| guest.room == room).count());
            HostingChoice { room, guests }
        };
        Ok(HostingStatus {
            room: hosting.guests().map(|guests| guests.room.clone()),
            at_start: hosting.at_start.clone(),
            choices: node.rooms().into_iter().map(|info| info.name).filter(RoomName::is_public).map(choice).collect(),
            is_encrypted: hosting.url.is_some(),
            notices: hosting.notices(),
        })
    }

    #[operation("begin-hosting", Idempotent, page = Owner)]
    fn begin_hosting(&self, room: RoomName) {
        if !room.is_public() || self.web.node.room_info(&room).is_none() {
            return Err(Problem::new(Code::Usage, "guests can be let only into a public room that you have joined"));
        }
        self.web.hosting.begin(&self.web, room).await
    }

    #[operation("end-hosting", Idempotent, page = Owner)]
    fn end_hosting(&self) {
        self.web.hosting.end().await;
        Ok(())
    }
}
