//! What the user enters or presses on the page. It is checked and carried out as in the other front ends.

mod buttons;
mod output;

use distchat_client::base::emoji;
use distchat_client::base::hints::Hints;
use distchat_client::base::notice::Notice;
use distchat_client::execute::review::{Entry, Facts, Verdict, as_meant, review};
use distchat_client::execute::{self, ExecutionContext, slash, target};
use distchat_client::features::files::FileAction;
use distchat_client::features::nearby;
use distchat_client::features::private::secret;
use distchat_client::features::team::TeamAction;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::model::command::Command;
use distchat_client::model::policy::Policy;
use distchat_client::model::question::alert;
use distchat_client::model::question::{Answer, Question};
use distchat_client::model::report::Report;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{AuthorId, Code, Page, Post, PostToken, RoomName};
use serde::{Deserialize, Serialize};

pub(super) use self::buttons::Button;
use self::output::Form;
pub(super) use self::output::Output;
use super::Web;
use super::access::forbidden;
use super::calls::Caller;
use super::lines::{HexKey, Hit, LOAD_SIZE, escaped};

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Input {
    /// A text or a slash command, as it was typed.
    Line(String),
    /// A post about a line that the user has pointed at.
    Post(Post),
}

/// What the user has answered. The server keeps no question: the page repeats its call with the reply, the command
/// raises its question again, and the reply picks an answer by its label.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Reply {
    label: String,
    /// The keys of the people whom the question said would be invited.
    invitees: Vec<String>,
}

impl Reply {
    /// Returns the chosen answer, unless it would now invite somebody whom the user has not seen listed.
    fn answer_to(&self, question: &Question) -> Option<Answer> {
        let has_newcomer = question.invitees().iter().any(|key| !self.invitees.contains(key));
        if has_newcomer {
            return None;
        }
        question.answers.iter().find(|answer| escaped(&answer.full_label()) == self.label).cloned()
    }
}

operations! {
    impl Caller, without stubs;

    /// Carries out an input. The node stores only one post for each `token`, and `again` says that an earlier attempt may have
    /// arrived. `partner` is whom the user has meant by a conversation's alias. `target` is the line that the page has
    /// shown as that of a typed command, such as `/reply`.
    #[operation("submit", Once, page = Guests)]
    fn submit(
        &self,
        room: Option<RoomName>,
        input: Input,
        token: Option<PostToken>,
        #[serde(default)] again: bool,
        answer: Option<Reply>,
        partner: Option<AuthorId>,
        target: Option<HexKey>,
    ) -> Output {
        let (line, parsed) = match input {
            Input::Line(line) => {
                let line = self.as_meant(&line, room.as_ref()).await;
                (line.clone(), parse_command(emoji::expand(&line)))
            }
            Input::Post(post) => (slash::line(&post), Ok(Command::Post(slash::with_emoji(post)))),
        };
        self.check_rights(&parsed)?;
        if let Some(room) = &room
            && self.user.guest().is_none()
        {
            check_partner(&self.web, room, partner).await?;
        }
        // Whether the typed text returns to the input, because the chosen answer does something else first.
        let mut gives_back = false;
        let command = match self.question_about(&line, &parsed, room.as_ref()).await {
            None => parsed,
            Some(question) => {
                let chosen = answer.as_ref().and_then(|reply| reply.answer_to(&question));
                let Some(chosen) = chosen else { return Ok(Output::asking(&question, &self.teams().await)) };
                gives_back = chosen.keeps_line;
                Ok(chosen.command)
            }
        };

        // Only a post can be repeated safely. One that leaves its target open might choose another line the second time.
        let is_complete_post = matches!(&command, Ok(Command::Post(post)) if !lacks_target(post));
        let is_safe_to_repeat = is_complete_post && token.is_some();
        if again && !is_safe_to_repeat {
            let why = "the connection was lost before this was confirmed: check whether it was done";
            return Err(Problem::new(Code::Unconfirmed, why));
        }
        let target = target.map(|HexKey(key)| key);
        let mut context = ExecutionContext { token, target, ..self.context(room) };
        // Whoever types a command is told the commands to type next.
        let is_typed_command = line.starts_with('/') && !matches!(&command, Ok(Command::Post(_)));
        if is_typed_command {
            context.policy.hints = Hints::Slash;
        }
        let output = self.run(context, command?, answer).await?;
        Ok(Output { gives_back, ..output.with_advice_as_notice() })
    }

    #[operation("press", Once, page = Guests)]
    fn press(&self, room: Option<RoomName>, button: Button, answer: Option<Reply>) -> Output {
        let typed = button.typed_text().to_owned();
        let parsed = button.command();
        self.check_rights(&parsed)?;
        let command = match self.question_about(&typed, &parsed, room.as_ref()).await {
            None => parsed?,
            Some(question) => match answer.as_ref().and_then(|reply| reply.answer_to(&question)) {
                Some(chosen) => chosen.command,
                None => return Ok(Output::asking(&question, &self.teams().await)),
            },
        };
        self.run(self.context(room), command, answer).await
    }

    /// Returns the warnings about a file's caption. The page asks before it uploads the file.
    #[operation("review-caption", Read, page = Guests)]
    fn review_caption(&self, room: RoomName, caption: String) -> Vec<Notice> {
        let teams = self.teams().await;
        let verdict = review(Entry::Text(&caption), &Facts::new(Some(&room), &teams), Policy::PAGE);
        let Verdict::Ask(question) = verdict else { return Ok(Vec::new()) };
        Ok(vec![teams.read_notice(&escaped(&question.text))])
    }
}

