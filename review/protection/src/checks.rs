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
            // A context such as `test [linux]` is also taken literally.
            let pattern = Pattern::context(text).ok();
            let matches = |status: &&Status| {
                status.context == text || pattern.iter().any(|it| it.matches(&status.context))
            };
            let found: Vec<_> = statuses.iter().filter(matches).collect();
            RequiredCheck {
                pattern: text.to_owned(),
                contexts: found.iter().map(|it| it.context.clone()).collect(),
                state: StatusState::combine(found.iter().map(|it| it.state)),
            }
        };
        match self.status_check_contexts.as_slice() {
            _ if !self.enable_status_check => Vec::new(),
            [] => vec![check("*")],
            patterns => patterns.iter().map(|text| check(text)).collect(),
        }
    }
}
