//! A token is revoked in whichever kind of file it is published.

use std::io::Write;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ci_protocol::runner::{
    FetchTaskResponse, Kind, LogRow, Task, TaskResult, TaskState, UpdateLogRequest,
    UpdateTaskRequest,
};
use ci_protocol::{TOKEN_HEADER, UUID_HEADER};
use flate2::Compression;
use flate2::write::GzEncoder;
use platform_db::{Batch, sql};
use platform_testkit::{Request, TestForge};
use prost::Message;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::script::{Interpreter, runner_request};
use super::site::Site;

const SETUP: &str = r#"owner POST user/repos {"name": "open", "private": false, "auto_init": true, "default_branch": "main"}
owner POST user/repos {"name": "closed", "private": true, "auto_init": true, "default_branch": "main"}
owner POST repos/owner/open/issues {"title": "First"}
owner POST repos/owner/closed/issues {"title": "First"}
owner POST repos/owner/open/releases {"tag_name": "v1"} => 201 as release=/id
owner POST repos/owner/open/releases {"tag_name": "v2", "draft": true} => 201 as draft=/id
owner POST repos/owner/open/actions/runners/registration-token => 2xx as registration=/token
register $registration x => 200 as uuid=/uuid secret=/secret"#;

struct Leaks {
    script: Interpreter,
    count: u32,
}

impl Leaks {
    async fn start() -> Self {
        let script = Interpreter::new(Box::pin(Site::start(TestForge::builder())).await);
        let mut it = Self { script, count: 0 };
        for name in ["owner", "member"] {
            it.script.site.forge.user(name).await;
        }
        it.run(SETUP).await;
        it
    }

    async fn run(&mut self, script: &str) {
        self.script.run(script).await.unwrap();
    }

    /// Creates a token, which is also `$leaked`.
    async fn token(&mut self) -> String {
        self.count += 1;
        self.script.set("n", &self.count.to_string());
        let create = r#"member POST users/member/tokens {"name": "t$n", "scopes": ["all"]} => 201 as leaked=/sha1"#;
        self.run(create).await;
        self.script.expand("$leaked")
    }

    /// Checks the status that the newest token gets some minutes later.
    async fn expect(&mut self, status: u16, place: &str) {
        self.script.site.advance(Duration::from_secs(180)).await;
        let check = format!("token:$leaked GET user => {status}");
        self.script.run(&check).await.expect(place);
    }

    async fn send(&self, request: Request) -> Vec<u8> {
        let response = self.script.site.forge.send(request).await;
        assert_eq!(response.status / 100, 2, "{}", response.text());
        response.body
    }

    async fn upload(&self, holder: &str, content: &[u8]) {
        let path = format!("/api/v1/repos/owner/{holder}/assets?name=f$n");
        let head =
            "--edge\r\nContent-Disposition: form-data; name=\"attachment\"; filename=\"f\"\r\n\r\n";
        let body = [head.as_bytes(), content, b"\r\n--edge--\r\n"].concat();
        let request = Request::new("POST", &self.script.expand(&path)).by("owner");
        self.send(request.body("multipart/form-data; boundary=edge", body))
            .await;
    }

    async fn call(&self, method: &str, message: Vec<u8>) -> Vec<u8> {
        let request = runner_request(method, message)
            .header(UUID_HEADER, &self.script.expand("$uuid"))
            .header(TOKEN_HEADER, &self.script.expand("$secret"));
        self.send(request).await
    }

