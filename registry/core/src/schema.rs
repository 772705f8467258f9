//! The registry's tables. Times are milliseconds since the Unix epoch.

use platform_db::Schema;

/// The registry's tables. The module of each package type returns them as its schema.
pub const SCHEMA: Schema = Schema {
    module: "registry",
    migrations: &[
        ("packages", PACKAGES),
        ("versions", VERSIONS),
        ("files", FILES),
        ("indexes", INDEXES),
        ("rollouts", ROLLOUTS),
        ("usage by digest", USAGE_INDEX),
        ("publish policy", PUBLISH_POLICY),
        ("unchecked metadata", UNCHECKED),
        ("partial indexes", PARTIAL_INDEXES),
        ("packages by id", PACKAGES_BY_ID),
        ("retention runs", RETENTION_RUNS),
    ],
};

/// `tombstone` is 0, or the id of a deleted package, which frees its name. `repository_id` is not
/// a foreign key because a deleted repository has no row. `auto_link` is 1 until the package is
/// first linked or unlinked. `immutable_tags` holds patterns separated by spaces.
const PACKAGES: &str = "
CREATE TABLE registry_packages (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL REFERENCES users (id),
    type TEXT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    tombstone BIGINT NOT NULL DEFAULT 0,
    visibility TEXT NOT NULL DEFAULT 'inherit',
    repository_id BIGINT,
    auto_link BIGINT NOT NULL DEFAULT 1,
    immutable_tags TEXT NOT NULL DEFAULT '',
    downloads BIGINT NOT NULL DEFAULT 0,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    deleted BIGINT,
    purge_after BIGINT,
    CONSTRAINT registry_packages_name UNIQUE (owner_id, type, name_key, tombstone)
);
CREATE INDEX registry_packages_owner ON registry_packages (owner_id, tombstone, updated, id);
CREATE INDEX registry_packages_purge ON registry_packages (purge_after, id)
";

/// A tag is a version whose `target_id` is another version; otherwise `target_id` is the row's own
/// id. `deletion` is NULL for a live version and shared by the versions that were deleted together.
///
/// `registry_edges` says that a parent needs a child: a tag its target, an index its manifests.
/// The children of a live version are live, and a version is purged only after its parents.
const VERSIONS: &str = "
CREATE TABLE registry_versions (
    id BIGINT NOT NULL PRIMARY KEY,
    package_id BIGINT NOT NULL REFERENCES registry_packages (id),
    version TEXT NOT NULL,
    target_id BIGINT NOT NULL,
    state TEXT NOT NULL DEFAULT 'active',
    reason TEXT NOT NULL DEFAULT '',
    kind TEXT NOT NULL DEFAULT '',
    subject TEXT,
    metadata TEXT NOT NULL DEFAULT '',
    size BIGINT NOT NULL DEFAULT 0,
    downloads BIGINT NOT NULL DEFAULT 0,
    creator_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    deletion BIGINT,
    purge_after BIGINT,
    CONSTRAINT registry_versions_name UNIQUE (package_id, version)
);
CREATE INDEX registry_versions_created ON registry_versions (package_id, created, id);
CREATE INDEX registry_versions_subject ON registry_versions (package_id, subject, kind, version);
CREATE INDEX registry_versions_deletion ON registry_versions (deletion, id) WHERE deletion IS NOT NULL;
CREATE INDEX registry_versions_purge ON registry_versions (purge_after, id) WHERE purge_after IS NOT NULL;
CREATE TABLE registry_edges (
    parent_id BIGINT NOT NULL REFERENCES registry_versions (id),
    child_id BIGINT NOT NULL REFERENCES registry_versions (id),
    PRIMARY KEY (parent_id, child_id)
);
CREATE INDEX registry_edges_child ON registry_edges (child_id, parent_id);
CREATE TABLE registry_dependencies (
    version_id BIGINT NOT NULL REFERENCES registry_versions (id),
    position BIGINT NOT NULL,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    requirement TEXT NOT NULL,
    PRIMARY KEY (version_id, position)
)
";

/// A row of `registry_blobs` holds one blob reference for a package name, whether or not the
/// package exists yet. It stays while a file uses it. `expires` is when the purge job next checks
/// that; until then the blob is readable without a file. Hashes are in hexadecimal.
const FILES: &str = "
CREATE TABLE registry_blobs (
    id TEXT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL REFERENCES users (id),
    type TEXT NOT NULL,
    name_key TEXT NOT NULL,
    domain BIGINT NOT NULL,
    size BIGINT NOT NULL,
    sha256 TEXT NOT NULL,
    sha512 TEXT,
    sha1 TEXT,
    md5 TEXT,
    expires BIGINT
);
CREATE INDEX registry_blobs_sha256 ON registry_blobs (owner_id, type, sha256, name_key);
CREATE INDEX registry_blobs_sha512 ON registry_blobs (owner_id, type, sha512, name_key);
CREATE INDEX registry_blobs_expires ON registry_blobs (expires, id) WHERE expires IS NOT NULL;
CREATE TABLE registry_files (
    id BIGINT NOT NULL PRIMARY KEY,
    version_id BIGINT NOT NULL REFERENCES registry_versions (id),
    name TEXT NOT NULL,
    blob_id TEXT NOT NULL REFERENCES registry_blobs (id),
    CONSTRAINT registry_files_name UNIQUE (version_id, name)
);
CREATE INDEX registry_files_blob ON registry_files (blob_id, version_id)
";

