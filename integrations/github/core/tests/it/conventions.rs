use std::collections::BTreeMap;
use std::time::Duration;

use axum::Extension;
use axum::extract::Path;
use axum::response::Response;
use domain::tokens::JobGrant;
use frontend_code::CodeModule;
use frontend_core::permission::{Read, Repo, Write};
use frontend_core::setup::RepositorySetups;
use github_core::models::Repository;
use github_core::{Context, Media, Paging, Patch, Result, Routes, ok};
use github_testkit::Client;
use platform_testkit::pulls::Project;
use serde::Deserialize;
use serde_json::json;

async fn parameters(Path(all): Path<BTreeMap<String, String>>) -> Response {
    ok(&all)
}

async fn numbers(Path(count): Path<u64>, paging: Paging) -> Response {
    let (page, total) = paging.cut((0..count).collect());
    paging.respond_counted("numbers", &page, total)
}

async fn media(media: Media, _: Extension<RepositorySetups>) -> Response {
    media.respond(format!("{media:?}"))
}

async fn repository(cx: Context, repo: Repo<Read>) -> Result {
    Ok(ok(&Repository::load_full(&cx, &repo).await?))
}

async fn pages(cx: Context, repo: Repo<Read>) -> Response {
    ok(&[
        cx.urls.blob_html(&repo, "topic/x", "a b/c#.txt"),
        cx.urls.tree_html(&repo, "topic/x", "a b"),
        cx.urls.tree_html(&repo, "main", ""),
        cx.urls.raw(&repo, "topic/x", "a b/c#.txt"),
    ])
}

#[derive(Deserialize)]
struct Change {
    size: u32,
}

async fn change(_: Repo<Write>, Patch(body, nulls): Patch<Change>) -> Response {
    ok(&(body.size, nulls.contains("note")))
}

async fn start() -> (Project, Client) {
    let project = github_testkit::project(|_| {
        let routes = Routes::new()
            .get("/commits/{*ref}", parameters)
            .get("/commits/{*sha}/status", parameters)
            .post("/commits/{*sha}/rename", parameters)
            .get("/contents/{*path?}", parameters)
            .get("/numbers/{count}", numbers)
            .post("/graphql", media)
            .get("/repos/{owner}/{repo}", repository)
            .get("/repos/{owner}/{repo}/pages", pages)
            .patch("/repos/{owner}/{repo}", change);
        (vec![Box::new(CodeModule)], routes)
    })
    .await;
    let alice = Client::new(&project.forge).by("alice");
    (project, alice)
}

#[tokio::test]
async fn requests_find_their_route_and_media_type() {
    let (_project, alice) = start().await;
    for (path, expected) in [
        ("/commits/heads/a/b", json!({ "ref": "heads/a/b" })),
        (
            "/commits/heads/a%2Fb/status/",
            json!({ "sha": "heads/a/b" }),
        ),
        ("/commits/ci%2Fstatus", json!({ "ref": "ci/status" })),
        ("/commits/status", json!({ "ref": "status" })),
        ("/contents/a/b%252F?x=/", json!({ "path": "a/b%2F" })),
        ("/contents/", json!({})),
    ] {
        assert_eq!(alice.get(path).await, expected, "{path}");
    }
    for line in [
        "GET /gists",
        "GET /numbers/x",
        "DELETE /commits/a",
        "GET /commits/a/rename",
    ] {
        let message = alice.call(line, 404).await.message();
        assert!(
            message.contains(&format!("does not serve {line}")),
            "{message}"
        );
    }
    assert_eq!(
        alice.call("GET /repos/alice/missing", 404).await.message(),
        "Not Found"
    );
    assert_eq!(alice.get("/routes").await[0], "GET /commits/{ref}");
    for (accept, expected) in [
        ("application/vnd.github.merge-info-preview+json", "Json"),
        (
            "application/vnd.github+json, application/vnd.github.v3.diff",
            "Diff",
        ),
        ("application/vnd.github.raw+json; q=1", "Raw"),
    ] {
        for line in ["POST /api/graphql", "POST /graphql"] {
            assert_eq!(alice.accept(accept).call(line, 200).await.text(), expected);
        }
    }
    for accept in [
        "application/vnd.github.raw",
        "application/vnd.github.v3.raw",
    ] {
        let response = alice.accept(accept).call("POST /graphql", 200).await;
        assert!(response.header("content-type").unwrap().starts_with(accept));
    }
    alice.by("").call("POST /api/graphql", 401).await;
}

