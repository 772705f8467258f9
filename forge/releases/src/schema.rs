//! The module's tables.

use platform_db::Schema;

/// The module's tables.
pub const SCHEMA: Schema = Schema {
    module: "releases",
    migrations: &[
        ("releases and assets", TABLES),
        ("pending tags and asset details", DETAILS),
        (
            "assets by time",
            "CREATE INDEX release_assets_created ON release_assets (created, id)",
        ),
    ],
};

/// `published` is the time of publication, or of creation for a draft. `repository_id` is no
/// reference, because a deleted repository's row is in another table until it is restored. An
/// asset's id is the holder of its blob reference.
const TABLES: &str = "
CREATE TABLE releases (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    tag TEXT NOT NULL,
    target TEXT NOT NULL,
    tag_message TEXT NOT NULL,
    title TEXT NOT NULL,
    notes TEXT NOT NULL,
    is_draft BIGINT NOT NULL,
    is_prerelease BIGINT NOT NULL,
    author_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    published BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    CONSTRAINT releases_tag UNIQUE (repository_id, tag)
);
CREATE INDEX releases_order ON releases (repository_id, is_draft, published, id);
CREATE TABLE release_assets (
    id BIGINT NOT NULL PRIMARY KEY,
    release_id BIGINT NOT NULL REFERENCES releases (id),
    repository_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    domain BIGINT NOT NULL,
    sha256 TEXT NOT NULL,
    size BIGINT NOT NULL,
    downloads BIGINT NOT NULL,
    created BIGINT NOT NULL,
    CONSTRAINT release_assets_name UNIQUE (release_id, name)
);
CREATE INDEX release_assets_repository ON release_assets (repository_id, id)
";

/// The fields of `Release` and `Asset` describe these columns.
const DETAILS: &str = "
ALTER TABLE releases ADD COLUMN pending_tag TEXT;
ALTER TABLE releases ADD COLUMN promoted_at BIGINT;
ALTER TABLE releases ADD COLUMN committed_at BIGINT;
ALTER TABLE release_assets ADD COLUMN label TEXT NOT NULL DEFAULT '';
ALTER TABLE release_assets ADD COLUMN content_type TEXT NOT NULL DEFAULT 'application/octet-stream';
ALTER TABLE release_assets ADD COLUMN uploader_id BIGINT;
ALTER TABLE release_assets ADD COLUMN updated BIGINT
";
