//! Writing in a room.

use std::time::Duration;

use distchat_node::{Key, Line, Post, RoomName};

use super::run::Run;
use super::{people, readers, rooms, unlisted};
use crate::base::clock;
use crate::base::destination::Destination;
use crate::base::names::attributed;
use crate::base::room_kind::RoomKind;
use crate::execute::profile;
use crate::execute::target::{self, DefaultTarget};
use crate::features::private::via::mailbox;
use crate::features::private::{PrivateAction, people as recipients, secret};
use crate::features::team::groups::Addressees;
use crate::features::team::{hiding, mentions};
use crate::features::{catch_up, devices};
use crate::model::command::{Command, KEY_CHOSEN_LATER};
use crate::model::question::{Consent, Question, addressee, new_key};
use crate::model::report::{Report, copies_warning};
use crate::rpc::{Client, Problem, Room};

/// How many characters are quoted to identify a message.
const EXCERPT_CHARS: usize = 40;
/// How long a computer whose clock was never set waits for a peer, who tells it the time.
const CLOCK_WAIT: Duration = Duration::from_secs(3);

/// Returns the conversation that a message is for. Its name must be safe to write to, or be a key.
async fn conversation_with_recipient(run: &mut Run, typed: &RoomName) -> Result<RoomName, Problem> {
    let node = run.node();
    if !typed.is_notes() {
        let recipient = recipients::recipient(&node, typed.as_str()).await?;
        let key = recipients::gives_key(typed.as_str()).then_some(recipient.author);
        node.address_key(key).await?;
    }
    rooms::conversation(run, typed).await
}

pub(super) async fn write_to(run: &mut Run, mut name: RoomName) -> Result<(), Problem> {
    let node = run.node();
    mailbox::look_for(&node, &name).await;
    Box::pin(readers::catch_up(run, &name)).await?;
    if name.is_conversation() {
        if let Some(question) = new_key::before(&node, run.policy(), &name, Command::WriteTo(name.clone())).await {
            return run.ask(question).await;
        }
        name = conversation_with_recipient(run, &name).await?;
    }
    run.outcome.is_new_room = !rooms::is_stored(&node, &name).await?;
    let nick = people::nick_for_nameless(run).await?;
    profile::open_as(&node, &name, nick.as_deref()).await?;
    if !clock::is_set()
        && let Err(why) = catch_up::wait(&node, &name, CLOCK_WAIT).await
    {
        run.notice(format!("this computer's clock is not set, and {why}")).await;
    }
    run.outcome.current = Some(name);
    Ok(())
}

pub(super) async fn post(run: &mut Run, post: Post) -> Result<(), Problem> {
    let room = run.room()?;
    // Unlike the other posts, hiding needs an admin, and has no default target.
    if let Post::Hide { to, hidden } = post {
        let selected = if to == KEY_CHOSEN_LATER { None } else { Some(to) };
        let notice = hiding::selected(&room, selected, hidden, run.context.token, run.policy().hints).await?;
        run.notice(notice).await;
        return Ok(());
    }
    let id = run.context.target.map(|key| key.id.to_string());
    post_in(run, &room, post, id.as_deref()).await
}

pub(super) async fn change_line(run: &mut Run, post: Post, id: Option<String>) -> Result<(), Problem> {
    let node = run.node();
    let room = rooms::visit_stored(run).await?;
    if matches!(post, Post::Edit { .. }) {
        Box::pin(readers::catch_up(run, room.name())).await?;
    }
    // The user's latest message may be from another device.
    if id.is_none() && devices::has_others(&node).await {
        run.policy().waiting.fetch_mail(&node).await;
    }
    post_in(run, &room, post, id.as_deref()).await?;
    run.policy().waiting.linger(&node).await;
    Ok(())
}

/// Whether the user has moved on from this room to a successor.
pub(super) async fn is_earlier_room(node: &Client, room: &RoomName) -> bool {
    if !RoomKind::of(room).has_invitation() {
        return false;
    }
    let successions = node.successions().await.unwrap_or_default();
    successions.iter().any(|succession| succession.earlier == *room)
}

async fn post_in(run: &mut Run, room: &Room, mut post: Post, id: Option<&str>) -> Result<(), Problem> {
    let mut confirmation_text = None;
    let needs_target = target::unchosen_target(&mut post).is_some();
    if needs_target {
        let line = target::find(room, &post, id, run.policy()).await?;
        if id.is_none() && post.is_revision() && target::may_be_person(run.policy()) {
            return run.ask(question_of_latest(post, &line)).await;
        }
        if let Some(target) = post.target_mut() {
            *target = line.key;
        }
        confirmation_text = confirmation(&post, &line);
        if let Post::Reaction { emoji, .. } = &post
            && !emoji.is_empty()
        {
            post = line.toggle_reaction(room.own_author(), emoji);
        }
    }
    people::name_before_writing(run).await?;
    let is_revision = post.is_revision();
    run.outcome.posted = store(run, room, post).await?;
    run.notices(confirmation_text).await;
    let name = room.name();
    if is_revision && is_earlier_room(room.client(), name).await {
        run.notice(format!("whoever has not moved on from {name} may still see the old text")).await;
    }
    Ok(())
}

