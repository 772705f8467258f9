//! Runtime's values in jobs, and the built-in actions.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Mutex;

use async_trait::async_trait;
use ci_builtins::{Error, Finished, Invocation, Program, Step};
use ci_engine::{NewRun, Scope, VariableKind};
use ci_protocol::runner::Task;
use ci_testkit::context;
use platform_db::{Batch, sql};
use platform_testkit::Request;
use serde_json::json;

use crate::integrations_devflow::deployments::FILE;
use crate::integrations_devflow::{World, pick};

const TARGET: &str = "deploy: {production: {branch: main, runtime_app: shop, auto_deploy: false}}";

/// A job in progress that runs built-in actions.
pub(crate) struct Job {
    pub(crate) task: Task,
    pub(crate) workspace: PathBuf,
    server_url: String,
    outputs: Mutex<BTreeMap<String, String>>,
}

impl Job {
    /// Starts a job with further keys, for a push to `main` unless `change` says otherwise.
    pub(crate) async fn start(w: &World, keys: &str, change: impl FnOnce(&mut NewRun)) -> Self {
        let workflow =
            format!("on: push\njobs: {{build: {{runs-on: linux, steps: [run: make], {keys}}}}}");
        let mut new = w.new_run(&workflow);
        change(&mut new);
        let run = w.start_run(new).await;
        let workspace = w.forge.path(&run.id.to_string());
        std::fs::create_dir(&workspace).unwrap();
        Self {
            task: Box::pin(w.take(&run, "build")).await,
            workspace: workspace.canonicalize().unwrap(),
            server_url: format!("http://{}", w.forge.address),
            outputs: Mutex::default(),
        }
    }

    /// Runs an action whose inputs are written as `name=value, name=value`.
    pub(crate) async fn uses(&self, action: &str, inputs: &str) -> Result<(), String> {
        let inputs = inputs.split(", ").filter_map(|it| it.split_once('='));
        let call = Invocation {
            inputs: inputs.map(|it| (it.0.into(), it.1.into())).collect(),
            env: BTreeMap::new(),
            state: BTreeMap::new(),
            server_url: self.server_url.clone(),
            token: context(&self.task, "token").to_owned(),
            runtime_token: context(&self.task, "gitea_runtime_token").to_owned(),
            job_directory: self.workspace.clone(),
            files: ci_builtins::confined::Dir::new("/").unwrap(),
            temp: self.workspace.clone(),
            workspace: self.workspace.clone(),
            home: self.workspace.clone(),
            is_on_host: false,
            has_succeeded: true,
            http: reqwest::Client::builder().no_proxy().build().unwrap(),
            step: self,
        };
        ci_builtins::find(action)
            .unwrap()
            .run(&call)
            .await
            .map_err(|error| error.0)
    }

    async fn fails(&self, action: &str, inputs: &str, cause: &str) {
        let error = self.uses(action, inputs).await.unwrap_err();
        assert!(error.contains(cause), "{inputs}: {error}");
    }

    fn output(&self, name: &str) -> String {
        self.outputs.lock().unwrap()[name].clone()
    }
}

#[async_trait]
impl Step for Job {
    fn log(&self, _: &str) {}

    fn warn(&self, _: &str) {}

    fn mask(&self, _: &str) {}

    fn set_output(&self, name: &str, value: &str) {
        self.outputs
            .lock()
            .unwrap()
            .insert(name.into(), value.into());
    }

    fn save_state(&self, _: &str, _: &str) {}

    async fn run(&self, _: Program) -> Result<Finished, Error> {
        Err(Error("these actions run no program".to_owned()))
    }
}

