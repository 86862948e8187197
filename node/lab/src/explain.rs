//! Says what a packet or a message holds, from its real content.

use distchat_crdt::index::Prefix;
use distchat_crdt::sync::{Request, Response, RoomGreeting, SHORT_LEN, Summary};
use distchat_crdt::{Message, Timestamp};
use serde::Serialize;

use super::play::history;
use super::play::recording::{Cargo, Post};
use super::play::replicas::ORIGIN_MS;
use super::script::NAMES;
use super::world::Packet;

/// How many messages or branches of a packet are named.
const NAMED: usize = 3;

/// The page explains what each kind is for.
#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Gossip,
    Handshake,
    Hello,
    Tree,
    Transfer,
    Cast,
    Copy,
}

pub(super) fn packet(cargo: &Cargo, posts: &[Post]) -> (Kind, String) {
    match cargo {
        Cargo::Real(_, Packet::Frame(frame)) => (Kind::Gossip, format!("New: {}.", messages(&frame.bytes))),
        Cargo::Real(_, Packet::Request { request: it, .. }) => request(it),
        Cargo::Real(_, Packet::Response { response: it, .. }) => response(it),
        Cargo::Cast(post) => (Kind::Cast, format!("Append “{}”.", posts[*post].text)),
        Cargo::GetList => (Kind::Copy, "Send me your whole list.".to_owned()),
        Cargo::List(list) => (Kind::Copy, format!("Here is my list of {}.", list.earlier + list.posts.len())),
    }
}

/// Returns a packet's size without the transport's framing. The original design is charged only for its texts.
pub(super) fn bytes(cargo: &Cargo, posts: &[Post]) -> usize {
    match cargo {
        Cargo::Real(_, Packet::Frame(frame)) => frame.bytes.len(),
        Cargo::Real(_, Packet::Request { request, .. }) => encoded(request),
        Cargo::Real(_, Packet::Response { response, .. }) => encoded(response),
        Cargo::Cast(post) => posts[*post].text.len(),
        Cargo::GetList => "get_messages".len(),
        Cargo::List(list) => {
            list.earlier * history::text(0).len() + list.posts.iter().map(|post| posts[*post].text.len()).sum::<usize>()
        }
    }
}

fn encoded(frame: &impl Serialize) -> usize {
    let mut bytes = Vec::new();
    ciborium::into_writer(frame, &mut bytes).map_or(0, |()| bytes.len())
}

fn request(request: &Request) -> (Kind, String) {
    match request {
        Request::Enter(_) => (Kind::Handshake, "I belong to this room, and here is my proof.".to_owned()),
        Request::Hello(hello) => (
            Kind::Hello,
            some(&hello.rooms, |it| format!("I have {}, with fingerprint {}.", it.count, it.root.short())),
        ),
        Request::Nodes(nodes) => {
            let hashes: u32 = nodes.items.iter().map(|it| it.branch.children.count_ones()).sum();
            (
                Kind::Tree,
                format!("Under {} I have these {hashes} hashes.", some(&nodes.items, |it| digits(&it.branch.prefix))),
            )
        }
        Request::Fetch(_) => (Kind::Transfer, "Send me what I lack there.".to_owned()),
        Request::Offer(offer) => (Kind::Transfer, format!("You lack {}.", messages(&offer.messages))),
        Request::Have(_) => (Kind::Hello, "Are my messages on your disk?".to_owned()),
    }
}

fn response(response: &Response) -> (Kind, String) {
    let greeting = |room: &RoomGreeting| match room {
        RoomGreeting::Equal(_) => "I have the same.".to_owned(),
        RoomGreeting::Differs(it) => {
            let tail = it.tail.as_ref().map(|tail| format!(" You lack {}.", messages(&tail.messages)));
            format!("We differ: I have {}, with {}.{}", it.count, it.root.short(), tail.unwrap_or_default())
        }
        RoomGreeting::Refused(why) => format!("Refused: {why:?}."),
    };
    let summary = |summary: &Summary| match summary {
        Summary::Keys(at, keys) => format!("{}, a leaf of {}", digits(at), keys.len() / SHORT_LEN),
        Summary::Branch(at, it) => format!("{}, which has {} branches", digits(at), it.children.count_ones()),
    };
    match response {
        Response::Entered(_) => (Kind::Handshake, "I belong to it, too.".to_owned()),
        Response::Hello(hello) => (Kind::Hello, some(&hello.rooms, greeting)),
        Response::Nodes(nodes) => (Kind::Tree, format!("We differ in {}.", some(&nodes.summaries, summary))),
        Response::Page(page) => (Kind::Transfer, format!("Here is {}.", messages(&page.messages))),
        Response::Offered(new) => (Kind::Transfer, format!("Stored. New to me: {new}.")),
        Response::Have(_) => (Kind::Hello, "These are on my disk.".to_owned()),
        Response::Refused(why) => (Kind::Handshake, format!("Refused: {why:?}.")),
    }
}

fn some<T>(items: &[T], name: impl Fn(&T) -> String) -> String {
    let named = items.iter().take(NAMED).map(name).collect::<Vec<_>>().join("; ");
    match items.len() {
        0 => "nothing".to_owned(),
        1..=NAMED => named,
        all => format!("{named} and {} more", all - NAMED),
    }
}

fn messages(bytes: &[u8]) -> String {
    let name = |it: &Message| format!("“{}” (hash {})", String::from_utf8_lossy(it.body()), it.id().short());
    Message::decode_all(bytes).map_or_else(|error| error.to_string(), |messages| some(&messages, name))
}

/// Returns the branch that a packet of a descent is about, and how many messages of the long history lie under it.
pub(super) fn branch(cargo: &Cargo) -> Option<(String, usize)> {
    let prefix = match cargo {
        Cargo::Real(_, Packet::Request { request: Request::Nodes(it), .. }) => &it.items.first()?.branch.prefix,
        Cargo::Real(_, Packet::Response { response: Response::Nodes(it), .. }) => {
            let (Summary::Keys(prefix, _) | Summary::Branch(prefix, _)) = it.summaries.first()?;
            prefix
        }
        _ => return None,
    };
    let keys = history::disk(0).bodies.range(prefix.first()..);
    Some((digits(prefix), keys.take_while(|(key, _)| prefix.covers(key)).count()))
}

/// Names a branch by the digits with which its keys begin.
fn digits(prefix: &Prefix) -> String {
    let key = data_encoding::HEXLOWER.encode(&prefix.first().to_bytes());
    format!("{}…", &key[..prefix.digits::<4>()])
}

pub(super) fn post(post: &Post) -> Vec<String> {
    let seconds = |millis: i64| format!("{:.3} s", millis as f64 / 1000.);
    let mut facts = vec![format!("The sender's clock showed {}.", seconds(post.clock))];
    facts.extend(post.forger.map(|forger| format!("{} has forged it.", NAMES[forger])));
    if let Some(message) = &post.message {
        let millis = message.time().millis();
        let counter = message.time().0 - Timestamp::from_millis(millis).0;
        let stamp = seconds(millis.cast_signed() - ORIGIN_MS.cast_signed());
        facts.push(format!("Its stamp is {stamp}, counter {counter}. Its hash is {}.", message.id().short()));
        facts.push(
            "A stamp is the time estimated from all known clocks, or just after the last message seen, unless that is over two \
             minutes ahead.".to_owned(),
        );
        facts.extend(
            message.prev().map(|prev| format!("It names {} as its author's previous message.", prev.id.short())),
        );
    }
    facts
}
