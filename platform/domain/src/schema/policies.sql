ALTER TABLE organizations ADD COLUMN forbid_public_repositories BIGINT NOT NULL DEFAULT 0;
ALTER TABLE organizations ADD COLUMN forbid_private_forks BIGINT NOT NULL DEFAULT 0;
ALTER TABLE organizations ADD COLUMN lock_security_settings BIGINT NOT NULL DEFAULT 0;
ALTER TABLE organizations ADD COLUMN max_token_days BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN forbids_forks BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN forbids_forks BIGINT NOT NULL DEFAULT 0
