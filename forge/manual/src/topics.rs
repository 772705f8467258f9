//! The table that links the site's pages to the manual.

use frontend_core::HelpLink;
use http::Uri;

use crate::PATH;
use crate::files::File;

/// A link's text, and its address below `/-/help/`.
type Topic = (&'static str, &'static str);

/// A pattern of paths, and the topics of the pages that it matches.
///
/// In a pattern, `*` matches one segment, and `a|b` either word. It also matches all paths below it,
/// unless it ends in `$`. The first matching rule of a table applies.
type Rule = (&'static str, &'static [Topic]);

/// The pages below `/-/admin`.
#[rustfmt::skip]
const ADMINISTRATION: &[Rule] = &[
    ("$", &[("Administration", "administration"), ("Configuration", "configuration"), ("Backups", "backups"), ("Monitoring", "monitoring"), ("Upgrading", "upgrading")]),
    ("action-sources", &[("Where an action comes from", "ci/actions#where-an-action-comes-from")]),
    ("actions/$", &[("CI quotas", "ci/settings#policy")]),
    ("advisories", &[("Advisories", "scanning/advisories")]),
    ("registry-aliases", &[("Keeping the old addresses", "moving/nexus#keep-the-old-addresses")]),
    ("cluster", &[("Cluster operations", "operations"), ("Backups", "backups"), ("Runbook", "runbook")]),
    ("emails", &[("Email addresses", "accounts#email-addresses"), ("Mail", "mail")]),
    ("jobs", &[("Background jobs", "jobs")]),
    ("load", &[("Load and limits", "load")]),
    ("orgs|membership-policy", &[("Organisations and permissions", "organizations")]),
    ("package-storage", &[("Package storage", "packages/storage")]),
    ("read-only", &[("Read-only mode", "read-only")]),
    ("repos", &[("Repositories", "repositories")]),
    ("bound-names", &[("Bound names", "bound-names")]),
    ("reserved-names", &[("Reserved names", "accounts#reserved-names")]),
    ("scim", &[("Provisioning with SCIM", "scim")]),
    ("sso", &[("Single sign-on", "sso")]),
    ("backups", &[("Backups", "backups")]),
    ("settings", &[("Site settings", "settings"), ("Policies", "policies")]),
    ("storage", &[("Quotas", "administration#quotas"), ("Deduplication", "deduplication"), ("Cold storage", "cold-storage"), ("Backups", "backups")]),
    ("users", &[("Managing users", "accounts#manage-users")]),
];

/// The pages below `/user/settings`.
#[rustfmt::skip]
const USER_SETTINGS: &[Rule] = &[
    ("$", &[("Profile and avatar", "accounts#profile-and-avatar")]),
    ("account", &[("Email addresses", "accounts#email-addresses"), ("Passwords", "accounts#passwords-and-sessions")]),
    ("applications", &[("Access tokens", "accounts#access-tokens"), ("REST API", "api")]),
    ("deleted", &[("Deleting and restoring", "repositories#delete-and-restore")]),
    ("identities", &[("Single sign-on", "sso#accounts")]),
    ("keys", &[("Git over SSH", "git#ssh"), ("Signed commits", "security#signed-commits-and-tags")]),
    ("notifications", &[("Notifications", "notifications")]),
    ("oauth", &[("OAuth and OpenID Connect", "oauth")]),
    ("organization", &[("Joining an organisation", "organizations#joining")]),
    ("passkeys", &[("Passkeys", "security#passkeys")]),
    ("security", &[("Two-factor authentication", "security#two-factor-authentication"), ("Sessions", "security#sessions")]),
];

