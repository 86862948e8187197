//! `distchat open` and `distchat service`: the page without a terminal.
//!
//! The *service*, or background program, is a `distchat web` that the icon or the system has started. A *holder* is a process
//! that runs a profile's node. The *installed* options are those that `service install` has saved.

pub(in crate::cli) mod alert;
pub(in crate::cli) mod background;
pub(super) mod report;

use std::io::IsTerminal;
use std::time::Duration;

use clap::Subcommand;
use distchat_client::base::escape::visible;
use distchat_client::base::stdio::diagnostics::Diagnostics;
use distchat_client::features::files::blocking;
use distchat_client::features::service::{self, ServedPage, upgrade};
use distchat_client::model::question::{Consent, Question};
use distchat_client::output::printer::Printer;
use distchat_client::rpc::exit;
use distchat_client::rpc::{Client, FrontEnd, Problem, check_running_node, running_node};

use super::web::{self, Addresses, Web, opener};
use super::{Context, Verb};
use crate::cli::args::Args;
use crate::cli::terminal::answers::Answers;
use crate::cli::{self, kept};
use distchat_client::rpc::exit::Exit;
use distchat_node::Code;

/// How long to wait for the system's opener to fail. One that runs longer is taken to be the browser itself.
const OPENER_TIMEOUT: Duration = Duration::from_secs(5);

/// Open the chat in your browser.
///
/// This is what the icon does. It starts DistributedChat in the background, unless the page is served already. Quit in the
/// page's Settings, or `distchat service stop`, ends it.
#[derive(clap::Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Open {
    #[command(flatten)]
    addresses: Addresses,
}

/// Start at login, and stay online in the background.
///
/// No browser is opened: the icon or `distchat open` shows the page.
#[derive(clap::Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Service {
    #[command(subcommand)]
    action: Option<ServiceAction>,
}

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
enum ServiceAction {
    /// Start now and at every login, with the options given here
    Install(Addresses),
    /// Show whether it starts at login, and whether it runs
    Status,
    /// Stop it, and no longer start at login; your messages stay
    #[command(alias = "uninstall")]
    Remove,
    /// Start it in the background now
    Start(Addresses),
    /// Stop it until you open it again, or it starts at login
    Stop,
    /// Be the program in the background
    #[command(hide = true)]
    Run(Addresses),
    /// Do what was installed; the system runs this at login
    #[command(hide = true)]
    Login,
}

/// What a command works with while it has no node.
pub(in crate::cli) struct NodelessContext<'a> {
    pub(in crate::cli) args: &'a Args,
    pub(in crate::cli) diagnostics: &'a Diagnostics,
}

impl<'a> NodelessContext<'a> {
    pub(in crate::cli) fn new(args: &'a Args, diagnostics: &'a Diagnostics) -> Self {
        Self { args, diagnostics }
    }

    /// Runs `open` or `service`.
    pub(in crate::cli) async fn run(&self, printer: Printer) -> Result<(), Problem> {
        let (action, opens_browser) = match &self.args.verb {
            Some(Verb::Open(open)) => (ServiceAction::Start(open.addresses.clone()), true),
            Some(Verb::Service(Service { action: Some(action) })) => (action.clone(), false),
            _ => (ServiceAction::Status, false),
        };
        let options = match &action {
            ServiceAction::Install(addresses) => kept::for_login(self.args, addresses.options()?)?,
            ServiceAction::Start(addresses) => kept::for_now(self.args, addresses.options()?)?,
            _ => Vec::new(),
        };
        let config = cli::builder(self.args);
        let is_background = false;
        let service = blocking(move || Ok(service::Service::new(&config, options, is_background))).await??;
        match action {
            ServiceAction::Install(_) | ServiceAction::Start(_) => {
                let installs = matches!(action, ServiceAction::Install(_));
                // An installation replaces the background program, whatever its options are.
                if !installs {
                    check_running_node(&cli::builder(self.args), &self.args.start_options(), &self.args.given_names())
                        .await?;
                }
                self.confirm_new_identity(&service).await?;
                Box::pin(self.join_rooms(printer)).await?;
                let started = Box::pin(self.start(&service, installs)).await?;
                let older_release_warning = Box::pin(upgrade::older_holder(&cli::builder(self.args))).await;
                // The browser comes first, because a warning may be a dialog, which waits for the user.
                let shown = if opens_browser { self.open_browser(started.page).await } else { Ok(()) };
                for warning in started.warning.into_iter().chain(older_release_warning) {
                    self.warn(&warning).await?;
                }
                shown?;
            }
            ServiceAction::Remove => call_service(&service, service::Service::remove).await??,
            ServiceAction::Stop => call_service(&service, service::Service::stop).await??,
            ServiceAction::Status => {}
            // `background::run` takes these before a context exists.
            ServiceAction::Run(_) | ServiceAction::Login => {}
        }
        self.print_status(&service, action).await
    }

