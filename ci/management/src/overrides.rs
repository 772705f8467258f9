//! Recording that an environment's rules were relaxed for jobs that wait for it.

use ci_engine::{Environment, EnvironmentRules, Result, RunId};
use domain::audit::Event;
use platform_db::{Statement, sql};
use scan_core::Severity;

use crate::scope::ScopeSettings;

/// The most waiting runs of a repository that are read.
const WAITING_RUNS: u64 = 1000;

/// Returns the names of the rules that are easier to meet in `new`.
fn relaxed(old: &EnvironmentRules, new: &EnvironmentRules) -> Vec<&'static str> {
    let has_new_reviewer = new.admins_may_review && !old.admins_may_review
        || new.users.iter().any(|it| !old.users.contains(it))
        || new.teams.iter().any(|it| !old.teams.contains(it));
    let [old_gate, new_gate] =
        [old, new].map(|it| it.block_on_findings.as_deref().and_then(Severity::parse));
    let rules = [
        (
            "reviewers",
            old.has_reviewers() && (has_new_reviewer || !new.has_reviewers()),
        ),
        (
            "prevent_self_review",
            old.prevent_self_review && !new.prevent_self_review,
        ),
        ("wait_timer", new.wait_minutes < old.wait_minutes),
        (
            "findings",
            old_gate.is_some_and(|old| new_gate.is_none_or(|new| new > old)),
        ),
    ];
    rules.iter().filter(|it| it.1).map(|it| it.0).collect()
}

impl ScopeSettings {
    /// Returns the audit event for new rules that ask less of waiting jobs than the present ones.
    pub(crate) async fn override_event(
        &self,
        old: &Environment,
        new: &EnvironmentRules,
    ) -> Result<Option<Statement>> {
        let (db, repository, unmet) = (
            &self.engine.db,
            self.repository()?,
            relaxed(&old.rules, new),
        );
        if unmet.is_empty() {
            return Ok(None);
        }
        let query = "SELECT DISTINCT run_id, environment FROM ci_jobs \
                     WHERE status = 'waiting' AND repository_id + 0 = $1 LIMIT $2";
        let mut waiting: Vec<(RunId, String)> = db
            .fetch_all(sql!(query, repository.key, WAITING_RUNS))
            .await?;
        let may_have_more = waiting.len() as u64 == WAITING_RUNS;
        waiting.retain(|(_, name)| name.to_lowercase() == old.name.to_lowercase());
        let runs = Vec::from_iter(waiting.iter().map(|(run, _)| run.to_string()));
        let event = Event::for_repository("ci.environment.override", repository)
            .detail("environment", &old.name)
            .detail("unmet", unmet.join(", "))
            .detail("runs", runs.join(", "));
        Ok((may_have_more || !runs.is_empty()).then(|| event.statement(db)))
    }
}
