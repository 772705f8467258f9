//! The administration pages and the API reference.

use std::time::Duration;

use frontend_admin::AdminModule;
use platform_db::sql;
use platform_testkit::{Browser, Request, TestForge, manual_clock};
use serde_json::{Value, json};

use crate::frontend_admin::harness::{
    assert_has, builder, call, column, create_acme, get, noise, ok, push_image, start, start_with,
};

const PAGES: [&str; 13] = [
    "",
    "/users",
    "/users/new",
    "/users/alice",
    "/users/alice/edit",
    "/orgs",
    "/repos",
    "/jobs",
    "/audit",
    "/audit/export",
    "/cluster",
    "/storage",
    "/storage/alice",
];

const FORMS: [&str; 10] = [
    "/users/new",
    "/users/alice/edit",
    "/users/alice/password",
    "/users/alice/two_factor",
    "/users/alice/delete",
    "/jobs/run",
    "/jobs/retry",
    "/jobs/discard",
    "/storage",
    "/storage/alice",
];

#[tokio::test]
async fn only_administrators_get_in_and_every_form_checks_its_token() {
    let forge = start().await;
    let (root, bob) = (
        Browser::sign_in(&forge, "root").await,
        Browser::sign_in(&forge, "bob").await,
    );
    for path in PAGES.map(|path| format!("/-/admin{path}")) {
        root.page(&path).await;
        root.page(&format!("{path}?q=%00%25&days=x&sort=size"))
            .await;
        assert_eq!(bob.get(&path).await.status, 403, "{path}");
        assert!(
            forge
                .get(&path)
                .await
                .header("location")
                .unwrap()
                .starts_with("/login")
        );
    }
    for path in FORMS.map(|path| format!("/-/admin{path}")) {
        assert_eq!(bob.post(&path, &[]).await.status, 403, "{path}");
        assert_eq!(
            root.post_without_token(&path, &[]).await.status,
            403,
            "{path}"
        );
    }
    assert_eq!(root.get("/-/admin/users/nobody").await.status, 404);
}

#[tokio::test]
async fn a_user_is_created_and_edited() {
    let forge = start().await;
    let (root, new) = (Browser::sign_in(&forge, "root").await, "/-/admin/users/new");
    let mut fields = [
        ("name", "Alice"),
        ("email", "dave@example.org"),
        ("full_name", "<b>Dave"),
        ("password", "first password"),
    ];
    let refused = root.submit(new, new, &fields).await;
    assert_eq!(refused.status, 422);
    assert_has(
        &refused.text(),
        &["already exists", "&lt;b&gt;Dave", "aria-invalid"],
    );
    fields[0].1 = " dave ";
    assert_has(
        &root.follow(&root.submit(new, new, &fields).await).await,
        &["dave was created"],
    );
    let dave = async || forge.forge.accounts.by_name("dave").await.unwrap();
    assert!(dave().await.unwrap().must_change_password);

    let page = "/-/admin/users/dave/edit";
    root.follow(
        &root
            .submit(
                page,
                page,
                &[("restricted", "true"), ("visibility", "limited")],
            )
            .await,
    )
    .await;
    let edited = dave().await.unwrap();
    assert!(edited.is_restricted && !edited.is_admin && edited.visibility.as_str() == "limited");
    for query in ["q=DAV", "kind=restricted"] {
        let listed = root.page(&format!("/-/admin/users?{query}")).await;
        assert!(listed.contains("dave@") && !listed.contains("alice@"));
    }
    let own = "/-/admin/users/root/edit";
    assert_has(
        &root.submit(own, own, &[("admin", "false")]).await.text(),
        &["last active administrator"],
    );
}

#[tokio::test]
async fn a_password_is_reset_and_a_user_deleted() {
    let forge = start().await;
    forge.user("dave").await;
    let dave = async || forge.forge.accounts.by_name("dave").await.unwrap();
    let (root, page) = (
        Browser::sign_in(&forge, "root").await,
        "/-/admin/users/dave/edit",
    );
    let reset = "/-/admin/users/dave/password";
    assert_eq!(
        root.submit(page, reset, &[("password", "short")])
            .await
            .status,
        422
    );
    let fields = [
        ("password", "second password"),
        ("must_change_password", "false"),
    ];
    root.follow(&root.submit(page, reset, &fields).await).await;
    let create = Request::new("POST", "/api/v1/user/repos").basic("dave", "second password");
    assert_eq!(
        forge
            .send(create.json(&json!({ "name": "notes" })))
            .await
            .status,
        201
    );

    let delete = async |fields| {
        root.follow(
            &root
                .submit(page, "/-/admin/users/dave/delete", fields)
                .await,
        )
        .await
    };
    assert_has(
        &delete(&[("confirm", "david"), ("purge", "true")]).await,
        &["Nothing was changed"],
    );
    assert_has(
        &delete(&[("confirm", "dave"), ("purge", "false")]).await,
        &["still owns repositories"],
    );
    assert_has(
        &delete(&[("confirm", "dave"), ("purge", "true")]).await,
        &["dave was deleted"],
    );
    assert_eq!(dave().await, None);
}

