//! The user's teams.
//!
//! The user's [`commands`] and the [`greetings`] of other nodes change only a team's [`TeamRecord`]. Who may enter follows from that at
//! once, by [`TeamRecord::policy`]. The [`rooms`] follow with the next `Review` input. [`mail`] says what a relay should get.
//!
//! A *roster* is a team's set of signed entries, and its *heads* are the entries that no other entry follows yet. An
//! entry is *void* if it does not count, for example because its author was being removed. A *claim* is a newcomer's
//! proof that they hold an invitation. Somebody is *out* if they have left or were removed.

pub(crate) mod adding;
pub(crate) mod claims;
pub(crate) mod colleagues;
pub(crate) mod commands;
pub(super) mod fresh;
pub(crate) mod greetings;
pub(crate) mod invitations;
pub(crate) mod mail;
mod replacing;
pub(crate) mod report;
pub(crate) mod retiring;
pub(super) mod returning;
pub(crate) mod rooms;
pub(crate) mod unlisted;

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId, Message, RoomName, Topic,
    relay::RelayAddress,
    team::{self, Action, Claim, Entry, EntryId, Epoch, Role, Roster, TeamId},
};
use serde::{Deserialize, Serialize};

use self::{claims::Claims, commands::TeamCommand, mail::Mail};
use super::{Step, planted::Bug};
use crate::model::{
    lookalike::look,
    private::PrivateError,
    team::{
        JoinRefusal, MAX_TEAMS, TeamError, TeamStanding,
        greeting::{AdmissionPolicy, Greeting, Unaware},
    },
};
use crate::util::sorted_map::SortedMap;

/// The highest number that tells apart teams with the same label, as in `acme-2`.
const MAX_ALIAS_NUMBER: u32 = 999;

/// Whether a role is that of an admin or of the owner. `None` stands for somebody who is no member.
pub(crate) fn has_admin_rights(role: Option<Role>) -> bool {
    role.is_some_and(|role| role >= Role::Admin)
}

/// What the account has of one team.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "Record", expecting = "struct Record")]
pub(crate) struct TeamRecord {
    /// Until the team's label is known, this is the start of its id.
    pub(crate) alias: String,
    pub(crate) roster: Roster,
    /// The user's own claim. It is kept after the join, which may turn out to be void.
    pub(crate) claim: Option<Claim>,
    pub(crate) is_joining: bool,
    pub(crate) refusal: Option<JoinRefusal>,
    notice: Option<RemovalNotice>,
    /// The members who are not known to have heard of the last removal.
    pub(crate) unaware: BTreeSet<AuthorId>,
    /// By room: the revocations that imported messages were written after. The team stays offline until its roster has
    /// them.
    awaited: SortedMap<Topic, BTreeSet<EntryId>>,
    /// The rooms whose history the user has deleted.
    forgotten: BTreeSet<Topic>,
    pub(crate) mail: Mail,
    #[serde(default)]
    claims: Claims,
    /// The messages by which the user's earlier keys are retired, until the roster has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unpublished_retirements: Vec<Vec<u8>>,
}

/// A member's word that the user is out, which the roster here cannot show: the removed get no further entries.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct RemovalNotice {
    from: AuthorId,
    /// `None` if the user's join has turned out to be void, or they have left as the last member.
    removal: Option<Entry>,
}

impl RemovalNotice {
    /// A notice is believed if it is proven, if it comes from a member, or if no roster is here to tell who is one.
    fn is_believed(&self, team: &team::Team, me: AuthorId) -> bool {
        self.is_proven(team, me) || team.members.contains_key(&self.from) || team.members.is_empty()
    }

    /// Whether the notice has an entry that an admin, or the user, has signed.
    fn is_proven(&self, team: &team::Team, me: AuthorId) -> bool {
        let Some(removal) = &self.removal else { return false };
        removal.author() == me || has_admin_rights(team.role(removal.author()))
    }

    /// Whether a roster that has grown replaces or refutes this notice. `has_joined`: it has a new join of the user.
    fn is_obsolete(&self, roster: &Roster, me: AuthorId, has_joined: bool) -> bool {
        let team = roster.team();
        if !self.is_believed(team, me) {
            return true;
        }
        if let Some(removal) = &self.removal {
            return roster.get(&removal.id()).is_some();
        }
        // The user left as the last member, but there are others after all, who need an owner.
        let is_needed_as_owner = self.from == me && team.members.len() > 1;
        is_needed_as_owner || has_joined
    }
}

