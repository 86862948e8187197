//! The vectors of teams. Each entry is made by the crate, and again by the rules of section 9.12.

use std::collections::BTreeSet;

use data_encoding::BASE32_NOPAD;
use distchat_crdt::{
    Draft, Keypair, RoomId, Signer, Timestamp, kind,
    private::{self, Conversation},
    sync::GossipKey,
    team::{
        Action, EarlierRoom, Entry, Invitation, MailboxKey, Roster, TeamId, Tip, open_claim, open_parcel, seal_claim,
        seal_parcel,
    },
};

use super::{
    Vector,
    rules::{START_MS, array, bytes, diagnostic, head, sha256, uint},
};

fn author(seed: u8) -> Keypair {
    Keypair::from_seed([seed; 32])
}

fn base32(bytes: &[u8]) -> String {
    BASE32_NOPAD.encode(bytes).to_ascii_lowercase()
}

/// Checks an entry of author 1 against its encoded fields.
fn check(entry: &Entry, team: [u8; 32], parents: &[Vec<u8>], action: &[Vec<u8>]) {
    let fields = [head(4, 6), uint(1), bytes(&author(1).author().0), uint(START_MS), array(parents), array(action)];
    let signature = author(1).sign(&[&b"distchat/1/roster\0"[..], &team, &fields.concat()].concat());
    assert_eq!(entry.bytes(), [fields.concat(), bytes(&signature.0)].concat());
    assert_eq!(entry.id().0, sha256(&[b"distchat/1/entry\0", entry.bytes()]));
}

fn append(roster: &mut Roster, action: &Action, fields: &[Vec<u8>]) -> Entry {
    let parents: Vec<_> = roster.heads().iter().map(|id| bytes(&id.0)).collect();
    let entry = roster.append(&author(1), START_MS, action).unwrap();
    check(&entry, roster.id().0, &parents, fields);
    entry
}

fn founded() -> Roster {
    Roster::found(&author(1), START_MS, "acme".into(), "ann".into(), [7; 16]).unwrap()
}

pub fn all() -> Vec<Vector> {
    let roster = founded();
    let team = roster.id();
    let first = roster.entries().next().unwrap();
    check(first, [0; 32], &[], &[uint(0), bytes(b"acme"), bytes(b"ann"), bytes(&[7; 16])]);
    assert_eq!(team.0, sha256(&[b"distchat/1/team\0", &first.author().0, &first.id().0]));
    assert_eq!(team.tag().0, sha256(&[b"distchat/1/team-tag\0", &team.0]));
    let proof = team.proof(b"from", b"to").0;
    assert_eq!(proof, sha256(&[b"distchat/1/team-proof\0", &team.0, b"from", b"to"]));

    let room = team.room(&"dev".parse().unwrap(), None, &[7; 17]).unwrap();
    assert!(room.as_str().starts_with(&format!("{}/dev~", base32(&team.0))));
    let invitation = Invitation { label: "acme".into(), team, secret: [8; 15], relay: None };
    let checksum = sha256(&[b"distchat/1/team-invitation\0", &team.0, &[8; 15], b"acme"]);
    let digits = base32(&[&team.0[..], &[8; 15], &checksum[..3]].concat());
    assert_eq!(invitation.expose(), format!("acme~team~{digits}"));
    vec![
        Vector::new("team")
            .note(
                "author 1, called \"ann\", founds \"acme\" at millisecond 1,790,000,000,000; the nonce is 16 bytes 07",
            )
            .hex("found", first.bytes())
            .hex("id", &team.0)
            .hex("tag", &team.tag().0)
            .note("\"from\" and \"to\" stand in for the peer ids")
            .hex("proof", &proof)
            .note("the room's secret is 17 bytes 07, and the invitation's 15 bytes 08")
            .word("room", room.as_str())
            .word("invitation", invitation.expose()),
        membership(&invitation, RoomId::of(&room)),
        greeting(&roster, first),
        mail(team, RoomId::of(&room)),
        claim(&invitation),
        unlisted_room(team),
    ]
}