#[tokio::test]
async fn two_factor_authentication_is_reset() {
    let forge = start().await;
    let enable = sql!(
        "INSERT INTO two_factor (user_id, seed, last_step, failures, first_failure, created) \
         SELECT id, '', 0, 0, 0, 0 FROM users WHERE name = 'alice'"
    );
    forge.forge.db.execute(enable).await.unwrap();
    assert_eq!(
        call(&forge, "alice", "GET /user", Value::Null).await.status,
        401
    );
    let root = Browser::sign_in(&forge, "root").await;
    let [page, action] = ["edit", "two_factor"].map(|end| format!("/-/admin/users/alice/{end}"));
    let reset = root.submit(&page, &action, &[]).await;
    assert_has(&root.follow(&reset).await, &["authentication is off"]);
    let events = get(&forge, "alice", "/user/audit?action=two_factor.disable").await;
    assert_eq!(column(&events, "actor"), ["root"]);
}

#[tokio::test]
async fn dead_jobs_are_retried_and_discarded() {
    let forge = start().await;
    let insert = "INSERT INTO jobs (id, name, state, attempts, created, failed, last_error, payload) \
         VALUES ($1, 'test.dead', 'dead', 16, 1, 1, '<i>broken', '{}')";
    forge
        .forge
        .db
        .execute(vec![sql!(insert, 1), sql!(insert, 2)])
        .await
        .unwrap();
    let (root, page) = (Browser::sign_in(&forge, "root").await, "/-/admin/jobs");
    assert_has(
        &root.page(page).await,
        &[
            "&lt;i&gt;broken",
            "16 attempts",
            "storage.sample",
            "every 10 minutes",
        ],
    );
    root.submit(page, "/-/admin/jobs/retry", &[("id", "1")])
        .await;
    root.submit(page, "/-/admin/jobs/discard", &[("id", "2")])
        .await;
    let again = root.post("/-/admin/jobs/discard", &[("id", "2")]).await;
    assert_has(
        &root.follow(&again).await,
        &["no longer exists", "No dead jobs", "test.dead"],
    );
    let mut actions = column(
        &get(&forge, "root", "/admin/audit?action=job&actor=root").await,
        "action",
    );
    actions.sort();
    assert_eq!(actions, ["job.discard", "job.retry"]);
}

#[tokio::test]
async fn the_storage_pages_show_what_conversion_has_saved() {
    let forge = start_with(builder(), |_| {}).await;
    for (seed, kib) in [(1, 300), (2, 70)] {
        let image = format!("alice/app{seed}");
        let pushed = push_image(&forge, &image, &noise(seed, kib << 10)).await;
        assert_eq!(pushed.status, 201);
    }
    let alice = Browser::sign_in(&forge, "alice").await;
    let own_figures = async || {
        let page = alice.page("/user/settings/usage").await;
        let (_, section) = page.split_once("Identical files").unwrap();
        section.split_once("% of their size").unwrap().0.to_owned()
    };
    let before = own_figures().await;
    assert_has(&before, &["Received", "Stored", "Saved", "370."]);
    let convert = vec![
        sql!("UPDATE blobs SET stage = 3 WHERE size = 307200"),
        sql!(
            "INSERT INTO blob_recipes (blob_id, domain, sha256, recipe, recipe_size, contents, contents_size, added) \
             SELECT id, domain, sha256, '', 0, '', 0, 61440 FROM blobs WHERE stage = 3"
        ),
    ];
    forge.forge.db.execute(convert).await.unwrap();
    // Whether a file is converted, and what that saves, depends on other owners' files.
    assert_eq!(own_figures().await, before);
    let root = Browser::sign_in(&forge, "root").await;
    for path in ["/-/admin/storage", "/-/admin/storage/alice"] {
        let page = root.page(path).await;
        let figures = ["300.0 KiB", "60.0 KiB", "240.0 KiB", "80% of", "70.0 KiB"];
        assert_has(&page, &figures);
    }
    assert_has(&root.page("/user/settings/usage").await, &["Waiting"]);
    let bob = Browser::sign_in(&forge, "bob").await;
    assert!(!bob.page("/user/settings/usage").await.contains("KiB"));
}

