//! Built-in actions while the server is unavailable.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ci_builtins::confined::Dir;
use ci_builtins::retry::{Backoff, OUTAGE};
use ci_builtins::{Error, Finished, Invocation, Program, Step};
use sha2::{Digest, Sha256};

const CHART: &str = "a chart";

struct Host;

#[async_trait]
impl Step for Host {
    fn log(&self, _: &str) {}
    fn warn(&self, _: &str) {}
    fn mask(&self, _: &str) {}
    fn set_output(&self, _: &str, _: &str) {}
    fn save_state(&self, _: &str, _: &str) {}

    async fn run(&self, program: Program) -> Result<Finished, Error> {
        let mut command = tokio::process::Command::new(&program.args[0]);
        command
            .args(&program.args[1..])
            .envs(program.env)
            .env("no_proxy", "*");
        let output = command
            .current_dir(program.directory)
            .output()
            .await
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        Ok(Finished {
            code: output.status.code().unwrap(),
            lines: text.lines().map(str::to_owned).collect(),
        })
    }
}

/// Gives these responses in turn, and then 404. Status 0 closes the connection. Records the request lines.
fn serve(responses: Vec<(u16, String)>) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let requests = Arc::new(Mutex::new(Vec::new()));
    let recorded = Arc::clone(&requests);
    let responses = responses
        .into_iter()
        .chain(std::iter::repeat((404, String::new())));
    std::thread::spawn(move || {
        for (stream, (status, body)) in listener.incoming().zip(responses) {
            let mut stream = BufReader::new(stream.unwrap());
            let lines = (&mut stream).lines().map(Result::unwrap);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            let length = head
                .iter()
                .find_map(|it| it.strip_prefix("content-length: "));
            let mut content = vec![0; length.map_or(0, |it| it.parse().unwrap())];
            stream.read_exact(&mut content).unwrap();
            recorded.lock().unwrap().push(head[0].clone());
            if status != 0 {
                let length = body.len();
                let response = format!(
                    "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
                );
                stream.get_mut().write_all(response.as_bytes()).unwrap();
            }
        }
    });
    (url, requests)
}

/// Runs an action whose inputs are written as `name=value name=value`. Returns its result and its requests.
async fn run(action: &str, inputs: &str, responses: Vec<(u16, String)>) -> (bool, Vec<String>) {
    tls_provider::install();
    let (server_url, requests) = serve(responses);
    let scratch = tempfile::tempdir().unwrap();
    let root = scratch.path().canonicalize().unwrap();
    let [workspace, temp] = ["work", "temp"].map(|name| root.join(name));
    for directory in [&workspace, &temp] {
        std::fs::create_dir(directory).unwrap();
    }
    std::fs::write(workspace.join("app-1.0.tgz"), CHART).unwrap();
    let pairs = |text: &str| {
        let pairs = text.split(' ').filter_map(|it| it.split_once('='));
        pairs
            .map(|(name, value)| (name.into(), value.into()))
            .collect()
    };
    let commit = "a".repeat(40);
    let call = Invocation {
        inputs: pairs(inputs),
        env: pairs(&format!(
            "GITHUB_REPOSITORY=o/r GITHUB_REF=refs/heads/main GITHUB_SHA={commit}"
        )),
        state: Default::default(),
        server_url,
        token: "token".into(),
        runtime_token: "token".into(),
        files: Dir::new(&root).unwrap(),
        job_directory: root.clone(),
        home: root,
        workspace,
        temp,
        is_on_host: true,
        has_succeeded: true,
        http: reqwest::Client::builder()
            .no_proxy()
            .tls_certs_only([])
            .build()
            .unwrap(),
        step: &Host,
    };
    let result = ci_builtins::find(action).unwrap().run(&call).await;
    let requests = requests.lock().unwrap().clone();
    (result.is_ok(), requests)
}

#[tokio::test]
async fn every_action_repeats_a_request_until_the_server_responds() {
    let steps = [
        ("actions/checkout", ""),
        ("actions/checkout", "ref=topic"),
        ("actions/checkout", "repository=other/r"),
        ("actions/upload-artifact", "name=a path=app-1.0.tgz"),
        ("actions/upload-artifact/merge", ""),
        ("actions/download-artifact", "name=a"),
        ("actions/cache", "key=a path=app-1.0.tgz"),
        ("actions/cache/restore", "key=a path=app-1.0.tgz"),
        ("actions/cache/save", "key=a path=app-1.0.tgz"),
        ("devflow/hub-query", "query=a"),
        ("devflow/runtime-deploy", "app=a environment=b"),
        ("devflow/registry-publish", "type=helm"),
        ("devflow/registry-publish", "type=helm access=public"),
    ];
    let check = async |(action, inputs)| {
        let outage = vec![(0, String::new()), (503, String::new())];
        let (_, requests) = run(action, inputs, outage).await;
        let attempts = requests.iter().filter(|it| **it == requests[0]).count();
        assert_eq!(attempts, 3, "{action} {inputs}: {requests:?}");
    };
    futures_util::future::join_all(steps.map(check)).await;
}

#[tokio::test]
async fn a_repeated_upload_succeeds_only_if_the_registry_has_the_same_file() {
    for stored in [CHART, "another chart"] {
        let digest = hex::encode(Sha256::digest(stored));
        let responses = vec![
            (0, String::new()),
            (409, String::new()),
            (200, r#"[{"version": "1.0"}]"#.to_owned()),
            (200, format!(r#"[{{"sha256": "{digest}"}}]"#)),
        ];
        let (is_ok, requests) = run("devflow/registry-publish", "type=helm", responses).await;
        assert_eq!(is_ok, stored == CHART, "{requests:?}");
        assert!(requests[3].contains("/packages/o/helm/app/1.0/files"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_call_is_given_up_after_minutes() {
    let (start, mut backoff) = (tokio::time::Instant::now(), Backoff::default());
    while backoff.wait(OUTAGE, "", |_| {}).await {}
    let expected = Duration::from_secs(300)..Duration::from_secs(310);
    assert!(expected.contains(&start.elapsed()));
}
