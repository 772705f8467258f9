//! The results of the tools.

use serde_json::{Value, json};

use crate::integrations_mcp::{SOURCE, Site};

/// Returns the first item of a list, after checking that it has these fields.
fn first(page: &Value, expected: &Value) -> Value {
    let item = &page["items"][0];
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(&item[name], value, "{name} of {page}");
    }
    item.clone()
}

#[tokio::test]
async fn code_and_symbols_are_found_across_the_repositories_of_the_token() {
    let site = Site::start().await;
    let bob = site.forge.token(&site.bob, &["all"]).await;
    let lines = json!([{ "line": 1, "text": "fn main() {" }]);
    for (tool, expected) in [
        (
            "search_all_code",
            json!({ "path": "src/main.rs", "lines": lines }),
        ),
        (
            "search_symbols",
            json!({ "name": "main", "kind": "function", "line": 1 }),
        ),
    ] {
        let page = site.search(&site.token, tool, json!({ "q": "main" })).await;
        assert_eq!(first(&page, &expected)["repository"], "alice/app");
        assert_eq!((&page["total"], &page["warnings"]), (&json!(1), &json!([])));
        assert_eq!(
            site.search(&bob, tool, json!({ "q": "main" })).await["total"],
            0
        );
    }
}

#[tokio::test]
async fn code_is_searched_listed_and_read_within_bounds() {
    let site = Site::start().await;
    let found = site
        .json(
            "search_code",
            json!({ "q": "LAN[D]", "regex": true, "ignore_case": true, "ref": "topic" }),
        )
        .await;
    let line = json!({ "path": "src/main.rs", "line": 2, "text": "    land();" });
    assert_eq!(found, json!({ "items": [line], "truncated": false }));
    let page = site.json("list_directory", json!({ "limit": 1 })).await;
    assert_eq!((&page["total"], &page["next_page"]), (&json!(2), &json!(2)));
    let page = site
        .json("list_directory", json!({ "path": "./src/" }))
        .await;
    first(&page, &json!({ "path": "src/main.rs", "type": "file" }));
    assert_eq!(
        site.call("read_file", json!({ "path": "/src/main.rs" }))
            .await
            .unwrap(),
        SOURCE
    );
    let part = site
        .call(
            "read_file",
            json!({ "path": "src/main.rs", "start_line": "2", "max_lines": 1 }),
        )
        .await;
    assert_eq!(
        part.unwrap(),
        "    launch();\n[lines 2 to 2 of 3; use start_line for others]"
    );

    let wide = format!("{}\n", "é".repeat(5000)).repeat(100);
    let utf16 = [0xfeff].into_iter().chain("Grüße\r\nEnde".encode_utf16());
    std::fs::write(
        site.forge.path("alice/app/a b#1.txt"),
        Vec::from_iter(utf16.flat_map(u16::to_le_bytes)),
    )
    .unwrap();
    site.push(
        "alice/app",
        "main",
        &[
            ("wide.txt", &wide),
            ("data.bin", "\0\0\0\x01\x02\0\0"),
            ("empty", ""),
        ],
    )
    .await;
    let read = async |path: &str| site.call("read_file", json!({ "path": path })).await;
    assert_eq!(read("a b#1.txt").await.unwrap(), "Grüße\nEnde\n");
    assert_eq!(read("empty").await.unwrap(), "[empty]");
    assert_eq!(
        read("data.bin").await.unwrap_err(),
        "this is a binary file of 7 bytes"
    );
    let text = read("wide.txt").await.unwrap();
    assert!(text.len() <= 50_000 && text.contains("é[8000 more bytes left out]\n"));
    assert!(text.ends_with("[lines 1 to 24 of 100; use start_line for others]"));
}

#[tokio::test]
async fn issues_are_opened_discussed_and_closed() {
    let site = Site::start().await;
    let new = json!({ "title": "Engine stalls", "body": "At ignition.", "assignees": ["alice"] });
    assert_eq!(
        site.json("create_issue", new).await["assignees"],
        json!(["alice"])
    );
    site.json(
        "create_issue",
        json!({ "title": "Paint peels", "body": null }),
    )
    .await;
    let issue = site.json("get_issue", json!({ "number": 1 })).await;
    assert_eq!(
        (&issue["body"], &issue["user"]),
        (&json!("At ignition."), &json!("alice"))
    );
    let found = site
        .search(
            &site.token,
            "search_issues",
            json!({ "q": "ignition", "type": "issues" }),
        )
        .await;
    first(&found, &json!({ "repository": "alice/app", "number": 1 }));
    site.json("update_issue", json!({ "number": 1, "state": "closed" }))
        .await;
    let closed = site.json("list_issues", json!({ "state": "closed" })).await;
    first(
        &closed,
        &json!({ "title": "Engine stalls", "assignees": ["alice"] }),
    );
    assert_eq!(closed["total"], 1);
    let unknown = site
        .call(
            "update_issue",
            json!({ "number": 2, "labels": ["missing"] }),
        )
        .await;
    assert!(unknown.unwrap_err().contains("missing"));

    for body in [
        "Short".to_owned(),
        "long ".repeat(12_000),
        "longer ".repeat(9000),
    ] {
        site.json("add_comment", json!({ "number": 1, "body": body }))
            .await;
        site.clock.advance(std::time::Duration::from_secs(1));
    }
    let comments = site.json("list_comments", json!({ "number": 1 })).await;
    first(&comments, &json!({ "body": "Short", "user": "alice" }));
    assert!(comments.to_string().len() <= 50_000);
    assert!(
        comments["items"][2]["body"]
            .as_str()
            .unwrap()
            .ends_with("more bytes left out]")
    );
    let second = site
        .json(
            "list_comments",
            json!({ "number": 1, "limit": 1, "page": 2 }),
        )
        .await;
    assert_eq!(
        (&second["total"], &second["next_page"]),
        (&json!(3), &json!(3))
    );
}

