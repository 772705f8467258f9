//! Deployments by `.devflow/deploy.yml`.

use std::sync::{Arc, Mutex};

use ci_engine::{Conclusion, DeploymentGate, Verdict};
use platform_db::sql;
use platform_testkit::api;
use serde_json::{Value, json};

use crate::integrations_devflow::{World, pick};

pub(crate) const FILE: &str = ".devflow/deploy.yml";

const TARGETS: &str = "deploy:
  production:
    branch: main
    runtime_app: my-app
    environment: production
    auto_deploy: true
    require_checks: true

  staging:
    branch: develop
    runtime_app: my-app-staging
    environment: staging
    auto_deploy: true
";

impl World {
    /// Reports a state as Runtime, to the address in its delivery.
    pub(crate) async fn set_state(&self, delivery: &Value, body: Value, status: u16) {
        let (_, path) = delivery["status_url"]
            .as_str()
            .unwrap()
            .split_once("/api/v1/repos/alice/app")
            .unwrap();
        self.send("runtime", &format!("POST {path}"), body, status)
            .await;
        self.forge.run_jobs().await;
    }

    /// Creates an environment of CI.
    pub(crate) async fn create_environment(&self, name: &str, rules: Value) {
        let insert = "INSERT INTO ci_environments (id, repository_id, name, name_key, rules, created, updated) \
                      VALUES ($1, $2, $3, $3, $4, 0, 0)";
        let insert = sql!(
            insert,
            self.engine.db.new_id(),
            self.repository.key,
            name,
            rules.to_string()
        );
        self.engine.db.execute(insert).await.unwrap();
    }

    async fn check(&self, commit: &str, context: &str, state: &str) {
        let status = json!({ "context": context, "state": state });
        self.send("alice", &format!("POST /statuses/{commit}"), status, 201)
            .await;
    }

    /// Returns the environment and the commit of each deployment that Runtime got since the last call.
    async fn deployed(&self) -> Value {
        let received = self.received("runtime/deployments").await;
        pick(
            &received,
            &["/deployment/environment", "/deployment/commit"],
        )
    }

    /// Returns the state and the description of each deployment, newest first.
    async fn states(&self) -> Value {
        let all = self.get("/devflow/deployments").await;
        pick(all.as_array().unwrap(), &["/state", "/description"])
    }

    /// Returns this module's statuses on a commit.
    async fn shown(&self, commit: &str) -> Value {
        let combined = self.get(&format!("/commits/{commit}/status")).await;
        let mut statuses = combined["statuses"].as_array().cloned().unwrap_or_default();
        statuses.retain(|it| {
            it["context"]
                .as_str()
                .unwrap()
                .starts_with("devflow/deploy")
        });
        pick(&statuses, &["/context", "/status", "/description"])
    }
}

#[tokio::test]
async fn a_branch_is_deployed_once_when_its_checks_pass() {
    let w = World::start(&["runtime"]).await;
    let first = w.push("alice/app", "main", &[(FILE, TARGETS)]).await;
    assert_eq!(w.deployed().await, json!([]));
    assert_eq!(
        w.states().await,
        json!([["waiting", "Waiting for a first check"]])
    );
    let targets = w.received("runtime/targets").await;
    assert_eq!(
        pick(&targets, &["/targets/1/runtime_app"]),
        json!([["my-app-staging"]])
    );
    let missing = &w.get("/devflow/status").await["missing_branches"];
    assert_eq!(*missing, json!(["develop"]));
    w.check(&first, "lint", "success").await;
    w.check(&first, "test", "failure").await;
    assert_eq!(w.deployed().await, json!([]));
    assert_eq!(
        w.states().await,
        json!([["waiting", "The check test failed"]])
    );

    let second = w.push("alice/app", "main", &[("a", "1")]).await;
    let mut run = w.new_run("on: push\njobs: {build: {runs-on: linux, steps: [run: make]}}");
    (run.sha, run.head_sha) = (second.clone(), second.clone());
    let run = w.start_run(run).await;
    w.check(&second, "lint", "success").await;
    w.check(&first, "test", "success").await;
    assert_eq!(w.deployed().await, json!([]));
    w.complete(&run, "build", Conclusion::Success).await;
    assert_eq!(w.deployed().await, json!([["production", second]]));
    assert_eq!(
        w.states().await,
        json!([
            ["queued", ""],
            ["cancelled", "A newer deployment replaced it"]
        ])
    );
    assert_eq!(w.shown(&first).await, json!([]));

    w.check(&second, "late", "success").await;
    let third = w.push("alice/app", "develop", &[("a", "2")]).await;
    assert_eq!(w.deployed().await, json!([["staging", third]]));
    assert_eq!(w.received("runtime/targets").await.len(), 0);
    let listed = w
        .get(&format!("/devflow/deployments?commit={second}"))
        .await;
    assert_eq!(
        pick(listed.as_array().unwrap(), &["/number", "/target"]),
        json!([[2, "production"]])
    );
}

