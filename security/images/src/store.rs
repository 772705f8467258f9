//! The module's tables.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::{Page, Slice};
use flate2::write::ZlibEncoder;
use frontend_core::time::rfc3339;
use platform_db::{DbError, Schema, SqlBuilder, Statement, sql, text_enum};
use platform_jobs::JobError;
use registry_core::VersionId;
use registry_oci::IMAGE_CONFIGS;
use runtime::{Timestamp, run_blocking};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::ImageScanner;
use crate::checks::SECRET;
use crate::inventory::ImageScanResult;
use crate::layers::ensure;
use crate::limits::{DOCUMENT_BYTES, PLATFORMS};

pub(crate) const SCHEMA: Schema = Schema {
    module: "review_images",
    migrations: &[
        ("scans, documents, policies and links", TABLES),
        ("signature policies", crate::signatures::TABLE),
    ],
};

/// Scans and documents are purged with their version. `result` and `policy` are JSON, and `content` is
/// compressed JSON in Base64. `revision` is that of the advisories behind `result`. A link, whose `id` is a
/// package's, says which scans were last recorded in which repository.
const TABLES: &str = "
CREATE TABLE image_scans (
    version_id BIGINT NOT NULL PRIMARY KEY REFERENCES registry_versions (id) ON DELETE CASCADE,
    status TEXT NOT NULL,
    error TEXT,
    revision TEXT,
    scanned_at BIGINT,
    result TEXT
);
CREATE TABLE image_documents (
    version_id BIGINT NOT NULL REFERENCES registry_versions (id) ON DELETE CASCADE,
    kind TEXT NOT NULL,
    content TEXT NOT NULL,
    PRIMARY KEY (version_id, kind)
);
CREATE TABLE image_policies (
    owner_id BIGINT NOT NULL PRIMARY KEY,
    policy TEXT NOT NULL
);
CREATE TABLE image_links (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    source TEXT NOT NULL,
    scans TEXT NOT NULL
);
CREATE INDEX image_links_repository ON image_links (repository_id, id)
";

/// The kinds of documents.
pub(crate) const INVENTORY: &str = "inventory";
pub(crate) const VULNERABILITIES: &str = "vulnerabilities";

/// The page of an index's images that is shown.
pub(crate) const ALL_PLATFORMS: Slice = Slice {
    limit: PLATFORMS,
    offset: 0,
};

text_enum! {
    /// The state of the latest attempt to read an image.
    #[derive(utoipa::ToSchema)]
    pub(crate) enum ImageScanStatus {
        NotScanned = "not_scanned",
        Queued = "queued",
        Completed = "completed",
        Failed = "failed",
        Skipped = "skipped",
    }
}

/// The scan of the image for one platform.
#[derive(Debug, Serialize, utoipa::ToSchema)]
pub(crate) struct ImageScan {
    #[serde(skip)]
    pub(crate) id: VersionId,
    pub(crate) digest: String,
    /// Such as `linux/amd64`.
    pub(crate) platform: String,
    pub(crate) status: ImageScanStatus,
    /// The reason why it failed.
    pub(crate) error: Option<String>,
    /// The time at which `result` was last matched with the advisories.
    pub(crate) scanned_at: Option<String>,
    /// The result of the last attempt that succeeded.
    pub(crate) result: Option<ImageScanResult>,
    #[serde(skip)]
    pub(crate) time: Option<Timestamp>,
}

#[derive(Deserialize)]
struct ScanRow {
    id: VersionId,
    version: String,
    metadata: String,
    status: Option<ImageScanStatus>,
    error: Option<String>,
    scanned_at: Option<Timestamp>,
    result: Option<String>,
}

pub(crate) fn parse<T: DeserializeOwned>(json: &str) -> Result<T, DbError> {
    serde_json::from_str(json).map_err(|error| DbError::Decode(error.to_string()))
}

/// Selects from the live versions `v` that may be images, with their scans `s`.
pub(crate) fn select_images(columns: &str) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(format!(
        "SELECT {columns} FROM registry_versions v LEFT JOIN image_scans s ON s.version_id = v.id \
         WHERE v.deletion IS NULL AND v.id = v.target_id AND coalesce(s.status, '') <> 'skipped'"
    )));
    query.push_in("AND (s.status IS NOT NULL OR v.kind", IMAGE_CONFIGS);
    query.push(sql!(")"));
    query
}

