//! The commands for what concerns the user: `/inbox`, `/thread`, `/unread` and `/notify`.

use distchat_node::{Key, Line, NotifyLevel, Page, Standing, StateChange, Thread};

use crate::report::{Inbox, Report};
use crate::rpc::{Client, Problem, Room};
use crate::slash::LOOK_BACK;

/// How many messages `/inbox` lists.
pub const LISTED: usize = 100;

pub async fn list(node: &Client, at_most: usize) -> Result<Inbox, Problem> {
    let mut items = Vec::new();
    while items.len() < at_most {
        let page = node.inbox(LISTED, items.len()).await?;
        let is_last = page.len() < LISTED;
        items.extend(page);
        if is_last {
            break;
        }
    }
    let (invitations, mut requests) = (node.invitations().await?, node.contacts().await?);
    requests.retain(|it| it.standing == Standing::Request && invitations.iter().all(|sent| sent.via != it.room));
    Ok(Inbox { items, invitations, requests })
}

/// A script gets a stranger's text only once it has accepted them.
pub(super) async fn report(node: &Client, is_person: bool) -> Result<Report, Problem> {
    let mut inbox = list(node, LISTED).await?;
    if !is_person {
        let contacts = node.contacts().await?;
        inbox.items.retain(|item| !contacts.iter().any(|it| it.room == item.room && it.standing == Standing::Request));
    }
    Ok(Report::Inbox(inbox))
}

pub(super) async fn thread(room: &Room, id: Option<&str>, skips_muted: bool) -> Result<Report, Problem> {
    let key = find(room, id, "thread", |line| line.quote.is_some()).await?;
    let mut thread = thread_back_to(room, key, Key::MIN).await?;
    thread.root.take_if(|line| line.muted && skips_muted);
    thread.replies.retain(|line| !(line.muted && skips_muted));
    Ok(Report::Thread { room: room.name().clone(), thread: thread.into() })
}

/// Returns a thread with at least the replies from a place on.
pub async fn thread_back_to(room: &Room, key: Key, place: Key) -> Result<Thread, Problem> {
    let mut thread = room.thread(key, None, LOOK_BACK).await?;
    while let Some(first) = thread.replies.first().filter(|first| thread.earlier > 0 && first.key > place) {
        let page = room.thread(key, Some(first.key), LOOK_BACK).await?;
        thread.earlier = if page.replies.is_empty() { 0 } else { page.earlier };
        thread.replies.splice(..0, page.replies);
    }
    Ok(thread)
}

pub(super) async fn mark_unread(room: &Room, id: Option<&str>) -> Result<Report, Problem> {
    let from = find(room, id, "message by others", |line| !line.is_by_user()).await?;
    room.client().change_state(StateChange::Unread { room: room.name().clone(), from: Some(from) }).await?;
    Ok(Report::Unread { room: room.name().clone(), from })
}

pub(super) async fn notify(room: &Room, level: Option<NotifyLevel>) -> Result<Report, Problem> {
    let (node, room) = (room.client(), room.name().clone());
    if let Some(level) = level {
        node.change_state(StateChange::Notify { room: room.clone(), level }).await?;
    }
    Ok(Report::Notify { level: node.profile_state().await?.notify_level(&room), room })
}

/// Finds the line whose id begins with these digits, or else the newest recent one that fits.
async fn find(room: &Room, id: Option<&str>, what: &str, fits: fn(&Line) -> bool) -> Result<Key, Problem> {
    let is_it = |line: &&Line| match id {
        Some(id) => line.key.id.to_string().starts_with(id),
        None => fits(line) && !line.future && !line.muted,
    };
    let mut page = room.lines(Page::Newest(LOOK_BACK)).await?;
    loop {
        match (page.iter().rfind(is_it), id.and(page.first())) {
            (Some(line), _) => return Ok(line.key),
            (None, Some(first)) => page = room.lines(Page::Before(first.key, LOOK_BACK)).await?,
            (None, None) => break,
        }
    }
    let what = id.map_or_else(|| format!("recent {what}"), |id| format!("message with the id {id}"));
    Err(Problem::new("nothing-to-answer", format!("{} has no {what}", room.name())))
}
