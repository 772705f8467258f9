//! Searching repositories, and the counts and parents in their models.

use serde_json::json;

use crate::api_client::{call, listed, send};
use crate::clone_and_push::filled;
use crate::git::{commit, git};

#[tokio::test(flavor = "multi_thread")]
async fn every_filter_and_order_is_obeyed() {
    let forge = filled().await;
    forge.user("bob").await;
    for new in [
        json!({"name": "notes", "description": "Hello ÜBER 100%", "auto_init": true}),
        json!({"name": "secret", "private": true}),
    ] {
        send(&forge, "alice", "POST /user/repos", new, 201).await;
    }
    send(
        &forge,
        "bob",
        "POST /repos/alice/notes/forks",
        json!({"name": "copy"}),
        202,
    )
    .await;
    let archive = json!({"archived": true, "description": ""});
    send(&forge, "bob", "PATCH /repos/bob/copy", archive, 200).await;
    commit(&forge.path("work"), "late.txt", "late").await;
    git(&forge.path("work"), &["push", "origin", "main"]).await;
    for (query, expected) in [
        ("", "copy notes project secret"),
        ("mode=fork", "copy"),
        ("mode=source", "notes project secret"),
        ("mode=mirror", ""),
        ("mode=collaborative", ""),
        ("template=true", ""),
        ("topic=true&q=notes", ""),
        ("archived=true", "copy"),
        ("archived=False&private=false", "notes project"),
        ("q=Alice/Pro", "project"),
        ("q=bob/", "copy"),
        ("q=copy,+secret", "copy secret"),
        ("q=hello", ""),
        ("q=hELLO+%C3%BCber&includeDesc=true", "notes"),
        ("q=%25&includeDesc=true", "notes"),
        ("sort=size&mode=source", "secret notes project"),
        (
            "sort=git_size&order=desc&mode=source",
            "project notes secret",
        ),
        ("sort=updated&order=desc&q=project,notes", "project notes"),
    ] {
        let found = listed(&forge, "alice", &format!("/repos/search?{query}"), "name").await;
        assert_eq!(found, expected, "{query}");
    }
    let second = "GET /repos/search?sort=size&mode=source&limit=1&page=2";
    let second = call(&forge, "alice", second, 200).await;
    assert_eq!(second.json()["data"][0]["name"], "notes");
    assert_eq!(second.header("x-hasmore"), Some("true"));
}

#[tokio::test(flavor = "multi_thread")]
async fn forks_and_parents_are_counted_and_named_if_the_viewer_sees_them() {
    let forge = filled().await;
    for name in ["bob", "carol"] {
        forge.user(name).await;
        call(&forge, name, "POST /repos/alice/project/forks", 202).await;
    }
    let hide = json!({"private": true});
    let hidden = send(
        &forge,
        "carol",
        "PATCH /repos/carol/project",
        hide.clone(),
        200,
    )
    .await;
    for (user, count, status) in [("", 1, 404), ("carol", 2, 200)] {
        let project = call(&forge, user, "GET /repos/alice/project", 200).await;
        assert_eq!(project.json()["forks_count"], count);
        call(
            &forge,
            user,
            &format!("GET /repositories/{}", hidden.json()["id"]),
            status,
        )
        .await;
    }
    let parent =
        async || call(&forge, "", "GET /users/bob/repos", 200).await.json()[0]["parent"].take();
    assert_eq!(parent().await["full_name"], "alice/project");
    send(&forge, "alice", "PATCH /repos/alice/project", hide, 200).await;
    assert!(parent().await.is_null());
}
