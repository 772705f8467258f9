//! A forge with the CI engine, a repository and a pretended runner, for the tests of the CI crates.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ci_engine::{Assignee, Conclusion, Config, Engine, Job, NewRun, Progress, Run};
use ci_protocol::runner::{Kind, Task};
use ci_workflow::Value;
use domain::repositories::{NewRepository, RepositoryVisibility};
use domain::{Repository, User};
use frontend_core::Module;
use platform_db::Batch;
use platform_testkit::git::git;
use platform_testkit::{TestForge, manual_clock};
use runtime::ManualClock;

/// The id of the pretended runner.
pub const RUNNER: i64 = 7;

/// The commit of runs that have no real one.
pub const SHA: &str = "1111111111111111111111111111111111111111";

/// A forge on a manual clock, with the users alice and bob.
pub struct Harness {
    /// The forge.
    pub forge: TestForge,
    /// The first frontend's engine.
    pub engine: Engine,
    /// The clock.
    pub clock: ManualClock,
    /// The owner of the repository.
    pub alice: User,
    /// A user without access to it.
    pub bob: User,
    /// The private and empty repository `alice/app`.
    pub repository: Repository,
}

impl Harness {
    /// Starts with the engine and these modules. There is no upstream unless `configure` sets one.
    pub async fn start(
        configure: impl FnOnce(&mut Config),
        modules: impl Fn(&Engine) -> Vec<Box<dyn Module>> + Send + Sync + 'static,
    ) -> Self {
        let mut config = Config {
            actions_upstream: String::new(),
            ..Config::default()
        };
        configure(&mut config);
        let (runtime, clock) = manual_clock();
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let engine = Engine::new(state, config.clone());
            slot.get_or_init(|| engine.clone());
            let mut all = modules(&engine);
            all.insert(0, Box::new(engine));
            all
        });
        let forge = Box::pin(builder.start()).await;
        // This stores the subscriptions before the first event.
        forge.run_jobs().await;
        let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
        Self {
            repository: create_repository(&forge, &alice, "app", true).await,
            engine: first.get().unwrap().clone(),
            forge,
            clock,
            alice,
            bob,
        }
    }

    /// Commits files to a branch of a repository such as `alice/app`, pushes it as the owner with git,
    /// and returns the commit. A new branch starts at the previous commit.
    #[boxed::future]
    pub async fn push(&self, repository: &str, branch: &str, files: &[(&str, &str)]) -> String {
        let clone = self.forge.path(repository);
        if !clone.exists() {
            std::fs::create_dir_all(&clone).unwrap();
            git(&clone, &["init", "-q"]).await;
        }
        for (path, content) in files {
            std::fs::create_dir_all(clone.join(path).parent().unwrap()).unwrap();
            std::fs::write(clone.join(path), content).unwrap();
        }
        let url = self
            .forge
            .url(repository.split('/').next().unwrap(), repository);
        git(&clone, &["add", "."]).await;
        git(
            &clone,
            &["commit", "-q", "--allow-empty", "-m", "Change files"],
        )
        .await;
        git(
            &clone,
            &["push", "-q", &url, &format!("HEAD:refs/heads/{branch}")],
        )
        .await;
        git(&clone, &["rev-parse", "HEAD"]).await
    }

    /// Describes a push by alice to `main` that starts a workflow, a moment after the previous one.
    pub fn new_run(&self, workflow: &str) -> NewRun {
        self.clock.advance(Duration::from_millis(1));
        NewRun {
            occurrence: self.engine.db.new_id().to_string(),
            time: self.engine.db.now(),
            path: ".github/workflows/ci.yml".to_owned(),
            content: workflow.into(),
            event: "push".to_owned(),
            payload: Value::object([("ref", "refs/heads/main")]),
            title: "Change files".to_owned(),
            git_ref: "refs/heads/main".to_owned(),
            sha: SHA.to_owned(),
            head_sha: SHA.to_owned(),
            head_branch: "main".to_owned(),
            actor_id: Some(self.alice.id),
            ..NewRun::default()
        }
    }

    /// Starts a run in the repository, and returns it once its first jobs are queued.
    #[boxed::future]
    pub async fn start_run(&self, new: NewRun) -> Run {
        let run = self.engine.start_run(&self.repository, new).await;
        self.reload(&run.unwrap().unwrap()).await
    }

    /// Starts a workflow as [`Self::new_run`] describes it.
    #[boxed::future]
    pub async fn run(&self, workflow: &str) -> Run {
        self.start_run(self.new_run(workflow)).await
    }

    /// Runs the background jobs and returns the run's present state.
    #[boxed::future]
    pub async fn reload(&self, run: &Run) -> Run {
        self.forge.run_jobs().await;
        self.engine.find_run(run.id).await.unwrap().unwrap()
    }

    /// Runs the background jobs and returns the jobs of the run's latest attempt.
    #[boxed::future]
    pub async fn jobs(&self, run: &Run) -> Vec<Job> {
        let run = self.reload(run).await;
        self.engine.jobs(run.id, run.attempt).await.unwrap()
    }

    /// Returns the job with a name.
    #[boxed::future]
    pub async fn job(&self, run: &Run, name: &str) -> Job {
        let jobs = self.jobs(run).await;
        let job = jobs.iter().find(|job| job.name == name);
        job.unwrap_or_else(|| panic!("no job {name} in {run:?}: {jobs:#?}"))
            .clone()
    }

    /// Gives a queued job to the pretended runner, which reports that it has it.
    #[boxed::future]
    pub async fn take(&self, run: &Run, name: &str) -> Task {
        let job = self.job(run, name).await;
        let server_url = format!("http://{}", self.forge.address);
        let runner = Assignee {
            id: RUNNER,
            name: "pretended",
            server_url: &server_url,
        };
        let task = self
            .engine
            .assign(&job, runner, Batch::new())
            .await
            .unwrap();
        let task = task.unwrap_or_else(|| panic!("the job was not assigned: {job:#?}"));
        self.report(&task, Progress::default()).await;
        task
    }

    /// Reports on a task as the pretended runner, and runs the background jobs.
    #[boxed::future]
    pub async fn report(&self, task: &Task, progress: Progress) -> Job {
        let job = self
            .engine
            .report(ci_engine::JobId(task.id), RUNNER, &progress)
            .await;
        self.forge.run_jobs().await;
        job.unwrap()
    }

    /// Ends a task.
    #[boxed::future]
    pub async fn finish(&self, task: &Task, conclusion: Conclusion) {
        let progress = Progress {
            conclusion: Some(conclusion),
            ..Progress::default()
        };
        self.report(task, progress).await;
    }

    /// Takes a queued job and ends it.
    #[boxed::future]
    pub async fn complete(&self, run: &Run, name: &str, conclusion: Conclusion) {
        self.finish(&self.take(run, name).await, conclusion).await;
    }
}

/// Creates an empty repository.
#[boxed::future]
pub async fn create_repository(
    forge: &TestForge,
    owner: &User,
    name: &str,
    is_private: bool,
) -> Repository {
    let visibility = RepositoryVisibility::private_if(is_private);
    let new = NewRepository {
        name,
        visibility,
        ..NewRepository::default()
    };
    forge
        .forge
        .repositories
        .create(owner.into(), new)
        .await
        .unwrap()
}

/// Returns a string of a task's `github` context, such as `token` or `gitea_runtime_token`.
pub fn context<'a>(task: &'a Task, name: &str) -> &'a str {
    match &task.context.as_ref().unwrap().fields[name].kind {
        Some(Kind::StringValue(text)) => text,
        other => panic!("github.{name} is {other:?}"),
    }
}
