//! What a page can ask for. Guests can make only the calls that [`perform`] handles itself, and only for their room.

use distchat_node::{AuthorId, FileError, Key, Message, Post, RoomName, Standing};
use serde::Deserialize;
use serde_json::{Value, json};

use super::access::{User, forbidden};
use super::guests::MAX_UPLOAD;
use super::lines::{self, HexKey};
use super::saved::Secret;
use super::{Web, alerts, network};
use crate::client::clock::Clock;
use crate::client::execute::{self, Context};
use crate::client::private::{report::moved_on, secret};
use crate::client::question::{Answer, Question, switch, typed};
use crate::client::report::{OutputLine, Report};
use crate::client::rpc::{Problem, Room};
use crate::client::slash::{self, Command, Typed};
use crate::client::text::TextView;
use crate::client::{emoji, search};
use crate::process::escape::visible;

/// How many lines are loaded at once, and how many unread ones are counted.
const PAGE: usize = 100;
const MEMBERS: usize = 500;
/// How many lines are searched for a post that may have been stored already.
const LOOK_BACK: usize = 5_000;

#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(super) enum Call {
    /// The newest lines, or those before or after a key.
    Lines {
        room: RoomName,
        before: Option<HexKey>,
        after: Option<HexKey>,
    },
    /// These lines as they are now.
    Refresh {
        room: RoomName,
        keys: Vec<HexKey>,
    },
    /// Topic and members.
    About {
        room: RoomName,
    },
    /// `again` is given if the page does not know whether its first attempt was stored: the newest key that it knew then.
    /// If the result is a question, the page repeats the call with the label of the user's `answer`.
    Post {
        room: RoomName,
        draft: Draft,
        again: Option<HexKey>,
        answer: Option<String>,
    },
    Fetch {
        room: RoomName,
        key: HexKey,
    },
    Cancel {
        room: RoomName,
        key: HexKey,
    },
    Receipts {
        room: RoomName,
        keys: Vec<HexKey>,
    },
    /// The lines of others after a key, up to a page.
    Unread {
        room: RoomName,
        after: Option<HexKey>,
    },
    Search {
        words: String,
    },
    /// A slash command.
    Command {
        room: Option<RoomName>,
        line: String,
        answer: Option<String>,
    },
    /// Requests and invitations.
    Inbox,
    Alerts {
        room: Option<RoomName>,
    },
    /// The user is asked about the peers that are held back from a room.
    KeepHeld {
        room: RoomName,
    },
    Network {
        room: RoomName,
    },
    Guests,
    RemoveGuest {
        author: AuthorId,
    },
    RenewCode,
}

#[derive(Debug, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(super) enum Draft {
    Text { text: String, to: Option<HexKey> },
    Action { text: String },
    React { text: String, to: HexKey },
    Edit { text: String, to: HexKey },
    Delete { to: HexKey },
}

impl Draft {
    fn post(self) -> Post {
        match self {
            Self::Text { text, to: None } => Post::text(emoji::expand(&text)),
            Self::Text { text, to: Some(to) } => Post::Reply { to: to.0, text: emoji::expand(&text) },
            Self::Action { text } => Post::Action { text: emoji::expand(&text) },
            Self::React { text, to } => Post::Reaction { to: to.0, emoji: emoji::expand(&text) },
            Self::Edit { text, to } => Post::Edit { to: to.0, text: emoji::expand(&text) },
            Self::Delete { to } => Post::Retraction { to: to.0 },
        }
    }
}

pub(super) async fn perform(web: &Web, user: &User, call: Call) -> Result<Value, Problem> {
    user.guest().map_or(Ok(()), |guest| guest.admit_call())?;
    match call {
        Call::Lines { room, before, after } => page(web, &user.room(web, &room)?, before, after).await,
        Call::Refresh { room, keys } => {
            let (room, mut current) = (user.room(web, &room)?, Vec::new());
            for key in keys.iter().take(PAGE) {
                current.extend(lines::one(&room, key.0).await?);
            }
            Ok(lines::render(&room, &current).await?.into())
        }
        Call::About { room } => about(web, &user.room(web, &room)?).await,
        Call::Post { room, draft, again, answer } => {
            let (room, draft) = (user.room(web, &room)?, draft.post());
            let (line, mut command) = (slash::line(&draft), Command::Post(draft));
            let mut gives_back = false;
            if let Some(mut question) = check(web, &line, Some(&command), Some(room.name())).await {
                question.answers.retain(|answer| user.guest().is_none() || answer.command == command);
                let Some(chosen) = chosen(&question, answer.as_deref()) else { return Ok(asking(&question)) };
                (command, gives_back) = (chosen.command, chosen.keeps_line);
            }
            match command {
                Command::Post(draft) => Ok(json!(Box::pin(post(web, user, &room, draft, again)).await?.map(HexKey))),
                command => {
                    let mut output = Box::pin(run(web, Some(room.name().clone()), command, None)).await?;
                    output.as_object_mut().map(|output| output.insert("gives_back".to_owned(), gives_back.into()));
                    Ok(output)
                }
            }
        }
        Call::Fetch { room, key } => {
            let room = user.room(web, &room)?;
            let size = room.files_among(vec![key.0]).await?.pop().ok_or(FileError::Unknown)?.file.size;
            if user.guest().is_some() && size > MAX_UPLOAD {
                return Err(Problem::new("file-too-large", "the host must fetch a file of this size first"));
            }
            room.fetch_file(key.0).await.map(|()| Value::Null)
        }
        call if user.guest().is_none() => Box::pin(perform_for_owner(web, call)).await,
        _ => Err(forbidden()),
    }
}

