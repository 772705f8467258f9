//! Following a branch to its new name.

use domain::{DbError, Repository, RepositoryKey};
use platform_db::{Batch, sql};
use platform_jobs::Job;
use tracker_core::{IssueId, update_pull_key};

use crate::Pulls;
use crate::jobs::SyncPull;
use crate::limits::PULLS_PER_RUN;
use crate::pull::branches_key;

impl Pulls {
    /// Points the unmerged pull requests into and from a branch to its new name. Both branches must
    /// exist meanwhile, because a pull request is closed when its head is missing.
    #[boxed::future]
    pub async fn follow_rename(
        &self,
        repository: &Repository,
        old: &str,
        new: &str,
    ) -> Result<(), DbError> {
        if old == new {
            return Ok(());
        }
        let moving = format!(
            "SELECT p.issue_id {} AND p.restack IS NOT NULL",
            crate::pull::OPEN
        );
        for pull in self.select(sql!(moving, repository.key)).await? {
            if let Some(restack) = pull.restack.clone().filter(|it| it.base == old) {
                self.db()
                    .execute(pull.set_restack(Some(&crate::Restack {
                        base: new.to_owned(),
                        ..restack
                    }))?)
                    .await?;
            }
        }
        for (owner, column) in [
            ("repository_id", "base_branch"),
            ("head_repository_id", "head_branch"),
        ] {
            let select = format!(
                "SELECT p.issue_id, p.head_repository_id, p.head_branch, p.base_branch \
                 FROM pulls p JOIN issues i ON i.id = p.issue_id \
                 WHERE p.{owner} = $1 AND p.{column} = $2 AND i.merged IS NULL \
                 ORDER BY p.number LIMIT $3"
            );
            loop {
                let query = sql!(select.clone(), repository.key, old, PULLS_PER_RUN);
                let rows: Vec<(IssueId, RepositoryKey, String, String)> =
                    self.db().fetch_all(query).await?;
                if rows.is_empty() {
                    break;
                }
                let mut batch = Batch::new();
                for (issue, source, head, base) in rows {
                    let key = match column {
                        "base_branch" => branches_key(source, &head, new),
                        _ => branches_key(source, new, &base),
                    };
                    let update = format!(
                        "UPDATE pulls SET {column} = $1, revision = revision + 1 \
                         WHERE issue_id = $2 AND {column} = $3"
                    );
                    batch.push(sql!(update, new, issue, old));
                    batch.push(update_pull_key(issue, Some(&key)));
                    SyncPull { issue }.enqueue(self.db(), &mut batch)?;
                }
                self.db().execute(batch).await?;
            }
        }
        Ok(())
    }
}
