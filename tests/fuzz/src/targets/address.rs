//! Addresses, as users type them.

use distchat_client::address::{local, remote};

/// An address that is accepted is printed in a form that is accepted as the same address.
pub(super) fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    for address in [remote(text), local(text)].into_iter().flatten().filter(|_| !text.starts_with('/')) {
        assert_eq!(remote(&address.to_string()), Ok(address));
    }
}
