//! Imports from a server with GitLab's API.

use platform_testkit::Browser;
use platform_testkit::git::commit;
use serde_json::{Value, json};

use crate::integrations_import::fake::{Commits, Fake, TOKEN};
use crate::integrations_import::{World, counts, everything, fields, left_out, with};

pub(crate) const API: &str = "/api/v4/projects/acme%2Fproject";

fn user(id: u64) -> Value {
    json!({"id": id, "username": format!("user{id}")})
}

pub(crate) fn issue(iid: u64) -> Value {
    json!({
        "id": 500 + iid, "iid": iid, "title": format!("Item {iid}"), "description": null, "state": "opened",
        "author": user(1), "created_at": format!("2020-01-{iid:02}T10:00:00.250Z"), "user_notes_count": 0,
    })
}

fn note(id: u64, changes: Value) -> Value {
    let note = json!({"id": id, "body": format!("note {id}"), "author": user(2), "system": false,
        "created_at": "2020-02-01T10:00:00.000+01:00"});
    with(note, changes)
}

fn add_merge_requests(fake: &Fake, commits: &Commits) {
    let request = |iid, branch, head, changes| {
        let branches = json!({"source_branch": branch, "target_branch": "main", "sha": head,
            "source_project_id": 7, "target_project_id": 7});
        with(with(issue(iid), branches), changes)
    };
    let merged =
        json!({"state": "merged", "merge_user": user(2), "merge_commit_sha": commits.merge});
    let requests = [
        request(
            1,
            "feature",
            &commits.feature,
            json!({"user_notes_count": 3, "draft": true}),
        ),
        request(2, "gone", &commits.merged, merged),
        request(
            3,
            "fork",
            &commits.fork,
            json!({"source_project_id": null, "state": "closed"}),
        ),
    ];
    fake.put(format!("{API}/merge_requests"), json!(requests));
    for iid in 1..=3 {
        let url = format!("{API}/merge_requests/{iid}");
        let approvals = Vec::from_iter((iid == 2).then(|| json!({"user": user(2)})));
        fake.put(
            format!("{url}/approvals"),
            json!({"approved_by": approvals}),
        );
        fake.put(url, json!({"diff_refs": {"base_sha": commits.root}}));
    }
    let position = json!({"resolved": true, "resolved_by": user(1), "position": {"head_sha": commits.feature,
        "old_path": "a.txt", "new_path": "a.txt", "old_line": 2, "new_line": null}});
    let discussions = json!([
        {"id": "d1", "notes": [note(10, position.clone()), note(11, position)]},
        {"id": "d2", "notes": [note(12, json!({}))]},
    ]);
    fake.put(format!("{API}/merge_requests/1/discussions"), discussions);
}

pub(crate) async fn add_project(fake: &Fake) -> Commits {
    let heads = [1, 2, 3].map(|iid| format!("refs/merge-requests/{iid}/head"));
    let commits = fake.project([&heads[0], &heads[1], &heads[2]]).await;
    commit(
        &fake.directory("acme/project.git"),
        ".gitlab-ci.yml",
        "test:\n  script: make test\n",
    )
    .await;
    let project =
        json!({"path": "project", "path_with_namespace": "acme/project", "visibility": "internal"});
    fake.put(API.to_owned(), project.clone());
    fake.put("/api/v4/groups/acme/projects".to_owned(), json!([project]));
    fake.put(
        format!("{API}/labels"),
        json!([{"name": "bug", "color": "#FF0000"}]),
    );
    fake.put(
        format!("{API}/milestones"),
        json!([{"title": "1.0", "state": "active", "due_date": "2020-05-01"}]),
    );
    let mut issues = Vec::from_iter((1..=14).map(issue));
    issues[0] = with(
        issue(1),
        json!({"user_notes_count": 2, "author": {"id": 9, "username": "ghost"}}),
    );
    issues[13] = with(issue(14), json!({"confidential": true}));
    fake.put(format!("{API}/issues"), json!(issues));
    let notes = [
        note(1, json!({"system": true})),
        note(2, json!({})),
        note(3, json!({"internal": true})),
    ];
    fake.put(
        format!("{API}/issues/1/discussions"),
        json!([{"id": "d0", "notes": notes}]),
    );
    add_merge_requests(fake, &commits);
    let link = json!({"name": "a]b", "url": fake.url("/files/a b>")});
    fake.put(
        format!("{API}/releases"),
        json!([{"tag_name": "v1", "description": "Notes", "assets": {"links": [link]}}]),
    );
    commits
}

