//! The administrators' reports of what a provider sent.

use std::time::Duration;

use platform_db::sql;
use platform_testkit::Browser;
use serde_json::{Value, json};

use crate::frontend_sso::issuer::{Issuer, START, person};
use crate::frontend_sso::saml::{self, Attempt, PROVIDER};
use crate::frontend_sso::{REPORTS, World, assert_refused, assert_shows};

const TEST: &str = "/-/admin/sso/corp/test";

async fn stored(world: &World) -> Vec<String> {
    let query = sql!("SELECT message || report FROM sso_reports");
    world.forge.forge.db.fetch_all(query).await.unwrap()
}

/// Starts a test, and returns the provider's address.
async fn start_test(root: &Browser) -> String {
    let page = root.submit(REPORTS, TEST, &[]).await;
    let refresh = page.header("refresh").unwrap();
    refresh.strip_prefix("0; url=").unwrap().to_owned()
}

#[tokio::test]
async fn any_frontend_shows_administrators_the_claims_and_their_mapping_but_no_secrets() {
    let teams = json!({ "dev": ["acme/developers", "acme/gone"], "qa": ["acme/testers"] });
    let settings = json!({ "teams": teams, "groups_attribute": "realm.roles" });
    let (issuer, world) = Issuer::with_forge(settings).await;
    let claims = json!({
        "realm": { "roles": ["dev"] }, "name": "<script>A", "upstream": { "refresh_token": "hunter2" },
        "assertion": "eyJhbGciOiJub25lIn0.hunter2", "echo": ["s&cret"], "sid": "hunter2",
        "identities": [{ "key": "hunter2" }],
    });
    issuer
        .sign_in(&world, person("alice", claims))
        .await
        .unwrap();
    let page = world.report("alice").await;
    let texts = [
        "Signed in to the account alice.",
        "alice@example.org (verified)",
        "realm.roles",
        "&lt;script&gt;A",
        "upstream.refresh_token",
        "No such team",
        ">Member<",
        ">Not a member<",
    ];
    assert_shows(&page, &texts);
    let rows = stored(&world).await.concat();
    assert!(
        !rows.contains("hunter2") && !rows.contains("s&cret"),
        "{rows}"
    );

    let second = world.forge.add_frontend("second").await;
    let root = Browser::sign_in(&world.forge, "root").await.at(second.http);
    assert_shows(&root.page(REPORTS).await, &[">alice</a>", "Accepted"]);
    world.forge.user("bob").await;
    let bob = Browser::sign_in(&world.forge, "bob").await;
    assert_eq!(bob.get(REPORTS).await.status, 403);
    assert_eq!(bob.post(TEST, &[]).await.status, 403);

    let accounts = &world.forge.frontend().forge().accounts;
    let without_teams = person("alice", json!({ "realm": { "roles": [] } }));
    issuer.sign_in(&world, without_teams).await.unwrap();
    let alice = world.account("alice").await.unwrap();
    accounts.delete(&alice, false).await.unwrap();
    assert!(stored(&world).await.is_empty());
}

#[tokio::test]
async fn a_refusal_is_explained() {
    let settings = json!({ "required_groups": ["staff"], "allowed_domains": ["example.org"] });
    let (issuer, world) = Issuer::with_forge(settings).await;
    *issuer.resources.lock().unwrap() = json!({ "userinfo": { "sub": "id-alice" } });
    let claims = json!({ "groups": null, "roles": ["staff"], "email_verified": null });
    let refused = issuer.sign_in(&world, person("alice", claims)).await;
    assert_refused(refused, "only verified addresses");
    let texts = [
        "Refused",
        "(not verified)",
        "The provider sent no groups",
        ">roles<",
    ];
    assert_shows(&world.report("alice").await, &texts);

    let world = World::start(saml::settings()).await;
    let attempt = Attempt::start(&world).await;
    let transient = PROVIDER.sign(&attempt.xml.replace("persistent", "transient"), true);
    assert_refused(attempt.finish(&transient).await, "transient");
    assert_shows(&world.report("alice").await, &["set id_attribute", ">uid<"]);
}

#[tokio::test]
async fn a_test_reports_what_would_happen_and_changes_nothing() {
    let (issuer, world) = Issuer::with_forge(json!({ "admin_groups": ["ops"] })).await;
    world.forge.user("bob").await;
    let root = Browser::sign_in(&world.forge, "root").await;
    let (operator, unverified) = (
        json!({ "groups": ["ops"] }),
        json!({ "email_verified": false }),
    );
    for (claims, message) in [
        (person("alice", operator.clone()), "Would get a new account"),
        (
            person("bob", operator),
            "Would be linked to the account bob",
        ),
        (person("bob", unverified), "another account uses"),
    ] {
        let back = issuer.authorize(&start_test(&root).await, claims);
        let page = root.follow(&root.get(&back).await).await;
        assert_shows(&page, &[message, "Site administration"]);
    }
    assert_eq!(world.account("alice").await, None);
    assert!(world.rights("bob").await.is_empty());
    assert_shows(&root.page("/-/admin/sso").await, &["0 linked accounts"]);

    let world = World::start(saml::settings()).await;
    let root = Browser::sign_in(&world.forge, "root").await;
    let url = start_test(&root).await.parse().unwrap();
    let attempt = Attempt::redirected(&world, root, url);
    let signed = PROVIDER.sign(&attempt.xml, false);
    assert_eq!(attempt.finish(&signed).await.unwrap(), "root");
    assert_shows(&world.report("alice").await, &["Would get a new account"]);
}

#[tokio::test]
async fn reports_are_bounded_in_size_number_and_age() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let many = (0..300).map(|number| (format!("x{number}"), json!(vec!["v".repeat(400); 3])));
    let claims = person("alice", Value::Object(many.collect()));
    issuer.sign_in(&world, claims).await.unwrap();
    assert!(stored(&world).await[0].len() < 50_000);
    assert_shows(&world.report("alice").await, &["more are not shown"]);

    let fail = async |number: u32| {
        let browser = Browser::new(&world.forge);
        let started = browser.get(START).await;
        let back = issuer.authorize(started.header("location").unwrap(), json!({}));
        let error = format!("error=mishap-{number}-");
        browser.get(&back.replace("code=granted", &error)).await;
    };
    for number in 0..21 {
        fail(number).await;
    }
    world.clock.advance(Duration::from_secs(60));
    fail(21).await;
    let page = world.reports().await;
    assert_eq!(page.matches("mishap-").count(), 20);
    assert!(!page.contains("mishap-20-"), "the budget was used up");
    assert_shows(&page, &["mishap-21-", ">alice</a>"]);

    world.clock.advance(Duration::from_secs(8 * 24 * 3600));
    assert_shows(&world.reports().await, &["No recent sign-ins"]);
    fail(22).await;
    assert_eq!(stored(&world).await.len(), 1);
}
