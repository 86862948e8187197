//! Alerts: what stays on the screen until the user decides about it. These are held peers, moves of a private room, proposed
//! relays, a device that asks for the key, clones, retired keys, former colleagues, twins, and being offline.
//!
//! A *held* peer waits for the user's approval to join a public room. A *clone* is a copy of the profile that was not linked.

use std::collections::BTreeMap;

use distchat_node::{AuthorId, Contact, Device, DeviceKind, HeldPeer, Homes, LinkState, Move, RelayProposal, RoomName};

use super::{Answer, Question, new_key, old_key, private_room, wrong_reader};
use crate::base::hints::Hints;
use crate::base::room_kind::RoomKind;
use crate::features::devices::DeviceAction;
use crate::features::devices::report::asking;
use crate::features::homes::HomeAction;
use crate::features::homes::report::{networks, who};
use crate::features::private::PrivateAction;
use crate::features::private::report::{after_move, has_plain_name, moved_on, moved_on_briefly, nick, person, retired};
use crate::features::private::via::Via;
use crate::features::private::{self, via};
use crate::features::team::TeamAction;
use crate::features::team::titles;
use crate::features::{homes, nearby};
use crate::model::command::Command;
use crate::rpc::{Client, OrLog, Problem};

/// How many held peers or moves a question names.
const MAX_NAMED: usize = 3;
/// The titles of the questions that appear by themselves.
pub const HOME: &str = "trusted network";
pub const HELD: &str = "somebody new";
pub const LINK: &str = "new device";
pub const RELAY: &str = "relay";
const MOVED: &str = "new room";
/// The answer about held peers that shares no history with them.
const NEW_ROOM: &str = "chat with them in a new room";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alert {
    pub title: &'static str,
    /// `None` if it is about the whole profile.
    pub room: Option<RoomName>,
    /// The matter in one line. Not yet escaped.
    pub summary: String,
    /// The whole matter. Not yet escaped.
    pub text: String,
    /// The commands to name where only the summary is shown.
    pub hint: &'static str,
    pub answers: Vec<Answer>,
    /// Whether the question opens by itself. Otherwise only the summary is shown, until the user opens it.
    pub is_new: bool,
    /// If others have moved on from the room, the latest of their moves. One that stops posts comes first.
    pub moved: Option<Move>,
}

impl Alert {
    /// Returns an alert that leaves nothing to decide.
    pub fn notice(title: &'static str, room: &RoomName, summary: String, text: String) -> Self {
        Self {
            title,
            room: Some(room.clone()),
            summary,
            text,
            hint: "",
            answers: Vec::new(),
            is_new: false,
            moved: None,
        }
    }

    pub fn question(&self) -> Question {
        Question { room: self.room.clone(), answers: self.answers.clone(), ..Question::new(self.title, &*self.text) }
    }

    pub(super) fn is_move_from(&self, room: &RoomName) -> bool {
        self.moved.as_ref().is_some_and(|moved| moved.room == *room)
    }

    /// Whether the user is asked before they post in this room: others have moved on from it, it has a wrong reader, or its
    /// other author has replaced their key.
    pub fn precedes_posts_in(&self, room: &RoomName) -> bool {
        let rebinds = |answer: &Answer| matches!(answer.command, Command::Private(PrivateAction::Rebind { .. }));
        let offers_key = self.answers.iter().any(rebinds);
        let is_left_behind = self.moved.as_ref().is_some_and(|moved| moved.stops_posts || room.team().is_some());
        self.room.as_ref() == Some(room) && (is_left_behind || offers_key || self.title == wrong_reader::TITLE)
    }

    /// Returns that question, if the room's readers get something by this command.
    pub(crate) fn before(&self, command: &Command) -> Option<Question> {
        if !command.is_for_readers() {
            return None;
        }
        let Some(moved) = &self.moved else {
            // A removal is the remedy for a wrong reader.
            return (!command.makes_successor()).then(|| self.question());
        };
        let is_refused_by_node = moved.stops_posts && !command.makes_successor();
        if is_refused_by_node {
            return Some(self.question());
        }
        Some(self.question().answer("stay in this room and go ahead anyway", command.clone()))
    }

    /// Returns what is said in place of that question.
    pub(crate) fn move_warning(&self, hints: Hints) -> Option<String> {
        let moved = self.moved.as_ref()?;
        Some(format!("{}; {}", moved_on(moved), after_move(moved, hints)))
    }
}

