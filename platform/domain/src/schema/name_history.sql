CREATE TABLE name_history (
    scope_id BIGINT NOT NULL,
    name_key TEXT NOT NULL,
    holder_id BIGINT NOT NULL,
    since BIGINT NOT NULL,
    PRIMARY KEY (scope_id, name_key, holder_id, since)
)
