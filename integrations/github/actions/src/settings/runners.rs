//! Runners and their registration tokens.

use ci_dispatch::runners::{self, Health, RunnerFilter};
use ci_management::ScopeSettings;
use github_core::{Context, Error, Paging, Query, Result, Routes, Time, created, no_content, ok};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Administer;

pub(super) fn routes(prefix: &str) -> Routes {
    let path = |rest: &str| [prefix, "/runners", rest].concat();
    Routes::new()
        .get(&path(""), list)
        .post(&path("/registration-token"), create_token)
        .get(&path("/{runner_id}"), show)
        .delete(&path("/{runner_id}"), delete)
        .get(&path("/{runner_id}/labels"), labels)
}

#[derive(Serialize)]
struct Runner {
    id: i64,
    runner_group_id: i64,
    name: String,
    os: &'static str,
    status: &'static str,
    busy: bool,
    ephemeral: bool,
    version: String,
    labels: Vec<Label>,
}

#[derive(Serialize)]
struct Label {
    name: String,
    r#type: &'static str,
}

#[derive(Deserialize)]
pub(super) struct Filter {
    name: Option<String>,
}

impl Runner {
    fn new(settings: &ScopeSettings, runner: runners::Runner) -> Self {
        let is_offline = runner.health(settings.engine.db.now()) == Health::Offline;
        // A runner declares its labels at each start, and does not report its system.
        let labels = runner.labels.0.into_iter().map(|name| Label {
            name,
            r#type: "read-only",
        });
        Self {
            id: runner.id.0,
            runner_group_id: runner.group_id.map_or(0, |id| id.0),
            name: runner.name,
            os: "unknown",
            status: if is_offline { "offline" } else { "online" },
            busy: runner.is_busy,
            ephemeral: runner.is_ephemeral,
            version: runner.version,
            labels: labels.collect(),
        }
    }
}

pub(super) async fn list(
    Administer(settings): Administer,
    Query(query): Query<Filter>,
    paging: Paging,
) -> Result {
    let filter = RunnerFilter {
        scopes: Some(vec![settings.runner_scope()]),
        name: query.name,
        group: match settings.parameters.runner_group_id.is_empty() {
            true => None,
            false => Some(settings.group().await?.id),
        },
        ..RunnerFilter::default()
    };
    let page = settings.runners.list(&filter, paging.slice()).await?;
    let models = Vec::from_iter(page.items.into_iter().map(|it| Runner::new(&settings, it)));
    Ok(paging.respond_counted("runners", &models, page.total))
}

async fn show(Administer(settings): Administer) -> Result {
    Ok(ok(&Runner::new(&settings, settings.runner().await?)))
}

async fn labels(Administer(settings): Administer) -> Result {
    let labels = Runner::new(&settings, settings.runner().await?).labels;
    Ok(ok(
        &json!({ "total_count": labels.len(), "labels": labels }),
    ))
}

async fn delete(Administer(settings): Administer) -> Result {
    // Autoscalers rely on this refusal to keep a machine that has just taken a job.
    if settings.runner().await?.is_busy {
        return Err(Error::unprocessable("the runner is still running a job"));
    }
    settings.delete_runner().await?;
    Ok(no_content())
}

async fn create_token(Administer(settings): Administer, cx: Context) -> Result {
    settings.require_token_scopes()?;
    let (scope, user) = (settings.runner_scope(), cx.user()?.id);
    let (token, expires) = settings.runners.temporary_token(scope, user).await?;
    Ok(created(
        &json!({ "token": token, "expires_at": Time::from(expires) }),
    ))
}
