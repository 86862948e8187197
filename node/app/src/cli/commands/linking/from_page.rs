//! Links this computer when its page asks for that. The page stays up until the new profile has copied everything.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use distchat_client::features::service::Service;
use distchat_client::rpc::{Client, FrontEnd, Problem};
use distchat_node::{AuthorId, DeviceError, LinkCode, Multiaddr};
use distchat_web::{LinkOrder, LinkProgress, Linking};
use tokio::task::block_in_place;
use tokio::time::{Instant, sleep};

use super::copying;
use super::staging::{GrantRecord, Staging};
use crate::cli::commands::Context;
use crate::cli::{self, args::Args};

/// How long the other computer may take to be found, and the open pages to disconnect.
const TIMEOUT: Duration = Duration::from_secs(30);
/// How long a chat that has used the page's node may take to start its own.
const HANDOVER_TIME: Duration = Duration::from_millis(500);
const POLL: Duration = Duration::from_millis(50);

/// Carries out the page's orders.
pub(in crate::cli::commands) struct PageLinker {
    page: Arc<Linking>,
    service: Service,
    staging: Staging,
    /// The options of the new profile's node, for as long as it runs beside the present one.
    args: Box<Args>,
    present_author: AuthorId,
}

/// A new profile that is ready to replace the present one.
pub(in crate::cli::commands) struct CopiedProfile {
    service: Service,
    staging: Staging,
    from: String,
    missing: Vec<String>,
}

impl PageLinker {
    /// Also deals with what an earlier run has left. `outcome` is that of a swap just before.
    pub(in crate::cli::commands) fn new(
        context: &Context,
        service: Service,
        page: Arc<Linking>,
        outcome: LinkProgress,
    ) -> Self {
        let staging = Staging::beside(service.profile(), &context.args.name);
        let mut args = Box::new(context.args.clone());
        args.data_dir = Some(staging.data_dir().to_owned());
        args.nick = None;
        args.listen = context.args.listen.iter().map(with_any_port).collect();

        let is_unfinished = block_in_place(|| staging.is_linked());
        if !is_unfinished && let Err(error) = block_in_place(|| staging.discard()) {
            tracing::warn!(%error, "{} cannot be removed", staging.data_dir().display());
        }
        if is_unfinished && outcome == LinkProgress::Idle {
            page.report(LinkProgress::Unfinished { problem: "linking was interrupted".to_owned() });
        } else {
            page.report(outcome);
        }
        Self { page, service, staging, args, present_author: context.client.author() }
    }

    /// Returns once a new profile is ready.
    pub(in crate::cli::commands) async fn run(self) -> CopiedProfile {
        loop {
            Box::pin(self.await_key()).await;
            self.page.report(LinkProgress::Copying);
            match Box::pin(self.copy()).await {
                Ok((from, missing)) => {
                    return CopiedProfile { service: self.service, staging: self.staging, from, missing };
                }
                Err(failure) => self.page.report(LinkProgress::Unfinished { problem: failure.message }),
            }
        }
    }

    /// Follows orders until the new profile has the key. A new order ends the one before it.
    async fn await_key(&self) {
        let mut order = self.page.next_order().await;
        loop {
            let result = tokio::select! {
                biased;
                result = Box::pin(self.follow(order)) => result,
                next = self.page.next_order() => {
                    order = next;
                    continue;
                }
            };
            match result {
                Ok(()) if block_in_place(|| self.staging.is_linked()) => return,
                Ok(()) => self.page.report(LinkProgress::Idle),
                Err(failure) => self.page.report(LinkProgress::Failed { problem: failure.message }),
            }
            order = self.page.next_order().await;
        }
    }

    async fn follow(&self, order: LinkOrder) -> Result<(), Problem> {
        match order {
            LinkOrder::Start(code) => Box::pin(self.fetch_key(&code)).await,
            LinkOrder::Finish => Ok(()),
            LinkOrder::Cancel => self.discard(),
        }
    }

