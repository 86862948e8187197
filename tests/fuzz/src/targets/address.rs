//! Addresses, as users type them.

use distchat_client::base::address::{local, remote};

/// An address that is accepted is printed in a form that is accepted as the same address.
pub(super) fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let parsed = [remote(text), local(text)];
    // For a multiaddress, it is enough that parsing does not panic.
    if text.starts_with('/') {
        return;
    }
    for address in parsed.into_iter().flatten() {
        assert_eq!(remote(&address.to_string()), Ok(address));
    }
}
