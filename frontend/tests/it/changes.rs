//! Changes by REST: what they make is what git would have pushed.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::clone_and_push::filled;
use crate::forge::{PASSWORD, TestForge};
use crate::git::{commit, git};
use crate::http::{Request, Response};
use crate::pages::{cookie, hidden, sign_in};

pub(crate) const API: &str = "/api/v1/repos/alice/project";

pub(crate) async fn send(forge: &TestForge, method: &str, path: &str, body: &Value) -> Response {
    let request = Request::new(method, &format!("{API}/{path}"));
    forge.send(request.by("alice").json(body)).await
}

pub(crate) fn encoded(text: &str) -> String {
    STANDARD.encode(text)
}

pub(crate) async fn fetched(forge: &TestForge) -> std::path::PathBuf {
    let work = forge.path("work");
    git(&work, &["fetch", "-q", "origin"]).await;
    work
}

async fn log(work: &Path, revision: &str, format: &str) -> String {
    git(
        work,
        &["log", "-1", &format!("--format={format}"), revision],
    )
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_made_changed_moved_and_deleted() {
    let forge = filled().await;
    let new = json!({
        "content": encoded("hello\n"), "message": "say hello", "signoff": true,
        "author": {"name": "Ada", "email": "ada@example.org"},
        // As Gitea's SDK for Go says that there is none.
        "dates": {"author": "2024-05-06T07:08:09+02:00", "committer": "0001-01-01T00:00:00Z"},
    });
    let made = send(&forge, "POST", "contents/deep/er/hello.txt", &new).await;
    assert_eq!(made.status, 201, "{}", made.text());
    let made = made.json();
    assert_eq!(made["content"]["path"], "deep/er/hello.txt");
    assert_eq!(made["content"]["content"], encoded("hello\n"));
    assert_eq!(made["commit"]["author"]["name"], "Ada");
    let work = fetched(&forge).await;
    let tip = git(&work, &["rev-parse", "origin/main"]).await;
    assert_eq!(made["commit"]["sha"], tip.as_str());
    let said = log(&work, "origin/main", "%an %ae %ad %cn%n%B").await;
    let expected = "Ada ada@example.org Mon May 6 07:08:09 2024 +0200 Ada\n\
        say hello\n\nSigned-off-by: Ada <ada@example.org>";
    assert_eq!(said, expected);
    assert_eq!(
        git(&work, &["show", "origin/main:deep/er/hello.txt"]).await,
        "hello"
    );

    let sha = made["content"]["sha"].as_str().unwrap();
    let change = json!({"content": encoded("bye\n"), "sha": sha, "from_path": "deep/er/hello.txt"});
    let moved = send(&forge, "PUT", "contents/bye.txt", &change).await;
    assert_eq!(moved.status, 200, "{}", moved.text());
    let gone = json!({"sha": moved.json()["content"]["sha"], "branch": "main"});
    let deleted = send(&forge, "DELETE", "contents/bye.txt", &gone).await;
    assert_eq!(
        (deleted.status, &deleted.json()["content"]),
        (200, &Value::Null)
    );
    let work = fetched(&forge).await;
    let changes = [
        "diff",
        "--name-status",
        "-M",
        "origin/main~3",
        "origin/main",
    ];
    assert_eq!(git(&work, &changes).await, "");
    let messages = git(&work, &["log", "--format=%s %cn", "-2", "origin/main"]).await;
    assert_eq!(messages, "Delete bye.txt alice\nUpdate bye.txt alice");
    git(&work, &["fsck", "--strict", "--no-dangling"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn several_files_go_into_one_commit_on_a_new_branch_or_none_does() {
    let forge = filled().await;
    let readme = forge.get(&format!("{API}/contents/README.md")).await.json();
    let change = |name: &str, sha: &Value| {
        json!({"new_branch": name, "message": "several", "files": [
            {"operation": "create", "path": "one", "content": encoded("1")},
            {"operation": "update", "path": "README.md", "content": encoded("new"), "sha": sha},
            {"operation": "rename", "path": "guide.md", "from_path": "docs/guide.md"},
            {"operation": "delete", "path": "one", "sha": "56a6051ca2b02b04ef92d5150c9ef600403cb1de"},
        ]})
    };
    let made = send(
        &forge,
        "POST",
        "contents",
        &change("topic/a", &readme["sha"]),
    )
    .await;
    assert_eq!(made.status, 201, "{}", made.text());
    assert_eq!(made.json()["files"][3], Value::Null);
    let work = fetched(&forge).await;
    let changes = [
        "diff",
        "--name-status",
        "-M",
        "origin/main",
        "origin/topic/a",
    ];
    assert_eq!(
        git(&work, &changes).await,
        "M\tREADME.md\nR100\tdocs/guide.md\tguide.md"
    );
    // Somebody else was faster: nothing of it is done.
    let stale = send(
        &forge,
        "POST",
        "contents",
        &change("topic/b", &json!("0".repeat(40))),
    )
    .await;
    assert_eq!(stale.status, 409, "{}", stale.text());
    assert!(
        stale.message().contains("read it again"),
        "{}",
        stale.message()
    );
    let taken = send(
        &forge,
        "POST",
        "contents",
        &change("topic/a", &readme["sha"]),
    )
    .await;
    assert_eq!(
        (taken.status, taken.message().contains("exists")),
        (409, true)
    );
    assert_eq!(
        forge.get(&format!("{API}/branches/topic/b")).await.status,
        404
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_done_is_refused_with_the_reason() {
    let forge = filled().await;
    let new = json!({"content": encoded("x")});
    for (request, body, reason) in [
        ("POST contents/README.md", new.clone(), "exists already"),
        ("POST contents/README.md/x", new.clone(), "in the way"),
        ("POST contents/a/.git/config", new.clone(), "git keeps"),
        ("POST contents/a%2F..%2Fb", new.clone(), "\"..\""),
        ("POST contents/a", json!({"content": "?"}), "base64"),
        (
            "POST contents/a",
            json!({"new_branch": "a..b"}),
            "not a valid branch",
        ),
        (
            "POST contents/a",
            json!({"dates": {"author": "x"}}),
            "dates are",
        ),
        ("DELETE contents/README.md", json!({}), "send the sha"),
        ("POST contents", json!({"files": []}), "from 1 to"),
        (
            "POST diffpatch",
            json!({"content": "x"}),
            "no change of a file",
        ),
        ("POST merge-upstream", json!({}), "no fork"),
    ] {
        let (method, path) = request.split_once(' ').unwrap();
        let answer = send(&forge, method, path, &body).await;
        let message = answer.message();
        assert_eq!(answer.status, 422, "{request}: {message}");
        assert!(message.contains(reason), "{request}: {message}");
    }
    let absent = json!({"branch": "no"});
    let absent = send(&forge, "POST", "contents/a", &absent).await;
    assert_eq!(
        (absent.status, absent.message().contains("no branch no")),
        (404, true)
    );
    // A dangerous file is refused by the same checks as in a push.
    let module = "[submodule \"x\"]\n\tpath = x\n\turl = -uhack\n";
    let module = json!({"content": encoded(module)});
    let refused = send(&forge, "POST", "contents/.gitmodules", &module).await;
    assert_eq!(refused.status, 422, "{}", refused.text());
    forge.user("bob").await;
    let path = format!("{API}/contents/a");
    let by_bob = forge
        .send(Request::new("POST", &path).by("bob").json(&new))
        .await;
    assert_eq!(by_bob.status, 403);
    let by_nobody = forge.send(Request::new("POST", &path).json(&new)).await;
    assert_eq!(by_nobody.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn patches_are_applied_to_the_branch_as_it_is() {
    let forge = filled().await;
    let work = forge.path("work");
    commit(&work, "README.md", "# Sample\n\npatched\n").await;
    let patch = git(&work, &["format-patch", "--stdout", "-1"]).await + "\n";
    let asked = json!({"content": patch, "message": "by patch"});
    let applied = send(&forge, "POST", "diffpatch", &asked).await;
    assert_eq!(applied.status, 200, "{}", applied.text());
    let work = fetched(&forge).await;
    assert_eq!(git(&work, &["diff", "HEAD", "origin/main"]).await, "");
    let again = send(&forge, "POST", "diffpatch", &asked).await;
    assert_eq!(again.status, 409, "{}", again.text());
    assert!(
        again.message().contains("does not apply"),
        "{}",
        again.message()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_at_the_same_time_all_arrive() {
    let forge = filled().await;
    let change = async |number: u32| {
        let new = json!({"content": encoded("x")});
        let path = format!("contents/file{number}");
        send(&forge, "POST", &path, &new).await.status
    };
    let (one, two, three) = tokio::join!(change(1), change(2), change(3));
    assert_eq!([one, two, three], [201; 3]);
    let work = fetched(&forge).await;
    let count = git(&work, &["rev-list", "--count", "main..origin/main"]).await;
    assert_eq!(count, "3");
}

#[tokio::test(flavor = "multi_thread")]
async fn text_is_found_in_files() {
    let forge = filled().await;
    let found = forge
        .get(&format!("{API}/search?q=the+GUIDE&ignore_case=true"))
        .await;
    assert_eq!(found.status, 200, "{}", found.text());
    let found = found.json();
    assert_eq!(
        (&found["truncated"], &found["matches"][0]["line"]),
        (&json!(false), &json!(3))
    );
    assert_eq!(found["matches"][0]["path"], "README.md");
    let limited = forge
        .get(&format!("{API}/search?q=%5E4%24&regex=true&limit=2"))
        .await
        .json();
    assert_eq!(
        (
            &limited["truncated"],
            limited["matches"].as_array().unwrap().len()
        ),
        (&json!(true), 2)
    );
    assert_eq!(
        forge
            .get(&format!("{API}/search?q=(&regex=true"))
            .await
            .status,
        422
    );
    assert_eq!(
        forge.get(&format!("{API}/search?q=x&ref=no")).await.status,
        404
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_edits_a_file_on_a_page() {
    let forge = filled().await;
    const PATH: &str = "/alice/project/edit/branch/main/docs/guide.md";
    assert_eq!(forge.get(PATH).await.status, 403);
    let session = cookie(&sign_in(&forge, "alice", PASSWORD).await);
    let get = async |path: &str| {
        let request = Request::get(path).header("Cookie", &session);
        forge.send(request).await
    };
    let file = get("/alice/project/src/branch/main/docs/guide.md")
        .await
        .text();
    assert!(file.contains(PATH), "{file}");
    let form = get(PATH).await;
    assert_eq!(form.status, 200, "{}", form.text());
    assert!(
        form.text().contains("># Guide\n</textarea>"),
        "{}",
        form.text()
    );
    let text = form.text();
    let sha = text.split("name=\"sha\" value=\"").nth(1).unwrap();
    let sha = sha.split('"').next().unwrap();
    let token = hidden(&form);
    let send = async |token: &str, path: &str, action: &str| {
        let body = format!(
            "token={token}&sha={sha}&path={path}&message=mend+it&action={action}&\
             content=%23+Guide%0D%0A%0D%0Amore+%26+more%0D%0A"
        );
        let request = Request::new("POST", PATH).header("Cookie", &session);
        let request = request.body("application/x-www-form-urlencoded", body);
        forge.send(request).await
    };
    assert_eq!(send("x", "docs/guide.md", "save").await.status, 403);
    let saved = send(&token, "docs/guide2.md", "save").await;
    let address = "/alice/project/src/branch/main/docs/guide2.md";
    assert_eq!(saved.header("location"), Some(address), "{}", saved.text());
    let work = fetched(&forge).await;
    let content = git(&work, &["show", "origin/main:docs/guide2.md"]).await;
    assert_eq!(content, "# Guide\n\nmore & more");
    assert_eq!(log(&work, "origin/main", "%an: %s").await, "alice: mend it");
    // The page is old now: what was written is kept on it.
    let stale = send(&token, "docs/guide.md", "save").await;
    assert_eq!(stale.status, 409, "{}", stale.text());
    assert!(stale.text().contains("was deleted or renamed"));
    assert!(stale.text().contains("more &amp; more"), "{}", stale.text());
}
