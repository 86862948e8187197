//! What users are told about private rooms and conversations, as text and as JSON.

use distchat_node::{
    AuthorId, Contact, Exclusion, Invitation, Key, Lifetime, Member, Move, Person, RoomName, Secret, Standing,
    Succession, Trust,
};
use serde_json::{Value, json};

use super::secret;
use super::via::report::RelayReport;
use crate::base::escape::visible;
use crate::base::hints::{Hints, Step};
use crate::base::names::name;
use crate::base::plural::count;
use crate::base::room_kind::{GROUP_LABEL, RoomKind};

/// How many invited members a notice names.
const MAX_NAMED: usize = 30;

#[derive(Clone, Debug)]
pub enum PrivateReport {
    Joined(RoomName),
    /// The only report with a secret.
    Invitation {
        room: RoomName,
        text: Secret<String>,
        lifetime: Option<Lifetime>,
    },
    InvitationSent {
        room: RoomName,
        to: Contact,
    },
    Invited(Box<Invitation>),
    Declined(Box<Invitation>),
    Request(Contact),
    /// A contact has changed.
    Contact(Contact),
    /// By this name, the user may mean somebody else than this contact.
    Doubt {
        contact: Contact,
        name: String,
        /// The namesakes that may be the same person.
        new_keys: Vec<AuthorId>,
    },
    /// A name has moved to this contact.
    Rebound {
        contact: Contact,
        /// The alias that the contact had before.
        was: RoomName,
        /// The new alias of the conversation that had the name.
        old: Option<RoomName>,
    },
    /// The safety code, which two people compare to verify each other's keys.
    Code {
        contact: Contact,
        code: String,
    },
    Contacts {
        contacts: Vec<Contact>,
        invitations: Vec<Invitation>,
    },
    /// A contact has retired their key, and these keys are offered in its place.
    Retired {
        contact: Contact,
        offered: Vec<AuthorId>,
    },
    /// These members would move on to a successor.
    Remaining {
        room: RoomName,
        members: Vec<Member>,
    },
    /// Like `Remaining`, for `move`. It also shows each member's number of messages, which reveals who has filled the room.
    Moving {
        room: RoomName,
        members: Vec<Member>,
    },
    /// An author's messages in an old room were deleted.
    Thinned {
        room: RoomName,
        author: AuthorId,
        messages: u64,
    },
    /// These members were invited to the successor.
    Moved {
        room: RoomName,
        members: Vec<Member>,
    },
    /// Another member has moved on to a successor.
    MovedOn(Box<Move>),
    /// The user stays in this room, although others have moved on.
    Dismissed(RoomName),
    /// These members are not invited to the successor, although the user has not removed them.
    Excluded(Vec<(Member, Exclusion)>),
    /// Members of an earlier room have not followed.
    Awaited(Succession),
    /// The user no longer waits for the members of this earlier room to follow.
    Unawaited(RoomName),
    /// The alias `room` has passed to another room. The one that had it is now called `old`.
    Replaced {
        room: RoomName,
        old: RoomName,
    },
    /// Other nodes have these direct messages in envelopes.
    Carried {
        room: RoomName,
        keys: Vec<Key>,
    },
    Relay(RelayReport),
}

impl PrivateReport {
    /// Returns rows of data, and a notice. The rows are escaped; the caller must escape the notice.
    pub fn text(&self, hints: Hints) -> (Vec<String>, Option<String>) {
        (self.rows().iter().map(|row| visible(row).into_owned()).collect(), self.notice(hints))
    }

