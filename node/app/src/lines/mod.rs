//! The loop of a chat in lines or in JSON: reads lines and shows events until it is time to leave.
//!
//! [`Session::step`] waits for everything at once, so a signal is always noticed. While the reader of stdout is slow, the
//! loop takes in neither lines nor events; the library then drops the oldest events, and reports that.
//!
//! Here a *line* is a line of stdin. The user is a *person* if stdin is a terminal and the output is text, and otherwise a
//! *script*.

mod destination;
mod finish;
mod input;
mod latest;
mod notices;
mod requests;

use std::convert::Infallible;
use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::base::clock;
use distchat_client::base::stdio::input::{Stdin, StdinEvent};
use distchat_client::base::stdio::output::OutputClosed;
use distchat_client::base::system::signals::Signals;
use distchat_client::execute::outbox::{Finished, Outbox};
use distchat_client::execute::review::attempt::{self, LineOrigin};
use distchat_client::execute::review::{Entry, Facts, Verdict, review};
use distchat_client::execute::session::{self, PrivateStart, SessionOptions};
use distchat_client::execute::{Outcome, profile, slash};
use distchat_client::features::files::deposit::{AwaitedDeposits, DepositNews};
use distchat_client::features::handover;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::model::command::Command;
use distchat_client::model::policy::Policy;
use distchat_client::model::question::Question;
use distchat_client::model::report::Report;
use distchat_client::model::view::TeamWatcher;
use distchat_client::output::printer::Printer;
use distchat_client::rpc::{Client, Events, Notification, Problem};
use distchat_node::{AuthorId, Change, Code, Contact, MAX_BODY, Post, ProfileState, RoomName, Update};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::{Interval, MissedTickBehavior};
use tokio_util::task::AbortOnDropHandle;

use self::destination::Destination;
use self::input::LineInput;
use self::latest::LatestMessages;
use self::notices::LateNotices;
use self::requests::ContactRequests;
use crate::job;

/// How many events are formatted before anything else gets its turn.
const EVENT_BATCH: usize = 256;
/// How often the rooms of another process are told to request receipts. Once told, a room keeps requesting them for longer.
const RECEIPTS_INTERVAL: Duration = Duration::from_secs(5);

/// A running chat.
pub(crate) struct Session {
    node: Client,
    options: SessionOptions,
    signals: Signals,

    // From the user to the node.
    input: LineInput,
    destination: Destination,
    /// `None` unless a person seems to have typed the program's command. A script means the current room.
    latest: Option<LatestMessages>,
    outbox: Outbox,
    /// The code of the first message that could not be sent.
    unsent_code: Option<Code>,
    /// The code of a script's first command that has failed. An unsent message matters more.
    failed_code: Option<Code>,
    /// Set once the input is done with. Completes when others have the messages, or `--linger` is over.
    lingering: Option<BoxFuture<'static, ()>>,
    started_ms: u64,

    // From the node to the user.
    events: Events,
    requests: ContactRequests,
    /// A person's mutes, closed rooms and nick. `None` for a script, to which they do not apply.
    person_state: Option<ProfileState>,
    /// For the warning about a typed `/join`. It stays empty for a script.
    teams: TeamRooms,
    team_watcher: TeamWatcher,
    notices: LateNotices,
    deposits: DepositNews,
    /// The name of which a person was last told that somebody else has it, too.
    taken_name: Option<String>,
    /// Requests receipts. Only for JSON, which tells who has the messages written here.
    receipts: Option<BoxFuture<'static, Infallible>>,
    ticks: Interval,
    printer: Printer,
}

/// Why the loop has ended.
enum StopReason {
    /// Everything is done.
    Done,
    /// A signal has asked the program to end, so it hurries.
    Signal,
    /// Nothing can be written any more.
    Closed(OutputClosed),
    /// It makes no sense to continue.
    Failed(String),
}

/// Waits for the future, or for ever if there is none. Removes it when it is done.
async fn await_if_some<T>(future: &mut Option<BoxFuture<'static, T>>) -> T {
    let Some(running) = future else { return std::future::pending().await };
    let result = running.await;
    *future = None;
    result
}

