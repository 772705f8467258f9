//! The tables of remote and virtual registries. Times are milliseconds since the Unix epoch.

use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "registry_upstream",
    migrations: &[
        ("registries", REGISTRIES),
        ("versions", VERSIONS),
        ("removed", REMOVED),
        ("eviction", EVICTION),
        ("absences, digests and address aliases", ABSENCES),
        ("no default merge", NO_DEFAULT_MERGE),
        ("exports and imports", PORTABLE),
    ],
};

/// `settings` is JSON. `default_type` repeats the type if this is the instance's default registry.
/// A remote's password is in `module_secrets`.
///
/// A row of `registry_cache` holds one blob reference. Its `id` is a hash of the scope and the
/// key. `owner_id` is the account whose quota it counts towards, or 0. `stored` is when this
/// content arrived, and `checked` when the upstream last confirmed it.
const REGISTRIES: &str = "
CREATE TABLE registry_registries (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    type TEXT NOT NULL,
    visibility TEXT NOT NULL,
    default_type TEXT,
    settings TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT registry_registries_name UNIQUE (owner_id, name),
    CONSTRAINT registry_registries_default UNIQUE (default_type)
);
CREATE TABLE registry_cache (
    id TEXT NOT NULL PRIMARY KEY,
    scope BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    domain BIGINT NOT NULL,
    size BIGINT NOT NULL,
    sha256 TEXT NOT NULL,
    sha512 TEXT NOT NULL,
    sha1 TEXT NOT NULL,
    md5 TEXT NOT NULL,
    content_type TEXT NOT NULL,
    etag TEXT NOT NULL,
    modified BIGINT,
    stored BIGINT NOT NULL,
    checked BIGINT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX registry_cache_scope ON registry_cache (scope, id);
CREATE INDEX registry_cache_owner ON registry_cache (owner_id, size);
CREATE INDEX registry_cache_expires ON registry_cache (expires, id)
";

/// `scope` is a remote's id. A row of `registry_cached_files` ties a cache entry to a version. If an
/// index lists it, `listing_hash` stands for that index, and `document` is the file's part of it as
/// JSON, with the hash `digest`; for a part of an image, `document` is the manifest's digest. `checked` is the time of a recent use.
const VERSIONS: &str = "
CREATE TABLE registry_cached_files (
    id TEXT NOT NULL PRIMARY KEY,
    scope BIGINT NOT NULL,
    entry_id TEXT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    version TEXT NOT NULL,
    version_key TEXT NOT NULL,
    listing_hash TEXT NOT NULL,
    file_path TEXT NOT NULL,
    digest TEXT NOT NULL,
    checked BIGINT NOT NULL,
    removed_at BIGINT,
    document TEXT NOT NULL
);
CREATE INDEX registry_cached_files_version ON registry_cached_files (scope, name_key, version_key);
CREATE INDEX registry_cached_files_listing ON registry_cached_files (listing_hash, checked);
CREATE INDEX registry_cached_files_entry ON registry_cached_files (entry_id);
CREATE TABLE registry_denied_versions (
    scope BIGINT NOT NULL,
    name_key TEXT NOT NULL,
    version_key TEXT NOT NULL,
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    reason TEXT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (scope, name_key, version_key)
)
";

/// `removed` is when the upstream first reported the content as missing.
const REMOVED: &str = "ALTER TABLE registry_cache ADD COLUMN removed BIGINT";

/// A file that may be evicted has the address that it came from, and the approximate time of its last use.
const EVICTION: &str = "
ALTER TABLE registry_cache ADD COLUMN source_url TEXT;
ALTER TABLE registry_cache ADD COLUMN last_used BIGINT;
CREATE INDEX registry_cache_used ON registry_cache (last_used, id)
";

/// An absence has the id that the content's entry would have. An alias without a `registry_name` stands for its owner's
/// own packages, below `path`.
const ABSENCES: &str = "
CREATE TABLE registry_absences (
    id TEXT NOT NULL PRIMARY KEY,
    scope BIGINT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX registry_absences_scope ON registry_absences (scope, created);
CREATE INDEX registry_absences_expires ON registry_absences (expires);
CREATE INDEX registry_cache_sha256 ON registry_cache (owner_id, sha256, size);
CREATE INDEX registry_cache_sha512 ON registry_cache (owner_id, sha512);
CREATE TABLE registry_address_aliases (
    name TEXT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    type TEXT NOT NULL,
    registry_name TEXT NOT NULL,
    path TEXT NOT NULL
);
CREATE INDEX registry_address_aliases_owner ON registry_address_aliases (owner_id)
";

/// A Maven registry got the pattern `*` without being asked, which let an upstream add versions to local artifacts.
const NO_DEFAULT_MERGE: &str = r#"
UPDATE registry_registries SET settings = replace(settings, '"merge":["*"]', '"merge":[]'), updated = updated + 1
WHERE type = 'maven' AND settings LIKE '%"merge":["*"]%'
"#;

/// `origin` is the id of the remote, usually on another site, whose content a remote has imported.
const PORTABLE: &str = "
ALTER TABLE registry_registries ADD COLUMN origin BIGINT;
CREATE INDEX registry_cached_files_scope ON registry_cached_files (scope, id);
CREATE INDEX registry_absences_scope_id ON registry_absences (scope, id)
";