async fn perform_for_owner(web: &Web, call: Call) -> Result<Value, Problem> {
    let guests =
        || web.guests.as_ref().ok_or_else(|| Problem::new("usage", "start with --guests ROOM to admit guests"));
    match call {
        Call::Cancel { room, key } => web.room(&room).cancel_fetch(key.0).await.map(|()| Value::Null),
        Call::Receipts { room, keys } => {
            let keys: Vec<Key> = keys.iter().take(PAGE).map(|key| key.0).collect();
            let carried = if room.is_conversation() { web.node.carried(room.clone()).await? } else { Vec::new() };
            let receipts = web.room(&room).receipts(keys.clone()).await?.into_iter().zip(&keys);
            let known = receipts
                .filter_map(|(receipt, key)| Some((receipt.filter(|it| !it.said_before || !it.on.is_empty())?, key)));
            Ok(known.map(|(it, key)| json!({"key": HexKey(*key), "on": it.on.len(), "of": it.of, "carried": carried.contains(key)})).collect())
        }
        Call::Unread { room, after } => {
            let lines = web.room(&room).messages_after(after.map_or(Key::MIN, |after| after.0), PAGE).await?;
            Ok(lines.iter().filter(|line| !line.own && !line.future).map(lines::bare).collect())
        }
        Call::Search { words } => {
            let found = search::run(&web.node, &words).await?;
            let hits: Value =
                found.hits.iter().map(|hit| json!({"room": hit.room, "line": lines::bare(&hit.message)})).collect();
            Ok(json!({"hits": hits, "indexing": found.indexing.is_some()}))
        }
        Call::Command { room, line, answer } => command(web, room, line, answer.as_deref()).await,
        Call::Inbox => inbox(web).await,
        Call::Alerts { room } => Ok(alerts::list(&web.node, room.as_ref()).await),
        Call::KeepHeld { room } => web.node.keep_held(room).await.map(|()| Value::Null),
        Call::Network { room } => network::view(web, &room).await,
        Call::Guests => Ok(guests()?.describe(&web.saved).await),
        Call::RemoveGuest { author } => guests()?.remove(&web.saved, author).await.map(|()| Value::Null),
        Call::RenewCode => web.saved.change(|saved| saved.code = Secret::new()).await.map(|()| Value::Null),
        Call::Lines { .. } | Call::Refresh { .. } | Call::About { .. } | Call::Post { .. } | Call::Fetch { .. } => {
            Err(forbidden())
        }
    }
}

async fn page(web: &Web, room: &Room, before: Option<HexKey>, after: Option<HexKey>) -> Result<Value, Problem> {
    let horizon = web.node.room_info(room.name()).map(|info| Key::last_of(info.horizon));
    let mut lines = match (after, before.map(|before| before.0).or(horizon)) {
        (Some(after), _) => room.messages_after(after.0, PAGE).await?,
        (None, Some(before)) => room.messages_before(before, PAGE).await?,
        (None, None) => room.messages(PAGE).await?,
    };
    lines.retain(|line| !line.future);
    Ok(json!({"more": lines.len() == PAGE, "lines": lines::render(room, &lines).await?}))
}

async fn about(web: &Web, room: &Room) -> Result<Value, Problem> {
    let guests = web.guests.iter().flat_map(|guests| guests.all());
    let online: Vec<AuthorId> = guests.filter(|guest| guest.is_online()).map(|guest| guest.saved.author).collect();
    let members = room.members(MEMBERS).await?.into_iter().map(|member| {
        let (nick, online) = (visible(&member.nick), member.online || online.contains(&member.author));
        json!({"author": member.author, "nick": nick, "ambiguous": member.nick_shared, "online": online})
    });
    let members: Value = members.collect();
    Ok(json!({"topic": room.topic().await?.map(|topic| lines::plain(&topic.text)), "members": members}))
}