#[tokio::test]
async fn a_project_is_imported_without_what_is_confidential() {
    let (world, fake) = (World::start().await, Fake::start().await);
    add_project(&fake).await;
    let group = json!({"clone_addr": fake.url("/acme/"), "service": "GitLab", "auth_token": TOKEN});
    let found = world
        .send("alice", "POST /imports/discover", group, 200)
        .await;
    assert_eq!(
        fields(&found, "/clone_addr /private"),
        format!("{} true", fake.url("/acme/project"))
    );
    let changes = json!({"clone_addr": fake.url("/acme/project/-/tree/main"), "convert_ci": true});
    let report = world
        .import(with(everything(&fake, "gitlab"), changes))
        .await;
    assert_eq!(
        counts(&report),
        "branches 2, tags 1, lfs_objects 0, labels 1, milestones 1, issues 13 of 14, pull_requests 3, \
         comments 2 of 3, reviews 3, review_comments 2, releases 1, release_assets 0"
    );
    assert_eq!(
        [
            left_out(&report, "Confidential"),
            left_out(&report, "Internal")
        ],
        ["#14", "#1"]
    );
    assert!(fields(&report, "/notes/0").contains("14 was added"));

    let first = world.copied("/issues/1").await;
    assert_eq!(
        fields(&first, "/user/login /created_at /comments"),
        "Ghost 2020-01-01T10:00:00Z 1"
    );
    assert_eq!(
        fields(&world.copied("/issues/1/comments").await, "/created_at"),
        "2020-02-01T09:00:00Z"
    );
    assert_eq!(
        fields(
            &world.copied("/pulls?state=all&sort=oldest").await,
            "/number /state /draft /merged"
        ),
        "15 open true false, 16 closed false true, 17 closed false false, 18 open false false"
    );
    assert_eq!(
        fields(&world.copied("/pulls/17/files").await, "/filename"),
        "fork.txt"
    );
    assert_eq!(
        fields(&world.copied("/pulls/16/reviews").await, "/state"),
        "APPROVED"
    );
    let refs = fields(&world.copied("/git/refs").await, "/ref");
    assert!(
        refs.contains("refs/pull/17/head") && !refs.contains("merge-requests"),
        "{refs}"
    );
    let page = Browser::sign_in(&world.forge, "alice")
        .await
        .page("/alice/project/pulls/15/files")
        .await;
    assert!(page.contains("note 11") && page.to_lowercase().contains("resolved"));
    let notes = format!("Notes\n\n- [a\\]b](<{}>)", fake.url("/files/a%20b%3E"));
    assert_eq!(world.copied("/releases/tags/v1").await["body"], notes);

    assert_eq!(
        fields(&world.copied("/pulls/18").await, "/user/login /mergeable"),
        "alice true"
    );
    let files = fields(&world.copied("/pulls/18/files").await, "/filename");
    assert_eq!(files, ".devflow/workflows/gitlab-ci.yml");
}

#[tokio::test]
async fn an_update_does_not_count_the_pull_request_that_converts_ci_files() {
    let (world, fake) = (World::start().await, Fake::start().await);
    add_project(&fake).await;
    let options = with(everything(&fake, "gitlab"), json!({"convert_ci": true}));
    let first = world.import(options).await;
    assert_eq!(world.copied("/pulls/18").await["state"], "open");
    let counts = counts(&world.update(&first, json!({})).await);
    assert!(counts.contains("pull_requests 3,"), "{counts}");
}

#[tokio::test]
async fn uploads_are_copied_and_their_links_rewritten() {
    let (world, fake) = (World::start().await, Fake::start().await);
    fake.init("acme/project.git", "a.txt", "a").await;
    fake.put(
        API.to_owned(),
        json!({"path": "project", "path_with_namespace": "acme/project"}),
    );
    let directory = format!("/uploads/{}", "0a".repeat(16));
    let text = format!("![a]({directory}/a.png) [b]({directory}/lost.zip)");
    fake.put(
        format!("{API}/issues"),
        json!([with(issue(1), json!({"description": text}))]),
    );
    fake.put(format!("{API}{directory}/a.png"), json!("picture"));
    let report = world.import(everything(&fake, "gitlab")).await;
    assert!(counts(&report).contains("attachments 1 of 2"), "{report:#}");
    assert!(left_out(&report, "could not be copied").starts_with("#1 lost.zip"));
    let issue = world.copied("/issues/1").await;
    let link = format!("/attachments/{}", fields(&issue, "/assets/0/uuid"));
    assert_eq!(
        issue["body"],
        format!("![a]({link}) [b]({directory}/lost.zip)")
    );
    let download = platform_testkit::Request::get(&link).by("alice");
    assert_eq!(world.forge.send(download).await.text(), "picture");
}

#[tokio::test]
async fn projects_of_one_name_are_told_apart_by_their_subgroups() {
    let (world, fake) = (World::start().await, Fake::start().await);
    let projects = ["g/a/api", "g/api", "g/b/api", "g/b/web"]
        .map(|path| json!({"path": path.rsplit('/').next(), "path_with_namespace": path}));
    fake.put("/api/v4/groups/g/projects".to_owned(), json!(projects));
    let body = with(
        everything(&fake, "gitlab"),
        json!({"clone_addr": fake.url("/g")}),
    );
    let found = world
        .send("alice", "POST /imports/discover", body, 200)
        .await;
    assert_eq!(fields(&found, "/name"), "a-api, api, b-api, web");
}

