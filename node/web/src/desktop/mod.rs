//! What a user without a terminal needs: signing in from the icon, starting at login, a backup, linking, and quitting.

pub(super) mod backup;
pub(super) mod linking;
pub(super) mod tickets;

use distchat_client::features::files::deposit::{self, words};
use distchat_client::features::service::Service;
use distchat_client::rpc::{Operation, Problem, operations};
use distchat_node::{Code, Delivery, Page, RoomName};
use serde::Serialize;

use super::access::User;
use super::calls::Caller;
use super::lines::escaped;

pub(super) const BACKUP: &[Operation<Caller>] = backup::OPERATIONS;
pub(super) const LINKING: &[Operation<Caller>] = linking::OPERATIONS;

/// How many of a room's newest lines are searched for undelivered ones.
const RECENT_LINES: usize = 200;

#[derive(Serialize)]
pub(super) struct Desktop {
    /// `None` if the system does not tell. `problem` then says why.
    starts_at_login: Option<bool>,
    problem: Option<String>,
    can_quit: bool,
}

impl Caller {
    /// Fails for a phone: from there, the user could neither start the program after quitting, nor reach a backup's file.
    pub(super) fn service(&self) -> Result<&Service, Problem> {
        if !matches!(self.user, User::Owner) {
            return Err(Problem::new(Code::Forbidden, "do that on the computer that runs DistributedChat"));
        }
        self.web
            .service
            .as_ref()
            .ok_or_else(|| Problem::new(Code::Usage, "this needs a profile: start without --memory"))
    }

    async fn has_undelivered(&self, room: &RoomName) -> Result<bool, Problem> {
        let room = self.web.room(room);
        // This quick check wakes no room. If it finds something undelivered, that may only be a change of name, or be at a
        // relay already, so the lines decide.
        if room.delivered().await? {
            return Ok(false);
        }
        let recent = room.lines(Page::Newest(RECENT_LINES)).await?;
        let own_keys = recent.into_iter().filter(|line| line.own).map(|line| line.key).collect();
        // Only lines that are read by their keys tell their delivery.
        let lines = room.lines(Page::These(own_keys)).await?;
        Ok(lines.iter().any(|line| matches!(line.delivery, Some(Delivery::Stored { on: 0, .. }))))
    }
}

operations! {
    impl Caller, without stubs;

    /// Returns nothing if this page has no such settings.
    #[operation("desktop", Read, page = Owner)]
    fn desktop(&self) -> Option<Desktop> {
        let Ok(service) = self.service() else { return Ok(None) };
        let (starts_at_login, problem) = match service.status().await {
            Ok(status) => (Some(status.starts_at_login), status.problem),
            Err(problem) => (None, Some(problem.message)),
        };
        Ok(Some(Desktop { starts_at_login, problem: problem.as_deref().map(escaped), can_quit: service.is_background() }))
    }

    #[operation("start-at-login", Idempotent, page = Owner)]
    fn start_at_login(&self, on: bool) {
        self.service()?.set_at_login(on).await
    }

    /// Returns the rooms with messages of the user that are only on this computer.
    #[operation("undelivered-rooms", Read, page = Owner)]
    fn undelivered_rooms(&self) -> Vec<RoomName> {
        let mut rooms = Vec::new();
        for room in self.web.node.rooms() {
            // A room that has failed delivers nothing, whether the user quits or not.
            if self.has_undelivered(&room.name).await.unwrap_or(false) {
                rooms.push(room.name);
            }
        }
        Ok(rooms)
    }

    /// Returns a warning for each file that others could not get after quitting.
    #[operation("files-left-behind", Read, page = Owner)]
    fn files_left_behind(&self) -> Vec<String> {
        let files = deposit::needing_sender(&self.web.node).await;
        Ok(files.iter().map(|(_, status)| escaped(&words::parting_warning(status))).collect())
    }

    #[operation("quit", Idempotent, page = Owner)]
    fn quit(&self) {
        let service = self.service()?;
        if !service.is_background() {
            return Err(Problem::new(Code::Usage, "DistributedChat was started in a terminal: press Ctrl-C there"));
        }
        service.quit().await
    }
}
