//! Stars, watching, following and blocking over REST.

use domain::organizations::{NewOrganization, Role};
use domain::permissions::AccessLevel;
use platform_testkit::{Request, openapi};

use crate::frontend_home::harness::Harness;

#[tokio::test]
async fn stars_and_watches_are_counted_once_and_hide_private_repositories() {
    let h = Harness::start().await;
    assert!(
        openapi::check(&h.forge)
            .await
            .contains(&"userCurrentPutStar".to_owned())
    );
    h.call("bob", "GET /user/starred/alice/open", 404).await;
    h.call("bob", "PUT /user/starred/alice/secret", 404).await;
    h.call("", "PUT /user/starred/alice/open", 401).await;
    for (user, name) in [
        ("bob", "open"),
        ("bob", "open"),
        ("alice", "open"),
        ("alice", "secret"),
    ] {
        h.call(user, &format!("PUT /user/starred/alice/{name}"), 204)
            .await;
    }
    h.call("bob", "GET /user/starred/alice/open", 204).await;
    assert_eq!(h.number("/repos/alice/open", "stars_count").await, 2);
    assert_eq!(
        h.list("", "/repos/alice/open/stargazers", "login").await,
        ["alice", "bob"]
    );
    assert_eq!(
        h.list("bob", "/users/alice/starred", "name").await,
        ["open"]
    );
    assert_eq!(h.list("alice", "/user/starred", "name").await.len(), 2);
    for _ in 0..2 {
        h.call("alice", "DELETE /user/starred/alice/open", 204)
            .await;
    }
    assert_eq!(h.number("/repos/alice/open", "stars_count").await, 1);
    assert_eq!(h.number("/user", "starred_repos_count").await, 1);

    // The creator watches a repository from the start.
    assert_eq!(
        h.list("", "/repos/alice/open/subscribers", "login").await,
        ["alice"]
    );
    h.call("bob", "GET /repos/alice/open/subscription", 404)
        .await;
    let watch = h
        .call("bob", "PUT /repos/alice/open/subscription", 200)
        .await;
    assert_eq!(watch.json()["subscribed"], true);
    assert_eq!(h.number("/repos/alice/open", "watchers_count").await, 2);
    assert_eq!(
        h.list("bob", "/users/alice/subscriptions", "name").await,
        ["open"]
    );
    h.call("bob", "DELETE /repos/alice/open/subscription", 204)
        .await;
    assert!(
        h.list("bob", "/user/subscriptions", "name")
            .await
            .is_empty()
    );

    let token = h
        .forge
        .token(&h.user("bob").await, &["read:user", "read:repository"])
        .await;
    let star = Request::new("PUT", "/api/v1/user/starred/alice/open").token(&token);
    assert_eq!(h.forge.send(star).await.status, 403);
}

#[tokio::test]
async fn deleting_accounts_and_repositories_corrects_the_counts() {
    let h = Harness::start().await;
    for user in ["bob", "carol"] {
        h.call(user, "PUT /user/starred/alice/open", 204).await;
        h.call(user, "PUT /repos/alice/open/subscription", 200)
            .await;
        h.call(user, "PUT /user/following/alice", 204).await;
        h.call("alice", &format!("PUT /user/following/{user}"), 204)
            .await;
    }
    let forge = &h.forge.forge;
    forge
        .accounts
        .delete(&h.user("bob").await, false)
        .await
        .unwrap();
    assert_eq!(h.number("/repos/alice/open", "stars_count").await, 1);
    assert_eq!(h.number("/repos/alice/open", "watchers_count").await, 2);
    assert_eq!(h.number("/user", "followers_count").await, 1);
    assert_eq!(h.number("/user", "following_count").await, 1);
    let open = h.repository("open").await;
    forge.repositories.delete(&open).await.unwrap();
    assert_eq!(h.number("/users/carol", "starred_repos_count").await, 0);
    for table in ["stars", "watches", "activities"] {
        assert_eq!(
            h.count(&format!("{table} WHERE repository_id = {}", open.key))
                .await,
            0
        );
    }
}

