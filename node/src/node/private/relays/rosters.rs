//! Carries the rosters of teams through the mailboxes of their relays. This comes first in each round.

use std::{collections::BTreeMap, time::Duration};

use distchat_crdt::{
    relay::RelayAddress,
    team::{MailboxKey, TeamId, open_parcel, seal_parcel},
};
use libp2p::PeerId;
use tokio::{task::spawn_blocking, time::Instant};

use super::{mail::Failure, rounds::link_status};
use crate::{
    account::{
        Input,
        teams::{
            Record, TeamInput,
            mail::{self, MailInput, Parcel},
        },
    },
    model::{error::RoomError, private::relay::RelayState},
    net::relay::{
        peer_id,
        wire::{Item, Request, Response},
    },
    node::Node,
    util::time::now_ms,
};

/// Whoever has made a change deposits it. The others step in after so many milliseconds, one by one.
const STEPPING_IN_MS: std::ops::Range<u64> = 1000..4000;
/// How often it is checked whether a roster must be renewed.
const TICK: Duration = Duration::from_secs(60 * 60);

/// What the last exchange came to.
#[derive(Clone, Default)]
pub(super) struct Progress {
    /// The mailbox and the tag's number, if it was fetched to the end.
    fetched: Option<(u64, Option<u64>)>,
    deposit_at: Option<Instant>,
    pub(super) failure: Option<Failure>,
}

/// The relays that teams need, each with the team if it is its present one.
pub(super) fn wanted(node: &Node) -> Vec<(Option<TeamId>, RelayAddress)> {
    let account = node.0.account.read();
    let present =
        account.teams.iter().filter_map(|team| Some((Some(team.id()), mail::relay(team, account.me)?.clone())));
    present.chain(account.teams.iter().filter_map(|team| Some((None, team.mail.former(now_ms())?.clone())))).collect()
}

pub(super) fn progress(node: &Node, team: TeamId) -> Progress {
    node.0.private.relays.rosters.borrow().get(&team).cloned().unwrap_or_default()
}

pub(in crate::node) fn is_fetched(node: &Node, team: TeamId) -> bool {
    progress(node, team).fetched.is_some()
}

/// Whether a team has a relay that has not failed.
pub(in crate::node) fn is_expected(node: &Node, team: &Record) -> bool {
    let state = mail::relay(team, node.author()).map(|relay| link_status(node, relay).state);
    matches!(state, Some(RelayState::Connecting | RelayState::Connected)) && progress(node, team.id()).failure.is_none()
}

/// When the next round is needed at the latest.
pub(super) fn deadline(node: &Node) -> Option<Instant> {
    let next = |it: &Progress| match it.failure {
        Some(_) => Instant::now() + super::mail::RETRY,
        None => it.deposit_at.unwrap_or_else(|| Instant::now() + TICK),
    };
    node.0.private.relays.rosters.borrow().values().map(next).min()
}

/// Returns the key for messages that were read before this call.
pub(super) async fn deposit_key(node: &Node, team: TeamId) -> Result<MailboxKey, Failure> {
    let key = || node.0.account.read().teams.get(team).and_then(|record| mail::key(record, node.author()));
    if key().is_none() {
        node.0.account.note(Input::Team(team, TeamInput::Mail(MailInput::NeedKey))).await?;
    }
    key().ok_or(Failure::Silent)
}

/// `is_urgent` fetches also if the relay has told of nothing new, and leaves no deposit to others.
pub(super) async fn round(node: &Node, is_urgent: bool) {
    let mut all = BTreeMap::new();
    for team in node.0.account.read().teams.iter() {
        if let Some(mailbox) = mail::relay(team, node.author()).and_then(|relay| Mailbox::new(node, team.id(), relay)) {
            let mut progress = progress(node, team.id());
            let failure = mailbox.exchange(&mut progress, is_urgent).await.err();
            if let Some(failure) = failure.as_ref().filter(|it| it.is_news() && failure != progress.failure) {
                node.warn("relay-mail", format!("changes of the team {} wait for its relay: {failure}", team.alias));
            }
            all.insert(team.id(), Progress { failure, ..progress });
        }
        if let Some(former) = team.mail.former(now_ms()).and_then(|relay| Mailbox::new(node, team.id(), relay))
            && let Err(error) = former.deposit(mail::parcels(team, node.author(), now_ms()), MailInput::Parted).await
        {
            tracing::debug!(%error, "a former relay is told in a later round");
        }
    }
    node.0.private.relays.rosters.send_replace(all);
}

