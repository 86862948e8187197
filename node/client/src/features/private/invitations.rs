//! Invitations that travel in conversations: choosing which to accept or decline.

use std::collections::BTreeSet;

use distchat_node::{Code, Contact, Invitation, Move, Person, PrivateError, RoomName, Secret, Standing};

use super::report::{self, PrivateReport};
use super::{MIN_KEY_DIGITS, allow, requests};
use crate::base::room_kind::RoomKind;
use crate::rpc::{Client, Problem};

/// What came of accepting.
pub(crate) struct Accepted {
    pub(crate) reports: Vec<PrivateReport>,
    /// Names the removed people who can read the room that was joined.
    pub(crate) warning: Option<String>,
}

impl Accepted {
    pub(crate) fn plainly(reports: Vec<PrivateReport>) -> Self {
        Self { reports, warning: None }
    }
}

/// Accepts what `which` selects. Of one person's invitations, that is the newest.
async fn accept(
    node: &Client,
    current: Option<&RoomName>,
    which: Option<&Secret<String>>,
) -> Result<Accepted, Problem> {
    let (mut invitations, requests) = select(node, current, which).await?;
    // In a room that was moved, the user means its successor.
    let is_successor =
        |invitation: &Invitation| invitation.replaces.is_some() && invitation.replaces.as_ref() == current;
    if invitations.iter().any(is_successor) {
        invitations.retain(is_successor);
    }
    match (invitations.last(), &requests[..]) {
        (Some(newest), _) if invitations.iter().all(|other| other.via == newest.via) => {
            // Successors are accepted in their order, so that each takes over from the one before.
            let successor = invitations.iter().find(|other| other.label == newest.label && other.replaces.is_some());
            join(node, successor.unwrap_or(newest)).await
        }
        (None, [request]) => {
            let report = accept_request(node, request).await?;
            Ok(Accepted::plainly(vec![report]))
        }
        (None, []) => Err(nothing_to_accept(node, which).await),
        _ => Err(Problem::new(
            Code::Usage,
            "several people are waiting: `contacts` lists them, and `accept WHO` chooses one",
        )),
    }
}

async fn join(node: &Client, invitation: &Invitation) -> Result<Accepted, Problem> {
    let room = node.accept_invitation(invitation.key).await?;
    let warning = report::kept_in_successor(&invitation.kept, &room);
    Ok(Accepted { reports: vec![PrivateReport::Joined(room)], warning })
}

/// A conversation becomes a request when its key leaves the team, also if it was stolen.
async fn accept_request(node: &Client, request: &Contact) -> Result<PrivateReport, Problem> {
    match explain_retired(node, &request.room).await {
        Some(why) => Err(Problem::new(PrivateError::Retired(request.author).code(), why)),
        None => allow(node, request.author).await,
    }
}

async fn nothing_to_accept(node: &Client, which: Option<&Secret<String>>) -> Problem {
    let problem = |why: &str| Problem::new(Code::NoInvitation, why);
    let Some(which) = which else {
        return problem("you have no invitation or request; if you were given an invitation, paste it after `accept`");
    };
    // Whoever names a retired key may mean its replacement.
    if let Ok(conversation) = sender(node, which.expose().trim()).await
        && let Some(why) = explain_retired(node, &conversation).await
    {
        return problem(&why);
    }
    problem("there is no such invitation or request; `contacts` lists yours")
}

/// Names the offered key, if the other key of this conversation is retired.
async fn explain_retired(node: &Client, conversation: &RoomName) -> Option<String> {
    let retired = super::retired(node).await;
    let (contact, offered) = retired.iter().find(|(contact, _)| contact.room == *conversation)?;
    let key = if let [only] = offered[..] { only.short() } else { "KEY".to_owned() };
    Some(format!("{}. Then `rebind {} {key}` uses it", report::retired(contact, offered), report::nick(contact)))
}

/// Accepts what `which` selects, which may be several invitations:
///
/// - For the alias of a room, those to each of its successors in turn.
/// - For [`ALL`](super::ALL), all that need no choice of the user.
pub(crate) async fn accept_several(
    node: &Client,
    current: Option<&RoomName>,
    which: Option<&Secret<String>>,
) -> Result<Accepted, Problem> {
    let word = which.map_or("", |which| which.expose().trim());
    // If this accepts nothing, `accept` below tries the other meanings of `which`.
    let joined = accept_undisputed(node, |invitation| word == super::ALL || replaces(invitation, word)).await?;
    match (&joined[..], word) {
        ([], super::ALL) => {
            let why = if node.invitations().await?.is_empty() {
                "you have no invitation"
            } else {
                "no invitation can be accepted unseen: that needs a known sender, and no competing invitation; \
                 `contacts` lists all"
            };
            Err(Problem::new(Code::NoInvitation, why))
        }
        ([], _) => accept(node, current, which).await,
        _ => Ok(Accepted::plainly(joined.into_iter().map(PrivateReport::Joined).collect())),
    }
}

