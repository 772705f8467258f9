//! Check runs, check suites and workflow runs.

use std::collections::HashMap;

use async_trait::async_trait;
use ci_checks::{CheckRun, CheckSuite, RunFilter, Scope, SuiteFilter};
use domain::{Access, Action, Slice};
use git_id::ObjectId;
use github_core::NodeId;
use tracker_core::query::distinct;

use super::batch::{Repo, RepositoryObject};
use super::commit::commit_from_hex;
use super::non_empty;
use super::rollup::rules_of_pull;
use crate::context::Context;
use crate::engine::{Field, Record, Result, Value};
use crate::limits::{GIT_NODE_BYTES, PAGE};
use crate::objects::address;

const FIRST_ROWS: Slice = Slice {
    offset: 0,
    limit: 1000,
};

pub(super) struct RunNode {
    pub(super) scope: Scope,
    pub(super) run: CheckRun,
}

#[derive(Clone)]
struct SuiteNode {
    scope: Scope,
    suite: CheckSuite,
}

struct WorkflowRunNode(SuiteNode);

/// Returns the checks that the viewer may see; `None` if they are hidden.
pub(super) fn scope(cx: &Context, repo: &Repo) -> Result<Option<Scope>> {
    let access = ci_checks::authorize(&cx.viewer, Action::Read, repo);
    if access != Access::Hidden {
        github_core::Error::require(access)?;
    }
    Ok(Scope::of(&cx.viewer, repo))
}

pub(super) async fn node(cx: &Context, repo: &Repo, id: &NodeId) -> Result<Value> {
    let found = match (id, Scope::of(&cx.viewer, repo)) {
        (NodeId::CheckRun(_, id), Some(scope)) => cx
            .checks
            .run(scope, *id)
            .await?
            .map(|run| RunNode { scope, run }.into_value(repo)),
        (NodeId::CheckSuite(_, id), Some(scope)) => cx
            .checks
            .suite(scope, *id)
            .await?
            .map(|suite| SuiteNode { scope, suite }.into_value(repo)),
        (NodeId::WorkflowRun(_, id), Some(scope)) => cx
            .checks
            .suite(scope, *id)
            .await?
            .map(|suite| SuiteNode { scope, suite }.workflow_run(repo)),
        _ => None,
    };
    Ok(found.into())
}

/// Resolves `Commit.checkSuites`.
pub(super) async fn suites_of(
    ids: &[ObjectId],
    repo: &Repo,
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let (cx, paging) = (field.cx, field.paging()?);
    let Some(scope) = scope(cx, repo)? else {
        return Ok(vec![Value::Null; ids.len()]);
    };
    let check_name = field
        .args
        .get("filterBy")
        .str("checkName")
        .map(str::to_owned);
    let filter = SuiteFilter {
        check_name,
        ..SuiteFilter::default()
    };
    let mut suites: HashMap<String, Vec<Value>> = HashMap::new();
    for ids in distinct(ids.to_vec()).chunks(PAGE as usize) {
        let mut next = Some(FIRST_ROWS);
        while let Some(slice) = next {
            let page = cx
                .checks
                .suites_of_commits(scope, ids, &filter, slice)
                .await?;
            next = advance(cx, slice, page.items.len())?;
            for suite in page.items {
                suites
                    .entry(suite.head_sha.clone())
                    .or_default()
                    .push(SuiteNode { scope, suite }.into_value(repo));
            }
        }
    }
    let lists = ids
        .iter()
        .map(|id| suites.get(&id.to_string()).cloned().unwrap_or_default());
    Ok(lists.map(|all| paging.all(all).into()).collect())
}

/// Charges for the rows that were read with a slice, and returns the next slice if there may be more.
fn advance(cx: &Context, slice: Slice, rows: usize) -> Result<Option<Slice>> {
    cx.budget.load(1)?;
    cx.budget.hold(0, rows * GIT_NODE_BYTES)?;
    let offset = slice.offset + u64::from(slice.limit);
    Ok((rows == slice.limit as usize).then_some(Slice { offset, ..slice }))
}

