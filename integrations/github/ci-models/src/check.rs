//! The JSON models of check runs, suites and annotations.

use std::collections::BTreeMap;

use crate::{MinimalPull, SimpleCommit};
use ci_checks::{Annotation, AnnotationLevel, CheckConclusion, CheckRun, CheckStatus, CheckSuite};
use domain::tokens::ACTIONS_ACCOUNT;
use git_id::ObjectId;
use github_core::models::{ACTIONS_LOGIN, Repository, SimpleUser, non_empty};
use github_core::{NodeId, Result, Time};
use serde::Serialize;

/// The id of the only app, which stands for CI.
pub const APP_ID: i64 = ACTIONS_ACCOUNT.0;

/// The app of CI. Bots recognise its checks by the slug.
#[derive(Clone, Debug, Serialize)]
struct App {
    id: i64,
    slug: &'static str,
    node_id: NodeId,
    owner: SimpleUser,
    name: &'static str,
    description: Option<String>,
    external_url: String,
    html_url: String,
    created_at: Time,
    updated_at: Time,
    permissions: BTreeMap<&'static str, &'static str>,
    events: [&'static str; 0],
}

/// A check run.
#[derive(Debug, Serialize)]
pub struct RunModel {
    id: i64,
    node_id: NodeId,
    name: String,
    head_sha: String,
    external_id: String,
    url: String,
    html_url: String,
    details_url: String,
    status: CheckStatus,
    conclusion: Option<CheckConclusion>,
    started_at: Option<Time>,
    completed_at: Option<Time>,
    output: OutputModel,
    check_suite: SuiteReference,
    app: Option<App>,
    pull_requests: Vec<MinimalPull>,
}

#[derive(Debug, Serialize)]
struct OutputModel {
    title: Option<String>,
    summary: Option<String>,
    text: Option<String>,
    annotations_count: u64,
    annotations_url: String,
}

#[derive(Debug, Serialize)]
struct SuiteReference {
    id: i64,
}

/// A check suite.
#[derive(Debug, Serialize)]
pub struct SuiteModel {
    id: i64,
    node_id: NodeId,
    head_branch: Option<String>,
    head_sha: String,
    status: CheckStatus,
    conclusion: Option<CheckConclusion>,
    url: String,
    before: Option<String>,
    after: Option<String>,
    pull_requests: Vec<MinimalPull>,
    app: Option<App>,
    created_at: Time,
    updated_at: Time,
    rerequestable: bool,
    runs_rerequestable: bool,
    latest_check_runs_count: u64,
    check_runs_url: String,
    /// `None` once the commit has been pruned.
    head_commit: Option<SimpleCommit>,
    repository: Repository,
}

/// An annotation of a check run.
#[derive(Debug, Serialize)]
pub struct AnnotationModel {
    path: String,
    blob_href: String,
    start_line: u32,
    end_line: u32,
    start_column: Option<u32>,
    end_column: Option<u32>,
    annotation_level: AnnotationLevel,
    title: String,
    message: String,
    raw_details: String,
}

/// Builds the models of a repository's checks.
#[derive(Debug)]
pub struct CheckModels<'a> {
    /// The reader and the addresses.
    pub cx: &'a github_core::Context,
    /// The repository.
    pub repo: &'a domain::Repository,
    /// The store.
    pub checks: &'a ci_checks::Checks,
    /// The checks that the reader may see.
    pub scope: ci_checks::Scope,
}