/// Imports a squashed request, a closed one and one whose commits are gone, none with a ref or a branch.
#[tokio::test]
async fn merge_requests_whose_refs_have_expired_keep_their_own_diffs() {
    let (world, fake) = (World::start().await, Fake::start().await);
    let root = add_project(&fake).await.root;
    let reviewed = fake.commit_on(&root, "draft.txt").await;
    let (squashed, closed) = (
        fake.commit_on(&root, "own.txt").await,
        fake.commit_on(&root, "closed.txt").await,
    );
    let squash = fake.advance("main", "own.txt").await;
    let lost_squash = fake.advance("main", "lost.txt").await;
    for (iid, state, head, merge) in [
        (4, "merged", squashed.clone(), Some(squash)),
        (5, "closed", closed, None),
        (6, "merged", "ab".repeat(20), Some(lost_squash)),
    ] {
        let request = json!({"state": state, "sha": head, "squash_commit_sha": merge, "source_branch": "gone",
            "target_branch": "main", "user_notes_count": u64::from(iid == 4)});
        fake.push(&format!("{API}/merge_requests"), with(issue(iid), request));
        let url = format!("{API}/merge_requests/{iid}");
        fake.put(format!("{url}/approvals"), json!({}));
        fake.put(url, json!({"diff_refs": {"base_sha": root}}));
    }
    let position =
        json!({"position": {"head_sha": reviewed, "new_path": "draft.txt", "new_line": 1}});
    fake.put(
        format!("{API}/merge_requests/4/discussions"),
        json!([{"id": "d", "notes": [note(20, position)]}]),
    );
    let report = world.import(everything(&fake, "gitlab")).await;
    for (number, files) in [(18, "own.txt"), (19, "closed.txt"), (20, "lost.txt")] {
        let changed = world.copied(&format!("/pulls/{number}/files")).await;
        assert_eq!(fields(&changed, "/filename"), files);
    }
    assert_eq!(world.copied("/pulls/18").await["head"]["sha"], squashed);
    assert_eq!(left_out(&report, "of their merge commit"), "#20");
    assert_eq!(left_out(&report, "no longer has the commits"), "");
    let review = &world.copied("/pulls/18/reviews").await[0]["id"];
    let comments = world
        .copied(&format!("/pulls/18/reviews/{review}/comments"))
        .await;
    assert!(
        fields(&comments, "/diff_hunk").contains("+new"),
        "{comments}"
    );
    let kept = world.copied("/git/refs/import").await;
    assert_eq!(fields(&kept, "/ref"), format!("refs/import/{reviewed}"));
}

#[tokio::test]
async fn a_public_project_finishes_without_the_comments_that_need_a_token() {
    let (world, fake) = (World::start().await, Fake::start().await);
    add_project(&fake).await;
    fake.content().token.clear();
    fake.fail_always("/discussions", 401);
    let report = world
        .import(with(everything(&fake, "gitlab"), json!({"auth_token": ""})))
        .await;
    assert!(
        counts(&report).contains("pull_requests 3, reviews 1"),
        "{report:#}"
    );
    let missing = left_out(&report, "did not serve all their comments");
    assert!(missing.starts_with("#1 (the source needs a valid token") && missing.contains("#15"));

    fake.content().broken.clear();
    TOKEN.clone_into(&mut fake.content().token);
    let report = world.update(&report, json!({})).await;
    assert!(
        counts(&report).contains("comments 2 of 3, reviews 3, review_comments 2"),
        "{report:#}"
    );
    assert_eq!(
        fields(&world.copied("/issues/1/comments").await, "/body"),
        "note 2"
    );
}

#[tokio::test]
async fn emoji_become_reactions() {
    let (world, fake) = (World::start().await, Fake::start().await);
    add_project(&fake).await;
    let emoji = |name: &str| json!({"name": name, "user": user(2)});
    fake.put(
        format!("{API}/issues/1/award_emoji"),
        json!([emoji("thumbsup_tone2"), emoji("unicorn")]),
    );
    fake.put(
        format!("{API}/issues/1/notes/2/award_emoji"),
        json!([emoji("tada")]),
    );
    let report = world.import(everything(&fake, "gitlab")).await;
    assert!(counts(&report).ends_with("reactions 2"), "{report:#}");
    assert_eq!(left_out(&report, "an emoji"), "#1");
    assert_eq!(
        fields(&world.copied("/issues/1/reactions").await, "/content"),
        "+1"
    );
    let comment = &world.copied("/issues/1/comments").await[0]["id"];
    let reactions = world
        .copied(&format!("/issues/comments/{comment}/reactions"))
        .await;
    assert_eq!(fields(&reactions, "/content"), "hooray");
}
