//! A ticket signs in one browser, once. It stands in for the token on the browser's command line, which other users can see.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use axum::extract::State;

use crate::client::rpc::Problem;
use crate::web::access::{Site, User};
use crate::web::lock;
use crate::web::saved::Credential;

/// More than one, because a double click on the icon asks twice.
const KEPT: usize = 8;
const LIFETIME: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(in crate::web) struct Tickets(Mutex<VecDeque<(Credential, Instant)>>);

impl Tickets {
    pub(in crate::web) fn issue(&self) -> Credential {
        let (ticket, mut open) = (Credential::new(), lock(&self.0));
        open.push_front((ticket.clone(), Instant::now()));
        open.truncate(KEPT);
        ticket
    }

    /// Uses up a ticket, and returns whether it was valid.
    pub(in crate::web) fn redeem(&self, given: &str) -> bool {
        let mut open = lock(&self.0);
        let at = open.iter().position(|(ticket, _)| ticket.is(given));
        at.and_then(|at| open.remove(at)).is_some_and(|(_, issued)| issued.elapsed() < LIFETIME)
    }
}

/// Answers `distchat open`.
pub(in crate::web) async fn serve(State(site): State<Site>, user: User) -> Result<String, Problem> {
    match user {
        User::Owner => Ok(site.web.tickets.issue().expose().to_owned()),
        User::Phone(_) | User::Guest(_) => Err(Problem::new("forbidden", "tickets are only for this computer")),
    }
}
