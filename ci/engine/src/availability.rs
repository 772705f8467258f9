//! What the engine needs from other modules to handle jobs that no runner can take.

use std::fmt::Debug;

use async_trait::async_trait;
use ci_protocol::action_policy::matches_wildcard;
use domain::Repository;
use platform_db::DbError;

use crate::limits::message;
use crate::rules::{LEVELS, RuleChain};
use crate::{Conclusion, Engine};

/// Runners with the same labels and group.
#[derive(Clone, Debug)]
pub struct RunnerPool {
    /// Their labels, in lower case.
    pub labels: Vec<String>,
    /// The name of their group.
    pub group: String,
    /// Whether they take jobs now, or are started on demand.
    pub is_available: bool,
}

/// The runner that a job needs.
#[derive(Clone, Copy)]
pub(crate) struct Requirement<'a> {
    pub(crate) labels: &'a [String],
    pub(crate) group: &'a str,
}

impl Requirement<'_> {
    /// Returns whether a matching pool is available, or `None` if none matches.
    pub(crate) fn availability(self, pools: &[RunnerPool]) -> Option<bool> {
        let matching = pools.iter().filter(|pool| {
            self.labels.iter().all(|label| pool.labels.contains(label))
                && (self.group.is_empty() || self.group.to_lowercase() == pool.group.to_lowercase())
        });
        matching.map(|pool| pool.is_available).max()
    }

    /// Returns the message of a queued job, which says why no runner takes it.
    pub(crate) fn message(self, availability: Option<bool>) -> String {
        let labels = match self.labels {
            [] => None,
            [label] => Some(format!("with the label {label}")),
            labels => Some(format!("with the labels {}", labels.join(", "))),
        };
        let group = (!self.group.is_empty()).then(|| format!("in the group {}", self.group));
        let needed = Vec::from_iter(labels.into_iter().chain(group)).join(" ");
        message(&match availability {
            Some(true) => String::new(),
            Some(false) => format!("Every runner {needed} is offline, disabled or paused."),
            None => format!("This repository has no runner {needed}."),
        })
    }

    /// Returns the level of the innermost matching rule, and how it ends a job without a runner, unless the job waits.
    pub(crate) fn ending_rule(self, rules: &RuleChain) -> Option<(&'static str, Conclusion)> {
        let matches = |patterns: &[String]| {
            patterns.iter().any(|pattern| {
                pattern == "*" || self.labels.iter().any(|it| matches_wildcard(pattern, it))
            })
        };
        for (level, rules) in LEVELS.into_iter().zip(&rules.0).rev() {
            let rules = &rules.label_rules;
            if matches(&rules.wait) {
                return None;
            } else if matches(&rules.skip) {
                return Some((level, Conclusion::Skipped));
            } else if matches(&rules.fail) {
                return Some((level, Conclusion::Failure));
            }
        }
        None
    }
}

/// The source of [`RunnerPool`]s. It must not hold the engine.
#[async_trait]
pub trait RunnerDirectory: Debug + Send + Sync {
    /// Returns the pools that may take a repository's jobs, or `None` if there are too many to list.
    async fn pools(&self, repository: &Repository) -> Result<Option<Vec<RunnerPool>>, DbError>;
}

/// A test of a commit status's context and its job's name.
pub type CheckMatcher = Box<dyn Fn(&str, &str) -> bool + Send + Sync>;

/// The source of the checks that branch protection requires.
#[async_trait]
pub trait RequiredChecks: Debug + Send + Sync {
    /// Returns the test of whether any rule of a repository lists a check.
    async fn matcher(&self, repository: &Repository) -> Result<CheckMatcher, DbError>;
}

impl Engine {
    /// Returns the pools that may take a repository's jobs, if they are known.
    pub(crate) async fn pools(
        &self,
        repository: &Repository,
    ) -> Result<Option<Vec<RunnerPool>>, DbError> {
        match self.runners.get() {
            Some(runners) => runners.pools(repository).await,
            None => Ok(None),
        }
    }

    /// Sets the source of runners. Only the first call has an effect.
    pub fn set_runner_directory(&self, directory: impl RunnerDirectory + 'static) {
        self.runners.get_or_init(|| Box::new(directory));
    }

    /// Sets the source of required checks. Only the first call has an effect.
    pub fn set_required_checks(&self, checks: impl RequiredChecks + 'static) {
        self.required_checks.get_or_init(|| Box::new(checks));
    }
}