/// `revision` is a random number below 2^40 that changes whenever the package's index does.
/// `similar_key` is shared by names that are easily confused, and `version_key` by spellings of one
/// version. `registry_catalogs.changed` is the time of the last change to an owner's packages of a
/// type, and never decreases. A `day` counts from the Unix epoch.
///
/// `changed` is when a version's state or deletion, or the target of a tag or alias, last changed.
/// An import keeps the later of two values. A removed alias has an empty `version`.
const INDEXES: &str = "
ALTER TABLE registry_packages ADD COLUMN revision BIGINT NOT NULL DEFAULT 0;
ALTER TABLE registry_packages ADD COLUMN description TEXT NOT NULL DEFAULT '';
ALTER TABLE registry_packages ADD COLUMN similar_key TEXT;
UPDATE registry_packages SET similar_key = name_key;
CREATE UNIQUE INDEX registry_packages_similar ON registry_packages (owner_id, type, similar_key, tombstone);
CREATE INDEX registry_packages_updated ON registry_packages (tombstone, updated, id);
ALTER TABLE registry_versions ADD COLUMN version_key TEXT;
ALTER TABLE registry_versions ADD COLUMN downloaded BIGINT;
ALTER TABLE registry_versions ADD COLUMN changed BIGINT NOT NULL DEFAULT 0;
CREATE UNIQUE INDEX registry_versions_key ON registry_versions (package_id, version_key);
ALTER TABLE registry_files ADD COLUMN metadata TEXT NOT NULL DEFAULT '';
ALTER TABLE registry_files ADD COLUMN created BIGINT NOT NULL DEFAULT 0;
ALTER TABLE registry_dependencies ADD COLUMN similar_key TEXT NOT NULL DEFAULT '';
CREATE INDEX registry_dependencies_name ON registry_dependencies (similar_key, version_id);
CREATE TABLE registry_details (
    version_id BIGINT NOT NULL PRIMARY KEY REFERENCES registry_versions (id),
    details TEXT NOT NULL
);
CREATE TABLE registry_aliases (
    package_id BIGINT NOT NULL REFERENCES registry_packages (id),
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    changed BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (package_id, name)
);
CREATE TABLE registry_downloads (
    package_id BIGINT NOT NULL REFERENCES registry_packages (id),
    day BIGINT NOT NULL,
    downloads BIGINT NOT NULL,
    PRIMARY KEY (package_id, day)
);
CREATE TABLE registry_catalogs (
    owner_id BIGINT NOT NULL,
    type TEXT NOT NULL,
    changed BIGINT NOT NULL,
    PRIMARY KEY (owner_id, type)
);
CREATE TABLE registry_owners (
    owner_id BIGINT NOT NULL PRIMARY KEY,
    default_visibility TEXT NOT NULL
)
";

/// `rollouts` is empty, or a JSON list.
const ROLLOUTS: &str = "ALTER TABLE registry_packages ADD COLUMN rollouts TEXT NOT NULL DEFAULT ''";

/// Lets usage be measured for one range of digests at a time.
const USAGE_INDEX: &str = "CREATE INDEX registry_blobs_usage ON registry_blobs (owner_id, sha256)";

const PUBLISH_POLICY: &str =
    "ALTER TABLE registry_owners ADD COLUMN allow_public_publish BIGINT NOT NULL DEFAULT 0";

/// Marks the versions whose metadata came from a bundle, and was not read from their files.
const UNCHECKED: &str =
    "ALTER TABLE registry_versions ADD COLUMN is_unchecked BIGINT NOT NULL DEFAULT 0";

/// A row of `registry_absent_parts` names a version that a parent listed without having it, and stays until the parent
/// is purged. `parent_id` is not a foreign key, because frontends of 1.1.0 purge versions without these rows.
const PARTIAL_INDEXES: &str = "
ALTER TABLE registry_owners ADD COLUMN allow_partial_indexes BIGINT NOT NULL DEFAULT 0;
CREATE TABLE registry_absent_parts (
    package_id BIGINT NOT NULL,
    version TEXT NOT NULL,
    parent_id BIGINT NOT NULL,
    PRIMARY KEY (package_id, version, parent_id)
);
CREATE INDEX registry_absent_parts_parent ON registry_absent_parts (parent_id)
";

/// Lets a job page through an owner's packages.
const PACKAGES_BY_ID: &str =
    "CREATE INDEX registry_packages_by_id ON registry_packages (owner_id, tombstone, id)";

/// The run of a retention rule that made a version's last deletion; NULL if something else did.
const RETENTION_RUNS: &str = "ALTER TABLE registry_versions ADD COLUMN retention_run BIGINT";
