CREATE TABLE automations (
    id BIGINT NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    owner_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    needed_rights BIGINT NOT NULL,
    sends_content BIGINT NOT NULL,
    creator_id BIGINT,
    responsible_id BIGINT,
    created BIGINT NOT NULL
);
CREATE INDEX automations_place ON automations (repository_id, owner_id);
CREATE INDEX automations_responsible ON automations (responsible_id, created, id);
CREATE INDEX automations_kind ON automations (kind, id)
