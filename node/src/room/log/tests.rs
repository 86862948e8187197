//! A fold over the stream equals a fold over the stored records, whatever happens to the room.

use std::time::Duration;

use distchat_crdt::{Draft, Keypair, RoomId, Timestamp};
use proptest::{collection::vec, prelude::*};
use tokio::time::{sleep, timeout};

use super::*;
use crate::{Builder, MAX_CARRY_PAGE, Node, TeamChange};

const KIND: u16 = 7;
const PATIENCE: Duration = Duration::from_secs(30);

/// A program that keeps the list of all values.
struct Reader {
    items: Subscription<Result<LogItem<u32>, RoomError>>,
    /// `None` for a record that is no number.
    values: Vec<Option<u32>>,
    resets: usize,
}

impl Reader {
    fn of(room: &Room) -> Self {
        Self { items: room.log(KIND).follow(), values: Vec::new(), resets: 0 }
    }

    async fn take(&mut self) -> LogItem<u32> {
        let item = timeout(PATIENCE, self.items.next()).await.expect("an item comes").unwrap().unwrap();
        match item {
            LogItem::Record { value, .. } => self.values.push(Some(value)),
            LogItem::Unreadable(_) => self.values.push(None),
            LogItem::Reset => {
                self.values.clear();
                self.resets += 1;
            }
            _ => {}
        }
        item
    }

    async fn reach(&mut self, expected: &[Option<u32>]) {
        while self.values != expected {
            self.take().await;
        }
    }

    /// Returns the next item that is about another room.
    async fn notice(&mut self) -> LogItem<u32> {
        loop {
            let item = self.take().await;
            if matches!(item, LogItem::Moved(_) | LogItem::Replaced { .. } | LogItem::Continued { .. }) {
                return item;
            }
        }
    }
}

async fn stored(room: &Room) -> Vec<Option<u32>> {
    let records = room.records(KIND, Key::MIN, usize::MAX).await.unwrap();
    records.iter().map(|record| ciborium::from_reader(&record.body[..]).ok()).collect()
}

async fn alone() -> Node {
    Node::builder().memory(true).offline(true).start().await.unwrap()
}

fn on_loopback() -> Builder {
    Node::builder().memory(true).mdns(false).same_machine(false).listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()])
}

async fn online() -> Node {
    on_loopback().conversations(true).start().await.unwrap()
}

/// Returns the first record of an author of its own. Every fifth is no number.
fn signed(room: RoomId, value: u8, time_ms: u64) -> Vec<u8> {
    let mut body = Vec::new();
    if value.is_multiple_of(5) {
        body.push(0xff);
    } else {
        ciborium::into_writer(&value, &mut body).unwrap();
    }
    let time = Timestamp::from_millis(time_ms);
    let draft = Draft { room, seq: 0, time, prev: None, seen: Vec::new(), kind: kinds::record(KIND), body };
    draft.sign(&Keypair::from_seed([value; 32])).unwrap().bytes().to_vec()
}

async fn append(room: &Room, values: &[u32]) {
    for value in values {
        room.log(KIND).append(value).await.unwrap();
    }
}

async fn carry(from: &Room, to: &Room) {
    to.import(from.export(None, MAX_CARRY_PAGE).await.unwrap().messages).await.unwrap();
}

async fn await_next_millisecond() {
    let start_ms = now_ms();
    while now_ms() <= start_ms {
        sleep(Duration::from_millis(1)).await;
    }
}

async fn colleague(owner: &Node) -> (Node, Room) {
    let node = online().await;
    node.connect(owner.listeners().remove(0)).await.unwrap();
    let invitation = owner.teams().invite("acme", None).await.unwrap();
    let room = node.accept(invitation.expose()).await.unwrap();
    (node, room)
}

fn run(test: impl Future<Output = ()>) {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(Box::pin(test));
}