/// Returns all alerts for a user who is in the room `current`.
pub async fn all(node: &Client, current: Option<&RoomName>) -> Vec<Alert> {
    let kept_out_alert = match current {
        Some(room) => nearby::kept_out(node, room).await.map(|text| kept_out(room, text)),
        None => None,
    };
    let mut held = BTreeMap::<RoomName, Vec<HeldPeer>>::new();
    for peer in node.held_peers().await.or_log() {
        held.entry(peer.room.clone()).or_default().push(peer);
    }
    let mut alerts = of_moves(node).await;
    alerts.extend(held.iter().map(|(room, peers)| of_held(room, peers)));
    alerts.extend(kept_out_alert);
    if let Some(room) = current {
        alerts.extend(of_readers(node, room, &alerts).await);
    }
    if let Some(room) = current
        && let Some(twins) = titles::twins_of(node, room).await
    {
        let summary = format!("another room was also created as {}", twins.label);
        let alert = Alert::notice("same name", room, summary, format!("{twins}."));
        alerts.push(Alert { hint: "/team, /team rename", ..alert });
    }
    if let Some(room) = current {
        let of_private_room = Box::pin(private_room::alerts(node, room, &alerts)).await;
        alerts.extend(of_private_room);
        alerts.extend(of_gaps(node, room).await);
    }
    alerts.extend(via::open_proposals(node).await.iter().map(proposed_relay));
    if node.is_offline() {
        alerts.push(offline());
    }
    if let Ok(Some(LinkState::Asking { name, host })) = node.link_state().await {
        alerts.push(link(&name, &host));
    }
    let devices = node.devices().await.or_log();
    alerts.extend(devices.iter().find(|device| device.kind == DeviceKind::Clone && device.online).map(of_clone));
    alerts.extend(private::retired(node).await.iter().map(|(contact, offered)| retirement(contact, offered)));
    alerts.extend(old_key::alerts(node, current).await);
    alerts
}

/// Returns the alert about somebody who should not read a room, unless one of the `others` has the remedy: following a move.
async fn of_readers(node: &Client, room: &RoomName, others: &[Alert]) -> Option<Alert> {
    if others.iter().any(|alert| alert.precedes_posts_in(room)) {
        return None;
    }
    if let Some(team) = room.team() {
        let key = private::retired_reader(node, room).await?;
        return Some(read_by_retired(team, room, key));
    }
    // A contact's retired key has an alert of its own.
    let retired = private::retired(node).await;
    if retired.iter().any(|(contact, _)| contact.room == *room) {
        return None;
    }
    wrong_reader::alert(node, room).await
}

async fn of_gaps(node: &Client, room: &RoomName) -> Option<Alert> {
    let gaps = via::gaps::of(node, room).await.ok()?;
    let notice = via::gaps::notice(&gaps)?;
    let alert = Alert::notice("missing days", room, via::gaps::summary(&gaps), format!("Some {notice}."));
    Some(Alert { hint: via::gaps::REMEDY, ..alert })
}

/// Returns the alert that others have moved on from this room, if any have.
pub async fn of_move_from(node: &Client, room: &RoomName) -> Option<Alert> {
    if !RoomKind::of(room).has_invitation() {
        return None;
    }
    of_moves(node).await.into_iter().find(|alert| alert.is_move_from(room))
}

/// Returns the alert that [precedes posts](Alert::precedes_posts_in) in this room, if it has one.
pub async fn before_posts_in(node: &Client, room: &RoomName) -> Option<Alert> {
    let mut alerts = Vec::from_iter(of_move_from(node, room).await);
    if room.is_conversation() {
        let retired = private::retired(node).await;
        alerts.extend(retired.iter().map(|(contact, offered)| retirement(contact, offered)));
    }
    alerts.extend(wrong_reader::alert(node, room).await);
    alerts.into_iter().find(|alert| alert.precedes_posts_in(room))
}

async fn of_moves(node: &Client) -> Vec<Alert> {
    let mut moves = BTreeMap::<RoomName, Vec<Move>>::new();
    for moved in node.moves().await.unwrap_or_default() {
        moves.entry(moved.room.clone()).or_default().push(moved);
    }
    moves.into_iter().map(|(room, moves)| moved(room, &moves)).collect()
}

/// Returns the question for a person who has typed `/accept` without a name, if that would switch to a rival successor.
pub(crate) async fn before_accepting(node: &Client, current: Option<&RoomName>) -> Option<Question> {
    let invitations = node.invitations().await.ok()?;
    // In a room that was moved, `/accept` means its successor, whatever waits in other rooms.
    if let Some(current) = current
        && invitations.iter().any(|invitation| invitation.replaces.as_ref() == Some(current))
    {
        return before_following(node, current).await;
    }
    let moves = node.moves().await.ok()?;
    let rival = moves.iter().find(|moved| is_invited_rival(moved))?;
    before_following(node, &rival.room).await
}

