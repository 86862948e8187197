//! The argument of `/search`: words, and filters such as `in:general`, `from:ana`, `since:1d` and `until:today`.

use std::collections::BTreeSet;
use std::ops::Range;

use distchat_node::{AuthorId, Code, Found, GUEST_MARK, Key, Member, Page, Query, RoomName, SearchError, TaggedName};

use crate::base::room_kind::RoomKind;
use crate::base::units::Moment;
use crate::features::team::lookup;
use crate::rpc::{Client, Problem, Room};

/// How many messages are found at once.
const HITS_PER_PAGE: usize = 200;
const MIN_KEY_DIGITS: usize = 4;
/// The quotation marks around a filter's value. Phones turn straight ones into curly ones.
const QUOTES: [char; 4] = ['"', '“', '”', '„'];
/// Among how many members of a room a name is looked up, and in how many rooms.
const SEARCHED_MEMBERS: usize = 1_000;
const SEARCHED_ROOMS: usize = 64;
/// Filters that other chat programs have, and that get an explanation. Any other word with a colon is simply searched.
const FOREIGN_FILTERS: [&str; 9] = ["has", "is", "to", "with", "on", "during", "before", "after", "mentions"];

/// Whose messages a search finds.
enum Senders {
    Anybody,
    /// Names or keys, as [`Query::author`] takes them. An empty list finds nothing.
    OneOf(Vec<String>),
}

/// A page of hits.
#[derive(Debug)]
pub struct Results {
    pub found: Found,
    /// Whether there are older ones.
    pub more: bool,
}

/// Returns the newest hits for a script, to which a filter that matches nothing is no error.
pub async fn run(node: &Client, text: &str) -> Result<Found, Problem> {
    let (results, _unknown_filter) = everywhere(node, text, None).await?;
    Ok(results.found)
}

/// Returns the hits before a place, for a person.
///
/// A hit in an earlier room is reported in the current room if that shows it, so that a reply goes to the current room.
pub async fn page(
    node: &Client,
    current: Option<&RoomName>,
    text: &str,
    before: Option<Key>,
) -> Result<Results, Problem> {
    let (mut results, complaint) = Box::pin(everywhere(node, text, before)).await?;
    if let Some(why) = complaint.or_else(|| foreign_filter(text, &results)) {
        return Err(Problem::new(Code::Usage, why));
    }
    if let Some(room) = current.filter(|room| RoomKind::of(room).has_invitation()).and_then(|room| node.room(room)) {
        let hits = &mut results.found.hits;
        let shown = room.lines(Page::These(hits.iter().map(|hit| hit.message.key).collect())).await?;
        for hit in hits.iter_mut().filter(|hit| shown.iter().any(|line| line.key == hit.message.key)) {
            hit.room = room.name().clone();
        }
    }
    Ok(results)
}

/// Searches for somebody who may know of this room only. Neither hits nor errors depend on any other.
pub async fn page_within(room: &Room, me: AuthorId, text: &str, before: Option<Key>) -> Result<Results, Problem> {
    let mut query = query(text).map_err(|why| Problem::new(Code::Usage, why))?;
    if query.rooms.iter().any(|named| named != room.name() && !is_short_for(named, room.name())) {
        return Err(Problem::new(Code::Forbidden, format!("you can search only in {}", room.name())));
    }
    if query == Query::default() {
        return Err(SearchError::Empty.into());
    }
    query.rooms = vec![room.name().clone()];
    query.before = before;
    let senders = match &query.author {
        None => Senders::Anybody,
        Some(who) if who.eq_ignore_ascii_case("me") => Senders::OneOf(vec![me.to_string()]),
        // The name is looked up here, because the node would also match the names that people have in other rooms.
        Some(who) => Senders::OneOf(called(&room.members(SEARCHED_MEMBERS).await?, who)),
    };
    let results = by_senders(room.client(), &query, senders).await?;
    match foreign_filter(text, &results) {
        Some(why) => Err(Problem::new(Code::Usage, why)),
        None => Ok(results),
    }
}

/// Returns where a line has the words of a search, in bytes.
pub fn matches(search: &str, line: &str) -> Vec<Range<usize>> {
    query(search).map(|query| query.matches(line)).unwrap_or_default()
}

