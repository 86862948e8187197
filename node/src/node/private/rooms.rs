//! What users do with private rooms: creating and joining them, invitations, and successors.

use distchat_crdt::{
    AuthorId, Key, RoomId, RoomName, Topic,
    private::{self, Lifetime},
    relay::RelayAddress,
    team,
};

use crate::{
    account::{
        AccountInput, invitations, members, moves,
        names::{Label, SecretName},
        successors, teams,
    },
    model::{
        error::RoomError,
        event::Member,
        private::{Exclusion, Invitation, Move, Person, PrivateError, Succession},
        team::TeamError,
    },
    node::Node,
    room::{Overlay, Room},
};

/// How many members of a room are candidates at most. This is more than can move on together.
const MAX_CANDIDATES: usize = 10_000;

impl Node {
    /// The aliases of all private rooms and conversations, also of those that were left, or that only another device has opened.
    pub fn aliases(&self) -> Vec<RoomName> {
        self.inner.account.read().rooms.sorted().into_iter().map(|entry| entry.alias.name()).collect()
    }

    /// Returns the name under which this node reports a room. That of a public room stays as it is.
    ///
    /// The full name of a private room gets an alias. `dm/WHO` is looked up with [`Node::contact`]. For the full name of a
    /// conversation, the other author must be known in this profile, or be among `authors`.
    ///
    /// # Errors
    /// If the alias, the person or the other author is unknown, or the alias cannot be saved.
    pub async fn resolve(&self, name: &RoomName, authors: &[AuthorId]) -> Result<RoomName, PrivateError> {
        self.inner.driver.resolver.resolve(name, authors).await
    }

    /// [Resolves](Node::resolve) a name, and opens the room. A private room or a conversation is also opened at every
    /// later start, until it is left.
    ///
    /// # Errors
    /// As for [`Node::resolve`] and [`Node::open_room`].
    pub async fn join(&self, name: &RoomName) -> Result<Room, PrivateError> {
        self.inner.driver.join(name).await
    }

    /// Returns the alias and the topic of a room's last successor, or else its own. Returns `None` for a forgotten
    /// room, and for a public one without a successor.
    ///
    /// The room is given by the topic of its [full name](Room::full_name), which unlike an alias never comes to mean
    /// another room.
    pub fn current_room(&self, room: Topic) -> Option<(RoomName, Topic)> {
        let account = self.inner.account.read();
        let entry = account.rooms.last_of(room)?;
        Some((entry.alias.name(), entry.topic()))
    }

    /// Opens a room for a program that posts unattended, and so must not undo that the user has left or forgotten it.
    ///
    /// # Errors
    /// [`RoomError::Left`] in those cases, and [`RoomError::Paused`] if the user cannot write there, as in an archived room. Otherwise
    /// as for [`Node::open_room`].
    pub async fn open_to_post(&self, name: &RoomName) -> Result<Room, RoomError> {
        if !self.inner.rooms.is_open(name) {
            // It may be closed only for the moment in which its alias passes to a successor.
            self.inner.turns.await_queued().await;
        }
        let account = self.inner.account.read();
        let topic = RoomId::of(&account.rooms.full_name(name)).topic();
        if account.rooms.is_left(topic) {
            return Err(RoomError::Left(name.clone()));
        }
        let room = match self.room(name) {
            Some(room) => room,
            None => {
                let stored_rooms = self.stored_rooms().await?;
                let is_stored = stored_rooms.iter().any(|stored| stored.name == *name);
                if !is_stored {
                    return Err(RoomError::Left(name.clone()));
                }
                self.open_room(name).await?
            }
        };
        room.check_writable()?;
        Ok(room)
    }

    /// Creates a private room, and joins it. Its alias is `p/LABEL`, with a number if that is taken.
    ///
    /// # Errors
    /// If the label is too long or `dm`, or the room cannot be opened.
    pub async fn create_private(&self, label: &RoomName) -> Result<Room, PrivateError> {
        self.create(label, None, None).await
    }

    /// Like [`Node::create_private`], for a room that forgets. A line leaves all views when its lifetime is over, and its
    /// members' disks at most a quarter of that later, or when their nodes next start. The lifetime cannot be changed.
    ///
    /// # Errors
    /// As for [`Node::create_private`], and if the user is in 100 such rooms.
    pub async fn create_forgetting(&self, label: &RoomName, lifetime: Lifetime) -> Result<Room, PrivateError> {
        self.create(label, Some(lifetime), None).await
    }

