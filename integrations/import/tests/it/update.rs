//! A second run, after changes at the source and here.

use platform_db::sql;
use platform_testkit::api;
use serde_json::{Value, json};

use crate::integrations_import::fake::{Commits, Fake, Fault, TOKEN};
use crate::integrations_import::github::{API, COUNTS, comment, issue, source, time, user};
use crate::integrations_import::{COPY, World, counts, everything, fields, gitlab, left_out, with};

fn edit(fake: &Fake, list: &str, number: u64, changes: Value) {
    let changes = with(changes, json!({"updated_at": time(30)}));
    fake.edit(&format!("{API}/{list}"), ("number", json!(number)), changes);
}

/// Opens a pull request from a fork.
async fn add_pull(fake: &Fake, commits: &Commits, number: u64) {
    let head = fake
        .commit_on(&commits.root, &format!("{number}.txt"))
        .await;
    fake.git(&format!("update-ref refs/pull/{number}/head {head}"))
        .await;
    let base = json!({"ref": "main", "sha": commits.root, "repo": {"id": 7}});
    let ends = json!({"base": base, "head": {"ref": "idea", "sha": head, "repo": null}});
    fake.push(&format!("{API}/pulls"), with(issue(number), ends));
    fake.put(
        format!("{API}/pulls/{number}"),
        json!({"review_comments": 0}),
    );
    fake.put(format!("{API}/pulls/{number}/reviews"), json!([]));
}

/// Changes one thing of each kind. Returns the head and the merge commit of pull request 21.
async fn work_at_source(fake: &Fake, commits: &Commits) -> (String, String) {
    let head = fake.advance("feature", "more.txt").await;
    fake.git("merge -q --no-ff -m merge feature").await;
    fake.git("branch -D feature").await;
    fake.git("branch feature/next").await;
    fake.git("tag v2").await;
    let merge = fake.git("rev-parse main").await;
    let ends = json!({"ref": "feature", "sha": head, "repo": {"id": 7}});
    edit(
        fake,
        "pulls",
        21,
        json!({"state": "closed", "merged_at": time(30), "merge_commit_sha": merge, "head": ends}),
    );
    let review =
        json!({"id": 9, "user": user(2), "state": "CHANGES_REQUESTED", "submitted_at": time(29)});
    fake.push(&format!("{API}/pulls/21/reviews"), review);
    let triage = json!({"state": "closed", "body": "a giraffe", "labels": [{"name": "new"}], "assignees": [user(1)]});
    edit(fake, "issues", 1, triage);
    fake.push(&format!("{API}/issues"), issue(25));
    add_pull(fake, commits, 24).await;
    fake.push(&format!("{API}/issues/comments"), comment(16, 25, 29));
    fake.edit(
        &format!("{API}/issues/comments"),
        ("id", json!(15)),
        json!({"body": "edited"}),
    );
    let releases = format!("{API}/releases");
    fake.edit(
        &releases,
        ("tag_name", json!("v2")),
        json!({"draft": false}),
    );
    let asset = json!({"name": "tool.zip", "size": 3, "url": format!("{API}/releases/assets/2")});
    fake.edit(
        &releases,
        ("tag_name", json!("v1")),
        json!({"assets": [asset]}),
    );
    fake.put(format!("{API}/releases/assets/2"), json!("new"));
    (head, merge)
}

impl World {
    async fn shown(&self, path: &str, pointers: &str) -> String {
        fields(&self.copied(path).await, pointers)
    }

    async fn tip(&self, branch: &str) -> String {
        self.shown(&format!("/branches/{branch}"), "/commit/id")
            .await
    }

    async fn commit(&self, branch: &str, file: &str) -> String {
        let body = json!({"content": "TmV3", "branch": branch});
        fields(
            &self
                .change("POST", &format!("/contents/{file}"), body)
                .await,
            "/commit/sha",
        )
    }
}

