CREATE TABLE check_suites (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    head_sha TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT check_suites_commit UNIQUE (repository_id, head_sha)
);
CREATE INDEX check_suites_age ON check_suites (updated);
CREATE TABLE check_runs (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    head_sha TEXT NOT NULL,
    run_id BIGINT,
    creator_id BIGINT,
    created BIGINT NOT NULL,
    version BIGINT NOT NULL DEFAULT 0,
    is_latest BIGINT NOT NULL DEFAULT 0,
    name TEXT NOT NULL DEFAULT '',
    status TEXT NOT NULL DEFAULT 'queued',
    conclusion TEXT,
    external_id TEXT NOT NULL DEFAULT '',
    details_url TEXT NOT NULL DEFAULT '',
    started BIGINT,
    completed BIGINT,
    title TEXT NOT NULL DEFAULT '',
    annotation_count BIGINT NOT NULL DEFAULT 0,
    summary TEXT NOT NULL DEFAULT '',
    body TEXT NOT NULL DEFAULT '',
    images TEXT NOT NULL DEFAULT ''
);
CREATE INDEX check_runs_commit ON check_runs (repository_id, head_sha, is_latest, name);
CREATE INDEX check_runs_run ON check_runs (run_id);
CREATE INDEX check_runs_age ON check_runs (created);
CREATE TABLE check_annotations (
    check_run_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    path TEXT NOT NULL,
    level TEXT NOT NULL,
    start_line BIGINT NOT NULL,
    end_line BIGINT NOT NULL,
    start_column BIGINT,
    end_column BIGINT,
    title TEXT NOT NULL,
    message TEXT NOT NULL,
    raw_details TEXT NOT NULL,
    PRIMARY KEY (check_run_id, number)
)
