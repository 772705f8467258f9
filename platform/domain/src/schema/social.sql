ALTER TABLE users ADD COLUMN follower_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN following_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN starred_count BIGINT NOT NULL DEFAULT 0;
CREATE INDEX repositories_stars ON repositories (star_count DESC, id);
CREATE INDEX repositories_pushed ON repositories (coalesce(pushed, updated) DESC, id);
CREATE TABLE stars (
    account_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (account_id, repository_id)
);
CREATE INDEX stars_repository ON stars (repository_id, account_id);
CREATE TABLE watches (
    account_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (account_id, repository_id)
);
CREATE INDEX watches_repository ON watches (repository_id, account_id);
CREATE TABLE follows (
    account_id BIGINT NOT NULL,
    target_id BIGINT NOT NULL,
    PRIMARY KEY (account_id, target_id)
);
CREATE INDEX follows_target ON follows (target_id, account_id);
CREATE TABLE blocks (
    account_id BIGINT NOT NULL,
    target_id BIGINT NOT NULL,
    note TEXT NOT NULL,
    PRIMARY KEY (account_id, target_id)
);
CREATE INDEX blocks_target ON blocks (target_id, account_id);
CREATE TABLE activities (
    id BIGINT NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,
    actor_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    ref_name TEXT NOT NULL,
    details TEXT NOT NULL
);
CREATE INDEX activities_actor ON activities (actor_id, created);
CREATE INDEX activities_repository ON activities (repository_id, created);
CREATE INDEX activities_created ON activities (created)
