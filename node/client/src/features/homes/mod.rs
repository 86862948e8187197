//! What users do with the home networks of a public room, in a chat or with a command.
//!
//! A *home* is a network that the room trusts. Elsewhere, the *guard* makes strangers wait for the user's approval. Such
//! peers are *held*.

pub mod new_room;
pub mod report;

use distchat_node::{AuthorId, Code, HeldPeer, HomeError, Homes, RoomName};

use self::report::HomeReport;
use crate::base::hints::Hints;
use crate::features::private::people::{self, Scope};
use crate::rpc::{Client, Problem};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HomeAction {
    /// Make this network a home. A person is asked first, unless they have said `yes`.
    Add {
        yes: bool,
    },
    List,
    /// Drop the home with this number in the list, which begins at 1. Without a number, drop the current network.
    Drop(Option<usize>),
    /// Let in the held peer with this name or key.
    Admit(String),
    /// Turn the guard of the whole profile on or off.
    Guard(bool),
}

impl HomeAction {
    /// Parses what follows `/here`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.to_lowercase();
        Ok(match text.split_whitespace().collect::<Vec<_>>()[..] {
            [] => Self::Add { yes: false },
            ["yes"] => Self::Add { yes: true },
            ["list"] => Self::List,
            ["drop"] => Self::Drop(None),
            ["drop", number] => Self::Drop(Some(number.parse().map_err(|_| "`/here list` shows the numbers")?)),
            ["guard", "on"] => Self::Guard(true),
            ["guard", "off"] => Self::Guard(false),
            _ => return Err("/here takes yes, new, list, drop [NUMBER], guard on, or guard off".to_owned()),
        })
    }
}

/// Carries out an action for the room `current`.
pub async fn run(
    node: &Client,
    current: Option<&RoomName>,
    action: HomeAction,
    hints: Hints,
) -> Result<HomeReport, Problem> {
    let room = || current.cloned().ok_or_else(|| Problem::no_room(hints));
    Ok(match action {
        HomeAction::Guard(on) => {
            node.set_home_guard(on).await?;
            HomeReport::Guard(on)
        }
        HomeAction::Add { .. } => HomeReport::Added(node.add_home(room()?).await?),
        HomeAction::List => list(node, room()?).await?,
        HomeAction::Drop(number) => {
            let Homes { room: name, homes, here, .. } = node.homes(room()?).await?;
            let home = match number {
                Some(number) => number.checked_sub(1).and_then(|at| homes.get(at)),
                None => homes.iter().find(|home| here.iter().any(|network| network.matches(home))),
            };
            let home = home.ok_or(HomeError::NoSuchHome(name.clone()))?.clone();
            node.remove_home(room()?, home.clone()).await?;
            HomeReport::Dropped { room: name, home }
        }
        HomeAction::Admit(who) => {
            let room = room()?;
            let held = held_in(node, &room).await?;
            let author = find(node, &held, &who).await?;
            node.admit_author(room.clone(), author).await?;
            HomeReport::Admitted { room, author }
        }
    })
}

async fn list(node: &Client, room: RoomName) -> Result<HomeReport, Problem> {
    let held = held_in(node, &room).await?;
    let guard = node.home_guard().await?;
    Ok(HomeReport::List { homes: node.homes(room).await?, held, guard })
}

pub(crate) async fn held_in(node: &Client, room: &RoomName) -> Result<Vec<HeldPeer>, Problem> {
    Ok(node.held_peers().await?.into_iter().filter(|peer| peer.room == *room).collect())
}

/// Returns the author with this whole key, or the held one with this name or these first digits of a key.
async fn find(node: &Client, held: &[HeldPeer], who: &str) -> Result<AuthorId, Problem> {
    if let Some(author) = AuthorId::from_hex(&who.trim_start_matches('@').to_lowercase()) {
        return Ok(author);
    }
    let found = people::resolve(node, Scope::Held(held), who).await?;
    found.ok_or_else(|| {
        let advice = "give a key from the list of `here`, or the whole one that `distchat id` prints there";
        Problem::new(Code::UnknownPerson, format!("nobody of that name or key is waiting for your approval: {advice}"))
    })
}
