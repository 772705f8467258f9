//! Content that a viewer may not read is in no result and no count.

use domain::permissions::AccessLevel;
use platform_testkit::{Request, api};
use serde_json::json;

use crate::search_code::{Site, files};

#[tokio::test]
async fn private_code_leaves_no_trace_and_revocation_counts_at_the_next_request() {
    let site = Site::start().await;
    site.commit("main", &[("a.py", "def shared(): pass\n")])
        .await;
    let paths = [
        "code?q=shared",
        "code?q=secret",
        "symbols?q=s",
        "code/status",
    ];
    let responses = async |user: &str| {
        let mut texts = Vec::new();
        for path in paths {
            let line = format!("GET /search/{path}");
            texts.push(api::call(&site.forge, user, &line, 200).await.text());
        }
        texts
    };
    let before = responses("carol").await;
    site.commit_here(&[("b.py", "def secret(): shared()\n"), ("c", "\0")])
        .await;
    site.create("private", true).await;
    assert_eq!(site.find("secret").await, "alice/private:b.py");
    assert_eq!(responses("carol").await, before);
    assert_eq!(responses("").await, before);

    let forge = &site.forge.forge;
    let private = forge
        .repositories
        .find("alice", "private")
        .await
        .unwrap()
        .unwrap();
    let dave = site.forge.user("dave").await;
    let added = forge
        .repositories
        .put_collaborator(&private, &dave, AccessLevel::Read);
    added.await.unwrap();
    assert_eq!(
        files(&site.search("dave", "secret").await),
        "alice/private:b.py"
    );
    for (scopes, status, total) in [
        (&["read:repository"][..], 200, json!(1)),
        (&["public-only", "read:repository"], 200, json!(0)),
        (&["read:issue"], 403, json!(null)),
    ] {
        let token = site.forge.token(&dave, scopes).await;
        let request = Request::get("/api/v1/search/code?q=secret").token(&token);
        let response = site.forge.send(request).await;
        assert_eq!(
            (response.status, &response.json()["total_count"]),
            (status, &total)
        );
    }
    forge
        .repositories
        .remove_collaborator(&private, &dave)
        .await
        .unwrap();
    assert_eq!(responses("dave").await, before);

    site.send("alice", "PATCH ", json!({ "private": true }), 200)
        .await;
    let hidden = site.search("carol", "shared").await;
    assert_eq!(
        json!([hidden["total_count"], hidden["repositories"]]),
        json!([0, 0])
    );
}