#[tokio::test]
async fn an_update_without_changes_writes_nothing_and_reads_little() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let first = world.import(everything(&fake, "github")).await;
    let rows = async || {
        let mut counts = Vec::new();
        for table in [
            "issue_posts",
            "issue_timeline",
            "reviews",
            "review_threads",
            "pull_revisions",
            "labels",
        ] {
            counts.push(world.rows(table).await);
        }
        counts
    };
    let (before, reads) = (rows().await, || {
        ["/pulls/22", "/issues/3/", "/comments/2/", "/assets/1"].map(|it| fake.requests(it))
    });
    let read = reads();
    let report = world.update(&first, json!({})).await;
    assert_eq!(counts(&report), COUNTS);
    assert_eq!(
        fields(&report, "/updates /counts_match /changes"),
        "1 true []"
    );
    assert_eq!(
        fields(&report["left_out"], "/reason"),
        fields(&first["left_out"], "/reason")
    );
    assert_eq!((rows().await, reads()), (before, read));
    assert_eq!(
        world.rows("module_secrets").await + world.rows("import_updates").await,
        0
    );
}

#[tokio::test]
async fn an_update_brings_what_has_changed_and_sends_no_event() {
    let (world, (fake, commits)) = (World::start().await, source().await);
    let first = world.import(everything(&fake, "github")).await;
    let hook = json!({"type": "gitea", "active": true, "config": {"url": fake.url("/hook"), "content_type": "json"},
        "events": ["push", "create", "delete", "issues", "issue_comment", "pull_request", "release"]});
    world.change("POST", "/hooks", hook).await;

    let (head, merge) = work_at_source(&fake, &commits).await;
    let report = world.update(&first, json!({})).await;
    assert_eq!(report["counts_match"], true, "{report:#}");
    assert_eq!(
        fields(&report["changes"], "/kind /added /changed"),
        "branches 1 2, tags 1 0, issues 1 1, pull_requests 1 1, comments 1 1, reviews 1 0, releases 0 1, release_assets 0 1"
    );
    assert_eq!(
        world.shown("/branches", "/name /commit/id").await,
        format!("feature/next {merge}, main {merge}")
    );
    let shown = "/state /labels/0/name /labels/1 /assignee/login /assignees/1";
    assert_eq!(
        world.shown("/issues/1", shown).await,
        "closed new null user1@127.0.0.1 null"
    );
    assert_eq!(
        world.shown("/issues?q=giraffe&state=all", "/number").await,
        "1"
    );
    let shown = "/merged /merge_commit_sha /head/sha /changed_files";
    assert_eq!(
        world.shown("/pulls/21", shown).await,
        format!("true {merge} {head} 2")
    );
    assert_eq!(
        world
            .rows("reviews WHERE is_latest = 1 AND verdict = 'changes_requested'")
            .await,
        1
    );
    assert_eq!(world.rows("reviews WHERE is_latest = 1").await, 1);
    assert_eq!(world.shown("/issues/21/comments", "/body").await, "edited");
    assert_eq!(world.shown("/pulls/24/files", "/filename").await, "24.txt");
    assert_eq!(world.shown("/issues/25", "/comments").await, "1");
    assert_eq!(
        world
            .shown("", "/open_issues_count /open_pr_counter /release_counter")
            .await,
        "11 2 2"
    );
    assert_eq!(
        world
            .shown("/releases/tags/v1", "/assets/0/size /assets/1")
            .await,
        "3 null"
    );
    assert_eq!(fake.requests("/hook"), 0);
    assert_eq!(
        world
            .change("POST", "/issues", json!({"title": "Next"}))
            .await["number"],
        26
    );
}

