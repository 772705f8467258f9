//! The scopes of caches, and the search for one.

use ci_engine::RunningJob;
use domain::RepositoryKey;
use frontend_core::api::ApiError;
use http::StatusCode;
use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::Artifacts;
use crate::archive::{Archive, Result, select};
use crate::limits::{CACHE_RETENTION, ID_BYTES, KEY_BYTES, SEARCH_KEYS, USE_PRECISION};
use crate::upload::Place;

/// The events that run on a trusted branch, but whose cause and payload anybody can choose.
pub const UNTRUSTED_EVENTS: [&str; 4] = [
    "pull_request_target",
    "issue_comment",
    "issues",
    "workflow_run",
];

fn check(key: &str, version: &str) -> Result<()> {
    if !(1..=KEY_BYTES).contains(&key.len())
        || key.contains(|it: char| it == ',' || it.is_control())
    {
        let message = format!(
            "a cache's key has 1 to {KEY_BYTES} bytes, and no commas or control characters"
        );
        return Err(ApiError::invalid(message));
    }
    check_id("a cache's version", version)
}

/// Checks the version of a cache, or the id of a block.
pub(crate) fn check_id(what: &str, id: &str) -> Result<()> {
    let is_valid = (1..=ID_BYTES).contains(&id.len()) && id.bytes().all(|it| it.is_ascii_graphic());
    let invalid = || {
        ApiError::invalid(format!(
            "{what} has 1 to {ID_BYTES} printable ASCII characters"
        ))
    };
    is_valid.then_some(()).ok_or_else(invalid)
}

/// Returns the condition for the caches whose key starts with `prefix`, in any letter case.
pub(crate) fn key_starts_with(prefix: &str) -> Statement {
    let prefix = prefix.to_lowercase();
    sql!(
        "AND name_key >= $1 AND name_key <= $2",
        prefix,
        format!("{prefix}{}", char::MAX)
    )
}

impl Artifacts {
    /// Starts the upload of a cache to the scope of the job's ref. Fails with 403 if the run only reads.
    pub(crate) async fn reserve_cache(
        &self,
        job: &RunningJob,
        key: &str,
        version: &str,
    ) -> Result<i64> {
        check(key, version)?;
        let run = &job.run;
        let is_untrusted = run.is_fork || UNTRUSTED_EVENTS.contains(&run.event.as_str());
        if is_untrusted && !run.git_ref.starts_with("refs/pull/") {
            // @actions/cache recognises the start of this message.
            let message = format!(
                "cache write denied: this {} run only reads the caches of {}",
                run.event, run.git_ref
            );
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        self.reserve(&Place::cache(job, key, version), false, CACHE_RETENTION)
            .await
    }

    /// Finds a cache and records its use. The scopes are searched in turn, and in each the keys: first
    /// for an exact match, and then for the newest cache that starts with the key.
    pub(crate) async fn find_cache(
        &self,
        job: &RunningJob,
        keys: &[&str],
        version: &str,
    ) -> Result<Option<Archive>> {
        if keys.len() > SEARCH_KEYS {
            return Err(ApiError::invalid(format!(
                "a search for a cache has at most {SEARCH_KEYS} keys"
            )));
        }
        keys.iter().try_for_each(|key| check(key, version))?;
        let repositories = &self.engine.state.forge.repositories;
        let record = repositories.record(&job.repository).await?;
        let branches = [
            job.run.base_branch.as_str(),
            record.head.as_branch().unwrap_or_default(),
        ];
        let mut scopes = vec![job.run.git_ref.clone()];
        scopes.extend(
            branches
                .iter()
                .filter(|it| !it.is_empty())
                .map(|it| format!("refs/heads/{it}")),
        );
        scopes.dedup();
        let now = self.db.now();
        for scope in scopes {
            for key in keys {
                // `|| ''` keeps the planner on the index of names.
                let rest = "WHERE repository_id = $1 AND kind = 'cache' AND scope = $2 AND version = $3 \
                            AND state || '' = 'stored' AND expires > $4";
                let order =
                    "ORDER BY CASE WHEN name_key = $1 THEN 0 ELSE 1 END, created DESC, id LIMIT 1";
                let query =
                    SqlBuilder::new(select(sql!(rest, job.repository.key, scope, version, now)))
                        .push(key_starts_with(key))
                        .push(sql!(order, key.to_lowercase()))
                        .build();
                let Some(cache) = self.db.fetch_optional::<Archive>(query).await? else {
                    continue;
                };
                // The job then saves it again.
                if self.blobs.is_lost(&cache.reference()).await? {
                    self.delete(&[cache]).await?;
                    continue;
                }
                if now.since(cache.last_used()) >= USE_PRECISION {
                    let touch = "UPDATE ci_archives SET expires = $2 WHERE id = $1";
                    self.db
                        .execute(sql!(touch, cache.id, now.plus(cache.retention())))
                        .await?;
                }
                return Ok(Some(cache));
            }
        }
        Ok(None)
    }

    /// Returns the number and the total size of a repository's caches.
    #[boxed::future]
    pub async fn cache_usage(&self, repository: RepositoryKey) -> Result<(u64, u64), DbError> {
        let query = "SELECT count(*) AS caches, CAST(coalesce(sum(size), 0) AS BIGINT) AS bytes FROM ci_archives \
                     WHERE repository_id = $1 AND kind = 'cache' AND state = 'stored'";
        self.db.fetch_one(sql!(query, repository)).await
    }
}
