//! The vectors of private rooms and conversations.

use distchat_crdt::{
    Fingerprint, Key, Keypair, RoomId, Signer,
    device::{LinkCode, Retired, Side},
    private::{self, Conversation, Invitation, Lifetime, Period},
    relay::{RelayAddress, Tag, Token, mailbox_key},
};

use super::Vector;

pub fn all() -> Vec<Vector> {
    let [ann, bob] = [1, 2].map(|seed| Keypair::from_seed([seed; 32]).author());
    let [old, new] = [7, 8].map(|secret| private::name(&"team".parse().unwrap(), &[secret; 17]).unwrap());
    let invitation = Invitation { room: new, replaces: Invitation::mark(&old), invited: vec![bob] };
    assert_eq!(Invitation::read(&invitation.body()).as_ref(), Some(&invitation));
    let conversation = Conversation::between(&[1; 32], ann, bob).unwrap();
    let code = LinkCode::new([7; 16]);
    let general = RoomId::of(&"general".parse().unwrap());
    let proof = |side| code.proof(side, b"new", b"old").unwrap().0;
    let week: Lifetime = "7d".parse().unwrap();
    let forgetting = private::name_with(&"team".parse().unwrap(), Some(week), &[7; 17]).unwrap();
    let relay = RelayAddress::new("relay.example.org", 7652, ann.0, Token([7; 15])).unwrap();
    vec![
        Vector::new("relay")
            .note("its key is that of author 1, and its token 15 bytes 07")
            .word("address", relay.expose())
            .note("of private-room; \"hello\" stands in for messages")
            .hex("tag", &Tag::of(&RoomId::of(&old)).0)
            .hex("item", &mailbox_key(&RoomId::of(&old)).seal(b"hello").unwrap()),
        Vector::new("own-room").note("of author 1").word("name", Conversation::own_room(&[1; 32]).unwrap().as_str()),
        Vector::new("link")
            .note("the secret is 16 bytes 07, and \"new\" and \"old\" stand in for the peer ids")
            .word("code", code.reveal())
            .hex("proof-new", &proof(Side::New))
            .hex("proof-old", &proof(Side::Old)),
        Vector::new("retired")
            .note("author 1 offers author 2 in \"general\", and the one tip is 40 bytes 00")
            .hex("body", &Retired::body(&general, ann, &Keypair::from_seed([2; 32]), &[Key::MIN])),
        Vector::new("private-room").note("the secret is 17 bytes 07").word("name", old.as_str()),
        Vector::new("forgetting-room")
            .note("the secret is 17 bytes 07; the period is that of millisecond 1,790,000,000,000")
            .word("name", forgetting.as_str())
            .word("period", week.period_at(1_790_000_000_000).name(&forgetting).as_str())
            .note("of an anchor with 32 bytes 01, and one period with 32 bytes 02")
            .hex("fingerprint", &Period::fingerprint([1, 2].map(|byte| Fingerprint([byte; 32]))).0),
        Vector::new("conversation")
            .note("of authors 1 and 2")
            .word("name", conversation.name().as_str())
            .word("safety-code", private::safety_code(ann, bob))
            .note("the nonce is 24 bytes 09, and \"hello\" stands in for messages")
            .hex("envelope", &conversation.seal([9; 24], b"hello").unwrap()),
        Vector::new("invitation")
            .note("to \"team\" with 17 bytes 08, which replaces private-room; author 2 is invited")
            .hex("body", &invitation.body()),
    ]
}
