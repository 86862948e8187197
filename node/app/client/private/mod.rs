//! What users do with private rooms and conversations, in a chat or with a command.

pub(crate) mod report;
pub(crate) mod secret;

use std::time::Duration;

use distchat_node::{
    AuthorId, Contact, Invitation, Member, Person, Post, PrivateError, RoomName, Secret, Standing, Trust, safety_code,
};

use self::report::Private;
use super::clock;
use super::rpc::{Client, Problem};

/// For how long a chat that starts reminds its user of an invitation.
const REMINDED_MS: u64 = 30 * 24 * 60 * 60 * 1000;
/// How many members of a room are looked at. This is more than can move on together.
const MEMBERS: usize = 10_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Create(RoomName),
    /// Send somebody the invitation to the room, or else show it.
    Invite(Option<String>),
    /// Accept an invitation that is given whole, or the invitation or request that a name or label selects.
    Accept(Option<Secret<String>>),
    Remove {
        who: Vec<String>,
        confirmed: bool,
    },
    /// Stay in the room, although others have moved on.
    Dismiss,
    /// Write in the conversation with this alias.
    Message {
        to: RoomName,
        text: String,
    },
    Block(String),
    Unblock(String),
    /// Remember the result of comparing the codes, or else show the code.
    Verify(String, Option<Trust>),
    Contacts,
}

/// Carries out an action in the room `current`. A room that the user enters by it is reported as [`Private::Joined`].
pub(crate) async fn run(node: &Client, current: Option<&RoomName>, action: Action) -> Result<Vec<Private>, Problem> {
    let room = || match current {
        Some(room) if room.is_private() => Ok(room),
        Some(room) => Err(PrivateError::NotPrivate(room.clone()).into()),
        None => Err(Problem::new("room-not-open", "no private room is open; /private LABEL makes one")),
    };
    let mut reports = Vec::new();
    let report = match action {
        Action::Create(label) => Private::Joined(node.create_private(label).await?),
        Action::Invite(None) => {
            let room = node.visit_room(room()?).await?.name().clone();
            Private::Invitation { full_name: node.full_name(&room).await?, room }
        }
        Action::Invite(Some(who)) => {
            let (room, to) = (room()?.clone(), addressee(node, &who, &mut reports).await?);
            node.invite(room.clone(), to.author).await?;
            Private::InvitationSent { room, to }
        }
        Action::Accept(Some(invitation)) if invitation.expose().contains('~') => {
            let found = secret::find(invitation.expose()).and_then(|found| found.room);
            let invitation = found.map_or(invitation, |room| room.as_str().to_owned().into());
            Private::Joined(node.accept(invitation).await?)
        }
        Action::Accept(which) => accept(node, current, which.as_ref().map(|which| &**which.expose())).await?,
        Action::Remove { who, confirmed } => {
            let (room, members) = (room()?.clone(), remaining(node, room()?, &who).await?);
            if !confirmed {
                return Ok(vec![Private::Remaining { room, members }]);
            }
            return replace(node, room, members).await;
        }
        Action::Message { to, text } => {
            write(node, &to, text, &mut reports).await?;
            return Ok(reports);
        }
        Action::Dismiss => {
            node.dismiss_moves(room()?.clone()).await?;
            Private::Dismissed(room()?.clone())
        }
        Action::Block(who) => Private::Contact(node.block(node.contact(who).await?.author).await?),
        Action::Unblock(who) => allow(node, node.contact(who).await?.author).await?,
        Action::Verify(who, None) => {
            let contact = addressee(node, &who, &mut reports).await?;
            Private::Code { code: safety_code(node.author(), contact.author), contact }
        }
        Action::Verify(who, Some(trust)) => {
            let author = node.contact(who).await?.author;
            Private::Contact(node.set_trust(author, trust).await?)
        }
        Action::Contacts => {
            Private::Contacts { contacts: node.contacts().await?, invitations: node.invitations().await? }
        }
    };
    reports.push(report);
    Ok(reports)
}

/// Sends a direct message, and returns its conversation.
pub(crate) async fn write(
    node: &Client,
    to: &RoomName,
    text: String,
    reports: &mut Vec<Private>,
) -> Result<RoomName, Problem> {
    let to = addressee(node, to.as_str(), reports).await?;
    node.open_room(&to.room).await?.post(Post::text(text)).await?;
    Ok(to.room)
}

/// Finds a person, and warns if the user may mean somebody else.
pub(crate) async fn addressee(node: &Client, who: &str, reports: &mut Vec<Private>) -> Result<Contact, Problem> {
    let contact = node.contact(who.to_owned()).await?;
    if !contact.namesakes.is_empty() || contact.trust == Trust::Mismatch {
        reports.push(Private::Doubt(contact.clone()));
    }
    Ok(contact)
}

async fn allow(node: &Client, author: AuthorId) -> Result<Private, Problem> {
    node.allow(author).await.map(Private::Contact)
}

