//! What a user without a terminal needs: signing in from the icon, starting at login, and quitting.

pub(super) mod tickets;

use serde::Serialize;

use super::access::User;
use super::calls::Caller;
use super::lines::escaped;
use crate::client::rpc::{Problem, operations};
use crate::client::service::Service;

#[derive(Serialize)]
pub(super) struct Desktop {
    /// `None` if the system does not tell. `problem` then says why.
    starts_at_login: Option<bool>,
    problem: Option<String>,
    can_quit: bool,
}

impl Caller {
    /// A phone gets none, because it could not start the program again.
    fn service(&self) -> Result<&Service, Problem> {
        if !matches!(self.user, User::Owner) {
            return Err(Problem::new("forbidden", "do that on the computer that runs DistributedChat"));
        }
        self.web.service.as_ref().ok_or_else(|| Problem::new("usage", "this needs a profile: start without --memory"))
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

    #[operation("quit", Idempotent, page = Owner)]
    fn quit(&self) {
        let service = self.service()?;
        if !service.is_background() {
            return Err(Problem::new("usage", "DistributedChat was started in a terminal: press Ctrl-C there"));
        }
        service.quit().await
    }
}