/// Searches all rooms. Also returns a complaint about the first filter that names an unknown room or person.
async fn everywhere(node: &Client, text: &str, before: Option<Key>) -> Result<(Results, Option<String>), Problem> {
    let mut query = query(text).map_err(|why| Problem::new(Code::Usage, why))?;
    let mut complaint = None;
    query.before = before;
    for typed in std::mem::take(&mut query.rooms) {
        let private = private_rooms_called(node, &typed).await?;
        let is_private = !private.is_empty();
        query.rooms.extend(private);
        let room = match node.resolve(&typed).await {
            Err(_) if is_private => continue,
            resolved => resolved?,
        };
        let stored: Vec<RoomName> = node.stored_rooms().await?.into_iter().map(|stored| stored.name).collect();
        if !stored.contains(&room) {
            let meant: Vec<RoomName> = stored.into_iter().filter(|name| is_short_for(&typed, name)).collect();
            if meant.is_empty() && !is_private && complaint.is_none() {
                complaint = Some(format!("in:{typed}: you have no room of this name"));
            }
            query.rooms.extend(meant);
        }
        // An unknown room is kept, too: an empty list would search all rooms.
        query.rooms.push(room);
    }
    let senders = match &query.author {
        None => Senders::Anybody,
        // Somebody else may be called "me", so the word is also searched as a name.
        Some(who) if who.eq_ignore_ascii_case("me") => Senders::OneOf(vec![node.author().to_string(), who.clone()]),
        Some(who) => {
            let authors = authors(node, who).await?;
            if authors.is_empty() && complaint.is_none() {
                complaint = Some(format!("from:{who}: nobody has this name"));
            }
            // If a member and a guest have this name, the guest's messages are searched only if the member has no hit.
            let has_namesake = authors.len() > 1 && authors.contains(who);
            let means_member = has_namesake && !node.find(query.clone(), 1).await?.hits.is_empty();
            Senders::OneOf(if means_member { vec![who.clone()] } else { authors })
        }
    };
    Ok((by_senders(node, &query, senders).await?, complaint))
}

/// Returns the teams' private rooms that a name without digits means, such as `deal` or `acme/deal`.
async fn private_rooms_called(node: &Client, typed: &RoomName) -> Result<Vec<RoomName>, Problem> {
    let mut rooms = Vec::new();
    let Ok(name) = RoomName::parse_local(typed.as_str().trim_start_matches('#')) else { return Ok(rooms) };
    for team in node.teams().await? {
        if name.is_public() || name.team() == Some(team.name.as_str()) {
            rooms.extend(lookup::fitting(&team, &name).into_iter().map(|private| private.room.clone()));
        }
    }
    Ok(rooms)
}

/// Whether a user means a room by its name as lists show it: with a `#`, or without its team.
fn is_short_for(typed: &RoomName, room: &RoomName) -> bool {
    let typed = typed.as_str();
    let room = room.as_str();
    match typed.strip_prefix('@') {
        Some(person) => room.strip_prefix("dm/") == Some(person),
        None => room.rsplit('/').next() == Some(typed.trim_start_matches('#')),
    }
}

/// Returns the values of [`Query::author`] that a user means by a name.
async fn authors(node: &Client, who: &str) -> Result<Vec<String>, Problem> {
    let mut found = Vec::new();
    // People call a guest by the name alone.
    for name in [who.to_owned(), format!("{who}{GUEST_MARK}")] {
        let mut query = Query::default();
        query.author = Some(name.clone());
        let written = node.find(query, 1).await?;
        let may_have_written = !written.hits.is_empty() || written.indexing.is_some();
        if may_have_written {
            found.push(name);
        }
    }
    if !found.is_empty() {
        return Ok(found);
    }

    let mut members = Vec::new();
    for room in node.rooms().iter().filter_map(|info| node.room(&info.name)).take(SEARCHED_ROOMS) {
        // A room that cannot answer now must not stop a search in the others.
        members.extend(room.members(SEARCHED_MEMBERS).await.unwrap_or_default());
    }
    Ok(called(&members, who))
}

/// Returns the keys of the members who have this name, or else have it as a first or last name.
fn called(members: &[Member], who: &str) -> Vec<String> {
    let is_exact = members.iter().any(|member| is_called(member, who));
    let has_word =
        |member: &Member| member.nick.to_lowercase().split_whitespace().any(|word| word == who.to_lowercase());
    let meant = members.iter().filter(|member| if is_exact { is_called(member, who) } else { has_word(member) });
    let keys: BTreeSet<String> = meant.map(|member| member.author.to_string()).collect();
    keys.into_iter().collect()
}

