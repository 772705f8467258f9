use github_testkit::pluck;
use platform_testkit::api;
use serde_json::json;

use crate::github_accounts::support::{logins, start};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIE+6kNUGukKm0Gt2b0QHoKXWAqW4N2kLZ9Iy+HAeUkIF";

#[tokio::test]
async fn the_server_describes_itself_and_renders_markdown() {
    let (_project, alice) = start().await;
    let anyone = alice.by("");
    for root in ["", "/"] {
        assert_eq!(
            anyone.get(root).await["current_user_url"],
            "http://forge.example/api/v3/user"
        );
    }
    assert_eq!(anyone.get("/meta").await["installed_version"], "3.17.0");
    let used = async || {
        anyone.get("/rate_limit").await["rate"]["used"]
            .as_u64()
            .unwrap()
    };
    // While responses are recorded, the first call of a route is followed by further requests.
    used().await;
    let before = used().await;
    anyone.get("/meta").await;
    assert_eq!(used().await, before + 1);
    let body = json!({ "text": "a\n[b](c.md)", "mode": "gfm", "context": "alice/project" });
    let html = anyone.send("POST /markdown", body, 200).await.text();
    assert!(
        html.contains("<br") && html.contains("/alice/project/"),
        "{html}"
    );
    let raw = anyone
        .upload("POST /markdown/raw", "text/plain", b"*a*", 200)
        .await;
    assert!(raw.text().contains("<em>a</em>"));
}

#[tokio::test]
async fn accounts_are_found_by_name_id_and_search() {
    let (project, alice) = start().await;
    let own = alice.get("/user").await;
    assert_eq!(own["email"], "alice@example.org");
    assert_eq!(own["public_repos"], 1);
    assert_eq!(alice.get(&format!("/user/{}", own["id"])).await, own);
    assert!(alice.by("bob").get("/users/ALICE").await["email"].is_null());
    assert_eq!(pluck(&alice.get("/user/emails").await, "primary"), "true");
    assert_eq!(alice.get("/users/acme").await["type"], "Organization");
    let bot = alice.get("/users/github-actions%5Bbot%5D").await;
    assert_eq!(
        [&bot["login"], &bot["type"]],
        ["github-actions[bot]", "Bot"]
    );

    let first = alice.call("GET /users?per_page=2", 200).await;
    let next = first
        .header("link")
        .unwrap()
        .split(['<', '>'])
        .nth(1)
        .unwrap();
    let paged = [pluck(&first.json(), "login"), logins(&alice, next).await];
    assert_eq!(paged.join(" "), logins(&alice, "/users").await);
    for (query, expected) in [
        ("a", "acme alice carol"),
        ("a+type:user", "alice carol"),
        ("works+widget", "acme"),
        ("widget+in:login", ""),
        ("user:bob+user:nobody", "bob"),
        ("e&sort=joined&order=asc", "alice acme"),
    ] {
        assert_eq!(
            logins(&alice, &format!("/search/users?q={query}")).await,
            expected
        );
    }
    for query in ["", "language:rust", "-a", "a&sort=followers"] {
        alice
            .call(&format!("GET /search/users?q={query}"), 422)
            .await;
    }

    let forge = &project.forge;
    api::send(
        forge,
        "alice",
        "POST /orgs/acme/rename",
        json!({ "new_name": "apex" }),
        204,
    )
    .await;
    alice.call("GET /users/acme", 301).await;
    api::send(
        forge,
        "alice",
        "PATCH /orgs/apex",
        json!({ "visibility": "private" }),
        200,
    )
    .await;
    let id = alice.get("/users/apex").await["id"].take();
    for path in ["/users/acme", "/users/apex", &format!("/user/{id}")] {
        alice.by("bob").call(&format!("GET {path}"), 404).await;
    }
}

#[tokio::test]
async fn a_user_manages_ssh_keys() {
    let (project, alice) = start().await;
    let body = json!({ "title": "laptop", "key": KEY });
    let dave = project.forge.user("dave").await;
    let narrow = alice.token(&project.forge.token(&dave, &["write:user"]).await);
    narrow.send("POST /user/keys", body.clone(), 403).await;
    let key = alice
        .send("POST /user/keys", body.clone(), 201)
        .await
        .json();
    let (bob, url) = (alice.by("bob"), key["url"].as_str().unwrap());
    assert!(
        bob.send("POST /user/keys", body, 422)
            .await
            .text()
            .contains("key is already in use")
    );
    assert_eq!(alice.get(url).await, key);
    assert_eq!(alice.get("/user/keys").await[0], key);
    assert_eq!(pluck(&bob.get("/users/alice/keys").await, "key"), KEY);
    bob.call(&format!("DELETE {url}"), 404).await;
    alice.call(&format!("DELETE {url}"), 204).await;
    alice.call(&format!("GET {url}"), 404).await;
}