    async fn fetch_key(&self, code: &LinkCode) -> Result<(), Problem> {
        self.page.report(LinkProgress::Searching);
        self.discard()?;
        let asking = |name: &str| self.page.report(LinkProgress::Asking { name: name.to_owned() });
        let builder = cli::builder(&self.args);
        let linked = Box::pin(builder.link(code, TIMEOUT, asking)).await.map_err(without_commands)?;
        if linked.author == self.present_author {
            self.discard()?;
            return Err(Problem::usage("you already use this computer: enter a code on the new one".to_owned()));
        }
        let record = GrantRecord { from: linked.from, joined: linked.rooms, left: linked.left, missing: None };
        block_in_place(|| self.staging.write_record(&record)).map_err(disk_failure)
    }

    /// Returns the other computer's name, and what could not be copied from it.
    async fn copy(&self) -> Result<(String, Vec<String>), Problem> {
        let mut record = block_in_place(|| self.staging.read_record()).map_err(disk_failure)?;
        // Only the swap is left. The other computer may be off by now, or have closed the rooms.
        if let Some(missing) = record.missing {
            return Ok((record.from, missing));
        }
        let node = Box::pin(Client::start(cli::builder(&self.args), FrontEnd::Command)).await?;
        let copied = Box::pin(copying::copy_all(&node, &record.joined, &record.left, TIMEOUT, self.args.linger)).await;
        node.shutdown().await;
        let missing = copied.map_err(|failure| {
            tracing::warn!("linking is unfinished: {}", failure.message);
            let remedy = format!("check that {} is online, and that this computer has free space", record.from);
            Problem::unconfirmed(format!("your messages could not be copied: {remedy}"))
        })?;
        record.missing = Some(missing.clone());
        block_in_place(|| self.staging.write_record(&record)).map_err(disk_failure)?;
        Ok((record.from, missing))
    }

    fn discard(&self) -> Result<(), Problem> {
        block_in_place(|| self.staging.discard()).map_err(disk_failure)
    }
}

impl CopiedProfile {
    /// Takes the place of the present profile, whose page and node this process has stopped.
    pub(in crate::cli::commands) async fn swap(self) -> LinkProgress {
        sleep(HANDOVER_TIME).await;
        // The sockets of open pages hold the page's lock until they notice the end.
        let until = Instant::now() + TIMEOUT;
        while block_in_place(|| self.service.page()).is_some() && Instant::now() < until {
            sleep(POLL).await;
        }
        if let Some(holder) = block_in_place(|| self.service.holder()) {
            let problem = format!("DistributedChat also runs here as {holder}: {}", holder.remedy());
            return LinkProgress::Unfinished { problem };
        }
        match block_in_place(|| self.staging.swap()) {
            Ok(kept) => {
                let forgetting = block_in_place(|| distchat_node::inspect::forgetting(&kept)).unwrap_or_default();
                LinkProgress::Done {
                    from: self.from,
                    missing: self.missing,
                    missing_parts: Vec::new(),
                    kept: kept.display().to_string(),
                    keeps_disappearing: !forgetting.is_empty(),
                }
            }
            Err(error) => LinkProgress::Unfinished { problem: disk_failure(error).message },
        }
    }
}

/// The present profile's node has the ports that the user has given.
fn with_any_port(address: &Multiaddr) -> Multiaddr {
    let text = address.to_string();
    let is_port = |part: &str| part.parse::<u16>().is_ok();
    let parts: Vec<&str> = text.split('/').map(|part| if is_port(part) { "0" } else { part }).collect();
    parts.join("/").parse().unwrap_or_else(|_| address.clone())
}

fn without_commands(error: DeviceError) -> Problem {
    let message = match error {
        DeviceError::NotFound => "no computer with this code was found: both must be on the same network",
        DeviceError::Expired => "this code has been used, or has expired: get a new one",
        DeviceError::Refused => "your other computer has refused",
        DeviceError::Gone => "your other computer has refused, or has stopped: get a new code",
        error => return error.into(),
    };
    Problem::usage(message.to_owned())
}

fn disk_failure(error: io::Error) -> Problem {
    Problem::unexpected(format!("the folder for your messages cannot be used: {error}"))
}
