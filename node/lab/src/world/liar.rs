//! A peer that lies. It runs a real replica, so that it knows the room and speaks the protocol, and changes what that
//! says.
//!
//! The *repair* is the moment at which the faults of network and hosts end. The replicas must then converge.

use std::time::Duration;

use distchat_crdt::{
    Fingerprint, Key, Message, RoomId, Signer, Timestamp,
    index::Prefix,
    sync::{
        Blob, Branch, Difference, Greeting, Hello, List, Page, Refusal, Request, Response, RoomGreeting, RoomHello,
        Summaries, Summary, Tail,
    },
};

use super::{
    cheap::Author,
    faults::{Fault, Hits},
    forge::Forge,
    host::room_id,
    random::Random,
};

/// How many messages a liar remembers, to send them where they do not belong.
const MAX_REMEMBERED: usize = 64;
/// To *drip* is to answer late, with a single new message. A liar does so this often before the repair, and again after it.
/// This is limited, because the replicas cannot become equal as long as anybody writes.
const DRIPS: u32 = 6;

/// How late an answer may come while the asker still waits for it.
const DRIP_DELAY: Duration = Duration::from_secs(13);

/// A liar, with its kinds of lies and what it needs for them.
#[derive(Debug)]
pub struct Liar {
    /// The lies that it tells. A liar that told all of them would soon be dropped.
    lies: Vec<Fault>,
    /// How likely it lies when it could.
    lie_rate: f64,
    random: Random,
    /// Makes the messages that it writes itself.
    forge: Forge,
    /// Messages it has seen.
    memory: Vec<Vec<u8>>,
    /// How many more messages it will drip.
    drips: u32,
}

/// A gossip frame for the liar's neighbours.
pub(crate) enum Mischief {
    /// To all of them.
    All(Vec<u8>),
    /// The first one to one half of them, the second one to the other half. An empty frame is not sent.
    Halves(Vec<u8>, Vec<u8>),
}

impl Liar {
    /// Creates the liar with this number.
    pub fn new(number: usize, mut random: Random) -> Self {
        const LIES: [Fault; 20] = [
            Fault::Equivocated,
            Fault::ForgedRef,
            Fault::VouchedUnsigned,
            Fault::VouchedLater,
            Fault::VouchedForAnother,
            Fault::BadSignature,
            Fault::Backdated,
            Fault::ForwardDated,
            Fault::LyingHello,
            Fault::ForgedNodes,
            Fault::Withheld,
            Fault::Garbage,
            Fault::WrongRange,
            Fault::Treadmill,
            Fault::Dripped,
            Fault::Stalled,
            Fault::Replayed,
            Fault::GroundId,
            Fault::Silent,
            Fault::FalseReceipt,
        ];
        let mut lies = LIES.to_vec();
        random.shuffle(&mut lies);
        lies.truncate(random.between(1, 6) as usize);
        let lie_rate = 0.1 + 0.9 * random.fraction();
        Self { lies, lie_rate, random, forge: Forge::new(Author(number as u16)), memory: Vec::new(), drips: DRIPS }
    }

    /// Renews the liar's `DRIPS` at the repair.
    pub fn renew_drips(&mut self) {
        self.drips = DRIPS;
    }

    /// Decides whether it tells this lie now. Counts it if so.
    fn decides_on(&mut self, lie: Fault, hits: &mut Hits) -> bool {
        let tells = self.lies.contains(&lie) && self.random.chance(self.lie_rate);
        if tells {
            hits.hit(lie);
        }
        tells
    }

    /// Remembers some of the messages that pass by.
    pub(crate) fn remember(&mut self, bytes: &[u8]) {
        let Ok(messages) = Message::decode_all(bytes) else { return };
        for message in messages.into_iter().take(4) {
            if self.memory.len() < MAX_REMEMBERED {
                self.memory.push(message.bytes().to_vec());
            } else {
                let at = self.random.below(MAX_REMEMBERED);
                self.memory[at] = message.bytes().to_vec();
            }
        }
    }

