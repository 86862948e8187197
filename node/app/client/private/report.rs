//! What users are told about private rooms and conversations, as text and as JSON.

use distchat_node::{
    AuthorId, Contact, Exclusion, Invitation, Key, Lifetime, Member, Move, Person, RoomName, Secret, Standing,
    Succession, Trust,
};
use serde_json::{Value, json};

use super::secret;
use super::via::report::RelayReport;
use crate::client::text::{fold::name, plural::entries};
use crate::process::escape::visible;

/// How many invited members a notice names.
const NAMED: usize = 30;

#[derive(Clone, Debug)]
pub(crate) enum Private {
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
    },
    /// A name has moved to this contact, whose alias `was` another. `old` is the conversation that had the name.
    Rebound {
        contact: Contact,
        was: RoomName,
        old: Option<RoomName>,
    },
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
    /// The same for a move, where the members' messages tell who has filled the room.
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
    Dismissed(RoomName),
    /// These members are not invited to the successor, although the user has not removed them.
    Excluded(Vec<(Member, Exclusion)>),
    /// Members of an earlier room have not followed.
    Awaited(Succession),
    /// The user no longer waits for those of this room.
    Unawaited(RoomName),
    Replaced {
        room: RoomName,
        old: RoomName,
    },
    Carried {
        room: RoomName,
        keys: Vec<Key>,
    },
    /// A direct message is on this node only.
    Undelivered(RoomName),
    Relay(RelayReport),
}

impl Private {
    /// Returns the lines of data, escaped, and a notice, which is not. `run` is what stands before a command's name.
    pub(crate) fn text(&self, run: &str) -> (Vec<String>, Option<String>) {
        (self.rows().iter().map(|row| visible(row).into_owned()).collect(), self.notice(run))
    }

    fn rows(&self) -> Vec<String> {
        match self {
            Self::Joined(room) => vec![room.to_string()],
            Self::Invitation { text, .. } => vec![text.expose().clone()],
            Self::Contact(contact) => vec![row(contact)],
            Self::Code { contact, code } => {
                let groups: Vec<&str> = code.split(' ').collect();
                [row(contact)].into_iter().chain(groups.chunks(4).map(|groups| groups.join(" "))).collect()
            }
            Self::Contacts { contacts, invitations } => {
                let listed = |it: &Invitation| format!("{} (id {})", invited(it), it.key.id.short());
                contacts.iter().map(row).chain(invitations.iter().map(listed)).collect()
            }
            Self::Remaining { room, members } => {
                let rows = members.iter().map(|member| format!("{}  {}", member.author.short(), name(&member.nick)));
                [format!("who moves on from {room} with you: {}", members.len())].into_iter().chain(rows).collect()
            }
            Self::Moving { room, members } => {
                let heading = format!("who moves on from {room} with you: {}", members.len());
                [heading].into_iter().chain(members.iter().map(member)).collect()
            }
            _ => Vec::new(),
        }
    }

