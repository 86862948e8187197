//! `distchat relay`: runs a relay. It opens no profile.
//!
//! The invariant: the address, which has the token in it, goes to stdout and nowhere else.

#[cfg(target_os = "linux")]
mod install;
mod limits;

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::Args;
use distchat_client::base::escape::visible;
use distchat_client::base::stdio::diagnostics::Diagnostics;
use distchat_client::base::system::signals::Signals;
use distchat_client::rpc::{Problem, exit};
use distchat_node::relay::{self, RelayError};
use distchat_node::{Builder, Code, Multiaddr, RelayAddress};
use distchat_web::metrics::{Exporter, Families};
use libp2p::multiaddr::Protocol;
use serde_json::json;

use self::limits::Limits;

/// The relay's folder. It lies beside the profiles, whose names cannot begin with a dot.
const DIRECTORY: &str = ".relay";
/// The metrics that go up and down. All others are counters.
const GAUGES: [&str; 7] =
    ["nodes", "circuits", "tags", "stored_items", "stored_bytes", "stored_files", "stored_file_bytes"];

/// Connect teams and private rooms across the internet.
///
/// Run the relay on a computer that everybody can reach, and open its port for TCP and UDP. It listens on all
/// interfaces, unless --listen or `listen` in the configuration file says otherwise. It cannot read any messages.
///
/// It prints its address, for `team via TEAM ADDRESS` or `via ROOM ADDRESS`. The address stays the same after a
/// restart. It contains a secret token: whoever has the address can use the relay.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Relay {
    /// The name or IP address at which others reach this computer, and the port if it is not 7652; needed only the
    /// first time
    #[arg(long, value_name = "HOST[:PORT]")]
    public: Option<String>,

    /// Start the relay now and with this computer, print its address and exit; needs sudo and systemd. A relay that you
    /// ran before keeps its address. Repeat it to change options
    #[arg(long, conflicts_with_all = ["address", "new_token"])]
    install: bool,

    /// Print the relay's address and exit
    #[arg(long, conflicts_with_all = ["public", "new_token", "quiet", "metrics"])]
    address: bool,

    /// Replace the secret token, print the new address and exit; a running relay refuses the old address within 2
    /// seconds
    #[arg(long, conflicts_with_all = ["public", "quiet", "metrics"])]
    new_token: bool,

    /// Do not print the address, for a service whose output is logged
    #[arg(long)]
    quiet: bool,

    /// Serve /metrics for Prometheus on IP:PORT, to anybody who can connect there
    #[arg(long, value_name = "ADDR")]
    metrics: Option<SocketAddr>,

    #[command(flatten)]
    limits: Limits,
}

impl Relay {
    /// Runs until a signal ends it. Of `options`, only the data directory and the addresses to listen on count.
    pub(in crate::cli) async fn run(
        &self,
        options: &Builder,
        json: bool,
        mut signals: Signals,
        diagnostics: &Diagnostics,
    ) -> Result<(), Problem> {
        let notice = |text: &str| diagnostics.say(&format!("* {}", visible(text)));
        let directory = directory(options)?;
        if self.install {
            return self.install_service(options, json, diagnostics).await;
        }
        if self.address || self.new_token {
            let replaces_token = self.new_token;
            let address = blocking(move || saved_address(&directory, replaces_token)).await?;
            if self.new_token {
                notice(
                    "the old address no longer works: give each room this one, with `distchat via ROOM ADDRESS`, and each team, with `distchat team via TEAM ADDRESS`",
                );
            }
            return self.print(&address, None, json);
        }
        let mut config = relay::Config::new(directory);
        config.public = self.public.clone();
        config.listen = sockets(&options.listen)?;
        self.limits.apply(&mut config.limits);
        let exporter = self.metrics.map(Exporter::bind).transpose()?;
        let relay = tokio::select! {
            relay = relay::Relay::start(config) => match relay {
                // The first start needs `--public`.
                Err(error @ RelayError::Missing(_)) => return Err(Problem::usage(error.to_string())),
                relay => relay?,
            },
            () = signals.recv() => return Ok(()),
        };
        let serving = async {
            #[cfg(target_os = "linux")]
            {
                let options = options.clone();
                if let Err(failure) = blocking(move || install::record_options(&options)).await {
                    notice(&format!("a later --install needs these options again: {}", failure.message));
                }
            }
            let url = exporter.as_ref().map(Exporter::url);
            self.print(&relay.address(), url.as_deref(), json)?;
            for text in self.advice(&relay.address().place(), url) {
                notice(&text);
            }
            #[cfg(target_os = "linux")]
            if let Err(error) = install::report_ready() {
                notice(&format!("systemd cannot be told that the relay runs: {error}"));
            }
            tokio::select! {
                () = signals.recv() => Ok(()),
                () = relay.stopped() => Err(Problem::unexpected("the relay keeps crashing; its log says why".to_owned())),
                never = serve_metrics(exporter, relay.clone()) => match never {},
            }
        };
        let result = serving.await;
        tokio::select! {
            () = relay.shutdown() => {}
            () = signals.recv() => {}
        }
        result
    }

    /// A signal does not cut this short, so that it either finishes or goes back.
    #[cfg(target_os = "linux")]
    async fn install_service(&self, options: &Builder, json: bool, diagnostics: &Diagnostics) -> Result<(), Problem> {
        let options = options.clone();
        let installed = blocking(move || install::run(&options)).await?;
        self.print(&installed.address, None, json)?;
        let advice = self.advice(&installed.address.place(), None);
        for text in advice.iter().chain(&installed.notices) {
            diagnostics.say(&format!("* {}", visible(text)));
        }
        Ok(())
    }

