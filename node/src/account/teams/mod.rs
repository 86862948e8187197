//! The user's teams.
//!
//! The user's [`commands`] and the [`greetings`] of other nodes change only a team's [`Record`]. Who may enter follows from that at
//! once, by [`Record::policy`]. The [`rooms`] follow in the next review. [`mail`] says what a relay should get.

pub(crate) mod commands;
pub(crate) mod greetings;
pub(crate) mod invitations;
pub(crate) mod mail;
pub(crate) mod report;
pub(crate) mod rooms;

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, Message, RoomName, Topic,
    relay::RelayAddress,
    team::{self, Action, Claim, Entry, EntryId, Epoch, Role, Roster, TeamId},
};
use serde::{Deserialize, Serialize};

use self::{commands::Command, mail::Mail};
use super::{Step, planted::Bug};
use crate::model::{
    lookalike::look,
    private::PrivateError,
    team::{
        JoinRefusal, MAX_TEAMS, TeamError, TeamStanding,
        greeting::{Greeting, Policy, Unaware},
    },
};

/// What the account has of one team.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// Until the team's label is known, this is the start of its id.
    pub(crate) alias: String,
    pub(crate) roster: Roster,
    /// It is kept after the join, which may turn out to be void.
    pub(crate) claim: Option<Claim>,
    pub(crate) is_joining: bool,
    pub(crate) refusal: Option<JoinRefusal>,
    notice: Option<Notice>,
    /// The members who are not known to have heard of the last removal.
    pub(crate) unaware: BTreeSet<AuthorId>,
    /// By room: the revocations that imported messages were written after.
    awaited: BTreeMap<Topic, BTreeSet<EntryId>>,
    forgotten: BTreeSet<Topic>,
    pub(crate) mail: Mail,
}

/// A member's word that the user is out, which the roster here cannot show: the removed get no further entries.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Notice {
    from: AuthorId,
    removal: Option<Entry>,
}

impl Notice {
    fn is_believed(&self, team: &team::Team, me: AuthorId) -> bool {
        self.is_proven(team, me) || team.members.contains_key(&self.from) || team.members.is_empty()
    }

    fn is_proven(&self, team: &team::Team, me: AuthorId) -> bool {
        self.removal.as_ref().is_some_and(|it| it.author() == me || team.role(it.author()) >= Some(Role::Admin))
    }
}

impl Record {
    fn new(id: TeamId) -> Self {
        let (claim, is_joining, refusal, notice, unaware, awaited, forgotten, mail) = Default::default();
        Self {
            alias: id.short(),
            roster: Roster::empty(id),
            claim,
            is_joining,
            refusal,
            notice,
            unaware,
            awaited,
            forgotten,
            mail,
        }
    }

    pub(crate) fn id(&self) -> TeamId {
        self.roster.id()
    }

    pub(crate) fn team(&self) -> &team::Team {
        self.roster.team()
    }

    pub(crate) fn has_roster(&self) -> bool {
        !self.roster.heads().is_empty()
    }

    /// The user's role.
    pub(crate) fn role(&self, me: AuthorId) -> Option<Role> {
        self.team().role(me).filter(|_| self.notice.is_none())
    }

    /// The entry by which somebody is out.
    fn removal_of(&self, author: AuthorId, me: AuthorId) -> Option<&Entry> {
        let notice = self.notice.as_ref().filter(|_| author == me).and_then(|notice| notice.removal.as_ref());
        notice.or_else(|| self.team().former.get(&author)?.revocations.last())
    }

    fn is_behind(&self) -> bool {
        !self.has_roster() || !(self.awaited.is_empty() || Bug::ServesImport.is_planted())
    }

    pub(crate) fn standing(&self, me: AuthorId) -> TeamStanding {
        match (self.role(me), self.removal_of(me, me).map(Entry::action)) {
            (Some(_), _) if self.is_behind() => TeamStanding::Behind,
            (Some(_), _) => TeamStanding::Member,
            _ if self.is_joining => self.refusal.map_or(TeamStanding::Joining, TeamStanding::Refused),
            (_, Some(Action::Leave(_) | Action::Retire(..))) => TeamStanding::Left,
            // The last member has given it up, or it is inherited from a retired key.
            (_, None)
                if self
                    .notice
                    .as_ref()
                    .map_or(self.has_roster() && !self.team().former.contains_key(&me), |it| it.from == me) =>
            {
                TeamStanding::Left
            }
            _ if self.has_roster() || self.notice.is_some() => TeamStanding::Removed,
            _ => TeamStanding::Behind,
        }
    }