    /// Prints the status after an action. Fails if the user wanted to go offline, and is still online.
    async fn print_status(&self, service: &service::Service, action: ServiceAction) -> Result<(), Problem> {
        let status = service.status().await?;
        let mut others = call_service(service, report::Others::of).await?;
        let stops = matches!(action, ServiceAction::Stop | ServiceAction::Remove);
        let text = if self.args.json {
            report::json(&status, &others)
        } else {
            match action {
                // Somebody who removes the service is told of all profiles that stay behind.
                ServiceAction::Remove => {}
                ServiceAction::Stop | ServiceAction::Status => {
                    others.profiles.retain(|profile| profile.holder.is_some())
                }
                _ => others.profiles.clear(),
            }
            report::text(&status, &others, self.args)
        };
        blocking(move || Ok(exit::print(&text))).await??;
        if !stops {
            return Ok(());
        }
        let message = if status.url.is_some() {
            "a `distchat web` still serves the page: press Ctrl+C where you have started it".to_owned()
        } else if let Some(holder) = others.holder {
            format!("you are still online through {holder}: {}", holder.remedy())
        } else {
            return Ok(());
        };
        Err(Problem { message, code: Code::InUse })
    }

    /// Asks before a second profile is created, because `--name` is easily taken for `--nick`.
    async fn confirm_new_identity(&self, service: &service::Service) -> Result<(), Problem> {
        if !report::is_second_profile(self.args) {
            return Ok(());
        }
        let exists = call_service(service, |service| service.profile().exists() || service.is_running()).await?;
        if exists {
            return Ok(());
        }
        let name = &self.args.name;
        self.notice(&format!(
            "--name {name} creates a separate identity with no teams or messages, which the icon does not open. To set \
             the name that others see, use --nick {name} instead"
        ));
        // A script that gives `--name` means it.
        if !Answers::new(self.args.json).is_person() {
            return Ok(());
        }
        let consent = Consent::Withheld { fallback: "nothing is created" };
        let question = Question::yes_or_no("create a separate identity?", consent);
        if self.agrees(&question).await? { Ok(()) } else { Err(Problem::usage("nothing was created".to_owned())) }
    }

    /// Applies `--room` and `--nick` now. If they were kept for each login, they would undo later changes.
    async fn join_rooms(&self, printer: Printer) -> Result<(), Problem> {
        if !self.args.flags_and_variables.iter().any(|(key, _)| key == "room" || key == "nick") {
            return Ok(());
        }
        // The rooms are resolved as for `distchat web`.
        let mut args = Args { verb: Some(Verb::Web(Web::default())), ..self.args.clone() };
        // This node stays offline, since it lacks the installed options, such as --no-mdns.
        let client = Client::open(cli::builder(&args).offline(true), FrontEnd::Command).await?;
        let resolved = args.resolve_rooms(&client).await;
        let mut context = Context::new(client, args, printer);
        let joining = async {
            resolved?;
            context.warn_of_profile().await?;
            web::join_rooms(&mut context, None).await
        };
        let joined = joining.await;
        let closed = context.close().await;
        joined.and(closed)
    }