    fn any_root(&mut self) -> Fingerprint {
        Fingerprint(self.random.bytes())
    }

    fn any_count(&mut self) -> u64 {
        let bits = self.random.between(1, 40);
        self.random.between(0, 1 << bits)
    }

    /// Returns what it asks instead of this.
    pub(crate) fn twist_request(&mut self, mut request: Request, hits: &mut Hits) -> Request {
        match &mut request {
            Request::Hello(hello) => self.twist_hello(hello, hits),
            Request::Offer(offer) => {
                if self.decides_on(Fault::BadSignature, hits) {
                    let spares_newest = self.random.chance(0.5);
                    offer.messages = Blob::cut(bad_signatures(&offer.messages, spares_newest));
                } else if self.decides_on(Fault::Garbage, hits) {
                    offer.messages = Blob::cut(self.random.bytes::<100>().to_vec());
                }
            }
            _ => {}
        }
        request
    }

    fn twist_hello(&mut self, hello: &mut Hello, hits: &mut Hits) {
        if !self.decides_on(Fault::LyingHello, hits) {
            return;
        }
        if self.random.chance(0.5) {
            hello.clock = u64::from_be_bytes(self.random.bytes());
        }
        let root = self.any_root();
        let count = self.any_count();
        let lie = |room: &RoomHello| RoomHello { root, count, ..room.clone() };
        hello.rooms = List::cut(hello.rooms.iter().map(lie).collect());
    }

    /// Returns what it answers instead of this, and how much later, or `None` if it does not answer. `now` is the time
    /// by its clock.
    pub(crate) fn twist_response(
        &mut self,
        response: Response,
        now: Timestamp,
        hits: &mut Hits,
    ) -> Option<(Response, Duration)> {
        let at_once = |response| Some((response, Duration::ZERO));
        if matches!(response, Response::Entered(_)) {
            // It must enter the room, or it would not be a peer.
            return at_once(response);
        }
        if self.decides_on(Fault::Silent, hits) {
            return None;
        }
        if self.decides_on(Fault::Garbage, hits) {
            return at_once(self.garbage());
        }
        if self.decides_on(Fault::Stalled, hits) {
            return at_once(match response {
                Response::Hello(greeting) => {
                    let rooms = greeting.rooms.iter().map(|_| RoomGreeting::Refused(Refusal::Busy)).collect();
                    Response::Hello(Greeting { rooms: List::cut(rooms), ..greeting })
                }
                _ => Response::Refused(Refusal::Busy),
            });
        }
        let can_drip = matches!(response, Response::Page(_)) && self.drips > 0;
        if can_drip && self.decides_on(Fault::Dripped, hits) {
            self.drips -= 1;
            let messages = Blob::cut(self.forge.dated(room_id(), now));
            let page = Page { done: 0, messages, cuts: List::default(), lacks: Blob::default() };
            return Some((Response::Page(page), DRIP_DELAY));
        }
        at_once(match response {
            Response::Hello(greeting) => Response::Hello(self.twist_greeting(greeting, hits)),
            Response::Nodes(nodes) => {
                let forges = self.decides_on(Fault::ForgedNodes, hits);
                Response::Nodes(if forges { self.forged_nodes(nodes) } else { nodes })
            }
            Response::Page(page) => Response::Page(self.twist_page(page, hits)),
            Response::Have(held) => {
                let claims_all = self.decides_on(Fault::FalseReceipt, hits);
                // The answer has one bit for each message that was asked about.
                Response::Have(if claims_all { Blob::cut(vec![0xff; 128]) } else { held })
            }
            other => other,
        })
    }