#[tokio::test]
async fn a_pull_request_is_opened_read_and_reviewed() {
    let site = Site::start().await;
    site.json(
        "create_pull_request",
        json!({ "title": "Land", "head": "topic", "base": "main" }),
    )
    .await;
    site.forge.run_jobs().await;
    let list = site
        .json("list_pull_requests", json!({ "base_branch": "main" }))
        .await;
    first(
        &list,
        &json!({ "number": 1, "head": "topic", "base": "main" }),
    );
    let one = || json!({ "number": 1 });
    let pull = site.json("get_pull_request", one()).await;
    assert_eq!(
        (&pull["head"]["ref"], &pull["additions"]),
        (&json!("topic"), &json!(1))
    );
    first(
        &site.json("list_pull_request_files", one()).await,
        &json!({ "filename": "src/main.rs", "deletions": 1 }),
    );
    assert!(
        site.call("get_pull_request_diff", one())
            .await
            .unwrap()
            .contains("-    launch();\n+    land();\n")
    );
    let comment = json!({ "path": "src/main.rs", "new_position": 2, "body": "Too early?" });
    let review = json!({ "number": 1, "event": "COMMENT", "body": "A question", "commit_id": pull["head"]["sha"], "comments": [comment] });
    site.json("create_review", review).await;
    first(
        &site.json("list_reviews", one()).await,
        &json!({ "state": "COMMENT", "body": "A question", "comments_count": 1 }),
    );
    first(
        &site.json("list_review_comments", one()).await,
        &json!({ "path": "src/main.rs", "line": 2, "body": "Too early?" }),
    );
}

#[tokio::test]
async fn a_failed_run_leads_to_the_end_of_its_log() {
    let site = Site::start().await;
    site.fail_job((1..=3000).map(|number| format!("case {number} \x1b[1;32mok\x1b[0m")))
        .await;
    let runs = site
        .json(
            "list_workflow_runs",
            json!({ "status": "failure", "branch": "main" }),
        )
        .await;
    let run = first(&runs, &json!({ "name": "CI", "conclusion": "failure" }));
    let jobs = site
        .json("list_workflow_jobs", json!({ "run_id": run["id"] }))
        .await;
    let job = first(&jobs, &json!({ "name": "test", "conclusion": "failure" }));
    assert_eq!((&runs["total"], &jobs["total"]), (&json!(1), &json!(1)));
    let end = site
        .call(
            "get_job_log",
            json!({ "job_id": job["id"], "max_lines": 2 }),
        )
        .await;
    assert_eq!(
        end.unwrap(),
        "case 2999 ok\ncase 3000 ok\n[lines 2999 to 3000 of 3000; use start_line for others]"
    );
    let start = site
        .call(
            "get_job_log",
            json!({ "job_id": job["id"], "start_line": 1 }),
        )
        .await
        .unwrap();
    assert!(start.starts_with("case 1 ok\n") && start.contains("[lines 1 to 300 of 3000"));
}

#[tokio::test]
async fn packages_are_found_with_their_versions() {
    let site = Site::start().await;
    site.publish().await;
    let search = async |tool: &str, arguments| site.search(&site.token, tool, arguments).await;
    let found = search(
        "search_packages",
        json!({ "q": "rock", "type": "npm", "namespace": "alice" }),
    )
    .await;
    let id = first(&found, &json!({ "name": "rocket" }))["id"].take();
    let package = search(
        "get_package",
        json!({ "type": "npm", "namespace": "alice", "name": "rocket" }),
    )
    .await;
    assert_eq!(
        (&package["id"], &package["latest_version"]),
        (&id, &json!("1.0.0"))
    );
    first(
        &search("list_package_versions", json!({ "package_id": id })).await,
        &json!({ "version": "1.0.0", "size": 4 }),
    );
}
