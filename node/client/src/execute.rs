//! Carrying out commands.

pub mod inbox;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use distchat_node::{GuestId, Key, Line, Multiaddr, Page, Post, PostToken, RoomName, RoomRef, StateChange};

use super::private::invitees::Invitees;
use super::private::{self, Action, report::Private, secret, via};
use super::question::alert;
use super::question::{addressee, switch};
use super::report::{COPIES_STAY, Report};
use super::rpc::{Client, Problem, Room};
use super::slash::{self, Command, DefaultTarget};
use super::team;
use super::text::Wording;
use super::{counts, devices, files, homes, profile, search};

/// What a command starts from.
#[derive(Clone)]
pub struct Context {
    pub node: Client,
    /// The room that lines go to.
    pub current: Option<RoomName>,
    /// Whether people read the result, or a program.
    pub for_people: bool,
    pub wording: Wording,
    /// Whether a person gives the commands, who is asked in case of doubt. A script is only told.
    pub asks: bool,
    /// The name that a script has chosen, for the rooms that it opens later. The node keeps a person's.
    pub nick: Option<String>,
    /// Who posts, if it is not the user.
    pub guest: Option<GuestId>,
    /// Lets the caller repeat a post.
    pub token: Option<PostToken>,
}

/// The result of a command.
#[derive(Debug, Default)]
pub struct Outcome {
    pub reports: Vec<Report>,
    /// The room that lines go to from now on.
    pub current: Option<RoomName>,
    /// The room that the user has entered.
    pub entered: Option<RoomName>,
    /// The room that was left, or could not be opened.
    pub closed: Option<RoomName>,
    /// The name that a script has chosen.
    pub nick: Option<String>,
    /// The line that was posted.
    pub posted: Option<Key>,
    /// The conversation in which a direct message was sent.
    pub written_to: Option<RoomName>,
    /// Why a direct message was not sent.
    pub unsent: Option<Problem>,
    /// What is to be done with a file. The outbox runs it beside what follows.
    pub transfer: Option<files::Action>,
    /// Whether the user wants to leave.
    pub quit: bool,
    /// Why it makes no sense to go on.
    pub failure: Option<String>,
}

fn only_on_screen() -> Problem {
    Problem::new("only-on-screen", "a script gets all messages: filter the output instead")
}

/// Carries out a command. Errors are part of the outcome.
pub async fn execute(context: Context, command: Command) -> Outcome {
    let mut outcome = Outcome { current: context.current.clone(), ..Outcome::default() };
    if let Err(problem) = try_to(&context, command, &mut outcome).await {
        outcome.reports.push(problem.into());
    }
    for report in outcome.reports.iter_mut().filter(|_| context.for_people) {
        counts::count_lines(&context.node, report).await;
        if context.wording == Wording::Plain
            && let Some(recounted) = counts::recount(&context.node, report).await
        {
            *report = recounted;
        }
    }
    outcome
}

