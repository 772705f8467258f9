CREATE TABLE apps (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    slug TEXT NOT NULL,
    description TEXT NOT NULL,
    permissions TEXT NOT NULL,
    is_public BIGINT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT apps_slug UNIQUE (slug)
);
CREATE INDEX apps_owner ON apps (owner_id, slug);
CREATE TABLE app_keys (
    id BIGINT NOT NULL PRIMARY KEY,
    app_id BIGINT NOT NULL,
    creator_id BIGINT NOT NULL,
    public_key TEXT NOT NULL,
    fingerprint TEXT NOT NULL,
    created BIGINT NOT NULL
);
CREATE INDEX app_keys_app ON app_keys (app_id, created);
CREATE TABLE app_installations (
    id BIGINT NOT NULL PRIMARY KEY,
    app_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    permissions TEXT NOT NULL,
    all_repositories BIGINT NOT NULL,
    is_removed BIGINT NOT NULL,
    suspended BIGINT,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT app_installations_app UNIQUE (app_id, owner_id)
);
CREATE INDEX app_installations_owner ON app_installations (owner_id, created)
