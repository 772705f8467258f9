//! A real Gitea with a repository that has some of everything.

use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::git::{commit, git};
use platform_testkit::gitea::GiteaServer;
use platform_testkit::{PASSWORD, Request};
use registry_testkit::harness::archive::multipart;
use serde_json::{Value, json};

use crate::integrations_import::fake::Fake;
use crate::integrations_import::samples::{self, INDEX, MANIFEST, digest};

const SOURCE: &str = "/repos/acme/project";

pub(super) struct Gitea {
    pub(super) server: GiteaServer,
}

impl Gitea {
    /// Starts Gitea with pages of five items and the administrator `one`.
    async fn start(program: &Path, root_url: &str) -> Self {
        let pages = "[api]\nMAX_RESPONSE_ITEMS = 5";
        let server = GiteaServer::start(program, "one", Some(root_url), pages).await;
        Self { server }
    }

    async fn send(&self, request: Request) -> Value {
        let (head, response) = (
            request.head().to_owned(),
            request.send(self.server.http).await,
        );
        assert!(response.status < 300, "{head}: {}", response.text());
        serde_json::from_str(&response.text()).unwrap_or_default()
    }

    /// Sends a request. A path without a slash at its start is below the source repository.
    pub(super) async fn api(&self, user: &str, line: &str, body: Value) -> Value {
        let line = if line.contains(" /") {
            line.to_owned()
        } else {
            line.replace(' ', &format!(" {SOURCE}/"))
        };
        let request = platform_testkit::api::request(user, &line);
        self.send(if body.is_null() {
            request
        } else {
            request.json(&body)
        })
        .await
    }

