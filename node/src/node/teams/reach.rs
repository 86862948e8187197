//! Finds the members who miss a mention, because they are online but do not receive its room, or are not in it.

use std::{collections::BTreeSet, ops::RangeInclusive, time::Duration};

use distchat_crdt::{AuthorId, Key, team::TeamId};
use tokio::time::{Instant, sleep};

use crate::{
    model::{
        error::RoomError,
        inbox::names::Names,
        line::{Line, Page},
        private::Person,
        state::preceding,
        text::address::{addressed, first_name},
    },
    net::{Network, teams::clearance::Clearances},
    node::wiring::Wiring,
    room::Room,
};

/// How long a member may take to open a room that is new, or after their start.
const OPENING_TIME: Duration = Duration::from_secs(5);
/// How long after its start a node has met the members who are online.
const MEETING_TIME: Duration = Duration::from_secs(1);
/// No event reports a peer's subscriptions.
const POLL: Duration = Duration::from_millis(100);
/// How many lines are read at once.
const PAGE: usize = 256;

/// Tells which members receive a room.
#[derive(Clone)]
pub(super) struct Reach {
    network: Network,
    clearances: Clearances,
    started: Instant,
}

impl Reach {
    pub(super) fn new(wiring: &Wiring) -> Self {
        let network = wiring.shared.network.clone();
        let clearances = wiring.account.clearances().clone();
        Self { network, clearances, started: Instant::now() }
    }

    pub(super) fn online(&self, team: TeamId) -> BTreeSet<AuthorId> {
        self.clearances.authors_inside(team)
    }

    /// Returns those of the members who are online, and receive the room on none of their connected devices. For
    /// [`MEETING_TIME`] after the start, all members count as online.
    pub(super) async fn absent(
        &self,
        team: TeamId,
        room: &Room,
        mut members: BTreeSet<AuthorId>,
    ) -> Result<BTreeSet<AuthorId>, RoomError> {
        if self.started.elapsed() >= MEETING_TIME {
            let online = self.online(team);
            members.retain(|member| online.contains(member));
        }
        let subscribers = self.network.subscribers().await.map_err(|_| RoomError::Closed)?;
        let room_topic = room.slot().id.topic();
        let of_room = subscribers.into_iter().filter(|(topic, _)| *topic == room_topic);
        for peer in of_room.flat_map(|(_, peers)| peers) {
            if let Some(author) = self.clearances.author_of(team, peer) {
                members.remove(&author);
            }
        }
        Ok(members)
    }

    /// Gives absent members time to open the room, and returns those who do not.
    pub(super) async fn still_absent(
        &self,
        team: TeamId,
        room: &Room,
        mut members: BTreeSet<AuthorId>,
    ) -> Result<BTreeSet<AuthorId>, RoomError> {
        let deadline = Instant::now() + OPENING_TIME;
        while !members.is_empty() && Instant::now() < deadline {
            sleep(POLL).await;
            members = self.absent(team, room, members).await?;
        }
        Ok(members)
    }
}

fn names_of(members: &[Person]) -> Names {
    Names::of(members.iter().map(|member| (member.author, member.nick.as_deref().unwrap_or_default())))
}

/// The colleagues whom a line in a room may fail to reach.
pub(super) struct Audience {
    absent: Vec<Person>,
    /// Everybody in the room, with the absent.
    inside: Names,
    outside: Names,
}

impl Audience {
    pub(super) fn new(absent: Vec<Person>, inside: &[Person], outside: &[Person]) -> Self {
        Self { absent, inside: names_of(inside), outside: names_of(outside) }
    }

    /// Returns those who are absent or outside, and whom the user has addressed in this stretch of the room.
    pub(super) async fn addressees(
        &self,
        room: &Room,
        keys: RangeInclusive<Key>,
    ) -> Result<BTreeSet<AuthorId>, RoomError> {
        let mut found = BTreeSet::new();
        let mut position = preceding(*keys.start());
        while position < *keys.end() {
            let lines = room.lines_since_move(Page::After(position, PAGE)).await?;
            for line in &lines {
                if line.own && keys.contains(&line.key) {
                    found.extend(self.addressees_of(line));
                }
            }
            let Some(last) = lines.last() else { break };
            position = last.key;
        }
        Ok(found)
    }

    fn addressees_of(&self, line: &Line) -> Vec<AuthorId> {
        let absent = self.absent.iter().filter(|person| is_for(line, person, &self.inside));
        let mut found: Vec<AuthorId> = absent.map(|person| person.author).collect();
        // Only an `@` counts here: people talk about colleagues who are not in the room.
        for mention in self.outside.mentions(line.text()) {
            let with_surname = format!("{} ", mention.text);
            let means_insider = line
                .mentions
                .iter()
                .any(|inside| inside.text == mention.text || inside.text.starts_with(&with_surname));
            if !means_insider {
                found.extend(mention.authors);
            }
        }
        found
    }
}

fn is_for(line: &Line, person: &Person, names: &Names) -> bool {
    let is_mentioned = line.mentions.iter().any(|mention| mention.authors.contains(&person.author));
    let quoted = line.quote.as_ref().and_then(|quote| quote.line.as_ref());
    let is_answered = quoted.is_some_and(|quoted| quoted.author == person.author && quoted.bot.is_none());
    let nick = person.nick.as_deref().unwrap_or_default();
    let unique_first_name = first_name(nick).filter(|name| names.reaches(name, person.author));
    let mut bare_names = unique_first_name.into_iter().chain([nick]);
    is_mentioned || is_answered || bare_names.any(|name| !addressed(line.text(), name).is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::line::{Body, Quote};

    fn person(number: u8, nick: &str) -> Person {
        Person { author: AuthorId([number; 32]), nick: Some(nick.to_owned()) }
    }

    fn line_by(sender: &Person, text: &str) -> Line {
        Line::new(Key::MIN, sender.author, String::new(), 0, Body::Text(text.to_owned()))
    }

    #[test]
    fn shared_first_name_and_reply_to_a_webhook_are_not_for_a_person() {
        let members = [person(1, "Ann Roth"), person(2, "Bob"), person(3, "Ann")];
        let [roth, bob, _] = &members;
        let names = names_of(&members);
        let greeting = line_by(bob, "hi Ann");
        assert!(is_for(&greeting, roth, &names_of(&members[..2])));
        assert!(!is_for(&greeting, roth, &names));

        for (bot, is_answered) in [(None, true), (Some("ci"), false)] {
            let mut quoted = line_by(roth, "the build is red");
            quoted.bot = bot.map(|name| name.parse().unwrap());
            let mut reply = line_by(bob, "again?");
            reply.quote = Some(Quote { key: quoted.key, line: Some(Box::new(quoted)) });
            assert_eq!(is_for(&reply, roth, &names), is_answered);
        }
    }
}
