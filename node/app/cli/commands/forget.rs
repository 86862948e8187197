//! `distchat forget`: deletes a room, or one author's messages in it, from this profile.

use clap::Args;
use distchat_node::RoomName;

use super::Context;
use crate::client::memory::erase;
use crate::client::private::{self, report::Private};
use crate::client::report::Report;
use crate::process::exit::Failure;

/// Delete a room from this profile, and free its space.
///
/// Other members keep their copies. If you enter the room again, let it catch up before you write.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Forget {
    /// The room to delete
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(super) target: RoomName,

    /// Delete only this author's messages, in a room that you have moved on from: a name or a key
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
        let author = private::pick(&room, &members, who)?;
        if !self.yes {
            let named: String = members.iter().filter(|it| it.author == author).map(private::report::member).collect();
            let question = format!(
                "delete all of {named} in {room}? Then {room} stays off the network: you can delete no line of yours there, \
                 and get no deletions of others"
            );
            context.confirm(&question, &format!("{room} is kept")).await?;
        }
        let messages = context.client.thin_room(room.clone(), author).await?;
        context.mention(&Report::Private(Private::Thinned { room, author, messages })).await
    }
}
