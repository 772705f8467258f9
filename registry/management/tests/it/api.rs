//! The routes below `/api/v1/registry`, and Gitea's for a type that is not `container`.

use platform_testkit::{Request, api};
use serde_json::json;

use crate::registry_management::harness::{CONTENT, DAY, Harness};

const SHA256: &str = "84d89877f0d4041efb6bf91a16f0248f2fd573e6af05c19f96bedb9f882f7882";

#[tokio::test]
async fn search_and_lists_show_only_what_the_caller_may_read() {
    let h = Harness::start().await;
    h.publish("alice json-secret 1", json!({})).await;
    h.publish_image("team/app", "v1").await;
    h.default_to("alice", "public").await;
    h.publish("alice json 1", json!({})).await;
    h.publish(
        "alice fast 1",
        json!({"details": {"description": "A JSON parser, 100% safe"}}),
    )
    .await;
    h.default_to("bob", "internal").await;
    h.publish("bob json5 1", json!({})).await;
    for (user, path, expected) in [
        ("", "search?q=JSON", "json fast"),
        ("bob", "search?q=json", "json fast json5"),
        (
            "alice",
            "search?q=json&type=sample",
            "json fast json-secret json5",
        ),
        ("", "search?q=parser+json", "fast"),
        ("", "search?q=%25", "fast"),
        ("", "search?q=%00", ""),
        ("alice", "search?type=docker", "team/app"),
        ("bob", "packages", "json5 fast json"),
        ("bob", "packages?namespace=ALICE", "fast json"),
    ] {
        assert_eq!(
            h.listed(user, &format!("/registry/{path}"), "name").await,
            expected,
            "{user} {path}"
        );
    }
    let page = h
        .call("bob", "GET /registry/packages?limit=2&page=2", 200)
        .await;
    assert_eq!(page.header("x-total-count"), Some("3"));
    assert_eq!(page.json()[0]["name"], "json");
    assert!(
        h.call("", "GET /registry/search?type=nothing", 422)
            .await
            .message()
            .contains("type")
    );

    for (scopes, expected) in [
        (&["read:package", "public-only"][..], Some("2")),
        (&["read:package", "package-only:container"], Some("3")),
        (&["read:repository"], None),
    ] {
        let token = h.forge.token(&h.alice, scopes).await;
        let response = h
            .forge
            .send(api::request("", "GET /registry/search").token(&token))
            .await;
        assert_eq!(response.header("x-total-count"), expected, "{scopes:?}");
    }
}

#[tokio::test]
async fn a_package_is_found_by_any_spelling_and_hidden_from_others() {
    let h = Harness::start().await;
    h.forge.user("versions").await;
    for package in [
        "alice @team/my-lib 1",
        "alice org.example:lib 1",
        "alice @alice/ui 1",
        "versions lib 1",
        "versions a/b 1",
    ] {
        h.publish(package, json!({})).await;
    }
    h.publish_image("team/app", "v1").await;
    for (path, name) in [
        ("demo/alice/@team/my-lib", "@team/my-lib"),
        ("sample/ALICE/%40team%2FMy_Lib", "@team/my-lib"),
        ("demo/alice/org.example:lib", "org.example:lib"),
        ("demo/@alice/ui", "@alice/ui"),
        ("demo/versions/lib", "lib"),
        ("demo/versions/a/b", "a/b"),
        ("docker/alice/team/app", "team/app"),
    ] {
        let path = format!("/registry/packages/{path}");
        let package = h.get("admin", &path).await;
        assert_eq!(package["name"], name);
        let by_id = format!("/registry/packages/{}", package["id"]);
        let version = format!("/versions/{}", package["latest_version"].as_str().unwrap());
        for rest in ["/versions", "/stats", "/dependents", &version] {
            h.get("admin", &format!("{by_id}{rest}")).await;
            h.call("", &format!("GET {by_id}{rest}"), 404).await;
        }
        h.call("", &format!("GET {path}"), 404).await;
    }
    for path in [
        "nothing/alice/lib",
        "demo/alice/%00",
        "x/stats",
        "1/versions",
        "x/versions/1",
    ] {
        h.call("admin", &format!("GET /registry/packages/{path}"), 404)
            .await;
    }
    h.call(
        "versions",
        "DELETE /registry/packages/demo/versions/lib",
        204,
    )
    .await;
    h.call("versions", "GET /registry/packages/demo/versions/lib", 404)
        .await;
}