    fn rows(&self) -> Vec<String> {
        let heading =
            |room: &RoomName, count: usize| format!("who comes with you from {room} to the new room: {count}");
        match self {
            Self::Joined(room) => vec![room.to_string()],
            Self::Invitation { text, .. } => vec![text.expose().clone()],
            Self::Contact(contact) => vec![row(contact)],
            Self::Code { contact, code } => {
                let groups: Vec<&str> = code.split(' ').collect();
                [row(contact)].into_iter().chain(groups.chunks(4).map(|groups| groups.join(" "))).collect()
            }
            Self::Contacts { contacts, invitations } => {
                let listed =
                    |invitation: &Invitation| format!("{} (id {})", invited(invitation), invitation.key.id.short());
                contacts.iter().map(row).chain(invitations.iter().map(listed)).collect()
            }
            Self::Remaining { room, members } => {
                let rows = members.iter().map(|member| format!("{}  {}", member.author.short(), name(&member.nick)));
                [heading(room, members.len())].into_iter().chain(rows).collect()
            }
            Self::Moving { room, members } => {
                let rows = members.iter().map(member);
                [heading(room, members.len())].into_iter().chain(rows).collect()
            }
            _ => Vec::new(),
        }
    }

    fn notice(&self, hints: Hints) -> Option<String> {
        let prefix = hints.prefix();
        Some(match self {
            Self::Joined(room) => match RoomKind::of(room) {
                RoomKind::TeamPrivate | RoomKind::Group => {
                    format!("you are in {room}; `{prefix}team` shows who can read it")
                }
                RoomKind::TeamOpen => {
                    format!("you are in {room}, which the whole team can read; `{prefix}team` lists its rooms")
                }
                _ => format!("you are in the private room {room}; {} lets others in", hints.word(Step::Invite)),
            },
            Self::Invitation { room, lifetime, .. } => {
                let keeps = lifetime_clause(*lifetime);
                format!(
                    "whoever has this can read all of {room}{keeps}, for good; they join with {}",
                    hints.word(Step::Accept)
                )
            }
            Self::InvitationSent { room, to } => format!("{} is invited to {room}", who(to)),
            Self::Invited(invitation) => {
                let which = format!("{} {}", partner_name(&invitation.via), invitation.label);
                // `accept` would take a name with a `~` for a pasted invitation, and a group message has no name.
                let needs_id = secret::is_meant(&which) || is_to_group(invitation);
                let which = if needs_id { invitation.key.id.short() } else { which };
                format!("{}; `{prefix}accept {which}` joins, `{prefix}decline {which}` declines", invited(invitation))
            }
            Self::Declined(invitation) if is_to_group(invitation) => {
                "the invitation is declined: you get nothing from this group message, and its members are not told"
                    .to_owned()
            }
            Self::Declined(invitation) => {
                format!(
                    "the invitation to {} is declined; {} is not told",
                    destination(invitation),
                    person(&invitation.from)
                )
            }
            Self::Request(contact) => {
                let word = partner_name(&contact.room);
                let doubt = namesakes(contact);
                let hint = if doubt.is_empty() {
                    String::new()
                } else {
                    rebind_hint(hints, nick(contact), &contact.author.short())
                };
                let choices = format!("answer there, `{prefix}accept {word}` or `{prefix}block {word}`");
                format!("{} writes to you for the first time{doubt}: {choices}{hint}", who(contact))
            }
            Self::Doubt { contact, name, new_keys } => {
                let hint = match &new_keys[..] {
                    [] => String::new(),
                    [key] => rebind_hint(hints, name, &key.short()),
                    _ => rebind_hint(hints, name, "KEY"),
                };
                format!("this goes to {}, {}{}{hint}", who(contact), trust(contact.trust), namesakes(contact))
            }
            Self::Rebound { contact, old, .. } => {
                let name = partner_name(&contact.room);
                let key = contact.author.short();
                let old = old.as_ref().map(|old| format!("; your earlier messages are in {old}")).unwrap_or_default();
                let rebound = format!("you now use {name}'s new key {key}, {}", trust(contact.trust));
                let check = format!("{} checks that it is theirs", hints.word(Step::Verify { name }));
                match hints {
                    // A control stands in quotation marks, after which a notice's rooms are not reworded.
                    Hints::Controls => format!("{rebound}{old}; {check}"),
                    _ => format!("{rebound}: {check}{old}"),
                }
            }
            Self::Code { contact, .. } => {
                let verify = format!("{prefix}verify {}", partner_name(&contact.room));
                format!("compare this in person with their screen; then `{verify} yes`, or `{verify} no`")
            }
            Self::Contacts { contacts, invitations } if contacts.is_empty() && invitations.is_empty() => {
                "you have no contacts yet".to_owned()
            }
            Self::Contact(_) | Self::Contacts { .. } => return None,
            // Only a plain name can be rebound, so there is nothing to offer.
            Self::Retired { contact, .. } if !has_plain_name(contact) => {
                format!("the key of {} was replaced, and gets no more messages", contact.room)
            }
            Self::Retired { contact, offered } => {
                let key = if let [key] = offered[..] { key.short() } else { "KEY".to_owned() };
                format!("{}{}", retired(contact, offered), rebind_hint(hints, nick(contact), &key))
            }
            Self::Remaining { members, .. } if members.is_empty() => return None,
            Self::Remaining { .. } => "check that the removed person is not in this list under another name".to_owned(),
            Self::Moving { .. } if hints != Hints::Shell => {
                "`with WHO` or `without WHO` chooses others; `yes` at the end moves".to_owned()
            }
            Self::Moving { .. } => "--with WHO or --without WHO chooses others".to_owned(),
            Self::Thinned { room, author, .. } => {
                format!("the messages of {} are deleted from {room}, which stays offline", author.short())
            }
            Self::Moved { room, members } if members.is_empty() => format!("you are alone in the new {room}"),
            Self::Moved { room, members } => {
                let names = list(members.iter().map(|member| named(member.author, Some(&member.nick))));
                format!("invited to the new {room}: {names}; they use the old room until they accept")
            }
            Self::MovedOn(moved) => format!("{}; {}", moved_on(moved), after_move(moved, hints)),
            Self::Excluded(all) => format!("not invited: {}", list(all.iter().map(excluded))),
            Self::Awaited(Succession { room, earlier, awaited, .. }) => {
                let dismiss = if hints != Hints::Shell {
                    format!("`/dismiss` in {earlier}")
                } else {
                    format!("`{prefix}dismiss {earlier}`")
                };
                format!("not in the new {room} yet: {}; {dismiss} stops waiting", list(awaited.iter().map(person)))
            }
            Self::Unawaited(room) => format!("you no longer wait for those in {room}; their invitations stay valid"),
            Self::Relay(relay) => relay.notice(hints),
            Self::Dismissed(room) if RoomKind::of(room) == RoomKind::Group => {
                format!("you are no longer warned in {room}")
            }
            Self::Dismissed(room) if room.is_conversation() => format!("your messages go to {room} again"),
            Self::Dismissed(room) => format!("you stay in {room}, with everybody who has been in it"),
            Self::Replaced { room, old } if room.is_conversation() => {
                format!("{room} now goes to a new key; your earlier messages are in {old}")
            }
            Self::Replaced { room, old } => format!("{room} is a new room now; the old one is {old}"),
            Self::Carried { room, .. } => format!(
                "{room} is not reachable: others keep your message, encrypted, and pass it on when they are back"
            ),
        })
    }

