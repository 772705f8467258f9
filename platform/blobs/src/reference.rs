//! References, which keep blobs alive. All changes are statements for the caller's batch.

use chunking::BlobId;
use platform_db::{Batch, BatchResults, Guard, SqlBuilder, Statement, Value, sql};
use runtime::Timestamp;
use storage_node_api::DedupDomain;

use crate::schema::{digest_value, domain_value, from_hex};
use crate::session::close_session;
use crate::{Blob, BlobError, Blobs, StagedBlob};

/// Identifies something that uses blobs. One holder may reference many.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The kind of holder, unique to the feature, such as `lfs`.
    pub kind: &'static str,
    /// The holder's id among those of its kind.
    pub holder: String,
}

impl Reference {
    /// Creates a reference.
    pub fn new(kind: &'static str, holder: impl ToString) -> Self {
        Self {
            kind,
            holder: holder.to_string(),
        }
    }
}

impl StagedBlob {
    /// Returns the statements that make the blob visible and end its upload session, if any. The
    /// first one's guard fails if the blob was collected meanwhile.
    pub fn attach(&self, reference: &Reference) -> Vec<Statement> {
        let mut statements = vec![
            sql!(
                "UPDATE blobs SET stored = 1, idle_since = NULL WHERE id = $1",
                self.row
            )
            .guarded(Guard::Rows(1)),
            sql!(
                "INSERT INTO blob_references (blob_id, kind, holder) VALUES ($1, $2, $3) \
                 ON CONFLICT DO NOTHING",
                self.row,
                reference.kind,
                reference.holder,
            ),
        ];
        if let Some((id, parts)) = self.session {
            let unchanged = sql!(
                "SELECT 1 FROM blob_uploads WHERE id = $1 AND parts = $2",
                id,
                parts
            );
            statements.push(unchanged.guarded(Guard::Rows(1)));
            statements.extend(close_session(id, self.staged_at));
        }
        statements
    }
}

impl Blobs {
    /// Commits the caller's statements and [`StagedBlob::attach`] as one batch. The caller's
    /// statements keep their indexes in the results and in [`BlobError::Db`].
    pub async fn commit(
        &self,
        staged: &StagedBlob,
        reference: &Reference,
        batch: impl Into<Batch>,
    ) -> Result<BatchResults, BlobError> {
        let mut batch = batch.into();
        let first = batch.len();
        batch.extend(staged.attach(reference));
        let error = match self.0.db.execute(batch).await {
            Ok(results) => return Ok(results),
            Err(error) => error,
        };
        Err(match (error.failed_guard(), staged.session) {
            (Some(index), _) if index == first => BlobError::Expired,
            (Some(index), Some((id, _))) if index > first => self.session_conflict(id).await,
            _ => error.into(),
        })
    }

    /// Returns the statements that add a reference to a stored blob. The first one's guard fails
    /// if the blob is not stored. The caller must have checked that the client may read it.
    pub fn link(&self, blob: &Blob, reference: &Reference) -> Vec<Statement> {
        let (domain, digest) = (domain_value(blob.domain), digest_value(blob.digest));
        vec![
            sql!(
                "UPDATE blobs SET idle_since = NULL \
                 WHERE domain = $1 AND sha256 = $2 AND size = $3 AND stored = 1",
                domain,
                digest,
                blob.size,
            )
            .guarded(Guard::Rows(1)),
            sql!(
                "INSERT INTO blob_references (blob_id, kind, holder) \
                 SELECT id, $3, $4 FROM blobs WHERE domain = $1 AND sha256 = $2 \
                 ON CONFLICT DO NOTHING",
                domain,
                digest,
                reference.kind,
                reference.holder,
            ),
        ]
    }

    /// Returns the blob of a holder that references at most one.
    #[boxed::future]
    pub async fn find_referenced(&self, reference: &Reference) -> Result<Option<Blob>, BlobError> {
        let query = sql!(
            "SELECT b.domain, b.sha256, b.size FROM blob_references r \
             JOIN blobs b ON b.id = r.blob_id WHERE r.kind = $1 AND r.holder = $2",
            reference.kind,
            reference.holder,
        );
        let row: Option<(i64, String, u64)> = self.0.db.fetch_optional(query).await?;
        let Some((domain, digest, size)) = row else {
            return Ok(None);
        };
        let digest = BlobId::from_bytes(from_hex(&digest)?);
        Ok(Some(Blob::new(
            DedupDomain(domain.cast_unsigned()),
            digest,
            size,
        )))
    }

    /// Returns the statements that drop one reference, if it exists.
    pub fn unlink(&self, blob: &Blob, reference: &Reference) -> Vec<Statement> {
        let filter = sql!(
            "kind = $1 AND holder = $2 \
             AND blob_id = (SELECT id FROM blobs WHERE domain = $3 AND sha256 = $4)",
            reference.kind,
            reference.holder,
            domain_value(blob.domain),
            digest_value(blob.digest),
        );
        drop_references(&filter, self.0.db.now())
    }

    /// Returns the statements that drop all references of some holders. `holders_sql` goes into
    /// `holder IN (…)`: a list of placeholders, or a bounded, deterministic `SELECT` of text.
    pub fn release(
        &self,
        kind: &str,
        holders_sql: &str,
        params: impl IntoIterator<Item = Value>,
    ) -> Vec<Statement> {
        let filter = SqlBuilder::new(sql!("kind = $1 AND", kind))
            .push(Statement::new(format!("holder IN ({holders_sql})"), params))
            .build();
        drop_references(&filter, self.0.db.now())
    }

    /// Drops all references of `holders` in a batch of its own, and returns those that had any.
    #[boxed::future]
    pub async fn release_now(
        &self,
        kind: &str,
        holders: &[String],
    ) -> Result<Vec<String>, BlobError> {
        let filter = SqlBuilder::new(sql!("kind = $1", kind))
            .push_in("AND holder", holders)
            .build();
        let select = SqlBuilder::new(sql!("SELECT DISTINCT holder FROM blob_references WHERE"))
            .push(filter.clone())
            .build();
        let db = &self.0.db;
        let found: Vec<String> = db.fetch_all(select).await?;
        if !found.is_empty() {
            db.execute(drop_references(&filter, db.now())).await?;
        }
        Ok(found)
    }
}

/// Deletes the references that match `filter` and starts their blobs' grace period.
pub(crate) fn drop_references(filter: &Statement, now: Timestamp) -> Vec<Statement> {
    let mark = sql!(
        "UPDATE blobs SET idle_since = $1 WHERE id IN (SELECT blob_id FROM blob_references WHERE",
        now
    );
    vec![
        SqlBuilder::new(mark)
            .push(filter.clone())
            .push(sql!(")"))
            .build(),
        SqlBuilder::new(sql!("DELETE FROM blob_references WHERE"))
            .push(filter.clone())
            .build(),
    ]
}
