//! The secrets in URLs and cookies.

use distchat_node::Secret;
use serde::{Deserialize, Serialize};

/// A secret that an HTTP client shows. A new one is 128 random bits in hex.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Credential(Secret<String>);

impl From<String> for Credential {
    fn from(secret: String) -> Self {
        Self(secret.into())
    }
}

impl Credential {
    pub fn random() -> Self {
        Self(format!("{:032x}", rand::random::<u128>()).into())
    }

    pub fn expose(&self) -> &str {
        self.0.expose()
    }

    /// Compares in constant time, so that the timing does not reveal how much of a guess is right.
    pub fn is(&self, given: &str) -> bool {
        let own = self.expose();
        if own.len() != given.len() {
            return false;
        }
        let mut differing_bits = 0;
        for (own_byte, given_byte) in own.bytes().zip(given.bytes()) {
            differing_bits |= own_byte ^ given_byte;
        }
        differing_bits == 0
    }
}
