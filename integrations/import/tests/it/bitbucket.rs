//! Imports from a server with Bitbucket Cloud's API.

use platform_testkit::Browser;
use platform_testkit::git::git;
use serde_json::{Value, json};

use crate::integrations_import::fake::{Commits, Fake};
use crate::integrations_import::{World, counts, everything, fields, left_out, with};

const API: &str = "/api/2.0/repositories/acme/project";
const TIME: &str = "2020-01-01T10:00:00.123456+00:00";

fn user(name: &str) -> Value {
    json!({"uuid": format!("{{{name}}}"), "nickname": name})
}

fn comment(id: u64, changes: Value) -> Value {
    let text = json!({"raw": format!("comment {id}")});
    with(
        json!({"id": id, "content": text, "user": user("two"), "created_on": TIME}),
        changes,
    )
}

fn pull(id: u64, state: &str, [repository, branch, head, base]: [&str; 4]) -> Value {
    let end = |repository: &str, branch: &str, commit: &str| {
        let repository = (!repository.is_empty()).then(|| json!({"full_name": repository}));
        json!({"repository": repository, "branch": {"name": branch}, "commit": {"hash": &commit[..12]}})
    };
    json!({
        "id": id, "title": "A change", "summary": {"raw": "Why"}, "state": state, "author": user("one"),
        "created_on": TIME, "comment_count": if id == 1 { 4 } else { 0 },
        "source": end(repository, branch, head), "destination": end("acme/project", "main", base),
    })
}

async fn source(fake: &Fake) -> Commits {
    let commits = fake
        .project(["refs/hidden/1", "refs/hidden/2", "refs/heads/idea"])
        .await;
    git(
        &fake.directory(""),
        &[
            "clone",
            "-q",
            "-b",
            "idea",
            "acme/project.git",
            "two/project.git",
        ],
    )
    .await;
    git(
        &fake.directory("acme/project.git"),
        &["branch", "-D", "idea"],
    )
    .await;
    fake.put(
        API.to_owned(),
        json!({"full_name": "acme/project", "is_private": true}),
    );
    for id in 1..=5 {
        let participants = json!([{"user": user("two"), "approved": id == 2, "state": null}]);
        fake.put(
            format!("{API}/pullrequests/{id}"),
            json!({"participants": participants}),
        );
    }
    add_pulls(fake, &commits);
    commits
}

fn add_pulls(fake: &Fake, commits: &Commits) {
    let (root, lost) = (&commits.root, &"ab".repeat(20));
    let merge = json!({"merge_commit": {"hash": &commits.merge[..12]}, "closed_by": user("two")});
    let pulls = [
        pull(
            1,
            "OPEN",
            ["acme/project", "feature", &commits.feature, root],
        ),
        with(
            pull(2, "MERGED", ["acme/project", "gone", &commits.merged, root]),
            merge,
        ),
        pull(3, "OPEN", ["two/project", "idea", &commits.fork, root]),
        pull(4, "DECLINED", ["", "lost", lost, root]),
        pull(5, "OPEN", ["deleted/project", "lost", lost, root]),
    ];
    fake.put(format!("{API}/pullrequests"), json!(pulls));
    let comments = [
        comment(
            1,
            json!({"inline": {"path": "a.txt", "from": null, "to": 2}, "deleted": true}),
        ),
        comment(2, json!({"parent": {"id": 1}})),
        comment(3, json!({"parent": {"id": 2}})),
        comment(4, json!({})),
        comment(5, json!({"pending": true})),
    ];
    fake.put(format!("{API}/pullrequests/1/comments"), json!(comments));
}

#[tokio::test]
async fn pull_requests_are_found_by_short_ids_and_fetched_from_their_forks() {
    let (world, fake) = (World::start().await, Fake::start().await);
    let commits = source(&fake).await;
    let email = json!({"auth_username": "alice@example.org"});
    let report = world
        .import(with(everything(&fake, "bitbucket"), email))
        .await;
    assert_eq!(
        counts(&report),
        "branches 2, tags 1, lfs_objects 0, pull_requests 5, comments 1, reviews 3, review_comments 2"
    );
    assert_eq!(left_out(&report, "no longer has the commits"), "#4, #5");
    assert!(fields(&report, "/notes/0").contains("no longer has issues or wikis"));
    assert_eq!(fake.requests("/issues") + fake.requests("wiki"), 0);
    let browser = Browser::sign_in(&world.forge, "alice").await;
    for (number, files) in [
        (1, "a.txt"),
        (2, "merged.txt"),
        (3, "fork.txt"),
        (4, ""),
        (5, ""),
    ] {
        assert_eq!(
            fields(
                &world.copied(&format!("/pulls/{number}/files")).await,
                "/filename"
            ),
            files
        );
        browser
            .page(&format!("/alice/project/pulls/{number}"))
            .await;
    }
    assert_eq!(
        world.copied("/pulls/2").await["merge_commit_sha"],
        commits.merge
    );
    let page = browser.page("/alice/project/pulls/1/files").await;
    assert!(page.contains("comment 2") && page.contains("comment 3"));
}