    async fn start(&self, service: &service::Service, installs: bool) -> Result<upgrade::Started, Problem> {
        let starts_anew = call_service(service, |service| !service.is_running() && service.page().is_none()).await?;
        let uses_other_node = starts_anew && running_node(&cli::builder(self.args)).await.is_some();
        let started = if installs {
            let page = call_service(service, service::Service::install).await??;
            upgrade::Started { page, notice: None, warning: None }
        } else {
            call_service(service, upgrade::start_newest).await??
        };
        if let Some(notice) = &started.notice {
            self.notice(notice);
        }
        let unapplied = call_service(service, service::Service::idle_options).await?;
        if !unapplied.is_empty() {
            let keys: Vec<&str> = unapplied.iter().map(|option| kept::key(option)).collect();
            let keys = keys.join(", ");
            self.notice(&format!(
                "the page was running already, and keeps its own options until it ends; not applied: {keys}"
            ));
        } else if uses_other_node {
            self.notice(&format!(
                "distchat is already running in a terminal or as a daemon. When that ends, you stay online until you \
                 run {}",
                report::command("service stop", self.args)
            ));
        }
        Ok(started)
    }

    /// Gives a notice that also reaches somebody who has clicked the icon.
    async fn warn(&self, text: &str) -> Result<(), Problem> {
        self.notice(text);
        let has_reader = self.args.json || std::io::stderr().is_terminal();
        if matches!(self.args.verb, Some(Verb::Open(_))) && !has_reader {
            let text = visible(text).into_owned();
            let show = move || {
                alert::show(&text);
                Ok(())
            };
            blocking(show).await?;
        }
        Ok(())
    }

    /// Opens the page with a *ticket*: a URL that signs the user in.
    async fn open_browser(&self, mut page: ServedPage) -> Result<(), Problem> {
        let url = blocking(move || page.ticket_url()).await?;
        let opened = tokio::time::timeout(OPENER_TIMEOUT, opener::open(url.clone())).await.unwrap_or(Ok(()));
        opened.map_err(|error| {
            Problem::unexpected(format!("the chat is running, but no browser could be opened ({error}): open {url}"))
        })
    }

    pub(super) async fn agrees(&self, question: &Question) -> Result<bool, Problem> {
        Answers::new(self.args.json).agrees(question, |text| self.notice(text)).await
    }

    pub(super) fn notice(&self, text: &str) {
        self.diagnostics.say(&format!("* {}", visible(text)));
    }
}

/// Returns a handle with which to look at the profile's background program, or to stop it. Blocks.
pub(super) fn handle(args: &Args) -> Result<service::Service, Problem> {
    let is_background = false;
    service::Service::new(&cli::builder(args), Vec::new(), is_background)
}

/// Does blocking work on the service.
pub(super) async fn call_service<T: Send + 'static>(
    service: &service::Service,
    work: fn(&service::Service) -> T,
) -> Result<T, Problem> {
    let service = service.clone();
    blocking(move || Ok(work(&service))).await
}

/// If a command has failed because the background program holds the profile, adds how to stop that program. Blocks.
pub(in crate::cli) fn explain(mut failure: Problem, args: &Args) -> Problem {
    let needs_profile =
        Exit::from(failure.code) == Exit::InUse && matches!(args.verb, Some(Verb::Retire(_) | Verb::Web(_)));
    if needs_profile && handle(args).is_ok_and(|service| service.is_running()) {
        let stop = report::command("service stop", args);
        let open = report::command("open", args);
        failure.message +=
            &format!(". DistributedChat is running in the background: {stop} ends it, and {open} opens it");
    }
    failure
}
