//! Copying objects between repositories that are not forks of each other.

use platform_blobs::Reference;

use crate::Repository;
use crate::lfs::{Lfs, LfsObject, REFERENCE_KIND, StoreError};
use crate::limits::LFS_BATCH;

impl Lfs {
    /// Gives `to` objects that [`Self::find`] returned for `from`. The caller must be allowed to
    /// read `from`. Objects that were purged from `to` are left out.
    #[boxed::future]
    pub async fn copy(
        &self,
        from: &Repository,
        to: &Repository,
        objects: &[LfsObject],
    ) -> Result<(), StoreError> {
        let options = self.write_options(to).await?;
        let mut blocked = Vec::new();
        for objects in objects.chunks(LFS_BATCH) {
            let ids = Vec::from_iter(objects.iter().map(|object| object.id));
            blocked.extend(self.find_blocked(to.key, &ids).await?);
        }
        for &object in objects.iter().filter(|it| !blocked.contains(&it.id)) {
            let blob = self.blob(from, object).await?;
            if blob.domain == options.domain {
                let owner = self.new_owner();
                let mut batch = self
                    .blobs
                    .link(&blob, &Reference::new(REFERENCE_KIND, owner));
                batch.extend(self.insert(to.key, object, owner));
                match self.db.execute(batch).await {
                    Ok(_) => continue,
                    // An object from before the blob tables has no row to link to.
                    Err(error) if error.failed_guard() == Some(0) => {}
                    Err(error) => return Err(error.into()),
                }
            }
            let staged = Box::pin(self.blobs.copy(&blob, &options)).await?;
            self.attach(to.key, &staged).await?;
        }
        Ok(())
    }
}
