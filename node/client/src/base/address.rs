//! Parses addresses as people write them.

use std::net::{IpAddr, Ipv4Addr};

use distchat_node::{DEFAULT_PORT, Multiaddr};
use libp2p::multiaddr::Protocol;

const EXAMPLES: &str =
    "an address looks like 192.168.1.20, nas.local:4001, [fd00::5]:4001 or /ip4/192.168.1.20/tcp/4001";
/// The limits of DNS for a host name and for each of its labels, in bytes.
const MAX_HOST_NAME: usize = 253;
const MAX_LABEL: usize = 63;

/// Parses a multiaddr, or a host with an optional TCP port.
pub fn remote(text: &str) -> Result<Multiaddr, String> {
    parse(text, None).map_err(|why| format!("{why}; {EXAMPLES}"))
}

/// Like [`remote`], but a port alone means all IPv4 interfaces.
pub fn local(text: &str) -> Result<Multiaddr, String> {
    parse(text, Some(Ipv4Addr::UNSPECIFIED.into())).map_err(|why| format!("{why}; {EXAMPLES}"))
}

fn parse(text: &str, default_host: Option<IpAddr>) -> Result<Multiaddr, String> {
    if text.is_empty() {
        return Err("it is empty".to_owned());
    }
    if text.starts_with('/') {
        return text.parse().map_err(|error| format!("{error}"));
    }
    let (host, port) = split_port(text);
    let port = match port {
        Some(port) => port.parse().map_err(|_| format!("`{port}` is not a port from 0 to 65535"))?,
        None => DEFAULT_PORT,
    };
    let host = match host {
        "" => default_host.map(Protocol::from).ok_or("the host is missing")?,
        host => self::host(host)?,
    };
    Ok(Multiaddr::empty().with(host).with(Protocol::Tcp(port)))
}

/// Splits `HOST:PORT`. Digits alone are a port, with an empty host.
fn split_port(text: &str) -> (&str, Option<&str>) {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return ("", Some(text));
    }
    let Some((host, port)) = text.rsplit_once(':') else { return (text, None) };
    let is_ipv6_without_brackets = host.contains(':') && !host.ends_with(']');
    if is_ipv6_without_brackets { (text, None) } else { (host, Some(port)) }
}

fn host(text: &str) -> Result<Protocol<'_>, String> {
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    // A link-local address may name its interface, as in `fe80::1%eth0`. That part is ignored.
    let bare = match bare.split_once('%') {
        Some((ip, _interface)) if ip.contains(':') => ip,
        _ => bare,
    };
    if let Ok(ip) = bare.parse::<IpAddr>() {
        return Ok(ip.into());
    }
    let name = text.strip_suffix('.').unwrap_or(text);
    let is_label = |label: &str| {
        (1..=MAX_LABEL).contains(&label.len()) && label.chars().all(|c| c.is_alphanumeric() || "-_".contains(c))
    };
    // A name that ends in digits is a mistyped IP address.
    let is_number = name.rsplit('.').next().is_some_and(|last| last.bytes().all(|byte| byte.is_ascii_digit()));
    if name.len() > MAX_HOST_NAME || is_number || !name.split('.').all(is_label) {
        return Err(format!("`{text}` is neither an IP address nor a host name"));
    }
    Ok(Protocol::Dns(text.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_spellings_are_accepted() {
        for (text, expected) in [
            ("192.168.1.5", "/ip4/192.168.1.5/tcp/7650"),
            ("192.168.1.5:4001", "/ip4/192.168.1.5/tcp/4001"),
            ("nas.local", "/dns/nas.local/tcp/7650"),
            ("büro-pc.:4001", "/dns/büro-pc./tcp/4001"),
            ("fd00::5", "/ip6/fd00::5/tcp/7650"),
            ("[fd00::5]", "/ip6/fd00::5/tcp/7650"),
            ("[fd00::5]:4001", "/ip6/fd00::5/tcp/4001"),
            ("[fe80::5%eth0]:4001", "/ip6/fe80::5/tcp/4001"),
            ("/dns4/nas/udp/1/quic-v1", "/dns4/nas/udp/1/quic-v1"),
        ] {
            assert_eq!((remote(text), local(text)), (Ok(expected.parse().unwrap()), Ok(expected.parse().unwrap())));
        }
        for port in ["4001", ":4001"] {
            assert_eq!(local(port).unwrap().to_string(), "/ip4/0.0.0.0/tcp/4001");
        }
    }

    #[test]
    fn errors_name_the_cause() {
        for (text, cause) in [
            ("", "it is empty"),
            ("4001", "the host is missing"),
            ("nas:70000", "`70000` is not a port"),
            ("nas:", "`` is not a port"),
            ("192.168.1.300", "neither an IP address nor a host name"),
            ("192.168.1", "neither an IP address nor a host name"),
            ("two words", "neither an IP address nor a host name"),
            ("[nas]:1", "neither an IP address nor a host name"),
            ("http://nas/", "is not a port"),
        ] {
            let error = remote(text).unwrap_err();
            assert!(error.contains(cause) && error.ends_with(EXAMPLES), "{text}: {error}");
        }
    }
}
