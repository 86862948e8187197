//! The commands for private rooms and contacts.

use std::collections::BTreeSet;
use std::time::Duration;

use distchat_node::{
    AuthorId, Code, DeviceKind, Lifetime, PrivateError, RoomName, Secret, TeamError, Trust, safety_code,
};
use futures::FutureExt;
use futures::future::{BoxFuture, join, join_all};
use tokio::time::{Instant, sleep};

use super::run::Run;
use super::{people, posts, readers, successors, unlisted};
use crate::base::hints::Hints;
use crate::base::room_kind::RoomKind;
use crate::execute::waiting::POLL_INTERVAL;
use crate::features::handover::Keeper;
use crate::features::private::invitations::Accepted;
use crate::features::private::invitees::{self, Invitees};
use crate::features::private::report::PrivateReport;
use crate::features::private::via::report::RelayReport;
use crate::features::private::via::{self, RelaySource, Via};
use crate::features::private::{self, PrivateAction, invitations, roll, secret};
use crate::features::{catch_up, devices, team};
use crate::model::command::Command;
use crate::model::question::{self, Question, addressee, alert};
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// For how long nothing may arrive while a newcomer fetches the rooms of a team.
const STALLED_AFTER: Duration = Duration::from_secs(6);

pub(super) fn dispatch(run: &mut Run, action: PrivateAction) -> BoxFuture<'_, Result<(), Problem>> {
    match action {
        PrivateAction::Create(label, lifetime, relay) => create(run, label, lifetime, relay).boxed(),
        PrivateAction::Via(room, choice) => relay(run, room, choice).boxed(),
        PrivateAction::Invite(who) => invite(run, who).boxed(),
        PrivateAction::Accept(which) => accept(run, which).boxed(),
        PrivateAction::Decline(which) => decline(run, which).boxed(),
        PrivateAction::Remove { who, yes } => successors::remove(run, who, yes).boxed(),
        PrivateAction::Move(moving) => successors::move_on(run, moving).boxed(),
        PrivateAction::Dismiss => successors::dismiss(run).boxed(),
        PrivateAction::Message { to, is_marked, text } => posts::message(run, to, is_marked, text).boxed(),
        PrivateAction::Block(who) => block(run, who).boxed(),
        PrivateAction::Unblock(who) => unblock(run, who).boxed(),
        PrivateAction::Verify(who, None) => show_code(run, who).boxed(),
        PrivateAction::Verify(who, Some(trust)) => set_trust(run, who, trust).boxed(),
        PrivateAction::Rebind { name, key } => rebind(run, name, key).boxed(),
        PrivateAction::Contacts => contacts(run).boxed(),
    }
}

/// Fails unless this is a private room outside of a team.
pub(super) fn require_private(room: Option<&RoomName>) -> Result<RoomName, Problem> {
    let Some(room) = room else {
        return Err(Problem::new(Code::RoomNotOpen, "no private room is open; /private LABEL makes one"));
    };
    match RoomKind::of(room) {
        RoomKind::Private => Ok(room.clone()),
        RoomKind::TeamOpen | RoomKind::TeamPrivate | RoomKind::Group => Err(TeamError::TeamRoom(room.clone()).into()),
        RoomKind::Public | RoomKind::Conversation | RoomKind::Notes => {
            Err(PrivateError::NotPrivate(room.clone()).into())
        }
    }
}

/// Tells the user these reports, and acts on them: tests a room's new relay, and enters a room that was joined.
pub(super) async fn conclude(run: &mut Run, mut reports: Vec<PrivateReport>) -> Result<(), Problem> {
    let node = run.node();
    let policy = run.policy();
    let relay_state = via::probe_new_relay(&node, &reports, policy.waiting.for_relay()).await;
    reports.extend(relay_state);
    let notices = private::after_joining(&node, &reports, policy.hints).await;
    let nick = run.context.nick.clone();
    for report in reports {
        if let PrivateReport::Joined(room) = &report {
            run.enter(room, nick.as_deref()).await?;
        }
        run.tell(Report::Private(report)).await;
    }
    run.notices(notices).await;
    Ok(())
}

