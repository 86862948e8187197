//! Runs every input again that was worth keeping.
#![allow(missing_docs, clippy::unwrap_used, reason = "a test reports by panicking")]

use std::path::Path;

use data_encoding::{BASE64, HEXLOWER};

fn replay(name: &str) {
    let target = distchat_fuzz::target(name).unwrap();
    target(b"");
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus").join(name);
    let corpus = std::fs::read_to_string(&file).unwrap();
    assert!(!corpus.is_empty(), "{} is empty", file.display());
    for (number, line) in corpus.lines().enumerate() {
        // If the input panics, this tells which one it was.
        println!("{}:{}", file.display(), number + 1);
        target(&BASE64.decode(line.as_bytes()).unwrap());
    }
}

macro_rules! replayed {
    ($($name:ident),+) => {$(
        #[test]
        fn $name() {
            replay(stringify!($name));
        }
    )+};
}
replayed!(
    address, bundle, file, frame, hook, line, markup, mdns, members, message, presence, relay, replica, roster, screen,
    socket, store, team
);

#[test]
fn team_greeting_is_encoded_as_the_protocol_says() {
    let protocol = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../PROTOCOL.md")).unwrap();
    let (_, rest) = protocol.split_once("\nteam-greeting =").unwrap();
    let (vector, _) = rest.split_once("```").unwrap();
    let hex: String = vector.split_whitespace().collect();
    let bytes = HEXLOWER.decode(hex.as_bytes()).unwrap();
    assert_eq!(distchat_fuzz::rewritten_greeting(&bytes), Some(bytes));
}