/// The pages that the settings of the site, users, organisations and repositories share.
#[rustfmt::skip]
const SETTINGS: &[Rule] = &[
    ("actions/environments", &[("Environments", "ci/settings#environments"), ("Deployments", "ci/deployments")]),
    ("actions/job-api", &[("GitHub's API in jobs", "github/jobs")]),
    ("actions/rules", &[("Rules for actions", "ci/rules")]),
    ("actions/runners|runner-groups", &[("Starting a runner", "ci#start-a-runner"), ("Runners and groups", "ci/settings#runners"), ("Executors", "ci/executors")]),
    ("actions/secrets|variables", &[("Secrets and variables", "ci/settings#secrets-and-variables")]),
    ("actions/usage", &[("Usage of actions", "ci/actions#usage-and-scans")]),
    ("actions", &[("CI policy", "ci/settings#policy")]),
    ("archiving", &[("Archive and deletion policies", "repositories#archive-and-deletion-policies")]),
    ("audit", &[("Audit log", "audit")]),
    ("audit-stream", &[("Streaming the audit log", "audit-stream")]),
    ("automations", &[("Automations", "automations")]),
    ("avatar", &[("Profile and avatar", "accounts#profile-and-avatar")]),
    ("blocked_users", &[("Blocking users", "web#stars-following-and-blocking")]),
    ("branches", &[("Branch rules", "protection#branch-rules"), ("Code owners", "code-owners"), ("Merge queue", "merging#merge-queue")]),
    ("collaboration", &[("Permission levels", "organizations#levels")]),
    ("apps", &[("Apps", "github/apps")]),
    ("installations", &[("Apps", "github/apps")]),
    ("unserved-calls", &[("GitHub's API", "github/rest")]),
    ("hooks", &[("Webhooks", "webhooks")]),
    ("invitations", &[("Invitations", "accounts#invitations")]),
    ("keys", &[("Git over SSH", "git#ssh")]),
    ("labels", &[("Labels and milestones", "issues#planning")]),
    ("mirrors", &[("Mirrors", "mirrors")]),
    ("properties", &[("Custom properties", "custom-properties")]),
    ("pulls", &[("Merging pull requests", "merging")]),
    ("purges", &[("A secret was pushed", "leaks")]),
    ("rule-insights", &[("Rule insights", "rule-insights")]),
    ("rulesets", &[("Rulesets", "protection#rulesets"), ("Editing a ruleset", "protection#editing-a-ruleset")]),
    ("security_analysis", &[("Security scanning", "scanning#settings"), ("Secret scanning", "scanning/secrets")]),
    ("service_accounts", &[("Service accounts", "service-accounts")]),
    ("tags", &[("Tag rules", "protection#tag-rules")]),
    ("transfer|transfers", &[("Transferring a repository", "organizations#transfer")]),
    ("two_factor", &[("Requiring two-factor authentication", "security#require-two-factor-authentication")]),
    ("policy", &[("Policies", "policies")]),
    ("ip_allow_list", &[("IP allow lists", "ip-allow-lists")]),
    ("usage", &[("Quotas", "administration#quotas"), ("Deduplication", "deduplication")]),
];

/// The pages below `/org/{org}`.
#[rustfmt::skip]
const ORGANIZATION: &[Rule] = &[
    ("insights", &[("Insights", "insights")]),
    ("members", &[("Roles", "organizations#roles"), ("Joining", "organizations#joining")]),
    ("settings/$", &[("Organisations and permissions", "organizations")]),
    ("teams", &[("Teams", "organizations#teams")]),
];

/// The pages below `/{owner}/-`.
#[rustfmt::skip]
const OWNER: &[Rule] = &[
    ("image-policy", &[("Container image scanning", "scanning/images")]),
    ("trusted-publishers", &[("Builds without stored secrets", "packages/trusted-publishing")]),
    ("package-imports", &[("Importing a registry", "packages/import")]),
    ("package-storage", &[("Package storage", "packages/storage")]),
    ("package-rules/keys", &[("Signing keys", "packages/signing-keys")]),
    ("package-rules/promote", &[("Promotion", "packages/promotion")]),
    ("package-rules", &[("Retention and replication", "packages/lifecycle"), ("Promotion", "packages/promotion"), ("Disconnected sites", "packages/disconnected")]),
    ("packages/container/*/*/scan", &[("Container image scanning", "scanning/images")]),
    ("packages", &[("Packages", "packages")]),
    ("projects", &[("Project boards", "boards"), ("Filter syntax", "boards#filters")]),
    ("registries/*/firewall", &[("The firewall", "packages/firewall")]),
    ("registries/*/versions", &[("Versions from upstreams", "packages/upstream-versions")]),
    ("registries", &[("Remote and virtual registries", "packages/upstreams")]),
    ("security", &[("Security scanning", "scanning"), ("Findings", "scanning/findings")]),
    ("signature-policy", &[("Required signatures", "packages/firewall#required-signatures")]),
];

