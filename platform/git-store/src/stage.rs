use domain::{CommitError, Commits};
use futures_util::stream::{StreamExt as _, iter};
use storage_node_api::Slot;
use storage_node_api::order::Command;

use crate::limits::CONCURRENT_STAGED_PARTS;

/// Commits the parts of a command that is too large for one Raft entry.
///
/// The parts are numbered, so they are committed concurrently; otherwise a push of many refs would
/// wait for one disk sync per part. After an error, some parts may remain staged.
pub(crate) async fn stage(
    commits: &Commits,
    slot: Slot,
    parts: Vec<Command>,
) -> Result<(), CommitError> {
    let committed = iter(parts).map(|part| commits.commit(slot, part));
    let mut committed = committed.buffer_unordered(CONCURRENT_STAGED_PARTS);
    while let Some(result) = committed.next().await {
        result?;
    }
    Ok(())
}
