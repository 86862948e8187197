//! The commands for a team's private rooms and group messages.

use distchat_node::{AuthorId, Code, Lifetime, Person, Post, RoomName, TeamError};

use super::run::Run;
use super::{hooks, people};
use crate::base::hints::Step;
use crate::execute::profile;
use crate::features::catch_up;
use crate::features::hooks::left_behind;
use crate::features::private::invitees::Invitees;
use crate::features::private::via::mailbox;
use crate::features::team::private::{self, PrivateRoom};
use crate::features::team::report::{name, names};
use crate::features::team::{TeamReport, groups, lookup, newcomers, sync, team_of, titles};
use crate::model::command::{Agreed, Command, FreshRoom};
use crate::model::policy::WaitPolicy;
use crate::model::question::{Consent, Question};
use crate::model::report::Report;
use crate::rpc::Problem;

/// Returns the current room, if it is a private room of a team or a group message.
pub(super) async fn current(run: &Run) -> Result<Option<PrivateRoom>, Problem> {
    match &run.context.current {
        Some(room) => PrivateRoom::find(&run.context.node, room).await,
        None => Ok(None),
    }
}

async fn require(run: &Run, room: &RoomName) -> Result<PrivateRoom, Problem> {
    let found = PrivateRoom::find(&run.context.node, room).await?;
    found.ok_or_else(|| TeamError::UnknownRoom(room.clone()).into())
}

pub(super) async fn create(
    run: &mut Run,
    short_name: &RoomName,
    lifetime: Option<Lifetime>,
    with: &[String],
) -> Result<(), Problem> {
    let node = run.node();
    let team = node.team(team_of(short_name)?).await?;
    let namesakes = lookup::fitting(&team, short_name);
    if namesakes.iter().any(|namesake| !namesake.is_left) {
        let why = format!("you already have a private room {short_name}: add people to it, or choose another name");
        return Err(Problem::new(Code::BadRoom, why));
    }
    let colleagues = private::colleagues(&node, &team.name, with).await?;
    let authors: Vec<AuthorId> = colleagues.iter().map(|person| person.author).collect();
    let room = node.create_private_team_room(short_name.clone(), lifetime, authors.clone()).await?;
    finish_creating(run, room, None, &authors).await
}

/// Enters a new room, says who is in it, and gets it to them.
async fn finish_creating(
    run: &mut Run,
    room: RoomName,
    title: Option<String>,
    with: &[AuthorId],
) -> Result<(), Problem> {
    let node = run.node();
    let nick = run.context.nick.clone();
    run.enter(&room, nick.as_deref()).await?;
    // The room exists by now, so its members must get it even without a title.
    if title.is_some()
        && let Err(problem) = node.rename_team_room(room.clone(), title).await
    {
        run.notice(format!("the new room has no title yet: {problem}")).await;
    }

    let created = require(run, &room).await?;
    let mut added: Vec<Person> = created.team.members.iter().map(|member| member.person.clone()).collect();
    added.retain(|person| with.contains(&person.author));
    let shown = created.shown();
    let text = if !added.is_empty() {
        format!("you are in the private room {shown}, with {}", names(&added))
    } else {
        let typed = lookup::name_to_type(&created.team, &created.details);
        let add = run.policy().hints.word(Step::AddColleagues { room: typed.as_str() });
        format!("only you are in the private room {shown}; {add} adds colleagues")
    };
    run.tell(Report::Team(TeamReport::PrivateRoomCreated { room, text }.into())).await;
    if let Some(lifetime) = created.details.lifetime {
        run.notice(format!("messages and files in {shown} disappear after {lifetime}; members can still make copies"))
            .await;
    }
    if added.is_empty() {
        // Only an invitation carries a room through the relay.
        let has_other_devices = node.devices().await.is_ok_and(|devices| devices.len() > 1);
        if has_other_devices {
            let when = "when they are online together with this one, or when you add somebody";
            run.notice(format!("your other devices get {shown} {when}")).await;
        }
        run.policy().waiting.fetch_mail(&node).await;
        return Ok(());
    }
    deliver(run, &created, &added).await
}

