//! The address of a relay, as people pass it on.

use std::{fmt, net::IpAddr, ops::Range, str::FromStr};

use data_encoding::BASE32_NOPAD;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use thiserror::Error;

use super::Token;
use crate::id::sha256;

/// How many characters the code has.
const CODE_LEN: usize = 80;
/// The longest name of a host.
const MAX_HOST: usize = 253;
/// How many places in a text are tried. Each may cost a hash for every length of the host.
const MAX_TRIES: usize = 16;

/// Where a relay is, its key, and the token without which it serves nobody: `HOST:PORT:CODE`. The code is the key,
/// the token and a checksum of the whole address, in base 32.
///
/// It has no `Display`, and `Debug` leaves out the token. It is serialized whole.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RelayAddress {
    host: String,
    port: u16,
    key: [u8; 32],
    token: Token,
}

/// A text that has no [`RelayAddress`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Error)]
#[error(
    "this is not a relay's address, or it has a typo or is cut off: `distchat relay` prints it as HOST:PORT: and \
     {CODE_LEN} letters and digits"
)]
#[non_exhaustive]
pub struct RelayAddressError;

impl RelayAddress {
    /// The host must be a name in ASCII or the IP address of a single host, and the port not 0. Returns `None` otherwise.
    pub fn new(host: &str, port: u16, key: [u8; 32], token: Token) -> Option<Self> {
        let is_label = |label: &str| !label.is_empty() && label.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-');
        let is_host = match host.parse::<IpAddr>() {
            Ok(ip) => !ip.is_unspecified() && !ip.is_multicast(),
            Err(_) => host.split('.').all(is_label) && host.contains(|c: char| c.is_ascii_alphabetic()),
        };
        if !is_host || host.len() > MAX_HOST || port == 0 {
            return None;
        }
        Some(Self { host: host.to_ascii_lowercase(), port, key, token })
    }

    /// A name, or an IP address without brackets.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The port for both TCP and UDP.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The relay's Ed25519 public key.
    pub fn key(&self) -> [u8; 32] {
        self.key
    }

    /// The secret part.
    pub fn token(&self) -> Token {
        self.token
    }

    /// Host and port, which is how a relay is named to users.
    pub fn place(&self) -> String {
        let Self { host, port, .. } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }

    /// Returns the whole address, with the token.
    pub fn expose(&self) -> String {
        let Self { host, port, key, token } = self;
        let [a, b, c, ..] = sha256(&[b"distchat/1/relay\0", key, &token.0, &port.to_be_bytes(), host.as_bytes()]);
        let code = BASE32_NOPAD.encode(&[key.as_slice(), &token.0, &[a, b, c]].concat());
        format!("{host}:{port}:{}", code.to_ascii_lowercase())
    }

    /// Reads exactly what [`Self::expose`] writes.
    pub(crate) fn exact(text: &str) -> Option<Self> {
        let mut parts = text.rsplitn(3, ':');
        let code = BASE32_NOPAD.decode(parts.next()?.to_ascii_uppercase().as_bytes()).ok()?;
        let (key, rest) = code.split_first_chunk::<32>()?;
        let token = Token(*rest.first_chunk()?);
        let port = parts.next()?.parse().ok()?;
        let host = parts.next()?;
        // Writing the address again verifies its checksum.
        Self::new(host, port, *key, token).filter(|address| address.expose() == text)
    }

    /// Finds the first address in a text, in any case, and also if it is wrapped and quoted as in a mail.
    pub fn find(text: &str) -> Option<Self> {
        // Keep only what an address can contain. A mail program may have turned a hyphen into a dash.
        let plain = text.chars().filter_map(|c| match c {
            '\u{2010}'..='\u{2015}' => Some('-'),
            'a'..='z' | 'A'..='Z' | '0'..='9' | '.' | '-' | ':' => Some(c.to_ascii_lowercase()),
            _ => None,
        });
        let plain: String = plain.collect();
        let codes = after_ports(&plain).filter_map(|start| Some((start, whole_code(plain.get(start..)?)?)));
        for (code_start, code) in codes.take(MAX_TRIES) {
            // Only the checksum tells where the host begins.
            let earliest = code_start.saturating_sub(MAX_HOST + ":65535:".len());
            for host_start in (earliest..code_start).rev() {
                let host_and_port = plain.get(host_start..code_start)?;
                if let Some(address) = Self::exact(&format!("{host_and_port}{code}")) {
                    return Some(address);
                }
            }
        }
        None
    }

    /// Returns where the first code stands in a text. A code with a typo is a secret, too: a few guesses repair it.
    pub fn secret_in(text: &str) -> Option<Range<usize>> {
        after_ports(text).find_map(|start| code_at(text, start))
    }
}

/// Returns the code with which a text begins, without the hyphens that wrapping may have put into it.
fn whole_code(text: &str) -> Option<String> {
    let nearby = text.chars().take(2 * CODE_LEN);
    let code: String = nearby.filter(|c| *c != '-').take(CODE_LEN).collect();
    let is_whole = code.len() == CODE_LEN && code.chars().all(is_base32);
    is_whole.then_some(code)
}

