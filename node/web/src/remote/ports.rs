//! Which port a listener gets. Firewalls, bookmarks and printed codes name one, so it should stay the same.

use std::net::{Ipv4Addr, SocketAddr};

use distchat_client::http::listener::Listener;
use distchat_client::rpc::Problem;

use crate::access::Audience;
use crate::saved::Saved;

/// From here on, systems hand out ports to whoever asks for any.
const EPHEMERAL: u16 = 32768;

/// Listens, and remembers where. Returns a notice, too, if that is not where the user expects it.
///
/// A given address is used or fails. Otherwise the port is the one that was given last, or the default. If that is taken, another
/// will do for this run, unless a proxy points at it.
pub(crate) async fn bind(
    saved: &Saved,
    audience: Audience,
    given: Option<SocketAddr>,
    has_proxy: bool,
) -> Result<(Listener, Option<String>), Problem> {
    let (at, default, what, option) = match audience {
        Audience::Owner => (0, 7660, "your page", "--port"),
        Audience::Guests => (1, 7661, "the guests' page", "--guest-listen"),
    };
    let (last, mut chosen) = saved.read(|saved| {
        // The 0.5 preview did not note whether it was given a port, or had to take one.
        let guessed = saved.ports.map(|port| port.filter(|port| *port < EPHEMERAL));
        (saved.ports[at], saved.given_ports.unwrap_or(guessed))
    });
    let ip = if audience == Audience::Guests && !has_proxy { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::LOCALHOST };
    let wanted = given.unwrap_or((ip, chosen[at].unwrap_or(default)).into());
    let failed = |error| Problem::new("listen", format!("cannot listen on {wanted}: {error}; {option} sets another"));
    let (listener, notice) = match Listener::bind(wanted) {
        Ok(listener) => {
            let (port, moved) = (wanted.port(), last.filter(|last| given.is_none() && *last != wanted.port()));
            (listener, moved.map(|last| format!("{what} is on port {port}, not on {last} as last time")))
        }
        Err(error) if given.is_some() || has_proxy => return Err(failed(error)),
        Err(error) => {
            // Open pages go on if it is the same substitute as last time.
            let bind = |port| Listener::bind((ip, port).into());
            let listener = bind(last.unwrap_or(0)).or_else(|_| bind(0)).map_err(failed)?;
            let (usual, port) = (wanted.port(), listener.address.port());
            let firewall = if audience == Audience::Guests { ", which your firewall must let in" } else { "" };
            let notice = format!("port {usual} cannot be used ({error}), so this time {what} is on {port}{firewall}");
            (listener, Some(notice))
        }
    };
    let port = listener.address.port();
    chosen[at] = given.map(|_| port).or(chosen[at]);
    saved.change(|saved| (saved.ports[at], saved.given_ports) = (Some(port), Some(chosen))).await?;
    Ok((listener, notice))
}
