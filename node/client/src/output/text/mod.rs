//! Formats reports as plain lines for people: for a program behind a pipe, and for commands in the chat.

mod fold;
pub mod inbox;
mod network;
mod printed;
pub mod route;
pub mod trace;
mod usage;

use std::collections::{BTreeSet, HashMap};

use distchat_node::{
    AuthorId, ByteSize, Code, Counters, FarPeer, Found, Imported, Key, Line, Member, Page, PeerId, PeerInfo, Revision,
    RoomName, RoomState, Trace, Update,
};

use self::fold::{FutureLines, RecentlyShown};
use self::printed::PrintedTexts;
use crate::base::clock::{self, Clock};
use crate::base::destination::Destination;
use crate::base::escape::visible;
use crate::base::hints::Hints;
use crate::base::names::{attributed, name, without_brackets};
use crate::base::plural::count;
use crate::execute::slash::COMMANDS;
use crate::features::team::rooms::TeamRooms;
use crate::model::report::{self, BackupReport, OutputLine, Report, Row};
use crate::rpc::VerifiedRoom;

/// How many authors' nicks are remembered for the notices.
const MAX_NICKS: usize = 4096;
const MAX_NICK_CHARS: usize = 64;
const RECENT_MS: u64 = 60_000;

/// Formats reports as lines, and remembers what it needs for later ones.
pub struct TextView {
    clock: Clock,
    pub(super) destination: Destination,
    hints: Hints,
    /// How far this computer's clock is ahead of the others', as far as known.
    ahead_ms: i64,
    nicks: HashMap<AuthorId, String>,
    /// The authors of the connected peers, as far as these have proven who they are.
    peers: HashMap<PeerId, AuthorId>,
    /// The open public rooms. If there are several, each line names its room. A line of any other room always does.
    rooms: BTreeSet<RoomName>,
    future: FutureLines,
    shown: RecentlyShown,
    printed: PrintedTexts,
    /// The number of missing messages that was reported last.
    missing: HashMap<RoomName, u64>,
    /// The earlier room in which the last line of a history was written.
    earlier: Option<RoomName>,
    /// `None` for a script, which needs the local names of private rooms.
    teams: Option<Box<TeamRooms>>,
}

impl TextView {
    pub fn new(clock: Clock) -> Self {
        Self {
            clock,
            destination: Destination::Screen,
            hints: Hints::Slash,
            ahead_ms: 0,
            nicks: HashMap::new(),
            peers: HashMap::new(),
            rooms: BTreeSet::new(),
            future: FutureLines::default(),
            shown: RecentlyShown::default(),
            printed: PrintedTexts::default(),
            missing: HashMap::new(),
            earlier: None,
            teams: None,
        }
    }

    pub fn with_hints(self, hints: Hints) -> Self {
        Self { hints, ..self }
    }

    /// Lets the teams' private rooms go by their titles from now on, except in a pipe.
    pub fn set_teams(&mut self, teams: TeamRooms) {
        if self.destination == Destination::Screen {
            self.teams = Some(Box::new(teams));
        }
    }

    /// See [`TeamRooms::with_titles`].
    pub(crate) fn with_titles(&self, text: &str) -> String {
        match &self.teams {
            Some(teams) => teams.with_titles(text),
            None => text.to_owned(),
        }
    }

    /// Returns what the reader calls a room. Not yet escaped.
    fn place<'a>(&'a self, room: &'a RoomName) -> &'a str {
        match &self.teams {
            Some(teams) if teams.kind(room).is_unlisted() => teams.shown(room),
            _ => room.as_str(),
        }
    }

    /// Whether [`TextView::tick`] has something to do.
    pub fn needs_tick(&self) -> bool {
        !self.future.is_empty()
    }

    /// Returns what has become due: hidden messages whose time has come, and news about hidden ones.
    pub fn tick(&mut self, now_millis: u64) -> Vec<OutputLine> {
        let mut lines = Vec::new();
        let now_for_others = now_millis.saturating_add_signed(self.ahead_ms.saturating_neg());
        for (room, line) in self.future.take_due(now_for_others) {
            self.show_once(&room, &line, &mut lines);
        }
        lines.extend(self.future.take_news().into_iter().map(|news| notice(&news)));
        lines
    }