    fn notice(&self, run: &str) -> Option<String> {
        Some(match self {
            Self::Joined(room) if room.team().is_some() => {
                format!("you are in {room}, which the whole team has; `{run}team` lists its rooms")
            }
            Self::Joined(room) => format!("you are in the private room {room}; `{run}invite` lets others in"),
            Self::Invitation { room, lifetime, .. } => {
                let keeps = lifetime.map(|it| format!(", which keeps lines for {it}")).unwrap_or_default();
                format!("whoever has this can read all of {room}{keeps}, for good; they join with `{run}accept`")
            }
            Self::InvitationSent { room, to } => format!("{} is invited to {room}", who(to)),
            Self::Invited(invitation) => {
                let which = format!("{} {}", word(&invitation.via), invitation.label);
                let which = if secret::is_meant(&which) { invitation.key.id.short() } else { which };
                format!("{}; `{run}accept {which}` joins, `{run}decline {which}` does not", invited(invitation))
            }
            Self::Declined(invitation) => {
                format!("the invitation to {} is declined; {} is not told", invitation.label, person(&invitation.from))
            }
            Self::Request(contact) => {
                let (word, doubt) = (word(&contact.room), namesakes(contact));
                let hint = (!doubt.is_empty()).then(|| rebind_hint(run, nick(contact), &contact.author.short()));
                let hint = hint.unwrap_or_default();
                let choices = format!("answer there, `{run}accept {word}` or `{run}block {word}`");
                format!("{} writes to you for the first time{doubt}: {choices}{hint}", who(contact))
            }
            Self::Doubt { contact, name } => {
                let hint = match &contact.namesakes[..] {
                    [] => String::new(),
                    [key] => rebind_hint(run, name, &key.short()),
                    _ => rebind_hint(run, name, "KEY"),
                };
                format!("this goes to {}, {}{}{hint}", who(contact), trust(contact.trust), namesakes(contact))
            }
            Self::Rebound { contact, old, .. } => {
                let (name, key) = (word(&contact.room), contact.author.short());
                let old = old.as_ref().map(|old| format!("; the earlier conversation is {old}")).unwrap_or_default();
                format!("{name} means the key {key}, {}: `{run}verify {name}` compares it{old}", trust(contact.trust))
            }
            Self::Code { contact, .. } => {
                let verify = format!("{run}verify {}", word(&contact.room));
                format!("compare this in person with their screen; then `{verify} yes`, or `{verify} no`")
            }
            Self::Contacts { contacts, invitations } if contacts.is_empty() && invitations.is_empty() => {
                "there are no conversations yet".to_owned()
            }
            Self::Contact(_) | Self::Contacts { .. } => return None,
            Self::Retired { contact, .. } if nick(contact) != contact.room.label() => {
                format!("{} has a retired key", contact.room)
            }
            Self::Retired { contact, offered } => {
                let key = if let [key] = offered[..] { key.short() } else { "KEY".to_owned() };
                format!("{}{}", retired(contact, offered), rebind_hint(run, nick(contact), &key))
            }
            Self::Remaining { members, .. } if members.is_empty() => return None,
            Self::Remaining { .. } => "check that the removed person has no second key in this list".to_owned(),
            Self::Moving { .. } if run == "/" => {
                "`with WHO` or `without WHO` chooses others; `yes` at the end moves".to_owned()
            }
            Self::Moving { .. } => "--with WHO or --without WHO chooses others".to_owned(),
            Self::Thinned { room, author, messages } => {
                format!(
                    "{messages} messages of {} are deleted from {room}, which stays off the network",
                    author.short()
                )
            }
            Self::Moved { room, members } if members.is_empty() => format!("you are alone in the new {room}"),
            Self::Moved { room, members } => {
                let names = list(members.iter().map(|member| named(member.author, Some(&member.nick))));
                format!("invited to the new {room}: {names}; they use the old room until they accept")
            }
            Self::MovedOn(moved) => format!("{}; {}", moved_on(moved), after_move(moved, run)),
            Self::Excluded(all) => format!("not invited: {}", list(all.iter().map(excluded))),
            Self::Awaited(Succession { room, earlier, awaited, .. }) => {
                let dismiss =
                    if run == "/" { format!("`/dismiss` in {earlier}") } else { format!("`{run}dismiss {earlier}`") };
                format!("not in the new {room} yet: {}; {dismiss} stops waiting", list(awaited.iter().map(person)))
            }
            Self::Unawaited(room) => format!("you no longer wait for those in {room}; their invitations stay valid"),
            Self::Relay(relay) => relay.notice(run),
            Self::Dismissed(room) => format!("you stay in {room}, with everybody who has been in it"),
            Self::Replaced { room, old } if room.is_conversation() => {
                format!("{room} goes to another key from here on; the old one has {old}")
            }
            Self::Replaced { room, old } => format!("{room} is a new room now; the old one is {old}"),
            Self::Carried { room, .. } => format!("{room} is out of reach: others carry your message, sealed"),
            Self::Undelivered(room) => {
                format!("{room} is out of reach: the message waits here, and is sent while this profile runs")
            }
        })
    }

