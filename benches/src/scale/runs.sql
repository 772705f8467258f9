INSERT INTO ci_runs (id, repository_id, workflow_id, path, name, number, event, title, git_ref, sha, head_sha, head_branch,
    base_branch, actor_id, triggering_actor_id, is_fork, needs_approval, depth, status, conclusion, message, reported,
    created, started, completed)
SELECT i, repository_id, workflow_id, path, name, i + 1, event, title, git_ref, sha, {key} || substr(head_sha, 15),
    head_branch, base_branch, {user}, {user}, is_fork, needs_approval, depth, status,
    CASE i % 10 WHEN 0 THEN 'failure' ELSE conclusion END, message, reported, {time}, {time}, {time} + 60000
FROM ci_runs CROSS JOIN {numbers} WHERE id > {last_copy};

INSERT INTO ci_jobs (id, run_id, repository_id, attempt, version, scope, job_key, ordinal, combination, needs, created, name,
    is_call, status, conclusion, message, labels, runner_group, priority, environment, plan, runner_id, runner_name, since,
    started, completed, steps, reported)
SELECT i, i, repository_id, attempt, version, scope, job_key, ordinal, combination, needs, {time}, name,
    is_call, status, conclusion, message, labels, runner_group, priority, environment, plan, runner_id, runner_name, {time},
    {time}, {time} + 60000, steps, reported
FROM ci_jobs CROSS JOIN {numbers} WHERE id > {last_copy};

UPDATE ci_workflows SET last_number = {last} + 1