    /// Pushes `main` with an LFS file, and the branches `open` and `merged`.
    async fn add_code(&self, url: &str) {
        let work = self.server.home.path().join("work");
        std::fs::create_dir(&work).unwrap();
        let run = async |line: &str| git(&work, &Vec::from_iter(line.split(' '))).await;
        for line in ["init -q -b main", "lfs install --local", "lfs track *.bin"] {
            run(line).await;
        }
        commit(&work, "large.bin", "large content").await;
        for branch in ["open", "merged"] {
            run(&format!("checkout -q -b {branch} main")).await;
            commit(&work, &format!("{branch}.txt"), "1\n2\n3\n").await;
        }
        run(&format!("push -q {url} main open merged")).await;
        // Gitea records a push from a queue, and refuses pull requests while it takes the repository for empty.
        let line = format!("GET {SOURCE}");
        while self.api("one", &line, Value::Null).await["empty"] == true {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    async fn add_issues(&self) {
        let label = self
            .api(
                "one",
                "POST labels",
                json!({"name": "bug", "color": "#ff0000"}),
            )
            .await;
        let shared = self
            .api(
                "one",
                "POST /orgs/acme/labels",
                json!({"name": "org", "color": "#00ff00"}),
            )
            .await;
        let milestone = json!({"title": "1.0", "due_on": "2030-01-01T00:00:00Z"});
        let milestone = self.api("one", "POST milestones", milestone).await;
        for number in 1..=17 {
            let issue = json!({"title": format!("Issue {number}"), "body": "Text", "closed": number % 4 == 0,
                "labels": [label["id"], shared["id"]], "milestone": milestone["id"], "assignees": ["two"]});
            let author = ["one", "two", "three"][number % 3];
            self.api(author, "POST issues", issue).await;
            self.api(
                author,
                "POST issues/1/comments",
                json!({"body": format!("Comment {number}")}),
            )
            .await;
        }
        self.api("one", "DELETE issues/17", Value::Null).await;
    }

    /// Adds 18, which is reviewed, 19, which is merged, and 20, whose fork is then deleted.
    async fn add_pulls(&self) {
        for head in ["open", "merged"] {
            self.api(
                "one",
                "POST pulls",
                json!({"title": head, "head": head, "base": "main"}),
            )
            .await;
        }
        for (user, event) in [("two", "APPROVED"), ("three", "COMMENT")] {
            let comments =
                json!([{"path": "open.txt", "new_position": 2, "body": format!("By {user}")}]);
            self.api(
                user,
                "POST pulls/18/reviews",
                json!({"event": event, "body": "Seen", "comments": comments}),
            )
            .await;
        }
        self.api(
            "two",
            "POST issues/18/comments",
            json!({"body": "On a pull request"}),
        )
        .await;
        self.api("two", "POST forks", json!({})).await;
        let file = json!({"content": "Zm9yawo=", "new_branch": "idea"});
        self.api("two", "POST /repos/two/project/contents/fork.txt", file)
            .await;
        self.api(
            "two",
            "POST pulls",
            json!({"title": "fork", "head": "two:idea", "base": "main"}),
        )
        .await;
        self.api("two", "DELETE /repos/two/project", Value::Null)
            .await;
        // Gitea refuses a merge with 405 until it has checked the pull request.
        let merge = json!({"Do": "squash", "delete_branch_after_merge": true});
        let merge = || {
            platform_testkit::api::request("two", &format!("POST {SOURCE}/pulls/19/merge"))
                .json(&merge)
        };
        while merge().send(self.server.http).await.status == 405 {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    async fn add_releases(&self) {
        for (tag, draft) in [("v1", false), ("v2", true)] {
            let release =
                json!({"tag_name": tag, "name": tag, "draft": draft, "target_commitish": "main"});
            let release = self.api("two", "POST releases", release).await;
            let body = "--b\r\nContent-Disposition: form-data; name=\"attachment\"; filename=\"a b.zip\"\r\n\r\n\
                        bytes\r\n--b--\r\n";
            let upload = Request::new(
                "POST",
                &format!("/api/v1{SOURCE}/releases/{}/assets", release["id"]),
            );
            self.send(
                upload
                    .by("two")
                    .body("multipart/form-data; boundary=b", body),
            )
            .await;
        }
        self.api(
            "one",
            "POST wiki/new",
            json!({"title": "Home", "content_base64": "SGkK"}),
        )
        .await;
    }

    /// Attaches a file to issue 2, whose text then links to it, and one to a comment.
    async fn add_attachments(&self) {
        let comment = self
            .api("one", "POST issues/2/comments", json!({"body": "A log"}))
            .await;
        let mut last = Value::Null;
        for post in [format!("comments/{}", comment["id"]), "2".to_owned()] {
            let upload = Request::new("POST", &format!("/api/v1{SOURCE}/issues/{post}/assets"));
            let files: [(_, _, &[u8]); 1] = [("attachment", "log.txt", b"attached")];
            last = self.send(multipart(upload.by("one"), &[], &files)).await;
        }
        let body = format!("[log](/attachments/{})", last["uuid"].as_str().unwrap());
        self.api("one", "PATCH issues/2", json!({"body": body}))
            .await;
    }

    /// Publishes a version of each type that can be imported. Only npm's is linked.
    async fn add_packages(&self) {
        let request = |line: &str| {
            let (method, path) = line.split_once(' ').unwrap();
            Request::new(method, &format!("/api/packages/acme/{path}")).by("one")
        };
        for (line, content) in [
            ("PUT maven/org/acme/lib/1.0/lib-1.0.pom", samples::pom()),
            ("PUT maven/org/acme/lib/1.0/lib-1.0.jar", samples::jar()),
            ("PUT generic/tool/1.0/tool.bin", b"tool".to_vec()),
            ("PUT nuget/", samples::nupkg()),
            ("POST helm/api/charts", samples::chart()),
            ("POST rubygems/api/v1/gems", samples::gem()),
        ] {
            self.send(request(line).body("application/octet-stream", content))
                .await;
        }
        let (sdist, hash) = (samples::sdist(), digest(&samples::sdist()));
        let form = [
            ("name", "tool"),
            ("version", "1.0"),
            ("sha256_digest", &hash[7..]),
        ];
        let files = [("content", "tool-1.0.tar.gz", sdist.as_slice())];
        self.send(multipart(request("POST pypi"), &form, &files))
            .await;
        let tarball = samples::npm("@acme/web", "1.0.0");
        let integrity = format!(
            "sha512-{}",
            STANDARD.encode(<sha2::Sha512 as sha2::Digest>::digest(&tarball))
        );
        let version =
            json!({"name": "@acme/web", "version": "1.0.0", "dist": {"integrity": integrity}});
        let packument = json!({"name": "@acme/web", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": version},
            "_attachments": {"web-1.0.0.tgz": {"data": STANDARD.encode(tarball)}}});
        self.send(request("PUT npm/@acme%2Fweb").json(&packument))
            .await;
        self.api(
            "one",
            "POST /packages/acme/npm/@acme%2Fweb/-/link/project",
            Value::Null,
        )
        .await;
        let image = samples::image();
        let push =
            |method, path: String| Request::new(method, &format!("/v2/acme/app/{path}")).by("one");
        for blob in image.blobs {
            let upload = push("POST", format!("blobs/uploads/?digest={}", digest(&blob)));
            self.send(upload.body("application/octet-stream", blob))
                .await;
        }
        let child = push("PUT", format!("manifests/{}", digest(&image.manifest)));
        self.send(child.body(MANIFEST, image.manifest)).await;
        self.send(push("PUT", "manifests/v1".to_owned()).body(INDEX, image.index))
            .await;
    }

    /// Starts Gitea behind a proxy and fills `acme/project`. Returns it and a token.
    pub(super) async fn filled(program: &Path, proxy: &Fake) -> (Self, Value) {
        let mut gitea = Self::start(program, &proxy.url("/")).await;
        proxy.content().upstream = Some(gitea.server.http);
        // Gitea resets a connection whose body it has not read to the end, and the proxy hides that.
        gitea.server.http = proxy.address;
        for name in ["two", "three"] {
            let user = json!({"username": name, "email": format!("{name}@example.org"), "password": PASSWORD,
            "must_change_password": false});
            gitea.api("one", "POST /admin/users", user).await;
        }
        gitea
            .api("one", "POST /orgs", json!({"username": "acme"}))
            .await;
        gitea
            .api(
                "one",
                "POST /orgs/acme/repos",
                json!({"name": "project", "private": true}),
            )
            .await;
        for name in ["two", "three"] {
            gitea
                .api(
                    "one",
                    &format!("PUT collaborators/{name}"),
                    json!({"permission": "write"}),
                )
                .await;
        }
        gitea.add_code(&git_url(proxy)).await;
        gitea.add_issues().await;
        gitea.add_pulls().await;
        gitea.add_releases().await;
        gitea.add_attachments().await;
        gitea.add_packages().await;
        gitea
            .api("one", "DELETE /admin/users/three?purge=false", Value::Null)
            .await;
        // Gitea hides draft releases from a token that may only read.
        let scopes = json!({"name": "import", "scopes": ["write:repository", "read:issue", "read:organization", "read:package"]});
        let token = gitea.api("one", "POST /users/one/tokens", scopes).await;

        (gitea, token["sha1"].clone())
    }
}

pub(super) fn git_url(proxy: &Fake) -> String {
    let credentials = format!("://one:{}@", PASSWORD.replace(' ', "%20"));
    proxy.url("/acme/project.git").replace("://", &credentials)
}
