//! The vectors of shared files. The node checks root and proof, since this crate has no BLAKE3.

use distchat_crdt::{
    FileRoot, Key, RoomId,
    file::{
        BLOCK, ContentId, Manifest,
        wire::{Request, Response},
    },
    relay::FileSecret,
    team::MailboxKey,
};

use super::Vector;

pub fn all() -> Vec<Vector> {
    let content = ContentId { root: FileRoot([7; 32]), size: 2 * BLOCK + 3 };
    let manifest = Manifest { content, name: "ü.png".into(), media_type: "image/png".into(), caption: "hi".into() };
    let body = manifest.body().unwrap();
    assert_eq!(Manifest::read(&body), Some(manifest));
    let request =
        Request { topic: RoomId::of(&"general".parse().unwrap()).topic(), content, range: 2 * BLOCK..content.size };
    assert_eq!(Request::decode(&request.encode()).as_ref(), Some(&request));
    let frame = |response: Response| {
        let (header, payload) = response.clone().encode();
        assert_eq!(Response::decode(header, payload.clone()), Some(response));
        [&header[..], &payload].concat()
    };
    vec![
        Vector::new("file-frames")
            .note("the root is 32 bytes 07, and the size 32771; \"ü.png\", \"image/png\", \"hi\"")
            .hex("manifest", &body)
            .note("for the last block, in \"general\"")
            .hex("request", &request.encode())
            .hex("absent", &frame(Response::Absent))
            .note("the first block and the last")
            .hex("held", &frame(Response::Held(vec![0..BLOCK, request.range])))
            .hex("other-size", &frame(Response::OtherSize(3))),
        at_relay(),
    ]
}

fn at_relay() -> Vector {
    let room = RoomId([5; 32]);
    let line = Key::from_bytes(&[7; 40]);
    let secret = FileSecret::of(&room, line);
    let team_secret = MailboxKey([6; 32]).of_file(&room, line);
    Vector::new("file-at-relay")
        .note("the room's id is 32 bytes 05, and the line's key 40 bytes 07; \"hello\" stands in for a range with its proof")
        .hex("tag", &secret.tag().0)
        .hex("part", &secret.seal(b"hello").unwrap())
        .note("in a team whose mailbox key is 32 bytes 06")
        .hex("team-tag", &team_secret.tag().0)
        .hex("team-part", &team_secret.seal(b"hello").unwrap())
}