#[tokio::test]
async fn what_was_done_here_is_kept_and_conflicts_are_named() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let first = world.import(everything(&fake, "github")).await;
    world
        .change(
            "PATCH",
            "/issues/3",
            json!({"title": "Ours", "body": "Our text"}),
        )
        .await;
    world
        .change("POST", "/issues/3/labels", json!({"labels": ["bug"]}))
        .await;
    world.change("DELETE", "/issues/4", json!({})).await;
    let gone = &world.copied("/issues/21/comments").await[0]["id"];
    world
        .change("DELETE", &format!("/issues/comments/{gone}"), json!({}))
        .await;
    world.change("DELETE", "/releases/tags/v1", json!({})).await;
    world
        .change("POST", "/pulls/23/merge", json!({"Do": "merge"}))
        .await;
    edit(
        &fake,
        "issues",
        3,
        json!({"title": "Theirs", "state": "closed", "labels": [{"name": "<b>"}]}),
    );
    edit(&fake, "issues", 4, json!({"title": "Changed"}));
    edit(&fake, "pulls", 23, json!({"state": "closed"}));
    fake.edit(
        &format!("{API}/issues/comments"),
        ("id", json!(15)),
        json!({"body": "edited"}),
    );

    let shown = "/title /body /state /labels/0/name /labels/1/name";
    let report = world.update(&first, json!({})).await;
    assert_eq!(fields(&report, "/state /counts_match"), "finished false");
    assert_eq!(
        left_out(&report, "the version here was kept"),
        "#3 (title), #23 (state)"
    );
    assert_eq!(
        left_out(&report, "not imported again"),
        "#4, #21 comment 15, release v1"
    );
    assert_eq!(
        world.shown("/issues/3", shown).await,
        "Ours Our text closed <b> bug"
    );

    let report = world.update(&first, json!({"overwrite": true})).await;
    assert_eq!(left_out(&report, "were replaced"), "#3 (title)");
    assert_eq!(
        world.shown("/issues/3", shown).await,
        "Theirs Our text closed <b> bug"
    );
    assert_eq!(world.copied("/pulls/23").await["merged"], true);
    assert_eq!(
        world
            .rows("pulls WHERE number = 23 AND merge_commit IS NOT NULL")
            .await,
        1
    );
    assert_eq!(
        world.shown("/issues/21/timeline", "/type").await,
        "review, review, review"
    );
    for path in ["/issues/4", "/releases/tags/v1"] {
        api::call(&world.forge, "alice", &format!("GET {COPY}{path}"), 404).await;
    }
}

#[tokio::test]
async fn branches_that_moved_here_lose_no_commit() {
    let (world, (fake, _)) = (World::start().await, source().await);
    for name in ["ours", "stale", "edited"] {
        fake.git(&format!("branch {name}")).await;
    }
    let first = world.import(everything(&fake, "github")).await;
    let (main, ours) = (
        world.commit("main", "a").await,
        world.commit("ours", "b").await,
    );
    world.commit("edited", "c").await;
    world
        .change("POST", "/branches", json!({"new_branch_name": "local"}))
        .await;
    let theirs = fake.advance("main", "d").await;
    fake.git("branch -D stale edited").await;

    let report = world.update(&first, json!({})).await;
    assert_eq!(
        world.shown("/branches", "/name").await,
        "edited, feature, local, main, ours"
    );
    assert_eq!(
        [world.tip("main").await, world.tip("ours").await],
        [main.clone(), ours.clone()]
    );
    assert_eq!(
        left_out(&report, "kept as they are"),
        format!("refs/heads/main (the source's is refs/import/{theirs})")
    );
    assert_eq!(left_out(&report, "only here"), "refs/heads/ours");
    assert_eq!(left_out(&report, "in use here"), "refs/heads/edited");
    assert!(left_out(&report, "so were deleted here").starts_with("refs/heads/stale"));
    assert_eq!(report["counts_match"], false);

    let report = world.update(&first, json!({"overwrite": true})).await;
    assert_eq!(
        [world.tip("main").await, world.tip("ours").await],
        [theirs, ours]
    );
    assert_eq!(world.shown("/git/refs/import", "/object/sha").await, main);
    assert!(left_out(&report, "set to the source's").contains(&main));
    assert_eq!(report["counts_match"], true, "{report:#}");
}