/// Makes the rooms request receipts from their peers, until this is dropped. The receipts arrive as events.
/// Only a node behind the socket needs this.
async fn request_receipts(node: Client) -> Infallible {
    // A spawned task runs on the runtime's workers, as the connection does. So the answers need not wake the main thread.
    let requesting = AbortOnDropHandle::<Infallible>::new(tokio::spawn(async move {
        loop {
            // The answer does not matter. Asking is what makes a room request receipts.
            handover::is_delivered(&node, node.rooms()).await;
            tokio::time::sleep(RECEIPTS_INTERVAL).await;
        }
    }));
    let Err(ended) = requesting.await;
    match ended.try_into_panic() {
        Ok(panic) => std::panic::resume_unwind(panic),
        // The runtime is shutting down.
        Err(_) => std::future::pending().await,
    }
}

/// Returns the room and the author of a message that an update shows.
fn author_of(update: &Update) -> Option<(&RoomName, AuthorId)> {
    match update {
        Update::Line { room, change: Change::Added(line) } => Some((room, line.author)),
        Update::Revised { room, revision } => Some((room, revision.author)),
        _ => None,
    }
}

/// Returns the room of an update that is of no interest once the user has closed that room.
fn room_hidden_if_closed(update: &Update) -> Option<&RoomName> {
    match update {
        // A message that concerns the user, such as a mention, is shown even then.
        Update::Line { change: Change::Added(line), .. } if line.concern.is_some() => None,
        Update::Line { room, .. }
        | Update::Revised { room, .. }
        | Update::Room { room, .. }
        | Update::Named { room, .. }
        | Update::Receipt { room, .. }
        | Update::Reacted { room, .. }
        | Update::Topic { room, .. }
        | Update::Synced { room, .. }
        | Update::Forked { room, .. } => Some(room),
        _ => None,
    }
}

impl Session {
    /// Creates a chat that has not begun. With `stay`, it goes on after the end of the input.
    pub(crate) async fn new(
        node: Client,
        stdin: Stdin,
        printer: Printer,
        signals: Signals,
        options: SessionOptions,
        stay: bool,
    ) -> Self {
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let input = LineInput::new(stdin, stay);
        let is_typed = input.is_typed();
        let policy = Policy::lines(is_typed, printer.reader());
        let mut outbox = Outbox::new(node.clone(), policy);
        outbox.transfers.download_dir.clone_from(&options.download_dir);
        let is_person = is_typed && printer.is_text();
        let is_started_by_person = is_person && job::is_typed();
        let holds_requests = !options.requests && !is_person;
        let requests = ContactRequests::new(&node, &options.rooms, holds_requests).await;
        let events = node.events().await;
        let team_watcher = TeamWatcher::new(node.clone());
        let mut receipts = None;
        if !printer.is_text() {
            let is_watching = node.watch_receipts();
            if !is_watching {
                receipts = Some(request_receipts(node.clone()).boxed());
            }
        }
        Self {
            node,
            options,
            signals,
            input,
            destination: Destination::default(),
            latest: is_started_by_person.then(LatestMessages::default),
            outbox,
            unsent_code: None,
            failed_code: None,
            lingering: None,
            started_ms: clock::now_millis(),
            events,
            requests,
            person_state: None,
            teams: TeamRooms::default(),
            team_watcher,
            notices: LateNotices::default(),
            deposits: DepositNews::default(),
            taken_name: None,
            receipts,
            ticks,
            printer,
        }
    }

    /// Opens the rooms, chats, and leaves.
    pub(crate) async fn run(mut self) -> Result<(), Problem> {
        self.begin().await;
        let stop = loop {
            self.leave_if_done();
            if let Some(stop) = self.step().await {
                break stop;
            }
        };
        self.finish(stop).await
    }

