//! The address under which a TLS proxy serves a listener.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

const HTTPS_PORT: u16 = 443;

/// An origin with HTTPS. It is displayed as browsers write it in `Origin`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicUrl {
    name: String,
    port: u16,
}

impl PublicUrl {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether a `Host` header names this. Proxies often leave the port out.
    pub(super) fn is_host(&self, host: &str) -> bool {
        let (name, port) = split_port(host);
        name.eq_ignore_ascii_case(&self.name) && port.is_none_or(|port| port == self.port)
    }
}

pub(super) fn split_port(host: &str) -> (&str, Option<u16>) {
    if let Some((name, port)) = host.rsplit_once(':')
        && let Ok(port) = port.parse::<u16>()
    {
        return (name, Some(port));
    }
    (host, None)
}

impl FromStr for PublicUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_ascii_lowercase();
        let host = text.strip_prefix("https://").ok_or("it must begin with https://, and be that of a TLS proxy")?;
        let host = host.strip_suffix('/').unwrap_or(host);
        if host.contains(['/', '?', '#']) {
            return Err("the page needs a name of its own, with nothing behind it, such as https://chat.example.org");
        }
        let (name, port) = split_port(host);
        let v6 = name.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')?.parse::<Ipv6Addr>().ok());
        let ip = match v6 {
            Some(v6) => Some(IpAddr::from(v6)),
            None => name.parse::<Ipv4Addr>().ok().map(IpAddr::from),
        };
        let is_label = |label: &str| {
            !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        let is_valid_name = ip.is_some() || name.split('.').all(is_label);
        if port == Some(0) || !is_valid_name {
            return Err("it must be https://NAME or https://NAME:PORT, with a name in ASCII (xn--… for others)");
        }
        if name == "localhost" || ip.is_some_and(|ip| ip.is_loopback() || ip.is_unspecified()) {
            return Err("it must be the name under which other devices reach the proxy");
        }
        let name = match v6 {
            Some(v6) => format!("[{v6}]"),
            None => name.to_owned(),
        };
        Ok(Self { name, port: port.unwrap_or(HTTPS_PORT) })
    }
}

impl fmt::Display for PublicUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "https://{}", self.name)?;
        if self.port == HTTPS_PORT { Ok(()) } else { write!(f, ":{}", self.port) }
    }
}
