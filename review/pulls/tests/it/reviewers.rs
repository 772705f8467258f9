//! Requested reviewers and code owners.

use platform_testkit::api::{call, send};
use serde_json::json;

use crate::review_pulls::{Harness, assert_has, column};

async fn requested(h: &Harness, number: u64) -> String {
    let pull = h.get(&format!("/pulls/{number}")).await;
    let mut names = Vec::from_iter(
        column(&pull["requested_reviewers"], "login")
            .split(' ')
            .map(str::to_owned),
    );
    names.sort();
    names.join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn reviews_are_requested_and_withdrawn() {
    let (h, _) = Harness::with_pull().await;
    assert_eq!(column(&h.get("/reviewers").await, "login"), "alice bob");
    for (user, method, names, status, after) in [
        ("carol", "POST", json!(["alice"]), 403, ""),
        ("bob", "POST", json!(["alice", "nobody"]), 422, ""),
        ("bob", "POST", json!(["bob"]), 422, ""),
        (
            "bob",
            "POST",
            json!(["Alice", "carol", "alice"]),
            201,
            "alice carol",
        ),
        ("bob", "POST", json!(["alice"]), 201, "alice carol"),
        ("carol", "DELETE", json!(["alice"]), 403, "alice carol"),
        ("carol", "DELETE", json!(["carol"]), 204, "alice"),
        ("bob", "DELETE", json!(["alice", "carol"]), 204, ""),
    ] {
        let line = format!("{method} /pulls/1/requested_reviewers");
        h.send(user, &line, json!({ "reviewers": names }), status)
            .await;
        assert_eq!(requested(&h, 1).await, after, "{user} {line} {names}");
    }
    assert_eq!(h.timeline(1).await.matches("review_requested").count(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owners_in_the_base_are_requested_once_when_it_is_ready() {
    let h = Harness::start().await;
    let owners = "* @Alice\n/docs/ bob@example.org @carol\n/docs/free.md\n!x @bob\n";
    h.commit(
        "main",
        &[(".github/CODEOWNERS", owners), ("CODEOWNERS", "* @bob\n")],
    )
    .await;
    let errors = &h.get("/codeowners/errors").await["errors"];
    assert_eq!(
        (column(errors, "line"), column(errors, "kind")),
        ("2 4".into(), "Unknown owner Invalid pattern".into())
    );
    assert_has(
        &errors[0],
        json!({ "column": 24, "path": ".github/CODEOWNERS" }),
    );
    h.call("alice", "GET /codeowners/errors?ref=missing", 404)
        .await;

    h.fork("carol").await;
    h.commit(
        "carol:topic",
        &[(".github/CODEOWNERS", "* @bob\n"), ("docs/free.md", "x\n")],
    )
    .await;
    let new = json!({ "title": "WIP: T", "head": "carol:topic", "base": "main" });
    h.send("carol", "POST /pulls", new, 201).await;
    assert_eq!(requested(&h, 1).await, "");
    h.send("carol", "PATCH /pulls/1", json!({ "title": "T" }), 201)
        .await;
    assert_eq!(requested(&h, 1).await, "alice");
    h.send(
        "alice",
        "DELETE /pulls/1/requested_reviewers",
        json!({ "reviewers": ["alice"] }),
        204,
    )
    .await;
    h.commit("carol:topic", &[("docs/a.md", "x\n")]).await;
    assert_eq!(requested(&h, 1).await, "bob");
    let owned = h
        .pulls
        .code_owners(&h.repository().await, &h.stored(1).await)
        .await
        .unwrap();
    let owned: Vec<_> = owned
        .iter()
        .map(|it| (it.line, it.paths.join(" ")))
        .collect();
    assert_eq!(
        owned,
        [(1, ".github/CODEOWNERS".into()), (2, "docs/a.md".into())]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_codeowners_of_other_forges_request_their_owners() {
    let h = Harness::start().await;
    h.commit("main", &[("src/old.c", "a\n")]).await;
    // Each file takes precedence over the one before it.
    let files = [
        (".GitHub/CODEOWNERS", "*.c @bob\n", ""),
        (
            ".gitlab/CODEOWNERS",
            "^[C] @bob\n*.c\n[D]\n/src @bob\n",
            "4",
        ),
        (".forgejo/CODEOWNERS", "src/.*\\\\.c bob\nx/.* @no\n", "2"),
        (".gitea/CODEOWNERS", "!docs/.* @bob\n", ""),
    ];
    for (index, (path, text, lines)) in files.into_iter().enumerate() {
        h.commit("main", &[(path, text)]).await;
        let errors = &h.get("/codeowners/errors").await["errors"];
        assert_eq!(column(errors, "line"), lines, "{path}");
        let branch = format!("b{index}");
        h.commit(&branch, &[("src/new.c", "b\n")]).await;
        let number = h.open("alice", &branch).await;
        assert_eq!(requested(&h, number).await, "bob", "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn codeowners_works_however_it_was_saved() {
    let (h, text) = (Harness::start().await, "*.txt\t@BOB \r\n# é\r\nbad\towner");
    let utf16 = format!("\u{feff}{text}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let variants = [
        ("docs/codeowners", format!("\u{feff}{text}").into_bytes()),
        ("CodeOwners", utf16),
        (
            ".gitea/CODEOWNERS",
            b"*.txt @bob\r# \xe9\rbad owner\r".to_vec(),
        ),
    ];
    for (index, (path, content)) in variants.into_iter().enumerate() {
        h.checkout("main").await;
        std::fs::create_dir_all(h.work.join(path).parent().unwrap()).unwrap();
        std::fs::write(h.work.join(path), content).unwrap();
        h.commit_here(&[]).await;
        h.push("main").await;
        assert_has(
            &h.get("/codeowners/errors").await["errors"][0],
            json!({ "path": path, "line": 3 }),
        );
        h.commit(&format!("b{index}"), &[("a.txt", "a\n")]).await;
        assert_eq!(
            requested(&h, h.open("alice", &format!("b{index}")).await).await,
            "bob",
            "{path}"
        );
    }
}

async fn create_teams(h: &Harness) -> Vec<serde_json::Value> {
    let mut ids = Vec::new();
    for (name, permission, is_granted) in [
        ("devs", "write", true),
        ("readers", "read", true),
        ("others", "write", false),
    ] {
        let team = json!({ "name": name, "permission": permission, "includes_all_repositories": is_granted });
        ids.push(
            send(&h.forge, "alice", "POST /orgs/acme/teams", team, 201)
                .await
                .json()["id"]
                .take(),
        );
    }
    ids
}

#[tokio::test(flavor = "multi_thread")]
async fn teams_review_and_only_members_see_them() {
    let (h, pulls) = (Harness::start().await, "/repos/acme/project/pulls");
    send(
        &h.forge,
        "alice",
        "POST /orgs",
        json!({ "username": "acme" }),
        201,
    )
    .await;
    h.commit(
        "main",
        &[("CODEOWNERS", "* @Acme/Devs @acme/readers @other/devs\n")],
    )
    .await;
    h.commit("topic", &[("a.txt", "a\n")]).await;
    h.send(
        "alice",
        "POST /forks",
        json!({ "organization": "acme" }),
        202,
    )
    .await;
    let ids = create_teams(&h).await;
    let new = json!({ "title": "T", "head": "topic", "base": "main" });
    let created = send(&h.forge, "alice", &format!("POST {pulls}"), new, 201)
        .await
        .json();
    assert_eq!(
        column(&created["requested_reviewers_teams"], "name"),
        "devs"
    );
    let line = format!("POST {pulls}/1/requested_reviewers");
    send(
        &h.forge,
        "alice",
        &line,
        json!({ "team_reviewers": ["others"] }),
        422,
    )
    .await;
    let requests = send(
        &h.forge,
        "alice",
        &line,
        json!({ "team_reviewers": ["Readers"] }),
        201,
    )
    .await;
    assert_has(
        &requests.json()[0],
        json!({ "state": "REQUEST_REVIEW", "team": { "name": "readers" } }),
    );
    call(&h.forge, "alice", &format!("DELETE /teams/{}", ids[0]), 204).await;
    for (user, teams) in [("alice", "readers"), ("carol", "")] {
        let pull = call(&h.forge, user, &format!("GET {pulls}/1"), 200)
            .await
            .json();
        assert_eq!(column(&pull["requested_reviewers_teams"], "name"), teams);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_owns_its_files_after_renames_until_it_loses_access() {
    let (h, pulls) = (Harness::start().await, "/repos/corp/project/pulls");
    let change = async |line: &str, body, status| send(&h.forge, "alice", line, body, status).await;
    change("POST /orgs", json!({ "username": "acme" }), 201).await;
    h.commit("main", &[("CODEOWNERS", "* @Acme/Devs\n")]).await;
    h.commit("topic", &[("a.txt", "a\n")]).await;
    h.send(
        "alice",
        "POST /forks",
        json!({ "organization": "acme" }),
        202,
    )
    .await;
    let edit = format!("PATCH /teams/{}", create_teams(&h).await[0]);
    change(&edit, json!({ "name": "core" }), 200).await;
    change("POST /orgs/acme/rename", json!({ "new_name": "corp" }), 204).await;
    change("POST /orgs", json!({ "username": "acme" }), 201).await;
    let other = json!({ "name": "devs", "permission": "write", "includes_all_repositories": true });
    change("POST /orgs/corp/teams", other, 201).await;
    let new = json!({ "title": "T", "head": "topic", "base": "main" });
    let pull = change(&format!("POST {pulls}"), new, 201).await.json();
    assert_eq!(column(&pull["requested_reviewers_teams"], "name"), "core");

    let repository = h
        .forge
        .forge
        .repositories
        .find("corp", "project")
        .await
        .unwrap()
        .unwrap();
    let pull = h.pulls.find(&repository, 1).await.unwrap().unwrap();
    let problem = async || {
        let files = h
            .pulls
            .code_owners(&repository, &pull)
            .await
            .unwrap()
            .remove(0);
        assert!(files.is_orphaned);
        files.problem.unwrap()
    };
    assert!(problem().await.contains("no member who can approve"));
    change(&edit, json!({ "includes_all_repositories": false }), 200).await;
    assert!(problem().await.contains("has passed to someone else"));
    assert_eq!(h.pulls.requested(&pull).await.unwrap(), []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_counts_only_while_its_reviewer_may_read() {
    let (h, _) = Harness::with_pull().await;
    h.send(
        "alice",
        "POST /pulls/1/requested_reviewers",
        json!({ "reviewers": ["carol"] }),
        201,
    )
    .await;
    send(
        &h.forge,
        "alice",
        "PATCH /repos/alice/project",
        json!({ "private": true }),
        200,
    )
    .await;
    assert_eq!(requested(&h, 1).await, "");
    h.send(
        "alice",
        "PUT /collaborators/carol",
        json!({ "permission": "read" }),
        204,
    )
    .await;
    assert_eq!(requested(&h, 1).await, "carol");
}
