CREATE TABLE usage_measurements (
    owner_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    bytes BIGINT NOT NULL,
    measured BIGINT NOT NULL,
    PRIMARY KEY (owner_id, kind)
)
