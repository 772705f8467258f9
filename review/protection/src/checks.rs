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
    /// Their combined state: `Success`, `Pending` or `Failure`. `None` if none was reported, unless
    /// the check [is filtered out](Self::skip_filtered).
    pub state: Option<StatusState>,
    /// Whether the pattern may also be the name of a CI job.
    matches_job_names: bool,
}

/// A name of which only some parts may be known, with any text between them.
#[derive(Clone, Debug)]
pub struct CheckName(Vec<String>);

/// A check that a workflow of the base branch reports, unless it is filtered out.
#[derive(Clone, Debug)]
pub struct ExpectedCheck {
    /// The context of its status.
    pub context: CheckName,
    /// The name of its job, unless it is the status of the whole run.
    pub job_name: Option<CheckName>,
    /// Whether the workflow's path filter accepts none of the changed files.
    pub is_filtered_out: bool,
}

impl CheckName {
    /// Reads a name in which `unknown` stands for any text.
    pub fn new(text: &str, unknown: char) -> Self {
        Self(text.split(unknown).map(str::to_ascii_lowercase).collect())
    }

    /// Returns whether all of it is known.
    pub fn is_known(&self) -> bool {
        self.0.len() == 1
    }

    /// Returns the length of its known parts.
    pub fn known_bytes(&self) -> usize {
        self.0.iter().map(String::len).sum()
    }

    /// Returns it with a character for each unknown part that only a wildcard matches.
    fn sample(&self) -> String {
        self.0.join("\0")
    }

    /// Returns whether it can turn out to be a text in lower case.
    fn can_be(&self, text: &str) -> bool {
        let [first, middle @ .., last] = self.0.as_slice() else {
            return self.sample() == text;
        };
        let inner = text
            .strip_prefix(first.as_str())
            .and_then(|it| it.strip_suffix(last.as_str()));
        let rest = inner.and_then(|inner| {
            middle
                .iter()
                .try_fold(inner, |rest, part| Some(rest.split_once(part.as_str())?.1))
        });
        rest.is_some()
    }

    /// Returns whether the unknown parts could make it match a pattern with wildcards. It errs towards yes.
    fn could_match(&self, pattern: &str) -> bool {
        let start = pattern
            .split_once(['*', '?', '[', '{', '\\'])
            .map(|it| it.0);
        let own = self.0.first().filter(|_| !self.is_known());
        start
            .zip(own)
            .is_some_and(|(start, own)| own.starts_with(start) || start.starts_with(own.as_str()))
    }

    /// Returns whether enough is known to tell it from the names of other checks.
    fn is_distinct(&self) -> bool {
        self.is_known()
            || self
                .0
                .iter()
                .any(|part| part.contains(char::is_alphanumeric))
    }
}

impl RequiredCheck {
    /// Returns whether statuses were reported and all of them passed, or it is filtered out.
    pub fn has_passed(&self) -> bool {
        self.state.is_some_and(StatusState::has_passed)
    }

    /// Returns whether it waits for its first status.
    pub fn is_missing(&self) -> bool {
        self.state.is_none()
    }

    /// Marks those missing checks as `Skipped` that only workflows would report which are filtered out.
    pub fn skip_filtered(checks: &mut [Self], expected: &[ExpectedCheck]) {
        for check in checks {
            if check.is_missing() && check.is_filtered_out(expected) {
                check.state = Some(StatusState::Skipped);
            }
        }
    }

    fn is_filtered_out(&self, expected: &[ExpectedCheck]) -> bool {
        // A rule for all statuses also waits for outside services.
        if expected.is_empty() || self.pattern.chars().all(|it| it == '*') {
            return false;
        }
        let text = self.pattern.to_ascii_lowercase();
        let matches = check_matcher(&self.pattern, false);
        let mut is_skipped = false;
        for check in expected {
            let job = check.job_name.as_ref().filter(|_| self.matches_job_names);
            let job = job.filter(|name| name.can_be(&text));
            let is_context = matches(&check.context.sample(), None) || check.context.can_be(&text);
            if check.is_filtered_out {
                is_skipped |= is_context || job.is_some_and(CheckName::is_distinct);
            } else if is_context || job.is_some() || check.context.could_match(&text) {
                return false;
            }
        }
        is_skipped
    }
}

impl BranchSettings {
    /// Compares the rule with a commit's latest statuses. The result is empty if none is required.
    pub fn required_checks(&self, statuses: &[Status]) -> Vec<RequiredCheck> {
        let check = |text: &str| {
            let matches = check_matcher(text, self.status_check_job_names);
            let found = statuses
                .iter()
                .filter(|it| matches(&it.context, it.job_name()));
            let found: Vec<_> = found.collect();
            RequiredCheck {
                pattern: text.to_owned(),
                contexts: found.iter().map(|it| it.context.clone()).collect(),
                state: StatusState::combine(found.iter().map(|it| it.state)),
                matches_job_names: self.status_check_job_names,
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
        patterns.any(|text| check_matcher(text, self.status_check_job_names)(context, job_name))
    }

    pub(crate) fn check_patterns(&self) -> Vec<&str> {
        match self.status_check_contexts.as_slice() {
            _ if !self.enable_status_check => Vec::new(),
            [] => vec!["*"],
            patterns => patterns.iter().map(String::as_str).collect(),
        }
    }
}

/// Returns a test of a status's context and job name against one required check.
fn check_matcher(text: &str, matches_job_names: bool) -> impl Fn(&str, Option<&str>) -> bool {
    let pattern = Pattern::context(text).ok();
    move |context: &str, job_name: Option<&str>| {
        // A context such as `test [linux]` is also taken literally.
        context.eq_ignore_ascii_case(text)
            || pattern.iter().any(|it| it.matches(context))
            || (matches_job_names && job_name.is_some_and(|it| it.eq_ignore_ascii_case(text)))
    }
}
