use std::fs;
use std::process::Command;

use serde_json::json;

use super::{Forge, wait_for};

const PIPELINE: &str = r#"
name: CI
on: push
jobs:
  build:
    runs-on: ubuntu-latest
    strategy: {matrix: {size: [small, large]}}
    outputs: {word: '${{ steps.make.outputs.word }}'}
    steps:
      - uses: actions/checkout@v5
      - id: make
        run: |
          echo "${{ matrix.size }} $(cat README.md)" > "${{ matrix.size }}.txt"
          echo "word=built" >> "$GITHUB_OUTPUT"
          echo "the key is $KEY, or $(printf %s "$KEY" | base64)"
        env: {KEY: '${{ secrets.KEY }}'}
      - uses: actions/upload-artifact@v4
        with: {name: '${{ matrix.size }}', path: '*.txt'}
  check:
    needs: build
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v5
        with: {merge-multiple: true}
      - run: echo "${{ needs.build.outputs.word }}:" $(cat small.txt large.txt)
"#;

#[test]
fn serve_with_a_runner_turns_a_pushed_workflow_green() {
    let mut forge = Forge::start(" --runner");
    forge.call(
        "PUT",
        "actions/secrets/KEY",
        Some(&json!({"data": "open-sesame"})),
    );
    let saved_on_windows = format!("\u{feff}{}", PIPELINE.replace('\n', "\r\n"));
    let run = forge.push(&[
        ("README.md", "app"),
        (".github/workflows/ci.yaml", &saved_on_windows),
    ]);
    let logs = forge.expect(&run, "success");
    for line in ["the key is ***, or ***", "built: small app large app"] {
        assert!(logs.contains(line), "{line}: {logs}");
    }
    let status = || Some(forge.call("GET", "commits/main/status", None));
    let status = wait_for("the statuses", || {
        status().filter(|it| it["state"] == "success")
    });
    assert_eq!(status["total_count"], 4);

    // The runner holds this lock until it ends.
    forge.server.stop().unwrap();
    let lock = fs::File::open(forge.sandbox.root().join("data/runner/lock")).unwrap();
    wait_for("the runner to end", || lock.try_lock().ok());

    // The runner of the next start waits for one that is slow to end.
    forge.server.restart().unwrap();
    let log = || fs::read_to_string(forge.server.log()).unwrap();
    wait_for("the next runner", || {
        log().find("waiting for the previous runner")
    });
    drop(lock);
    let workflow = "on: push\njobs: {one: {runs-on: ubuntu-latest, steps: [run: 'true']}}";
    let run = forge.push(&[(".github/workflows/ci.yaml", workflow)]);
    forge.expect(&run, "success");
}

#[test]
fn a_jobs_token_obeys_its_permissions_on_a_protected_branch() {
    const WORKFLOW: &str = r#"
on: push
env: {TOKEN: '${{ github.token }}'}
jobs:
  writer:
    runs-on: ubuntu-latest
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@v5
      - run: git -c user.name=CI -c user.email=ci@example.org commit --allow-empty -m Release && git push
      - run: |
          echo '# Changed' >> .devflow/workflows/ci.yml
          git -c user.name=CI -c user.email=ci@example.org commit -am Escalate
          ! git push origin HEAD:refs/heads/other
      - &post
        run: |
          post() {
            curl -s -o /dev/null -w "$GITHUB_JOB $1 %{http_code}\n" -H "Authorization: token $TOKEN" \
              -H 'Content-Type: application/json' -d "$3" "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/$2"
          }
          post status "statuses/$GITHUB_SHA" '{"state": "success"}'
          post issue issues '{"title": "Nightly build failed"}'
  reporter:
    runs-on: ubuntu-latest
    permissions: {contents: read, statuses: write, issues: write}
    steps: [*post]
"#;
    let forge = Forge::start(" --runner");
    let rule = json!({"rule_name": "main", "enable_push": true});
    forge.call("POST", "branch_protections", Some(&rule));
    let logs = forge.expect(
        &forge.push(&[(".devflow/workflows/ci.yml", WORKFLOW)]),
        "success",
    );
    for line in [
        "cannot add or change workflow files",
        "writer status 403",
        "writer issue 403",
        "reporter status 201",
        "reporter issue 201",
    ] {
        assert!(logs.contains(line), "{line}: {logs}");
    }
    assert_eq!(
        forge.call("GET", "issues/1", None)["user"]["login"],
        "actions[bot]"
    );
    assert_eq!(
        forge.call("GET", "branches/main", None)["commit"]["message"],
        "Release\n"
    );
}

