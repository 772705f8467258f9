//! Resolving actions and reusable workflows, here and on an upstream.

use std::io::Read;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ci_engine::rules::{ActionRules, RuleChange, SITE};
use ci_protocol::extension::ACTION_COMMIT_HEADER;
use ci_testkit::{Harness, create_repository};
use futures_util::future::join_all;
use http::{StatusCode, Uri};
use platform_testkit::{Request, Response};

use crate::ci_actions::support::{Job, assert_contains, count_rows, share, start, tag, workflow};

const MISSING: &str = "the repository does not exist, or is not shared with this one";
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Returns the commit of an archive and the content of its file `version`.
#[track_caller]
pub(crate) fn content(response: &Response) -> (String, String) {
    assert_eq!(response.status, 200, "{}", response.text());
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(&response.body[..]));
    let mut entries = archive.entries().unwrap().map(Result::unwrap);
    let (mut text, entry) = (
        String::new(),
        entries.find(|it| it.path().unwrap().iter().skip(1).eq(["version"])),
    );
    entry.unwrap().read_to_string(&mut text).unwrap();
    (
        response.header(ACTION_COMMIT_HEADER).unwrap().to_owned(),
        text,
    )
}

#[track_caller]
pub(crate) fn assert_refused(response: &Response, status: u16, cause: &str) {
    assert_eq!(response.status, status, "{}", response.text());
    assert_contains(&response.text(), cause);
}

pub(crate) async fn release(h: &Harness, repository: &str, version: &str) -> (String, String) {
    let commit = h.push(repository, "main", &[("version", version)]).await;
    tag(h, repository, "v1").await;
    (commit, version.to_owned())
}

/// A proxy that records the requests to a forge, and can respond in its place.
#[derive(Default)]
pub(crate) struct Proxy {
    paths: Mutex<Vec<String>>,
    /// The status of a page that replaces the responses to paths with this text.
    pub(crate) fault: Mutex<Option<(&'static str, StatusCode)>>,
}

impl Proxy {
    async fn start(forge: SocketAddr) -> (Arc<Self>, String) {
        let (proxy, listener) = (
            Arc::new(Self::default()),
            tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(),
        );
        let (shared, url) = (
            Arc::clone(&proxy),
            format!("http://{}", listener.local_addr().unwrap()),
        );
        let router = axum::Router::new().fallback(move |uri: Uri| async move {
            shared.paths.lock().unwrap().push(uri.to_string());
            let fault = *shared.fault.lock().unwrap();
            if let Some((_, status)) = fault.filter(|(part, _)| uri.path().contains(part)) {
                return (status, b"<html>Sign in</html>".to_vec());
            }
            let response = Request::get(&uri.to_string()).send(forge).await;
            (
                StatusCode::from_u16(response.status).unwrap(),
                response.body,
            )
        });
        tokio::spawn(async move { axum::serve(listener, router).await });
        (proxy, url)
    }