/// The pages below `/{owner}/{repo}`.
#[rustfmt::skip]
const REPOSITORY: &[Rule] = &[
    ("actions/caches", &[("Caches", "ci/artifacts#caches")]),
    ("actions/runs", &[("Runs and logs", "ci/runs")]),
    ("actions", &[("Getting started with CI", "ci"), ("Workflow syntax", "ci/workflows"), ("Converting pipelines", "ci-conversion")]),
    ("activity", &[("Undoing a push", "undo")]),
    ("fork|forks", &[("Forks", "repositories#forks")]),
    ("insights", &[("Insights", "insights")]),
    ("issues/$", &[("Issues", "issues"), ("Search syntax", "issues#search")]),
    ("issues/new/choose", &[("Issue templates", "issues#templates")]),
    ("labels|milestones", &[("Labels and milestones", "issues#planning")]),
    ("packages", &[("Packages", "packages")]),
    ("projects", &[("Project boards", "boards"), ("Filter syntax", "boards#filters")]),
    ("pulls/$", &[("Pull requests", "pull-requests"), ("Reviews", "reviews"), ("Search syntax", "issues#search")]),
    ("pulls/*/conflicts", &[("Resolving conflicts", "pull-requests#resolve-conflicts")]),
    ("queue", &[("Merge queue", "merging#merge-queue")]),
    ("releases/$", &[("Releases", "releases")]),
    ("releases/new|edit", &[("Publishing a release", "releases#publish")]),
    ("security/dependencies", &[("Dependency scanning", "scanning/dependencies")]),
    ("security", &[("Security scanning", "scanning"), ("Findings", "scanning/findings")]),
    ("settings/$", &[("Repository settings", "repositories#settings")]),
    ("wiki/$", &[("Wikis", "wiki")]),
];

/// The pages that belong to no owner.
#[rustfmt::skip]
const SITE: &[Rule] = &[
    ("api/swagger", &[("REST API", "api"), ("GitHub's API", "github"), ("MCP server", "mcp")]),
    ("explore/actions", &[("Actions", "ci/actions")]),
    ("explore/packages", &[("Packages", "packages")]),
    ("issues|pulls/$", &[("Search syntax", "issues#search")]),
    ("notifications", &[("Notifications", "notifications")]),
    ("org/create", &[("Organisations and permissions", "organizations")]),
    ("repo/create", &[("Creating a repository", "repositories#create"), ("Pushing with git", "git#pushing")]),
    ("repo/migrate|imports", &[("Importing repositories", "import"), ("Mirrors", "mirrors")]),
    ("search/$", &[("Search", "search"), ("Code search syntax", "search#code"), ("Issue search syntax", "issues#search")]),
];

/// Returns the links to the manual for the page at an address.
pub(crate) fn links(uri: &Uri) -> Vec<HelpLink> {
    let path: Vec<&str> = uri.path().split('/').skip(1).collect();
    let topics = topics(&path).unwrap_or_default().iter();
    let general = topics.map(|&(label, name)| HelpLink {
        label,
        href: format!("{PATH}/{name}"),
    });
    let of_type = package_page(&path, uri.query()).map(|page| HelpLink {
        label: page.title(),
        href: page.url(),
    });
    of_type.into_iter().chain(general).collect()
}

