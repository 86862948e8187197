//! What the owner should know or decide: the node's alerts, requests and invitations.

use distchat_client::base::clock;
use distchat_client::base::notice::Notice;
use distchat_client::features::private::report::{destination, moved_on, nick};
use distchat_client::features::private::{self, via};
use distchat_client::model::question::alert;
use distchat_client::model::report;
use distchat_client::rpc::{Client, Problem, operations};
use distchat_node::{AuthorId, Key, Page, RoomName};
use serde::Serialize;

use super::Web;
use super::access::User;
use super::calls::Caller;
use super::lines::escaped;
use super::submit::Button;

/// How many lines that are dated in the future are counted.
const MAX_FUTURE_LINES: usize = 200;

#[derive(Clone, PartialEq, Serialize)]
pub(super) struct Alert {
    room: Option<RoomName>,
    title: &'static str,
    summary_parts: Notice,
    text_parts: Vec<Notice>,
    choices: Vec<Choice>,
    /// Whether its dialog opens by itself.
    is_new: bool,
}

#[derive(Clone, PartialEq, Serialize)]
struct Choice {
    label: String,
    label_parts: Notice,
    button: Button,
}

impl Alert {
    /// Returns an alert about the whole profile, with nothing to decide.
    fn new(title: &'static str, summary: &str, text: &str) -> Self {
        Self {
            room: None,
            title,
            summary_parts: Notice::read(&escaped(summary)),
            text_parts: text.lines().map(|line| Notice::read(&escaped(line))).collect(),
            choices: Vec::new(),
            is_new: false,
        }
    }
}

impl From<alert::Alert> for Alert {
    fn from(alert: alert::Alert) -> Self {
        let mut choices = Vec::new();
        for answer in alert.answers {
            let label = escaped(&answer.full_label());
            let label_parts = Notice::read(&escaped(&answer.label));
            let Some(button) = Button::for_answer(answer.command) else {
                tracing::error!(alert.title, "the page has no button for an answer to this alert");
                continue;
            };
            choices.push(Choice { label, label_parts, button });
        }
        let told = Self::new(alert.title, &alert.summary, &alert.text);
        Self { room: alert.room, choices, is_new: alert.is_new, ..told }
    }
}

/// What waits for an answer: a contact request, or an invitation that came as a direct message. Only an invitation has an `id`.
#[derive(Serialize)]
pub(super) struct Waiting {
    room: RoomName,
    author: AuthorId,
    /// The private room of an invitation.
    label: Option<String>,
    /// Who has moved on, if that room is a successor.
    moved_parts: Option<Notice>,
    /// Selects an invitation to accept or decline.
    id: Option<String>,
    /// The name under which a request comes, if another contact has it.
    namesake: Option<String>,
    /// The relay that an invitation names.
    relay: Option<String>,
    /// Whether it is to a team.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    team: bool,
    /// Why a team's private room or group message was not accepted without a question.
    #[serde(skip_serializing_if = "Option::is_none")]
    obstacle: Option<String>,
}

operations! {
    impl Caller, without stubs;

    /// Returns all alerts. A page that has called `show` need not ask: it gets them as pushes.
    #[operation("alerts", Read, page = Owner)]
    fn alerts(&self, room: Option<RoomName>) -> Vec<Alert> {
        let shared = alert::all(&self.web.node, room.as_ref()).await;
        let own = of_page(&self.web, &self.user, room.as_ref()).await;
        Ok(shared.into_iter().map(Alert::from).chain(own).collect())
    }

    /// Returns the invitations and contact requests. `inbox-items` has the inbox's lines.
    #[operation("inbox", Read, page = Owner)]
    fn inbox(&self) -> Vec<Waiting> {
        waiting(&self.web.node).await
    }
}

pub(super) async fn waiting(node: &Client) -> Result<Vec<Waiting>, Problem> {
    let mut waiting = Vec::new();
    let moves = node.moves().await?;
    for invitation in node.invitations().await? {
        let moved = moves.iter().find(|moved| moved.invitation == Some(invitation.key));
        let moved = moved.map(|moved| escaped(&moved_on(moved)));
        waiting.push(Waiting {
            room: invitation.via.clone(),
            author: invitation.from.author,
            label: Some(escaped(destination(&invitation))),
            moved_parts: moved.as_deref().map(Notice::read),
            id: Some(invitation.key.id.to_string()),
            namesake: None,
            relay: invitation.relay.as_deref().map(escaped),
            team: invitation.is_team,
            obstacle: invitation.obstacle.as_deref().map(escaped),
        });
    }
    for contact in private::waiting_requests(node).await? {
        let namesake = if contact.namesakes.is_empty() { None } else { Some(nick(&contact).to_owned()) };
        waiting.push(Waiting {
            room: contact.room,
            author: contact.author,
            label: None,
            moved_parts: None,
            id: None,
            namesake,
            relay: None,
            team: false,
            obstacle: None,
        });
    }
    Ok(waiting)
}

/// Returns the alerts that only the page has.
pub(super) async fn of_page(web: &Web, user: &User, room: Option<&RoomName>) -> Vec<Alert> {
    let mut alerts = Vec::new();
    if let Some(room) = room {
        alerts.extend(relay_trouble(&web.node, room).await.map(Alert::from));
        alerts.extend(future(&web.node, room).await.map(Alert::from));
    }
    // A phone cannot start the program again.
    if matches!(user, User::Owner) {
        alerts.extend(outdated(web).await);
    }
    alerts
}

async fn outdated(web: &Web) -> Option<Alert> {
    let service = web.service.clone()?;
    let how_to_stop = if service.is_background() { "Choose Quit in Settings" } else { "Press Ctrl-C in its terminal" };
    if !service.is_outdated().await {
        return None;
    }
    let summary = format!(
        "DistributedChat was updated or moved, but the old version still runs. {how_to_stop}, and open it again."
    );
    Some(Alert::new(
        "update",
        &summary,
        "Closing this page does not end the old version. Your messages and settings stay.",
    ))
}

/// This and [`future`] are alerts only on the page. The terminal chat shows them in its status lines.
async fn relay_trouble(node: &Client, room: &RoomName) -> Option<alert::Alert> {
    let relay = node.relays().await.ok()?.into_iter().find(|relay| relay.room == *room)?;
    let summary = match &relay.problem {
        Some(_) if via::mailbox::is_connected(&relay) => "has a problem with its relay",
        Some(_) => "cannot reach its relay, so people on other networks may not get your messages yet",
        None if relay.clock_offset_ms.is_some() => "has a relay whose clock differs from this computer's",
        None => return None,
    };
    Some(alert::Alert::notice(alert::RELAY, room, format!("{room} {summary}"), via::report::state(&relay)))
}

/// Returns an alert if the room has lines that are dated in the future.
async fn future(node: &Client, room: &RoomName) -> Option<alert::Alert> {
    let horizon = Key::last_of(node.room_info(room)?.horizon);
    let lines = node.room(room)?.lines(Page::After(horizon, MAX_FUTURE_LINES)).await.ok()?;
    let future_lines = lines.iter().filter(|line| line.future && !line.muted);
    let further_lines = 0;
    let summary = report::future(future_lines, further_lines, clock::now_millis())?;
    let why = "The sender's clock or this computer's is wrong, or was. Check the date and time on both. \
               Each message appears when this computer's clock reaches its time.";
    Some(alert::Alert::notice("clocks", room, summary, why.to_owned()))
}
