//! Replacing archives by recipes, and making popular ones whole again.
//!
//! One guarded batch makes a conversion take effect. A kill before it leaves two unreferenced blobs, which are collected.

mod base;
mod downloads;
mod jobs;
mod replace;
mod survey;
mod unpack;

use chunking::BlobId;
use platform_db::{DbError, SqlBuilder, Statement, ToValue, Value, sql};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

pub(crate) use self::downloads::Downloads;
use crate::limits::CONVERTED_MIN_BYTES;
use crate::reference::drop_references;
use crate::schema::{domain_value, from_hex};
use crate::{Blob, Blobs};

/// The kind of the references from a converted blob, by its row's id, to its recipe and its contents.
pub(crate) const REFERENCE_KIND: &str = "recipe";

/// How far a blob has come. The numbers are stored, and from [`Self::Converted`] on it has no owner record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// It is examined once it has been unused for `keep_original`. It may have a recipe already.
    Waiting = 0,
    /// It stays whole. That includes every recipe and all contents, so no restore needs another.
    Whole = 1,
    /// It is an archive that saves too little, until a similar one is converted.
    Unique = 2,
    Converted = 3,
    /// It is converted, and is to be stored whole again.
    Popular = 4,
}

impl Stage {
    pub(crate) fn of_new(size: u64) -> Self {
        match size < CONVERTED_MIN_BYTES {
            true => Self::Whole,
            false => Self::Waiting,
        }
    }
}

impl ToValue for Stage {
    fn to_value(&self) -> Value {
        Value::Integer(*self as i64)
    }
}

/// A row of `blobs`, as a job has read it.
#[derive(Debug, Deserialize)]
struct Row {
    id: i64,
    domain: i64,
    sha256: String,
    size: u64,
    owner: String,
    used: u64,
}

impl Row {
    const SELECT: &str = "SELECT id, domain, sha256, size, owner, used FROM blobs";

    fn blob(&self) -> Result<Blob, DbError> {
        let digest = BlobId::from_bytes(from_hex(&self.sha256)?);
        let domain = DedupDomain(self.domain.cast_unsigned());
        Ok(Blob::new(domain, digest, self.size))
    }
}

/// Returns the statements that release the recipes and samples of some blobs. `rows` selects their `id`, from `FROM` on.
pub(crate) fn forget_recipes(rows: &Statement, now: Timestamp) -> Vec<Statement> {
    let of_rows = |head| {
        SqlBuilder::new(head)
            .push(rows.clone())
            .push(sql!(")"))
            .build()
    };
    let holders = "kind = $1 AND holder IN (SELECT CAST(id AS TEXT)";
    let mut statements = drop_references(&of_rows(sql!(holders, REFERENCE_KIND)), now);
    statements.extend([
        of_rows(sql!(
            "UPDATE blob_recipes SET base_id = 0 WHERE base_id IN (SELECT id"
        )),
        // Later versions still have to find the base.
        of_rows(sql!(
            "UPDATE blob_samples SET blob_id = (SELECT r.base_id FROM blob_recipes r WHERE r.blob_id = blob_samples.blob_id) \
             WHERE EXISTS (SELECT 1 FROM blob_recipes r WHERE r.blob_id = blob_samples.blob_id AND r.base_id > 0) \
             AND blob_id IN (SELECT id"
        )),
        of_rows(sql!("DELETE FROM blob_recipes WHERE blob_id IN (SELECT id")),
        of_rows(sql!("DELETE FROM blob_samples WHERE blob_id IN (SELECT id")),
    ]);
    statements
}

/// The effect of conversion, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Savings {
    /// The size of the converted files.
    pub received: u64,
    /// An estimate of the space of one copy of them.
    pub stored: u64,
    /// The size of the files that have not been examined. Not all are archives.
    pub waiting: u64,
}

impl Blobs {
    /// Adds up the files whose `sha256` a query selects, once for each row, and then once for each distinct file.
    ///
    /// Unlike [`Self::savings`], this depends on no other file.
    #[boxed::future]
    pub async fn total_and_distinct_bytes(
        &self,
        digests: Statement,
    ) -> Result<(u64, u64), DbError> {
        let mut query = SqlBuilder::new(sql!(
            "SELECT CAST(coalesce(sum(f.size * f.uses), 0) AS BIGINT) AS total, \
             CAST(coalesce(sum(f.size), 0) AS BIGINT) AS once FROM (SELECT count(*) AS uses, \
             (SELECT max(b.size) FROM blobs b WHERE b.sha256 = d.sha256) AS size FROM"
        ));
        query.push_subquery(digests);
        query.push(sql!("AS d GROUP BY d.sha256) AS f"));
        self.0.db.fetch_one(query.build()).await
    }

    /// Adds up all blobs, or those of a domain whose SHA-256 in hexadecimal a query selects.
    ///
    /// Each figure depends on the similar files of all owners in the domain, so only administrators may see them.
    #[boxed::future]
    pub async fn savings(
        &self,
        only: Option<(DedupDomain, Statement)>,
    ) -> Result<Savings, DbError> {
        // `+ 0` keeps the planner off the index of stages.
        let mut query = SqlBuilder::new(sql!(
            "SELECT CAST(coalesce(sum(CASE WHEN b.stage >= $1 THEN b.size END), 0) AS BIGINT) AS received, \
             CAST(coalesce(sum(CASE WHEN b.stage >= $1 THEN r.added END), 0) AS BIGINT) AS stored, \
             CAST(coalesce(sum(CASE WHEN b.stage < $1 THEN b.size END), 0) AS BIGINT) AS waiting \
             FROM blobs b LEFT JOIN blob_recipes r ON r.blob_id = b.id WHERE b.stored = 1 AND b.stage + 0 IN ($1, $2, $3)",
            Stage::Converted,
            Stage::Popular,
            Stage::Waiting,
        ));
        if let Some((domain, digests)) = only {
            let filter = sql!("AND b.domain = $1 AND b.sha256 IN", domain_value(domain));
            query.push(filter).push_subquery(digests);
        }
        self.0.db.fetch_one(query.build()).await
    }
}
