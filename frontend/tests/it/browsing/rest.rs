use platform_testkit::Request;
use serde_json::json;

use super::{assert_contains, utf16};
use crate::site;

fn post(path: &str) -> Request {
    Request::new("POST", &format!("/api/v1/{path}"))
}

#[tokio::test]
async fn anonymous_clients_can_render_markdown() {
    const SITE: &str = "http://forge.example/alice/project";
    let forge = site::start().await;
    let text = "[a](../a.md) ![b](b.png)\n[[Page]] <img src=x onerror=a>";
    let context = "/alice/project/src/branch/fix/1/docs";
    for (option, expected) in [
        (json!({}), "href=\"./../a.md\"".to_owned()),
        (json!({"Mode": "comment"}), "<br>".to_owned()),
        (
            json!({"mode": "gfm", "context": SITE}),
            format!("{SITE}/media/HEAD/b.png"),
        ),
        (
            json!({"Context": context}),
            format!("{SITE}/media/branch/fix/1/docs/b.png"),
        ),
        (
            json!({"Mode": "file", "Context": context, "FilePath": "docs/c.md"}),
            format!("{SITE}/src/branch/fix/1/a.md"),
        ),
        (
            json!({"Wiki": true, "Context": "alice/project"}),
            format!("{SITE}/wiki/Page"),
        ),
    ] {
        let mut option = option;
        option["Text"] = text.into();
        for path in ["markdown", "markup"] {
            let response = forge.send(post(path).json(&option)).await;
            assert_contains(&response.text(), &[&expected]);
            assert!(!response.text().contains("onerror"));
            assert_eq!(
                response.header("content-type"),
                Some("text/html; charset=utf-8")
            );
            assert!(
                response
                    .header("content-security-policy")
                    .unwrap()
                    .contains("sandbox")
            );
        }
    }
    let raw = forge
        .send(post("markdown/raw").body("text/plain", utf16("*é*")))
        .await;
    assert_eq!(raw.text(), "<p><em>é</em></p>\n");
}

#[tokio::test]
async fn texts_that_cannot_be_rendered_are_refused_with_the_cause() {
    let forge = site::start().await;
    for (request, status, cause) in [
        (post("markup").json(&json!({"Mode": "other"})), 422, "mode"),
        (
            post("markup").json(&json!({"Mode": "file", "FilePath": "a.org"})),
            422,
            "only Markdown",
        ),
        (
            post("markdown").json(&json!({"Text": "a".repeat(1_100_000)})),
            422,
            "limit is 1 MiB",
        ),
        (
            post("markdown/raw").body("text/plain", "a".repeat(10_000_000)),
            413,
            "limit is 1 MiB",
        ),
        (
            post("markup").json(&json!({"Context": "a/".repeat(3000)})),
            422,
            "4096 bytes",
        ),
        (post("user/repos").json(&json!({"name": "a"})), 401, ""),
    ] {
        let response = forge.send(request).await;
        assert_eq!(response.status, status, "{cause}");
        assert_contains(&response.message(), &[cause]);
    }
}