#[tokio::test]
async fn only_the_numbers_that_were_taken_here_change() {
    let (world, (fake, commits)) = (World::start().await, source().await);
    let first = world.import(everything(&fake, "github")).await;
    world
        .change("POST", "/issues", json!({"title": "Ours"}))
        .await;
    world
        .change("POST", "/branches", json!({"new_branch_name": "local"}))
        .await;
    let head = world.commit("local", "local.txt").await;
    world
        .change(
            "POST",
            "/pulls",
            json!({"title": "Our change", "head": "local", "base": "main"}),
        )
        .await;
    for number in [24, 26] {
        fake.push(&format!("{API}/issues"), issue(number));
    }
    for number in [25, 27] {
        add_pull(&fake, &commits, number).await;
    }
    fake.push(&format!("{API}/issues/comments"), comment(16, 24, 29));

    for _ in 0..2 {
        let report = world.update(&first, json!({})).await;
        assert_eq!(
            left_out(&report, "another number"),
            "issue 24 is #28, pull request 25 is #29"
        );
        assert_eq!(report["counts_match"], true, "{report:#}");
        for (number, expected) in [
            (24, "Ours 0"),
            (26, "Issue 26 0"),
            (27, "Issue 27 0"),
            (28, "Issue 24 1"),
        ] {
            assert_eq!(
                world
                    .shown(&format!("/issues/{number}"), "/title /comments")
                    .await,
                expected
            );
        }
        assert_eq!(
            world.shown("/git/refs/pull/25/head", "/object/sha").await,
            head
        );
        assert_eq!(world.shown("/pulls/29/files", "/filename").await, "25.txt");
        assert_eq!(world.rows("issues").await, 21);
    }
}

#[tokio::test]
async fn new_gitlab_items_do_not_collide_with_merge_requests_or_the_conversion() {
    let (world, fake) = (World::start().await, Fake::start().await);
    let commits = gitlab::add_project(&fake).await;
    let first = world
        .import(with(
            everything(&fake, "gitlab"),
            json!({"convert_ci": true}),
        ))
        .await;
    fake.push(&format!("{}/issues", gitlab::API), gitlab::issue(15));
    let request = json!({"source_branch": "other", "target_branch": "main", "sha": commits.fork});
    fake.push(
        &format!("{}/merge_requests", gitlab::API),
        with(gitlab::issue(4), request),
    );
    for path in ["4", "4/approvals"] {
        fake.put(format!("{}/merge_requests/{path}", gitlab::API), json!({}));
    }
    for _ in 0..2 {
        let report = world.update(&first, json!({})).await;
        assert_eq!(
            left_out(&report, "another number"),
            "issue 15 is #19, pull request 4 is #20"
        );
        let mut titles = Vec::new();
        for number in [15, 18, 19, 20] {
            titles.push(world.shown(&format!("/issues/{number}"), "/title").await);
        }
        assert_eq!(
            titles,
            [
                "Item 1",
                "Convert GitLab CI to workflows",
                "Item 15",
                "Item 4"
            ]
        );
    }
    assert_eq!(
        world.shown("/pulls/18/files", "/filename").await,
        ".devflow/workflows/gitlab-ci.yml"
    );
}

#[tokio::test]
async fn an_import_without_records_is_not_duplicated_or_overwritten() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let first = world.import(everything(&fake, "github")).await;
    world
        .forge
        .forge
        .db
        .execute(sql!("DELETE FROM import_records"))
        .await
        .unwrap();
    let as_released = sql!("UPDATE imports SET checkpoint = REPLACE(checkpoint, 'run_id', 'x')");
    world.forge.forge.db.execute(as_released).await.unwrap();
    edit(&fake, "issues", 3, json!({"title": "Theirs"}));
    let tip = fake.advance("main", "new.txt").await;
    let report = world.update(&first, json!({})).await;
    assert_eq!(counts(&report), COUNTS);
    assert!(report["notes"].to_string().contains("kept no records"));
    assert_eq!(left_out(&report, "the version here was kept"), "#3 (title)");
    assert_eq!(
        (world.tip("main").await, world.rows("issue_posts").await),
        (tip, 30)
    );
}

