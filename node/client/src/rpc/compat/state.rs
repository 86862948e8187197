//! A node before 0.5 keeps no state of the profile, so its clients do that in its place. Only the client that makes a change
//! learns of it at once.

use distchat_node::{Key, Page, Post, ProfileState, RoomError, RoomName, StateChange, Unread};
use futures::FutureExt;
use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::Value;

use crate::rpc::{Client, Problem, Room, encode};

/// How many of a room's newest lines are searched for unread ones.
const SEARCHED_LINES: usize = 1_000;

/// Takes a released node's answer, and does what a later node would have done with the state.
pub(in crate::rpc) fn complete<'a>(
    client: &'a Client,
    request: &'a Value,
    answer: Result<String, Problem>,
) -> BoxFuture<'a, Result<String, Problem>> {
    let completing = async move {
        let room = || RoomName::deserialize(&request["room"]).map_err(Problem::invalid_request);
        let is_unknown_verb = answer.as_ref().is_err_and(|problem| problem.code == "node-too-old");
        let saved = match super::verb_of(request) {
            "profile-state" if is_unknown_verb => return encode(&read_state(client).await?),
            "change-state" if is_unknown_verb => {
                let change = StateChange::deserialize(&request["change"]).map_err(Problem::invalid_request)?;
                access_state(client, Some(change)).await?;
                return encode(&());
            }
            "unread" if is_unknown_verb => {
                let name = room()?;
                let info = client.room_info(&name).ok_or(RoomError::Left(name))?;
                let read = read_state(client).await?.read(&info.name);
                let room = Room::new(client.clone(), info.name.clone());
                let lines = room.lines(Page::Before(Key::last_of(info.horizon), SEARCHED_LINES)).await?;
                return encode(&Unread::among(&lines, read, &info));
            }
            // A room that is not open may still be on the user's list, so this is saved even if the node has refused.
            "leave" => leave(client, room()?).await,
            "forget-room" if answer.is_ok() => client.change_state(StateChange::Forgotten(room()?)).await,
            "open" if answer.is_ok() && request["visit"] != true => introduce(client, room()?).await,
            _ => Ok(()),
        };
        if let Err(problem) = saved {
            tracing::warn!(%problem, "the profile's state is not kept beside an older node");
        }
        answer
    };
    completing.boxed()
}

async fn leave(client: &Client, room: RoomName) -> Result<(), Problem> {
    let rooms = client.stored_rooms().await?;
    let messages = rooms.iter().find(|stored| stored.name == room).map_or(0, |stored| stored.messages);
    client.change_state(StateChange::Left { room, messages }).await
}

async fn read_state(client: &Client) -> Result<ProfileState, Problem> {
    access_state(client, None).await
}

/// Only a node keeps the profile's state.
async fn access_state(_client: &Client, _change: Option<StateChange>) -> Result<ProfileState, Problem> {
    Err(Problem::new("node-too-old", "restart the running node"))
}

/// Posts the user's name in a room where they have none yet. Conversations are skipped: a post would begin them.
async fn introduce(client: &Client, room: RoomName) -> Result<(), Problem> {
    // The profile's name is only a default, so it counts as no name.
    let is_unnamed = client.room_info(&room).is_some_and(|info| info.nick.is_none_or(|nick| nick == client.profile()));
    if is_unnamed
        && !room.is_conversation()
        && let Some(nick) = read_state(client).await?.nick.filter(|nick| nick != client.profile())
    {
        client.store_post(room, Post::Nick { nick }, None).await?;
    }
    Ok(())
}
