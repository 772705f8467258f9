//! Visibility, links to repositories, and the owner's page.

use domain::Viewer;
use platform_testkit::Request;
use serde_json::{Value, json};

use crate::registry_core::harness::{DAY, Harness, column, key};

async fn with_each_visibility() -> Harness {
    let h = Harness::start().await;
    for name in ["private", "internal", "public"] {
        h.publish(name, "1").await;
        h.send(
            "alice",
            &format!("PATCH generic/{name}/-/settings"),
            json!({"visibility": name}),
            200,
        )
        .await;
    }
    h
}

#[tokio::test]
async fn lists_and_lookups_agree_on_what_a_viewer_sees() {
    let h = with_each_visibility().await;
    h.forge.account("root", true).await;
    let all = ["public", "internal", "private"];
    for (user, visible) in [("", 1), ("bob", 2), ("alice", 3), ("root", 3)] {
        let list = h.send(user, "GET /packages/alice", Value::Null, 200).await;
        assert_eq!(column(&list, "name"), json!(all[..visible]));
        assert_eq!(list.header("x-total-count"), Some(&*visible.to_string()));
        for (index, name) in all.iter().enumerate() {
            for path in [
                "",
                "/1",
                "/1/files",
                "/1/dependencies",
                "/-/latest",
                "/-/settings",
            ] {
                let status = if index < visible { 200 } else { 404 };
                h.send(
                    user,
                    &format!("GET generic/{name}{path}"),
                    Value::Null,
                    status,
                )
                .await;
            }
        }
    }
}

#[tokio::test]
async fn changes_need_the_owner_and_the_write_scope() {
    let h = with_each_visibility().await;
    let reader = h
        .forge
        .token(h.alice.user().unwrap(), &["read:package"])
        .await;
    let routes = [
        ("DELETE", ""),
        ("DELETE", "/1"),
        ("PUT", "/1/state"),
        ("PATCH", "/-/settings"),
        ("POST", "/-/link/code"),
        ("POST", "/-/unlink"),
        ("GET", "/-/deleted"),
        ("POST", "/-/deleted/1/restore"),
        ("DELETE", "/-/deleted/1"),
    ];
    for (method, path) in routes {
        h.send(
            "bob",
            &format!("{method} generic/public{path}"),
            Value::Null,
            403,
        )
        .await;
        h.send(
            "bob",
            &format!("{method} generic/private{path}"),
            Value::Null,
            404,
        )
        .await;
        let request = Request::new(
            method,
            &format!("/api/v1/packages/alice/generic/private{path}"),
        );
        assert!(
            h.forge
                .send(request.token(&reader))
                .await
                .message()
                .contains("write:package")
        );
    }
    h.send("bob", "GET -/deleted", Value::Null, 404).await;
}

#[tokio::test]
async fn a_linked_package_follows_its_repository_and_never_becomes_more_visible() {
    let h = Harness::start().await;
    h.publish("lib", "1").await;
    let anonymous = async |status| h.send("", "GET generic/lib/1", Value::Null, status).await;
    h.send(
        "bob",
        "POST /user/repos",
        json!({"name": "bobs", "private": false}),
        201,
    )
    .await;
    h.call("POST generic/lib/-/link/bobs", 404).await;
    h.send(
        "alice",
        "POST /user/repos",
        json!({"name": "code", "private": false}),
        201,
    )
    .await;
    h.call("POST generic/lib/-/link/code", 201).await;
    assert_eq!(
        anonymous(200).await.json()["repository"]["full_name"],
        "alice/code"
    );
    h.call("POST generic/lib/-/unlink", 201).await;
    anonymous(404).await;

    h.call("POST generic/lib/-/link/code", 201).await;
    h.send(
        "alice",
        "PATCH /repos/alice/code",
        json!({"private": true}),
        200,
    )
    .await;
    anonymous(404).await;
    h.send(
        "alice",
        "PATCH generic/lib/-/settings",
        json!({"visibility": "public"}),
        200,
    )
    .await;
    assert_eq!(anonymous(200).await.json()["repository"], Value::Null);

    h.send(
        "alice",
        "PATCH generic/lib/-/settings",
        json!({"visibility": "inherit"}),
        200,
    )
    .await;
    h.call("DELETE /repos/alice/code", 204).await;
    anonymous(404).await;
    h.pass(365 * DAY).await;
    h.send(
        "alice",
        "POST /user/repos",
        json!({"name": "code", "private": false}),
        201,
    )
    .await;
    anonymous(404).await;
    assert_eq!(
        h.call("GET generic/lib/1", 200).await.json()["repository"],
        Value::Null
    );
}

#[tokio::test]
async fn the_owners_page_is_searchable_paged_and_hides_private_packages() {
    let h = with_each_visibility().await;
    for number in 0..31 {
        h.publish(&format!("<b>{number}"), "1").await;
        let settings = format!("PATCH generic/%3Cb%3E{number}/-/settings");
        h.send("alice", &settings, json!({"visibility": "public"}), 200)
            .await;
    }
    assert!(
        h.forge
            .get("/alice")
            .await
            .text()
            .contains("href=\"/alice/-/packages\"")
    );
    let page = async |query: &str| {
        h.forge
            .get(&format!("/alice/-/packages{query}"))
            .await
            .text()
    };
    let first = page("?q=%3Cb").await;
    assert!(first.contains("31 packages") && first.contains("?q=%3Cb&amp;page=2"));
    assert!(first.contains("&lt;b&gt;30") && !first.contains("<b>"));
    let second = page("?page=2").await;
    assert!(second.contains("32 packages") && second.contains("generic/public"));
    assert!(!second.contains("generic/internal") && !second.contains("generic/private"));
    assert_eq!(h.forge.get("/nobody/-/packages").await.status, 404);
}