#[test]
fn a_job_outlasts_the_server_and_can_be_cancelled() {
    let mut forge = Forge::start("");
    let token = forge.call("POST", "actions/runners/registration-token", None);
    let line = format!("runner --url {} --data @/runner --labels", forge.url);
    for (rest, cause) in [
        ("linux", "add :sandbox"),
        ("linux:host", "give --token-file"),
        (
            "linux:host --token-file @/missing",
            "cannot read the registration token",
        ),
        ("linux:host --token wrong", "refused"),
    ] {
        let error = forge.sandbox.fail(&format!("{line} {rest}"), &[]);
        assert!(error.contains(cause), "{error}");
    }
    let line = format!("{line} linux:host");
    let text = format!("{}\n", token["token"].as_str().unwrap());
    fs::write(forge.sandbox.root().join("token"), text).unwrap();
    let mut runner = forge
        .sandbox
        .start(&format!("{line} --token-file @/token"), &[], 0);
    let root = forge.sandbox.root().to_owned();
    let workflow = |script: &str| {
        format!(
            "on: push\njobs:\n  a:\n    runs-on: linux\n    steps:\n      - run: cd {}; {script}\n      \
             - {{if: always(), run: 'printf \"clean%s\\n\" ed'}}",
            root.display()
        )
    };

    let script = "env; seq 3; until [ -e killed ]; do sleep 0.1; done; seq 4 6; touch printed";
    let run = forge.push(&[(".gitea/workflows/ci.yml", &workflow(script))]);
    wait_for("the first lines", || {
        forge.logs(&run).contains("\n3\n").then_some(())
    });
    forge.server.kill().unwrap();
    fs::write(root.join("killed"), "").unwrap();
    wait_for("the last lines", || {
        root.join("printed").exists().then_some(())
    });
    forge.server.restart().unwrap();
    let logs = forge.expect(&run, "success");
    assert!(
        logs.contains("\n1\n2\n3\n4\n5\n6\n") && !logs.contains("DEVFLOW_RUNNER"),
        "{logs}"
    );

    // It is registered now, so it needs no token.
    runner.stop().unwrap();
    let _runner = forge.sandbox.start(&line, &[], 0);
    let run = forge.push(&[(
        ".gitea/workflows/ci.yml",
        &workflow("touch started; sleep 900"),
    )]);
    wait_for("the job to start", || {
        root.join("started").exists().then_some(())
    });
    forge.call("POST", &format!("{run}/cancel"), None);
    assert!(forge.expect(&run, "cancelled").contains("cleaned"));
    assert_eq!(forge.call("GET", "actions/runners", None)["total_count"], 1);
}

#[test]
fn a_sandbox_hides_the_join_secret_among_the_programs() {
    if Command::new("bwrap").arg("--version").output().is_err() {
        return println!("SKIPPED: bwrap is not installed");
    }
    let forge = Forge::start("");
    let root = forge.sandbox.root().display();
    for name in ["open", "secret"] {
        fs::create_dir(format!("{root}/{name}")).unwrap();
        fs::write(format!("{root}/{name}/file"), format!("{name} content\n")).unwrap();
    }
    let token = forge.call("POST", "actions/runners/registration-token", None);
    let path = format!("{root}/open:{root}/secret:/usr/bin:/bin");
    let secret = format!("{root}/secret/file");
    let variables = [
        ("DEVFLOW_RUNNER__TOKEN", token["token"].as_str().unwrap()),
        ("DEVFLOW_CLUSTER__JOIN_SECRET_FILE", &secret),
        ("PATH", &path),
    ];
    let url = &forge.url;
    let line = format!("runner --url {url} --data @/runner --labels linux:sandbox");
    let _runner = forge.sandbox.start(&line, &variables, 0);
    let workflow = format!(
        "on: push\njobs:\n  a:\n    runs-on: linux\n    steps:\n      - run: cat {root}/*/file"
    );
    let run = forge.push(&[(".devflow/workflows/ci.yml", &workflow)]);
    let logs = forge.expect(&run, "success");
    assert!(logs.contains("open content"), "{logs}");
    assert!(!logs.contains("secret content"), "{logs}");
}

#[test]
fn the_manual_proposes_no_runner_on_the_host_or_with_a_token_as_an_argument() {
    let docs = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs");
    let (mut paths, mut commands) = (vec![std::path::PathBuf::from(docs)], 0);
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(fs::read_dir(&path).unwrap().map(|it| it.unwrap().path()));
        } else if path.extension().is_some_and(|it| it == "md") {
            let text = fs::read_to_string(&path).unwrap().replace("\\\n", " ");
            let starts_runner = |line: &&str| line.contains("runner ") && line.contains("--labels");
            for line in text.lines().filter(starts_runner) {
                let is_safe = !line.contains(":host") && !line.contains("--token ");
                assert!(is_safe, "{}: {line}", path.display());
                commands += 1;
            }
        }
    }
    assert!(commands >= 4, "{commands}");
}
