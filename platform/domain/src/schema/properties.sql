CREATE TABLE custom_properties (
    owner_id BIGINT NOT NULL,
    name_key TEXT NOT NULL,
    name TEXT NOT NULL,
    value_type TEXT NOT NULL,
    is_required BIGINT NOT NULL,
    default_value TEXT,
    description TEXT NOT NULL,
    allowed_values TEXT NOT NULL,
    editable_by TEXT NOT NULL,
    revision BIGINT NOT NULL,
    PRIMARY KEY (owner_id, name_key)
);
CREATE TABLE repository_properties (
    repository_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    name_key TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (repository_id, owner_id, name_key, value)
);
CREATE INDEX repository_properties_value ON repository_properties (owner_id, name_key, value)
