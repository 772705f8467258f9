CREATE TABLE ci_archives (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    scope TEXT NOT NULL,
    version TEXT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    run_id BIGINT NOT NULL,
    attempt BIGINT NOT NULL,
    job_id BIGINT NOT NULL,
    is_zip BIGINT NOT NULL,
    retention BIGINT NOT NULL,
    state TEXT NOT NULL,
    size BIGINT NOT NULL,
    digest TEXT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX ci_archives_name ON ci_archives (repository_id, kind, scope, version, name_key);
CREATE INDEX ci_archives_use ON ci_archives (repository_id, kind, state, expires, size);
CREATE INDEX ci_archives_age ON ci_archives (repository_id, kind, created);
CREATE INDEX ci_archives_run ON ci_archives (run_id, state);
CREATE INDEX ci_archives_expiry ON ci_archives (state, expires);
CREATE TABLE ci_archive_blocks (
    archive_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    size BIGINT NOT NULL,
    PRIMARY KEY (archive_id, name)
)
