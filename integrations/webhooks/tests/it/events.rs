//! Which events reach which hooks, and their payloads.

use frontend_core::Module;
use frontend_core::content_purge::PurgedContent;
use platform_db::{Batch, sql};
use platform_jobs::Event;
use platform_testkit::api::send;
use review_merge::{DestroyReason, MergeGroupAction, MergeGroupChanged};
use serde_json::{Value, json};

use crate::integrations_webhooks::{HOOKS, World, assert_fields, webhooks};

#[tokio::test]
async fn pushes_list_their_commits_and_files() {
    let world = World::start().await;
    world.hook(HOOKS, "/", json!({})).await;
    let before = world.commit("main", &[("old", "1")]).await;
    world.expect(&["push refs/heads/main"]).await;
    std::fs::remove_file(world.work.join("old")).unwrap();
    let first = world
        .commit_here(&[("d/new", "1"), ("README.md", "2")])
        .await;
    let after = world.commit_here(&[("last", "3")]).await;
    world.push("main").await;
    let page = "http://forge.example/alice/project";
    assert_fields(
        &world.expect(&["push refs/heads/main"]).await[0],
        json!({
            "/before": before, "/after": after, "/total_commits": 2, "/head_commit/id": after,
            "/compare_url": format!("{page}/compare/{before}...{after}"),
            "/commits/1/url": format!("{page}/commit/{first}"), "/commits/1/added": ["d/new"],
            "/commits/1/removed": ["old"], "/commits/1/modified": ["README.md"],
            "/pusher/login": "alice", "/sender/login": "alice", "/repository/html_url": page,
        }),
    );

    let tip = world.commit("topic", &[("topic", "1")]).await;
    let events = world
        .expect(&["create topic", "push refs/heads/topic"])
        .await;
    assert_fields(&events[0], json!({ "/ref_type": "branch", "/sha": tip }));
    assert_fields(
        &events[1],
        json!({ "/before": "0".repeat(40), "/total_commits": 1 }),
    );
    world.git(&["tag", "-am", "one", "v1"]).await;
    let url = world.url("alice");
    world
        .git(&["push", "-q", &url, "v1", ":topic", "HEAD:refs/pull/9/head"])
        .await;
    let events = world
        .expect(&["create v1", "delete topic", "push refs/tags/v1"])
        .await;
    assert_fields(
        &events[2],
        json!({ "/commits": [], "/head_commit/id": tip,
            "/compare_url": format!("{page}/compare/{after}...{tip}") }),
    );
}

#[tokio::test]
async fn scopes_and_filters_select_the_hooks() {
    let world = World::start().await;
    world
        .api("POST /orgs", json!({ "username": "acme" }), 201)
        .await;
    world.forge.account("root", true).await;
    let url = format!("{}/instance", world.sink.url);
    let hook = json!({ "type": "gogs", "active": true, "config": { "url": url } });
    send(&world.forge, "root", "POST /admin/hooks", hook, 201).await;
    let filter = json!({ "events": ["push"], "branch_filter": "{release/*,refs/tags/v*}" });
    world.hook(HOOKS, "/filtered", filter).await;
    world
        .hook(HOOKS, "/inactive", json!({ "active": false }))
        .await;
    world
        .hook(HOOKS, "/issues", json!({ "events": ["issues"] }))
        .await;
    world
        .hook("/user/hooks", "/user", json!({ "events": ["push"] }))
        .await;
    world.hook("/orgs/acme/hooks", "/org", json!({})).await;
    for (name, expected) in [
        ("heads/other", "/instance /user"),
        ("heads/release/1/x", "/filtered /instance /user"),
        ("tags/release/2", "/instance /user"),
        ("tags/v1", "/filtered /instance /user"),
    ] {
        let refspec = format!("HEAD:refs/{name}");
        world
            .git(&["push", "-q", &world.url("alice"), &refspec])
            .await;
        let paths = world.take().await.into_iter().map(|it| it.path);
        assert_eq!(Vec::from_iter(paths).join(" "), expected, "{name}");
    }
    world
        .api(
            "POST /orgs/acme/repos",
            json!({ "name": "app", "private": true }),
            201,
        )
        .await;
    let created = world.take().await.remove(0);
    assert_eq!(
        created.header("x-gitea-hook-installation-target-type"),
        "organization"
    );
    let expected = json!({ "/organization/login": "acme", "/sender/login": "alice",
        "/repository/full_name": "acme/app", "/repository/private": true });
    assert_fields(&created.json(), expected.clone());
    world.api("DELETE /repos/acme/app", json!({}), 204).await;
    assert_fields(&world.expect(&["repository deleted"]).await[0], expected);
}