    pub fn json(&self) -> Value {
        let members = |members: &[Member]| -> Value {
            members.iter().map(|member| json!({"author": member.author, "nick": member.nick})).collect()
        };
        let (event, mut object) = match self {
            Self::Joined(room) => ("joined", json!({"room": room})),
            Self::Invitation { room, text, lifetime } => {
                ("invitation", with_lifetime(json!({"room": room, "invitation": text}), *lifetime))
            }
            Self::InvitationSent { room, to } => ("invitation_sent", json!({"room": room, "to": to.author})),
            Self::Invited(invited) => ("invited", invitation_json(invited)),
            Self::Request(contact) => ("request", json!(contact)),
            Self::Contact(contact) => ("contact", json!(contact)),
            Self::Declined(declined) => ("declined", invitation_json(declined)),
            Self::Doubt { contact, .. } => ("doubt", json!(contact)),
            Self::Rebound { contact, was, old } => ("rebound", json!({"contact": contact, "was": was, "old": old})),
            Self::Code { contact, code } => ("code", json!({"contact": contact, "code": code})),
            Self::Contacts { contacts, invitations } => {
                let invitations: Value = invitations.iter().map(invitation_json).collect();
                ("contacts", json!({"contacts": contacts, "invitations": invitations}))
            }
            Self::Retired { contact, offered } => ("retired", json!({"contact": contact, "offered": offered})),
            Self::Thinned { room, author, messages } => {
                ("thinned", json!({"room": room, "author": author, "messages": messages}))
            }
            Self::Remaining { room, members: all } | Self::Moving { room, members: all } => {
                ("remaining", json!({"room": room, "members": members(all)}))
            }
            Self::Moved { room, members: all } => ("moved", json!({"room": room, "members": members(all)})),
            Self::MovedOn(moved) => {
                let Move { room, by, left_out, invitation, is_rival, is_earlier, kept, .. } = &**moved;
                let mut object = json!({
                    "room": room, "by": by, "left_out": left_out, "invited": invitation.is_some(),
                    "rival": is_rival, "earlier": is_earlier, "kept": kept,
                });
                if let Some(fresh) = &moved.fresh_room {
                    object["new_room"] = json!(fresh);
                }
                ("moved_on", object)
            }
            Self::Relay(relay) => relay.json(),
            Self::Excluded(all) => {
                let mut rows = Vec::new();
                for (member, reason) in all {
                    rows.push(json!({"author": member.author, "nick": member.nick, "reason": reason}));
                }
                ("excluded", json!({"members": rows}))
            }
            Self::Awaited(succession) => ("awaited", json!(succession)),
            Self::Dismissed(room) | Self::Unawaited(room) => ("dismissed", json!({"room": room})),
            Self::Replaced { room, old } => ("replaced", json!({"room": room, "old": old})),
            Self::Carried { room, keys } => {
                ("carried", json!({"room": room, "ids": keys.iter().map(|key| key.id).collect::<Vec<_>>()}))
            }
        };
        if let Some(fields) = object.as_object_mut() {
            fields.insert("event".to_owned(), event.into());
        }
        object
    }
}

