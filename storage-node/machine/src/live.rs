use std::ops::ControlFlow;

use chunking::ChunkRef;
use storage_node_api::DedupDomain;
use storage_node_api::limits::LIVE_PAGE_CHUNKS;

use crate::fault::Fault;
use crate::keys::{BlobPartKey, HeadKey, Key, RemovedKey};
use crate::reader::{Reader, list, load, visit};
use crate::{Write, value};

/// Shows the chunks of all blobs that have owners, each list with its domain,
/// until `show` breaks. A chunk may be shown several times.
///
/// `after` is where an earlier listing broke off, empty to begin; the answer is
/// where this one did, `None` at the end. Between calls the state may change:
/// a blob that was there all along is listed in full.
pub fn live_chunks(
    state: &dyn Reader,
    after: &[u8],
    show: &mut dyn FnMut(DedupDomain, &[ChunkRef]) -> ControlFlow<()>,
) -> Result<Option<Vec<u8>>, Fault> {
    listed_chunks(state, after, false, show)
}

/// Returns the chunks of the manifest part that a write stores, if it stores one.
pub fn written_chunks(write: &Write) -> Option<(DedupDomain, Vec<ChunkRef>)> {
    let is_part = write.key.first() == Some(&(BlobPartKey::FAMILY as u8));
    let chunks = value::decode::<BlobPartKey>(write.value.as_ref().filter(|_| is_part)?).ok()?;
    Some((BlobPartKey::decode(&write.key).ok()?.blob.domain, chunks))
}

/// [`live_chunks`], if asked together with the chunks of blobs that were removed
/// since the group's last barrier.
pub(crate) fn listed_chunks(
    state: &dyn Reader,
    after: &[u8],
    removed: bool,
    show: &mut dyn FnMut(DedupDomain, &[ChunkRef]) -> ControlFlow<()>,
) -> Result<Option<Vec<u8>>, Fault> {
    let head = load(state, &HeadKey)?.unwrap_or_default();
    let mut last = match after {
        [] => None,
        key => Some(BlobPartKey::decode(key)?),
    };
    loop {
        // Nothing is asked of the state while it is read: some manifests first, then what of these is
        // removed.
        let parts = next_parts(state, last.as_ref())?;
        let (Some((first, _)), Some((end, _))) = (parts.first(), parts.last()) else {
            return Ok(None);
        };
        last = Some(*end);
        let span = RemovedKey::between(first.blob, end.blob);
        let mut unlisted = list::<RemovedKey>(state, &span)?;
        unlisted.retain(|(_, since)| !removed || *since < head.generation);
        for (key, chunks) in parts {
            let is_unlisted =
                unlisted.binary_search_by_key(&key.blob, |(RemovedKey(blob), _)| *blob);
            if is_unlisted.is_err() && show(key.blob.domain, &chunks).is_break() {
                return Ok(Some(key.encode()));
            }
        }
    }
}

/// Manifest parts after one, with some [`LIVE_PAGE_CHUNKS`] chunks.
fn next_parts(state: &dyn Reader, last: Option<&BlobPartKey>) -> Result<Vec<Part>, Fault> {
    let (mut parts, mut count) = (Vec::new(), 0);
    visit(
        state,
        &BlobPartKey::after(last),
        |key, chunks: Vec<ChunkRef>| {
            count += chunks.len().max(1);
            parts.push((key, chunks));
            match count < LIVE_PAGE_CHUNKS {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        },
    )?;
    Ok(parts)
}

type Part = (BlobPartKey, Vec<ChunkRef>);
