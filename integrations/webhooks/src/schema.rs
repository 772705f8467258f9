//! The module's tables.

use platform_db::Schema;

/// The tables of webhooks and their deliveries.
pub const SCHEMA: Schema = Schema {
    module: "webhooks",
    migrations: &[
        ("hooks and deliveries", TABLES),
        ("quotas of pushes", PUSH_SHARES),
        ("chat services and the order of forks", CHAT_SERVICES),
        ("quotas only for new hooks", PUSH_QUOTA),
        ("default quotas only on new sites", EARLIER_SITE),
        (
            "hooks by scope",
            "CREATE INDEX webhooks_scope ON webhooks (scope, holder_id)",
        ),
        ("quotas unless turned off", DEFAULT_QUOTAS),
        ("order within an issue", ORDER),
        (
            "deliveries by repository",
            "CREATE INDEX webhook_deliveries_repository ON webhook_deliveries (repository_id, id)",
        ),
    ],
};

/// `topic` names the issue or pull request of an event, and `ordinal` orders its deliveries that were not tried yet.
const ORDER: &str = "
ALTER TABLE webhook_deliveries ADD COLUMN topic TEXT;
ALTER TABLE webhook_deliveries ADD COLUMN ordinal BIGINT;
CREATE INDEX webhook_deliveries_order ON webhook_deliveries (hook_id, topic, attempts, ordinal) WHERE topic IS NOT NULL
";

/// Only a site with the row had hooks without a quota by default. A hook that somebody has edited may be a choice.
const DEFAULT_QUOTAS: &str = "
UPDATE webhooks SET has_push_quota = 1 WHERE updated <= created + 1000
    AND EXISTS (SELECT 1 FROM webhook_earlier_site);
DELETE FROM webhook_earlier_site
";

/// Only [`DEFAULT_QUOTAS`] reads the table.
const EARLIER_SITE: &str = "
CREATE TABLE webhook_earlier_site (id BIGINT NOT NULL PRIMARY KEY);
INSERT INTO webhook_earlier_site (id) SELECT 1 WHERE EXISTS (SELECT 1 FROM repositories)
";

const PUSH_QUOTA: &str = "ALTER TABLE webhooks ADD COLUMN has_push_quota BIGINT NOT NULL DEFAULT 0";

/// `service` takes the place of `format` where it is set. Only releases up to 1.1.0 set it.
const CHAT_SERVICES: &str = "
ALTER TABLE webhooks ADD COLUMN service TEXT;
ALTER TABLE webhooks ADD COLUMN is_fork_swapped BIGINT NOT NULL DEFAULT 0
";

/// A row is the share that one part of a push took from a `quota`, which names the hook, the push
/// and the kind of ref.
const PUSH_SHARES: &str = "
CREATE TABLE webhook_push_shares (
    id BIGINT NOT NULL PRIMARY KEY,
    quota TEXT NOT NULL,
    ref_count BIGINT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX webhook_push_shares_quota ON webhook_push_shares (quota);
CREATE INDEX webhook_push_shares_expiry ON webhook_push_shares (expires)
";

/// `holder_id` is the id of the repository or account, or 0 for the instance. Secrets are rows of
/// `module_secrets`. A delivery's `next_attempt` is NULL once it has succeeded or failed. Deliveries
/// outlive their hook until a job deletes them, so `hook_id` is no reference.
const TABLES: &str = "
CREATE TABLE webhooks (
    id BIGINT NOT NULL PRIMARY KEY,
    scope TEXT NOT NULL,
    holder_id BIGINT NOT NULL,
    format TEXT NOT NULL,
    name TEXT NOT NULL,
    url TEXT NOT NULL,
    content_type TEXT NOT NULL,
    events TEXT NOT NULL,
    branch_filter TEXT NOT NULL,
    channel TEXT NOT NULL,
    username TEXT NOT NULL,
    icon_url TEXT NOT NULL,
    color TEXT NOT NULL,
    is_active BIGINT NOT NULL,
    has_secret BIGINT NOT NULL,
    has_authorization BIGINT NOT NULL,
    base_url TEXT NOT NULL,
    last_state TEXT,
    busy_until BIGINT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL
);
CREATE INDEX webhooks_holder ON webhooks (holder_id, scope, created, id);
CREATE TABLE webhook_deliveries (
    id BIGINT NOT NULL PRIMARY KEY,
    hook_id BIGINT NOT NULL,
    guid TEXT NOT NULL,
    event TEXT NOT NULL,
    event_action TEXT,
    repository_id BIGINT,
    cause TEXT NOT NULL,
    state TEXT NOT NULL,
    attempts BIGINT NOT NULL,
    next_attempt BIGINT,
    created BIGINT NOT NULL,
    attempted BIGINT,
    millis BIGINT NOT NULL,
    status_code BIGINT NOT NULL,
    error TEXT NOT NULL,
    exchange TEXT NOT NULL,
    payload TEXT NOT NULL
);
CREATE INDEX webhook_deliveries_log ON webhook_deliveries (hook_id, created, id);
CREATE INDEX webhook_deliveries_due ON webhook_deliveries (hook_id, next_attempt);
CREATE INDEX webhook_deliveries_age ON webhook_deliveries (created)
";
