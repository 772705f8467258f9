CREATE TABLE allow_lists (
    organization_id BIGINT NOT NULL PRIMARY KEY,
    networks TEXT NOT NULL
);
CREATE TABLE allow_list_revision (
    id BIGINT NOT NULL PRIMARY KEY,
    revision BIGINT NOT NULL
)
