//! `distchat web`: serves the chat as a web page.

pub(super) mod lab;
pub(super) mod opener;

use std::io::IsTerminal;
use std::net::SocketAddr;

use clap::Args;
use distchat_client::execute::{receive_left_rooms, session};
use distchat_client::features::files::blocking;
use distchat_client::features::notify;
use distchat_client::features::private::secret;
use distchat_client::features::service::Service;
use distchat_client::model::report::Report;
use distchat_client::rpc::{FrontEnd, Problem};
use distchat_node::{Code, RoomName, StateChange};
use distchat_web::{self, CODE_MINUTES, LinkProgress, PublicUrl, Server, WebOptions};

use super::linking::from_page::{CopiedProfile, PageLinker};
use super::{Context, Verb};
use crate::cli::{self, kept};

/// The light border that a QR code needs, in *modules*, which are its small squares.
const QUIET_ZONE: usize = 2;
const BLACK_ON_WHITE: &str = "\x1b[30;107m";
const RESET_COLOURS: &str = "\x1b[0m";

/// Serve the page from this terminal, and let guests in.
///
/// The page is served to this computer only, at a URL with a token. Your phone needs a TLS proxy and --public-url.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Web {
    /// Do not open the browser
    #[arg(long)]
    no_open: bool,

    /// Let people on the network into this public room, with their browsers and a QR code; --public-url is then theirs
    #[arg(long, value_name = "ROOM", value_parser = public_room)]
    guests: Option<RoomName>,

    #[command(flatten)]
    addresses: Addresses,

    /// Whether the icon or the system has started it. Its output then goes to a log, which must get no token.
    #[arg(skip)]
    pub(in crate::cli) is_background: bool,

    /// What the page is told, if the command runs again after linking this computer.
    #[arg(skip)]
    link_outcome: Box<LinkProgress>,
}

// Where the pages are served. This is no doc comment, because clap would print it as the help of the command.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Addresses {
    /// Serve the page on this port instead of 7660
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,

    /// Serve your own page through the TLS proxy at this `https://NAME`
    #[arg(long, value_name = "URL")]
    public_url: Option<PublicUrl>,

    /// Serve guests at IP:PORT instead of port 7661 of all interfaces
    #[arg(long, value_name = "ADDR")]
    guest_listen: Option<SocketAddr>,

    /// Serve guests through the TLS proxy at this `https://NAME`, which leaves --public-url for your own page
    #[arg(long, value_name = "URL")]
    guest_public_url: Option<PublicUrl>,
}

impl Addresses {
    /// Checks the addresses, and returns them as options for another process.
    pub(super) fn options(&self) -> Result<Vec<String>, Problem> {
        if let Some(own) = &self.public_url
            && let Some(guests) = &self.guest_public_url
            && own.name() == guests.name()
        {
            let why = "--public-url and --guest-public-url need different names, because ports share their cookies";
            return Err(Problem::usage(why.to_owned()));
        }
        let options = [
            self.port.map(|port| format!("--port={port}")),
            self.public_url.as_ref().map(|url| format!("--public-url={url}")),
            self.guest_listen.map(|address| format!("--guest-listen={address}")),
            self.guest_public_url.as_ref().map(|url| format!("--guest-public-url={url}")),
        ];
        Ok(options.into_iter().flatten().collect())
    }
}

