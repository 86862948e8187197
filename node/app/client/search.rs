//! The argument of `/search`: words, and filters such as `in:general`, `from:ana`, `since:1d` and `until:today`.

use distchat_node::{Found, Query, RoomName};

use super::moment::Moment;
use super::rpc::{Client, Problem};

/// How many messages are found at most.
const FOUND: usize = 200;

pub(crate) async fn run(node: &Client, text: &str) -> Result<Found, Problem> {
    let mut query = query(text).map_err(|why| Problem::new("usage", why))?;
    for room in &mut query.rooms {
        *room = node.resolve(room, Vec::new()).await?;
    }
    node.find(query, FOUND).await
}

fn query(text: &str) -> Result<Query, String> {
    let (mut query, mut words) = (Query::default(), Vec::new());
    for word in text.split_whitespace() {
        let moment = |when| Moment::parse(when).map(|when| Some(when.millis())).map_err(|why| format!("{word}: {why}"));
        match word.split_once(':').filter(|(_, value)| !value.is_empty()) {
            Some(("in", room)) => {
                query.rooms.push(RoomName::parse_local(room).map_err(|why| format!("{word}: {why}"))?)
            }
            Some(("from", who)) => query.author = Some(who.trim_start_matches('@').to_owned()),
            Some(("since", when)) => query.since_ms = moment(when)?,
            Some(("until", when)) => query.until_ms = moment(when)?,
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
        assert!(query("until:soon").unwrap_err().starts_with("until:soon: give a duration"));
    }
}