/// Adds colleagues. If one of the names is wrong, nobody is added.
pub(super) async fn add(run: &mut Run, target: PrivateRoom, who: Option<Invitees>) -> Result<(), Problem> {
    let node = run.node();
    let room = &target.details.room;
    let team = &target.team.name;
    let shown = target.shown();
    refuse_group(run, &target)?;
    let Some(who) = who else {
        let why = format!("{shown} has no invitation to pass on: give `invite` the names of the colleagues to add");
        return Err(Problem::new(Code::TeamRoom, why));
    };
    catch_up_team(run, team).await?;
    let found = match who {
        Invitees::Listed(listed) => private::colleagues(&node, team, &listed).await,
        Invitees::Typed(text) => private::typed_colleagues(&node, team, &text).await,
    };
    let added = found.map_err(|problem| Problem { message: format!("nobody was added: {problem}"), ..problem })?;
    if added.is_empty() {
        return Err(Problem::new(Code::Usage, "nobody was added: name a colleague other than yourself"));
    }
    people::name_before_writing(run).await?;
    for person in &added {
        node.invite(room.clone(), person.author).await?;
        let text = format!("you added {} to {shown}; they get its whole history, for good", name(person));
        let report = TeamReport::Added { room: room.clone(), to: person.author, text };
        run.tell(Report::Team(report.into())).await;
    }
    deliver(run, &target, &added).await
}

fn refuse_group(run: &Run, target: &PrivateRoom) -> Result<(), Problem> {
    if !target.details.is_group {
        return Ok(());
    }
    let write = run.policy().hints.word(Step::WriteToGroup);
    let why = format!("the people in a group message stay the same: {write} begins one with other people");
    Err(Problem::new(Code::TeamRoom, why))
}

/// A node that has just started does not know yet who has joined the team, or was removed.
async fn catch_up_team(run: &Run, team: &str) -> Result<(), Problem> {
    let node = run.node();
    if let Some(patience) = run.policy().waiting.for_own_node(&node) {
        sync::catch_up(&node, team, patience).await?;
    }
    Ok(())
}

/// Gets a room's messages to a member or the relay, or says that they may lack some. A node does not serve a left room.
pub(super) async fn deliver_before_leaving(run: &mut Run, target: &PrivateRoom) {
    let node = run.node();
    let room = &target.details.room;
    let others = target.others(node.author());
    let is_served = !target.details.is_left && target.team.role.is_some();
    if !is_served || others.is_empty() {
        return;
    }
    let patience = run.policy().waiting.for_team();
    // A failure must not keep the user in the room.
    let waiting = Box::pin(newcomers::deliver(&node, room, &others, patience)).await;
    let has_reached_member = waiting.is_ok_and(|waiting| waiting.len() < others.len());
    let is_at_relay = mailbox::of(&node, room).await.iter().any(|relay| relay.is_deposited);
    if !has_reached_member && !is_at_relay {
        let shown = target.shown();
        let remedy = format!("to deliver them, `/join {room}` and stay until one is online");
        run.notice(format!("nobody else in {shown} was reached, so they may lack your last messages; {remedy}")).await;
    }
}

/// Gets the room to those who were added, or says that they have to wait.
async fn deliver(run: &mut Run, target: &PrivateRoom, added: &[Person]) -> Result<(), Problem> {
    let node = run.node();
    let waits_to_the_end = matches!(run.policy().waiting, WaitPolicy::ToTheEnd { .. });
    let waiting = if waits_to_the_end {
        let patience = run.policy().waiting.for_team();
        Box::pin(newcomers::deliver(&node, &target.details.room, added, patience)).await?
    } else {
        newcomers::out_of_reach(&node, &target.team, added).await
    };
    // If the node ends with the command, the exit code tells.
    if !waiting.is_empty() && !run.policy().waiting.ends_node(&node) {
        let text = format!(
            "{} has not reached {} yet: they get it once they are online while distchat runs here",
            target.shown(),
            names(&waiting)
        );
        let report = TeamReport::Undelivered { team: target.team.name.clone(), text };
        run.tell(Report::Team(report.into())).await;
    }
    Ok(())
}

