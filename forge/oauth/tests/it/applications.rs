//! Registering applications, by REST and in the settings.

use platform_testkit::{Browser, api, openapi};
use serde_json::json;

use crate::frontend_oauth::{APPLICATIONS, CALLBACK, SETTINGS, World, assert_error, text};

#[tokio::test]
async fn an_owner_manages_an_application_by_rest() {
    let mut world = World::start().await;
    assert!(
        openapi::check(&world.forge)
            .await
            .contains(&"userUpdateOAuth2Application".to_owned())
    );
    let (tokens, path) = (
        world.tokens("read:user").await,
        format!("{APPLICATIONS}/{}", world.client["id"]),
    );
    let [get, patch, delete] = ["GET", "PATCH", "DELETE"].map(|method| format!("{method} {path}"));
    for line in [&get, &patch, &delete] {
        api::send(&world.forge, "alice", line, json!({}), 404).await;
    }
    let mut expected = world.client.clone();
    expected["client_secret"] = json!("");
    assert_eq!(
        api::call(&world.forge, "bob", &get, 200).await.json(),
        expected
    );
    assert_eq!(
        api::listed(&world.forge, "bob", APPLICATIONS, "name").await,
        "<i>CI</i>"
    );

    let changed = api::send(&world.forge, "bob", &patch, json!({"name": "Builds"}), 200)
        .await
        .json();
    assert_eq!(
        (text(&changed, "name"), &changed["redirect_uris"]),
        ("Builds", &json!([CALLBACK]))
    );
    assert_error(
        &world.refresh(&tokens, &[]).await,
        "invalid_client",
        "wrong",
    );
    world.client = changed;
    let tokens = world.refresh(&tokens, &[]).await.json();
    assert_eq!(world.status(&tokens).await, 200);

    let body = json!({"confidential_client": false, "skip_secondary_authorization": true});
    world.client = api::send(&world.forge, "bob", &patch, body, 200)
        .await
        .json();
    assert_eq!(
        (
            text(&world.client, "client_secret"),
            world.status(&tokens).await
        ),
        ("", 401)
    );
    assert_eq!(world.browser.get(&world.request(&[])).await.status, 303);

    let tokens = world.tokens("read:user").await;
    api::call(&world.forge, "bob", &delete, 204).await;
    api::call(&world.forge, "bob", &get, 404).await;
    assert_eq!(
        (
            world.status(&tokens).await,
            world.count("oauth_grants").await
        ),
        (401, 0)
    );
    for (verb, count) in [("create", 1), ("edit", 2), ("delete", 1)] {
        assert_eq!(
            world.events(&format!("oauth_application.{verb}")).await,
            count
        );
    }
}

#[tokio::test]
async fn invalid_settings_are_refused_with_the_cause() {
    let world = World::start().await;
    let long = format!("https://a.example.org/{}", "a".repeat(500));
    let uris = [
        ("/callback", "not an absolute URI"),
        ("ci.example.org:8000/callback", "not an absolute URI"),
        ("javascript://a/%0Aalert(1)", "no application receives"),
        ("https://a.example.org/#done", "fragment"),
        ("https://a.example.org@b.example.org/", "user name"),
        (
            "https://a.example.org/\nhttps://b.example.org/",
            "control character",
        ),
        ("https://a.example.org/*", "wildcard"),
        (&long, "longer than 512 bytes"),
    ];
    let mut cases = vec![
        (json!({"redirect_uris": [CALLBACK]}), "`name`"),
        (
            json!({"name": "a\nb", "redirect_uris": [CALLBACK]}),
            "`name`",
        ),
        (json!({"name": "a", "redirect_uris": [" "]}), "1 to 20"),
        (
            json!({"name": "a", "redirect_uris": vec![CALLBACK; 21]}),
            "1 to 20",
        ),
    ];
    cases.extend(uris.map(|(uri, cause)| (json!({"name": "a", "redirect_uris": [uri]}), cause)));
    for (body, cause) in cases {
        let response = api::send(
            &world.forge,
            "bob",
            &format!("POST {APPLICATIONS}"),
            body,
            422,
        )
        .await;
        assert!(response.message().contains(cause), "{}", response.message());
    }
    world.register(false, "org.example.app:/done").await;
}

#[tokio::test]
async fn the_settings_show_a_secret_once() {
    let mut world = World::start().await;
    let (browser, new) = (
        Browser::sign_in(&world.forge, "bob").await,
        format!("{SETTINGS}/new"),
    );
    let refused = browser
        .submit(
            &new,
            &new,
            &[("name", "Kept"), ("redirect_uris", "nowhere")],
        )
        .await;
    assert!(refused.status == 422 && refused.text().contains("value=\"Kept\""));
    let uris = format!("\u{feff}https://a.example.org/ \r\n\r\n{CALLBACK}\r\n");
    world.clock.advance(std::time::Duration::from_secs(1));
    let page = browser
        .submit(&new, &new, &[("name", "Wiki"), ("redirect_uris", &uris)])
        .await
        .text();
    let secret = |page: &str| json!(page[page.find("dfs_").unwrap()..][..44]);
    world.client = api::call(&world.forge, "bob", &format!("GET {APPLICATIONS}"), 200)
        .await
        .json()[0]
        .take();
    assert_eq!(
        world.client["redirect_uris"],
        json!(["https://a.example.org/", CALLBACK])
    );
    world.client["client_secret"] = secret(&page);

    let path = format!("{SETTINGS}/{}", world.client["id"]);
    let saved = browser.submit(&path, &path, &[("name", "Handbook")]).await;
    assert!(!browser.follow(&saved).await.contains("dfs_"));
    let tokens = world.tokens("read:user").await;
    assert_eq!(world.browser.get(&path).await.status, 404);
    assert_eq!(
        world
            .browser
            .post(&format!("{path}/secret"), &[])
            .await
            .status,
        404
    );
    let page = browser
        .submit(&path, &format!("{path}/secret"), &[])
        .await
        .text();
    assert_error(
        &world.refresh(&tokens, &[]).await,
        "invalid_client",
        "wrong",
    );
    world.client["client_secret"] = secret(&page);
    assert_eq!(world.refresh(&tokens, &[]).await.status, 200);

    assert!(browser.page(SETTINGS).await.contains("Handbook"));
    let deleted = browser.submit(&path, &format!("{path}/delete"), &[]).await;
    assert!(!browser.follow(&deleted).await.contains("Handbook"));
}
