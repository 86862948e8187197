//! All that the check lets pass although the model forbids it. Each entry is a limit that a document states, and
//! `DISTCHAT_UNEXCUSED`, a list of their names, makes entries fail.

use super::{
    model::{Model, Post, Time, Title},
    step::{Computer, Person, Room, Word},
};

/// How the computers have been online before a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meeting {
    InTurn,
    Together,
}

#[derive(Clone, Copy)]
pub(super) enum Breach<'a> {
    Missing {
        post: &'a Post,
        /// The first post in its room. The same people can have several group messages.
        first: &'a Post,
        has_room: bool,
        /// Whether the post changes a message that the reader shows.
        has_original: bool,
        /// Whether another computer that is online shows it.
        is_within_reach: bool,
    },
    /// `since` is when the reader's right has ended.
    Leaked {
        post: &'a Post,
        since: Option<Time>,
    },
    OldTitle(&'a Title),
    /// Somebody who is out of the team is listed as a member.
    StillListed {
        person: Person,
        /// Whether another computer that is online knows that they are out.
        is_within_reach: bool,
    },
}

impl Breach<'_> {
    pub(super) fn word(self) -> Option<Word> {
        match self {
            Self::Missing { post, .. } | Self::Leaked { post, .. } => post.word.or(post.replaces),
            Self::OldTitle(_) | Self::StillListed { .. } => None,
        }
    }
}

pub(super) struct Case<'a> {
    pub(super) model: &'a Model,
    pub(super) meeting: Meeting,
    pub(super) reader: Computer,
    pub(super) breach: Breach<'a>,
}

