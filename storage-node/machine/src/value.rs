//! Values as they are stored: a byte for the format, then postcard.

use bytes::Bytes;

use crate::fault::Fault;
use crate::keys::Key;

/// The format of every family's values as this release writes them.
const V1: u8 = 1;

/// Bytes that most values fit into.
const USUAL_BYTES: usize = 128;

/// The stored form of a value.
pub(crate) fn encode<K: Key>(value: &K::Value) -> Result<Bytes, Fault> {
    let family = K::FAMILY as u8;
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    bytes.push(V1);
    postcard::serialize_with_flavor(value, bytes)
        .map(Bytes::from)
        .map_err(|source| Fault::Value {
            family,
            source: source.into(),
        })
}

/// The value of its stored form.
pub(crate) fn decode<K: Key>(bytes: &[u8]) -> Result<K::Value, Fault> {
    let family = K::FAMILY as u8;
    match bytes.split_first() {
        Some((&V1, rest)) => postcard::from_bytes(rest).map_err(|source| Fault::Value {
            family,
            source: source.into(),
        }),
        other => Err(Fault::ValueVersion {
            family,
            found: other.map_or(0, |(version, _)| *version),
        }),
    }
}