    /// Formats a report.
    pub fn render(&mut self, report: &Report) -> Vec<OutputLine> {
        let mut lines = self.render_with_raw_notices(report);
        // Where a line has a user's text, `place` has named its room.
        let notices_have_users_text = matches!(report, Report::Revised { .. } | Report::Event(Update::Topic { .. }));
        for line in &mut lines {
            if let OutputLine::Notice(text) = line
                && !notices_have_users_text
            {
                *text = self.with_titles(text);
            }
        }
        lines
    }

    /// Like [`Self::render`], for a front end that words the rooms in notices itself.
    pub fn render_with_raw_notices(&mut self, report: &Report) -> Vec<OutputLine> {
        let mut lines = self.format(report);
        let rows_are_about_rooms = matches!(
            report,
            Report::Usage(_)
                | Report::Peers { .. }
                | Report::Fingerprint { .. }
                | Report::Judged(_)
                | Report::Imported { .. }
                | Report::Hook(_)
        );
        for line in &mut lines {
            if let OutputLine::Data(text) = line
                && rows_are_about_rooms
            {
                *text = self.with_titles(text);
            }
        }
        lines
    }

    fn format(&mut self, report: &Report) -> Vec<OutputLine> {
        let mut lines = Vec::new();
        match report {
            Report::Ready { author, peer_id, name, listen } => {
                lines.push(notice(&format!("profile {name}, author {author}, peer {peer_id}")));
                lines.extend(listen.iter().map(|address| notice(&format!("listening on {address}"))));
            }
            Report::Event(event) => self.event(event, &mut lines),
            Report::Added { room, line } => self.added(room, line, &mut lines),
            Report::Line { line, .. } => {
                let before = std::mem::replace(&mut self.earlier, line.earlier.clone());
                lines.extend(divider(before.as_ref(), line.earlier.as_ref()).map(|text| notice(&text)));
                self.printed.add(line);
                lines.push(OutputLine::Data(self.dated(line)));
            }
            Report::Revised { room, revision } => self.revised(room, revision, &mut lines),
            Report::Private(private) => lines.extend(with_notice(private.text(self.hints))),
            Report::Home(home) => lines.extend(with_notice(home.text(self.hints))),
            Report::Hook(hook) => lines.extend(with_notice(hook.text())),
            Report::Usage(rooms) => lines.extend(usage::rows(rooms).into_iter().map(OutputLine::Data)),
            Report::Device(device) => lines.extend(with_notice(device.text(self.hints, &self.clock))),
            Report::Team(team) => lines.extend(with_notice(team.text(self.hints, &self.clock, self.destination))),
            Report::File(file) => lines.extend(with_notice(file.text(&self.clock))),
            Report::Catalogue { rooms } if rooms.is_empty() => lines.push(notice("there are no rooms")),
            Report::Catalogue { rooms } => {
                lines.extend(network::catalogue(rooms, self.destination).iter().map(|line| data(line)));
            }
            Report::Imported { file, tally, rooms } => {
                lines.extend(rooms.iter().map(|(room, counts)| OutputLine::Data(imported(room, counts))));
                if tally.damaged > 0 {
                    let places = count(tally.damaged, "place");
                    lines.push(notice(&format!("{file}: {places} cannot be read; the rest was imported")));
                }
                if !tally.is_whole() {
                    let advice = "so messages may be missing: copy or export it again";
                    lines.push(notice(&format!("{file} is incomplete, {advice}")));
                }
            }
            Report::Exported { room, messages, file } => {
                let to = file.as_ref().map(|file| format!(" to {file}")).unwrap_or_default();
                lines.push(notice(&format!("{room}: {} written{to}", count(*messages, "message"))));
            }
            Report::BackedUp(BackupReport { file, profile, bytes, files, .. }) => {
                let size = ByteSize(*bytes);
                let files = count(*files, "shared file");
                lines.push(data(&format!("profile {profile} is saved in {file}: {size}, with {files}")));
            }
            Report::Restored { backup: BackupReport { files, .. }, directory, .. } => {
                let place = directory.display();
                let files = count(*files, "shared file");
                lines.push(data(&format!("your backup is restored in {place}, with {files}")));
            }
            Report::Damaged { problems } => {
                lines.extend(problems.iter().map(|problem| error(&problem.message)));
            }
            Report::Judged(verified) => self.verification(verified, &mut lines),
            Report::Web { url, guest_url, phone_url } => {
                lines.push(OutputLine::Data(format!("your page: {url}")));
                lines.extend(guest_url.iter().map(|url| OutputLine::Data(format!("for guests: {url}"))));
                lines.extend(phone_url.iter().map(|url| OutputLine::Data(format!("for your phone, once: {url}"))));
            }
            // The user knows what they have just sent.
            Report::Posted { .. } => {}
            // The command in the shell shows this as a progress bar.
            Report::Indexing { .. } | Report::Exporting(_) => {}
            Report::TeamExported(summary) => lines.extend(summary.notices(self.hints).iter().map(|text| notice(text))),
            Report::OnDisks { receipt, .. } => {
                let on = receipt.on.len();
                let of = receipt.of;
                lines.push(notice(&format!("{on} of {of} other members have it on disk")));
            }
            Report::Id { author, profile, directory, process } => {
                lines.push(OutputLine::Data(format!("author     {author}")));
                lines.push(OutputLine::Data(format!("profile    {profile}")));
                let directory = directory.as_ref().map(|directory| directory.display().to_string());
                let directory = directory.unwrap_or_else(|| "none, everything is in memory".to_owned());
                lines.push(OutputLine::Data(format!("directory  {}", visible(&directory))));
                lines.extend(process.map(|process| OutputLine::Data(format!("process    {process}"))));
            }
            Report::Lines { room, page: Page::Pinned, lines: pinned } => {
                if pinned.is_empty() {
                    lines.push(notice(&format!("{room} has no pinned messages")));
                }
                for line in pinned {
                    // `unpin --id` takes these digits.
                    let id = line.key.id.short();
                    lines.push(OutputLine::Data(format!("{id} {}", self.dated(line))));
                }
            }
            Report::Lines { room, lines: asked, .. } => self.history(room, asked, &mut lines),
            Report::Fingerprint { room, info } => {
                let room = visible(room.as_str());
                let held = count(info.messages, "message");
                let missing = info.missing;
                let full = info.fingerprint;
                let start = info.fingerprint.grouped();
                lines
                    .push(OutputLine::Data(format!("{room}: {held}, {missing} missing, fingerprint {start} ({full})")));
            }
            Report::Peers { peers, nicks, listen, far } => {
                for (author, nick) in nicks {
                    self.remember(*author, nick);
                }
                lines.extend(peers.iter().map(|peer| data(&self.peer(peer, far))));
                if peers.is_empty() {
                    lines.push(notice("nobody is connected"));
                }
                if self.destination == Destination::Screen {
                    // This is data, because a notice goes to stderr and could appear before the list of peers.
                    lines.extend(network::own_addresses(listen).as_deref().map(data));
                } else {
                    lines.extend(listen.iter().map(|address| notice(&format!("your address: {address}"))));
                }
            }
            Report::Addresses(addresses) if addresses.is_empty() => lines.push(notice("no address is remembered")),
            Report::Addresses(addresses) => lines.extend(addresses.iter().map(|known| {
                let worked = self.clock.date(known.worked_ms);
                let expires = self.clock.date(known.expires_ms);
                data(&format!("{}  worked {worked}, expires {expires}", known.address))
            })),
            Report::Counters(counters) => Self::counters(counters, &mut lines),
            Report::Trace { room, trace } => {
                lines.extend(self.trace(trace).map(|text| notice(&format!("{room}: {text}"))));
            }
            Report::Inbox(listed) => lines.extend(inbox::rows(self, listed)),
            Report::InboxRead => lines.push(notice("all messages in your inbox are marked as read")),
            Report::Thread { thread, .. } => lines.extend(inbox::thread(self, thread)),
            Report::Unread { room, .. } => lines.push(notice(&format!("{room} is marked as unread"))),
            Report::Notify { room, level } => lines.push(notice(&inbox::level(room, *level))),
            Report::Found(found) => self.search_hits(found, &mut lines),
            Report::Members { members, .. } => {
                let mut members: Vec<&Member> = members.iter().collect();
                members.sort_by_key(|member| (!member.online, member.nick.to_lowercase(), member.author));
                lines.extend(members.into_iter().map(|member| OutputLine::Data(self::member(member))));
            }
            Report::Rooms { rooms, .. } if rooms.is_empty() => lines.push(notice("no room is open")),
            Report::Rooms { rooms, current, private_titles } => {
                for info in rooms {
                    let is_current = current.as_ref() == Some(&info.name);
                    let mark = if is_current { '>' } else { ' ' };
                    let listed = Row { private_title: private_titles.get(&info.name).cloned(), ..Row::from(info) };
                    if !is_current && network::is_empty_conversation(&listed) {
                        continue;
                    }
                    lines.push(data(&format!("{mark} {}", network::room(&listed, self.destination))));
                }
            }
            Report::Switched(info) => {
                lines.push(notice(&format!("what you type now goes to {}", self.place(&info.name))));
            }
            Report::Gone => lines.push(notice("the other distchat on this computer has stopped; reconnecting")),
            Report::Back => lines.push(notice("reconnected")),
            Report::Missing { room, missing } => self.missing_count(room, *missing, &mut lines),
            Report::Help => {
                lines.extend(COMMANDS.iter().map(|slash| data(&format!("  {:16} {}", slash.usage, slash.help))));
                lines.push(data("  Anything else is a message; // at its start stands for a slash."));
            }
            Report::Question(question) => lines.extend(question.text.lines().map(notice)),
            Report::Notice(text) => lines.push(notice(text)),
            Report::Error { message, .. } => lines.push(error(message)),
        }
        lines
    }