#[tokio::test]
async fn versions_are_in_the_types_order_and_the_latest_is_stable_and_not_yanked() {
    let h = Harness::start().await;
    for version in ["10", "11-rc", "9", "2"] {
        h.publish(&format!("alice lib {version}"), json!({})).await;
    }
    let path = h.by_id("demo/alice/lib").await;
    assert_eq!(
        h.listed("alice", &format!("{path}/versions"), "version")
            .await,
        "11-rc 10 9 2"
    );
    let second = h
        .get("alice", &format!("{path}/versions?limit=3&page=2"))
        .await;
    assert_eq!(second[0]["version"], "2");
    let latest =
        async || h.get("alice", "/registry/packages/demo/alice/lib").await["latest_version"].take();
    assert_eq!(latest().await, "10");
    let yanked = json!({"state": "yanked"});
    h.send(
        "alice",
        "PUT /packages/alice/demo/lib/10/state",
        yanked,
        204,
    )
    .await;
    assert_eq!(latest().await, "9");
    h.publish("alice lib 3", json!({"aliases": ["latest"]}))
        .await;
    assert_eq!(latest().await, "3");
}

#[tokio::test]
async fn a_version_has_its_details_dependencies_and_downloadable_files() {
    let h = Harness::start().await;
    let manifest =
        json!({"details": {"license": "MIT"}, "needs": ["base"], "files": {"a/b c.txt": CONTENT}});
    h.publish("alice @team/lib 1+x", manifest).await;
    let path = h.by_id("demo/alice/@team/lib").await;
    let version = h.get("alice", &format!("{path}/versions/1+x")).await;
    assert_eq!(
        (&version["details"]["license"], &version["size"]),
        (&json!("MIT"), &json!(10))
    );
    assert_eq!(
        version["dependencies"],
        json!([{"kind": "runtime", "name": "base", "requirement": ">=1"}])
    );
    assert_eq!(version["files"][0]["sha256"], SHA256);

    let url = version["files"][0]["download_url"].as_str().unwrap();
    let url = url.strip_prefix("http://forge.example").unwrap();
    let token = h.forge.token(&h.alice, &["read:package"]).await;
    let file = h.forge.send(Request::get(url).token(&token)).await;
    assert_eq!(file.text(), CONTENT);
    assert_eq!(
        file.header("content-disposition"),
        Some("attachment; filename*=UTF-8''b%20c.txt")
    );
    assert_eq!(h.forge.get(url).await.status, 404);
    assert_eq!(h.forge.send(Request::get(url).by("bob")).await.status, 404);
}

#[tokio::test]
async fn deleting_needs_write_access_and_respects_immutability() {
    let h = Harness::start().await;
    h.default_to("alice", "public").await;
    h.publish("alice lib 1", json!({})).await;
    h.publish("alice lib 2", json!({})).await;
    let (path, settings) = (
        h.by_id("demo/alice/lib").await,
        "PATCH /packages/alice/demo/lib/-/settings",
    );
    let package = "DELETE /registry/packages/demo/alice/lib";
    h.send("alice", settings, json!({"immutable_tags": ["1"]}), 200)
        .await;
    for (user, status) in [("", 401), ("bob", 403), ("alice", 409)] {
        h.call(user, &format!("DELETE {path}/versions/1"), status)
            .await;
        h.call(user, package, status).await;
    }
    h.call("alice", &format!("DELETE {path}/versions/2"), 204)
        .await;
    h.call("alice", &format!("DELETE {path}/versions/2"), 404)
        .await;
    assert_eq!(
        h.listed("", &format!("{path}/versions"), "version").await,
        "1"
    );
    h.send("alice", settings, json!({"immutable_tags": []}), 200)
        .await;
    h.call("alice", package, 204).await;
    h.publish("alice lib 3", json!({})).await;
    h.call("alice", &format!("GET {path}/versions"), 404).await;
}

#[tokio::test]
async fn stats_count_downloads_per_day() {
    let h = Harness::start().await;
    h.default_to("alice", "public").await;
    h.publish("alice lib 1", json!({})).await;
    let path = h.by_id("demo/alice/lib").await;
    for (downloads, days_until_next) in [(4, 1), (2, 29), (1, 0)] {
        for _ in 0..downloads {
            h.forge
                .get("/alice/-/packages/demo/lib/1/download/data.txt")
                .await;
        }
        h.server.registry.flush_downloads().await;
        h.pass(DAY * days_until_next).await;
    }
    let stats = h.get("", &format!("{path}/stats")).await;
    let version = h.get("", &format!("{path}/versions/1")).await;
    assert_eq!(
        [
            &stats["downloads_total"],
            &stats["downloads_last_30d"],
            &version["downloads_total"]
        ],
        [7, 3, 7]
    );
    assert_eq!(
        (&stats["latest_version"], &stats["published_at"]),
        (&json!("1"), &version["published_at"])
    );
    let days = stats["downloads_per_day"].as_array().unwrap();
    assert_eq!(days.len(), 30);
    assert_eq!([0, 1, 29].map(|day| &days[day]["downloads"]), [2, 0, 1]);
}