/// Asks whether an edit or a deletion is meant for this line.
fn question_of_latest(post: Post, latest: &Line) -> Question {
    let verb = if matches!(post, Post::Edit { .. }) { "change" } else { "delete" };
    let prompt = format!("{verb} your message \"{}\"?", excerpt(latest));
    let unchanged = format!("nothing was changed; a script needs --id, here --id {}", latest.key.id.short());
    let consent = Consent::RequiredInTime { fallback: "nothing is changed" };
    let question = Question::yes_or_no(prompt, consent).unchanged(unchanged).without_yes_flag();
    question.answer(verb, Command::ChangeLine { post, id: Some(latest.key.id.to_string()) })
}

/// Stores a post as the guest or as the user. Returns its key, if it is a line.
async fn store(run: &mut Run, room: &Room, post: Post) -> Result<Option<Key>, Problem> {
    let token = run.context.token;
    if let Some(guest) = run.context.guest {
        let is_line = post.is_line();
        let key = room.post_as(guest, post, token).await?;
        return Ok(is_line.then_some(key));
    }
    let Some(message) = room.post_once(post, token).await? else { return Ok(None) };
    let key = message.key;
    // Otherwise the line comes as an event, and its mentions are checked in the background.
    if !run.policy().shows_events {
        run.tell(Report::Posted { room: room.name().clone(), line: Box::new(message) }).await;
        if run.policy().checks_mentions() {
            let notices = mentions::check(run.node(), room.name().clone(), key, key).await;
            run.notices(notices).await;
        }
    }
    Ok(Some(key))
}

pub(super) async fn message(run: &mut Run, to: RoomName, is_marked: bool, text: String) -> Result<(), Problem> {
    let result = Box::pin(address_message(run, &to, is_marked, text)).await;
    run.outcome.unsent = result.clone().err();
    result
}

async fn address_message(run: &mut Run, to: &RoomName, is_marked: bool, text: String) -> Result<(), Problem> {
    let node = run.node();
    let addressees = Addressees::read(&node, to, is_marked, &text, run.policy().is_person()).await;
    if let Addressees::Group(group) | Addressees::PerhapsGroup(group) = &addressees {
        addressee::check_last_name(&node, run.context.current.as_ref(), group).await?;
    }
    match addressees {
        Addressees::One => try_message(run, to, text).await,
        Addressees::Group(group) if group.text.is_empty() => Box::pin(unlisted::open_group(run, group.names)).await,
        Addressees::Group(group) => Box::pin(unlisted::message_group(run, group.names, group.text)).await,
        Addressees::PerhapsGroup(group) => {
            let mark = if is_marked { "@" } else { "" };
            let first = format!("{mark}{}", to.label());
            let question = addressee::about_group(&node, &first, &text, &group).await?;
            run.ask(question).await
        }
    }
}

async fn try_message(run: &mut Run, to: &RoomName, text: String) -> Result<(), Problem> {
    let node = run.node();
    if let Some(question) = addressee::check(&node, run.context.current.as_ref(), to, &text).await {
        return run.ask(question).await;
    }
    let message = PrivateAction::Message { to: to.clone(), is_marked: false, text: text.clone() };
    if let Some(question) = new_key::before(&node, run.policy(), to, message.into()).await {
        return run.ask(question.holding(format!("/msg {} {text}", to.label()))).await;
    }
    let posted = post_message(run, to, text).await;
    // A chat goes on, and a key holds for one message.
    node.address_key(None).await?;
    posted
}

async fn post_message(run: &mut Run, to: &RoomName, text: String) -> Result<(), Problem> {
    let name = conversation_with_recipient(run, to).await?;
    let room = run.node().open_room(&name).await?;
    if run.policy().is_person_in_chat() {
        profile::take_login_name(&room).await?;
    }
    room.post(Post::text(text)).await?;
    run.outcome.written_to = Some(room.name().clone());
    Ok(())
}

/// Says what a post has done to its target. Replies and reactions need no confirmation.
fn confirmation(post: &Post, target: &Line) -> Option<String> {
    let done = DefaultTarget::of(post).past_participle?;
    let id = target.key.id.short();
    if post.is_revision() {
        let is_edit = matches!(post, Post::Edit { .. });
        let is_caption = is_edit && target.body.file().is_some();
        let stays_hidden = is_edit && target.hidden_by.is_some();
        let visibility = if stays_hidden { ", but stays hidden until an admin shows it again" } else { "" };
        // The old text is not quoted, because this may end up in a log.
        return Some(format!("message {id} is {done}{visibility}; {}", copies_warning(target.key, is_caption)));
    }
    let who = format!("<{}>", target.nick);
    let said = attributed(target, who, &excerpt(target), Destination::Screen);
    Some(format!("message {id} is {done}: {said}"))
}

/// Returns the start of a line's text, in one row and without an invitation's secret.
fn excerpt(line: &Line) -> String {
    let text = secret::hide(&line.display_text()).replace('\n', " ");
    let mut start: String = text.chars().take(EXCERPT_CHARS).collect();
    if start.len() < text.len() {
        start.push('…');
    }
    start
}
