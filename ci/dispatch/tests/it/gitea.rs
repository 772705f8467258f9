//! Gitea's own runner, which `./dev clients ci` installs as `runner`.

use std::process::Stdio;

use ci_dispatch::runners::RunnerScope;
use ci_engine::{Conclusion, NewRun, Run, Scope, Status, VariableKind};
use ci_workflow::Value;
use platform_db::Batch;
use tokio::process::{Child, Command};

use crate::ci_dispatch::{Fixture, until};

const WORKFLOW: &str = r#"
on:
  workflow_dispatch:
    inputs: {who: {type: string}, loud: {type: boolean}}
env: {GREETING: "héllo"}
jobs:
  build:
    runs-on: linux
    strategy: {matrix: {n: [1, 2], os: [{name: debian}]}}
    outputs: {size: "${{ steps.measure.outputs.size }}"}
    steps:
      - id: measure
        env: {KEY: "${{ secrets.KEY }}"}
        run: |
          echo "$GREETING ${{ inputs.who }} ${{ matrix.n }} ${{ matrix.os.name }} $KEY ${{ vars.COLOR }}"
          echo "size=${#KEY}" >> "$GITHUB_OUTPUT"
      - {if: inputs.loud, run: exit 1}
  check:
    needs: build
    runs-on: {group: default}
    permissions: {id-token: write}
    steps:
      - run: echo "${{ needs.build.result }} ${{ needs.build.outputs.size }} $GITHUB_REPOSITORY ${ACTIONS_ID_TOKEN_REQUEST_URL#*api/}"
"#;

const CALLER: &str = "on: push
jobs:
  call: {uses: ./.github/workflows/called.yml, with: {who: carol, loud: true}}";

const CALLED: &str = "on:
  workflow_call:
    inputs: {who: {type: string}, loud: {type: boolean}}
jobs:
  greet:
    runs-on: linux
    steps: [{if: inputs.loud, run: 'echo \"hello ${{ inputs.who }}\"; exit 3'}]";

/// Registers and starts the runner, without its cache server and with all its files in the scratch directory.
async fn start_runner(f: &Fixture) -> Option<Child> {
    let version = Command::new("runner")
        .arg("--version")
        .output()
        .await
        .ok()?;
    version.stdout.starts_with(b"gitea-runner").then_some(())?;
    let home = f.h.forge.path("runner");
    let config = serde_json::json!({
        "runner": {"labels": ["linux:host"], "fetch_interval": "100ms", "fetch_timeout": "60s", "state_report_interval": "1s"},
        "cache": {"enabled": false},
        "container": {"docker_host": "-", "workdir_parent": home.join("workspace")},
        "host": {"workdir_parent": home.join("jobs")},
    });
    std::fs::create_dir(&home).unwrap();
    std::fs::write(home.join("config.yml"), config.to_string()).unwrap();
    let command = |args: &[&str]| {
        let mut command = Command::new("runner");
        command
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("HOME", &home);
        command
            .args(["--config", "config.yml"])
            .args(args)
            .current_dir(&home)
            .stdin(Stdio::null())
            .kill_on_drop(true);
        command
    };
    let (url, token) = (
        format!("http://{}", f.h.forge.address),
        f.token(RunnerScope::Instance, None).await,
    );
    let register = command(&[
        "register",
        "--no-interactive",
        "--name",
        "gitea",
        "--instance",
        &url,
        "--token",
        &token,
    ])
    .output();
    let output = register.await.unwrap();
    assert!(output.status.success(), "{output:?}");
    Some(command(&["daemon"]).spawn().unwrap())
}

/// Waits for a run's end, and checks its result and the first row of some jobs' first steps.
async fn expect(f: &Fixture, run: &Run, conclusion: Conclusion, outputs: &[(&str, &str)]) {
    until(async || f.h.engine.find_run(run.id).await.unwrap().unwrap().status == Status::Completed)
        .await;
    for (name, expected) in outputs {
        let job = f.h.job(run, name).await;
        let (rows, step) = (f.logs.read(&job, 0, 200).await.unwrap().rows, &job.steps[0]);
        let mut own = rows
            .iter()
            .skip(step.log_index as usize)
            .take(step.log_length as usize);
        assert!(own.any(|row| row.text == *expected), "{job:#?} {rows:#?}");
    }
    assert_eq!(f.h.reload(run).await.conclusion, Some(conclusion));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: needs Gitea's runner"]
async fn giteas_runner_runs_workflows() {
    let f = Fixture::start(|config| config.max_log_bytes = 1 << 20).await;
    let Some(_daemon) = start_runner(&f).await else {
        return println!("SKIPPED: Gitea's runner is not installed; run ./dev clients ci");
    };
    for (kind, name, value) in [
        (VariableKind::Secret, "KEY", "s3cr3t-key"),
        (VariableKind::Variable, "COLOR", "red"),
    ] {
        let scope = (Scope::Repository(f.h.repository.key), kind);
        f.h.engine
            .set_variable(scope, name, value, "", Batch::new())
            .await
            .unwrap();
    }
    let inputs = Value::object([("who", Value::from("bob")), ("loud", false.into())]);
    let run =
        f.h.start_run(NewRun {
            event: "workflow_dispatch".to_owned(),
            inputs,
            ..f.h.new_run(WORKFLOW)
        })
        .await;
    let outputs = [
        ("build (1, debian)", "héllo bob 1 debian *** red"),
        ("build (2, debian)", "héllo bob 2 debian *** red"),
        (
            "check",
            "success 10 alice/app actions/oidc/token?api-version=1",
        ),
    ];
    expect(&f, &run, Conclusion::Success, &outputs).await;

    let sha =
        f.h.push(
            "alice/app",
            "main",
            &[(".github/workflows/called.yml", CALLED)],
        )
        .await;
    let run =
        f.h.start_run(NewRun {
            sha: sha.clone(),
            head_sha: sha,
            ..f.h.new_run(CALLER)
        })
        .await;
    expect(
        &f,
        &run,
        Conclusion::Failure,
        &[("call / greet", "hello carol")],
    )
    .await;

    let endless = "on: push\njobs:\n  flood:\n    runs-on: linux\n    steps:\n      - run: printf '%01000d\\n' $(seq 3000); exec sleep 1500";
    let run = f.h.run(endless).await;
    expect(&f, &run, Conclusion::Failure, &[]).await;
    assert!(
        f.h.job(&run, "flood")
            .await
            .message
            .contains("log exceeded")
    );
}
