//! The operations on teams. Each corresponds to a method of [`distchat_node::Teams`].

use std::collections::BTreeMap;

use distchat_node::{
    AuthorId, Key, Lifetime, Person, PrivateTeamRoom, RelayAddress, RoomName, Secret, Team, TeamChange, TeamEvent,
    TwinRooms,
};

use super::ClientSession;
use crate::rpc::{Problem, namesakes, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("teams", Read)]
    fn teams(&self) -> Vec<Team> {
        Ok(self.node.teams().list().await?)
    }

    #[operation("team", Read)]
    fn team(&self, team: String) -> Team {
        Ok(self.node.teams().get(&team).await?)
    }

    #[operation("team-log", Read, answer = "log")]
    fn team_log(&self, team: String) -> Vec<TeamEvent> {
        Ok(self.node.teams().log(&team).await?)
    }

    #[operation("team-create", Once, answer = "room")]
    fn create_team(&self, team: String, relay: Option<RelayAddress>, from: Option<RoomName>) -> RoomName {
        Ok(self.node.teams().create(&team, relay, from.as_ref()).await?.name().clone())
    }

    #[operation("team-room", Once, answer = "room")]
    fn create_team_room(&self, room: RoomName, lifetime: Option<Lifetime>, from: Option<RoomName>) -> RoomName {
        let created = self.node.teams().create_room(&room, lifetime, from.as_ref()).await?;
        Ok(created.name().clone())
    }

    #[operation("team-private-room", Once, answer = "room")]
    fn create_private_team_room(
        &self,
        room: RoomName,
        lifetime: Option<Lifetime>,
        #[serde(default)] with: Vec<AuthorId>,
    ) -> RoomName {
        let created = self.node.teams().create_private_room(&room, lifetime, &with).await?;
        Ok(created.name().clone())
    }

    #[operation("team-fresh-room", Once, answer = "room")]
    fn create_fresh_room(&self, room: RoomName, with: Vec<AuthorId>, left_out: Vec<AuthorId>) -> RoomName {
        let created = self.node.teams().create_fresh_room(&room, &with, &left_out).await?;
        Ok(created.name().clone())
    }

    #[operation("team-describe-room", Read, answer = "private_room")]
    fn private_team_room(&self, room: RoomName) -> PrivateTeamRoom {
        Ok(self.node.teams().private_room(&room).await?)
    }

    #[operation("team-group", Idempotent, answer = "room")]
    fn open_group(&self, with: Vec<AuthorId>) -> RoomName {
        Ok(self.node.teams().group(&with).await?.name().clone())
    }

    #[operation("team-find-group", Read, answer = "room")]
    fn existing_group(&self, with: Vec<AuthorId>) -> Option<RoomName> {
        Ok(self.node.teams().existing_group(&with).await?)
    }

    #[operation("team-rename", Once)]
    fn rename_team_room(&self, room: RoomName, title: Option<String>) {
        Ok(self.node.teams().rename_room(&room, title.as_deref()).await?)
    }

    #[operation("team-titles", Read, answer = "titles")]
    fn team_titles(&self) -> BTreeMap<RoomName, String> {
        Ok(self.node.teams().titles().await?)
    }

    #[operation("team-twins", Read, answer = "twins")]
    fn team_twins(&self, team: String) -> Vec<TwinRooms> {
        Ok(self.node.teams().twins(&team).await?)
    }

    #[operation("team-relay", Read, answer = "relay")]
    fn team_relay_address(&self, team: String) -> Option<RelayAddress> {
        Ok(self.node.teams().relay_address(&team)?)
    }

    #[operation("team-invite", Once, answer = "invitation")]
    fn invite_to_team(&self, team: String, author: Option<AuthorId>) -> Secret<String> {
        Ok(self.node.teams().invite(&team, author).await?)
    }

    #[operation("team-member", Read, answer = "person")]
    fn team_member(&self, team: String, who: String) -> Person {
        let found = self.node.teams().find_member(&team, &who).await;
        namesakes::described(&self.node, found).await
    }

    #[operation("team-check", Read)]
    fn check_team_change(&self, team: String, change: TeamChange) {
        Ok(self.node.teams().check(&team, &change)?)
    }

    #[operation("team-change", Once)]
    fn change_team(&self, team: String, change: TeamChange) {
        Ok(self.node.teams().change(&team, change).await?)
    }

    #[operation("team-replace", Once)]
    fn replace_team_key(&self, team: String, old: AuthorId, new: AuthorId) {
        Ok(self.node.teams().replace_key(&team, old, new).await?)
    }

    #[operation("team-unreached", Read, answer = "people")]
    fn unreached_members(&self, room: RoomName, first: Key, last: Key) -> Vec<Person> {
        Ok(self.node.teams().unreached(&room, first..=last).await?)
    }

    #[operation("rooms-with", Read, answer = "rooms")]
    fn rooms_with(&self, author: AuthorId) -> Vec<RoomName> {
        Ok(self.node.teams().rooms_with(author).await?)
    }
}
