//! Sources that refuse, limit or fail.

use platform_db::sql;
use platform_testkit::{Browser, api};
use serde_json::{Value, json};

use crate::integrations_import::fake::{Fault, TOKEN};
use crate::integrations_import::github::{API, COUNTS, source};
use crate::integrations_import::{COPY, World, counts, everything, fields, left_out, with};

fn status(code: u16) -> Fault {
    Fault::Respond(code, Vec::new(), "no")
}

impl World {
    async fn assert_hidden(&self) {
        for user in ["alice", "root"] {
            api::call(&self.forge, user, &format!("GET {COPY}"), 404).await;
            for list in ["/repos/search", "/user/repos", "/users/alice/repos"] {
                assert_eq!(api::listed(&self.forge, user, list, "name").await, "");
            }
            let issues = "/repos/issues/search?state=all";
            assert_eq!(api::listed(&self.forge, user, issues, "title").await, "");
        }
        let clone =
            platform_testkit::Request::get("/alice/project.git/info/refs?service=git-upload-pack");
        assert_eq!(self.forge.send(clone.by("alice")).await.status, 404);
    }

    pub(crate) async fn rows(&self, table: &str) -> u64 {
        let count = sql!(format!("SELECT count(*) FROM {table}"));
        self.forge.forge.db.fetch_one(count).await.unwrap()
    }
}

#[tokio::test]
async fn a_wrong_token_or_address_is_refused_and_leaves_nothing() {
    let (world, (fake, _)) = (World::start().await, source().await);
    for (changes, words) in [
        (
            json!({"auth_token": "wrong"}),
            "valid token, and refused the request (401: Bad credentials)",
        ),
        (json!({"auth_token": "a\nb"}), "control character"),
        (
            json!({"clone_addr": fake.url("/acme/other")}),
            "nothing at /api/v3/repos/acme/other",
        ),
        (
            json!({"clone_addr": fake.url("/acme")}),
            "an owner and a repository",
        ),
        (
            json!({"auth_token": "", "auth_username": "me"}),
            "`auth_username`",
        ),
        (json!({"service": "gogs"}), "`service`"),
        (json!({"service": "git"}), "`issues`: plain git has none"),
        (json!({"mirror": true}), "`issues`: a mirror has only code"),
        (json!({"repo_name": "a b"}), "`repo_name`"),
        (json!({"repo_owner": "nobody"}), "`repo_owner`"),
        (json!({"clone_addr": "/srv/git/project"}), "`clone_addr`"),
        (json!({"aws_access_key_id": "x"}), "does not support"),
    ] {
        let body = with(everything(&fake, "github"), changes);
        let refusal = fields(
            &world.send("alice", "POST /repos/migrate", body, 422).await,
            "/message",
        );
        assert!(refusal.contains(words), "{refusal}");
    }
    let body = with(everything(&fake, "github"), json!({"repo_owner": "bob"}));
    world.send("alice", "POST /repos/migrate", body, 403).await;
    assert_eq!(
        world.rows("repositories").await + world.rows("imports").await,
        0
    );
}

#[tokio::test]
async fn a_rate_limit_is_waited_out_without_requests_or_repeated_work() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let reset = world.forge.frontend().state().runtime.clock.now().seconds() + 1800;
    let headers = vec![
        ("x-ratelimit-remaining", "0".to_owned()),
        ("x-ratelimit-reset", reset.to_string()),
    ];
    fake.fail(
        "/pulls/22/reviews",
        Fault::Respond(403, headers, "API rate limit exceeded"),
    );
    fake.fail(
        "/issues/comments",
        Fault::Respond(429, vec![("retry-after", "30".to_owned())], ""),
    );
    fake.fail(
        "/releases",
        Fault::Respond(403, Vec::new(), "You have exceeded a secondary rate limit"),
    );
    let report = world.import(everything(&fake, "github")).await;
    let shown = "/state /stage /message";
    assert_eq!(
        fields(&report, shown),
        "waiting pull_requests the source's rate limit is exhausted"
    );
    let page = format!("/repo/imports/{}", report["id"]);
    let page = Browser::sign_in(&world.forge, "alice")
        .await
        .page(&page)
        .await;
    assert!(
        page.contains("rate limit is exhausted. The import continues")
            && page.contains("in 30 minutes")
    );
    world.assert_hidden().await;

    let requests = fake.requests("/");
    assert_eq!(
        world.after(1799, &report).await["resume_at"],
        report["resume_at"]
    );
    assert_eq!(fake.requests("/"), requests);
    assert_eq!(
        fields(&world.after(2, &report).await, "/state /stage"),
        "waiting comments"
    );
    assert_eq!(
        fields(&world.after(31, &report).await, "/state /stage"),
        "waiting releases"
    );
    assert_eq!(counts(&world.after(61, &report).await), COUNTS);
    assert_eq!(
        (fake.requests("/pulls/21/reviews"), fake.requests("/labels")),
        (1, 1)
    );
}