#[tokio::test]
async fn states_show_on_the_commit_and_its_merged_pull_requests() {
    let w = World::start(&["runtime"]).await;
    let file = "deploy: {production: {branch: main, runtime_app: shop}}";
    w.push("alice/app", "main", &[(FILE, file)]).await;
    let delivery = w.received("runtime/deployments").await.remove(0);
    w.set_state(&delivery, json!({ "state": "success" }), 200)
        .await;
    let mut commits = Vec::new();
    for (number, branch) in [(1, "one"), (2, "two")] {
        commits.push(w.push("alice/app", branch, &[(branch, "")]).await);
        let pull = json!({ "title": branch, "head": branch, "base": "main" });
        w.send("alice", "POST /pulls", pull, 201).await;
        w.forge.run_jobs().await;
        w.send(
            "alice",
            &format!("POST /pulls/{number}/merge"),
            json!({ "Do": "merge" }),
            200,
        )
        .await;
    }
    let delivery = w.received("runtime/deployments").await.remove(0);
    commits.push(
        delivery["deployment"]["commit"]
            .as_str()
            .unwrap()
            .to_owned(),
    );
    let expect = async |state: &str, description: &str| {
        for commit in &commits {
            let status = json!([["devflow/deploy: shop (production)", state, description]]);
            assert_eq!(w.shown(commit).await, status);
        }
    };
    expect("pending", "Waiting for DevFlow Runtime").await;

    w.set_state(
        &delivery,
        json!({ "state": "running", "url": "https://shop.example.org" }),
        200,
    )
    .await;
    expect("pending", "Deploying").await;
    for _ in 0..2 {
        w.set_state(
            &delivery,
            json!({ "state": "failure", "description": "No memory" }),
            200,
        )
        .await;
    }
    w.set_state(&delivery, json!({ "state": "running" }), 409)
        .await;
    expect("failure", "The deployment failed: No memory").await;
    assert_eq!(
        w.get("/devflow/deployments").await[0]["url"],
        "https://shop.example.org"
    );
}

#[tokio::test]
async fn releases_are_deployed_by_their_tags() {
    let w = World::start(&["runtime"]).await;
    let file = "deploy:
      production: {release: 'v*', runtime_app: shop, require_checks: [test]}
      preview: {release: true, prerelease: true, runtime_app: shop}
      manual: {branch: main, release: true, runtime_app: shop, auto_deploy: false}";
    let commit = w.push("alice/app", "main", &[(FILE, file)]).await;
    w.check(&commit, "lint", "success").await;
    for release in [
        json!({ "tag_name": "v0", "draft": true }),
        json!({ "tag_name": "v1-rc", "prerelease": true }),
        json!({ "tag_name": "nightly" }),
        json!({ "tag_name": "v1" }),
    ] {
        let expected = usize::from(release["draft"] != true);
        w.send("alice", "POST /releases", release, 201).await;
        assert_eq!(
            w.deployed().await,
            json!(vec![json!(["preview", commit]); expected])
        );
    }
    assert!(
        w.states()
            .await
            .to_string()
            .contains("Waiting for the check test")
    );
    w.check(&commit, "test", "success").await;
    let received = w.received("runtime/deployments").await;
    let fields = [
        "/deployment/environment",
        "/deployment/ref",
        "/deployment/cause",
    ];
    assert_eq!(
        pick(&received, &fields),
        json!([["production", "refs/tags/v1", "release"]])
    );
}

#[tokio::test]
async fn the_file_is_found_in_any_letter_case() {
    let w = World::start(&["runtime"]).await;
    let text =
        "deploy:\n  production:\n    branch: main\n    runtime_app: shop\n    auto_deploy: true\n";
    let files = [(".DevFlow/Deploy.yml", text)];
    let commit = w.push("alice/app", "main", &files).await;
    assert_eq!(w.deployed().await, json!([["production", commit]]));
}

#[tokio::test]
async fn a_faulty_file_is_reported_by_line_and_deploys_nothing() {
    let w = World::start(&["runtime"]).await;
    let faulty =
        "deploy:\n  production:\n    branch: main\n    runtime_app: shop\n    auto_deploy: soon\n";
    let commit = w.push("alice/app", "main", &[(FILE, faulty)]).await;
    assert_eq!(w.deployed().await, json!([]));
    let message = "`auto_deploy` must be true or false";
    let errors = &w.get("/devflow/status").await["errors"];
    assert_eq!(
        *errors,
        json!([{ "line": 5, "column": 18, "message": message }])
    );
    let status = json!([[
        "devflow/deploy.yml",
        "failure",
        format!("line 5, column 18: {message}")
    ]]);
    assert_eq!(w.shown(&commit).await, status);

    let commit = w
        .push(
            "alice/app",
            "main",
            &[(FILE, &faulty.replace("soon", "yes"))],
        )
        .await;
    assert_eq!(w.deployed().await, json!([["production", commit]]));
}

