//! The breaks of accounts, tokens and CI.

use super::Break;

pub(super) const BREAKS: &[Break] = &[
    Break {
        effect: "these accounts have a password and an address that nobody confirmed, which sign_up.allowed_domains would refuse",
        step: "if sign-up is limited to domains, set up mail, and verify each address or disable its account",
        // The key of an unverified address is a slash and the account's id.
        query: "SELECT name FROM users WHERE email_key LIKE '/%' AND password <> '' \
            AND is_active = 1 AND is_deleted = 0",
    },
    Break {
        effect: "the accounts of leavers are disabled for these LDAP providers",
        step: "check that user_filter and required_groups admit everybody who needs an account, or set disable_missing = false",
        query: "SELECT provider AS name FROM sso_identities WHERE issuer = ''",
    },
    Break {
        effect: "guests of Entra ID do not pass allowed_domains through trust_email at these providers",
        step: "admit guests with required_groups instead",
        query: "SELECT provider AS name FROM sso_identities \
            WHERE issuer LIKE 'https://login.microsoftonline.%' OR issuer LIKE 'https://sts.windows.net/%'",
    },
    Break {
        effect: "these OAuth authorisations get single permissions in place of whole categories",
        step: "have the user authorise the application again if it is refused",
        // Only the migration writes commas.
        query: "SELECT u.name || ' (' || coalesce(a.name, z.client_id) || ')' AS name \
            FROM oauth_authorizations z JOIN users u ON u.id = z.user_id \
            LEFT JOIN oauth_applications a ON a.client_id = z.client_id \
            WHERE z.scope LIKE '%,%' \
            OR (z.scope LIKE '%write:repository%' AND z.scope NOT LIKE '%write:misc%') \
            OR (z.redirect_uri IS NULL AND z.scope LIKE '%read:misc%' AND z.scope LIKE '%:user%' \
            AND z.scope NOT LIKE '%profile:read%')",
    },
    Break {
        effect: "jobs get GitHub's API and payloads instead of Gitea's in these repositories",
        step: "use DEVFLOW_API_URL for Gitea's routes, or choose Gitea's API under Settings > Actions",
        query: "SELECT o.name || '/' || r.name AS name FROM repositories r \
            JOIN users o ON o.id = r.owner_id LEFT JOIN ci_job_apis a ON a.repository_id = r.id \
            WHERE r.state = 'active' AND coalesce(a.api, 'gitea') = 'gitea' \
            AND EXISTS (SELECT 1 FROM ci_workflows w WHERE w.repository_id = r.id AND w.last_number > 0) \
            AND NOT EXISTS (SELECT 1 FROM audit_events e WHERE e.repository_id = r.id \
            AND e.action = 'ci.policy.edit' AND e.details LIKE '%job_api%')",
    },
    Break {
        effect: "jobs that use these actions of this server fail if the upstream has the same name",
        step: "pin the mirrored ones at /-/admin/action-sources",
        query: "SELECT name FROM ci_action_sources WHERE state = 'unchecked'",
    },
    Break {
        effect: "can_admins_bypass: true, which Terraform sends by default, lets administrators review in these environments",
        step: "send can_admins_bypass: false where only the reviewers may approve",
        query: "SELECT o.name || '/' || r.name || ' (environment ' || e.name || ')' AS name \
            FROM ci_environments e JOIN repositories r ON r.id = e.repository_id JOIN users o ON o.id = r.owner_id \
            WHERE r.state = 'active' AND e.rules NOT LIKE '%\"users\":[],\"teams\":[]%' \
            AND e.rules NOT LIKE '%\"obeys_admin_bypass\":true%' AND e.rules NOT LIKE '%\"admins_may_review\":true%'",
    },
    Break {
        effect: "if these runners have a container engine, each job needs its own credentials for a private image",
        step: "add `credentials` to such jobs, and remove the private images that the engine pulled earlier",
        query: "SELECT name FROM ci_runners WHERE is_ephemeral = 0 AND is_disabled = 0",
    },
];
