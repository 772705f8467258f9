//! The pages, as a browser without scripts sees them.

use platform_testkit::{Browser, Request};

use crate::frontend_home::harness::Harness;

#[tokio::test]
async fn lists_show_and_find_only_what_the_visitor_may_see() {
    let h = Harness::start().await;
    let (alice, visitor) = (
        Browser::sign_in(&h.forge, "alice").await,
        Browser::new(&h.forge),
    );
    for path in [
        "/",
        "/explore/repos",
        "/explore/repos?q=BOLD&sort=moststars",
        "/ALICE",
    ] {
        let page = visitor.page(path).await;
        assert!(
            page.contains("alice/open") && !page.contains("secret"),
            "{path}"
        );
        assert!(page.contains("&lt;b&gt;bold"), "{path}");
        assert!(alice.page(path).await.contains("alice/secret"), "{path}");
    }
    let private = alice.page("/alice?type=private&sort=alphabetically").await;
    assert!(private.contains("alice/secret") && !private.contains("alice/open"));
    assert!(
        visitor
            .page("/explore/repos?q=secret")
            .await
            .contains("No repositories match")
    );
    let topic = Request::new("PUT", "/api/v1/repos/alice/open/topics/rust").by("alice");
    assert_eq!(h.forge.send(topic).await.status, 204);
    let by_topic = alice.page("/explore/repos?q=Rust&topic=1").await;
    assert!(by_topic.contains(">rust</a>") && !by_topic.contains("alice/secret"));
    assert!(
        !alice
            .page("/explore/repos?q=open&topic=1")
            .await
            .contains("alice/open")
    );
    let users = visitor.page("/explore/users?q=car").await;
    assert!(users.contains("href=\"/carol\"") && !users.contains("href=\"/bob\""));
    assert!(
        visitor
            .page("/explore/organizations")
            .await
            .contains("No organisations yet")
    );
    for path in [
        "/",
        "/explore/repos",
        "/explore/users",
        "/explore/organizations",
        "/alice",
    ] {
        let page = alice
            .page(&format!(
                "{path}?q=%00%22%3E%3Cu%3E&page=4294967295&sort=x&date=9"
            ))
            .await;
        assert!(!page.contains("<u>"), "{path}");
    }
    assert_eq!(visitor.get("/nobody").await.status, 404);
    assert!(
        Browser::sign_in(&h.forge, "bob")
            .await
            .page("/")
            .await
            .contains("First steps")
    );
}

#[tokio::test]
async fn buttons_star_watch_follow_and_block() {
    let h = Harness::start().await;
    let bob = Browser::sign_in(&h.forge, "bob").await;
    let (stars, star) = ("/alice/open/stars", "/alice/open/action/star");
    assert_eq!(bob.post_without_token(star, &[]).await.status, 403);
    assert_eq!(bob.post("/alice/secret/action/star", &[]).await.status, 404);
    let starred = bob.submit(stars, star, &[]).await;
    assert_eq!(starred.header("location"), Some(stars));
    assert!(bob.follow(&starred).await.contains("aria-label=\"1 star\""));
    assert!(bob.page("/bob?tab=stars").await.contains("alice/open"));
    let watched = bob.submit(stars, "/alice/open/action/watch", &[]).await;
    assert!(bob.follow(&watched).await.contains("Unwatch"));
    let unstarred = bob.submit(stars, "/alice/open/action/unstar", &[]).await;
    assert!(bob.follow(&unstarred).await.contains("No stars yet"));
    assert!(
        bob.follow(&bob.submit("/alice", "/alice", &[]).await)
            .await
            .contains("Unfollow")
    );

    let alice = Browser::sign_in(&h.forge, "alice").await;
    assert!(
        alice
            .page("/alice?tab=followers")
            .await
            .contains("href=\"/bob\"")
    );
    let path = "/user/settings/blocked_users";
    let unknown = alice
        .submit(path, path, &[("name", "nobody"), ("note", "kept")])
        .await;
    assert_eq!(unknown.status, 422);
    assert!(
        unknown.text().contains("no user of this name")
            && unknown.text().contains("value=\"kept\"")
    );
    let blocked = alice
        .submit(path, path, &[("name", " Bob "), ("note", "spam")])
        .await;
    assert!(alice.follow(&blocked).await.contains("bob is blocked."));
    assert_eq!(bob.submit("/alice", "/alice", &[]).await.status, 403);
    let unblocked = alice
        .post(path, &[("name", "bob"), ("unblock", "true")])
        .await;
    assert!(alice.follow(&unblocked).await.contains("Nobody is blocked"));
}
