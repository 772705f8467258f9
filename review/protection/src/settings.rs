//! The settings of a branch rule, and what they allow.

use std::time::Duration;

use domain::TeamId;
use domain::repositories::MergeMethod;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::limits::{
    APPROVALS, DEFAULT_QUEUE_BUILDS, DEFAULT_QUEUE_MINUTES, LIST_ITEMS, QUEUE_BUILDS, QUEUE_MINUTES,
};
use crate::pattern::{Pattern, check_text};
use crate::people::{ListChange, Names};
use crate::{Allowlist, BranchRule, Person, ProtectionError};

/// Defines the stored settings, in which lists hold ids, and their form in REST and on pages, in
/// which lists hold names and every field is optional.
macro_rules! settings {
    (
        values { $($(#[$doc:meta])* $name:ident: $type:ty = $default:expr,)* }
        lists { $($(#[$list_doc:meta])* $list:ident: $users:ident + $teams:ident,)* }
    ) => {
        /// The settings of a branch rule. The names of values are those of the REST API.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default)]
        pub struct BranchSettings {
            $($(#[$doc])* pub $name: $type,)*
            $($(#[$list_doc])* pub $list: Allowlist,)*
            /// The only merge methods that a ruleset allows; empty for all.
            #[serde(skip)]
            pub merge_methods: Vec<String>,
            /// The teams whose approval a ruleset requires for some files.
            #[serde(skip)]
            pub required_reviewers: Vec<crate::RequiredReviewer>,
        }

        impl Default for BranchSettings {
            fn default() -> Self {
                Self { $($name: $default,)* $($list: Allowlist::default(),)* merge_methods: Vec::new(), required_reviewers: Vec::new() }
            }
        }

        /// The fields of a branch rule. In a request, absent ones keep their value or default.
        #[derive(Debug, Serialize, Deserialize, ToSchema)]
        pub(crate) struct BranchProtectionOption {
            /// The name of a branch, or a pattern such as `release/**`. An organisation's rule may
            /// have `~DEFAULT_BRANCH`.
            pub(crate) rule_name: Option<String>,
            /// The former name of `rule_name`. Only creation reads it.
            pub(crate) branch_name: Option<String>,
            /// Every matching rule applies. Of several merge queues, the lowest priority provides the settings.
            pub(crate) priority: Option<u32>,
            /// Only for an organisation: patterns for the names of its repositories; by default `*`.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub(crate) repositories: Option<Vec<String>>,
            /// Only for an organisation: patterns for the repositories that are exempt.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub(crate) excluded_repositories: Option<Vec<String>>,
            $($(#[$doc])* $name: Option<$type>,)*
            $($(#[$list_doc])* $users: Option<Vec<String>>, $teams: Option<Vec<String>>,)*
        }

        impl BranchProtectionOption {
            /// Describes a rule with all fields present.
            pub(crate) fn of(rule: &BranchRule, names: &Names) -> Self {
                let settings = rule.settings.clone();
                let is_name = rule.is_for_one_branch();
                Self {
                    rule_name: Some(rule.pattern.clone()),
                    branch_name: Some(if is_name { rule.pattern.clone() } else { String::new() }),
                    priority: Some(rule.priority),
                    repositories: rule.selection.as_ref().map(|it| it.included.clone()),
                    excluded_repositories: rule.selection.as_ref().map(|it| it.excluded.clone()),
                    $($name: Some(settings.$name),)*
                    $(
                        $users: Some(names.users(&settings.$list)),
                        $teams: Some(names.teams(&settings.$list)),
                    )*
                }
            }

            /// Sets the values that are present, and returns the changes to make to the lists.
            pub(crate) fn apply(self, settings: &mut BranchSettings) -> Vec<ListChange<'_>> {
                $(if let Some(value) = self.$name { settings.$name = value; })*
                vec![$(ListChange {
                    list: &mut settings.$list,
                    users: (stringify!($users), self.$users),
                    teams: (stringify!($teams), self.$teams),
                },)*]
            }
        }

        impl BranchSettings {
            pub(crate) fn lists(&self) -> Vec<&Allowlist> {
                vec![$(&self.$list,)*]
            }

            pub(crate) fn lists_mut(&mut self) -> Vec<&mut Allowlist> {
                vec![$(&mut self.$list,)*]
            }
        }
    };
}

settings! {
    values {
        /// Whether pushes are allowed. Otherwise only merges change the branch.
        enable_push: bool = false,
        /// Whether only the listed users and teams may push.
        enable_push_whitelist: bool = false,
        /// Whether deploy keys count as listed for pushes.
        push_whitelist_deploy_keys: bool = false,
        /// Whether those who may push may also rewrite history.
        enable_force_push: bool = false,
        /// Whether only the listed users and teams may force-push.
        enable_force_push_allowlist: bool = false,
        /// Whether deploy keys count as listed for force-pushes.
        force_push_allowlist_deploy_keys: bool = false,
        /// Whether those who may push may delete the branch.
        enable_deletion: bool = false,
        /// Whether only the listed users and teams may merge.
        enable_merge_whitelist: bool = false,
        /// Whether a merge needs passing commit statuses.
        enable_status_check: bool = false,
        /// Patterns of the required contexts. Without any, all reported statuses must pass.
        status_check_contexts: Vec<String> = Vec::new(),
        /// Whether a required context also stands for the CI jobs with exactly that name.
        status_check_job_names: bool = false,
        /// The number of approvals that a merge needs.
        required_approvals: u32 = 0,
        /// Whether only the reviews of the listed users and teams count.
        enable_approvals_whitelist: bool = false,
        /// Whether a request for changes blocks a merge.
        block_on_rejected_reviews: bool = false,
        /// Whether a pending request for a review that would count blocks a merge.
        block_on_official_review_requests: bool = false,
        /// Whether the head must contain the base branch.
        block_on_outdated_branch: bool = false,
        /// Whether approvals are dismissed when a push alters the diff.
        dismiss_stale_approvals: bool = false,
        /// Whether approvals of earlier changes do not count. On in a new rule, unless it sets `dismiss_stale_approvals`.
        ignore_stale_approvals: bool = true,
        /// Whether the last pusher cannot approve, and someone else must approve the latest changes.
        require_last_push_approval: bool = false,
        /// Whether an owner of each changed file must approve.
        require_code_owner_approval: bool = false,
        /// Whether every review thread must be resolved.
        require_resolved_threads: bool = false,
        /// Whether the security scans must finish without an open critical finding.
        block_on_critical_findings: bool = false,
        /// Whether every new commit needs a verified signature.
        require_signed_commits: bool = false,
        /// Whether merge commits are refused.
        require_linear_history: bool = false,
        /// Patterns of files that may not change, separated by semicolons.
        protected_file_patterns: String = String::new(),
        /// Patterns of files that every writer may push changes to, separated by semicolons.
        unprotected_file_patterns: String = String::new(),
        /// Whether administrators must meet the requirements for merging too.
        block_admin_merge_override: bool = true,
        /// Whether the listed users and teams may merge despite unmet requirements.
        enable_bypass_allowlist: bool = false,
        /// Whether the people on the bypass list may also push without a pull request.
        bypass_allowlist_pushes: bool = false,
        /// Whether the required checks apply to the people on the bypass list.
        bypass_allowlist_needs_checks: bool = false,
        /// Whether administrators whom the requirements do not bind may push without a pull request.
        enable_admin_push: bool = false,
        /// Whether writers may push a commit whose required checks have passed, while nothing else is required.
        enable_checked_push: bool = false,
        /// Whether merges go through the merge queue.
        enable_merge_queue: bool = false,
        /// The queue's merge method; empty to let the user who adds a pull request choose.
        merge_queue_method: String = String::new(),
        /// How many entries of the queue are tested at once.
        merge_queue_builds: u32 = DEFAULT_QUEUE_BUILDS,
        /// How many minutes the queue waits for an entry's statuses.
        merge_queue_timeout_minutes: u32 = DEFAULT_QUEUE_MINUTES,
    }
    lists {
        /// The accounts that may push.
        pushers: push_whitelist_usernames + push_whitelist_teams,
        /// The accounts that may force-push.
        force_pushers: force_push_allowlist_usernames + force_push_allowlist_teams,
        /// The accounts that may merge.
        mergers: merge_whitelist_usernames + merge_whitelist_teams,
        /// Whose reviews count.
        approvers: approvals_whitelist_username + approvals_whitelist_teams,
        /// The accounts that may merge despite unmet requirements.
        bypassers: bypass_allowlist_usernames + bypass_allowlist_teams,
    }
}

impl BranchProtectionOption {
    /// Returns the settings from which a new rule with these fields starts.
    pub(crate) fn defaults(&self) -> BranchSettings {
        BranchSettings {
            ignore_stale_approvals: self.dismiss_stale_approvals.is_none(),
            ..BranchSettings::default()
        }
    }
}

impl BranchSettings {
    /// Returns whether a push of other changes costs a pull request its approvals, which is one setting on GitHub.
    pub fn drops_stale_approvals(&self) -> bool {
        let needs_approval = self.required_approvals > 0 || self.require_code_owner_approval;
        self.dismiss_stale_approvals || self.ignore_stale_approvals && needs_approval
    }

    /// Returns whether a person may push.
    pub fn may_push(&self, person: &Person) -> bool {
        let has_keys = self.push_whitelist_deploy_keys;
        let is_listed = self.pushers.includes(person) || (person.is_deploy_key() && has_keys);
        person.may_write() && self.enable_push && (!self.enable_push_whitelist || is_listed)
    }

    /// Returns whether a person may rewrite history.
    pub fn may_force_push(&self, person: &Person) -> bool {
        let has_keys = self.force_push_allowlist_deploy_keys;
        let is_listed = self.force_pushers.includes(person) || (person.is_deploy_key() && has_keys);
        self.may_push(person)
            && self.enable_force_push
            && (!self.enable_force_push_allowlist || is_listed)
    }

    /// Returns whether a person may merge pull requests.
    pub fn may_merge(&self, person: &Person) -> bool {
        person.may_write() && (!self.enable_merge_whitelist || self.mergers.includes(person))
    }

    /// Returns whether a person's approval, request for changes or pending review counts.
    pub fn counts_review(&self, person: &Person) -> bool {
        match self.enable_approvals_whitelist {
            true => self.approvers.includes(person),
            false => person.may_write(),
        }
    }

    /// Returns whether a pending request for a team's review counts.
    pub fn counts_team(&self, team: TeamId) -> bool {
        !self.enable_approvals_whitelist || self.approvers.teams.contains(&team)
    }

    /// Returns whether a merge method can produce what the rule requires.
    pub fn allows_method(&self, method: MergeMethod) -> bool {
        let listed = &self.merge_methods;
        if !listed.is_empty() && !listed.iter().any(|it| it == method.as_str()) {
            return false;
        }
        match method {
            MergeMethod::Merge | MergeMethod::RebaseMerge => !self.require_linear_history,
            MergeMethod::Rebase | MergeMethod::Squash | MergeMethod::FastForward => true,
        }
    }

    /// Returns the method that the merge queue must use, if the rule names one.
    pub fn queue_method(&self) -> Option<MergeMethod> {
        MergeMethod::parse(&self.merge_queue_method)
    }

    /// Returns how long the merge queue waits for an entry's statuses.
    pub fn queue_timeout(&self) -> Duration {
        Duration::from_secs(u64::from(self.merge_queue_timeout_minutes) * 60)
    }

    /// Drops blank contexts, and refuses values that cannot work.
    pub(crate) fn normalize(&mut self) -> Result<(), ProtectionError> {
        let contexts = self.status_check_contexts.iter().map(|it| it.trim());
        let contexts = contexts.filter(|it| !it.is_empty()).map(str::to_owned);
        self.status_check_contexts = contexts.collect();
        let count = |count: usize| match count <= LIST_ITEMS {
            true => Ok(()),
            false => Err(format!("at most {LIST_ITEMS} patterns are allowed")),
        };
        let files = |list: &str| {
            count(list.split(';').count()).and_then(|()| Pattern::files(list).map(drop))
        };
        let within = |value: u32, least: u32, most: u32| match (least..=most).contains(&value) {
            true => Ok(()),
            false => Err(format!("the number must be from {least} to {most}")),
        };
        let contexts = &self.status_check_contexts;
        let contexts =
            count(contexts.len()).and(contexts.iter().try_for_each(|text| check_text(text)));
        let minutes = within(self.merge_queue_timeout_minutes, 1, QUEUE_MINUTES);
        let results = [
            ("status_check_contexts", contexts),
            (
                "required_approvals",
                within(self.required_approvals, 0, APPROVALS),
            ),
            (
                "protected_file_patterns",
                files(&self.protected_file_patterns),
            ),
            (
                "unprotected_file_patterns",
                files(&self.unprotected_file_patterns),
            ),
            (
                "merge_queue_builds",
                within(self.merge_queue_builds, 1, QUEUE_BUILDS),
            ),
            ("merge_queue_timeout_minutes", minutes),
        ];
        for (field, result) in results {
            result.map_err(|message| ProtectionError::invalid(field, message))?;
        }
        self.check_queue()
    }

    fn check_queue(&self) -> Result<(), ProtectionError> {
        let (field, message) = match self.queue_method() {
            None if self.merge_queue_method.is_empty() => return Ok(()),
            None | Some(MergeMethod::FastForward) => (
                "merge_queue_method",
                "use merge, rebase, rebase-merge or squash, or leave it empty",
            ),
            Some(method) if self.enable_merge_queue && !self.allows_method(method) => (
                "merge_queue_method",
                "a linear history needs rebase or squash",
            ),
            Some(_) => return Ok(()),
        };
        Err(ProtectionError::invalid(field, message))
    }
}
