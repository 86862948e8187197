//! The task that greets peers about each team, answers their greetings, and lets in those who confirm its epoch.
//!
//! It never waits for a room: the rooms of a team may be waiting for it.
//!
//! A *greeting* is one step in syncing two rosters. A *claim* in it is a newcomer's proof that they hold an invitation.
//! A *session* is one stretch of being connected to a peer, known by the time at which it began. A peer is *inside* once
//! it has been let into the team's rooms.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, Signature, Verifier,
    sync::{Peer, sign_peer, verify_peer},
    team::{Action, Epoch, Role, TeamId},
};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use tokio::{
    sync::{Mutex, Notify, mpsc},
    time::{Instant, sleep, sleep_until, timeout},
};

use super::links::{GreetingStatus, LinkId, Links, Version};
use crate::{
    account::{
        Account, AccountInput,
        teams::{TeamInput, TeamRecord, greetings},
    },
    model::team::greeting::Greeting,
    net::{
        Network,
        teams::{Frame, GreetingRequest},
    },
    node::{account_file::AccountFile, private::relays::RosterMail, services::Services, wiring::Wiring},
    room::OwnPeers,
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How many greetings of peers are worked on at once.
const MAX_CONCURRENT_GREETINGS: usize = 64;
/// After this many greetings and answers in a row, a peer is greeted again only after a pause.
const MAX_TURNS: usize = 256;
/// For how long a node that was alone waits to hear from a second member before it lets the first one in.
const SECOND_OPINION_WAIT: Duration = Duration::from_secs(1);
/// The same wait, if the node expects a roster from its relay.
const RELAY_OPINION_WAIT: Duration = Duration::from_secs(3);
/// How long a claim waits for the answer of another member.
const CLAIM_WAIT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(20);

pub(super) struct Exchange {
    requests: Mutex<mpsc::Receiver<GreetingRequest>>,
    /// Held while the user's claim is with one member. If several had it at once, each would write a join.
    claiming: Mutex<()>,
    /// Proves to peers that this node has the user's key.
    signature: Signature,
    links: Arc<Links>,
    rosters: Arc<RosterMail>,
    account: Arc<AccountFile>,
    network: Network,
    own_peers: Arc<OwnPeers>,
    verifier: Arc<dyn Verifier>,
    team_news: Arc<Notify>,
}

/// A peer's word that it enforces an epoch.
struct Confirmed {
    team: TeamId,
    peer: PeerId,
    author: AuthorId,
    epoch: Epoch,
}

impl Exchange {
    pub(super) fn new(
        wiring: &Wiring,
        requests: mpsc::Receiver<GreetingRequest>,
        links: &Arc<Links>,
        rosters: &Arc<RosterMail>,
    ) -> Self {
        let own_peer = Peer::new(&wiring.shared.network.peer_id().to_bytes());
        Self {
            requests: Mutex::new(requests),
            claiming: Mutex::default(),
            signature: sign_peer(&*wiring.shared.signer, &own_peer),
            links: links.clone(),
            rosters: rosters.clone(),
            account: wiring.account.clone(),
            network: wiring.shared.network.clone(),
            own_peers: wiring.shared.own_peers.clone(),
            verifier: wiring.shared.verifier.clone(),
            team_news: wiring.team_news.clone(),
        }
    }

    /// Keeps the teams offline for this run.
    pub(super) async fn close(&self) {
        self.requests.lock().await.close();
    }

    pub(super) fn start(self: &Arc<Self>, services: &Services) {
        let is_open = self.requests.try_lock().is_ok_and(|requests| !requests.is_closed());
        if is_open {
            services.supervise("greeting of team members", self, Self::run);
        }
    }

    async fn run(self: Arc<Self>) {
        let clearances = self.account.clearances();
        let mut requests = self.requests.lock().await;
        let mut account_changes = self.account.changes();
        let mut peers = self.network.peer_changes();
        let mut asking = FuturesUnordered::new();
        let mut answering = FuturesUnordered::new();
        let mut admitting = FuturesUnordered::new();
        // If this task has crashed before, the greetings that it had begun will never finish.
        self.links.clear();
        let mut last_account = self.account.read();
        self.show_teams_in_hall(&last_account);
        loop {
            let sessions = clearances.connected_since();
            let account = self.account.read();
            let previous_account = std::mem::replace(&mut last_account, account.clone());
            if !Arc::ptr_eq(&previous_account, &account) {
                self.show_teams_in_hall(&account);
                self.admit_to_reinstated_rooms(&previous_account, &account).await;
            }
            // A peer has a session as soon as it is connected, and is ready once the network lists it.
            let mut ready_sessions = SortedMap::new();
            for (peer, _) in peers.borrow_and_update().iter() {
                if let Some(session) = sessions.get(peer) {
                    ready_sessions.insert(*peer, *session);
                }
            }
            let (due, retry_at) = self.links.begin_due(&account, &ready_sessions);
            for ((team, peer), author) in due {
                if let Some(session) = ready_sessions.get(&peer) {
                    asking.push(self.ask((team, peer), *session, author));
                }
            }
            let confirmed: Option<Confirmed> = tokio::select! {
                Some(confirmed) = asking.next() => confirmed,
                Some(confirmed) = answering.next() => confirmed,
                Some(()) = admitting.next() => None,
                Some(request) = requests.recv(), if answering.len() + admitting.len() < MAX_CONCURRENT_GREETINGS => {
                    answering.push(self.answer(request));
                    None
                }
                Ok(()) = peers.changed() => {
                    if !account.teams.is_empty() {
                        self.team_news.notify_one();
                    }
                    None
                }
                _ = account_changes.changed() => None,
                // This expels the peers that take too long to confirm a new epoch.
                () = self.network.settle(None), if !clearances.is_settled(None) => None,
                () = sleep_until(retry_at.unwrap_or_else(Instant::now)), if retry_at.is_some() => None,
            };
            // A peer that is not ready yet is greeted once it is.
            if let Some(confirmed) = confirmed
                && let Some(session) = ready_sessions.get(&confirmed.peer)
            {
                admitting.push(self.admit(*session, confirmed));
            }
        }
    }

    fn show_teams_in_hall(&self, account: &Account) {
        self.network.interests().set_teams(account.teams.iter().map(TeamRecord::id).collect());
    }

    /// Lets the peers that are inside their teams into the rooms that are no longer lapsed.
    async fn admit_to_reinstated_rooms(&self, before: &Account, after: &Account) {
        let is_any_reinstated = !before.lapsed_rooms().is_subset(&after.lapsed_rooms());
        if is_any_reinstated {
            for (team, peer) in self.account.clearances().all_inside() {
                self.network.let_in(peer, team).await;
            }
        }
    }

    fn record(&self, team: TeamId) -> Option<TeamRecord> {
        self.account.read().teams.get(team).cloned()
    }

    fn frame(&self, (team, peer): LinkId, greeting: Greeting) -> Box<Frame> {
        let proof = team.proof(&self.network.peer_id().to_bytes(), &peer.to_bytes());
        Box::new(Frame { team: proof, author: self.account.me(), signature: self.signature, greeting })
    }

    /// Whether a frame proves that its sender knows this team, and has the key of the author that it names.
    fn is_about(&self, (team, peer): LinkId, frame: &Frame) -> bool {
        let sender = peer.to_bytes();
        let knows_team = frame.team == team.proof(&sender, &self.network.peer_id().to_bytes());
        knows_team && verify_peer(&*self.verifier, &frame.author, &Peer::new(&sender), &frame.signature)
    }

    /// Gives the account a peer's greeting. Returns the updated team and the reply, or `None` if the greeting cannot be
    /// saved.
    async fn receive_greeting(
        &self,
        (team, peer): LinkId,
        frame: &Frame,
        sent: Option<&Greeting>,
    ) -> Option<(TeamRecord, Greeting)> {
        let input = TeamInput::of(frame.author, &frame.greeting, sent);
        let noted = self.account.note(AccountInput::Team(team, input)).await;
        let record = self.record(team)?;
        if let Err(error) = noted {
            tracing::warn!(%error, "a change of a team is taken later");
            return None;
        }
        self.links.note(&record, peer, frame.author, &frame.greeting);
        if self.links.has_reports() {
            self.team_news.notify_one();
        }
        let next = greetings::compose(&record, self.account.me(), frame.author, Some(&frame.greeting), now_ms());
        Some((record, next))
    }

    fn confirmed(&self, record: &TeamRecord, peer: PeerId, frame: &Frame) -> Option<Confirmed> {
        let author = frame.author;
        let epoch = frame.greeting.epoch?;
        let is_admitted = record.policy(self.account.me()).admits(author, epoch);
        is_admitted.then_some(Confirmed { team: record.id(), peer, author, epoch })
    }

    async fn answer(&self, GreetingRequest { peer, frame, reply }: GreetingRequest) -> Option<Confirmed> {
        let team =
            self.account.read().teams.iter().map(TeamRecord::id).find(|team| self.is_about((*team, peer), &frame));
        let Some(team) = team else {
            // The peer may be gone.
            let _ = reply.send(None);
            return None;
        };
        let id = (team, peer);
        let (record, mut next) = self.receive_greeting(id, &frame, None).await?;
        // An answer carries no claim. That is sent only in exchanges that this node begins, under the lock `claiming`.
        let claim = next.claim.take();
        self.links.note_asked(id, &frame.greeting, claim.is_some());
        reply.send(Some(self.frame(id, next))).ok()?;
        self.confirmed(&record, peer, &frame)
    }

    async fn ask(&self, id: LinkId, session: Instant, author: Option<AuthorId>) -> Option<Confirmed> {
        let Some((status, confirmed)) = self.take_turns(id, author).await else {
            self.links.finish(id, session, GreetingStatus::Failed(Instant::now()));
            return None;
        };
        self.links.finish(id, session, status);
        confirmed
    }

    /// Exchanges greetings with a peer until neither has more to say. Returns `None` if that fails or does not end.
    async fn take_turns(&self, id: LinkId, author: Option<AuthorId>) -> Option<(GreetingStatus, Option<Confirmed>)> {
        let (team, peer) = id;
        let me = self.account.me();
        let mut record = self.record(team)?;
        let mut sent = match author {
            Some(to) => greetings::compose(&record, me, to, None, now_ms()),
            None => greetings::opening(&record),
        };
        let mut claim_lock = None;
        for _ in 0..MAX_TURNS {
            let answer = self.network.greet(peer, self.frame(id, sent.clone())).await?;
            let Some(answer) = answer.filter(|answer| self.is_about(id, answer)) else {
                return Some((GreetingStatus::Foreign, None));
            };
            let (mut updated_record, mut next) = self.receive_greeting(id, &answer, Some(&sent)).await?;
            if next.claim.is_some() && claim_lock.is_none() {
                // The lock is kept until this exchange ends. After a timeout, the claim is sent without it.
                claim_lock = Some(timeout(CLAIM_WAIT, self.claiming.lock()).await);
                // Another member may have let the user in meanwhile.
                updated_record = self.record(team)?;
                next = greetings::compose(&updated_record, me, answer.author, Some(&answer.greeting), now_ms());
            }
            if greetings::is_over(&sent, &answer.greeting, &next) {
                // The peer knows the state from which `sent` was composed. If its answer has changed that, it is
                // greeted again.
                let version = Version::of(&record, me, Some(answer.author));
                let confirmed = self.confirmed(&updated_record, peer, &answer);
                return Some((GreetingStatus::Told(version.into()), confirmed));
            }
            record = updated_record;
            sent = next;
        }
        None
    }

    async fn admit(&self, session: Instant, Confirmed { team, peer, author, epoch }: Confirmed) {
        while self.awaits_second_opinion(team, author, session) {
            sleep(POLL).await;
        }
        let is_cleared = self.account.clearances().confirm(team, peer, author, epoch);
        if is_cleared {
            self.network.let_in(peer, team).await;
            self.team_news.notify_one();
        }
    }

    /// The first member whom a node meets after an absence may be one who was removed meanwhile. So it waits a moment for another.
    fn awaits_second_opinion(&self, team: TeamId, author: AuthorId, session: Instant) -> bool {
        let Some(record) = self.record(team) else { return false };
        let patience = if self.rosters.is_expected(&record) { RELAY_OPINION_WAIT } else { SECOND_OPINION_WAIT };
        if session.elapsed() >= patience {
            return false;
        }
        let me = self.account.me();
        let is_alone = self.account.clearances().authors_inside(team).iter().all(|inside| *inside == me);
        is_alone
            && !has_just_joined(&record, [author, me])
            && self.may_be_removed(&record, author)
            && !self.has_heard(&record)
    }

    /// Whether an admin may have removed an author without this node's knowledge.
    fn may_be_removed(&self, record: &TeamRecord, author: AuthorId) -> bool {
        let me = self.account.me();
        if author == me {
            return false;
        }
        record.team().members.iter().any(|(remover, member)| {
            let is_other_admin = member.role >= Role::Admin && *remover != author;
            let may_act_elsewhere = *remover != me || self.own_peers.may_have_moved();
            is_other_admin && may_act_elsewhere
        })
    }

    /// Whether this node has heard, since its start, from somebody who would know of a removal: the relay, the owner,
    /// or two members. One member is not enough, because that one may have been removed.
    pub(super) fn has_heard(&self, team: &TeamRecord) -> bool {
        let in_sync = self.links.members_in_sync(team);
        let has_owner = in_sync.iter().any(|author| team.team().role(*author) == Some(Role::Owner));
        in_sync.len() > 1 || has_owner || self.rosters.is_fetched(team.id())
    }
}

/// Whether either author has only just joined. A newcomer has nothing to leak, and cannot have been removed yet.
fn has_just_joined(record: &TeamRecord, either: [AuthorId; 2]) -> bool {
    record.team().log.iter().any(|entry| {
        let age = Duration::from_millis(entry.time_ms().abs_diff(now_ms()));
        let is_their_join = matches!(entry.action(), Action::Join(claim) if either.contains(&claim.member));
        age < SECOND_OPINION_WAIT && is_their_join
    })
}