    /// Shows the first notices, and starts to open the rooms.
    async fn begin(&mut self) {
        // Ids and addresses are for scripts and logs. On a person's terminal they would bury the messages.
        if !self.is_read_by_person() {
            self.printer.say(&Report::Ready {
                author: self.node.author(),
                peer_id: self.node.peer_id(),
                name: self.node.profile().to_owned(),
                listen: self.node.listeners(),
            });
        }
        let is_person = self.is_person();
        // Both notices say that another process runs the node. The one about a second window is meant for people.
        let second_window = if is_person { self.options.second_window.take() } else { None };
        let is_second_window = second_window.is_some();
        if let Some(text) = second_window.or(self.options.attached.take()) {
            self.printer.say(&Report::Notice(text));
        }
        for warning in self.node.warnings() {
            self.printer.say(&Report::Error { code: Code::Profile, message: warning });
        }
        if is_person && !is_second_window {
            self.notices.watch_for_solitude(&self.node);
        }
        if is_person {
            match self.node.profile_state().await {
                Ok(state) => self.person_state = Some(state),
                Err(problem) => self.printer.say(&problem.into()),
            }
            self.avoid_default_room().await;
        } else {
            match self.options.keep_persons_name(&self.node).await {
                Ok(notice) => self.say_if_any(notice.map(Report::Notice)),
                Err(problem) => self.report_failure(problem),
            }
        }
        let is_refused = !is_person && self.refuse_doubtful_room().await;
        if let Some(state) = &self.person_state
            && let Some(notice) = self.options.resume_new_room(&self.node, state).await
        {
            self.printer.say(&Report::Notice(notice));
        }
        // A node that this process has started has the nick from its options, for this run only. That is enough for a script.
        let sets_nick = is_person || self.node.attached_to().is_some();
        let nick = if sets_nick { self.options.nick.take() } else { None };
        let rooms = self.options.rooms.clone();
        if is_refused {
            self.outbox.begin(session::visit(self.node.clone(), rooms, nick));
        } else {
            self.outbox.begin(session::begin(self.node.clone(), rooms, nick, is_person));
        }
    }

    /// Lets a person begin in their team or private room, if they have named no room.
    async fn avoid_default_room(&mut self) {
        let start = self.options.private_start(&self.node).await.unwrap_or_else(|problem| {
            self.printer.say(&problem.into());
            Some(PrivateStart::default())
        });
        let Some(start) = start else { return };
        self.options.rooms = start.room.into_iter().collect();
        self.say_if_any(start.notice.map(Report::Notice));
    }

    /// A script reads its first room, but cannot post there if it may mean one with fewer readers. Returns whether that is so.
    async fn refuse_doubtful_room(&mut self) -> bool {
        let Some(room) = self.options.rooms.first().cloned() else { return false };
        let doubt = Box::pin(self.options.doubt_about_script(&self.node, &room)).await;
        let Some(reason) = doubt.unwrap_or_else(|problem| Some(problem.message)) else { return false };
        self.destination.refuse_posts_in(room, reason);
        true
    }

    fn is_person(&self) -> bool {
        self.input.is_typed() && self.printer.is_text()
    }

    /// Whether a person seems to read the notices. A terminal alone does not show that: `docker run -t` and `expect` give one
    /// to a script, which then types, or keeps the node running to connect to it.
    fn is_read_by_person(&self) -> bool {
        let is_on_terminal = self.printer.is_text() && std::io::stderr().is_terminal();
        let is_brief_pipe = !self.input.is_typed() && !self.input.stays();
        is_on_terminal && (is_brief_pipe || job::is_typed())
    }

    /// Whether to read more input. It waits while a command runs, since that may change the current room.
    fn takes_input(&self) -> bool {
        !self.outbox.is_full() && !self.outbox.has_command() && !self.printer.stdout.is_pending()
    }

    /// Posts a line of the input, or starts its command.
    fn take_line(&mut self, line: String) {
        let parsed = slash::read(line.clone()).command();
        let room = self.destination.room().cloned();
        let command = parsed.as_ref().ok().and_then(Option::as_ref);
        if command.is_some_and(Command::is_for_readers)
            && let Some(reason) = self.destination.refusal_of_posts()
        {
            return self.report_unsent(self.input.line_number(), Code::HeldBack, &reason);
        }
        let origin = if self.input.is_typed() { LineOrigin::Lines } else { LineOrigin::Script };
        // Whether the line is meant to switch to a private room or a conversation.
        let tries_to_enter = attempt::is_attempt(&line, room.as_ref(), origin);
        let verdict = self.review(&line, command);
        if let Some(latest) = &mut self.latest {
            latest.line_reviewed(&line, matches!(verdict, Verdict::Refuse(_)));
        }
        match verdict {
            Verdict::GoOn => {}
            Verdict::Ask(question) => return self.refuse_unconfirmed(&question),
            Verdict::Refuse(problem) => {
                if matches!(command, Some(Command::Join(_))) {
                    self.destination.join_refused(line);
                }
                // The refusal of a line for a room that has moved is no failed switch.
                let is_for_old_room =
                    self.destination.moved().is_some() && command.is_some_and(Command::is_for_readers);
                if !is_for_old_room {
                    self.destination.line_refused(tries_to_enter);
                }
                return self.report_unsent(self.input.line_number(), problem.code, &problem.message);
            }
        }

        match parsed {
            Ok(None) => {}
            Err(complaint) => {
                self.destination.line_refused(tries_to_enter);
                self.report_failed_command(complaint);
            }
            Ok(Some(Command::Post(Post::Text { text }))) => self.post_text(room, text),
            Ok(Some(command)) => {
                // A public room can be refused, too. The lines that follow must then be held back.
                let joins_public_room = matches!(&command, Command::Join(room) if room.is_public());
                self.destination.command_started(tries_to_enter || joins_public_room);
                self.outbox.command(room, command);
            }
        }
    }

