use platform_db::Schema;

/// The tables of the queue, the event log and the relay.
pub const SCHEMA: Schema = Schema {
    module: "jobs",
    migrations: &[
        ("jobs", JOBS),
        ("start times", "ALTER TABLE jobs ADD COLUMN started BIGINT"),
        ("workers at home", HOME_WORKERS),
        ("tenants", TENANTS),
        ("confined domains", CONFINED_DOMAINS),
        ("event log", EVENTS),
    ],
};

/// `jobs.state` is `queued`, `running` or `dead`. `run_at` is when a queued job is due or a running
/// job's lease ends, and `NULL` for a dead job. `fence` counts all claims and identifies the current
/// one; `attempts` counts those since the last success. `rerun_at` is set when the job's deduplication
/// key is enqueued while it runs. Cron jobs have a `schedule` and keep their row between ticks.
///
/// `feed_cursors.relayed` is the last sequence number of a slot's feed that was routed. Only
/// frontends of 1.1.0 use `event_subscriptions`.
const JOBS: &str = "
CREATE TABLE jobs (
    id BIGINT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    dedup_key TEXT,
    schedule TEXT,
    state TEXT NOT NULL DEFAULT 'queued',
    run_at BIGINT,
    rerun_at BIGINT,
    fence BIGINT NOT NULL DEFAULT 0,
    attempts BIGINT NOT NULL DEFAULT 0,
    created BIGINT NOT NULL,
    failed BIGINT,
    last_error TEXT,
    payload TEXT NOT NULL,
    CONSTRAINT jobs_dedup UNIQUE (name, dedup_key)
);
CREATE INDEX jobs_due ON jobs (name, run_at, state);
CREATE INDEX jobs_dead ON jobs (state, failed, id);
CREATE TABLE event_subscriptions (
    event TEXT NOT NULL,
    job TEXT NOT NULL,
    id BIGINT NOT NULL,
    PRIMARY KEY (event, job)
);
CREATE TABLE feed_cursors (
    slot BIGINT NOT NULL PRIMARY KEY,
    relayed BIGINT NOT NULL
);
CREATE TABLE feed_lease (
    id BIGINT NOT NULL PRIMARY KEY,
    holder BIGINT NOT NULL,
    until BIGINT NOT NULL
)
";

/// Until when the home region is known to have a worker for scans (1), and for other jobs (0).
const HOME_WORKERS: &str =
    "CREATE TABLE home_workers (runs_scans BIGINT NOT NULL PRIMARY KEY, until BIGINT NOT NULL)";

/// `tenant` is the account that a job is charged to, and `requester` the tenant that enqueued it. 0 is the site.
const TENANTS: &str = "
ALTER TABLE jobs ADD COLUMN tenant BIGINT NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN requester BIGINT NOT NULL DEFAULT 0;
CREATE INDEX jobs_tenants ON jobs (name, tenant, run_at)
";

/// The confined domain that a job turned out to need, or 0. Only workers that may hold it take the job.
const CONFINED_DOMAINS: &str =
    "ALTER TABLE jobs ADD COLUMN confined_domain BIGINT NOT NULL DEFAULT 0";

/// `position` is 0 until the router takes a row. An event is then deleted, or has -1 while its `subscribers` wait for
/// the delivery job. A change, which has no payload, gets a positive position. `ordinal` orders a subject's events.
const EVENTS: &str = "
CREATE TABLE events (
    id BIGINT NOT NULL PRIMARY KEY,
    position BIGINT NOT NULL DEFAULT 0,
    name TEXT NOT NULL,
    subject TEXT NOT NULL,
    ordinal BIGINT NOT NULL,
    tenant BIGINT NOT NULL DEFAULT 0,
    requester BIGINT NOT NULL DEFAULT 0,
    subscribers TEXT NOT NULL DEFAULT '',
    payload TEXT NOT NULL DEFAULT ''
);
CREATE INDEX events_position ON events (position, ordinal);
CREATE INDEX events_subject ON events (subject, ordinal)
";
