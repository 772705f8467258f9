CREATE TABLE quota_limits (
    owner_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    bytes BIGINT,
    PRIMARY KEY (owner_id, kind)
);
CREATE TABLE quota_usage (
    owner_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    bytes BIGINT NOT NULL,
    measured BIGINT NOT NULL,
    PRIMARY KEY (owner_id, kind)
);
CREATE TABLE repository_sizes (
    repository_id BIGINT NOT NULL PRIMARY KEY,
    git_bytes BIGINT NOT NULL,
    total_bytes BIGINT NOT NULL,
    measured BIGINT NOT NULL
);
CREATE INDEX repository_sizes_total ON repository_sizes (total_bytes, repository_id)