#[tokio::test]
async fn dependents_are_visible_packages_whose_last_version_means_this_package() {
    let h = Harness::start().await;
    h.publish("alice hidden 1", json!({"needs": ["my-lib"]}))
        .await;
    h.default_to("alice", "public").await;
    h.default_to("bob", "public").await;
    for (package, needs) in [
        ("alice my-lib 1", json!(["my-lib"])),
        ("alice app 1", json!(["my-lib", "My_Lib"])),
        ("alice former 1", json!(["my-lib"])),
        ("alice former 2", json!([])),
        ("alice similar 1", json!(["my.lib"])),
        ("bob tool 1", json!(["my_lib"])),
    ] {
        h.publish(package, json!({"needs": needs})).await;
    }
    let path = h.by_id("demo/alice/my-lib").await;
    let dependents = async |user: &str| h.listed(user, &format!("{path}/dependents"), "name").await;
    assert_eq!(dependents("").await, "app tool");
    assert_eq!(dependents("alice").await, "app hidden tool");
    assert_eq!(h.get("", &format!("{path}/stats")).await["dependents"], 2);
    // Only those who see bob's own package learn that his tool means that one.
    h.default_to("bob", "private").await;
    h.publish("bob my-lib 1", json!({})).await;
    assert_eq!(dependents("bob").await, "app");
    assert_eq!(dependents("").await, "app tool");
}

#[tokio::test]
async fn only_an_owners_administrators_set_the_default_visibility() {
    let h = Harness::start().await;
    let (line, public) = (
        "PATCH /packages/alice/-/settings",
        json!({"default_visibility": "public"}),
    );
    h.send("bob", line, public.clone(), 404).await;
    h.send(
        "alice",
        line,
        json!({"default_visibility": "everyone"}),
        422,
    )
    .await;
    let token = h.forge.token(&h.alice, &["write:package"]).await;
    let refused = h
        .forge
        .send(api::request("", line).token(&token).json(&public))
        .await;
    assert_eq!(refused.status, 403);
    assert_eq!(
        h.get("alice", "/packages/alice/-/settings").await["default_visibility"],
        "inherit"
    );
    h.publish("alice old 1", json!({})).await;
    h.send("alice", line, public.clone(), 200).await;
    h.publish("alice new 1", json!({})).await;
    assert_eq!(
        h.get("alice", "/packages/alice/-/settings").await,
        json!({"default_visibility": "public", "allow_public_publish": false, "allow_partial_indexes": false})
    );
    assert_eq!(h.listed("", "/registry/packages", "name").await, "new");
}

#[tokio::test]
async fn giteas_operations_serve_other_types_than_images() {
    let h = Harness::start().await;
    h.default_to("alice", "public").await;
    h.publish_image("app", "v1").await;
    h.publish("alice @team/lib 2", json!({})).await;
    h.publish("alice @team/lib 1+x", json!({})).await;
    let path = "/packages/alice/demo/@team%2Flib";
    assert_eq!(
        h.listed("", "/packages/alice?type=demo&q=LIB", "version")
            .await,
        "1+x 2"
    );
    assert_eq!(h.listed("", path, "version").await, "1+x 2");
    let latest = h.get("", &format!("{path}/-/latest")).await;
    assert_eq!(latest, h.get("", &format!("{path}/1+x")).await);
    let page = latest["html_url"]
        .as_str()
        .unwrap()
        .strip_prefix("http://forge.example");
    assert!(
        h.forge
            .get(page.unwrap())
            .await
            .text()
            .contains("demo add @team/lib@1+x")
    );
    let file = &h.get("", &format!("{path}/2/files")).await[0];
    assert_eq!(
        ["md5", "sha1", "sha256", "sha512"].map(|hash| file[hash].as_str().unwrap().len()),
        [32, 40, 64, 128]
    );
    h.send("alice", "POST /user/repos", json!({"name": "code"}), 201)
        .await;
    h.call("alice", &format!("POST {path}/-/link/code"), 201)
        .await;
    assert_eq!(
        h.get("", &format!("{path}/2")).await["repository"]["name"],
        "code"
    );
    h.call("alice", &format!("POST {path}/-/unlink"), 201).await;
    h.call("alice", &format!("DELETE {path}/2"), 204).await;
    h.call("alice", &format!("DELETE {path}"), 204).await;
    assert_eq!(h.listed("", "/packages/alice", "name").await, "app");
}

#[tokio::test]
async fn the_routes_are_described_in_openapi() {
    let operations = platform_testkit::openapi::check(&Harness::start().await.forge).await;
    assert!(operations.iter().any(|id| id == "registrySearch"));
}
