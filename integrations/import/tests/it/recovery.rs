//! Getting past what a source will not serve, and bringing it later.

use platform_testkit::Browser;
use platform_testkit::git::commit;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::integrations_import::fake::{Fake, Fault, TOKEN};
use crate::integrations_import::github::{API, COUNTS, source};
use crate::integrations_import::{World, counts, everything, fields, left_out, with};

impl World {
    async fn import_patiently(&self, fake: &Fake) -> Value {
        self.outcome_of(&self.import(everything(fake, "github")).await)
            .await
    }

    /// Repairs the source, and asserts that an update completes the import.
    async fn assert_completed_later(&self, fake: &Fake, report: &Value) {
        assert_eq!(report["counts_match"], false);
        fake.content().broken.clear();
        fake.content().poisoned.clear();
        let report = self.update(report, json!({})).await;
        assert_eq!(
            (counts(&report).as_str(), &report["counts_match"]),
            (COUNTS, &json!(true)),
            "{report:#}"
        );
    }
}

#[tokio::test]
async fn lfs_objects_that_are_refused_are_listed_and_come_with_an_update() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let mut objects = Vec::new();
    for name in ["a.bin", "b.bin"] {
        let oid = hex::encode(Sha256::digest(name));
        let pointer =
            format!("version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize 5\n");
        commit(&fake.directory("acme/project.git"), name, &pointer).await;
        fake.put_file(
            format!("/lfs/{name}"),
            "application/octet-stream",
            name.into(),
        );
        objects.push(json!({"oid": oid, "actions": {"download": {"href": fake.url(&format!("/lfs/{name}"))}}}));
    }
    fake.put(
        "/acme/project.git/info/lfs/objects/batch".to_owned(),
        json!({"objects": objects}),
    );
    fake.fail(
        "/objects/batch",
        Fault::Respond(403, Vec::new(), "The allowance is used up"),
    );
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).contains("lfs_objects 0 of 2"), "{report:#}");
    assert!(left_out(&report, "LFS").contains("(refused: The allowance is used up)"));

    fake.fail_always("/lfs/a.bin", 500);
    assert!(counts(&world.update(&report, json!({})).await).contains("lfs_objects 1 of 2"));
    fake.content().broken.clear();
    assert_eq!(world.update(&report, json!({})).await["counts_match"], true);
}

#[tokio::test]
async fn a_page_that_times_out_is_read_in_smaller_ones() {
    let (world, (fake, _)) = (World::start().await, source().await);
    for list in ["releases", "issues", "pulls/21/comments"] {
        fake.content().slow_list = Some(format!("{API}/{list}"));
        let name = json!({"repo_name": list.replace('/', "-")});
        assert_eq!(
            counts(&world.import(with(everything(&fake, "github"), name)).await),
            COUNTS
        );
    }
}

#[tokio::test]
async fn an_item_on_which_its_list_fails_is_skipped() {
    let (world, (fake, _)) = (World::start().await, source().await);
    fake.content().poisoned.push(906);
    let report = world.import_patiently(&fake).await;
    assert!(counts(&report).contains("issues 11 of 12"), "{report:#}");
    assert!(left_out(&report, "items of its lists").starts_with("issues: item 6 ("));
    world.copied("/issues/7").await;
    world.assert_completed_later(&fake, &report).await;
    assert_eq!(world.copied("/issues/6").await["title"], "Issue 6");
}

#[tokio::test]
async fn a_pull_request_a_list_a_wiki_and_an_asset_that_always_fail_are_left_out() {
    let (world, (fake, _)) = (World::start().await, source().await);
    for request in [
        "/pulls/21/reviews",
        "/issues/comments?",
        "/releases/assets/1",
        ".wiki.git",
    ] {
        fake.fail_always(request, 500);
    }
    let report = world.import_patiently(&fake).await;
    assert!(counts(&report).contains("pull_requests 3"), "{report:#}");
    for (reason, start) in [
        ("all their comments", "#21 (the source is unavailable: 500"),
        ("rest of these lists", "comments after item 3"),
        ("these assets", "v1/tool.zip ("),
        ("the wiki", "the remote responded with status 500"),
    ] {
        assert!(left_out(&report, reason).starts_with(start), "{report:#}");
    }
    world.assert_completed_later(&fake, &report).await;
    assert_eq!(world.copied("/issues/1").await["comments"], 14);
    assert_eq!(world.copied("/pulls/21").await["review_comments"], 3);
}

#[tokio::test]
async fn a_stopped_import_continues_with_other_options_or_without_its_stage() {
    let (world, (fake, _)) = (World::start().await, source().await);
    fake.fail_always("/pulls/22", 429);
    fake.fail_always("/releases", 429);
    fake.fail_always("/issues/comments?", 429);
    let report = world.import(everything(&fake, "github")).await;
    let retry = format!("POST /imports/{}/retry", report["id"]);
    let refusal = world
        .send("alice", &retry, json!({"issues": false}), 409)
        .await;
    assert!(fields(&refusal, "/message").contains("passed the stage issues"));
    world
        .send("alice", &retry, json!({"overwrite": true}), 422)
        .await;
    world
        .send("alice", &retry, json!({"skip_stage": true}), 200)
        .await;
    assert_eq!(
        fields(&world.after(0, &report).await, "/state /stage"),
        "waiting comments"
    );

    let (browser, page) = (
        Browser::sign_in(&world.forge, "alice").await,
        format!("/repo/imports/{}", report["id"]),
    );
    browser.submit(&page, &format!("{page}/skip"), &[]).await;
    assert_eq!(
        fields(&world.after(0, &report).await, "/state /stage"),
        "waiting releases"
    );
    let report = world
        .import(with(
            everything(&fake, "github"),
            json!({"releases": false}),
        ))
        .await;
    assert_eq!(left_out(&report, "on request"), "pull_requests, comments");
    assert_eq!(fields(&report, "/state /counts_match"), "finished false");

    fake.content().broken.clear();
    let request = with(
        everything(&fake, "github"),
        json!({"update": true, "auth_token": TOKEN}),
    );
    assert_eq!(counts(&world.import(request).await), COUNTS);
}