fn topics(path: &[&str]) -> Option<&'static [Topic]> {
    match path {
        ["-", "admin", rest @ ..] => find(ADMINISTRATION, rest).or_else(|| find(SETTINGS, rest)),
        ["-", ..] => None,
        ["user", "settings", rest @ ..] => {
            find(USER_SETTINGS, rest).or_else(|| find(SETTINGS, rest))
        }
        ["org", _, "settings", rest @ ..] | [_, _, "settings", rest @ ..] if !rest.is_empty() => {
            find(SETTINGS, rest)
        }
        ["org", _, rest @ ..] if !rest.is_empty() => find(ORGANIZATION, rest),
        [_, "-", rest @ ..] => find(OWNER, rest),
        [_, _, rest @ ..] => find(SITE, path).or_else(|| find(REPOSITORY, rest)),
        _ => find(SITE, path),
    }
}

fn find(rules: &'static [Rule], path: &[&str]) -> Option<&'static [Topic]> {
    let rule = rules.iter().find(|(pattern, _)| matches(pattern, path));
    rule.map(|(_, topics)| *topics)
}

fn matches(pattern: &str, path: &[&str]) -> bool {
    let mut parts = pattern.split('/').enumerate();
    parts.all(|(index, part)| match path.get(index) {
        Some(segment) => part == "*" || part.split('|').any(|word| word == *segment),
        None => part == "$",
    })
}

/// Returns the page of the package type that an address names, in its path or as the filter of a list.
fn package_page(path: &[&str], query: Option<&str>) -> Option<&'static File> {
    let package_type = match path {
        [_, "-", "packages", name, ..] | [_, "-", "registries", "-", "new", _, name] => *name,
        [_, _, "packages"] | ["explore", "packages"] => {
            let mut pairs = query?.split('&');
            pairs.find_map(|pair| pair.strip_prefix("type="))?
        }
        _ => return None,
    };
    File::at(&format!("docs/packages/{package_type}.md"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::article::Article;

    #[test]
    fn every_topic_is_a_page_or_a_section_of_the_manual() {
        let tables = [
            ADMINISTRATION,
            USER_SETTINGS,
            SETTINGS,
            ORGANIZATION,
            OWNER,
            REPOSITORY,
            SITE,
        ];
        let mut rendered = BTreeMap::new();
        for &(_, target) in tables.concat().into_iter().flat_map(|(_, topics)| topics) {
            let (name, anchor) = target.split_once('#').unwrap_or((target, ""));
            let page = File::named(name).unwrap_or_else(|| panic!("{target} has no page"));
            if !anchor.is_empty() {
                let render = || Article::render(page).unwrap();
                let headings = rendered.entry(name).or_insert_with(render).headings();
                assert!(headings.iter().any(|it| it.anchor == anchor), "{target}");
            }
        }
    }

    #[test]
    fn a_page_gets_the_topics_of_its_address() {
        for (address, expected) in [
            ("/-/admin/hooks/3", "webhooks"),
            ("/org/acme/settings/hooks", "webhooks"),
            ("/org/acme/settings", "organizations"),
            ("/alice/app/settings", "repositories#settings"),
            ("/alice/app/settings/keys", "git#ssh"),
            (
                "/user/settings/keys",
                "git#ssh security#signed-commits-and-tags",
            ),
            (
                "/alice/app/settings/actions/variables/new",
                "ci/settings#secrets-and-variables",
            ),
            ("/alice/app/issues?q=bug", "issues issues#search"),
            ("/alice/-/packages/npm/left-pad", "packages/npm packages"),
            (
                "/alice/-/packages?q=a&type=cargo",
                "packages/cargo packages",
            ),
            ("/alice/-/packages/setup", "packages"),
            ("/repo/imports/authors/acme", "import mirrors"),
            ("/alice/app/issues/1", ""),
            ("/alice/app/src/branch/main/settings/hooks", ""),
            ("/-/help/packages", ""),
            ("/alice/search", ""),
            ("/", ""),
        ] {
            let links = links(&address.parse().unwrap());
            let names: Vec<&str> = links.iter().map(|it| &it.href[PATH.len() + 1..]).collect();
            assert_eq!(names.join(" "), expected, "{address}");
        }
    }
}
