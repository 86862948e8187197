//! The task that greets peers about each team, answers their greetings, and lets in those who confirm its epoch.
//!
//! It never waits for a room: the rooms of a team may be waiting for it.

use std::{collections::BTreeMap, time::Duration};

use distchat_crdt::{
    AuthorId, Signature,
    sync::{Peer, sign_peer, verify_peer},
    team::{Action, Epoch, Role, TeamId},
};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    has_heard,
    links::{LinkId, Progress, Version},
};
use crate::{
    account::{
        Input,
        teams::{Record, TeamInput, greetings},
    },
    model::team::greeting::Greeting,
    net::teams::{Asked, Frame},
    node::{Node, private::relays::rosters},
    util::time::now_ms,
};

/// How many greetings of peers are worked on at once.
const AT_ONCE: usize = 64;
/// After so many turns, a peer is greeted again only after a pause.
const MAX_TURNS: usize = 256;
/// For how long a node that was alone waits for a second opinion before it lets a member in, and for its relay.
const SECOND_OPINION: Duration = Duration::from_secs(1);
const RELAY_OPINION: Duration = Duration::from_secs(3);
/// How long a claim waits for the answer of another member.
const CLAIMING: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(20);

struct Exchange {
    node: Node,
    me: PeerId,
    signature: Signature,
    /// A newcomer asks one member at a time, or each would write a join.
    claiming: Mutex<()>,
}

pub(super) async fn run(node: Node) {
    let (shared, driver, clearances) = (&node.0.shared, &node.0.teams, &node.0.account.clearances);
    let me = shared.network.peer_id();
    let exchange = Exchange {
        node: node.clone(),
        claiming: Mutex::default(),
        me,
        signature: sign_peer(&*shared.signer, &Peer::new(&me.to_bytes())),
    };
    let (mut requests, mut account, mut peers) =
        (driver.requests.lock().await, node.0.account.changes(), shared.network.peer_changes());
    let (mut asking, mut answering, mut admitting) =
        (FuturesUnordered::new(), FuturesUnordered::new(), FuturesUnordered::new());
    driver.links.clear();
    loop {
        let (connected, current) = (clearances.sessions(), node.0.account.read());
        let ready = BTreeMap::from_iter(
            peers.borrow_and_update().iter().filter_map(|(peer, _)| Some((*peer, *connected.get(peer)?))),
        );
        let (due, retry_at) = driver.links.due(&current, &ready);
        asking.extend(due.into_iter().filter_map(|(id, author)| Some(exchange.ask(id, *ready.get(&id.1)?, author))));
        let confirmed = tokio::select! {
            Some(confirmed) = asking.next() => confirmed,
            Some(confirmed) = answering.next() => confirmed,
            Some(()) = admitting.next() => None,
            Some(asked) = requests.recv(), if answering.len() + admitting.len() < AT_ONCE => {
                answering.push(exchange.answer(asked));
                None
            }
            Ok(()) = peers.changed() => {
                (!current.teams.is_empty()).then(|| driver.changed.notify_one());
                None
            }
            _ = account.changed() => None,
            () = shared.network.settle(None), if !clearances.is_settled(None) => None,
            () = sleep_until(retry_at.unwrap_or_else(Instant::now)), if retry_at.is_some() => None,
        };
        // A peer that is not ready yet is greeted once it is.
        admitting.extend(confirmed.and_then(|it: Confirmed| Some(exchange.admit(*ready.get(&it.id.1)?, it))));
    }
}

/// A peer's word that it enforces an epoch.
struct Confirmed {
    id: LinkId,
    author: AuthorId,
    epoch: Epoch,
}

impl Exchange {
    fn record(&self, team: TeamId) -> Option<Record> {
        self.node.0.account.read().teams.get(team).cloned()
    }

    fn frame(&self, (team, peer): LinkId, greeting: Greeting) -> Box<Frame> {
        let team = team.proof(&self.me.to_bytes(), &peer.to_bytes());
        Frame { team, author: self.node.author(), signature: self.signature, greeting }.into()
    }

    fn is_about(&self, (team, peer): LinkId, frame: &Frame) -> bool {
        frame.team == team.proof(&peer.to_bytes(), &self.me.to_bytes())
            && verify_peer(&*self.node.0.shared.verifier, &frame.author, &Peer::new(&peer.to_bytes()), &frame.signature)
    }

