//! Both ends of the requests about home networks.

pub(super) mod wire;

use distchat_node::{HeldPeer, HomeGuard, Homes, Node};

use self::wire::HomeRequest;
use super::client::Client;
use super::problem::Problem;
use super::room::answered;
use super::wire::{Answer, Request};

pub(super) async fn perform(node: &Node, request: HomeRequest) -> Result<Answer, Problem> {
    Ok(match request {
        HomeRequest::HomeGuard => Answer::HomeGuard(node.home_guard()),
        HomeRequest::SetHomeGuard { on } => node.set_home_guard(on).map(|()| Answer::Done)?,
        HomeRequest::HeldPeers => Answer::HeldPeers(node.held_peers().await?),
        HomeRequest::KeepHeld { room } => node.keep_held(&room).await.map(|()| Answer::Done)?,
        HomeRequest::AdmitAuthor { room, author } => node.admit_author(&room, author).await.map(|()| Answer::Done)?,
        HomeRequest::Homes { room } => Answer::Homes(node.homes(&room).await?),
        HomeRequest::AddHome { room } => Answer::Homes(node.add_home(&room).await?),
        HomeRequest::RemoveHome { room, home } => node.remove_home(&room, &home).map(|()| Answer::Done)?,
    })
}

impl Client {
    async fn ask_home(&self, request: HomeRequest) -> Result<Answer, Problem> {
        self.ask(Request::Home(request)).await.map_err(Problem::or_too_old)
    }

    /// Makes a request whose answer says only that it is done.
    pub(crate) async fn change_homes(&self, request: HomeRequest) -> Result<(), Problem> {
        self.ask_home(request).await.map(drop)
    }

    /// Makes a request whose answer is the homes of a room.
    pub(crate) async fn ask_homes(&self, request: HomeRequest) -> Result<Homes, Problem> {
        answered!(self.ask_home(request).await?, Homes)
    }

    pub(crate) async fn home_guard(&self) -> Result<HomeGuard, Problem> {
        answered!(self.ask_home(HomeRequest::HomeGuard).await?, HomeGuard)
    }

    pub(crate) async fn held_peers(&self) -> Result<Vec<HeldPeer>, Problem> {
        answered!(self.ask_home(HomeRequest::HeldPeers).await?, HeldPeers)
    }
}
