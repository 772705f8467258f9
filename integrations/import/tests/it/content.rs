//! GitHub's attachments, reactions and excerpts, and the names of what has no place here.

use platform_testkit::{Request, api};
use serde_json::{Value, json};

use crate::integrations_import::fake::{Fake, Fault};
use crate::integrations_import::github::{API, source, user};
use crate::integrations_import::{COPY, World, counts, everything, fields, left_out, with};

fn describe_issue(fake: &Fake, body: &str) {
    fake.edit(
        &format!("{API}/issues"),
        ("number", json!(3)),
        json!({"body": body}),
    );
}

fn edit_project(fake: &Fake, changes: Value) {
    let project = fake.content().documents[API].clone();
    fake.put(API.to_owned(), with(project, changes));
}

#[tokio::test]
async fn attachments_are_copied_and_no_other_host_gets_the_token() {
    let (world, (fake, _), store) = (World::start().await, source().await, Fake::start().await);
    // Like GitHub's object store, it refuses a request that has a token.
    store.content().token.clear();
    store.put_file("/signed".to_owned(), "image/png", b"picture".to_vec());
    let redirect = Fault::Respond(302, vec![("location", store.url("/signed"))], "");
    fake.fail("/user-attachments/assets/a1", redirect);
    let paths = [
        "/user-attachments/assets/a1",
        "/acme/project/files/7/a%20b.log",
        "/acme/project/assets/2/sso",
    ];
    fake.put_file(paths[1].to_owned(), "text/plain", b"log".to_vec());
    fake.put_file(paths[2].to_owned(), "text/html", b"Sign in".to_vec());
    let ([image, log, hidden], foreign) = (paths.map(|it| fake.url(it)), store.url(paths[0]));
    describe_issue(
        &fake,
        &format!("<img src=\"{image}\">\n{log}.\n![]({hidden}) {foreign}"),
    );
    let inline = json!({"body": format!("[log]({log})")});
    fake.edit(
        &format!("{API}/pulls/21/comments"),
        ("id", json!(70)),
        inline,
    );

    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).contains("attachments 3 of 4"), "{report:#}");
    assert!(
        left_out(&report, "could not be copied").starts_with("#3 sso (the source sent a web page")
    );
    assert_eq!(left_out(&report, "remain at the source"), "#1, #3");
    assert_eq!(store.requests("/"), 1);
    let issue = world.copied("/issues/3").await;
    let link = |name: &str| {
        let mut assets = issue["assets"].as_array().unwrap().iter();
        format!(
            "/attachments/{}",
            fields(assets.find(|it| it["name"] == name).unwrap(), "/uuid")
        )
    };
    let (image, log) = (link("a1.png"), link("a b.log"));
    assert_eq!(
        issue["body"],
        format!("<img src=\"{image}\">\n[a b.log]({log}).\n![]({hidden}) {foreign}")
    );
    assert_eq!(
        world
            .forge
            .send(Request::get(&image).by("alice"))
            .await
            .text(),
        "picture"
    );
}

#[tokio::test]
async fn a_link_in_a_public_repository_cannot_fetch_a_private_file() {
    let (world, (fake, _)) = (World::start().await, source().await);
    edit_project(&fake, json!({"private": false}));
    let path = "/user-attachments/files/9/salaries.csv";
    fake.put_file(path.to_owned(), "text/csv", b"private".to_vec());
    describe_issue(&fake, &fake.url(path));
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).contains("attachments 0 of 1"), "{report:#}");
}

#[tokio::test]
async fn a_link_cannot_fetch_a_file_of_another_private_repository() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let path = "/acme/payroll/files/9/salaries.csv";
    fake.put_file(path.to_owned(), "text/csv", b"private".to_vec());
    describe_issue(&fake, &fake.url(path));
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).contains("attachments 0 of 1"), "{report:#}");
}

