//! The permissions of tokens. A scope such as `write:repository` stands for all of its category.

use crate::Unit;
use crate::tokens::{Category, Level};

/// One thing that a token may read or change. Its name is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TokenPermission {
    /// The names, descriptions, topics and collaborators of repositories.
    Metadata,
    /// Code, LFS objects, releases and wikis.
    Contents,
    /// Changes to workflow files.
    Workflows,
    /// Issues, labels and milestones.
    Issues,
    /// Pull requests with their diffs and reviews.
    PullRequests,
    /// Commit statuses.
    Statuses,
    /// Check runs.
    Checks,
    /// Workflow runs, logs, artifacts and caches.
    Actions,
    /// Deployments.
    Deployments,
    /// Security findings.
    SecurityEvents,
    /// The project boards of repositories.
    Projects,
    /// Packages and container images.
    Packages,
    /// The settings, visibility, protection rules, access and ownership of repositories.
    Administration,
    /// The webhooks of repositories, which receive their events.
    Webhooks,
    /// The CI variables and secrets of repositories.
    Secrets,
    /// The deletion of repositories.
    Deletion,
    /// The deletion of packages.
    PackageDeletion,
    /// The members and teams of organisations.
    Members,
    /// The project boards of organisations.
    OrganizationProjects,
    /// The webhooks of organisations.
    OrganizationWebhooks,
    /// The CI runners of organisations.
    OrganizationRunners,
    /// The audit logs of organisations and of the site.
    AuditLog,
    /// Profiles.
    Profile,
    /// The account's email addresses.
    Emails,
    /// The account's public SSH keys.
    SshKeys,
    /// The account's GPG keys.
    GpgKeys,
    /// The accounts that the account follows.
    Followers,
}

impl TokenPermission {
    /// Every permission, in the order in which pages list them.
    pub const ALL: [Self; 27] = [
        Self::Metadata,
        Self::Contents,
        Self::Workflows,
        Self::Issues,
        Self::PullRequests,
        Self::Statuses,
        Self::Checks,
        Self::Actions,
        Self::Deployments,
        Self::SecurityEvents,
        Self::Projects,
        Self::Packages,
        Self::Administration,
        Self::Webhooks,
        Self::Secrets,
        Self::Deletion,
        Self::PackageDeletion,
        Self::Members,
        Self::OrganizationProjects,
        Self::OrganizationWebhooks,
        Self::OrganizationRunners,
        Self::AuditLog,
        Self::Profile,
        Self::Emails,
        Self::SshKeys,
        Self::GpgKeys,
        Self::Followers,
    ];