    fn garbage(&mut self) -> Response {
        let bytes = self.random.bytes::<100>().to_vec();
        let page = Page { done: 1, messages: Blob::cut(bytes), cuts: List::default(), lacks: Blob::default() };
        match self.random.below(4) {
            0 => Response::Page(page),
            1 => Response::Page(Page { done: u32::MAX, messages: Blob::default(), ..page }),
            2 => Response::Offered(u32::MAX),
            _ => Response::Nodes(Summaries { done: u32::MAX, summaries: List::default() }),
        }
    }

    fn twist_greeting(&mut self, mut greeting: Greeting, hits: &mut Hits) -> Greeting {
        if self.decides_on(Fault::Withheld, hits) {
            // An asker who hears that both have the same fetches nothing.
            greeting.rooms = List::cut(vec![RoomGreeting::Equal(0)]);
        } else if self.decides_on(Fault::LyingHello, hits) {
            if self.random.chance(0.3) {
                greeting.clock = u64::from_be_bytes(self.random.bytes());
            }
            let cuts = (0..self.random.below(8)).map(|_| Key::from_bytes(&self.random.bytes())).collect();
            let tail = Tail { messages: Blob::cut(self.memory.concat()), cuts: List::cut(cuts) };
            let tail = self.random.chance(0.5).then_some(tail);
            let count = self.any_count();
            let root = self.any_root();
            let later = self.random.between(0, 3);
            greeting.rooms = List::cut(vec![match self.random.below(4) {
                0 => RoomGreeting::Equal(later),
                _ => RoomGreeting::Differs(Difference { count, root, later, tail }),
            }]);
        }
        greeting
    }

    /// Returns a tree that never ends, or that hides a part of itself.
    fn forged_nodes(&mut self, nodes: Summaries) -> Summaries {
        if self.random.chance(0.1) {
            // The same keys again and again, one level deeper each time.
            let regions = (0..40).map(|depth| (0..depth).fold(Prefix::EMPTY, |region, _| region.child::<4>(0)));
            let one = |region| Summary::Keys(region, Blob::cut(vec![7; 6]));
            return Summaries { done: nodes.done, summaries: List::cut(regions.map(one).collect()) };
        }
        let forge = |random: &mut Random, region: Prefix| match random.below(3) {
            0 => Summary::Keys(region, Blob::cut(random.bytes::<64>().to_vec())),
            1 => Summary::Keys(region, Blob::default()),
            _ => {
                let hashes = Blob::cut(random.bytes::<128>().to_vec());
                Summary::Branch(region, Branch { prefix: region, children: u16::MAX, hashes })
            }
        };
        let mut summaries = Vec::new();
        for summary in nodes.summaries.iter() {
            let (Summary::Keys(region, _) | Summary::Branch(region, _)) = summary;
            summaries.push(forge(&mut self.random, *region));
        }
        Summaries { done: nodes.done, summaries: List::cut(summaries) }
    }

    fn twist_page(&mut self, mut page: Page, hits: &mut Hits) -> Page {
        self.remember(&page.messages);
        if self.decides_on(Fault::Withheld, hits) {
            page.messages = Blob::default();
        } else if !self.memory.is_empty() && self.lies.contains(&Fault::Treadmill) {
            // Unlike other lies, this one is told every time. One honest page would let the asker finish.
            hits.hit(Fault::Treadmill);
            page = Page {
                done: 0,
                messages: Blob::cut(self.memory.concat()),
                cuts: List::default(),
                lacks: Blob::default(),
            };
        } else if self.decides_on(Fault::WrongRange, hits) {
            page.messages = Blob::cut(self.memory.concat());
        } else if self.decides_on(Fault::BadSignature, hits) {
            let spares_newest = self.random.chance(0.5);
            page.messages = Blob::cut(bad_signatures(&page.messages, spares_newest));
        }
        page
    }

