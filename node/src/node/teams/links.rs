//! What each connected peer has been told about each team, and has answered.
//!
//! A *link* here is the pair of a team and a peer. A *session* is one stretch of being connected to a peer, known by
//! the time at which it began. A *greeting* is one step in syncing two rosters. Equal *heads* mean equal rosters. A *claim*
//! is a newcomer's proof that they hold an invitation.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use distchat_crdt::{
    AuthorId,
    team::{Claim, EntryId, TeamId},
};
use libp2p::PeerId;
use tokio::time::Instant;

use crate::{
    account::{
        Account,
        teams::{TeamRecord, has_admin_rights, retiring},
    },
    model::team::{
        TeamStanding,
        greeting::{Greeting, Unaware},
    },
    util::sorted_map::SortedMap,
};

/// The pause after a failed greeting doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

pub(super) type LinkId = (TeamId, PeerId);

/// A peer is greeted again when this changes.
#[derive(PartialEq)]
pub(super) struct Version {
    heads: BTreeSet<EntryId>,
    standing: TeamStanding,
    claim: Option<Claim>,
    /// How many members may not have heard of the last removal. Only admins are kept up to date on that, so for other
    /// peers it is 0.
    unaware: usize,
}

impl Version {
    pub(super) fn of(team: &TeamRecord, me: AuthorId, to: Option<AuthorId>) -> Self {
        let is_to_admin = to.is_some_and(|to| has_admin_rights(team.team().role(to)));
        let unaware = if is_to_admin { team.unaware.len() } else { 0 };
        Self { heads: team.roster.heads().clone(), standing: team.standing(me), claim: team.claim.clone(), unaware }
    }
}

#[derive(Default)]
pub(super) enum GreetingStatus {
    #[default]
    New,
    InProgress,
    /// The peer knows this version.
    Told(Box<Version>),
    /// The peer does not have the team. It sends the first greeting once it does.
    Foreign,
    Failed(Instant),
}

#[derive(Default)]
struct PeerLink {
    session: Option<Instant>,
    status: GreetingStatus,
    /// How long to wait after a failed greeting.
    pause: Duration,
    author: Option<AuthorId>,
    /// The heads of this node's roster when the peer last had all of its entries.
    delivered_heads: BTreeSet<EntryId>,
    /// The heads in the peer's last request.
    heads: BTreeSet<EntryId>,
    /// Whether the peer is to be greeted again, although nothing has changed here.
    is_due: bool,
}

impl PeerLink {
    fn has_roster_of(&self, team: &TeamRecord) -> bool {
        self.delivered_heads == *team.roster.heads()
    }
}

#[derive(Default)]
struct LinkTable {
    links: SortedMap<LinkId, PeerLink>,
    /// The last heads that any member is known to have got.
    delivered: SortedMap<TeamId, BTreeSet<EntryId>>,
    /// The members who have had nothing to add to the roster, at some time in this run.
    witnesses: SortedMap<TeamId, BTreeSet<AuthorId>>,
    /// Each member's report of who has not heard of the last removal, until the account has it.
    reports: SortedMap<TeamId, BTreeMap<AuthorId, Unaware>>,
}

#[derive(Default)]
pub(super) struct Links(Mutex<LinkTable>);

impl Links {
    pub(super) fn clear(&self) {
        self.state().links.clear();
    }

    /// Returns the peers to greet now, with their authors if those are known, and marks them as being greeted. Also
    /// returns when the next failed greeting is to be repeated.
    pub(super) fn begin_due(
        &self,
        account: &Account,
        sessions: &SortedMap<PeerId, Instant>,
    ) -> (Vec<(LinkId, Option<AuthorId>)>, Option<Instant>) {
        let mut state = self.state();
        state.links.retain(|(team, peer), link| {
            account.teams.get(*team).is_some() && sessions.get(peer) == link.session.as_ref()
        });

        let mut due = Vec::new();
        let mut retries = Vec::new();
        for team in account.teams.iter() {
            for (&peer, &session) in sessions {
                let id = (team.id(), peer);
                let link =
                    state.links.entry(id).or_insert_with(|| PeerLink { session: Some(session), ..PeerLink::default() });
                let needs_greeting = match &link.status {
                    GreetingStatus::New => true,
                    GreetingStatus::InProgress => false,
                    GreetingStatus::Foreign => link.is_due,
                    GreetingStatus::Told(version) => {
                        link.is_due || **version != Version::of(team, account.me, link.author)
                    }
                    GreetingStatus::Failed(failed_at) => {
                        let retry_at = *failed_at + link.pause;
                        if retry_at > Instant::now() {
                            retries.push(retry_at);
                            continue;
                        }
                        true
                    }
                };
                if needs_greeting {
                    link.status = GreetingStatus::InProgress;
                    link.is_due = false;
                    due.push((id, link.author));
                }
            }
        }
        (due, retries.into_iter().min())
    }