    fn verification(&self, verified: &VerifiedRoom, lines: &mut Vec<OutputLine>) {
        let verdict = if verified.problems.is_empty() { "all messages are intact" } else { "problems were found" };
        let room = visible(verified.room.as_str());
        let fingerprint = verified.fingerprint.grouped();
        lines.push(OutputLine::Data(format!("{room}: {verdict}, fingerprint {fingerprint}")));
        lines.extend(verified.problems.iter().map(|problem| error(&format!("{room}: {}", problem.message))));
        if verified.untold > 0 {
            lines.push(error(&format!("{room}: {}", count(verified.untold, "more problem"))));
        }
    }

    fn trace(&self, trace: &Trace) -> Option<String> {
        let name = |author: &Option<AuthorId>| author.map(|author| self.who(author));
        Some(match trace {
            Trace::Arrived { lines, by, from } => {
                format!("{} {}", count(lines.len() as u64, "message"), trace::route(*by, name(from).as_deref()))
            }
            Trace::Repaired { with, received, sent } => trace::repair(name(with).as_deref(), *received, *sent),
            _ => return None,
        })
    }

    fn counters(counters: &Counters, lines: &mut Vec<OutputLine>) {
        let named = serde_json::to_value(counters).unwrap_or_default();
        let counted = named.as_object().into_iter().flatten().filter(|(_, count)| **count != 0);
        let before = lines.len();
        lines.extend(counted.map(|(name, count)| OutputLine::Data(format!("{name:18} {count}"))));
        if lines.len() == before {
            lines.push(notice("all counters are zero"));
        }
    }