fn excluded((member, exclusion): &(Member, Exclusion)) -> String {
    let why = match exclusion {
        Exclusion::Blocked => "you have blocked them",
        Exclusion::Retired => "this key was replaced",
        Exclusion::Unconfirmed => "you have not accepted this new key",
        Exclusion::Guest => "guests cannot be invited",
        Exclusion::LeftTeam => "they have left your team",
        Exclusion::FailedVerification => "they have failed verification",
        _ => "they were removed before",
    };
    format!("{} because {why}", named(member.author, Some(&member.nick)))
}

fn invitation_json(invitation: &Invitation) -> Value {
    let Invitation { key, via, from, label, replaces, invited, lifetime, relay, is_team, .. } = invitation;
    let mut object =
        json!({"id": key.id, "via": via, "from": from, "label": label, "replaces": replaces, "invited": invited});
    if let Some(relay) = relay {
        object["relay"] = json!(relay);
    }
    if *is_team {
        object["team"] = true.into();
    }
    if let Some(obstacle) = &invitation.obstacle {
        object["obstacle"] = json!(obstacle);
        object["obstacle_code"] = json!(invitation.obstacle_code);
    }
    with_lifetime(object, *lifetime)
}

fn with_lifetime(mut object: Value, lifetime: Option<Lifetime>) -> Value {
    if let Some(lifetime) = lifetime {
        object["lifetime"] = json!(lifetime);
    }
    object
}

/// What users type for the other author of a conversation.
fn partner_name(conversation: &RoomName) -> &str {
    conversation.label()
}

/// The name of a contact, without the digits that tell it from a namesake.
pub fn nick(contact: &Contact) -> &str {
    let label = contact.room.label();
    label.strip_suffix(&format!("-{}", contact.author.short())).unwrap_or(label)
}

/// Whether the name alone stands for this contact: its alias is `dm/ana`, and not `dm/ana-KEY`.
pub(crate) fn has_plain_name(contact: &Contact) -> bool {
    nick(contact) == contact.room.label()
}

/// Says that a contact's key is retired, and which keys are offered.
pub fn retired(contact: &Contact, offered: &[AuthorId]) -> String {
    format!("{} has replaced their key, and the old one gets no more messages. {}", who(contact), offers(offered))
}

