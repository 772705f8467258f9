//! The rules for accounts, which all protocols share.

use std::time::Duration;

use domain::Viewer;
use domain::accounts::{AccountEdit, NewUser};
use domain::two_factor::TotpSeed;
use frontend_core::config::PasswordPolicy;
use platform_testkit::{Browser, PASSWORD, api};
use serde_json::json;

use crate::frontend_sso::issuer::{Issuer, START, person};
use crate::frontend_sso::{World, assert_refused, outcome};

const IDENTITIES: &str = "/user/settings/identities";
const LINK: &str = "/user/settings/identities/corp/link";
const UNLINK: &str = "/user/settings/identities/corp/unlink";

#[tokio::test]
async fn only_an_address_that_both_sides_verified_links_an_account() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    world.forge.user("kim").await;
    for changes in [
        json!({ "email_verified": false }),
        json!({ "email_verified": null }),
        // The Kelvin sign is a k in lower case.
        json!({ "email": "\u{212a}im@example.org" }),
    ] {
        let refused = issuer.sign_in(&world, person("kim", changes)).await;
        assert_refused(refused, "another account uses");
    }
    let claims = person(
        "kim",
        json!({ "email": "KIM@example.org", "preferred_username": "k" }),
    );
    assert_eq!(issuer.sign_in(&world, claims).await.unwrap(), "kim");
    let successor = person("kim", json!({ "sub": "someone else" }));
    assert_refused(
        issuer.sign_in(&world, successor).await,
        "linked to another identity",
    );
    let renamed = person("kim", json!({ "email": "root@example.org" }));
    assert_eq!(issuer.sign_in(&world, renamed).await.unwrap(), "kim");

    let squatter = NewUser {
        name: "bob",
        email: "bob@example.org",
        password: PASSWORD,
        is_email_unverified: true,
        ..NewUser::default()
    };
    world
        .forge
        .frontend()
        .forge()
        .accounts
        .create(squatter)
        .await
        .unwrap();
    assert_eq!(
        issuer
            .sign_in(&world, person("bob", json!({})))
            .await
            .unwrap(),
        "bob-2"
    );

    let (issuer, world) = Issuer::with_forge(json!({ "link_by_email": false })).await;
    let refused = issuer.sign_in(&world, person("root", json!({}))).await;
    assert_refused(refused, "another account uses");
}

#[tokio::test]
async fn any_login_becomes_a_valid_free_name() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let long = "a".repeat(200);
    let names = [
        ("First Last@corp.example", "First-Last"),
        ("--a..b--", "a.b"),
        ("api", "api-2"),
        ("library", "library-2"),
        ("r00t", "r00t-2"),
        ("acme", "acme-2"),
        ("名前", "user-2"),
        (&long, &long[..domain::limits::USER_NAME - 3]),
    ];
    for (number, (login, name)) in names.into_iter().enumerate() {
        let claims = person(
            &format!("p{number}"),
            json!({ "preferred_username": login }),
        );
        assert_eq!(issuer.sign_in(&world, claims).await.unwrap(), name);
    }
    *issuer.resources.lock().unwrap() = json!({ "userinfo": { "sub": "1" } });
    assert_refused(
        issuer.sign_in(&world, json!({ "sub": "1" })).await,
        "no email address",
    );
}

#[tokio::test]
async fn groups_give_and_revoke_only_their_own_rights() {
    let teams = json!({ "Dev": ["acme/developers", "acme/missing"], "qa": ["acme/testers"] });
    let settings = json!({ "teams": teams, "admin_groups": ["ops"], "required_groups": ["staff"], "groups_attribute": "realm.roles" });
    let (issuer, world) = Issuer::with_forge(settings).await;
    let with = async |name, groups: &[&str]| {
        let claims = person(name, json!({ "realm": { "roles": groups } }));
        let outcome = issuer.sign_in(&world, claims).await;
        (outcome.is_ok(), world.rights(name).await.join(" "))
    };
    let all = with("alice", &["staff", "dev", "qa", "ops"]).await;
    assert_eq!(all, (true, "admin acme developers testers".into()));
    assert_eq!(
        with("alice", &["staff", "qa"]).await,
        (true, "acme testers".into())
    );
    assert_eq!(with("alice", &["qa"]).await, (false, String::new()));
    assert_eq!(with("root", &["staff"]).await, (true, "admin acme".into()));

    with("alice", &["staff", "dev"]).await;
    let organizations = &world.forge.forge.organizations;
    let acme = organizations.namespace(&Viewer::Anonymous, "acme").await;
    let acme = acme.unwrap().unwrap().owner;
    let team = organizations.team_by_name(acme.id, "testers").await;
    let (team, alice) = (
        team.unwrap().unwrap(),
        world.account("alice").await.unwrap(),
    );
    organizations
        .add_team_member(&acme, &team, &alice)
        .await
        .unwrap();
    with("alice", &["staff", "qa"]).await;
    assert_eq!(
        with("alice", &["staff"]).await,
        (true, "acme testers".into())
    );
}