impl Web {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let node = context.client.clone();
        let notifications = context.args.notifications();
        let linked = notify::beside(node, notifications, Box::pin(self.serve(context))).await?;
        match linked {
            Some(profile) => Box::pin(self.switch_to(context, profile)).await,
            None => Ok(()),
        }
    }

    /// Has the command run again: with the linked profile, or with the present one if that cannot be replaced.
    async fn switch_to(&self, context: &mut Context, profile: CopiedProfile) -> Result<(), Problem> {
        context.client.shutdown().await;
        let outcome = profile.swap().await;
        let is_swapped = matches!(outcome, LinkProgress::Done { .. });
        let mut web = Self { no_open: true, link_outcome: Box::new(outcome), ..self.clone() };
        let mut args = context.args.clone();
        if is_swapped {
            // Without `--guests`, a single URL would no longer count as the guests'.
            (web.addresses.public_url, web.addresses.guest_public_url) = self.public_urls();
            // These were meant for the former identity.
            web.guests = None;
            args.nick = None;
            args.rooms.retain(|room| room.is_public());
            args.rooms_are_given = false;
            args.rooms_are_typed = false;
        }
        args.verb = Some(Verb::Web(web));
        (context.client, context.args) = Box::pin(cli::open(args, FrontEnd::Page)).await?;
        context.runs_again = true;
        Ok(())
    }

    /// Serves the page until the program ends, or until the page has linked a new profile.
    async fn serve(&self, context: &mut Context) -> Result<Option<CopiedProfile>, Problem> {
        let (public_url, guest_public_url) = self.public_urls();
        let addresses = Addresses { public_url, guest_public_url, ..self.addresses };
        let service = match self.service(context, addresses.options()?).await {
            Err(failure) if self.is_background => return Err(failure),
            // A profile that cannot start at login, such as one in memory, gets a page without that setting.
            service => service.ok(),
        };
        if let Some(room) = &self.guests {
            secret::check_room(&context.client, room).await?;
        }
        let events = context.client.events().await;
        join_rooms(context, self.guests.clone()).await?;

        let Addresses { port, public_url, guest_listen, guest_public_url } = addresses;
        let guests = self.guests.clone();
        let background = service.clone().filter(Service::is_background);
        let download_dir = context.args.download_dir.clone();
        let is_after_linking = *self.link_outcome != LinkProgress::Idle;
        let options = WebOptions {
            port,
            keeps_last_port: is_after_linking,
            public_url,
            names_rooms: context.args.rooms_are_given || guests.is_some(),
            guests,
            guest_listen,
            guest_public_url,
            service: service.clone(),
            download_dir,
        };
        let server = match Box::pin(Server::bind(context.client.clone(), options)).await {
            // Another process serves the page already. The error is not logged, because its message contains the token.
            Err(problem) if self.is_background && problem.code == Code::WebInUse => return Ok(None),
            bound => bound?,
        };
        for notice in server.notices() {
            context.notice(notice).await?;
        }
        let link_outcome = LinkProgress::clone(&self.link_outcome);
        let linker = service.map(|service| PageLinker::new(context, service, server.linking(), link_outcome));
        let linking = Box::pin(async {
            match linker {
                Some(linker) => linker.run().await,
                None => std::future::pending().await,
            }
        });
        if let Some(service) = background {
            tokio::select! {
                ended = Box::pin(server.run(events)) => ended?,
                quit = service.serving() => quit?,
                profile = linking => return Ok(Some(profile)),
            }
            return Ok(None);
        }

        self.announce(context, &server).await?;
        let ticket_url = if self.no_open { None } else { Some(server.ticket_url()) };
        let opening = async {
            if let Some(url) = ticket_url
                && let Err(error) = opener::open(url).await
            {
                context.notice(format!("no browser could be opened ({error}): open the URL yourself")).await?;
            }
            std::future::pending().await
        };
        tokio::select! {
            ended = Box::pin(server.run(events)) => ended.map(|()| None),
            failed = opening => failed,
            profile = linking => Ok(Some(profile)),
        }
    }

    /// Returns the handle through which the page's settings turn on the start at login.
    async fn service(&self, context: &Context, addresses: Vec<String>) -> Result<Service, Problem> {
        let config = cli::builder(&context.args);
        let options = kept::for_login(&context.args, addresses)?;
        let is_background = self.is_background;
        blocking(move || Ok(Service::new(&config, options, is_background))).await?
    }

    /// Returns the URL of the owner's page, and that of the guests' page. With `--guests`, a single URL is for the guests, so
    /// that a host does not expose their own page by accident.
    fn public_urls(&self) -> (Option<PublicUrl>, Option<PublicUrl>) {
        match (&self.guests, self.addresses.guest_public_url.clone()) {
            (Some(_), None) => (None, self.addresses.public_url.clone()),
            (_, for_guests) => (self.addresses.public_url.clone(), for_guests),
        }
    }

    /// Prints the URLs, and at most one QR code.
    async fn announce(&self, context: &mut Context, server: &Server) -> Result<(), Problem> {
        let guest_url = server.guest_url().await;
        // This terminal may be shown to guests, who must not scan the owner's code.
        let phone_url = if guest_url.is_none() { server.phone_url() } else { None };
        let urls = Report::Web { url: server.url(), guest_url: guest_url.clone(), phone_url: phone_url.clone() };
        context.say_if_read(&urls).await?;
        let (public_url, guest_public_url) = self.public_urls();
        if guest_url.is_some()
            && let Some(url) = public_url
        {
            context.notice(format!("{url} is your own page: sign in there with Phone on the page")).await?;
        }
        if self.addresses.guest_public_url.is_none()
            && let Some(url) = &guest_public_url
        {
            let remedy = "to keep it for your phone, give theirs as --guest-public-url";
            context.notice(format!("{url} is the guests', so its proxy must lead to their port; {remedy}")).await?;
        }
        let (url, caption) = match (guest_url, phone_url) {
            (Some(url), _) if guest_public_url.is_some() => (url, "guests scan this".to_owned()),
            (Some(url), _) => (url, "guests scan this; their traffic is not encrypted on the network".to_owned()),
            (None, Some(url)) => {
                (url, format!("whoever scans this first is signed in as you; it works for {CODE_MINUTES} minutes"))
            }
            (None, None) => return Ok(()),
        };
        if !context.args.json && std::io::stdout().is_terminal() {
            context.printer.stdout.push(&draw(&distchat_web::qr_code(&url)));
            context.notice(caption).await?;
        }
        Ok(())
    }
}

