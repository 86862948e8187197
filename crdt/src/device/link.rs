//! The code by which two devices find and recognise each other.

use std::{fmt, ops::Range};

use data_encoding::HEXLOWER;
use hkdf::Hkdf;
use sha2::Sha256;

use crate::{id::sha256, sync::Proof};

const PREFIX: &str = "link";
const SECRET_LEN: usize = 16;
const CHECKSUM_LEN: usize = 2;
/// The secret and its checksum, in hex.
const DIGITS: usize = 2 * (SECRET_LEN + CHECKSUM_LEN);

/// 128 random bits, written as `link-` and nine groups of four hex digits. `Debug` leaves them out.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkCode([u8; SECRET_LEN]);

/// Which device proves that it knows the code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The one that wants the key.
    New,
    /// The one that has it.
    Old,
}

impl LinkCode {
    /// The bytes must be random.
    pub fn new(secret: [u8; SECRET_LEN]) -> Self {
        Self(secret)
    }

    /// Reads a code as people copy it: in any case, with any separators, with or without its prefix, and with `o` for `0`
    /// and `l` or `i` for `1`. Other words may surround it. Returns `None` for any other typo.
    pub fn read(text: &str) -> Option<Self> {
        Self::last_in(text).map(|(code, _)| code)
    }

    /// Returns the last correct code in a text, and where its digits are.
    fn last_in(text: &str) -> Option<(Self, Range<usize>)> {
        // The text without separators, and where in the text each of its letters stands.
        let mut letters = String::new();
        let mut places: Vec<usize> = Vec::new();
        for (at, byte) in text.bytes().enumerate() {
            if byte.is_ascii_alphanumeric() {
                letters.push(char::from(byte.to_ascii_lowercase()));
                places.push(at);
            }
        }
        // Whether this letter and the one before it are not adjacent in the text. Both ends of the text count, too.
        let is_boundary = |at: usize| at == 0 || places.get(at) != Some(&(places[at - 1] + 1));
        let last_start = letters.len().checked_sub(DIGITS)?;
        for start in (0..=last_start).rev() {
            let end = start + DIGITS;
            let may_start = is_boundary(start) || letters[..start].ends_with(PREFIX);
            if may_start
                && is_boundary(end)
                && let Some(code) = Self::decode(&letters[start..end])
            {
                return Some((code, places[start]..places[end - 1] + 1));
            }
        }
        None
    }

    fn decode(digits: &str) -> Option<Self> {
        let bytes = HEXLOWER.decode(digits.replace('o', "0").replace(['l', 'i'], "1").as_bytes()).ok()?;
        let (secret, sum) = bytes.split_first_chunk::<SECRET_LEN>()?;
        (sum == checksum(secret)).then_some(Self(*secret))
    }

    /// Returns where a text has the digits of a code, perhaps wrapped or with a typo.
    pub fn find(text: &str) -> Option<Range<usize>> {
        let text = text.to_ascii_lowercase();
        Self::find_unbroken(&text).or_else(|| Self::find_wrapped(&text))
    }

    /// Finds a word that looks like a code, whether or not its checksum is right.
    fn find_unbroken(text: &str) -> Option<Range<usize>> {
        const MIN_DIGITS: usize = DIGITS - 4;
        const MAX_LENGTH: usize = 3 * DIGITS / 2;
        for (at, prefix) in text.match_indices("link-") {
            let start = at + prefix.len();
            let word = text.get(start..)?.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'-');
            let length = word.clone().count();
            let digits = word.filter(u8::is_ascii_hexdigit).count();
            if digits >= MIN_DIGITS && length <= MAX_LENGTH {
                return Some(start..start + length);
            }
        }
        None
    }

    /// Finds a correct code with any separators.
    fn find_wrapped(text: &str) -> Option<Range<usize>> {
        // Without the prefix, the checksum is too short to tell a code from a long list of numbers.
        if !text.contains(PREFIX) {
            return None;
        }
        let (_, digits) = Self::last_in(text)?;
        let before = text[..digits.start].trim_end_matches(|c: char| !c.is_alphanumeric());
        before.ends_with(PREFIX).then_some(digits)
    }

    /// Returns the code for its user.
    pub fn reveal(&self) -> String {
        let bytes = [self.0.as_slice(), &checksum(&self.0)].concat();
        let groups: Vec<String> = bytes.chunks(2).map(|group| HEXLOWER.encode(group)).collect();
        format!("{PREFIX}-{}", groups.join("-"))
    }

    /// Proves that one side knows the code. The proof holds only between the peers with these ids, so it cannot be passed on.
    pub fn proof(&self, side: Side, new: &[u8], old: &[u8]) -> Option<Proof> {
        let tag: &[u8] = if side == Side::New { b"distchat/1/link-new\0" } else { b"distchat/1/link-old\0" };
        let mut proof = [0; 32];
        Hkdf::<Sha256>::new(None, &self.0).expand_multi_info(&[tag, new, old], &mut proof).ok()?;
        Some(Proof(proof))
    }
}

impl fmt::Debug for LinkCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkCode(..)")
    }
}

fn checksum(secret: &[u8; SECRET_LEN]) -> [u8; CHECKSUM_LEN] {
    let [a, b, ..] = sha256(&[b"distchat/1/link\0", secret]);
    [a, b]
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: LinkCode = LinkCode([0x10; SECRET_LEN]);

    #[test]
    fn code_survives_copying_by_hand() {
        let text = CODE.reveal();
        for typed in [
            text.to_uppercase(),
            text.replace('-', " "),
            text.replace('-', "\u{2013}\r\n"),
            text.replace('0', "O").replace('1', "l"),
            text[5..].to_owned(),
            format!("distchat link {text}"),
            format!("Here is the code: {text}. Be quick, or the link expires"),
            format!("> run `distchat link {}\r\n> {}` at 10", &text[..22], &text[22..]),
            format!("代码是{}请使用", &text[5..]),
        ] {
            assert_eq!(LinkCode::read(&typed), Some(CODE), "{typed}");
        }
    }

    #[test]
    fn every_single_typo_is_refused_but_found() {
        let text = CODE.reveal();
        for (at, digit) in text.char_indices().skip(5).filter(|(_, c)| *c != '-') {
            for typo in
                "0123456789abcdefx".chars().filter(|typo| *typo != digit).map(String::from).chain([String::new()])
            {
                let typed = format!("use {}{typo}{}, please", &text[..at], &text[at + 1..]);
                let found = LinkCode::find(&typed).unwrap();
                assert_eq!((LinkCode::read(&typed[found.clone()]), &typed[found.end..]), (None, ", please"), "{typed}");
            }
        }
        assert_eq!(LinkCode::find("a link-local address, and a link-time-optimisation-flag-of-the-compiler"), None);
    }

    #[test]
    fn wrapped_code_is_found() {
        let text = CODE.reveal();
        let typed = format!("use {}\n  {}, please", &text[..20], &text[20..]);
        assert_eq!(LinkCode::find(&typed), Some("use link-".len()..typed.len() - ", please".len()));
    }

    #[test]
    fn proof_is_bound_to_side_and_peers() {
        let proof = CODE.proof(Side::New, b"a", b"b");
        assert!(proof.is_some());
        for (side, new, old) in [(Side::Old, b"a", b"b"), (Side::New, b"c", b"b"), (Side::New, b"a", b"c")] {
            assert_ne!(CODE.proof(side, new, old), proof);
        }
    }
}
