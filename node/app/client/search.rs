//! The argument of `/search`: words, and filters such as `in:general`, `from:ana`, `since:1d` and `until:today`.

use distchat_node::{Found, GUEST_MARK, Hit, Member, Page, Query, RoomName, SearchError};

use super::rpc::{Client, Problem, Room};
use super::units::Moment;

/// How many messages are found at most.
const FOUND: usize = 200;
/// Phones make curly ones of those that are typed.
const QUOTES: [char; 4] = ['"', '“', '”', '„'];
/// Among how many members [`within`] looks up a name.
const MEMBERS: usize = 1_000;

pub(crate) async fn run(node: &Client, text: &str) -> Result<Found, Problem> {
    let mut query = query(text).map_err(|why| Problem::new("usage", why))?;
    for room in &mut query.rooms {
        *room = node.resolve(room, Vec::new()).await?;
    }
    let found = node.find(query.clone(), FOUND).await?;
    match query.author.as_mut().filter(|_| found.hits.is_empty()) {
        // People call a guest by the name alone.
        Some(who) => who.push_str(GUEST_MARK),
        None => return Ok(found),
    }
    Ok(node.find(query, FOUND).await.unwrap_or(found))
}

/// Like [`run`], for a user who goes to a hit. One that the current room shows counts as in that room, so that a reply does
/// not go to an earlier room.
pub(crate) async fn from_room(node: &Client, current: Option<&RoomName>, text: &str) -> Result<Found, Problem> {
    let mut found = run(node, text).await?;
    let Some(room) = current.filter(|room| room.is_private()).and_then(|room| node.room(room)) else {
        return Ok(found);
    };
    let shown = room.lines(Page::These(found.hits.iter().map(|hit| hit.message.key).collect())).await?;
    for hit in found.hits.iter_mut().filter(|hit| shown.iter().any(|line| line.key == hit.message.key)) {
        hit.room = room.name().clone();
    }
    Ok(found)
}

/// Searches for somebody who may know of this room only. Neither hits nor errors depend on any other.
pub(crate) async fn within(room: &Room, text: &str) -> Result<Vec<Hit>, Problem> {
    let mut query = query(text).map_err(|why| Problem::new("usage", why))?;
    if query.rooms.iter().any(|named| named != room.name()) {
        return Err(Problem::new("forbidden", format!("you can search only in {}", room.name())));
    }
    if query == Query::default() {
        return Err(SearchError::Empty.into());
    }
    query.rooms = vec![room.name().clone()];
    let Some(who) = query.author.take() else { return Ok(room.client().find(query, FOUND).await?.hits) };
    // The node would also take the names that people have in other rooms.
    let mut hits = Vec::new();
    for member in room.members(MEMBERS).await?.iter().filter(|member| is_called(member, &who)) {
        query.author = Some(member.author.to_string());
        hits.extend(room.client().find(query.clone(), FOUND).await?.hits);
        hits.sort_by_key(|hit| std::cmp::Reverse(hit.message.key));
        hits.truncate(FOUND);
    }
    Ok(hits)
}

/// Whether this is the member's current name, without a guest's mark, or the start of their key.
fn is_called(member: &Member, who: &str) -> bool {
    let who = who.to_lowercase();
    member.nick.trim_end_matches(GUEST_MARK).to_lowercase() == who.trim_end_matches(GUEST_MARK)
        || (who.len() >= 4 && member.author.to_string().starts_with(&who))
}

fn query(text: &str) -> Result<Query, String> {
    let (mut query, mut words) = (Query::default(), Vec::new());
    let mut rest = text.split_whitespace();
    while let Some(word) = rest.next() {
        let moment = |when: String| Moment::parse(&when).map(Moment::millis).map_err(|why| format!("{word}: {why}"));
        let mut unquoted = |start: &str, what: &str| {
            let mut value = start.trim_start_matches(QUOTES).to_owned();
            while start.starts_with(QUOTES) && !value.ends_with(QUOTES) {
                value = format!("{value} {}", rest.next().ok_or(format!("the {what} lacks its closing quote"))?);
            }
            Ok::<_, String>(value.trim_matches(QUOTES).trim().to_owned())
        };
        match word.split_once(':').filter(|(_, value)| !value.is_empty()) {
            Some(("in", room)) => {
                query.rooms.push(RoomName::parse_local(room).map_err(|why| format!("{word}: {why}"))?)
            }
            Some(("from", who)) if who.starts_with(QUOTES) => query.author = Some(unquoted(who, "name behind from:")?),
            Some(("from", who)) => query.author = Some(who.trim_start_matches('@').to_owned()),
            Some(("since", when)) => query.since_ms = Some(moment(unquoted(when, "time behind since:")?)?),
            Some(("until", when)) => query.until_ms = Some(moment(unquoted(when, "time behind until:")?)?),
            _ => words.push(word),
        }
    }
    query.words = words.join(" ");
    Ok(query)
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
