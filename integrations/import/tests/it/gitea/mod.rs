//! Imports from a real Gitea, which `./dev clients import` installs.

mod source;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use jepsen::harness::{Process, devflow, free_address};
use platform_testkit::git::{git, inventory};
use platform_testkit::{PASSWORD, Request, Response, api};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use self::source::{Gitea, git_url};
use crate::integrations_import::fake::{Fake, Fault};
use crate::integrations_import::{
    COPY, World, counts, everything, fields, left_out, samples, with,
};

/// The requests to the source during which the import is interrupted.
const STOPS: [&str; 4] = [
    "type=issues&page=3",
    "/pulls/19/reviews",
    "/releases/download/v1",
    "lib-1.0.pom",
];
const PATIENCE: Duration = Duration::from_secs(600);

#[expect(clippy::print_stdout, reason = "a skipped test prints its reason")]
fn program() -> Option<PathBuf> {
    let program = std::env::var_os("GITEA").map(PathBuf::from);
    if program.is_none() {
        println!("SKIPPED: GITEA is not set; run ./dev clients import");
    }
    program
}

async fn get(ours: SocketAddr, path: &str) -> Response {
    let response = Request::get(path).by("alice").send(ours).await;
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response
}

async fn copied(ours: SocketAddr, path: &str) -> Value {
    get(ours, &format!("/api/v1{COPY}/{path}")).await.json()
}

/// Starts an import that will hang at each of [`STOPS`], and returns the path of its report.
async fn start(ours: SocketAddr, proxy: &Fake, token: Value) -> String {
    let changes = json!({"auth_token": token, "packages": true, "owner_packages": true});
    let request = with(everything(proxy, "gitea"), changes);
    let owner = with(request.clone(), json!({"clone_addr": proxy.url("/acme")}));
    let post = |line, body: &Value| api::request("alice", line).json(body);
    let found = post("POST /imports/discover", &owner).send(ours).await;
    assert_eq!(
        fields(&found.json(), "/name"),
        "project",
        "{}",
        found.text()
    );
    STOPS.iter().for_each(|stop| proxy.fail(stop, Fault::Hang));
    let import = post("POST /imports", &request).send(ours).await;
    assert_eq!(import.status, 202, "{}", import.text());
    format!("/api/v1/imports/{}", import.json()["id"])
}