    pub(crate) fn json(&self) -> Value {
        let members = |members: &[Member]| -> Value {
            members.iter().map(|member| json!({"author": member.author, "nick": member.nick})).collect()
        };
        let invitation =
            |Invitation { key, via, from, label, replaces, invited, lifetime, relay, is_team, .. }: &Invitation| {
                let mut object = json!({"id": key.id, "via": via, "from": from, "label": label, "replaces": replaces, "invited": invited});
                if let Some((fields, relay)) = object.as_object_mut().zip(relay.as_ref()) {
                    fields.insert("relay".to_owned(), json!(relay));
                }
                if *is_team {
                    object["team"] = true.into();
                }
                with_lifetime(object, *lifetime)
            };
        let (event, mut object) = match self {
            Self::Joined(room) => ("joined", json!({"room": room})),
            Self::Invitation { room, text, lifetime } => {
                ("invitation", with_lifetime(json!({"room": room, "invitation": text}), *lifetime))
            }
            Self::InvitationSent { room, to } => ("invitation_sent", json!({"room": room, "to": to.author})),
            Self::Invited(invited) => ("invited", invitation(invited)),
            Self::Request(contact) => ("request", json!(contact)),
            Self::Contact(contact) => ("contact", json!(contact)),
            Self::Declined(declined) => ("declined", invitation(declined)),
            Self::Doubt { contact, .. } => ("doubt", json!(contact)),
            Self::Rebound { contact, was, old } => ("rebound", json!({"contact": contact, "was": was, "old": old})),
            Self::Code { contact, code } => ("code", json!({"contact": contact, "code": code})),
            Self::Contacts { contacts, invitations } => {
                let invitations: Value = invitations.iter().map(invitation).collect();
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
                let object = json!({
                    "room": room, "by": by, "left_out": left_out, "invited": invitation.is_some(),
                    "rival": is_rival, "earlier": is_earlier, "kept": kept,
                });
                ("moved_on", object)
            }
            Self::Relay(relay) => relay.json(),
            Self::Excluded(all) => {
                let row = |(it, reason): &(Member, _)| json!({"author": it.author, "nick": it.nick, "reason": reason});
                ("excluded", json!({"members": all.iter().map(row).collect::<Value>()}))
            }
            Self::Awaited(succession) => ("awaited", json!(succession)),
            Self::Dismissed(room) | Self::Unawaited(room) => ("dismissed", json!({"room": room})),
            Self::Replaced { room, old } => ("replaced", json!({"room": room, "old": old})),
            Self::Carried { room, keys } => {
                ("carried", json!({"room": room, "ids": keys.iter().map(|key| key.id).collect::<Vec<_>>()}))
            }
            Self::Undelivered(room) => ("undelivered", json!({"room": room})),
        };
        object.as_object_mut().map(|object| object.insert("event".to_owned(), event.into()));
        object
    }
}

fn excluded((member, exclusion): &(Member, Exclusion)) -> String {
    let why = match exclusion {
        Exclusion::Blocked => "you have blocked them",
        Exclusion::Retired => "this key is retired",
        Exclusion::Unconfirmed => "you have not accepted this new key",
        Exclusion::Guest => "guests take no invitations",
        _ => "they were removed before",
    };
    format!("{} because {why}", named(member.author, Some(&member.nick)))
}

fn with_lifetime(mut object: Value, lifetime: Option<Lifetime>) -> Value {
    if let Some((fields, lifetime)) = object.as_object_mut().zip(lifetime) {
        fields.insert("lifetime".to_owned(), json!(lifetime));
    }
    object
}

/// What users type for the other author of a conversation.
fn word(conversation: &RoomName) -> &str {
    conversation.label()
}

/// The name of a contact, without the digits that tell it from a namesake.
pub(crate) fn nick(contact: &Contact) -> &str {
    let label = contact.room.label();
    label.strip_suffix(&format!("-{}", contact.author.short())).unwrap_or(label)
}

/// Says that a contact's key is retired, and which keys are offered.
pub(crate) fn retired(contact: &Contact, offered: &[AuthorId]) -> String {
    let keys = list(offered.iter().map(AuthorId::short));
    let offer = match offered {
        [_] => format!("It offers the key {keys}, as a thief could, too"),
        _ => format!("The keys {keys} are rivals for its place, so one may be a thief's"),
    };
    format!("{} has retired this key, and gets nothing more. {offer}", who(contact))
}

fn rebind_hint(run: &str, name: &str, key: &str) -> String {
    format!(". If {name} has told you of a new key, `{run}rebind {name} {key}` moves the name to it")
}

fn who(contact: &Contact) -> String {
    let key = contact.author.short();
    if contact.room.as_str().ends_with(&key) { contact.room.to_string() } else { format!("{} ({key})", contact.room) }
}

