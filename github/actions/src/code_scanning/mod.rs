//! Code scanning: SARIF uploads, their analyses, and alerts.

mod alerts;
mod analyses;
mod model;
mod uploads;

use domain::{Action, Unit};
use github_core::{Error, Result, Routes};
use review_findings::Scope;

use crate::request::Request;

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}/code-scanning", rest].concat();
    Routes::new()
        .get(&path("/alerts"), alerts::list)
        .get(&path("/alerts/{alert_number}"), alerts::show)
        .patch(&path("/alerts/{alert_number}"), alerts::edit)
        .get(&path("/alerts/{alert_number}/instances"), alerts::instances)
        .get(&path("/analyses"), analyses::list)
        .get(&path("/analyses/{analysis_id}"), analyses::show)
        .post(&path("/sarifs"), uploads::create)
        .get(&path("/sarifs/{sarif_id}"), uploads::status)
        // The action `upload-sarif` calls these, which GitHub does not document.
        .put(&path("/analysis"), uploads::create)
        .put(&path("/analysis/status"), uploads::discard_telemetry)
        .get(&path("/codeql-action/features"), uploads::features)
}

/// Limits a list to what the viewer may read, where `None` stands for all scopes. The findings of a
/// pull request are for its readers, and for jobs by their permission `security-events`.
fn readable(request: &Request, scope: Option<Scope>) -> Result<Option<Scope>> {
    let is_job = request.viewer().user().is_some_and(|it| it.job.is_some());
    match scope {
        _ if is_job
            || request
                .repo
                .allows(request.viewer(), Action::Read, Unit::Pulls) =>
        {
            Ok(scope)
        }
        Some(Scope::Pull(_)) => Err(Error::not_found()),
        _ => Ok(Some(Scope::DefaultBranch)),
    }
}
