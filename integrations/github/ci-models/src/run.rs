//! The model of a run.

use std::collections::HashMap;

use ci_engine::{Run, RunId, select_runs};
use ci_runs::{State, actors};
use domain::{Action, Repository, RepositoryKey, Unit};
use git_id::ObjectId;
use github_core::models::{self, SimpleUser};
use github_core::{Context, NodeId, Result, Time, Urls};
use platform_db::{SqlBuilder, sql};
use serde::Serialize;

use crate::pull::PullRow;
use crate::{MinimalPull, SimpleCommit, Users};

/// An attempt of a run.
#[derive(Clone, Debug, Serialize)]
pub struct WorkflowRun {
    id: i64,
    node_id: NodeId,
    name: String,
    display_title: String,
    path: String,
    workflow_id: i64,
    check_suite_id: i64,
    check_suite_node_id: NodeId,
    run_number: u64,
    run_attempt: u32,
    event: String,
    status: &'static str,
    conclusion: Option<&'static str>,
    head_branch: Option<String>,
    head_sha: String,
    head_commit: Option<SimpleCommit>,
    pull_requests: Vec<MinimalPull>,
    actor: SimpleUser,
    triggering_actor: SimpleUser,
    created_at: Time,
    updated_at: Time,
    run_started_at: Time,
    url: String,
    html_url: String,
    jobs_url: String,
    logs_url: String,
    artifacts_url: String,
    cancel_url: String,
    rerun_url: String,
    check_suite_url: String,
    workflow_url: String,
    previous_attempt_url: Option<String>,
    repository: Box<models::Repository>,
    head_repository: HeadRepository,
}

/// The source of a run's code. Workflows compare it with their own repository before they trust the run.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
enum HeadRepository {
    Visible(Box<models::Repository>),
    /// It is not null, because in an expression a missing `fork` equals false.
    Hidden {
        fork: bool,
    },
}

/// The data that a page of runs refers to.
struct Related<'a> {
    urls: &'a Urls,
    repo: &'a Repository,
    repository: Box<models::Repository>,
    forks: Vec<models::Repository>,
    users: Users,
    pulls: Vec<PullRow>,
    commits: HashMap<ObjectId, SimpleCommit>,
}

fn pull_number(run: &Run) -> Option<u64> {
    run.pull_number
        .filter(|_| run.event.starts_with("pull_request"))
}

/// Returns the repository of a run's code. It is never the run's own for the code of a fork.
fn source(run: &Run, pulls: &[PullRow]) -> Option<RepositoryKey> {
    let key = match pull_number(run) {
        Some(number) => {
            pulls
                .iter()
                .find(|it| it.number == number)?
                .head_repository_id
        }
        None => run.repository_id,
    };
    (!run.is_fork || key != run.repository_id).then_some(key)
}

impl WorkflowRun {
    /// Describes runs of a repository, with the commits and pull requests that the viewer may read.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        runs: &[Run],
        with_pulls: bool,
    ) -> Result<Vec<Self>> {
        let reads = |unit| repo.allows(&cx.viewer, Action::Read, unit);
        let related = Related::load(cx, repo, runs, reads(Unit::Code)).await?;
        let with_pulls = with_pulls && reads(Unit::Pulls);
        Ok(runs
            .iter()
            .map(|run| related.describe(run, with_pulls))
            .collect())
    }

    /// Describes a run for an event of its own repository. The viewer only decides whether a fork is shown.
    #[boxed::future]
    pub async fn for_event(cx: &Context, repo: &Repository, run: &Run) -> Result<Self> {
        let related = Related::load(cx, repo, std::slice::from_ref(run), true).await?;
        Ok(related.describe(run, true))
    }

    /// Loads runs of a repository, each with the repository that its code came from, if that is known.
    #[boxed::future]
    pub async fn sources(
        cx: &Context,
        repo: &Repository,
        ids: Vec<RunId>,
    ) -> Result<Vec<(Run, Option<RepositoryKey>)>> {
        let query = SqlBuilder::new(sql!("WHERE")).push_in("id", ids).build();
        let runs: Vec<Run> = cx.state.forge.db.fetch_all(select_runs(query)).await?;
        let numbers = Vec::from_iter(runs.iter().filter_map(pull_number));
        let pulls = PullRow::load(cx, repo, numbers).await?;
        let keys = Vec::from_iter(runs.iter().map(|run| source(run, &pulls)));
        Ok(runs.into_iter().zip(keys).collect())
    }

    /// Makes its links to jobs and logs name its attempt instead of the latest.
    pub fn link_to_attempt(&mut self) {
        let url = format!("{}/attempts/{}", self.url, self.run_attempt);
        (self.jobs_url, self.logs_url) = (format!("{url}/jobs"), format!("{url}/logs"));
    }
}

