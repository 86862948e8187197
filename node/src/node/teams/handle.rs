//! What users do with teams.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    AuthorId, Key, RoomName, Timestamp,
    private::Lifetime,
    relay::RelayAddress,
    team::{Invitation, Role},
};

use super::{
    TeamDriver,
    commander::Commander,
    joining::Joiner,
    links::Links,
    private_rooms::PrivateTeamRooms,
    reach::{Audience, Reach},
    retiring::{Heir, Retirer},
    tips::TipReader,
    titles::TitleReader,
    unlisted,
};
use crate::{
    account::{
        Account, AccountInput,
        observed::People,
        teams::{
            Founding, TeamRecord,
            commands::{self, TeamCommand},
            has_admin_rights, invitations, mail,
            report::{self, Report},
            rooms,
        },
    },
    model::{
        error::RoomError,
        kinds::TITLE,
        private::{Person, PrivateError},
        secret::Secret,
        team::{OutdatedTeam, PrivateTeamRoom, Team, TeamChange, TeamError, TeamEvent, TwinRooms},
    },
    node::{
        Node,
        account::AccountDriver,
        account_file::AccountFile,
        observer::Observer,
        opening::Periods,
        private::relays::{Relays, Trial},
        registry::OpenRooms,
        rooms::stored::StoredRooms,
        state::UserState,
        wiring::Wiring,
    },
    room::{HiddenLines, Room, RoomContext},
    util::time::now_ms,
};

/// The teams of a node's user. Each member has all rooms of a team but the private ones, and a removal holds in every room.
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
#[derive(Clone)]
pub struct Teams {
    commander: Commander,
    joiner: Arc<Joiner>,
    retirer: Arc<Retirer>,
    private_rooms: Arc<PrivateTeamRooms>,
    links: Arc<Links>,
    tips: Arc<TipReader>,
    reach: Reach,
    titles: TitleReader,
    account: Arc<AccountFile>,
    relays: Arc<Relays>,
    observer: Arc<Observer>,
    rooms: OpenRooms,
    stored: Arc<StoredRooms>,
    periods: Arc<Periods>,
    shared: Arc<RoomContext>,
    state: Arc<UserState>,
    default_nick: Option<String>,
}

impl std::fmt::Debug for Teams {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Teams").finish_non_exhaustive()
    }
}

impl Teams {
    pub(in crate::node) fn new(
        wiring: &Wiring,
        teams: &TeamDriver,
        driver: &Arc<AccountDriver>,
        relays: &Arc<Relays>,
        periods: &Arc<Periods>,
    ) -> Self {
        Self {
            commander: Commander::new(wiring, driver),
            joiner: Arc::new(Joiner::new(wiring, driver)),
            retirer: Arc::new(Retirer::new(wiring, teams, driver, relays.rosters())),
            private_rooms: Arc::new(PrivateTeamRooms::new(wiring, driver, periods)),
            links: teams.links.clone(),
            tips: teams.tips.clone(),
            reach: Reach::new(wiring),
            titles: TitleReader::new(wiring),
            account: wiring.account.clone(),
            relays: relays.clone(),
            observer: wiring.observer.clone(),
            rooms: wiring.rooms.clone(),
            stored: wiring.stored.clone(),
            periods: periods.clone(),
            shared: wiring.shared.clone(),
            state: wiring.state.clone(),
            default_nick: wiring.shared.default_nick.clone(),
        }
    }

