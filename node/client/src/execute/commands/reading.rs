//! Reading and searching rooms.

use std::ops::Range;
use std::time::{Duration, Instant};

use distchat_node::{Code, Found, Key, Line, Page, Query, RoomName};

use super::rooms;
use super::run::Run;
use crate::base::units::Moment;
use crate::features::devices::old_key;
use crate::features::private::via::gaps;
use crate::features::{catch_up, files, members, search};
use crate::model::command::{HISTORY, HistorySelection, Listing};
use crate::model::report::Report;
use crate::rpc::{Client, MAX_FOUND, Problem, Room};

/// How many messages are read at once.
const PAGE_SIZE: usize = 256;
/// How often to check whether the search index is complete.
const INDEX_POLL: Duration = Duration::from_millis(100);
/// How long to wait for an index that makes no progress: the disk may be full.
const INDEX_PATIENCE: Duration = Duration::from_secs(10);

pub(super) async fn lines(run: &mut Run, page: Page) -> Result<(), Problem> {
    let room = run.room()?;
    let mut lines = room.lines(page.clone()).await?;
    let hides_muted = run.policy().is_person_in_chat() && run.context.guest.is_none();
    if hides_muted {
        lines.retain(|line| !line.muted);
    }
    run.tell(Report::Lines { room: room.name().clone(), page, lines }).await;
    Ok(())
}

pub(super) async fn topic(run: &mut Run) -> Result<(), Problem> {
    let room = run.room()?;
    let topic = room.topic().await?;
    let notice = match topic.as_ref().and_then(|topic| topic.current()) {
        // The quotation marks mark a user's text, which no front end rewords.
        Some(topic) if run.policy().is_person() => format!("topic of {}: “{topic}”", room.name()),
        Some(topic) => format!("topic of {}: {topic}", room.name()),
        None => format!("{} has no topic; /topic TEXT sets one", room.name()),
    };
    run.notice(notice).await;
    Ok(())
}

pub(super) async fn read(run: &mut Run, listing: Listing, sync: bool) -> Result<(), Problem> {
    let node = run.node();
    // This is asked first, because the visit opens the room.
    let absence = why_absent(&node, &run.current()?);
    let room = if sync { visit_in_sync(run).await? } else { rooms::visit_stored(run).await? };
    if !sync && let Some(why) = absence {
        let has_answer = Box::pin(catch_up_briefly(run, vec![room.name().clone()])).await?;
        if !has_answer {
            run.notice(format!("{why}, so newer messages may be missing: --sync fetches them first")).await;
        }
    }
    if !sync && run.outcome.behind.is_none() {
        mention_incomplete(run, std::slice::from_ref(room.name())).await;
    }
    Box::pin(report_gaps(run, &room, &listing, sync)).await?;
    if room.name().is_conversation() {
        point_to_old_key(run).await;
    }
    run.outcome.current = Some(room.name().clone());
    match listing {
        Listing::History(history) => print_history(run, room, &history).await?,
        Listing::Pins => lines(run, Page::Pinned).await?,
        Listing::Files { newest } => {
            let files = files::list(&room, newest).await?;
            run.tell(Report::File(files.into())).await;
        }
        Listing::Deferred(_) => {}
    }
    Ok(())
}

/// Says why the node has not been getting a room's messages, if it has not.
fn why_absent(node: &Client, room: &RoomName) -> Option<String> {
    if !node.is_attached() {
        return Some("distchat was not running".to_owned());
    }
    // A node opens a conversation whenever it has news, so a closed one lacks nothing.
    // It lists a private room only by its alias, so one that is named by its secret would always seem closed.
    let is_listed_if_open = room.is_public() || (room.is_alias() && !room.is_conversation());
    let is_closed = is_listed_if_open && node.room(room).is_none();
    is_closed.then(|| format!("{room} was not open in the running distchat"))
}

/// Catches up in those of these stored rooms that the user has not left, if anybody could answer. Returns whether
/// somebody has.
async fn catch_up_briefly(run: &mut Run, stored: Vec<RoomName>) -> Result<bool, Problem> {
    let node = run.node();
    let Some(patience) = run.policy().waiting.before_reading() else { return Ok(false) };
    let mut names = Vec::new();
    let mut could_get_news = false;
    for name in stored {
        if node.has_left(name.clone()).await? {
            continue;
        }
        // The node opens the other rooms by itself. A room that cannot be opened is read as it is.
        let is_open = if name.is_public() { node.visit_room(&name).await.is_ok() } else { node.room(&name).is_some() };
        if is_open {
            could_get_news = could_get_news || catch_up::could_get_news(&node, &name).await.unwrap_or(false);
            names.push(name);
        }
    }
    if !could_get_news {
        return Ok(false);
    }
    match catch_up::wait_briefly(&node, &names, patience).await {
        Ok(has_answer) => Ok(has_answer),
        Err(why) => {
            run.outcome.behind = Some(catch_up::behind(why));
            Ok(true)
        }
    }
}

