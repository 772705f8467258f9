//! The module's error type.

use domain::permissions::Reason;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::ViewError;
use http::StatusCode;

use crate::limits::RULES;

/// An error from changing or evaluating a rule.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum ProtectionError {
    #[error("{field}: {message}")]
    Invalid {
        field: &'static str,
        message: String,
    },
    #[error("the rule does not exist")]
    NotFound,
    #[error("a rule with the pattern {0:?} already exists")]
    Exists(String),
    #[error("at most {RULES} branch rules, {RULES} tag rules and {RULES} rulesets are allowed")]
    TooManyRules,
    #[error("the rule was changed or deleted meanwhile; load it again")]
    Changed,
    #[error(
        "frontends of the previous release could not enforce this ruleset; finish upgrading the cluster first"
    )]
    Upgrading,
    #[error("{}", Reason::Archived)]
    Archived,
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ProtectionError {
    pub(crate) fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::Invalid { field, message }
    }
}

impl ToFailure for ProtectionError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooManyRules => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            // Gitea reports a duplicate with 403.
            Self::Exists(_) | Self::Archived => Failure::Forbidden,
            Self::Changed | Self::Upgrading => Failure::Conflict,
            Self::View(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Archived => StatusCode::LOCKED,
            _ => frontend_core::error::status(self.failure()),
        }
    }
}