#[tokio::test]
async fn an_import_stops_when_its_creator_leaves_and_an_owner_continues_it() {
    let (world, (fake, _)) = (World::start().await, source().await);
    world
        .send("alice", "POST /orgs", json!({"username": "team"}), 201)
        .await;
    let join = api::request("root", "PUT /orgs/team/memberships/bob");
    assert!(
        world
            .forge
            .send(join.json(&json!({"role": "owner"})))
            .await
            .status
            < 300
    );
    fake.fail("/issues/comments", status(429));
    let body = with(everything(&fake, "github"), json!({"repo_owner": "team"}));
    let started = world.send("bob", "POST /imports", body, 202).await;
    assert_eq!(world.after(0, &started).await["state"], "waiting");

    api::call(&world.forge, "alice", "DELETE /orgs/team/members/bob", 204).await;
    let requests = fake.requests("/");
    let report = fields(&world.after(700, &started).await, "/state /message");
    assert!(
        report.starts_with("failed the user who started"),
        "{report}"
    );
    assert_eq!(fake.requests("/"), requests);

    let retry = api::request("alice", &format!("POST /imports/{}/retry", started["id"]));
    assert!(world.forge.send(retry.json(&json!({}))).await.status < 300);
    assert_eq!(counts(&world.after(0, &started).await), COUNTS);
}

#[tokio::test]
async fn a_source_that_dies_is_tried_again_and_then_continued_on_request() {
    let (world, (fake, _)) = (World::start().await, source().await);
    fake.fail("page=3", status(429));
    fake.fail("/git-upload-pack", status(503));
    let mut report = world.import(everything(&fake, "github")).await;
    assert_eq!(fields(&report, "/state /stage"), "waiting code");
    report = world.after(700, &report).await;
    fake.fail_always("/", 502);
    for _ in 0..9 {
        assert_eq!(report["state"], "waiting");
        report = world.after(700, &report).await;
    }
    fake.content().broken.clear();
    let expected = format!("failed issues the source is unavailable: 502 Bad Gateway for {API}");
    assert_eq!(fields(&report, "/state /stage /message"), expected);
    world.assert_hidden().await;
    world
        .send("alice", "POST /user/repos", json!({"name": "project"}), 409)
        .await;

    let other = with(everything(&fake, "github"), json!({"wiki": false}));
    world.send("alice", "POST /repos/migrate", other, 409).await;
    world
        .send(
            "alice",
            "POST /repos/migrate",
            everything(&fake, "github"),
            201,
        )
        .await;
    assert_eq!(counts(&world.after(0, &report).await), COUNTS);
    assert_eq!(fake.requests("/labels"), 1);
    world
        .send(
            "alice",
            "POST /repos/migrate",
            everything(&fake, "github"),
            409,
        )
        .await;
}