pub(super) struct Excuse {
    pub(super) name: &'static str,
    pub(super) document: &'static str,
    pub(super) quote: &'static str,
    pub(super) applies: fn(&Case<'_>) -> bool,
}

pub(super) const EXCUSES: &[Excuse] = &[
    Excuse {
        name: "unaware-writer",
        document: "SECURITY.md",
        quote: "can read what a member writes before hearing of the removal",
        applies: |case| matches!(case.breach, Breach::Leaked { post, since: Some(end) } if post.unheard.contains(&end)),
    },
    Excuse {
        name: "unheard-retirement",
        document: "SECURITY.md",
        quote: "Those who have not heard of a retirement go on sending to the key.",
        applies: |case| {
            let Breach::Missing { post: post @ Post { room: Room::Between(_), .. }, .. } = case.breach else {
                return false;
            };
            let Some(replaced_at) = case.model.people[&case.reader.owner].key_replaced_at else { return false };
            post.unheard.contains(&replaced_at)
        },
    },
    Excuse {
        name: "old-profile",
        document: "docs/reference/devices.md",
        quote: "It has your earlier conversations, notes and files",
        applies: |case| {
            let Breach::Missing { post, .. } = case.breach else { return false };
            let replaced_at = case.model.people[&case.reader.owner].key_replaced_at;
            is_direct(&post.room) && replaced_at.is_some_and(|time| time > post.time)
        },
    },
    Excuse {
        name: "restored-conversation",
        document: "docs/reference/devices.md",
        quote: "Direct messages that this computer lacks, such as those newer than a backup, stay only with your contacts.",
        applies: |case| {
            let Breach::Missing { post: post @ Post { room: Room::Between(people), .. }, .. } = case.breach else {
                return false;
            };
            let is_later = |time: Option<Time>| time.is_some_and(|time| time > post.time);
            let is_restored = is_later(case.model.computers[&case.reader].restored_at);
            let has_new_key = |person: &Person| is_later(case.model.people[person].key_replaced_at);
            let is_contact_away = case.meeting == Meeting::InTurn || people.iter().any(has_new_key);
            is_direct(&post.room) && is_restored && is_contact_away
        },
    },
    Excuse {
        name: "new-key",
        document: "docs/reference/devices.md",
        quote: "Ask to be added again to those that this computer lacks.",
        applies: |case| {
            let replaced_at = case.model.people[&case.reader.owner].key_replaced_at;
            let is_before = |(_, invited_at): (Computer, Time)| replaced_at.is_some_and(|time| time > invited_at);
            case.lacked_invitation().is_some_and(is_before)
        },
    },
    Excuse {
        name: "inviter-gone",
        document: "docs/reference/teams.md",
        quote: "whoever added you is out of the team when you hear of it, or has replaced their key",
        applies: |case| {
            let Some((inviter, invited_at)) = case.lacked_invitation() else { return false };
            let inviter = &case.model.people[&inviter.owner];
            [inviter.left_at, inviter.key_replaced_at].into_iter().flatten().any(|time| time > invited_at)
        },
    },
    Excuse {
        name: "restored-room",
        document: "docs/reference/profile.md",
        quote: "comes back when you are online together with somebody who added you, or whom you added",
        applies: |case| {
            let Some((inviter, invited_at)) = case.lacked_invitation() else { return false };
            let is_restored = |computer| case.model.computers[&computer].restored_at.is_some_and(|at| at > invited_at);
            let is_inviter_lost = is_restored(inviter);
            is_restored(case.reader) && (case.meeting == Meeting::InTurn || is_inviter_lost)
        },
    },
    Excuse {
        name: "only-copy",
        document: "docs/guide/connecting.md",
        quote: "Nobody else has it yet. Leave DistributedChat running until a colleague is online.",
        applies: |case| {
            let model = case.model;
            match case.breach {
                Breach::Missing { post, has_original, is_within_reach: false, .. } => {
                    let has_left_room = !model.is_reader(post.writer.owner, &post.room);
                    let is_writer_gone = has_left_room || model.has_changed_since(post.writer, post.time);
                    let is_out_of_reach = |post: &Post| post.may_be_unsent || model.is_beyond_relay(post.day);
                    // An edit is shown only with its message.
                    let is_original_lost = !has_original && is_out_of_reach(model.original_of(post));
                    is_writer_gone && (is_out_of_reach(post) || is_original_lost)
                }
                Breach::OldTitle(title) => {
                    model.has_changed_since(title.writer, title.time) && model.is_beyond_relay(title.day)
                }
                _ => false,
            }
        },
    },
    Excuse {
        name: "lost-removal",
        document: "SECURITY.md",
        quote: "A removal is lost if no member has it any more when the relay deletes it, as after the remover has restored an older backup.",
        applies: |case| {
            let Breach::StillListed { person, is_within_reach } = case.breach else { return false };
            !is_within_reach && case.model.may_have_lost_removal(person)
        },
    },
    Excuse {
        name: "former-colleague",
        document: "docs/reference/devices.md",
        quote: "Devices exchange this whenever two of them are connected.",
        applies: |case| {
            let Breach::Missing { post: post @ Post { room: Room::Between(people), .. }, .. } = case.breach else {
                return false;
            };
            let has_gone = |person: &Person| {
                let membership = &case.model.people[person];
                [membership.left_at, membership.key_replaced_at].into_iter().flatten().any(|time| time > post.time)
            };
            let has_two_computers = case.model.computers.contains_key(&case.reader.owner.laptop());
            let is_direct_with_former = is_direct(&post.room) && people.iter().any(has_gone);
            case.meeting == Meeting::InTurn && has_two_computers && is_direct_with_former
        },
    },
];

impl Case<'_> {
    /// Returns the excuse for this case, if there is one.
    pub(super) fn excuse(&self) -> Option<&'static str> {
        let unexcused = std::env::var("DISTCHAT_UNEXCUSED").unwrap_or_default();
        let mut allowed = EXCUSES.iter().filter(|excuse| !unexcused.split(',').any(|name| name == excuse.name));
        allowed.find(|excuse| (excuse.applies)(self)).map(|excuse| excuse.name)
    }

    /// If the reader lacks a whole private room or group message, returns who has invited them, and when.
    fn lacked_invitation(&self) -> Option<(Computer, Time)> {
        let Breach::Missing { post, first, has_room: false, .. } = self.breach else { return None };
        match &post.room {
            Room::Team(room) => self.model.stay(self.reader.owner, *room).map(|stay| (stay.added_by, stay.added_at)),
            room if is_direct(room) => None,
            _ => Some((first.writer, first.time)),
        }
    }
}

fn is_direct(room: &Room) -> bool {
    matches!(room, Room::Between(people) if people.len() == 2)
}
