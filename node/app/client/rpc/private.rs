//! Both ends of the requests about private rooms and conversations.

use distchat_node::{AuthorId, Contact, Invitation, Key, Move, Node, Person, Room, RoomError, RoomName};

use super::client::Client;
use super::private_wire::PrivateRequest;
use super::problem::Problem;
use super::room::answered;
use super::wire::{Answer, Request};

pub(super) async fn perform(node: &Node, request: PrivateRequest) -> Result<Answer, Problem> {
    let named = |room: Room| Answer::Room(room.name().clone());
    Ok(match request {
        PrivateRequest::Resolve { room, authors } => Answer::Room(node.resolve(&room, &authors).await?),
        PrivateRequest::CreatePrivate { label } => named(node.create_private(&label).await?),
        PrivateRequest::FullName { room } => {
            Answer::Room(node.room(&room).ok_or(RoomError::Left(room))?.full_name().clone())
        }
        PrivateRequest::Invite { room, author } => node.invite(&room, author).await.map(|()| Answer::Done)?,
        PrivateRequest::Accept { invitation } => named(node.accept(&invitation).await?),
        PrivateRequest::Invitations => Answer::Invitations(node.invitations().await?),
        PrivateRequest::AcceptInvitation { key } => named(node.accept_invitation(key).await?),
        PrivateRequest::ReplacePrivate { room, members } => named(node.replace_private(&room, &members).await?),
        PrivateRequest::Invited { room } => Answer::Persons(node.invited(&room).await?),
        PrivateRequest::Moves => Answer::Moves(node.moves().await?),
        PrivateRequest::DismissMoves { room } => node.dismiss_moves(&room).await.map(|()| Answer::Done)?,
        PrivateRequest::Contact { who } => Answer::Contact(node.contact(&who).await?),
        PrivateRequest::Contacts => Answer::Contacts(node.contacts()),
        PrivateRequest::Allow { author } => Answer::Contact(node.allow(author).await?),
        PrivateRequest::Block { author } => Answer::Contact(node.block(author).await?),
        PrivateRequest::SetTrust { author, trust } => Answer::Contact(node.set_trust(author, trust).await?),
        PrivateRequest::Carried { room } => Answer::Keys(node.carried(&room).await?),
        PrivateRequest::HandOver => node.hand_over().await.map(|()| Answer::Done)?,
    })
}

impl Client {
    async fn ask_private(&self, request: PrivateRequest) -> Result<Answer, Problem> {
        self.ask(Request::Private(request)).await.map_err(Problem::or_too_old)
    }

    /// Makes a request whose answer is the name of a room.
    pub(crate) async fn ask_room(&self, request: PrivateRequest) -> Result<RoomName, Problem> {
        answered!(self.ask_private(request).await?, Room)
    }

    /// Makes a request whose answer is a contact.
    pub(crate) async fn ask_contact(&self, request: PrivateRequest) -> Result<Contact, Problem> {
        answered!(self.ask_private(request).await?, Contact)
    }

    /// Returns the name under which the node reports a room: see [`Node::resolve`].
    pub(crate) async fn resolve(&self, name: &RoomName, authors: Vec<AuthorId>) -> Result<RoomName, Problem> {
        if !name.is_alias() && !name.is_secret() {
            return Ok(name.clone());
        }
        self.ask_room(PrivateRequest::Resolve { room: name.clone(), authors }).await
    }

    /// Returns the full name of an open room.
    pub(crate) async fn full_name(&self, name: &RoomName) -> Result<RoomName, Problem> {
        if name.is_alias() {
            self.ask_room(PrivateRequest::FullName { room: name.clone() }).await
        } else {
            Ok(name.clone())
        }
    }

    pub(crate) async fn contact(&self, who: &str) -> Result<Contact, Problem> {
        self.ask_contact(PrivateRequest::Contact { who: who.to_owned() }).await
    }

    pub(crate) async fn contacts(&self) -> Result<Vec<Contact>, Problem> {
        answered!(self.ask_private(PrivateRequest::Contacts).await?, Contacts)
    }

    pub(crate) async fn invitations(&self) -> Result<Vec<Invitation>, Problem> {
        answered!(self.ask_private(PrivateRequest::Invitations).await?, Invitations)
    }

    pub(crate) async fn invite(&self, room: &RoomName, author: AuthorId) -> Result<(), Problem> {
        self.ask_private(PrivateRequest::Invite { room: room.clone(), author }).await.map(drop)
    }

    pub(crate) async fn invited(&self, room: &RoomName) -> Result<Vec<Person>, Problem> {
        answered!(self.ask_private(PrivateRequest::Invited { room: room.clone() }).await?, Persons)
    }

    pub(crate) async fn moves(&self) -> Result<Vec<Move>, Problem> {
        answered!(self.ask_private(PrivateRequest::Moves).await?, Moves)
    }

    pub(crate) async fn dismiss_moves(&self, room: &RoomName) -> Result<(), Problem> {
        self.ask_private(PrivateRequest::DismissMoves { room: room.clone() }).await.map(drop)
    }

    pub(crate) async fn carried(&self, room: &RoomName) -> Result<Vec<Key>, Problem> {
        answered!(self.ask_private(PrivateRequest::Carried { room: room.clone() }).await?, Keys)
    }

    pub(crate) async fn hand_over(&self) -> Result<(), Problem> {
        self.ask_private(PrivateRequest::HandOver).await.map(drop)
    }
}
