//! Which port a listener gets. Firewalls, bookmarks and printed codes name one, so it should stay the same.

use std::net::{Ipv4Addr, SocketAddr};

use distchat_client::base::http::listener::Listener;
use distchat_client::rpc::Problem;

use crate::access::Audience;
use crate::saved::WebStore;
use distchat_node::Code;

/// From here on, systems hand out ports to whoever asks for any.
const FIRST_EPHEMERAL_PORT: u16 = 32768;
/// Asks the system for any free port.
pub(crate) const ANY_PORT: u16 = 0;

/// What differs between the owner's listener and the guests'.
struct ListenerDefaults {
    /// Its index among the saved ports.
    index: usize,
    port: u16,
    /// What a notice calls it.
    page: &'static str,
    option: &'static str,
}

/// Listens on the owner's port of the last run, if that is free.
pub(crate) fn bind_last(saved: &WebStore) -> Option<Listener> {
    let [owner_port, _] = saved.read(|saved| saved.ports);
    Listener::bind((Ipv4Addr::LOCALHOST, owner_port?).into()).ok()
}

/// Listens, and remembers where. Returns a notice, too, if that is not where the user expects it.
///
/// | Case | Port | If it is taken |
/// | --- | --- | --- |
/// | an address is given | that one | an error |
/// | behind a proxy | the one that was given last, or the default | an error |
/// | neither | as behind a proxy | another port, for this run |
pub(crate) async fn bind(
    saved: &WebStore,
    audience: Audience,
    given: Option<SocketAddr>,
    has_proxy: bool,
) -> Result<(Listener, Option<String>), Problem> {
    let ListenerDefaults { index, port: default_port, page, option } = match audience {
        Audience::Owner => ListenerDefaults { index: 0, port: 7660, page: "your page", option: "--port" },
        Audience::Guests => {
            ListenerDefaults { index: 1, port: 7661, page: "the guests' page", option: "--guest-listen" }
        }
    };
    let (last_port, mut given_ports) = saved.read(|saved| {
        // The 0.5 preview did not note whether it was given a port, or had to take one. A low port must have been given.
        let guessed = saved.ports.map(|port| port.filter(|port| *port < FIRST_EPHEMERAL_PORT));
        (saved.ports[index], saved.given_ports.unwrap_or(guessed))
    });
    let ip = if audience == Audience::Guests && !has_proxy { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::LOCALHOST };
    let usual_port = given_ports[index].unwrap_or(default_port);
    let wanted = given.unwrap_or((ip, usual_port).into());

    let failed =
        |error| Problem::new(Code::Listen, format!("cannot listen on {wanted}: {error}; {option} sets another"));
    let (listener, notice) = match Listener::bind(wanted) {
        Ok(listener) => {
            let notice = match last_port {
                Some(last_port) if given.is_none() && last_port != usual_port => {
                    Some(format!("{page} is on port {usual_port}, not on {last_port} as last time"))
                }
                _ => None,
            };
            (listener, notice)
        }
        Err(error) if given.is_some() || has_proxy => return Err(failed(error)),
        Err(error) => {
            // The last run's port is tried first, so that pages which are still open can reconnect.
            let bind = |port| Listener::bind((ip, port).into());
            let substitute = last_port.unwrap_or(ANY_PORT);
            let listener = bind(substitute).or_else(|_| bind(ANY_PORT)).map_err(failed)?;
            let port = listener.address.port();
            let firewall = if audience == Audience::Guests { ", which your firewall must let in" } else { "" };
            let notice =
                format!("port {usual_port} cannot be used ({error}), so this time {page} is on {port}{firewall}");
            (listener, Some(notice))
        }
    };

    let port = listener.address.port();
    if given.is_some() {
        given_ports[index] = Some(port);
    }
    let saving = saved.change(|saved| {
        saved.ports[index] = Some(port);
        saved.given_ports = Some(given_ports);
    });
    saving.await?;
    Ok((listener, notice))
}
