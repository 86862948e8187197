//! Everything that a user can ask for. A front end makes a [`Command`] of its input, and [`crate::execute`] carries it out.

use std::time::Duration;

use distchat_node::{AuthorId, Key, Multiaddr, NotifyLevel, Page, Post, Query, RoomName};

use crate::base::units::Moment;
use crate::features::hooks;
use crate::features::private::moving::Moving;
use crate::features::private::roll::Roll;
use crate::features::private::via::Via;
use crate::features::{devices, files, homes, private, team};

/// A placeholder for the key of the line that a post is about. The selected line or a default takes its place.
pub const KEY_CHOSEN_LATER: Key = Key::MIN;

/// How many messages `/history` shows by default.
pub const HISTORY: usize = 50;

/// A command of the user. Unless it names a room, it is about the current one.
///
/// A field called `yes` says that the user has typed `yes` or `--yes`, to skip a question that they have not seen. The
/// answer to a question is an [`Agreed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    Join(RoomName),
    Leave(Option<RoomName>),
    /// List the open rooms.
    Rooms,
    /// List the profile's rooms, and those that others are in.
    Catalogue,
    /// Show what the rooms take on disk.
    Usage,
    Fingerprint,
    Crash(Option<RoomName>),
    Restart(Option<RoomName>),
    /// Delete the room from this profile.
    ForgetRoom {
        yes: bool,
    },
    /// Delete the messages of one person from an old room.
    Thin {
        who: String,
        yes: bool,
    },

    /// Open a room or a conversation for the posts of a script, without joining it.
    WriteTo(RoomName),
    /// Something to write. If it is about [`KEY_CHOSEN_LATER`], the newest line that fits is chosen.
    Post(Post),
    /// Post about the stored line with this id prefix, or else the newest that fits, and deliver the post to the others.
    ChangeLine {
        post: Post,
        id: Option<String>,
    },
    /// Hand what was posted over to the others, and say how far it has come.
    Deliver(DeliveryWait),

    Lines(Page),
    /// Read a stored room, which need not be open. With `sync`, the room catches up first.
    Read {
        listing: Listing,
        sync: bool,
    },
    /// Open a stored room for a front end that reads it itself, without joining it.
    Visit,
    /// Show the topic.
    Topic,
    /// Search by a typed text, with its filters.
    Search(String),
    /// Search, once the index is complete.
    Find {
        query: Box<Query>,
        newest: usize,
    },
    Inbox,
    ReadInbox,
    /// Show the thread of the line with this id prefix, or else the latest thread.
    Thread(Option<String>),
    /// Mark the room as unread from the line with this id prefix, or else from the latest by others.
    Unread(Option<String>),
    /// Set what notifies the user in the room, or say how it is.
    Notify(Option<NotifyLevel>),

    Who,
    Mute(Option<String>),
    Unmute(String),
    Nick(String),
    /// Turn the signs of typing on or off, or say how they are.
    Typing(Option<bool>),
    /// Show the user's key and profile.
    Identity,

    /// List who is connected. A node that has just started meets them in these rooms, or else in the joined ones.
    Peers(Option<Vec<RoomName>>),
    Counters,
    Connect(Multiaddr),
    Addresses,
    ForgetAddress(Multiaddr),
    Home(homes::HomeAction),
    /// Go to a [new room](homes::new_room) for the people on this network.
    NewRoomHere,
    /// Stop the network for an experiment, or restore it.
    Offline(bool),
    /// Turn the showing of traces on or off. `None` toggles it.
    Trace(Option<bool>),

    Private(private::PrivateAction),
    Team(Box<team::TeamAction>),
    /// Go to the group message with these colleagues, given by names or keys.
    OpenGroup(Vec<String>),
    /// Write in that group message.
    MessageGroup {
        with: Vec<String>,
        text: String,
    },
    Device(devices::DeviceAction),
    File(files::FileAction),
    Hook(hooks::HookAction),
    Agreed(Agreed),

    Help,
    /// Show the help of one command.
    Explain(String),
    Quit,
}

