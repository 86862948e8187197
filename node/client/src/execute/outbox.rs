//! Sends what a user has written, in order, and many messages at a time.
//!
//! The invariant: posts reach their rooms in the order given. Ordinary posts run together. The exceptions are:
//!
//! | Job | Waits for the jobs before it | Later jobs wait for it |
//! | --- | --- | --- |
//! | a command | yes | yes |
//! | an edit or a retraction, which reads its line first | yes | yes |
//! | a post that may have to give the person a name first | no | yes |
//! | the transfer of a file | yes | no |

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use distchat_node::{Key, Line, Post, RoomName};
use futures::future::BoxFuture;
use futures::stream::FuturesOrdered;
use futures::{FutureExt, StreamExt};

use crate::execute::transfers::Transfers;
use crate::execute::{self, ExecutionContext, Outcome, profile};
use crate::features::files::deposit;
use crate::features::files::report::FileReport;
use crate::features::handover;
use crate::features::team::mentions::MentionChecks;
use crate::model::command::Command;
use crate::model::policy::Policy;
use crate::model::report::Report;
use crate::rpc::{Client, Problem, Room};

/// How many posts may be on their way to the disk, and how many more may wait. The room signs some while the disk takes others.
const WINDOW: usize = 1024;
/// How many texts that wait together are posted in one request.
const BATCH: usize = 256;
/// A longer text is posted alone. So a batch is within the limits of the room and of the socket, even if JSON must
/// escape every character.
const MAX_BATCHED_TEXT_BYTES: usize = 512;

/// A post or command that is done.
#[derive(Debug)]
pub enum Finished {
    /// A post, with the number of its line in the input. The result has its line of the transcript, if it is one.
    Post { number: u64, room: RoomName, post: Post, result: Result<Option<Box<Line>>, Problem> },
    /// A command that was given in the room `from`.
    Command { from: Option<RoomName>, outcome: Box<Outcome> },
    /// News of a file that is being shared or saved.
    Transfer(Vec<Report>),
    /// The mentions in earlier posts are checked. There is a notice for each colleague who has missed one.
    Mentions(Vec<String>),
}

enum QueuedJob {
    Post { number: u64, room: RoomName, post: Post },
    Command { from: Option<RoomName>, command: Command },
}

pub struct Outbox {
    node: Client,
    /// Whether a post opens its room if that is not open. A chat needs this after a restart of the node: it also shows
    /// the rooms that other programs had opened, and the new node may lack these.
    pub opens_rooms: bool,
    policy: Policy,
    /// The name that a script has chosen.
    nick: Option<String>,
    /// The latest line that a script has posted in each room. Its `/edit` and `/delete` mean only these.
    latest_posted: BTreeMap<RoomName, Key>,
    waiting: VecDeque<QueuedJob>,
    /// Either posts, or one command.
    running: FuturesOrdered<BoxFuture<'static, Vec<Finished>>>,
    /// What is done, and not yet returned.
    finished: VecDeque<Finished>,
    /// How many posts are in `running` or `finished`.
    started_posts: usize,
    /// How many commands wait or run.
    commands: usize,
    command_runs: bool,
    /// Whether the running post asks the node something first, so that a later one could overtake it.
    slow_post_runs: bool,
    mentions: MentionChecks,
    pub transfers: Transfers,
}

impl Outbox {
    pub fn new(node: Client, policy: Policy) -> Self {
        Self {
            mentions: MentionChecks::new(node.clone()),
            node,
            opens_rooms: false,
            policy,
            nick: None,
            latest_posted: BTreeMap::new(),
            waiting: VecDeque::new(),
            running: FuturesOrdered::new(),
            finished: VecDeque::new(),
            started_posts: 0,
            commands: 0,
            command_runs: false,
            slow_post_runs: false,
            transfers: Transfers::new(policy),
        }
    }

    pub fn policy(&self) -> Policy {
        self.policy
    }