async fn create(
    run: &mut Run,
    label: RoomName,
    lifetime: Option<Lifetime>,
    source: Option<RelaySource>,
) -> Result<(), Problem> {
    let node = run.node();
    let relay = via::resolve(&node, source.as_ref()).await?;
    let pointer = point_to_team(run, &label, lifetime).await;
    let room = match (lifetime, relay) {
        (None, None) => node.create_private(label).await?,
        (Some(lifetime), None) => node.create_forgetting(label, lifetime).await?,
        (lifetime, Some(relay)) => node.create_via(label, lifetime, relay).await?,
    };
    let access = source.and_then(|source| source.access_notice(room.as_str()));
    conclude(run, vec![PrivateReport::Joined(room)]).await?;
    run.notices(access).await;
    run.notices(pointer).await;
    Ok(())
}

/// Tells a member of a team, who creates a private room beside it, how to make one inside it.
async fn point_to_team(run: &Run, label: &RoomName, lifetime: Option<Lifetime>) -> Option<String> {
    let node = run.node();
    let mut teams = node.teams().await.ok()?;
    teams.retain(|team| team.role.is_some());
    let name = match &teams[..] {
        [] => return None,
        [only] => only.name.as_str(),
        _ => "TEAM",
    };
    let hints = run.policy().hints;
    let way = if hints == Hints::Controls {
        "create a room in the team, for only the people you choose".to_owned()
    } else {
        let keep = lifetime.map(|lifetime| format!(" --keep {lifetime}")).unwrap_or_default();
        format!("use `{}team room {name}/{} --private{keep}`", hints.prefix(), label.label())
    };
    Some(format!(
        "this room is outside your team, and follows neither its relay nor its removals; for colleagues, {way}"
    ))
}

async fn relay(run: &mut Run, named: Option<RoomName>, mut choice: Via) -> Result<(), Problem> {
    let node = run.node();
    let source = if let Via::Set(source) = &choice { source.clone() } else { None };
    // A wrong word is refused first, and without waiting for anybody.
    if let Some(address) = via::resolve(&node, source.as_ref()).await? {
        choice = Via::Set(Some(RelaySource::Address(Box::new(address))));
    }
    let room = match named {
        Some(named) => Some(node.resolve(&named).await?),
        None => run.context.current.clone(),
    };
    if let Some(room) = &room {
        team::private::refuse(&node, room, "uses the relay of its team: `team via` shows or changes that").await?;
    }
    let room = require_private(room.as_ref())?;
    fetch_proposals(run, &room, &choice).await?;
    let is_proposal = matches!(choice, Via::Set(_));
    let access = source.and_then(|source| source.access_notice(room.as_str()));
    let mut reports = choice.run(&node, room).await?;
    // Another member's proposal may become a question, in place of its report.
    if run.policy().offers_choices
        && let Some(PrivateReport::Relay(RelayReport::Proposed(proposal))) = reports.last()
    {
        let question = question::choices::relay(proposal);
        reports.pop();
        run.tell_private(reports).await;
        return run.ask(question).await;
    }
    conclude(run, reports).await?;
    run.notices(access).await;
    if is_proposal {
        // A member must get the proposal directly, because none looks into the new relay's mailbox yet.
        run.policy().waiting.linger_for(&node, Keeper::Member).await;
    }
    Ok(())
}

/// Lets a node that has just started catch up: a member may have proposed a relay, or moved on, meanwhile.
async fn fetch_proposals(run: &Run, room: &RoomName, choice: &Via) -> Result<(), Problem> {
    let node = run.node();
    let Some(patience) = run.policy().waiting.for_own_node(&node) else { return Ok(()) };
    // An answer is meant for the proposal that the user has seen, so no newer one is fetched.
    if matches!(choice, Via::Answer { .. }) {
        let proposals = node.relay_proposals().await?;
        if proposals.iter().any(|proposal| proposal.room == *room) {
            return Ok(());
        }
    }
    node.visit_room(room).await?;
    // If the room cannot catch up, the command goes on with what is known here.
    let _ = catch_up::wait(&node, room, patience).await;
    Ok(())
}