/// Names the keys that are offered in place of a retired one.
pub(crate) fn offers(offered: &[AuthorId]) -> String {
    let keys = list(offered.iter().map(AuthorId::short));
    match offered {
        [_] => format!("The new key is said to be {keys}, but a thief could say so, too: ask them in person"),
        _ => format!("The keys {keys} each claim to be the new one, so one may be a thief's: ask them in person"),
    }
}

fn rebind_hint(hints: Hints, name: &str, key: &str) -> String {
    let prefix = hints.prefix();
    format!(". If {name} has told you of a new key, `{prefix}rebind {name} {key}` uses it")
}

fn who(contact: &Contact) -> String {
    let key = contact.author.short();
    if contact.room.as_str().ends_with(&key) { contact.room.to_string() } else { format!("{} ({key})", contact.room) }
}

fn named(author: AuthorId, nick: Option<&String>) -> String {
    let key = author.short();
    match nick {
        Some(nick) if *nick != key => format!("{} ({key})", name(nick)),
        _ => key,
    }
}

/// Names a member, with the number of their messages.
pub fn member(member: &Member) -> String {
    format!("{} [{}]", named(member.author, Some(&member.nick)), count(member.messages, "message"))
}

pub fn person(person: &Person) -> String {
    named(person.author, person.nick.as_ref())
}

/// Says in few words who has moved on without whom.
pub(crate) fn moved_on_briefly(moved: &Move) -> String {
    let brief =
        |person: &Person| person.nick.as_ref().map_or_else(|| person.author.short(), |nick| name(nick).to_string());
    let names = |people: &[Person]| (!people.is_empty()).then(|| list(people.iter().map(brief)));
    let what = match (moved.is_rival, names(&moved.left_out)) {
        (false, None) => "moved to a new room".to_owned(),
        (false, Some(removed)) => format!("removed {removed} and made a new room"),
        (true, None) => "made another new room".to_owned(),
        (true, Some(removed)) => format!("made another new room without {removed}"),
    };
    let with = names(&moved.kept).map(|kept| format!(", with {kept}")).unwrap_or_default();
    format!("{} {what}{with}", brief(&moved.by))
}

/// Says who has moved on, and who reads what the user writes.
pub fn moved_on(moved: &Move) -> String {
    let by = person(&moved.by);
    let room = &moved.room;
    let removed = list(moved.left_out.iter().map(person));
    let via = relay_clause(moved.relay.as_deref());
    if !moved.is_rival {
        if moved.left_out.is_empty() {
            return format!("{by} moved {room} to a new room{via}");
        }
        return format!(
            "{by} removed {removed} by moving {room} to a new room{via}. {removed} can still read the old one"
        );
    }
    let without = if moved.left_out.is_empty() { via } else { format!(" without {removed}{via}") };
    // From here on, there are two rival successors. `kept` are those whom the user's room has removed, and the other has not.
    let is_by_removed_member = moved.kept.contains(&moved.by);
    if is_by_removed_member {
        return format!("{by}, who was removed from {room}, has made another new room{without}, and reads all of that");
    }
    let advice = if moved.is_earlier {
        "Theirs is older, so everybody should go there"
    } else {
        "Yours is older, so everybody should come to it"
    };
    let kept = (!moved.kept.is_empty()).then(|| format!(". Theirs still has {}", list(moved.kept.iter().map(person))));
    format!(
        "the members of {room} are split: {by} has made another new room{without}. {advice}, and then repeat any \
         removal that is missing{}",
        kept.unwrap_or_default()
    )
}

/// Says who has moved on, and how to follow. Returns `None` if the user is not invited. Unlike [`after_move`], this may
/// be read in any room.
pub(crate) fn offered_move(moved: &Move, hints: Hints) -> Option<String> {
    let id = moved.invitation?.id.short();
    let effect = if moved.is_rival { "would switch you to their room" } else { "joins the new room" };
    Some(format!("{}; `{}accept {id}` {effect}", moved_on(moved), hints.prefix()))
}

