//! The kinds of automation, and the right that each needs.

use platform_db::text_enum;

use crate::permissions::Rights;
use crate::{AccountId, RepositoryKey, Unit};

text_enum! {
    /// A kind of automation.
    pub enum Kind {
        /// A webhook of a repository, an owner or the site.
        Webhook = "webhook",
        /// A push mirror.
        PushMirror = "push_mirror",
        /// A pull mirror.
        PullMirror = "pull_mirror",
        /// A deploy key.
        DeployKey = "deploy_key",
        /// A rule that replicates packages to another site.
        PackageReplication = "package_replication",
        /// The schedules of one workflow.
        Schedule = "schedule",
        /// A CI runner of a repository or an owner.
        Runner = "runner",
        /// The token that registers such runners.
        RunnerToken = "runner_token",
        /// A token of a service account. It never pauses, but needs rotation when its issuer leaves.
        ServiceToken = "service_token",
        /// A stream of the audit log of the site or an organisation.
        AuditStream = "audit_stream",
        /// A [`SiteTask`](crate::automations::SiteTask). It is an automation only while a restore has paused it.
        SiteTask = "site_task",
    }
}

/// The owner of an automation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// The site.
    Site,
    /// A user or an organisation.
    Owner(AccountId),
    /// A repository.
    Repository(RepositoryKey),
}

impl Kind {
    pub(super) const ALL: [Self; 11] = [
        Self::Webhook,
        Self::PushMirror,
        Self::PullMirror,
        Self::DeployKey,
        Self::PackageReplication,
        Self::Schedule,
        Self::Runner,
        Self::RunnerToken,
        Self::ServiceToken,
        Self::AuditStream,
        Self::SiteTask,
    ];

    /// Returns its name in a sentence. The plural adds an `s`.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Webhook => "webhook",
            Self::PushMirror => "push mirror",
            Self::PullMirror => "pull mirror",
            Self::DeployKey => "deploy key",
            Self::PackageReplication => "replication rule",
            Self::Schedule => "scheduled workflow",
            Self::Runner => "runner",
            Self::RunnerToken => "runner registration token",
            Self::ServiceToken => "service token",
            Self::AuditStream => "audit stream",
            Self::SiteTask => "site task",
        }
    }

    /// Returns whether it gives content to somebody outside the site.
    pub fn sends_content(self) -> bool {
        !matches!(self, Self::PullMirror | Self::Schedule)
    }

    /// Returns whether it changes other systems by itself, or starts workflows that can.
    pub(super) fn writes_outside(self) -> bool {
        match self {
            Self::Webhook
            | Self::PushMirror
            | Self::PackageReplication
            | Self::Schedule
            | Self::AuditStream
            | Self::SiteTask => true,
            Self::PullMirror
            | Self::DeployKey
            | Self::Runner
            | Self::RunnerToken
            | Self::ServiceToken => false,
        }
    }

    /// Returns the right that is needed to set it up, and so to keep it working.
    pub(super) fn needed_right(self, place: Place) -> Rights {
        match (self, place) {
            (Self::Schedule, _) => Rights::to_write(Unit::Code),
            (Self::PackageReplication, _) | (_, Place::Repository(_)) => Rights::ADMINISTER,
            _ => Rights::OWN,
        }
    }
}