/// What the user has agreed to in answer to a question, with the people and rooms that the question has named.
/// It is carried out without catching up or asking again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Agreed {
    Team(Box<team::TeamAction>),
    /// Replace the private room by one with these members.
    Removal(Roll),
    /// Go to a fresh copy of a team's private room. [`private::PrivateAction::Remove`] asks for it.
    FreshRoom(FreshRoom),
    /// Let a name stand for the key that is offered in place of a retired one, and then carry out the command.
    NewKey {
        name: String,
        key: AuthorId,
        then: Box<Command>,
    },
    /// Continue the room as a private one with this label and these members.
    Move {
        label: RoomName,
        roll: Roll,
    },
    ForgetRoom,
    /// Delete this author's messages from the room.
    Thin(AuthorId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FreshRoom {
    pub(crate) with: Vec<AuthorId>,
    pub(crate) left_out: Vec<AuthorId>,
    pub(crate) title: String,
    /// Whether the user's webhooks come along.
    pub(crate) moves_hooks: bool,
}

/// What is shown of a stored room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Listing {
    History(HistorySelection),
    Pins,
    Files {
        newest: usize,
    },
    /// Only open the room, and with `sync` catch up. The front end then reads this selection itself. `None` if it
    /// resumes at a cursor, which also brings the messages that arrive late.
    Deferred(Option<HistorySelection>),
}

/// Which messages of a room are shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistorySelection {
    pub newest: Option<usize>,
    pub since: Option<Moment>,
    pub until: Option<Moment>,
}

/// What a script waits for after its posts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryWait {
    /// The last post. A receipt for it covers all earlier ones of the same author.
    pub last: Option<Key>,
    /// Whether the profile did not have the room before.
    pub is_new_room: bool,
    /// How many other members must have the post on disk within `timeout`.
    pub receipts: usize,
    pub timeout: Duration,
}

impl From<private::PrivateAction> for Command {
    fn from(action: private::PrivateAction) -> Self {
        Self::Private(action)
    }
}

impl From<team::TeamAction> for Command {
    fn from(action: team::TeamAction) -> Self {
        Self::Team(action.into())
    }
}

impl Command {
    /// Whether this shows something new to the readers of the current room, or changes who they are.
    pub fn is_for_readers(&self) -> bool {
        match self {
            Self::Post(Post::Retraction { .. } | Post::Reaction { .. } | Post::Emoji { .. } | Post::Hide { .. }) => {
                false
            }
            Self::Post(_)
            | Self::Private(private::PrivateAction::Invite(_) | private::PrivateAction::Remove { yes: true, .. })
            | Self::Agreed(Agreed::Removal(_))
            | Self::File(files::FileAction::Share { .. }) => true,
            _ => false,
        }
    }

    /// Whether this changes something in the current room.
    pub fn acts_here(&self) -> bool {
        let changes_room = matches!(
            self,
            Self::Post(_)
                | Self::Leave(None)
                | Self::Home(homes::HomeAction::Add { .. } | homes::HomeAction::Admit(_))
                | Self::File(files::FileAction::Share { .. })
                | Self::Private(private::PrivateAction::Invite(Some(_)))
                | Self::Private(private::PrivateAction::Via(None, Via::Set(_) | Via::Answer { .. }))
        );
        changes_room || self.makes_successor()
    }

    /// Whether the current room continues as a new private room.
    pub fn makes_successor(&self) -> bool {
        matches!(
            self,
            Self::Private(private::PrivateAction::Remove { yes: true, .. })
                | Self::Private(private::PrivateAction::Move(Moving { yes: true, .. }))
                | Self::Agreed(Agreed::Removal(_) | Agreed::FreshRoom(_) | Agreed::Move { .. })
        )
    }

    /// Returns the keys of the people whom this invites to a successor, once the user has agreed to them.
    pub(crate) fn invitees(&self) -> Vec<String> {
        match self {
            Self::Agreed(Agreed::Removal(roll) | Agreed::Move { roll, .. }) => {
                roll.members.iter().map(|member| member.author.to_string()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether this is pointless once nobody reads its output.
    pub fn only_prints(&self) -> bool {
        matches!(self, Self::Read { .. } | Self::Find { .. })
    }
}