/// Warns somebody who has joined this rival room of the removed people whom it has `kept`.
pub(super) fn kept_in_successor(kept: &[Person], room: &RoomName) -> Option<String> {
    if kept.is_empty() {
        return None;
    }
    let names = list(kept.iter().map(person));
    Some(format!(
        "{names} had been removed from your previous room, but can read the new {room}. \
         Remove them again, or ask a member of the previous room to invite you back"
    ))
}

fn lifetime_clause(lifetime: Option<Lifetime>) -> String {
    let Some(time) = lifetime else { return String::new() };
    format!(" (messages disappear after {time})")
}

fn relay_clause(relay: Option<&str>) -> String {
    relay.map(|relay| format!(", through the relay {relay}, which sees your IP address")).unwrap_or_default()
}

/// Says what can be done about a move.
pub fn after_move(moved: &Move, hints: Hints) -> String {
    let prefix = hints.prefix();
    let dismiss = if hints != Hints::Shell { "/dismiss".to_owned() } else { format!("{prefix}dismiss {}", moved.room) };
    if moved.room.team().is_some() {
        let others = format!("in the old room, `/leave` puts it away, and `{dismiss}` ends this warning");
        return match &moved.fresh_room {
            Some(fresh) => format!("the new room is {fresh}; {others}"),
            None => format!("`{prefix}team` lists the new room if you were added; {others}"),
        };
    }
    match moved.invitation {
        Some(key) => {
            format!("`{prefix}accept {}` joins the new room, and `{dismiss}` stays in this one", key.id.short())
        }
        None => format!(
            "if you are invited, `{prefix}accept {}` joins the new room; `{dismiss}` stays in this one",
            moved.room
        ),
    }
}

fn list(names: impl ExactSizeIterator<Item = String>) -> String {
    let more = names.len().saturating_sub(MAX_NAMED);
    let mut names: Vec<String> = names.take(MAX_NAMED).collect();
    if more > 0 {
        names.push(format!("{more} more"));
    }
    if names.is_empty() { "nobody".to_owned() } else { names.join(", ") }
}

pub fn trust(trust: Trust) -> &'static str {
    match trust {
        Trust::Verified => "verified",
        Trust::Mismatch => "FAILED verification",
        _ => "not verified",
    }
}

fn row(contact: &Contact) -> String {
    let standing = match contact.standing {
        Standing::Request => "request",
        Standing::Blocked => "blocked",
        _ => "accepted",
    };
    format!("{}: {standing}, {}", who(contact), trust(contact.trust))
}

fn namesakes(contact: &Contact) -> String {
    if contact.namesakes.is_empty() {
        return String::new();
    }
    format!("; another key goes by the same name: {}", list(contact.namesakes.iter().map(AuthorId::short)))
}

/// Only the invitation to a team's private room has an obstacle. Outside of teams, the label is not reserved.
pub(crate) fn is_to_group(invitation: &Invitation) -> bool {
    invitation.obstacle.is_some() && invitation.label == GROUP_LABEL
}

/// Returns what an invitation is to. Not yet escaped.
pub fn destination(invitation: &Invitation) -> &str {
    if is_to_group(invitation) { "a group message" } else { invitation.label.as_str() }
}

fn invited(invitation: &Invitation) -> String {
    let from = person(&invitation.from);
    let with = list(invitation.invited.iter().map(person));
    let via = relay_clause(invitation.relay.as_deref());
    let what = match &invitation.replaces {
        Some(old) if invitation.invited.is_empty() => format!("{from} invites you to a new room in place of {old}"),
        Some(old) => format!("{from} moves {old} to a new room, and invites only {with}"),
        None if is_to_group(invitation) => format!("{from} invites you to a group message"),
        None if invitation.is_team => format!("{from} invites you to the team {}", invitation.label),
        None => {
            let keeps = lifetime_clause(invitation.lifetime);
            format!("{from} invites you to the private room {}{keeps}", invitation.label)
        }
    };
    match &invitation.obstacle {
        Some(obstacle) => format!("{what} (not accepted automatically, because {obstacle})"),
        None => what + &via,
    }
}
