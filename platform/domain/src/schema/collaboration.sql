ALTER TABLE repositories ADD COLUMN open_issue_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN open_pull_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN merge_options BIGINT NOT NULL DEFAULT 0;
ALTER TABLE repositories ADD COLUMN merge_method TEXT NOT NULL DEFAULT 'merge';
ALTER TABLE removed_repositories ADD COLUMN open_issue_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN open_pull_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN merge_options BIGINT NOT NULL DEFAULT 0;
ALTER TABLE removed_repositories ADD COLUMN merge_method TEXT NOT NULL DEFAULT 'merge';
CREATE INDEX repositories_by_name ON repositories (name_key, id, owner_id, state, is_private, is_internal, description);
CREATE INDEX repositories_by_owner ON repositories (owner_id, id, state, is_private, is_internal)