/// Visits the current room, and waits until it is in sync. If that fails, what is here can still be read.
async fn visit_in_sync(run: &mut Run) -> Result<Room, Problem> {
    let node = run.node();
    let name = run.current()?;
    let room = node.visit_room(&name).await?;
    let timeout = run.policy().waiting.for_first_peer(&node);
    let caught_up = catch_up::wait_within(&node, &name, timeout).await;
    // This is asked last, since a restored profile may have learnt of other members only now.
    if catch_up::could_get_news(&node, &name).await? {
        run.outcome.behind = caught_up.err().map(catch_up::behind);
    }
    Ok(room)
}

/// Says which days a room may lack. With `sync`, the command fails if messages of the listed times may yet come.
async fn report_gaps(run: &mut Run, room: &Room, listing: &Listing, sync: bool) -> Result<(), Problem> {
    let node = run.node();
    if sync {
        gaps::settle(&node, room.name()).await?;
    }
    let open = gaps::of(&node, room.name()).await?;
    let has_caught_up = sync && run.outcome.behind.is_none();
    if !has_caught_up {
        run.notices(gaps::notice(&open)).await;
        return Ok(());
    }
    let has_holes = room.fingerprint().await?.missing > 0;
    let hole_notice = has_holes.then(|| catch_up::still_missing(room.name()));
    let Some(notice) = gaps::notice(&open).or(hole_notice) else { return Ok(()) };
    let listed = listed_times(room, listing).await?;
    let is_gap_listed =
        open.iter().any(|gap| listed.start.max(gap.from_ms.unwrap_or(0)) < listed.end.min(gap.until_ms));
    if is_gap_listed || may_fill_hole(room, listed).await? {
        run.outcome.behind = Some(Problem::new(Code::Unconfirmed, notice));
    } else {
        run.notice(notice).await;
    }
    Ok(())
}

/// Whether a message of these times is missing, and a member who is offline may have it. Those online have been asked.
async fn may_fill_hole(room: &Room, times: Range<u64>) -> Result<bool, Problem> {
    if !room.has_holes(times.start, times.end).await? {
        return Ok(false);
    }
    let others = members::others(room.client(), room.name()).await?;
    Ok(others.iter().any(|member| !member.online))
}

/// Returns the times at which a further message could change a listing, in milliseconds since 1970.
async fn listed_times(room: &Room, listing: &Listing) -> Result<Range<u64>, Problem> {
    match listing {
        Listing::History(history) => selected_times(&room.clone().with_earlier(true), history).await,
        Listing::Deferred(Some(history)) => selected_times(&room.clone().with_earlier(false), history).await,
        Listing::Deferred(None) => Ok(Range::default()),
        Listing::Pins => Ok(0..u64::MAX),
        Listing::Files { newest } => {
            let files = room.files(*newest).await?;
            let keys: Vec<Key> = files.iter().map(|file| file.file.key).collect();
            Ok(page_start_ms(&keys, *newest)..u64::MAX)
        }
    }
}

async fn selected_times(room: &Room, history: &HistorySelection) -> Result<Range<u64>, Problem> {
    let until_ms = history.until.map_or(u64::MAX, Moment::millis);
    if let Some(since) = history.since {
        return Ok(since.millis()..until_ms);
    }
    let count = history.newest.unwrap_or(HISTORY);
    let page = history.until.map_or(Page::Newest(count), |until| Page::Before(until.place(), count));
    let lines = room.lines(page).await?;
    let keys: Vec<Key> = lines.iter().map(|line| line.key).collect();
    Ok(page_start_ms(&keys, count)..until_ms)
}

/// Returns how far back a page of the newest `count` reaches. One that is not full has space for any older message.
fn page_start_ms(keys: &[Key], count: usize) -> u64 {
    if keys.len() < count {
        return 0;
    }
    keys.iter().min().map_or(u64::MAX, |oldest| oldest.time.millis())
}

/// Says which days these rooms may lack. An empty list stands for all rooms.
pub(super) async fn mention_gaps(run: &mut Run, rooms: &[RoomName]) -> Result<(), Problem> {
    if run.context.guest.is_some() {
        return Ok(());
    }
    let node = run.node();
    let mut open = if rooms.is_empty() { node.gaps().await? } else { Vec::new() };
    for room in rooms {
        open.extend(gaps::of(&node, room).await?);
    }
    run.notices(gaps::notice(&open)).await;
    Ok(())
}

/// Says which of these rooms are known to be incomplete. An empty list stands for all rooms.
async fn mention_incomplete(run: &mut Run, names: &[RoomName]) {
    let node = run.node();
    // A node that was started for this command fails it instead.
    if run.context.guest.is_some() || run.policy().waiting.ends_node(&node) {
        return;
    }
    let warnings = Box::pin(catch_up::incomplete_warnings(&node, names)).await;
    run.notices(warnings).await;
}

