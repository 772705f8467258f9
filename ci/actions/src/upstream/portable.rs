//! The cached archives, tags and branches as the items of a bundle. They are named without the upstream's URL.

use async_trait::async_trait;
use frontend_core::portable::{ExportedItem, ImportedItem, Portable, PortableError};
use git_id::{ObjectId, RefName};
use platform_blobs::Reference;
use platform_db::{Batch, SqlBuilder, Statement, sql};
use serde::{Deserialize, Serialize};

use super::{BLOB_KIND, Upstream, is_repository_name};
use crate::limits::{ARCHIVE_BYTES, IMPORTED_USE, NAME_BYTES};

const ARCHIVES: &str =
    "SELECT address AS item, address AS revision, 0 AS bytes FROM ci_action_archives";
const REFS: &str = "SELECT address AS item, archive AS revision, 0 AS bytes FROM ci_action_refs";

/// An item in a bundle, whose content is the commit's archive. This is a stored format.
#[derive(Serialize, Deserialize)]
struct Item {
    /// `OWNER/NAME`.
    repository: String,
    /// A tag, a branch, or the commit itself.
    reference: String,
    commit: String,
}

impl Upstream {
    /// Describes the address of an archive or a ref, unless it is from another upstream.
    fn describe(&self, address: &str, archive: &str) -> Option<Item> {
        let name = address.strip_prefix(&self.url)?.strip_prefix('/')?;
        let (repository, reference) = name.split_once('@')?;
        let commit = archive.rsplit('@').next()?;
        is_repository_name(repository).then(|| Item {
            repository: repository.to_owned(),
            reference: reference.to_owned(),
            commit: commit.to_owned(),
        })
    }

    fn import_batch(&self, imported: &ImportedItem) -> Result<Batch, PortableError> {
        let invalid = |cause: &str| PortableError::Invalid(cause.to_owned());
        let item: Item = imported.parse()?;
        let is_named = is_repository_name(&item.repository)
            && item.reference.len() <= NAME_BYTES
            && RefName::tag(item.reference.as_str()).is_ok();
        let (true, Ok(commit)) = (is_named, item.commit.parse::<ObjectId>()) else {
            return Err(invalid("it does not name a commit of an action"));
        };
        let blob = imported.content.as_ref().map(|it| it.blob);
        let blob = blob.filter(|it| it.size <= ARCHIVE_BYTES);
        let blob = blob.ok_or_else(|| invalid("the action's archive is missing or too large"))?;
        let url = format!("{}/{}", self.url, item.repository.to_ascii_lowercase());
        let address = format!("{url}@{commit}");
        let mut batch = self.archive_batch(&address, blob.size, self.db.now().plus(IMPORTED_USE));
        batch.extend(self.blobs.link(&blob, &Reference::new(BLOB_KIND, address)));
        if item.reference != item.commit {
            batch.push(self.ref_statement(&url, &item.reference, &commit.to_string()));
        }
        Ok(batch)
    }
}

#[async_trait]
impl Portable for Upstream {
    fn listings(&self) -> Vec<(&'static str, Statement)> {
        vec![("archive", sql!(ARCHIVES)), ("ref", sql!(REFS))]
    }

    async fn load(&self, kind: &str, keys: &[String]) -> Result<Vec<ExportedItem>, PortableError> {
        let select = if kind == "ref" { REFS } else { ARCHIVES };
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE address", keys)
            .build();
        let rows: Vec<(String, String, u64)> = self.db.fetch_all(query).await?;
        let mut items = Vec::new();
        for (key, archive, _) in rows {
            let reference = Reference::new(BLOB_KIND, &archive);
            if let Some(item) = self.describe(&key, &archive)
                && !self.blobs.is_lost(&reference).await?
                && let Some(blob) = self.blobs.find_referenced(&reference).await?
            {
                let (data, blob) = (serde_json::json!(item), Some(blob));
                items.push(ExportedItem { key, data, blob });
            }
        }
        Ok(items)
    }

    fn check(&self, item: &ImportedItem) -> Result<(), PortableError> {
        self.import_batch(item).map(drop)
    }

    async fn store(&self, items: &[ImportedItem]) -> Result<(), PortableError> {
        for item in items {
            self.db.execute(self.import_batch(item)?).await?;
        }
        Ok(())
    }
}
