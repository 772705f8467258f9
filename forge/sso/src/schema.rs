//! The module's tables.

use domain::accounts::OwnedData;
use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "sso",
    migrations: &[
        ("sso", TABLES),
        ("reports", REPORTS),
        ("link requests", LINK_REQUESTS),
        ("leavers", LEAVERS),
    ],
};

/// An identity's key includes the issuer, so that a provider that is pointed at another server does
/// not hand out accounts by that server's identifiers.
///
/// `sso_unlinked` has the identities that were removed from an account, which their address must not
/// link again.
///
/// `sso_grants` records the rights that groups gave, because only those are revoked: a team; with
/// team 0, the membership of an organisation; with organisation 0 too, site administration.
///
/// `sso_responses` has a row for each SAML request that was answered. `code` is NULL once the browser
/// has collected the identity.
const TABLES: &str = "
CREATE TABLE sso_identities (
    provider TEXT NOT NULL,
    issuer TEXT NOT NULL,
    subject TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    login TEXT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (provider, issuer, subject),
    CONSTRAINT sso_identities_account UNIQUE (account_id, provider, issuer)
);
CREATE TABLE sso_unlinked (
    account_id BIGINT NOT NULL,
    provider TEXT NOT NULL,
    subject TEXT NOT NULL,
    PRIMARY KEY (account_id, provider, subject)
);
CREATE TABLE sso_grants (
    account_id BIGINT NOT NULL,
    provider TEXT NOT NULL,
    organization_id BIGINT NOT NULL,
    team_id BIGINT NOT NULL,
    PRIMARY KEY (account_id, provider, organization_id, team_id)
);
CREATE TABLE sso_responses (
    provider TEXT NOT NULL,
    request TEXT NOT NULL,
    code TEXT,
    identity_json TEXT NOT NULL,
    expires BIGINT NOT NULL,
    PRIMARY KEY (provider, request)
);
CREATE INDEX sso_responses_expires ON sso_responses (expires)
";

/// `sso_reports` has what a provider sent in recent sign-ins, for administrators to read.
const REPORTS: &str = "
CREATE TABLE sso_reports (
    provider TEXT NOT NULL,
    fingerprint TEXT NOT NULL,
    kind TEXT NOT NULL,
    account_id BIGINT,
    login TEXT NOT NULL,
    outcome TEXT NOT NULL,
    message TEXT NOT NULL,
    created BIGINT NOT NULL,
    report TEXT NOT NULL,
    PRIMARY KEY (provider, fingerprint)
);
CREATE INDEX sso_reports_created ON sso_reports (created)
";

/// `sso_link_requests` has the links that were refused. An identity's `email_key` is the address that its
/// provider vouched for at the last sign-in, or empty.
const LINK_REQUESTS: &str = "
ALTER TABLE sso_identities ADD COLUMN email_key TEXT NOT NULL DEFAULT '';
CREATE TABLE sso_link_requests (
    id BIGINT NOT NULL PRIMARY KEY,
    fingerprint TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    provider TEXT NOT NULL,
    source TEXT NOT NULL,
    subject TEXT NOT NULL,
    login TEXT NOT NULL,
    email TEXT NOT NULL,
    reason TEXT NOT NULL,
    state TEXT NOT NULL,
    expires BIGINT NOT NULL,
    CONSTRAINT sso_link_requests_claim UNIQUE (fingerprint, account_id)
);
CREATE INDEX sso_link_requests_expires ON sso_link_requests (expires)
";

/// `disabled_at` is the account's `updated` from when its user was found to have left the directory. While the two are
/// equal, the user's return enables the account.
const LEAVERS: &str = "ALTER TABLE sso_identities ADD COLUMN disabled_at BIGINT";

/// Identities never prevent the deletion of an account.
pub(crate) const OWNED: OwnedData = OwnedData {
    name: "identities",
    exists: "SELECT account_id FROM sso_identities WHERE account_id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "DELETE FROM sso_identities WHERE account_id = $1",
        "DELETE FROM sso_unlinked WHERE account_id = $1",
        "DELETE FROM sso_link_requests WHERE account_id = $1",
        "DELETE FROM sso_grants WHERE account_id = $1",
        "DELETE FROM sso_reports WHERE account_id = $1",
    ],
};
