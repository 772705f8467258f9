//! Pull requests between repositories, and updating their branches.

use platform_testkit::Request;
use platform_testkit::api::{call, send};
use serde_json::json;

use crate::review_pulls::{Harness, assert_has, column};

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_proposes_from_a_fork_that_may_be_deleted_later() {
    const OID: &str = "44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";
    let h = Harness::start().await;
    h.fork("carol").await;
    h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    h.commit("main", &[("b.txt", "b\n")]).await;
    h.open("carol", "Carol/Project:topic").await;
    let upload = Request::new(
        "PUT",
        &format!("/carol/project.git/info/lfs/objects/{OID}/2"),
    );
    let upload = upload.by("carol").body("application/octet-stream", "{}");
    assert_eq!(h.forge.send(upload).await.status, 200);
    let pointer = format!("version https://git-lfs.github.com/spec/v1\noid sha256:{OID}\nsize 2\n");
    let head = h.commit("carol:topic", &[("large", &pointer)]).await;
    h.until(async || h.stored(1).await.head().to_string() == head)
        .await;
    h.forge.run_jobs().await;
    assert_eq!(h.timeline(1).await, "carol:head_pushed");
    assert_has(
        &h.get("/pulls/main/carol:topic").await,
        json!({ "head": { "repo": { "full_name": "carol/project" } } }),
    );

    // The other direction, and between two forks.
    h.fork("bob").await;
    for owner in ["alice", "bob"] {
        let new = json!({ "title": "T", "head": format!("{owner}:main"), "base": "main" });
        let created = send(&h.forge, "bob", "POST /repos/carol/project/pulls", new, 201).await;
        assert_eq!(created.json()["head"]["repo"]["owner"]["login"], owner);
    }

    let id = h.stored(1).await.head_repository.0;
    call(&h.forge, "carol", "DELETE /repos/carol/project", 204).await;
    call(
        &h.forge,
        "carol",
        &format!("DELETE /deleted/repos/{id}"),
        204,
    )
    .await;
    h.forge.run_jobs().await;
    let head = json!({ "sha": head, "repo": null, "ref": "refs/pull/1/head" });
    assert_has(
        &h.get("/pulls/1").await,
        json!({ "state": "open", "mergeable": true, "head": head }),
    );
    assert_eq!(
        column(&h.get("/pulls/1/files").await, "filename"),
        "a.txt large"
    );
    assert_eq!(
        h.forge
            .get(&format!("/alice/project.git/info/lfs/objects/{OID}"))
            .await
            .text(),
        "{}"
    );
    h.git(&["clone", "-q", "--mirror", &h.url("alice"), "../mirror"])
        .await;
    h.git(&["-C", "../mirror", "fsck", "--strict"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_fork_shows_only_what_its_writer_proposes() {
    let h = Harness::start().await;
    h.fork("carol").await;
    send(
        &h.forge,
        "carol",
        "PATCH /repos/carol/project",
        json!({ "private": true, "description": "classified" }),
        200,
    )
    .await;
    let head = h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    let secret = h
        .commit("carol:secret", &[("secret.txt", "classified\n")])
        .await;
    let (new, access) = (
        json!({ "title": "T", "head": "carol:topic", "base": "main" }),
        "/repos/carol/project/collaborators/bob",
    );
    h.send("bob", "POST /pulls", new.clone(), 404).await;
    for (permission, status) in [("read", 403), ("write", 201)] {
        send(
            &h.forge,
            "carol",
            &format!("PUT {access}"),
            json!({ "permission": permission }),
            204,
        )
        .await;
        h.send("bob", "POST /pulls", new.clone(), status).await;
    }
    assert_eq!(
        h.call("bob", "GET /pulls/1", 200).await.json()["head"]["repo"]["description"],
        "classified"
    );
    for path in ["/pulls", "/pulls/1", "/pulls/1/files", "/pulls/1/commits"] {
        let text = h.get(path).await.to_string();
        assert!(
            !text.contains("carol") && !text.contains("classified"),
            "{text}"
        );
    }
    h.call("alice", "GET /pulls/main/carol:topic", 404).await;
    h.call("alice", &format!("GET /git/commits/{secret}"), 404)
        .await;

    // Once the author has lost access, later pushes stay private.
    call(&h.forge, "carol", &format!("DELETE {access}"), 204).await;
    h.commit("carol:topic", &[("a.txt", "classified\n")]).await;
    assert_has(
        &h.get("/pulls/1").await,
        json!({ "state": "open", "head": { "sha": head } }),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn maintainers_update_a_forks_branch_only_if_its_author_allows_it() {
    let h = Harness::start().await;
    h.fork("carol").await;
    let first = h.commit("carol:topic", &[("dir/a.txt", "a\n")]).await;
    h.open("carol", "carol:topic").await;
    h.call("carol", "POST /pulls/1/update", 422).await;
    let base = h.commit("main", &[("dir/b.txt", "b\n")]).await;
    // The base repository then has the tree that the update makes.
    h.until(async || h.stored(1).await.analysis.behind == 1)
        .await;
    h.call("bob", "POST /pulls/1/update", 403).await;
    for (user, status) in [("alice", 403), ("carol", 201)] {
        h.send(
            user,
            "PATCH /pulls/1",
            json!({ "allow_maintainer_edit": true }),
            status,
        )
        .await;
    }
    h.call("bob", "POST /pulls/1/update", 200).await;
    h.checkout("carol:topic").await;
    assert_eq!(
        h.git(&["log", "-1", "--format=%an %P"]).await,
        format!("bob {first} {base}")
    );

    let base = h.commit("main", &[("dir/c.txt", "c\n")]).await;
    h.call("bob", "POST /pulls/1/update?style=squash", 422)
        .await;
    h.call("carol", "POST /pulls/1/update?style=rebase", 200)
        .await;
    h.checkout("carol:topic").await;
    assert_eq!(
        h.git(&["log", "-1", "--format=%cn %P"]).await,
        format!("carol {base}")
    );
    assert_has(
        &h.get("/pulls").await[0],
        json!({ "commits": 1, "merge_base": base }),
    );
    assert_eq!(h.timeline(1).await, "bob:head_pushed carol:head_pushed");

    h.commit("main", &[("dir/a.txt", "other\n")]).await;
    assert!(
        h.call("bob", "POST /pulls/1/update", 409)
            .await
            .message()
            .contains("dir/a.txt")
    );
    send(
        &h.forge,
        "alice",
        "PATCH /repos/alice/project",
        json!({ "allow_rebase_update": false }),
        200,
    )
    .await;
    h.call("carol", "POST /pulls/1/update?style=rebase", 403)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_syncs_although_its_parent_has_the_merged_tree() {
    let h = Harness::start().await;
    h.fork("carol").await;
    h.commit("carol:main", &[("a.txt", "a\n")]).await;
    h.commit("main", &[("b.txt", "b\n")]).await;
    h.open("carol", "carol:main").await;
    let synced = send(
        &h.forge,
        "carol",
        "POST /repos/carol/project/merge-upstream",
        json!({}),
        200,
    )
    .await;
    assert_eq!(synced.json()["merge_type"], "merge");
    assert_eq!(h.get("/pulls/1").await["commits"], 2);
}

async fn make_private(h: &Harness, owner: &str) {
    let line = format!("PATCH /repos/{owner}/project");
    send(&h.forge, owner, &line, json!({ "private": true }), 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_does_not_publish_a_private_base() {
    let h = Harness::start().await;
    h.fork("bob").await;
    make_private(&h, "bob").await;
    let head = h.commit("topic", &[("a.txt", "a\n")]).await;
    h.commit("bob:main", &[("b.txt", "classified\n")]).await;
    let new = json!({ "title": "T", "head": "alice:topic", "base": "main" });
    send(&h.forge, "bob", "POST /repos/bob/project/pulls", new, 201).await;
    let refusal = call(
        &h.forge,
        "bob",
        "POST /repos/bob/project/pulls/1/update",
        403,
    )
    .await;
    assert!(refusal.message().contains("more visible"));
    assert_eq!(h.tip("alice", "refs/heads/topic").await, Some(head));
}

#[tokio::test(flavor = "multi_thread")]
async fn maintainers_update_a_branch_only_while_its_author_may_read_the_base() {
    let h = Harness::start().await;
    h.fork("carol").await;
    h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    let new = json!({ "title": "T", "head": "carol:topic", "base": "main", "allow_maintainer_edit": true });
    h.send("carol", "POST /pulls", new, 201).await;
    make_private(&h, "carol").await;
    make_private(&h, "alice").await;
    h.commit("main", &[("b.txt", "classified\n")]).await;
    let refusal = h.call("bob", "POST /pulls/1/update", 403).await;
    assert!(refusal.message().contains("may no longer read"));
    h.send(
        "alice",
        "PUT /collaborators/carol",
        json!({ "permission": "read" }),
        204,
    )
    .await;
    h.call("bob", "POST /pulls/1/update", 200).await;
}