#[tokio::test]
async fn storage_is_sampled_hourly_into_a_bounded_table() {
    let (runtime, clock) = manual_clock();
    let forge = start_with(builder().runtime(runtime), |_| {}).await;
    create_acme(&forge).await;
    ok(
        &forge,
        "alice",
        "POST /orgs/acme/repos",
        json!({ "name": "full", "auto_init": true }),
    )
    .await;
    ok(
        &forge,
        "bob",
        "POST /user/repos",
        json!({ "name": "empty" }),
    )
    .await;
    assert_eq!(
        push_image(&forge, "alice/app", &noise(1, 300 << 10))
            .await
            .status,
        201
    );
    forge.frontend().flush().await;
    let samples = async || {
        forge
            .forge
            .db
            .fetch_one::<u64>(sql!("SELECT count(*) FROM storage_samples"))
            .await
            .unwrap()
    };
    for (hours, expected) in [(1, 1), (1, 2), (91 * 24, 1)] {
        clock.advance(Duration::from_secs(hours * 3600));
        forge.run_jobs().await;
        assert_eq!(samples().await, expected);
    }
    let root = Browser::sign_in(&forge, "root").await;
    let storage = root.follow(&root.post("/-/admin/storage", &[]).await).await;
    assert_eq!(samples().await, 1);
    assert_has(
        &storage,
        &[
            "Logical 30",
            "On disk 3.0 MiB",
            "5.0 GiB",
            "Unknown while a node is down",
        ],
    );
    assert!(storage.find("/storage/alice").unwrap() < storage.find("/storage/acme").unwrap());
    assert_has(
        &root.page("/-/admin/cluster").await,
        &["Degraded", "node 2 is down", "1 of 2", "Node 1: Groups 1"],
    );
    assert_has(
        &root.page("/-/admin/orgs").await,
        &["1 organisation", "/org/acme/settings"],
    );
    let by_size = root.page("/-/admin/repos?sort=size").await;
    assert!(by_size.find("acme/full").unwrap() < by_size.find("bob/empty").unwrap());
    for query in ["q=ME/FU", "owner=acme"] {
        let found = root.page(&format!("/-/admin/repos?{query}")).await;
        assert!(found.contains("acme/full") && !found.contains("bob/empty"));
    }
}

#[tokio::test]
async fn the_pages_say_so_if_the_nodes_cannot_be_read() {
    let builder = TestForge::builder().modules(|state| vec![Box::new(AdminModule::new(state))]);
    let forge = start_with(builder, |_| {}).await;
    let root = Browser::sign_in(&forge, "root").await;
    for path in ["/-/admin/cluster", "/-/admin/storage"] {
        assert_has(
            &root.page(path).await,
            &["cannot read the state of the storage nodes"],
        );
    }
    assert_eq!(
        call(&forge, "alice", "GET /user/quota", Value::Null)
            .await
            .status,
        200
    );
}

#[tokio::test]
async fn the_reference_shows_every_operation_and_its_models() {
    let forge = start().await;
    let (browser, document) = (
        Browser::new(&forge),
        platform_testkit::openapi::description(&forge).await,
    );
    assert_has(
        &browser.page("/-/theme").await,
        &["href=\"/api/swagger\">API<"],
    );
    assert_has(&browser.page("/api/swagger").await, &["?tag=admin"]);
    // Every path contains a slash.
    let all = browser.page("/api/swagger?q=/").await;
    for item in document["paths"].as_object().unwrap().values() {
        for operation in item.as_object().unwrap().values() {
            assert!(
                all.contains(&format!("id={}", operation["operationId"])),
                "{operation}"
            );
        }
    }
    for link in all.split("href=\"#model-").skip(1) {
        let name = link.split('"').next().unwrap();
        assert!(all.contains(&format!("id=\"model-{name}\"")), "{name}");
    }
    let one = browser.page("/api/swagger?q=PATCH+quota").await;
    let example = "--json '{&quot;git&quot;:&quot;20 GiB&quot;";
    assert_has(
        &one,
        &[
            "curl -X PATCH",
            example,
            "http://forge.example/api/v1/admin/quotas/$NAME",
            "model-QuotaUsage",
        ],
    );
    assert!(!one.contains("adminCronList"));
    assert_has(
        &browser.page("/api/swagger?tag=admin").await,
        &["adminCronList"],
    );
    assert_has(
        &browser.page("/api/swagger?q=%3Cnothing%3E").await,
        &["No operation matches"],
    );
    assert_eq!(browser.get("/api/swagger?tag=nothing").await.status, 404);
}