/// Accepts what `which` selects. Without it: what waits in the current conversation, or else the only thing that waits.
async fn accept(node: &Client, current: Option<&RoomName>, which: Option<&str>) -> Result<Private, Problem> {
    let (mut invitations, mut requests) = (node.invitations().await?, node.contacts().await?);
    requests.retain(|contact| contact.standing == Standing::Request);
    let label = which.map(|which| which.trim_start_matches("p/").to_lowercase());
    let has_label = |invitation: &Invitation| Some(&invitation.label) == label.as_ref();
    let from = match which {
        Some(_) if invitations.iter().any(has_label) => {
            invitations.retain(has_label);
            None
        }
        // The text may be a mangled invitation, so an error must not repeat it.
        Some(who) => {
            Some(node.contact(who.to_owned()).await.map_err(|_| Problem::from(PrivateError::Invitation))?.room)
        }
        None => current.filter(|room| room.is_conversation()).cloned(),
    };
    if let Some(from) = &from {
        invitations.retain(|invitation| invitation.via == *from);
        requests.retain(|contact| contact.room == *from);
    }
    // In a room that was moved, the user means its successor.
    let is_successor =
        |invitation: &Invitation| invitation.replaces.is_some() && invitation.replaces.as_ref() == current;
    if invitations.iter().any(is_successor) {
        invitations.retain(is_successor);
    }
    let is_clear = |first: &Invitation| invitations.iter().all(|other| other.via == first.via);
    // Successors are accepted in their order, so that each takes over from the one before.
    match (invitations.first(), &requests[..]) {
        (Some(first), _) if is_clear(first) => node.accept_invitation(first.key).await.map(Private::Joined),
        (None, [request]) => allow(node, request.author).await,
        (None, []) => {
            Err(Problem::new("no-invitation", "no invitation or request waits; give an invitation to accept it"))
        }
        _ => Err(Problem::new("usage", "several people wait: `contacts` lists them, and `accept WHO` chooses one")),
    }
}

/// Says so if a room that was joined has not got its label's alias, so that writing there goes elsewhere.
pub(crate) async fn alias_warning(node: &Client, reports: &[Private]) -> Option<String> {
    let room = reports.iter().find_map(|report| if let Private::Joined(room) = report { Some(room) } else { None })?;
    // A full name shows itself as the alias of its label.
    let usual = node.full_name(room).await.ok()?.to_string();
    (usual != room.as_str() && node.room(&RoomName::parse_local(&usual).ok()?).is_some()).then(|| {
        format!("{room} is not {usual}, which stays as it is, with its members; if it is no longer in use, leave it")
    })
}

/// Lets a private room catch up, so that its newest members are known. Returns a warning if it cannot.
pub(crate) async fn catch_up(node: &Client, room: &RoomName, alone: Duration) -> Result<Option<String>, Problem> {
    if !room.is_private() {
        return Err(PrivateError::NotPrivate(room.clone()).into());
    }
    node.open_room(room).await?;
    let failure = super::catch_up::wait(node, room, alone).await.err();
    Ok(failure.map(|why| format!("{why}: whoever has joined lately may be missing here, and then needs an `invite`")))
}

/// Returns the other members of a room and those who are invited to it, without those with these names or keys.
pub(crate) async fn remaining(node: &Client, room: &RoomName, removed: &[String]) -> Result<Vec<Member>, Problem> {
    let mut members = node.open_room(room).await?.members(MEMBERS).await?;
    members.retain(|member| !member.own);
    let invited = match node.invited(room.clone()).await {
        Err(problem) if problem.code == "node-too-old" => Vec::new(),
        invited => invited?,
    };
    for Person { author, nick, .. } in invited {
        if members.iter().all(|member| member.author != author) {
            let (nick, [nick_shared, online, own, forked]) = (nick.unwrap_or_else(|| author.short()), [false; 4]);
            members.push(Member { author, nick, nick_shared, online, own, forked, messages: 0, missing: 0 });
        }
    }
    let mut gone = Vec::new();
    for who in removed {
        let wanted = who.trim_start_matches('@').to_lowercase();
        let by_key = |member: &&Member| wanted.len() >= 8 && member.author.to_string().starts_with(&wanted);
        let by_nick = |member: &&Member| member.nick.to_lowercase().replace(' ', "-") == wanted.replace(' ', "-");
        let mut authors: Vec<AuthorId> = members.iter().filter(by_key).map(|member| member.author).collect();
        if authors.is_empty() {
            authors = members.iter().filter(by_nick).map(|member| member.author).collect();
        }
        match authors[..] {
            [] => return Err(Problem::new("unknown-person", format!("{room} has no other member {who}"))),
            [author] => gone.push(author),
            _ => return Err(PrivateError::Ambiguous { who: who.clone(), authors }.into()),
        }
    }
    members.retain(|member| !gone.contains(&member.author));
    Ok(members)
}

/// Moves on to a successor with these members.
pub(crate) async fn replace(node: &Client, room: RoomName, members: Vec<Member>) -> Result<Vec<Private>, Problem> {
    let room = node.replace_private(room, members.iter().map(|member| member.author).collect()).await?;
    Ok(vec![Private::Moved { room, members }])
}

/// Returns the requests, moves and recent invitations that wait for the user. A node of release 0.4 has none.
pub(crate) async fn waiting(node: &Client) -> Vec<Private> {
    let requests = node.contacts().await.unwrap_or_default().into_iter();
    let requests = requests.filter(|contact| contact.standing == Standing::Request).map(Private::Request);
    let is_recent = |invitation: &Invitation| invitation.key.time.millis() + REMINDED_MS > clock::now_millis();
    let invitations = node.invitations().await.unwrap_or_default().into_iter().filter(is_recent);
    let moves = node.moves().await.unwrap_or_default().into_iter().map(|moved| Private::MovedOn(moved.into()));
    requests.chain(moves).chain(invitations.map(|invitation| Private::Invited(invitation.into()))).collect()
}
