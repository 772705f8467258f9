//! Loading the places at which findings were last seen.

use std::collections::{BTreeSet, HashMap};

use domain::DbError;
use git_id::ObjectId;
use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::model::from_json;
use crate::{FindingId, Findings, JOINED, Scope, Target};

/// The most rows that one query reads, and the most keys that it names.
const PAGE: usize = 500;

/// The most scopes whose scans one query reads.
const SCOPES_PER_QUERY: usize = 50;

/// The place of a stored finding in one scope.
#[derive(Deserialize)]
pub(super) struct Sighting {
    id: FindingId,
    pub(super) pull_number: Scope,
    pub(super) fingerprint: String,
    pub(super) content_key: String,
    pub(super) commit_sha: String,
    pub(super) file_path: String,
    pub(super) line_number: u32,
    pub(super) dismissed_at: Option<Timestamp>,
    /// The description, if it is dismissed.
    pub(super) description: Option<String>,
    resolved_at: Option<Timestamp>,
    #[serde(deserialize_with = "from_json")]
    sources: Vec<String>,
    /// The last commit that its first source scanned, unless it is fixed.
    #[serde(skip)]
    pub(super) scanned: Option<ObjectId>,
}

impl Sighting {
    /// Returns whether it is in the code that a scope builds on: neither fixed nor in another pull request.
    pub(super) fn is_current(&self, scope: Scope) -> bool {
        self.resolved_at.is_none() && [scope, Scope::DefaultBranch].contains(&self.pull_number)
    }
}

impl Findings {
    /// Returns the stored findings that a report with these content keys may continue, the closest to its
    /// scope first.
    pub(super) async fn sightings(
        &self,
        target: &Target,
        keys: &[String],
    ) -> Result<Vec<Sighting>, DbError> {
        let (scope, mut all) = (target.scope, Vec::new());
        let scopes = BTreeSet::from([0, u64::from(scope)]).into_iter();
        let mut conditions = Vec::from_iter(scopes.map(|it| sql!("AND f.pull_number = $1", it)));
        let others = || {
            SqlBuilder::new(sql!(
                "AND f.pull_number <> 0 AND f.pull_number <> $1",
                scope
            ))
        };
        let dismissed = "AND f.fingerprint IN (SELECT fingerprint FROM security_dismissals WHERE repository_id = $1)";
        conditions.push(
            others()
                .push(sql!(dismissed, target.repository.key))
                .build(),
        );
        for keys in keys.chunks(PAGE) {
            for column in ["AND f.fingerprint", "AND f.content_key"] {
                conditions.push(others().push_in(column, keys).build());
            }
        }
        for condition in conditions {
            self.load_sightings(target, condition, &mut all).await?;
        }
        all.sort_by_cached_key(|it| {
            let rank = (
                !it.is_current(scope),
                it.dismissed_at.is_none() && !it.is_current(scope),
                it.pull_number != scope,
            );
            (rank, it.file_path.clone(), it.commit_sha.clone(), it.id.0)
        });
        all.dedup_by_key(|it| it.id);
        self.add_scanned_commits(target, &mut all).await?;
        Ok(all)
    }

    async fn load_sightings(
        &self,
        target: &Target,
        condition: Statement,
        all: &mut Vec<Sighting>,
    ) -> Result<(), DbError> {
        let mut after = Some(FindingId(i64::MIN));
        while let Some(id) = after {
            let select = format!(
                "SELECT f.id, f.pull_number, f.fingerprint, coalesce(f.content_key, f.fingerprint) AS content_key, \
                 f.commit_sha, f.file_path, f.line_number, f.resolved_at, f.sources, d.created_at AS dismissed_at, \
                 CASE WHEN d.id IS NOT NULL THEN f.description END AS description \
                 FROM {JOINED} WHERE f.repository_id = $1 AND f.id > $2"
            );
            let query = SqlBuilder::new(sql!(select, target.repository.key, id))
                .push(condition.clone())
                .push(sql!("ORDER BY f.id LIMIT $1", PAGE as u64))
                .build();
            let page: Vec<Sighting> = self.db.fetch_all(query).await?;
            after = page.get(PAGE - 1).map(|it| it.id);
            all.extend(page);
        }
        Ok(())
    }

    async fn add_scanned_commits(
        &self,
        target: &Target,
        all: &mut [Sighting],
    ) -> Result<(), DbError> {
        let scopes = BTreeSet::from_iter(all.iter().map(|it| u64::from(it.pull_number)));
        let mut commits = HashMap::new();
        for scopes in Vec::from_iter(scopes).chunks(SCOPES_PER_QUERY) {
            let select = "SELECT pull_number, scan_type, scanned_sha FROM security_scans WHERE repository_id = $1";
            let query = SqlBuilder::new(sql!(select, target.repository.key))
                .push_in("AND pull_number", scopes)
                .build();
            let rows: Vec<(u64, String, String)> = self.db.fetch_all(query).await?;
            commits.extend(rows.into_iter().map(|it| ((it.0, it.1), it.2)));
        }
        for sighting in all.iter_mut().filter(|it| it.resolved_at.is_none()) {
            let source = sighting.sources.first().cloned().unwrap_or_default();
            let commit = commits.get(&(u64::from(sighting.pull_number), source));
            sighting.scanned = commit.and_then(|it| it.parse().ok());
        }
        Ok(())
    }
}
