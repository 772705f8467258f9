//! Findings as alerts of code scanning, Dependabot and secret scanning.

mod code;
mod dependency;

use domain::Repository;
use github_core::models::SimpleUser;
use github_core::{Time, Urls};
use review_findings::{AlertKind, DismissReason, State, StoredFinding};
use serde_json::{Value, json};

pub use code::{Instance, Tool, levels};
pub use dependency::{ecosystem, ghsa_id};

/// Returns GitHub's name for the reason of a dismissal.
pub fn reason_name(kind: AlertKind, reason: DismissReason) -> &'static str {
    match (kind, reason) {
        (AlertKind::Dependency, DismissReason::FalsePositive) => "inaccurate",
        (AlertKind::Dependency, DismissReason::UsedInTests) => "not_used",
        (AlertKind::Dependency, _) => "tolerable_risk",
        (AlertKind::Secret, DismissReason::FalsePositive) => "false_positive",
        (AlertKind::Secret, DismissReason::WontFix) => "wont_fix",
        (AlertKind::Secret, DismissReason::UsedInTests) => "used_in_tests",
        _ => reason.as_str(),
    }
}

/// Builds the model of an alert of a repository with this default branch.
pub fn model(
    kind: AlertKind,
    urls: &Urls,
    (repository, branch): (&Repository, &str),
    finding: &StoredFinding,
    dismissed_by: Option<SimpleUser>,
) -> Value {
    let changed = finding.resolved_at.or(finding.dismissed_at).map(Time::from);
    let reason = finding.dismissed_reason.map(|it| reason_name(kind, it));
    let comment = finding
        .dismissed_comment
        .as_ref()
        .filter(|it| !it.is_empty());
    let url = |area: &str, rest: &str| {
        urls.repo_api(repository, format!("/{area}/alerts/{}{rest}", finding.id))
    };
    let mut model = match kind {
        AlertKind::Code => {
            return json!(code::Alert::new(
                urls,
                repository,
                finding,
                dismissed_by,
                branch
            ));
        }
        AlertKind::Dependency => dependency::add_advisory(
            finding,
            json!({
                "url": url("dependabot", ""), "state": finding.state, "fixed_at": finding.resolved_at.map(Time::from),
                "dismissed_at": finding.dismissed_at.map(Time::from), "dismissed_by": dismissed_by,
                "dismissed_reason": reason, "dismissed_comment": comment,
            }),
        ),
        AlertKind::Secret => json!({
            "url": url("secret-scanning", ""), "locations_url": url("secret-scanning", "/locations"),
            "state": if finding.state == State::Open { "open" } else { "resolved" },
            "resolution": reason, "resolved_at": changed, "resolved_by": dismissed_by, "resolution_comment": comment,
            "secret_type": finding.rule, "secret_type_display_name": finding.title, "validity": "unknown",
        }),
    };
    let created = Time::from(finding.created_at);
    (model["number"], model["html_url"]) = (
        json!(finding.id),
        json!(urls.html(finding.page(repository))),
    );
    (model["created_at"], model["updated_at"]) =
        (json!(created), json!(changed.unwrap_or(created)));
    model
}