    /// Runs the opening of the first rooms like a command, before anything else.
    pub fn begin(&mut self, opening: impl Future<Output = Outcome> + Send + 'static) {
        self.commands += 1;
        self.start_command(None, opening);
    }

    /// Adds a post. The caller must check [`Self::is_full`] first. It starts in [`Self::next`], together with its neighbours.
    pub fn post(&mut self, number: u64, room: RoomName, post: Post) {
        self.waiting.push_back(QueuedJob::Post { number, room, post });
    }

    pub fn command(&mut self, from: Option<RoomName>, command: Command) {
        self.commands += 1;
        self.waiting.push_back(QueuedJob::Command { from, command });
        self.start_due();
    }

    pub fn is_full(&self) -> bool {
        self.waiting.len() >= WINDOW
    }

    /// Whether a command waits or runs. It may change the current room.
    pub fn has_command(&self) -> bool {
        self.commands > 0
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.is_idle() && self.transfers.is_empty()
    }

    fn is_idle(&self) -> bool {
        self.running.is_empty() && self.finished.is_empty()
    }

    /// Gives other nodes this long to get the messages and small files that were sent. `awaited` may take longer.
    /// Offline, there is nobody to wait for.
    pub fn linger(&self, time: Duration, awaited: deposit::AwaitedDeposits) -> BoxFuture<'static, ()> {
        if self.node.is_offline() {
            return std::future::ready(()).boxed();
        }
        let files = tokio::time::timeout(time, self.transfers.handed_over(&self.node));
        let messages = handover::linger(self.node.clone(), time, handover::Keeper::MemberOrRelay);
        let deposits = deposit::finish_all(self.node.clone(), time, awaited).boxed();
        futures::future::join3(messages, files, deposits).map(drop).boxed()
    }

    /// Drops what has not been started.
    pub fn discard_waiting(&mut self) {
        self.waiting.clear();
        self.commands = if self.command_runs { 1 } else { 0 };
    }

    /// Drops what has not been started, and waits for the posts that have. Returns whether all posts are on disk.
    pub async fn finish_posts(&mut self) -> bool {
        let mut are_saved = !self.waiting.iter().any(|job| matches!(job, QueuedJob::Post { .. }));
        self.discard_waiting();
        while self.started_posts > 0 {
            match self.next().await {
                Some(Finished::Post { result, .. }) => are_saved &= result.is_ok(),
                Some(_) => {}
                None => return false,
            }
        }
        are_saved
    }

    /// Waits until the oldest post or command is done. Returns `None` if there is none. Cancel safe.
    pub async fn next(&mut self) -> Option<Finished> {
        if self.finished.is_empty() {
            // Jobs start here and no earlier, so that the caller can react to the last result first.
            self.start_due();
            self.finished = tokio::select! {
                biased;
                Some(reports) = self.transfers.next(), if !self.transfers.is_empty() => [Finished::Transfer(reports)].into(),
                Some(finished) = self.running.next() => finished.into(),
                Some(notices) = self.mentions.next() => [Finished::Mentions(notices)].into(),
                else => return None,
            };
        }
        let mut finished = self.finished.pop_front()?;
        if self.policy.checks_mentions() {
            self.queue_mention_check(&finished);
        }
        if !self.policy.is_person() {
            self.note_posted(&finished);
        }
        if matches!(finished, Finished::Post { .. }) {
            self.started_posts -= 1;
        }
        if let Finished::Command { from, outcome } = &mut finished {
            if let Some(action) = outcome.transfer.take() {
                self.transfers.start(&self.node, from.clone(), action);
            }
            if let Some(nick) = outcome.nick.take() {
                self.nick = Some(nick);
            }
            self.commands -= 1;
            self.command_runs = false;
        }
        Some(finished)
    }

    fn note_posted(&mut self, finished: &Finished) {
        match finished {
            Finished::Post { room, result: Ok(Some(line)), .. } => {
                self.latest_posted.insert(room.clone(), line.key);
            }
            Finished::Command { from: Some(room), outcome } if let Some(key) = &outcome.posted => {
                self.latest_posted.insert(room.clone(), *key);
            }
            // The key of a `/msg` is not known here, and the line before it is not the latest any more.
            Finished::Command { outcome, .. } if let Some(room) = &outcome.written_to => {
                self.latest_posted.remove(room);
            }
            Finished::Transfer(reports) => {
                for report in reports {
                    if let Report::File(report) = report
                        && let FileReport::Shared { room, file } = &**report
                    {
                        self.latest_posted.insert(room.clone(), file.key);
                    }
                }
            }
            _ => {}
        }
    }

    fn queue_mention_check(&mut self, finished: &Finished) {
        match finished {
            Finished::Post { room, result: Ok(Some(line)), .. } => self.mentions.add(room, line.key),
            Finished::Command { from: Some(room), outcome } if let Some(key) = &outcome.posted => {
                self.mentions.add(room, *key)
            }
            _ => {}
        }
    }

    fn start_due(&mut self) {
        if self.is_idle() {
            self.slow_post_runs = false;
        }
        while !self.command_runs && !self.slow_post_runs {
            let is_idle = self.is_idle();
            let is_due = |job: &mut QueuedJob| match job {
                QueuedJob::Post { post, .. } if !post.is_revision() => self.started_posts < WINDOW,
                QueuedJob::Post { .. } | QueuedJob::Command { .. } => is_idle,
            };
            match self.waiting.pop_front_if(is_due) {
                Some(QueuedJob::Post { number, room, post }) => self.start_posts(number, room, post),
                Some(QueuedJob::Command { from, command }) => self.start_queued_command(from, command),
                None => return,
            }
        }
    }

    fn start_queued_command(&mut self, from: Option<RoomName>, command: Command) {
        // While a file is being shared, `/delete` means that file, which has no line yet.
        if matches!(command, Command::Post(Post::Retraction { .. }))
            && let Some(room) = &from
        {
            let was_cancelled = self.transfers.cancel_share(room);
            if was_cancelled {
                let reports = vec![Report::Notice("the share is cancelled; no message was deleted".to_owned())];
                let outcome = Outcome { reports, current: from.clone(), ..Outcome::default() };
                return self.start_command(from, std::future::ready(outcome));
            }
        }
        let mut context = ExecutionContext::new(self.node.clone(), from.clone(), self.policy);
        context.nick.clone_from(&self.nick);
        if matches!(&command, Command::Post(post) if post.is_revision()) {
            context.target = from.as_ref().and_then(|room| self.latest_posted.get(room)).copied();
        }
        context.download_dir.clone_from(&self.transfers.download_dir);
        self.start_command(from, execute::execute(context, command));
    }

    fn start_command(&mut self, from: Option<RoomName>, running: impl Future<Output = Outcome> + Send + 'static) {
        self.command_runs = true;
        self.running
            .push_back(running.map(|outcome| vec![Finished::Command { from, outcome: Box::new(outcome) }]).boxed());
    }

    /// Starts a post, and if it is a short text, those that wait behind it for the same room.
    fn start_posts(&mut self, number: u64, room: RoomName, post: Post) {
        let takes_name = self.policy.is_person_in_chat() && profile::may_lack_name(&self.node, &room);
        self.slow_post_runs = post.is_revision() || takes_name;
        let batch_size = if is_short_text(&post) { BATCH.min(WINDOW - self.started_posts) } else { 1 };
        let mut posts = vec![(number, post)];
        let fits = |job: &mut QueuedJob| match job {
            QueuedJob::Post { room: destination, post, .. } => *destination == room && is_short_text(post),
            QueuedJob::Command { .. } => false,
        };
        while posts.len() < batch_size
            && let Some(QueuedJob::Post { number, post, .. }) = self.waiting.pop_front_if(fits)
        {
            posts.push((number, post));
        }
        self.started_posts += posts.len();
        let node = self.node.clone();
        let opens_rooms = self.opens_rooms;
        let posting = async move {
            let must_open = opens_rooms && node.room(&room).is_none();
            let open = if must_open {
                Box::pin(resolve_and_open(&node, &room)).await
            } else {
                // Only the node knows for certain whether the room is open, so it is left to refuse the post.
                Ok(Room::new(node.clone(), room.clone()))
            };
            let posted = match open {
                Ok(open) if takes_name => Box::pin(post_with_name(&open, &posts)).await,
                Ok(open) => post_all(&open, &posts).await,
                Err(problem) => Err(problem),
            };
            let mut lines = posted.map(Vec::into_iter);
            let finished = posts.into_iter().map(|(number, post)| {
                let result = match &mut lines {
                    // Each text has a line. A post without one, such as a reaction, is never in a batch.
                    Ok(lines) => Ok(lines.next().map(Box::new)),
                    Err(problem) => Err(problem.clone()),
                };
                Finished::Post { number, room: room.clone(), post, result }
            });
            finished.collect()
        };
        // Posts take effect in the order of their first polls, which is the order in which they are pushed. With tokio's
        // cooperative budget used up, a first poll could return before the room has seen the post.
        self.running.push_back(tokio::task::unconstrained(posting).boxed());
    }
}

