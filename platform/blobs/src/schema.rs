//! The tables of the blob service.

use chunking::BlobId;
use platform_db::{DbError, Schema, Value};
use storage_node_api::DedupDomain;

/// The tables of the blob service.
pub const SCHEMA: Schema = Schema {
    module: "blobs",
    migrations: &[
        ("blobs, references and upload sessions", TABLES),
        (
            "blobs by digest",
            "CREATE INDEX blobs_sha256 ON blobs (sha256)",
        ),
        ("recipes", RECIPES),
        ("lost blobs", LOST),
    ],
};

/// * `blobs`: `owner` names the owner record in `slot`. `stored` is 1 once that record is known
///   to exist. `idle_since` is set while the blob may have no references.
/// * `blob_tombstones`: owner records that are to be removed.
/// * `blob_uploads`: `parts` counts the parts ever written; `size` is the end of the last one.
/// * `blob_upload_parts`: each part is a blob, referenced by its session.
const TABLES: &str = "
CREATE TABLE blobs (
    id BIGINT NOT NULL PRIMARY KEY,
    domain BIGINT NOT NULL,
    sha256 TEXT NOT NULL,
    size BIGINT NOT NULL,
    sha512 TEXT,
    sha1 TEXT,
    md5 TEXT,
    blake3 TEXT,
    slot BIGINT NOT NULL,
    owner TEXT NOT NULL,
    stored BIGINT NOT NULL,
    idle_since BIGINT,
    CONSTRAINT blobs_digest UNIQUE (domain, sha256)
);
CREATE INDEX blobs_idle ON blobs (idle_since);
CREATE TABLE blob_references (
    blob_id BIGINT NOT NULL REFERENCES blobs (id),
    kind TEXT NOT NULL,
    holder TEXT NOT NULL,
    PRIMARY KEY (blob_id, kind, holder)
);
CREATE INDEX blob_references_holder ON blob_references (kind, holder, blob_id);
CREATE TABLE blob_tombstones (
    id BIGINT NOT NULL PRIMARY KEY,
    sha256 TEXT NOT NULL,
    slot BIGINT NOT NULL,
    owner TEXT NOT NULL
);
CREATE TABLE blob_uploads (
    id TEXT NOT NULL PRIMARY KEY,
    scope TEXT NOT NULL,
    account BIGINT NOT NULL,
    domain BIGINT NOT NULL,
    size BIGINT NOT NULL,
    parts BIGINT NOT NULL,
    updated BIGINT NOT NULL
);
CREATE INDEX blob_uploads_updated ON blob_uploads (updated);
CREATE TABLE blob_upload_parts (
    upload_id TEXT NOT NULL,
    pos BIGINT NOT NULL,
    blob_id BIGINT NOT NULL,
    PRIMARY KEY (upload_id, pos)
)
";

/// * `blobs`: `stage` is a [`Stage`](crate::convert::Stage). `used` is the last upload or download, or 0 if that is unknown.
/// * `blob_recipes`: the two blobs from which a blob can be restored, which it references. `added` estimates the
///   bytes that they took beyond those of blobs that were converted earlier. `base_id` is the blob whose contents it patches, or
///   0 once that has lost its recipe.
/// * `blob_samples`: the latest archive whose contents had a chunk or an anchor, for some of each archive's.
const RECIPES: &str = "
ALTER TABLE blobs ADD COLUMN stage BIGINT NOT NULL DEFAULT 0;
ALTER TABLE blobs ADD COLUMN used BIGINT NOT NULL DEFAULT 0;
CREATE INDEX blobs_stage ON blobs (stage, domain, used);
CREATE TABLE blob_recipes (
    blob_id BIGINT NOT NULL PRIMARY KEY,
    domain BIGINT NOT NULL,
    sha256 TEXT NOT NULL,
    recipe TEXT NOT NULL,
    recipe_size BIGINT NOT NULL,
    contents TEXT NOT NULL,
    contents_size BIGINT NOT NULL,
    added BIGINT NOT NULL,
    base_id BIGINT,
    CONSTRAINT blob_recipes_digest UNIQUE (domain, sha256)
);
CREATE INDEX blob_recipes_base ON blob_recipes (base_id);
CREATE TABLE blob_samples (
    domain BIGINT NOT NULL,
    chunk BIGINT NOT NULL,
    blob_id BIGINT NOT NULL,
    PRIMARY KEY (domain, chunk)
);
CREATE INDEX blob_samples_blob ON blob_samples (blob_id)
";

/// The files and packs of which a part is on no node. A row with `repaired` is no longer lost, and goes an hour later.
const LOST: &str = "CREATE TABLE lost_blobs (sha256 TEXT NOT NULL, domain BIGINT NOT NULL, repaired BIGINT, \
    PRIMARY KEY (sha256, domain))";

/// Converts a domain to a column value, keeping all 64 bits.
pub(crate) fn domain_value(domain: DedupDomain) -> Value {
    Value::Integer(domain.0.cast_signed())
}

pub(crate) fn digest_value(digest: BlobId) -> Value {
    Value::Text(hex::encode(digest.as_bytes()))
}

/// Decodes a hexadecimal column.
pub(crate) fn from_hex<const N: usize>(text: &str) -> Result<[u8; N], DbError> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).map_err(|error| DbError::Decode(error.to_string()))?;
    Ok(bytes)
}
