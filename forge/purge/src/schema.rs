//! The tables, and the rows of purges and their targets.

use domain::{AccountId, RepositoryKey};
use platform_db::{Db, DbError, Schema, SqlBuilder, Statement, id_type, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;

pub(crate) const SCHEMA: Schema = Schema {
    module: "purge",
    migrations: &[("purges", TABLES)],
};

/// * `content_purges`: `since` is the start of the stage, which is in the future if an erasure has to wait, `position` the
///   last eviction that frontends must reach, and `checked` the last comparison of the waiting forks' refs. `repeat_count`
///   counts the rounds that were repeated for an overdue reader, and `erase_at` is the key of the erasure that runs meanwhile.
/// * `content_purge_targets`: `refs_hash` identifies the refs at the last search, and `updated` is its end. `rounds` counts
///   the removals of copies since the objects were dropped.
/// * `content_purge_objects`: see [`crate::objects`].
/// * `content_purge_evictions`: the repositories that frontends must evict, in the order of `position`. A row outlives
///   its repository, because a frontend may be absent for any time.
/// * `content_purge_frontends`: the last eviction that each frontend has done.
/// * `content_purge_readers`: for each frontend and evicted repository, the oldest request or job that has run since
///   before the eviction after `position`. `storage` is empty for short jobs, which count for every repository.
/// * `content_purge_erasures`: the start times of recent and planned erasures.
const TABLES: &str = "
CREATE TABLE content_purges (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    stage TEXT NOT NULL,
    creator_id BIGINT,
    domain BIGINT NOT NULL,
    is_blocking BIGINT NOT NULL,
    is_failing BIGINT NOT NULL DEFAULT 0,
    position BIGINT NOT NULL DEFAULT 0,
    waiting_nodes TEXT NOT NULL DEFAULT '',
    repeat_count BIGINT NOT NULL DEFAULT 0,
    erase_at BIGINT,
    created BIGINT NOT NULL,
    since BIGINT NOT NULL,
    checked BIGINT NOT NULL,
    finished BIGINT
);
CREATE INDEX content_purges_repository ON content_purges (repository_id, created);
CREATE TABLE content_purge_targets (
    purge_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    storage TEXT NOT NULL,
    object_format TEXT NOT NULL,
    stage TEXT NOT NULL,
    refs_hash TEXT NOT NULL DEFAULT '',
    updated BIGINT NOT NULL DEFAULT 0,
    rounds BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (purge_id, repository_id)
);
CREATE INDEX content_purge_targets_stage ON content_purge_targets (purge_id, stage, repository_id);
CREATE INDEX content_purge_targets_repository ON content_purge_targets (repository_id, purge_id);
CREATE TABLE content_purge_objects (
    purge_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    oid TEXT NOT NULL,
    size BIGINT NOT NULL,
    PRIMARY KEY (purge_id, repository_id, kind, oid)
);
CREATE TABLE content_purge_evictions (
    storage TEXT NOT NULL PRIMARY KEY,
    object_format TEXT NOT NULL,
    position BIGINT NOT NULL
);
CREATE INDEX content_purge_evictions_position ON content_purge_evictions (position);
CREATE TABLE content_purge_frontends (
    id BIGINT NOT NULL PRIMARY KEY,
    position BIGINT NOT NULL,
    last_seen BIGINT NOT NULL,
    host TEXT NOT NULL
);
CREATE TABLE content_purge_readers (
    frontend_id BIGINT NOT NULL,
    storage TEXT NOT NULL,
    position BIGINT NOT NULL,
    kind TEXT NOT NULL,
    since BIGINT NOT NULL,
    PRIMARY KEY (frontend_id, storage)
);
CREATE TABLE content_purge_erasures (started BIGINT NOT NULL PRIMARY KEY)
";

id_type! {
    /// The id of a purge.
    pub(crate) struct PurgeId;
}

text_enum! {
    /// How a purge selects its objects.
    pub(crate) enum PurgeKind {
        Named = "named",
        /// Named objects of the wiki, which is the only target.
        Wiki = "wiki",
        Unreachable = "unreachable",
    }
}

text_enum! {
    /// The stages of a purge. It starts again whenever a target loses its objects or begins another round.
    pub(crate) enum Stage {
        Removing = "removing",
        Evicting = "evicting",
        Erasing = "erasing",
        /// All that is left are targets whose refs reach the content.
        Waiting = "waiting",
        Gone = "gone",
        /// The block was lifted while targets were waiting.
        Stopped = "stopped",
    }
}

text_enum! {
    /// The stages of a target.
    pub(crate) enum TargetStage {
        Dropping = "dropping",
        /// A user's ref reaches the content, or the repository is being created or erased.
        Waiting = "waiting",
        /// The objects are gone, and the modules remove their copies.
        Removing = "removing",
        /// Its eviction is not published yet.
        Removed = "removed",
        Done = "done",
    }
}

/// A row of `content_purges`.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Purge {
    pub(crate) id: PurgeId,
    pub(crate) repository_id: RepositoryKey,
    pub(crate) kind: PurgeKind,
    pub(crate) stage: Stage,
    pub(crate) creator_id: Option<AccountId>,
    pub(crate) creator: Option<String>,
    pub(crate) domain: i64,
    pub(crate) is_blocking: bool,
    pub(crate) is_failing: bool,
    pub(crate) position: u64,
    /// Node ids, separated by spaces.
    pub(crate) waiting_nodes: String,
    pub(crate) waiting_targets: u64,
    pub(crate) repeat_count: u32,
    pub(crate) erase_at: Option<Timestamp>,
    pub(crate) created: Timestamp,
    pub(crate) since: Timestamp,
    pub(crate) checked: Timestamp,
    pub(crate) finished: Option<Timestamp>,
}