    #[cfg(not(target_os = "linux"))]
    async fn install_service(
        &self,
        _options: &Builder,
        _json: bool,
        _diagnostics: &Diagnostics,
    ) -> Result<(), Problem> {
        Err(no_systemd())
    }

    fn print(&self, address: &RelayAddress, metrics: Option<&str>, json: bool) -> Result<(), Problem> {
        let shown = if self.quiet { None } else { Some(address.expose()) };
        let object = json!({"event": "relay", "address": shown, "relay": address.place(), "metrics": metrics});
        let line = if json { Some(object.to_string()) } else { shown };
        let Some(line) = line else { return Ok(()) };
        exit::print(&format!("{line}\n"))
    }

    fn advice(&self, place: &str, metrics: Option<String>) -> Vec<String> {
        let next = match self.quiet {
            true => "`distchat relay --address` prints its address",
            false => {
                "whoever has this address can use the relay: `distchat team via TEAM ADDRESS` gives it to a team, and \
                 `distchat private LABEL --via ADDRESS` makes a room"
            }
        };
        let mut advice = vec![reach(place), next.to_owned()];
        if let Some(url) = metrics {
            advice.push(format!("metrics are at {url}"));
        }
        advice
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, Problem> + Send + 'static) -> Result<T, Problem> {
    tokio::task::spawn_blocking(work).await.map_err(|error| Problem::unexpected(error.to_string()))?
}

fn no_systemd() -> Problem {
    let remedy = "have this system's service manager run `distchat relay --quiet` instead";
    Problem::unexpected(format!("--install needs Linux with systemd: {remedy}"))
}

/// Does the work of `--address` or `--new-token`. Blocks.
fn saved_address(directory: &Path, replaces_token: bool) -> Result<RelayAddress, Problem> {
    let result = if replaces_token { relay::replace_token(directory) } else { relay::address(directory) };
    // The usual advice would make a second relay.
    #[cfg(target_os = "linux")]
    if matches!(result, Err(RelayError::Missing(_))) {
        let flag = if replaces_token { "--new-token" } else { "--address" };
        if let Some(hint) = install::hint_if_installed(flag) {
            let message = format!("there is no relay in {}; {hint}", directory.display());
            return Err(Problem { message, code: Code::NoRelay });
        }
    }
    result.map_err(Problem::from)
}

/// Says who can reach a relay at `HOST:PORT`.
fn reach(place: &str) -> String {
    let (host, port) = place.rsplit_once(':').unwrap_or_default();
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let is_local_network = match ip {
        Some(IpAddr::V4(ip)) => ip.is_private() || ip.is_link_local(),
        Some(IpAddr::V6(ip)) => ip.is_unique_local() || ip.is_unicast_link_local(),
        None => false,
    };
    let scope = if host == "localhost" || ip.is_some_and(|ip| ip.is_loopback()) {
        "this machine"
    } else if is_local_network {
        "this network"
    } else {
        return format!("the relay runs at {place}: open port {port} for TCP and UDP");
    };
    format!("only {scope} can reach {place}: for others, give --public its public name or IP address")
}

fn directory(options: &Builder) -> Result<PathBuf, Problem> {
    match options.directory() {
        Ok(Some(profile)) => Ok(profile.with_file_name(DIRECTORY)),
        Ok(None) => Err(Problem::usage("a relay keeps its key and its mailbox on disk: leave out --memory".to_owned())),
        Err(error) => Err(Problem { message: error.for_command_line(), code: error.code() }),
    }
}

/// Converts `--listen` to socket addresses without duplicates. A relay uses each for both TCP and UDP.
fn sockets(addresses: &[Multiaddr]) -> Result<Vec<SocketAddr>, Problem> {
    let socket = |address: &Multiaddr| match address.iter().collect::<Vec<_>>()[..] {
        [Protocol::Ip4(ip), Protocol::Tcp(port) | Protocol::Udp(port), ..] => Ok((ip, port).into()),
        [Protocol::Ip6(ip), Protocol::Tcp(port) | Protocol::Udp(port), ..] => Ok((ip, port).into()),
        _ => Err(Problem::usage(format!("a relay cannot listen on {address}: give PORT or IP:PORT"))),
    };
    let mut sockets = addresses.iter().map(socket).collect::<Result<Vec<SocketAddr>, _>>()?;
    sockets.sort_unstable();
    sockets.dedup();
    Ok(sockets)
}

async fn serve_metrics(exporter: Option<Exporter>, relay: relay::Relay) -> Infallible {
    let measure = move || {
        let mut families = Families::default();
        families.add_fields("relay_", &relay.metrics(), &GAUGES);
        families
    };
    if let Some(exporter) = exporter {
        exporter.serve(measure).await;
    }
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_that_the_internet_cannot_reach_is_pointed_out() {
        for (place, start) in [
            ("localhost:1", "only this machine"),
            ("[::1]:1", "only this machine"),
            ("192.168.1.5:1", "only this network"),
            ("[fd00::5]:1", "only this network"),
            ("203.0.113.5:1", "the relay runs"),
            ("example.org:1", "the relay runs"),
        ] {
            assert!(reach(place).starts_with(start), "{place}");
        }
    }
}