impl Caller {
    /// Refuses what a guest may not do. Call it before asking any question, because a question may name the host's private
    /// rooms. The owner's invalid input passes, since a question may still offer to correct it.
    fn check_rights(&self, parsed: &Result<Command, Problem>) -> Result<(), Problem> {
        match (self.user.guest(), parsed) {
            (None, _) => Ok(()),
            (Some(_), Ok(command)) => check_for_guest(command),
            (Some(_), Err(problem)) => Err(problem.clone()),
        }
    }

    /// Returns the question about a typed text, if it needs one. A guest can only go ahead, or cancel.
    async fn question_about(
        &self,
        typed: &str,
        parsed: &Result<Command, Problem>,
        room: Option<&RoomName>,
    ) -> Option<Question> {
        let command = parsed.as_ref().ok();
        let node = &self.web.node;
        let mut open_rooms = Vec::new();
        let mut teams = TeamRooms::default();
        if matches!(command, Some(Command::Join(_))) {
            open_rooms.extend(node.rooms().into_iter().map(|info| info.name));
            teams = self.teams().await;
        }
        let alert = match room {
            Some(room) => alert::before_posts_in(node, room).await,
            None => None,
        };
        // No line follows a failed attempt to switch rooms: the page's outbox gives those back.
        let facts = Facts { open_rooms: &open_rooms, alert: alert.as_ref(), ..Facts::new(room, &teams) };
        let mut question = match review(Entry::Line { line: typed, command }, &facts, Policy::PAGE) {
            Verdict::Ask(question) => question,
            // Only a front end without dialogs is refused.
            Verdict::GoOn | Verdict::Refuse(_) => return None,
        };
        if self.user.guest().is_some() {
            question.answers.retain(|answer| Some(&answer.command) == command);
        }
        Some(*question)
    }

    /// Returns the rooms of the owner's teams. A guest must not learn of them.
    pub(super) async fn teams(&self) -> TeamRooms {
        if self.user.guest().is_some() {
            return TeamRooms::default();
        }
        Box::pin(TeamRooms::read(&self.web.node)).await.unwrap_or_default()
    }

    /// Corrects harmless habits in a typed line, such as `/join #general`.
    async fn as_meant(&self, line: &str, room: Option<&RoomName>) -> String {
        let node = &self.web.node;
        let mut known = Vec::new();
        // The known rooms matter only for `#name`, which means `name` unless a room has the `#` in its name.
        if line.starts_with('/') && line.contains('#') {
            known.extend(node.stored_rooms().await.unwrap_or_default().into_iter().map(|stored| stored.name));
            known.extend(node.rooms().into_iter().map(|info| info.name));
            known.extend(nearby::all_rooms(node, room).await.into_iter().map(|(name, _)| name));
        }
        as_meant(line, &known)
    }

    pub(super) fn context(&self, current: Option<RoomName>) -> ExecutionContext {
        ExecutionContext {
            guest: self.user.guest_id(),
            ..ExecutionContext::new(self.web.node.clone(), current, Policy::PAGE)
        }
    }

