CREATE TABLE ci_action_usage (
    repository_id BIGINT NOT NULL,
    day_number BIGINT NOT NULL,
    name TEXT NOT NULL,
    address TEXT NOT NULL,
    provider_id BIGINT NOT NULL,
    uses BIGINT NOT NULL,
    PRIMARY KEY (repository_id, day_number, name, address)
);
CREATE INDEX ci_action_usage_day ON ci_action_usage (day_number, repository_id);
CREATE INDEX ci_action_usage_provider ON ci_action_usage (provider_id, day_number);
CREATE TABLE ci_action_scans (
    address TEXT NOT NULL PRIMARY KEY,
    scanned BIGINT NOT NULL,
    report TEXT NOT NULL
);
CREATE INDEX ci_action_scans_age ON ci_action_scans (scanned)
