//! Check runs and their annotations.

use axum::extract::Path;
use ci_checks::{CheckError, CheckStatus, Parent, RunFilter};
use ci_engine::{JobId, Rerun};
use github_core::{Body, Error, Paging, Query, Result, created, ok};
use serde::Deserialize;

use super::context::{CheckContext, find_commit};
use super::input::{BODY_BYTES, CheckInput};
use super::{IdPath, RefPath};
use github_ci_models::APP_ID;

#[derive(Deserialize)]
pub(super) struct RunQuery {
    check_name: Option<String>,
    status: Option<CheckStatus>,
    filter: Option<Attempts>,
    app_id: Option<i64>,
}

#[derive(PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Attempts {
    Latest,
    All,
}

/// Returns whether `app_id` selects CI. The ids of GitHub's apps are refused, because an empty list
/// would look like a commit without failed checks.
pub(super) fn selects_ci(app_id: Option<i64>) -> Result<bool> {
    match app_id {
        None | Some(APP_ID) => Ok(app_id.is_some()),
        Some(_) => {
            let message = format!("the only app is that of CI, with the id {APP_ID}");
            Err(Error::invalid("CheckRun", "app_id", message))
        }
    }
}

fn translate(error: CheckError) -> Error {
    match error {
        CheckError::Invalid { field, .. } => Error::invalid("CheckRun", field, error.to_string()),
        error => error.into(),
    }
}

pub(super) async fn create(api: CheckContext, Body(input): Body<CheckInput, BODY_BYTES>) -> Result {
    let revision = input
        .head_sha
        .as_deref()
        .ok_or_else(|| Error::missing_field("CheckRun", "head_sha"))?;
    let commit = find_commit(&api.cx, &api.repo, revision).await?;
    let edit = input.into_edit();
    let run = api.checks.create(&api.cx.viewer, &api.repo, &commit, &edit);
    let run = run.await.map_err(translate)?;
    Ok(created(&api.models().run_models(vec![run]).await?.first()))
}

pub(super) async fn update(
    api: CheckContext,
    Path((_, _, id)): IdPath,
    Body(input): Body<CheckInput, BODY_BYTES>,
) -> Result {
    let edit = input.into_edit();
    let run = api.checks.update(&api.cx.viewer, &api.repo, id, &edit);
    let run = run.await.map_err(translate)?;
    Ok(ok(&api.models().run_models(vec![run]).await?.first()))
}

pub(super) async fn show(api: CheckContext, Path((_, _, id)): IdPath) -> Result {
    let run = api.run(id).await?;
    Ok(ok(&api.models().run_models(vec![run]).await?.first()))
}

pub(super) async fn annotations(
    api: CheckContext,
    Path((_, _, id)): IdPath,
    paging: Paging,
) -> Result {
    let run = api.run(id).await?;
    let page = api.checks.annotations(&run, paging.slice()).await?;
    let models = page
        .items
        .into_iter()
        .map(|it| api.models().annotation_model(&run, it));
    Ok(paging.respond(&Vec::from_iter(models), page.total))
}

pub(super) async fn rerequest(api: CheckContext, Path((_, _, id)): IdPath) -> Result {
    let run = api.run(id).await?;
    api.rerun(run.suite_id, Rerun::Job(JobId(id))).await
}

pub(super) async fn list_for_ref(
    api: CheckContext,
    Path((_, _, revision)): RefPath,
    Query(query): Query<RunQuery>,
    paging: Paging,
) -> Result {
    let commit = find_commit(&api.cx, &api.repo, &revision).await?;
    list(&api, Parent::Commit(commit), query, &paging).await
}

pub(super) async fn list_for_suite(
    api: CheckContext,
    Path((_, _, id)): IdPath,
    Query(query): Query<RunQuery>,
    paging: Paging,
) -> Result {
    let suite = api.suite(id).await?;
    list(&api, Parent::Suite(suite.id), query, &paging).await
}

async fn list(api: &CheckContext, parent: Parent, query: RunQuery, paging: &Paging) -> Result {
    let filter = RunFilter {
        name: query.check_name,
        status: query.status,
        is_from_ci: selects_ci(query.app_id)?,
        with_replaced: query.filter == Some(Attempts::All),
    };
    let page = api
        .checks
        .runs(api.scope, parent, &filter, paging.slice())
        .await?;
    let models = api.models().run_models(page.items).await?;
    Ok(paging.respond_counted("check_runs", &models, page.total))
}