#[tokio::test]
async fn a_revoked_token_is_replaced_and_no_token_is_kept_or_shown() {
    let (world, (fake, _)) = (World::start().await, source().await);
    fake.fail("/releases/assets/1", Fault::Revoke);
    let refusal = world
        .send(
            "alice",
            "POST /repos/migrate",
            everything(&fake, "github"),
            422,
        )
        .await;
    assert!(
        fields(&refusal, "/message").contains("needs a valid token"),
        "{refusal}"
    );
    let report = &world.get("/imports").await[0];
    assert!(report["state"] == "failed" && !report.to_string().contains("s3cret"));
    assert_eq!(world.rows("imports WHERE plan LIKE '%s3cret%'").await, 0);
    let (path, retry) = (
        format!("/imports/{}", report["id"]),
        json!({"auth_token": " new\r\n"}),
    );
    for line in [
        format!("GET {path}"),
        format!("DELETE {path}"),
        format!("POST {path}/retry"),
    ] {
        world.send("bob", &line, Value::Null, 404).await;
    }

    "new".clone_into(&mut fake.content().token);
    world
        .send("alice", &format!("POST {path}/retry"), retry.clone(), 200)
        .await;
    assert_eq!(counts(&world.after(0, report).await), COUNTS);
    assert_eq!(world.rows("module_secrets").await, 0);
    world
        .send("alice", &format!("POST {path}/retry"), retry, 409)
        .await;
    api::call(&world.forge, "alice", &format!("DELETE {path}"), 409).await;
}

#[tokio::test]
async fn a_cancelled_or_expired_import_leaves_nothing() {
    let (world, (fake, _)) = (World::start().await, source().await);
    for is_cancelled in [true, false] {
        TOKEN.clone_into(&mut fake.content().token);
        fake.fail("/releases/assets/1", Fault::Revoke);
        let report = world.import(everything(&fake, "github")).await;
        assert_eq!(
            (&report["state"], world.rows("issues").await),
            (&json!("failed"), 15)
        );
        match is_cancelled {
            true => {
                _ = api::call(
                    &world.forge,
                    "alice",
                    &format!("DELETE /imports/{}", report["id"]),
                    204,
                )
                .await
            }
            false => world
                .clock
                .advance(std::time::Duration::from_secs(31 * 24 * 3600)),
        }
        world.forge.run_jobs().await;
        for table in
            "repositories imports import_records import_omissions module_secrets issues issue_posts pulls reviews releases labels"
                .split(' ')
        {
            assert_eq!(world.rows(table).await, 0, "{table}");
        }
    }
}

#[tokio::test]
async fn what_the_source_hides_or_lost_is_in_the_report() {
    let (world, (fake, _)) = (World::start().await, source().await);
    fake.fail("/milestones", status(404));
    fake.fail("/releases/assets/1", status(404));
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).ends_with("release_assets 0 of 1"));
    assert_eq!(report["counts_match"], false);
    assert_eq!(left_out(&report, "no such list"), "milestones");
    assert_eq!(left_out(&report, "does not have them"), "v1/tool.zip");
}

#[tokio::test]
async fn a_cap_on_releases_is_in_the_report() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let releases = (0..20).map(|it| json!({"tag_name": format!("r{it}"), "draft": true}));
    fake.put(format!("{API}/releases"), releases.collect());
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).contains("releases 8 of 9"), "{report:#}");
    assert!(left_out(&report, "older releases").contains("pagination is limited"));
}

#[tokio::test]
async fn a_lost_pull_request_and_a_missing_lfs_server_do_not_stop_an_import() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let pointer = format!(
        "version https://git-lfs.github.com/spec/v1\noid sha256:{}\nsize 5\n",
        "ab".repeat(32)
    );
    platform_testkit::git::commit(&fake.directory("acme/project.git"), "a.bin", &pointer).await;
    fake.fail("/pulls/23", status(404));
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).contains("lfs_objects 0 of 1"), "{report:#}");
    assert!(left_out(&report, "does not serve them").contains("no LFS server"));
    assert!(left_out(&report, "did not serve all").starts_with("#23 ("));
    world.copied("/pulls/23").await;
    let retry = format!("POST /imports/{}/retry", report["id"]);
    world
        .send("alice", &retry, json!({"private": false}), 422)
        .await;
}
