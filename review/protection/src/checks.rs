//! Required commit statuses.

use domain::statuses::{Status, StatusState};

use crate::BranchSettings;
use crate::pattern::Pattern;

/// A required context, and how a commit stands with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequiredCheck {
    /// The pattern from the rule; `*` if the rule requires all statuses.
    pub pattern: String,
    /// The contexts of the statuses that match.
    pub contexts: Vec<String>,
    /// Their combined state: `Success`, `Pending` or `Failure`. `None` if none was reported.
    pub state: Option<StatusState>,
}

impl RequiredCheck {
    /// Returns whether statuses were reported and all of them passed.
    pub fn has_passed(&self) -> bool {
        self.state.is_some_and(StatusState::has_passed)
    }
}

impl BranchSettings {
    /// Compares the rule with a commit's latest statuses. The result is empty if none is required.
    pub fn required_checks(&self, statuses: &[Status]) -> Vec<RequiredCheck> {
        let check = |text: &str| {
            let matches = self.check_matcher(text);
            let found = statuses
                .iter()
                .filter(|it| matches(&it.context, it.job_name()));
            let found: Vec<_> = found.collect();
            RequiredCheck {
                pattern: text.to_owned(),
                contexts: found.iter().map(|it| it.context.clone()).collect(),
                state: StatusState::combine(found.iter().map(|it| it.state)),
            }
        };
        self.check_patterns().into_iter().map(check).collect()
    }

    /// Returns whether the rule's list of required checks has a CI job, by name or by a pattern.
    pub fn lists_job(&self, context: &str, job_name: &str) -> bool {
        !self.status_check_contexts.is_empty() && self.requires_check(context, Some(job_name))
    }

    pub(crate) fn requires_check(&self, context: &str, job_name: Option<&str>) -> bool {
        let mut patterns = self.check_patterns().into_iter();
        patterns.any(|text| self.check_matcher(text)(context, job_name))
    }

    pub(crate) fn check_patterns(&self) -> Vec<&str> {
        match self.status_check_contexts.as_slice() {
            _ if !self.enable_status_check => Vec::new(),
            [] => vec!["*"],
            patterns => patterns.iter().map(String::as_str).collect(),
        }
    }

    /// Returns a test of a status's context and job name against one required check.
    fn check_matcher(&self, text: &str) -> impl Fn(&str, Option<&str>) -> bool {
        let pattern = Pattern::context(text).ok();
        move |context: &str, job_name: Option<&str>| {
            // A context such as `test [linux]` is also taken literally.
            context.eq_ignore_ascii_case(text)
                || pattern.iter().any(|it| it.matches(context))
                || (self.status_check_job_names
                    && job_name.is_some_and(|it| it.eq_ignore_ascii_case(text)))
        }
    }
}
