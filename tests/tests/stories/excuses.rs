//! All that the check lets pass although the model forbids it. Each entry is a limit that a document states, and
//! `DISTCHAT_UNEXCUSED`, a list of their names, makes entries fail.

use super::{
    model::{Model, Post, Time},
    step::{Computer, Person, Room},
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
        has_room: bool,
    },
    /// `since` is when the reader's right has ended.
    Leaked {
        post: &'a Post,
        since: Option<Time>,
    },
    OldTitle {
        day: u32,
    },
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
        name: "old-room",
        document: "docs/reference/commands.md",
        quote: "Cy still reads the old one",
        applies: |case| {
            let Breach::Leaked { post: Post { room: Room::Team(room), .. }, since: Some(_) } = case.breach else {
                return false;
            };
            case.model.rooms[room].shut_out == Some(case.reader.owner) && case.model.is_in_use(case.reader)
        },
    },
    Excuse {
        name: "return",
        document: "SECURITY.md",
        quote: "Somebody who is invited to the team again gets their private rooms back",
        applies: |case| {
            let Breach::Leaked { post, since: Some(_) } = case.breach else { return false };
            let returned_at = case.model.people[&case.reader.owner].returned_at;
            let is_stolen = case.model.computers[&case.reader].stolen_at.is_some();
            !case.model.is_open(&post.room) && returned_at.is_some() && !is_stolen
        },
    },
    Excuse {
        name: "retired-key",
        document: "SECURITY.md",
        quote: "Those who have not heard of a retirement, and earlier releases, go on sending to the key.",
        applies: |case| {
            let (Breach::Leaked { post, since: Some(_) } | Breach::Missing { post, .. }) = case.breach else {
                return false;
            };
            let Room::Between(people) = &post.room else { return false };
            let is_to_new_key = |person: &Person| {
                let replaced_at = case.model.people[person].key_replaced_at;
                *person != post.writer.owner && replaced_at.is_some_and(|time| time < post.time)
            };
            people.contains(&case.reader.owner) && is_to_new_key(&case.reader.owner)
        },
    },
    Excuse {
        name: "old-title",
        document: "docs/reference/relay.md",
        quote: "Older history comes from any member who is online.",
        applies: |case| {
            let Breach::OldTitle { day } = case.breach else { return false };
            case.meeting == Meeting::InTurn && case.model.is_beyond_relay(day)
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
            let Breach::Missing { post, .. } = case.breach else { return false };
            let has_left_room = !case.model.is_reader(post.writer.owner, &post.room);
            let is_writer_gone = has_left_room || case.model.has_changed_since(post.writer, post.time);
            is_writer_gone && (post.may_be_unsent || case.model.is_beyond_relay(post.day))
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
            case.meeting == Meeting::InTurn && is_direct(&post.room) && people.iter().any(has_gone)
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
        let Breach::Missing { post, has_room: false } = self.breach else { return None };
        match &post.room {
            Room::Team(room) => self.model.stay(self.reader.owner, *room).map(|stay| (stay.added_by, stay.added_at)),
            room if is_direct(room) => None,
            room => self.model.posts.iter().find(|first| first.room == *room).map(|first| (first.writer, first.time)),
        }
    }
}

fn is_direct(room: &Room) -> bool {
    matches!(room, Room::Between(people) if people.len() == 2)
}
