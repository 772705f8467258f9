//! The rows and bytes of pending objects.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::time::Duration;

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{DbError, Forge, Repository, RepositoryKey};
use git_id::ObjectId;
use git_pack::{Header, Kind, Object};
use platform_blobs::{Blob, BlobError, Blobs, Expected, Reference, WriteOptions};
use platform_db::{Db, Guard, Schema, SqlBuilder, Statement, ToValue, Value, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};

use crate::GitDataError;
use crate::limits::{LIFETIME, MAX_PENDING_BYTES, MAX_PENDING_OBJECTS};

/// The objects of one request form a group, whose contents are joined in one blob. An object that is
/// created again joins another group. A pushed one keeps its row for requests with an older view.
pub(crate) const SCHEMA: Schema = Schema {
    module: "git_data",
    migrations: &[(
        "pending objects",
        "
CREATE TABLE pending_objects (
    repository_id BIGINT NOT NULL,
    oid TEXT NOT NULL,
    group_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    pos BIGINT NOT NULL,
    size BIGINT NOT NULL,
    expires BIGINT NOT NULL,
    is_pushed BIGINT NOT NULL,
    PRIMARY KEY (repository_id, oid, group_id)
);
CREATE INDEX pending_objects_group ON pending_objects (group_id);
CREATE INDEX pending_objects_expiry ON pending_objects (expires, group_id)
",
    )],
};

/// The kind of blob reference whose holder is a group.
pub(crate) const REFERENCE: &str = "pending_objects";

/// The most objects that one statement names.
const ROWS_PER_STATEMENT: usize = 100;

/// The most groups that one batch deletes.
const GROUPS_PER_DELETION: u32 = 50;

const EXPIRY_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Where the content of a pending object is.
#[derive(Debug)]
pub(crate) struct Location {
    pub(crate) header: Header,
    group: i64,
    start: u64,
}

#[derive(Deserialize)]
struct Row {
    oid: String,
    group_id: i64,
    kind: String,
    pos: u64,
    size: u64,
}