/// For each record in the order of arrival: its place in time, and whether the reader keeps up with it.
fn arrivals() -> impl Strategy<Value = Vec<(u64, bool)>> {
    vec((0..50_u64, prop::bool::weighted(0.3)), 1..12)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn fold_is_that_of_the_store_in_any_order_of_arrival(arrivals in arrivals()) {
        run(async {
            let node = alone().await;
            let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
            let mut reader = Reader::of(&room);
            for (value, (place, keeps_up)) in (1..).zip(&arrivals) {
                room.import(vec![signed(room.slot.id, value, 1000 + place)]).await.unwrap();
                room.log(KIND + 1).append(&0).await.unwrap();
                if *keeps_up {
                    reader.reach(&stored(&room).await).await;
                }
            }
            append(&room, &[99]).await;
            let expected = stored(&room).await;
            assert_eq!(expected.len(), arrivals.len() + 1);
            reader.reach(&expected).await;
            node.shutdown().await;
            while let Some(item) = reader.items.next().await {
                assert_eq!(item, Ok(LogItem::Current));
            }
        });
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3))]

    #[test]
    #[ignore = "slow"]
    fn fold_is_that_of_the_store_through_expiry(arrivals in arrivals()) {
        run(async {
            let node = alone().await;
            let lifetime = "1h".parse().unwrap();
            let room = node.create_forgetting(&"till".parse().unwrap(), lifetime).await.unwrap();
            let mut reader = Reader::of(&room);
            append(&room, &[99]).await;
            let soon_ms = now_ms() + 5000 - lifetime.millis();
            for (value, (place, _)) in (1..).zip(&arrivals) {
                let time_ms = soon_ms + 40 * place;
                let periods = room.slot.periods();
                let period = periods.into_iter().find(|slot| slot.access.period == Some(lifetime.period_at(time_ms)));
                let period = room.part(period.unwrap());
                period.import(vec![signed(period.slot.id, value, time_ms)]).await.unwrap();
            }
            while reader.take().await != LogItem::Current {}
            // Only on a machine that has stalled for seconds is there nothing left to expire.
            let has_any_expired = now_ms() - lifetime.millis() >= soon_ms;
            assert!(has_any_expired || reader.values.len() == arrivals.len() + 1);
            reader.reach(&[Some(99)]).await;
            assert_eq!(stored(&room).await, [Some(99)]);
            node.shutdown().await;
        });
    }

    /// Bob has not heard of his removal, and goes on writing. Cyd gets those records before she hears of it.
    #[test]
    #[ignore = "slow"]
    fn fold_is_that_of_the_store_through_a_removal(before in vec(0..9_u32, 0..4), after in vec(10..19_u32, 1..4)) {
        run(async {
            let ann = online().await;
            ann.teams().create("acme", None, None).await.unwrap();
            let (bob, at_bob) = colleague(&ann).await;
            let (cyd, at_cyd) = colleague(&ann).await;
            let at_ann = ann.open_room(at_bob.name()).await.unwrap();
            bob.set_offline(true).await.unwrap();
            cyd.set_offline(true).await.unwrap();

            append(&at_bob, &before).await;
            carry(&at_bob, &at_ann).await;
            ann.teams().change("acme", TeamChange::Remove(bob.author())).await.unwrap();
            // Ann is in sync with nobody, so her removal lets all count that is dated up to its millisecond.
            await_next_millisecond().await;
            append(&at_bob, &after).await;
            carry(&at_bob, &at_cyd).await;
            let mut reader = Reader::of(&at_cyd);
            let all: Vec<_> = before.iter().chain(&after).copied().map(Some).collect();
            reader.reach(&all).await;

            cyd.set_offline(false).await.unwrap();
            let kept = &all[..before.len()];
            // A reset before the removal has arrived replays all records, so `kept` counts only at the end of a replay.
            while reader.take().await != LogItem::Current || reader.values != kept {}
            assert_eq!(stored(&at_cyd).await, kept);

            let mut at_bobs_end = at_bob.log::<u32>(KIND).follow();
            bob.set_offline(false).await.unwrap();
            let error = loop {
                if let Err(error) = timeout(PATIENCE, at_bobs_end.next()).await.unwrap().unwrap() {
                    break error;
                }
            };
            assert!(error.to_string().contains("you were removed"), "{error}");
            for node in [ann, bob, cyd] {
                node.shutdown().await;
            }
        });
    }
}

#[tokio::test]
async fn records_in_order_need_no_reset_and_many_late_ones_need_one() {
    let node = alone().await;
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let mut reader = Reader::of(&room);
    for value in 0..20 {
        append(&room, &[value]).await;
        reader.reach(&stored(&room).await).await;
    }
    assert_eq!(reader.resets, 0);
    for value in 1..20 {
        room.import(vec![signed(room.slot.id, value, 1000)]).await.unwrap();
    }
    room.fingerprint().await.unwrap();
    reader.reach(&stored(&room).await).await;
    assert_eq!(reader.resets, 1);
    node.shutdown().await;
}

#[tokio::test]
async fn value_that_could_not_be_read_back_is_refused() {
    #[derive(Serialize, serde::Deserialize)]
    #[serde(tag = "type")]
    enum Change {
        Seen { address: std::net::IpAddr },
    }
    let node = alone().await;
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let refusal = room.log(KIND).append(&Change::Seen { address: [10, 0, 0, 1].into() }).await.unwrap_err();
    assert!(refusal.to_string().contains("cannot read it back"), "{refusal}");
    assert_eq!(stored(&room).await, []);
    node.shutdown().await;
}

#[tokio::test]
async fn new_records_do_not_hold_up_a_late_one() {
    let node = alone().await;
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let mut reader = Reader::of(&room);
    append(&room, &[10]).await;
    while reader.take().await != LogItem::Current {}
    room.import(vec![signed(room.slot.id, 1, 1000)]).await.unwrap();
    append(&room, &[11]).await;
    while reader.values.last() != Some(&Some(11)) {
        reader.take().await;
    }
    assert_eq!(reader.values, [Some(1), Some(10), Some(11)]);
    node.shutdown().await;
}

