//! The object ids of a purge, in `content_purge_objects`.
//!
//! A target's rows list what is dropped from it. Its commits and blobs stay until its steps are done. The rows under
//! [`WHOLE_PURGE`] are the leak, and the LFS objects whose bytes another repository holds.

use std::collections::HashSet;

use domain::RepositoryKey;
use domain::lfs::LfsObject;
use git_id::ObjectId;
use platform_db::{Db, DbError, SqlBuilder, Statement, ToValue, sql, text_enum};

use crate::limits::{INSERTED_ROWS, PAGE_ROWS};
use crate::schema::{PurgeId, parse};

/// The `repository_id` of the rows that belong to no single target.
pub(crate) const WHOLE_PURGE: RepositoryKey = RepositoryKey(0);

text_enum! {
    /// The kinds of rows.
    pub(crate) enum ObjectKind {
        Commit = "commit",
        Blob = "blob",
        Lfs = "lfs",
        KeptLfs = "kept_lfs",
    }
}

/// An object's id in hexadecimal digits, and the size of an LFS object.
pub(crate) type Row = (String, u64);

pub(crate) fn git_rows<'a>(ids: impl IntoIterator<Item = &'a ObjectId>) -> Vec<Row> {
    ids.into_iter().map(|id| (id.to_string(), 0)).collect()
}

pub(crate) fn lfs_rows<'a>(objects: impl IntoIterator<Item = &'a LfsObject>) -> Vec<Row> {
    let row = |it: &LfsObject| (it.id.to_string(), it.size);
    objects.into_iter().map(row).collect()
}

/// The rows of one kind, of one purge and one target.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObjectList(
    pub(crate) PurgeId,
    pub(crate) RepositoryKey,
    pub(crate) ObjectKind,
);

impl ObjectList {
    fn condition(self) -> Statement {
        let condition = "purge_id = $1 AND repository_id = $2 AND kind = $3";
        sql!(condition, self.0, self.1, self.2)
    }

    /// Returns the statements that add rows.
    pub(crate) fn insert(self, rows: &[Row]) -> Vec<Statement> {
        let head = "INSERT INTO content_purge_objects (purge_id, repository_id, kind, oid, size)";
        let values = |(oid, size): &Row| {
            let (purge, repository, kind) =
                (self.0.to_value(), self.1.to_value(), self.2.to_value());
            [purge, repository, kind, oid.to_value(), size.to_value()]
        };
        let insert = |rows: &[Row]| {
            SqlBuilder::new(sql!(head))
                .push_values(rows.iter().map(values))
                .push(sql!("ON CONFLICT DO NOTHING"))
                .build()
        };
        rows.chunks(INSERTED_ROWS).map(insert).collect()
    }

    /// Makes the list consist of `rows`, in batches of bounded size. Rows that it has already stay throughout.
    pub(crate) async fn replace(self, db: &Db, rows: Vec<Row>) -> Result<(), DbError> {
        let stored = HashSet::<Row>::from_iter(read(db, self.condition()).await?);
        let wanted = HashSet::<Row>::from_iter(rows);
        let surplus = Vec::from_iter(stored.difference(&wanted).map(|it| &it.0));
        for ids in surplus.chunks(PAGE_ROWS) {
            let delete = SqlBuilder::new(sql!("DELETE FROM content_purge_objects WHERE"))
                .push(self.condition())
                .push_in("AND oid", ids)
                .build();
            db.execute(delete).await?;
        }
        let new = Vec::from_iter(wanted.difference(&stored).cloned());
        for rows in new.chunks(PAGE_ROWS) {
            db.execute(self.insert(rows)).await?;
        }
        Ok(())
    }

    pub(crate) async fn git_ids(self, db: &Db) -> Result<HashSet<ObjectId>, DbError> {
        read_git_ids(db, self.condition()).await
    }

    pub(crate) async fn lfs_objects(self, db: &Db) -> Result<Vec<LfsObject>, DbError> {
        read_lfs_objects(db, self.condition()).await
    }
}

/// Reads the distinct rows that meet a condition, page by page.
async fn read(db: &Db, condition: Statement) -> Result<Vec<Row>, DbError> {
    let mut rows = Vec::<Row>::new();
    loop {
        let after = rows.last().map_or("", |last| &last.0);
        let select = sql!("SELECT DISTINCT oid, size FROM content_purge_objects WHERE");
        let select = SqlBuilder::new(select)
            .push(condition.clone())
            .push(sql!("AND oid > $1 ORDER BY oid LIMIT $2", after, PAGE_ROWS))
            .build();
        let page: Vec<Row> = db.fetch_all(select).await?;
        let is_last = page.len() < PAGE_ROWS;
        rows.extend(page);
        if is_last {
            return Ok(rows);
        }
    }
}

pub(crate) async fn read_git_ids(
    db: &Db,
    condition: Statement,
) -> Result<HashSet<ObjectId>, DbError> {
    let rows = read(db, condition).await?;
    rows.iter().map(|(oid, _)| parse(oid)).collect()
}

pub(crate) async fn read_lfs_objects(
    db: &Db,
    condition: Statement,
) -> Result<Vec<LfsObject>, DbError> {
    let object = |(oid, size): Row| parse(&oid).map(|id| LfsObject { id, size });
    read(db, condition).await?.into_iter().map(object).collect()
}

/// Returns a query for the LFS objects that are blocked in a repository.
pub(crate) fn blocked_lfs_query(repository: RepositoryKey) -> Statement {
    let select = sql!(
        "SELECT b.oid FROM content_purge_targets t CROSS JOIN content_purges p ON p.id = t.purge_id \
         CROSS JOIN content_purge_objects b ON b.purge_id = p.id \
         WHERE p.is_blocking = 1 AND b.repository_id = 0 AND b.kind = 'lfs' AND t.repository_id IN"
    );
    SqlBuilder::new(select)
        .push_subquery(repository.lineage_query())
        .build()
}