    fn search_hits(&self, found: &Found, lines: &mut Vec<OutputLine>) {
        // As in the transcript, the newest last.
        for hit in found.hits.iter().rev() {
            let room = visible(self.place(&hit.room));
            let when = self.clock.date_time(hit.message.key.time.millis());
            let nick = name(&hit.message.nick);
            let key = hit.message.author.short();
            let who = if nick == key { format!("<{key}>") } else { format!("<{nick} {key}>") };
            let line = &hit.message;
            let said = attributed(line, who, &visible(&line.display_text()), self.destination);
            lines.push(OutputLine::Data(format!("{room} [{when}] {said}")));
        }
        if let Some(indexing) = found.indexing {
            let done = indexing.done;
            let of = indexing.of;
            lines.push(notice(&format!("there may be more: search is still being prepared ({done} of {of})")));
        } else if found.hits.is_empty() {
            lines.push(notice("nothing was found"));
        }
    }

    /// Says how many messages are missing, if that number has changed.
    fn missing_count(&mut self, room: &RoomName, missing: u64, lines: &mut Vec<OutputLine>) {
        let before = self.missing.insert(room.clone(), missing).unwrap_or(0);
        if missing == before {
            return;
        }
        if missing == 0 {
            lines.push(notice(&format!("{room}: nothing is missing any more")));
        } else {
            lines.push(notice(&format!("{room}: at least {} still missing", count(missing, "message"))));
        }
    }