#[tokio::test]
async fn an_excluded_user_is_locked_out_unless_the_account_has_a_password() {
    let (issuer, world) = Issuer::with_forge(json!({ "required_groups": ["staff"] })).await;
    world.forge.user("bob").await;
    for (name, has_password) in [("alice", false), ("bob", true)] {
        for (group, is_admitted) in [("staff", true), ("former", false), ("staff", true)] {
            let claims = person(name, json!({ "groups": [group] }));
            assert_eq!(issuer.sign_in(&world, claims).await.is_ok(), is_admitted);
            let is_active = world.account(name).await.unwrap().is_active;
            assert_eq!(is_active, is_admitted || has_password, "{name} in {group}");
        }
    }
}

#[tokio::test]
async fn the_state_of_the_account_is_respected() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let accounts = &world.forge.frontend().forge().accounts;
    let temporary = AccountEdit {
        must_change_password: Some(true),
        ..AccountEdit::default()
    };
    accounts
        .edit(&world.forge.user("alice").await, temporary)
        .await
        .unwrap();
    let sign_in = || issuer.sign_in(&world, person("alice", json!({})));
    assert_eq!(sign_in().await.unwrap(), "alice");
    assert!(accounts.sign_in("alice", PASSWORD).await.is_err());
    assert!(
        accounts
            .issue_password_reset("alice@example.org")
            .await
            .unwrap()
            .is_none()
    );

    let disable = AccountEdit {
        is_active: Some(false),
        ..AccountEdit::default()
    };
    let alice = accounts
        .edit(&world.account("alice").await.unwrap(), disable)
        .await
        .unwrap();
    assert_refused(sign_in().await, "disabled");
    accounts.delete(&alice, false).await.unwrap();
    assert_eq!(sign_in().await.unwrap(), "alice");
    assert_ne!(world.account("alice").await.unwrap().id, alice.id);
}

#[tokio::test]
async fn an_account_without_a_password_confirms_by_a_recent_sign_in_and_keeps_its_second_factor() {
    const ENROLL: &str = "/user/settings/security/two_factor/enroll";
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let sign_in = async || {
        let browser = Browser::new(&world.forge);
        let response = issuer
            .visit(&browser, START, person("alice", json!({})))
            .await;
        (browser, response)
    };
    let (browser, _) = sign_in().await;
    assert!(!browser.page(ENROLL).await.contains("type=\"password\""));
    let fields = [
        ("old_password", ""),
        ("password", PASSWORD),
        ("retype", PASSWORD),
    ];
    assert_eq!(
        browser.post("/user/settings/account", &fields).await.status,
        422
    );
    let unlinked = browser.submit(IDENTITIES, UNLINK, &[]).await;
    assert!(
        browser
            .follow(&unlinked)
            .await
            .contains("only way to sign in")
    );

    world.clock.advance(Duration::from_secs(601));
    let seed = TotpSeed::generate(&*world.forge.frontend().state().runtime.random);
    let (text, code) = (
        seed.to_base32(),
        seed.code_at(world.forge.frontend().forge().db.now()),
    );
    let fields = [("seed", text.as_str()), ("code", code.as_str())];
    assert!(
        browser
            .post(ENROLL, &fields)
            .await
            .text()
            .contains("needs a recent sign-in")
    );
    let (browser, _) = sign_in().await;
    assert!(
        browser
            .post(ENROLL, &fields)
            .await
            .text()
            .contains("recovery codes")
    );

    let (browser, response) = sign_in().await;
    assert!(
        response
            .header("location")
            .unwrap()
            .starts_with("/user/two_factor")
    );
    assert!(outcome(&browser, &response).await.is_err());
}

