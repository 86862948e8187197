//! Says what a packet or a message holds, from its real content.

use distchat_crdt::index::Prefix;
use distchat_crdt::sync::{Request, Response, RoomGreeting, SHORT_LEN, Summary};
use distchat_crdt::{Message, Timestamp};
use serde::Serialize;

use super::play::recording::{Payload, Post};
use super::play::replicas::ORIGIN_MS;
use super::play::{LATENCY_MS, history};
use super::script::NAMES;
use super::world::SimPacket;

/// How many messages or branches of a packet are named.
const NAMED: usize = 3;
const BITS_PER_HEX_DIGIT: usize = 4;

/// The page explains what each kind is for.
#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum PacketKind {
    Gossip,
    Handshake,
    Hello,
    Tree,
    Transfer,
    Cast,
    Copy,
}

pub(super) fn packet(payload: &Payload, posts: &[Post]) -> (PacketKind, String) {
    match payload {
        Payload::Real(_, SimPacket::Frame(frame)) => (PacketKind::Gossip, format!("New: {}.", messages(&frame.bytes))),
        Payload::Real(_, SimPacket::Request { request, .. }) => describe_request(request),
        Payload::Real(_, SimPacket::Response { response, .. }) => describe_response(response),
        Payload::Cast(post) => (PacketKind::Cast, format!("Append “{}”.", posts[*post].text)),
        Payload::GetList => (PacketKind::Copy, "Send me your whole list.".to_owned()),
        Payload::List(list) => (PacketKind::Copy, format!("Here is my list of {}.", list.earlier + list.posts.len())),
    }
}

/// Returns the indices of the posts that a packet carries.
pub(super) fn carried_posts(payload: &Payload, posts: &[Post]) -> Vec<usize> {
    match payload {
        Payload::Cast(post) => vec![*post],
        Payload::GetList => Vec::new(),
        Payload::List(list) => list.posts.clone(),
        Payload::Real(_, packet) => {
            let messages = carried_messages(packet).unwrap_or_default();
            messages.iter().filter_map(|message| index_of(message, posts)).collect()
        }
    }
}

fn carried_messages(packet: &SimPacket) -> Option<Vec<Message>> {
    match packet {
        SimPacket::Frame(frame) => Message::decode_all(&frame.bytes).ok(),
        SimPacket::Request { request: Request::Offer(offer), .. } => Message::decode_all(&offer.messages).ok(),
        SimPacket::Response { response: Response::Page(page), .. } => Message::decode_all(&page.messages).ok(),
        SimPacket::Response { response: Response::Hello(greeting), .. } => {
            // The lab has only one room.
            let RoomGreeting::Differs(difference) = greeting.rooms.first()? else { return None };
            Message::decode_all(&difference.tail.as_ref()?.messages).ok()
        }
        _ => None,
    }
}

fn index_of(message: &Message, posts: &[Post]) -> Option<usize> {
    posts.iter().position(|post| post.message.as_ref().is_some_and(|posted| posted.id() == message.id()))
}

/// Returns a packet's size without the transport's framing. The original design is charged only for its texts.
pub(super) fn bytes(payload: &Payload, posts: &[Post]) -> usize {
    match payload {
        Payload::Real(_, SimPacket::Frame(frame)) => frame.bytes.len(),
        Payload::Real(_, SimPacket::Request { request, .. }) => encoded_len(request),
        Payload::Real(_, SimPacket::Response { response, .. }) => encoded_len(response),
        Payload::Cast(post) => posts[*post].text.len(),
        Payload::GetList => "get_messages".len(),
        Payload::List(list) => {
            list.earlier * history::text_length() + list.posts.iter().map(|post| posts[*post].text.len()).sum::<usize>()
        }
    }
}

fn encoded_len(frame: &impl Serialize) -> usize {
    let mut bytes = Vec::new();
    ciborium::into_writer(frame, &mut bytes).map_or(0, |()| bytes.len())
}

fn describe_request(request: &Request) -> (PacketKind, String) {
    match request {
        Request::Enter(_) => (PacketKind::Handshake, "I belong to this room, and here is my proof.".to_owned()),
        Request::Hello(hello) => (
            PacketKind::Hello,
            list_briefly(&hello.rooms, |room| {
                format!("I have {}, with fingerprint {}.", room.count, room.root.short())
            }),
        ),
        Request::Nodes(nodes) => {
            let hashes: u32 = nodes.items.iter().map(|item| item.branch.children.count_ones()).sum();
            (
                PacketKind::Tree,
                format!(
                    "Under {} I have these {hashes} hashes.",
                    list_briefly(&nodes.items, |item| digits(&item.branch.prefix))
                ),
            )
        }
        Request::Fetch(_) => (PacketKind::Transfer, "Send me what I lack there.".to_owned()),
        Request::Offer(offer) => (PacketKind::Transfer, format!("You lack {}.", messages(&offer.messages))),
        Request::Have(_) => (PacketKind::Hello, "Are my messages on your disk?".to_owned()),
    }
}