/// Returns the question for a person who wants to follow into this room's successor, if that may be a rival.
pub(crate) async fn before_following(node: &Client, room: &RoomName) -> Option<Question> {
    let mut moves = node.moves().await.ok()?;
    moves.retain(|moved| moved.room == *room);
    let has_rival = moves.iter().any(is_invited_rival);
    has_rival.then(|| moved(room.clone(), &moves).question())
}

fn is_invited_rival(moved: &Move) -> bool {
    moved.is_rival && moved.invitation.is_some()
}

/// Returns the question for a person who has typed `/here`, or `None` if there is nobody to admit and no network to add.
pub(crate) async fn before_adding_home(node: &Client, room: &RoomName) -> Result<Option<Question>, Problem> {
    let Homes { homes, here, .. } = node.homes(room.clone()).await?;
    let held = homes::held_in(node, room).await?;
    if !held.is_empty() {
        return Ok(Some(of_held(room, &held).question()));
    }
    let is_home = here.iter().all(|network| homes.iter().any(|home| home.matches(network)));
    if is_home {
        return Ok(None);
    }
    let text = format!("This network is {}.\n{}", networks(&here), merge_warning(room));
    Ok(Some(Question { answers: vec![trust_network(room)], ..Question::new("trust this network?", text) }))
}

/// Whether one of these is on a network of this computer, and not beyond its router.
fn is_any_here(peers: &[HeldPeer]) -> bool {
    peers.iter().any(|peer| peer.network.is_some())
}

fn trust_network(room: &RoomName) -> Answer {
    let label = format!("trust everybody on this network in {room}");
    Answer::to_alert(label, Command::Home(HomeAction::Add { yes: true })).typed_as("/here yes")
}

fn merge_warning(room: &RoomName) -> String {
    format!(
        "Whoever you let in gets all messages and files of your {room}, and so does everybody in their room. Their \
         messages reach all your members. This cannot be undone."
    )
}

/// This is also the question of `/here`. It opens by itself only if it has a first answer that shares nothing.
fn of_held(room: &RoomName, peers: &[HeldPeer]) -> Alert {
    let mut names: Vec<String> = peers.iter().take(MAX_NAMED).map(who).collect();
    if peers.len() > MAX_NAMED {
        names.push(format!("{} more", peers.len() - MAX_NAMED));
    }
    let text = format!(
        "Somebody new is in a room called {room}, too. They cannot see yours, which is from another network.\n\
         Waiting for your approval: {}.\n{}",
        names.join(", "),
        merge_warning(room)
    );

    let mut answers = Vec::new();
    if is_any_here(peers) {
        answers.push(Answer::to_alert(NEW_ROOM, Command::NewRoomHere));
    }
    for peer in peers.iter().take(MAX_NAMED) {
        let author = peer.person.author;
        let label = format!("let in {} only, for good", person(&peer.person));
        let admit = Command::Home(HomeAction::Admit(author.to_string()));
        answers.push(Answer::to_alert(label, admit).typed_as(format!("/admit {}", author.short())));
    }
    if is_any_here(peers) {
        answers.push(trust_network(room));
    }
    let count = if peers.len() == 1 { "1 person is".to_owned() } else { format!("{} people are", peers.len()) };
    let summary = format!("{count} waiting for your approval to join {room}");
    let is_new = is_any_here(peers) && peers.iter().any(|peer| peer.is_new);
    Alert { title: HELD, room: Some(room.clone()), summary, text, hint: "/here", answers, is_new, moved: None }
}

/// Returns the alert that others have moved on from a room.
pub fn moved(room: RoomName, moves: &[Move]) -> Alert {
    let named = || moves.iter().take(MAX_NAMED);
    let mut lines: Vec<String> = named().map(|moved| format!("{}.", moved_on(moved))).collect();
    if moves.iter().filter(|moved| !moved.is_rival).count() > 1 {
        lines
            .push("These are separate rooms. The first is the oldest: if all choose it, you stay together.".to_owned());
    }
    let follow = |moved: &Move| {
        if let Some(fresh) = &moved.fresh_room {
            let label = format!("go to the new room of {}", person(&moved.by));
            return Some(Answer::to_alert(label, Command::Join(fresh.clone())));
        }
        let invitation = moved.invitation?;
        let accept = PrivateAction::Accept(Some(invitation.id.to_string().into()));
        Some(Answer::to_alert(format!("join the new room of {}", person(&moved.by)), accept.into()))
    };
    let mut answers: Vec<_> = named().filter_map(follow).collect();
    // Of two rival successors, everybody should choose the one that was made earlier.
    let is_worth_joining = |moved: &Move| moved.invitation.is_some() && (!moved.is_rival || moved.is_earlier);
    let mut hint = if moves.iter().any(is_worth_joining) { "/accept or /dismiss" } else { "/dismiss" };
    if room.team().is_some() {
        hint = "/leave or /dismiss";
        answers.push(Answer::to_alert("leave this room", Command::Leave(None)).typed_as("/leave"));
    }
    let stay = format!("stay in this {room}, and do not ask again");
    answers.push(Answer::to_alert(stay, PrivateAction::Dismiss.into()).typed_as("/dismiss"));
    let summary = named().map(moved_on_briefly).collect::<Vec<_>>().join("; ");
    let moved = moves.iter().max_by_key(|moved| moved.stops_posts).cloned();
    Alert { title: MOVED, room: Some(room), summary, text: lines.join("\n"), hint, answers, is_new: false, moved }
}

