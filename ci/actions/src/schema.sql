CREATE TABLE ci_action_archives (
    address TEXT NOT NULL PRIMARY KEY,
    size BIGINT NOT NULL,
    used BIGINT NOT NULL
);
CREATE INDEX ci_action_archives_used ON ci_action_archives (used);
CREATE TABLE ci_action_refs (
    address TEXT NOT NULL PRIMARY KEY,
    archive TEXT NOT NULL,
    checked BIGINT NOT NULL
);
CREATE INDEX ci_action_refs_archive ON ci_action_refs (archive);
CREATE TABLE ci_marketplace (
    repository_id BIGINT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    description TEXT NOT NULL,
    search_text TEXT NOT NULL
);
CREATE TABLE ci_action_uses (
    repository_id BIGINT NOT NULL,
    day_number BIGINT NOT NULL,
    uses BIGINT NOT NULL,
    PRIMARY KEY (repository_id, day_number)
);
CREATE INDEX ci_action_uses_day ON ci_action_uses (day_number)
