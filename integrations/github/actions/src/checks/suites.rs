//! Check suites.

use axum::extract::Path;
use ci_checks::SuiteFilter;
use ci_engine::Rerun;
use github_core::{Body, Paging, Query, Result, created, ok};
use serde::Deserialize;

use super::context::{CheckContext, find_commit};
use super::runs::selects_ci;
use super::{IdPath, RefPath};

#[derive(Deserialize)]
pub(super) struct SuiteInput {
    head_sha: String,
}

#[derive(Deserialize)]
pub(super) struct SuiteQuery {
    check_name: Option<String>,
    app_id: Option<i64>,
}

pub(super) async fn create(api: CheckContext, Body(input): Body<SuiteInput>) -> Result {
    let commit = find_commit(&api.cx, &api.repo, &input.head_sha).await?;
    let (suite, is_new) = api
        .checks
        .ensure_suite(&api.cx.viewer, &api.repo, &commit)
        .await?;
    let model = api.models().suite_models(vec![suite]).await?.pop();
    Ok(if is_new { created(&model) } else { ok(&model) })
}

pub(super) async fn show(api: CheckContext, Path((_, _, id)): IdPath) -> Result {
    let suite = api.suite(id).await?;
    Ok(ok(&api.models().suite_models(vec![suite]).await?.pop()))
}

pub(super) async fn rerequest(api: CheckContext, Path((_, _, id)): IdPath) -> Result {
    api.rerun(id, Rerun::All).await
}

pub(super) async fn list(
    api: CheckContext,
    Path((_, _, revision)): RefPath,
    Query(query): Query<SuiteQuery>,
    paging: Paging,
) -> Result {
    let commit = find_commit(&api.cx, &api.repo, &revision).await?;
    let filter = SuiteFilter {
        check_name: query.check_name,
        is_workflow_run: selects_ci(query.app_id)?,
    };
    let page = api
        .checks
        .suites(api.scope, &commit, &filter, paging.slice())
        .await?;
    let models = api.models().suite_models(page.items).await?;
    Ok(paging.respond_counted("check_suites", &models, page.total))
}