/// Waits until the import hangs, and checks that its repository is hidden.
async fn reach_stop(ours: SocketAddr, proxy: &Fake, report: &str) {
    let mut polls = 0;
    while timeout(Duration::from_secs(1), proxy.hung.notified())
        .await
        .is_err()
    {
        let report = get(ours, report).await.json();
        polls += 1;
        let is_running = matches!(report["state"].as_str(), Some("queued" | "running"));
        assert!(is_running && polls < PATIENCE.as_secs(), "{report:#}");
    }
    let repository = api::request("alice", &format!("GET {COPY}"));
    assert_eq!(repository.send(ours).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Gitea: ./dev clients import"]
async fn an_import_across_restarts_equals_its_source() {
    let Some(program) = program() else { return };
    let (mut world, proxy) = (World::start().await, Fake::start().await);
    let (gitea, token) = Box::pin(Gitea::filled(&program, &proxy)).await;
    let report = start(world.forge.address, &proxy, token).await;
    for round in 0..STOPS.len() {
        reach_stop(world.forge.address, &proxy, &report).await;
        world.forge.restart(&format!("round{round}")).await;
    }
    world.forge.run_jobs().await;
    Box::pin(verify(world.forge.address, &gitea, &proxy, &report)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Gitea and the binary: ./dev clients import"]
async fn an_import_whose_server_is_killed_equals_its_source() {
    let Some(program) = program() else { return };
    devflow().unwrap();
    let (proxy, directory) = (Fake::start().await, tempfile::tempdir().unwrap());
    let (gitea, token) = Box::pin(Gitea::filled(&program, &proxy)).await;
    let (ours, data) = (free_address().unwrap(), directory.path().join("data"));
    let arguments = [
        "serve",
        "--data",
        data.to_str().unwrap(),
        "--http",
        &ours.to_string(),
    ];
    let variables = [
        ("DEVFLOW_OUTBOUND__ALLOW", "127.0.0.1"),
        ("DEVFLOW_SSH__ENABLED", "false"),
        ("DEVFLOW_ADMIN__NAME", "alice"),
        ("DEVFLOW_ADMIN__PASSWORD", PASSWORD),
    ];
    let server = Process::start_on(
        None,
        None,
        "devflow",
        &arguments,
        &variables,
        1,
        directory.path(),
    );
    let mut server = server.unwrap();
    let report = start(ours, &proxy, token).await;
    for _ in STOPS {
        reach_stop(ours, &proxy, &report).await;
        server.kill().unwrap();
        server.restart().unwrap();
    }
    let finish = async {
        while get(ours, &report).await.json()["state"] == "running" {
            sleep(Duration::from_secs(1)).await;
        }
    };
    timeout(PATIENCE, finish).await.unwrap();
    Box::pin(verify(ours, &gitea, &proxy, &report)).await;
}

async fn verify(ours: SocketAddr, gitea: &Gitea, proxy: &Fake, report: &str) {
    let report = get(ours, report).await.json();
    assert_eq!(
        counts(&report),
        "branches 2, tags 1, lfs_objects 1, wiki_branches 1, labels 1, milestones 1, issues 16, \
         pull_requests 3, comments 19, reviews 2, review_comments 2, attachments 2, releases 2, \
         release_assets 2, package_versions 9",
        "{report:#}"
    );
    assert_eq!(left_out(&report, ""), "", "{report:#}");
    assert_eq!(proxy.requests("type=issues&page=2"), 1);
    compare(ours, gitea).await;

    let (work, password) = (
        gitea.server.home.path().join("work"),
        PASSWORD.replace(' ', "%20"),
    );
    let url = format!("http://alice:{password}@{ours}/alice/project.git");
    git(&work, &["clone", "-q", "--bare", &git_url(proxy), "theirs"]).await;
    git(&work, &["clone", "-q", "--bare", &url, "ours"]).await;
    assert_eq!(
        inventory(&work.join("ours")).await,
        inventory(&work.join("theirs")).await
    );
    let issue = copied(ours, "issues/2").await;
    let attachment = format!("/attachments/{}", fields(&issue, "/assets/0/uuid"));
    assert_eq!(issue["body"], format!("[log]({attachment})"));
    let [_, layer] = samples::image().blobs;
    for (path, content) in [
        (
            "/api/v1/repos/alice/project/media/large.bin",
            b"large content".to_vec(),
        ),
        (
            "/alice/project/releases/download/v2/a%20b.zip",
            b"bytes".to_vec(),
        ),
        (&attachment, b"attached".to_vec()),
        (
            "/api/packages/alice/npm/@acme/web/-/web-1.0.0.tgz",
            samples::npm("@acme/web", "1.0.0"),
        ),
        (
            "/api/packages/alice/maven/org/acme/lib/1.0/lib-1.0.pom",
            samples::pom(),
        ),
        (
            "/api/packages/alice/rubygems/gems/jewel-1.0.0.gem",
            samples::gem(),
        ),
        ("/v2/alice/app/manifests/v1", samples::image().index),
        (
            &format!("/v2/alice/app/blobs/{}", samples::digest(&layer)),
            layer.clone(),
        ),
    ] {
        assert_eq!(get(ours, path).await.body, content, "{path}");
    }
}

/// Asserts that both servers respond alike, apart from the host in the authors' names.
async fn compare(ours: SocketAddr, gitea: &Gitea) {
    let issue = "/number /title /body /state /user/login /created_at /updated_at /closed_at /labels/0/name \
                 /labels/1/name /milestone/title /milestone/due_on /assignee/login /comments";
    let pull =
        "/title /state /merged /merged_at /merged_by/login /merge_commit_sha /head/sha /created_at";
    let mut checks = Vec::from_iter(
        (1..=16)
            .filter(|it| *it != 2)
            .map(|it| (format!("issues/{it}"), issue)),
    );
    checks.extend((18..=20).map(|it| (format!("pulls/{it}"), pull)));
    checks.extend((18..=20).map(|it| (format!("pulls/{it}/files"), "/filename /additions")));
    checks.extend([
        (
            "issues/1/comments".to_owned(),
            "/body /user/login /created_at",
        ),
        (
            "pulls/18/reviews".to_owned(),
            "/state /body /user/login /commit_id /comments_count /submitted_at",
        ),
        (
            "releases/tags/v1".to_owned(),
            "/name /author/login /published_at /assets/0/name /assets/0/size",
        ),
        ("wiki/page/Home".to_owned(), "/content_base64"),
    ]);
    for (path, pointers) in checks {
        let theirs = gitea.api("one", &format!("GET {path}"), Value::Null).await;
        let copy = fields(&copied(ours, &path).await, pointers);
        assert_eq!(
            copy.replace("@127.0.0.1", ""),
            fields(&theirs, pointers),
            "{path}"
        );
    }
    let review = &copied(ours, "pulls/18/reviews").await[1]["id"];
    let comments = copied(ours, &format!("pulls/18/reviews/{review}/comments")).await;
    assert_eq!(
        fields(&comments, "/body /path /position /user/login"),
        "By three open.txt 2 Ghost"
    );
}
