//! Carries out requests on a node, whether they come over the socket or from the program that runs the node.

use std::sync::Arc;

use distchat_node::{ExportPage, Message, Node, Room, RoomError, RoomName, SeenRoom, Verification};
use tokio::sync::Mutex;

use super::files::{self, Uploads};
use super::problem::Problem;
use super::verified::{Judged, Step};
use super::visits::{Visitor, Visits};
use super::wire::{Answer, EXPORT_PAGE, MAX_FOUND, PAGE, Request, Seen, Which};

/// One program's access to the node, with what it keeps from one request to the next.
#[derive(Debug)]
pub(super) struct ClientSession {
    pub(super) node: Node,
    visits: Arc<Visits>,
    visitor: Visitor,
    verification: Mutex<Option<Verification>>,
    uploads: Uploads,
}

impl ClientSession {
    /// `visits` is shared by all programs that use the node.
    pub(super) fn new(node: Node, visits: Arc<Visits>) -> Self {
        Self { node, visitor: visits.visitor(), visits, verification: Mutex::new(None), uploads: Uploads::default() }
    }

    /// Ends the program's visits, because it has gone.
    pub(super) async fn close(&self) {
        self.visits.end(self.visitor, &self.node).await;
    }
}

/// Search words that make the node panic, for tests.
#[cfg(test)]
pub(super) const CRASHES: &str = "crashes whoever looks";

/// Carries out a request. Requests whose order matters take effect in the order in which these futures are first
/// polled.
pub(super) async fn perform(session: &ClientSession, request: Request) -> Result<Answer, Problem> {
    let node = &session.node;
    let opened = |name: &RoomName| node.room(name).ok_or_else(|| Problem::from(RoomError::Left(name.clone())));
    // Whoever does more in a room than read needs it to stay open.
    let kept = |name: &RoomName| {
        session.visits.keep(name);
        opened(name)
    };
    Ok(match request {
        // The connection does this itself.
        Request::Watch { .. } => Answer::Done,
        Request::Open { room, visit } => {
            // The node opens private rooms by itself, and a visitor must not close these.
            let is_kept = room.is_alias() && node.room(&room).is_some() && !session.visits.knows(&room);
            session.visits.open(&room, (visit && !is_kept).then_some(session.visitor));
            let opened = match visit {
                false => Box::pin(node.join(&room)).await.map_err(Problem::from),
                true => node.open_room(&room).await.map_err(Problem::from),
            };
            if opened.is_err() && node.room(&room).is_none() {
                session.visits.forget(&room);
            }
            opened.map(|_| Answer::Done)?
        }
        Request::Leave { room } => {
            session.visits.forget(&room);
            node.leave_room(&room).await.map(|()| Answer::Done)?
        }
        Request::Post { room, post } => kept(&room)?.post(&post).await?.line.map_or(Answer::Done, Answer::Message),
        Request::Private(request) => Box::pin(super::private::perform(node, request)).await?,
        Request::Home(request) => Box::pin(super::homes::perform(node, request)).await?,
        Request::File(request) => Box::pin(files::perform(node, &session.uploads, request)).await?,
        Request::Guest { guest } => Answer::Author(node.guest_author(guest)),
        Request::PostAs { guest, room, post } => {
            Answer::Key(Box::pin(node.post_as(guest, &kept(&room)?, &post)).await?)
        }
        Request::Statistics { room } => Answer::Statistics(opened(&room)?.statistics()),
        Request::Revisions { room, of } => Answer::Revisions(opened(&room)?.revisions(&of).await?),
        Request::Messages { room, which, count } => Answer::Messages(page(&opened(&room)?, which, count).await?),
        Request::Reactions { room, to } => Answer::Reactions(opened(&room)?.reactions(&to).await?),
        Request::Topic { room } => Answer::Topic(opened(&room)?.topic().await?),
        Request::Members { room, at_most } => Answer::Members(opened(&room)?.members(at_most).await?),
        Request::Fingerprint { room } => Answer::Fingerprint(opened(&room)?.fingerprint().await?),
        Request::Delivered { room } => Answer::Delivered(opened(&room)?.delivered().await?),
        Request::Receipts { room, of } => Answer::Receipts(opened(&room)?.receipts(&of).await?),
        Request::OnDisks { room, key, others } => Answer::Receipt(opened(&room)?.on_disks(key, others).await?),
        Request::Crash { room } => opened(&room)?.crash().await.map(|()| Answer::Done)?,
        Request::Restart { room } => opened(&room)?.restart().await.map(|()| Answer::Done)?,
        Request::Search { words, limit, private } => {
            #[cfg(test)]
            assert_ne!(words, CRASHES);
            let mut found = node.search(&words, limit.min(MAX_FOUND)).await?;
            found.hits.retain(|hit| private || !hit.room.is_alias());
            Answer::Found(found)
        }
        Request::Find { query, limit } => Answer::Found(node.find(&query, limit.min(MAX_FOUND)).await?),
        Request::LineCounts { room } => Answer::LineCounts(node.line_counts(room.as_ref()).await?),
        Request::ForgetRoom { room } => {
            session.visits.forget(&room);
            let unknown = Problem::new("no-such-room", format!("this profile has no room {room}"));
            node.forget_room(&room).await?.then_some(Answer::Done).ok_or(unknown)?
        }
        Request::Counters => Answer::Counters(node.counters()),
        Request::StoredRooms { private } => {
            let rooms = node.stored_rooms().await?.into_iter();
            Answer::StoredRooms(rooms.filter(|room| private || !room.name.is_alias()).collect())
        }
        Request::SeenRooms { at_most, private } => {
            let seen = |SeenRoom { topic, name, peers }| Seen {
                topic: topic.short(),
                name: name.filter(|name| private || !name.is_alias()),
                peers: peers.len(),
            };
            Answer::SeenRooms(node.seen_rooms(at_most).await?.into_iter().map(seen).collect())
        }
        Request::Export { room, before } => {
            let ExportPage { messages, next } = opened(&room)?.export(before, EXPORT_PAGE).await?;
            Answer::Exported { messages, next }
        }
        Request::Import { room, messages } => Answer::Imported(kept(&room)?.import(messages).await?),
        Request::VerifyStep { private } => {
            let mut verification = session.verification.lock().await;
            let mut running = match verification.take() {
                Some(running) => running,
                None => node.verify().await?,
            };
            let mut step = running.step().await?.map(Step::from);
            while let Some(Step::Progress { room, .. } | Step::Room(Judged { room, .. })) = &step
                && !private
                && room.is_alias()
            {
                step = running.step().await?.map(Step::from);
            }
            // After the last step the verification is dropped, and the next request starts a new one.
            *verification = step.is_some().then_some(running);
            Answer::Verified(step)
        }
        Request::Connect { address, remember: false } => node.connect(address).await.map(|()| Answer::Done)?,
        Request::Connect { address, remember: true } => node.remember(address).await.map(|()| Answer::Done)?,
        Request::Addresses => Answer::Addresses(node.remembered()),
        Request::Forget { address } => {
            let unknown = Problem::new("unknown-address", format!("{address} is neither remembered nor being dialled"));
            node.forget(address).await?.then_some(Answer::Done).ok_or(unknown)?
        }
    })
}

async fn page(room: &Room, which: Which, count: usize) -> Result<Vec<Message>, RoomError> {
    let count = count.min(PAGE);
    match which {
        Which::Newest => room.messages(count).await,
        Which::Before(key) => room.messages_before(key, count).await,
        Which::After(key) => room.messages_after(key, count).await,
    }
}