impl TeamRecord {
    fn new(id: TeamId) -> Self {
        Self {
            alias: id.short(),
            roster: Roster::empty(id),
            claim: None,
            is_joining: false,
            refusal: None,
            notice: None,
            unaware: BTreeSet::new(),
            awaited: SortedMap::new(),
            forgotten: BTreeSet::new(),
            mail: Mail::default(),
            claims: Claims::default(),
            unpublished_retirements: Vec::new(),
        }
    }

    pub(crate) fn id(&self) -> TeamId {
        self.roster.id()
    }

    pub(crate) fn team(&self) -> &team::Team {
        self.roster.team()
    }

    /// Whether any entry of the roster is here.
    pub(crate) fn has_roster(&self) -> bool {
        !self.roster.heads().is_empty()
    }

    /// The user's role. A user who is out has none, even if the roster here does not show that.
    pub(crate) fn role(&self, me: AuthorId) -> Option<Role> {
        if self.notice.is_some() { None } else { self.team().role(me) }
    }

    /// The entry by which somebody is out.
    fn removal_of(&self, author: AuthorId, me: AuthorId) -> Option<&Entry> {
        if author == me
            && let Some(notice) = &self.notice
            && let Some(removal) = &notice.removal
        {
            return Some(removal);
        }
        self.team().former.get(&author)?.revocations.last()
    }

    /// Whether the team is *behind*: the roster is missing, or lacks revocations that imported messages were written after.
    fn is_behind(&self) -> bool {
        let awaits_revocations = !self.awaited.is_empty() && !Bug::ServesImport.is_planted();
        !self.has_roster() || awaits_revocations
    }

    pub(crate) fn standing(&self, me: AuthorId) -> TeamStanding {
        if self.role(me).is_some() {
            if self.is_behind() { TeamStanding::Behind } else { TeamStanding::Member }
        } else if self.is_joining {
            match self.refusal {
                Some(refusal) => TeamStanding::Refused(refusal),
                None => TeamStanding::Joining,
            }
        } else if self.has_left(me) {
            TeamStanding::Left
        } else if self.has_roster() || self.notice.is_some() {
            TeamStanding::Removed
        } else {
            // Nothing of the roster is here yet, as on a newly linked device.
            TeamStanding::Behind
        }
    }

    /// Whether a user who has no role is out by their own choice.
    fn has_left(&self, me: AuthorId) -> bool {
        if let Some(removal) = self.removal_of(me, me) {
            return matches!(removal.action(), Action::Leave(_) | Action::Retire(..));
        }
        match &self.notice {
            // The last member leaves by a notice of their own.
            Some(notice) => notice.from == me,
            None => self.is_inherited(me),
        }
    }

    /// Whether the roster has never had the user, who has it from their retired key.
    pub(crate) fn is_inherited(&self, me: AuthorId) -> bool {
        let has_ever_joined = self.team().members.contains_key(&me) || self.team().former.contains_key(&me);
        self.has_roster() && self.notice.is_none() && !self.is_joining && !has_ever_joined
    }

    /// Returns the user's role, or why they can do nothing here.
    pub(crate) fn check_member(&self, me: AuthorId) -> Result<Role, TeamError> {
        match self.standing(me) {
            TeamStanding::Behind => Err(TeamError::Behind(self.alias.clone())),
            TeamStanding::Joining => Err(TeamError::Waiting(self.alias.clone())),
            TeamStanding::Refused(refusal) => Err(TeamError::Refused(refusal)),
            _ => self.role(me).ok_or_else(|| TeamError::Outside(self.alias.clone())),
        }
    }

    /// Returns who may enter the team's rooms. A user who is out serves only their own devices.
    pub(crate) fn policy(&self, me: AuthorId) -> AdmissionPolicy {
        let admitted = if self.is_behind() {
            BTreeSet::new()
        } else if self.role(me).is_some() {
            self.team().members.keys().copied().collect()
        } else {
            BTreeSet::from([me])
        };
        AdmissionPolicy { epoch: self.epoch(), admitted, excluded: self.team().former.keys().copied().collect() }
    }