impl CheckModels<'_> {
    async fn app(&self) -> Result<Option<App>> {
        let (account, urls) = (self.cx.find_account(ACTIONS_LOGIN).await?, &self.cx.urls);
        Ok(account.map(|account| App {
            id: APP_ID,
            slug: "github-actions",
            node_id: NodeId::account(&account),
            owner: SimpleUser::new(&account, urls),
            name: "Actions",
            description: None,
            external_url: urls.html("/"),
            html_url: urls.repo_html(self.repo, "/actions"),
            created_at: account.created.into(),
            updated_at: account.created.into(),
            permissions: BTreeMap::from([("checks", "write")]),
            events: [],
        }))
    }

    /// Builds the models of check runs of one commit.
    #[boxed::future]
    pub async fn run_models(&self, runs: Vec<CheckRun>) -> Result<Vec<RunModel>> {
        let Some(commit) = runs
            .first()
            .and_then(|it| it.head_sha.parse::<ObjectId>().ok())
        else {
            return Ok(Vec::new());
        };
        let (urls, repo) = (&self.cx.urls, self.repo);
        let ids = Vec::from_iter(runs.iter().filter(|it| it.has_report).map(|it| it.id));
        let mut outputs = self.checks.outputs(self.scope, &ids).await?;
        let pulls = MinimalPull::by_head(self.cx, repo, &commit).await?;
        let app = self.app().await?;
        let models = runs.into_iter().map(|run| {
            let url = urls.repo_api(repo, format_args!("/check-runs/{}", run.id));
            let html_url = urls.repo_html(repo, format_args!("/{}", run.page_path()));
            let output = outputs.remove(&run.id).unwrap_or_default();
            RunModel {
                id: run.id,
                node_id: NodeId::CheckRun(repo.key, run.id),
                app: app.clone().filter(|_| run.is_from_ci()),
                details_url: non_empty(&run.details_url).unwrap_or_else(|| html_url.clone()),
                html_url,
                status: run.status,
                conclusion: run.conclusion,
                started_at: run.started.map(Time::from),
                completed_at: run.completed.map(Time::from),
                output: OutputModel {
                    title: non_empty(&run.title),
                    summary: non_empty(&output.summary),
                    text: non_empty(&output.text),
                    annotations_count: run.annotation_count,
                    annotations_url: format!("{url}/annotations"),
                },
                url,
                check_suite: SuiteReference { id: run.suite_id },
                pull_requests: pulls.clone(),
                name: run.name,
                head_sha: run.head_sha,
                external_id: run.external_id,
            }
        });
        Ok(models.collect())
    }

    /// Builds the models of suites of one commit.
    #[boxed::future]
    pub async fn suite_models(&self, suites: Vec<CheckSuite>) -> Result<Vec<SuiteModel>> {
        let Some(commit) = suites
            .first()
            .and_then(|it| it.head_sha.parse::<ObjectId>().ok())
        else {
            return Ok(Vec::new());
        };
        let (cx, repo) = (self.cx, self.repo);
        let head_commit = SimpleCommit::load(cx, repo, &[commit])
            .await?
            .remove(&commit);
        let pulls = MinimalPull::by_head(cx, repo, &commit).await?;
        let (repository, app) = (Repository::load(cx, repo).await?, self.app().await?);
        let models = suites.into_iter().map(|suite| {
            let url = cx
                .urls
                .repo_api(repo, format_args!("/check-suites/{}", suite.id));
            SuiteModel {
                id: suite.id,
                node_id: NodeId::CheckSuite(repo.key, suite.id),
                head_branch: suite.head_branch,
                head_sha: suite.head_sha,
                status: suite.status,
                conclusion: suite.conclusion,
                check_runs_url: format!("{url}/check-runs"),
                url,
                before: None,
                after: None,
                pull_requests: pulls.clone(),
                app: app.clone().filter(|_| suite.is_workflow_run),
                created_at: suite.created.into(),
                updated_at: suite.updated.into(),
                rerequestable: suite.is_workflow_run,
                runs_rerequestable: suite.is_workflow_run,
                latest_check_runs_count: suite.run_count,
                head_commit: head_commit.clone(),
                repository: repository.clone(),
            }
        });
        Ok(models.collect())
    }

    /// Builds the model of an annotation.
    pub fn annotation_model(&self, run: &CheckRun, annotation: Annotation) -> AnnotationModel {
        let (urls, repo) = (&self.cx.urls, self.repo);
        AnnotationModel {
            blob_href: match annotation.is_in_repository() {
                true => urls.blob_html(repo, &run.head_sha, &annotation.path),
                false => urls.commit_html(repo, &run.head_sha),
            },
            path: annotation.path,
            start_line: annotation.start_line,
            end_line: annotation.end_line,
            start_column: annotation.start_column,
            end_column: annotation.end_column,
            annotation_level: annotation.level,
            title: annotation.title,
            message: annotation.message,
            raw_details: annotation.raw_details,
        }
    }
}
