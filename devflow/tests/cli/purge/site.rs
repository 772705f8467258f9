//! A running site, and the way of a leak through its features.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

use chunking::BlobId;
use jepsen::harness::{ADMINISTRATOR as OWNER, Git, PASSWORD};
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

use super::search::holds;
use crate::support::wait_for;

/// The start of all markers.
pub(super) const MARKER: &str = "qzjxleaked7731";

/// The markers in a file, a path, a commit's message and author, a workflow, an LFS file and a pending object.
pub(super) const MARKERS: [&str; 7] = [FILE, PATH, MESSAGE, AUTHOR, WORKFLOW, LARGE, PENDING];
const AUTHOR: &str = "qzjxleaked7731author";
const PENDING: &str = "qzjxleaked7731pending";
const FILE: &str = "qzjxleaked7731file";
const PATH: &str = "qzjxleaked7731path";
const MESSAGE: &str = "qzjxleaked7731message";
const WORKFLOW: &str = "qzjxleaked7731workflow";
const LARGE: &str = "qzjxleaked7731large";

pub(super) const SETTINGS: [(&str, &str); 3] = [
    ("DEVFLOW_OUTBOUND__ALLOW", "127.0.0.1/32"),
    ("DEVFLOW_CI__ACTIONS_UPSTREAM", ""),
    ("DEVFLOW_ADVISORIES__MAX_AGE_DAYS", "0"),
];

/// The user who reviews and forks.
const OTHER: &str = "reviewer";

pub(super) struct Site {
    pub(super) frontends: Vec<SocketAddr>,
    /// The data directories of all nodes and frontends.
    pub(super) directories: Vec<PathBuf>,
    runtime: tokio::runtime::Runtime,
    git: Git,
}

/// The result of [`Site::leak`].
pub(super) struct Leak {
    /// The pushed commit and its squash.
    pub(super) commits: [String; 2],
    /// The values of the placeholders in `requests.txt`.
    pub(super) names: Vec<(&'static str, String)>,
}

/// Starts a server on the loopback interface that accepts every request, and returns its URL.
fn receive_webhooks() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut connection in listener.incoming().flatten().map(BufReader::new) {
            let head = connection.by_ref().lines().map_while(Result::ok);
            let head = Vec::from_iter(head.take_while(|line| !line.is_empty()));
            let length = |line: &String| {
                line.to_lowercase()
                    .strip_prefix("content-length: ")?
                    .parse()
                    .ok()
            };
            let mut body = vec![0; head.iter().find_map(length).unwrap_or(0)];
            let reply = b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
            let _closed = connection
                .read_exact(&mut body)
                .and_then(|()| connection.get_mut().write_all(reply));
        }
    });
    url
}

impl Site {
    pub(super) fn new(
        frontends: Vec<SocketAddr>,
        directories: Vec<PathBuf>,
        scratch: &Path,
    ) -> Self {
        Self {
            frontends,
            directories,
            runtime: tokio::runtime::Runtime::new().unwrap(),
            git: Git::init(scratch.join("work"), false).unwrap(),
        }
    }

    /// Sends a request. A path without a leading slash is below the repository's in the API.
    pub(super) fn send(
        &self,
        frontend: SocketAddr,
        user: &str,
        method: &str,
        path: &str,
        body: &Value,
    ) -> Response {
        let path = match path.starts_with('/') {
            true => path.to_owned(),
            false => format!("/api/v1/repos/{OWNER}/app/{path}"),
        };
        let mut request = Request::new(method, &path).basic(user, PASSWORD);
        if !body.is_null() {
            request = request.json(body);
        }
        self.runtime.block_on(request.send(frontend))
    }