    fn event(&mut self, event: &Update, lines: &mut Vec<OutputLine>) {
        match event {
            Update::Room { room, state, .. } => self.room_event(room, state, lines),
            Update::Peer { peer_id, author, connected: true, .. } => {
                // A peer that has not proven who it is may not even be a node of ours.
                let Some(author) = author else { return };
                let is_new = self.peers.insert(*peer_id, *author).is_none();
                if is_new {
                    lines.push(notice(&format!("{} connected", self.who(*author))));
                }
            }
            Update::Peer { peer_id, .. } => {
                if let Some(author) = self.peers.remove(peer_id) {
                    lines.push(notice(&format!("{} disconnected", self.who(author))));
                }
            }
            Update::Named { author, from, nick, .. }
                if is_recent(*from) && self.nicks.get(author).is_some_and(|known| known != nick) =>
            {
                lines.push(notice(&format!("{} is now {}", self.who(*author), name(nick))));
                self.remember(*author, nick);
            }
            Update::Topic { room, topic } if is_recent(topic.key) => {
                let room = self.place(room);
                lines.push(notice(&format!("{room}: {} {}", self.who(topic.author), report::topic(topic))));
            }
            Update::Synced { received: 0, sent: 0, .. } => {}
            Update::Synced { room, .. } if room.is_conversation() => {}
            Update::Synced { room, peer_id, .. } => {
                let who = match self.peers.get(peer_id) {
                    Some(author) => self.who(*author),
                    None => format!("computer {peer_id}"),
                };
                lines.push(notice(&format!("{room}: synced with {who}")));
            }
            Update::ClockOff { offset_ms } => {
                self.ahead_ms = *offset_ms;
                lines.push(error(&report::clock_off(*offset_ms)));
            }
            Update::Forked { room, author } => lines.push(notice(&report::forked(room, &self.who(*author)))),
            Update::Lagged { missed } => lines.push(error(&report::lagged(*missed))),
            // That a relay works again comes as a warning, but is no error.
            Update::Warning { code: Code::RelayBack, message } => lines.push(notice(message)),
            Update::Warning { message, .. } => lines.push(error(message)),
            // A new name appears with the author's next message.
            _ => {}
        }
    }

    fn room_event(&mut self, room: &RoomName, state: &RoomState, lines: &mut Vec<OutputLine>) {
        match state {
            // The node opens all private rooms and conversations by itself, which is no news.
            RoomState::Open if room.is_alias() => {}
            RoomState::Open => {
                let is_new = self.rooms.insert(room.clone());
                let what = if is_new { "is open" } else { "is no longer paused" };
                lines.push(notice(&format!("{room} {what}")));
            }
            RoomState::Restarted => {
                if !room.is_alias() {
                    self.rooms.insert(room.clone());
                }
                lines.push(notice(&format!("{room} was restarted after a crash; nothing was lost")));
            }
            RoomState::Paused => {
                lines.push(error(&format!("{room} is paused: it accepts no new messages, but can be read")));
            }
            RoomState::Failed => {
                lines.push(error(&format!("{room} has failed: it keeps crashing; /restart {room} starts it again")));
            }
            RoomState::Left => {
                self.rooms.remove(room);
                self.future.forget(room);
                self.missing.remove(room);
                lines.push(notice(&format!("you have left {room}; /join {room} opens it again")));
            }
        }
    }

