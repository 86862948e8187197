//! `distchat forget`: deletes a room, or one author's messages in it, from this profile.

use clap::Args;
use distchat_client::counts;
use distchat_client::exit::Failure;
use distchat_client::memory::erase;
use distchat_client::private::report::Private;
use distchat_client::private::{self, roll};
use distchat_client::report::Report;
use distchat_client::rpc::Client;
use distchat_node::{DeviceKind, RoomName};

use super::Context;

/// Delete a room from this computer, and free its space.
///
/// Other members keep their copies. If you join the room again, wait for its history before you write.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Forget {
    /// The room to delete
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(super) target: RoomName,

    /// Delete only this person's messages, in an old room that `move` or `remove` has replaced; a name or a key
    #[arg(long, value_name = "WHO")]
    from: Option<String>,

    /// Do not ask
    #[arg(short, long)]
    yes: bool,
}

impl Forget {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let room = &self.target;
        context.check_stored(room).await?;
        if let Some(who) = &self.from {
            return self.thin(context, who).await;
        }
        for notice in consequences(&context.client, room).await {
            context.notice(notice).await?;
        }
        if !self.yes {
            let question = format!("delete {room} from this profile? What no other member has is lost for good");
            context.confirm(&question, &format!("{room} is kept")).await?;
        }
        context.client.forget_room(room.clone()).await?;
        if let Some(directory) = context.client.directory() {
            erase::forget_room(directory.to_owned(), room.to_string()).await.map_err(Failure::unexpected)?;
        }
        context.notice(format!("{room} is deleted from this profile")).await
    }

    async fn thin(&self, context: &mut Context, who: &str) -> Result<(), Failure> {
        let room = self.target.clone();
        context.client.check_thinnable(room.clone()).await?;
        let mut members = context.client.visit_room(&room).await?.members(private::MEMBERS).await?;
        members.retain(|member| !member.own);
        let author = roll::pick(&room, &members, who)?;
        if !self.yes {
            counts::of_members(&context.client, &room, &mut members).await;
            let named: String = members.iter().filter(|it| it.author == author).map(private::report::member).collect();
            let question = format!(
                "delete everything that {named} wrote in {room} from this computer? Then {room} stays offline: you \
                 can no longer delete your messages there, and do not see what others delete"
            );
            context.confirm(&question, &format!("{room} is kept")).await?;
        }
        let messages = context.client.thin_room(room.clone(), author).await?;
        context.mention(&Report::Private(Private::Thinned { room, author, messages })).await
    }
}

/// Returns what forgetting a room leaves, and what else it affects. A node of an older release knows of less.
async fn consequences(node: &Client, room: &RoomName) -> Vec<String> {
    let mut all = Vec::from_iter(
        roll::earlier_messages(node, room)
            .await
            .map(|it| format!("this keeps {it}: to delete those, too, `forget` each room")),
    );
    for succession in node.successions().await.unwrap_or_default().iter().filter(|it| it.earlier == *room) {
        all.push(format!("{} then no longer shows the messages and files of {room}", succession.room));
        let awaited = Vec::from_iter(succession.awaited.iter().map(private::report::person)).join(", ");
        all.extend(
            (!awaited.is_empty())
                .then(|| format!("the invitation for {awaited} still waits in {room}, so they may not get it")),
        );
    }
    if node.devices().await.unwrap_or_default().iter().any(|device| device.kind == DeviceKind::Linked) {
        all.push(format!("your other devices leave {room}, too, but keep its messages until you forget it on each"));
    }
    all
}