/// Returns the condition that `v` is a version or one of its entries.
pub(crate) fn within(version: VersionId) -> Statement {
    let ids =
        "SELECT child_id FROM registry_edges WHERE parent_id = $1 UNION SELECT CAST($1 AS BIGINT)";
    sql!(format!("AND v.id IN ({ids})"), version)
}

/// Returns a statement that sets the status of a scan.
pub(crate) fn set_status(
    id: VersionId,
    status: ImageScanStatus,
    error: Option<String>,
) -> Statement {
    let upsert = "INSERT INTO image_scans (version_id, status, error) VALUES ($1, $2, $3) \
                  ON CONFLICT (version_id) DO UPDATE SET status = excluded.status, error = excluded.error";
    sql!(upsert, id, status, error)
}

impl ImageScanner {
    /// Lists the scan of an image, or those of an index's images.
    pub(crate) async fn scans(
        &self,
        version: VersionId,
        shows_secrets: bool,
        slice: Slice,
    ) -> Result<Page<ImageScan>, DbError> {
        let query =
            select_images("v.id, v.version, v.metadata, s.status, s.error, s.scanned_at, s.result")
                .push(within(version))
                .push(sql!("ORDER BY v.created, v.id"))
                .build();
        let Page { items, total } = self.db.fetch_page(query, slice).await?;
        let convert = |row: ScanRow| {
            let mut result: Option<ImageScanResult> =
                row.result.as_deref().map(parse).transpose()?;
            if let Some(result) = result.as_mut().filter(|_| !shows_secrets) {
                result.problems.retain(|it| it.rule != SECRET);
            }
            let summary: serde_json::Value = parse(&row.metadata).unwrap_or_default();
            Ok(ImageScan {
                id: row.id,
                digest: row.version,
                platform: summary["platforms"][0]
                    .as_str()
                    .unwrap_or("unknown")
                    .to_owned(),
                status: row.status.unwrap_or(ImageScanStatus::NotScanned),
                error: row.error,
                scanned_at: row.scanned_at.map(rfc3339),
                result,
                time: row.scanned_at,
            })
        };
        let items = items
            .into_iter()
            .map(convert)
            .collect::<Result<_, DbError>>()?;
        Ok(Page { items, total })
    }

    /// Reads a document. It is empty if there is none.
    pub(crate) async fn document<T>(&self, id: VersionId, kind: &str) -> Result<T, DbError>
    where
        T: DeserializeOwned + Default + Send + 'static,
    {
        let query = "SELECT content FROM image_documents WHERE version_id = $1 AND kind = $2";
        let Some(content) = self
            .db
            .fetch_optional::<String>(sql!(query, id, kind))
            .await?
        else {
            return Ok(T::default());
        };
        let decode = move || -> Result<T, JobError> {
            let bytes = STANDARD.decode(content)?;
            let json = std::io::read_to_string(flate2::bufread::ZlibDecoder::new(&bytes[..]))?;
            Ok(serde_json::from_str(&json)?)
        };
        let decoded = run_blocking(&*self.db.runtime().tasks, "decode scan", decode).await;
        (decoded.unwrap_or_else(|failed| Err(failed.into())))
            .map_err(|error| DbError::Decode(error.to_string()))
    }

    /// Returns a statement that stores a document, unless that is too large.
    pub(crate) async fn put_document(
        &self,
        id: VersionId,
        kind: &str,
        value: &(impl Serialize + Sync),
    ) -> Result<Statement, JobError> {
        let json = serde_json::to_vec(value)?;
        let encode = move || {
            let mut encoder = ZlibEncoder::new(Vec::new(), flate2::Compression::default());
            encoder.write_all(&json)?;
            encoder.finish().map(|bytes| STANDARD.encode(bytes))
        };
        let content = run_blocking(&*self.db.runtime().tasks, "encode scan", encode).await??;
        ensure(
            content.len() <= DOCUMENT_BYTES,
            "the result is too large to store",
        )?;
        let upsert = "INSERT INTO image_documents (version_id, kind, content) VALUES ($1, $2, $3) \
                      ON CONFLICT (version_id, kind) DO UPDATE SET content = excluded.content";
        Ok(sql!(upsert, id, kind, content))
    }
}
