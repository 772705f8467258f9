//! SARIF uploads and their analyses, and the alerts about code, dependencies and secrets.

mod alerts;
mod analyses;
mod listing;
mod uploads;

use domain::{Action, Unit};
use github_core::{Error, Result, Routes};
use review_findings::AlertKind;
use review_findings::Scope;

use crate::request::Request;

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}/code-scanning", rest].concat();
    alert_routes("code-scanning", AlertKind::Code)
        .merge(alert_routes("dependabot", AlertKind::Dependency))
        .merge(alert_routes("secret-scanning", AlertKind::Secret))
        .get(
            "/repos/{owner}/{repo}/secret-scanning/alerts/{alert_number}/locations",
            alerts::locations,
        )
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

fn alert_routes(area: &str, kind: AlertKind) -> Routes {
    let of = |holder: &str| format!("{holder}/{area}/alerts");
    let one = of("/repos/{owner}/{repo}") + "/{alert_number}";
    Routes::new()
        .get(&of("/repos/{owner}/{repo}"), listing::of_repository)
        .get(&of("/orgs/{org}"), listing::of_organization)
        .get(&of("/enterprises/{enterprise}"), listing::of_site)
        .get(&one, alerts::show)
        .patch(&one, alerts::edit)
        .with(kind)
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
