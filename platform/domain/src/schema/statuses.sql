CREATE TABLE commit_statuses (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    commit_id TEXT NOT NULL,
    number BIGINT NOT NULL,
    is_latest BIGINT NOT NULL,
    context TEXT NOT NULL,
    state TEXT NOT NULL,
    description TEXT NOT NULL,
    target_url TEXT NOT NULL,
    creator_id BIGINT,
    created BIGINT NOT NULL,
    CONSTRAINT commit_statuses_number UNIQUE (repository_id, commit_id, number)
);
CREATE INDEX commit_statuses_latest ON commit_statuses (repository_id, commit_id, is_latest, context);
CREATE INDEX commit_statuses_recent ON commit_statuses (repository_id, created, id)
