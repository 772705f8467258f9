//! Files that the server commits to paths that Git LFS tracks.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::quotas::{Limit, QuotaKind};
use platform_testkit::Browser;
use serde_json::{Value, json};

use super::{API, PAGE, Project, assert_contains};
use crate::changes::send;
use crate::http::Response;
use crate::lfs::{bytes, cloned, oid, pointer};

/// While it clones, git 2.39 misses the line after a byte order mark, so no test clones those files.
const ATTRIBUTES: &str =
    "\u{feff}*.csv filter=lfs\r\n*.bin filter=lfs -text\r\nplain/* !filter\r\n";

fn create(path: &str, content: impl AsRef<[u8]>) -> Value {
    json!({"operation": "create", "path": path, "content": STANDARD.encode(content)})
}

impl Project {
    async fn change(&self, files: &[Value], status: u16) -> Response {
        let response = send(&self.forge, "POST", "contents", &json!({"files": files})).await;
        assert_eq!(response.status, status, "{}", response.text());
        response
    }

    /// Returns the blob at a path, and the content that a download has.
    async fn stored(&self, path: &str) -> (Vec<u8>, Vec<u8>) {
        let file = self.forge.get(&format!("{API}/contents/{path}")).await;
        let url = file.json()["download_url"].as_str().unwrap().to_owned();
        let download = self.forge.get(&url[url.find(API).unwrap()..]).await;
        let blob = self.forge.get(&format!("{API}/raw/{path}")).await;
        (blob.body, download.body)
    }

    async fn assert_in_lfs(&self, path: &str, content: &[u8]) {
        let expected = (pointer(content).into_bytes(), content.to_vec());
        assert_eq!(self.stored(path).await, expected, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tracked_files_of_the_contents_api_go_to_lfs() {
    let (project, large) = (Project::new().await, bytes(1, 300_000));
    let files = [
        create("large.bin", &large),
        create("twin.bin", &large),
        create("copy.bin", pointer(&large)),
        create("empty.bin", ""),
        create("plain/a.bin", "plain"),
        create(".gitattributes", ATTRIBUTES),
    ];
    let created = project.change(&files, 201).await.json();
    assert_eq!(created["files"][0]["lfs_oid"], oid(&large));
    for path in ["large.bin", "twin.bin", "copy.bin"] {
        project.assert_in_lfs(path, &large).await;
    }
    assert_eq!(project.stored("empty.bin").await.0, b"");
    assert_eq!(project.stored("plain/a.bin").await.0, b"plain");
    let url = project.forge.url("alice", "alice/project.git");
    assert_eq!(cloned(&project.forge, &url, "clone").await, large);

    let rename = |from, to| json!({"operation": "rename", "from_path": from, "path": to});
    let sha = &created["files"][0]["sha"];
    let files = [
        json!({"operation": "update", "path": "large.bin", "content": "bmV3", "sha": sha}),
        rename("twin.bin", "twin.dat"),
        rename("plain/a.bin", "a.bin"),
        rename("copy.bin", "moved.bin"),
    ];
    project.change(&files, 201).await;
    project.assert_in_lfs("large.bin", b"new").await;
    project.assert_in_lfs("a.bin", b"plain").await;
    project.assert_in_lfs("moved.bin", &large).await;
    assert_eq!(project.stored("twin.dat").await.0, large);

    let patch = "diff --git a/p.csv b/p.csv\nnew file mode 100644\n--- /dev/null\n+++ b/p.csv\n\
                 @@ -0,0 +1 @@\n+a,b\n";
    let patch = json!({"content": patch});
    send(&project.forge, "POST", "diffpatch", &patch).await;
    project.assert_in_lfs("p.csv", b"a,b\n").await;

    // Clients would ask that server for the object.
    let elsewhere = create(".lfsconfig", "[lfs]\n\turl = https://example.org/lfs\n");
    let files = [elsewhere, create("b.bin", "kept")];
    project.change(&files, 201).await;
    assert_eq!(project.stored("b.bin").await.0, b"kept");
}

#[tokio::test(flavor = "multi_thread")]
async fn lfs_files_are_uploaded_and_edited_in_the_browser() {
    let project = Project::new().await;
    let attributes = [create(".gitattributes", ATTRIBUTES)];
    project.change(&attributes, 201).await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let (upload, text) = (format!("{PAGE}/upload/branch/main"), b"name\r\nfirst\r\n");
    let files = [("files", "table.csv", &text[..])];
    alice.upload(&upload, &upload, &[], &files).await;
    project.assert_in_lfs("table.csv", text).await;

    let edit = format!("{PAGE}/edit/branch/main/table.csv");
    let source = format!("{PAGE}/src/branch/main/table.csv?display=source");
    assert_contains(&alice.page(&source).await, &[&edit]);
    let form = alice.page(&edit).await;
    assert!(form.contains("first") && !form.contains("oid sha256"));
    let content = "name\r\nsecond\r\n";
    alice.submit(&edit, &edit, &[("content", content)]).await;
    project.assert_in_lfs("table.csv", content.as_bytes()).await;

    let refused = project
        .change(&[create("b.csv", pointer(b"absent"))], 403)
        .await;
    assert_contains(&refused.message(), &["b.csv is a Git LFS pointer"]);
    let files = [create("a.bin", [0, 1]), create("b.txt", pointer(b"absent"))];
    project.change(&files, 201).await;
    let rename = json!({"operation": "rename", "from_path": "b.txt", "path": "b.csv"});
    project.change(&[rename], 201).await;
    for name in ["a.bin", "b.csv"] {
        let refused = alice.get(&format!("{PAGE}/edit/branch/main/{name}")).await;
        assert_eq!(refused.status, 422, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn locks_and_the_lfs_quota_bind_the_servers_commits() {
    let project = Project::new().await;
    let files = [create(".gitattributes", ATTRIBUTES), create("a.bin", "a")];
    let created = project.change(&files, 201).await.json();
    let (forge, bob) = (&project.forge.forge, project.forge.user("bob").await);
    let repository = forge.repositories.find("alice", "project").await;
    let repository = repository.unwrap().unwrap();
    for (path, owner) in [("a.bin", bob.id), ("own.bin", repository.owner.id)] {
        let lock = domain::lfs::NewLock {
            repository: repository.key,
            path,
            owner,
        };
        forge.lfs.lock(lock).await.unwrap();
    }
    let sha = &created["files"][1]["sha"];
    for file in [
        json!({"operation": "upload", "path": "a.bin", "content": "bmV3"}),
        json!({"operation": "delete", "path": "a.bin", "sha": sha}),
        json!({"operation": "rename", "from_path": "a.bin", "path": "b.bin"}),
    ] {
        let refused = project.change(&[file], 403).await.message();
        assert_contains(&refused, &["a.bin is locked by bob"]);
    }
    project.change(&[create("own.bin", "own")], 201).await;

    let limits = [(QuotaKind::Lfs, Limit::Bytes(100))];
    let set = forge.quotas.set_limits(&repository.owner, &limits).await;
    set.unwrap();
    let refused = project.change(&[create("c.bin", bytes(1, 200))], 403).await;
    assert_contains(&refused.message(), &["LFS quota exceeded"]);
    project.change(&[create("c.dat", bytes(1, 200))], 201).await;
    assert_eq!(forge.lfs.size(repository.key).await.unwrap(), (2, 4));
}