#[tokio::test]
async fn forks_are_reported_unless_they_are_hidden() {
    let world = World::start().await;
    world
        .api(
            "POST /orgs",
            json!({ "username": "acme", "visibility": "private" }),
            201,
        )
        .await;
    world.hook(HOOKS, "/", json!({})).await;
    world
        .send(
            "alice",
            "POST /forks",
            json!({ "organization": "acme" }),
            202,
        )
        .await;
    let swapped = json!({ "config": { "forkee": "original" } });
    world.hook(HOOKS, "/swapped", swapped).await;
    world.fork("bob").await;
    let payloads = world.expect(&["fork", "fork"]).await;
    let giteas =
        json!({ "/forkee/full_name": "alice/project", "/repository/full_name": "bob/project" });
    assert_fields(&payloads[1], giteas);
    let expected = json!({ "/forkee/full_name": "bob/project", "/repository/full_name": "alice/project", "/sender/login": "bob" });
    assert_fields(&payloads[0], expected);
}

#[tokio::test]
async fn releases_wikis_and_statuses_are_reported() {
    let world = World::start().await;
    let head = world.git(&["rev-parse", "HEAD"]).await;
    world
        .hook(
            HOOKS,
            "/",
            json!({ "events": ["push", "release", "wiki", "status"] }),
        )
        .await;
    let draft = json!({ "tag_name": "v1", "body": "Notes", "draft": true });
    let id = world
        .send("alice", "POST /releases", draft, 201)
        .await
        .json()["id"]
        .take();
    world.expect(&[]).await;
    let edit = format!("PATCH /releases/{id}");
    world
        .send("alice", &edit, json!({ "draft": false }), 200)
        .await;
    let events = world
        .expect(&["push refs/tags/v1", "release published"])
        .await;
    assert_fields(
        &events[1],
        json!({ "/release/body": "Notes", "/release/author/login": "alice" }),
    );
    let page = json!({ "title": "Set-up guide", "content_base64": "eA==", "message": "Begin" });
    let status = json!({ "context": "ci", "state": "failure" });
    for (line, body, status, summary, fields) in [
        (
            &*edit,
            json!({ "name": "One" }),
            200,
            "release updated",
            json!({ "/release/name": "One" }),
        ),
        (
            "DELETE /releases/tags/v1",
            json!({}),
            204,
            "release deleted",
            json!({ "/release/tag_name": "v1" }),
        ),
        (
            "POST /wiki/new",
            page,
            201,
            "wiki created",
            json!({ "/page": "Set-up guide", "/comment": "Begin" }),
        ),
        (
            &format!("POST /statuses/{head}"),
            status,
            201,
            "status",
            json!({ "/state": "failure", "/commit/id": head, "/sender/login": "alice" }),
        ),
    ] {
        world.send("alice", line, body, status).await;
        assert_fields(&world.expect(&[summary]).await[0], fields);
    }
    check_wiki_purge(&world, &head).await;
}

/// Asserts that a purge of the wiki removes its delivery, and no other one with that commit.
async fn check_wiki_purge(world: &World, head: &str) {
    let content = PurgedContent {
        repository: world.repository().await.wiki(),
        commits: [head.parse().unwrap()].into(),
        blobs: [].into(),
    };
    let (module, _) = webhooks(world.forge.frontend().state(), "127.0.0.1/32");
    for step in module.content_purge_steps() {
        if step.applies_to(&content.repository) {
            step.remove(&content).await.unwrap();
        }
    }
    let kept = sql!("SELECT event FROM webhook_deliveries WHERE event IN ('wiki', 'status')");
    let kept: Vec<String> = world.forge.forge.db.fetch_all(kept).await.unwrap();
    assert_eq!(kept, ["status"]);
}