#[async_trait]
impl RepositoryObject for RunNode {
    fn type_name(&self) -> &'static str {
        "CheckRun"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let run = &self.run;
        let path = || format!("/{}/{}", repo.full_name(), run.page_path());
        Some(match field.name {
            "id" => NodeId::CheckRun(repo.key, run.id).into(),
            "databaseId" => run.id.into(),
            "detailsUrl" if !run.details_url.is_empty() => run.details_url.as_str().into(),
            "url" | "permalink" | "detailsUrl" | "resourcePath" => {
                address(field, &field.cx.urls.html(path()))
            }
            "name" => run.name.as_str().into(),
            "status" => run.status.as_str().to_uppercase().into(),
            "conclusion" => run.conclusion.map(|it| it.as_str().to_uppercase()).into(),
            "startedAt" => run.started.into(),
            "completedAt" => run.completed.into(),
            "externalId" => non_empty(&run.external_id),
            "title" => non_empty(&run.title),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let (cx, scope, mut values) = (field.cx, items[0].scope, HashMap::new());
        match field.name {
            "isRequired" => {
                let rules = rules_of_pull(repo, field).await?;
                let is_required = |run: &CheckRun| {
                    rules.requires_check(&run.context(), run.is_job().then_some(run.name.as_str()))
                };
                Ok(items.iter().map(|it| is_required(&it.run).into()).collect())
            }
            "checkSuite" => {
                let ids = distinct(items.iter().map(|it| it.run.suite_id));
                for suite in cx.checks.suites_by_id(scope, &ids).await? {
                    values.insert(suite.id, SuiteNode { scope, suite }.into_value(repo));
                }
                Ok(items
                    .iter()
                    .map(|it| values.get(&it.run.suite_id).cloned().into())
                    .collect())
            }
            "summary" | "text" => {
                let ids = distinct(items.iter().map(|it| it.run.id));
                for ids in ids.chunks(PAGE as usize) {
                    cx.budget.load(1)?;
                    for (id, output) in cx.checks.outputs(scope, ids).await? {
                        let text = if field.name == "text" {
                            output.text
                        } else {
                            output.summary
                        };
                        cx.budget.hold(0, text.len())?;
                        values.insert(id, non_empty(&text));
                    }
                }
                Ok(items
                    .iter()
                    .map(|it| values.get(&it.run.id).cloned().into())
                    .collect())
            }
            _ => Err(field.unknown()),
        }
    }
}

impl SuiteNode {
    fn workflow_run(&self, repo: &Repo) -> Value {
        self.suite
            .is_workflow_run
            .then(|| WorkflowRunNode(self.clone()).into_value(repo))
            .into()
    }
}

#[async_trait]
impl RepositoryObject for SuiteNode {
    fn type_name(&self) -> &'static str {
        "CheckSuite"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let suite = &self.suite;
        Some(match field.name {
            "id" => NodeId::CheckSuite(repo.key, suite.id).into(),
            "databaseId" => suite.id.into(),
            "commit" => commit_from_hex(repo, &suite.head_sha),
            "status" => suite.status.as_str().to_uppercase().into(),
            "conclusion" => suite.conclusion.map(|it| it.as_str().to_uppercase()).into(),
            "createdAt" => suite.created.into(),
            "updatedAt" => suite.updated.into(),
            "workflowRun" => self.workflow_run(repo),
            "app" if matches!(self.workflow_run(repo), Value::Null) => Value::Null,
            "app" => actions_app(field.cx, repo),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        if field.name != "checkRuns" {
            return Err(field.unknown());
        }
        let (cx, paging, filter) = (field.cx, field.paging()?, field.args.get("filterBy"));
        let filter = RunFilter {
            name: filter.str("checkName").map(str::to_owned),
            status: serde_json::from_value(filter.text("status").to_lowercase().into()).ok(),
            with_replaced: filter.text("checkType") == "ALL",
            ..RunFilter::default()
        };
        let (scope, ids) = (items[0].scope, distinct(items.iter().map(|it| it.suite.id)));
        let mut runs: HashMap<i64, Vec<Value>> = HashMap::new();
        for ids in ids.chunks(PAGE as usize) {
            let mut next = Some(FIRST_ROWS);
            while let Some(slice) = next {
                let page = cx.checks.runs_of_suites(scope, ids, &filter, slice).await?;
                next = advance(cx, slice, page.items.len())?;
                for run in page.items {
                    runs.entry(run.suite_id)
                        .or_default()
                        .push(RunNode { scope, run }.into_value(repo));
                }
            }
        }
        let lists = items
            .iter()
            .map(|it| runs.get(&it.suite.id).cloned().unwrap_or_default());
        Ok(lists.map(|all| paging.all(all).into()).collect())
    }
}

impl RepositoryObject for WorkflowRunNode {
    fn type_name(&self) -> &'static str {
        "WorkflowRun"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let run = &self.0.suite;
        let path = || format!("/{}/actions/runs/{}", repo.full_name(), run.id);
        Some(match field.name {
            "id" => NodeId::WorkflowRun(repo.key, run.id).into(),
            "url" | "resourcePath" => address(field, &field.cx.urls.html(path())),
            "checkSuite" => self.0.clone().into_value(repo),
            "event" => run.event.as_deref().into(),
            "runNumber" => run.run_number.into(),
            "workflow" => Record::new()
                .with("id", NodeId::Workflow(repo.key, run.workflow_id?))
                .with("databaseId", run.workflow_id)
                .with("name", run.workflow_name.as_deref())
                .into(),
            _ => return self.0.get(repo, field),
        })
    }
}

/// Returns the app under which clients expect the checks of workflows.
fn actions_app(cx: &Context, repo: &Repo) -> Value {
    let account = domain::User::new(
        domain::tokens::ACTIONS_ACCOUNT,
        domain::tokens::ACTIONS_NAME.to_owned(),
        repo.created,
    );
    Record::new()
        .with("name", "Actions")
        .with("slug", "github-actions")
        .with("id", NodeId::Bot(domain::tokens::ACTIONS_ACCOUNT))
        .with("databaseId", domain::tokens::ACTIONS_ACCOUNT.0)
        .with("url", cx.urls.repo_html(repo, "/actions"))
        .with(
            "logoUrl",
            github_core::models::avatar_url(&(&account).into(), &cx.urls),
        )
        .into()
}
