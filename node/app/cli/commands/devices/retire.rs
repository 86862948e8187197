//! `distchat retire`: gives up the profile's key for a new one.
//!
//! The new key is made in the profile `NAME.next`, while both nodes are offline. Only then do the folders change their names,
//! so a command that was interrupted can be repeated.

use std::fs;
use std::path::PathBuf;

use clap::Args;
use distchat_node::{AuthorId, Builder, Config, DeviceError, Node, RoomName, Timestamp};
use futures::future::join_all;

use crate::cli::commands::context::Context;
use crate::cli::commands::export::sync_name;
use crate::client::catch_up;
use crate::client::devices::{RETIRING, report::DeviceReport};
use crate::client::moment::Moment;
use crate::client::private::{self, report::Private};
use crate::client::report::Report;
use crate::client::rpc::{Client, FrontEnd};
use crate::process::exit::{Failure, IN_USE};

/// Give up your key after a device is lost, and move on to a new one.
///
/// Nothing else may use the profile meanwhile.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Retire {
    /// When the device was lost, such as 2026-03-01 or 2d; what your key has written since is marked, too
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Do not ask, and move every private room on with all its other members
    #[arg(short, long)]
    yes: bool,
}

fn named(config: &Config, profile: String) -> Config {
    Config { profile, ..config.clone() }
}

fn directory(config: &Config) -> Result<PathBuf, Failure> {
    Ok(config.directory().map_err(DeviceError::from)?.ok_or(DeviceError::InMemory)?)
}

impl Retire {
    /// The context's node is offline, unless it is another program's.
    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let config = crate::cli::config(&context.args);
        directory(&config)?;
        if let Some(process) = context.client.attached_to() {
            let message = format!("profile `{}` is in use by process {process}: stop that first", config.profile);
            return Err(Failure { message, code: IN_USE });
        }
        for line in RETIRING.lines() {
            context.notice(line.to_owned()).await?;
        }
        let old = context.client.author();
        if !self.yes {
            context.confirm(&format!("retire the key {}?", old.short()), "your key stays as it is").await?;
        }
        context.client.shutdown().await;
        let next = named(&config, format!("{}.next", config.profile));
        let (new, rooms) = Box::pin(self.make_successor(context, &config, &next)).await?;
        let profile = tokio::task::block_in_place(|| swap(&config, &next))?;
        context.mention(&Report::Device(DeviceReport::Retired { old, new, profile: profile.clone() })).await?;

        context.client = start(context, profile).await?;
        spread(context).await?;
        context.client.shutdown().await;
        context.client = start(context, config.profile.clone()).await?;
        spread(context).await?;
        for room in rooms {
            self.move_on(context, room, old).await?;
        }
        context.linger().await;
        Ok(())
    }

    async fn make_successor(
        &self,
        context: &mut Context,
        config: &Config,
        next: &Config,
    ) -> Result<(AuthorId, Vec<RoomName>), Failure> {
        let envelopes = !context.args.no_envelopes;
        let offline = async |config: &Config| -> Result<Node, DeviceError> {
            Ok(Builder::from(config.clone()).offline(true).conversations(true).envelopes(envelopes).start().await?)
        };
        let (old, new) = (offline(config).await?, offline(next).await?);
        let mut notices = old.subscribe_to_notices();
        let until = self.since.map_or(Timestamp::MAX, |since| Timestamp::from_millis(since.millis()));
        let rooms = old.retire(&new, until).await;
        tokio::join!(old.shutdown(), new.shutdown());
        while let Some(update) = notices.next().await {
            if let Some(distchat_node::Event::Warning { code, message }) = update.into_event()
                && code != "key-retired"
            {
                context.mention(&Report::Error { code: code.to_string().into(), message }).await?;
            }
        }
        Ok((new.author(), rooms?))
    }

    async fn move_on(&self, context: &mut Context, room: RoomName, old: AuthorId) -> Result<(), Failure> {
        let members = private::remaining(&context.client, &room, &[]).await?;
        if !self.yes {
            context
                .mention(&Report::Private(Private::Remaining { room: room.clone(), members: members.clone() }))
                .await?;
            if !context.agrees("move on with these?").await? {
                let old = old.short();
                return context
                    .notice(format!("the old key still reads {room}: `distchat remove {room} {old}` moves on"))
                    .await;
            }
        }
        match private::replace(&context.client, room.clone(), members).await {
            Ok(reports) => {
                for report in reports {
                    context.mention(&Report::Private(report)).await?;
                }
                Ok(())
            }
            // The other rooms must move on all the same.
            Err(problem) => context.notice(format!("the old key still reads {room}: {problem}")).await,
        }
    }
}

/// Gives the new profile the old one's name. Returns the name that the old one has now. Blocks.
fn swap(config: &Config, next: &Config) -> Result<String, Failure> {
    let (from, to) = (directory(next)?, directory(config)?);
    let names = (1..u32::MAX)
        .map(|n| format!("{}-retired{}", config.profile, if n > 1 { format!("-{n}") } else { String::new() }));
    let name = names.into_iter().find(|name| !to.with_file_name(name).exists()).unwrap_or_default();
    let renamed =
        fs::rename(&to, to.with_file_name(&name)).and_then(|()| fs::rename(&from, &to)).and_then(|()| sync_name(&to));
    let failed = |error| format!("the new key is in {}, which cannot become {}: {error}", from.display(), to.display());
    renamed.map(|()| name).map_err(|error| Failure::unexpected(failed(error)))
}

async fn start(context: &Context, profile: String) -> Result<Client, Failure> {
    Ok(Client::open(crate::cli::builder(&context.args).profile(profile), FrontEnd::Command).await?)
}

/// Gives those who are here now the time to hear of the retirement.
async fn spread(context: &Context) -> Result<(), Failure> {
    let node = &context.client;
    for room in node.rooms_for_devices().await? {
        node.visit_room(&room).await?;
    }
    let rooms = node.rooms();
    // It is no error if nobody is there.
    join_all(rooms.iter().map(|room| catch_up::wait(node, &room.name, context.args.linger))).await;
    Ok(())
}