fn proposed_relay(proposal: &RelayProposal) -> Alert {
    let RelayProposal { room, key, .. } = proposal;
    let follow = match proposal.relay {
        None => "stop using it, too",
        Some(_) if proposal.is_new_token => "use the new address",
        Some(_) => "use this relay",
    };
    let answer = |label: &str, yes: bool| {
        let choice = Via::Answer { yes, id: Some(key.id.to_string()) };
        Answer::to_alert(label, PrivateAction::Via(Some(room.clone()), choice).into())
    };
    let answers = vec![answer(follow, true).typed_as("/via yes"), answer("change nothing", false).typed_as("/via no")];
    let summary = via::report::proposed(proposal);
    let text = format!("{summary}.\n{}.", via::report::consequence(proposal));
    Alert {
        title: RELAY,
        room: Some(room.clone()),
        summary,
        text,
        hint: "/via yes or no",
        answers,
        is_new: true,
        moved: None,
    }
}

fn offline() -> Alert {
    Alert {
        title: "offline",
        room: None,
        summary: "you are offline".to_owned(),
        text: "A window of this profile has typed /offline. Nothing is sent or received until that ends.".to_owned(),
        hint: "/online ends that",
        answers: vec![Answer::to_alert("go online", Command::Offline(false)).typed_as("/online")],
        is_new: false,
        moved: None,
    }
}

fn link(name: &str, host: &str) -> Alert {
    let answers = vec![
        Answer::to_alert("refuse", Command::Device(DeviceAction::Answer(false))).typed_as("/link no"),
        Answer::to_alert("link this device", Command::Device(DeviceAction::Answer(true))).typed_as("/link yes"),
    ];
    let summary = format!("{name} asks to be linked");
    let text = asking(name, host);
    Alert { title: LINK, room: None, summary, text, hint: "/link yes or no", answers, is_new: true, moved: None }
}

fn of_clone(clone: &Device) -> Alert {
    let accept = clone.id.map(|id| Command::Device(DeviceAction::Accept(id.to_string())));
    let answer = accept.map(|accept| Answer::to_alert("it is mine: share everything with it", accept));
    Alert {
        title: "a copy of your profile",
        room: None,
        summary: format!("{} can write as you, but is not a linked device", clone.name),
        text: format!("{}.\nWhat to do: {}.", clone.clone_warning(), clone.clone_remedy()),
        hint: "/devices",
        answers: answer.into_iter().collect(),
        is_new: false,
        moved: None,
    }
}

fn retirement(contact: &Contact, offered: &[AuthorId]) -> Alert {
    let name = nick(contact);
    let rebind = |key: &AuthorId| {
        let label = new_key::answer_label(name, *key);
        Answer::to_alert(label, PrivateAction::Rebind { name: name.to_owned(), key: key.to_string() }.into())
    };
    let rivals = if offered.len() > 1 { ", and several keys claim to be the new one" } else { "" };
    Alert {
        title: new_key::TITLE,
        room: Some(contact.room.clone()),
        summary: format!("this person has replaced their key{rivals}"),
        text: format!("{}.", retired(contact, offered)),
        hint: "/contacts",
        answers: if has_plain_name(contact) { offered.iter().map(rebind).collect() } else { Vec::new() },
        is_new: false,
        moved: None,
    }
}

fn read_by_retired(team: &str, room: &RoomName, key: AuthorId) -> Alert {
    let summary = format!("the replaced key {} can still read {room}", key.short());
    let remove = TeamAction::Remove { team: team.to_owned(), who: vec![key.to_string()], fetch: false, yes: false };
    let removal = Answer::to_alert("remove it", remove.into());
    Alert {
        title: "replaced key",
        room: Some(room.clone()),
        text: format!("{summary}. Whoever has that key gets all that is written here."),
        summary,
        hint: "/remove it",
        answers: vec![removal],
        is_new: false,
        moved: None,
    }
}

fn kept_out(room: &RoomName, text: String) -> Alert {
    let room = Some(room.clone());
    let summary = "others here have not let you into their room".to_owned();
    Alert {
        title: "waiting for approval",
        room,
        summary,
        text,
        hint: "ask them",
        answers: Vec::new(),
        is_new: false,
        moved: None,
    }
}
