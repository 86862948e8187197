//! Numbers as libp2p encodes them, and fields of Protocol Buffers.

// The wire types of Protocol Buffers. A field's tag has the type in its lowest three bits, and the field's number above.
const VARINT: u64 = 0;
const LENGTH_DELIMITED: u64 = 2;

/// Appends a number, seven bits a byte, the lowest first.
pub(crate) fn varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Appends a field that contains bytes.
pub(crate) fn field(out: &mut Vec<u8>, number: u64, bytes: &[u8]) {
    varint(out, number << 3 | LENGTH_DELIMITED);
    varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Appends a field that contains a number.
pub(crate) fn number(out: &mut Vec<u8>, field: u64, number: u64) {
    varint(out, field << 3);
    varint(out, number);
}

/// Returns the bytes with their length in front.
pub(crate) fn with_length(bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(bytes.len() + 4);
    varint(&mut out, bytes.len() as u64);
    out.extend_from_slice(bytes);
    out
}

/// Takes a number off the front. Returns `None` if it is incomplete.
pub(crate) fn take_varint(from: &mut &[u8]) -> Option<u64> {
    let mut number = 0_u64;
    for shift in (0..64).step_by(7) {
        let (byte, rest) = from.split_first()?;
        *from = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

/// Takes bytes with their length off the front. Returns `None` if they are incomplete.
pub(crate) fn take_with_length<'a>(from: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(take_varint(from)?).ok()?;
    let (bytes, rest) = from.split_at_checked(length)?;
    *from = rest;
    Some(bytes)
}

/// Returns the fields of a message that contain bytes, each with its number. Stops at the first one that is invalid.
pub(crate) fn fields(mut message: &[u8]) -> Vec<(u64, &[u8])> {
    let mut fields = Vec::new();
    while let Some(tag) = take_varint(&mut message) {
        match tag & 7 {
            VARINT => {
                let Some(_skipped) = take_varint(&mut message) else { break };
            }
            LENGTH_DELIMITED => {
                let Some(bytes) = take_with_length(&mut message) else { break };
                fields.push((tag >> 3, bytes));
            }
            _ => break,
        }
    }
    fields
}
