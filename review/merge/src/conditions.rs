//! The conditions of the search qualifier `review:`.

use domain::{DbError, Repository};
use review_protection::Protection;
use review_pulls::Pulls;
use review_pulls::conditions::base;
use review_reviews::conditions::verdicts;
use tracker_core::{Condition, Kind, Verdict};

use crate::limits::BASE_BRANCHES;

/// Returns the condition for `approved`, `changes_requested` or `none`.
pub fn review(value: &str) -> Option<Condition> {
    let (approved, rejected) = (
        verdicts(Verdict::Approved, 1),
        verdicts(Verdict::ChangesRequested, 1),
    );
    match value {
        "approved" => Some(approved.and(rejected.negate())),
        "changes_requested" => Some(rejected),
        "none" => {
            Some(Condition::kind(Kind::Pull).and(Condition::any(vec![approved, rejected]).negate()))
        }
        _ => None,
    }
}

/// Matches open pull requests with fewer approvals than their base branch requires, and no objection.
/// Returns `None` without a repository, or if it has more than [`BASE_BRANCHES`].
#[boxed::future]
pub async fn review_required(
    protection: &Protection,
    repository: Option<&Repository>,
) -> Result<Option<Condition>, DbError> {
    let Some(repository) = repository else {
        return Ok(None);
    };
    let branches =
        Pulls::open_bases(&protection.state.forge.db, repository, BASE_BRANCHES + 1).await?;
    if branches.len() > BASE_BRANCHES {
        return Ok(None);
    }
    let required = protection.required_approvals(repository, &branches).await?;
    let lacking = branches
        .iter()
        .zip(required)
        .filter(|(_, count)| *count > 0)
        .map(|(branch, count)| base(branch).and(verdicts(Verdict::Approved, count).negate()));
    let settled = Condition::any(vec![
        Condition::closed(),
        verdicts(Verdict::ChangesRequested, 1),
    ]);
    Ok(Some(
        settled.negate().and(Condition::any(lacking.collect())),
    ))
}