#[tokio::test]
async fn other_branches_forks_and_environment_rules_are_no_way_around_the_file() {
    let w = World::start(&["runtime"]).await;
    w.create_environment("reviewed", json!({ "users": [w.alice.id] }))
        .await;
    w.create_environment("tagged", json!({ "tags": ["v*"] }))
        .await;
    let file = "deploy:
      reviewed: {branch: main, runtime_app: shop}
      tagged: {branch: main, runtime_app: shop}
      open: {branch: fork, runtime_app: shop}";
    w.push("alice/app", "main", &[(FILE, file)]).await;
    assert_eq!(w.deployed().await, json!([]));
    let states = w.states().await;
    assert_eq!(
        states[0],
        json!([
            "failure",
            "the environment does not admit this branch or tag"
        ])
    );
    assert!(
        states[1][1].as_str().unwrap().contains("has reviewers"),
        "{states}"
    );

    let own = "deploy: {production: {branch: mine, runtime_app: shop}}";
    w.push("alice/app", "mine", &[(FILE, own)]).await;
    w.send("bob", "POST /forks", json!({}), 202).await;
    let branch = json!({ "new_branch_name": "fork" });
    api::send(&w.forge, "bob", "POST /repos/bob/app/branches", branch, 201).await;
    assert_eq!(w.deployed().await, json!([]));
    assert_eq!(w.count("deployments").await, 2);
}

#[tokio::test]
async fn a_rejected_deployment_fails_and_only_runtime_reports_on_the_next() {
    let w = World::start(&["runtime"]).await;
    w.services.respond(422, json!({ "message": "no such app" }));
    let file = "deploy: {production: {branch: main, runtime_app: shop}}";
    let commit = w.push("alice/app", "main", &[(FILE, file)]).await;
    assert_eq!(w.deployed().await, json!([["production", commit]]));
    let message = "The deployment failed: DevFlow Runtime responded with 422: no such app";
    assert_eq!(w.shown(&commit).await[0][2], message);

    // Neither a sync nor the new status repeats it.
    w.services.respond(202, json!({}));
    w.send("alice", "POST /devflow/sync", json!({}), 202).await;
    assert_eq!(w.deployed().await, json!([]));
    let line = "POST /devflow/deployments";
    w.refuse("bob", line, json!({ "target": "x" }), 422, "no target `x`")
        .await;
    w.send("bob", line, json!({ "target": "production" }), 201)
        .await;
    let delivery = w.received("runtime/deployments").await.remove(0);

    let line = format!("{line}/{}/status", delivery["deployment"]["id"]);
    let success = json!({ "state": "success" });
    w.refuse(
        "alice",
        &line,
        success.clone(),
        403,
        "platform.runtime.account",
    )
    .await;
    w.send("hub", &line, success.clone(), 403).await;
    for faulty in [
        json!({ "state": "queued" }),
        json!({ "state": "running", "url": "javascript:x" }),
    ] {
        w.set_state(&delivery, faulty, 422).await;
    }
    w.set_state(&delivery, success, 200).await;
    assert_eq!(w.shown(&commit).await[0][2], "Deployed");
}

#[tokio::test]
async fn a_late_report_does_not_hide_a_newer_deployment_of_the_commit() {
    let w = World::start(&["runtime"]).await;
    let file = "deploy: {production: {branch: main, runtime_app: shop}}";
    let commit = w.push("alice/app", "main", &[(FILE, file)]).await;
    let older = w.received("runtime/deployments").await.remove(0);
    let again = json!({ "target": "production" });
    w.send("bob", "POST /devflow/deployments", again, 201).await;
    let newer = w.received("runtime/deployments").await.remove(0);
    for (delivery, state) in [(newer, "success"), (older, "failure")] {
        w.set_state(&delivery, json!({ "state": state }), 200).await;
    }
    assert_eq!(w.shown(&commit).await[0][1], "success");
}

/// A gate whose verdict the test sets.
#[derive(Clone, Debug)]
struct Gate(Arc<Mutex<Verdict>>);

#[async_trait::async_trait]
impl DeploymentGate for Gate {
    async fn check(
        &self,
        _: &domain::Repository,
        _: &str,
        severity: &str,
    ) -> ci_engine::Result<Verdict> {
        assert_eq!(severity, "high");
        Ok(self.0.lock().unwrap().clone())
    }
}

#[tokio::test]
async fn a_deployment_passes_the_security_gate_of_its_environment() {
    let w = World::start(&["runtime"]).await;
    let gate = Gate(Arc::new(Mutex::new(Verdict::Pending)));
    w.engine.set_deployment_gate(gate.clone());
    w.create_environment("live", json!({ "block_on_findings": "high" }))
        .await;
    let file = "deploy: {live: {branch: main, runtime_app: shop}}";
    let commit = w.push("alice/app", "main", &[(FILE, file)]).await;
    assert_eq!(w.deployed().await, json!([]));
    assert_eq!(
        w.states().await,
        json!([["waiting", "Waiting for the security scan"]])
    );
    *gate.0.lock().unwrap() = Verdict::Clear;
    assert_eq!(w.deployed().await, json!([["live", commit]]));

    *gate.0.lock().unwrap() = Verdict::Refused("it has findings".to_owned());
    w.push("alice/app", "main", &[("a", "")]).await;
    assert_eq!(w.deployed().await, json!([]));
    assert_eq!(w.states().await[0], json!(["failure", "it has findings"]));
}