async fn try_to(context: &Context, command: Command, outcome: &mut Outcome) -> Result<(), Problem> {
    let reports = &mut outcome.reports;
    match command {
        Command::Join(name) => join(context, name, outcome).await?,
        Command::Leave(named) => {
            let name = named.or_else(|| context.current.clone()).ok_or_else(Problem::no_room)?;
            let is_current = context.current.as_ref() == Some(&name);
            match context.node.leave_room(name.clone()).await {
                // Another program has left it, or it has not been opened yet.
                Err(problem) if problem.code == "room-not-open" && is_current => {}
                left => left?,
            }
            if is_current {
                // Lines must not pass between a private room and a public one unasked.
                let next = context.node.rooms().into_iter().rfind(|room| !room.name.is_alias() && !name.is_alias());
                outcome.current = next.map(|room| room.name);
            }
            // An older node has no hooks.
            for hook in context.node.hooks().await.unwrap_or_default().iter().filter(|it| it.room == name) {
                reports.push(Report::Notice(format!(
                    "the webhook {} posts nothing until you open {name} again",
                    hook.name
                )));
            }
            outcome.closed = Some(name);
        }
        Command::Post(new) => post(context, new, outcome).await?,
        Command::Private(Action::Message { to, text }) => {
            message(context, &to, text, outcome).await.inspect_err(|problem| outcome.unsent = Some(problem.clone()))?;
        }
        Command::Private(action) => in_private(context, action, outcome).await?,
        Command::Team(action) => Box::pin(in_team(context, *action, outcome)).await?,
        Command::Home(action) => reports.push(home(context, action).await?),
        Command::NewRoomHere => new_room_here(context, outcome).await?,
        Command::Device(action) => reports.push(Report::Device(devices::run(&context.node, action).await?)),
        Command::File(action) => outcome.transfer = Some(action),
        Command::Topic => {
            let room = context.room(None)?;
            let topic = room.topic().await?;
            reports.push(Report::Notice(match topic.as_ref().and_then(|topic| topic.current()) {
                Some(topic) => format!("topic of {}: {topic}", room.name()),
                None => format!("{} has no topic; /topic TEXT sets one", room.name()),
            }));
        }
        Command::Search(words) => reports.push(Report::Found(search::run(&context.node, &words).await?)),
        Command::Inbox => reports.push(inbox::report(&context.node, context.is_person()).await?),
        Command::ReadInbox => {
            context.node.mark_inbox_read().await?;
            reports.push(Report::InboxRead);
        }
        Command::Thread(id) => {
            reports.push(inbox::thread(&context.room(None)?, id.as_deref(), context.is_person()).await?)
        }
        Command::Unread(id) => reports.push(inbox::mark_unread(&context.room(None)?, id.as_deref()).await?),
        Command::Notify(level) => reports.push(inbox::notify(&context.room(None)?, level).await?),
        Command::Who => {
            let room = context.room(None)?;
            reports.push(Report::Members { room: room.name().clone(), members: room.members(MEMBERS).await? });
        }
        Command::Mute(_) | Command::Unmute(_) if !context.is_person() => return Err(only_on_screen()),
        Command::Mute(who) => reports.push(profile::mute(&context.room(None)?, who.as_deref(), true).await?),
        Command::Unmute(who) => reports.push(profile::mute(&context.room(None)?, Some(&who), false).await?),
        Command::Rooms => {
            reports.push(Report::Rooms { rooms: context.node.rooms(), current: context.current.clone() });
        }
        Command::Usage => reports.push(Report::Usage(context.node.usage().await?)),
        Command::Peers => reports.push(peers(&context.node).await),
        Command::Counters => reports.push(Report::Counters(context.node.counters().await?)),
        Command::Connect(address) => connect(context, address, reports).await?,
        Command::Addresses => reports.push(Report::Addresses(context.node.remembered().await?)),
        Command::Forget(address) => reports.push(forget(&context.node, address).await?),
        Command::Lines(page) => {
            let room = context.room(None)?;
            let mut lines = room.lines(page.clone()).await?;
            lines.retain(|line| !(line.muted && context.is_person() && context.guest.is_none()));
            reports.push(Report::Lines { room: room.name().clone(), page, lines });
        }
        Command::Fingerprint => {
            let room = context.room(None)?;
            let info = room.fingerprint().await?;
            reports.push(Report::Fingerprint { room: room.name().clone(), info });
            let earlier = private::roll::earlier_messages(room.client(), room.name()).await;
            reports.extend(earlier.map(|it| Report::Notice(format!("this fingerprint does not cover {it}"))));
        }
        Command::Nick(nick) => {
            reports.extend(profile::set_nick(&context.node, context.node.rooms(), &nick, context.is_person()).await?);
            reports.push(Report::Notice(format!("your name is now {nick}")));
            outcome.nick = Some(nick).filter(|_| !context.is_person());
        }
        Command::Typing(on) => reports.push(profile::set_typing(&context.node, on).await?),
        Command::Crash(name) => context.room(name.as_ref())?.crash().await?,
        Command::Restart(name) => context.room(name.as_ref())?.restart().await?,
        Command::Help => reports.push(Report::Help),
        Command::Explain(text) => reports.push(Report::Notice(text)),
        Command::Quit => outcome.quit = true,
    }
    if let Some(room) = outcome.entered.as_ref().or(outcome.written_to.as_ref()).filter(|_| context.is_person()) {
        context.node.change_state(StateChange::Joined(room.clone())).await?;
    }
    Ok(())
}

