//! The module's tables.

use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "notifications",
    migrations: &[
        ("notifications and settings", TABLES),
        ("failed runs", RUNS),
        ("security findings", FINDINGS),
        ("latest events", EVENTS),
    ],
};

/// `entry_id` is the change that was delivered last, and `comment_id` the latest comment delivered.
/// `reason` is the position in `Reason::ALL`. An account without settings has the defaults.
const TABLES: &str = "
CREATE TABLE notifications (
    id BIGINT NOT NULL PRIMARY KEY,
    account_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    status TEXT NOT NULL,
    reason BIGINT NOT NULL,
    entry_id BIGINT NOT NULL,
    comment_id BIGINT,
    updated BIGINT NOT NULL,
    CONSTRAINT notifications_thread UNIQUE (issue_id, account_id)
);
CREATE INDEX notifications_inbox ON notifications (account_id, status, updated);
CREATE INDEX notifications_repository ON notifications (repository_id, account_id);
CREATE INDEX notifications_updated ON notifications (updated);
CREATE TABLE notification_settings (
    account_id BIGINT NOT NULL PRIMARY KEY,
    mail TEXT NOT NULL
)
";

/// A notification about a run has its attempt in `entry_id`, and its negated id in `issue_id`. That keeps it unique.
const RUNS: &str = "
ALTER TABLE notifications ADD COLUMN run_id BIGINT;
ALTER TABLE notifications ADD COLUMN title TEXT
";

/// A notification about findings has the number of their announcement in `entry_id`, and a negative
/// `issue_id` that stands for the repository.
const FINDINGS: &str = "
ALTER TABLE notifications ADD COLUMN is_mail_due BIGINT;
ALTER TABLE notifications ADD COLUMN mailed_at BIGINT
";

/// `action` and `actor_id` describe the latest event. `subject` is a release's tag, or the workflow and branch of a run.
const EVENTS: &str = "
ALTER TABLE notifications ADD COLUMN action TEXT;
ALTER TABLE notifications ADD COLUMN actor_id BIGINT;
ALTER TABLE notifications ADD COLUMN subject TEXT
";
