//! The commands that change the profile's state: `/nick`, `/mute`, `/unmute` and `/typing`. Also the name that a user
//! gets who has chosen none.

use std::collections::BTreeSet;

use distchat_node::{
    AuthorId, Code, Member, Page, Post, RoomError, RoomInfo, RoomName, Standing, StateChange, check_nick,
};

use crate::features::private::people::{self, Scope};
use crate::model::report::Report;
use crate::rpc::{Client, Problem, Room};

/// Among how many members, and how many of the newest lines, a name is looked up.
const SEARCHED_MEMBERS: usize = 1_000;
const SEARCHED_LINES: usize = 200;
/// How many digits of a key a user must give at least.
const MIN_KEY_DIGITS: usize = 4;

/// Turns typing indicators on or off, and reports the setting.
pub async fn set_typing(node: &Client, on: Option<bool>) -> Result<Report, Problem> {
    if let Some(on) = on {
        node.change_state(StateChange::Typing(on)).await?;
    }
    let notice = if node.profile_state().await?.typing_off {
        "typing indicators are off: nobody sees when you type, and you do not see when others do"
    } else {
        "typing indicators are on: others see when you type, and you see when they do"
    };
    Ok(Report::Notice(notice.to_owned()))
}

/// Says that a script's `--nick` is ignored.
pub(crate) fn kept_name_notice(name: &str) -> String {
    format!(
        "you still appear as {name}; /nick in the chat changes that, and `--name PROFILE` gives a script its own identity"
    )
}

/// Posts a name in these rooms. Returns an error report for each room that fails, and goes on with the rest.
///
/// A person's name is also saved, so that every other room gets it before their next post there. A script's is not.
pub(crate) async fn set_nick(
    node: &Client,
    rooms: Vec<RoomInfo>,
    nick: &str,
    is_person: bool,
) -> Result<Vec<Report>, Problem> {
    check_nick(nick).map_err(RoomError::from)?;
    if is_person {
        node.change_state(StateChange::Nick(nick.to_owned())).await?;
    }
    let has_conversation = rooms.iter().any(|info| info.name.is_conversation());
    let contacts = if has_conversation { node.contacts().await? } else { Vec::new() };
    // Posting a name would begin an empty conversation, or accept a contact request, so these rooms are skipped.
    let is_skipped = |info: &RoomInfo| {
        let partner = contacts.iter().find(|contact| contact.room == info.name);
        partner.is_some_and(|partner| info.messages == 0 || partner.standing != Standing::Accepted)
    };
    let mut problems = Vec::new();
    for room in rooms.iter().filter(|info| !is_skipped(info)).filter_map(|info| node.room(&info.name)) {
        if let Err(problem) = room.post(Post::Nick { nick: nick.into() }).await {
            problems.push(Report::from(problem));
        }
    }
    Ok(problems)
}

/// Returns the name that a person without one gets.
pub fn login_name() -> Option<String> {
    let login = ["USER", "LOGNAME", "USERNAME"].iter().find_map(|name| std::env::var(name).ok());
    login.filter(|login| check_nick(login).is_ok())
}

/// Says how a person without a name will appear.
pub fn name_notice(login: Option<&str>, author: AuthorId) -> String {
    match login {
        Some(login) => format!("you will appear as {login}; to change that, type /nick and a name"),
        None => format!("you have no name, and will appear as the code {}; type /nick and a name", author.short()),
    }
}

/// Says that another person in the room has the user's name.
pub fn taken_name_notice(nick: &str) -> String {
    format!("the name {nick} is taken here: /nick NAME changes yours")
}

/// Whether the user may have no name for the readers of a room. This is cheap.
pub fn may_lack_name(node: &Client, room: &RoomName) -> bool {
    // Nobody else reads the user's notes.
    !room.is_notes() && node.room_info(room).is_none_or(|info| info.nick.is_none())
}

/// Gives a person who has no name their login name. Call it just before they first write, because the node tells it to
/// everybody at once.
pub async fn take_login_name(room: &Room) -> Result<(), Problem> {
    let node = room.client();
    let Some(login) = login_name() else { return Ok(()) };
    if !may_lack_name(node, room.name()) {
        return Ok(());
    }
    // The room's summary may lag behind, so this asks its task. The user is the first in the list.
    let lacks_name = room.members(1).await?.iter().any(|member| member.own && is_nameless(member));
    if lacks_name && node.profile_state().await?.nick.is_none() {
        node.change_state(StateChange::Nick(login)).await?;
    }
    Ok(())
}

/// Whether a user cannot tell who a member is: they have no name, and have written nothing.
pub fn is_unknown(member: &Member) -> bool {
    is_nameless(member) && member.messages == 0
}

/// Whether a member goes by the digits of their key.
pub(crate) fn is_nameless(member: &Member) -> bool {
    member.nick == member.author.short()
}

/// Opens a room. If a script has chosen a `nick`, posts it there; it holds only in this room.
pub(crate) async fn open_as(node: &Client, name: &RoomName, nick: Option<&str>) -> Result<Room, Problem> {
    let room = node.open_room(name).await?;
    if let Some(nick) = nick {
        // Another program's node tells the user's name in the room only to clients that want its events.
        let _notices = node.notices().await;
        if node.room_info(name).is_none_or(|info| info.nick.as_deref() != Some(nick)) {
            room.post(Post::Nick { nick: nick.into() }).await?;
        }
    }
    Ok(room)
}

