//! The variables and the relay for `gh`, and the warnings about the job's token.

use ci_protocol::runner::TaskResult::Success;

use super::support::{Job, has_program};

fn job(steps: &str) -> Job {
    Job {
        has_github_api: true,
        ..Job::steps(steps)
    }
}

#[tokio::test]
async fn gh_is_pointed_at_the_server_unless_the_workflow_names_a_host() {
    let steps = r#"
- run: echo "$GITHUB_API_URL $GITHUB_GRAPHQL_URL $DEVFLOW_API_URL"
- run: |
    echo '#!/bin/sh
    echo "gh:$GH_HOST:$GH_TOKEN$GITHUB_TOKEN:$GH_ENTERPRISE_TOKEN:$GH_REPO:${GH_CONFIG_DIR##*/}"
    git ls-remote --get-url https://127.0.0.1/bob/lib.git' >"$RUNNER_TEMP/gh"
    chmod +x "$RUNNER_TEMP/gh"; echo "$RUNNER_TEMP" >>"$GITHUB_PATH"
- run: gh; GH_TOKEN=inline gh; GH_HOST=other.example GITHUB_TOKEN= gh
  env: {GITHUB_TOKEN: second, GH_TOKEN: first}
- {run: gh, env: {GH_TOKEN: first, GH_HOST: other.example}}
- run: git init -q lib && cd lib && git remote add origin "$GITHUB_SERVER_URL/bob/lib.git" && gh"#;
    for (sub_path, repository) in [("", ""), ("/git", "bob/lib")] {
        let run = Job {
            sub_path,
            ..job(steps)
        }
        .run()
        .await;
        let url = &run.server_url;
        let lines: [&str; 7] = [
            &format!("{url}/api/v3 {url}/api/graphql {url}/api/v1"),
            "gh:127.0.0.1::first:alice/app:gh",
            "gh:127.0.0.1::inline:alice/app:gh",
            "gh:other.example:first:::",
            "gh:other.example:first:::",
            &format!("gh:127.0.0.1:::{repository}:gh"),
            &format!("{url}/bob/lib.git"),
        ];
        run.expect(Success, &lines);
    }
    Job::steps(steps)
        .run()
        .await
        .expect(Success, &["…/api/v1  …/api/v1", "gh::firstsecond:::"]);
}

#[tokio::test]
async fn the_relay_forwards_only_to_the_servers_api() {
    if !has_program("curl") {
        return;
    }
    let steps = r#"
- run: |
    socket=$(sed -n 's/^http_unix_socket: "\(.*\)"/\1/p' "$GH_CONFIG_DIR/config.yml")
    call() { curl -s --path-as-is --unix-socket "$socket" -w '%{http_code}\n' "$@"; }
    call "http://$GH_HOST/api/v3/echo?a=b" -H 'Authorization: token t' -H 'X-Forwarded-For: x' -d body
    call "$GITHUB_API_URL/echo"
    call "http://$GH_HOST/api/v3/echo" -H 'Host: other.example'
    call "http://$GH_HOST/api/v3/../../user/login""#;
    let run = Job {
        sub_path: "/git",
        ..job(steps)
    }
    .run()
    .await;
    let lines = [
        r#"/git/api/v3/echo?a=b Some("token t") None body"#,
        "/git/api/v3/echo None None ",
        "…set GH_HOST…421",
        "…421",
    ];
    run.expect(Success, &lines);
}

#[tokio::test]
async fn a_token_on_its_way_to_github_gets_a_warning() {
    // `:` keeps each command from running.
    let steps = r#"
- {name: curl, run: ': curl -u "x:${{ github.token }}" https://api.github.com/user'}
- {name: login, run: ': docker login $REGISTRY -p $T', env: {REGISTRY: ghcr.io, T: '${{ github.token }}'}}
- {name: public, run: ': gh api user', env: {GH_HOST: github.com, GH_TOKEN: '${{ github.token }}'}}
- {name: own, run: ": gh api user\n: go install github.com/a/b", env: {GH_TOKEN: '${{ github.token }}'}}
- {name: personal, run: ': docker login ghcr.io -p ${{ secrets.PASSWORD }}'}
- {uses: acme/login@v1, with: {registry: ghcr.io}}
- {uses: acme/login@v1, with: {registry: notghcr.io}}
- uses: acme/setup-tool@v1"#;
    let action = "inputs: {registry: {}, token: {default: '${{ github.token }}'}}\n\
        runs: {using: composite, steps: [{run: 'true', shell: sh}]}";
    let files = [("action.yml", action)];
    for has_github_api in [true, false] {
        let job = Job {
            has_github_api,
            ..job(steps)
        };
        let run = job
            .action("acme/login@v1", &files)
            .action("acme/setup-tool@v1", &files)
            .run()
            .await;
        let mut lines = vec![
            "…'curl' appears to send the job's token to github.com.…",
            "…'login' appears…to ghcr.io.…",
            "…'public' appears…",
            "…'token' of acme/login@v1 appears…to ghcr.io.…",
            "…'token' of acme/setup-tool@v1 appears…to github.com.…",
        ];
        if !has_github_api {
            lines.insert(3, "…'own' appears…");
        }
        assert_eq!(run.expect(Success, &lines).annotations().len(), lines.len());
    }
}

#[tokio::test]
async fn the_relay_repeats_a_read_but_no_write_that_arrived() {
    if !has_program("curl") {
        return;
    }
    let steps = r#"
- run: |
    socket=$(sed -n 's/^http_unix_socket: "\(.*\)"/\1/p' "$GH_CONFIG_DIR/config.yml")
    curl -s --unix-socket "$socket" -w 'read %{http_code}\n' http://127.0.0.1/api/v3/busy
    curl -s --unix-socket "$socket" -w 'write %{http_code}\n' -d x http://127.0.0.1/api/v3/busy"#;
    let run = job(steps).run().await;
    run.expect(Success, &["read 200", "write 503"]);
}
