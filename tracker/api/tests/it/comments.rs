//! Comments, their history, reactions, attachments and locks.

use platform_testkit::api::request;
use platform_testkit::script::Script;
use platform_testkit::{Request, Response};

use crate::tracker_api::{run, start};

#[tokio::test]
async fn comments_are_edited_by_their_authors_and_by_writers() {
    run(r#"
        alice POST ~/issues {"title":"Crash"} => 201
        alice POST ~/issues {"title":"Other"} => 201
        bob POST ~/issues/1/comments {"body":"secret"} => 201 {"user":{"login":"bob"},"pull_request_url":""} as own
        alice POST ~/issues/1/comments {"body":"Thanks"} => 201 as other
        alice POST ~/issues/2/comments {"body":"Elsewhere"} => 201
        bob PATCH ~/issues/comments/$own {"body":"redacted"} => 200 {"body":"redacted"}
        carol PATCH ~/issues/1/comments/$own {"body":"moderated"} => 200 {"user":{"login":"bob"}}
        bob PATCH ~/issues/comments/$own {"body":"stale","content_version":1} => 409
        bob PATCH ~/issues/comments/$other {"body":7} => 403
        bob DELETE ~/issues/comments/$other => 403
        - GET ~/issues/comments/$own => 200 #issuecomment-$own
        - GET ~/issues/comments/$own/history => 200 /user/login=carol,bob,bob
        - GET ~/issues/comments/$other/history => 200 []
        bob DELETE ~/issues/comments/$own/history/0 => 204
        - GET ~/issues/comments/$own/history => 200 /body=moderated,redacted
        - GET ~/issues?q=secret => 200 []
        - GET ~/issues/1/comments => 200 /body=moderated,Thanks
        - GET ~/issues/1/comments?limit=1&page=2 => 200 /body=Thanks
        - GET ~/issues/1/comments?since=2100-01-01T00:00:00+01:00 => 200 []
        - GET ~/issues/comments => 200 Elsewhere
        - GET ~/issues/1 => 200 {"comments":2}
        bob DELETE ~/issues/comments/$own => 204
        carol DELETE ~/issues/1/comments/$other => 204
        - GET ~/issues/comments/$own => 404
        - GET ~/issues/1/timeline => 200 []
        - GET ~/issues/1 => 200 {"comments":0}
    "#).await;
}

#[tokio::test]
async fn without_a_limit_all_comments_are_listed() {
    let mut script = start().await;
    script
        .run(r#"bob POST ~/issues {"title":"Busy"} => 201"#)
        .await;
    let numbers: Vec<_> = (1..=55).map(|number| number.to_string()).collect();
    for number in &numbers {
        script
            .run(&format!(
                r#"bob POST ~/issues/1/comments {{"body":"{number}"}} => 201"#
            ))
            .await;
    }
    script.set("all", numbers.join(","));
    script
        .run(
            "
        - GET ~/issues/1/comments => 200 /body=$all
        - GET ~/issues/1/comments?page=1&limit=0 => 200 /body=$all
        - GET ~/issues/1/comments?page=2 => 200 []
    ",
        )
        .await;
}

#[tokio::test]
async fn reactions_count_once_and_a_lock_leaves_only_writers() {
    run(r#"
        bob POST ~/issues {"title":"Idea"} => 201
        bob POST ~/issues/1/comments {"body":"Please"} => 201 as comment
        bob POST ~/issues/1/reactions {"content":"+1"} => 201 {"content":"+1","user":{"login":"bob"}}
        bob POST ~/issues/1/reactions {"content":"+1"} => 200
        bob POST ~/issues/1/reactions {"content":"pizza"} => 422 content
        alice POST ~/issues/comments/$comment/reactions {"content":"heart"} => 201
        alice DELETE ~/issues/1/reactions {"content":"+1"} => 204
        - GET ~/issues/1/reactions => 200 /content=+1
        - GET ~/issues/comments/$comment/reactions => 200 /content=heart
        alice DELETE ~/issues/comments/$comment/reactions {"content":"heart"} => 204
        - GET ~/issues/comments/$comment/reactions => 200 []
        bob PUT ~/issues/1/lock => 403
        carol PUT ~/issues/1/lock {"lock_reason":"Resolved"} => 204
        - GET ~/issues/1 => 200 {"is_locked":true}
        bob POST ~/issues/1/comments {"body":"But"} => 403 locked
        bob PATCH ~/issues/comments/$comment {"body":"But"} => 403 locked
        bob POST ~/issues/1/reactions {"content":"eyes"} => 403 locked
        carol POST ~/issues/1/comments {"body":"Enough"} => 201
        carol DELETE ~/issues/1/lock => 204
        bob POST ~/issues/1/comments {"body":"Thanks"} => 201
        - GET ~/issues/1/timeline => 200 /type=comment,lock,comment,unlock,comment
    "#).await;
}

pub(crate) async fn upload(script: &Script, user: &str, path: &str, field: &str) -> Response {
    let body = format!(
        "--b\r\nContent-Disposition: form-data; name=\"{field}\"; filename=\"logs/page.html\"\r\n\r\n<b>\r\n--b--\r\n"
    );
    let request = request(
        user,
        &script.expand(&format!("POST /repos/alice/project{path}")),
    );
    script
        .forge
        .send(request.body("multipart/form-data; boundary=b", body))
        .await
}

/// Returns the path at which an uploaded file is served.
pub(crate) fn download_path(uploaded: &Response) -> String {
    assert_eq!(uploaded.status, 201, "{}", uploaded.text());
    uploaded.json()["browser_download_url"]
        .as_str()
        .unwrap()
        .replace("http://forge.example", "")
}

#[tokio::test]
async fn attachments_belong_to_one_text_and_go_with_it() {
    let mut script = start().await;
    script
        .run(
            r#"
        alice POST ~/issues {"title":"Crash"} => 201
        bob POST ~/issues/1/comments {"body":"Log"} => 201 as comment
    "#,
        )
        .await;
    assert_eq!(
        upload(&script, "bob", "/issues/1/assets", "attachment")
            .await
            .status,
        403
    );
    assert_eq!(
        upload(&script, "alice", "/issues/1/assets", "file")
            .await
            .status,
        400
    );
    let of_body = download_path(&upload(&script, "alice", "/issues/1/assets", "attachment").await);
    let path = "/issues/comments/$comment/assets?name=trace.txt";
    let of_comment = download_path(&upload(&script, "bob", path, "attachment").await);
    let served = script.forge.send(Request::get(&of_body)).await;
    assert_eq!(served.text(), "<b>");
    assert!(!served.header("content-type").unwrap().contains("html"));
    script.run(r#"
        - GET ~/issues/1/assets => 200 [{"name":"page.html","size":3}] as page
        - GET ~/issues/comments/$comment/assets => 200 /name=trace.txt as trace
        - GET ~/issues/comments/$comment => 200 {"assets":[{"name":"trace.txt"}]}
        - GET ~/issues/1/assets/$trace => 404
        bob DELETE ~/issues/comments/$comment/assets/$page => 404
        bob PATCH ~/issues/comments/$comment/assets/$trace {"name":"log.txt"} => 201 {"name":"log.txt"}
        bob PATCH ~/issues/comments/$comment/assets/$trace {"name":"a\u0000"} => 422 name
        alice POST ~/issues/1/assets {} => 400
        alice DELETE ~/issues/1/assets/$page => 204
        - GET ~/issues/1 => 200 {"assets":[]}
        bob DELETE ~/issues/comments/$comment => 204
    "#).await;
    for path in [of_body, of_comment] {
        assert_eq!(script.forge.get(&path).await.status, 404);
    }
}