impl Context {
    /// For a person who is asked in case of doubt.
    pub fn new(node: Client, current: Option<RoomName>) -> Self {
        Self {
            node,
            current,
            for_people: true,
            wording: Wording::Plain,
            asks: true,
            nick: None,
            guest: None,
            token: None,
        }
    }

    /// Whether a person types and reads. Only they join rooms for later runs, and have mutes.
    fn is_person(&self) -> bool {
        self.asks && self.for_people
    }

    /// Gives a person without a name their login name. Call it once it is certain that they write something.
    async fn take_login_name(&self) -> Result<(), Problem> {
        let is_owner = self.is_person() && self.guest.is_none();
        match self.room(None) {
            Ok(room) if is_owner => profile::take_login_name(&room).await,
            _ => Ok(()),
        }
    }

    /// Returns the room `name`, or else the current one.
    fn room(&self, name: Option<&RoomName>) -> Result<Room, Problem> {
        let Some(name) = name.or(self.current.as_ref()) else {
            return Err(Problem::no_room());
        };
        let closed = || Problem::new("room-not-open", format!("the room {name} is not open; /join {name} opens it"));
        Ok(self.node.room(name).ok_or_else(closed)?.with_earlier(self.for_people))
    }
}

async fn post(context: &Context, mut post: Post, outcome: &mut Outcome) -> Result<(), Problem> {
    let (room, is_line, mut notice) = (context.room(None)?, post.is_line(), None);
    if slash::open_target(&mut post).is_some() {
        let line = find_target(&room, &post, None, context.is_person()).await?;
        post.target_mut().into_iter().for_each(|target| *target = line.key);
        notice = confirmation(&post, &line).map(Report::Notice);
    }
    context.take_login_name().await?;
    outcome.posted = match context.guest {
        Some(guest) => Some(room.post_as(guest, post, context.token).await?).filter(|_| is_line),
        None => room.post_once(post, context.token).await?.map(|line| line.key),
    };
    outcome.reports.extend(notice);
    Ok(())
}

async fn in_private(context: &Context, action: Action, outcome: &mut Outcome) -> Result<(), Problem> {
    if let (Action::Remove { .. }, Some(room)) = (&action, &context.current) {
        outcome.reports.extend(private::catch_up(&context.node, room, FIND_PEERS).await?.map(Report::Notice));
    }
    if let (Action::Move(moving), Some(room)) = (&action, &context.current) {
        outcome.reports.extend(moving.catch_up(&context.node, room, FIND_PEERS).await?.map(Report::Notice));
        if context.asks && !moving.confirmed {
            outcome
                .reports
                .push(Report::Question(super::question::moving::ask(&context.node, room, moving).await?.into()));
            return Ok(());
        }
    }
    if action == Action::Accept(None)
        && context.asks
        && !context.current.as_ref().is_some_and(RoomName::is_conversation)
        && let Some(question) = alert::before_accepting(&context.node).await
    {
        outcome.reports.push(Report::Question(question.into()));
        return Ok(());
    }
    // A room that others have moved on from has its own question, and a line gets only one.
    if let (Action::Invite(Some(Invitees::Typed(text))), Some(room), true) = (&action, &context.current, context.asks)
        && room.is_private()
        && let Some(question) = addressee::check_invitees(&context.node, room, text).await
        && alert::of_moves(&context.node).await.iter().all(|alert| alert.room != context.current)
    {
        outcome.reports.push(Report::Question(question.into()));
        return Ok(());
    }
    if introduces_user(&context.node, &action).await {
        context.take_login_name().await?;
    }
    let mut reports = private::run(&context.node, context.current.as_ref(), action).await?;
    reports.extend(via::try_new(&context.node, &reports, TRY_RELAY).await);
    let notices = private::after_joining(&context.node, &reports, "/").await;
    for report in reports {
        let entered = match &report {
            Private::Joined(room) => Some((room, context.nick.as_deref())),
            // The user stays in the conversation, under its new alias.
            Private::Rebound { contact, was, .. } if context.current.as_ref() == Some(was) => {
                Some((&contact.room, None))
            }
            _ => None,
        };
        if let Some((room, nick)) = entered {
            profile::open_as(&context.node, room, nick).await?;
            (outcome.entered, outcome.current) = (Some(room.clone()), Some(room.clone()));
        }
        outcome.reports.push(Report::Private(report));
    }
    outcome.reports.extend(notices.into_iter().map(Report::Notice));
    Ok(())
}

