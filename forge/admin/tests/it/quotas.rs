//! Quotas, with real git and git-lfs.

use std::path::{Path, PathBuf};

use platform_testkit::git::{fails, git};
use platform_testkit::{Browser, Request, TestForge};
use serde_json::{Value, json};

use crate::frontend_admin::harness::{
    assert_has, builder, call, create_acme, get, noise, ok, push_image, sha256, start, start_with,
};

const KIB: usize = 1024;

async fn init(forge: &TestForge, name: &str) -> PathBuf {
    git(&forge.path(""), &["init", "-q", name]).await;
    forge.path(name)
}

async fn add_file(work: &Path, name: &str, content: &[u8]) {
    std::fs::write(work.join(name), content).unwrap();
    git(work, &["add", "-A"]).await;
    git(work, &["commit", "-q", "-m", name]).await;
}

async fn set_limits(forge: &TestForge, limits: Value) {
    ok(forge, "root", "PATCH /admin/quotas/alice", limits).await;
}

async fn used(forge: &TestForge, kind: &str) -> usize {
    get(forge, "alice", "/user/quota").await[kind]["used"]
        .as_u64()
        .unwrap() as usize
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_over_the_git_quota_is_refused_until_space_is_freed() {
    let forge = start_with(builder(), |config| {
        config.quotas.git_bytes = Some(100 << 10)
    })
    .await;
    let (first, second) = (init(&forge, "first").await, init(&forge, "second").await);
    let [first_url, second_url] =
        ["alice/first.git", "alice/second.git"].map(|name| forge.url("alice", name));
    add_file(&first, "a", &noise(1, 60 * KIB)).await;
    git(
        &first,
        &["push", &first_url, "main", "main:old", "main:older"],
    )
    .await;
    let before = used(&forge, "git").await;
    assert!((60 * KIB..70 * KIB).contains(&before), "{before}");

    add_file(&second, "b", &noise(2, 60 * KIB)).await;
    let stderr = fails(&second, &["push", &second_url, "main"]).await;
    assert_has(
        &stderr,
        &[
            "git quota exceeded: alice uses 6",
            "KiB of 100.0 KiB",
            "ask an administrator",
        ],
    );
    assert_eq!(
        call(&forge, "alice", "GET /repos/alice/second", Value::Null)
            .await
            .status,
        404
    );

    // Far over quota, refs can still be deleted, or created without new objects.
    set_limits(&forge, json!({ "git": 0 })).await;
    git(&first, &["push", &first_url, ":old", "main:new"]).await;
    add_file(&first, "c", &noise(3, 60 * KIB)).await;
    assert_has(
        &fails(&first, &["push", &first_url, ":older", "main"]).await,
        &["[deleted]", "quota exceeded"],
    );
    let edit = call(
        &forge,
        "alice",
        "POST /repos/alice/first/contents/x",
        json!({ "content": "eA==" }),
    )
    .await;
    assert_eq!(edit.status, 403);
    assert_has(&edit.message(), &["git quota exceeded"]);
    assert_eq!(
        used(&forge, "git").await,
        before,
        "a refused pack is not kept"
    );

    set_limits(&forge, json!({ "git": "default" })).await;
    ok(&forge, "alice", "DELETE /repos/alice/first", Value::Null).await;
    assert_eq!(used(&forge, "git").await, 0);
    git(&second, &["push", &second_url, "main"]).await;
    ok(
        &forge,
        "bob",
        "POST /user/repos",
        json!({ "name": "unaffected", "auto_init": true }),
    )
    .await;
}

#[tokio::test]
async fn forks_transfers_and_restores_must_fit_into_the_quota() {
    let forge = start().await;
    create_acme(&forge).await;
    let new = json!({ "name": "app", "auto_init": true, "private": false });
    let id = ok(&forge, "alice", "POST /user/repos", new).await["id"].take();
    let refused_until_raised = async |user: &str, line: &str, body: Value, owner: &str| {
        let patch = format!("PATCH /admin/quotas/{owner}");
        ok(&forge, "root", &patch, json!({ "git": 1, "lfs": 0 })).await;
        let refused = call(&forge, user, line, body.clone()).await;
        assert_eq!(refused.status, 403, "{line}");
        assert_has(&refused.message(), &["git quota exceeded"]);
        ok(&forge, "root", &patch, json!({ "git": "1 MiB" })).await;
        ok(&forge, user, line, body).await;
    };
    refused_until_raised("bob", "POST /repos/alice/app/forks", json!({}), "bob").await;
    let to = json!({ "new_owner": "acme" });
    refused_until_raised("alice", "POST /repos/alice/app/transfer", to, "acme").await;
    ok(&forge, "alice", "DELETE /repos/acme/app", Value::Null).await;
    let restore = format!("POST /deleted/repos/{id}/restore");
    refused_until_raised("alice", &restore, json!({}), "acme").await;
}

/// Gives alice an SSH key, and returns the git setting that uses it.
async fn ssh_setting(forge: &TestForge) -> String {
    let key = forge.path("key");
    let mut keygen = tokio::process::Command::new("ssh-keygen");
    keygen
        .args(["-q", "-t", "ed25519", "-N", "", "-f"])
        .arg(&key);
    assert!(keygen.status().await.unwrap().success());
    let public = std::fs::read_to_string(key.with_extension("pub")).unwrap();
    ok(
        forge,
        "alice",
        "POST /user/keys",
        json!({ "title": "laptop", "key": public }),
    )
    .await;
    format!(
        "core.sshCommand=ssh -F /dev/null -i {} -o IdentitiesOnly=yes -o IdentityAgent=none -o BatchMode=yes \
         -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile={}",
        key.display(),
        forge.path("known_hosts").display()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn an_lfs_upload_over_quota_is_refused_over_http_and_ssh() {
    let forge = start().await;
    set_limits(&forge, json!({ "lfs": " 100 kib " })).await;
    let work = init(&forge, "work").await;
    git(&work, &["lfs", "install", "--local"]).await;
    git(&work, &["lfs", "track", "*.bin"]).await;
    add_file(&work, "a.bin", &noise(1, 60 * KIB)).await;
    let (http, ssh) = (
        forge.url("alice", "alice/big.git"),
        format!("ssh://git@{}/alice/big.git", forge.ssh),
    );
    git(&work, &["push", &http, "main"]).await;
    let content = noise(2, 60 * KIB);
    add_file(&work, "b.bin", &content).await;
    let setting = ssh_setting(&forge).await;
    let message =
        "LFS quota exceeded: alice uses 60.0 KiB of 100.0 KiB, and this needs 60.0 KiB more";
    for url in [&http, &ssh] {
        let output =
            platform_testkit::git::run(&work, &["-c", &setting, "push", url, "main"]).await;
        assert!(!output.status.success());
        assert_has(
            &String::from_utf8_lossy(&[output.stdout, output.stderr].concat()),
            &[message],
        );
    }
    // A client that skips the batch request is refused too.
    let path = format!(
        "/alice/big.git/info/lfs/objects/{}/{}",
        sha256(&content),
        content.len()
    );
    for (method, media_type) in [
        ("PUT", "application/octet-stream"),
        ("PATCH", "application/offset+octet-stream"),
    ] {
        let request = Request::new(method, &path)
            .by("alice")
            .header("Tus-Resumable", "1.0.0");
        let response = forge
            .send(
                request
                    .header("Upload-Offset", "0")
                    .body(media_type, content.clone()),
            )
            .await;
        assert_eq!(response.status, 403);
        assert_has(&response.message(), &[message]);
    }
    set_limits(&forge, json!({ "lfs": 120 * KIB })).await;
    git(&work, &["-c", &setting, "push", &ssh, "main"]).await;
    assert_eq!(used(&forge, "lfs").await, 120 * KIB);
    ok(&forge, "alice", "DELETE /repos/alice/big", Value::Null).await;
    assert_eq!(used(&forge, "lfs").await, 0);
}

#[tokio::test]
async fn an_image_over_quota_is_denied_until_another_is_deleted() {
    let forge = start_with(builder(), |config| {
        config.quotas.packages_bytes = Some(100 << 10)
    })
    .await;
    let (first, second) = (noise(1, 60 * KIB), noise(2, 60 * KIB));
    assert_eq!(push_image(&forge, "alice/first", &first).await.status, 201);
    let refused = push_image(&forge, "alice/second", &second).await;
    let error = &refused.json()["errors"][0];
    assert_eq!((refused.status, &error["code"]), (403, &json!("DENIED")));
    assert_has(
        error["message"].as_str().unwrap(),
        &[
            "package quota exceeded: alice uses 60.",
            "delete old package",
        ],
    );

    // A layer that the owner already has is free.
    let mount = format!(
        "/v2/alice/copy/blobs/uploads/?mount=sha256:{}&from=alice/first",
        sha256(&first)
    );
    assert_eq!(
        forge
            .send(Request::new("POST", &mount).by("alice"))
            .await
            .status,
        201
    );
    assert!(used(&forge, "packages").await < 61 * KIB);
    let unmount = format!("/v2/alice/copy/blobs/sha256:{}", sha256(&first));
    assert_eq!(
        forge
            .send(Request::new("DELETE", &unmount).by("alice"))
            .await
            .status,
        202
    );

    ok(
        &forge,
        "alice",
        "DELETE /packages/alice/container/first/v1",
        Value::Null,
    )
    .await;
    assert_eq!(used(&forge, "packages").await, 0);
    assert_eq!(
        push_image(&forge, "alice/second", &second).await.status,
        201
    );
}

#[tokio::test]
async fn release_assets_count_towards_the_package_quota() {
    let forge = start_with(builder(), |config| {
        config.quotas.packages_bytes = Some(1000)
    })
    .await;
    let repository = json!({ "name": "app", "auto_init": true });
    ok(&forge, "alice", "POST /user/repos", repository).await;
    let (releases, tag) = ("/repos/alice/app/releases", json!({ "tag_name": "v1" }));
    let id = ok(&forge, "alice", &format!("POST {releases}"), tag).await["id"].take();
    let upload = |name: &str| {
        let request = Request::new(
            "POST",
            &format!("/api/v1{releases}/{id}/assets?name={name}"),
        );
        forge.send(
            request
                .by("alice")
                .body("application/octet-stream", [7; 600]),
        )
    };
    assert_eq!(upload("first").await.status, 201);
    assert_has(
        &upload("second").await.message(),
        &["alice uses 600 B of 1000 B"],
    );
    ok(
        &forge,
        "alice",
        &format!("DELETE {releases}/{id}"),
        Value::Null,
    )
    .await;
    assert_eq!(used(&forge, "packages").await, 0);
}

#[tokio::test]
async fn limits_are_set_and_read_by_rest() {
    let forge = start_with(builder(), |config| config.quotas.lfs_bytes = Some(1 << 20)).await;
    create_acme(&forge).await;
    let changed = ok(
        &forge,
        "root",
        "PATCH /admin/quotas/ACME",
        json!({ "git": "1.5GB", "lfs": "Unlimited" }),
    )
    .await;
    assert_eq!(
        changed["git"],
        json!({ "used": 0, "measured_at": null, "limit": 1_500_000_000, "is_default": false })
    );
    assert_eq!(
        changed["lfs"],
        json!({ "used": 0, "measured_at": null, "limit": null, "is_default": false })
    );
    assert_eq!(get(&forge, "carol", "/orgs/acme/quota").await, changed);
    assert_eq!(
        get(&forge, "bob", "/user/quota").await["lfs"]["limit"],
        1 << 20
    );
    assert_eq!(
        call(&forge, "bob", "GET /orgs/acme/quota", Value::Null)
            .await
            .status,
        403
    );
    assert_eq!(
        call(
            &forge,
            "alice",
            "PATCH /admin/quotas/acme",
            json!({ "git": 1 })
        )
        .await
        .status,
        403
    );
    for body in [
        json!({ "git": "lots" }),
        json!({ "git": "99 EiB" }),
        json!({ "git": [1] }),
        json!({ "gti": 1 }),
    ] {
        assert_eq!(
            call(&forge, "root", "PATCH /admin/quotas/acme", body)
                .await
                .status,
            422
        );
    }
}

#[tokio::test]
async fn limits_are_set_on_a_page_and_owners_and_billing_members_see_them() {
    let forge = start_with(builder(), |config| config.quotas.lfs_bytes = Some(1 << 20)).await;
    create_acme(&forge).await;
    let limits = json!({ "git": "1.5GB", "lfs": -1 });
    ok(&forge, "root", "PATCH /admin/quotas/acme", limits).await;
    let (root, path) = (
        Browser::sign_in(&forge, "root").await,
        "/-/admin/storage/acme",
    );
    let refused = root
        .submit(path, path, &[("git", "1 TB"), ("packages", "a <lot>")])
        .await;
    assert_eq!(refused.status, 422);
    assert_has(
        &refused.text(),
        &["expected a size such as", "a &lt;lot&gt;", "1 TB"],
    );
    let saved = root.submit(path, path, &[("packages", "2 GiB")]).await;
    assert_has(
        &root.follow(&saved).await,
        &["1500 MB", "unlimited", "2 GiB"],
    );
    let events = get(&forge, "alice", "/orgs/acme/audit?action=quota&q=packages").await;
    assert_eq!(events[0]["details"], json!({ "packages": "2147483648" }));

    ok(
        &forge,
        "alice",
        "POST /orgs/acme/repos",
        json!({ "name": "secret", "private": true }),
    )
    .await;
    let usage = "/org/acme/settings/usage";
    assert_has(
        &Browser::sign_in(&forge, "alice").await.page(usage).await,
        &["of 2.0 GiB", "acme/secret"],
    );
    let page = Browser::sign_in(&forge, "carol").await.page(usage).await;
    assert!(
        page.contains("of 2.0 GiB") && !page.contains("secret"),
        "{page}"
    );
    let bob = Browser::sign_in(&forge, "bob").await;
    assert_eq!(bob.get(usage).await.status, 403);
    assert_has(
        &bob.page("/user/settings/usage").await,
        &["of 1.0 MiB", "No limit"],
    );
}
