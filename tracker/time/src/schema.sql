CREATE TABLE tracked_times (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    seconds BIGINT NOT NULL,
    created BIGINT NOT NULL
);
CREATE INDEX tracked_times_issue ON tracked_times (issue_id, created, id);
CREATE INDEX tracked_times_repository ON tracked_times (repository_id, created, id);
CREATE INDEX tracked_times_account ON tracked_times (account_id, created, id);
CREATE TABLE stopwatches (
    account_id BIGINT NOT NULL PRIMARY KEY,
    id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    started BIGINT NOT NULL
);
CREATE INDEX stopwatches_issue ON stopwatches (issue_id);
CREATE INDEX stopwatches_repository ON stopwatches (repository_id)