    /// Returns the team once the greeting is on disk, and the next greeting.
    async fn take(
        &self,
        (team, peer): LinkId,
        Frame { author, greeting, .. }: &Frame,
        sent: Option<&Greeting>,
    ) -> Option<(Record, Greeting)> {
        let noted = self.node.0.account.note(Input::Team(team, TeamInput::of(*author, greeting, sent))).await;
        let record = self.record(team)?;
        noted.inspect_err(|error| tracing::warn!(%error, "a change of a team is taken later")).ok()?;
        self.node.0.teams.links.note(&record, peer, *author, greeting);
        self.node.0.teams.links.has_heard().then(|| self.node.0.teams.changed.notify_one());
        let next = greetings::compose(&record, self.node.author(), *author, Some(greeting), now_ms());
        Some((record, next))
    }

    fn confirmed(&self, record: &Record, peer: PeerId, frame: &Frame) -> Option<Confirmed> {
        let (author, epoch) = (frame.author, frame.greeting.epoch?);
        record.policy(self.node.author()).admits(author, epoch).then_some(Confirmed {
            id: (record.id(), peer),
            author,
            epoch,
        })
    }

    async fn answer(&self, Asked { peer, frame, reply }: Asked) -> Option<Confirmed> {
        let team =
            self.node.0.account.read().teams.iter().map(Record::id).find(|team| self.is_about((*team, peer), &frame));
        let Some(team) = team else { return reply.send(None).ok().and(None) };
        let (record, mut next) = self.take((team, peer), &frame, None).await?;
        self.node.0.teams.links.note_asked((team, peer), &frame.greeting, next.claim.take().is_some());
        reply.send(Some(self.frame((team, peer), next))).ok()?;
        self.confirmed(&record, peer, &frame)
    }

    async fn ask(&self, id: LinkId, session: Instant, author: Option<AuthorId>) -> Option<Confirmed> {
        let (progress, confirmed) =
            self.take_turns(id, author).await.unwrap_or((Progress::Failed(Instant::now()), None));
        self.node.0.teams.links.finish(id, session, progress);
        confirmed
    }

    async fn take_turns(
        &self,
        id @ (team, peer): LinkId,
        author: Option<AuthorId>,
    ) -> Option<(Progress, Option<Confirmed>)> {
        let (mut record, me) = (self.record(team)?, self.node.author());
        let mut sent = author
            .map_or_else(|| greetings::opening(&record), |to| greetings::compose(&record, me, to, None, now_ms()));
        let mut turn = None;
        for _ in 0..MAX_TURNS {
            let answer = self.node.0.shared.network.greet(peer, self.frame(id, sent.clone())).await?;
            let Some(answer) = answer.filter(|answer| self.is_about(id, answer)) else {
                return Some((Progress::Foreign, None));
            };
            let (mut after, mut next) = self.take(id, &answer, Some(&sent)).await?;
            if next.claim.is_some() && turn.is_none() {
                turn = Some(timeout(CLAIMING, self.claiming.lock()).await);
                after = self.record(team)?;
                next = greetings::compose(&after, me, answer.author, Some(&answer.greeting), now_ms());
            }
            if greetings::is_over(&sent, &answer.greeting, &next) {
                return Some((
                    Progress::Told(Version::of(&record, me, Some(answer.author)).into()),
                    self.confirmed(&after, peer, &answer),
                ));
            }
            (record, sent) = (after, next);
        }
        None
    }

    /// The first member whom a node meets after an absence may be one who was removed meanwhile. So it waits a moment for another.
    async fn admit(&self, session: Instant, Confirmed { id: (team, peer), author, epoch }: Confirmed) {
        let (node, clearances) = (&self.node, &self.node.0.account.clearances);
        while let Some(record) = self.record(team)
            && session.elapsed() < if rosters::is_expected(node, &record) { RELAY_OPINION } else { SECOND_OPINION }
            && !has_just_joined(&record, [author, node.author()])
            && self.may_be_removed(&record, author)
            && clearances.authors_inside(team).iter().all(|inside| *inside == node.author())
            && !has_heard(node, &record)
        {
            sleep(POLL).await;
        }
        if clearances.confirm(team, peer, author, epoch) {
            node.0.shared.network.let_in(peer, team).await;
            node.0.teams.changed.notify_one();
        }
    }

    fn may_be_removed(&self, record: &Record, author: AuthorId) -> bool {
        let me = self.node.author();
        let mut admins = record.team().members.iter().filter(|(admin, it)| it.role >= Role::Admin && **admin != author);
        author != me && admins.any(|(admin, _)| *admin != me || self.node.0.shared.own_peers.may_have_moved())
    }
}

/// A newcomer has nothing to leak, and cannot have been removed yet.
fn has_just_joined(record: &Record, either: [AuthorId; 2]) -> bool {
    let mut recent = record
        .team()
        .log
        .iter()
        .filter(|entry| Duration::from_millis(entry.time_ms().abs_diff(now_ms())) < SECOND_OPINION);
    recent.any(|entry| matches!(entry.action(), Action::Join(claim) if either.contains(&claim.member)))
}