    /// All teams of this profile by name, also those that the user is no longer in.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn list(&self) -> Result<Vec<Team>, RoomError> {
        if self.is_empty() {
            return Ok(Vec::new());
        }
        let people = self.observer.people(None).await?;
        let account = self.account.read();
        let mut all = Vec::new();
        for record in account.teams.iter() {
            all.push(self.describe(&account, record, &people).await?);
        }
        all.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(all)
    }

    async fn describe(&self, account: &Account, record: &TeamRecord, people: &People) -> Result<Team, RoomError> {
        let names = Box::pin(self.titles.read(record)).await?;
        let is_member = record.role(account.me).is_some();
        let twins = if is_member { names.twins() } else { Vec::new() };
        let is_in_sync = self.is_in_sync(account, record);
        let mut online = self.account.clearances().authors_inside(record.id());
        online.extend(self.links.members_in_sync(record));
        let report = Report { account, record, people, now_ms: now_ms() };
        let unlisted = Box::pin(unlisted::read(&self.shared.store, &report)).await?;
        let titles = names.titles_with(&unlisted);
        let private_rooms = unlisted.into_iter().map(|room| room.described).collect();
        Ok(Team { private_rooms, titles, twins, ..report.team(&online, is_in_sync) })
    }

    /// Whether there are none. This is cheap.
    pub fn is_empty(&self) -> bool {
        self.account.read().teams.is_empty()
    }

    /// Returns the team with this name.
    ///
    /// # Errors
    /// As for [`Teams::list`], and if there is no such team.
    pub async fn get(&self, team: &str) -> Result<Team, PrivateError> {
        let people = self.observer.people(None).await?;
        let account = self.account.read();
        let record = account.teams.find(team)?;
        Ok(self.describe(&account, record, &people).await?)
    }

    /// Returns all changes of a team, the oldest first.
    ///
    /// # Errors
    /// As for [`Teams::get`].
    pub async fn log(&self, team: &str) -> Result<Vec<TeamEvent>, PrivateError> {
        let people = self.observer.people(None).await?;
        let account = self.account.read();
        let record = account.teams.find(team)?;
        let report = Report { account: &account, record, people: &people, now_ms: now_ms() };
        Ok(report.whole_log())
    }

    /// Of the members whom the user's lines with these keys name or answer, returns those who are online, but do not
    /// receive the room. If there seem to be any, this takes up to 5 s, in which they may yet open it.
    /// In a private room, it also returns the colleagues who are called with an `@`, but are not in the room.
    /// In a group message, it also returns the members who are online, but have lost it.
    ///
    /// # Errors
    /// If the room is not open, the history cannot be read or the node has shut down.
    pub async fn unreached(&self, room: &RoomName, keys: RangeInclusive<Key>) -> Result<Vec<Person>, RoomError> {
        let room = self.rooms.require(room)?;
        let account = self.account.read();
        let record = room.slot().access.team().and_then(|team| account.teams.get(team));
        let Some(record) = record else { return Ok(Vec::new()) };
        let mut inside: BTreeSet<AuthorId> = record.team().members.keys().copied().collect();
        let mut outside = BTreeSet::new();
        let topic = room.slot().access.lineage.topic;
        if account.is_unlisted(topic) {
            let members = Box::pin(room.members(usize::MAX)).await?;
            let listed: BTreeSet<AuthorId> = members.iter().map(|member| member.author).collect();
            let mut returned = Box::pin(room.returned_outsiders()).await?;
            returned.remove(&account.me);
            let in_room = &listed - &returned;
            outside = &inside - &in_room;
            inside = in_room;
        }
        let others = inside.iter().copied().filter(|member| *member != account.me).collect();
        let absent = self.reach.absent(record.id(), &room, others).await?;
        if absent.is_empty() && outside.is_empty() {
            return Ok(Vec::new());
        }

        let people = self.observer.people(None).await?;
        let report = Report { account: &account, record, people: &people, now_ms: now_ms() };
        let persons = |authors: &BTreeSet<AuthorId>| -> Vec<Person> {
            authors.iter().map(|author| report.person(*author)).collect()
        };
        let audience = Audience::new(persons(&absent), &persons(&inside), &persons(&outside));
        let mut addressees = Box::pin(audience.addressees(&room, keys)).await?;
        if account.is_group(topic) && !absent.is_empty() {
            let observed = self.observer.all().await?;
            let uninvited = account.entered_without_invitation(topic, &observed);
            addressees.extend(absent.intersection(&uninvited));
        }
        let mut unreached = self.reach.still_absent(record.id(), &room, &addressees - &outside).await?;
        unreached.extend(addressees.intersection(&outside));
        Ok(persons(&unreached))
    }

    /// Founds a team, whose owner the user is. Returns its room `general`, which shows the history of `from`: see [`Teams::create_room`].
    ///
    /// # Errors
    /// If the name is taken or not valid, or the profile has too many teams or relays.
    pub async fn create(
        &self,
        name: &str,
        relay: Option<RelayAddress>,
        from: Option<&RoomName>,
    ) -> Result<Room, PrivateError> {
        self.relays.check(None, relay.as_ref())?;
        self.check_source(from).await?;
        let nick = self.own_nick().await?;
        let founding = Founding { name: name.to_owned(), nick, relay, from: from.cloned() };
        let entry = self.commander.carry_out(AccountInput::Found(founding)).await?;
        self.commander.open(entry).await
    }

    /// Creates the room `TEAM/ROOM`, which every member gets.
    ///
    /// It shows the history of the room `from`, and inherits its lifetime. **Everybody who is ever in the team can read that
    /// room**, and unless it is public, members no longer write there. A `lifetime` applies only to new messages.
    ///
    /// # Errors
    /// If the user is no member, the name is taken or not valid, or there are too many rooms. If `from` has hidden lines,
    /// which are hidden again in the new room, and the user is no admin of this team.
    pub async fn create_room(
        &self,
        room: &RoomName,
        lifetime: Option<Lifetime>,
        from: Option<&RoomName>,
    ) -> Result<Room, PrivateError> {
        let team = room.team().ok_or_else(|| TeamError::NotTeamRoom(room.clone()))?;
        let record = self.record(team)?;
        let label = RoomName::parse(room.label()).map_err(|_| PrivateError::Label)?;
        let source = rooms::check_new(&self.account.read(), &record, &label, from)?;
        let may_hide = has_admin_rights(record.role(self.account.me()));
        if !may_hide && let Some(source) = source {
            let hidden = Box::pin(HiddenLines::all_in(source.expose(), &self.shared)).await.map_err(RoomError::from)?;
            if !hidden.is_empty() {
                return Err(TeamError::HiddenInSource(record.alias).into());
            }
        }
        if lifetime.is_some() {
            self.periods.check_limit()?;
        }
        self.check_source(from).await?;
        let entry = self.commander.command(&record, TeamCommand::Room { label, lifetime, from: from.cloned() }).await?;
        self.commander.open(entry).await
    }

    /// Creates a private room of a team, for the user and the members `with`. [`Node::invite`] adds more.
    ///
    /// `room` is `TEAM/LABEL`, and a label may repeat. The room's [name](Room::name) has digits after it: `acme/deal-3fa9c1`.
    ///
    /// # Errors
    /// If the user or one of the others is no member, somebody is blocked, the label is not valid, or the user is in too
    /// many rooms. Others can be added only by a node with conversations.
    pub async fn create_private_room(
        &self,
        room: &RoomName,
        lifetime: Option<Lifetime>,
        with: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        Box::pin(self.private_rooms.create(room, lifetime, with)).await
    }

    /// Creates an empty private room like `old`, for the user and the members `with`. The members of `old` get a
    /// [move](Node::moves) that names who is `left_out`. These can still read `old`, which stays as it is.
    ///
    /// # Errors
    /// As for [`Teams::create_private_room`], and if `old` is no private room of a team.
    pub async fn create_fresh_room(
        &self,
        old: &RoomName,
        with: &[AuthorId],
        left_out: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        Box::pin(self.private_rooms.create_fresh(old, with, left_out)).await
    }

    /// One of the [`Team::private_rooms`], with names that may be half a minute old. Only for the program, which asks too
    /// often to afford [`Teams::get`].
    ///
    /// # Errors
    /// If there is no such room, or the history cannot be read.
    #[doc(hidden)]
    pub async fn private_room(&self, room: &RoomName) -> Result<PrivateTeamRoom, PrivateError> {
        Box::pin(self.private_rooms.describe(room)).await
    }

    pub(in crate::node) async fn dismiss(&self, room: &RoomName) -> Result<(), PrivateError> {
        Box::pin(self.private_rooms.dismiss(room)).await
    }

    /// Opens the oldest group message of the user with exactly these people. If there is none, creates one in a team
    /// that has them all, and prefers a team with a relay. A member who is online but has lost it, as by a restore, is
    /// invited again, which takes 5 to 10 s.
    ///
    /// # Errors
    /// If there are fewer than two others, or no team has them all. For a new one, also as for [`Teams::create_private_room`].
    pub async fn group(&self, with: &[AuthorId]) -> Result<Room, PrivateError> {
        Box::pin(self.private_rooms.group(with)).await
    }

    /// Returns the group message that [`Teams::group`] would use again. This creates and opens nothing.
    ///
    /// # Errors
    /// If the history cannot be read.
    pub async fn existing_group(&self, with: &[AuthorId]) -> Result<Option<RoomName>, PrivateError> {
        self.private_rooms.existing_group(with).await
    }

    /// Gives an open room a title for everybody, or takes its title away. Any member may. The room's name stays as it is.
    ///
    /// # Errors
    /// If the title is not valid or belongs to another room, or the user cannot write in the room.
    pub async fn rename_room(&self, room: &RoomName, title: Option<&str>) -> Result<(), PrivateError> {
        let team = room.team().ok_or_else(|| TeamError::NotTeamRoom(room.clone()))?;
        let record = self.record(team)?;
        record.check_member(self.account.me())?;
        let body = self.titles.encode(&record, room, title).await?;
        let room = self.rooms.require(room)?;
        room.await_writable().await?;
        room.post_body(TITLE, body, None).await?;
        Ok(())
    }

    /// The [`Team::titles`] of all teams. Only for the program, which cannot afford [`Teams::list`] for each notification.
    ///
    /// # Errors
    /// As for [`Teams::list`].
    #[doc(hidden)]
    pub async fn titles(&self) -> Result<BTreeMap<RoomName, String>, RoomError> {
        self.titles.of_all_teams().await
    }

    /// A team's [`Team::twins`]. Only for the program, which asks too often to afford [`Teams::get`].
    ///
    /// # Errors
    /// As for [`Teams::get`].
    #[doc(hidden)]
    pub async fn twins(&self, team: &str) -> Result<Vec<TwinRooms>, PrivateError> {
        let record = self.record(team)?;
        Ok(self.titles.twins(&record).await?)
    }

    /// The address of a team's relay, for use in a private room or another team. Whoever gets it can use the relay.
    ///
    /// # Errors
    /// If there is no such team, or the user is no member.
    pub fn relay_address(&self, team: &str) -> Result<Option<RelayAddress>, TeamError> {
        let record = self.record(team)?;
        let me = self.account.me();
        record.check_member(me)?;
        Ok(mail::relay(&record, me).cloned())
    }

    /// Makes an invitation for one person, which holds for a week. With an author, it is only for them, and is sent to them.
    ///
    /// # Errors
    /// If the user is no admin, the team is full, or the author is a member or blocked.
    pub async fn invite(&self, team: &str, to: Option<AuthorId>) -> Result<Secret<String>, PrivateError> {
        let record = self.record(team)?;
        let invitation = invitations::new(&record, rand::random());
        let text = invitation.expose().into();
        let observed = self.observer.all().await?;
        self.commander.command(&record, TeamCommand::Invite { invitation, to, observed }).await?;
        Ok(text)
    }

    /// Finds a member by nick, by key, or by at least 8 first digits of that.
    ///
    /// # Errors
    /// If nobody fits, or several do.
    pub async fn find_member(&self, team: &str, who: &str) -> Result<Person, PrivateError> {
        let people = self.observer.people(None).await?;
        let account = self.account.read();
        let record = account.teams.find(team)?;
        let report = Report { account: &account, record, people: &people, now_ms: now_ms() };
        report.find_member(who)
    }

    /// The public and private rooms that the user shares with an author outside of teams. A removal does not hold there.
    ///
    /// # Errors
    /// As for [`Teams::list`].
    pub async fn rooms_with(&self, author: AuthorId) -> Result<Vec<RoomName>, RoomError> {
        let observed = self.observer.all().await?;
        Ok(report::rooms_with(&self.account.read(), &observed, author))
    }

    /// Fails unless the user's role allows a change for the whole team.
    ///
    /// # Errors
    /// The reason why it does not.
    pub fn check(&self, team: &str, change: &TeamChange) -> Result<(), TeamError> {
        let record = self.record(team)?;
        let account = self.account.read();
        commands::check(&record, account.me, change)?;
        // Giving up a role voids the entries that the user has signed on another device, and that are not here yet.
        let steps_down = matches!(change, TeamChange::Leave | TeamChange::Role(_, Role::Owner))
            && record.team().members.len() > 1
            && has_admin_rights(record.role(account.me));
        // Unlike in `retiring::judge`, a device that is no longer listed does not count, because nothing overrides this refusal.
        let may_have_acted_elsewhere = account.devices.has_others() || account.awaits_original();
        let has_heard = self.links.is_delivered(&record) || self.relays.rosters().is_fetched(record.id());
        if steps_down && may_have_acted_elsewhere && !has_heard {
            return Err(TeamError::Unheard);
        }
        Ok(())
    }

    /// Changes a team. Nothing that this node takes in after a removal reaches the removed person through honest nodes.
    ///
    /// # Errors
    /// If the user's role does not allow it, a relay refuses, or the change cannot be saved.
    pub async fn change(&self, team: &str, change: TeamChange) -> Result<(), PrivateError> {
        let record = self.record(team)?;
        let mut trial = None;
        if let TeamChange::Relay(Some(relay)) = &change {
            self.relays.check(None, Some(relay))?;
            // All members follow the roster to this address, even if it does not work. So it is tried first.
            if let Some(room) = self.writable_room(&record) {
                trial = Some(Box::pin(Trial::run(&self.relays, &room, relay)).await?);
            }
        }
        // Only this error of `check` counts here. The account checks roles itself, and allows more: any member may set the
        // relay for their own device.
        if self.check(team, &change) == Err(TeamError::Unheard) {
            return Err(TeamError::Unheard.into());
        }
        // A removal also takes out whoever has joined with the same invitation.
        let departing = match change {
            TeamChange::Remove(who) => report::came_with(&record, who).chain([who]).collect(),
            TeamChange::Leave => vec![self.account.me()],
            _ => Vec::new(),
        };
        let tips = self.tips.read(&record, &departing, Timestamp::MAX).await?;
        self.commander.command(&record, TeamCommand::Change(change, tips)).await?;
        drop(trial);
        Ok(())
    }

    /// Removes a lost key, unless it is out already, and makes `new` an ordinary member under its name. The new key needs
    /// no invitation: its node gets the team from a member or the relay. Nobody's name for the old key moves to it.
    ///
    /// # Errors
    /// If the user may not remove `old`, that has never been a member, or `new` is retired or no valid key.
    pub async fn replace_key(&self, team: &str, old: AuthorId, new: AuthorId) -> Result<(), PrivateError> {
        let record = self.record(team)?;
        if self.shared.retirements.has(&new) {
            return Err(PrivateError::Retired(new));
        }
        let is_valid = self.account.key().conversation(new).is_some();
        if !is_valid {
            return Err(PrivateError::Key(new));
        }
        let departing: Vec<AuthorId> = report::came_with(&record, old).chain([old]).collect();
        let tips = self.tips.read(&record, &departing, Timestamp::MAX).await?;
        self.commander.command(&record, TeamCommand::Replace { old, new, tips }).await?;
        Ok(())
    }

    /// Returns the teams in which [`Teams::retire`] may undo what the user has done as an admin on another device, or after a
    /// backup. A linked or restored profile first waits up to `patience` to hear from two members or the relay.
    ///
    /// # Errors
    /// As for [`Teams::list`].
    pub async fn outdated(&self, patience: Duration) -> Result<Vec<OutdatedTeam>, RoomError> {
        self.retirer.outdated(patience).await
    }

    /// Takes a key that [`Node::retire`] has given up out of its teams. The owner hands over to the key of `new` first; any other
    /// new key needs an admin's [`Teams::replace_key`], or an invitation. `new` gets what it needs to tell the members.
    ///
    /// Ask [`Teams::outdated`] before: what the key has done on another device and is not known here is undone.
    ///
    /// # Errors
    /// If the key is not retired, a team is behind, or a profile cannot be written. The other teams are done all the same.
    pub async fn retire(&self, new: &Node) -> Result<(), PrivateError> {
        self.retire_except(new, &[]).await
    }

    /// Like [`Teams::retire`], but leaves the teams named in `waiting` for a later call.
    ///
    /// # Errors
    /// As for [`Teams::retire`].
    pub async fn retire_except(&self, new: &Node, waiting: &[String]) -> Result<(), PrivateError> {
        let teams = new.teams();
        let nick = teams.own_nick().await?;
        let heir = Heir { author: new.author(), nick, commander: teams.commander.clone() };
        self.retirer.retire(&heir, waiting).await
    }

    pub(in crate::node) async fn join(&self, invitation: Invitation) -> Result<Room, PrivateError> {
        self.relays.check(None, invitation.relay.as_ref())?;
        let nick = self.own_nick().await?;
        self.joiner.join(invitation, nick).await
    }

    fn record(&self, team: &str) -> Result<TeamRecord, TeamError> {
        self.account.read().teams.find(team).cloned()
    }

    /// See [`Team::is_in_sync`].
    fn is_in_sync(&self, account: &Account, record: &TeamRecord) -> bool {
        let links = &self.links;
        let rosters = self.relays.rosters();
        let is_outside = record.role(account.me).is_none();
        let is_fetched = rosters.is_fetched(record.id());
        // A new key only fetches from the relay, and anybody else who is out only deposits.
        let is_at_relay = if record.is_inherited(account.me) {
            is_fetched
        } else {
            mail::is_deposited(record) && (is_fetched || is_outside)
        };
        // A member's copy is enough only while no relay is within reach.
        let is_at_member = links.is_delivered(record) && !rosters.is_expected(record);
        let has_rooms = record.team().rooms.iter().all(|room| account.rooms.get(room.topic).is_some());
        let is_busy = links.is_exchanging(record) || links.has_reports();
        (is_at_relay || is_at_member) && has_rooms && !is_busy
    }

    fn writable_room(&self, team: &TeamRecord) -> Option<Room> {
        let mut open = team.team().rooms.iter().filter_map(|room| self.rooms.get(&room.name));
        open.find(|room| room.check_writable().is_ok())
    }

    /// The name under which the user founds or joins a team. It is empty if they have none.
    async fn own_nick(&self) -> Result<String, RoomError> {
        let written = self.observer.own_nick().await?;
        let stored = self.state.read();
        let chosen = stored.configured_nick.clone().or_else(|| stored.state.nick.clone());
        let nick = chosen.or(written).or_else(|| self.default_nick.clone());
        Ok(nick.unwrap_or_default())
    }

    /// Refuses a public room without messages. Any name is a valid public room, so a typo would otherwise go unnoticed.
    async fn check_source(&self, from: Option<&RoomName>) -> Result<(), PrivateError> {
        let Some(public) = from.filter(|from| from.is_public()) else { return Ok(()) };
        let stored = self.stored.list().await?;
        let has_messages = stored.iter().any(|room| room.name == *public && room.messages > 0);
        if !has_messages {
            return Err(TeamError::Source(public.clone()).into());
        }
        Ok(())
    }
}