/// Runs a query once for each sender, and merges the hits into one page. An extra hit shows whether there are more.
async fn by_senders(node: &Client, query: &Query, senders: Senders) -> Result<Results, Problem> {
    let author_filters = match senders {
        Senders::Anybody => vec![None],
        Senders::OneOf(names) => names.into_iter().map(Some).collect(),
    };
    let mut found = Found { hits: Vec::new(), indexing: None };
    let mut query = query.clone();
    for author in author_filters {
        query.author = author;
        let Found { hits, indexing } = node.find(query.clone(), HITS_PER_PAGE + 1).await?;
        found.hits.extend(hits);
        found.hits.sort_by_key(|hit| std::cmp::Reverse(hit.message.key));
        found.hits.dedup_by_key(|hit| hit.message.key);
        found.hits.truncate(HITS_PER_PAGE + 1);
        found.indexing = indexing;
    }
    let more = found.hits.len() > HITS_PER_PAGE;
    found.hits.truncate(HITS_PER_PAGE);
    Ok(Results { found, more })
}

/// Explains a search without hits that has a filter of another chat.
fn foreign_filter(text: &str, results: &Results) -> Option<String> {
    if !results.found.hits.is_empty() {
        return None;
    }
    let mut pairs = text.split_whitespace().filter_map(|word| word.split_once(':'));
    let (name, _) =
        pairs.find(|(name, value)| !value.is_empty() && FOREIGN_FILTERS.contains(&&*name.to_lowercase()))?;
    Some(format!("{name}: is an unknown filter; there are in:, from:, since: and until:"))
}

/// Whether this is the member's current name, without a guest's mark or with a tag, or the start of their key.
fn is_called(member: &Member, who: &str) -> bool {
    let who = who.to_lowercase();
    member.nick.trim_end_matches(GUEST_MARK).to_lowercase() == who.trim_end_matches(GUEST_MARK)
        || (who.len() >= MIN_KEY_DIGITS && member.author.to_string().starts_with(&who))
        || TaggedName::parse(&who).is_some_and(|name| name.means(member.author, &member.nick))
}

fn query(text: &str) -> Result<Query, String> {
    let mut query = Query::default();
    let mut words = Vec::new();
    let mut rest = text.split_whitespace();
    while let Some(word) = rest.next() {
        let moment = |when: String| Moment::parse(&when).map(Moment::millis).map_err(|why| format!("{word}: {why}"));
        let mut unquoted = |start: &str, what: &str| read_value(start, &mut rest, what);
        match word.split_once(':').filter(|(_, value)| !value.is_empty()) {
            Some(("in", room)) => {
                // The name of a public room may really begin with `#`, so that is dropped only before an alias.
                let room = room.strip_prefix('#').filter(|name| name.contains('/')).unwrap_or(room);
                query.rooms.push(RoomName::parse_local(room).map_err(|why| format!("{word}: {why}"))?)
            }
            Some(("from", who)) if who.starts_with(QUOTES) => query.author = Some(unquoted(who, "name behind from:")?),
            Some(("from", who)) => query.author = Some(who.trim_start_matches('@').to_owned()),
            Some(("since", when)) => {
                let when = unquoted(when, "time behind since:")?;
                query.since_ms = Some(moment(when)?);
            }
            Some(("until", when)) => {
                let when = unquoted(when, "time behind until:")?;
                query.until_ms = Some(moment(when)?);
            }
            _ => words.push(word),
        }
    }
    query.words = words.join(" ");
    Ok(query)
}

/// Reads the value of a filter. If `start` opens a quotation, takes words from `rest` until one closes it.
fn read_value(start: &str, rest: &mut std::str::SplitWhitespace<'_>, what: &str) -> Result<String, String> {
    let mut value = start.trim_start_matches(QUOTES).to_owned();
    while start.starts_with(QUOTES) && !value.ends_with(QUOTES) {
        let word = rest.next().ok_or_else(|| format!("the {what} lacks its closing quote"))?;
        value = format!("{value} {word}");
    }
    Ok(value.trim_matches(QUOTES).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_are_taken_from_the_words() {
        let parsed = query("from:@ana see http://x in:Rust since:@5 from:").unwrap();
        assert_eq!((&*parsed.words, parsed.author.as_deref()), ("see http://x from:", Some("ana")));
        assert_eq!((parsed.rooms[0].as_str(), parsed.since_ms, parsed.until_ms), ("rust", Some(5000), None));
        assert_eq!(query("since:\"23 Nov 2026\" tea").unwrap().since_ms, query("since:2026-11-23").unwrap().since_ms);
        assert!(query("until:soon").unwrap_err().starts_with("until:soon: give a duration"));
    }
}
