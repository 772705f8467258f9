//! The pages of packages and their forms.

use platform_testkit::Browser;
use serde_json::json;

use crate::registry_management::harness::{ALL, CONTENT, Harness};

const OWNER: &str = "/alice/-/packages";
const LIB: &str = "/alice/-/packages/demo/%40team%2Flib";

#[track_caller]
fn assert_shows(page: &str, present: &[&str], absent: &[&str]) {
    for text in present {
        assert!(page.contains(text), "{text} is missing from {page}");
    }
    for text in absent {
        assert!(!page.contains(text), "{text} is in {page}");
    }
}

#[tokio::test]
async fn the_readme_is_sanitised_and_only_web_addresses_are_links() {
    let h = Harness::start().await;
    h.default_to("alice", "public").await;
    let readme =
        "**Fast** <script>alert(1)</script> [guide](docs/guide.md) [x](javascript:alert(2))";
    let details = json!({
        "description": "<i>one", "license": "<i>two", "authors": ["<i>three <alice@example.org>"], "keywords": ["<i>four"],
        "homepage": "javascript://alert(3)", "repository_url": "git://github.com/alice/lib.git",
        "readme": readme, "readme_is_markdown": true,
    });
    h.publish("alice @team/lib 2", json!({"details": details}))
        .await;
    h.publish("alice @team/lib 1", json!({"details": {"readme": readme}}))
        .await;
    let guest = Browser::new(&h.forge);
    let present = [
        "<strong>Fast</strong>",
        "href=\"https://github.com/alice/lib/blob/HEAD/docs/guide.md\"",
        "href=\"https://github.com/alice/lib\"",
        "data-copy=\"demo add @team/lib@2\"",
        "&lt;i&gt;one",
        "&lt;i&gt;three</dd>",
        "&lt;i&gt;four",
        "<figure class=\"chart\"",
    ];
    let absent = [
        "<script>alert",
        "href=\"javascript",
        "<i>",
        "tab=settings",
        "The latest version is",
    ];
    assert_shows(&guest.page(LIB).await, &present, &absent);
    let present = [
        "**Fast** &lt;script&gt;",
        "The latest version is",
        "demo add @team/lib@1",
    ];
    assert_shows(
        &guest.page(&format!("{LIB}/1")).await,
        &present,
        &["<script>alert"],
    );
    for path in [
        format!("{LIB}/3"),
        format!("{OWNER}/demo/nothing"),
        format!("{OWNER}/nothing"),
    ] {
        assert_eq!(guest.get(&path).await.status, 404, "{path}");
    }
}

#[tokio::test]
async fn a_version_that_a_shell_would_run_stays_out_of_commands() {
    let h = Harness::start().await;
    h.default_to("alice", "public").await;
    h.publish("alice @team/lib 1;reboot", json!({})).await;
    let page = Browser::new(&h.forge).page(LIB).await;
    assert_shows(&page, &["demo add NAME@VERSION"], &["lib@1;reboot"]);
}

#[tokio::test]
async fn properties_are_grouped_and_front_matter_is_folded() {
    let h = Harness::start().await;
    let properties = [
        ("Inputs", "x"),
        ("Warnings", "<b>"),
        ("Outputs", "y"),
        ("Inputs", "<i>"),
    ]
    .map(|(group, name)| json!({"group": group, "name": name, "value": "<u>"}));
    let readme = "---\nlicense: mit\n---\n# Card";
    let details = json!({"properties": properties, "readme": readme, "readme_is_markdown": true});
    h.publish("alice @team/lib 1", json!({"details": details}))
        .await;
    let row = |name| format!("<tr><th scope=\"row\">{name}</th><td>&lt;u&gt;</td></tr>");
    let present = [
        &format!(
            "Inputs</summary><table class=\"data\">{}{}</table>",
            row("x"),
            row("&lt;i&gt;")
        ),
        "<strong>&lt;b&gt;: </strong>&lt;u&gt;",
        "<details><summary>Metadata</summary>",
        "<td>mit</td>",
    ];
    let page = Browser::sign_in(&h.forge, "alice").await.page(LIB).await;
    assert_shows(&page, &present, &["Warnings", "license: mit", "<u>"]);
    let path = h.by_id("demo/alice/@team/lib").await;
    let version = h.get("alice", &format!("{path}/versions/1")).await;
    assert_eq!(version["details"]["properties"], json!(properties));
}

