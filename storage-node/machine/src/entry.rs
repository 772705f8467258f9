//! Entries and replies as bytes: a byte for the format, then postcard.

use bytes::Bytes;
use storage_node_api::limits::{MAX_BROUGHT_BYTES, MAX_COMMAND_BYTES};
use storage_node_api::order::{Command, Reply, Request};

use crate::fault::Fault;

/// The format of entries and replies as this release writes them.
const V1: u8 = 1;

/// Bytes that most entries and replies fit into.
const USUAL_BYTES: usize = 256;

/// The most bytes that a stamp adds to an entry.
const STAMP_BYTES: usize = 16;

/// The most bytes that a window adds to an entry.
const WINDOW_BYTES: usize = 24;

/// A request that is larger than an entry may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("encode entry: it has {bytes} bytes, the limit is {limit}")]
pub struct EntryTooLarge {
    /// Its size.
    pub bytes: usize,
    /// What it may have.
    pub limit: usize,
}

/// The entry that proposes a request.
pub fn encode_request(request: &Request) -> Result<Bytes, EntryTooLarge> {
    let entry = postcard::serialize_with_flavor(request, begun())
        .expect("a request consists of what postcard encodes, into a vector that grows");
    let (bytes, limit) = (entry.len(), max_bytes(&request.command));
    if bytes > limit {
        return Err(EntryTooLarge { bytes, limit });
    }
    Ok(entry.into())
}

fn max_bytes(command: &Command) -> usize {
    match command {
        Command::Restore(_) | Command::Import(_) => MAX_BROUGHT_BYTES,
        Command::Stamped { .. } => MAX_COMMAND_BYTES + STAMP_BYTES,
        Command::Windowed { command, .. } => max_bytes(command) + WINDOW_BYTES,
        _ => MAX_COMMAND_BYTES,
    }
}

/// The request that an entry proposes. A fault if this release does not know it.
pub fn decode_request(entry: &[u8]) -> Result<Request, Fault> {
    postcard::from_bytes(versioned(entry)?).map_err(|error| Fault::Entry(error.into()))
}

/// The stored and transmitted form of a reply.
pub fn encode_reply(reply: &Reply) -> Bytes {
    postcard::serialize_with_flavor(reply, begun())
        .expect("a reply consists of what postcard encodes, into a vector that grows")
        .into()
}

/// The reply of its encoded form.
pub fn decode_reply(bytes: &[u8]) -> Result<Reply, Fault> {
    postcard::from_bytes(versioned(bytes)?).map_err(|error| Fault::Entry(error.into()))
}

fn begun() -> Vec<u8> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    bytes.push(V1);
    bytes
}

fn versioned(bytes: &[u8]) -> Result<&[u8], Fault> {
    match bytes.split_first() {
        Some((&V1, rest)) => Ok(rest),
        other => Err(Fault::EntryVersion {
            found: other.map_or(0, |(version, _)| *version),
        }),
    }
}