/// Runs steps of the form `[user, request, body, status, event family, summary, fields]`.
async fn run(world: &World, steps: Value) {
    for step in steps.as_array().unwrap() {
        let text = |index: usize| step[index].as_str().unwrap();
        let status = step[3].as_u64().unwrap().try_into().unwrap();
        world.send(text(0), text(1), step[2].clone(), status).await;
        let received = world.take().await;
        let names = received
            .iter()
            .map(|it| (it.header("x-gitea-event"), it.summary()));
        assert_eq!(
            Vec::from_iter(names),
            [(text(4), text(5).to_owned())],
            "{step}"
        );
        assert_eq!(received[0].json()["sender"]["login"], step[0]);
        assert_fields(&received[0].json(), step[6].clone());
    }
}

#[tokio::test]
async fn issues_and_comments_are_reported() {
    let world = World::start().await;
    world
        .hook(HOOKS, "/", json!({ "events": ["issues"] }))
        .await;
    world
        .send("alice", "PATCH ", json!({ "private": true }), 200)
        .await;
    world
        .send(
            "alice",
            "POST /labels",
            json!({ "name": "bug", "color": "ff0000" }),
            201,
        )
        .await;
    let milestone = world
        .send("alice", "POST /milestones", json!({ "title": "v1" }), 201)
        .await
        .json();
    let steps = json!([
        ["bob", "POST /issues", { "title": "A", "body": "Text" }, 201, "issues", "issues opened", { "/number": 1, "/issue/body": "Text" }],
        ["bob", "PATCH /issues/1", { "title": "B" }, 201, "issues", "issues edited", { "/changes/title/from": "A", "/issue/title": "B" }],
        ["alice", "PATCH /issues/1", { "assignees": ["bob"] }, 201, "issues", "issue_assign assigned", { "/assignee/login": "bob" }],
        ["alice", "POST /issues/1/labels", { "labels": ["bug"] }, 200, "issues", "issue_label label_updated", { "/changes/added_labels/0/name": "bug" }],
        ["alice", "PATCH /issues/1", { "milestone": milestone["id"] }, 201, "issues", "issue_milestone milestoned", { "/issue/milestone/title": "v1" }],
        ["bob", "POST /issues/1/comments", { "body": "One" }, 201, "issue_comment", "issue_comment created", { "/comment/body": "One", "/is_pull": false }],
    ]);
    run(&world, steps).await;
    let comment = format!(
        "/issues/comments/{}",
        world.get("/issues/1/comments").await[0]["id"]
    );
    let steps = json!([
        ["bob", format!("PATCH {comment}"), { "body": "Two" }, 200, "issue_comment", "issue_comment edited", { "/changes/body/from": "One" }],
        ["bob", format!("DELETE {comment}"), {}, 204, "issue_comment", "issue_comment deleted", { "/comment/body": "Two" }],
        ["bob", "PATCH /issues/1", { "state": "closed" }, 201, "issues", "issues closed", { "/issue/state": "closed" }],
        ["alice", "DELETE /issues/1", {}, 204, "issues", "issues deleted", { "/issue/title": "B" }],
    ]);
    run(&world, steps).await;
}

#[tokio::test]
async fn pull_requests_and_reviews_are_reported() {
    let world = World::start().await;
    world
        .hook(HOOKS, "/", json!({ "events": ["pull_request"] }))
        .await;
    world
        .send("alice", "PATCH ", json!({ "private": true }), 200)
        .await;
    let old = world.commit("topic", &[("a", "1")]).await;
    let steps = json!([
        ["alice", "POST /pulls", { "title": "A", "head": "topic", "base": "main" }, 201, "pull_request", "pull_request opened",
            { "/pull_request/head/sha": old, "/pull_request/head/repo/full_name": "alice/project", "/pull_request/base/repo/private": true }],
        ["alice", "POST /pulls/1/requested_reviewers", { "reviewers": ["bob"] }, 201, "pull_request", "pull_request_review_request review_requested", { "/requested_reviewer/login": "bob" }],
        ["bob", "POST /issues/1/comments", { "body": "Hm" }, 201, "issue_comment", "pull_request_comment created", { "/is_pull": true, "/issue/number": 1, "/pull_request/number": 1 }],
        ["bob", "POST /pulls/1/reviews", { "event": "REQUEST_CHANGES", "body": "No" }, 200, "pull_request_rejected", "pull_request_review_rejected reviewed", { "/review/content": "No", "/commit_id": old }],
        ["bob", "POST /pulls/1/reviews", { "event": "APPROVED" }, 200, "pull_request_approved", "pull_request_review_approved reviewed", { "/review/type": "pull_request_review_approved" }],
    ]);
    run(&world, steps).await;
    let new = world.commit("topic", &[("a", "2")]).await;
    world.wait_for_head(1, &new).await;
    let expected = json!({ "/before": old, "/after": new, "/pull_request/head/sha": new });
    assert_fields(
        &world.expect(&["pull_request_sync synchronized"]).await[0],
        expected,
    );
    let steps = json!([["alice", "PATCH /pulls/1", { "state": "closed" }, 201, "pull_request", "pull_request closed", { "/pull_request/merged": false }]]);
    run(&world, steps).await;
}