    /// Returns the user's role, or why they can do nothing here.
    pub(crate) fn check_member(&self, me: AuthorId) -> Result<Role, TeamError> {
        match (self.standing(me), self.role(me)) {
            (TeamStanding::Behind, _) => Err(TeamError::Behind(self.alias.clone())),
            (TeamStanding::Joining, _) => Err(TeamError::Waiting(self.alias.clone())),
            (TeamStanding::Refused(refusal), _) => Err(TeamError::Refused(refusal)),
            (_, role) => role.ok_or_else(|| TeamError::Outside(self.alias.clone())),
        }
    }

    /// Somebody who is out serves only their own devices.
    pub(crate) fn policy(&self, me: AuthorId) -> Policy {
        let admitted = match self.role(me) {
            _ if self.is_behind() => BTreeSet::new(),
            Some(_) => self.team().members.keys().copied().collect(),
            None => [me].into(),
        };
        Policy { epoch: self.epoch(), admitted, excluded: self.team().former.keys().copied().collect() }
    }

    pub(crate) fn epoch(&self) -> Epoch {
        if Bug::TrustsAbsent.is_planted() { Epoch([0; 32]) } else { self.team().epoch }
    }

    /// The revocations that the messages of a room may have been written after.
    pub(crate) fn revocations(&self, room: Topic) -> BTreeSet<EntryId> {
        self.team().last_revocations.iter().chain(self.awaited.get(&room).into_iter().flatten()).copied().collect()
    }

    /// Takes a roster that has grown, and settles what depends on it.
    fn adopt(&mut self, roster: Roster, me: AuthorId) {
        let before = std::mem::replace(&mut self.roster, roster);
        let (roster, team) = (&self.roster, self.roster.team());
        let mut has_joined = false;
        for entry in team.log.iter().filter(|entry| before.get(&entry.id()).is_none()) {
            if entry.excludes().is_some() {
                self.unaware = team.members.keys().copied().filter(|it| *it != entry.author()).collect();
                self.mail.owes_receipt = entry.author() != me;
            }
            has_joined |= matches!(entry.action(), Action::Join(claim) if claim.member == me);
        }
        self.unaware.retain(|author| *author != me && team.members.contains_key(author));
        self.awaited.retain(|_, ids| ids.iter().any(|id| roster.get(id).is_none()));
        self.notice.take_if(|notice| {
            let is_needed = notice.from == me && notice.removal.is_none() && team.members.len() > 1;
            is_needed
                || !notice.is_believed(team, me)
                || notice.removal.as_ref().map_or(has_joined, |entry| roster.get(&entry.id()).is_some())
        });
        if self.role(me).is_some() {
            self.is_joining &=
                self.claim.as_ref().is_some_and(|claim| !team.invitations.contains_key(&claim.invitation));
            self.mail.follow(&team.relay);
        }
    }

