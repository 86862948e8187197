//! The menu on a person, and the picker for invitations. They name people by their keys, since names can change.

use distchat_client::command::Command;
use distchat_client::escape::visible;
use distchat_client::private::Action;
use distchat_client::private::invitees::Invitees;
use distchat_client::question::Question;
use distchat_client::team;
use distchat_node::{AuthorId, RoomName, Standing};

use super::App;
use super::items::fits;
use super::list::{Choice, Item};
use crate::lists::{Content, Source};
use crate::transcript::names::named;

pub(super) fn invitees(room: &RoomName, content: &Content, filter: &str) -> Vec<Item> {
    let invite = |who: Option<Vec<String>>| match room.team() {
        Some(team) => {
            Command::Team(team::Action::Invite { team: team.to_owned(), who: who.unwrap_or_default() }.into())
        }
        None => Command::Private(Action::Invite(who.map(Invitees::Listed))),
    };
    let mut items =
        Vec::from_iter(filter.is_empty().then(|| Item::plain("show an invitation to copy", Choice::Run(invite(None)))));
    let Content::People(people) = content else { return items };
    let mut people = Vec::from_iter(people.iter().map(|(author, nick)| (named(*author, nick), author)));
    people.sort_by_cached_key(|(name, _)| name.to_lowercase());
    for (name, author) in people.into_iter().filter(|(name, _)| fits(name, filter)) {
        let text =
            format!("{name} will be able to read all of {}, with its history.", room.team().unwrap_or(room.as_str()));
        let question =
            Question::new("invite", text).answer(format!("invite {name}"), invite(Some(vec![author.to_string()])));
        items.push(Item::plain(name, Choice::Ask(question)));
    }
    items
}

impl App {
    /// Opens the menu on a person. Without one, or for the user, lists the room's people.
    pub(super) fn open_person(&mut self, author: Option<AuthorId>) {
        self.open_list(
            author.filter(|author| *author != self.own).map_or(Source::People, Source::Person),
            Content::Known,
        );
    }

    pub(super) fn person(&self, author: AuthorId) -> String {
        self.room()
            .and_then(|room| room.names.get(&author))
            .map_or_else(|| author.short(), |it| named(author, &it.nick))
    }

    pub(super) fn people_items(&self, filter: &str) -> Vec<Item> {
        let Some(room) = self.room() else { return Vec::new() };
        let others = room.names.members().iter().filter(|member| !member.own && fits(&member.nick, filter));
        let others = others.map(|member| {
            let text = format!("{} {}", if member.online { '●' } else { '○' }, named(member.author, &member.nick));
            Item::plain(text, Choice::Open(Source::Person(member.author)))
        });
        let invite = || Item::plain("invite somebody", Choice::Open(Source::Invitees(room.name.clone())));
        others.chain((room.name.is_private() && filter.is_empty()).then(invite)).collect()
    }

    pub(super) fn person_items(&self, author: AuthorId) -> Vec<Item> {
        let (key, run) =
            (|| author.to_string(), |text: &str, command| Item::plain(visible(text), Choice::Run(command)));
        let (Some(room), Ok(conversation)) = (&self.current, RoomName::direct(&key())) else { return Vec::new() };
        let mut items = vec![
            run("send a direct message", Command::Join(conversation)),
            run("verify", Command::Private(Action::Verify(key(), None))),
            match self.state.is_muted(room, author) {
                true => run("unmute in this room", Command::Unmute(key())),
                false => run("mute in this room", Command::Mute(Some(key()))),
            },
            match self.contacts.iter().any(|it| it.author == author && it.standing == Standing::Blocked) {
                true => run("unblock", Command::Private(Action::Unblock(key()))),
                false => run("block", Command::Private(Action::Block(key()))),
            },
        ];
        if let Some(team) = room.team() {
            let remove = team::Action::Remove { team: team.to_owned(), who: vec![key()], yes: false };
            items.push(run(&format!("remove from {team}"), Command::Team(remove.into())));
        } else if room.is_private() {
            let remove = Action::Remove { who: vec![key()], confirmed: false };
            items.push(run(&format!("remove from {room}"), Command::Private(remove)));
        }
        items
    }
}