/// Returns the invitations that `which` selects. If it is wrong there are none, and accepting says why.
pub(crate) async fn meant(
    node: &Client,
    current: Option<&RoomName>,
    which: Option<&Secret<String>>,
) -> Vec<Invitation> {
    let means_all = which.is_some_and(|which| which.expose().trim() == super::ALL);
    let selected = if means_all { select(node, None, None).await } else { select(node, current, which).await };
    selected.map(|(invitations, _requests)| invitations).unwrap_or_default()
}

/// Returns the conversations that brought the invitations that `which` selects, or else that with the person it names.
pub(crate) async fn senders(node: &Client, current: Option<&RoomName>, which: &Secret<String>) -> BTreeSet<RoomName> {
    let invitations = meant(node, current, Some(which)).await;
    if invitations.is_empty() {
        let conversation = named_sender(node, which).await;
        return conversation.into_iter().collect();
    }
    invitations.into_iter().map(|invitation| invitation.via).collect()
}

/// Returns the conversation with the person whom `which` names, alone or before a label.
pub(crate) async fn named_sender(node: &Client, which: &Secret<String>) -> Option<RoomName> {
    let which = which.expose().trim();
    if let Ok(conversation) = sender(node, which).await {
        return Some(conversation);
    }
    let (who, _label) = which.rsplit_once(' ')?;
    sender(node, who).await.ok()
}

/// Accepts invitations, the oldest first. Skips those of strangers and of unconfirmed new keys, and those between which the user has
/// to choose.
async fn accept_undisputed(node: &Client, is_meant: impl Fn(&Invitation) -> bool) -> Result<Vec<RoomName>, Problem> {
    let contacts = node.contacts().await?;
    let mut meant = node.invitations().await?;
    meant.retain(is_meant);

    let mut joined = Vec::new();
    let mut failure = None;
    for Invitation { key, .. } in meant {
        // Accepting one invitation may change the others, so they are read again.
        let invitations = node.invitations().await?;
        let moves = node.moves().await?;
        let Some(invitation) = invitations.iter().find(|invitation| invitation.key == key) else { continue };

        let is_known =
            contacts.iter().any(|contact| contact.room == invitation.via && contact.standing == Standing::Accepted);
        let is_new_key =
            node.retirements().await?.iter().any(|retirement| retirement.offered.contains(&invitation.from.author));
        // A fellow member who moves a room need not be a contact. But a new key may be a thief's.
        let is_trusted = is_known || (invitation.replaces.is_some() && !is_new_key);
        if is_trusted && !is_disputed(invitation, &moves) {
            match node.accept_invitation(key).await {
                Ok(room) if joined.contains(&room) => {}
                Ok(room) => joined.push(room),
                Err(problem) => failure = Some(problem),
            }
        }
    }
    let Some(mut problem) = failure else { return Ok(joined) };
    // The error must not hide that other invitations were accepted.
    problem.message.extend(joined.iter().map(|room| format!("; you are in {room} now")));
    Err(problem)
}

/// Whether the user has to choose between this invitation to a successor and another room.
fn is_disputed(invitation: &Invitation, moves: &[Move]) -> bool {
    if invitation.is_rival {
        return true;
    }
    let of_same_room = || moves.iter().filter(|moved| Some(&moved.room) == invitation.replaces.as_ref());
    let successors = || of_same_room().filter(|moved| !moved.is_rival);
    let is_this_move = |moved: &&Move| moved.invitation == Some(invitation.key);
    let is_left_out_by_another = |person: &Person| {
        let mut others = successors().filter(|moved| !is_this_move(moved));
        others.any(|moved| moved.left_out.contains(person))
    };
    // Then a successor may be on the side of one of them.
    let has_mutual_removal = successors().any(|one| successors().any(|other| remove_each_other(one, other)));
    if has_mutual_removal || is_left_out_by_another(&invitation.from) {
        return true;
    }
    match of_same_room().find(is_this_move) {
        Some(moved) => moved.is_rival || is_left_out_by_another(&moved.by),
        // A move names only the first invitation to its room. So a later one may lead to the room of any move.
        None => of_same_room().any(|moved| is_left_out_by_another(&moved.by)),
    }
}

fn remove_each_other(one: &Move, other: &Move) -> bool {
    one.left_out.contains(&other.by) && other.left_out.contains(&one.by)
}

