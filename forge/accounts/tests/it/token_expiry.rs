//! The warning before a token of a service account expires.

use std::time::Duration;

use frontend_core::time::rfc3339;
use platform_testkit::api::{call, request, send};
use platform_testkit::smtp::Sink;
use serde_json::json;

use crate::frontend_accounts::support::organization;

const DAY: Duration = Duration::from_secs(86_400);

#[tokio::test]
async fn owners_are_warned_once_and_can_rotate_an_expired_token() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let (forge, clock) = sink.forge(|_| {}).await;
    organization(&forge, &forge.user("alice").await, "acme").await;
    let accounts = "POST /orgs/acme/service_accounts";
    send(
        &forge,
        "alice",
        accounts,
        json!({ "username": "robot" }),
        201,
    )
    .await;
    let mut tokens = Vec::new();
    for (name, days) in [("first", 30), ("second", 40)] {
        let expires = rfc3339(forge.frontend().forge().db.now().plus(DAY * days));
        let body = json!({ "name": name, "scopes": ["read:user"], "expires_at": expires });
        tokens.push(
            send(
                &forge,
                "alice",
                &format!("{accounts}/robot/tokens"),
                body,
                201,
            )
            .await
            .json(),
        );
    }
    forge.run_jobs().await;
    for (days, name) in [(17, "first"), (10, "second")] {
        clock.advance(DAY * days);
        let mail = sink.receive(&forge, "alice@example.org").await;
        assert!(mail.body.contains(name), "{}", mail.body);
        assert!(
            mail.body
                .contains("/org/acme/settings/service_accounts/robot")
        );
        // A repeated warning would be the next mail.
        clock.advance(DAY);
        forge.run_jobs().await;
    }
    clock.advance(DAY * 2);
    let user =
        |token: &serde_json::Value| request("", "GET /user").token(token["sha1"].as_str().unwrap());
    let expired = forge.send(user(&tokens[0])).await;
    assert!(expired.status == 401 && expired.message().contains("expired"));
    let rotate = format!("{accounts}/robot/tokens/{}/rotate", tokens[0]["id"]);
    let rotated = call(&forge, "alice", &rotate, 201).await.json();
    assert_eq!(forge.send(user(&rotated)).await.status, 200);
}