/// Sends the current room's invitation to these people. Without `who`, only shows it.
async fn invite(run: &mut Run, who: Option<Invitees>) -> Result<(), Problem> {
    if let Some(target) = unlisted::current(run).await? {
        return Box::pin(unlisted::add(run, target, who)).await;
    }
    let node = run.node();
    let waiting = run.policy().waiting;
    let room = require_private(run.context.current.as_ref())?;
    // Words may be one name or several. Where this does not ask which, `invitees::resolve` refuses them below.
    if let Some(Invitees::Typed(text)) = &who
        && run.policy().asks_in_doubt()
        && let Some(question) = addressee::check_invitees(&node, &room, text).await
    {
        return run.ask(question).await;
    }
    waiting.fetch_mail(&node).await;
    if who.is_some() {
        readers::catch_up(run, &room).await?;
    }
    let resolved = match who {
        Some(who) => Some(invitees::resolve(&node, who).await?),
        None => None,
    };
    let is_sent = resolved.is_some();
    if is_sent {
        people::name_before_writing(run).await?;
    }
    let reports = private::invite(&node, &room, resolved).await?;
    conclude(run, reports).await?;
    if is_sent {
        waiting.linger(&node).await;
    }
    Ok(())
}

async fn accept(run: &mut Run, which: Option<Secret<String>>) -> Result<(), Problem> {
    let accepted = Box::pin(accept_and_fetch(run, which)).await;
    match accepted {
        Ok(()) => Ok(()),
        Err(problem) => Err(team::joining::explain(&run.node(), problem).await),
    }
}

/// Returns the question before a switch to a rival successor, which a removed person may have made. It concerns an `accept`
/// that names no sender: a bare one, or one with the room's name.
async fn question_about_rival(
    node: &Client,
    current: Option<&RoomName>,
    which: Option<&Secret<String>>,
) -> Option<Question> {
    let Some(which) = which else {
        // There, a bare `/accept` means the other person.
        let is_in_conversation = current.is_some_and(RoomName::is_conversation);
        return if is_in_conversation { None } else { alert::before_accepting(node, current).await };
    };
    for room in invitations::replaced_rooms(node, which.expose().trim()).await {
        if let Some(question) = alert::before_following(node, &room).await {
            return Some(question);
        }
    }
    None
}

async fn accept_and_fetch(run: &mut Run, which: Option<Secret<String>>) -> Result<(), Problem> {
    let node = run.node();
    let Accepted { reports, warning } = match which {
        Some(text) if secret::is_meant(text.expose()) => {
            // A damaged invitation fails below, and must not leave the user with a new name.
            if via::invitation::is_whole(text.expose()) {
                people::name_before_meeting(run).await?;
            }
            let room = via::invitation::accept(&node, text).await?;
            Accepted::plainly(vec![PrivateReport::Joined(room)])
        }
        Some(text) if secret::has_relay_address(text.expose()) => {
            let why = "this is only a relay's address: an invitation begins with the room's label and a `~`";
            return Err(Problem::new(Code::BadInvitation, why));
        }
        which => {
            fetch_received(run, which.as_ref()).await?;
            if let Some(question) = question_about_rival(&node, run.context.current.as_ref(), which.as_ref()).await {
                return ask_about_rival(run, question).await;
            }
            accept_received(run, which).await?
        }
    };
    let teams: Vec<String> = reports.iter().filter_map(joined_team).collect();
    conclude(run, reports).await?;
    run.notices(warning).await;
    for team in teams {
        fetch_team(run, &team).await?;
    }
    run.policy().waiting.linger(&node).await;
    Ok(())
}

async fn ask_about_rival(run: &mut Run, question: Question) -> Result<(), Problem> {
    if run.policy().asks_in_doubt() {
        return run.ask(question).await;
    }
    let facts = question.text.replace('\n', " ");
    Err(Problem::new(Code::HeldBack, format!("{facts} Nothing was accepted: name whose invitation you mean")))
}

