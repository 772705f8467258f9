ALTER TABLE commit_statuses ADD COLUMN check_run_id BIGINT;
ALTER TABLE commit_statuses ADD COLUMN job_name TEXT