/// Whether an action brings the user before new people, who need a name for them.
async fn introduces_user(node: &Client, action: &Action) -> bool {
    match action {
        Action::Invite(Some(_)) => true,
        Action::Move(moving) => moving.confirmed,
        Action::Accept(Some(text)) if secret::is_meant(text.expose()) => true,
        Action::Accept(_) => node.invitations().await.is_ok_and(|invitations| !invitations.is_empty()),
        _ => false,
    }
}

async fn in_team(context: &Context, mut action: team::Action, outcome: &mut Outcome) -> Result<(), Problem> {
    if let Some(asked) = team::confirm::of(&context.node, &action).await? {
        if !asked.is_given && !context.asks {
            return Err(Problem::new(
                "usage",
                format!("{} Nothing was done: add --yes to {}.", asked.text, asked.label),
            ));
        } else if !asked.is_given {
            let question = super::question::Question::new("team", asked.text)
                .answer(asked.label, Command::Team(asked.action.into()));
            outcome.reports.push(Report::Question(question.into()));
            return Ok(());
        }
        action = asked.action;
    }
    if matches!(action, team::Action::Create { .. } | team::Action::Invite { .. }) {
        context.take_login_name().await?;
    }
    match team::run(&context.node, action.clone()).await? {
        team::Done::Created(room) => {
            profile::open_as(&context.node, &room, context.nick.as_deref()).await?;
            (outcome.entered, outcome.current) = (Some(room.clone()), Some(room.clone()));
            let mut reports = vec![Private::Joined(room)];
            reports.extend(via::try_new(&context.node, &reports, TRY_RELAY).await);
            outcome.reports.extend(reports.into_iter().map(Report::Private));
        }
        team::Done::Reported(reports) => outcome.reports.extend(reports.into_iter().map(|it| Report::Team(it.into()))),
    }
    outcome
        .reports
        .extend(team::sync::spread(&context.node, &action, TRY_RELAY).await?.map(|it| Report::Team(it.into())));
    Ok(())
}

async fn home(context: &Context, mut action: homes::Action) -> Result<Report, Problem> {
    if let (homes::Action::Add { confirmed: false }, Some(room), true) = (&action, &context.current, context.asks) {
        match alert::before_adding_home(&context.node, room).await? {
            Some(question) => return Ok(Report::Question(question.into())),
            None => action = homes::Action::List,
        }
    }
    homes::run(&context.node, context.current.as_ref(), action).await.map(Report::Home)
}

async fn new_room_here(context: &Context, outcome: &mut Outcome) -> Result<(), Problem> {
    let room = context.current.as_ref().ok_or_else(Problem::no_room)?;
    let new = homes::new_room::choose(&context.node, room).await?;
    let notice = format!("{new} is open to this network, without the messages of {room}; others type /join {new}");
    join(context, new, outcome).await?;
    outcome.reports.push(Report::Notice(notice));
    Ok(())
}