    fn call(&self, user: &str, method: &str, path: &str, body: &Value) -> Value {
        let response = self.send(self.frontends[0], user, method, path, body);
        assert!(
            response.status < 300,
            "{method} {path}: {}",
            response.text()
        );
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    pub(super) fn get(&self, path: &str) -> Value {
        self.call(OWNER, "GET", path, &Value::Null)
    }

    pub(super) fn post(&self, path: &str, body: &Value) -> Value {
        self.call(OWNER, "POST", path, body)
    }

    fn git(&self, line: &str) -> String {
        let output = self.git.run(&Vec::from_iter(line.split(' ')));
        output.unwrap().trim().to_owned()
    }

    fn remote(&self, frontend: SocketAddr, owner: &str) -> String {
        Git::url(&format!("http://{frontend}"), &format!("{owner}/app.git"))
    }

    fn push(&self, owner: &str, refspecs: &str) {
        self.git(&format!(
            "push {} {refspecs}",
            self.remote(self.frontends[0], owner)
        ));
    }

    /// Clones every ref of both repositories, and returns whether a clone has a marker.
    pub(super) fn clones_have_marker(&self, frontend: SocketAddr) -> bool {
        let found = [OWNER, OTHER].map(|owner| {
            let target = tempfile::tempdir().unwrap();
            let clone = Git::at(target.path());
            let remote = self.remote(frontend, owner);
            clone.run(&["clone", "--mirror", &remote, "."]).unwrap();
            clone.run(&["fsck", "--strict"]).unwrap();
            let objects = clone.output(&["cat-file", "--batch-all-objects", "--batch"]);
            holds(&objects.unwrap().stdout, MARKER)
        });
        found.contains(&true)
    }

    /// Creates the users, the repository, an issue and two webhooks. Returns the ids of those.
    fn set_up(&self) -> [String; 2] {
        let user = json!({"username": OTHER, "email": "reviewer@example.org", "password": PASSWORD, "must_change_password": false});
        self.post("/api/v1/admin/users", &user);
        self.post("/api/v1/user/repos", &json!({"name": "app"}));
        self.git.commit("README.md", "# App\n").unwrap();
        self.push(OWNER, "main");
        self.post("issues", &json!({"title": "Customers"}));
        let url = receive_webhooks();
        let gitea = json!({"type": "gitea", "active": true, "config": {"url": url, "content_type": "json"},
            "events": ["push", "create", "issues", "issue_comment", "pull_request", "pull_request_comment", "pull_request_review", "workflow_run"]});
        let github = json!({"config": {"url": url, "content_type": "json"}, "events": ["*"]});
        let github = self.post(&format!("/api/v3/repos/{OWNER}/app/hooks"), &github);
        [self.post("hooks", &gitea), github].map(|hook| hook["id"].to_string())
    }

    /// Commits the markers on the branch `topic`, and returns the commit and the LFS object.
    fn commit_markers(&self, subject: &str) -> (String, String) {
        let large = format!("{LARGE}\n").repeat(5000);
        let (oid, size) = (BlobId::of(large.as_bytes()), large.len());
        let upload = Request::new(
            "PUT",
            &format!("/{OWNER}/app.git/info/lfs/objects/{oid}/{size}"),
        );
        let upload = upload
            .basic(OWNER, PASSWORD)
            .body("application/octet-stream", large);
        assert!(self.runtime.block_on(upload.send(self.frontends[0])).status < 300);
        let secret = format!("TOKEN=ghp_{}\n", "k7Qm2Zr9Tb4W".repeat(3));
        let workflow = format!(
            "on: [push, pull_request]\njobs:\n  test:\n    runs-on: none\n    steps:\n      - run: echo {WORKFLOW}\n"
        );
        let pointer =
            format!("version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize {size}\n");
        self.git("switch --create topic");
        for (path, text) in [
            ("notes.md", format!("# Notes\n\nconfidential {FILE}\n")),
            ("tool.py", format!("def {FILE}():\n    pass\n")),
            (&format!("{PATH}.env"), secret),
            (".github/workflows/test.yml", workflow),
            (
                ".github/workflows/faulty.yml",
                "on: push\njobs: 1\n".to_owned(),
            ),
            (".gitattributes", "*.db filter=lfs -text\n".to_owned()),
            ("data.db", pointer),
        ] {
            let path = self.git.directory().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        self.git("add .");
        let author = format!("{AUTHOR} <author@example.org>");
        self.git
            .run(&["commit", "--message", subject, "--author", &author])
            .unwrap();
        (self.git("rev-parse HEAD"), oid.to_string())
    }

    /// Pushes the markers, reviews and merges them as #2, and builds #3 on them in a fork.
    pub(super) fn leak(&self) -> Leak {
        let [gitea_hook, github_hook] = self.set_up();
        let subject = format!("Add {MESSAGE}, fixes #1");
        let (leaked, oid) = self.commit_markers(&subject);
        // An import and a pull mirror keep such refs.
        let kept = format!("topic:refs/import/{leaked} topic:refs/replaced/heads/topic/{leaked}");
        self.push(OWNER, &format!("topic {kept}"));
        self.post(
            &format!("/api/v3/repos/{OWNER}/app/git/blobs"),
            &json!({"content": PENDING}),
        );
        let body = format!("Written by the author.\n\n* {subject}");
        self.post(
            "pulls",
            &json!({"title": subject, "body": body, "head": "topic", "base": "main"}),
        );
        let suggestion = format!("Written by the reviewer.\n```suggestion\nsecret {FILE}\n```");
        let review = json!({"event": "COMMENT", "comments": [
            {"path": "notes.md", "new_position": 3, "body": suggestion},
            {"path": format!("{PATH}.env"), "new_position": 1, "body": "A token."},
        ]});
        self.call(OTHER, "POST", "pulls/2/reviews", &review);
        self.call(
            OTHER,
            "POST",
            "issues/2/comments",
            &json!({"body": "A comment."}),
        );
        let merge = json!({"Do": "squash"});
        wait_for("the merge", || {
            let response = self.send(self.frontends[0], OWNER, "POST", "pulls/2/merge", &merge);
            (response.status == 200).then_some(())
        });
        self.git(&format!(
            "fetch {} main",
            self.remote(self.frontends[0], OWNER)
        ));
        let squash = self.git("rev-parse FETCH_HEAD");

        self.call(OTHER, "POST", "forks", &json!({}));
        self.git("switch --create more FETCH_HEAD");
        self.git.commit("more.txt", "more\n").unwrap();
        self.push(OTHER, "more");
        let pull = json!({"title": "More", "head": format!("{OTHER}:more"), "base": "main"});
        self.call(OTHER, "POST", "pulls", &pull);
        Leak {
            names: vec![
                ("$repo", format!("{OWNER}/app")),
                ("$fork", format!("{OTHER}/app")),
                ("$owner", OWNER.to_owned()),
                ("$leaked", leaked.clone()),
                ("$squash", squash.clone()),
                ("$oid", oid),
                ("$gitea_hook", gitea_hook),
                ("$github_hook", github_hook),
            ],
            commits: [leaked, squash],
        }
    }

    /// Rewrites the branches of both repositories without the leak.
    pub(super) fn rewrite(&self) {
        self.git("rebase --onto main more~1 more");
        self.push(OWNER, "+main");
        self.push(OTHER, "+main +more");
        for owner in [OWNER, OTHER] {
            let branch = format!("/api/v1/repos/{owner}/app/branches/topic");
            let status = self
                .send(self.frontends[0], OWNER, "DELETE", &branch, &Value::Null)
                .status;
            assert!(matches!(status, 204 | 404), "{status}");
        }
    }
}
