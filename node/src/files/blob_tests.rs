use std::sync::Arc;

use super::*;
use crate::files::ranges;

fn content(size: u64) -> Vec<u8> {
    (0..size).map(|at| (at % 251) as u8).collect()
}

fn blob_of(bytes: &[u8]) -> Blob {
    Blob::hash(Medium::Memory(Arc::new(bytes.to_vec().into())), bytes.len() as u64, &CancellationToken::new()).unwrap()
}

fn empty(content: ContentId) -> Blob {
    Blob { medium: Medium::Memory(Arc::default()), content }
}

fn scan(blob: &Blob) -> Vec<(u64, u64)> {
    ranges::list(&blob.scan(&CancellationToken::new()).unwrap()).map(|range| (range.start, range.end)).collect()
}

#[test]
fn blocks_arrive_in_any_order_and_can_be_passed_on() {
    for size in [1, 1024, 1025, BLOCK, BLOCK + 1, 5 * BLOCK - 1024, 7 * BLOCK + 3000] {
        let bytes = content(size);
        let whole = blob_of(&bytes);
        assert_eq!(whole.content.root.0, *bao_tree::blake3::hash(&bytes).as_bytes());
        let copy = empty(whole.content);
        for start in (0..size.div_ceil(BLOCK)).rev().map(|block| block * BLOCK) {
            let range = start..size.min(start + BLOCK);
            copy.store(&range, &whole.encode(&range).unwrap()).unwrap();
            assert_eq!(copy.encode(&range), whole.encode(&range));
            assert_eq!(scan(&copy), [(start, size)]);
        }
        assert_eq!(copy.read(&(0..size)), Ok(bytes));
    }
}

#[test]
fn changed_or_cut_response_stores_nothing() {
    let whole = blob_of(&content(5 * BLOCK));
    let copy = empty(whole.content);
    let range = BLOCK..3 * BLOCK;
    let encoded = whole.encode(&range).unwrap();
    for at in (0..encoded.len()).step_by(61) {
        let mut changed = encoded.clone();
        changed[at] ^= 1;
        assert_eq!(copy.store(&range, &changed), Err(FileError::WrongBytes));
        assert_eq!(copy.store(&range, &encoded[..at]), Err(FileError::WrongBytes));
    }
    assert_eq!(scan(&copy), []);
}

#[test]
fn damage_costs_only_its_block() {
    let blob = blob_of(&content(200 * BLOCK));
    blob.medium.write(70 * BLOCK + 5, &[255]).unwrap();
    assert_eq!(blob.encode(&(64 * BLOCK..80 * BLOCK)), Err(70 * BLOCK..71 * BLOCK));
    assert_eq!(blob.read(&(64 * BLOCK..80 * BLOCK)), Err(70 * BLOCK..71 * BLOCK));
    assert_eq!(scan(&blob), [(0, 70 * BLOCK), (71 * BLOCK, 200 * BLOCK)]);
}

/// The last vector of PROTOCOL.md.
#[test]
fn encoding_is_as_documented() {
    let blob = blob_of(&content(2 * BLOCK + 3));
    let encoded = blob.encode(&(2 * BLOCK..2 * BLOCK + 3)).unwrap();
    let hex: String = encoded.iter().map(|byte| format!("{byte:02x}")).collect();
    let document = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../PROTOCOL.md")).unwrap();
    let document = document.replace("\n  ", "");
    let root = blob.content.root;
    assert!(document.contains(&format!("root = {root}")) && document.contains(&format!("={hex}\n")), "{root} {hex}");
}