#[tokio::test]
async fn only_the_first_rows_of_properties_are_open() {
    let h = Harness::start().await;
    let groups = [("A", 15), ("B", 6), ("C", 5), ("D", 1)].into_iter();
    let rows =
        groups.flat_map(|(it, count)| vec![json!({"group": it, "name": "", "value": ""}); count]);
    let details = json!({"properties": Vec::from_iter(rows)});
    h.publish("alice @team/lib 1", json!({"details": details}))
        .await;
    let page = Browser::sign_in(&h.forge, "alice").await.page(LIB).await;
    let starts = [
        "open><summary>A",
        "<details><summary>B",
        "open><summary>C",
        "<details><summary>D",
    ];
    assert_shows(&page, &starts, &[]);
}

#[tokio::test]
async fn the_tabs_show_commands_files_dependencies_and_dependents() {
    let h = Harness::start().await;
    h.publish("alice secret 1", json!({"needs": ["@team/lib"]}))
        .await;
    h.default_to("alice", "public").await;
    h.default_to("bob", "public").await;
    h.publish("bob base 1", json!({})).await;
    h.publish("alice base 1", json!({})).await;
    h.publish("bob tool 1", json!({"needs": ["@team/lib"]}))
        .await;
    let manifest = json!({"needs": ["base", "tool", "secret", "<left-pad>"], "aliases": ["next"]});
    h.publish("alice @team/lib 1", manifest).await;
    let guest = Browser::new(&h.forge);
    let download = format!("{LIB}/1/download/data.txt");
    for (tab, present, absent) in [
        (
            "setup",
            &[
                "demo.conf",
                "alice = http://forge.example/api/packages/alice/demo private=false",
                "demo push",
            ][..],
            &[][..],
        ),
        (
            "versions",
            &[">latest<", ">next<", "10 B"],
            &["Yank", "Delete"],
        ),
        ("files", &[&download, "84d89877f0d4041e", "SHA-512"], &[]),
        (
            "dependencies",
            &[
                "/alice/-/packages/demo/base",
                "/bob/-/packages/demo/tool",
                "&lt;left-pad&gt;",
            ],
            &["demo/secret", "/bob/-/packages/demo/base"],
        ),
        ("dependents", &["/bob/-/packages/demo/tool"], &["secret"]),
        ("settings", &["no README"], &["Immutable"]),
    ] {
        assert_shows(
            &guest.page(&format!("{LIB}?tab={tab}")).await,
            present,
            absent,
        );
    }
    assert_eq!(guest.page(&download).await, CONTENT);

    let (alice, secret) = (
        Browser::sign_in(&h.forge, "alice").await,
        format!("{OWNER}/demo/secret"),
    );
    assert_shows(
        &alice.page(&format!("{secret}?tab=setup")).await,
        &["private=true"],
        &[],
    );
    for path in [format!("{secret}/1/download/data.txt"), secret] {
        assert_eq!(
            [alice.get(&path).await.status, guest.get(&path).await.status],
            [200, 404]
        );
    }
}

#[tokio::test]
async fn the_owner_deprecates_yanks_deletes_and_restores_with_forms() {
    let h = Harness::start().await;
    h.publish("alice @team/lib 1", json!({})).await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let submit = async |tab: &str, fields: &[(&str, &str)]| {
        let response = alice
            .submit(&format!("{LIB}?tab={tab}"), OWNER, fields)
            .await;
        alice.follow(&response).await
    };
    for (state, reason) in [
        ("deprecated", "Use <b>2"),
        ("yanked", "Broken"),
        ("active", ""),
    ] {
        submit(
            "versions",
            &[
                ("action", "set-state"),
                ("state", state),
                ("reason", reason),
            ],
        )
        .await;
        let version = h.get("alice", "/packages/alice/demo/@team%2Flib/1").await;
        assert_eq!([&version["state"], &version["reason"]], [state, reason]);
        let page = alice.page(LIB).await;
        assert_eq!(
            page.contains(&format!("This version is {state}.")),
            state != "active"
        );
        assert!(!page.contains("<b>"));
    }
    assert_shows(
        &submit("versions", &[("action", "delete-version")]).await,
        &["No versions"],
        &[],
    );
    assert_shows(
        &submit("settings", &[("action", "restore-version")]).await,
        &["Yank 1"],
        &[],
    );
    let page = submit(
        "settings",
        &[("action", "configure"), ("immutable_tags", "*")],
    )
    .await;
    assert_shows(&page, &["Immutable versions"], &["Immutable tags"]);
    assert_shows(
        &alice.page(&format!("{LIB}?tab=versions")).await,
        &[">immutable<"],
        &["Delete 1"],
    );
}