    /// Returns its name in a scope, and in a workflow's `permissions`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Metadata => "metadata",
            Self::Contents => "contents",
            Self::Workflows => "workflows",
            Self::Issues => "issues",
            Self::PullRequests => "pull-requests",
            Self::Statuses => "statuses",
            Self::Checks => "checks",
            Self::Actions => "actions",
            Self::Deployments => "deployments",
            Self::SecurityEvents => "security-events",
            Self::Projects => "repository-projects",
            Self::Packages => "packages",
            Self::Administration => "administration",
            Self::Webhooks => "webhooks",
            Self::Secrets => "secrets",
            Self::Deletion => "repository-deletion",
            Self::PackageDeletion => "package-deletion",
            Self::Members => "members",
            Self::OrganizationProjects => "organization-projects",
            Self::OrganizationWebhooks => "organization-webhooks",
            Self::OrganizationRunners => "organization-runners",
            Self::AuditLog => "audit-log",
            Self::Profile => "profile",
            Self::Emails => "emails",
            Self::SshKeys => "ssh-keys",
            Self::GpgKeys => "gpg-keys",
            Self::Followers => "followers",
        }
    }

    /// Parses a name in any letter case, with hyphens or underscores.
    pub fn parse(name: &str) -> Option<Self> {
        let name = name.trim().to_ascii_lowercase().replace('_', "-");
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    /// Returns what it covers, for the token's owner: a noun phrase, or a verb phrase if it can only
    /// be written.
    pub fn description(self) -> &'static str {
        match self {
            Self::Metadata => "the names, descriptions, topics and collaborators of repositories",
            Self::Contents => "code, LFS objects, releases and wikis",
            Self::Workflows => "add and change workflow files, whose jobs get secrets and tokens",
            Self::Issues => "issues, labels and milestones",
            Self::PullRequests => "pull requests with their diffs and reviews",
            Self::Statuses => "commit statuses",
            Self::Checks => "check runs",
            Self::Actions => "workflow runs, logs, artifacts and caches",
            Self::Deployments => "deployments",
            Self::SecurityEvents => "security findings",
            Self::Projects => "the project boards of repositories",
            Self::Packages => "packages and container images",
            Self::Administration => {
                "the settings, visibility, protection rules, access and ownership of repositories"
            }
            Self::Webhooks => "the webhooks of repositories, which receive their events",
            Self::Secrets => {
                "the CI variables and secrets of repositories; a stored secret is never shown"
            }
            Self::Deletion => "delete, restore and purge repositories",
            Self::PackageDeletion => "delete packages and their versions",
            Self::Members => "the members and teams of organisations",
            Self::OrganizationProjects => "the project boards of organisations",
            Self::OrganizationWebhooks => "the webhooks of organisations",
            Self::OrganizationRunners => "the CI runners of organisations",
            Self::AuditLog => "the audit logs of organisations and of the site",
            Self::Profile => "profiles, including your own",
            Self::Emails => "your email addresses",
            Self::SshKeys => "your public SSH keys",
            Self::GpgKeys => "your GPG keys",
            Self::Followers => "whom you follow",
        }
    }

    /// Returns the levels that it can have, the lowest first.
    pub fn levels(self) -> &'static [Level] {
        match self {
            Self::Metadata | Self::AuditLog | Self::Profile | Self::Emails | Self::SshKeys => {
                &[Level::Read]
            }
            Self::Workflows | Self::Deletion | Self::PackageDeletion => &[Level::Write],
            _ => &[Level::Read, Level::Write],
        }
    }

    /// Returns the category whose scopes include it.
    pub fn category(self) -> Category {
        match self {
            Self::Metadata
            | Self::Contents
            | Self::Workflows
            | Self::PullRequests
            | Self::Statuses
            | Self::Checks
            | Self::Actions
            | Self::Deployments
            | Self::SecurityEvents
            | Self::Projects
            | Self::Administration
            | Self::Webhooks
            | Self::Secrets
            | Self::Deletion => Category::Repository,
            Self::Issues => Category::Issue,
            Self::Packages | Self::PackageDeletion => Category::Package,
            Self::Members
            | Self::OrganizationProjects
            | Self::OrganizationWebhooks
            | Self::OrganizationRunners
            | Self::AuditLog => Category::Organization,
            Self::Profile | Self::Emails | Self::SshKeys | Self::GpgKeys | Self::Followers => {
                Category::User
            }
        }
    }

    /// Returns whether it concerns settings or deletion, and not the daily work in a repository.
    pub fn is_administrative(self) -> bool {
        matches!(
            self,
            Self::Administration
                | Self::Webhooks
                | Self::Secrets
                | Self::Deletion
                | Self::PackageDeletion
        )
    }

    /// Returns the level of its category that includes `level`. A scope that only reads shows no
    /// settings.
    pub(crate) fn category_level(self, level: Level) -> Level {
        if self.is_administrative() {
            Level::Write
        } else {
            level
        }
    }

    /// Returns the permission that covers a unit.
    pub fn of_unit(unit: Unit) -> Self {
        match unit {
            Unit::Code | Unit::Releases | Unit::Wiki => Self::Contents,
            Unit::Issues => Self::Issues,
            Unit::Pulls => Self::PullRequests,
            Unit::Packages => Self::Packages,
            Unit::Actions => Self::Actions,
            Unit::Projects => Self::Projects,
        }
    }
}
