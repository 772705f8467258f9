//! The exceptions to table ownership. Crates are named by their directories.

/// A crate, and tables of other crates.
pub(super) type Grant = (&'static str, &'static [&'static str]);

#[derive(Default)]
pub(super) struct Rules {
    /// Crates that are not checked, besides the test kits.
    pub(super) exempt: &'static [&'static str],
    /// Reads without a Cargo dependency on the owner.
    pub(super) reads: &'static [Grant],
    /// Inserts into the tables of other crates.
    pub(super) inserts: &'static [Grant],
    /// Any writes to the tables of other crates.
    pub(super) writes: &'static [Grant],
    /// Functions, with their crates, that write a table which the caller names. Each call counts as
    /// a write by the caller.
    pub(super) helpers: &'static [(&'static str, &'static str)],
}

pub(super) const RULES: Rules = Rules {
    exempt: &[
        // The databases and their backup handle all tables alike.
        "platform/postgres",
        "storage-node/backup",
        "integrations/backups",
        "storage-node/metadata",
        // The search indexes are separate databases.
        "tracker/index",
        "insights/search-index",
        // Tests and tools.
        "benches",
        "jepsen",
        "xtask",
    ],
    reads: &[
        ("ci/checks", &["ci_annotations"]),
        ("ci/web", &["pulls"]),
        ("forge/site", &["sso_grants"]),
        ("integrations/github/graphql", &["notifications"]),
        (
            "integrations/github/bridge",
            &["ci_archives", "issues", "milestones", "pulls", "webhooks"],
        ),
        ("integrations/github/ci-models", &["issues", "pulls"]),
        ("integrations/github/core", &["webhooks"]),
        (
            "integrations/notifications",
            &["review_comments", "review_threads", "reviews"],
        ),
        ("registry/upstream", &["ci_jobs", "ci_runs"]),
        (
            "insights/charts",
            &["ci_jobs", "ci_runs", "deployments", "issues", "reviews"],
        ),
        (
            "insights/monitoring",
            &[
                "audit_events",
                "ci_jobs",
                "repositories",
                "repository_sizes",
            ],
        ),
        ("review/analysis", &["registry_packages"]),
        ("review/reviews", &["devflow_pr_analysis"]),
        ("security/scanners", &["review_comments", "reviews"]),
    ],
    // An import needs bulk inserts and updates with old dates and no events.
    inserts: &[("integrations/import", &["issue_attachments"])],
    writes: &[
        // A migration narrows the scopes of applications' tokens.
        ("forge/oauth", &["tokens"]),
        (
            "integrations/import",
            &[
                "issue_assignees",
                "issue_labels",
                "issue_posts",
                "issue_reactions",
                "issue_timeline",
                "issues",
                "labels",
                "milestones",
                "pull_revisions",
                "pulls",
                "release_assets",
                "releases",
                "review_comments",
                "review_threads",
                "reviews",
            ],
        ),
    ],
    helpers: &[
        ("platform/domain", "replace_in_column"),
        ("review/findings", "purge_rows"),
        ("tracker/core", "delete_some"),
    ],
};