    pub(super) async fn create(
        &self,
        label: &RoomName,
        lifetime: Option<Lifetime>,
        relay: Option<RelayAddress>,
    ) -> Result<Room, PrivateError> {
        if lifetime.is_some() {
            self.inner.periods.check_limit()?;
        }
        let label = Label::of(label)?;
        self.enter_by(AccountInput::Create(label, lifetime, relay)).await
    }

    async fn enter_by(&self, input: AccountInput) -> Result<Room, PrivateError> {
        let entry = self.inner.driver.upkeep.carry_out(input).await?.ok_or(RoomError::Closed)?;
        Ok(self.open_room(entry.name.expose()).await?)
    }

    /// Joins a private room by its [invitation](Node::invitation). Case, spaces and line breaks do not matter. A successor takes
    /// over the alias of the room that it replaces.
    ///
    /// With the [invitation to a team](crate::Teams::invite), this waits up to 15 s for a member, and returns the team's first room.
    /// If none answers, the node leaves its request at the team's relay: see [`crate::Team::join_progress`].
    ///
    /// # Errors
    /// If the text has a typo, the room cannot be opened, or a team has refused or [not answered](TeamError::Waiting).
    pub async fn accept(&self, invitation: &str) -> Result<Room, PrivateError> {
        if let Some(invitation) = team::Invitation::read(invitation) {
            return Box::pin(self.inner.teams.join(invitation)).await;
        }
        let typo_error = if team::Invitation::is_meant(invitation) {
            TeamError::Invitation.into()
        } else {
            PrivateError::Invitation
        };
        // A relay follows an `@`. But a label may have one, too, so the whole text is tried as a name first.
        let mut name = private::read_name(invitation);
        let mut relay = None;
        if name.is_none()
            && let Some((before, after)) = invitation.rsplit_once('@')
        {
            name = private::read_name(before);
            relay = Some(after);
        }
        let name = name.ok_or(typo_error)?;
        let relay = relay.map(str::parse).transpose()?;
        self.accept_from(name.into(), None, relay).await
    }

    /// Joins the room of an [`Invitation`], and accepts the conversation in which it came.
    ///
    /// # Errors
    /// If there is no such invitation, or the room cannot be opened.
    pub async fn accept_invitation(&self, key: Key) -> Result<Room, PrivateError> {
        let observed = self.inner.observer.relevant().await?;
        let account = self.inner.account.read();
        if let Some(sent) = teams::invitations::pending(&account, &observed).into_iter().find(|sent| sent.key == key) {
            let joined = Box::pin(self.inner.teams.join(sent.content.clone())).await;
            if let Err(PrivateError::Team(TeamError::Refused(_))) = joined {
                // A refused invitation is of no further use, so it leaves the list.
                self.decline_invitation(key).await.ok();
            }
            return joined;
        }
        let pending = invitations::pending(&account, &observed).into_iter().find(|pending| pending.key == key);
        let pending = pending.ok_or(PrivateError::NoInvitation)?;
        self.accept_from(pending.content.room.clone(), Some(pending.from), pending.relay).await
    }

    async fn accept_from(
        &self,
        room: SecretName,
        from: Option<AuthorId>,
        relay: Option<RelayAddress>,
    ) -> Result<Room, PrivateError> {
        let observed = self.inner.observer.all().await?;
        let alias = successors::alias_for(&self.inner.account.read(), &room, &observed);
        let relay = Box::pin(self.inner.private.relays.try_offer(alias.as_ref(), relay)).await?;
        // Trying the relay may have brought mail.
        let observed = self.inner.observer.all().await?;
        self.enter_by(AccountInput::Accept { room, from, relay, observed }).await
    }

    /// Sends an author the invitation to a private room, in their conversation.
    ///
    /// For a [team's private room](crate::Teams::create_private_room), this adds a member of that team. They get the room
    /// with its history for good, without accepting.
    ///
    /// # Errors
    /// If the room is not private or refuses posts, or the author is blocked: then nothing has changed. If the history cannot take the invitation,
    /// the node sends it once it can, also after a restart.
    pub async fn invite(&self, room: &RoomName, author: AuthorId) -> Result<(), PrivateError> {
        self.await_devices().await;
        let account = self.inner.account.read();
        let topic = match account.rooms.find(room) {
            Some(entry) if account.is_unlisted(entry.topic()) => entry.topic(),
            _ => account.private_room(room)?.topic(),
        };
        self.inner.shared.check_unretired(room)?;
        self.inner.shared.check_moves(room, topic)?;
        self.inner.shared.check_readers(room, topic, Some(author))?;
        if let Some(open) = self.room(room) {
            Box::pin(open.renew_additions()).await.map_err(RoomError::from)?;
        }
        let observed = self.inner.observer.all().await?;
        self.inner.driver.upkeep.carry_out(AccountInput::Invite { room: topic, to: author, observed }).await.map(drop)
    }

