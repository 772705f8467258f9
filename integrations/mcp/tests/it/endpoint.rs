//! The transport, authentication and permissions.

use platform_testkit::{Browser, Request};
use serde_json::json;

use crate::integrations_mcp::{Site, in_app, request};

const WRITING_TOOLS: [&str; 9] = [
    "commit_patch",
    "create_issue",
    "update_issue",
    "add_comment",
    "create_pull_request",
    "create_review",
    "reply_to_review_comment",
    "resolve_review_thread",
    "rerun_job",
];

#[tokio::test]
async fn any_frontend_answers_a_caller_with_a_token() {
    let site = Site::start().await;
    let client = json!({ "name": "test", "version": "1" });
    let hello =
        json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
    let response = site
        .forge
        .send(request("initialize", hello).token(&site.token))
        .await;
    assert_eq!(response.json()["result"]["protocolVersion"], "2025-06-18");
    assert_eq!(response.header("mcp-session-id"), None);

    let (other, list) = (site.forge.add_frontend("other").await, || {
        request("tools/list", json!({}))
    });
    let tools = list().token(&site.token).send(other.http).await.json()["result"]["tools"].take();
    let manual = include_str!("../../../../docs/mcp.md");
    let mut writing = Vec::new();
    for tool in tools.as_array().unwrap() {
        let name = tool["name"].as_str().unwrap();
        assert!(
            manual.contains(&format!("`{name}`")),
            "the manual lacks {name}"
        );
        writing.extend((tool["annotations"]["readOnlyHint"] == false).then_some(name));
    }
    assert_eq!(writing, WRITING_TOOLS);

    for refused in [
        list(),
        list().by("alice"),
        list().token(&format!("dft_{}", "0".repeat(40))),
    ] {
        let response = site.forge.send(refused).await;
        assert_eq!(response.status, 401);
        assert!(
            response
                .header("www-authenticate")
                .unwrap()
                .starts_with("Bearer")
        );
    }
    let huge = request("tools/list", json!({ "cursor": "x".repeat(1 << 20) }));
    for (request, status) in [
        (list().header("Origin", "http://forge.example"), 200),
        (list().header("Origin", "http://other.example"), 403),
        (
            Request::get("/mcp").header("Accept", "text/event-stream"),
            405,
        ),
        (huge, 413),
    ] {
        assert_eq!(
            site.forge.send(request.token(&site.token)).await.status,
            status
        );
    }
    let unknown = request("tools/call", json!({ "name": "sudo" })).token(&site.token);
    assert_eq!(
        site.forge.send(unknown).await.json()["error"]["code"],
        -32602
    );
}

#[tokio::test]
async fn an_account_named_mcp_keeps_its_pages_and_repositories() {
    let site = Site::start().await;
    assert_eq!(site.forge.get("/mcp").await.status, 404);
    let owner = site.forge.user("mcp").await;
    ci_testkit::create_repository(&site.forge, &owner, "notes", false).await;
    site.push("mcp/notes", "main", &[("README.md", "Some notes\n")])
        .await;
    let browser = Browser::sign_in(&site.forge, "bob").await;
    assert!(browser.page("/mcp/notes").await.contains("Some notes"));
    let followed = browser.submit("/mcp", "/mcp", &[]).await;
    assert!(browser.follow(&followed).await.contains("Unfollow"));
    let file = json!({ "owner": "mcp", "repo": "notes", "path": "README.md" });
    assert_eq!(
        site.call_as(&site.token, "read_file", file).await.unwrap(),
        "Some notes\n"
    );
}

#[tokio::test]
async fn tools_have_only_the_permissions_and_scopes_of_the_token() {
    let site = Site::start().await;
    site.publish().await;
    site.json("create_issue", json!({ "title": "Private plan" }))
        .await;
    let bob = site.forge.token(&site.bob, &["all"]).await;
    let reading = site.forge.token(&site.alice, &["read:repository"]).await;
    let package = json!({ "type": "npm", "namespace": "alice", "name": "rocket" });
    for (tool, arguments, needs_other_scope) in [
        ("read_file", in_app(json!({ "path": "README.md" })), false),
        ("search_code", in_app(json!({ "q": "launch" })), false),
        ("list_workflow_runs", in_app(json!({})), false),
        ("get_issue", in_app(json!({ "number": 1 })), true),
        (
            "create_pull_request",
            in_app(json!({ "title": "Land", "head": "topic", "base": "main" })),
            true,
        ),
        ("get_package", package, true),
    ] {
        let hidden = site
            .call_as(&bob, tool, arguments.clone())
            .await
            .unwrap_err();
        assert!(hidden.starts_with("404"), "{tool}: {hidden}");
        let refusal = site.call_as(&reading, tool, arguments).await.err();
        assert_eq!(refusal.is_some(), needs_other_scope, "{tool}: {refusal:?}");
        assert!(
            refusal.is_none_or(|it| it.starts_with("403") && it.contains("scope")),
            "{tool}"
        );
    }
    for tool in ["search_repositories", "search_issues", "search_packages"] {
        assert_eq!(
            site.search(&site.token, tool, json!({})).await["total"],
            1,
            "{tool}"
        );
        assert_eq!(
            site.search(&bob, tool, json!({})).await["total"],
            0,
            "{tool}"
        );
    }
}

#[tokio::test]
async fn arguments_are_checked_and_cannot_change_the_route() {
    let site = Site::start().await;
    let review = json!({ "number": 1, "event": "COMMENT", "comments": [{ "path": "a" }] });
    for (tool, arguments, expected) in [
        ("read_file", json!({}), "`path` is required"),
        (
            "read_file",
            json!({ "path": "../../../../user" }),
            "`path` must be a path without `..`",
        ),
        ("read_file", json!({ "path": "README.md?ref=topic" }), "404"),
        (
            "read_file",
            json!({ "path": "README.md", "ref": "main&sudo=bob" }),
            "404",
        ),
        (
            "read_file",
            json!({ "path": "README.md", "sudo": "bob" }),
            "there is no argument `sudo`; use owner,",
        ),
        (
            "read_file",
            json!({ "path": "README.md", "start_line": 2 }),
            "`start_line` is past the last line",
        ),
        (
            "list_directory",
            json!({ "path": "README.md" }),
            "this is a file",
        ),
        (
            "list_issues",
            json!({ "limit": 51 }),
            "`limit` must be a whole number from 1 to 50",
        ),
        (
            "list_issues",
            json!({ "state": "done" }),
            "`state` must be one of open, closed, all",
        ),
        (
            "get_issue",
            json!({ "number": "1/comments" }),
            "`number` must be a whole number",
        ),
        ("search_code", json!({ "q": "(", "regex": true }), "422"),
        (
            "create_review",
            review,
            "`comments` has an invalid item: `body` is required",
        ),
    ] {
        let error = site.call(tool, arguments).await.unwrap_err();
        assert!(error.starts_with(expected), "{tool}: {error}");
    }
    let slash = json!({ "owner": "alice", "repo": "app/keys" });
    let error = site
        .call_as(&site.token, "list_issues", slash)
        .await
        .unwrap_err();
    assert_eq!(error, "`repo` must be one name, without `/`");
}