/// Posts, unless the first attempt was stored after all. Returns the key if it is a line.
async fn post(web: &Web, user: &User, room: &Room, post: Post, again: Option<HexKey>) -> Result<Option<Key>, Problem> {
    // The first attempt may still be on its way to the disk.
    let _turn = user.guest().map_or(&web.posting, |guest| &guest.posting).lock().await;
    if let (Some(since), Post::Text { text } | Post::Reply { text, .. } | Post::Action { text }) = (again, &post) {
        let is_it = |line: &Message| line.author == user.author(web) && line.text == *text;
        if let Some(stored) = room.messages_after(since.0, LOOK_BACK).await?.into_iter().find(is_it) {
            return Ok(Some(stored.key));
        }
    }
    match user.guest() {
        Some(guest) => guest.admit_post().map(|()| room.post_as(guest.saved.id, post, None))?.await.map(Some),
        None => Ok(room.post(post).await?.map(|line| line.key)),
    }
}

/// Runs a command as the other chats do, and returns its output as text.
async fn command(web: &Web, current: Option<RoomName>, line: String, answer: Option<&str>) -> Result<Value, Problem> {
    let read = match slash::read_typed(line.clone()) {
        Typed::Wrong(problem) => Err(Problem { message: secret::hide(&problem.message), ..problem }),
        Typed::Command(command)
            if !matches!(command, Command::File(_) | Command::Quit | Command::Mute(_) | Command::Unmute(_)) =>
        {
            Ok(command)
        }
        _ => return Err(Problem::new("usage", "the page has no such command")),
    };
    let command = match check(web, &line, read.as_ref().ok(), current.as_ref()).await {
        Some(question) => match chosen(&question, answer) {
            Some(chosen) => chosen.command,
            None => return Ok(asking(&question)),
        },
        None => read?,
    };
    run(web, current, command, answer).await
}

/// Returns the question about a line, if it needs one.
async fn check(web: &Web, line: &str, command: Option<&Command>, room: Option<&RoomName>) -> Option<Question> {
    let open = || web.node.rooms().into_iter().map(|info| info.name).collect::<Vec<_>>();
    let namesake = command.filter(|command| matches!(command, Command::Join(_)));
    match typed::check(line, command, room).or_else(|| switch::check_join(line, namesake?, &open())) {
        None => alerts::check(&web.node, line, command?, room?).await,
        question => question,
    }
}

/// Returns the answer with this label.
fn chosen(question: &Question, label: Option<&str>) -> Option<Answer> {
    question.answers.iter().find(|answer| Some(&*visible(&answer.label)) == label).cloned()
}

fn asking(question: &Question) -> Value {
    let text: Vec<_> = question.text.lines().map(visible).collect();
    let answers: Vec<_> = question.answers.iter().map(|answer| visible(&answer.label)).collect();
    let question = json!({"title": question.title, "text": text, "answers": answers});
    json!({"entered": null, "data": [], "notices": [], "question": question})
}

async fn run(web: &Web, current: Option<RoomName>, command: Command, answer: Option<&str>) -> Result<Value, Problem> {
    let context = Context { node: web.node.clone(), current: current.clone(), for_people: true, asks: true };
    let outcome = execute::execute(context, command).await;
    let (mut view, mut data, mut notices) = (TextView::new(Clock::local()), Vec::new(), Vec::new());
    for report in outcome.reports {
        match report {
            Report::Error { code, message } => return Err(Problem { code, message }),
            Report::Question(question) => {
                let Some(Answer { command, .. }) = chosen(&question, answer) else { return Ok(asking(&question)) };
                return Box::pin(run(web, current, command, None)).await;
            }
            Report::Switched(_) => {}
            report => view.render(&report).into_iter().for_each(|line| match line {
                OutputLine::Data(text) => data.push(text),
                OutputLine::Notice(text) => notices.push(text.trim_start_matches("* ").to_owned()),
            }),
        }
    }
    Ok(json!({"entered": outcome.entered, "data": data, "notices": notices}))
}

async fn inbox(web: &Web) -> Result<Value, Problem> {
    let contacts = web.node.contacts().await?.into_iter().filter(|contact| contact.standing == Standing::Request);
    let requests = contacts.map(|contact| json!({"room": contact.room, "author": contact.author, "label": null}));
    let moves = web.node.moves().await.unwrap_or_default();
    let moved = |key| moves.iter().find(|moved| moved.invitation == Some(key)).map(moved_on);
    let invitations = web.node.invitations().await?.into_iter();
    let invitations =
        invitations.map(|it| json!({"room": it.via, "author": it.from.author, "label": visible(&it.label), "moved": moved(it.key).map(|text| visible(&text).into_owned())}));
    Ok(invitations.chain(requests).collect())
}
