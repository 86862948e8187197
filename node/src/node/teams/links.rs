//! What each connected peer has been told about each team, and has answered.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use distchat_crdt::{
    AuthorId,
    team::{Claim, EntryId, Role, TeamId},
};
use libp2p::PeerId;
use tokio::time::Instant;

use crate::{
    account::{Account, teams::Record},
    model::team::{
        TeamStanding,
        greeting::{Greeting, Unaware},
    },
};

/// The pause after a failed greeting. It doubles up to the longest.
const RETRY: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));

pub(super) type LinkId = (TeamId, PeerId);

/// A peer is greeted again when this changes.
#[derive(PartialEq)]
pub(super) struct Version {
    heads: BTreeSet<EntryId>,
    standing: TeamStanding,
    claim: Option<Claim>,
    /// Only for an admin: how many members are unaware.
    unaware: usize,
}

impl Version {
    pub(super) fn of(team: &Record, me: AuthorId, to: Option<AuthorId>) -> Self {
        let unaware = if to.and_then(|to| team.team().role(to)) >= Some(Role::Admin) { team.unaware.len() } else { 0 };
        Self { heads: team.roster.heads().clone(), standing: team.standing(me), claim: team.claim.clone(), unaware }
    }
}

#[derive(Default)]
pub(super) enum Progress {
    #[default]
    New,
    Greeting,
    Told(Box<Version>),
    /// It does not have the team, and greets first once it does.
    Foreign,
    Failed(Instant),
}

#[derive(Default)]
struct Link {
    session: Option<Instant>,
    progress: Progress,
    pause: Duration,
    author: Option<AuthorId>,
    /// Whether it has had all entries of this node, as of its last greeting: then these were the heads here.
    has: BTreeSet<EntryId>,
    heads: BTreeSet<EntryId>,
    /// Whether it is to be greeted again, although nothing has changed here.
    is_due: bool,
}

#[derive(Default)]
struct State {
    links: BTreeMap<LinkId, Link>,
    /// The last heads that any member is known to have got.
    delivered: BTreeMap<TeamId, BTreeSet<EntryId>>,
    /// What members have said, until the account has it.
    heard: BTreeMap<TeamId, BTreeMap<AuthorId, Unaware>>,
}

#[derive(Default)]
pub(super) struct Links(Mutex<State>);

impl Links {
    pub(super) fn clear(&self) {
        self.state().links.clear();
    }

    /// Returns the peers to greet now, with their authors if those are known, and when to ask again.
    pub(super) fn due(
        &self,
        account: &Account,
        sessions: &BTreeMap<PeerId, Instant>,
    ) -> (Vec<(LinkId, Option<AuthorId>)>, Option<Instant>) {
        let (links, mut due, mut retries) = (&mut self.state().links, Vec::new(), Vec::new());
        links.retain(|(team, peer), link| {
            account.teams.get(*team).is_some() && sessions.get(peer) == link.session.as_ref()
        });
        for (team, (&peer, &session)) in account.teams.iter().flat_map(|team| sessions.iter().map(move |it| (team, it)))
        {
            let link =
                links.entry((team.id(), peer)).or_insert_with(|| Link { session: Some(session), ..Link::default() });
            match &link.progress {
                Progress::Greeting => {}
                Progress::Foreign if !link.is_due => {}
                Progress::Told(version) if !link.is_due && **version == Version::of(team, account.me, link.author) => {}
                Progress::Failed(at) if *at + link.pause > Instant::now() => retries.push(*at + link.pause),
                _ => {
                    (link.progress, link.is_due) = (Progress::Greeting, false);
                    due.push(((team.id(), peer), link.author));
                }
            }
        }
        (due, retries.into_iter().min())
    }

    pub(super) fn finish(&self, id: LinkId, session: Instant, progress: Progress) {
        if let Some(link) = self.state().links.get_mut(&id).filter(|link| link.session == Some(session)) {
            let has_failed = matches!(progress, Progress::Failed(_));
            link.pause = if has_failed { (2 * link.pause).clamp(RETRY.0, RETRY.1) } else { Duration::ZERO };
            // Its own greeting may have overtaken its answer.
            link.is_due |= link.author.take_if(|_| matches!(progress, Progress::Foreign)).is_some();
            link.progress = progress;
        }
    }

    /// Notes a greeting that the account has taken.
    pub(super) fn note(&self, team: &Record, peer: PeerId, author: AuthorId, greeting: &Greeting) {
        let (mut state, heads) = (self.state(), team.roster.heads());
        // A member that has taken the user's leave adds entries that the user never gets.
        let has_all = greeting.heads == *heads || greeting.removal.as_ref().is_some_and(|it| heads.contains(&it.id()));
        if team.team().members.contains_key(&author) {
            state.delivered.extend(has_all.then(|| (team.id(), heads.clone())));
            if let Some(unaware) = greeting.unaware.clone().filter(|_| !team.unaware.is_empty()) {
                state.heard.entry(team.id()).or_default().insert(author, unaware);
            }
        }
        if let Some(link) = state.links.get_mut(&(team.id(), peer)) {
            link.author = Some(author);
            if has_all {
                link.has.clone_from(heads);
            }
        }
    }

    /// Notes that a peer has greeted first. It may have got the team only now, or the invitation of which the user has a claim.
    pub(super) fn note_asked(&self, id: LinkId, greeting: &Greeting, has_claim: bool) {
        if let Some(link) = self.state().links.get_mut(&id) {
            let has_news = std::mem::replace(&mut link.heads, greeting.heads.clone()) != greeting.heads;
            link.is_due |= matches!(link.progress, Progress::Foreign) || (has_news && has_claim);
        }
    }

    pub(super) fn has_heard(&self) -> bool {
        !self.state().heard.is_empty()
    }

    pub(super) fn take_heard(&self) -> Vec<(TeamId, Vec<(AuthorId, Unaware)>)> {
        std::mem::take(&mut self.state().heard).into_iter().map(|(team, all)| (team, Vec::from_iter(all))).collect()
    }

    /// The connected members who have the same roster.
    pub(super) fn level_with(&self, team: &Record) -> BTreeSet<AuthorId> {
        self.members(team, true)
    }

    /// Whether a connected member has yet to get an entry, or to give one.
    pub(super) fn is_exchanging(&self, team: &Record) -> bool {
        !self.members(team, false).is_empty()
    }

    fn members(&self, team: &Record, is_level: bool) -> BTreeSet<AuthorId> {
        let state = self.state();
        let links =
            state.links.iter().filter(|(id, link)| id.0 == team.id() && (link.has == *team.roster.heads()) == is_level);
        links.filter_map(|(_, link)| link.author).filter(|author| team.team().members.contains_key(author)).collect()
    }

    pub(super) fn is_delivered(&self, team: &Record) -> bool {
        self.state().delivered.get(&team.id()) == Some(team.roster.heads())
    }

    // The state is consistent at any time, so a poisoned lock can be used.
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
