//! The frames of a link, against the examples in PROTOCOL.md.

use std::fmt::Debug;

use distchat_crdt::{
    relay::{Tag, Token},
    sync::List,
};
use serde::{Serialize, de::DeserializeOwned};

use super::wire::{FileRequest, Item, MAX_FRAME, MAX_REQUEST, MAX_TAGS, Part, Refusal, Request, Response};
use crate::net::sync::codec::{decode, encode};

const TAG: Tag = Tag([7; 32]);

fn check<T: Serialize + DeserializeOwned + PartialEq + Debug>(name: &str, frame: T) {
    let bytes = encode(&frame).unwrap();
    assert_eq!(decode::<T>(&bytes[4..]).unwrap(), frame);
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    let example = format!("{name}={hex}");
    let protocol = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../PROTOCOL.md")).unwrap();
    assert!(protocol.split_whitespace().collect::<String>().contains(&example), "{example}");
}

#[test]
fn frames_are_encoded_as_the_protocol_says() {
    let file = |request| Request::File { tag: TAG, size: 1, request };
    let part = Part::cut(vec![9; 41]);
    check("welcome", Response::Welcome { mailbox: 1, keep: 2_592_000, max_file: Some(25_000_000) });
    check("status", file(FileRequest::Status));
    check("deposit", file(FileRequest::Deposit { number: 0, keep: None, part: part.clone() }));
    check("stored", Response::Stored { parts: 1, whole: true });
    check("evicted", Response::Evicted);
    check("fetch", file(FileRequest::Fetch { number: 0 }));
    check("part", Response::Part(Some(part)));
    check("refused", Response::Refused(Refusal::FileSize));
}

#[test]
fn longest_requests_fit_their_limit() {
    let keep = Some(u32::MAX);
    let part = FileRequest::Deposit { number: u64::MAX, keep, part: Part::cut(vec![9; MAX_FRAME]) };
    let tags = List::cut(vec![Tag([255; 32]); MAX_TAGS]);
    for request in [
        Request::Hello { token: Token([255; 15]), tags, port: Some(u16::MAX) },
        Request::Deposit {
            tag: TAG,
            keep,
            lock: Some(distchat_crdt::relay::Lock([9; 32])),
            item: Item::cut(vec![9; MAX_FRAME]),
        },
        Request::File { tag: TAG, size: u64::MAX, request: part },
    ] {
        assert!(encode(&request).unwrap().len() <= MAX_REQUEST);
    }
}
