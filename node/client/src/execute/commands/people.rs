//! The user's name, key and devices, and the members of a room.

use distchat_node::{AuthorId, Code, Node, StateChange};

use super::run::Run;
use crate::execute::profile;
use crate::features::devices::report::DeviceReport;
use crate::features::hall;
use crate::features::{devices, private};
use crate::model::policy::{Asking, Stdin};
use crate::model::question;
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// How many members are listed at most.
pub(super) const MAX_LISTED_MEMBERS: usize = 1_000;

pub(super) async fn members(run: &mut Run) -> Result<(), Problem> {
    let room = run.room()?;
    let members = room.members(MAX_LISTED_MEMBERS).await?;
    let authors: Vec<AuthorId> = members.iter().map(|member| member.author).collect();
    run.tell(Report::Members { room: room.name().clone(), members }).await;
    if hall::may_miss_members(&run.node(), room.name()).await {
        run.notice(hall::SOME_MEMBERS.to_owned()).await;
    }
    // A guest must not learn of the host's teams, and a former colleague cannot read their team's rooms.
    if run.context.guest.is_none() && room.name().team().is_none() {
        run.warn_of_former_colleagues(&authors).await;
    }
    Ok(())
}

/// Without `who`, lists those who are muted.
pub(super) async fn mute(run: &mut Run, who: Option<String>) -> Result<(), Problem> {
    let muted = true;
    set_muted(run, who, muted).await
}

pub(super) async fn unmute(run: &mut Run, who: String) -> Result<(), Problem> {
    let muted = false;
    set_muted(run, Some(who), muted).await
}

async fn set_muted(run: &mut Run, who: Option<String>, muted: bool) -> Result<(), Problem> {
    if !run.policy().is_person_in_chat() {
        return Err(Problem::new(Code::OnlyOnScreen, "a script gets all messages: filter the output instead"));
    }
    let report = profile::mute(&run.room()?, who.as_deref(), muted).await?;
    run.tell(report).await;
    Ok(())
}

pub(super) async fn rename(run: &mut Run, nick: String) -> Result<(), Problem> {
    let node = run.node();
    let is_person = run.policy().is_person_in_chat();
    for failed_room in profile::set_nick(&node, node.rooms(), &nick, is_person).await? {
        run.tell(failed_room).await;
    }
    run.notice(format!("your name is now {nick}")).await;
    if !is_person {
        run.outcome.nick = Some(nick);
    }
    Ok(())
}

/// Gives a chatting person without a name their login name. Call it once it is certain that they write something.
pub(super) async fn name_before_writing(run: &Run) -> Result<(), Problem> {
    let is_user_in_chat = run.policy().is_person_in_chat() && run.context.guest.is_none();
    // Scripts and guests get no login name.
    if !is_user_in_chat {
        return Ok(());
    }
    match run.room() {
        Ok(room) => profile::take_login_name(&room).await,
        // The page's dialogs belong to no room.
        Err(_) => name_without_room(run).await.map(drop),
    }
}

/// Like [`name_before_writing`], but also in a shell. For a command that takes the user into a team, or to strangers.
pub(super) async fn name_before_meeting(run: &mut Run) -> Result<(), Problem> {
    match run.policy().asking {
        Asking::InShell(Stdin::Person) => name_in_shell(run).await,
        Asking::InShell(_) => Ok(()),
        _ => name_before_writing(run).await,
    }
}

async fn name_in_shell(run: &mut Run) -> Result<(), Problem> {
    if run.context.nick.is_some() && run.node().is_attached() {
        return offer_name(run).await;
    }
    // Only a shell needs this notice: a chat announces the name before the user writes.
    if let Some(login) = name_without_room(run).await? {
        run.notice(format!("you appear as {login}; /nick in the chat changes that")).await;
    }
    Ok(())
}

/// Passes `--nick` to a node that was started without it.
async fn offer_name(run: &mut Run) -> Result<(), Problem> {
    if let Some(nick) = nick_for_nameless(run).await? {
        run.node().change_state(StateChange::Nick(nick)).await?;
    }
    Ok(())
}

/// Returns the name of `--nick`, unless the user has one: a command renames nobody in passing.
pub(super) async fn nick_for_nameless(run: &mut Run) -> Result<Option<String>, Problem> {
    let Some(nick) = run.context.nick.clone() else { return Ok(None) };
    match own_name(&run.node()).await? {
        Some(name) if name != nick => {
            run.notice(profile::kept_name_notice(&name)).await;
            Ok(None)
        }
        _ => Ok(Some(nick)),
    }
}

/// Returns the name that the user has chosen, or else one that they have posted.
async fn own_name(node: &Client) -> Result<Option<String>, Problem> {
    let chosen = node.profile_state().await?.nick;
    let user = node.acquaintances(vec![node.author()]).await?.pop();
    let posted = user.and_then(|user| user.person.nick);
    Ok(chosen.or(posted))
}

/// Gives a user without a name their login name, where no room tells whether they have one. Returns it in that case.
async fn name_without_room(run: &Run) -> Result<Option<String>, Problem> {
    let node = run.node();
    // In any other profile, the profile's name serves as the user's.
    let is_default_profile = node.profile() == Node::builder().profile;
    if run.context.has_name || !is_default_profile {
        return Ok(None);
    }
    let Some(login) = profile::login_name() else { return Ok(None) };
    if own_name(&node).await?.is_some() {
        return Ok(None);
    }
    node.change_state(StateChange::Nick(login.clone())).await?;
    Ok(Some(login))
}

pub(super) async fn typing(run: &mut Run, on: Option<bool>) -> Result<(), Problem> {
    let report = profile::set_typing(&run.node(), on).await?;
    run.tell(report).await;
    Ok(())
}

pub(super) async fn identity(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    let report = Report::Id {
        author: node.author(),
        profile: node.profile().to_owned(),
        directory: node.directory().map(ToOwned::to_owned),
        process: node.attached_to(),
    };
    run.tell(report).await;
    let retirement = private::own_retirement(&node).await;
    run.notices(retirement).await;
    Ok(())
}

pub(super) async fn devices(run: &mut Run, action: devices::DeviceAction) -> Result<(), Problem> {
    let node = run.node();
    if matches!(action, devices::DeviceAction::List | devices::DeviceAction::Forget(_)) {
        run.policy().waiting.find_peers(&node).await;
    }
    let report = devices::run(&node, action).await?;
    if let DeviceReport::Asking { name, host } = &report
        && run.policy().offers_choices
    {
        return run.ask(question::choices::link(name, host)).await;
    }
    run.tell(Report::Device(report)).await;
    Ok(())
}
