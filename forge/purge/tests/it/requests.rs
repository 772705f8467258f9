//! The preview, and who may start which purge.

use platform_testkit::api::{call, listed, request, send};
use serde_json::json;

use super::harness::{FINDING, PULL_REF, PURGES, Site, secret};

#[tokio::test(flavor = "multi_thread")]
async fn the_preview_lists_all_holders_and_users_refs_must_be_rewritten_first() {
    let site = Site::start().await;
    let leak = site.leak().await;
    site.commit("later.txt", "harmless").await;
    site.git(&format!(
        "push -q origin main main:refs/tags/v1 main:refs/keep/a main:{PULL_REF}"
    ))
    .await;
    site.forge.user("carol").await;
    site.fork("bob", "alice/app").await;
    site.fork("carol", "bob/app").await;
    send(
        &site.forge,
        "carol",
        "PATCH /repos/carol/app",
        json!({"private": true}),
        200,
    )
    .await;
    site.record().finding_file = leak.blob.parse().ok();

    let refs = json!(["refs/heads/main", "refs/keep/a", "refs/tags/v1"]);
    for (body, filter) in [
        (
            secret(),
            "--invert-paths --path='secret.txt' --strip-blobs-with-ids",
        ),
        (
            json!({"commits": [&leak.commit[..10]]}),
            leak.commit.as_str(),
        ),
        (json!({"blobs": [leak.blob]}), "--strip-blobs-with-ids"),
        (
            json!({"secret_findings": [FINDING]}),
            "--strip-blobs-with-ids",
        ),
    ] {
        let preview = site.preview(body.clone()).await;
        assert_eq!(
            (&preview["refs"], &preview["commit_count"]),
            (&refs, &json!(2)),
            "{body}"
        );
        assert!(
            preview["commands"].to_string().contains(filter),
            "{preview}"
        );
        assert_eq!(preview["forks"][0]["full_name"], "bob/app");
        assert_eq!(preview["forks"][0]["refs"][0], "refs/heads/main");
        assert_eq!(preview["hidden_fork_count"], 1);
        assert!(!preview.to_string().contains("carol"), "{preview}");
        assert_eq!(preview["holders"][0]["kind"], "fake");
        let refused = send(&site.forge, "alice", &format!("POST {PURGES}"), body, 409).await;
        assert!(refused.message().contains("refs/heads/main (3 in all)"));
    }
    let in_fork = send(
        &site.forge,
        "bob",
        "POST /repos/bob/app/purges/preview",
        secret(),
        200,
    );
    assert_eq!(in_fork.await.json()["is_held_by_parent"], true);
    assert_eq!(site.count("content_purges").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_named_must_exist_in_the_repository() {
    let site = Site::start().await;
    site.commit("empty.txt", "").await;
    let leak = site.leak().await;
    let tree = site.git("rev-parse HEAD^{tree}").await;
    for (body, message) in [
        (json!({}), "at least one"),
        (json!({"paths": vec!["secret.txt"; 101]}), "at most 100"),
        (json!({"paths": ["secret.txt", "other.txt"]}), "other.txt"),
        (json!({"paths": ["/"]}), "no file"),
        (json!({"paths": ["empty.txt"]}), "no file with content"),
        (json!({"commits": ["a".repeat(40)]}), "no commit"),
        (json!({"commits": [&leak.commit[..3]]}), "no commit"),
        (json!({"commits": ["main ünd mehr"]}), "no commit"),
        (json!({"commits": [leak.blob]}), "no commit"),
        (json!({"blobs": [tree]}), "no blob"),
        (json!({"lfs_objects": ["a".repeat(64)]}), "no LFS object"),
        (json!({"lfs_objects": ["x"]}), "no LFS object"),
        (json!({"secret_findings": [FINDING + 1]}), "secret finding"),
    ] {
        for line in [format!("POST {PURGES}"), format!("POST {PURGES}/preview")] {
            let refused = send(&site.forge, "alice", &line, body.clone(), 422).await;
            assert!(refused.message().contains(message), "{}", refused.text());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_administrators_of_the_repository_reach_its_purges() {
    let site = Site::start().await;
    site.rewind(&site.leak().await.commit).await;
    site.fork("bob", "alice/app").await;
    let write = json!({"permission": "write"});
    send(
        &site.forge,
        "alice",
        "PUT /repos/alice/app/collaborators/bob",
        write,
        204,
    )
    .await;
    let purge = site.purge(secret()).await;
    let alice = site
        .forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = site.forge.token(&alice, &["contents:write"]).await;
    for line in [
        format!("POST {PURGES}"),
        format!("POST {PURGES}/preview"),
        format!("GET {PURGES}"),
        format!("GET {purge}"),
        format!("DELETE {purge}/block"),
    ] {
        send(&site.forge, "bob", &line, secret(), 403).await;
        send(&site.forge, "", &line, secret(), 401).await;
        let narrow = request("", &line).token(&token).json(&secret());
        assert_eq!(site.forge.send(narrow).await.status, 403, "{line}");
    }
    // The administrator of a fork is none of its parent's purge.
    let through_fork = purge.replace("alice", "bob");
    call(&site.forge, "bob", &format!("GET {through_fork}"), 404).await;
    call(
        &site.forge,
        "bob",
        &format!("DELETE {through_fork}/block"),
        404,
    )
    .await;
    call(&site.forge, "alice", &format!("GET {PURGES}/x"), 404).await;
    assert_eq!(
        listed(&site.forge, "alice", PURGES, "creator").await,
        "alice"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repository_has_a_limit_of_unfinished_purges() {
    let site = Site::start().await;
    site.record().absent_nodes = vec![1];
    for _ in 0..20 {
        site.drop_unreachable().await;
    }
    let (line, body) = (
        "POST /repos/alice/app/maintenance",
        json!({"extent": "drop"}),
    );
    let refused = send(&site.forge, "alice", line, body, 409).await;
    assert!(refused.message().contains("20 unfinished purges"));
}
