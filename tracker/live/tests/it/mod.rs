//! Tests of the event stream.

use std::net::SocketAddr;
use std::time::Duration;

use frontend_orgs::OrgsModule;
use platform_db::Batch;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, PASSWORD, Request, TestForge, api};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tracker_api::IssueApiModule;
use tracker_boards::BoardsModule;
use tracker_core::{Topic, TopicChanges, Tracker};
use tracker_live::LiveModule;
use tracker_live::limits::{RETENTION, STREAMS_PER_USER, TOPICS};
use tracker_notifications::NotificationsModule;
use tracker_pages::IssuePagesModule;

const PATIENCE: Duration = Duration::from_secs(20);
const ALL_STREAMS: usize = STREAMS_PER_USER + 1;

/// Starts a forge that admits fewer requests than streams. Returns it with the topic of an issue.
async fn start() -> (Project, String) {
    let builder = TestForge::builder().modules(|state| {
        let tracker = Tracker::new(state);
        vec![
            Box::new(tracker.clone()),
            Box::new(OrgsModule::new(state)),
            Box::new(IssueApiModule::new(&tracker)),
            Box::new(IssuePagesModule::new(&tracker)),
            Box::new(BoardsModule::new(&tracker)),
            Box::new(NotificationsModule::new(&tracker)),
            Box::new(LiveModule::new(&tracker)),
        ]
    });
    let forge = builder.start_with(|config| {
        config.max_connections = 2 * ALL_STREAMS;
        config.concurrent_requests = 8;
    });
    let project = Project::create(forge.await).await;
    project.forge.run_jobs().await;
    project
        .send("alice", "POST /issues", json!({ "title": "One" }), 201)
        .await;
    let topic = topic_of(&project, "/alice/project/issues/1").await;
    (project, topic)
}

async fn topic_of(project: &Project, path: &str) -> String {
    let page = Browser::new(&project.forge).page(path).await;
    let rest = page.split_once("data-follow=\"").unwrap().1;
    rest.split_once('"').unwrap().0.to_owned()
}

async fn comment(project: &Project) {
    let body = json!({ "body": "Hello @bob" });
    project
        .send("alice", "POST /issues/1/comments", body, 201)
        .await;
}

async fn create(project: &Project, route: &str, body: Value) {
    api::send(&project.forge, "alice", &format!("POST {route}"), body, 201).await;
}

/// Returns a signed-in browser and its cookie.
async fn sign_in(project: &Project, name: &str) -> (Browser, String) {
    let browser = Browser::new(&project.forge);
    let fields = [("name", name), ("password", PASSWORD)];
    let response = browser.submit("/login", "/login", &fields).await;
    let mut values = response.headers.into_iter().map(|(_, value)| value);
    (
        browser,
        values
            .find(|it| it.starts_with("devflow_session="))
            .unwrap(),
    )
}

async fn has_changed(project: &Project, cookie: &str, topic: &str) -> bool {
    let request = Request::get(&format!("/-/live?once=true&topics={topic}"));
    let response = project.forge.send(request.header("Cookie", cookie)).await;
    assert_eq!(response.status, 200, "{}", response.text());
    response.text().contains(topic)
}

struct Stream(Lines<BufReader<TcpStream>>);

impl Stream {
    async fn open(address: SocketAddr, cookie: &str, topics: &str) -> Self {
        let request = Request::get(&format!("/-/live?topics={topics}")).header("Cookie", cookie);
        let mut socket = TcpStream::connect(address).await.unwrap();
        let head = format!("{}\r\n", request.head());
        socket.write_all(head.as_bytes()).await.unwrap();
        Self(BufReader::new(socket).lines())
    }

    /// Returns the first word of the next event's data, or `end`.
    async fn next(&mut self) -> String {
        while let Some(line) = timeout(PATIENCE, self.0.next_line())
            .await
            .unwrap()
            .unwrap()
        {
            if let Some(data) = line.strip_prefix("data: ") {
                return data.split(' ').next().unwrap().to_owned();
            }
        }
        "end".to_owned()
    }
}

#[tokio::test]
async fn changes_reach_another_frontend_and_a_new_stream_catches_up() {
    let (project, issue) = start().await;
    let other = project.forge.add_frontend("second").await;
    let commit = project.tip("alice", "refs/heads/main").await.unwrap();
    let statuses = Topic::Statuses(project.repository().await.key, commit).to_string();
    let mut stream = Stream::open(other.http, "", &format!("{statuses},{issue}")).await;
    assert_eq!(stream.next().await, "stream");
    comment(&project).await;
    assert_eq!(stream.next().await, issue);
    let reaction = json!({ "content": "+1" });
    project
        .send("bob", "POST /issues/1/reactions", reaction, 201)
        .await;
    assert_eq!(stream.next().await, issue);
    timeout(PATIENCE, other.stop()).await.unwrap();
    assert_eq!(stream.next().await, "end");
    let mut stream = Stream::open(project.forge.address, "", &issue).await;
    assert_eq!(stream.next().await, issue);
}

