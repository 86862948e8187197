//! What users do with private rooms and conversations, in a chat or with a command.
//!
//! - A *label* is the part of an alias after the slash: `team` in `p/team`.
//! - A *request* is a conversation that a stranger has begun, and that the user has not accepted yet.
//! - A *move* is a successor that another member has made. It is a *rival* if the user's room is a successor of the
//!   same room, so that the members are split.

pub mod former;
pub(crate) mod invitations;
pub mod invitees;
mod mail;
pub mod moving;
pub(crate) mod people;
pub mod report;
pub mod roll;
pub mod secret;
mod team_digits;
pub mod via;

use distchat_node::{AuthorId, Code, Contact, Invitation, Lifetime, Move, RoomName, Secret, Standing, Trust};

use self::invitees::{Invitee, Invitees};
use self::moving::Moving;
use self::report::PrivateReport;
use self::via::report::RelayReport;
use self::via::{RelaySource, Via};
use crate::base::clock;
use crate::base::hints::Hints;
use crate::base::room_kind::RoomKind;
use crate::features::catch_up::{self, FirstPeerTimeout};
pub use crate::rpc::MEMBERS;
use crate::rpc::{Client, OrLog, Problem};

/// What selects all invitations.
pub const ALL: &str = "--all";
/// How many digits of a key or an invitation's id a user must give at least.
pub(crate) const MIN_KEY_DIGITS: usize = 8;
/// For how long a chat that starts reminds its user of an invitation.
const REMINDER_PERIOD_MS: u64 = 30 * 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PrivateAction {
    Create(RoomName, Option<Lifetime>, Option<RelaySource>),
    /// About the relay of this room, or else of the current one.
    Via(Option<RoomName>, Via),
    /// Send the invitation to these people, or else show it.
    Invite(Option<Invitees>),
    /// Accept an invitation that is given whole, or the invitation or request that a name or label selects.
    Accept(Option<Secret<String>>),
    /// Decline the invitation that a name or label selects.
    Decline(Option<Secret<String>>),
    Remove {
        who: Vec<String>,
        yes: bool,
    },
    Move(Moving),
    /// Go on writing in the room, although others have moved on, or it has a wrong reader.
    Dismiss,
    /// Write in the conversation with this alias. If further names of colleagues follow, it is a group message.
    Message {
        to: RoomName,
        /// Whether the name was typed with an `@`.
        is_marked: bool,
        text: String,
    },
    Block(String),
    Unblock(String),
    /// Remember the result of comparing the codes, or else show the code.
    Verify(String, Option<Trust>),
    /// Move a name to another key.
    Rebind {
        name: String,
        key: String,
    },
    Contacts,
}

/// Sends the invitation to these people, or else shows it.
pub(crate) async fn invite(
    node: &Client,
    room: &RoomName,
    who: Option<Vec<Invitee>>,
) -> Result<Vec<PrivateReport>, Problem> {
    let mut reports = if let Some(who) = who {
        invitees::invite(node, room, who).await?
    } else {
        node.visit_room(room).await?;
        let text = node.invitation(room.clone()).await?;
        let lifetime = secret::find(text.expose()).and_then(|found| found.room?.lifetime());
        vec![PrivateReport::Invitation { room: room.clone(), text, lifetime }]
    };
    reports.extend(via::doubts(node, room).await);
    Ok(reports)
}

/// Finds a person, and warns if the user may mean somebody else.
pub async fn addressee(node: &Client, who: &str, reports: &mut Vec<PrivateReport>) -> Result<Contact, Problem> {
    let contact = people::contact(node, who).await?;
    if !contact.namesakes.is_empty() || contact.trust == Trust::Mismatch {
        let name = who.trim().trim_start_matches('@').trim_start_matches("dm/").replace(' ', "-");
        let new_keys = former::possible_new_keys(node, &contact).await;
        reports.push(PrivateReport::Doubt { contact: contact.clone(), name, new_keys });
    }
    Ok(contact)
}

async fn allow(node: &Client, author: AuthorId) -> Result<PrivateReport, Problem> {
    node.allow(author).await.map(PrivateReport::Contact)
}

/// Makes a contact's name stand for another key.
pub(crate) async fn rebind(node: &Client, name: String, key: String) -> Result<PrivateReport, Problem> {
    let contacts = node.contacts().await?;
    let alias = RoomName::direct(&name.replace(' ', "-")).ok();
    let former_holder = contacts.iter().find(|contact| Some(&contact.room) == alias.as_ref());
    // A name such as `ana-KEY` belongs to its key. The user probably wants `ana` to stand for that key.
    if let Some(named) = former_holder.filter(|contact| !report::has_plain_name(contact)) {
        let command = format!("rebind {} {}", report::nick(named), named.author.short());
        return Err(Problem::new(Code::Usage, format!("the plain name comes first, and then the key: `{command}`")));
    }
    let new_key = find_by_key(node, key).await?;
    let contact = node.rebind(name, new_key).await?;
    let was = contacts.iter().find(|known| known.author == new_key).unwrap_or(&contact).room.clone();

    // The conversation with the old key has got another alias by now, so the contacts are read again.
    let old_key = former_holder.map(|holder| holder.author).filter(|author| *author != new_key);
    let old_contact = node.contacts().await?.into_iter().find(|known| Some(known.author) == old_key);
    Ok(PrivateReport::Rebound { contact, was, old: old_contact.map(|old| old.room) })
}

