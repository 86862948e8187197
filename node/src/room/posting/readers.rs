//! Refuses a post or an invitation that somebody would read who is known not to be meant.
//!
//! This concerns private rooms outside of teams, and conversations. Every front end, webhook and program passes here.

use distchat_crdt::{AuthorId, RoomName, Topic};

use crate::{
    account::objections,
    model::{
        error::RoomError,
        private::{Move, Person, WrongReader},
    },
    room::RoomContext,
};

impl RoomContext {
    /// Returns the readers of a room against whom an objection is open.
    pub(crate) fn wrong_readers(&self, room: Topic) -> Vec<WrongReader> {
        let account = self.account();
        let Some(entry) = account.rooms.get(room) else { return Vec::new() };
        let plan = self.plan();
        let members = plan.current.get(&room).map_or(&[][..], |current| &current.readers);
        let partner = entry.partner.as_ref().filter(|partner| partner.author != account.me);
        let partner =
            partner.map(|partner| Person { author: partner.author, nick: Some(entry.alias.label().to_owned()) });

        let mut wrong_readers = Vec::new();
        for person in members.iter().chain(&partner) {
            let is_retired = self.retirements.has(&person.author);
            if let Some(objection) = objections::open(&account, Some(entry), person.author, is_retired) {
                wrong_readers.push(WrongReader { person: person.clone(), objection });
            }
        }
        wrong_readers
    }

    /// Fails if a room has a wrong reader other than `allowed`.
    pub(crate) fn check_readers(
        &self,
        room: &RoomName,
        topic: Topic,
        allowed: Option<AuthorId>,
    ) -> Result<(), RoomError> {
        let mut readers = self.wrong_readers(topic);
        readers.retain(|reader| Some(reader.person.author) != allowed);
        if readers.is_empty() {
            return Ok(());
        }
        let facts: Vec<String> = readers.iter().map(ToString::to_string).collect();
        let facts = facts.join(", and ");
        let keys: Vec<String> = readers.iter().map(|reader| reader.person.author.short()).collect();
        let keys = keys.join(" ");
        let remedy = if room.is_conversation() {
            format!("`send dm/{keys}` reaches them once")
        } else {
            format!("`remove {room} {keys}` goes on without them")
        };
        let why = format!("{facts}, and would read it; {remedy}, and `dismiss {room}` lets them go on reading");
        Err(RoomError::WrongReader { room: room.clone(), why })
    }

    /// Fails if a member has moved on from a room, and the user has neither followed nor dismissed that.
    pub(crate) fn check_moves(&self, room: &RoomName, topic: Topic) -> Result<(), RoomError> {
        let plan = self.plan();
        let Some(current) = plan.current.get(&topic) else { return Ok(()) };
        let Some(moved) = &current.stopped_by else { return Ok(()) };
        let why = if moved.by.author == self.signer.author() {
            after_own_move(current.successor.as_ref())
        } else {
            after_members_move(moved)
        };
        Err(RoomError::WrongReader { room: room.clone(), why })
    }
}

fn after_own_move(successor: Option<&RoomName>) -> String {
    let remedy = match successor {
        None => "connect to that device or to a member".to_owned(),
        Some(other) => format!("write in {other}, which is that new room, or `remove` them here, too"),
    };
    format!(
        "you have moved it to a new room on another device, or after this backup, and whoever you removed would read \
         this; {remedy}; `dismiss` allows it anyway"
    )
}

fn after_members_move(moved: &Move) -> String {
    let room = &moved.room;
    let mover = moved.by.nick.clone().unwrap_or_else(|| moved.by.author.short());
    let follow = if moved.is_rival {
        "`remove` them here, too".to_owned()
    } else {
        format!("`accept {room}` joins the new room")
    };
    format!(
        "{mover} has moved to a new room, and whoever they removed would read this; {follow}, and `dismiss {room}` \
         stays in this one as it is"
    )
}