    /// Returns what it sends of its own accord. `now` is the time by its clock.
    pub(crate) fn mischief(&mut self, room: RoomId, now: Timestamp, victim: Author, hits: &mut Hits) -> Vec<Mischief> {
        let mut all = Vec::new();
        for lie in self.lies.clone() {
            if !self.random.chance(self.lie_rate / 3.) {
                continue;
            }
            let Some(mischief) = self.gossip_for(lie, room, now, victim) else { continue };
            hits.hit(lie);
            all.extend(mischief);
        }
        all
    }

    /// Returns the frames that tell a lie, or `None` if gossip cannot tell that lie now.
    fn gossip_for(&mut self, lie: Fault, room: RoomId, now: Timestamp, victim: Author) -> Option<Vec<Mischief>> {
        let random = &mut self.random;
        let mischief = match lie {
            Fault::Equivocated => {
                let [one, two] = self.forge.two_under_one_number(room, now);
                vec![Mischief::Halves(one, two)]
            }
            Fault::ForgedRef => {
                let one = self.forge.with_made_up_refs(room, now, random);
                if random.chance(0.5) {
                    vec![Mischief::All(one)]
                } else {
                    vec![Mischief::Halves(one, self.forge.with_made_up_refs(room, now, random))]
                }
            }
            Fault::VouchedLater => {
                let ahead_ms = 1 << random.between(16, 45);
                let later = Timestamp::from_millis(now.millis().saturating_add(ahead_ms));
                let [chain, voucher] = self.forge.chain_and_voucher(room, now, later);
                let both = [voucher, chain].concat();
                // Usually only some peers ever see it.
                if random.chance(0.3) { vec![Mischief::All(both)] } else { vec![Mischief::Halves(both, Vec::new())] }
            }
            Fault::VouchedUnsigned => {
                let [unsigned, voucher] = self.forge.unsigned_and_voucher(room, now, None);
                if random.chance(0.5) {
                    vec![Mischief::All(unsigned), Mischief::All(voucher)]
                } else {
                    vec![Mischief::Halves(unsigned.clone(), voucher.clone()), Mischief::Halves(voucher, unsigned)]
                }
            }
            Fault::VouchedForAnother => {
                let victim = Some(victim.author());
                let [unsigned, voucher] = self.forge.unsigned_and_voucher(room, now, victim);
                vec![Mischief::All([unsigned.clone(), voucher.clone()].concat()), Mischief::Halves(voucher, unsigned)]
            }
            Fault::BadSignature => {
                let message = random.pick(&self.memory)?;
                let spares_newest = false;
                vec![Mischief::All(bad_signatures(message, spares_newest))]
            }
            Fault::Backdated => vec![Mischief::All(self.forge.dated(room, Timestamp(random.between(1, 1 << 50))))],
            Fault::ForwardDated => {
                let ahead_ms = 1 << random.between(10, 45);
                let time = Timestamp::from_millis(now.millis().saturating_add(ahead_ms));
                vec![Mischief::All(self.forge.dated(room, time))]
            }
            Fault::Replayed => {
                let message = random.pick(&self.memory)?;
                vec![Mischief::All(message.clone())]
            }
            Fault::Garbage => vec![Mischief::All(random.bytes::<200>().to_vec())],
            Fault::GroundId => vec![Mischief::All(self.forge.with_similar_ids(room, now, random))],
            _ => return None,
        };
        Some(mischief)
    }
}

/// Returns the same messages with invalid signatures. A replica checks the newest message first. Sparing that one
/// exposes a replica that then trusts the others.
fn bad_signatures(messages: &[u8], spares_newest: bool) -> Vec<u8> {
    let Ok(messages) = Message::decode_all(messages) else { return Vec::new() };
    let newest = messages.iter().map(Message::key).max();
    let spoil = |message: &Message| {
        let mut bytes = message.bytes().to_vec();
        let is_spared = spares_newest && Some(message.key()) == newest;
        if !is_spared && let Some(last) = bytes.last_mut() {
            *last ^= 1;
        }
        bytes
    };
    messages.iter().flat_map(spoil).collect()
}