    fn review(&self, line: &str, command: Option<&Command>) -> Verdict {
        let mut open_rooms = Vec::new();
        if matches!(command, Some(Command::Join(_))) {
            open_rooms.extend(self.node.rooms().into_iter().map(|info| info.name));
        }
        let facts = Facts {
            room: self.destination.room(),
            teams: &self.teams,
            open_rooms: &open_rooms,
            alert: self.destination.moved(),
            expects_other_room: self.destination.has_failed_to_enter(),
            repeats_join: self.destination.repeats_refused_join(line),
            room_of_meant_message: self.latest.as_ref().and_then(|latest| latest.room_meant_by(line, command)),
        };
        review(Entry::Line { line, command }, &facts, self.outbox.policy())
    }

    fn post_text(&mut self, room: Option<RoomName>, text: String) {
        if text.len() > MAX_BODY {
            return self.report_too_long(text.len());
        }
        let open_room = room.filter(|room| self.node.room(room).is_some());
        let Some(room) = open_room else { return self.report_failure(Problem::no_room(self.outbox.policy().hints)) };
        if let Some(latest) = &mut self.latest {
            latest.user_has_written(&room);
        }
        self.outbox.post(self.input.line_number(), room, Post::text(text));
    }

    /// Refuses a line that would need a confirmation. The next line cannot be the answer: it may have been typed already.
    fn refuse_unconfirmed(&mut self, question: &Question) {
        self.report_unsent(self.input.line_number(), Code::HeldBack, &question.text.replace('\n', " "));
    }

    /// Reports a failed post or transfer, now and in the exit code.
    fn report_failure(&mut self, problem: Problem) {
        self.unsent_code.get_or_insert(problem.code);
        self.printer.say(&problem.into());
    }

    /// A person has seen the error, and gone on. A script may learn of it only from the exit code.
    fn report_failed_command(&mut self, problem: Problem) {
        if !self.is_person() {
            self.failed_code.get_or_insert(problem.code);
        }
        self.printer.say(&problem.into());
    }

    fn report_too_long(&mut self, length: usize) {
        let reason = format!("it has {length} bytes, and the limit is {MAX_BODY}: send it in parts");
        self.report_unsent(self.input.line_number(), Code::TooLong, &reason);
    }

    fn report_unsent(&mut self, number: u64, code: Code, reason: &str) {
        self.report_failure(Problem { code, message: format!("line {number} was not sent: {reason}") });
    }

    /// Starts to leave once there is nothing more to do.
    fn leave_if_done(&mut self) {
        if !self.input.ends_chat() {
            return;
        }
        // From now on, a download gives up if no connected peer has its file.
        self.outbox.transfers.leave();
        if self.outbox.is_empty() && self.lingering.is_none() {
            self.lingering = Some(self.outbox.linger(self.options.linger, self.awaited_deposits()));
        }
    }

    fn awaited_deposits(&self) -> AwaitedDeposits {
        if self.options.linger_is_given {
            AwaitedDeposits::None
        } else if self.is_person() {
            AwaitedDeposits::All
        } else {
            // A script that only sends text must not wait for a month of files.
            AwaitedDeposits::SharedSince(self.started_ms)
        }
    }

