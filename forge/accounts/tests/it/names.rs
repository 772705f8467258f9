//! Look-alike names, and renaming.

use domain::Viewer;
use domain::organizations::NewOrganization;
use platform_db::sql;
use platform_testkit::api::{call, send};
use platform_testkit::git::git;
use platform_testkit::{Browser, PASSWORD, TestForge};
use serde_json::json;

use crate::frontend_accounts::site;
use crate::frontend_accounts::support::{ACCOUNT, assert_page, audited, get, organization};

const RENAME: &str = "/user/settings/account/rename";

#[tokio::test]
async fn look_alikes_are_refused_but_numbered_names_are_not() {
    let forge = site::start().await;
    let boss = forge.account("boss", true).await;
    for name in ["user1", "user2", "user10", "user01", "user11", "william"] {
        forge.user(name).await;
    }
    organization(&forge, &boss, "modern-tools").await;
    for name in [
        "b0ss",
        "wi11iam",
        "wiIIiam",
        "williarn",
        "will.iam",
        "modem_tools",
        "l0gin",
        "ap1",
    ] {
        let user = json!({"username": name, "email": "new@example.org", "password": PASSWORD});
        let new = NewOrganization {
            name,
            ..NewOrganization::default()
        };
        let rename = "POST /admin/users/user2/rename";
        for refusal in [
            send(&forge, "boss", "POST /admin/users", user, 422)
                .await
                .message(),
            send(&forge, "boss", rename, json!({"new_username": name}), 422)
                .await
                .message(),
            forge
                .forge
                .organizations
                .create(&boss, new)
                .await
                .unwrap_err()
                .to_string(),
        ] {
            assert!(refusal.contains("looks too much like"), "{name}: {refusal}");
        }
    }
    // Earlier releases allowed such a pair.
    let older = sql!("UPDATE users SET name = 'b0ss', name_key = 'b0ss' WHERE name = 'user2'");
    forge.forge.db.execute(older).await.unwrap();
    send(
        &forge,
        "b0ss",
        "PATCH /user/settings",
        json!({"full_name": "B"}),
        200,
    )
    .await;
    send(
        &forge,
        "boss",
        "POST /admin/users/b0ss/rename",
        json!({"new_username": "B0ss"}),
        204,
    )
    .await;
    assert_eq!(get(&forge, "b0ss", "/user").await["login"], "B0ss");
}

/// Starts a forge in which alice became carol and then dana, and acme became apex and then zenith.
async fn after_renames() -> TestForge {
    let forge = site::start().await;
    forge.account("boss", true).await;
    let user = forge.user("alice").await;
    organization(&forge, &user, "acme").await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "app", "auto_init": true}),
        201,
    )
    .await;
    let alice = Browser::sign_in(&forge, "alice").await;
    assert_page(
        &alice.post(RENAME, &[("user_name", "acme")]).await,
        422,
        "already exists",
    );
    for name in ["carol", "dana"] {
        assert_eq!(
            alice
                .submit(ACCOUNT, RENAME, &[("user_name", name)])
                .await
                .status,
            303
        );
    }
    send(
        &forge,
        "dana",
        "POST /orgs/acme/rename",
        json!({"new_name": "apex"}),
        204,
    )
    .await;
    let action = "/org/apex/settings/rename";
    alice
        .submit(
            "/org/apex/settings/avatar",
            action,
            &[("user_name", "zenith")],
        )
        .await;
    forge
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_name_redirects() {
    let forge = after_renames().await;
    for (old, new) in [
        ("/Alice?tab=x", "/dana?tab=x"),
        ("/carol/app", "/dana/app"),
        ("/acme", "/zenith"),
        ("/api/v1/users/alice/repos", "/api/v1/users/dana/repos"),
        ("/api/v1/repos/alice/app", "/api/v1/repos/dana/app"),
    ] {
        let moved = forge.get(old).await;
        assert_eq!(moved.status, 301, "{old}");
        assert_eq!(
            moved.header("location"),
            Some(&*format!("http://forge.example{new}"))
        );
    }
    let refs = git(
        forge.scratch.path(),
        &["ls-remote", &forge.anonymous_url("alice/app.git")],
    )
    .await;
    assert!(refs.contains("refs/heads/main"), "{refs}");
    let placeholder = "alice@noreply.localhost";
    let authors = forge
        .forge
        .accounts
        .by_emails(&Viewer::Anonymous, [placeholder]);
    assert_eq!(authors.await.unwrap()[placeholder].name, "dana");
    call(&forge, "alice", "GET /user", 401).await;
    assert_eq!(
        audited(&forge, "user.rename").await,
        ["alice>carol", "carol>dana"]
    );
}

#[tokio::test]
async fn a_redirect_ends_when_its_name_is_taken_and_reveals_no_hidden_account() {
    let forge = after_renames().await;
    let taker = json!({"username": "alice", "email": "new@example.org", "password": PASSWORD});
    send(&forge, "boss", "POST /admin/users", taker, 201).await;
    assert_eq!(forge.get("/alice/app").await.status, 404);
    call(&forge, "boss", "DELETE /admin/users/alice", 204).await;
    assert_eq!(
        forge.get("/alice").await.status,
        404,
        "the redirect has ended"
    );
    send(
        &forge,
        "boss",
        "PATCH /admin/users/dana",
        json!({"visibility": "private"}),
        200,
    )
    .await;
    for hidden in ["/carol", "/carol/app", "/api/v1/users/carol"] {
        assert_eq!(forge.get(hidden).await.status, 404, "{hidden}");
    }
}

#[tokio::test]
async fn a_rename_cannot_leave_the_storage_policy_of_the_account() {
    let forge = site::start_with(|config| {
        config.domains = [("alice".to_owned(), 7), ("Alicia".to_owned(), 7)].into();
    })
    .await;
    forge.account("boss", true).await;
    forge.user("alice").await;
    let rename = "POST /admin/users/alice/rename";
    let refused = send(
        &forge,
        "boss",
        rename,
        json!({"new_username": "carol"}),
        422,
    )
    .await;
    assert!(refused.message().contains("frontend.domains"));
    send(
        &forge,
        "boss",
        rename,
        json!({"new_username": "alicia"}),
        204,
    )
    .await;
}