impl Row {
    fn decode(&self) -> Option<(ObjectId, Location)> {
        let header = Header {
            kind: Kind::from_name(self.kind.as_bytes())?,
            size: self.size,
        };
        Some((
            self.oid.parse().ok()?,
            Location {
                header,
                group: self.group_id,
                start: self.pos,
            },
        ))
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Expire;

impl Job for Expire {
    const NAME: &'static str = "git_data.expire";
}

/// Reads and writes pending objects.
#[derive(Clone, Debug)]
pub(crate) struct PendingStore {
    db: Db,
    blobs: Blobs,
}

impl PendingStore {
    pub(crate) fn new(forge: &Forge) -> Self {
        Self {
            db: forge.db.clone(),
            blobs: forge.blobs.clone(),
        }
    }

    /// Stores objects as one group, if the repository has room for them.
    pub(crate) async fn insert(
        &self,
        repository: RepositoryKey,
        options: &WriteOptions,
        objects: Vec<(ObjectId, Object)>,
    ) -> Result<(), GitDataError> {
        let (group, now) = (self.db.new_id(), self.db.now());
        let expires = now.millis() + LIFETIME.as_secs() * 1000;
        let (mut bytes, mut rows) = (Vec::<u8>::new(), Vec::new());
        for (id, Object { kind, data }) in objects {
            let (start, size) = (bytes.len() as u64, data.len() as u64);
            let row: [&dyn ToValue; 8] = [
                &repository,
                &id.to_string(),
                &group,
                &kind.name(),
                &start,
                &size,
                &expires,
                &false,
            ];
            rows.push(Vec::from(row.map(|value| value.to_value())));
            bytes.extend(data);
        }
        let is_full = sql!(
            "SELECT repository_id FROM pending_objects \
             WHERE repository_id = $1 AND is_pushed = 0 AND expires > $2 GROUP BY repository_id \
             HAVING count(*) > $3 OR CAST(sum(size) AS BIGINT) > $4",
            repository,
            now,
            MAX_PENDING_OBJECTS.saturating_sub(rows.len() as u64),
            MAX_PENDING_BYTES.saturating_sub(bytes.len() as u64)
        );
        if self
            .db
            .fetch_optional::<i64>(is_full.clone())
            .await?
            .is_some()
        {
            return Err(GitDataError::Full);
        }
        let staged = self
            .blobs
            .put_bytes(options, &Expected::default(), bytes.into())
            .await?;
        let mut batch = vec![is_full.guarded(Guard::Rows(0))];
        batch.extend(rows.chunks(ROWS_PER_STATEMENT).map(insert_rows));
        let reference = Reference::new(REFERENCE, group);
        match self.blobs.commit(&staged, &reference, batch).await {
            Err(BlobError::Db(error)) if error.failed_guard() == Some(0) => Err(GitDataError::Full),
            result => Ok(result.map(drop)?),
        }
    }

    /// Finds those of the objects that are pending.
    pub(crate) async fn find(
        &self,
        repository: RepositoryKey,
        ids: &[ObjectId],
    ) -> Result<HashMap<ObjectId, Location>, DbError> {
        let select = sql!(
            "SELECT oid, group_id, kind, pos, size FROM pending_objects \
             WHERE repository_id = $1 AND expires > $2",
            repository,
            self.db.now()
        );
        let mut found = HashMap::new();
        for query in for_objects(&select, ids) {
            let rows: Vec<Row> = self.db.fetch_all(query).await?;
            found.extend(rows.iter().filter_map(Row::decode));
        }
        Ok(found)
    }

    /// Reads the contents of objects.
    pub(crate) async fn read(
        &self,
        locations: HashMap<ObjectId, Location>,
    ) -> Result<Vec<Object>, GitDataError> {
        let (mut groups, mut objects) = (HashMap::<i64, Blob>::new(), Vec::new());
        for (
            id,
            Location {
                header,
                group,
                start,
            },
        ) in locations
        {
            let blob = match groups.entry(group) {
                Entry::Occupied(entry) => *entry.get(),
                Entry::Vacant(entry) => {
                    let blob = self
                        .blobs
                        .find_referenced(&Reference::new(REFERENCE, group))
                        .await?;
                    *entry.insert(blob.ok_or(GitDataError::Expired(id))?)
                }
            };
            let (mut reader, mut data) = (
                self.blobs.read(&blob, start..start + header.size),
                Vec::new(),
            );
            while let Some(bytes) = reader.next().await? {
                data.extend_from_slice(&bytes);
            }
            objects.push(Object {
                kind: header.kind,
                data,
            });
        }
        Ok(objects)
    }

    /// Stops counting objects against the repository's limits.
    pub(crate) async fn mark_pushed(
        &self,
        repository: RepositoryKey,
        ids: &[ObjectId],
    ) -> Result<(), DbError> {
        let update = sql!(
            "UPDATE pending_objects SET is_pushed = 1 WHERE repository_id = $1",
            repository
        );
        for statement in for_objects(&update, ids) {
            self.db.execute(statement).await?;
        }
        Ok(())
    }

    pub(crate) fn schedule_expiry(&self, registry: &mut Registry) {
        registry.schedule(
            Schedule::every(EXPIRY_INTERVAL),
            self.clone(),
            |store, Expire| async move {
                store
                    .delete_groups(sql!(
                        "expires <= $1 ORDER BY expires, group_id",
                        store.db.now()
                    ))
                    .await
            },
        );
    }

    /// Deletes the groups of the first rows that meet a condition.
    async fn delete_groups(&self, condition: Statement) -> Result<Progress, JobError> {
        let query = SqlBuilder::new(sql!("SELECT group_id FROM pending_objects WHERE"))
            .push(condition)
            .push(sql!("LIMIT $1", GROUPS_PER_DELETION))
            .build();
        let mut groups: Vec<i64> = self.db.fetch_all(query).await?;
        groups.dedup();
        if groups.is_empty() {
            return Ok(Progress::Done);
        }
        let mut batch = Vec::new();
        for group in groups {
            batch.push(sql!(
                "DELETE FROM pending_objects WHERE group_id = $1",
                group
            ));
            batch.extend(
                self.blobs
                    .release(REFERENCE, "$1", [Value::from(group.to_string())]),
            );
        }
        self.db.execute(batch).await?;
        Ok(Progress::More)
    }
}

#[async_trait]
impl PurgeStep for PendingStore {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        self.delete_groups(sql!("repository_id = $1 ORDER BY group_id", repository.key))
            .await
    }
}

fn insert_rows(rows: &[Vec<Value>]) -> Statement {
    let insert = "INSERT INTO pending_objects (repository_id, oid, group_id, kind, pos, size, expires, is_pushed)";
    SqlBuilder::new(sql!(insert))
        .push_values(rows.to_vec())
        .build()
}

/// Restricts a statement to some objects, in as many copies as their number needs.
fn for_objects(statement: &Statement, ids: &[ObjectId]) -> Vec<Statement> {
    let restrict = |ids: &[ObjectId]| {
        SqlBuilder::new(statement.clone())
            .push_in("AND oid", ids.iter().map(ObjectId::to_string))
            .build()
    };
    ids.chunks(ROWS_PER_STATEMENT).map(restrict).collect()
}
