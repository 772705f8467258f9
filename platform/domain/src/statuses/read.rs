use std::collections::{BTreeSet, HashMap};

use git_id::ObjectId;
use platform_db::{DbError, Page, Slice, SqlBuilder, Statement, sql};
use storage_node_api::limits::MAX_ROWS;

use crate::RepositoryKey;
use crate::limits::{RECENT_STATUSES, STATUS_COMMITS_PER_QUERY, STATUS_CONTEXTS_PER_COMMIT};
use crate::statuses::{RUN_PATH, Status, StatusId, StatusState, Statuses};

pub(super) const COLUMNS: &str = "id, commit_id, number, context, state, description, target_url, creator_id, created, \
     check_run_id, job_name";

/// Selects and orders a commit's statuses. The default is all, newest first.
#[derive(Clone, Copy, Debug, Default)]
pub struct HistoryFilter {
    /// Only statuses in this state.
    pub state: Option<StatusState>,
    /// Whether the oldest comes first.
    pub is_ascending: bool,
    /// Whether to leave out those that [mirror checks](Status::is_check).
    pub excludes_checks: bool,
}

fn select(condition: Statement) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(format!("SELECT {COLUMNS} FROM commit_statuses")));
    query.push(condition);
    query
}

fn of_commit(repository: RepositoryKey, commit: &ObjectId) -> SqlBuilder {
    let condition = "WHERE repository_id = $1 AND commit_id = $2";
    select(sql!(condition, repository, commit.to_string()))
}

impl Statuses {
    /// Loads a status.
    #[boxed::future]
    pub async fn get(&self, id: StatusId) -> Result<Option<Status>, DbError> {
        let query = select(sql!("WHERE id = $1", id));
        self.db.fetch_optional(query.build()).await
    }

    /// Lists all statuses that were set on a commit.
    #[boxed::future]
    pub async fn history(
        &self,
        repository: RepositoryKey,
        commit: &ObjectId,
        filter: HistoryFilter,
        slice: Slice,
    ) -> Result<Page<Status>, DbError> {
        let mut query = of_commit(repository, commit);
        if let Some(state) = filter.state {
            query.push(sql!("AND state = $1", state));
        }
        if filter.excludes_checks {
            query.push(sql!(
                "AND check_run_id IS NULL AND (creator_id IS NOT NULL OR target_url NOT LIKE $1)",
                format!("%{RUN_PATH}%")
            ));
        }
        let direction = if filter.is_ascending { "ASC" } else { "DESC" };
        query.push(sql!(format!("ORDER BY number {direction}")));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Returns the latest status of each of a commit's contexts, ordered by context.
    #[boxed::future]
    pub async fn latest(
        &self,
        repository: RepositoryKey,
        commit: &ObjectId,
    ) -> Result<Vec<Status>, DbError> {
        let mut query = of_commit(repository, commit);
        query.push(sql!(
            "AND is_latest = 1 ORDER BY context, coalesce(check_run_id, 0)"
        ));
        self.db.fetch_all(query.build()).await
    }

    /// Returns the [latest](Self::latest) statuses of several commits.
    #[boxed::future]
    pub async fn latest_of_all(
        &self,
        repository: RepositoryKey,
        commits: &[ObjectId],
    ) -> Result<Vec<Status>, DbError> {
        let mut all = Vec::new();
        for commits in commits.chunks(MAX_ROWS / STATUS_CONTEXTS_PER_COMMIT as usize) {
            all.extend(self.latest_in_one_query(repository, commits).await?);
        }
        Ok(all)
    }

    /// Like [`Self::latest_of_all`], for a caller that handles a result with too many rows.
    #[boxed::future]
    pub async fn latest_in_one_query(
        &self,
        repository: RepositoryKey,
        commits: &[ObjectId],
    ) -> Result<Vec<Status>, DbError> {
        let query = select(sql!("WHERE repository_id = $1", repository))
            .push_in("AND commit_id", commits.iter().map(ObjectId::to_string))
            .push(sql!(
                "AND is_latest = 1 ORDER BY commit_id, context, coalesce(check_run_id, 0)"
            ))
            .build();
        self.db.fetch_all(query).await
    }

    /// Returns the [combined](StatusState::combine) state of each commit that has statuses.
    #[boxed::future]
    pub async fn combined(
        &self,
        repository: RepositoryKey,
        commits: &[ObjectId],
    ) -> Result<HashMap<ObjectId, StatusState>, DbError> {
        let mut combined = HashMap::new();
        for commits in commits.chunks(STATUS_COMMITS_PER_QUERY) {
            let mut query = SqlBuilder::new(sql!(
                "SELECT commit_id, state FROM commit_statuses \
                 WHERE repository_id = $1 AND is_latest = 1",
                repository
            ));
            query
                .push_in("AND commit_id", commits.iter().map(ObjectId::to_string))
                .push(sql!("GROUP BY commit_id, state"));
            let rows: Vec<(String, StatusState)> = self.db.fetch_all(query.build()).await?;
            for (commit, state) in rows {
                let Ok(commit) = commit.parse::<ObjectId>() else {
                    continue;
                };
                let states = combined.remove(&commit).into_iter().chain([state]);
                combined.extend(StatusState::combine(states).map(|state| (commit, state)));
            }
        }
        Ok(combined)
    }

    /// Returns the contexts of a repository's last [`RECENT_STATUSES`] statuses, each in its latest spelling.
    #[boxed::future]
    pub async fn recent_contexts(
        &self,
        repository: RepositoryKey,
    ) -> Result<BTreeSet<String>, DbError> {
        let query = "SELECT context FROM commit_statuses WHERE repository_id = $1 \
                     ORDER BY created DESC LIMIT $2";
        let query = sql!(query, repository, RECENT_STATUSES);
        let mut contexts: Vec<String> = self.db.fetch_all(query).await?;
        let mut seen = BTreeSet::new();
        contexts.retain(|context| seen.insert(context.to_ascii_lowercase()));
        Ok(BTreeSet::from_iter(contexts))
    }
}