/// Lets a node that has just started get what `accept` may mean.
async fn fetch_received(run: &mut Run, which: Option<&Secret<String>>) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    let Some(patience) = waiting.for_own_node(&node) else { return Ok(()) };
    fetch_from_devices(&node, patience).await;
    // Without a name, the user means the invitation that they have seen, so no newer one is fetched.
    let means_known_invitation = which.is_none() && !node.invitations().await?.is_empty();
    if !means_known_invitation {
        waiting.fetch_mail(&node).await;
    }
    if let Some(which) = which {
        fetch_invitations(run, which, patience).await;
    }
    Ok(())
}

/// Accepts an invitation or a request that was sent to the user.
async fn accept_received(run: &mut Run, which: Option<Secret<String>>) -> Result<Accepted, Problem> {
    let node = run.node();
    let current = run.context.current.as_ref();
    let meant = invitations::meant(&node, current, which.as_ref()).await;
    if !meant.is_empty() {
        people::name_before_writing(run).await?;
    }
    invitations::accept_several(&node, current, which.as_ref()).await
}

/// Lets a node that has just started get the invitations that `which` may mean.
async fn fetch_invitations(run: &mut Run, which: &Secret<String>, patience: Duration) {
    let node = run.node();
    let waiting = run.policy().waiting;
    let senders = await_senders(&node, run.context.current.as_ref(), which, patience).await;
    if senders.is_empty() {
        // The time for finding others is up, but an invitation may be on its way from a connected peer.
        fetch_from_peers(&node, patience).await;
        return;
    }
    let names_person = invitations::named_sender(&node, which).await.is_some();
    // A sender's newest invitation is meant, and not an older one or the request that comes before it.
    let asking_senders = join_all(senders.iter().map(|conversation| catch_up::wait(&node, conversation, patience)));
    let asking_others = async {
        // Somebody else may have sent an invitation with the same label, such as one to the room's successor.
        if !names_person {
            waiting.find_peers(&node).await;
            fetch_from_peers(&node, patience).await;
        }
    };
    let (answers, ()) = join(asking_senders, asking_others).await;
    for why in answers.into_iter().filter_map(Result::err) {
        let hint = "a new invitation may be missing. Opening a room where both of you are members may bring it";
        run.notice(format!("{why}: {hint}")).await;
    }
}