struct Mailbox<'a> {
    node: &'a Node,
    team: TeamId,
    relay: PeerId,
    id: u64,
    number: Option<u64>,
}

impl<'a> Mailbox<'a> {
    fn new(node: &'a Node, team: TeamId, address: &RelayAddress) -> Option<Self> {
        let link = link_status(node, address);
        Some(Self {
            node,
            team,
            relay: peer_id(address)?,
            id: link.welcome?.1,
            number: link.mail.get(&team.tag()).copied(),
        })
    }

    fn record(&self) -> Result<Record, RoomError> {
        self.node.0.account.read().teams.get(self.team).cloned().ok_or(RoomError::Closed)
    }

    async fn note(&self, input: MailInput) -> Result<(), Failure> {
        Ok(self.node.0.account.note(Input::Team(self.team, TeamInput::Mail(input))).await?)
    }

    async fn exchange(&self, progress: &mut Progress, is_urgent: bool) -> Result<(), Failure> {
        if progress.fetched.take() != Some((self.id, self.number)) || is_urgent {
            while self.fetch().await? {}
        }
        progress.fetched = Some((self.id, self.number));

        let (record, me) = (self.record()?, self.node.author());
        let (heads, planned) = (record.roster.heads(), progress.deposit_at.take());
        // The roster may have named another relay.
        if mail::is_due(&record, me, now_ms()) && mail::relay(&record, me).and_then(peer_id) == Some(self.relay) {
            let is_own = heads.iter().filter_map(|head| record.roster.get(head)).any(|entry| entry.author() == me);
            if is_urgent || is_own || planned.is_some_and(|at| at <= Instant::now()) {
                self.deposit(mail::parcels(&record, me, now_ms()), MailInput::Deposited(heads.clone())).await?;
            } else {
                progress.deposit_at = planned
                    .or_else(|| Some(Instant::now() + Duration::from_millis(rand::random_range(STEPPING_IN_MS))));
            }
        }
        match mail::receipt(&record, me) {
            Some(receipt) => self.deposit(vec![receipt], MailInput::Receipted(heads.clone())).await,
            None => Ok(()),
        }
    }

    /// Returns whether there is more.
    async fn fetch(&self) -> Result<bool, Failure> {
        let (after, team, key, me) =
            (self.record()?.mail.position(self.id), self.team, self.node.0.account.key.clone(), self.node.author());
        let (items, last, more) =
            match self.node.0.shared.network.ask_relay(self.relay, Request::Fetch { tag: team.tag(), after }).await {
                Some(Response::Page { items, last, more }) => (items, last, more),
                other => return Err(Failure::of(other)),
            };
        // The other items are for other readers.
        let open = move |item: &Item| {
            let (from, content) = open_parcel(team, key.seed().expose(), me, item)?;
            Some((from, ciborium::from_reader(&content[..]).ok()?))
        };
        let parcels =
            spawn_blocking(move || items.iter().filter_map(open).collect()).await.map_err(|_| RoomError::Closed)?;
        self.note(MailInput::Fetched { mailbox: self.id, position: last, parcels }).await?;
        Ok(more && last > after)
    }

    async fn deposit(&self, parcels: Vec<Parcel>, done: MailInput) -> Result<(), Failure> {
        for (readers, greeting) in parcels {
            let (team, key) = (self.team, self.node.0.account.key.clone());
            let sealing = spawn_blocking(move || {
                let mut content = Vec::new();
                ciborium::into_writer(&greeting, &mut content).ok()?;
                seal_parcel(team, &*key, &readers, &content, rand::random())?
                    .into_iter()
                    .map(Item::new)
                    .collect::<Option<Vec<_>>>()
            });
            for item in sealing
                .await
                .ok()
                .flatten()
                .ok_or_else(|| RoomError::Store("a change of the team is too long".into()))?
            {
                match self
                    .node
                    .0
                    .shared
                    .network
                    .ask_relay(self.relay, Request::Deposit { tag: team.tag(), keep: None, item })
                    .await
                {
                    Some(Response::Deposited) => {}
                    other => return Err(Failure::of(other)),
                }
            }
        }
        self.note(done).await
    }
}
