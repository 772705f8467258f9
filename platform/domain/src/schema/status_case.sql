UPDATE commit_statuses SET is_latest = 0 WHERE id IN (
    SELECT id FROM (
        SELECT id, row_number() OVER (
            PARTITION BY repository_id, commit_id, lower(context), CASE WHEN check_run_id IS NULL THEN 0 ELSE 1 END
            ORDER BY number DESC
        ) AS place
        FROM commit_statuses WHERE is_latest = 1
    ) AS ranked WHERE place > 1
)