#[tokio::test]
async fn removed_member_is_told_and_adds_nothing_to_what_is_carried_over() {
    let ann = online().await;
    let cyd = on_loopback().start().await.unwrap();
    let at_ann = ann.create_private(&"till".parse().unwrap()).await.unwrap();
    let at_cyd = cyd.accept(ann.invitation(at_ann.name()).await.unwrap().expose()).await.unwrap();
    append(&at_cyd, &[1]).await;
    carry(&at_cyd, &at_ann).await;
    let mut at_cyds_end = Reader::of(&at_cyd);
    at_cyds_end.reach(&[Some(1)]).await;

    let successor = ann.replace_private(at_ann.name(), &[]).await.unwrap();
    let LogItem::Continued { earlier } = Reader::of(&successor).notice().await else { panic!("no earlier room") };
    let earlier = ann.open_room(&earlier).await.unwrap();
    append(&at_cyd, &[2]).await;
    carry(&at_cyd, &earlier).await;
    let mut reader = Reader::of(&earlier);
    reader.notice().await;
    assert_eq!(reader.values, [Some(1)]);

    carry(&earlier, &at_cyd).await;
    let LogItem::Moved(moved) = at_cyds_end.notice().await else { panic!("no move") };
    assert_eq!(moved.by.author, ann.author());
    ann.shutdown().await;
    cyd.shutdown().await;
}

#[tokio::test]
async fn reader_has_all_records_when_it_is_told_of_the_successor() {
    let node = alone().await;
    let room = node.create_private(&"till".parse().unwrap()).await.unwrap();
    let mut reader = Reader::of(&room);
    assert_eq!(reader.take().await, LogItem::Current);
    append(&room, &[1, 2]).await;
    node.replace_private(room.name(), &[]).await.unwrap();

    assert_eq!(reader.notice().await, LogItem::Replaced { successor: room.name().clone() });
    assert_eq!(reader.values, [Some(1), Some(2)]);
    let refusal = room.log(KIND).append(&3).await.unwrap_err();
    assert!(refusal.to_string().contains("has moved to a new room"), "{refusal}");

    // A program that was not running finds its way back.
    let successor = node.open_room(room.name()).await.unwrap();
    let mut reader = Reader::of(&successor);
    let LogItem::Continued { earlier } = reader.notice().await else { panic!("no earlier room") };
    assert_eq!(reader.values, []);
    assert_eq!(stored(&node.open_room(&earlier).await.unwrap()).await, [Some(1), Some(2)]);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_catches_up_and_is_told_of_a_move() {
    let ann = online().await;
    let bob = online().await;
    let hers = ann.create_private(&"till".parse().unwrap()).await.unwrap();
    append(&hers, &[1, 2]).await;
    let his = bob.accept(ann.invitation(hers.name()).await.unwrap().expose()).await.unwrap();
    assert_eq!(his.catch_up(Duration::from_millis(100)).await, Ok(false));
    bob.connect(ann.listeners().remove(0)).await.unwrap();
    assert_eq!(his.catch_up(PATIENCE).await, Ok(true));
    assert_eq!(stored(&his).await, [Some(1), Some(2)]);

    let mut reader = Reader::of(&his);
    append(&his, &[3]).await;
    carry(&his, &hers).await;
    ann.replace_private(hers.name(), &[bob.author()]).await.unwrap();
    let invitation = loop {
        let LogItem::Moved(moved) = reader.notice().await else { panic!("no move") };
        if let Some(invitation) = moved.invitation {
            break invitation;
        }
    };
    bob.accept_invitation(invitation).await.unwrap();
    assert_eq!(reader.notice().await, LogItem::Replaced { successor: his.name().clone() });
    assert_eq!(reader.values, [Some(1), Some(2), Some(3)]);
    ann.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test]
async fn stream_ends_with_an_error_if_the_room_fails_and_without_one_if_it_is_left() {
    let node = alone().await;
    let [failing, left] = ["failing", "left"].map(|name| name.parse::<RoomName>().unwrap());
    let room = node.open_room(&failing).await.unwrap();
    let mut reader = Reader::of(&room);
    assert_eq!(reader.take().await, LogItem::Current);
    while room.fingerprint().await.is_ok() {
        room.crash().await.ok();
    }
    assert_eq!(reader.items.next().await, Some(Err(RoomError::Failed(failing))));
    assert_eq!(reader.items.next().await, None);

    let mut reader = Reader::of(&node.open_room(&left).await.unwrap());
    assert_eq!(reader.take().await, LogItem::Current);
    node.leave_room(&left).await.unwrap();
    assert_eq!(reader.items.next().await, None);
    node.shutdown().await;
}