fn membership(invitation: &Invitation, room: RoomId) -> Vector {
    let mut roster = founded();
    let team = invitation.team.0;
    let bob = author(2).author();
    let key = Keypair::from_seed(sha256(&[b"distchat/1/invitation-key\0", &team, &invitation.secret]));
    let fields = [uint(1), bytes(&key.author().0), bytes(b"")];
    let invite = append(&mut roster, &Action::Invite { key: invitation.key(), to: None }, &fields);

    let claim = key.sign(&[&b"distchat/1/join\0"[..], &team, &bob.0, b"bob"].concat());
    let fields = [uint(3), bytes(&key.author().0), bytes(&bob.0), bytes(b"bob"), bytes(&claim.0)];
    let join = append(&mut roster, &Action::Join(invitation.claim(bob, "bob".into())), &fields);

    let chain = u64::from_be_bytes(*sha256(&[b"distchat/1/chain\0", &room.topic().0, &bob.0]).first_chunk().unwrap());
    let tip = Tip { chain: Tip::chain(room.topic(), bob), time: Timestamp(START_MS << 16), seq: 5 };
    let fields = [uint(4), bytes(&bob.0), array(&[array(&[uint(chain), uint(tip.time.0), uint(5)])])];
    let remove = append(&mut roster, &Action::Remove(bob, vec![tip]), &fields);
    assert!(roster.team().void.is_empty());
    assert_eq!(roster.team().epoch.0, sha256(&[b"distchat/1/epoch\0", &remove.id().0]));
    Vector::new("team-roster")
        .note("by author 1 at the same time, each the child of the one before; author 2 joins as \"bob\"")
        .hex("invite", invite.bytes())
        .hex("join", join.bytes())
        .note("the one tip is in that room, with that millisecond, counter 0 and seq 5")
        .hex("remove", remove.bytes())
        .hex("epoch", &roster.team().epoch.0)
}

/// Greetings belong to the node. `tests/fuzz/tests/corpus.rs` checks that it writes these bytes.
fn greeting(roster: &Roster, first: &Entry) -> Vector {
    let null = || vec![0xf6];
    let fields = [
        ("heads", array(&[bytes(&first.id().0)])),
        ("epoch", bytes(&roster.team().epoch.0)),
        ("have", null()),
        ("entries", array(&[bytes(first.bytes())])),
        ("claim", null()),
        ("unaware", array(&[bytes(&sha256(&[b"distchat/1/epoch\0"])), array(&[])])),
        ("removal", null()),
        ("refusal", null()),
        ("time_ms", null()),
    ];
    let pairs = fields.map(|(name, value)| [head(3, name.len() as u64), name.into(), value].concat());
    let encoded = [head(5, pairs.len() as u64), pairs.concat()].concat();
    Vector::new("team-greeting").note(&diagnostic(&encoded)).hex("team-greeting", &encoded)
}

fn mail(team: TeamId, room: RoomId) -> Vector {
    let seal = |id, content: &[u8]| GossipKey::of(&RoomId(id)).seal(content).unwrap();
    let item = seal(sha256(&[b"distchat/1/team-mailbox\0", &[6; 32], &room.0]), b"hello");
    assert_eq!(MailboxKey([6; 32]).of_room(&room).seal(b"hello").unwrap(), item);

    let [ann, bob, sender] = [1, 2, 9].map(|seed| author(seed).author());
    let key = sha256(&[b"distchat/1/parcel-key\0", &[9; 32]]);
    let slot = Conversation::between(&[2; 32], bob, sender).unwrap().seal([0; 24], &key).unwrap();
    let signature = author(1).sign(&[&b"distchat/1/parcel\0"[..], &team.0, b"hello"].concat());
    let parcel = [&sender.0[..], &[1], &slot, &seal(key, &[&ann.0[..], &signature.0, b"hello"].concat())].concat();
    assert_eq!(seal_parcel(team, &author(1), &[bob], b"hello", [9; 32]).unwrap().concat(), parcel);
    Vector::new("team-mail")
        .note("in that room; the mailbox key is 32 bytes 06, and \"hello\" stands in for messages")
        .hex("item", &item)
        .note("by author 1 for author 2; the seed is 32 bytes 09, and \"hello\" stands in for a greeting")
        .hex("parcel", &parcel)
}