/// Finds a person by the digits of their key, alone or at the end of an alias. A name does not count: anybody can take it.
async fn find_by_key(node: &Client, typed: String) -> Result<AuthorId, Problem> {
    let digits = typed.rsplit(['-', '/', '@']).next().unwrap_or_default().to_ascii_lowercase();
    if is_key(&digits) {
        let author = node.find_person(typed).await?.author;
        // The node also finds somebody whose name only looks like these digits.
        if author.to_string().starts_with(&digits) {
            return Ok(author);
        }
    }
    Err(Problem::new(Code::Usage, "this needs a key, not a name: give at least the first 8 digits of the new key"))
}

/// Whether a text has enough digits to stand for a key.
fn is_key(text: &str) -> bool {
    text.len() >= MIN_KEY_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns what a user who has joined a room, or has invited to one, should know.
pub(crate) async fn after_joining(node: &Client, reports: &[PrivateReport], hints: Hints) -> Vec<String> {
    for report in reports {
        if let PrivateReport::Invitation { room, .. } | PrivateReport::InvitationSent { room, .. } = report {
            return match roll::earlier_messages(node, room).await {
                Some(earlier) => vec![format!("a newcomer does not get {earlier}")],
                None => Vec::new(),
            };
        }
    }
    let joined =
        reports.iter().find_map(|report| if let PrivateReport::Joined(room) = report { Some(room) } else { None });
    let Some(room) = joined else { return Vec::new() };

    let mut notices = Vec::new();
    let lifetime = node.full_name(room).await.ok().and_then(|name| name.lifetime());
    if let Some(lifetime) = lifetime {
        // A team's room may have brought older messages along, which stay.
        let what = if room.team().is_some() { "new messages and files" } else { "messages and files" };
        notices.push(format!("{what} in {room} disappear after {lifetime}; members can still make copies"));
    }
    notices.extend(alias_warning(node, room).await);
    for reminder in reminders(node, hints).await {
        notices.push(format!("still waiting: {reminder}"));
    }
    notices
}

/// Reminds the user of their newest invitation. If that is to a successor, this describes all offered moves of its
/// room, because they say who was removed, and may compete.
async fn reminders(node: &Client, hints: Hints) -> Vec<String> {
    let mut waiting = node.invitations().await.or_log();
    waiting.retain(needs_reminder);
    let mut moves = node.moves().await.or_log();
    waiting.retain(|invitation| is_on_offer(invitation, &moves));
    let Some(newest) = waiting.pop() else { return Vec::new() };

    moves.retain(|moved| newest.replaces.as_ref() == Some(&moved.room));
    let offers: Vec<String> = moves.iter().filter_map(|moved| report::offered_move(moved, hints)).collect();
    if !offers.is_empty() {
        return offers;
    }
    let (_rows, notice) = PrivateReport::Invited(newest.into()).text(hints);
    notice.into_iter().collect()
}

/// The open `moves` offer only the first invitation to each successor, and none to one that the user has dismissed.
fn is_on_offer(invitation: &Invitation, moves: &[Move]) -> bool {
    let is_to_successor = invitation.replaces.as_ref().is_some_and(|room| RoomKind::of(room) == RoomKind::Private);
    !is_to_successor || moves.iter().any(|moved| moved.invitation == Some(invitation.key))
}

/// Whether an invitation is to a successor, or is recent.
fn needs_reminder(invitation: &Invitation) -> bool {
    invitation.replaces.is_some() || invitation.key.time.millis() + REMINDER_PERIOD_MS > clock::now_millis()
}

/// Warns if a joined room has got an unusual alias, because an open room has the alias `p/LABEL` already.
async fn alias_warning(node: &Client, room: &RoomName) -> Option<String> {
    // A full name is displayed as `p/LABEL`, without its secret.
    let usual = node.full_name(room).await.ok()?.to_string();
    if usual == room.as_str() {
        return None;
    }
    let usual_alias = RoomName::parse_local(&usual).ok()?;
    let is_taken = node.room(&usual_alias).is_some();
    is_taken.then(|| {
        format!("{room} is not {usual}, which stays as it is, with its members; if it is no longer in use, leave it")
    })
}

/// Lets an open room catch up, so that its newest members are known. Returns a warning if it cannot.
pub(crate) async fn catch_up(node: &Client, room: &RoomName, timeout: FirstPeerTimeout) -> Option<String> {
    let why = catch_up::wait_within(node, room, timeout).await.err()?;
    Some(format!("{why}: whoever has joined lately may be missing here, and then needs an `invite`"))
}

/// Returns the contacts whose key is retired, with the keys that each offers.
pub async fn retired(node: &Client) -> Vec<(Contact, Vec<AuthorId>)> {
    let retirements = node.retirements().await.or_log();
    let contacts = if retirements.is_empty() { Vec::new() } else { node.contacts().await.or_log() };
    let mut retired = Vec::new();
    for contact in contacts {
        if let Some(retirement) = retirements.iter().find(|retirement| retirement.author == contact.author) {
            retired.push((contact, retirement.offered.clone()));
        }
    }
    retired
}

/// Returns a retired key that can read an open room of a team. Elsewhere it is a wrong reader, which the node knows.
pub(crate) async fn retired_reader(node: &Client, room: &RoomName) -> Option<AuthorId> {
    let team = room.team()?;
    let retirements = node.retirements().await.ok()?;
    if !RoomKind::of(room).has_invitation() || retirements.is_empty() {
        return None;
    }
    // Another process's node reports newly opened rooms only to programs that want its events.
    let _notices = node.more_notices().await;
    let is_open = node.room_info(room).is_some();
    if !is_open {
        return None;
    }
    // Only a member knows who is in a team now.
    if node.team(team.to_owned()).await.is_ok_and(|team| team.role.is_none()) {
        return None;
    }
    let members = node.visit_room(room).await.ok()?.members(MEMBERS).await.ok()?;
    let others = members.iter().filter(|member| !member.own);
    others.map(|member| member.author).find(|author| retirements.iter().any(|retirement| retirement.author == *author))
}

/// Says that the user's own key is retired, if it is.
pub(crate) async fn own_retirement(node: &Client) -> Option<String> {
    let retirement =
        node.retirements().await.ok()?.into_iter().find(|retirement| retirement.author == node.author())?;
    let offered: Vec<String> = retirement.offered.iter().map(AuthorId::short).collect();
    Some(format!("your key was replaced by {}: you can no longer write from this profile", offered.join(" or ")))
}

/// Returns the requests. Each lists the other contacts who go by the same name as its `namesakes`.
pub async fn requests(node: &Client) -> Result<Vec<Contact>, Problem> {
    let contacts = node.contacts().await?;
    let mut requests: Vec<Contact> =
        contacts.iter().filter(|contact| contact.standing == Standing::Request).cloned().collect();
    for request in &mut requests {
        let is_namesake =
            |other: &&Contact| other.author != request.author && other.room.label() == report::nick(request);
        request.namesakes = contacts.iter().filter(is_namesake).map(|other| other.author).collect();
    }
    Ok(requests)
}

/// Returns the [`requests`] that the user is asked to answer.
///
/// A colleague's conversation becomes a request when their key leaves the team. If it has no lines, as when it has only
/// carried invitations to the team's private rooms, nobody is asking for anything.
pub async fn waiting_requests(node: &Client) -> Result<Vec<Contact>, Problem> {
    let requests = requests(node).await?;
    if requests.is_empty() {
        return Ok(requests);
    }
    let former_colleagues = former::list(node).await;
    let retirements = node.retirements().await?;
    let mut waiting = Vec::new();
    for request in requests {
        let is_former = former_colleagues.iter().any(|known| known.person.author == request.author);
        let is_retired = retirements.iter().any(|retirement| retirement.author == request.author);
        let is_left_over = (is_former || is_retired) && has_no_lines(node, &request.room).await;
        if !is_left_over {
            waiting.push(request);
        }
    }
    Ok(waiting)
}

async fn has_no_lines(node: &Client, room: &RoomName) -> bool {
    let counts = node.line_counts(Some(room.clone())).await;
    counts.is_ok_and(|counts| counts.iter().all(|count| count.lines == 0))
}

/// Returns the requests, moves, proposals and recent invitations that wait for the user.
pub async fn waiting(node: &Client) -> Vec<PrivateReport> {
    let requests = waiting_requests(node).await.or_log().into_iter().map(PrivateReport::Request);
    let invitations = node.invitations().await.or_log().into_iter().filter(needs_reminder);
    let moves = node.moves().await.or_log().into_iter().map(|moved| PrivateReport::MovedOn(moved.into()));
    let proposals = via::open_proposals(node).await.into_iter().map(|proposal| RelayReport::Proposed(proposal.into()));
    requests
        .chain(moves)
        .chain(roll::awaited(node).await)
        .chain(proposals.map(PrivateReport::Relay))
        .chain(invitations.map(|invitation| PrivateReport::Invited(invitation.into())))
        .collect()
}