/// Waits until `which` means somebody's invitation, or a person. Returns the conversations with these people, or none
/// once `patience` is over.
async fn await_senders(
    node: &Client,
    current: Option<&RoomName>,
    which: &Secret<String>,
    patience: Duration,
) -> BTreeSet<RoomName> {
    let started = Instant::now();
    loop {
        let senders = invitations::senders(node, current, which).await;
        // The time is checked between lookups. A timeout could cancel one that was about to find a sender.
        let is_time_up = started.elapsed() >= patience;
        if !senders.is_empty() || is_time_up {
            return senders;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Catches up in the conversations with whoever is online. It is no error if nobody is.
async fn fetch_from_peers(node: &Client, patience: Duration) {
    let shared_rooms = node.peers().into_iter().flat_map(|peer| peer.rooms);
    let conversations: Vec<RoomName> = shared_rooms.filter(RoomName::is_conversation).collect();
    join_all(conversations.iter().map(|room| catch_up::wait(node, room, patience))).await;
}

/// Another device of the user may hold invitations that this one lacks. It is no error if none answers.
async fn fetch_from_devices(node: &Client, patience: Duration) {
    if node.await_devices().await.is_err() {
        return;
    }
    let devices = node.devices().await.unwrap_or_default();
    let is_any_online = devices.iter().any(|device| device.kind == DeviceKind::Linked && device.online);
    if is_any_online {
        let mut conversations = node.rooms();
        conversations.retain(|room| room.name.is_conversation());
        join_all(conversations.iter().map(|room| catch_up::wait(node, &room.name, patience))).await;
    }
}

fn joined_team(report: &PrivateReport) -> Option<String> {
    let PrivateReport::Joined(room) = report else { return None };
    room.team().map(str::to_owned)
}

/// A node that ends with this command fetches all rooms of a team that the user has joined.
async fn fetch_team(run: &mut Run, team: &str) -> Result<(), Problem> {
    let node = run.node();
    let node_ends = run.policy().waiting.ends_node(&node);
    if node_ends && !team::sync::rooms(&node, team, STALLED_AFTER).await? {
        // The user may have been let in by mail.
        run.policy().waiting.fetch_mail(&node).await;
        run.notice(format!("not all of the history of {team} is here yet: the rest comes while distchat runs")).await;
    }
    Ok(())
}

async fn decline(run: &mut Run, which: Option<Secret<String>>) -> Result<(), Problem> {
    let declined = invitations::decline(&run.node(), run.context.current.as_ref(), which.as_ref()).await?;
    run.tell(Report::Private(declined)).await;
    Ok(())
}

async fn block(run: &mut Run, who: String) -> Result<(), Problem> {
    let node = run.node();
    let author = private::people::contact(&node, &who).await?.author;
    let contact = node.block(author).await?;
    run.tell(Report::Private(PrivateReport::Contact(contact))).await;
    Ok(())
}

async fn unblock(run: &mut Run, who: String) -> Result<(), Problem> {
    let node = run.node();
    let author = private::people::contact(&node, &who).await?.author;
    let contact = node.allow(author).await?;
    run.tell(Report::Private(PrivateReport::Contact(contact))).await;
    if devices::has_others(&node).await {
        let text =
            "what your other computers have of this conversation comes once one is online together with this one";
        run.notice(text.to_owned()).await;
    }
    Ok(())
}

async fn show_code(run: &mut Run, who: String) -> Result<(), Problem> {
    let node = run.node();
    let mut doubts = Vec::new();
    let contact = private::addressee(&node, &who, &mut doubts).await?;
    run.tell_private(doubts).await;
    let code = safety_code(node.author(), contact.author);
    if run.policy().offers_choices {
        return run.ask(question::choices::codes(&contact, &code)).await;
    }
    run.tell(Report::Private(PrivateReport::Code { contact, code })).await;
    Ok(())
}

async fn set_trust(run: &mut Run, who: String, trust: Trust) -> Result<(), Problem> {
    let node = run.node();
    let author = private::people::contact(&node, &who).await?.author;
    let contact = node.set_trust(author, trust).await?;
    run.tell(Report::Private(PrivateReport::Contact(contact))).await;
    Ok(())
}

async fn rebind(run: &mut Run, name: String, key: String) -> Result<(), Problem> {
    let report = private::rebind(&run.node(), name, key).await?;
    // The user stays with the person: under the new alias of their conversation, or in the one that now has its name.
    if let PrivateReport::Rebound { contact, was, .. } = &report
        && [Some(was), Some(&contact.room)].contains(&run.context.current.as_ref())
    {
        run.enter(&contact.room, None).await?;
    }
    run.tell(Report::Private(report)).await;
    Ok(())
}

pub(super) async fn use_new_key(run: &mut Run, name: String, key: AuthorId, then: Command) -> Result<(), Problem> {
    rebind(run, name, key.to_string()).await?;
    super::dispatch(run, then).await
}

async fn contacts(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    run.policy().waiting.fetch_mail(&node).await;
    let contacts = node.contacts().await?;
    let invitations = node.invitations().await?;
    let authors: Vec<AuthorId> = contacts.iter().map(|contact| contact.author).collect();
    let mut reports = vec![PrivateReport::Contacts { contacts, invitations }];
    for (contact, offered) in private::retired(&node).await {
        reports.push(PrivateReport::Retired { contact, offered });
    }
    reports.extend(roll::awaited(&node).await);
    run.tell_private(reports).await;
    // An invitation's row does not say who was removed. A chat shows that in an alert.
    if !run.policy().shows_events {
        let hints = run.policy().hints;
        for moved in node.moves().await.unwrap_or_default() {
            run.notices(private::report::offered_move(&moved, hints)).await;
        }
    }
    run.warn_of_former_colleagues(&authors).await;
    Ok(())
}