#[tokio::test]
async fn an_update_needs_an_owner_from_start_to_end() {
    let (world, (fake, _)) = (World::start().await, source().await);
    world
        .send("alice", "POST /orgs", json!({"username": "team"}), 201)
        .await;
    let set_role = async |role: &str| {
        let request = api::request("root", "PUT /orgs/team/memberships/bob");
        assert!(
            world
                .forge
                .send(request.json(&json!({"role": role})))
                .await
                .status
                < 300
        );
    };
    let first = world
        .import(with(
            everything(&fake, "github"),
            json!({"repo_owner": "team"}),
        ))
        .await;
    let (path, token) = (
        format!("/imports/{}", first["id"]),
        json!({"auth_token": TOKEN}),
    );
    let (update, retry) = (format!("POST {path}/update"), format!("POST {path}/retry"));
    world.send("bob", &update, token.clone(), 404).await;
    world
        .send("alice", &update, json!({"auth_token": "wrong"}), 422)
        .await;
    set_role("owner").await;
    fake.fail("/labels", Fault::Respond(429, Vec::new(), ""));
    world.send("bob", &update, token.clone(), 202).await;
    assert_eq!(world.after(0, &first).await["state"], "waiting");
    world.get("/repos/team/project").await;

    set_role("member").await;
    let requests = fake.requests("/");
    assert!(
        fields(&world.after(700, &first).await, "/state /message")
            .starts_with("failed the user who")
    );
    assert_eq!(fake.requests("/"), requests);
    world.send("bob", &retry, json!({}), 404).await;
    world
        .send("alice", &retry, json!({"packages": true}), 403)
        .await;
    api::call(&world.forge, "alice", &format!("DELETE {path}"), 204).await;
    assert_eq!(
        fields(&world.get(&path).await, "/state /updates"),
        "finished 0"
    );
    assert_eq!(
        (
            world.rows("issues").await,
            world.rows("module_secrets").await
        ),
        (15, 0)
    );
}

#[tokio::test]
async fn a_source_that_has_become_private_does_not_update_a_public_copy() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let private = fake.content().documents[API].clone();
    fake.put(
        API.to_owned(),
        with(private.clone(), json!({"private": false})),
    );
    let first = world.import(everything(&fake, "github")).await;
    fake.put(API.to_owned(), private);
    let update = format!("POST /imports/{}/update", first["id"]);
    world
        .send("alice", &update, json!({"auth_token": TOKEN}), 409)
        .await;
    world.change("PATCH", "", json!({"private": true})).await;
    assert_eq!(world.update(&first, json!({})).await["state"], "finished");
}

#[tokio::test]
async fn an_update_of_a_large_repository_asks_only_for_changes() {
    let (world, (fake, _)) = (World::start().await, source().await);
    (30..70).for_each(|it| fake.push(&format!("{API}/issues"), issue(it)));
    let first = world.import(everything(&fake, "github")).await;
    for (list, number) in [("issues", 50), ("pulls", 22)] {
        let change = json!({"title": "Renamed", "updated_at": "2100-01-01T00:00:00Z"});
        fake.edit(&format!("{API}/{list}"), ("number", json!(number)), change);
    }
    fake.content().requests.clear();
    let report = world.update(&first, json!({})).await;
    assert_eq!(
        ["/issues?", "/pulls?", "/issues/comments?"].map(|it| fake.requests(it)),
        [1, 2, 1]
    );
    assert_eq!(
        (counts(&report), &report["counts_match"]),
        (counts(&first), &json!(true)),
        "{report}"
    );
    for path in ["/issues/50", "/pulls/22"] {
        assert_eq!(world.shown(path, "/title").await, "Renamed");
    }
    world.update(&first, json!({"overwrite": true})).await;
    assert!(fake.requests("/issues?") > 10);
}
