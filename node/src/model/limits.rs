//! Limits on how much is read of names and reactions. They are usually short, but a peer may send ones as long as any message.

/// The longest display name, in characters. Longer ones, which other programs may send, are cut.
pub(crate) const MAX_NICK: usize = 32;
/// How many bytes of a name are read. At most [`self::MAX_NICK`] characters of them are shown.
pub(crate) const NICK_BYTES: usize = 512;
/// How many bytes of a reaction are read. The longest emoji have 35.
pub(crate) const EMOJI_BYTES: usize = 256;
/// How many emoji one author can give a line. That many of the longest fit into [`self::EMOJI_BYTES`].
pub(crate) const MAX_REACTIONS: usize = 6;

/// Returns at most the first `max` bytes of a text, or `None` if they are not valid UTF-8. A character that is cut off there
/// is left out.
pub(crate) fn text_start(text: &[u8], max: usize) -> Option<&str> {
    let start = text.get(..max).unwrap_or(text);
    match std::str::from_utf8(start) {
        Ok(whole) => Some(whole),
        // An error without a length means that the bytes end within a character.
        Err(error) if start.len() == max && error.error_len().is_none() => {
            start.get(..error.valid_up_to()).and_then(|start| std::str::from_utf8(start).ok())
        }
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reaction_is_text_and_not_long() {
        let emoji = |text| text_start(text, EMOJI_BYTES);
        let long = "👍".repeat(1000);
        for (text, expect) in [
            ("👍".as_bytes(), Some("👍")),
            (b"", Some("")),
            (b"\xff", None),
            // Cut off by its author.
            ("👍".as_bytes().get(..3).unwrap(), None),
            (long.as_bytes(), Some(long.get(..EMOJI_BYTES).unwrap())),
        ] {
            assert_eq!(emoji(text), expect);
        }
        let odd = format!("x{long}");
        assert_eq!(emoji(odd.as_bytes()), odd.get(..EMOJI_BYTES - 3));
        assert_eq!(emoji(odd.as_bytes().get(..EMOJI_BYTES).unwrap()), odd.get(..EMOJI_BYTES - 3));
    }
}
