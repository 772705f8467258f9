//! What CI knows about a pull request beyond its statuses.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::Repository;
use domain::statuses::Status;
use git_id::ObjectId;
use review_protection::{EffectiveRules, ExpectedCheck, RequiredCheck};
use review_pulls::Pull;

use crate::error::Result;
use crate::{MergeGroup, Merger};

/// What checks report on: the head of a pull request, or its merge group.
#[derive(Clone, Copy, Debug)]
pub struct CheckSubject<'a> {
    /// The pull request.
    pub pull: &'a Pull,
    /// Its group, if the merge queue tests that.
    pub group: Option<&'a MergeGroup>,
}

impl<'a> CheckSubject<'a> {
    /// Returns the head of a pull request as a subject.
    pub fn head(pull: &'a Pull) -> Self {
        Self { pull, group: None }
    }

    /// Returns the commit that gets the statuses.
    pub fn commit(self) -> ObjectId {
        self.group
            .map_or_else(|| self.pull.head(), |group| group.commit)
    }
}

/// The workflows of CI. Each method costs the same statements for any number of subjects.
#[async_trait]
pub trait Workflows: Debug + Send + Sync {
    /// Returns for each subject the checks of its base's workflows. A list may be empty if none is filtered out.
    async fn expected_checks(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
    ) -> Result<Vec<Vec<ExpectedCheck>>>;
}

impl Merger {
    /// Connects CI. Without it, no check counts as skipped.
    #[must_use]
    pub fn with_workflows(mut self, workflows: impl Workflows + 'static) -> Self {
        self.workflows = Some(Arc::new(workflows));
        self
    }

    /// Compares the required checks with a subject's latest statuses. One that a path filter left out is skipped.
    #[boxed::future]
    pub async fn required_checks(
        &self,
        repository: &Repository,
        subject: CheckSubject<'_>,
        rules: &EffectiveRules,
        statuses: &[Status],
    ) -> Result<Vec<RequiredCheck>> {
        let mut checks = rules.required_checks(statuses);
        if checks.iter().any(RequiredCheck::is_missing) {
            let expected = self.expected_checks(repository, &[subject]).await?.concat();
            RequiredCheck::skip_filtered(&mut checks, &expected);
        }
        Ok(checks)
    }

    pub(crate) async fn expected_checks(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
    ) -> Result<Vec<Vec<ExpectedCheck>>> {
        match &self.workflows {
            Some(workflows) if !subjects.is_empty() => {
                workflows.expected_checks(repository, subjects).await
            }
            _ => Ok(vec![Vec::new(); subjects.len()]),
        }
    }
}
