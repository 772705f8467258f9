CREATE TABLE ci_deployments (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    run_id BIGINT,
    sha TEXT NOT NULL,
    ref_name TEXT NOT NULL,
    git_ref TEXT,
    task TEXT NOT NULL,
    payload TEXT NOT NULL,
    original_environment TEXT NOT NULL,
    environment TEXT NOT NULL,
    environment_key TEXT NOT NULL,
    description TEXT NOT NULL,
    creator_id BIGINT,
    is_transient BIGINT NOT NULL,
    is_production BIGINT NOT NULL,
    is_deleted BIGINT NOT NULL DEFAULT 0,
    has_job_ended BIGINT NOT NULL DEFAULT 0,
    state TEXT,
    status_count BIGINT NOT NULL DEFAULT 0,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL
);
CREATE INDEX ci_deployments_repository ON ci_deployments (repository_id, created, id);
CREATE INDEX ci_deployments_environment ON ci_deployments (repository_id, environment_key, created);
CREATE INDEX ci_deployments_commit ON ci_deployments (repository_id, sha);
CREATE INDEX ci_deployments_ref ON ci_deployments (repository_id, ref_name, created);
CREATE INDEX ci_deployments_run ON ci_deployments (run_id);
CREATE TABLE ci_deployment_statuses (
    id BIGINT NOT NULL PRIMARY KEY,
    deployment_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    state TEXT NOT NULL,
    description TEXT NOT NULL,
    environment TEXT NOT NULL,
    environment_url TEXT NOT NULL,
    log_url TEXT NOT NULL,
    creator_id BIGINT,
    created BIGINT NOT NULL
);
CREATE INDEX ci_deployment_statuses_deployment ON ci_deployment_statuses (deployment_id, number)
