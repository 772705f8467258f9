ALTER TABLE users ADD COLUMN is_organization BIGINT NOT NULL DEFAULT 0 CHECK (is_organization = 0 OR is_active = 0);
ALTER TABLE users ADD COLUMN avatar TEXT;
ALTER TABLE users ADD COLUMN description TEXT NOT NULL DEFAULT '';
ALTER TABLE users ADD COLUMN website TEXT NOT NULL DEFAULT '';
ALTER TABLE users ADD COLUMN location TEXT NOT NULL DEFAULT '';
CREATE INDEX users_kind ON users (is_organization, name_key);
ALTER TABLE repositories ADD COLUMN is_internal BIGINT NOT NULL DEFAULT 0 CHECK (is_internal = 0 OR is_private = 1);
ALTER TABLE repositories ADD COLUMN is_template BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN disabled_units BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN avatar TEXT;
ALTER TABLE repositories ADD COLUMN star_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN watcher_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN release_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN pushed BIGINT;
ALTER TABLE removed_repositories ADD COLUMN is_internal BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN is_template BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN disabled_units BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN avatar TEXT;
ALTER TABLE removed_repositories ADD COLUMN star_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN watcher_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN release_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN pushed BIGINT;
CREATE TABLE organizations (
    id BIGINT NOT NULL PRIMARY KEY,
    base_level TEXT NOT NULL,
    base_rights BIGINT NOT NULL,
    members_create_repositories BIGINT NOT NULL,
    admins_change_teams BIGINT NOT NULL
);
CREATE TABLE organization_members (
    organization_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    role TEXT NOT NULL,
    is_public BIGINT NOT NULL,
    PRIMARY KEY (organization_id, account_id)
);
CREATE INDEX organization_members_account ON organization_members (account_id, organization_id);
CREATE TABLE teams (
    id BIGINT NOT NULL PRIMARY KEY,
    organization_id BIGINT NOT NULL,
    parent_id BIGINT,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    description TEXT NOT NULL,
    is_owners BIGINT NOT NULL,
    all_repositories BIGINT NOT NULL,
    repository_rights BIGINT NOT NULL,
    organization_rights BIGINT NOT NULL,
    CONSTRAINT teams_name UNIQUE (organization_id, name_key)
);
CREATE INDEX teams_parent ON teams (parent_id, id);
CREATE TABLE team_ancestors (
    team_id BIGINT NOT NULL,
    ancestor_id BIGINT NOT NULL,
    distance BIGINT NOT NULL,
    PRIMARY KEY (team_id, ancestor_id)
);
CREATE INDEX team_ancestors_ancestor ON team_ancestors (ancestor_id, team_id);
CREATE TABLE team_members (
    team_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    PRIMARY KEY (team_id, account_id)
);
CREATE INDEX team_members_account ON team_members (account_id, team_id);
CREATE TABLE team_repositories (
    team_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    PRIMARY KEY (team_id, repository_id)
);
CREATE INDEX team_repositories_repository ON team_repositories (repository_id, team_id);
CREATE TABLE collaborators (
    repository_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    level TEXT NOT NULL,
    PRIMARY KEY (repository_id, account_id)
);
CREATE INDEX collaborators_account ON collaborators (account_id, repository_id);
CREATE TABLE repository_transfers (
    repository_id BIGINT NOT NULL PRIMARY KEY,
    sender_id BIGINT NOT NULL,
    recipient_id BIGINT NOT NULL,
    created BIGINT NOT NULL
);
CREATE INDEX repository_transfers_recipient ON repository_transfers (recipient_id, created, repository_id);
CREATE TABLE access (
    account_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    source_id BIGINT NOT NULL,
    rights BIGINT NOT NULL,
    PRIMARY KEY (account_id, owner_id, repository_id, source_id)
);
CREATE INDEX access_source ON access (owner_id, source_id, repository_id);
CREATE INDEX access_repository ON access (repository_id, owner_id)