#[tokio::test]
async fn each_event_needs_the_permission_and_the_session() {
    let (project, issue) = start().await;
    let (browser, cookie) = sign_in(&project, "carol").await;
    create(
        &project,
        "/user/repos",
        json!({ "name": "open", "private": false }),
    )
    .await;
    create(
        &project,
        "/repos/alice/open/issues",
        json!({ "title": "Two" }),
    )
    .await;
    let public = topic_of(&project, "/alice/open/issues/1").await;
    let mut stream =
        Stream::open(project.forge.address, &cookie, &format!("{issue},{public}")).await;
    assert_eq!(stream.next().await, "stream");
    let hide = json!({ "private": true });
    api::send(
        &project.forge,
        "alice",
        "PATCH /repos/alice/project",
        hide,
        200,
    )
    .await;
    comment(&project).await;
    let comments = "/repos/alice/open/issues/1/comments";
    create(&project, comments, json!({ "body": "a" })).await;
    assert_eq!(stream.next().await, public);
    assert_eq!(browser.post("/logout", &[]).await.status, 303);
    create(&project, comments, json!({ "body": "b" })).await;
    assert_eq!(stream.next().await, "end");
}

#[tokio::test]
async fn private_cards_references_boards_and_inboxes_show_no_change() {
    let (project, issue) = start().await;
    let (alice, bob) = (
        sign_in(&project, "alice").await.1,
        sign_in(&project, "bob").await.1,
    );
    let who_sees = async |topic: &str| {
        [
            has_changed(&project, &alice, topic).await,
            has_changed(&project, &bob, topic).await,
        ]
    };
    for (route, body) in [
        ("/orgs", json!({ "username": "team" })),
        (
            "/orgs/team/repos",
            json!({ "name": "secret", "private": true }),
        ),
        (
            "/orgs/team/projects",
            json!({ "name": "Plan", "visibility": "public" }),
        ),
        (
            "/repos/team/secret/issues",
            json!({ "title": "x", "body": "alice/project#1" }),
        ),
        (
            "/orgs/team/projects/1/cards",
            json!({ "issue": "secret#1" }),
        ),
    ] {
        create(&project, route, body).await;
    }
    let board = topic_of(&project, "/team/-/projects/1").await;
    assert_eq!(who_sees(&issue).await, [true, false]);
    assert_eq!(who_sees(&board).await, [true, false]);
    for (edit, is_public) in [
        (json!({ "name": "New" }), true),
        (json!({ "visibility": "private" }), false),
    ] {
        api::send(
            &project.forge,
            "alice",
            "PATCH /orgs/team/projects/1",
            edit,
            200,
        )
        .await;
        assert_eq!(who_sees(&board).await, [true, is_public]);
    }
    comment(&project).await;
    project.forge.run_jobs().await;
    let user = api::call(&project.forge, "bob", "GET /user", 200)
        .await
        .json();
    assert_eq!(
        who_sees(&format!("inbox.{}", user["id"])).await,
        [false, true]
    );
}

#[tokio::test]
async fn clients_over_a_limit_poll_and_streams_hold_no_permit() {
    let (project, issue) = start().await;
    let (alice, bob) = (
        sign_in(&project, "alice").await,
        sign_in(&project, "bob").await,
    );
    let mut clients = vec![(&alice.1, "stream"); STREAMS_PER_USER];
    clients.extend([(&alice.1, "poll"), (&bob.1, "stream"), (&bob.1, "poll")]);
    let mut streams = Vec::new();
    for (cookie, mode) in clients {
        let mut stream = Stream::open(project.forge.address, cookie, &issue).await;
        assert_eq!(stream.next().await, mode);
        streams.push(stream);
    }
    assert_eq!(alice.0.get("/alice/project/issues/1").await.status, 200);
    drop(streams);
    let is_free = async {
        while Stream::open(project.forge.address, &alice.1, &issue)
            .await
            .next()
            .await
            != "stream"
        {}
    };
    timeout(PATIENCE, is_free).await.unwrap();
    for topics in [
        "",
        "issue.x",
        "statuses.1.%0A",
        &["issue.1"; TOPICS + 1].join(","),
    ] {
        assert_eq!(
            bob.0.get(&format!("/-/live?topics={topics}")).await.status,
            400
        );
    }
}

#[tokio::test]
async fn only_old_changes_expire() {
    let (project, _) = start().await;
    project.forge.run_jobs().await;
    let (db, mut batch) = (&project.forge.forge.db, Batch::new());
    Topic::touch_all(db, &mut batch, (0..100).map(Topic::Board));
    db.execute(batch).await.unwrap();
    let changes = TopicChanges(db);
    let version = async || {
        changes
            .version(&domain::Viewer::Anonymous, &Topic::Board(7))
            .await
            .unwrap()
    };
    assert!(!changes.expire(runtime::Timestamp(1)).await.unwrap());
    assert_ne!(version().await, 0);
    assert!(changes.expire(db.now().plus(RETENTION)).await.unwrap());
    assert_eq!(version().await, 0);
}
