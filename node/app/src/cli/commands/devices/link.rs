//! `distchat link`: shows a code on a device that has the key, and takes it on one that has not.

use std::time::Duration;

use clap::Args;
use distchat_client::base::escape::visible;
use distchat_client::base::units::seconds;
use distchat_client::features::devices::giving::{self, MAX_GRANTED_ROOMS};
use distchat_client::features::devices::report::DeviceReport;
use distchat_client::model::question::{self, Question};
use distchat_client::model::report::Report;
use distchat_client::rpc::{Client, Problem};
use distchat_node::{Builder, Code, DeviceError, LinkCode, LinkState, Linked};
use tokio::time::sleep;

use super::aside::{Aside, SetAsideConsent};
use crate::cli::commands::context::Context;
use crate::cli::commands::linking::copying;
use crate::cli::commands::service::NodelessContext;
use crate::cli::terminal::paste::{self, Expected};

const POLL: Duration = Duration::from_millis(25);
/// How long this command stays after a refusal, so that the other device learns of it.
const REFUSAL_LINGER: Duration = Duration::from_millis(500);

/// Use your identity and rooms on a second computer.
///
/// Run `distchat link` on the computer you already use: it shows a code. Run `distchat link CODE` on the new one, and
/// confirm on the first. The new computer gets your secret key, rooms and direct messages.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    /// The code that your other computer shows, or `-` to read it from stdin
    code: Vec<String>,

    /// Link the first computer that has the code, without asking; it can then read and write as you
    #[arg(short, long)]
    yes: bool,

    /// If this profile has been used, keep it under another name, and link a new one
    #[arg(long, requires = "code")]
    set_aside: bool,

    /// How long to look for your other computer
    #[arg(long, value_name = "SECS", default_value = "30", value_parser = seconds)]
    timeout: Duration,

    /// The result of [`Link::fetch_key`].
    #[arg(skip)]
    linked: Option<Linked>,
}

impl Link {
    /// Does what must be done before the profile's node starts: with a code, gets the key.
    pub(in crate::cli) async fn fetch_key(
        &mut self,
        config: Builder,
        context: &NodelessContext<'_>,
    ) -> Result<(), Problem> {
        let diagnostics = context.diagnostics;
        let text = match &self.code[..] {
            [] => return Ok(()),
            [dash] if dash == "-" => read_code(context).await?,
            words => words.join(" "),
        };
        let code = LinkCode::read(&text).ok_or(DeviceError::Code)?;
        let asking = |name: &str| {
            diagnostics.say(&format!("* now confirm on your other device that {} is yours", visible(name)))
        };
        let link = || Box::pin(config.clone().link(&code, self.timeout, asking));
        self.linked = Some(match link().await {
            // The profile has been used, or is running. Try again once it is out of the way.
            Err(obstacle @ (DeviceError::Used(_) | DeviceError::Start(Code::InUse, _))) => {
                let refusal_code = Problem::from(obstacle).code;
                let consent = SetAsideConsent::ask(context, "link", self.set_aside, refusal_code).await?;
                consent.stop().await?;
                let mut aside = Aside::new(super::retire::profile_directory(&config)?, &consent)?;
                let linked = link().await;
                // After a failure, dropping `aside` brings the old profile back.
                aside.has_failed = linked.is_err();
                linked?
            }
            linked => linked?,
        });
        Ok(())
    }

    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        match &self.linked {
            Some(linked) => self.catch_up(context, linked).await,
            None => self.offer(context).await,
        }
    }

    /// On the old device: shows a code, asks the user, and stays until the new device has caught up.
    async fn offer(&self, context: &mut Context) -> Result<(), Problem> {
        let node = context.client.clone();
        context.say(&Report::Device(DeviceReport::Code(node.offer_link().await?))).await?;
        let (name, host) = loop {
            match node.link_state().await? {
                Some(LinkState::Open) => sleep(POLL).await,
                Some(LinkState::Asking { name, host }) => break (name, host),
                _ => {
                    return Err(Problem::new(
                        Code::LinkExpired,
                        "the code has expired, so no device was linked: `distchat link` shows a new one",
                    ));
                }
            }
        };
        context.say(&Report::Device(DeviceReport::Asking { name: name.clone(), host })).await?;
        let question = Question::yes_or_no("is that your device?", question::Consent::Required)
            .unchanged("the device was not linked");
        if !self.yes
            && let Err(refusal) = context.confirm(&question).await
        {
            let allow = false;
            node.answer_link(allow).await?;
            sleep(REFUSAL_LINGER).await;
            return Err(refusal);
        }

        open_rooms_to_copy(context, &node).await?;
        let Some(id) = giving::give_key(&node, self.timeout).await? else {
            let why = format!(
                "{name} has not confirmed the link. If it worked, `distchat devices` lists it once both are online"
            );
            return Err(Problem::unconfirmed(why));
        };
        context.say_if_read(&Report::Device(DeviceReport::Linked { name, author: node.author() })).await?;
        giving::serve(&node, id).await
    }

    /// On the new device, which has the key by now: copies decisions, teams, rooms and files.
    async fn catch_up(&self, context: &mut Context, linked: &Linked) -> Result<(), Problem> {
        let node = context.client.clone();
        let linger = context.args.linger;
        // If another process runs the node, the states of its rooms stay current only during a subscription.
        let _notices = node.notices().await;
        for address in context.args.connect.clone() {
            let remember = true;
            node.connect(address, remember).await?;
        }
        let report = DeviceReport::Linked { name: linked.from.clone(), author: linked.author };
        context.say_if_read(&Report::Device(report)).await?;

        let missing = Box::pin(copying::copy_all(&node, &linked.rooms, &linked.left, self.timeout, linger)).await?;
        if !missing.is_empty() {
            let remedy = format!("before you wipe {}, `export` or `get` there what you need", linked.from);
            let missing = missing.join(", ");
            return Err(Problem::unconfirmed(format!("linked, but not copied to this device: {missing}; {remedy}")));
        }
        Ok(())
    }
}

/// Opens the rooms that the new device will copy.
async fn open_rooms_to_copy(context: &mut Context, node: &Client) -> Result<(), Problem> {
    let to_copy = giving::rooms_to_copy(node).await?;
    if to_copy.omits_left {
        let notice = format!(
            "you have over {MAX_GRANTED_ROOMS} public rooms: those that you have left are not copied, so `export` them"
        );
        context.notice(notice).await?;
    }
    for room in to_copy.rooms {
        node.visit_room(&room).await?;
    }
    Ok(())
}

async fn read_code(context: &NodelessContext<'_>) -> Result<String, Problem> {
    let is_unfinished = |text: &str| LinkCode::read(text).is_none() && !has_typo(text);
    let expected = Expected { what: "code", hint: ", and press Enter", is_unfinished, drains_pipe: false };
    let prompt = async |text: String| {
        context.notice(&text);
        Ok(())
    };
    let text = paste::read(expected, prompt).await?;
    Ok(text.unwrap_or_default())
}

/// Whether an unreadable code has all its groups, so that waiting for more is useless.
fn has_typo(text: &str) -> bool {
    // A code has nine groups of four digits. A group that lacks one digit counts, too.
    const GROUPS: usize = 9;
    const MIN_GROUP_LEN: usize = 3;
    let Some(code) = LinkCode::find(text).and_then(|range| text.get(range)) else { return false };
    code.split('-').filter(|group| group.len() >= MIN_GROUP_LEN).count() >= GROUPS
}
