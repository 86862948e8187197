//! A ticket signs in one browser, once. It stands in for the token on the browser's command line, which other users can see.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use axum::extract::State;
use distchat_client::rpc::Problem;

use crate::access::{Site, User};
use crate::lock;
use crate::saved::Credential;
use distchat_node::Code;

/// More than one, because a double click on the icon asks twice.
const MAX_TICKETS: usize = 8;
const LIFETIME: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(crate) struct Tickets {
    open: Mutex<VecDeque<Ticket>>,
}

struct Ticket {
    secret: Credential,
    issued: Instant,
}

impl Tickets {
    pub(crate) fn issue(&self) -> Credential {
        let ticket = Credential::random();
        let mut open = lock(&self.open);
        open.push_front(Ticket { secret: ticket.clone(), issued: Instant::now() });
        open.truncate(MAX_TICKETS);
        ticket
    }

    /// Uses up a ticket, and returns whether it was valid.
    pub(crate) fn redeem(&self, given: &str) -> bool {
        let mut open = lock(&self.open);
        let Some(index) = open.iter().position(|ticket| ticket.secret.is(given)) else { return false };
        let redeemed = open.remove(index);
        redeemed.is_some_and(|ticket| ticket.issued.elapsed() < LIFETIME)
    }
}

/// Answers `distchat open`.
pub(crate) async fn serve(State(site): State<Site>, user: User) -> Result<String, Problem> {
    match user {
        User::Owner => Ok(site.web.tickets.issue().expose().to_owned()),
        User::Phone(_) | User::Guest(_) => Err(Problem::new(Code::Forbidden, "tickets are only for this computer")),
    }
}
