//! Connects CI to branch protection and to merging.

use async_trait::async_trait;
use ci_engine::{CheckMatcher, Engine, RequiredChecks};
use ci_triggers::Triggers;
use domain::{DbError, Repository};
use review_findings::Findings;
use review_merge::Merger;
use review_protection::Protection;
use review_reviews::Reviews;

/// Creates the merger and the triggers, and keeps the engine from skipping a required check for lack of a runner.
pub(crate) fn connect_merging(
    engine: &Engine,
    reviews: &Reviews,
    protection: &Protection,
    findings: &Findings,
) -> (Merger, Triggers) {
    engine.set_required_checks(ProtectedChecks(protection.clone()));
    let triggers = Triggers::new(engine, reviews).with_rules(protection);
    let merger = Merger::new(reviews, protection).with_findings(findings);
    (merger.with_workflows(triggers.clone()), triggers)
}

/// The checks of all branch rules. A status belongs to a commit, so any branch's run can satisfy one.
#[derive(Debug)]
struct ProtectedChecks(Protection);

#[async_trait]
impl RequiredChecks for ProtectedChecks {
    async fn matcher(&self, repository: &Repository) -> Result<CheckMatcher, DbError> {
        let rules = self.0.all_branch_rules(repository).await?;
        Ok(Box::new(move |context: &str, job: &str| {
            rules.iter().any(|rule| rule.lists_job(context, job))
        }))
    }
}