    fn history(&mut self, room: &RoomName, asked: &[Line], lines: &mut Vec<OutputLine>) {
        if asked.is_empty() {
            lines.push(notice(&format!("{room} has no messages yet")));
        }
        let mut before = None;
        for line in asked {
            self.remember(line.author, &line.nick);
            if Self::is_due(line) {
                let after = line.earlier.as_ref();
                lines.extend(divider(before, after).map(|text| notice(&text)));
                before = after;
                // The user asked for this line, so it is shown even if it was before. Noting it keeps its event from repeating it.
                self.shown.insert(line.key.id);
                self.printed.add(line);
                lines.push(self.timed(room, line));
            } else {
                self.future.hold(room, line);
            }
        }
    }

    fn added(&mut self, room: &RoomName, line: &Line, lines: &mut Vec<OutputLine>) {
        self.remember(line.author, &line.nick);
        if Self::is_due(line) {
            self.future.release(room, line.key);
            self.show_once(room, line, lines);
        } else {
            self.future.hold(room, line);
        }
    }

    /// Corrects a line that was printed with another text. Of other lines, only a recent change is news.
    fn revised(&mut self, room: &RoomName, revision: &Revision, lines: &mut Vec<OutputLine>) {
        let is_news = self.printed.revise(revision).unwrap_or_else(|| is_recent(revision.key));
        if !is_news {
            return;
        }
        let room = self.place(room);
        let who = self.who(revision.author);
        let time = self.clock.time(revision.to.time.millis());
        if revision.deleted {
            lines.push(notice(&format!("{room}: {who} deleted their message of {time}")));
        } else {
            lines.push(notice(&format!("{room}: {who} edited their message of {time}: {}", revision.text)));
        }
    }

    /// Whether to show a line now. Otherwise it is held until its time comes.
    fn is_due(line: &Line) -> bool {
        !line.future || line.own
    }

    fn show_once(&mut self, room: &RoomName, line: &Line, lines: &mut Vec<OutputLine>) {
        if self.shown.insert(line.key.id) {
            self.printed.add(line);
            lines.push(self.timed(room, line));
        }
    }

    /// Formats a line with its date, for readers who have no other context.
    pub fn dated(&self, line: &Line) -> String {
        format!("[{}] {}", self.clock.date_time(line.key.time.millis()), author_and_text(line, self.destination))
    }

    fn timed(&self, room: &RoomName, line: &Line) -> OutputLine {
        let time = self.clock.time(line.key.time.millis());
        let room = if self.rooms.len() > 1 || room.is_alias() {
            format!("{} ", visible(self.place(room)))
        } else {
            String::new()
        };
        OutputLine::Data([&room, "[", &time, "] ", &author_and_text(line, self.destination)].concat())
    }

    fn remember(&mut self, author: AuthorId, nick: &str) {
        if self.nicks.get(&author).is_some_and(|known| known == nick) {
            return;
        }
        if self.nicks.len() >= MAX_NICKS {
            self.nicks.clear();
        }
        self.nicks.insert(author, nick.chars().take(MAX_NICK_CHARS).collect());
    }

    fn who(&self, author: AuthorId) -> String {
        match self.nicks.get(&author) {
            Some(nick) if *nick != author.short() => format!("{} ({})", name(nick), author.short()),
            _ => author.short(),
        }
    }

