//! Topics.

use serde_json::json;

use crate::api_client::{call, listed, send};
use crate::forge::TestForge;
use crate::site;

#[tokio::test]
async fn topics_are_validated_and_found_only_on_visible_repositories() {
    let forge = site::start().await;
    forge.user("alice").await;
    forge.user("bob").await;
    for (name, private, topics) in [
        ("a", false, json!([" Rust ", "rust", "web", ""])),
        ("b", true, json!(["rust", "secret"])),
    ] {
        send(
            &forge,
            "alice",
            "POST /user/repos",
            json!({"name": name, "private": private}),
            201,
        )
        .await;
        send(
            &forge,
            "alice",
            &format!("PUT /repos/alice/{name}/topics"),
            json!({"topics": topics}),
            204,
        )
        .await;
    }
    let search = async |user, text| {
        let found = call(&forge, user, &format!("GET /topics/search?q={text}"), 200)
            .await
            .json();
        let topics = found["topics"].as_array().unwrap().iter();
        Vec::from_iter(topics.map(|it| {
            format!(
                "{}:{}",
                it["topic_name"].as_str().unwrap(),
                it["repo_count"]
            )
        }))
        .join(" ")
    };
    assert_eq!(search("alice", "").await, "rust:2 secret:1 web:1");
    assert_eq!(search("bob", "").await, "rust:1 web:1");
    assert_eq!(search("", "US").await, "rust:1");
    assert_eq!(
        listed(&forge, "alice", "/repos/search?topic=true&q=Rust", "name").await,
        "a b"
    );
    assert_eq!(
        listed(&forge, "", "/repos/search?topic=true&q=rust", "name").await,
        "a"
    );
    assert_eq!(
        listed(&forge, "", "/repos/search?topic=true&q=rus", "name").await,
        ""
    );
    assert_eq!(
        listed(&forge, "", "/repos/search?topic=true&q=%00", "name").await,
        ""
    );
    assert_eq!(listed(&forge, "", "/repos/search?q=web", "name").await, "a");
    check_changes(&forge).await;
    call(&forge, "alice", "DELETE /repos/alice/b", 204).await;
    assert_eq!(search("alice", "").await, "");
}

async fn check_changes(forge: &TestForge) {
    let path = "/repos/alice/a/topics";
    call(forge, "bob", &format!("PUT {path}/go"), 403).await;
    for name in ["-a", "a%20b", "%C3%A4", "%00", &"a".repeat(36)] {
        call(forge, "alice", &format!("PUT {path}/{name}"), 422).await;
    }
    call(forge, "alice", &format!("DELETE {path}/WEB"), 204).await;
    call(forge, "alice", &format!("DELETE {path}/web"), 404).await;
    assert_eq!(
        call(forge, "", &format!("GET {path}"), 200).await.json(),
        json!({"topics": ["rust"]})
    );
    let many = Vec::from_iter((0..26).map(|number| format!("t{number}")));
    send(
        forge,
        "alice",
        &format!("PUT {path}"),
        json!({"topics": many}),
        422,
    )
    .await;
    send(
        forge,
        "alice",
        &format!("PUT {path}"),
        json!({"topics": many[1..]}),
        204,
    )
    .await;
    call(forge, "alice", &format!("PUT {path}/t1"), 204).await;
    call(forge, "alice", &format!("PUT {path}/t0"), 422).await;
    send(
        forge,
        "alice",
        &format!("PUT {path}"),
        json!({"topics": []}),
        204,
    )
    .await;
}
