//! The menu on a person, and the picker for invitations. They name people by their keys, since names can change.

use distchat_client::base::escape::visible;
use distchat_client::base::room_kind::{RoomKind, Successor};
use distchat_client::features::private::PrivateAction;
use distchat_client::features::private::invitees::Invitees;
use distchat_client::features::team;
use distchat_client::model::command::Command;
use distchat_client::model::question::Question;
use distchat_node::{AuthorId, RoomName, Standing};

use super::App;
use super::items::matches_filter;
use super::list::{Choice, Item};
use crate::lists::{ListContent, ListSource};
use crate::transcript::names::with_digits;

pub(super) fn invitees(room: &RoomName, content: &ListContent, filter: &str) -> Vec<Item> {
    // Without `who`, the command shows an invitation to pass on.
    let invite = |who: Option<Vec<String>>| match room.team() {
        Some(team) => {
            Command::Team(team::TeamAction::Invite { team: team.to_owned(), who: who.unwrap_or_default() }.into())
        }
        None => Command::Private(PrivateAction::Invite(who.map(Invitees::Listed))),
    };
    let mut items = Vec::new();
    if filter.is_empty() {
        items.push(Item::plain("show an invitation to copy", Choice::Run(invite(None))));
    }
    let ListContent::People(people) = content else { return items };
    let mut people: Vec<_> = people.iter().map(|(author, nick)| (with_digits(*author, nick), author)).collect();
    people.sort_by_cached_key(|(name, _)| name.to_lowercase());
    for (name, author) in people.into_iter().filter(|(name, _)| matches_filter(name, filter)) {
        let text =
            format!("{name} will be able to read all of {}, with its history.", room.team().unwrap_or(room.as_str()));
        let question =
            Question::new("invite", text).answer(format!("invite {name}"), invite(Some(vec![author.to_string()])));
        items.push(Item::plain(name, Choice::Ask(question)));
    }
    items
}

/// Lists the colleagues who can be added to the team's private room with this title.
pub(super) fn colleagues(title: &str, content: &ListContent, filter: &str) -> Vec<Item> {
    let ListContent::People(people) = content else { return Vec::new() };
    let mut matches: Vec<_> = people.iter().filter(|(_, nick)| matches_filter(nick, filter)).collect();
    matches.sort_by_cached_key(|(_, nick)| nick.to_lowercase());
    let mut items = Vec::new();
    for (author, nick) in matches {
        // A namesake may be in the room already, and so be missing from this list.
        let name = with_digits(*author, nick);
        let text = format!("{name} gets all messages of {title}, for good, and cannot be taken out of it again.");
        let add = PrivateAction::Invite(Some(Invitees::Listed(vec![author.to_string()])));
        let question = Question::new("add", text).answer(format!("add {name}"), Command::Private(add));
        items.push(Item::plain(name, Choice::Ask(question)));
    }
    items
}

impl App {
    /// Whether a room offers a list of people to invite.
    pub(super) fn can_add_people(&self, room: &RoomName) -> bool {
        matches!(self.node.teams.kind(room), RoomKind::Private | RoomKind::TeamOpen | RoomKind::TeamPrivate)
    }

    /// Opens the menu on a person. Without one, or for the user, lists the room's people.
    pub(super) fn open_person(&mut self, author: Option<AuthorId>) {
        let source = match author {
            Some(author) if author != self.own => ListSource::Person(author),
            _ => ListSource::People,
        };
        self.open_list(source, ListContent::Unfetched);
    }

    pub(super) fn person_name(&self, author: AuthorId) -> String {
        match self.room().and_then(|room| room.names.get(&author)) {
            Some(member) => with_digits(author, &member.nick),
            None => author.short(),
        }
    }

    pub(super) fn people_items(&self, filter: &str) -> Vec<Item> {
        let Some(room) = self.room() else { return Vec::new() };
        let others = room.names.members().iter().filter(|member| !member.own && matches_filter(&member.nick, filter));
        let others = others.map(|member| {
            let text =
                format!("{} {}", if member.online { '●' } else { '○' }, with_digits(member.author, &member.nick));
            Item::plain(text, Choice::Open(ListSource::Person(member.author)))
        });
        let mut items: Vec<Item> = others.collect();
        if self.can_add_people(&room.name) && filter.is_empty() {
            let label =
                if self.node.teams.kind(&room.name).is_unlisted() { "add a colleague" } else { "invite somebody" };
            items.push(Item::plain(label, Choice::Open(ListSource::Invitees(room.name.clone()))));
        }
        items
    }

    pub(super) fn person_items(&self, author: AuthorId) -> Vec<Item> {
        let Some(room) = self.rooms.current_name() else { return Vec::new() };
        let key = || author.to_string();
        let Ok(conversation) = RoomName::direct(&key()) else { return Vec::new() };

        let run = |text: &str, command| Item::plain(visible(text), Choice::Run(command));
        let mute = if self.node.state.is_muted(room, author) {
            run("unmute in this room", Command::Unmute(key()))
        } else {
            run("mute in this room", Command::Mute(Some(key())))
        };
        let is_blocked =
            self.node.contacts.iter().any(|contact| contact.author == author && contact.standing == Standing::Blocked);
        let block = if is_blocked {
            run("unblock", Command::Private(PrivateAction::Unblock(key())))
        } else {
            run("block", Command::Private(PrivateAction::Block(key())))
        };
        let mut items = vec![
            run("send a direct message", Command::Join(conversation)),
            run("verify", Command::Private(PrivateAction::Verify(key(), None))),
            mute,
            block,
        ];
        let successor = self.node.teams.kind(room).successor();
        if successor == Successor::Fresh {
            let leave_out = PrivateAction::Remove { who: vec![key()], yes: false };
            items.push(run("new room without them", Command::Private(leave_out)));
        }
        if let Some(team) = room.team() {
            let remove = team::TeamAction::Remove { team: team.to_owned(), who: vec![key()], fetch: false, yes: false };
            items.push(run(&format!("remove from {team}"), Command::Team(remove.into())));
        } else if successor == Successor::SameName {
            let remove = PrivateAction::Remove { who: vec![key()], yes: false };
            items.push(run(&format!("remove from {room}"), Command::Private(remove)));
        }
        items
    }
}
