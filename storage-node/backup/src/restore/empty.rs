use std::sync::Arc;

use chunking::{BlobId, Profile};
use runtime::Runtime;
use storage_node_api::backup::SlotSpan;
use storage_node_api::blob::{Chunks, StoredBlob};
use storage_node_api::content::Certificate;
use storage_node_api::order::Command;
use storage_node_api::{BlobOwner, DedupDomain, OwnerId, Storage};

use super::{MARKED, RestoreError, Restoring};
use crate::listing::is_full;
use crate::order::{GroupError, Tier};

/// The domain of the mark.
const DOMAIN: DedupDomain = DedupDomain(0);

/// The owner of a second mark, which is the same for all backups so that a server can look for it.
const UNFINISHED: OwnerId = OwnerId(*b"restore underway");

/// Returns whether a restore into this storage is running or was interrupted.
pub async fn has_unfinished_restore(
    storage: Arc<dyn Storage>,
    runtime: Runtime,
) -> Result<bool, GroupError> {
    let tier = Tier { storage, runtime };
    has_mark(&tier, UNFINISHED).await
}

async fn has_mark(tier: &Tier, owner: OwnerId) -> Result<bool, GroupError> {
    let slots = SlotSpan {
        first: MARKED,
        last: MARKED,
    };
    let mut after = None;
    loop {
        let page = tier.owners(slots, after).await?;
        if page
            .iter()
            .any(|it| it.owner == owner && it.blob == BlobId::of(b""))
        {
            return Ok(true);
        }
        after = page.last().copied();
        if !is_full(page.len()) {
            return Ok(false);
        }
    }
}

impl Restoring<'_> {
    /// Makes sure that the cluster is empty, or that it has nothing but what an
    /// earlier try of this same restore has begun; and leaves the mark by which
    /// a later try knows.
    ///
    /// The mark is an owner of the empty blob: it is the first write and the
    /// last to go.
    pub(super) async fn claim(&self) -> Result<(), RestoreError> {
        if has_mark(&self.tier, self.owner).await? {
            self.progress.say("resuming an interrupted restore");
        } else {
            self.check_empty().await?;
            self.mark(self.owner).await?;
        }
        self.mark(UNFINISHED).await
    }

    async fn mark(&self, owner: OwnerId) -> Result<(), RestoreError> {
        let blob = StoredBlob {
            id: BlobId::of(b""),
            length: 0,
            profile: Profile::GenericV1,
            chunks: Chunks::Inline(Vec::new()),
            certificate: Certificate::default(),
        };
        let mark = Command::PutBlob {
            slot: MARKED,
            blob,
            owner: BlobOwner::Named(owner),
            domain: DOMAIN,
        };
        Ok(self.tier.commit(MARKED, mark).await?)
    }

    /// Removes the marks.
    pub(super) async fn unmark(&self) -> Result<(), RestoreError> {
        for owner in [UNFINISHED, self.owner] {
            let command = Command::RemoveOwner {
                slot: MARKED,
                blob: BlobId::of(b""),
                owner: BlobOwner::Named(owner),
            };
            self.tier.commit(MARKED, command).await?;
        }
        Ok(())
    }

    async fn check_empty(&self) -> Result<(), RestoreError> {
        let has = |what: &str| Err(RestoreError::NotEmpty(what.to_owned()));
        for slots in &self.spans {
            if !self.tier.repositories(*slots, None).await?.is_empty() {
                return has("repositories");
            }
            if !self.tier.owners(*slots, None).await?.is_empty() {
                return has("blobs, or another restore that was not finished");
            }
            if !self.tier.feeds(*slots).await?.is_empty() {
                return has("events of deleted repositories");
            }
        }
        let mut dump = self.tier.storage.dump().await?;
        match dump.next().await? {
            Some(page) => has(&format!("rows in table {}", page.table)),
            None => Ok(()),
        }
    }
}