#[tokio::test]
async fn a_package_is_no_more_visible_than_its_owner() {
    let h = with_each_visibility().await;
    h.forge.account("root", true).await;
    h.forge.user("guest").await;
    h.send(
        "root",
        "PATCH /admin/users/guest",
        json!({"restricted": true}),
        200,
    )
    .await;
    let guest = h
        .forge
        .forge
        .accounts
        .by_name("guest")
        .await
        .unwrap()
        .unwrap();
    let bob = h
        .forge
        .forge
        .accounts
        .by_name("bob")
        .await
        .unwrap()
        .unwrap();
    let viewers = [
        ("", Viewer::Anonymous),
        ("guest", Viewer::with_password(guest)),
        ("bob", Viewer::with_password(bob)),
    ];
    for (change, counts) in [
        (json!({"visibility": "public"}), [1, 1, 2]),
        (json!({"visibility": "limited"}), [0, 0, 2]),
        (json!({"visibility": "private"}), [0, 0, 0]),
        (json!({"visibility": "public", "active": false}), [0, 0, 0]),
    ] {
        h.send("root", "PATCH /admin/users/alice", change.clone(), 200)
            .await;
        for ((user, viewer), count) in viewers.iter().zip(counts) {
            let catalog = h.registry.catalog(viewer, "generic", "", 10).await.unwrap();
            assert_eq!(catalog.len(), count, "{change} {user}");
            let status = if count > 0 { 200 } else { 404 };
            for line in ["GET /packages/alice", "GET generic/public/1"] {
                h.send(user, line, Value::Null, status).await;
            }
            let download = h
                .registry
                .find_download(&key("public"), "1", "data.txt")
                .await
                .unwrap();
            assert_eq!(
                match download {
                    Some(found) => h.registry.read(viewer, found).await.is_ok(),
                    None => false,
                },
                count > 0
            );
        }
    }
}

#[tokio::test]
async fn a_user_with_packages_is_deleted_only_by_a_purge() {
    let h = with_each_visibility().await;
    h.forge.account("root", true).await;
    let refusal = h
        .send("root", "DELETE /admin/users/alice", Value::Null, 422)
        .await;
    assert!(refusal.message().contains("owns packages"));
    h.send(
        "root",
        "DELETE /admin/users/alice?purge=true",
        Value::Null,
        204,
    )
    .await;
    assert!(h.forge.forge.accounts.free_name("alice").await.unwrap());
    h.forge.user("alice").await;
    h.call("GET generic/public/1", 404).await;
    h.pass(2 * DAY).await;
    for table in ["registry_packages", "registry_versions", "registry_blobs"] {
        assert_eq!(h.count(table).await, 0, "{table}");
    }
}

#[tokio::test]
async fn a_publishing_token_cannot_change_settings_purge_or_reveal_a_package() {
    let h = Harness::start().await;
    h.publish("lib", "1").await;
    h.send(
        "alice",
        "POST /user/repos",
        json!({"name": "code", "private": false}),
        201,
    )
    .await;
    let alice = h.alice.user().unwrap();
    let token = h.forge.token(alice, &["write:package"]).await;
    let send = async |method: &str, path: &str, token: &str| {
        let request = Request::new(method, &format!("/api/v1/packages/alice/{path}"));
        h.forge
            .send(request.json(&json!({"visibility": "public"})).token(token))
            .await
    };
    for (method, path) in [
        ("PATCH", "generic/lib/-/settings"),
        ("DELETE", "generic/lib/-/deleted/1"),
        ("DELETE", "-/deleted/1"),
    ] {
        let refused = send(method, path, &token).await;
        assert_eq!(refused.status, 403, "{path}");
        assert!(refused.message().contains("write:user"));
    }
    assert_eq!(
        send("POST", "generic/lib/-/link/code", &token).await.status,
        201
    );
    h.send("", "GET generic/lib/1", Value::Null, 404).await;

    let token = h.forge.token(alice, &["write:package", "write:user"]).await;
    assert_eq!(
        send("PATCH", "generic/lib/-/settings", &token).await.status,
        200
    );
    h.send("", "GET generic/lib/1", Value::Null, 200).await;
}

#[tokio::test]
async fn only_administrators_reach_the_packages_of_a_disabled_account() {
    let h = with_each_visibility().await;
    h.forge.account("root", true).await;
    h.send(
        "root",
        "PATCH /admin/users/alice",
        json!({"active": false}),
        200,
    )
    .await;
    h.send("bob", "GET /packages/alice", Value::Null, 404).await;
    let list = h
        .send("root", "GET /packages/alice", Value::Null, 200)
        .await;
    assert_eq!(list.header("x-total-count"), Some("3"));
    h.send("root", "DELETE generic/private", Value::Null, 204)
        .await;
}
