//! Values that must not reach a log, an error or a screen by accident.

use std::fmt;

use serde::{Deserialize, Serialize};

/// An invitation, the full name of a room, or a token. It has no `Display`, and `Debug` leaves it out. It is serialized as it
/// is, so that it can be stored, and passed to the node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Secret<T>(T);

impl<T> Secret<T> {
    /// Returns the value. Each call is a place where the secret may leak.
    pub fn expose(&self) -> &T {
        &self.0
    }
}

impl<T> From<T> for Secret<T> {
    fn from(value: T) -> Self {
        Self(value)
    }
}

impl<T> fmt::Debug for Secret<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_is_stored_but_not_printed() {
        let secret = Secret::from("team~abc".to_owned());
        assert_eq!(format!("{:?}", Some(&secret)), "Some(Secret(…))");
        let mut stored = Vec::new();
        ciborium::into_writer(&secret, &mut stored).unwrap();
        assert_eq!(ciborium::from_reader::<String, _>(&stored[..]).unwrap(), *secret.expose());
    }
}
