//! `distchat web`: serves the chat as a web page.

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::process::{Command, Stdio};

use clap::Args;
use distchat_node::{RoomName, StateChange};

use super::Context;
use super::private::warnings;
use crate::client::private::secret;
use crate::client::report::Report;
use crate::client::session;
use crate::process::exit::Failure;
use crate::web::{self, Options, Server};

/// The light border that a QR code needs, in modules.
const QUIET_ZONE: usize = 2;

/// Chat in the browser, and let guests in.
///
/// The page is served to this machine only, at a URL with a token.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Web {
    /// Do not open the browser
    #[arg(long)]
    no_open: bool,

    /// Serve the page on this port instead of 7660
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,

    /// Let people on the network into this public room, with their browsers and a QR code
    #[arg(long, value_name = "ROOM", value_parser = public_room)]
    guests: Option<RoomName>,

    /// Serve guests at IP:PORT instead of port 7661 of all interfaces
    #[arg(long, value_name = "ADDR", requires = "guests")]
    guest_listen: Option<SocketAddr>,
}

impl Web {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        if let Some(room) = &self.guests {
            secret::check_room(&context.client, room).await?;
            warnings::of_rooms(context, vec![room.clone()]).await?;
        }
        let (events, chat) = (context.client.events().await, context.args.session(&context.client));
        let state = context.client.profile_state().await?;
        // A host of guests needs no default room.
        let has_own = chat.rooms_are_given || !state.joined.is_empty() || self.guests.is_none();
        let mut rooms = if has_own { chat.first_rooms(&state) } else { Vec::new() };
        rooms.splice(..0, self.guests.clone());
        let outcome = session::open(context.client.clone(), rooms.clone(), chat.nick, true).await;
        for room in rooms.into_iter().filter(|room| !state.joined.contains(room)) {
            context.client.change_state(StateChange::Joined(room)).await?;
        }
        for report in outcome.reports.iter().filter(|report| matches!(report, Report::Error { .. })) {
            context.mention(report).await?;
        }
        // Rooms that are only remembered must not keep the page from starting.
        let failure = outcome.failure.filter(|_| chat.rooms_are_given || state.joined.is_empty());
        failure.map_or(Ok(()), |failure| Err(Failure::unexpected(failure)))?;
        let guests = self.guests.clone().map(|room| (room, self.guest_listen));
        let server = Server::bind(context.client.clone(), Options { port: self.port, guests }).await?;
        if server.has_older_code() {
            let hint = "if it was shown for another room, renew it under Guests on the page";
            context.notice(format!("the guests' code is from a version that did not note its room: {hint}")).await?;
        }
        let guest_url = server.guest_url().await;
        context.mention(&Report::Web { url: server.url(), guest_url: guest_url.clone() }).await?;
        if let Some(url) = guest_url.filter(|_| !context.args.json && std::io::stdout().is_terminal()) {
            context.printer.stdout.push(&draw(&web::qr_code(&url)));
            context.notice("guests scan this; their traffic is not encrypted on the network".to_owned()).await?;
        }
        if let Some(url) = server.ticket_url().filter(|_| !self.no_open)
            && let Err(error) = open_browser(url).await
        {
            context.notice(format!("no browser could be opened ({error}): open the URL yourself")).await?;
        }
        Ok(Box::pin(server.run(events)).await?)
    }
}

fn public_room(text: &str) -> Result<RoomName, String> {
    let room = RoomName::parse_local(text).map_err(|error| error.to_string())?;
    let is_public = room.is_public();
    is_public.then_some(room).ok_or_else(|| "guests can be let only into a public room".to_owned())
}

/// Starts the system's opener. It may last as long as the browser, so a thread waits for it.
async fn open_browser(url: String) -> std::io::Result<()> {
    let mut command = Command::new(match std::env::consts::OS {
        "macos" => "open",
        "windows" => "rundll32",
        _ => "xdg-open",
    });
    command.args(cfg!(windows).then_some("url.dll,FileProtocolHandler")).arg(url);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut opener = tokio::task::spawn_blocking(move || command.spawn()).await??;
    std::thread::Builder::new().spawn(move || opener.wait()).map(drop)
}

/// Draws a QR code in black on white, whatever the terminal's colours, with two rows in a line.
fn draw(rows: &[Vec<bool>]) -> String {
    let side = rows.len() + 2 * QUIET_ZONE;
    let module = |x: usize, y: usize| rows.get(y.checked_sub(QUIET_ZONE)?)?.get(x.checked_sub(QUIET_ZONE)?).copied();
    let cell = |x, y| match [y, y + 1].map(|y| module(x, y) == Some(true)) {
        [true, true] => '█',
        [true, false] => '▀',
        [false, true] => '▄',
        [false, false] => ' ',
    };
    let line = |y| format!("\x1b[30;107m{}\x1b[0m", (0..side).map(|x| cell(x, y)).collect::<String>());
    (0..side).step_by(2).map(line).collect::<Vec<_>>().join("\n")
}