/// Returns the extent of what looks like a code at `start`. It may be wrapped, or have typos.
fn code_at(text: &str, start: usize) -> Option<Range<usize>> {
    // A wrapped code has few pieces. Text with more of them is prose.
    const MAX_PIECES: usize = 4;
    const MAX_TYPOS: usize = 2;
    /// What quoting and wrapping put between the pieces. The last two are a soft hyphen and a zero-width space.
    const WRAP_MARKS: &str = ">|=-\u{ad}\u{200b}";

    let is_part = |c: &char| c.is_ascii_alphanumeric() || c.is_whitespace() || WRAP_MARKS.contains(*c);
    let rest: String = text.get(start..)?.chars().take(2 * CODE_LEN).take_while(is_part).collect();

    let is_gap = |c: char| !c.is_ascii_alphanumeric();
    let mut code = String::new();
    let mut pieces = 0;
    let mut position = start;
    let mut end = start;
    for piece_and_gap in rest.split_inclusive(is_gap) {
        if pieces == MAX_PIECES || code.len() >= CODE_LEN {
            break;
        }
        let piece = piece_and_gap.trim_end_matches(is_gap);
        if !piece.is_empty() {
            code += piece;
            pieces += 1;
            end = position + piece.len();
        }
        position += piece_and_gap.len();
    }

    let typos = code.matches(|c| !is_base32(c)).count();
    // Unlike words, 80 random characters almost surely include a digit.
    let is_random = code.contains(|c: char| c.is_ascii_digit()) && typos <= MAX_TYPOS;
    let is_long_enough = code.len() >= 3 * CODE_LEN / 4;
    if is_long_enough && is_random { Some(start..end) } else { None }
}

fn is_base32(c: char) -> bool {
    c.is_ascii_alphabetic() || ('2'..='7').contains(&c)
}

/// Returns the places after each `:PORT:`.
fn after_ports(text: &str) -> impl Iterator<Item = usize> {
    text.match_indices(':').filter_map(|(at, _)| {
        let rest = text.get(at + 1..)?;
        let digits = rest.bytes().take(5).take_while(u8::is_ascii_digit).count();
        let is_port = digits > 0 && rest.get(digits..)?.starts_with(':');
        is_port.then_some(at + digits + "::".len())
    })
}

impl FromStr for RelayAddress {
    type Err = RelayAddressError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::exact(text).or_else(|| Self::find(text)).ok_or(RelayAddressError)
    }
}

impl fmt::Debug for RelayAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RelayAddress({})", self.place())
    }
}

impl Serialize for RelayAddress {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_str(&self.expose())
    }
}

impl<'de> Deserialize<'de> for RelayAddress {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        String::deserialize(d)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(host: &str) -> Option<RelayAddress> {
        RelayAddress::new(host, 7652, [0xd7; 32], Token([9; 15]))
    }

    #[test]
    fn address_is_found_as_mail_leaves_it() {
        for host in ["my-relay.example.org", "192.0.2.1", "2001:db8::1:2"] {
            let address = at(host).unwrap();
            let whole = address.expose();
            let (start, end) = whole.split_at(60);
            for text in [
                format!("{whole}."),
                format!("at 12:30:00 use “{}”, please", whole.to_uppercase().replace('-', "–")),
                format!("> team~abc@{start}\r\n> {end}"),
                format!("{start}-\n{end} thanks"),
            ] {
                assert_eq!(text.parse(), Ok(address.clone()), "{text}");
                assert!(text[RelayAddress::secret_in(&text).unwrap()].to_lowercase().ends_with(end), "{text}");
            }
            assert!(!format!("{address:?}").contains(end));
        }
    }

    #[test]
    fn every_single_typo_is_refused_and_stays_secret() {
        let whole = at("relay.example.org").unwrap().expose();
        for place in 0..whole.len() {
            for typo in ["", "0", "z"] {
                let typed = format!("{}{typo}{}", &whole[..place], &whole[place + 1..]);
                assert_eq!(RelayAddress::find(&typed).is_some(), typed == whole, "{typed}");
                assert!(place < whole.len() - CODE_LEN || RelayAddress::secret_in(&typed).is_some(), "{typed}");
            }
        }
    }

    #[test]
    fn logs_and_prose_have_no_secret() {
        let hash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        for text in [format!("sums:12:{hash}"), format!("main.rs:7: {}", "expected 2 arguments ".repeat(9))] {
            assert_eq!(RelayAddress::secret_in(&text), None, "{text}");
        }
    }

    #[test]
    fn host_must_be_one_that_others_can_dial() {
        for host in ["", "0.0.0.0", "::", "224.0.0.1", "192.0.2", "192.0.2.300", "a..b", "a b", "http://a", "é.org"] {
            assert_eq!(at(host), None, "{host}");
        }
    }
}
