//! REST routes, mounted for repositories, organisations and the signed-in user.

use axum::Json;
use axum::response::Response;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use review_findings::{DismissReason, Scan, Settings, State};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::context::{Administration, Context, FilterQuery, PullQuery, Result, Selection};
use crate::entry::SecurityFinding;
use crate::summary::SecuritySummary;
use crate::unchecked::AcceptUncheckedOption;
use crate::{report, update};

pub(crate) fn routes() -> ApiRouter {
    let mut all = ApiRouter::new();
    for (path, prefix, tag) in [
        ("/repos/{owner}/{repo}/security", "repo", "repository"),
        ("/orgs/{org}/security", "org", "organization"),
        ("/user/security", "user", "user"),
    ] {
        let mut routes = ApiRouter::new()
            .routes(routes!(list_findings))
            .routes(routes!(summary))
            .routes(routes!(report::export))
            .routes(routes!(get_settings, edit_settings));
        if prefix == "repo" {
            routes = routes.routes(routes!(get_finding, edit_finding));
            routes = routes.routes(routes!(update::get, update::request));
            routes = routes.routes(routes!(list_scans, request_scan));
            routes = routes.routes(routes!(accept_unchecked));
        }
        all = all.nest(path, routes.in_scope(prefix, tag));
    }
    all
}

/// Lists findings, the most severe first.
///
/// Those of an owner are on the default branches of the repositories whose code the caller may write.
#[utoipa::path(get, path = "/findings", operation_id = "ListSecurityFindings",
    params(PullQuery, FilterQuery, PageQuery), responses((status = 200, body = Vec<SecurityFinding>)))]
async fn list_findings(selection: Selection, paging: Paging) -> Result<Response> {
    let (page, base) = (
        selection.list(paging.slice()).await?,
        &selection.context.base,
    );
    let items = Vec::from_iter(page.items.into_iter().map(|it| it.into_model(base)));
    Ok(paging.respond(&items, page.total))
}

/// Gets a finding of the default branch or of a pull request.
#[utoipa::path(get, path = "/findings/{id}", operation_id = "GetSecurityFinding",
    params(("id" = i64, Path)), responses((status = 200, body = SecurityFinding)))]
async fn get_finding(context: Context) -> Result<Json<SecurityFinding>> {
    let entry = context.entry(&context.id).await?;
    Ok(Json(entry.into_model(&context.base)))
}

#[derive(Deserialize, ToSchema)]
struct EditSecurityFindingOption {
    /// `dismissed` or `open`.
    #[schema(value_type = Option<String>)]
    state: Option<State>,
    /// `false positive`, `won't fix`, `used in tests` or `revoked`.
    #[schema(value_type = Option<String>)]
    dismissed_reason: Option<DismissReason>,
    dismissed_comment: Option<String>,
    /// A short form: true dismisses it as a false positive, and false reopens it.
    false_positive: Option<bool>,
}

/// Dismisses or reopens a finding, on the default branch and in all pull requests.
#[utoipa::path(patch, path = "/findings/{id}", operation_id = "EditSecurityFinding", params(("id" = i64, Path)),
    request_body = EditSecurityFindingOption, responses((status = 200, body = SecurityFinding)))]
async fn edit_finding(
    context: Context,
    Body(edit): Body<EditSecurityFindingOption>,
) -> Result<Json<SecurityFinding>> {
    use {DismissReason::FalsePositive, State::Dismissed, State::Open};
    let entry = context.entry(&context.id).await?;
    let comment = edit.dismissed_comment.unwrap_or_default();
    let reason = match (edit.state, edit.dismissed_reason, edit.false_positive) {
        (Some(Dismissed), Some(reason), None) => Some(reason),
        (None | Some(Dismissed), None | Some(FalsePositive), Some(true)) => Some(FalsePositive),
        (Some(Open), None, None) | (None | Some(Open), None, Some(false)) if comment.is_empty() => {
            None
        }
        _ => {
            let message = "send `state` \"dismissed\" with a `dismissed_reason`, or \"open\" alone";
            return Err(ApiError::invalid(message));
        }
    };
    let dismissal = reason.map(|reason| (reason, comment.trim()));
    context.set_dismissal(&[entry], dismissal).await?;
    get_finding(context).await
}

/// Counts the open findings, and gets the trend of the last 90 days.
#[utoipa::path(get, path = "/summary", operation_id = "GetSecuritySummary", params(PullQuery),
    responses((status = 200, body = SecuritySummary)))]
async fn summary(selection: Selection) -> Result<Json<SecuritySummary>> {
    selection.summary().await.map(Json)
}

/// The latest scan of one source.
#[derive(Serialize, ToSchema)]
struct SecurityScan {
    scan_type: String,
    commit_sha: String,
    /// `queued`, `scanning`, `completed` or `failed`.
    status: &'static str,
    /// Whether it ended early.
    partial: bool,
    warnings: Vec<String>,
    /// The first files that it left out, each as `path: reason`.
    skipped: Vec<String>,
    skipped_count: u64,
    /// The number of those that needed a check. They come first.
    not_checked_count: u64,
    /// Whether somebody accepted them for the pull request.
    accepted: bool,
    started_at: String,
    completed_at: Option<String>,
}

