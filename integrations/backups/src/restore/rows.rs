//! Copies a repository's rows and files from a backup into the live site.

use std::collections::BTreeMap;

use backup::{Extractor, Selection};
use domain::{Forge, Repository};
use platform_blobs::{Reference, WriteOptions};
use platform_db::{Guard, SqlBuilder, Statement, Value, sql};

use super::Result;
use super::files::Recipes;
use super::ids::NewIds;
use super::snapshot::{Row, Snapshot, integer, text};
use super::tables::COPIED;

const PAGE_ROWS: usize = 200;

/// A batch ends before its text exceeds this, unless it has only one row.
const BATCH_BYTES: usize = 256 << 10;

pub(super) struct Copier<'a> {
    pub(super) forge: &'a Forge,
    pub(super) backup: &'a Extractor,
    pub(super) selection: &'a Selection,
    pub(super) recipes: &'a Recipes,
    pub(super) target: &'a Repository,
}

impl Copier<'_> {
    /// Copies everything, and returns the number of rows of each table.
    pub(super) async fn copy(
        &self,
        snapshot: &mut Snapshot,
        old_key: i64,
    ) -> Result<BTreeMap<&'static str, usize>> {
        self.detach(snapshot, old_key).await?;
        let (new_ids, mut counts) = (self.new_ids(snapshot, old_key).await?, BTreeMap::new());
        for (table, condition) in COPIED {
            snapshot.execute(&format!("DROP TABLE IF EXISTS own_rows; CREATE TEMP TABLE own_rows AS SELECT * FROM {table} WHERE {condition}"))?;
            let done = counts.entry(*table).or_insert(0);
            loop {
                let mut rows = snapshot.query(&format!("SELECT * FROM own_rows WHERE rowid > {done} ORDER BY rowid LIMIT {PAGE_ROWS}"), &[])?;
                if rows.is_empty() {
                    break;
                }
                *done += rows.len();
                rows.iter_mut().for_each(|row| new_ids.apply(row));
                self.insert(table, rows).await?;
            }
        }
        let issues = snapshot.query("SELECT id FROM own_issues", &[])?;
        for page in issues.chunks(PAGE_ROWS) {
            let ids = Vec::from_iter(page.iter().map(|it| new_ids.ids[&integer(it, "id")]));
            let ids = SqlBuilder::new(sql!("SELECT id FROM issues"))
                .push_in("WHERE id", ids)
                .build();
            let mut batch = platform_db::Batch::new();
            tracker_core::reindex_selected(&self.forge.db, &mut batch, ids);
            self.forge.db.execute(batch).await?;
        }
        let objects = snapshot.query(
            "SELECT oid FROM lfs_objects WHERE repository_id IN own_repository",
            &[],
        )?;
        let options = self.forge.lfs.write_options(self.target).await?;
        for object in &objects {
            self.forge
                .lfs
                .attach(
                    self.target.key,
                    &self.stage(text(object, "oid"), &options).await?,
                )
                .await?;
        }
        counts.insert("lfs_objects", objects.len());
        Ok(counts)
    }

    /// Cuts the rows' ties to access that may have ended, and to what the new owner lacks.
    async fn detach(&self, snapshot: &mut Snapshot, key: i64) -> Result<()> {
        let (db, owner) = (&self.forge.db, self.target.owner.id);
        let list = |ids: Vec<i64>| Vec::from_iter(ids.iter().map(i64::to_string)).join(", ");
        let labels = list(
            db.fetch_all(sql!("SELECT id FROM labels WHERE owner_id = $1", owner))
                .await?,
        );
        let milestones = list(
            db.fetch_all(sql!(
                "SELECT id FROM milestones WHERE repository_id = $1",
                owner
            ))
            .await?,
        );
        // A pull request from a fork keeps its commits, as if that fork had been purged.
        let no_fork = db.new_id();
        // A label of the organisation that is gone becomes the repository's own, or merges with its namesake.
        snapshot.execute(&format!(
            "UPDATE pulls SET allow_maintainer_edit = 0, consent = NULL, has_head_branch = 0, head_repository_id = {no_fork}
                 WHERE repository_id = {key} AND head_repository_id <> {key};
             UPDATE issues SET pull_key = CAST(id AS TEXT) WHERE id IN (SELECT issue_id FROM pulls WHERE head_repository_id = {no_fork});
             UPDATE OR IGNORE labels SET owner_id = {key}, is_organization = 0 WHERE id NOT IN ({labels})
                 AND id IN (SELECT label_id FROM issue_labels WHERE issue_id IN own_issues);
             UPDATE OR REPLACE issue_labels SET label_id = coalesce((SELECT n.id FROM labels o JOIN labels n
                 ON n.owner_id = {key} AND n.name_key = o.name_key WHERE o.id = label_id), label_id)
                 WHERE issue_id IN own_issues AND label_id NOT IN ({labels});
             UPDATE issues SET label_count = (SELECT count(*) FROM issue_labels WHERE issue_id = issues.id) WHERE id IN own_issues;
             UPDATE issues SET milestone_id = NULL WHERE id IN own_issues AND milestone_id NOT IN ({milestones})
                 AND milestone_id NOT IN (SELECT id FROM milestones WHERE repository_id = {key})"
        ))
    }

    async fn new_ids(&self, snapshot: &mut Snapshot, old_key: i64) -> Result<NewIds> {
        let (db, mut new) = (&self.forge.db, NewIds::default());
        for (table, condition) in COPIED {
            if !snapshot
                .query(
                    "SELECT name FROM pragma_table_info(?) WHERE name = 'id'",
                    &[(*table).into()],
                )?
                .is_empty()
            {
                let rows =
                    snapshot.query(&format!("SELECT id FROM {table} WHERE {condition}"), &[])?;
                new.ids
                    .extend(rows.iter().map(|it| (integer(it, "id"), db.new_id())));
            }
        }
        new.ids.insert(old_key, self.target.key.0);
        let attachments = snapshot.query(
            "SELECT uuid FROM issue_attachments WHERE repository_id IN own_repository",
            &[],
        )?;
        for page in attachments.chunks(PAGE_ROWS) {
            let uuids = Vec::from_iter(page.iter().map(|it| text(it, "uuid")));
            let taken = SqlBuilder::new(sql!("SELECT uuid FROM issue_attachments"))
                .push_in("WHERE uuid", uuids)
                .build();
            for uuid in db.fetch_all::<String>(taken).await? {
                let mut bits = [0; 16];
                db.runtime().random.fill(&mut bits);
                new.uuids
                    .insert(uuid, tracker_core::format_uuid(u128::from_le_bytes(bits)));
            }
        }
        Ok(new)
    }

    async fn insert(&self, table: &str, rows: Vec<Row>) -> Result<()> {
        // A second run discards this one's repository, after which no row may be added to it.
        let guard = || {
            sql!(
                "SELECT id FROM repositories WHERE id = $1 AND state = 'importing'",
                self.target.key
            )
            .guarded(Guard::Rows(1))
        };
        let file_kind = match table {
            "issue_attachments" => Some(tracker_core::ATTACHMENT_REFERENCE_KIND),
            "release_assets" => Some("release_asset"),
            _ => None,
        };
        let (mut batch, mut bytes) = (vec![guard()], 0);
        for mut row in rows {
            if let Some(kind) = file_kind {
                let domain = self.forge.repositories.domain_of(&self.target.owner.name);
                let staged = self
                    .stage(text(&row, "sha256"), &WriteOptions::new(domain))
                    .await?;
                row.insert("domain".into(), Value::Integer(domain.0.cast_signed()));
                let reference = Reference::new(kind, integer(&row, "id"));
                self.forge
                    .blobs
                    .commit(&staged, &reference, vec![guard(), insert(table, row)])
                    .await?;
                continue;
            }
            let size: usize = row.keys().map(|it| text(&row, it).len()).sum();
            if bytes > 0 && bytes + size > BATCH_BYTES {
                self.forge
                    .db
                    .execute(std::mem::replace(&mut batch, vec![guard()]))
                    .await?;
                bytes = 0;
            }
            bytes += size;
            batch.push(insert(table, row));
        }
        Ok(self.forge.db.execute(batch).await.map(drop)?)
    }
}

fn insert(table: &str, row: Row) -> Statement {
    let columns = Vec::from_iter(row.keys().map(String::as_str)).join(", ");
    let marks = Vec::from_iter((1..=row.len()).map(|it| format!("${it}"))).join(", ");
    Statement::new(
        format!("INSERT INTO {table} ({columns}) VALUES ({marks})"),
        row.into_values(),
    )
}