    pub(crate) fn epoch(&self) -> Epoch {
        if Bug::TrustsAbsent.is_planted() { Epoch([0; 32]) } else { self.team().epoch }
    }

    /// The revocations that the messages of a room may have been written after.
    pub(crate) fn revocations(&self, room: Topic) -> BTreeSet<EntryId> {
        let awaited = self.awaited.get(&room).into_iter().flatten();
        self.team().last_revocations.iter().chain(awaited).copied().collect()
    }

    /// Takes a roster that has grown, and settles what depends on it.
    fn adopt(&mut self, roster: Roster, me: AuthorId) {
        let before = std::mem::replace(&mut self.roster, roster);
        let roster = &self.roster;
        let team = roster.team();

        let mut has_joined = false;
        for entry in team.log.iter().filter(|entry| before.get(&entry.id()).is_none()) {
            if entry.excludes().is_some() {
                self.unaware = team.members.keys().copied().filter(|member| *member != entry.author()).collect();
                self.mail.owes_receipt = entry.author() != me;
            }
            has_joined |= matches!(entry.action(), Action::Join(claim) if claim.member == me);
        }
        self.unaware.retain(|author| *author != me && team.members.contains_key(author));
        self.awaited.retain(|_, ids| ids.iter().any(|id| roster.get(id).is_none()));
        self.notice.take_if(|notice| notice.is_obsolete(roster, me, has_joined));

        if self.role(me).is_some() {
            // A member whose roster lacks the invitation that they have accepted may have missed their own removal.
            let awaits_invitation =
                self.claim.as_ref().is_some_and(|claim| !team.invitations.contains_key(&claim.invitation));
            if !awaits_invitation {
                self.is_joining = false;
            }
            self.mail.follow(&team.relay);
        }
        claims::drop_joined(self);
    }