async fn message(context: &Context, to: &RoomName, text: String, outcome: &mut Outcome) -> Result<(), Problem> {
    if let Some(question) = addressee::check(&context.node, context.current.as_ref(), to, &text).await {
        if context.asks {
            outcome.reports.push(Report::Question(question.into()));
            return Ok(());
        }
        outcome.reports.push(Report::Notice(format!("{} It is addressed to {to}.", question.text)));
    }
    let mut doubts = Vec::new();
    let room = private::open_conversation(&context.node, to, &mut doubts).await?;
    if context.is_person() {
        profile::take_login_name(&room).await?;
    }
    room.post(Post::text(text)).await?;
    outcome.written_to = Some(room.name().clone());
    outcome.reports.extend(doubts.into_iter().map(Report::Private));
    Ok(())
}

/// Returns the room that a user means.
async fn resolve(context: &Context, typed: RoomName, outcome: &mut Outcome) -> Result<RoomName, Problem> {
    let mut doubts = Vec::new();
    let name = match typed.to_ref() {
        RoomRef::Public(_) | RoomRef::Secret => secret::check_room(&context.node, &typed).await.map(|()| typed)?,
        RoomRef::Private(_) => context.node.resolve(&typed, Vec::new()).await?,
        RoomRef::Direct(_) => private::addressee(&context.node, typed.as_str(), &mut doubts).await?.room,
    };
    outcome.reports.extend(doubts.into_iter().map(Report::Private));
    Ok(name)
}

async fn join(context: &Context, name: RoomName, outcome: &mut Outcome) -> Result<(), Problem> {
    let name = resolve(context, name, outcome).await?;
    // A room that is open already is entered all the same: it may be open only for as long as somebody reads it.
    let open = context.node.room_info(&name);
    // Opening a conversation sends nothing, not even a name.
    let nick = context.nick.as_deref().filter(|_| open.is_none() && !name.is_conversation());
    if let Err(problem) = profile::open_as(&context.node, &name, nick).await {
        outcome.closed = Some(name).filter(|name| context.node.room(name).is_none());
        return Err(problem);
    }
    outcome.reports.extend(open.map(Report::Switched));
    outcome.reports.extend(namesake_notice(&context.node, &name));
    outcome.entered = Some(name.clone());
    outcome.current = Some(name);
    Ok(())
}

/// Says so if a public room is named like a private one.
pub(crate) fn namesake_notice(node: &Client, room: &RoomName) -> Option<Report> {
    let open = node.rooms();
    let alias = switch::namesake(room, open.iter().map(|info| &info.name))?;
    Some(Report::Notice(switch::namesake_warning(room, alias)))
}

/// Returns who is connected, by the names that they have in the rooms.
pub async fn peers(node: &Client) -> Report {
    let (peers, far) = (node.peers(), node.far_peers().await.unwrap_or_default());
    let (mut nicks, mut asked) = (BTreeMap::new(), BTreeSet::new());
    for peer in &peers {
        for name in peer.rooms.iter().take(NAMED) {
            if peer.author.is_none_or(|author| nicks.contains_key(&author)) {
                break;
            }
            if let Some(room) = node.room(name).filter(|_| asked.insert(name)) {
                // A room that cannot answer now leaves people with the digits of their keys.
                let members = room.members(MEMBERS).await.unwrap_or_default();
                let named = members.into_iter().filter(|member| member.nick != member.author.short());
                nicks.extend(named.map(|member| (member.author, member.nick)));
            }
        }
    }
    Report::Peers { peers, nicks, listen: node.listeners(), far }
}

/// How long a removal waits for another member's node. The chat may have just started.
const FIND_PEERS: Duration = Duration::from_secs(3);
/// How long a chat waits for a new relay, while typed lines wait, too. The node warns of a later failure.
const TRY_RELAY: Duration = Duration::from_millis(1500);
/// How many members are listed at most.
const MEMBERS: usize = 1_000;
/// In how many rooms the name of a peer is looked for. There may be thousands, and each has to be loaded for that.
const NAMED: usize = 16;

