//! The entries of a team's roster, which any peer that knows the team can send.

use distchat_crdt::{
    Keypair,
    sync::Blob,
    team::{Entry, MAX_ENTRY, Role, Roster},
};

/// How many entries of an input are used. Each costs a signature.
const STEPS: usize = 32;

/// The team of the vectors in PROTOCOL.md.
pub(super) fn founded() -> Roster {
    Roster::found(&Keypair::from_seed([1; 32]), 1_790_000_000_000, "acme".into(), "ann".into(), [7; 16])
        .expect("valid names")
}

/// The input is a sequence of CBOR byte strings. Two replicas that take these entries end with the same team, and one owner.
pub(super) fn run(mut bytes: &[u8]) {
    let mut replicas = [founded(), founded()];
    for _ in 0..STEPS {
        let Ok(blob) = ciborium::from_reader::<Blob<MAX_ENTRY>, _>(&mut bytes) else { break };
        let Some(entry) = Entry::decode(&blob) else { continue };
        assert_eq!(entry.bytes(), &blob[..], "an entry has one encoding");
        let [choice, ..] = entry.time_ms().to_le_bytes();
        let roster = &mut replicas[usize::from(choice & 1)];
        if roster.merge([entry.clone()]).is_ok() {
            assert!(entry.is_authentic(roster.id()));
        } else {
            assert!(roster.get(&entry.id()).is_none());
            // The fuzzer cannot sign, so one of four authors does. Their entry may be rejected, too.
            let author = Keypair::from_seed([1 + choice / 2 % 4; 32]);
            let _ = roster.append(&author, entry.time_ms(), entry.action());
        }
        if choice & 8 != 0 {
            exchange(&mut replicas);
        }
    }
    exchange(&mut replicas);
}

fn exchange([one, other]: &mut [Roster; 2]) {
    one.merge(other.entries().cloned()).expect("what one replica takes, all take");
    other.merge(one.entries().cloned()).expect("what one replica takes, all take");
    assert_eq!(one.team(), other.team());
    assert_eq!(one.team().members.values().filter(|member| member.role == Role::Owner).count(), 1);
}