    /// The invitations that have come and were neither accepted nor declined, oldest first. One to a room that the user
    /// has left counts if it has come since.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn invitations(&self) -> Result<Vec<Invitation>, RoomError> {
        let observed = self.inner.observer.relevant().await?;
        let account = self.inner.account.read();
        let mut all = teams::invitations::describe_pending(&account, &observed);
        let pending = invitations::pending(&account, &observed);
        let rivals = moves::rivals(&account, &observed, &pending);
        all.extend(pending.iter().map(|invitation| invitation.describe(&account, &observed, &rivals)));
        all.sort_by_key(|invitation| invitation.key);
        Ok(all)
    }

    /// Declines an [`Invitation`], and any other of its sender to the same room. The sender is not told, and can send a new one.
    ///
    /// # Errors
    /// If there is no such invitation, or the decision cannot be saved.
    pub async fn decline_invitation(&self, key: Key) -> Result<(), PrivateError> {
        let observed = self.inner.observer.relevant().await?;
        self.inner.driver.upkeep.carry_out(AccountInput::Decline(key, observed)).await.map(drop)
    }

    /// Returns who was invited to a private room by this node's author, or together with them, and is neither blocked
    /// nor retired. They may not have joined yet.
    ///
    /// # Errors
    /// If the room is not private, or the history cannot be read.
    pub async fn invited(&self, room: &RoomName) -> Result<Vec<Person>, PrivateError> {
        let topic = self.inner.account.read().private_room(room)?.topic();
        let account = self.inner.account.read();
        let observed = self.inner.observer.all().await?;
        let invited = members::invited(&account, &observed, topic).into_iter();
        let still_invited = invited.filter(|author| members::may_be_invited(&account, &observed, *author));
        Ok(still_invited.map(|author| observed.people.person(author)).collect())
    }

    /// Returns who should move on from an open room, if the user removes these people: all who have joined, have written, are online
    /// or are invited, and these `others`. Whoever has an [`Exclusion`] stays behind all the same.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be read.
    pub async fn candidates(
        &self,
        room: &RoomName,
        removed: &[AuthorId],
        others: &[AuthorId],
    ) -> Result<Vec<(Member, Option<Exclusion>)>, PrivateError> {
        self.await_devices().await;
        let room = self.inner.rooms.require(room)?;
        let present = room.members(MAX_CANDIDATES).await?;
        let account = self.inner.account.read();
        let observed = self.inner.observer.all().await?;
        let mut known: Vec<AuthorId> = present.iter().map(|member| member.author).collect();
        known.extend(others);
        let topic = RoomId::of(room.full_name()).topic();
        let mut remaining = members::candidates(&account, &observed, topic, removed, &known);
        let mut all = Vec::new();
        for member in present {
            if let Some(exclusion) = remaining.remove(&member.author) {
                all.push((member, exclusion));
            }
        }
        let places_left = MAX_CANDIDATES.saturating_sub(all.len());
        for (author, exclusion) in remaining.into_iter().take(places_left) {
            let nick = observed.people.person(author).nick.unwrap_or_else(|| author.short());
            let member = Member {
                author,
                nick,
                nick_shared: false,
                online: false,
                own: false,
                forked: false,
                messages: 0,
                missing: 0,
            };
            all.push((member, exclusion));
        }
        Ok(all)
    }

    /// Moves on from a private room with these members only: creates a successor, and invites them to it. See [`Node::candidates`].
    ///
    /// The successor takes over the alias. The old room stays readable as `p/LABEL-old`, and refuses new lines. Its members
    /// are told who is left out: see [`Node::moves`]. The successor has its topic, lifetime and relay, and shows its lines and files
    /// to those who hold it.
    ///
    /// # Errors
    /// If the room is not private or has a successor, a member is blocked, there are too many, or the decision cannot be saved: then
    /// nothing has changed. If only the history cannot be written, the move holds, and the node finishes it, also after a restart.
    pub async fn replace_private(&self, room: &RoomName, members: &[AuthorId]) -> Result<Room, PrivateError> {
        let label = RoomName::parse(self.inner.account.read().private_room(room)?.name.expose().label());
        let label = label.map_err(|_| PrivateError::Label)?;
        self.move_room(room, &label, members).await
    }

    /// Fails if [`Node::move_room`] would refuse this label.
    ///
    /// # Errors
    /// If the label is not valid, or `p/LABEL` means another room.
    pub fn check_move(&self, room: &RoomName, label: &RoomName) -> Result<(), PrivateError> {
        let account = self.inner.account.read();
        let label = Label::of(label)?;
        let any_secret = [0; private::SECRET_LEN];
        successors::names(&account, room, &label, any_secret)?;
        Ok(())
    }

    /// Like [`Node::replace_private`], with a new label, and also for a public room. That keeps its name and stays writable,
    /// and the successor is `p/LABEL`. The room may be full.
    ///
    /// # Errors
    /// As for [`Node::replace_private`] and [`Node::check_move`].
    pub async fn move_room(
        &self,
        room: &RoomName,
        label: &RoomName,
        members: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        self.check_move(room, label)?;
        self.inner.shared.check_unretired(room)?;
        // The members were chosen for the room that has the alias now. If another device turns out to have replaced
        // that room, the move must be refused, and not apply to the successor. So the room is opened before the wait.
        let old = self.open_room(room).await?;
        self.await_devices().await;
        let observed = self.inner.observer.all().await?;
        let room = self.inner.account.read().rooms.alias(old.full_name());
        self.enter_by(AccountInput::Move { room, label: Label::of(label)?, members: members.to_vec(), observed }).await
    }

    /// The successors that others have made of this profile's private rooms, and that were neither joined nor dismissed.
    /// Own ones count if they are from another device, or from after a backup. Those of one room are sorted by age.
    /// In a team's private room, every move counts until it is dismissed, or the room is left.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn moves(&self) -> Result<Vec<Move>, RoomError> {
        Overlay::moves(&*self.inner).await
    }

    /// Dismisses the present [moves](Node::moves) of a private room, or else its [wrong readers](Node::wrong_readers), as
    /// in a conversation. The moves' invitations can still be accepted. For an earlier room,
    /// stops waiting for those who have [not followed](Succession::awaited). In a team's private room, also dismisses
    /// its [former members](crate::PrivateTeamRoom::undismissed).
    ///
    /// # Errors
    /// If the room is not private, or the decision cannot be saved.
    pub async fn dismiss_moves(&self, room: &RoomName) -> Result<(), PrivateError> {
        let account = self.inner.account.read();
        if account.rooms.find(room).is_some_and(|entry| account.is_unlisted(entry.topic())) {
            return self.teams().dismiss(room).await;
        }
        let room = match account.rooms.find(room) {
            Some(conversation) if conversation.partner.is_some() => conversation.topic(),
            _ => account.private_room(room)?.topic(),
        };
        let observed = self.inner.observer.relevant().await?;
        self.inner.driver.upkeep.carry_out(AccountInput::Dismiss(room, observed)).await.map(drop)
    }

    /// The rooms that the user has moved on from, and who has not followed yet.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn successions(&self) -> Result<Vec<Succession>, RoomError> {
        let observed = self.inner.driver.upkeep.refresh().await?;
        Ok(self.inner.shared.plan().successions(&self.inner.account.read(), &observed.people))
    }

    /// Fails unless [`Node::thin_room`] can be used on a room.
    ///
    /// # Errors
    /// If the room has no successor here, or forgets.
    pub fn check_thinnable(&self, room: &RoomName) -> Result<(), PrivateError> {
        let rooms = &self.inner.account.read().rooms;
        let forgets = rooms.full_name(room).lifetime().is_some();
        if forgets {
            return Err(PrivateError::NotThinnable);
        }
        let has_successor = match rooms.find(room) {
            Some(entry) => entry.departure().is_some(),
            None => !rooms.later(RoomId::of(room).topic()).is_empty(),
        };
        if has_successor { Ok(()) } else { Err(PrivateError::NotMoved(rooms.alias(room))) }
    }

    /// Deletes an author's messages and files in a room that the user has moved on from, and frees their space. Returns how
    /// many messages were deleted. The history's file is rewritten, as by [`Node::forget_room`].
    ///
    /// From then on the room takes nothing in and stays off the network, until it is forgotten. Its successor is not affected.
    ///
    /// # Errors
    /// As for [`Node::check_thinnable`], if the author is this node's own, or if the profile cannot be written.
    pub async fn thin_room(&self, room: &RoomName, author: AuthorId) -> Result<u64, PrivateError> {
        self.check_thinnable(room)?;
        if author == self.author() {
            return Err(PrivateError::NotThinnable);
        }
        Ok(self.inner.driver.eraser.erase(room, Some(author)).await?)
    }
}
