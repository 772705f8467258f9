use platform_db::DbError;
use storage_node_api::RepositoryId;
use storage_node_api::metadata::Value;

use crate::CommitError;
use crate::repositories::Repositories;
use crate::repositories::wiki::wiki_counterpart;

/// Why not all were removed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RemoveUnnamedError {
    /// A group could not be written.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// The database could not be read.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl Repositories {
    /// Removes those of these repositories that no row names, whatever its
    /// state; how many there were. A restore leaves some, of those that
    /// were made between its backup's reading of facts and of groups, and so does
    /// who finishes a creation that was deleted meanwhile. A row comes before its
    /// record, so that nothing with a name is removed. A wiki counts as named by its repository's row.
    #[boxed::future]
    pub async fn remove_unnamed(&self, ids: &[RepositoryId]) -> Result<u32, RemoveUnnamedError> {
        let mut removed = 0;
        for id in ids {
            let sql = "SELECT id FROM repositories WHERE storage IN ($1, $2) \
                       UNION ALL SELECT id FROM removed_repositories WHERE storage IN ($1, $2)";
            let ids = [*id, wiki_counterpart(*id)].map(|id| Value::from(id.to_string()));
            let named = self.db.query(sql, ids).await?;
            if !named.is_empty() {
                continue;
            }
            self.delete_record(*id).await?;
            removed += 1;
        }
        Ok(removed)
    }
}