#[tokio::test]
async fn a_user_links_and_unlinks_an_identity() {
    let (issuer, world) =
        Issuer::with_forge(json!({ "teams": { "dev": ["acme/developers"] } })).await;
    let claims = person(
        "someone",
        json!({ "email_verified": false, "groups": "dev" }),
    );
    let link = async |browser: &Browser| {
        let page = browser
            .submit(IDENTITIES, LINK, &[("password", PASSWORD)])
            .await;
        let url = page
            .header("refresh")
            .unwrap()
            .strip_prefix("0; url=")
            .unwrap();
        let back = browser.get(&issuer.authorize(url, claims.clone())).await;
        browser.follow(&back).await
    };
    world.forge.user("alice").await;
    let alice = Browser::sign_in(&world.forge, "alice").await;
    let refused = alice
        .submit(IDENTITIES, LINK, &[("password", "wrong")])
        .await;
    assert!(
        alice
            .follow(&refused)
            .await
            .contains("The password is wrong")
    );
    assert!(link(&alice).await.contains("You can now sign in with corp"));
    assert_eq!(
        issuer.sign_in(&world, claims.clone()).await.unwrap(),
        "alice"
    );
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    let root = Browser::sign_in(&world.forge, "root").await;
    assert!(link(&root).await.contains("linked to another account"));

    alice
        .submit(IDENTITIES, UNLINK, &[("password", PASSWORD)])
        .await;
    assert!(world.rights("alice").await.is_empty());
    assert_eq!(
        issuer.sign_in(&world, claims.clone()).await.unwrap(),
        "someone"
    );

    let (action, fields) = ("/-/admin/sso/corp/unlink", [("user_name", "someone")]);
    assert_eq!(alice.post(action, &fields).await.status, 403);
    for message in ["someone is unlinked", "No user someone"] {
        let response = root.submit("/-/admin/sso", action, &fields).await;
        assert!(root.follow(&response).await.contains(message));
    }
}

#[tokio::test]
async fn passwords_can_be_turned_off_or_kept_for_administrators() {
    let issuer = Issuer::start().await;
    let settings = issuer.settings(json!({}));
    let off = World::start_with(settings.clone(), |it| {
        it.sign_in.passwords = PasswordPolicy::Off
    })
    .await;
    let page = Browser::new(&off.forge).page("/login").await;
    assert!(!page.contains("type=\"password\"") && page.contains(START));
    let refused = api::call(&off.forge, "root", "GET /user", 401).await;
    assert!(refused.message().contains("passwords are turned off"));
    let browser = Browser::new(&off.forge);
    let response = browser
        .post("/login", &[("name", "root"), ("password", PASSWORD)])
        .await;
    assert_refused(
        outcome(&browser, &response).await,
        "passwords are turned off",
    );
    assert_eq!(
        issuer
            .sign_in(&off, person("root", json!({})))
            .await
            .unwrap(),
        "root"
    );
    let token = off
        .forge
        .token(&off.account("root").await.unwrap(), &["all"])
        .await;
    let request = api::request("", "GET /user").token(&token);
    assert_eq!(off.forge.send(request).await.status, 200);

    let policy = |it: &mut frontend_core::config::Config| {
        it.sign_in.passwords = PasswordPolicy::Administrators
    };
    let some = World::start_with(settings, policy).await;
    some.forge.user("alice").await;
    api::call(&some.forge, "alice", "GET /user", 401).await;
    Browser::sign_in(&some.forge, "root").await;
}

#[tokio::test]
async fn an_unlinked_identity_is_not_linked_again_by_its_address() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let sign_in = |subject| issuer.sign_in(&world, person("root", json!({ "sub": subject })));
    assert_eq!(sign_in("old").await.unwrap(), "root");
    let root = Browser::sign_in(&world.forge, "root").await;
    root.submit(IDENTITIES, UNLINK, &[("password", PASSWORD)])
        .await;
    assert_refused(sign_in("old").await, "another account uses");
    assert_eq!(sign_in("new").await.unwrap(), "root");
}

#[tokio::test]
async fn a_renamed_team_keeps_its_members_while_they_are_in_the_group() {
    let teams = json!({ "dev": ["acme/developers"], "qa": ["acme/testers"] });
    let (issuer, world) = Issuer::with_forge(json!({ "teams": teams })).await;
    let sign_in = |groups| issuer.sign_in(&world, person("alice", json!({ "groups": groups })));
    sign_in(json!(["dev", "qa"])).await.unwrap();
    let rename = async |from: &str, to: &str| {
        let rename = "UPDATE teams SET name = $2, name_key = $2 WHERE name_key = $1";
        let db = &world.forge.forge.db;
        db.execute(vec![platform_db::sql!(rename, from, to)])
            .await
            .unwrap();
    };
    for (groups, rights) in [(json!(["dev"]), "acme developers"), (json!([]), "")] {
        rename("developers", "engineers").await;
        sign_in(groups).await.unwrap();
        rename("engineers", "developers").await;
        assert_eq!(world.rights("alice").await.join(" "), rights);
    }
}
