CREATE TABLE ci_workflows (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    path TEXT NOT NULL,
    name TEXT NOT NULL,
    is_disabled BIGINT NOT NULL DEFAULT 0,
    is_on_default_branch BIGINT NOT NULL DEFAULT 0,
    can_dispatch BIGINT NOT NULL DEFAULT 0,
    last_number BIGINT NOT NULL DEFAULT 0,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL
);
CREATE INDEX ci_workflows_repository ON ci_workflows (repository_id, path);
CREATE TABLE ci_runs (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    workflow_id BIGINT NOT NULL,
    path TEXT NOT NULL,
    name TEXT NOT NULL,
    number BIGINT NOT NULL,
    attempt BIGINT NOT NULL DEFAULT 1,
    version BIGINT NOT NULL DEFAULT 0,
    event TEXT NOT NULL,
    title TEXT NOT NULL,
    git_ref TEXT NOT NULL,
    sha TEXT NOT NULL,
    head_sha TEXT NOT NULL,
    head_branch TEXT NOT NULL,
    base_branch TEXT NOT NULL,
    pull_number BIGINT,
    actor_id BIGINT,
    triggering_actor_id BIGINT,
    is_fork BIGINT NOT NULL,
    needs_approval BIGINT NOT NULL,
    depth BIGINT NOT NULL,
    status TEXT NOT NULL,
    conclusion TEXT,
    cancellations BIGINT NOT NULL DEFAULT 0,
    message TEXT NOT NULL,
    error_line BIGINT,
    reported TEXT,
    created BIGINT NOT NULL,
    started BIGINT NOT NULL,
    completed BIGINT
);
CREATE INDEX ci_runs_repository ON ci_runs (repository_id, created, id);
CREATE INDEX ci_runs_workflow ON ci_runs (workflow_id, number);
CREATE INDEX ci_runs_commit ON ci_runs (repository_id, head_sha);
CREATE INDEX ci_runs_branch ON ci_runs (repository_id, head_branch, created);
CREATE INDEX ci_runs_status ON ci_runs (repository_id, status, created);
CREATE INDEX ci_runs_age ON ci_runs (created, id);
CREATE TABLE ci_definitions (
    run_id BIGINT NOT NULL PRIMARY KEY,
    created BIGINT NOT NULL,
    definition TEXT NOT NULL
);
CREATE INDEX ci_definitions_age ON ci_definitions (created);
CREATE TABLE ci_jobs (
    id BIGINT NOT NULL PRIMARY KEY,
    run_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    attempt BIGINT NOT NULL,
    superseded BIGINT,
    version BIGINT NOT NULL,
    scope TEXT NOT NULL,
    job_key TEXT NOT NULL,
    ordinal BIGINT NOT NULL,
    combination BIGINT NOT NULL,
    needs TEXT NOT NULL,
    created BIGINT NOT NULL,
    name TEXT NOT NULL,
    is_call BIGINT NOT NULL,
    status TEXT NOT NULL,
    conclusion TEXT,
    message TEXT NOT NULL,
    labels TEXT NOT NULL,
    runner_group TEXT NOT NULL,
    priority BIGINT NOT NULL,
    environment TEXT NOT NULL,
    plan TEXT NOT NULL,
    runner_id BIGINT,
    runner_name TEXT NOT NULL,
    since BIGINT NOT NULL,
    stopped BIGINT,
    suspected BIGINT,
    started BIGINT,
    completed BIGINT,
    heartbeat BIGINT,
    review TEXT NOT NULL DEFAULT 'null',
    environment_url TEXT NOT NULL DEFAULT '',
    outputs TEXT NOT NULL DEFAULT '{}',
    steps TEXT NOT NULL DEFAULT '[]',
    reported TEXT
);
CREATE INDEX ci_jobs_run ON ci_jobs (run_id, id);
CREATE INDEX ci_jobs_repository ON ci_jobs (repository_id, created, id);
CREATE INDEX ci_jobs_queue ON ci_jobs (status, priority, since, id);
CREATE INDEX ci_jobs_runner ON ci_jobs (runner_id, status);
CREATE TABLE ci_group_members (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    run_id BIGINT NOT NULL,
    joined BIGINT NOT NULL,
    number BIGINT NOT NULL,
    cancels BIGINT NOT NULL,
    queues BIGINT NOT NULL,
    is_active BIGINT NOT NULL DEFAULT 0,
    is_displaced BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX ci_group_members_group ON ci_group_members (repository_id, name, joined);
CREATE INDEX ci_group_members_run ON ci_group_members (run_id);
CREATE TABLE ci_environments (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    rules TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT ci_environments_name UNIQUE (repository_id, name_key)
);
CREATE TABLE ci_variables (
    id BIGINT NOT NULL PRIMARY KEY,
    holder_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    content TEXT NOT NULL,
    description TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL
);
CREATE INDEX ci_variables_holder ON ci_variables (holder_id, kind, name);
CREATE TABLE ci_policies (
    holder_id BIGINT NOT NULL PRIMARY KEY,
    policy TEXT NOT NULL
);
CREATE TABLE ci_usage (
    owner_id BIGINT NOT NULL,
    period TEXT NOT NULL,
    minutes BIGINT NOT NULL,
    PRIMARY KEY (owner_id, period)
)