    /// Waits until something happens, and handles it. Returns why to stop, if it is time.
    async fn step(&mut self) -> Option<StopReason> {
        let ticking = self.printer.needs_tick() || self.notices.needs_tick() || self.requests.is_holding();
        let has_output = self.printer.stdout.is_pending();
        let takes_input = self.takes_input();
        let is_person = self.is_person();
        tokio::select! {
            () = self.signals.recv() => return Some(StopReason::Signal),
            sent = self.printer.stdout.send(), if has_output => return sent.err().map(StopReason::Closed),
            event = self.events.next(), if !has_output && !self.requests.is_full() => match event {
                Some(first) => self.handle_events(first),
                None => return Some(StopReason::Failed("distchat has stopped unexpectedly".to_owned())),
            },
            contacts = self.requests.next_contacts() => self.say_released(&contacts),
            Some(finished) = self.outbox.next() => return self.handle_finished(finished),
            input = self.input.next(), if takes_input => self.handle_inputs(input),
            teams = self.team_watcher.changed(), if is_person => {
                self.printer.set_teams(teams.clone());
                self.teams = teams;
            }
            report = self.notices.next(&self.node) => self.say_if_any(report),
            never = await_if_some(&mut self.receipts) => match never {},
            _ = self.ticks.tick(), if ticking && !has_output => {
                self.requests.ask_for_contacts(&self.node);
                self.printer.tick(clock::now_millis());
                self.notices.count_missing(&self.node);
            }
            () = await_if_some(&mut self.lingering) => return Some(StopReason::Done),
        }
        None
    }

    fn say_if_any(&mut self, report: Option<Report>) {
        if let Some(report) = report {
            self.printer.say(&report);
        }
    }

    fn handle_events(&mut self, first: Notification) {
        self.say_event(first);
        for _ in 1..EVENT_BATCH {
            // If the events end here, the next step notices.
            let Some(Some(event)) = self.events.next().now_or_never() else { break };
            self.say_event(event);
        }
    }

    fn say_event(&mut self, notification: Notification) {
        self.team_watcher.follow(&notification);
        match notification {
            Notification::Update(update) => self.say_unless_held(update),
            Notification::Gone => self.printer.say(&Report::Gone),
            Notification::Back => self.printer.say(&Report::Back),
        }
    }

    /// Shows an update, unless it is held back because it belongs to a contact request.
    fn say_unless_held(&mut self, update: Update) {
        if let Some(update) = self.requests.pass_or_hold(&self.node, update) {
            self.say_update(update);
        }
    }

    /// Shows the held updates of the conversations that the user has entered, or that `contacts` lists as accepted.
    fn say_released(&mut self, contacts: &[Contact]) {
        for update in self.requests.release(contacts) {
            self.say_update(update);
        }
    }

    fn say_update(&mut self, update: Update) {
        if let Some(state) = &mut self.person_state {
            if let Update::State(change) = &update {
                state.apply(change);
            }
            let is_muted = author_of(&update).is_some_and(|(room, author)| state.is_muted(room, author));
            let other_room = room_hidden_if_closed(&update).filter(|room| Some(*room) != self.destination.room());
            let is_closed = other_room.is_some_and(|room| state.is_closed(room));
            if is_muted || is_closed {
                return;
            }
        }
        if let Update::Synced { room, .. } = &update
            && self.printer.is_text()
        {
            self.notices.room_has_synced(room.clone());
        }
        if let Update::Trace { room, trace } = update {
            if self.node.is_tracing() && self.destination.room() == Some(&room) {
                self.printer.say(&Report::Trace { room, trace });
            }
            return;
        }
        if let Some(latest) = &mut self.latest {
            latest.update_shown(&update, self.destination.room());
        }
        let taken_name = self.notice_of_taken_name(&update);
        let deposit = self.deposits.follow(&update).map(|report| Report::File(report.into()));
        if matches!(update, Update::Gaps { .. }) {
            self.notices.gaps_have_changed();
        }
        if let Some(report) = Report::of(update) {
            self.say(&report);
        }
        self.say_if_any(deposit);
        self.say_if_any(taken_name);
    }

    /// Tells a person once if their line appears under a name that somebody else has, too.
    fn notice_of_taken_name(&mut self, update: &Update) -> Option<Report> {
        let Update::Line { change: Change::Added(line), .. } = update else { return None };
        let is_taken = self.is_person() && line.is_by_user() && line.nick_shared;
        if !is_taken || self.taken_name.as_ref() == Some(&line.nick) {
            return None;
        }
        self.taken_name = Some(line.nick.clone());
        Some(Report::Notice(profile::taken_name_notice(&line.nick)))
    }