/// Mutes or unmutes somebody in a room. Without `who`, lists those who are muted.
pub async fn mute(room: &Room, who: Option<&str>, muted: bool) -> Result<Report, Problem> {
    let node = room.client();
    let members = room.members(SEARCHED_MEMBERS).await?;
    let state = node.profile_state().await?;
    let Some(who) = who else {
        let nick = |author| members.iter().find(|member| member.author == author).map_or("", |member| &member.nick);
        let names = state.muted(room.name()).map(|author| format!("{}#{}", nick(author), author.short()));
        let list = names.reduce(|list, name| format!("{list}, {name}"));
        // In other chats, `/mute` alone silences the room.
        let list = list.as_deref().unwrap_or("nobody; to silence the whole room, use /notify none");
        return Ok(Report::Notice(format!("muted here: {list}")));
    };
    let mut found = called(&members, who);
    if found.is_empty() {
        // They may have changed their name since.
        let recent = room.lines(Page::Newest(SEARCHED_LINES)).await?;
        found.extend(recent.iter().filter(|line| line.nick == who).map(|line| line.author));
    }
    if found.is_empty() {
        found.extend(people::resolve(node, Scope::Room(&members), who).await?);
    }
    let authors: Vec<AuthorId> = found.into_iter().collect();
    let notice = match authors[..] {
        [] => {
            return Err(Problem::new(
                Code::UnknownPerson,
                format!("nobody here is called {who}; /who lists everybody"),
            ));
        }
        [author] if author == node.author() => "that is you".to_owned(),
        [author] if state.is_muted(room.name(), author) == muted => "that changes nothing".to_owned(),
        [author] => {
            node.change_state(StateChange::Muted { room: room.name().clone(), author, muted }).await?;
            // A menu passes a whole key. The notice then has the member's name instead.
            let by_key = members.iter().find(|member| member.author.to_string() == who);
            let who = by_key.map_or(who, |member| &member.nick);
            format!("{who}'s messages are {}", if muted { "hidden now" } else { "shown again" })
        }
        _ => return Err(people::ambiguous(node, who, authors).await),
    };
    Ok(Report::Notice(notice))
}

/// Returns the members with this name, or else those whose key begins with these digits. This comes before
/// `people::resolve`, because scripts may rely on it: `Ana` is not `ana`, a name wins over a key, and fewer digits do.
fn called(members: &[Member], who: &str) -> BTreeSet<AuthorId> {
    let by_name: BTreeSet<AuthorId> =
        members.iter().filter(|member| member.nick == who).map(|member| member.author).collect();
    if !by_name.is_empty() || who.len() < MIN_KEY_DIGITS {
        return by_name;
    }
    let digits = who.to_ascii_lowercase();
    members.iter().map(|member| member.author).filter(|author| author.to_string().starts_with(&digits)).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use distchat_node::{GuestId, Node, RoomState};

    use super::*;
    use crate::execute::session;
    use crate::rpc::FrontEnd;
    use distchat_samples::room_name;

    async fn start() -> Client {
        Client::start(Node::builder().memory(true).offline(true), FrontEnd::Chat).await.unwrap()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn failed_room_keeps_no_nick_from_the_others() {
        let node = start().await;
        let [first, failed, last] = ["a", "b", "c"].map(room_name);
        for room in [&first, &failed, &last] {
            node.open_room(room).await.unwrap();
        }
        while node.room_info(&failed).unwrap().state != RoomState::Failed {
            let _ = node.room(&failed).unwrap().crash().await;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let reports = set_nick(&node, node.rooms(), "ann", true).await.unwrap();
        assert!(
            matches!(&reports[..], [Report::Error { code, message }] if *code == Code::RoomFailed && message.contains("`b`"))
        );
        for room in [&first, &last] {
            assert_eq!(
                node.room(room).unwrap().post(Post::text("hi")).await.unwrap().unwrap().nick,
                "ann",
                "in {room}"
            );
        }
        // At the next start with this name, only the failed room does not have it.
        assert_eq!(session::open(node.clone(), Vec::new(), Some("ann".to_owned()), true).await.reports.len(), 1);
        assert_eq!(set_nick(&node, node.rooms(), "", true).await.unwrap_err().code, Code::BadNick);
        assert_eq!(node.profile_state().await.unwrap().nick.as_deref(), Some("ann"));
        node.shutdown().await;
    }

    #[tokio::test]
    async fn mute_finds_one_other_author_by_name_or_key() {
        let node = start().await;
        let room = open_as(&node, &room_name("general"), Some("me")).await.unwrap();
        for (guest, nick) in [(1, "twin"), (2, "twin"), (3, "old"), (3, "new")] {
            room.post_as(GuestId(guest), Post::Nick { nick: nick.into() }, None).await.unwrap();
            room.post_as(GuestId(guest), Post::text("hello"), None).await.unwrap();
        }
        let [twin, _, renamed, _] = &room.lines(Page::Newest(4)).await.unwrap()[..] else { panic!() };
        let twin = twin.author.short();
        let renamed = renamed.author.short();
        for (who, muted, expect) in [
            (None, true, "muted here: nobody; to silence the whole room, use /notify none"),
            (Some("eve"), true, "nobody here is called eve"),
            (Some(&twin[..3]), true, "nobody here is called"),
            (Some("me"), true, "that is you"),
            (Some("twin"), true, "there is more than one twin"),
            (Some("old"), true, "old's messages are hidden now"),
            (Some("@New"), true, "that changes nothing"),
            (Some("new"), true, "that changes nothing"),
            (None, true, &format!("muted here: new#{renamed}")),
            (Some(&twin.to_uppercase()), true, "hidden now"),
            (Some(&twin), false, "shown again"),
        ] {
            let result = format!("{:?}", mute(&room, who, muted).await);
            assert!(result.contains(expect), "{who:?}: {result}");
        }
        node.shutdown().await;
    }
}