    fn merge(&mut self, entries: Vec<Entry>, me: AuthorId) {
        let mut roster = self.roster.clone();
        // What lacks a parent comes again with that.
        roster.merge(entries).ok();
        self.adopt(roster, me);
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Teams(BTreeMap<TeamId, Record>);

impl Teams {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Record> {
        self.0.values()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, id: TeamId) -> Option<&Record> {
        self.0.get(&id)
    }

    /// Finds a team as users write it: `acme`, `Acme` or `acme/`.
    pub(crate) fn find(&self, name: &str) -> Result<&Record, TeamError> {
        let room = RoomName::parse_local(&format!("{}/x", name.trim().trim_end_matches('/')));
        let name = room.as_ref().ok().and_then(RoomName::team).ok_or(TeamError::Name)?;
        self.iter().find(|team| team.alias == name).ok_or_else(|| TeamError::Unknown(name.to_owned()))
    }

    /// The teams in which both the user and another author are members.
    pub(crate) fn with(&self, me: AuthorId, other: AuthorId) -> impl Iterator<Item = &Record> {
        self.iter().filter(move |it| it.role(me).is_some() && it.team().members.contains_key(&other))
    }

    /// The state of a team whose roster is here.
    pub(crate) fn state(&self, id: Option<TeamId>) -> Option<&team::Team> {
        self.get(id?).filter(|record| record.has_roster()).map(Record::team)
    }

    pub(crate) fn policies(&self, me: AuthorId) -> BTreeMap<TeamId, Policy> {
        self.iter().map(|team| (team.id(), team.policy(me))).collect()
    }

    fn is_taken(&self, alias: &str) -> bool {
        self.iter().any(|team| look(&team.alias) == look(alias))
    }

    fn check_space(&self, id: TeamId) -> Result<(), TeamError> {
        if self.0.len() < MAX_TEAMS || self.0.contains_key(&id) { Ok(()) } else { Err(TeamError::TooManyTeams) }
    }

    /// Returns a team, which is added if it is new. One without a name gets this label, with a number if that is taken.
    pub(super) fn add(&mut self, id: TeamId, label: &str) -> &mut Record {
        let needs_name = team::is_label(label) && self.get(id).is_none_or(|team| team.alias == id.short());
        let names = [label.to_owned()].into_iter().chain((2..1000).map(|number| format!("{label}-{number}")));
        let alias = names.take_while(|_| needs_name).find(|name| !self.is_taken(name));
        let record = self.0.entry(id).or_insert_with(|| Record::new(id));
        alias.into_iter().for_each(|alias| record.alias = alias);
        record
    }

    /// Takes over the teams of the key that the user has given up.
    pub(super) fn inherit(&mut self, old: &Self, me: AuthorId) {
        for team in old.iter().filter(|team| team.has_roster()) {
            let record = self.add(team.id(), &team.alias);
            record.awaited.extend(team.awaited.clone());
            record.merge(team.roster.entries().cloned().collect(), me);
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum TeamInput {
    Command(Command),
    /// A peer with this author has sent a greeting.
    Greeted(AuthorId, Box<Greeting>),
    /// The same, in answer to a greeting with this claim. The user may have accepted another invitation since.
    Answered(AuthorId, Box<Greeting>, Option<Box<Claim>>),
    /// What these members have said in their greetings. It is collected, because each change is a write.
    Heard(Vec<(AuthorId, Unaware)>),
    Mail(mail::MailInput),
    /// Messages are about to be imported that were written after these revocations.
    Importing(Topic, BTreeSet<EntryId>),
    /// The history has a copy of the roster.
    Recover(Vec<Entry>),
    /// A member has retired their key by this message.
    Retired(Message, Vec<team::Tip>),
    /// The user gives up an invitation.
    Abandon,
}

impl TeamInput {
    /// A peer's greeting, which may answer one that was `sent`.
    pub(crate) fn of(from: AuthorId, greeting: &Greeting, sent: Option<&Greeting>) -> Self {
        match sent {
            Some(sent) => Self::Answered(from, greeting.clone().into(), sent.claim.clone().map(Box::new)),
            None => Self::Greeted(from, greeting.clone().into()),
        }
    }
}

/// A new team.
#[derive(Clone, Debug)]
pub(crate) struct Founding {
    pub(crate) name: String,
    pub(crate) nick: String,
    pub(crate) relay: Option<RelayAddress>,
    /// The room whose history `general` shows.
    pub(crate) from: Option<RoomName>,
}

pub(super) fn handle(step: &mut Step<'_>, id: TeamId, input: TeamInput) -> Result<(), PrivateError> {
    let me = step.account.me;
    if matches!(input, TeamInput::Recover(_)) {
        step.account.teams.add(id, "");
    }
    let record = step.account.teams.0.get_mut(&id).ok_or_else(|| TeamError::Unknown(id.short()))?;
    match input {
        TeamInput::Command(command) => commands::run(step, id, command)?,
        TeamInput::Greeted(from, greeting) => greetings::take(step, id, from, Greeting { refusal: None, ..*greeting }),
        TeamInput::Answered(from, greeting, claim) => {
            let refusal = greeting.refusal.filter(|_| claim.as_deref() == record.claim.as_ref());
            greetings::take(step, id, from, Greeting { refusal, ..*greeting });
        }
        TeamInput::Heard(all) => all.iter().for_each(|(from, unaware)| greetings::note_heard(record, *from, unaware)),
        TeamInput::Mail(input) => mail::handle(step, id, input)?,
        TeamInput::Importing(room, revocations) => {
            record.awaited.entry(room).or_default().extend(revocations);
            record.merge(Vec::new(), me);
        }
        TeamInput::Recover(entries) => record.merge(entries, me),
        TeamInput::Retired(message, tips) => commands::append(step, id, &Action::Retire(message, tips))?,
        TeamInput::Abandon => invitations::abandon(&mut step.account, id),
    }
    Ok(())
}
