//! Signatures: Ed25519 (RFC 8032), verified by the rules of ZIP 215.
//!
//! Under ZIP 215 a batch accepts exactly the signatures that single checks accept. Under other rules the two disagree
//! on crafted signatures, and replicas that batch differently would never become equal.

use std::sync::{Mutex, PoisonError};

use ed25519_zebra::{SigningKey, VerificationKey, VerificationKeyBytes, batch};
use rand::{SeedableRng, rngs::StdRng};

use crate::{AuthorId, Message, Signature};

/// Signs in one author's name.
pub trait Signer: Send + Sync {
    /// Returns the author in whose name this signs.
    fn author(&self) -> AuthorId;
    /// Signs exactly these bytes.
    fn sign(&self, bytes: &[u8]) -> Signature;
}

/// Verifies signatures. The same rule applies to all replicas, whether they check signatures one by one or in batches.
///
/// ```
/// # use std::sync::Arc;
/// # use distchat_crdt::{Keypair, Room, RoomId, Signer, clock::{Clocks, Now}, kind};
/// use std::sync::atomic::{AtomicUsize, Ordering};
/// use distchat_crdt::{AuthorId, Signature, Verifier, Zip215};
///
/// /// Judges as the protocol says, and counts the checks.
/// struct Counting {
///     verifier: Zip215,
///     checks: AtomicUsize,
/// }
///
/// impl Verifier for Counting {
///     fn verify(&self, author: &AuthorId, bytes: &[u8], signature: &Signature) -> bool {
///         self.checks.fetch_add(1, Ordering::Relaxed);
///         self.verifier.verify(author, bytes, signature)
///     }
/// }
///
/// # let ana = Keypair::from_seed([1; 32]);
/// # let id = RoomId([7; 32]);
/// # let clock = Clocks::default().read(Now::default());
/// # let mut room = Room::new(id, ana.author(), Arc::new(Zip215::new([9; 32])));
/// let (commit, said) = room.say(&ana, &clock, vec![(kind::TEXT, b"hello".to_vec()); 100]);
/// said?;
/// let counting = Arc::new(Counting { verifier: Zip215::new([9; 32]), checks: AtomicUsize::new(0) });
/// let mut other = Room::new(room.id(), ana.author(), counting.clone());
/// other.merge(commit.messages);
/// assert_eq!(other.fingerprint(), room.fingerprint());
/// assert_eq!(counting.checks.load(Ordering::Relaxed), 1, "the last of a run vouches for all before it");
/// # Ok::<(), distchat_crdt::DecodeError>(())
/// ```
pub trait Verifier: Send + Sync {
    /// Returns whether this is the author's signature over these bytes.
    fn verify(&self, author: &AuthorId, bytes: &[u8], signature: &Signature) -> bool;

    /// Returns whether all of these messages have their author's signature.
    fn verify_all(&self, messages: &[&Message]) -> bool {
        messages.iter().all(|message| self.verify_one(message))
    }

    /// Returns whether the message has its author's signature.
    fn verify_one(&self, message: &Message) -> bool {
        self.verify(&message.author(), &message.signed_bytes(), &message.signature())
    }
}

/// An author's key pair.
#[derive(Clone)]
pub struct Keypair {
    secret: SigningKey,
    author: AuthorId,
}

impl Keypair {
    /// Derives the key pair from a 32-byte seed (RFC 8032's private key).
    pub fn from_seed(seed: [u8; 32]) -> Self {
        let secret = SigningKey::from(seed);
        let author = AuthorId(VerificationKeyBytes::from(&secret).into());
        Self { secret, author }
    }
}

impl Signer for Keypair {
    fn author(&self) -> AuthorId {
        self.author
    }

    fn sign(&self, bytes: &[u8]) -> Signature {
        Signature(self.secret.sign(bytes).into())
    }
}

impl std::fmt::Debug for Keypair {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Keypair({})", self.author.short())
    }
}

/// The protocol's verifier.
///
/// Batches are blinded with random numbers, so that nobody can craft invalid signatures whose errors cancel out. The
/// numbers are generated from a seed, which must be secret. The results do not depend on the seed.
#[derive(Debug)]
pub struct Zip215(Mutex<StdRng>);

impl Zip215 {
    /// Creates a verifier that blinds batches with this seed.
    pub fn new(seed: [u8; 32]) -> Self {
        Self(Mutex::new(StdRng::from_seed(seed)))
    }
}

impl Verifier for Zip215 {
    fn verify(&self, author: &AuthorId, bytes: &[u8], signature: &Signature) -> bool {
        VerificationKey::try_from(author.0).is_ok_and(|key| key.verify(&signature.0.into(), bytes).is_ok())
    }

    fn verify_all(&self, messages: &[&Message]) -> bool {
        // A batch of one costs more than a single check.
        if let [message] = messages {
            return self.verify_one(message);
        }
        let mut batch = batch::Verifier::new();
        for message in messages {
            let key = VerificationKeyBytes::from(message.author().0);
            batch.queue((key, message.signature().0.into(), &message.signed_bytes()));
        }
        // Fork the generator, so that the lock is not held during the curve arithmetic.
        let rng = self.0.lock().unwrap_or_else(PoisonError::into_inner).fork();
        batch.verify(rng).is_ok()
    }
}