impl Purge {
    /// Returns a query for the purges `p` that meet a condition.
    pub(crate) fn select(condition: Statement) -> Statement {
        let select = sql!(
            "SELECT p.id, p.repository_id, p.kind, p.stage, p.creator_id, u.name AS creator, p.domain, \
             p.is_blocking, p.is_failing, p.position, p.waiting_nodes, p.created, p.since, p.checked, p.finished, \
             p.repeat_count, p.erase_at, \
             (SELECT count(*) FROM content_purge_targets t WHERE t.purge_id = p.id AND t.stage = 'waiting') \
             AS waiting_targets FROM content_purges p LEFT JOIN users u ON u.id = p.creator_id WHERE"
        );
        SqlBuilder::new(select).push(condition).build()
    }

    pub(crate) async fn find(db: &Db, id: PurgeId) -> Result<Option<Self>, DbError> {
        db.fetch_optional(Self::select(sql!("p.id = $1", id))).await
    }

    /// Returns the statement that begins a stage.
    pub(crate) fn enter(&self, stage: Stage, now: Timestamp) -> Statement {
        sql!(
            "UPDATE content_purges SET stage = $2, since = $3, waiting_nodes = '' \
             WHERE id = $1 AND finished IS NULL",
            self.id,
            stage,
            now
        )
    }
}

/// A row of `content_purge_targets`.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Target {
    pub(crate) purge_id: PurgeId,
    pub(crate) repository_id: RepositoryKey,
    pub(crate) storage: String,
    pub(crate) object_format: String,
    pub(crate) stage: TargetStage,
    pub(crate) refs_hash: String,
    pub(crate) rounds: u32,
}

impl Target {
    /// Lists up to `limit` targets in one stage, after the repository `after`.
    pub(crate) async fn list(
        db: &Db,
        (purge, stage): (PurgeId, TargetStage),
        after: RepositoryKey,
        limit: usize,
    ) -> Result<Vec<Self>, DbError> {
        let select = "SELECT purge_id, repository_id, storage, object_format, stage, refs_hash, rounds \
             FROM content_purge_targets WHERE purge_id = $1 AND stage = $2 AND repository_id > $3 \
             ORDER BY repository_id LIMIT $4";
        db.fetch_all(sql!(select, purge, stage, after, limit)).await
    }

    /// Returns the statement that stores `refs_hash` and `rounds`, and begins a stage.
    pub(crate) fn enter(&self, stage: TargetStage, now: Timestamp) -> Statement {
        sql!(
            "UPDATE content_purge_targets SET stage = $3, refs_hash = $4, updated = $5, rounds = $6 \
             WHERE purge_id = $1 AND repository_id = $2",
            self.purge_id,
            self.repository_id,
            stage,
            self.refs_hash,
            now,
            self.rounds
        )
    }
}

/// Parses an id from a column.
pub(crate) fn parse<T: std::str::FromStr>(text: &str) -> Result<T, DbError> {
    let invalid = |_| DbError::Decode(format!("{text:?} is not an id"));
    text.parse().map_err(invalid)
}