/// Nobody can be removed from the room alone, so this offers a fresh room without them.
pub(super) async fn remove(run: &mut Run, target: PrivateRoom, who: &[String], yes: bool) -> Result<(), Problem> {
    let node = run.node();
    let policy = run.policy();
    refuse_group(run, &target)?;
    let room = target.details.room;
    if let Some(patience) = policy.waiting.for_own_node(&node) {
        node.visit_room(&room).await?;
        if let Err(why) = catch_up::wait(&node, &room, patience).await {
            run.notice(format!("{why}: whoever was added lately may be missing here")).await;
        }
    }
    let target = require(run, &room).await?;
    let shown = target.shown();
    let left_out = private::colleagues(&node, &target.team.name, who).await?;
    if left_out.is_empty() {
        return Err(Problem::new(Code::Usage, "you cannot remove yourself: `/leave` in the chat leaves the room"));
    }
    let mut staying = target.others(node.author());
    for person in &left_out {
        // Somebody who has returned to the team is listed as former, but still has the room's secret.
        let mut ever_inside = target.details.members.iter().chain(&target.details.former);
        if !ever_inside.any(|known| known.author == person.author) {
            return Err(Problem::new(Code::UnknownPerson, format!("{} is not in {shown}", name(person))));
        }
        staying.retain(|member| member.author != person.author);
    }

    let without = names(&left_out);
    let readers = if staying.is_empty() { "you alone".to_owned() } else { format!("you and {}", names(&staying)) };
    let text = format!(
        "Nobody can be removed from a private room, except by removing them from the team. The new room is for \
         {readers}, and begins empty. The old {shown} stays, and {without} can still read what is written there. \
         Its members are asked before they write there."
    );
    let old_title = target.team.titles.get(&room).unwrap_or(&target.details.label);
    let fresh = FreshRoom {
        with: staying.iter().map(|person| person.author).collect(),
        left_out: left_out.iter().map(|person| person.author).collect(),
        title: titles::without(old_title, &without),
        moves_hooks: false,
    };
    if yes {
        run.notice(text).await;
        return create_fresh(run, fresh).await;
    }
    if !policy.takes_answers() {
        return Err(Problem::new(Code::Usage, format!("{text} Nothing was done: add `yes` to create the new room.")));
    }
    let consent = Consent::RequiredInTime { fallback: "nothing is changed" };
    let question = Question::yes_or_no(format!("create a new room without {without}?"), consent);
    let question = Question { title: "new room", text, ..question };
    let create = |fresh| Command::Agreed(Agreed::FreshRoom(fresh));
    let mut question = question.answer(format!("New room without {without}"), create(fresh.clone()));
    let hook_names = left_behind::names_in(&node, &room).await;
    if !hook_names.is_empty() {
        let label = format!("The same, and move my webhooks there: {}", hook_names.join(", "));
        question = question.answer(label, create(FreshRoom { moves_hooks: true, ..fresh }));
    }
    run.ask(question).await
}

/// Creates a room with the label and the lifetime of the current one.
pub(super) async fn create_fresh(run: &mut Run, fresh: FreshRoom) -> Result<(), Problem> {
    let node = run.node();
    let old = run.current()?;
    let room = node.create_fresh_room(old.clone(), fresh.with.clone(), fresh.left_out).await?;
    finish_creating(run, room.clone(), Some(fresh.title), &fresh.with).await?;
    if fresh.moves_hooks {
        return hooks::move_all(run, old, room).await;
    }
    // A command in a shell ends with the warnings about its room.
    if run.policy().shows_events {
        let warnings = left_behind::warnings(&node, Some(&old)).await;
        run.notices(warnings).await;
    }
    Ok(())
}

pub(super) async fn open_group(run: &mut Run, with: Vec<String>) -> Result<(), Problem> {
    let room = groups::open(&run.node(), &with).await?;
    let nick = run.context.nick.clone();
    run.enter(&room, nick.as_deref()).await?;
    explain_new_group(run, &room).await;
    // The other front ends show which room is the current one.
    if !run.policy().has_dialogs()
        && let Some(info) = run.node().room_info(&room)
    {
        run.tell(Report::Switched(info)).await;
    }
    Ok(())
}

async fn explain_new_group(run: &mut Run, group: &RoomName) {
    let node = run.node();
    if let Some(why) = Box::pin(groups::explain_new(&node, group)).await {
        run.notice(why).await;
    }
}

pub(super) async fn message_group(run: &mut Run, with: Vec<String>, text: String) -> Result<(), Problem> {
    let node = run.node();
    let group = groups::open(&node, &with).await?;
    let target = require(run, &group).await?;
    let room = node.open_room(&group).await?;
    if run.policy().is_person_in_chat() {
        profile::take_login_name(&room).await?;
    }
    room.post(Post::text(text)).await?;
    explain_new_group(run, &group).await;
    run.outcome.written_to = Some(group);
    deliver(run, &target, &target.others(node.author())).await
}
