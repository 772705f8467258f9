use domain::{CommitError, Commits};
use futures_util::stream::{StreamExt as _, iter};
use storage_node_api::Slot;
use storage_node_api::order::Command;

use crate::limits::STAGED_AT_ONCE;

/// Commits the parts of what is too long for one entry, several at a time: their order is in them, and a push of
/// very many refs would otherwise wait for as many syncs, one after another. After an error some may be there.
pub(crate) async fn stage(
    commits: &Commits,
    slot: Slot,
    parts: Vec<Command>,
) -> Result<(), CommitError> {
    let committed = iter(parts).map(|part| commits.commit(slot, part));
    let mut committed = committed.buffer_unordered(STAGED_AT_ONCE);
    while let Some(done) = committed.next().await {
        done?;
    }
    Ok(())
}