#[tokio::test]
async fn the_owner_links_unlinks_and_purges_with_forms() {
    let h = Harness::start().await;
    h.send("alice", "POST /user/repos", json!({"name": "app"}), 201)
        .await;
    h.publish("alice @team/lib 1", json!({})).await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let submit = async |page: &str, fields: &[(&str, &str)]| {
        alice.follow(&alice.submit(page, OWNER, fields).await).await
    };
    let settings = format!("{LIB}?tab=settings");
    for (action, name, present, absent) in [
        (
            "link",
            "missing",
            "no repository of this owner",
            "Unlink repository",
        ),
        ("link", "app", "href=\"/alice/app\"", "Link repository"),
        ("unlink", "", "Link repository", "href=\"/alice/app\""),
    ] {
        let page = submit(&settings, &[("action", action), ("repository", name)]).await;
        assert_shows(&page, &[present], &[absent]);
    }

    submit(
        &format!("{LIB}?tab=versions"),
        &[("action", "delete-version")],
    )
    .await;
    let again = h.try_publish("alice", "alice @team/lib 1", json!({})).await;
    assert_eq!(again.status, 409);
    let page = submit(&settings, &[("action", "purge-version")]).await;
    assert_shows(&page, &["being purged"], &["Restore 1"]);
    h.forge.run_jobs().await;
    h.publish("alice @team/lib 1", json!({})).await;

    let page = submit(&settings, &[("action", "delete-package")]).await;
    assert_shows(&page, &["Purge @team/lib"], &[]);
    let page = submit(OWNER, &[("action", "purge-package")]).await;
    assert_shows(&page, &["being purged"], &["Restore @team/lib"]);
}

#[tokio::test]
async fn the_owners_page_leads_to_set_up_and_settings() {
    let h = Harness::start().await;
    let (alice, guest) = (
        Browser::sign_in(&h.forge, "alice").await,
        Browser::new(&h.forge),
    );
    let settings = [
        "/alice/-/registries",
        "/alice/-/package-rules",
        "Visibility of new packages",
    ];
    assert_shows(
        &guest.page(OWNER).await,
        &["No packages yet", "/alice/-/packages/setup"],
        &settings,
    );
    assert_shows(&alice.page(OWNER).await, &settings, &[]);
    h.publish_image("app", "v1").await;
    let (action, public) = (format!("{OWNER}/settings"), [("visibility", "public")]);
    let bob = Browser::sign_in(&h.forge, "bob").await;
    assert_eq!(bob.post(&action, &public).await.status, 404);
    assert_eq!(alice.submit(OWNER, &action, &public).await.status, 303);
    h.publish(
        "alice lib 1",
        json!({"details": {"description": "Parses <things>"}}),
    )
    .await;
    assert_shows(
        &guest.page(OWNER).await,
        &["Parses &lt;things&gt;", "?type=demo"],
        &["?type=container"],
    );
}

#[tokio::test]
async fn every_type_has_a_set_up_page() {
    let h = Harness::start_with(&ALL).await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let list = alice.page(&format!("{OWNER}/setup")).await;
    for name in ALL.iter().map(|format| format.name()) {
        let path = format!("{OWNER}/{name}");
        assert_shows(&list, &[&format!("href=\"{path}\"")], &[]);
        assert_shows(
            &alice.page(&path).await,
            &[&format!("forge.example/api/packages/alice/{name}")],
            &[],
        );
    }
    let page = alice.page(&format!("{OWNER}/container")).await;
    assert_shows(&page, &["docker push forge.example/alice/IMAGE:TAG"], &[]);
}

#[tokio::test]
async fn the_explore_page_searches_all_visible_packages() {
    let h = Harness::start().await;
    h.publish("alice json-secret 1", json!({})).await;
    h.default_to("alice", "public").await;
    h.publish("alice json 1", json!({})).await;
    h.publish("alice yaml 1", json!({})).await;
    h.publish_image("json-server", "v1").await;
    let guest = Browser::new(&h.forge);
    assert_shows(
        &guest.page("/explore/repos?q=json").await,
        &["/explore/packages?q=json"],
        &[],
    );
    for (query, present, absent) in [
        (
            "q=json",
            &["2 packages", "demo/json", "container/json-server"][..],
            &["secret", "yaml"][..],
        ),
        ("q=json&type=docker", &["1 package<"], &["demo/json"]),
        ("q=%3Cb%3E%00", &["No packages found"], &["<b>"]),
    ] {
        assert_shows(
            &guest.page(&format!("/explore/packages?{query}")).await,
            present,
            absent,
        );
    }
}