    pub(super) fn finish(&self, id: LinkId, session: Instant, status: GreetingStatus) {
        let mut state = self.state();
        let Some(link) = state.links.get_mut(&id) else { return };
        if link.session != Some(session) {
            return;
        }
        let has_failed = matches!(status, GreetingStatus::Failed(_));
        link.pause = if has_failed { (2 * link.pause).clamp(FIRST_PAUSE, LONGEST_PAUSE) } else { Duration::ZERO };
        // A known author means that the peer has sent a greeting about this team. It may have got the team just after it
        // answered that it has none, so it is asked once more.
        if matches!(status, GreetingStatus::Foreign) && link.author.is_some() {
            link.author = None;
            link.is_due = true;
        }
        link.status = status;
    }

    /// Notes a greeting that the account has taken.
    pub(super) fn note(&self, team: &TeamRecord, peer: PeerId, author: AuthorId, greeting: &Greeting) {
        let mut state = self.state();
        let heads = team.roster.heads();
        // Once the user has left, a member's heads differ for good. It has all if it sends back the user's leave, and that
        // is a head here.
        let has_all =
            greeting.heads == *heads || greeting.removal.as_ref().is_some_and(|removal| heads.contains(&removal.id()));
        if team.team().members.contains_key(&author) {
            if has_all {
                state.delivered.insert(team.id(), heads.clone());
            }
            if let Some(unaware) = &greeting.unaware
                && !team.unaware.is_empty()
            {
                state.reports.entry(team.id()).or_default().insert(author, unaware.clone());
            }
        }
        if retiring::is_witness(team, author, greeting) {
            state.witnesses.entry(team.id()).or_default().insert(author);
        }
        if let Some(link) = state.links.get_mut(&(team.id(), peer)) {
            link.author = Some(author);
            if has_all {
                link.delivered_heads.clone_from(heads);
            }
        }
    }

    /// Notes that a peer has greeted first. It is greeted in return in two cases:
    ///
    /// - It did not have the team before.
    /// - The user has a claim, and the peer has new entries, among which may be the invitation.
    pub(super) fn note_asked(&self, id: LinkId, greeting: &Greeting, has_claim: bool) {
        if let Some(link) = self.state().links.get_mut(&id) {
            let has_news = link.heads != greeting.heads;
            link.heads.clone_from(&greeting.heads);
            link.is_due |= matches!(link.status, GreetingStatus::Foreign) || (has_news && has_claim);
        }
    }

    pub(super) fn witnesses(&self, team: TeamId) -> BTreeSet<AuthorId> {
        self.state().witnesses.get(&team).cloned().unwrap_or_default()
    }

    pub(super) fn has_reports(&self) -> bool {
        !self.state().reports.is_empty()
    }

    pub(super) fn take_reports(&self) -> Vec<(TeamId, Vec<(AuthorId, Unaware)>)> {
        let reports = std::mem::take(&mut self.state().reports);
        reports.into_iter().map(|(team, by_author)| (team, by_author.into_iter().collect())).collect()
    }

    /// The connected members who have the same roster.
    pub(super) fn members_in_sync(&self, team: &TeamRecord) -> BTreeSet<AuthorId> {
        self.members_where(team, |link| link.has_roster_of(team))
    }

    /// Whether a connected member has yet to get an entry, or to give one.
    pub(super) fn is_exchanging(&self, team: &TeamRecord) -> bool {
        let out_of_sync = self.members_where(team, |link| !link.has_roster_of(team));
        !out_of_sync.is_empty()
    }

    fn members_where(&self, team: &TeamRecord, is_wanted: impl Fn(&PeerLink) -> bool) -> BTreeSet<AuthorId> {
        let state = self.state();
        let mut members = BTreeSet::new();
        for ((team_id, _), link) in &state.links {
            if *team_id != team.id() {
                continue;
            }
            let Some(author) = link.author else { continue };
            if is_wanted(link) && team.team().members.contains_key(&author) {
                members.insert(author);
            }
        }
        members
    }

    /// Whether any member has got the present roster in this run.
    pub(super) fn is_delivered(&self, team: &TeamRecord) -> bool {
        self.state().delivered.get(&team.id()) == Some(team.roster.heads())
    }

    // The state is consistent at any time, so a poisoned lock can be used.
    fn state(&self) -> MutexGuard<'_, LinkTable> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