async fn print_history(run: &mut Run, room: Room, history: &HistorySelection) -> Result<(), Problem> {
    let room = room.with_earlier(true);
    let until = history.until.map(Moment::place);
    if let Some(since) = history.since {
        return print_between(run, &room, since.place(), until).await;
    }
    // Reading one extra line shows whether the default limit leaves anything out.
    let count = history.newest.unwrap_or(HISTORY + 1);
    let page = until.map_or(Page::Newest(count), |until| Page::Before(until, count));
    let mut lines = room.lines(page).await?;
    let is_cut = history.newest.is_none() && lines.len() > HISTORY;
    if is_cut {
        lines.remove(0);
        run.notice(format!("these are only the newest {HISTORY}: -n N or --since WHEN prints more")).await;
    }
    print(run, &room, lines).await;
    Ok(())
}

async fn print_between(run: &mut Run, room: &Room, mut after: Key, until: Option<Key>) -> Result<(), Problem> {
    loop {
        let mut page = room.lines(Page::After(after, PAGE_SIZE)).await?;
        if let Some(until) = until {
            page.retain(|line| line.key < until);
        }
        let last_of_full_page = page.get(PAGE_SIZE - 1).map(|line| line.key);
        print(run, room, page).await;
        match last_of_full_page {
            Some(last) => after = last,
            None => return Ok(()),
        }
    }
}

async fn print(run: &mut Run, room: &Room, lines: Vec<Line>) {
    for line in lines {
        run.tell(Report::Line { room: room.name().clone(), line: line.into() }).await;
    }
}

pub(super) async fn search(run: &mut Run, words: String) -> Result<(), Problem> {
    let found = search::run(&run.node(), &words).await?;
    run.tell(Report::Found(found)).await;
    point_to_old_key(run).await;
    mention_incomplete(run, &[]).await;
    Box::pin(mention_gaps(run, &[])).await?;
    Ok(())
}

/// Says where the direct messages from before the user replaced their key are, if there are any.
async fn point_to_old_key(run: &mut Run) {
    if run.context.guest.is_none() {
        let node = run.node();
        let hint = old_key::messages_hint(&node).await;
        run.notices(hint).await;
    }
}

pub(super) async fn find(run: &mut Run, query: Query, newest: usize) -> Result<(), Problem> {
    Box::pin(catch_up_for_search(run, &query.rooms)).await?;
    // The name of any other room has been looked up already.
    for room in query.rooms.iter().filter(|room| room.is_public()) {
        if !rooms::is_stored(&run.node(), room).await? {
            return Err(rooms::no_such_room(room));
        }
    }
    let found = find_when_indexed(run, &query, newest).await?;
    let hits = found.hits.len();
    let is_complete = found.indexing.is_none();
    run.tell(Report::Found(found)).await;
    if query.rooms.is_empty() || query.rooms.iter().any(|room| room.is_conversation()) {
        point_to_old_key(run).await;
    }
    mention_incomplete(run, &query.rooms).await;
    Box::pin(mention_gaps(run, &query.rooms)).await?;
    if let Some(behind) = run.outcome.behind.take() {
        return Err(behind);
    }
    match hits {
        MAX_FOUND if newest > MAX_FOUND => {
            Err(Problem::new(Code::Usage, format!("only the newest {MAX_FOUND} are shown: add words to find others")))
        }
        0 if is_complete => Err(Problem::already_told(Code::NothingFound)),
        0 => Err(Problem::new(Code::Search, "nothing was found so far; try again later")),
        _ => Ok(()),
    }
}

/// Lets a node that was started for a search catch up in these rooms. An empty list stands for all rooms.
async fn catch_up_for_search(run: &mut Run, searched: &[RoomName]) -> Result<(), Problem> {
    let node = run.node();
    if !run.policy().waiting.ends_node(&node) {
        return Ok(());
    }
    let mut stored: Vec<RoomName> = node.stored_rooms().await?.into_iter().map(|room| room.name).collect();
    stored.retain(|name| searched.is_empty() || searched.contains(name));
    catch_up_briefly(run, stored).await?;
    Ok(())
}

/// Searches. If the node ends with this command, first waits for the index, which would otherwise never be completed.
///
/// A node that keeps running completes the index by itself. That may take long while much is written, so it is not awaited.
async fn find_when_indexed(run: &mut Run, query: &Query, newest: usize) -> Result<Found, Problem> {
    let node = run.node();
    let awaits_index = run.policy().waiting.ends_node(&node);
    let mut done = 0;
    let mut last_progress = Instant::now();
    loop {
        let found = node.find(query.clone(), newest).await?;
        if !awaits_index {
            return Ok(found);
        }
        let Some(indexing) = found.indexing else { return Ok(found) };
        if indexing.done != done {
            done = indexing.done;
            last_progress = Instant::now();
        } else if last_progress.elapsed() > INDEX_PATIENCE {
            return Ok(found);
        }
        run.tell(Report::Indexing { done, of: indexing.of }).await;
        tokio::time::sleep(INDEX_POLL).await;
    }
}