#[tokio::test]
async fn lists_have_links_and_entity_tags() {
    let (project, alice) = start().await;
    let line = "GET /numbers/5?page=2&per_page=2&x=a,b";
    let page = alice.call(line, 200).await;
    assert_eq!(page.json(), json!({ "total_count": 5, "numbers": [2, 3] }));
    let url = "http://forge.example/api/v3/numbers/5?per_page=2&x=a%2Cb";
    let links = [("prev", 1), ("next", 3), ("last", 3), ("first", 1)]
        .map(|(relation, page)| format!("<{url}&page={page}>; rel=\"{relation}\""));
    assert_eq!(page.header("link").unwrap(), links.join(", "));
    assert_eq!(
        alice.get("/numbers/500?per_page=999&page=2").await["numbers"][0],
        100
    );

    let caching = alice.header(
        "If-None-Match",
        &format!("W/{}", page.header("etag").unwrap()),
    );
    assert!(caching.call(line, 304).await.body.is_empty());
    assert_eq!(
        caching.call("GET /numbers/5", 200).await.header("link"),
        None
    );
    let head = alice.call(&line.replace("GET", "HEAD"), 200).await;
    assert!(head.body.is_empty());
    for name in [
        "etag",
        "content-length",
        "x-github-enterprise-version",
        "x-ratelimit-limit",
    ] {
        assert_eq!(head.header(name).unwrap(), page.header(name).unwrap());
    }

    let user = project.forge.user("dave").await;
    for (scope, reported) in [
        (
            "write:repository",
            Some("delete_repo, read:org, repo, workflow"),
        ),
        ("read:repository", None),
    ] {
        let token = project
            .forge
            .token(&user, &[scope, "read:organization"])
            .await;
        let response = alice.token(&token).call(line, 200).await;
        assert_eq!(response.header("x-oauth-scopes"), reported);
    }
}

#[tokio::test]
async fn errors_have_the_texts_that_clients_match() {
    let (project, alice) = start().await;
    let (form, body) = (
        "application/x-www-form-urlencoded",
        br#"{"size":"2","note":null}"#,
    );
    assert_eq!(
        alice.upload("PATCH ~", form, body, 200).await.json(),
        json!([2, true])
    );
    assert_eq!(
        alice.upload("PATCH ~", form, b"{", 400).await.message(),
        "Problems parsing JSON"
    );
    let invalid = alice.call("PATCH ~", 422).await.json();
    assert_eq!(
        [&invalid["message"], &invalid["status"]],
        ["Validation Failed", "422"]
    );
    let error = &invalid["errors"][0];
    assert_eq!([&error["field"], &error["code"]], ["size", "missing_field"]);
    assert_eq!(
        alice.by("").call("PATCH ~", 401).await.message(),
        "Requires authentication"
    );
    assert_eq!(
        alice.token("wrong").call("GET ~", 401).await.message(),
        "Bad credentials"
    );

    let forge = &project.forge.forge;
    let grant = JobGrant::new(&project.repository().await, &[]);
    let expires = forge.db.now().plus(Duration::from_secs(3600));
    let (secret, statements) = forge.tokens.create_for_job(1, grant, expires);
    forge.db.execute(Vec::from(statements)).await.unwrap();
    let message = alice
        .token(secret.reveal())
        .call("PATCH ~", 403)
        .await
        .message();
    assert!(
        message.starts_with("Resource not accessible by integration"),
        "{message}"
    );
    assert!(message.contains("`contents: write`"), "{message}");

    project
        .send("alice", "PATCH ", json!({ "archived": true }), 200)
        .await;
    assert!(
        alice
            .call("PATCH ~", 403)
            .await
            .message()
            .contains("archived")
    );
}

#[tokio::test]
async fn a_repository_has_working_addresses() {
    let (project, alice) = start().await;
    project.commit("topic/x", &[("a b/c#.txt", "text\n")]).await;
    for url in alice.get("~/pages").await.as_array().unwrap() {
        alice.assert_opens(url).await;
    }
    project.fork("bob").await;
    let fork = alice.get("/repos/bob/project").await;
    assert_eq!(fork["permissions"]["push"], false);
    assert_eq!(fork["source"], alice.get("~").await);
    assert_eq!(fork["parent"]["forks_count"], 1);
    alice.assert_opens(&fork["html_url"]).await;
    alice.assert_opens(&fork["owner"]["avatar_url"]).await;

    project
        .send("alice", "PATCH ", json!({ "name": "new" }), 200)
        .await;
    let by_id = format!("PUT /repositories/{}/pages?a=b", fork["parent"]["id"]);
    for (line, status) in [("GET ~/pages?a=b", 301), (&by_id, 307)] {
        let response = alice.call(line, status).await;
        let url = "http://forge.example/api/v3/repos/alice/new/pages?a=b";
        assert_eq!(response.header("location"), Some(url));
        assert_eq!(response.json()["url"], url);
    }
}