fn named(author: AuthorId, nick: Option<&String>) -> String {
    let key = author.short();
    nick.filter(|nick| **nick != key).map_or(key.clone(), |nick| format!("{} ({key})", name(nick)))
}

/// Names a member, with the number of their messages.
pub(crate) fn member(member: &Member) -> String {
    format!("{} [{}]", named(member.author, Some(&member.nick)), entries(member.messages))
}

pub(crate) fn person(person: &Person) -> String {
    named(person.author, person.nick.as_ref())
}

/// Says in few words who has moved on without whom.
pub(crate) fn moved_on_briefly(moved: &Move) -> String {
    let brief =
        |person: &Person| person.nick.as_ref().map_or_else(|| person.author.short(), |nick| name(nick).to_string());
    let without = (!moved.left_out.is_empty()).then(|| format!(" without {}", list(moved.left_out.iter().map(brief))));
    let with = (!moved.kept.is_empty()).then(|| format!(", with {}", list(moved.kept.iter().map(brief))));
    format!(
        "{} has {}{}{}",
        brief(&moved.by),
        if moved.is_rival { "another room" } else { "moved on" },
        without.unwrap_or_default(),
        with.unwrap_or_default()
    )
}

/// Says who has moved on, and who reads what the user writes.
pub(crate) fn moved_on(moved: &Move) -> String {
    let (by, room) = (person(&moved.by), &moved.room);
    let without = match &moved.left_out[..] {
        [] => String::new(),
        left_out if moved.is_rival => format!(" without {}", list(left_out.iter().map(person))),
        left_out => format!(" without {}, who can still read this one", list(left_out.iter().map(person))),
    };
    let without = without + &through(moved.relay.as_deref());
    if !moved.is_rival {
        return format!("{by} has moved on from {room} to a new room{without}");
    }
    if moved.kept.contains(&moved.by) {
        return format!("{by}, who was removed from {room}, has made another new room{without}, and reads all of that");
    }
    let first = if moved.is_earlier {
        "Theirs is older, so all should go there"
    } else {
        "This one is older, so all should come here"
    };
    let kept = (!moved.kept.is_empty()).then(|| format!(". Theirs still has {}", list(moved.kept.iter().map(person))));
    format!(
        "the members of {room} are split: {by} has made another new room{without}. {first}, and then remove whoever is \
         left{}",
        kept.unwrap_or_default()
    )
}

fn through(relay: Option<&str>) -> String {
    relay.map(|relay| format!(", through the relay {relay}, which sees your IP address")).unwrap_or_default()
}

/// Says what can be done about a move.
pub(crate) fn after_move(moved: &Move, run: &str) -> String {
    let dismiss = if run == "/" { "/dismiss".to_owned() } else { format!("{run}dismiss {}", moved.room) };
    match moved.invitation {
        Some(key) => format!("`{run}accept {}` goes there, and `{dismiss}` stays", key.id.short()),
        None => format!("if you are invited, `{run}accept {}` goes there; `{dismiss}` stays", moved.room),
    }
}

fn list(names: impl ExactSizeIterator<Item = String>) -> String {
    let more = names.len().saturating_sub(NAMED);
    let names: Vec<String> = names.take(NAMED).chain((more > 0).then(|| format!("{more} more"))).collect();
    if names.is_empty() { "nobody".to_owned() } else { names.join(", ") }
}

pub(crate) fn trust(trust: Trust) -> &'static str {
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

fn invited(invitation: &Invitation) -> String {
    let from = person(&invitation.from);
    let with = list(invitation.invited.iter().map(person));
    let via = through(invitation.relay.as_deref());
    let what = match &invitation.replaces {
        Some(old) if invitation.invited.is_empty() => format!("{from} invites you to a new room in place of {old}"),
        Some(old) => format!("{from} moves {old} to a new room, and invites only {with}"),
        None if invitation.is_team => format!("{from} invites you to the team {}", invitation.label),
        None => {
            let keeps = invitation.lifetime.map(|it| format!(", which keeps lines for {it}")).unwrap_or_default();
            format!("{from} invites you to the private room {}{keeps}", invitation.label)
        }
    };
    what + &via
}