#[tokio::test]
async fn blocking_ends_and_prevents_following_stars_forks_and_collaboration() {
    let h = Harness::start().await;
    let (bob, secret) = (h.user("bob").await, h.repository("secret").await);
    let repositories = &h.forge.forge.repositories;
    repositories
        .put_collaborator(&secret, &bob, AccessLevel::Read)
        .await
        .unwrap();
    h.call("bob", "PUT /user/following/bob", 422).await;
    for line in ["following/alice", "following/alice", "starred/alice/open"] {
        h.call("bob", &format!("PUT /user/{line}"), 204).await;
    }
    h.call("", "GET /users/bob/following/alice", 204).await;
    h.call("", "GET /users/alice/following/bob", 404).await;
    assert_eq!(h.list("alice", "/user/followers", "login").await, ["bob"]);
    assert_eq!(h.list("", "/users/bob/following", "login").await, ["alice"]);
    assert_eq!(h.number("/user", "followers_count").await, 1);

    h.call("alice", "PUT /user/blocks/alice", 422).await;
    h.call("alice", "PUT /user/blocks/bob?note=a%00", 422).await;
    h.call("alice", "PUT /user/blocks/bob?note=spam", 204).await;
    h.call("alice", "GET /user/blocks/BOB", 204).await;
    assert_eq!(h.list("alice", "/user/blocks", "login").await, ["bob"]);
    assert_eq!(h.number("/user", "followers_count").await, 0);
    assert_eq!(h.number("/repos/alice/open", "stars_count").await, 0);
    h.call("bob", "GET /repos/alice/secret", 404).await;
    for line in [
        "PUT /user/following/alice",
        "PUT /user/starred/alice/open",
        "PUT /repos/alice/open/subscription",
        "POST /repos/alice/open/forks",
    ] {
        h.call("bob", line, 403).await;
    }
    assert!(
        repositories
            .put_collaborator(&secret, &bob, AccessLevel::Read)
            .await
            .is_err()
    );

    h.call("alice", "DELETE /user/blocks/bob", 204).await;
    h.call("alice", "DELETE /user/blocks/bob", 422).await;
    h.call("bob", "PUT /user/following/alice", 204).await;
    assert_eq!(
        h.count("audit_events WHERE action IN ('user.block', 'user.unblock')")
            .await,
        2
    );
}

#[tokio::test]
async fn only_owners_manage_an_organizations_blocks() {
    let h = Harness::start().await;
    let organizations = &h.forge.forge.organizations;
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let acme = organizations
        .create(&h.user("alice").await, new)
        .await
        .unwrap()
        .owner;
    organizations
        .set_role(&acme, &h.user("bob").await, Role::Member)
        .await
        .unwrap();
    h.call("bob", "PUT /orgs/acme/blocks/carol", 403).await;
    h.call("alice", "PUT /orgs/acme/blocks/bob", 422).await;
    h.call("alice", "PUT /orgs/acme/blocks/carol", 204).await;
    assert_eq!(
        h.list("alice", "/orgs/acme/blocks", "login").await,
        ["carol"]
    );
    h.call("carol", "PUT /user/following/acme", 403).await;
    assert!(
        organizations
            .set_role(&acme, &h.user("carol").await, Role::Member)
            .await
            .is_err()
    );
    h.call("alice", "DELETE /orgs/acme/blocks/carol", 204).await;
    h.call("alice", "GET /orgs/acme/blocks/carol", 404).await;
    assert!(
        h.list("", "/orgs/acme/activities/feeds", "op_type")
            .await
            .is_empty()
    );
}

#[tokio::test]
async fn counts_leave_out_what_the_viewer_may_not_see() {
    let mut script = platform_testkit::script::Script::new(Harness::start().await.forge);
    script.forge.account("operator", true).await;
    let lines = r#"
        alice PUT /user/starred/alice/secret => 204
        alice PUT /user/following/bob => 204
        bob PUT /user/starred/alice/open => 204
        bob PUT /repos/alice/open/subscription => 200
        bob PUT /user/following/alice => 204
        operator PATCH /admin/users/bob {"visibility":"limited"} => 200
        - GET /repos/alice/open => 200 {"stars_count":0,"watchers_count":1,"owner":{"starred_repos_count":0}}
        carol GET /repos/alice/open => 200 {"stars_count":1,"watchers_count":2}
        - GET /users/alice => 200 {"starred_repos_count":0,"followers_count":0,"following_count":0}
        - GET /users/search?q=alice => 200 {"data":[{"starred_repos_count":0}]}
        carol GET /users/bob/followers => 200 /starred_repos_count=0
        alice GET /user => 200 {"starred_repos_count":1,"followers_count":1,"following_count":1}
        alice DELETE /repos/alice/secret => 204
        alice GET /user => 200 {"starred_repos_count":0}
    "#;
    script.run(lines).await;
    let browser = platform_testkit::Browser::new(&script.forge);
    assert!(browser.page("/alice/open/stars").await.contains("0 stars"));
    assert!(
        browser
            .page("/alice")
            .await
            .contains("<strong>0</strong> followers")
    );
}