    pub(crate) fn take_count(&self) -> usize {
        std::mem::take(&mut *self.paths.lock().unwrap()).len()
    }
}

/// Starts an upstream with the public repository `bob/tool`, and a forge that uses it.
pub(crate) async fn start_pair() -> (Harness, Arc<Proxy>, Harness) {
    let upstream = start("").await;
    create_repository(&upstream.forge, &upstream.bob, "tool", false).await;
    let (proxy, url) = Proxy::start(upstream.forge.address).await;
    (upstream, proxy, start(&url).await)
}

#[tokio::test]
async fn this_forge_comes_first_and_never_falls_through() {
    let (upstream, proxy, h) = Box::pin(start_pair()).await;
    let remote = release(&upstream, "bob/tool", "remote").await;
    create_repository(&h.forge, &h.bob, "tool", true).await;
    release(&h, "bob/tool", "private").await;
    create_repository(&h.forge, &h.bob, "open", false).await;
    let old = release(&h, "bob/open", "old").await;
    let new = (
        h.push("bob/open", "v1", &[("version", "new")]).await,
        "new".to_owned(),
    );
    let shared = create_repository(&h.forge, &h.alice, "shared", true).await;
    let own = release(&h, "alice/shared", "own").await;
    let job = Job::start(&h, "").await;

    assert_eq!(content(&job.download("Bob/Open@v1").await), old);
    assert_eq!(content(&job.download("bob/open@refs/heads/v1").await), new);
    assert_eq!(
        content(
            &job.download(&format!(
                "bob/open@{}&server=http://{}",
                new.0, h.forge.address
            ))
            .await
        ),
        new
    );
    for (uses, status, cause) in [
        ("bob/tool@v1", 404, MISSING),
        ("alice/shared@v1", 404, MISSING),
        ("bob/none@v1&server=http://forge.example", 404, MISSING),
        ("bob/open@v9", 404, "no such tag"),
        ("bob/none@a%00b", 404, "no such tag"),
        ("bob/..%2Fx@v1", 404, MISSING),
        (
            &format!("bob/tool@v1&server=http://{}", upstream.forge.address),
            403,
            "only from this server",
        ),
    ] {
        assert_refused(&job.download(uses).await, status, cause);
    }
    assert_refused(
        &h.forge.get("/api/actions/archives/bob/open?ref=v1").await,
        401,
        "runtime token",
    );
    assert_eq!(proxy.take_count(), 0);

    share(&h, &shared).await;
    assert_eq!(content(&job.download("alice/shared@v1").await), own);
    assert_eq!(job.download("bob/none@v1").await.text(), MISSING);
    let by_url = format!("bob/tool@v1&server={}", h.engine.config.actions_upstream);
    assert_eq!(content(&job.download(&by_url).await), remote);
}

#[tokio::test]
async fn a_local_account_cannot_replace_a_well_known_owner() {
    let (upstream, _proxy, h) = Box::pin(start_pair()).await;
    for (forge, version) in [(&upstream, "remote"), (&h, "local")] {
        let owner = forge.forge.user("actions").await;
        create_repository(&forge.forge, &owner, "setup", false).await;
        release(forge, "actions/setup", version).await;
    }
    let job = Job::start(&h, "").await;
    assert_eq!(content(&job.download("Actions/setup@v1").await).1, "remote");
    let by_url = format!("actions/setup@v1&server=http://{}", h.forge.address);
    assert_eq!(content(&job.download(&by_url).await).1, "local");
}

#[tokio::test]
async fn the_upstream_is_cached_revalidated_and_outlived() {
    let (upstream, proxy, h) = Box::pin(start_pair()).await;
    let later = async |time| {
        h.clock.advance(time);
        Job::start(&h, "").await
    };
    let first = release(&upstream, "bob/tool", "first").await;
    let job = later(DAY).await;
    for response in join_all([(); 5].map(|()| job.download("bob/tool@v1"))).await {
        assert_eq!(content(&response), first);
    }
    let second = release(&upstream, "bob/tool", "second").await;
    assert_eq!(content(&job.download("bob/tool@v1").await), first);
    assert_eq!(
        content(&job.download(&format!("bob/tool@{}", first.0)).await),
        first
    );
    assert_eq!(proxy.take_count(), 2);
    assert_refused(&job.download("bob/tool@v9").await, 404, "no such tag");

    for (fault, cause) in [
        (("/", StatusCode::SERVICE_UNAVAILABLE), "responded with 503"),
        (("/info/", StatusCode::OK), "not a list of git refs"),
        (("/archive/", StatusCode::OK), "not an archive"),
    ] {
        *proxy.fault.lock().unwrap() = Some(fault);
        let job = later(Duration::from_secs(11 * 60)).await;
        assert_eq!(content(&job.download("bob/tool@v1").await), first);
        assert_refused(&job.download("bob/tool@main").await, 502, cause);
    }
    *proxy.fault.lock().unwrap() = None;
    assert_eq!(
        content(&later(20 * DAY).await.download("bob/tool@v1").await),
        second
    );

    // Only the second commit stays in use.
    let job = later(20 * DAY).await;
    assert_eq!(content(&job.download("bob/tool@v1").await), second);
    for expected in [1, 0] {
        later(20 * DAY).await;
        for table in [
            "ci_action_archives",
            "ci_action_refs",
            "blob_references WHERE kind = 'ci.action'",
        ] {
            assert_eq!(count_rows(&h, table).await, expected, "{table}");
        }
    }

    let called = workflow("").replace("push", "workflow_call");
    upstream
        .push(
            "bob/tool",
            "main",
            &[(".github/workflows/build.yml", &called)],
        )
        .await;
    let call = |file| {
        format!("on: push\njobs:\n  outer:\n    uses: bob/tool/.github/workflows/{file}@main\n")
    };
    h.job(&Box::pin(h.run(&call("build.yml"))).await, "outer / build")
        .await;
    assert_contains(
        &Box::pin(h.run(&call("none.yml"))).await.message,
        "the file does not exist",
    );
}

#[tokio::test]
async fn a_lost_archive_is_fetched_again() {
    let (upstream, proxy, h) = Box::pin(start_pair()).await;
    let released = release(&upstream, "bob/tool", "first").await;
    let job = Job::start(&h, "").await;
    h.forge.lose(&job.download("bob/tool@v1").await.body);
    proxy.take_count();
    let uncached = h.forge.add_frontend("second").await;
    let download = async || {
        Request::get("/api/actions/archives/bob/tool?ref=v1")
            .header("Authorization", &format!("Bearer {}", job.runtime_token))
            .send(uncached.http)
            .await
    };
    assert_refused(&download().await, 500, "is lost");
    for requests in [2, 0] {
        assert_eq!(content(&download().await), released);
        assert_eq!(proxy.take_count(), requests);
    }
}

#[tokio::test]
async fn a_blocked_commit_is_not_served_under_a_tag() {
    let h = start("").await;
    create_repository(&h.forge, &h.bob, "tool", false).await;
    let (commit, _) = release(&h, "bob/tool", "1").await;
    let job = Job::start(&h, "").await;
    let rules = ActionRules {
        blocked: vec![format!("bob/tool@{commit}")],
        ..ActionRules::default()
    };
    let save = RuleChange::Actions(rules).save(SITE);
    h.engine.db.execute(save).await.unwrap();
    assert_refused(&job.download("bob/tool@v1").await, 403, "is blocked");
    let fixed = release(&h, "bob/tool", "2").await;
    assert_eq!(content(&job.download("bob/tool@v1").await), fixed);
}
