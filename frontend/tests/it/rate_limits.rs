//! Hourly limits on pages and the API.

use std::time::Duration;

use platform_testkit::{Browser, api, manual_clock};

use crate::forge::TestForge;

#[tokio::test]
async fn a_client_past_its_limit_is_refused_until_the_time_in_the_headers() {
    let (runtime, clock) = manual_clock();
    let forge = TestForge::builder().runtime(runtime).start_with(|config| {
        (config.rate_limits.account, config.rate_limits.anonymous) = (2, 1);
    });
    let forge = forge.await;
    for name in ["alice", "bob"] {
        forge.user(name).await;
        for remaining in ["1", "0"] {
            let response = api::call(&forge, name, "GET /user", 200).await;
            assert_eq!(response.header("x-ratelimit-remaining"), Some(remaining));
        }
    }
    let refused = api::call(&forge, "alice", "GET /user", 429).await;
    assert!(refused.message().contains("2 requests per hour"));
    for (path, status) in [
        ("/nobody", 404),
        ("/nobody", 429),
        ("/api/v1/version", 429),
        ("/login", 200),
        ("/robots.txt", 200),
    ] {
        assert_eq!(forge.get(path).await.status, status, "{path}");
    }
    let page = Browser::sign_in(&forge, "alice")
        .await
        .get("/user/settings")
        .await;
    assert_eq!(page.header("retry-after"), refused.header("retry-after"));
    clock.advance(Duration::from_secs(
        refused
            .header("retry-after")
            .unwrap()
            .parse::<u64>()
            .unwrap()
            - 1,
    ));
    api::call(&forge, "alice", "GET /user", 429).await;
    clock.advance(Duration::from_secs(1));
    api::call(&forge, "alice", "GET /user", 200).await;
}