impl<'a> Related<'a> {
    async fn load(
        cx: &'a Context,
        repo: &'a Repository,
        runs: &[Run],
        with_commits: bool,
    ) -> Result<Self> {
        let numbers = Vec::from_iter(runs.iter().filter_map(pull_number));
        let pulls = PullRow::load(cx, repo, numbers).await?;
        let mut forks = Vec::from_iter(pulls.iter().map(|it| it.head_repository_id));
        forks.retain(|key| *key != repo.key);
        let forks = cx
            .state
            .forge
            .repositories
            .visible(&cx.viewer, &forks)
            .await?;
        let heads: Vec<ObjectId> = runs
            .iter()
            .filter(|_| with_commits)
            .filter_map(|run| run.head_sha.parse().ok())
            .collect();
        Ok(Self {
            urls: &cx.urls,
            repo,
            repository: Box::new(
                models::Repository::load(cx, repo)
                    .await?
                    .without_permissions(),
            ),
            forks: models::Repository::load_all(cx, &forks).await?,
            users: Users::load(cx, actors(runs)).await?,
            commits: SimpleCommit::load(cx, repo, &heads).await?,
            pulls,
        })
    }

    fn head_repository(&self, run: &Run) -> HeadRepository {
        let key = source(run, &self.pulls).map(|key| key.0);
        if key == Some(self.repo.key.0) {
            return HeadRepository::Visible(self.repository.clone());
        }
        match self.forks.iter().find(|fork| Some(fork.id) == key) {
            Some(fork) => HeadRepository::Visible(Box::new(fork.clone().without_permissions())),
            None => HeadRepository::Hidden { fork: true },
        }
    }

    fn describe(&self, run: &Run, with_pulls: bool) -> WorkflowRun {
        let (urls, repo, id, state) = (self.urls, self.repo, run.id.0, State::of_run(run));
        let pull = self
            .pulls
            .iter()
            .find(|it| Some(it.number) == pull_number(run));
        let shown_pull = pull
            .filter(|_| with_pulls)
            .and_then(|it| MinimalPull::new(urls, repo, it));
        let head = run.head_sha.parse::<ObjectId>().ok();
        let url = urls.repo_api(repo, format!("/actions/runs/{id}"));
        WorkflowRun {
            id,
            node_id: NodeId::WorkflowRun(repo.key, id),
            name: run.name.clone(),
            display_title: run.title.clone(),
            path: run.path.clone(),
            workflow_id: run.workflow_id.0,
            check_suite_id: id,
            check_suite_node_id: NodeId::CheckSuite(repo.key, id),
            run_number: run.number,
            run_attempt: run.attempt,
            event: run.event.clone(),
            status: state.status(),
            conclusion: state.conclusion(),
            head_branch: Some(run.head_branch.clone()).filter(|name| !name.is_empty()),
            head_sha: run.head_sha.clone(),
            head_commit: head.and_then(|id| self.commits.get(&id).cloned()),
            pull_requests: Vec::from_iter(shown_pull),
            actor: self.users.get(run.actor_id),
            triggering_actor: self.users.get(run.triggering_actor_id),
            created_at: run.created.into(),
            updated_at: run.completed.unwrap_or(run.started).into(),
            run_started_at: run.started.into(),
            html_url: urls.repo_html(repo, format!("/{}", run.page_path())),
            jobs_url: format!("{url}/jobs"),
            logs_url: format!("{url}/logs"),
            artifacts_url: format!("{url}/artifacts"),
            cancel_url: format!("{url}/cancel"),
            rerun_url: format!("{url}/rerun"),
            check_suite_url: urls.repo_api(repo, format!("/check-suites/{id}")),
            workflow_url: urls.repo_api(repo, format!("/actions/workflows/{}", run.workflow_id)),
            previous_attempt_url: (run.attempt > 1)
                .then(|| format!("{url}/attempts/{}", run.attempt - 1)),
            url,
            repository: self.repository.clone(),
            head_repository: self.head_repository(run),
        }
    }
}