    /// Carries out a command, or the user's reply to its question.
    pub(super) async fn run(
        &self,
        context: ExecutionContext,
        command: Command,
        reply: Option<Reply>,
    ) -> Result<Output, Problem> {
        if let Some(guest) = self.user.guest() {
            // Checked here, too, because an answer to a question brings a command of its own.
            check_for_guest(&command)?;
            guest.charge_post()?;
            // The shared commands would rename the host, and search all of the host's rooms.
            match command {
                Command::Nick(name) => {
                    let nick = guest.rename(&self.web, &name).await?;
                    let notice = format!("your name is now {}", escaped(&nick));
                    return Ok(Output::saying(&notice));
                }
                Command::Search(words) => {
                    let hits = self.search_room(guest.identity.room.clone(), words).await?;
                    if hits.is_empty() {
                        return Ok(Output::saying("nothing was found"));
                    }
                    return Ok(Output { hits, ..Output::default() });
                }
                _ => {}
            }
        }
        let form = Form::of(&command);
        let outcome = execute::execute(context.clone(), command).await;
        let left = outcome.closed.is_some() && outcome.closed == context.current;
        if let Some(key) = outcome.posted
            && let Some(room) = &context.current
        {
            self.web.hub.check_mentions(room.clone(), key);
        }
        let posted = outcome.posted.map(HexKey);
        let mut output = Output { posted, entered: outcome.entered, left, form, ..Output::default() };
        let mut texts = Vec::new();
        for report in outcome.reports {
            match report {
                Report::Error { code, message } => return Err(Problem { code, message }),
                Report::Question(question) => {
                    let chosen = reply.and_then(|reply| reply.answer_to(&question));
                    let Some(chosen) = chosen else { return Ok(Output::asking(&question, &self.teams().await)) };
                    return Box::pin(self.run(context, chosen.command, None)).await;
                }
                Report::Switched(_) => {}
                Report::Lines { room, lines, .. } if !lines.is_empty() => {
                    output.hits = lines.iter().filter(|line| !line.future).map(|line| Hit::new(&room, line)).collect();
                }
                report => texts.push(report),
            }
        }
        // `execute` leaves long work on files to its caller. Of that, the page offers only the export of a team.
        if let Some(FileAction::Export(request)) = outcome.transfer {
            texts.push(self.web.exporter.run(&self.web.node, request).await?);
        }
        let has_text = texts.iter().any(|report| !matches!(report, Report::Posted { .. }));
        if has_text {
            output.render(&texts, &self.teams().await, context.policy.hints);
        }
        Ok(output)
    }
}

/// Refuses what was meant for one key if the conversation's alias has moved to another.
pub(super) async fn check_partner(web: &Web, room: &RoomName, partner: Option<AuthorId>) -> Result<(), Problem> {
    let Some(partner) = partner else { return Ok(()) };
    let contacts = web.node.contacts().await?;
    if contacts.iter().any(|contact| contact.room == *room && contact.author == partner) {
        return Ok(());
    }
    let why = format!("not sent: you wrote this for {}'s previous key; check it, and send it again", room.label());
    Err(Problem::new(Code::Rebound, why))
}

/// Parses a typed line. It refuses the commands for files and for quitting, which have controls of their own on the page.
pub(super) fn parse_command(line: String) -> Result<Command, Problem> {
    match slash::read_typed(line).command() {
        Err(problem) => Err(Problem { message: secret::hide(&problem.message), ..problem }),
        Ok(None) => Err(Problem::new(
            Code::Empty,
            "nothing was sent: the message is empty, or had an invitation in it and was not kept",
        )),
        Ok(Some(Command::File(_) | Command::Quit)) => Err(Problem::new(Code::Usage, "the page has no such command")),
        // All tabs share one connection to the node, so closing a tab could end neither.
        Ok(Some(Command::Offline(true) | Command::Trace(_))) => {
            Err(Problem::new(Code::Usage, "only the chat in a terminal has this command"))
        }
        // Only a button exports. A typed command could name any folder, and would hold up the page's outbox until it is done.
        Ok(Some(Command::Team(action))) if matches!(*action, TeamAction::Export { .. }) => {
            Err(Problem::new(Code::Usage, "click the team's name, then “Rooms” and “Export all rooms”"))
        }
        Ok(Some(Command::Lines(Page::Newest(count)))) => Ok(Command::Lines(Page::Newest(count.min(LOAD_SIZE)))),
        Ok(Some(command)) => Ok(command),
    }
}

/// Guests read and search lines, post lines, post about lines, and rename themselves. They must say which line a post is
/// about, because the default line would be chosen from the host's point of view.
pub(super) fn check_for_guest(command: &Command) -> Result<(), Problem> {
    let mut post = match command {
        Command::Lines(_) | Command::Nick(_) | Command::Search(_) => return Ok(()),
        Command::Post(Post::Hide { .. }) => return Err(forbidden()),
        Command::Post(post) => post.clone(),
        _ => return Err(forbidden()),
    };
    if lacks_target(&post) {
        return Err(Problem::new(Code::Forbidden, "guests do that with the buttons of a message"));
    }
    let has_target = post.target_mut().is_some();
    if post.is_line() || has_target { Ok(()) } else { Err(forbidden()) }
}

/// Whether a post is about a line that has yet to be chosen, as with a typed `/react`.
fn lacks_target(post: &Post) -> bool {
    target::unchosen_target(&mut post.clone()).is_some()
}
