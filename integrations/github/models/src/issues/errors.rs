//! The refusals about pull requests whose status or text clients match.

use github_core::Error;
use http::StatusCode;
use review_merge::{MergeError, RequirementKind};
use review_pulls::PullError;
use tracker_core::TrackerError;

const RESOURCE: &str = "PullRequest";

/// Converts an error from opening or editing a pull request. `head` is `OWNER:BRANCH`.
pub fn pull_error(error: PullError, head: &str, base: &str) -> Error {
    let message = match &error {
        PullError::Exists(_) | PullError::Tracker(TrackerError::DuplicatePull) => {
            format!("A pull request already exists for {head}.")
        }
        _ if error.is_without_commits() => {
            let branch = head.split_once(':').map_or(head, |it| it.1);
            format!("No commits between {base} and {branch}")
        }
        PullError::Conflict(_) | PullError::Tracker(TrackerError::Merged) => error.to_string(),
        _ => {
            return match error.field() {
                Some(field) => Error::invalid(RESOURCE, field, error.to_string()),
                None => error.into(),
            };
        }
    };
    Error::custom(RESOURCE, message)
}

/// Converts an error from merging.
pub fn merge_error(error: MergeError) -> Error {
    let lacks =
        |kind| matches!(&error, MergeError::Unmet(items) if items.iter().any(|it| it.kind == kind));
    let (status, summary) = match &error {
        MergeError::HeadMoved(_) => (StatusCode::CONFLICT, "Head branch was modified"),
        MergeError::QueueRequired => {
            return Error::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "Changes must be made through the merge queue",
            );
        }
        MergeError::Busy => (StatusCode::METHOD_NOT_ALLOWED, "Base branch was modified"),
        _ if lacks(RequirementKind::Draft) => (
            StatusCode::METHOD_NOT_ALLOWED,
            "Pull Request is still a draft",
        ),
        MergeError::Closed
        | MergeError::AlreadyMerged
        | MergeError::Unmet(_)
        | MergeError::NotFastForward
        | MergeError::RebaseDiffers => (
            StatusCode::METHOD_NOT_ALLOWED,
            "Pull Request is not mergeable",
        ),
        _ => return error.into(),
    };
    Error::new(status, format!("{summary}: {error}"))
}