/// Returns the line that a post is about: the one whose id begins with these digits, or else its [`DefaultTarget`].
pub async fn find_target(room: &Room, post: &Post, id: Option<&str>, is_person: bool) -> Result<Line, Problem> {
    let target = if is_person { DefaultTarget::of(post) } else { DefaultTarget::of_script(post) };
    let DefaultTarget { among, looks_further, fits, missing: (what, code), .. } = target;
    let is_it = |line: &&Line| {
        let is_hidden = is_person && line.muted;
        fits(line) && !is_hidden && id.is_none_or(|id| line.key.id.to_string().starts_with(id))
    };
    let mut page = room.lines(among).await?;
    loop {
        match (page.iter().rfind(is_it), page.first().filter(|_| looks_further)) {
            (Some(line), _) if id.is_none() && post.is_revision() && line.future && is_forked(room).await? => {
                let why =
                    "since this computer's clock was wrong, it is not known which message is your latest: give its id";
                return Err(Problem::new(code, why));
            }
            (Some(Line { earlier: Some(earlier), .. }), _) if post.is_revision() => {
                let why = format!("this message was written in {earlier}: it can only be deleted, and only there");
                return Err(Problem::new(code, why));
            }
            (Some(line), _) if id.is_none() && may_be_of_another_bot(post, line) => {
                let verb = if matches!(post, Post::Edit { .. }) { "edit" } else { "delete" };
                let name = room.name();
                let why = format!(
                    "nothing was changed, since the latest message is a bot's, and another program may have sent it: \
                     `distchat {verb} {name} --id {}` chooses it, and `distchat history {name} --json` has all ids",
                    line.key.id.short()
                );
                return Err(Problem::new(code, why));
            }
            (Some(line), _) => return Ok(line.clone()),
            (None, Some(first)) => page = room.lines(Page::Before(first.key, slash::LOOK_BACK)).await?,
            (None, None) => break,
        }
    }
    let which = id.map(|id| format!(" and has the id {id}")).unwrap_or_default();
    Err(Problem::new(code, format!("{} has no {what}{which}", room.name())))
}

/// Whether a script would change a bot's line that need not be its own. Webhooks and other scripts write with the same key.
/// An edit that names the same bot leaves no doubt.
fn may_be_of_another_bot(post: &Post, line: &Line) -> bool {
    match (post, &line.bot) {
        (Post::Edit { text, .. }, Some(bot)) => !text.starts_with(&bot.prefix()),
        (Post::Retraction { .. }, Some(_)) => true,
        _ => false,
    }
}

async fn is_forked(room: &Room) -> Result<bool, Problem> {
    Ok(room.members(1).await?.iter().any(|member| member.own && member.forked))
}

/// Says what a post has done to its target.
pub fn confirmation(post: &Post, target: &Line) -> Option<String> {
    let (id, done) = (target.key.id.short(), DefaultTarget::of(post).done?);
    Some(if post.is_revision() {
        format!("message {id} is {done}; it was \"{}\"; {COPIES_STAY}", excerpt(target, 200))
    } else {
        let who = super::text::with_bot(target, format!("<{}>", target.nick));
        format!("message {id} is {done}: {who} {}", excerpt(target, 40))
    })
}

/// Returns the start of a line's text, in one row and without an invitation's secret.
fn excerpt(line: &Line, most: usize) -> String {
    let text = secret::hide(&line.display_text()).replace('\n', " ");
    text.chars().take(most).chain(text.chars().nth(most).map(|_| '…')).collect()
}

/// Stops dialling an address, and forgets it.
pub async fn forget(node: &Client, address: Multiaddr) -> Result<Report, Problem> {
    let notice = format!("{address} is forgotten; a connection that exists stays until it ends");
    node.forget(address).await?;
    Ok(Report::Notice(notice))
}

async fn connect(context: &Context, address: Multiaddr, reports: &mut Vec<Report>) -> Result<(), Problem> {
    let text = address.to_string();
    context.node.connect(address, true).await?;
    reports.push(Report::Notice(format!("connecting to {text}; failed attempts are repeated")));
    Ok(())
}
