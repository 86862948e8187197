//! The commands for what concerns the user: `/inbox`, `/thread`, `/unread` and `/notify`.

use distchat_node::{Code, Key, Line, NotifyLevel, Page, Standing, StateChange, Thread};

use super::reading::mention_gaps;
use super::run::Run;
use crate::execute::target::LOOK_BACK;
use crate::features::private::waiting_requests;
use crate::model::report::{InboxReport, Report};
use crate::rpc::{Client, Problem, Room};

/// How many messages `/inbox` lists.
pub const LISTED: usize = 100;

/// Reads the inbox in whole pages of [`LISTED`] items, until it has `wanted` items or there are no more.
pub async fn list(node: &Client, wanted: usize) -> Result<InboxReport, Problem> {
    let mut items = Vec::new();
    while items.len() < wanted {
        let page = node.inbox(LISTED, items.len()).await?;
        let is_last = page.len() < LISTED;
        items.extend(page);
        if is_last {
            break;
        }
    }
    let invitations = node.invitations().await?;
    let mut requests = waiting_requests(node).await?;
    requests.retain(|contact| {
        let is_listed_as_invitation = invitations.iter().any(|invitation| invitation.via == contact.room);
        !is_listed_as_invitation
    });
    Ok(InboxReport { items, invitations, requests })
}

pub(super) async fn show(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    let mut inbox = list(&node, LISTED).await?;
    // A script gets a stranger's text only once it has accepted them.
    if !run.policy().is_person_in_chat() {
        let mut requests = node.contacts().await?;
        requests.retain(|contact| contact.standing == Standing::Request);
        inbox.items.retain(|item| requests.iter().all(|request| request.room != item.room));
    }
    run.tell(Report::Inbox(inbox)).await;
    Box::pin(mention_gaps(run, &[])).await?;
    Ok(())
}

pub(super) async fn mark_read(run: &mut Run) -> Result<(), Problem> {
    run.node().mark_inbox_read().await?;
    run.tell(Report::InboxRead).await;
    Ok(())
}

pub(super) async fn thread(run: &mut Run, id: Option<String>) -> Result<(), Problem> {
    let room = run.room()?;
    let key = find(&room, id.as_deref(), "thread", |line| line.quote.is_some()).await?;
    let mut thread = whole_thread(&room, key).await?;
    if run.policy().is_person_in_chat() {
        thread.root = thread.root.filter(|line| !line.muted);
        thread.replies.retain(|line| !line.muted);
    }
    run.tell(Report::Thread { room: room.name().clone(), thread: thread.into() }).await;
    Ok(())
}

/// Returns the thread of the line `key`, with all its replies.
async fn whole_thread(room: &Room, key: Key) -> Result<Thread, Problem> {
    let mut thread = room.thread(key, None, LOOK_BACK).await?;
    while thread.earlier > 0
        && let Some(first) = thread.replies.first()
    {
        let page = room.thread(key, Some(first.key), LOOK_BACK).await?;
        // An empty page ends the loop, even if the node counts further replies.
        thread.earlier = if page.replies.is_empty() { 0 } else { page.earlier };
        thread.replies.splice(..0, page.replies);
    }
    Ok(thread)
}

pub(super) async fn mark_unread(run: &mut Run, id: Option<String>) -> Result<(), Problem> {
    let room = run.room()?;
    let from = find(&room, id.as_deref(), "message by others", |line| !line.is_by_user()).await?;
    run.node().change_state(StateChange::Unread { room: room.name().clone(), from: Some(from) }).await?;
    run.tell(Report::Unread { room: room.name().clone(), from }).await;
    Ok(())
}

pub(super) async fn notify(run: &mut Run, level: Option<NotifyLevel>) -> Result<(), Problem> {
    let node = run.node();
    let room = run.room()?.name().clone();
    if let Some(level) = level {
        node.change_state(StateChange::Notify { room: room.clone(), level }).await?;
    }
    let level = node.profile_state().await?.notify_level(&room);
    run.tell(Report::Notify { room, level }).await;
    Ok(())
}

/// Finds the line whose id begins with `id`. Without an id, finds the newest recent line that fits, which the error
/// calls `what`.
async fn find(room: &Room, id: Option<&str>, what: &str, fits: fn(&Line) -> bool) -> Result<Key, Problem> {
    let is_meant = |line: &&Line| match id {
        Some(id) => line.key.id.to_string().starts_with(id),
        None => fits(line) && !line.future && !line.muted,
    };
    let mut page = room.lines(Page::Newest(LOOK_BACK)).await?;
    loop {
        if let Some(line) = page.iter().rfind(is_meant) {
            return Ok(line.key);
        }
        match page.first() {
            // Older pages are searched only for an id.
            Some(first) if id.is_some() => page = room.lines(Page::Before(first.key, LOOK_BACK)).await?,
            _ => break,
        }
    }
    let what = match id {
        Some(id) => format!("message with the id {id}"),
        None => format!("recent {what}"),
    };
    Err(Problem::new(Code::NothingToAnswer, format!("{} has no {what}", room.name())))
}
