//! Which rows belong to a repository.
//!
//! The conditions run on the backup's copy, in which `own_repository` and `own_issues` hold the old ids.

const OWN: &str = "repository_id IN own_repository";
const OF_ISSUES: &str = "issue_id IN own_issues";

/// The tables that are copied, in the order of their foreign keys.
pub(super) const COPIED: &[(&str, &str)] = &[
    ("counters", "scope IN own_repository OR scope IN own_issues"),
    ("repository_topics", OWN),
    ("repository_licenses", OWN),
    (
        "labels",
        "owner_id IN own_repository AND is_organization = 0",
    ),
    ("milestones", OWN),
    ("issues", OWN),
    ("issue_posts", OF_ISSUES),
    ("issue_post_versions", OF_ISSUES),
    ("issue_timeline", OF_ISSUES),
    ("issue_labels", OF_ISSUES),
    ("issue_assignees", OF_ISSUES),
    ("issue_mentions", OF_ISSUES),
    ("issue_reviewers", OF_ISSUES),
    ("issue_reactions", OF_ISSUES),
    (
        "issue_relations",
        "issue_id IN own_issues AND other_id IN own_issues",
    ),
    (
        "sub_issues",
        "issue_id IN own_issues AND child_id IN own_issues",
    ),
    ("issue_redirects", OWN),
    ("issue_attachments", OWN),
    ("tracked_times", OWN),
    ("pulls", OWN),
    ("pull_revisions", OWN),
    // These three restrict who may approve a commit and which commits get secrets.
    ("commit_pushers", OWN),
    ("pull_initiators", OWN),
    ("renamed_branches", OWN),
    ("update_commits", OWN),
    ("reviews", OWN),
    ("review_threads", OWN),
    ("review_comments", OWN),
    ("releases", OWN),
    ("release_assets", OWN),
];

/// The other tables that a restore reads.
pub(super) const CONSULTED: &[&str] = &[
    "users",
    "repositories",
    "lfs_objects",
    "blob_recipes",
    "repository_properties",
];

/// The text columns that contain ids.
pub(super) const TEXTS_WITH_IDS: &[&str] = &["change", "reference_key", "pull_key"];

/// What the report calls the rows that are left out. A table that is not listed here appears under its own name.
pub(super) const LEFT_OUT: &[(&str, &[&str])] = &[
    ("collaborators", &["collaborators"]),
    ("grants to teams", &["team_repositories"]),
    ("deploy keys", &["keys"]),
    ("protection rules", &["protection_rules", "rulesets"]),
    ("commit statuses and checks", &["commit_statuses", "check_"]),
    (
        "records of CI, with its secrets and runners",
        &["ci_", "deployments"],
    ),
    (
        "records of scans and automated reviews",
        &["security_", "dependency_", "devflow_pr_", "coverage_"],
    ),
    ("stars and watchers", &["stars", "watches"]),
    ("cards of boards", &["board_"]),
    ("links from packages", &["registry_", "image_"]),
    // Derived data, and the audit log, which stays in the live site.
    (
        "",
        &[
            "access",
            "activities",
            "audit_events",
            "automations",
            "insight_",
            "notifications",
            "repository_sizes",
            "webhook_",
        ],
    ),
];
