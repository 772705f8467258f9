//! The list of this forge's actions, and the counts of their uses.

pub(crate) mod api;
pub(crate) mod index;
pub(crate) mod pages;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use domain::accounts::USER_IS_LISTED;
use domain::permissions::readable_repositories;
use domain::{Repository, RepositoryKey, Unit, Viewer};
use futures_util::future::try_join_all;
use platform_db::{Db, DbError, Failure, Page, Slice, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::ActionsModule;
use crate::limits::{BATCH_ROWS, DAY, PENDING_COUNTS, SEARCH_WORDS, TEXT_CHARS, USAGE_DAYS};

/// The repositories whose workflows may use an action.
#[derive(Clone, Copy, Debug, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = MarketplaceSharing)]
pub(crate) enum Sharing {
    /// All.
    Public,
    /// The owner's that are not public.
    Owner,
    /// Only its own.
    None,
}

pub(crate) struct Listing {
    repository: Repository,
    name: String,
    description: String,
    sharing: Sharing,
    uses: u64,
}

/// Returns text on one line, without control characters, and cut to the limit.
fn one_line(text: &str) -> String {
    let words = text
        .split(|it: char| it.is_whitespace() || it.is_control())
        .filter(|word| !word.is_empty());
    Vec::from_iter(words)
        .join(" ")
        .chars()
        .take(TEXT_CHARS)
        .collect()
}

pub(crate) fn today(db: &Db) -> u64 {
    db.now().seconds() / DAY.as_secs()
}

/// Returns the expression for the recent uses of the repository `r`.
fn recent_uses(db: &Db) -> Statement {
    let sum = "(SELECT CAST(coalesce(sum(c.uses), 0) AS BIGINT) FROM ci_action_uses c \
               WHERE c.repository_id = r.id AND c.day_number > $1) AS recent";
    sql!(sum, today(db).saturating_sub(USAGE_DAYS))
}

impl ActionsModule {
    /// Lists the actions whose code the viewer may read and that contain all words, the most used first.
    async fn search(
        &self,
        viewer: &Viewer,
        text: &str,
        slice: Slice,
    ) -> Result<Page<Listing>, DbError> {
        let db = &self.engine.db;
        let mut query = SqlBuilder::new(sql!("SELECT m.repository_id, m.name, m.description,"));
        query.push(recent_uses(db)).push(sql!(format!(
            "FROM ci_marketplace m JOIN repositories r ON r.id = m.repository_id \
             JOIN users u ON u.id = r.owner_id WHERE r.state || '' = 'active' AND {USER_IS_LISTED} AND"
        )));
        query.push(readable_repositories(viewer, Unit::Code));
        for word in one_line(text)
            .to_lowercase()
            .split_whitespace()
            .take(SEARCH_WORDS)
        {
            let word = word
                .replace('!', "!!")
                .replace('%', "!%")
                .replace('_', "!_");
            let matches =
                "AND (u.name_key || '/' || r.name_key || ' ' || m.search_text) LIKE $1 ESCAPE '!'";
            query.push(sql!(matches, format!("%{word}%")));
        }
        query.push(sql!("ORDER BY recent DESC, u.name_key, r.name_key"));
        let Page { items, total } = db
            .fetch_page::<(RepositoryKey, String, String, u64)>(query.build(), slice)
            .await?;
        let keys = Vec::from_iter(items.iter().map(|row| row.0));
        let repositories = self
            .engine
            .state
            .forge
            .repositories
            .visible(viewer, &keys)
            .await?;
        let items = items
            .into_iter()
            .filter_map(|(key, name, description, uses)| {
                let repository = repositories.iter().find(|it| it.key == key)?.clone();
                Some(async move {
                    let sharing = self.sharing(&repository).await?;
                    Ok::<_, DbError>(Listing {
                        repository,
                        name,
                        description,
                        sharing,
                        uses,
                    })
                })
            });
        Ok(Page {
            items: try_join_all(Vec::from_iter(items)).await?,
            total,
        })
    }

    async fn sharing(&self, repository: &Repository) -> Result<Sharing, DbError> {
        if repository.is_public() {
            return Ok(Sharing::Public);
        }
        let is_shared = self.engine.policy(repository).await?.is_shared == Some(true);
        Ok(if is_shared {
            Sharing::Owner
        } else {
            Sharing::None
        })
    }

    async fn count_uses(&self, repository: RepositoryKey) -> Result<u64, DbError> {
        let mut query = SqlBuilder::new(sql!("SELECT"));
        query
            .push(recent_uses(&self.engine.db))
            .push(sql!("FROM repositories r WHERE r.id = $1", repository));
        Ok(self
            .engine
            .db
            .fetch_optional(query.build())
            .await?
            .unwrap_or(0))
    }
}

/// The uses that this frontend has not yet written.
#[derive(Debug, Default)]
pub(crate) struct PendingUses(Mutex<BTreeMap<RepositoryKey, u64>>);

impl PendingUses {
    pub(crate) fn add(&self, repository: RepositoryKey, count: u64) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if counts.len() < PENDING_COUNTS || counts.contains_key(&repository) {
            *counts.entry(repository).or_default() += count;
        }
    }

    /// Writes the counts of listed actions. Those that were certainly not written wait for the next flush.
    pub(crate) async fn flush(&self, db: &Db) {
        let upsert = "INSERT INTO ci_action_uses (repository_id, day_number, uses) \
            SELECT repository_id, $2, $3 FROM ci_marketplace WHERE repository_id = $1 \
            ON CONFLICT (repository_id, day_number) DO UPDATE SET uses = ci_action_uses.uses + $3";
        let counts = Vec::from_iter(std::mem::take(
            &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner),
        ));
        for (index, chunk) in counts.chunks(BATCH_ROWS).enumerate() {
            let batch = Vec::from_iter(
                chunk
                    .iter()
                    .map(|(key, count)| sql!(upsert, key, today(db), count)),
            );
            if let Err(error) = db.execute(batch).await {
                tracing::warn!(%error, "cannot write the uses of actions, retrying later");
                let written =
                    (index + usize::from(error.failure() == Failure::Uncertain)) * BATCH_ROWS;
                return counts
                    .iter()
                    .skip(written)
                    .for_each(|(key, count)| self.add(*key, *count));
            }
        }
    }
}

/// Deletes the counts that are too old to be shown.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ExpireUses;

impl Job for ExpireUses {
    const NAME: &'static str = "ci.expire_action_uses";
}

pub(crate) async fn expire_uses(db: Db, _: ExpireUses) -> Result<Progress, JobError> {
    let delete = "DELETE FROM ci_action_uses WHERE day_number <= $1 AND repository_id IN (SELECT repository_id \
                  FROM ci_action_uses WHERE day_number <= $1 ORDER BY day_number, repository_id LIMIT $2)";
    let results = db
        .execute(sql!(
            delete,
            today(&db).saturating_sub(USAGE_DAYS),
            BATCH_ROWS
        ))
        .await?;
    let has_more = crate::usage::expire(&db).await?;
    Ok(Progress::more_if(
        has_more || results.changed(0) >= BATCH_ROWS as u64,
    ))
}
