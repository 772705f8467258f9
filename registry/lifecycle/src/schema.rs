//! The tables of retention and replication rules, and of bundles. Times are milliseconds since the Unix epoch.

use domain::accounts::OwnedData;
use domain::secrets::Secrets;
use platform_db::{Schema, sql};

use crate::rules::SECRET_KIND;

pub(crate) const SCHEMA: Schema = Schema {
    module: "registry_lifecycle",
    migrations: &[("rules", RULES), ("bundles of caches", CACHES)],
};

/// `settings` and `status` are JSON, and the rule's job writes `status`, unless a preview's plan starts it.
/// `due` is the time of the next scheduled run. A replication's token is in `module_secrets`.
///
/// The other tables hold what a replication has sent, and outlive the packages and versions that
/// they name. A package is pending while its `revision` differs, and a version while its
/// `fingerprint` does. `copied` is the time of publishing of a version that the target has accepted.
const RULES: &str = "
CREATE TABLE registry_rules (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    settings TEXT NOT NULL,
    status TEXT NOT NULL DEFAULT '{}',
    due BIGINT NOT NULL,
    created BIGINT NOT NULL
);
CREATE INDEX registry_rules_owner ON registry_rules (owner_id, kind, created, id);
CREATE INDEX registry_rules_due ON registry_rules (due, id);
CREATE TABLE registry_sent_packages (
    rule_id BIGINT NOT NULL REFERENCES registry_rules (id),
    package_id BIGINT NOT NULL,
    type TEXT NOT NULL,
    name TEXT NOT NULL,
    revision BIGINT NOT NULL,
    PRIMARY KEY (rule_id, package_id)
);
CREATE TABLE registry_sent_versions (
    rule_id BIGINT NOT NULL REFERENCES registry_rules (id),
    package_id BIGINT NOT NULL,
    version TEXT NOT NULL,
    fingerprint TEXT NOT NULL,
    copied BIGINT,
    problem TEXT NOT NULL,
    PRIMARY KEY (rule_id, package_id, version)
)
";

/// A part of a bundle is a remote, or else has the `remote_id` 0 and a `name`. Exports are numbered by the time of
/// their start. A job removes the rows of deleted remotes and accounts.
const CACHES: &str = "
CREATE TABLE registry_export_series (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    remote_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    started BIGINT NOT NULL,
    finished BIGINT NOT NULL,
    CONSTRAINT registry_export_series_part UNIQUE (owner_id, remote_id, name)
);
CREATE TABLE registry_exported_items (
    series_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    item TEXT NOT NULL,
    revision TEXT NOT NULL,
    exported BIGINT NOT NULL,
    PRIMARY KEY (series_id, kind, item)
);
CREATE TABLE registry_imported_parts (
    remote_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    series_id BIGINT NOT NULL,
    exported BIGINT NOT NULL,
    PRIMARY KEY (remote_id, name)
)
";

/// An account's rules. They do not prevent its deletion.
pub(crate) const OWNED_RULES: OwnedData = OwnedData {
    name: "package rules",
    exists: "SELECT id FROM registry_rules WHERE owner_id = $1 AND 1 = 0",
    delete_foreign: Some(|account| {
        let ids = sql!("SELECT id FROM registry_rules WHERE owner_id = $1", account);
        vec![Secrets::delete_selected(SECRET_KIND, ids)]
    }),
    delete: &[
        "DELETE FROM registry_sent_versions \
         WHERE rule_id IN (SELECT id FROM registry_rules WHERE owner_id = $1)",
        "DELETE FROM registry_sent_packages \
         WHERE rule_id IN (SELECT id FROM registry_rules WHERE owner_id = $1)",
        "DELETE FROM registry_rules WHERE owner_id = $1",
    ],
};