    fn peer(&self, peer: &PeerInfo, far: &[FarPeer]) -> String {
        let who = peer.author.map_or_else(|| "unknown computer".to_owned(), |author| self.who(author));
        let rooms: Vec<&str> = peer.rooms.iter().map(RoomName::as_str).collect();
        let rooms = if rooms.is_empty() { "none of your open rooms".to_owned() } else { rooms.join(", ") };
        let clock = peer.clock_offset_ms.map(|offset| format!(", clock {offset:+} ms")).unwrap_or_default();
        let route = route::describe(peer, far).map(|route| format!(", {route}")).unwrap_or_default();
        let address = match self.destination {
            Destination::Screen => network::host(&peer.address),
            Destination::Pipe => peer.address.to_string(),
        };
        format!("{who} at {address}, in {rooms}{clock}{route}")
    }
}

/// Whether a message was written in the last minute. Older edits, names and topics come with a synced history, and
/// are not announced.
fn is_recent(key: Key) -> bool {
    key.time.millis().abs_diff(clock::now_millis()) < RECENT_MS
}

fn author_and_text(line: &Line, destination: Destination) -> String {
    let mut nick = without_brackets(&line.nick);
    if line.nick_shared {
        nick = format!("{nick} {}", line.author.short());
    }
    let who = if line.body.is_action() { ["* ", &nick].concat() } else { ["<", &nick, ">"].concat() };
    let said = attributed(line, who, &visible(&line.display_text()), destination);
    [said, marks(line, destination)].concat()
}

/// Returns what stands between two lines that were written in different rooms.
///
/// Each argument is the earlier room in which the line was written, or `None` for the current room.
pub fn divider(before: Option<&RoomName>, after: Option<&RoomName>) -> Option<String> {
    if before == after {
        return None;
    }
    match after {
        Some(room) => Some(format!("written in {room}")),
        None => before.map(|room| format!("moved here from {room}")),
    }
}

/// Returns what stands after the text of a line.
pub fn marks(line: &Line, destination: Destination) -> String {
    let retired_mark = match destination {
        Destination::Screen => " (sent with a replaced key)",
        Destination::Pipe => " (by a retired key)",
    };
    [
        (line.edited, " (edited)"),
        (line.pinned, " (pinned)"),
        (line.retired, retired_mark),
        (line.after_removal, " (no longer a member)"),
        (line.exposed, " (removed members can read this)"),
    ]
    .into_iter()
    .filter_map(|(applies, mark)| applies.then_some(mark))
    .collect()
}

fn with_notice((data, text): (Vec<String>, Option<String>)) -> impl Iterator<Item = OutputLine> {
    data.into_iter().map(OutputLine::Data).chain(text.map(|text| notice(&text)))
}

/// Formats data. The text may quote anybody, so it is escaped, as in notices and errors.
fn data(text: &str) -> OutputLine {
    OutputLine::Data(visible(text).into_owned())
}

pub(super) fn notice(text: &str) -> OutputLine {
    OutputLine::Notice(format!("* {}", visible(text)))
}

fn error(text: &str) -> OutputLine {
    OutputLine::Notice(format!("* error: {}", visible(text)))
}

fn imported(room: &RoomName, imported: &Imported) -> String {
    // The numbers would puzzle people, since they include reactions, edits and changes of name.
    let result = if imported.new > 0 { "imported" } else { "nothing new" };
    let mut line = format!("{}: {result}", visible(room.as_str()));
    for (number, what) in [
        (imported.unvouched, "that cannot be verified"),
        (imported.foreign, "from another room"),
        (imported.malformed, "malformed"),
    ] {
        if number > 0 {
            line += &format!(", {number} {what}");
        }
    }
    line
}

fn member(member: &Member) -> String {
    let here = match (member.own, member.online) {
        (true, _) => "you",
        (false, true) => "online",
        (false, false) => "offline",
    };
    let mut line =
        format!("{} ({}): {here}, {}", name(&member.nick), member.author.short(), count(member.messages, "message"));
    if member.missing > 0 {
        line += &format!(", refers to messages missing here: {}", member.missing);
    }
    if member.forked {
        line += ", writes from more than one device";
    }
    line
}

#[cfg(test)]
mod tests;