#[tokio::test]
async fn an_event_that_is_handled_twice_makes_one_delivery() {
    let world = World::start().await;
    world.hook(HOOKS, "/", json!({})).await;
    let (repository, head) = (
        world.repository().await,
        world.git(&["rev-parse", "HEAD"]).await,
    );
    let event = MergeGroupChanged {
        repository: repository.key,
        number: 1,
        actor: repository.owner.id,
        action: MergeGroupAction::Destroyed(DestroyReason::Merged),
        head_ref: "refs/heads/queue".to_owned(),
        head_sha: head.clone(),
        base_ref: "refs/heads/main".to_owned(),
        base_sha: head.clone(),
    };
    let (db, mut batch) = (&world.forge.frontend().forge().db, Batch::new());
    event.publish(db, &mut batch).unwrap();
    event.publish(db, &mut batch).unwrap();
    db.execute(batch).await.unwrap();
    let expected = json!({ "/reason": "merged", "/merge_group/head_commit/id": head, "/merge_group/base_ref": "refs/heads/main" });
    assert_fields(&world.expect(&["merge_group destroyed"]).await[0], expected);
}

#[tokio::test]
async fn the_profile_of_a_private_account_is_left_out() {
    let world = World::start().await;
    world.hook(HOOKS, "/", json!({})).await;
    for (visibility, location) in [("public", "Lisbon"), ("private", "")] {
        let update = "UPDATE users SET location = 'Lisbon', visibility = $1 WHERE name = 'carol'";
        world
            .forge
            .forge
            .db
            .execute(sql!(update, visibility))
            .await
            .unwrap();
        world
            .send("carol", "POST /issues", json!({ "title": "A" }), 201)
            .await;
        let expected = json!({ "/sender/login": "carol", "/sender/location": location });
        assert_fields(&world.expect(&["issues opened"]).await[0], expected);
    }
}

#[tokio::test]
async fn slack_messages_escape_the_text_of_users() {
    let world = World::start().await;
    let options = json!({ "type": "slack", "config": { "channel": "#dev", "color": "good" } });
    world.hook(HOOKS, "/", options).await;
    let issue = json!({ "title": "<!channel> & co", "body": "<http://x|y>" });
    world.send("carol", "POST /issues", issue, 201).await;
    let page = "http://forge.example/alice/project";
    let text = format!(
        "[<{page}|alice/project>] <http://forge.example/carol|carol> opened issue <{page}/issues/1|#1 &lt;!channel&gt; &amp; co>"
    );
    let attachment = json!({ "text": "&lt;http://x|y&gt;", "color": "good" });
    let expected = json!({ "channel": "#dev", "text": text, "attachments": [attachment] });
    assert_eq!(world.take().await[0].json(), expected);
    world.commit("main", &[("<@bob>", "1")]).await;
    let message = world.take().await[0].body.clone();
    assert!(
        message.contains("|1 commit> to main") && message.contains("change &lt;@bob&gt;"),
        "{message}"
    );
}

#[test]
fn an_oversized_payload_is_cut_but_keeps_its_shape() {
    use integrations_webhooks::payload::{EventType, Payload};
    let body = json!({ "ref": "main", "text": "é".repeat(9000), "files": vec!["file"; 9000] });
    let json = Payload {
        event: EventType::Push,
        body,
    }
    .to_json(10_000);
    assert!(json.len() <= 10_000);
    let expected = json!({ "/ref": "main", "/files/0": "file", "/truncated": true });
    assert_fields(&serde_json::from_str(&json).unwrap(), expected);
}
