//! Manifests and frames of the file protocol, which every member of a room can send.

use std::path::{Component, Path};

use distchat_crdt::file::{
    MAX_FILE, MAX_NAME, Manifest, safe_name,
    wire::{MAX_RANGE, Request, Response},
};

/// What is accepted has one encoding and keeps to its limits, and every name becomes one plain name.
pub(super) fn run(bytes: &[u8]) {
    if let Some(manifest) = Manifest::read(bytes) {
        assert!(manifest.body().as_deref() == Some(bytes) && manifest.content.size <= MAX_FILE);
    }
    if let Some(request) = Request::decode(bytes) {
        assert!(request.encode() == bytes && request.range.end <= request.content.size);
        assert!(request.range.end - request.range.start <= MAX_RANGE);
    }
    if let Some((header, payload)) = bytes.split_first_chunk()
        && Response::payload_len(*header) == Some(payload.len())
        && let Some(response) = Response::decode(*header, payload.to_vec())
    {
        assert_eq!(response.encode(), (*header, payload.to_vec()));
    }
    let name = safe_name(&String::from_utf8_lossy(bytes));
    assert!(Path::new(&name).components().eq([Component::Normal(name.as_ref())]), "{name:?}");
    assert!(name.len() <= MAX_NAME && !name.starts_with(['.', '-']) && !name.contains(char::is_control), "{name:?}");
    assert_eq!(safe_name(&name), name);
}