/// Opens and joins the rooms in which the page begins, and sets the user's name.
pub(super) async fn join_rooms(context: &mut Context, guests: Option<RoomName>) -> Result<(), Problem> {
    let chat = context.args.session(&context.client);
    let state = context.client.profile_state().await?;
    // A host of guests needs no default room.
    let only_hosts_guests = guests.is_some() && !chat.rooms_are_given && state.joined.is_empty();
    let private_start = chat.private_start(&context.client).await?;
    let mut rooms = if only_hosts_guests { Vec::new() } else { chat.first_rooms(&state, private_start.as_ref()) };
    if let Some(room) = guests {
        rooms.insert(0, room);
    }
    let is_person = true;
    let outcome = session::open(context.client.clone(), rooms.clone(), chat.nick, is_person).await;
    for room in rooms.into_iter().filter(|room| !state.joined.contains(room)) {
        context.client.change_state(StateChange::Joined(room)).await?;
    }
    for report in outcome.reports.iter().filter(|report| matches!(report, Report::Error { .. })) {
        context.say_if_read(report).await?;
    }
    match receive_left_rooms(&context.client).await {
        Ok(None) => {}
        Ok(Some(notice)) => context.say_if_read(&notice).await?,
        Err(problem) => context.say_if_read(&problem.into()).await?,
    }
    // A room that fails to open ends the command, unless it was merely left open by an earlier run.
    let must_open = chat.rooms_are_given || state.joined.is_empty();
    match outcome.failure {
        Some(failure) if must_open => Err(Problem::unexpected(failure)),
        _ => Ok(()),
    }
}

fn public_room(text: &str) -> Result<RoomName, String> {
    let room = RoomName::parse_local(text).map_err(|error| error.to_string())?;
    if room.is_public() { Ok(room) } else { Err("guests can be let only into a public room".to_owned()) }
}

/// Draws a QR code in black on white, whatever the terminal's colours, with two rows in a line.
fn draw(rows: &[Vec<bool>]) -> String {
    let side = rows.len() + 2 * QUIET_ZONE;
    let cell = |x, y| match (is_dark(rows, x, y), is_dark(rows, x, y + 1)) {
        (true, true) => '█',
        (true, false) => '▀',
        (false, true) => '▄',
        (false, false) => ' ',
    };
    let mut lines = Vec::new();
    for y in (0..side).step_by(2) {
        let cells: String = (0..side).map(|x| cell(x, y)).collect();
        lines.push(format!("{BLACK_ON_WHITE}{cells}{RESET_COLOURS}"));
    }
    lines.join("\n")
}

/// Whether a module of a QR code is dark. The coordinates include the quiet zone.
fn is_dark(rows: &[Vec<bool>], x: usize, y: usize) -> bool {
    if x < QUIET_ZONE || y < QUIET_ZONE {
        return false;
    }
    let Some(row) = rows.get(y - QUIET_ZONE) else { return false };
    row.get(x - QUIET_ZONE) == Some(&true)
}