fn describe_response(response: &Response) -> (PacketKind, String) {
    let greeting = |room: &RoomGreeting| match room {
        RoomGreeting::Equal(_) => "I have the same.".to_owned(),
        RoomGreeting::Differs(difference) => {
            let tail = difference.tail.as_ref().map(|tail| format!(" You lack {}.", messages(&tail.messages)));
            format!(
                "We differ: I have {}, with {}.{}",
                difference.count,
                difference.root.short(),
                tail.unwrap_or_default()
            )
        }
        RoomGreeting::Refused(why) => format!("Refused: {why:?}."),
    };
    let summary = |summary: &Summary| match summary {
        Summary::Keys(at, keys) => format!("{}, a leaf of {}", digits(at), keys.len() / SHORT_LEN),
        Summary::Branch(at, branch) => format!("{}, which has {} branches", digits(at), branch.children.count_ones()),
    };
    match response {
        Response::Entered(_) => (PacketKind::Handshake, "I belong to it, too.".to_owned()),
        Response::Hello(hello) => (PacketKind::Hello, list_briefly(&hello.rooms, greeting)),
        Response::Nodes(nodes) => {
            (PacketKind::Tree, format!("We differ in {}.", list_briefly(&nodes.summaries, summary)))
        }
        Response::Page(page) => (PacketKind::Transfer, format!("Here is {}.", messages(&page.messages))),
        Response::Offered(new) => (PacketKind::Transfer, format!("Stored. New to me: {new}.")),
        Response::Have(_) => (PacketKind::Hello, "These are on my disk.".to_owned()),
        Response::Refused(why) => (PacketKind::Handshake, format!("Refused: {why:?}.")),
    }
}

fn list_briefly<T>(items: &[T], name: impl Fn(&T) -> String) -> String {
    let named = items.iter().take(NAMED).map(name).collect::<Vec<_>>().join("; ");
    match items.len() {
        0 => "nothing".to_owned(),
        1..=NAMED => named,
        all => format!("{named} and {} more", all - NAMED),
    }
}

fn messages(bytes: &[u8]) -> String {
    let name =
        |message: &Message| format!("“{}” (hash {})", String::from_utf8_lossy(message.body()), message.id().short());
    Message::decode_all(bytes).map_or_else(|error| error.to_string(), |messages| list_briefly(&messages, name))
}

/// For a packet that descends the Merkle tree: returns the branch that it is about,
/// and how many messages of the long history lie under it.
pub(super) fn branch(payload: &Payload) -> Option<(String, usize)> {
    let prefix = match payload {
        Payload::Real(_, SimPacket::Request { request: Request::Nodes(nodes), .. }) => {
            &nodes.items.first()?.branch.prefix
        }
        Payload::Real(_, SimPacket::Response { response: Response::Nodes(nodes), .. }) => {
            let (Summary::Keys(prefix, _) | Summary::Branch(prefix, _)) = nodes.summaries.first()?;
            prefix
        }
        _ => return None,
    };
    let keys = history::complete_disk().bodies.range(prefix.first()..);
    Some((digits(prefix), keys.take_while(|(key, _)| prefix.covers(key)).count()))
}

/// Names a branch by the digits with which its keys begin.
fn digits(prefix: &Prefix) -> String {
    let key = data_encoding::HEXLOWER.encode(&prefix.first().to_bytes());
    format!("{}…", &key[..prefix.digits::<BITS_PER_HEX_DIGIT>()])
}

pub(super) fn post(post: &Post) -> Vec<String> {
    let mut facts = vec![format!("The sender's clock showed {}.", seconds(post.clock))];
    if let Some(forger) = post.forger {
        facts.push(format!("{} has forged it.", NAMES[forger]));
    }
    let Some(message) = &post.message else { return facts };

    let millis = message.time().millis();
    let counter = message.time().0 - Timestamp::from_millis(millis).0;
    let stamp_ms = millis.cast_signed() - ORIGIN_MS.cast_signed();
    facts.push(format!("Its stamp is {}, counter {counter}. Its hash is {}.", seconds(stamp_ms), message.id().short()));
    facts.push(reason_for_stamp(post, stamp_ms, counter));
    if let Some(prev) = message.prev() {
        facts.push(format!("It names {} as its author's previous message.", prev.id.short()));
    }
    facts
}

/// Says how a stamp came about, above all where a textbook's hybrid logical clock would give another.
fn reason_for_stamp(post: &Post, stamp_ms: i64, counter: u64) -> String {
    if post.forger.is_some() {
        return "A forger can choose any stamp.".to_owned();
    }
    if counter > 0 {
        return "The sender had seen a stamp that was not behind its own time. So its hybrid logical clock keeps the \
                time of that stamp, and adds 1 to the counter."
            .to_owned();
    }
    let lag_ms = post.clock - stamp_ms;
    if lag_ms == 0 {
        return "The hybrid logical clock takes the sender's time, and starts the counter at 0.".to_owned();
    }

    let cause = if (1..=LATENCY_MS.cast_signed()).contains(&lag_ms) {
        format!("A peer's reading is old by the time it arrives, so the stamp is {lag_ms} ms behind.")
    } else {
        "The clocks that the sender knew disagreed, and a peer's clock won.".to_owned()
    };
    format!(
        "A textbook's hybrid logical clock reads only the sender's clock. This one guards against a wrong clock: it \
         takes the median of the sender's and its peers' clocks, or the earliest with fewer than three peers. {cause}"
    )
}

fn seconds(millis: i64) -> String {
    format!("{:.3} s", millis as f64 / 1000.)
}