/// Declines what `which` selects, which must be from one person, and for one label.
pub(crate) async fn decline(
    node: &Client,
    current: Option<&RoomName>,
    which: Option<&Secret<String>>,
) -> Result<PrivateReport, Problem> {
    let (invitations, _) = select(node, current, which).await?;
    let Some(newest) = invitations.last() else {
        return Err(Problem::new(Code::NoInvitation, "there is no such invitation; `block WHO` refuses a request"));
    };
    if invitations.iter().any(|other| (&other.via, &other.label) != (&newest.via, &newest.label)) {
        let why = "you have several invitations: `contacts` lists them, and `decline WHO LABEL` chooses one";
        return Err(Problem::new(Code::Usage, why));
    }
    for invitation in &invitations {
        match node.decline_invitation(invitation.key).await {
            // It repeated an earlier invitation, and was declined with that one.
            Err(problem) if problem.code == Code::NoInvitation => {}
            declined => declined?,
        }
    }
    Ok(PrivateReport::Declined(newest.clone().into()))
}

/// Returns the invitations and requests that `which` means. It is tried as, in this order:
///
/// 1. the alias of a room that is replaced
/// 2. the id or the label of an invitation
/// 3. a person
/// 4. a person and a label
///
/// Without `which`, returns those of the current conversation. Outside of a conversation, returns all.
async fn select(
    node: &Client,
    current: Option<&RoomName>,
    which: Option<&Secret<String>>,
) -> Result<(Vec<Invitation>, Vec<Contact>), Problem> {
    let mut invitations = node.invitations().await?;
    let mut requests = if which.is_some() { requests(node).await? } else { super::waiting_requests(node).await? };
    let conversation = match which.map(|which| which.expose().trim()) {
        None => current.filter(|room| room.is_conversation()).cloned(),
        Some(which) if invitations.iter().any(|invitation| replaces(invitation, which)) => {
            invitations.retain(|invitation| replaces(invitation, which));
            requests.clear();
            None
        }
        Some(which) if invitations.iter().any(|invitation| is_called(invitation, which)) => {
            invitations.retain(|invitation| is_called(invitation, which));
            requests.clear();
            None
        }
        // The alias of a private room cannot be a person.
        Some(which)
            if RoomName::parse_local(which)
                .is_ok_and(|name| name.is_alias() && RoomKind::of(&name).has_invitation()) =>
        {
            let why = "you have no invitation to this room: it has not come yet, you have accepted or declined it, or you \
                 have blocked its sender. `contacts` lists your invitations, and a member can `invite` you again";
            return Err(Problem::new(PrivateError::Invitation.code(), why));
        }
        Some(which) => Some(match (sender(node, which).await, which.rsplit_once(' ')) {
            // The whole text is no person, so its last word may be a label.
            (Err(_), Some((who, label))) => {
                invitations.retain(|invitation| is_called(invitation, label));
                requests.clear();
                sender(node, who).await?
            }
            (from, _) => from?,
        }),
    };
    if let Some(conversation) = &conversation {
        invitations.retain(|invitation| invitation.via == *conversation);
        requests.retain(|contact| contact.room == *conversation);
    }
    Ok((invitations, requests))
}

/// Returns the rooms that would be replaced by the invitations with this alias or label. As in [`select`], an alias comes first.
pub(crate) async fn replaced_rooms(node: &Client, name: &str) -> Vec<RoomName> {
    // Without the list, accepting fails, too, and says why.
    let mut invitations = node.invitations().await.unwrap_or_default();
    let is_alias = invitations.iter().any(|invitation| replaces(invitation, name));
    let is_named = if is_alias { replaces } else { has_label };
    invitations.retain(|invitation| is_named(invitation, name));
    invitations.into_iter().filter_map(|invitation| invitation.replaces).collect()
}

fn replaces(invitation: &Invitation, alias: &str) -> bool {
    invitation.replaces.as_ref().is_some_and(|room| room.as_str() == alias)
}

fn is_called(invitation: &Invitation, word: &str) -> bool {
    let has_id = word.len() >= MIN_KEY_DIGITS && invitation.key.id.to_string().starts_with(&word.to_ascii_lowercase());
    has_id || has_label(invitation, word)
}

fn has_label(invitation: &Invitation, word: &str) -> bool {
    RoomName::parse_local(word).is_ok_and(|name| !name.is_conversation() && name.label() == invitation.label)
}

/// Returns the conversation with a person. The text may be a mangled invitation, so an error must not repeat it.
async fn sender(node: &Client, who: &str) -> Result<RoomName, Problem> {
    let unknown = |problem: Problem| {
        let why = "you have no invitation from this person or with this label: `contacts` lists yours. If you pasted \
                   one, it has a typo: an invitation looks like `team~` and 32 letters and digits";
        if problem.code == Code::AmbiguousPerson { problem } else { Problem::new(PrivateError::Invitation.code(), why) }
    };
    let contact = node.find_contact(who.to_owned()).await.map_err(unknown)?;
    Ok(contact.room)
}