    /// Shows a report, and notes which rooms others have moved on from.
    fn say(&mut self, report: &Report) {
        self.destination.note_moves(report);
        self.printer.say(report);
    }

    /// Handles what the outbox has finished, and whatever else is ready there, up to the first command.
    fn handle_finished(&mut self, mut finished: Finished) -> Option<StopReason> {
        loop {
            match finished {
                Finished::Command { outcome, .. } => return self.handle_outcome(*outcome),
                Finished::Transfer(reports) => {
                    for report in reports {
                        match report {
                            Report::Error { code, message } => self.report_failure(Problem { code, message }),
                            report => self.printer.say(&report),
                        }
                    }
                }
                Finished::Mentions(notices) => {
                    for notice in notices {
                        self.printer.say(&Report::Notice(notice));
                    }
                }
                Finished::Post { result: Ok(_), .. } => {}
                Finished::Post { number, result: Err(error), .. } => {
                    self.report_unsent(number, error.code, &error.message);
                }
            }
            let Some(Some(next)) = self.outbox.next().now_or_never() else { return None };
            finished = next;
        }
    }

    fn handle_outcome(&mut self, outcome: Outcome) -> Option<StopReason> {
        for room in outcome.entered.iter().chain(&outcome.written_to) {
            self.requests.want(room);
        }
        // The held updates of these rooms can be shown at once. Only the node knows if the command has accepted further ones.
        self.say_released(&[]);
        self.requests.ask_for_contacts(&self.node);
        // Show the events that led to the outcome first.
        if let Some(Some(event)) = self.events.next().now_or_never() {
            self.handle_events(event);
        }
        for report in &outcome.reports {
            match report {
                Report::Question(question) => self.refuse_unconfirmed(question),
                Report::Error { code, message } => {
                    self.report_failed_command(Problem { code: *code, message: message.clone() });
                }
                report => self.say(report),
            }
        }
        let has_switched = self.destination.room() != outcome.current.as_ref();
        self.destination.command_ended(&outcome);
        if let Some(latest) = &mut self.latest {
            latest.command_ended(&outcome);
        }
        if let Some(problem) = outcome.unsent {
            self.unsent_code.get_or_insert(problem.code);
        }

        if has_switched && self.printer.is_text() {
            self.notices.watch_room(&self.node, outcome.current.clone());
        }
        if has_switched && let Some(room) = &outcome.current {
            self.announce_name(room);
        }
        if outcome.quit {
            self.input.quit();
        }
        outcome.failure.map(StopReason::Failed)
    }

    /// Tells a person who has no name in a room how they will appear.
    fn announce_name(&mut self, room: &RoomName) {
        let has_no_name = self.person_state.as_ref().is_some_and(|state| state.nick.is_none());
        if has_no_name && profile::may_lack_name(&self.node, room) {
            let notice = profile::name_notice(profile::login_name().as_deref(), self.node.author());
            self.printer.say(&Report::Notice(notice));
        }
    }

    fn handle_inputs(&mut self, first: Option<StdinEvent>) {
        self.handle_input(first);
        while self.takes_input() && !self.input.has_ended() {
            let Some(next) = self.input.next().now_or_never() else { break };
            self.handle_input(next);
        }
    }

    fn handle_input(&mut self, input: Option<StdinEvent>) {
        match input {
            None => self.input.end(),
            // After a request to leave, input is ignored.
            Some(StdinEvent::Line(_) | StdinEvent::TooLong(_) | StdinEvent::Undecodable(_))
                if self.input.has_ended() => {}
            Some(StdinEvent::Line(line)) => {
                self.input.count_line();
                self.take_line(line);
            }
            Some(StdinEvent::TooLong(length)) => {
                self.input.count_line();
                self.report_too_long(length);
            }
            Some(StdinEvent::Endless(limit)) => {
                let reason = format!("it has more than {limit} bytes, so the rest of the input is not read");
                self.report_unsent(self.input.line_number() + 1, Code::TooLong, &reason);
                self.input.end();
            }
            Some(StdinEvent::Undecodable(error)) => {
                self.input.count_line();
                self.report_unsent(self.input.line_number(), Code::NotUtf8, &error.to_string());
            }
            Some(StdinEvent::Broken(message)) => {
                self.report_failure(Problem::new(Code::Input, message));
                self.input.end();
            }
        }
    }
}
