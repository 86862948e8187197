//! Lets a request name a message by its id, and refuses a key with a wrong time.
//!
//! A key's time exceeds 2^53, so a program that reads numbers as doubles rounds it. The key then matches no message.

use distchat_node::{Code, Key, MessageId, Node, RoomError, RoomName, Timestamp};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::rpc::{Problem, verb_of};

/// What a key in a request stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyRole {
    Message,
    /// One of many messages. These are too many to search the whole room for each unknown key.
    Listed,
    /// A place in the transcript, where no message need be.
    Place,
}

/// Where requests have a key, or a list of keys.
const KEY_FIELDS: [(&[&str], KeyRole); 20] = [
    (&["key"], KeyRole::Message),
    (&["to"], KeyRole::Message),
    (&["post", "to"], KeyRole::Message),
    (&["of"], KeyRole::Listed),
    (&["keys"], KeyRole::Listed),
    (&["lines"], KeyRole::Listed),
    (&["page", "these"], KeyRole::Listed),
    (&["first"], KeyRole::Place),
    (&["last"], KeyRole::Place),
    (&["up_to"], KeyRole::Place),
    (&["before"], KeyRole::Place),
    (&["after"], KeyRole::Place),
    (&["page", "before"], KeyRole::Place),
    (&["page", "after"], KeyRole::Place),
    (&["page", "around"], KeyRole::Message),
    (&["query", "before"], KeyRole::Place),
    (&["change", "read", "up_to"], KeyRole::Place),
    (&["change", "seen", "up_to"], KeyRole::Place),
    (&["change", "inbox_read", "up_to"], KeyRole::Place),
    (&["change", "unread", "from"], KeyRole::Place),
];

/// Replaces the ids in a request by keys, and checks its keys.
pub(super) async fn resolve(node: &Node, request: &mut Value) -> Result<(), Problem> {
    // With this field, a client says that it sends only whole keys, and does not round them.
    if request["exact"] == true {
        return Ok(());
    }
    for (path, role) in KEY_FIELDS {
        // This is checked first, because mutable indexing would create a missing field.
        let field = path.iter().fold(&*request, |value, name| &value[name]);
        if field.is_null() {
            continue;
        }
        let scope = Scope::of(request);
        match path.iter().fold(&mut *request, |value, name| &mut value[name]) {
            // A list of keys or ids. A single key is an array, too, but begins with a number: its time.
            Value::Array(items) if !items.first().is_some_and(Value::is_number) => {
                let role = if role == KeyRole::Message { KeyRole::Listed } else { role };
                for item in items {
                    scope.resolve(node, item, role).await?;
                }
            }
            value => scope.resolve(node, value, role).await?,
        }
    }
    Ok(())
}

/// Where a request's messages are.
enum Scope {
    Room(RoomName),
    Invitations,
    OpenRooms,
}

impl Scope {
    fn of(request: &Value) -> Self {
        if verb_of(request).ends_with("-invitation") {
            return Self::Invitations;
        }
        // `change-state` has its room further down: `"change": {"read": {"room": …}}`.
        let change = request["change"].as_object().and_then(|change| change.values().next());
        match RoomName::deserialize(&change.unwrap_or(request)["room"]) {
            Ok(room) => Self::Room(room),
            Err(_) => Self::OpenRooms,
        }
    }

    /// Replaces an id by its key, or checks a key. Any other value is left to the request's parser.
    async fn resolve(&self, node: &Node, value: &mut Value, role: KeyRole) -> Result<(), Problem> {
        if let Ok(id) = MessageId::deserialize(&*value) {
            let key = self.find(node, id, None).await?.ok_or_else(|| self.unknown(id))?;
            *value = json!(key);
        } else if let Ok(Key { time, id }) = Key::deserialize(&*value) {
            let found = match self.find(node, id, Some(time)).await {
                Ok(None) if role == KeyRole::Message => self.find(node, id, None).await,
                found => found,
            };
            // Only a known message with another time is refused. An unknown one may still arrive, and a room that cannot
            // be read is reported by the operation. A place may have any time, so only a rounded one is refused there.
            if let Ok(Some(key)) = found
                && key.time != time
                && (role != KeyRole::Place || is_rounded(key.time, time))
            {
                let message = format!(
                    "this message has the time {}, not {}, perhaps because a JSON parser has rounded it: \
                     pass the id \"{id}\" in place of the key",
                    key.time.0, time.0
                );
                return Err(Problem::new(Code::WrongTime, message));
            }
        }
        Ok(())
    }

    /// Looks up the key of a message. With `near`, only the messages around that time are searched, which is cheap.
    async fn find(&self, node: &Node, id: MessageId, near: Option<Timestamp>) -> Result<Option<Key>, Problem> {
        match self {
            Self::Room(name) => {
                Ok(node.room(name).ok_or_else(|| RoomError::Left(name.clone()))?.key_of(id, near).await?)
            }
            Self::Invitations => {
                Ok(node.invitations().await?.iter().map(|invitation| invitation.key).find(|key| key.id == id))
            }
            Self::OpenRooms => {
                // A room that has failed matters only if no other has the message.
                let mut otherwise = Ok(None);
                for info in node.rooms() {
                    let Some(room) = node.room(&info.name) else { continue };
                    match room.key_of(id, near).await {
                        Ok(None) => {}
                        Ok(found) => return Ok(found),
                        Err(error) => otherwise = Err(error.into()),
                    }
                }
                otherwise
            }
        }
    }

    fn unknown(&self, id: MessageId) -> Problem {
        match self {
            Self::Room(_) => Problem::new(Code::NoSuchMessage, format!("this room has no message {id}")),
            Self::Invitations => Problem::new(Code::NoInvitation, format!("no open invitation has the id {id}")),
            Self::OpenRooms => Problem::new(Code::NoSuchMessage, format!("no open room has a message {id}")),
        }
    }
}

/// Whether `given` is `time` as a double: with all of its digits, or with the fewest, as JavaScript prints it.
fn is_rounded(time: Timestamp, given: Timestamp) -> bool {
    let double = time.0 as f64;
    [format!("{double:.0}"), double.to_string()].contains(&given.0.to_string())
}