    fn merge(&mut self, entries: Vec<Entry>, me: AuthorId) {
        let mut roster = self.roster.clone();
        // An entry whose parent is missing is sent again later, together with the parent.
        roster.merge(entries).ok();
        self.adopt(roster, me);
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Teams(SortedMap<TeamId, TeamRecord>);

impl Teams {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &TeamRecord> {
        self.0.values()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, id: TeamId) -> Option<&TeamRecord> {
        self.0.get(&id)
    }

    /// Finds a team as users write it: `acme`, `Acme` or `acme/`.
    pub(crate) fn find(&self, name: &str) -> Result<&TeamRecord, TeamError> {
        // The parser of room names normalises the team's name, so give it any room of that team.
        let typed = name.trim().trim_end_matches('/');
        let room = RoomName::parse_local(&format!("{typed}/x")).map_err(|_| TeamError::Name)?;
        let name = room.team().ok_or(TeamError::Name)?;
        self.iter().find(|team| team.alias == name).ok_or_else(|| TeamError::Unknown(name.to_owned()))
    }

    /// The teams in which both the user and another author are members.
    pub(crate) fn shared_with(&self, me: AuthorId, other: AuthorId) -> impl Iterator<Item = &TeamRecord> {
        self.iter().filter(move |record| record.role(me).is_some() && record.team().members.contains_key(&other))
    }

    /// The state of a team whose roster is here.
    pub(crate) fn state(&self, id: Option<TeamId>) -> Option<&team::Team> {
        self.get(id?).filter(|record| record.has_roster()).map(TeamRecord::team)
    }

    pub(crate) fn policies(&self, me: AuthorId) -> SortedMap<TeamId, AdmissionPolicy> {
        self.iter().map(|team| (team.id(), team.policy(me))).collect()
    }

    fn is_taken(&self, alias: &str) -> bool {
        self.iter().any(|team| look(&team.alias) == look(alias))
    }

    fn check_space(&self, id: TeamId) -> Result<(), TeamError> {
        if self.0.len() < MAX_TEAMS || self.0.contains_key(&id) { Ok(()) } else { Err(TeamError::TooManyTeams) }
    }

    /// Returns a team, which is added if it is new. One without a name gets this label, with a number if that is taken.
    pub(super) fn add(&mut self, id: TeamId, label: &str) -> &mut TeamRecord {
        let needs_name = team::is_label(label) && self.get(id).is_none_or(|team| team.alias == id.short());
        let alias = if needs_name { self.free_alias(label) } else { None };
        let record = self.get_or_add(id);
        if let Some(alias) = alias {
            record.alias = alias;
        }
        record
    }

    /// Returns a team, which is added without a name if it is new.
    fn get_or_add(&mut self, id: TeamId) -> &mut TeamRecord {
        self.0.entry(id).or_insert_with(|| TeamRecord::new(id))
    }

    fn free_alias(&self, label: &str) -> Option<String> {
        if !self.is_taken(label) {
            return Some(label.to_owned());
        }
        (2..=MAX_ALIAS_NUMBER).map(|number| format!("{label}-{number}")).find(|alias| !self.is_taken(alias))
    }

    /// Takes over the teams of the key that the user has given up, with the relays at which the new key will hear of its join.
    pub(super) fn inherit(&mut self, old: &Self, old_key: AuthorId, me: AuthorId) {
        for team in old.iter().filter(|team| team.has_roster()) {
            let record = self.add(team.id(), &team.alias);
            record.awaited.extend(team.awaited.clone());
            record.unpublished_retirements.clone_from(&team.unpublished_retirements);
            if !team.has_resigned(old_key) {
                record.mail.inherit(&team.mail);
            }
            record.merge(team.roster.entries().cloned().collect(), me);
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum TeamInput {
    Command(TeamCommand),
    /// A peer with this author has sent a greeting.
    Greeted(AuthorId, Box<Greeting>),
    /// A peer has answered a greeting of this node, which carried this claim. The user may have accepted another
    /// invitation since.
    Answered(AuthorId, Box<Greeting>, Option<Box<Claim>>),
    /// Who has not heard of the last removal, as each of these members says. The reports come together, because each
    /// change of the account is a write.
    Heard(Vec<(AuthorId, Unaware)>),
    Mail(mail::MailInput),
    /// Messages are about to be imported that were written after these revocations.
    Importing(Topic, BTreeSet<EntryId>),
    /// The history has a copy of the roster.
    Recover(Vec<Entry>),
    /// A member has retired their key by this message.
    Retired(Message, Vec<team::Tip>),
    /// The user's previous key has signed its retirement for this team.
    EarlierKeyRetired(Message),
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
    // Only a recovery may bring a team that the account lacks.
    if matches!(input, TeamInput::Recover(_)) {
        step.account.teams.get_or_add(id);
    }
    let record = step.account.teams.0.get_mut(&id).ok_or_else(|| TeamError::Unknown(id.short()))?;
    match input {
        TeamInput::Command(command) => commands::run(step, id, command)?,
        TeamInput::Greeted(from, greeting) => {
            // A refusal counts only in an answer, where it is known which claim it is about.
            greetings::receive(step, id, from, Greeting { refusal: None, ..*greeting })
        }
        TeamInput::Answered(from, greeting, claim) => {
            let is_about_current_claim = claim.as_deref() == record.claim.as_ref();
            let refusal = if is_about_current_claim { greeting.refusal } else { None };
            greetings::receive(step, id, from, Greeting { refusal, ..*greeting });
        }
        TeamInput::Heard(all) => {
            for (from, unaware) in &all {
                greetings::note_heard(record, *from, unaware);
            }
        }
        TeamInput::Mail(input) => mail::handle(step, id, input)?,
        TeamInput::Importing(room, revocations) => {
            record.awaited.entry(room).or_default().extend(revocations);
            // Merging nothing ends the wait at once if the roster has these revocations.
            record.merge(Vec::new(), me);
        }
        TeamInput::Recover(entries) => record.merge(entries, me),
        TeamInput::Retired(message, tips) => commands::append(step, id, &Action::Retire(message, tips))?,
        TeamInput::EarlierKeyRetired(retirement) => record.unpublished_retirements.push(retirement.bytes().to_vec()),
        TeamInput::Abandon => invitations::abandon(&mut step.account, id),
    }
    replacing::publish_retirements(step, id);
    // This cannot wait for the next review: the mail of the rooms is exchanged right after the roster's.
    rooms::follow_relays(&mut step.account);
    Ok(())
}