#[tokio::test]
async fn reactions_keep_their_authors_and_count_as_votes() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let reaction = |id, content| json!({"user": user(id), "content": content, "created_at": "2020-02-02T00:00:00Z"});
    fake.put(
        format!("{API}/issues/4/reactions"),
        json!([reaction(1, "+1"), reaction(2, "+1")]),
    );
    fake.put(
        format!("{API}/issues/21/reactions"),
        json!([reaction(2, "rocket")]),
    );
    fake.put(
        format!("{API}/issues/comments/15/reactions"),
        json!([reaction(1, "eyes")]),
    );
    fake.edit(
        &format!("{API}/issues"),
        ("number", json!(5)),
        json!({"reactions": {"total_count": 0}}),
    );
    let report = world.import(everything(&fake, "github")).await;
    assert!(counts(&report).ends_with("reactions 4"), "{report:#}");
    assert_eq!(fake.requests("/issues/5/reactions"), 0);
    assert_eq!(world.rows("issues WHERE number = 4 AND votes = 2").await, 1);
    assert_eq!(
        fields(&world.copied("/issues/21/reactions").await, "/content"),
        "rocket"
    );

    let author = &world.get("/imports/authors/alice").await[0]["id"];
    let map = format!("PUT /imports/authors/alice/{author}");
    world
        .send("alice", &map, json!({"username": "alice"}), 200)
        .await;
    world.forge.run_jobs().await;
    let comment = &world.copied("/issues/21/comments").await[0]["id"];
    let reactions = world
        .copied(&format!("/issues/comments/{comment}/reactions"))
        .await;
    assert_eq!(
        fields(&reactions, "/user/login /content /created_at"),
        "alice eyes 2020-02-02T00:00:00Z"
    );

    let (requests, without) = (
        fake.requests("/reactions"),
        json!({"repo_name": "other", "reactions": false}),
    );
    world
        .import(with(everything(&fake, "github"), without))
        .await;
    assert_eq!(fake.requests("/reactions"), requests);
}

#[tokio::test]
async fn a_comment_far_down_a_lost_commit_keeps_the_end_of_its_excerpt() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let lines = (1..=300).map(|line| format!("\n+line {line} {}", "x".repeat(40)));
    let hunk = format!("@@ -0,0 +1,400 @@{}", String::from_iter(lines));
    let comments = format!("{API}/pulls/21/comments");
    fake.edit(
        &comments,
        ("id", json!(71)),
        json!({"diff_hunk": hunk, "original_line": 300}),
    );
    let report = world.import(everything(&fake, "github")).await;
    assert_eq!(left_out(&report, "no code excerpt"), "");
    let review = &world.copied("/pulls/21/reviews").await[0]["id"];
    let hunk = fields(
        &world
            .copied(&format!("/pulls/21/reviews/{review}/comments"))
            .await[1],
        "/diff_hunk",
    );
    assert!(
        hunk.starts_with("@@ -0,0 +261,40 @@\n+line 261 ") && hunk.contains("+line 300 "),
        "{hunk}"
    );

    fake.edit(&comments, ("id", json!(71)), json!({"diff_hunk": null}));
    let other = world
        .import(with(
            everything(&fake, "github"),
            json!({"repo_name": "other"}),
        ))
        .await;
    assert_eq!(left_out(&other, "no code excerpt"), "#21");
}

#[tokio::test]
async fn an_archive_stays_read_only_and_all_that_has_no_place_is_named() {
    let (world, (fake, _)) = (World::start().await, source().await);
    edit_project(&fake, json!({"archived": true, "has_discussions": true}));
    let comments = (0..25).map(|it| json!({"commit_id": format!("c{it}")}));
    fake.put(format!("{API}/comments"), comments.collect());
    let report = world.import(everything(&fake, "github")).await;
    assert_eq!(world.copied("").await["archived"], true);
    assert!(report["notes"].to_string().contains("archived"));
    assert_eq!(
        left_out(&report, "Discussions"),
        fake.url("/acme/project/discussions")
    );
    assert!(left_out(&report, "Comments on commits").ends_with("c19"));
    let list = format!("/imports/{}/left-out?limit=50", report["id"]);
    assert!(fields(&world.get(&list).await, "/name").contains("c23, c24"));
    api::call(&world.forge, "bob", &format!("GET {list}"), 404).await;

    let update = format!("POST /imports/{}/update", report["id"]);
    world.send("alice", &update, json!({}), 423).await;
    world
        .send(
            "alice",
            &format!("PATCH {COPY}"),
            json!({"archived": false}),
            200,
        )
        .await;
    assert_eq!(world.update(&report, json!({})).await["state"], "finished");
    assert_eq!(world.copied("").await["archived"], false);
}