    async fn upload_artifact(&self, task: &Task, content: Vec<u8>) {
        let token = &task.context.as_ref().unwrap().fields["gitea_runtime_token"];
        let Some(Kind::StringValue(token)) = &token.kind else {
            panic!("the task has no token");
        };
        let fields = json!({"name": "dist", "size": content.len().to_string()});
        let call = |method: &str| {
            let path = format!("/twirp/github.actions.results.api.v1.ArtifactService/{method}");
            let request = Request::new("POST", &path).json(&fields);
            self.send(request.header("Authorization", &format!("Bearer {token}")))
        };
        let created: serde_json::Value =
            serde_json::from_slice(&call("CreateArtifact").await).unwrap();
        let url: http::Uri = created["signed_upload_url"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap();
        let request = Request::new("PUT", url.path_and_query().unwrap().as_str());
        self.send(request.body("application/octet-stream", content))
            .await;
        call("FinalizeArtifact").await;
    }

    async fn put(&self, method: &str, path: &str, content: Vec<u8>) {
        let request = Request::new(method, &self.script.expand(path)).by("owner");
        self.send(request.body("application/octet-stream", content))
            .await;
    }

    /// Pushes the image `owner/app` with a configuration and one layer.
    async fn push_image(&self, config: &[u8], layer: &[u8]) {
        let mut descriptors = Vec::new();
        for (kind, content) in [("config.v1+json", config), ("layer.v1.tar+gzip", layer)] {
            let digest = format!("sha256:{}", hex::encode(Sha256::digest(content)));
            let path = format!("/v2/owner/app/blobs/uploads/?digest={digest}");
            self.put("POST", &path, content.to_vec()).await;
            let media_type = format!("application/vnd.oci.image.{kind}");
            descriptors
                .push(json!({"mediaType": media_type, "digest": digest, "size": content.len()}));
        }
        let manifest =
            json!({"schemaVersion": 2, "config": descriptors[0], "layers": [descriptors[1]]});
        let request =
            Request::new("PUT", &self.script.expand("/v2/owner/app/manifests/v$n")).by("owner");
        let media_type = "application/vnd.oci.image.manifest.v1+json";
        self.send(request.body(media_type, manifest.to_string()))
            .await;
    }

    /// Runs a job that prints a line and uploads an artifact.
    async fn run_job(&mut self, content: String, artifact: Vec<u8>) {
        let workflow = r#"owner POST repos/owner/open/contents/.github/workflows/a$n.yml {"content":
  "{on: {push: {paths: [.github/workflows/a$n.yml]}}, jobs: {a: {runs-on: x, steps: [{run: env}]}}}"}
settle"#;
        self.run(workflow).await;
        let fetched = self.call("FetchTask", Vec::new()).await;
        let task = FetchTaskResponse::decode(&*fetched).unwrap().task;
        let task = task.unwrap();
        self.upload_artifact(&task, artifact).await;
        let id = task.id;
        let log = UpdateLogRequest {
            task_id: id,
            index: 0,
            rows: vec![LogRow {
                time: None,
                content,
            }],
            no_more: true,
        };
        self.call("UpdateLog", log.encode_to_vec()).await;
        let end = UpdateTaskRequest {
            state: Some(TaskState {
                id,
                result: TaskResult::Success.into(),
                ..TaskState::default()
            }),
            ..UpdateTaskRequest::default()
        };
        self.call("UpdateTask", end.encode_to_vec()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_is_revoked_in_whichever_kind_of_file_it_is_published() {
    let mut it = Box::pin(Leaks::start()).await;

    for holder in ["open/issues/1", "open/releases/$release"] {
        let token = it.token().await;
        it.upload(holder, token.as_bytes()).await;
        it.expect(401, holder).await;
    }

    let token = it.token().await;
    it.upload("open/releases/$draft", token.as_bytes()).await;
    it.expect(200, "a draft").await;
    it.run(r#"owner PATCH repos/owner/open/releases/$draft {"draft": false}"#)
        .await;
    it.expect(401, "a published draft").await;

    for format in ["zip", "tar.gz"] {
        let token = it.token().await;
        it.script.set("text", &format!("{token} ").repeat(20));
        it.run(r#"owner POST repos/owner/closed/contents/f$n {"content": "$text"}"#)
            .await;
        let path = format!("/api/v1/repos/owner/closed/archive/main.{format}");
        let archive = it.send(Request::get(&path).by("owner")).await;
        assert!(!String::from_utf8_lossy(&archive).contains(&token));
        it.expect(200, "a private commit").await;
        it.upload("open/releases/$release", &archive).await;
        it.expect(401, format).await;
    }

    let token = it.token().await;
    let (oid, size) = (hex::encode(Sha256::digest(&token)), token.len());
    let path = format!("/owner/open.git/info/lfs/objects/{oid}/{size}");
    let request = Request::new("PUT", &path).by("owner");
    it.send(request.body("application/octet-stream", token))
        .await;
    let pointer =
        format!(r"version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize {size}\n");
    it.script.set("text", &pointer);
    it.run(r#"owner POST repos/owner/open/contents/large {"content": "$text"}"#)
        .await;
    it.expect(401, "an LFS file").await;

    let token = it.token().await;
    it.run_job(format!("TOKEN={token}"), b"clean".to_vec())
        .await;
    it.expect(401, "a log").await;
    let token = it.token().await;
    it.run_job("clean".to_owned(), packed(&token)).await;
    it.expect(401, "an artifact").await;

    let token = it.token().await;
    it.upload("closed/issues/1", token.as_bytes()).await;
    it.expect(200, "a private attachment").await;
    it.run(r#"owner PATCH repos/owner/closed {"private": false}"#)
        .await;
    it.expect(401, "an attachment that became public").await;

    assert_eq!(it.script.site.job_errors().await, [""; 0]);
    it.script.site.forge.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_in_a_package_or_an_image_is_revoked_once_that_is_not_private() {
    let mut it = Box::pin(Leaks::start()).await;
    for (name, reveal) in [
        (
            "set",
            r#"owner PATCH packages/owner/generic/set/-/settings {"visibility": "internal"}"#,
        ),
        (
            "linked",
            "owner POST packages/owner/generic/linked/-/link/open",
        ),
        (
            "inherits",
            "owner POST packages/owner/generic/inherits/-/link/closed\nsettle\n\
             owner PATCH repos/owner/closed {\"private\": false}",
        ),
    ] {
        let token = it.token().await;
        let path = format!("/api/packages/owner/generic/{name}/1/file");
        it.put("PUT", &path, packed(&token)).await;
        it.expect(200, "a private package").await;
        it.run(reveal).await;
        it.expect(401, name).await;
    }

    // The last of many files is read too, and a large one to its end.
    let token = it.token().await;
    for number in 0..25_u8 {
        let path = format!("/api/packages/owner/generic/set/2/a{number}");
        it.put("PUT", &path, vec![number]).await;
    }
    let large = [vec![0; 40 << 20], token.into_bytes()].concat();
    it.put("PUT", "/api/packages/owner/generic/set/2/z", large)
        .await;
    it.expect(401, "a new version").await;

    let config = |variable: &str| {
        json!({"os": "linux", "architecture": "amd64", "config": {"Env": [variable]}}).to_string()
    };
    let token = it.token().await;
    it.push_image(config(&token).as_bytes(), &packed("clean"))
        .await;
    it.run(r#"owner PATCH packages/owner/container/app/-/settings {"visibility": "public"}"#)
        .await;
    it.expect(401, "an image's configuration").await;
    let token = it.token().await;
    it.push_image(config("clean").as_bytes(), &packed(&token))
        .await;
    it.expect(401, "a layer").await;

    // A site that is upgraded has packages that no event has announced.
    let token = it.token().await;
    it.put(
        "PUT",
        "/api/packages/owner/generic/old/1/file",
        packed(&token),
    )
    .await;
    it.script.site.settle().await;
    let mut batch = Batch::from(sql!("DELETE FROM credential_cursors"));
    batch.push(sql!("UPDATE registry_packages SET visibility = 'public'"));
    it.script.site.forge.forge.db.execute(batch).await.unwrap();
    it.expect(401, "an old package").await;

    assert_eq!(it.script.site.job_errors().await, [""; 0]);
    it.script.site.forge.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_from_before_an_upgrade_are_searched_with_their_repository() {
    let mut it = Box::pin(Leaks::start()).await;
    let token = it.token().await;
    it.upload("open/issues/1", token.as_bytes()).await;
    it.script.site.settle().await;
    let (db, mut batch) = (it.script.site.forge.forge.db.clone(), Batch::new());
    batch.push(sql!("DELETE FROM credential_cursors"));
    batch.push(sql!("DELETE FROM credential_searches"));
    db.execute(batch).await.unwrap();
    let uploaded = runtime::Clock::now(&it.script.site.clock).millis();

    it.expect(401, "an old attachment").await;
    let cursors = sql!(
        "SELECT count(*) FROM credential_cursors WHERE pos > $1",
        uploaded
    );
    assert_eq!(db.fetch_one::<u64>(cursors).await.unwrap(), 3);
    it.script.site.forge.stop().await;
}

/// Compresses a text so that it does not appear as it is.
fn packed(text: &str) -> Vec<u8> {
    gzip(format!("{text} ").repeat(20).as_bytes())
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: searches 256 MiB"]
async fn a_commit_with_many_archives_is_searched_to_its_end_without_unpacking_all() {
    let mut it = Box::pin(Leaks::start()).await;
    let (hidden, plain) = (it.token().await, it.token().await);
    let mebibyte = gzip(&vec![0; 1 << 20]);
    let large = (32..40).map(|size| mebibyte.repeat(size));
    let last = [packed(&hidden), plain.into_bytes()];
    let files = large.chain(last).enumerate().map(|(index, content)| {
        json!({"operation": "create", "path": format!("f{index}"), "content": STANDARD.encode(content)})
    });
    let body = json!({"files": Vec::from_iter(files)});
    let request = Request::new("POST", "/api/v1/repos/owner/open/contents").by("owner");
    it.send(request.json(&body)).await;

    it.expect(401, "a plain file behind the archives").await;
    it.script.set("leaked", &hidden);
    it.expect(200, "an archive past the limit").await;
    it.script.site.forge.stop().await;
}
