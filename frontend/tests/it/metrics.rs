//! Who may read `/metrics`.

use platform_testkit::{PASSWORD, Request, TestForge, metrics};

#[tokio::test]
async fn metrics_need_their_token_or_an_administrators_credentials() {
    let forge = TestForge::start().await;
    let (root, alice) = (forge.account("root", true).await, forge.user("alice").await);
    let reader = forge.token(&root, &["read:admin"]).await;
    let narrow = forge.token(&root, &["write:repository"]).await;
    let of_alice = forge.token(&alice, &["all"]).await;
    let get = || Request::get("/metrics");
    let bearer = |token: &str| get().header("Authorization", &format!("Bearer {token}"));
    for (who, request, status) in [
        ("anonymous", get(), 401),
        ("an unknown token", bearer("guess"), 401),
        ("a wrong password", get().basic("root", "guess"), 401),
        ("a user", get().basic("alice", PASSWORD), 403),
        ("a user's token", bearer(&of_alice), 403),
        ("a token without the scope", bearer(&narrow), 403),
        ("an administrator", get().basic("root", PASSWORD), 200),
        ("an administrator's token", bearer(&reader), 200),
        ("the metrics token", bearer(metrics::TOKEN), 200),
    ] {
        let response = forge.send(request).await;
        assert_eq!(response.status, status, "{who}");
        assert_eq!(response.text().contains("devflow_"), status == 200, "{who}");
    }
}