fn is_short_text(post: &Post) -> bool {
    matches!(post, Post::Text { text } if (1..=MAX_BATCHED_TEXT_BYTES).contains(&text.len()))
}

async fn resolve_and_open(node: &Client, room: &RoomName) -> Result<Room, Problem> {
    let resolved = node.resolve(room).await?;
    node.open_room(&resolved).await
}

async fn post_with_name(room: &Room, posts: &[(u64, Post)]) -> Result<Vec<Line>, Problem> {
    profile::take_login_name(room).await?;
    post_all(room, posts).await
}

/// Posts one post of any kind, or several texts. Returns their lines. The numbers beside the posts are ignored.
async fn post_all(room: &Room, posts: &[(u64, Post)]) -> Result<Vec<Line>, Problem> {
    if let [(_, post)] = posts {
        return Ok(room.post(post.clone()).await?.into_iter().collect());
    }
    let texts =
        posts.iter().filter_map(|(_, post)| if let Post::Text { text } = post { Some(text.clone()) } else { None });
    room.post_texts(texts.collect()).await
}

#[cfg(test)]
mod tests {
    use distchat_node::Node;

    use super::*;
    use crate::model::policy::Asking;
    use crate::rpc::FrontEnd;
    use distchat_samples::room_name;

    #[tokio::test]
    async fn posts_and_commands_keep_their_order() {
        let config = Node::builder().memory(true).offline(true);
        let node = Client::start(config, FrontEnd::Chat).await.unwrap();
        let mut outbox = Outbox::new(node.clone(), Policy { asking: Asking::Never, ..Policy::CHAT });
        let room = room_name("general");
        outbox.command(None, Command::Join(room.clone()));
        let mut lines = Vec::new();
        for number in 0..3 * WINDOW as u64 {
            while outbox.is_full() {
                lines.extend(outbox.next().await);
            }
            outbox.post(number, room.clone(), Post::text(number.to_string()));
            if number == 300 {
                outbox.command(Some(room.clone()), Command::Nick("ann".into()));
            }
        }
        while let Some(finished) = outbox.next().await {
            lines.push(finished);
        }
        let lines = lines.into_iter().filter_map(|finished| match finished {
            Finished::Post { result, .. } => result.unwrap(),
            Finished::Command { .. } | Finished::Transfer(_) | Finished::Mentions(_) => None,
        });
        let stored = node.room(&room).unwrap().lines(distchat_node::Page::Newest(4 * WINDOW)).await.unwrap();
        assert!(lines.map(|line| line.key).eq(stored.iter().map(|line| line.key)));
        assert!(stored.iter().map(|line| line.body.text().parse::<usize>().unwrap()).eq(0..3 * WINDOW));
        assert_eq!(stored.iter().position(|line| line.nick == "ann"), Some(301));
        node.shutdown().await;
    }
}