/// Lists the latest scan of each source.
#[utoipa::path(get, path = "/scans", operation_id = "ListSecurityScans", params(PullQuery, PageQuery),
    responses((status = 200, body = Vec<SecurityScan>)))]
async fn list_scans(selection: Selection, paging: Paging) -> Result<Response> {
    let (findings, key) = (
        &selection.context.findings,
        selection.context.repository()?.key,
    );
    let (scans, total) = paging.cut(findings.scans(key, selection.scope).await?);
    let model = |scan: Scan| SecurityScan {
        not_checked_count: scan.unchecked_count,
        accepted: scan.is_accepted(),
        scan_type: scan.source,
        commit_sha: scan.commit_sha,
        status: scan.status.as_str(),
        partial: scan.is_partial,
        warnings: scan.warnings,
        skipped: scan.skipped.iter().map(ToString::to_string).collect(),
        skipped_count: scan.skipped_count,
        started_at: rfc3339(scan.started_at),
        completed_at: scan.completed_at.map(rfc3339),
    };
    Ok(paging.respond(&Vec::from_iter(scans.into_iter().map(model)), total))
}

#[derive(Deserialize, ToSchema)]
struct SecurityScanOption {
    /// The number of an open pull request. The default is the default branch.
    pull: Option<u64>,
}

/// Queues a whole new scan by every scanner of the server.
#[utoipa::path(post, path = "/scans", operation_id = "RequestSecurityScan", request_body = SecurityScanOption,
    responses((status = 202)))]
async fn request_scan(it: Selection, Body(body): Body<SecurityScanOption>) -> Result<StatusCode> {
    it.context
        .rescan(body.pull.map_or(it.scope, Into::into))
        .await?;
    Ok(StatusCode::ACCEPTED)
}

/// Accepts the files of a pull request that were not checked.
///
/// They no longer block its merge, until one of them changes.
#[utoipa::path(post, path = "/unchecked/accept", operation_id = "AcceptUncheckedFiles",
    request_body = AcceptUncheckedOption, responses((status = 204)))]
async fn accept_unchecked(
    context: Context,
    Body(body): Body<AcceptUncheckedOption>,
) -> Result<StatusCode> {
    context.accept_unchecked(&body).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The settings of a repository or an owner. Null inherits.
#[derive(Serialize, ToSchema)]
struct SecuritySettings {
    /// The reaction to a push that contains a secret: `off`, `warn` or `block`.
    push_protection: Option<&'static str>,
    /// Whether the default branch and pull requests are scanned.
    scanning: Option<bool>,
    /// The reaction of gates to files that were not checked: `block`, `allow_languages` or `allow`.
    unchecked_files: Option<&'static str>,
    /// Whether pull requests that update vulnerable dependencies are opened automatically.
    dependency_updates: Option<bool>,
    /// Whether `dependabot.yml` is carried out.
    version_updates: Option<bool>,
    /// Whether the built-in scanners stand in for the steps of CodeQL and dependency review.
    stand_in_scanners: Option<bool>,
    /// The severity that an advisory without a rating counts as.
    unrated_severity: Option<&'static str>,
    /// The only SPDX licences that dependencies may have; empty for any.
    allowed_licenses: Option<Vec<String>>,
    denied_licenses: Option<Vec<String>>,
    /// Custom formats of secrets, each with a `name`, a regular expression `pattern` and an optional
    /// `severity`. Those of a repository add to its owner's.
    #[schema(value_type = Option<Vec<Object>>)]
    secret_patterns: Option<Vec<scan_core::SecretPattern>>,
    /// Globs of the files that are not searched for secrets.
    secret_allowed_paths: Option<Vec<String>>,
    /// The values that apply in place of null.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>, read_only)]
    inherited: Option<Box<Self>>,
}

/// Gets the settings of security scanning.
#[utoipa::path(get, path = "/settings", operation_id = "GetSecuritySettings",
    responses((status = 200, body = SecuritySettings)))]
async fn get_settings(holder: Administration) -> Result<Json<SecuritySettings>> {
    let (own, inherited) = holder.settings().await?;
    let model = |it: Settings, inherited| SecuritySettings {
        push_protection: it.push_protection.map(|mode| mode.as_str()),
        scanning: it.scanning,
        unchecked_files: it.unchecked_files.map(|mode| mode.as_str()),
        dependency_updates: it.dependency_updates,
        version_updates: it.version_updates,
        stand_in_scanners: it.stand_in_scanners,
        unrated_severity: it.unrated_severity.map(scan_core::Severity::as_str),
        allowed_licenses: it.allowed_licenses,
        denied_licenses: it.denied_licenses,
        secret_patterns: it.secret_patterns,
        secret_allowed_paths: it.secret_allowed_paths,
        inherited,
    };
    Ok(Json(model(own, Some(Box::new(model(inherited, None))))))
}

/// Changes the settings that the body names.
#[utoipa::path(patch, path = "/settings", operation_id = "EditSecuritySettings", request_body = SecuritySettings,
    responses((status = 200, body = SecuritySettings)))]
async fn edit_settings(
    holder: Administration,
    Body(changes): Body<Map<String, Value>>,
) -> Result<Json<SecuritySettings>> {
    holder.update(changes).await?;
    get_settings(holder).await
}