#[tokio::test]
async fn values_reach_only_the_jobs_that_may_deploy() {
    let w = World::start_while_down(&["runtime"]).await;
    w.push("alice/app", "main", &[(FILE, TARGET)]).await;
    let line = "PUT /devflow/environments/Production";
    let values = json!({
        "secrets": { "database_url": "postgres://u:hunter2@db/shop", "OWN": "runtime" },
        "services": { "order-api": "http://orders:8080" },
        "flags": { "new.cart": true, "theme": "dark", "limits": { "items": 3 } },
    });
    w.send("alice", line, values.clone(), 403).await;
    w.send("runtime", line, values, 204).await;
    assert_eq!(
        w.count("module_secrets WHERE encrypted LIKE '%hunter2%'")
            .await,
        0
    );
    assert_eq!(
        w.get("/devflow/status").await["environments"],
        json!(["Production"])
    );
    let own = (Scope::Repository(w.repository.key), VariableKind::Secret);
    w.engine
        .set_variable(own, "OWN", "repository", "", Batch::new())
        .await
        .unwrap();

    let task = Job::start(&w, "environment: production", |_| {}).await.task;
    assert_eq!(task.secrets["DATABASE_URL"], "postgres://u:hunter2@db/shop");
    assert_eq!(task.secrets["SERVICE_ORDER_API_URL"], "http://orders:8080");
    assert_eq!(task.secrets["OWN"], "repository");
    let flags =
        json!({ "FLAG_LIMITS": r#"{"items":3}"#, "FLAG_NEW_CART": "true", "FLAG_THEME": "dark" });
    assert_eq!(json!(task.vars), flags);

    let gets_nothing = async |keys: &str, change: fn(&mut NewRun)| {
        let task = Job::start(&w, keys, change).await.task;
        assert!(!task.secrets.contains_key("DATABASE_URL") && task.vars.is_empty());
    };
    gets_nothing("", |_| {}).await;
    gets_nothing("environment: staging", |_| {}).await;
    let keys = "environment: production";
    gets_nothing(keys, |run| run.is_fork = true).await;
    gets_nothing(keys, |run| run.event = "pull_request_target".into()).await;
    gets_nothing(keys, |run| run.event = "workflow_run".into()).await;
    gets_nothing(keys, |run| run.event = "issue_comment".into()).await;
    gets_nothing(keys, |run| run.git_ref = "refs/heads/topic".into()).await;
    gets_nothing(keys, |run| run.git_ref = "refs/tags/main".into()).await;
    w.send(
        "runtime",
        "DELETE /devflow/environments/production",
        json!({}),
        204,
    )
    .await;
    gets_nothing(keys, |_| {}).await;
}

#[tokio::test]
async fn hub_query_returns_knowledge_as_outputs() {
    const ACTION: &str = "devflow/hub-query";
    let w = World::start(&["hub"]).await;
    let results = json!([{ "content": "Deploy often." }, { "content": "Test first." }]);
    w.services.respond(200, json!({ "results": results }));
    let job = Job::start(&w, "", |_| {}).await;
    job.uses(ACTION, "query=best practices, sources=docs,wiki")
        .await
        .unwrap();
    assert_eq!(job.output("text"), "Deploy often.\n\nTest first.");
    assert_eq!(
        (job.output("count"), job.output("results")),
        ("2".to_owned(), results.to_string())
    );
    let sent = w.received("hub/knowledge/search").await;
    let fields = ["/repository", "/query", "/sources", "/limit"];
    assert_eq!(
        pick(&sent, &fields),
        json!([["alice/app", "best practices", ["docs", "wiki"], 5]])
    );

    job.fails(ACTION, "", "'query' is required").await;
    job.fails(ACTION, "query=a, limit=51", "from 1 to 50").await;
    job.fails(ACTION, "question=a", "no input 'question'").await;
    w.services
        .respond(400, json!({ "message": "unknown source" }));
    job.fails(ACTION, "query=a", "unknown source").await;
    job.fails(
        "devflow/runtime-deploy",
        "app=a, environment=b",
        "platform.runtime.url",
    )
    .await;
    let fork = Job::start(&w, "", |run| run.is_fork = true).await;
    fork.fails(ACTION, "query=a", "jobs of forks").await;
    let target = Job::start(&w, "", |run| run.event = "pull_request_target".into()).await;
    target
        .fails(ACTION, "query=a", "the event pull_request_target")
        .await;
    assert_eq!(sent[0]["repository_id"], w.repository.key.0);
    let anonymous = Request::new("POST", "/api/actions/devflow/hub-query");
    assert_eq!(w.forge.send(anonymous).await.status, 401);
}

#[tokio::test]
async fn runtime_deploy_follows_its_deployment() {
    const ACTION: &str = "devflow/runtime-deploy";
    let w = World::start(&["runtime"]).await;
    let commit = w.push("alice/app", "main", &[(FILE, TARGET)]).await;
    let at_commit = |run: &mut NewRun| run.sha.clone_from(&commit);
    let inputs = "app=shop, environment=production";
    let job = Job::start(&w, "", at_commit).await;
    job.uses(ACTION, &format!("{inputs}, wait=false"))
        .await
        .unwrap();
    assert_eq!(job.output("state"), "queued");
    let sent = w.received("runtime/deployments").await;
    assert_eq!(
        pick(&sent, &["/deployment/commit", "/deployment/cause"]),
        json!([[commit, "job"]])
    );

    // The second step finds the same deployment, and waits for it.
    job.outputs.lock().unwrap().clear();
    let finish = async {
        while job.outputs.lock().unwrap().is_empty() {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
        let state = json!({ "state": "success", "url": "https://shop.example.org" });
        w.set_state(&sent[0], state, 200).await;
    };
    tokio::try_join!(job.uses(ACTION, inputs), async {
        finish.await;
        Ok(())
    })
    .unwrap();
    assert_eq!(job.output("url"), "https://shop.example.org");
    assert_eq!(w.received("runtime/deployments").await.len(), 0);

    job.uses(ACTION, "app=shop, environment=staging, wait=false")
        .await
        .unwrap();
    let sent = w.received("runtime/deployments").await;
    w.set_state(
        &sent[0],
        json!({ "state": "failure", "description": "No memory" }),
        200,
    )
    .await;
    job.fails(
        ACTION,
        "app=shop, environment=staging",
        "Deployment 2: failure: No memory",
    )
    .await;
}

#[tokio::test]
async fn runtime_deploy_is_refused_to_jobs_that_may_not_use_the_environment() {
    const ACTION: &str = "devflow/runtime-deploy";
    let w = World::start(&["runtime"]).await;
    let commit = w.push("alice/app", "main", &[(FILE, TARGET)]).await;
    let at_commit = |run: &mut NewRun| run.sha.clone_from(&commit);
    let inputs = "app=shop, environment=production";
    let job = Job::start(&w, "", at_commit).await;
    job.fails(ACTION, "app=other, environment=production", "no target in")
        .await;
    job.fails(ACTION, "app=a/b, environment=production", "`app` must be")
        .await;
    let topic = Job::start(&w, "", |run| run.git_ref = "refs/heads/topic".into()).await;
    topic
        .fails(ACTION, inputs, "deploys refs/heads/topic")
        .await;
    topic
        .fails(
            ACTION,
            "app=shop, environment=staging",
            "only the default branch",
        )
        .await;
    let fork = Job::start(&w, "", |run| run.is_fork = true).await;
    fork.fails(ACTION, inputs, "jobs of forks").await;
    w.create_environment("production", json!({})).await;
    job.fails(ACTION, inputs, "needs `environment: production`")
        .await;
    let named = Job::start(&w, "environment: production", at_commit).await;
    named
        .uses(ACTION, &format!("{inputs}, wait=false"))
        .await
        .unwrap();
    assert_eq!(w.count("deployments").await, 1);
}

#[tokio::test]
async fn faulty_values_are_refused() {
    let w = World::start(&["runtime"]).await;
    let line = "PUT /devflow/environments/production";
    for (body, cause) in [
        (
            json!({ "secrets": { "github_token": "x" } }),
            "must not start with GITHUB_",
        ),
        (
            json!({ "secrets": { "a b": "x" } }),
            "the name `a b` must be",
        ),
        (
            json!({ "flags": { "a-b": 1, "a_b": 2 } }),
            "both become FLAG_A_B",
        ),
        (json!({ "secret": {} }), "secret"),
    ] {
        w.refuse("runtime", line, body, 422, cause).await;
    }
    w.send(
        "runtime",
        line,
        json!({ "secrets": { "A": "a".repeat(300_000) } }),
        413,
    )
    .await;
    assert_eq!(w.count("devflow_environments").await, 0);
}

#[tokio::test]
async fn values_stay_with_their_apps_and_their_owner() {
    let w = World::start(&["runtime"]).await;
    let file = "deploy:
      shop: {branch: main, runtime_app: shop, environment: production, auto_deploy: false}
      docs: {branch: site, runtime_app: docs, environment: production, auto_deploy: false}";
    w.push("alice/app", "main", &[(FILE, file)]).await;
    let values = json!({ "secrets": { "KEY": "value" } });
    for name in ["production", "staging", "test"] {
        let line = format!("PUT /devflow/environments/{name}");
        w.send("runtime", &line, values.clone(), 204).await;
    }
    let has_key = async |environment: &str, branch: &str| {
        let at_branch = |run: &mut NewRun| run.git_ref = format!("refs/heads/{branch}");
        let job = Job::start(&w, &format!("environment: {environment}"), at_branch).await;
        job.task.secrets.contains_key("KEY")
    };
    assert!(!has_key("production", "site").await);
    assert!(has_key("staging", "main").await);
    for (user, status) in [("bob", 403), ("alice", 204)] {
        w.send(user, "DELETE /devflow/environments/test", json!({}), status)
            .await;
    }

    let transfer = sql!("UPDATE repositories SET owner_id = $1", w.bob.id);
    w.engine.db.execute(transfer).await.unwrap();
    assert!(!has_key("staging", "main").await);
    w.pass(60 * 60).await;
    assert_eq!(w.count("devflow_environments").await, 0);
    assert_eq!(
        w.count("module_secrets WHERE kind = 'devflow.environment'")
            .await,
        0
    );
}