fn claim(invitation: &Invitation) -> Vector {
    let team = invitation.team;
    let bob = author(2).author();
    let key = sha256(&[b"distchat/1/claim-key\0", &team.0, &invitation.key().0]);
    let signature = author(2).sign(&[&b"distchat/1/parcel\0"[..], &team.0, b"hello"].concat());
    let seal_as = |name: &[u8]| GossipKey::of(&RoomId(key)).seal(&[name, &signature.0, b"hello"].concat()).unwrap();
    let item = seal_as(&bob.0);
    assert_eq!(seal_claim(team, &author(2), invitation.key(), b"hello").unwrap(), item);

    let known = BTreeSet::from([bob, invitation.key()]);
    assert_eq!(open_claim(team, &known, &item), Some((bob, b"hello".to_vec())));
    assert_eq!(open_claim(team, &BTreeSet::from([bob]), &item), None);
    assert_eq!(open_claim(team, &known, &seal_as(&author(3).author().0)), None);
    assert_eq!(open_parcel(team, &[1; 32], author(1).author(), &item), None);
    Vector::new("team-claim")
        .note("by author 2, with that invitation; \"hello\" stands in for a greeting")
        .hex("item", &item)
}

fn unlisted_room(team: TeamId) -> Vector {
    let room = team.unlisted_room(&"deal".parse().unwrap(), None, &[7; 14]).unwrap();
    let mut secret = vec![7_u8; 14];
    secret.extend(b"unl");
    let checksum = sha256(&[b"distchat/1/private\0", &secret, b"deal"]);
    let digits = base32(&[&secret[..], &checksum[..3]].concat());
    let name = format!("{}/deal~{digits}", base32(&team.0));
    assert_eq!(room.as_str(), name);

    let topic = RoomId::of(&room).topic();
    let invitation = private::Invitation { room, replaces: [0; 32], invited: Vec::new() };
    let mut body = vec![0; 32];
    body.push(u8::try_from(name.len()).unwrap());
    body.extend(name.as_bytes());
    assert_eq!(invitation.body(), body);
    Vector::new("unlisted-room")
        .note("in that team; the random part of the secret is 14 bytes 07")
        .word("name", name)
        .hex("topic", &topic.0)
        .hex("invitation", &body)
}

#[test]
fn other_actions_are_encoded_as_the_table_says() {
    let mut roster = founded();
    let bob = author(2).author();
    let name = roster.id().room(&"dev".parse().unwrap(), None, &[7; 17]).unwrap();
    let room = RoomId::of(&name);
    let topic = RoomId::of(&name).topic();
    let draft = Draft { room, seq: 0, time: Timestamp(1), prev: None, seen: vec![], kind: kind::RETIRED, body: vec![] };
    let retired = draft.sign(&author(2)).unwrap();
    let earlier = vec![EarlierRoom { name: "old".parse().unwrap(), successor: topic, moved_ms: 5 }];
    let listed = array(&[array(&[bytes(b"old"), bytes(&topic.0), uint(5)])]);
    for (action, fields) in [
        (Action::Cancel(bob), vec![uint(2), bytes(&bob.0)]),
        (Action::Leave(vec![]), vec![uint(5), array(&[])]),
        (Action::Retire(retired.clone(), vec![]), vec![uint(6), bytes(retired.bytes()), array(&[])]),
        (Action::Appoint(bob), vec![uint(7), bytes(&bob.0)]),
        (Action::Dismiss(bob), vec![uint(8), bytes(&bob.0)]),
        (Action::HandOver(bob), vec![uint(9), bytes(&bob.0)]),
        (Action::Room(name.clone(), earlier), vec![uint(10), bytes(name.as_str().as_bytes()), listed]),
        (Action::Archive(topic, true), vec![uint(11), bytes(&topic.0), uint(1)]),
        (Action::Relay(None), vec![uint(12), bytes(b"")]),
        (Action::Key(MailboxKey([6; 32])), vec![uint(13), bytes(&[6; 32])]),
    ] {
        append(&mut roster, &action, &fields);
    }
}
