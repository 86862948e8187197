//! What users do with teams.

use std::time::Duration;

use distchat_crdt::{
    AuthorId, RoomName, Timestamp,
    private::Lifetime,
    relay::RelayAddress,
    team::{Invitation, Role},
};
use tokio::time::timeout;

use super::{own_nick, tips};
use crate::{
    account::{
        Input,
        rooms::Entry,
        teams::{
            Founding, Record, TeamInput,
            commands::{self, Command},
            invitations, mail,
            report::{self, Report},
            rooms,
        },
    },
    model::{
        error::RoomError,
        private::{Person, PrivateError},
        secret::Secret,
        team::{Team, TeamChange, TeamError},
    },
    node::{
        Node,
        account::{carry_out, commit, observe, upkeep},
        private::relays::{rosters, trial::Trial},
    },
    room::Room,
    util::time::now_ms,
};

/// How long a newcomer waits for a member.
const JOINING: Duration = Duration::from_secs(15);

/// The teams of a node's user. Each member has all rooms of a team, and a removal holds in all of them.
///
/// A team's rooms are open like private ones, as `TEAM/ROOM`. [`Node::accept`] joins a team, and [`crate::Update::Team`] reports
/// changes. A change is on this node's disk when its call returns: [`Team::is_in_sync`] tells when others have it.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use distchat_node::{Node, RoomName};
///
/// let node = Node::builder().memory(true).offline(true).start().await?;
/// node.teams().create("acme", None, None).await?;
/// node.teams().create_room(&RoomName::parse_local("acme/dev")?, None, None).await?;
/// let invitation = node.teams().invite("acme", None).await?;
/// assert!(invitation.expose().starts_with("acme~team~"));
/// assert_eq!(node.teams().get("acme").await?.rooms.len(), 2);
/// # node.shutdown().await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Teams(pub(in crate::node) Node);

