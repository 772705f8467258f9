CREATE TABLE name_bindings (
    kind TEXT NOT NULL,
    scope_id BIGINT NOT NULL,
    type TEXT NOT NULL,
    name_key TEXT NOT NULL,
    source_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    source TEXT NOT NULL,
    is_refused BIGINT NOT NULL DEFAULT 0,
    is_free BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (kind, scope_id, type, name_key)
)
