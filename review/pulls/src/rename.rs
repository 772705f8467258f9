//! Following a branch to its new name.

use domain::{DbError, Repository, RepositoryKey};
use platform_db::{Batch, sql};
use platform_jobs::Job;
use tracker_core::{IssueId, update_pull_key};

use crate::Pulls;
use crate::jobs::SyncPull;
use crate::limits::PULLS_PER_RUN;
use crate::pull::branches_key;

pub(crate) const TABLE: &str = "
CREATE TABLE renamed_branches (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    old_name TEXT NOT NULL,
    new_name TEXT NOT NULL,
    CONSTRAINT renamed_branches_name UNIQUE (repository_id, old_name)
)
";

/// The most segments of an address that are tried as a branch's name.
const NAME_SEGMENTS: usize = 16;

impl Pulls {
    /// If `BRANCH/PATH` begins with the former name of a branch, returns it with the present one.
    #[boxed::future]
    pub async fn renamed_branch(
        &self,
        repository: &Repository,
        text: &str,
    ) -> Result<Option<String>, DbError> {
        let names = text
            .match_indices('/')
            .map(|(end, _)| &text[..end])
            .chain([text])
            .take(NAME_SEGMENTS);
        let select = sql!(
            "SELECT old_name, new_name FROM renamed_branches WHERE repository_id = $1",
            repository.key
        );
        let select = platform_db::SqlBuilder::new(select)
            .push_in("AND old_name", names)
            .build();
        let rows: Vec<(String, String)> = self.db().fetch_all(select).await?;
        Ok(rows
            .into_iter()
            .max()
            .map(|(old, new)| new + &text[old.len()..]))
    }

    async fn record_rename(&self, key: RepositoryKey, old: &str, new: &str) -> Result<(), DbError> {
        let delete =
            "DELETE FROM renamed_branches WHERE repository_id = $1 AND old_name IN ($2, $3)";
        let update =
            "UPDATE renamed_branches SET new_name = $3 WHERE repository_id = $1 AND new_name = $2";
        let insert = "INSERT INTO renamed_branches (repository_id, old_name, new_name, id) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        let batch = vec![
            sql!(delete, key, old, new),
            sql!(update, key, old, new),
            sql!(insert, key, old, new, self.db().new_id()),
        ];
        self.db().execute(batch).await.map(drop)
    }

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
        self.record_rename(repository.key, old, new).await?;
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