impl Teams {
    /// All teams of this profile by name, also those that the user is no longer in.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn list(&self) -> Result<Vec<Team>, RoomError> {
        let Self(node) = self;
        if self.is_empty() {
            return Ok(Vec::new());
        }
        let (people, account, links) = (observe::people(node, None).await?, node.0.account.read(), &node.0.teams.links);
        let mut all = Vec::from_iter(account.teams.iter().map(|record| {
            let is_deposited = mail::is_deposited(record)
                && (rosters::is_fetched(node, record.id()) || record.role(account.me).is_none());
            let is_known = is_deposited || (links.is_delivered(record) && !rosters::is_expected(node, record));
            let has_rooms = record.team().rooms.iter().all(|room| account.rooms.get(room.topic).is_some());
            let is_in_sync = is_known && has_rooms && !links.is_exchanging(record) && !links.has_heard();
            let online = &node.0.account.clearances.authors_inside(record.id()) | &links.level_with(record);
            Report { account: &account, record, people: &people, now_ms: now_ms() }.team(&online, is_in_sync)
        }));
        all.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(all)
    }

    /// Whether there are none. This is cheap.
    pub fn is_empty(&self) -> bool {
        self.0.0.account.read().teams.is_empty()
    }

    /// One of these.
    ///
    /// # Errors
    /// As for [`Teams::list`], and if there is no such team.
    pub async fn get(&self, team: &str) -> Result<Team, PrivateError> {
        let name = self.record(team)?.alias;
        Ok(self.list().await?.into_iter().find(|team| team.name == name).ok_or(TeamError::Unknown(name))?)
    }

    /// Founds a team, whose owner the user is. Returns its room `general`, to which `from` is as for [`Teams::create_room`].
    ///
    /// # Errors
    /// If the name is taken or not valid, or the profile has too many teams or relays.
    pub async fn create(
        &self,
        name: &str,
        relay: Option<RelayAddress>,
        from: Option<&RoomName>,
    ) -> Result<Room, PrivateError> {
        self.0.check_relay(None, relay.as_ref())?;
        self.check_source(from).await?;
        let founding = Founding { name: name.to_owned(), nick: own_nick(&self.0).await?, relay, from: from.cloned() };
        self.open(self.carry_out(Input::Found(founding)).await?).await
    }

    /// Creates the room `TEAM/ROOM`, which every member gets.
    ///
    /// It shows the history of the room `from`, and inherits its lifetime. **Everybody who is ever in the team can read that
    /// room**, and unless it is public, members no longer write there.
    ///
    /// # Errors
    /// If the user is no member, the name is taken or not valid, or there are too many rooms.
    pub async fn create_room(
        &self,
        room: &RoomName,
        lifetime: Option<Lifetime>,
        from: Option<&RoomName>,
    ) -> Result<Room, PrivateError> {
        let record = self.record(room.team().ok_or_else(|| TeamError::NotTeamRoom(room.clone()))?)?;
        let label = RoomName::parse(room.label()).map_err(|_| PrivateError::Label)?;
        rooms::check_new(&self.0.0.account.read(), &record, &label, from)?;
        lifetime.map_or(Ok(()), |_| self.0.0.check_forgetting_limit())?;
        self.check_source(from).await?;
        self.open(self.command(&record, Command::Room { label, lifetime, from: from.cloned() }).await?).await
    }

    /// Makes an invitation for one person, which holds for a week. With an author, it is only for them, and is sent to them.
    ///
    /// # Errors
    /// If the user is no admin, the team is full, or the author is a member or blocked.
    pub async fn invite(&self, team: &str, to: Option<AuthorId>) -> Result<Secret<String>, PrivateError> {
        let record = self.record(team)?;
        let invitation = invitations::new(&record, rand::random());
        let text = invitation.expose().into();
        self.command(&record, Command::Invite { invitation, to, seen: observe::all(&self.0).await? })
            .await
            .map(|_| text)
    }

    /// Finds a member by nick, by key, or by at least 8 first digits of that.
    ///
    /// # Errors
    /// If nobody fits, or several do.
    pub async fn find_member(&self, team: &str, who: &str) -> Result<Person, PrivateError> {
        let (people, account) = (observe::people(&self.0, None).await?, self.0.0.account.read());
        Report { account: &account, record: account.teams.find(team)?, people: &people, now_ms: now_ms() }
            .find_member(who)
    }

    /// The public and private rooms that the user shares with an author outside of teams. A removal does not hold there.
    ///
    /// # Errors
    /// As for [`Teams::list`].
    pub async fn rooms_with(&self, author: AuthorId) -> Result<Vec<RoomName>, RoomError> {
        let seen = observe::all(&self.0).await?;
        Ok(report::rooms_with(&self.0.0.account.read(), &seen, author))
    }

    /// Fails unless the user's role allows a change for the whole team.
    ///
    /// # Errors
    /// The reason why it does not.
    pub fn check(&self, team: &str, change: &TeamChange) -> Result<(), TeamError> {
        let (Self(node), record, account) = (self, self.record(team)?, self.0.0.account.read());
        commands::check(&record, account.me, change)?;
        // Giving up a role voids what the user has done with it elsewhere, if that is not known here.
        let steps_down = matches!(change, TeamChange::Leave | TeamChange::Role(_, Role::Owner))
            && record.team().members.len() > 1
            && record.role(account.me) >= Some(Role::Admin);
        let has_heard = node.0.teams.links.is_delivered(&record) || rosters::is_fetched(node, record.id());
        if steps_down && (account.devices.has_others() || account.is_behind()) && !has_heard {
            Err(TeamError::Unheard)
        } else {
            Ok(())
        }
    }

    /// Changes a team. Nothing that this node takes in after a removal reaches the removed person through honest nodes.
    ///
    /// # Errors
    /// If the user's role does not allow it, a relay refuses, or the change cannot be saved.
    pub async fn change(&self, team: &str, change: TeamChange) -> Result<(), PrivateError> {
        let (Self(node), record, mut trial) = (self, self.record(team)?, None);
        if let TeamChange::Relay(Some(relay)) = &change {
            node.check_relay(None, Some(relay))?;
            // All members would follow to an address whose token was replaced.
            if let Some(room) =
                record.team().rooms.iter().filter_map(|it| node.room(&it.name)).find(|it| it.check_writable().is_ok())
            {
                trial = Some(Box::pin(Trial::run(node, &room, relay)).await?);
            }
        }
        if self.check(team, &change) == Err(TeamError::Unheard) {
            return Err(TeamError::Unheard.into());
        }
        let going = match change {
            TeamChange::Remove(who) => report::came_with(&record, who).chain([who]).collect(),
            TeamChange::Leave => vec![node.author()],
            _ => Vec::new(),
        };
        self.command(&record, Command::Change(change, tips(node, &record, &going, Timestamp::MAX).await?)).await?;
        drop(trial);
        Ok(())
    }

    /// Takes a key that [`Node::retire`] has given up out of its teams. The owner hands over to the key of `new` first; any other
    /// new key needs an invitation. `new` gets what it needs to tell the members.
    ///
    /// Let this node be [in sync](Team::is_in_sync) before: what the key has done on another device and is not known here is undone.
    ///
    /// # Errors
    /// If the key is not retired, a team is behind, or a profile cannot be written. The other teams are done all the same.
    pub async fn retire(&self, new: &Node) -> Result<(), PrivateError> {
        let (Self(node), account, heir, mut result) = (self, self.0.0.account.read(), new.author(), Ok(None));
        let until = node.0.shared.retirements.since(&account.me).ok_or(PrivateError::Key(account.me))?;
        for team in account.teams.iter().filter(|team| team.role(account.me).is_some()) {
            let command = Command::Retire {
                heir,
                nick: own_nick(node).await?,
                tips: tips(node, team, &[account.me], until).await?,
            };
            result = result.and(commit(node, Input::Team(team.id(), TeamInput::Command(command))).await);
        }
        for team in node.0.account.read().teams.iter() {
            commit(new, Input::Team(team.id(), TeamInput::Recover(team.roster.entries().cloned().collect()))).await?;
        }
        result.map(drop)
    }

    pub(in crate::node) async fn join(&self, invitation: Invitation) -> Result<Room, PrivateError> {
        let (Self(node), id, key) = (self, invitation.team, invitation.key());
        node.check_relay(None, invitation.relay.as_ref())?;
        self.carry_out(Input::JoinTeam(invitation, own_nick(node).await?)).await?;
        if node.0.shared.network.gate().is_some() {
            let mut changes = node.0.account.changes();
            let answered =
                changes.wait_for(|it| it.teams.get(id).is_none_or(|team| !team.is_joining || team.refusal.is_some()));
            node.0.stop_services.run_until_cancelled(timeout(JOINING, answered)).await;
        }
        let record = node.0.account.read().teams.get(id).cloned().ok_or(PrivateError::NoInvitation)?;
        if record.is_joining {
            let Some(refusal) = record.refusal else { return Err(TeamError::Waiting(record.alias).into()) };
            commit(node, Input::Team(id, TeamInput::Abandon)).await?;
            return Err(TeamError::Refused(refusal).into());
        }
        upkeep::refresh(node).await?;
        if invitations::open(&record, now_ms()).any(|(open, _)| *open == key) {
            return Err(TeamError::Unused(record.alias).into());
        }
        let first = record.team().rooms.iter().min_by_key(|room| room.is_archived).ok_or(RoomError::Closed)?;
        node.join(&first.name).await
    }

    fn record(&self, team: &str) -> Result<Record, TeamError> {
        self.0.0.account.read().teams.find(team).cloned()
    }

    /// Any name is that of a public room, so a typo would bring nothing along.
    async fn check_source(&self, from: Option<&RoomName>) -> Result<(), PrivateError> {
        match from.filter(|from| from.is_public()) {
            Some(from) if self.0.stored_rooms().await?.iter().all(|it| it.name != *from || it.messages == 0) => {
                Err(TeamError::Source(from.clone()).into())
            }
            _ => Ok(()),
        }
    }

    async fn command(&self, team: &Record, command: Command) -> Result<Option<Entry>, PrivateError> {
        self.carry_out(Input::Team(team.id(), TeamInput::Command(command))).await
    }

    async fn carry_out(&self, input: Input) -> Result<Option<Entry>, PrivateError> {
        if self.0.0.shared.retirements.has(&self.0.author()) {
            return Err(PrivateError::Retired(self.0.author()));
        }
        carry_out(&self.0, input).await
    }

    async fn open(&self, entry: Option<Entry>) -> Result<Room, PrivateError> {
        Ok(self.0.open_room(entry.ok_or(RoomError::Closed)?.name.expose()).await?)
    }
}
