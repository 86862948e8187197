//! The vectors of private rooms and conversations.

use distchat_crdt::{
    Keypair, Signer,
    private::{self, Conversation, Invitation},
};

use super::Vector;

pub fn all() -> Vec<Vector> {
    let [ann, bob] = [1, 2].map(|seed| Keypair::from_seed([seed; 32]).author());
    let [old, new] = [7, 8].map(|secret| private::name(&"team".parse().unwrap(), &[secret; 17]).unwrap());
    let invitation = Invitation { room: new, replaces: Invitation::mark(&old), invited: vec![bob] };
    assert_eq!(Invitation::read(&invitation.body()).as_ref(), Some(&invitation));
    let conversation = Conversation::between(&[1; 32], ann, bob).unwrap();
    vec![
        Vector::new("private-room").note("the secret is 17 bytes 07").word("name", old.as_str()),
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
